//! Mixed clusters. A Highwater broker registers with a Kafka controller, follows, leads and hands
//! leadership back. A Kafka broker also runs under a Highwater controller.

mod all_groups;
mod imported_gaps;
mod live_groups;
mod lost_log;
mod wrong_retention;

use std::time::Duration;

use crate::Failure;
use crate::clients::Clients;
use crate::harness::brokers::BrokerKind;
use crate::harness::cluster::{Admin, Cluster, FIRST_CONTROLLER_ID, Layout, NewTopic, until};
use crate::harness::process::Output;
use crate::report::Outcome;

pub use all_groups::move_all_groups;
pub use imported_gaps::import_gaps;
pub use live_groups::move_live_groups;
pub use wrong_retention::keep_retention_of_kafka;

const TOPIC: &str = "shared";
/// ID of the Highwater broker in the Kafka cluster.
const HIGHWATER_BROKER: i32 = 2;
const TIMEOUT: Duration = Duration::from_secs(60);

struct Fixture<'a> {
    clients: &'a Clients,
    cluster: Cluster,
    acked_count: usize,
}

/// A named step. A failure skips the remaining steps.
type Step = (&'static str, fn(&mut Fixture<'_>) -> Result<(), Failure>);

const KAFKA_CLUSTER_STEPS: [Step; 10] = [
    (
        "registers with the Java controller and is unfenced",
        highwater_broker_registers,
    ),
    (
        "follows a Java leader and enters the ISR",
        follower_joins_isr,
    ),
    (
        "has the same bytes as the Java replicas",
        logs_are_identical,
    ),
    (
        "is elected, and accepts acks=all writes that Java brokers replicate",
        highwater_leads,
    ),
    (
        "shrinks the ISR when a Java follower dies, and expands it when the follower returns",
        shrinks_and_expands_isr,
    ),
    (
        "hands its leadership back when it is stopped",
        hands_over_leadership,
    ),
    ("rejoins the ISR after a restart", rejoins_isr),
    (
        "is killed as leader, and a Java broker takes over with all acknowledged records",
        fails_over_to_java_broker,
    ),
    (
        "loses its log as the last leader, and waits for the election of an intact replica",
        lost_log::waits_for_intact_replica,
    ),
    (
        "leads with a lost log once the topic allows unclean elections",
        lost_log::leads_as_last_resort,
    ),
];

const HIGHWATER_CLUSTER_STEPS: [Step; 3] = [
    (
        "a Java broker registers with a Highwater controller",
        java_broker_registers,
    ),
    (
        "a Java broker follows a Highwater leader and enters the ISR",
        follower_joins_isr,
    ),
    (
        "a Java broker leads and is followed by a Highwater broker",
        java_leads,
    ),
];

/// Tests a Highwater broker in a Kafka cluster.
pub fn in_kafka_cluster(
    ours: &BrokerKind,
    kafka: &BrokerKind,
    clients: &Clients,
) -> Result<Vec<Outcome>, Failure> {
    let layout = Layout::separate(3, 1);
    let mut cluster = Cluster::prepare(kafka, &layout)?;
    cluster.node(HIGHWATER_BROKER)?.set_kind(ours.clone());
    for id in [FIRST_CONTROLLER_ID, 0, 1] {
        cluster.node(id)?.spawn()?;
    }
    cluster.wait_until_formed()?;
    let fixture = Fixture {
        clients,
        cluster,
        acked_count: 0,
    };
    Ok(run_steps(
        "among Java brokers",
        &KAFKA_CLUSTER_STEPS,
        fixture,
    ))
}

/// Tests a Kafka broker in a Highwater cluster.
pub fn in_highwater_cluster(
    ours: &BrokerKind,
    kafka: &BrokerKind,
    clients: &Clients,
) -> Result<Vec<Outcome>, Failure> {
    let layout = Layout::separate(2, 1);
    // Let Kafka format all directories, so that the nodes agree on the cluster ID.
    let mut cluster = Cluster::prepare(kafka, &layout)?;
    for id in [FIRST_CONTROLLER_ID, 0] {
        cluster.node(id)?.set_kind(ours.clone());
        cluster.node(id)?.spawn()?;
    }
    cluster.wait_until_formed()?;
    let fixture = Fixture {
        clients,
        cluster,
        acked_count: 0,
    };
    Ok(run_steps(
        "under our controller",
        &HIGHWATER_CLUSTER_STEPS,
        fixture,
    ))
}

