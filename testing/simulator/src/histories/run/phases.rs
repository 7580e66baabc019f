//! The phases of a history: cluster formation, fault injection, recovery and the final read.

use std::sync::Arc;
use std::time::Duration;

use environment_sim::Crash;
use history::{Operation, Promises, check};
use types::Instant;

use super::{Action, Run};
use crate::checkers::{COMPACTED, equal_replicas, what_is_not_healed};
use crate::clients::{GroupSettings, Place, ProducerSettings, Wish};
use crate::histories::RETAINED;
use crate::histories::plan::TopicAgain;

/// Maximum time for a cluster without faults to form or recover.
// RENAME HEAL_MAX RECOVERY_TIMEOUT
const HEAL_MAX: Duration = Duration::from_secs(90);

/// The topic that is deleted and recreated.
// RENAME AGAIN RECREATED_TOPIC
const AGAIN: &str = "again";
// RENAME AGAIN_PARTITIONS RECREATED_PARTITIONS
const AGAIN_PARTITIONS: i32 = 2;
// RENAME FIRST_OF_AGAIN FIRST_RECREATED_PRODUCER
const FIRST_OF_AGAIN: u32 = 1000;
/// The first producer numbers of the compacted topic and of the topic with retention.
// RENAME OF_COMPACTED FIRST_COMPACTED_PRODUCER
const OF_COMPACTED: u32 = 2000;
// RENAME OF_RETAINED FIRST_RETAINED_PRODUCER
const OF_RETAINED: u32 = 3000;

/// An upper bound on the time that a network partition delays a request.
// RENAME LATE_MAX REQUEST_DELAY_MAX
const LATE_MAX: Duration = Duration::from_secs(20);

// RENAME again_wish recreated_topic_creation
fn again_wish() -> Wish {
    Wish::Create {
        topic: AGAIN.into(),
        partitions: AGAIN_PARTITIONS,
        replication_factor: 3,
        configs: Vec::new(),
    }
}

impl Run {
    // RENAME live run_phases
    pub(super) fn live(&mut self) {
        self.form();
        if self.is_broken() {
            return;
        }
        self.begin_clients();
        for number in 0..self.plan.faults.len() {
            let at = self.plan.faults[number].0;
            self.at(at, Action::Begin(number));
        }
        self.at(Duration::from_secs(5), Action::CopyDisks);
        self.pass(self.plan.faulty_for);
        self.run_episodes();
        self.calm_down();
        self.heal();
        self.pass(Duration::from_secs(2));
        self.read_back();
    }

    /// Waits until `problems` returns nothing. On timeout, reports the remaining problems as
    /// violations.
    pub(in crate::histories) fn wait(
        &mut self,
        // RENAME what phase
        what: &str,
        // RENAME wrong problems
        mut wrong: impl FnMut(&mut Self) -> Vec<String>,
    ) {
        let end = self.now() + HEAL_MAX;
        loop {
            if self.is_broken() {
                return;
            }
            let found = wrong(self);
            if found.is_empty() {
                return;
            }
            if self.now() >= end {
                for line in found {
                    self.violate(format!("{what}: {line}"));
                }
                return;
            }
            self.pass(Duration::from_millis(500));
        }
    }

    // RENAME form form_cluster
    fn form(&mut self) {
        for member in 0..self.plan.nodes {
            self.start(member);
        }
        self.wait("cluster formation", |run| what_is_not_healed(&run.sight()));
        for topic in self.plan.topics.clone() {
            self.clients.wish(Wish::Create {
                topic: topic.name.as_str().into(),
                partitions: topic.partitions,
                replication_factor: topic.replication_factor,
                configs: topic.configs,
            });
        }
        if self.plan.again.is_some() {
            self.clients.wish(again_wish());
        }
        let retained = self.plan.retained.as_ref().map(|it| it.configs.clone());
        let others = [
            (COMPACTED, self.plan.compacted.clone()),
            (RETAINED, retained),
        ];
        for (topic, configs) in others {
            if let Some(configs) = configs {
                self.clients.wish(Wish::Create {
                    topic: topic.into(),
                    partitions: 1,
                    replication_factor: 3,
                    configs,
                });
            }
        }
        self.wish_for_ledger();
        self.wish_for_guarded();
        self.create_table();
        self.create_recreated_topic();
        self.wait("topic creation", Self::what_is_unfinished);
    }

