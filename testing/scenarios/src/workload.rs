//! Producers and consumers that run in the background, and the checks of their results.

use std::sync::Arc;

use metadata::PartitionRegistration;
use simulator::checkers::{self, Logs};
use simulator::{Workload, WorkloadSettings, WorkloadSummary};

use crate::Fixture;
use crate::waiting::POLL_INTERVAL;

pub const WORKLOAD_TOPIC: &str = "events";

pub fn workload_settings(
    partitions: i32,
    replicas: usize,
    configs: &[(&str, &str)],
) -> WorkloadSettings {
    let to_owned = |(key, value): &(&str, &str)| ((*key).to_owned(), (*value).to_owned());
    WorkloadSettings {
        topic: WORKLOAD_TOPIC.into(),
        partitions,
        replication_factor: i16::try_from(replicas).expect("a small number"),
        configs: configs.iter().map(to_owned).collect(),
        ..WorkloadSettings::default()
    }
}

impl Fixture {
    /// Starts clients that create [`WORKLOAD_TOPIC`] and keep writing and reading it. Also installs
    /// the simulator's log subscriber, so that `RUST_LOG` takes effect.
    pub fn start_workload(&mut self, settings: WorkloadSettings) {
        simulator::logging::install(None);
        self.workload = Some(self.cluster.start_workload(settings));
    }

    /// Returns the workload that was started last.
    #[track_caller]
    pub fn workload(&self) -> Arc<Workload> {
        self.workload.clone().expect("a workload")
    }

    /// Runs until `records` more records are acknowledged.
    #[track_caller]
    pub fn wait_for_acks(&mut self, records: usize) {
        let target = self.workload().acknowledged() + records;
        self.wait_for_workload("acknowledgements", |it| it.acknowledged() >= target);
    }

    /// Runs until a partition of the workload satisfies `condition`.
    #[track_caller]
    pub fn wait_for_partition(
        &mut self,
        goal: &str,
        index: i32,
        condition: impl Fn(&PartitionRegistration) -> bool,
    ) {
        self.wait_until(goal, |it| {
            let partition = it.find_partition(WORKLOAD_TOPIC, index);
            partition.is_some_and(|it| condition(&it))
        });
    }

    /// Stops the producers and reads all records back.
    #[track_caller]
    pub fn read_back(&mut self) -> WorkloadSummary {
        self.workload().read_back();
        self.wait_for_workload("the consumers to reach the log end", Workload::has_read_all);
        self.workload().summary()
    }

    /// Reads all records back, and checks them against the responses that the clients received.
    #[track_caller]
    pub fn assert_no_records_lost(&mut self) -> WorkloadSummary {
        let observed = self.read_back();
        let violations = checkers::check_workload(&observed);
        assert_eq!(violations, [""; 0], "seed {}", self.seed);
        observed
    }

    /// Like [`Self::assert_no_records_lost`], but also waits until all nodes have identical logs.
    #[track_caller]
    pub fn assert_fully_replicated(&mut self) -> WorkloadSummary {
        let observed = self.assert_no_records_lost();
        let mut differences = Vec::new();
        for _ in 0..self.timeout.as_secs() {
            self.run_for_secs(1);
            let logs = self.workload_logs(observed.high_watermarks.keys().copied());
            differences = checkers::replicas_agree(&logs, &observed.high_watermarks);
            if differences.is_empty() {
                return observed;
            }
        }
        self.report_timeout(&format!("identical replicas: {differences:?}"))
    }

    /// Returns each node's log of these partitions. A missing replica counts as an empty log.
    pub fn workload_logs(&self, partitions: impl Iterator<Item = i32>) -> Logs {
        let mut logs = Logs::new();
        for partition in partitions {
            for member in 0..self.cluster.len() {
                let log = self.log(member, WORKLOAD_TOPIC, partition);
                logs.insert((partition, member), log.unwrap_or_default());
            }
        }
        logs
    }

    #[track_caller]
    fn wait_for_workload(&mut self, goal: &str, condition: impl Fn(&Workload) -> bool) {
        let (workload, timeout) = (self.workload(), self.timeout);
        let is_met = || condition(&workload);
        let is_in_time = match self.invariant {
            Some(_) => self.poll(POLL_INTERVAL, timeout, |_| is_met()).is_some(),
            // Stop at the exact event, so that a crash can directly follow an acknowledgement.
            None => self.cluster.simulation.run_until(timeout, |_| is_met()),
        };
        if !is_in_time {
            self.report_timeout(goal);
        }
    }
}
