//! A shared fixture of three brokers with a running workload.

#![allow(dead_code, reason = "each test uses only some helpers")]

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use environment_sim::{NetworkSettings, SimZookeeperSettings, SimulationSettings};
use metadata::PartitionRegistration;
use simulator::checkers::{self, Logs};
use simulator::{Cluster, ClusterSettings, Workload, WorkloadSettings, WorkloadSummary};
use types::{BrokerId, PartitionIndex};

pub(crate) const NODES: usize = 3;
pub(crate) const TOPIC: &str = "events";

/// Returns the seeds selected by `SEED` or `SEEDS`, or else `default_count` seeds.
pub(crate) fn seeds(default_count: u64) -> Range<u64> {
    let number = |name| {
        std::env::var(name)
            .ok()
            .and_then(|text: String| text.parse().ok())
    };
    match (number("SEED"), number("SEEDS")) {
        (Some(one), _) => one..one + 1,
        (None, count) => 0..count.unwrap_or(default_count),
    }
}

pub(crate) struct WorkloadFixture {
    pub(crate) seed: u64,
    pub(crate) cluster: Cluster,
    pub(crate) workload: Arc<Workload>,
}

impl WorkloadFixture {
    pub(crate) fn start(
        seed: u64,
        network: NetworkSettings,
        properties: &str,
        configs: &[(&str, &str)],
    ) -> Self {
        Self::start_in_rack(seed, network, properties, configs, "")
    }

    /// Like [`Self::start`], with the consumers in `rack`.
    pub(crate) fn start_in_rack(
        seed: u64,
        network: NetworkSettings,
        properties: &str,
        configs: &[(&str, &str)],
        rack: &str,
    ) -> Self {
        Self::start_with(seed, network, properties, configs, rack, Cluster::new)
    }

    /// Like [`Self::start`], with ZooKeeper as the metadata store.
    pub(crate) fn on_zookeeper(seed: u64, model: SimZookeeperSettings) -> Self {
        let network = NetworkSettings::default();
        let cluster = |settings: &ClusterSettings| Cluster::on_zookeeper(settings, model);
        Self::start_with(seed, network, "", &[], "", cluster)
    }

    /// Like [`Self::start_in_rack`], with a cluster that the caller constructs.
    pub(crate) fn start_with(
        seed: u64,
        network: NetworkSettings,
        properties: &str,
        configs: &[(&str, &str)],
        rack: &str,
        cluster: impl FnOnce(&ClusterSettings) -> Cluster,
    ) -> Self {
        simulator::logging::install(None);
        let simulation = SimulationSettings {
            seed,
            network,
            keeps_trace: true,
            ..SimulationSettings::default()
        };
        let mut cluster = cluster(&ClusterSettings {
            nodes: NODES,
            properties: properties.to_owned(),
            simulation,
        });
        for member in 0..NODES {
            cluster.start(member).expect("the node starts");
        }
        let to_owned = |(key, value): &(&str, &str)| ((*key).to_owned(), (*value).to_owned());
        let settings = WorkloadSettings {
            topic: TOPIC.into(),
            replication_factor: 3,
            rack: rack.to_owned(),
            configs: configs.iter().map(to_owned).collect(),
            ..WorkloadSettings::default()
        };
        let workload = cluster.start_workload(settings);
        Self {
            seed,
            cluster,
            workload,
        }
    }

    /// Runs until `records` more records are acknowledged. `phase` labels the failure message.
    pub(crate) fn wait_for_acks(&mut self, records: usize, phase: &str) {
        let target = self.workload.acknowledged() + records;
        let workload = self.workload.clone();
        let has_progressed = self
            .cluster
            .simulation
            .run_until(Duration::from_secs(60), |_| {
                workload.acknowledged() >= target
            });
        let exited: Vec<_> = (0..NODES)
            .map(|member| self.cluster.simulation.exited(self.cluster.process(member)))
            .collect();
        let errors = workload.summary().errors;
        if !has_progressed && let Some(path) = std::env::var_os("TRACE") {
            let lines = self.cluster.simulation.trace().lines().join("\n");
            std::fs::write(path, lines).expect("written");
        }
        assert!(
            has_progressed,
            "seed {}, {phase}: stuck at {}, {errors:?}, exited {exited:?}",
            self.seed,
            workload.acknowledged()
        );
    }