    // RENAME what_is_unfinished unfinished_requests
    fn what_is_unfinished(&mut self) -> Vec<String> {
        match self.clients.unfinished() {
            0 => Vec::new(),
            count => vec![format!(
                "{count} client requests are unfinished; errors so far: {:?}",
                self.clients.errors()
            )],
        }
    }

    // RENAME places partitions
    pub(super) fn places(&self) -> Vec<Place> {
        let topics = self.plan.topics.iter();
        let retained = self.plan.retained.iter().map(|_| (RETAINED.into(), 0));
        topics
            .flat_map(|topic| {
                let name: Arc<str> = topic.name.as_str().into();
                (0..topic.partitions).map(move |partition| (name.clone(), partition))
            })
            .chain(retained)
            .collect()
    }

    // RENAME begin_clients start_clients
    fn begin_clients(&mut self) {
        for (number, producer) in (1..).zip(self.plan.producers.clone()) {
            let topic = &self.plan.topics[producer.topic];
            self.clients.produce(ProducerSettings {
                number,
                place: (topic.name.as_str().into(), producer.partition),
                acks: producer.acks,
                idempotent: producer.idempotent,
                batch_records_max: 4,
                padding_max: producer.padding_max,
                keys: None,
                tombstones: false,
                pause_max: producer.pause_max,
                until: Instant::NEVER,
            });
        }
        if let Some(again) = self.plan.again {
            self.begin_topic_again(again);
        }
        self.begin_to_write_what_goes();
        self.begin_transactions();
        self.begin_to_use_permission();
        self.start_table_clients();
        self.start_recreated_topic_producers();
        for (number, place) in (1..).zip(self.places()) {
            let rack = self.plan.follower_reads.then(|| {
                let node = self.random.below(self.plan.nodes as u64);
                crate::cluster::rack(usize::try_from(node).unwrap_or(0))
            });
            self.clients.read(&format!("reader-{number}"), place, rack);
        }
        if self.plan.group {
            let settings = GroupSettings {
                pause_max: Duration::from_millis(300),
                ..GroupSettings::default()
            };
            self.group = Some(self.cluster.start_group(settings));
        }
    }

    /// Starts the producers of the compacted topic and of the topic with retention. Plans with
    /// retention also get `acks=1` producers.
    // RENAME begin_to_write_what_goes start_cleanup_topic_producers
    fn begin_to_write_what_goes(&mut self) {
        let has_retention = self.plan.retained.is_some();
        let compacted = ProducerSettings {
            number: OF_COMPACTED,
            place: (COMPACTED.into(), 0),
            acks: -1,
            idempotent: true,
            batch_records_max: 6,
            padding_max: 200,
            keys: Some(23),
            tombstones: has_retention,
            pause_max: Duration::from_millis(200),
            until: Instant::NEVER,
        };
        if self.plan.compacted.is_some() {
            self.clients.produce(compacted.clone());
        }
        if !has_retention {
            return;
        }
        let hasty = |settings: &ProducerSettings| ProducerSettings {
            number: settings.number + 1,
            acks: 1,
            idempotent: false,
            ..settings.clone()
        };
        let retained = ProducerSettings {
            number: OF_RETAINED,
            place: (RETAINED.into(), 0),
            keys: None,
            tombstones: false,
            ..compacted.clone()
        };
        let all = [hasty(&compacted), hasty(&retained), retained];
        all.into_iter().for_each(|it| self.clients.produce(it));
        // Tell the history checker that any record may be deleted.
        let operation = Operation::Delete {
            topic: RETAINED.into(),
            partition: 0,
            below: i64::MAX,
        };
        let now = self.now();
        self.recorder.invoke(now, &"retention".into(), operation);
    }

