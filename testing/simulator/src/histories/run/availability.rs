//! Runs episodes of lasting faults, and checks that writes resume during them.

use std::time::Duration;

use environment_sim::{DiskLatency, NameServer};
use types::{Instant, PartitionIndex};

use super::Run;
use crate::checkers::{Impairments, Topology, WritesResume, health_problems};
use crate::clients::{PartitionKey, ProducerSettings};
use crate::histories::StoreFault;
use crate::histories::availability::Episode;

/// Counter name: partitions whose write latency was checked during a lasting fault.
pub(crate) const LIVENESS_CHECKED: &str = "liveness checked: partition with a healthy majority";
const TWO_FAULTS_CHECKED: &str = "liveness checked: two faults at once";
const SKIPPED_NO_MAJORITY: &str = "lasting fault skipped: it would leave no healthy majority";
/// Counter name: faults skipped because they would only slow down a leader's links. This is a known
/// limitation: a leader steps down only if its followers get no responses at all.
const SKIPPED_SLOW_LEADER: &str =
    "lasting fault skipped: a leader's links would be too slow for its writes";

/// How long an episode continues after its last fault is injected. It is long enough to detect a
/// write stall that starts late.
const FAULT_DURATION: Duration = Duration::from_secs(20);
/// The producer number of the first fast-failover producer.
const FIRST_PRODUCER: u32 = 4000;

/// A time span during which the set of active faults does not change.
struct Period {
    start: Instant,
    /// The partitions that have a healthy majority.
    available_partitions: Vec<PartitionKey>,
}

impl Run {
    pub(super) fn run_episodes(&mut self) {
        let episodes = self.plan.episodes().to_vec();
        if episodes.is_empty() {
            return;
        }
        let partitions = (FIRST_PRODUCER..).zip(self.partitions());
        let producers = partitions.map(|(number, partition)| ProducerSettings {
            number,
            partition,
            acks: -1,
            idempotent: true,
            batch_records_max: 2,
            padding_max: 100,
            keys: None,
            tombstones: false,
            pause_max: Duration::from_millis(600),
            until: Instant::NEVER,
        });
        self.clients.produce_with_fast_failover(producers);
        let mut checker = WritesResume::default();
        for episode in &episodes {
            if !self.has_violations() {
                self.run_episode(episode, &mut checker);
            }
        }
        self.outcome.longest_write_wait = checker.longest_wait;
        if checker.conclusive_checks == 0 && !self.has_violations() {
            self.report_violation("writes resume: no partition was checked".to_owned());
        }
    }

    fn run_episode(&mut self, episode: &Episode, checker: &mut WritesResume) {
        let topology = self.topology();
        let pauses = episode.faults.iter().map(|(pause, _)| *pause);
        let end = self.now() + pauses.sum::<Duration>() + FAULT_DURATION;
        if self.plan.tiering.is_some() {
            // Former leaders continue their uploads while they are still cut off.
            let duration = end.since(self.now()) - Duration::from_secs(3);
            self.inject_store_fault(None, StoreFault::Hung, duration);
        }
        let mut impairments = Impairments::default();
        let mut period = Period {
            start: self.now(),
            available_partitions: impairments.available_partitions(&topology),
        };
        let mut injected = 0;
        for &(pause, fault) in &episode.faults {
            self.advance(pause);
            let fault = self.resolve_targets(fault);
            let mut combined = impairments.clone();
            combined.0.extend(fault.impairments(self.plan.nodes));
            let available = combined.available_partitions(&topology);
            if available.is_empty() {
                self.increment_counter(SKIPPED_NO_MAJORITY);
            } else if self.starves_leader(&fault) {
                self.increment_counter(SKIPPED_SLOW_LEADER);
            } else if self.inject_lasting_fault(&fault, end) {
                self.check_writes(&period, checker);
                let start = self.now();
                (period, impairments) = (
                    Period {
                        start,
                        available_partitions: available,
                    },
                    combined,
                );
                injected += 1;
            }
        }
        self.advance(end.since(self.now()));
        self.check_writes(&period, checker);
        if injected > 0 {
            period
                .available_partitions
                .iter()
                .for_each(|_| self.increment_counter(LIVENESS_CHECKED));
        }
        if injected > 1 {
            self.increment_counter(TWO_FAULTS_CHECKED);
        }
        // Writes must also continue while the faults are being removed.
        period.start = self.now();
        self.end_lasting_faults();
        self.check_writes(&period, checker);
    }

    fn end_lasting_faults(&mut self) {
        for member in 0..self.plan.nodes {
            let process = self.cluster.process(member);
            self.cluster
                .simulation
                .set_name_server(process, NameServer::default());
            self.cluster
                .simulation
                .set_disk_latency(process, DiskLatency::default());
        }
        self.end_faults();
        self.advance(Duration::from_secs(2));
        self.wait_until_resolved("the cluster recovers", |run| health_problems(&run.view()));
    }

    fn check_writes(&mut self, period: &Period, checker: &mut WritesResume) {
        let span = (period.start, self.now());
        let violations = checker.check(
            span,
            &period.available_partitions,
            &self.clients.write_waits(),
        );
        self.outcome.violations.extend(violations);
    }

    fn topology(&self) -> Topology {
        let image = self.images().0;
        let replicas = self.partitions().into_iter().filter_map(|partition| {
            let topic = image.as_ref()?.topic(&partition.0)?;
            let replicas = topic
                .partition(PartitionIndex(partition.1))?
                .replicas
                .iter();
            let members = replicas.filter_map(|id| usize::try_from(id.0 - 1).ok());
            Some((partition, members.collect()))
        });
        Topology {
            nodes: self.plan.nodes,
            voters: self
                .plan
                .zookeeper
                .is_none()
                .then_some(self.plan.controllers),
            replicas: replicas.collect(),
        }
    }
}
