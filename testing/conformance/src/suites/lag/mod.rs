//! Reproduces each cause of a backlog with confluent-kafka, and checks `highwater group explain`.
//!
//! The scenarios of one group protocol run at the same time, with the default settings of the
//! client and of the command. A scenario fails if any other cause is named while it develops.

mod scenarios;

use std::path::Path;
use std::thread;
use std::time::{Duration, Instant};

use serde_json::Value;

use crate::Failure;
use crate::clients::Worker;
use crate::harness::brokers::BrokerKind;
use crate::harness::cluster::{Cluster, Layout, NewTopic, until};
use crate::harness::process::{Output, Run};
use crate::report::Outcome;
use crate::tools::Python;
use scenarios::{Expectation, HEALTHY, SCENARIOS, Scenario, THROTTLED_CLIENT};

pub const PROTOCOLS: [&str; 2] = ["classic", "consumer"];

const TIMEOUT: Duration = Duration::from_secs(150);
const POLL_INTERVAL: Duration = Duration::from_secs(2);
/// How long a diagnosis must persist. It exceeds the default of `--max-lag`, below which every
/// group is healthy.
const STABLE_PERIOD: Duration = Duration::from_secs(20);
const SURVIVING_BROKER: i32 = 0;
const STOPPED_BROKER: i32 = 1;

/// The clients of one group, whose topic has the same name.
struct Workload {
    group: String,
    clients: Worker,
}

struct Fixture<'a> {
    cluster: Cluster,
    cli: &'a Path,
    python: &'a Python,
    protocol: &'a str,
}

/// Runs all scenarios with one group protocol on brokers of `kind`, using the command line `cli`.
pub fn run(
    kind: &BrokerKind,
    cli: &Path,
    python: &Python,
    protocol: &str,
) -> Result<Vec<Outcome>, Failure> {
    // With a single replica, stopping a broker takes its groups' coordinator offline.
    let layout = Layout::separate(2, 1)
        .with_setting("offsets.topic.replication.factor=1")
        .with_setting("transaction.state.log.replication.factor=1")
        .with_setting("transaction.state.log.min.isr=1");
    let cluster = Cluster::start(kind, &layout)?;
    let mut fixture = Fixture {
        cluster,
        cli,
        python,
        protocol,
    };
    let entity = format!("client-id:{THROTTLED_CLIENT}");
    let set_quota = ["quota", "set", &entity, "consumer_byte_rate=2000"];
    fixture.run_cli(&set_quota)?.require_success()?;
    let mut results: Vec<(&str, Result<(), Failure>)> = thread::scope(|scope| {
        let fixture = &fixture;
        let threads: Vec<_> = SCENARIOS
            .iter()
            .filter(|scenario| kind.is_highwater() || !scenario.needs_highwater)
            .map(|scenario| {
                (
                    scenario.name,
                    scope.spawn(move || fixture.check_scenario(scenario)),
                )
            })
            .collect();
        let panicked = || Err("the check panicked".to_owned());
        let threads = threads.into_iter();
        threads
            .map(|(name, thread)| (name, thread.join().unwrap_or_else(|_| panicked())))
            .collect()
    });
    results.push((
        "offline partition and coordinator",
        fixture.check_offline_broker(),
    ));
    let outcomes = results.into_iter().map(|(name, result)| {
        Outcome::of(
            format!("lag: {name} ({protocol} protocol, {})", kind.name()),
            result,
        )
    });
    Ok(outcomes.collect())
}