    /// Starts the producers of the topic to be recreated, and schedules its recreation.
    // RENAME begin_topic_again start_topic_recreation
    fn begin_topic_again(&mut self, again: TopicAgain) {
        for partition in 0..AGAIN_PARTITIONS {
            self.clients.produce(ProducerSettings {
                number: FIRST_OF_AGAIN + partition.unsigned_abs(),
                place: (AGAIN.into(), partition),
                acks: -1,
                idempotent: true,
                batch_records_max: 4,
                padding_max: 100,
                keys: None,
                tombstones: false,
                pause_max: Duration::from_millis(300),
                until: self.now() + again.written_for,
            });
        }
        self.at(again.recreated_after, Action::Recreate);
    }

    /// Recreates the topic, or postpones this while a request for it may still arrive.
    pub(super) fn recreate(&mut self) {
        let quiet = self.clients.quiet_since(AGAIN);
        if quiet.is_none_or(|since| self.now().since(since) < LATE_MAX) {
            self.at(Duration::from_secs(1), Action::Recreate);
            return;
        }
        self.count("topic made again under its name");
        let topic = Arc::from(AGAIN);
        self.clients
            .wish_in_turn([Wish::Delete { topic }, again_wish()]);
    }

    /// Ends all faults and starts all stopped nodes.
    // RENAME calm_down end_faults
    pub(super) fn calm_down(&mut self) {
        self.note("faults end".to_owned());
        self.actions.clear();
        self.calm();
        self.calm_ensemble();
        self.cluster.simulation.heal();
        for member in 0..self.plan.nodes {
            let process = self.cluster.process(member);
            self.cluster
                .simulation
                .set_slowness(process, Duration::ZERO);
            self.cluster.simulation.resume_paused(process);
            self.cluster.simulation.set_drift(process, 0);
            self.cluster.simulation.disk(process).forgive();
            self.cancel_averted_loss(member);
        }
        let stopping: Vec<usize> = self.stopping.keys().copied().collect();
        for member in stopping {
            self.stopping.remove(&member);
            self.cluster.crash(member, Crash::Process);
        }
        for member in 0..self.plan.nodes {
            self.start(member);
        }
    }

    // RENAME heal await_recovery
    fn heal(&mut self) {
        self.wait("recovery", |run| {
            let mut found = what_is_not_healed(&run.sight());
            found.extend(run.what_is_damaged());
            found
        });
        self.clients.wind_down();
        self.wait("client shutdown", Self::what_is_unfinished);
    }

    // RENAME read_back read_and_verify
    fn read_back(&mut self) {
        if self.is_broken() {
            return;
        }
        if let Some(group) = &self.group {
            group.stop_committing();
        }
        for place in self.places() {
            self.clients.read_last("last", place);
        }
        self.read_transactions();
        self.wait("final read", Self::what_is_unfinished);
        // A fetch that hangs on a silent connection has to time out first.
        self.wait("replicas become equal", |run| equal_replicas(&run.sight()));
        self.compare_replicas();
        let promises = Promises {
            committed_survives: !self.plan.unclean,
            only_requests_delete: true,
            ..Promises::default()
        };
        let report = check(&self.recorder.entries(), &promises);
        for anomaly in report.anomalies {
            self.violate(anomaly.to_string());
        }
        self.outcome
            .violations
            .extend(self.clients.contradictions());
        self.judge_transactions();
        self.count_permission_uses();
        self.check_audit_log();
        if let Some(group) = &self.group {
            let found = group.observed().contradictions;
            self.outcome.violations.extend(found);
        }
    }
}