fn run_steps<F>(
    prefix: &str,
    steps: &[(&str, impl Fn(&mut F) -> Result<(), Failure>)],
    mut fixture: F,
) -> Vec<Outcome> {
    let mut outcomes = Vec::new();
    for (name, step) in steps {
        let result = step(&mut fixture);
        let failed = result.is_err();
        outcomes.push(Outcome::of(format!("{prefix}: {name}"), result));
        if failed {
            break;
        }
    }
    outcomes
}

impl<'a> Fixture<'a> {
    /// Starts Kafka brokers with `settings`. Broker 0 runs `ours` after its next restart.
    fn before_switch(
        (ours, kafka): (&BrokerKind, &BrokerKind),
        clients: &'a Clients,
        broker_count: usize,
        settings: &str,
    ) -> Result<Self, Failure> {
        let mut cluster = Cluster::prepare(kafka, &Layout::separate(broker_count, 1))?;
        for id in cluster.brokers() {
            cluster.node(id)?.append_setting(settings)?;
        }
        cluster.launch()?;
        cluster.node(0)?.set_kind(ours.clone());
        Ok(Self {
            clients,
            cluster,
            acked_count: 0,
        })
    }

    fn produce_records(&mut self, count: usize) -> Result<(), Failure> {
        let lines: String = (self.acked_count..self.acked_count + count)
            .map(|number| format!("{number}\n"))
            .collect();
        self.produce_lines(lines, &[])?;
        self.acked_count += count;
        Ok(())
    }

    /// Writes a record for each line. `options` are further arguments of kcat.
    fn produce_lines(&self, lines: String, options: &[&str]) -> Result<(), Failure> {
        let kcat = self.clients.kcat.as_ref().map_err(ToString::to_string)?;
        kcat.run(&self.cluster.bootstrap())
            .args(["-P", "-t", TOPIC, "-p", "0", "-X", "acks=all"])
            .args(["-X", "message.timeout.ms=30000"])
            .args(options.iter().copied())
            .stdin(lines)
            .output()
            .and_then(Output::require_success)
            .map(drop)
    }

    /// Waits until a consumer reads all written records in order.
    fn verify_records(&self) -> Result<(), Failure> {
        let kcat = self.clients.kcat.as_ref().map_err(ToString::to_string)?;
        until(TIMEOUT, "a consumer reads all records", || {
            let output = kcat
                .run(&self.cluster.bootstrap())
                .args(["-C", "-t", TOPIC, "-p", "0", "-o", "beginning", "-e", "-q"])
                .output()
                .and_then(Output::require_success)?;
            let read: Vec<usize> = output
                .text()
                .lines()
                .filter_map(|line| line.parse().ok())
                .collect();
            let all = read.iter().copied().eq(0..self.acked_count);
            if all {
                return Ok(Some(()));
            }
            Err(format!("{} of {} lines", read.len(), self.acked_count))
        })
    }

    fn wait_for_isr(&self, expected: &[i32]) -> Result<(), Failure> {
        let description = format!("the ISR is {expected:?}");
        let admin = self.cluster.admin();
        admin
            .wait_for_partition(TOPIC, TIMEOUT, &description, |view| view.isr == expected)
            .map(drop)
    }

    fn wait_for_leader(&self, expected: i32) -> Result<(), Failure> {
        let description = format!("{expected} leads");
        let admin = self.cluster.admin();
        admin
            .wait_for_partition(TOPIC, TIMEOUT, &description, |view| view.leader == expected)
            .map(drop)
    }

    fn move_leadership(&self, order: &[i32]) -> Result<(), Failure> {
        let admin = self.cluster.admin();
        admin.reassign(TOPIC, &[(0, order)])?;
        until(TIMEOUT, "the reassignment ends", || {
            Ok((admin.reassignment_count()? == 0).then_some(()))
        })?;
        admin.elect_preferred(TOPIC, &[0])?;
        self.wait_for_leader(order.first().copied().unwrap_or(-1))
    }
}