    pub(crate) fn restart(&mut self, member: usize) {
        if let Err(error) = self.cluster.start(member) {
            panic!("seed {}: node {member} does not start: {error}", self.seed);
        }
    }

    pub(crate) fn logs(&self) -> Logs {
        let mut logs = Logs::new();
        for member in 0..NODES {
            for partition in self.workload.high_watermarks().into_keys() {
                let log = self.cluster.log_on_disk(member, TOPIC, partition);
                let log = log.expect("a readable disk").unwrap_or_default();
                logs.insert((partition, member), log);
            }
        }
        logs
    }

    /// Reads all records back, waits for the replicas to converge, and checks the invariants.
    #[must_use = "the history contains the invariant violations"]
    pub(crate) fn finish(mut self) -> RunResult {
        self.workload.read_back();
        let workload = self.workload.clone();
        let limit = Duration::from_secs(120);
        let read = self
            .cluster
            .simulation
            .run_until(limit, |_| workload.has_read_all());
        let observed = workload.summary();
        assert!(
            read,
            "seed {}: the consumer did not reach the log end, {:?}",
            self.seed, observed.errors
        );
        let mut disagreements = Vec::new();
        for _ in 0..60 {
            self.cluster.simulation.run_for(Duration::from_secs(1));
            disagreements = checkers::replicas_agree(&self.logs(), &workload.high_watermarks());
            if disagreements.is_empty() {
                break;
            }
        }
        let mut violations = checkers::check_workload(&observed);
        violations.extend(disagreements);
        let trace = self.cluster.simulation.trace();
        RunResult {
            violations,
            observed,
            trace_lines: trace.lines().to_vec(),
            digest: trace.digest(),
        }
    }

    /// Like [`Self::finish`], but panics if an invariant was violated.
    #[track_caller]
    pub(crate) fn finish_without_violations(self) -> RunResult {
        let seed = self.seed;
        let history = self.finish();
        assert_eq!(history.violations, [""; 0], "seed {seed}");
        history
    }
}

pub(crate) struct RunResult {
    pub(crate) violations: Vec<String>,
    pub(crate) observed: WorkloadSummary,
    pub(crate) trace_lines: Vec<String>,
    pub(crate) digest: u64,
}

impl WorkloadFixture {
    pub(crate) fn active_controller(&self) -> Option<usize> {
        let active = |member: &usize| {
            let controller = self.cluster.controller(*member);
            controller.is_some_and(|controller| controller.is_active())
        };
        (0..NODES).find(active)
    }

    /// Returns the state of a partition on the active controller.
    pub(crate) fn partition(&self, partition: i32) -> Option<PartitionRegistration> {
        let image = self.cluster.controller(self.active_controller()?)?.image();
        let topic = image.topic(TOPIC)?;
        let registered = topic.partition(PartitionIndex(partition))?;
        Some((**registered).clone())
    }

    /// Runs until a partition satisfies `condition`.
    pub(crate) fn wait_for_partition(
        &mut self,
        description: &str,
        partition: i32,
        condition: impl Fn(&PartitionRegistration) -> bool,
    ) {
        for _ in 0..6_000 {
            if self.partition(partition).is_some_and(|it| condition(&it)) {
                return;
            }
            self.cluster.simulation.run_for(Duration::from_millis(10));
        }
        let state = self.partition(partition);
        panic!(
            "seed {}: timed out waiting for {description}, {state:?}",
            self.seed
        );
    }
}

pub(crate) fn member_index(broker: BrokerId) -> usize {
    usize::try_from(broker.0 - 1).expect("a broker")
}