impl Fixture<'_> {
    fn check_scenario(&self, scenario: &Scenario) -> Result<(), Failure> {
        let mut workload = self.start_workload(scenario.name, scenario, SURVIVING_BROKER)?;
        self.await_diagnosis(&mut workload, scenario.expected, STABLE_PERIOD)?;
        match scenario.name == HEALTHY.name {
            true => self.check_figures(scenario),
            false => Ok(()),
        }
    }

    /// Checks `describe` and `list` against a workload whose consumer keeps up.
    fn check_figures(&self, scenario: &Scenario) -> Result<(), Failure> {
        let described = self.query_json(&["group", "describe", scenario.name])?;
        let listed = self.query_json(&["group", "list"])?;
        let mut groups = listed.as_array().into_iter().flatten();
        let listed = groups.find(|group| group["group"] == scenario.name);
        let rate = f64::from(scenario.rates.iter().sum::<u32>());
        for figures in [&described, listed.ok_or("the group is not listed")?] {
            let is_near_rate = |key: &str| {
                figures[key]
                    .as_f64()
                    .is_some_and(|value| (value - rate).abs() < rate / 2.0)
            };
            let has_expected_rates = match self.cluster.kind().is_highwater() {
                true => {
                    is_near_rate("consume_rate")
                        && is_near_rate("produce_rate")
                        && figures["lag_seconds"].is_number()
                }
                false => figures["consume_rate"].is_null() && figures["produce_rate"].is_null(),
            };
            if !has_expected_rates || !figures["lag"].is_u64() || figures["type"] != self.protocol {
                return Err(format!(
                    "unexpected figures for {rate} records per second: {figures}"
                ));
            }
        }
        let member = &described["members"][0];
        let assigned = &member["assigned"][scenario.name];
        let has_target = member["target"][scenario.name] == *assigned;
        let is_complete = assigned
            .as_array()
            .is_some_and(|all| all.len() == scenario.rates.len());
        match is_complete && has_target == (self.protocol == "consumer") {
            true => Ok(()),
            false => Err(format!("unexpected member: {member}")),
        }
    }

    /// Stops the broker that leads one group's topic and coordinates another group.
    fn check_offline_broker(&mut self) -> Result<(), Failure> {
        let without_leader = self.find_group_name("no-leader", SURVIVING_BROKER)?;
        let without_coordinator = self.find_group_name("no-coordinator", STOPPED_BROKER)?;
        let mut workloads = [
            self.start_workload(&without_leader, &HEALTHY, STOPPED_BROKER)?,
            self.start_workload(&without_coordinator, &HEALTHY, SURVIVING_BROKER)?,
        ];
        for workload in &mut workloads {
            self.await_diagnosis(workload, Expectation::HEALTHY, Duration::ZERO)?;
        }
        self.cluster.node(STOPPED_BROKER)?.stop()?;
        let evidence = ["-0 has no leader", "no coordinator"];
        for (workload, evidence) in workloads.iter_mut().zip(evidence) {
            let expected = Expectation::behind("offline_partition", evidence);
            self.await_diagnosis(workload, expected, Duration::ZERO)?;
        }
        let described = self.query_json(&["group", "describe", &without_leader])?;
        if !described["offsets"][0]["lag"].is_null() || described["lag_is_partial"] != true {
            return Err(format!(
                "the lag of offline partitions is not unknown: {described}"
            ));
        }
        let listed = self.run_cli(&["group", "list"])?.require_success()?;
        let has_warning = listed
            .combined_text()
            .contains("warning: some groups may be missing");
        match has_warning && listed.text().contains(&without_leader) {
            true => Ok(()),
            false => Err(format!(
                "the list is not partial: {}",
                listed.combined_text()
            )),
        }
    }

    /// Returns a group name that starts with `prefix` and is coordinated by `broker`.
    fn find_group_name(&self, prefix: &str, broker: i32) -> Result<String, Failure> {
        let mut number = 0;
        until(TIMEOUT, "a group has the wanted coordinator", || {
            number += 1;
            let name = format!("{prefix}.{number}");
            Ok((self.cluster.admin().coordinator(&name)? == broker).then_some(name))
        })
    }

    fn start_workload(
        &self,
        group: &str,
        scenario: &Scenario,
        leader: i32,
    ) -> Result<Workload, Failure> {
        let replicas = [leader];
        let assignment = vec![&replicas[..]; scenario.rates.len()];
        self.cluster
            .admin()
            .create_topic(&NewTopic::with_assignment(group, &assignment))?;
        let run = self
            .python
            .run("lag.py")
            .args([&self.cluster.bootstrap(), group, self.protocol, "--rates"])
            .args(scenario.rates.iter().map(ToString::to_string))
            .args(["--members"])
            .args(scenario.members)
            .args(scenario.arguments);
        let log = self.cluster.dir().join(format!("{group}.log"));
        Ok(Workload {
            group: group.to_owned(),
            clients: Worker::start(run, &log)?,
        })
    }

    /// Waits until the diagnosis has been as expected for `period`.
    fn await_diagnosis(
        &self,
        Workload { group, clients }: &mut Workload,
        expected: Expectation,
        period: Duration,
    ) -> Result<(), Failure> {
        let deadline = Instant::now() + TIMEOUT;
        let mut matching_since = None;
        loop {
            if !clients.is_alive() {
                return Err(format!("the clients exited: {}", clients.output()));
            }
            let output = self.run_cli(&["-o", "json", "group", "explain", group])?;
            // The command prints no diagnosis until the group exists.
            let diagnosis: Value = serde_json::from_str(&output.text()).unwrap_or_default();
            let mut causes = diagnosis["causes"].as_array().into_iter().flatten();
            let wrong = causes.find(|cause| cause["cause"].as_str() != expected.cause);
            // Two samples of Kafka's offsets cannot tell when a member stopped between them.
            if let Some(wrong) = wrong.filter(|_| self.cluster.kind().is_highwater()) {
                return Err(format!("a wrong cause was named: {wrong}"));
            }
            let has_evidence = diagnosis["causes"].to_string().contains(expected.evidence);
            if diagnosis["status"] != expected.status || !has_evidence || wrong.is_some() {
                matching_since = None;
            } else if matching_since.get_or_insert_with(Instant::now).elapsed() >= period {
                return Ok(());
            }
            if Instant::now() > deadline {
                let last = output.combined_text();
                return Err(format!(
                    "the status did not stay {}: {last}",
                    expected.status
                ));
            }
            thread::sleep(POLL_INTERVAL);
        }
    }

    fn query_json(&self, arguments: &[&str]) -> Result<Value, Failure> {
        let output = self
            .run_cli(&[&["-o", "json"], arguments].concat())?
            .require_success()?;
        serde_json::from_str(&output.text()).map_err(|error| error.to_string())
    }

    fn run_cli(&self, arguments: &[&str]) -> Result<Output, Failure> {
        let run = Run::new(self.cli).args(["-b", &self.cluster.bootstrap()]);
        run.args(arguments).output()
    }
}