fn start_and_await_unfencing(fixture: &mut Fixture<'_>, id: i32) -> Result<(), Failure> {
    fixture.cluster.node(id)?.start()?;
    let admin = fixture.cluster.admin();
    until(TIMEOUT, "the broker is unfenced", || {
        Ok(admin.brokers()?.contains(&id).then_some(()))
    })?;
    let broker_admin = Admin::from_addresses(vec![fixture.cluster.node(id)?.bootstrap()]);
    until(TIMEOUT, "the broker sees the other brokers", || {
        Ok((broker_admin.brokers()?.len() >= 2).then_some(()))
    })
}

fn highwater_broker_registers(fixture: &mut Fixture<'_>) -> Result<(), Failure> {
    start_and_await_unfencing(fixture, HIGHWATER_BROKER)
}

fn java_broker_registers(fixture: &mut Fixture<'_>) -> Result<(), Failure> {
    start_and_await_unfencing(fixture, 1)
}

fn follower_joins_isr(fixture: &mut Fixture<'_>) -> Result<(), Failure> {
    let replicas = fixture.cluster.brokers();
    let topic =
        NewTopic::with_assignment(TOPIC, &[&replicas]).with_config("min.insync.replicas", "2");
    fixture.cluster.admin().create_topic(&topic)?;
    fixture.produce_records(500)?;
    fixture.wait_for_isr(&replicas)?;
    fixture.verify_records()
}

fn logs_are_identical(fixture: &mut Fixture<'_>) -> Result<(), Failure> {
    let ids = fixture.cluster.brokers();
    until(TIMEOUT, "the logs are the same", || {
        let mut logs = Vec::new();
        for id in &ids {
            logs.push(fixture.cluster.node(*id)?.log_bytes(TOPIC, 0)?);
        }
        let lengths: Vec<usize> = logs.iter().map(Vec::len).collect();
        let same = logs.iter().all(|log| Some(log) == logs.first());
        if same {
            return Ok(Some(()));
        }
        Err(format!("{lengths:?} bytes"))
    })
}

fn highwater_leads(fixture: &mut Fixture<'_>) -> Result<(), Failure> {
    fixture.move_leadership(&[HIGHWATER_BROKER, 0, 1])?;
    fixture.produce_records(500)?;
    fixture.wait_for_isr(&[0, 1, 2])?;
    fixture.verify_records()?;
    logs_are_identical(fixture)
}

fn java_leads(fixture: &mut Fixture<'_>) -> Result<(), Failure> {
    fixture.move_leadership(&[1, 0])?;
    fixture.produce_records(500)?;
    fixture.wait_for_isr(&[0, 1])?;
    fixture.verify_records()?;
    logs_are_identical(fixture)
}

fn shrinks_and_expands_isr(fixture: &mut Fixture<'_>) -> Result<(), Failure> {
    fixture.cluster.node(1)?.kill();
    fixture.wait_for_isr(&[0, 2])?;
    fixture.produce_records(100)?;
    fixture.cluster.node(1)?.start()?;
    fixture.wait_for_isr(&[0, 1, 2])?;
    fixture.verify_records()
}

fn hands_over_leadership(fixture: &mut Fixture<'_>) -> Result<(), Failure> {
    fixture.cluster.node(HIGHWATER_BROKER)?.stop()?;
    fixture.wait_for_isr(&[0, 1])?;
    fixture.produce_records(100)?;
    fixture.verify_records()
}

fn rejoins_isr(fixture: &mut Fixture<'_>) -> Result<(), Failure> {
    fixture.cluster.node(HIGHWATER_BROKER)?.start()?;
    fixture.wait_for_isr(&[0, 1, 2])?;
    logs_are_identical(fixture)
}

fn fails_over_to_java_broker(fixture: &mut Fixture<'_>) -> Result<(), Failure> {
    fixture.move_leadership(&[HIGHWATER_BROKER, 0, 1])?;
    fixture.produce_records(100)?;
    fixture.cluster.node(HIGHWATER_BROKER)?.kill();
    fixture.wait_for_isr(&[0, 1])?;
    fixture.produce_records(100)?;
    fixture.verify_records()?;
    fixture.cluster.node(HIGHWATER_BROKER)?.start()?;
    fixture.wait_for_isr(&[0, 1, 2])?;
    logs_are_identical(fixture)
}
