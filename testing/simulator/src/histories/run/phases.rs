//! The phases of a history: cluster formation, fault injection, recovery and the final read.

use std::sync::Arc;
use std::time::Duration;

use environment_sim::Crash;
use history::{Guarantees, Operation, check};
use types::Instant;

use super::{Action, Run};
use crate::checkers::{COMPACTED_TOPIC, health_problems, replica_differences};
use crate::clients::{
    AdminOperation, EXPIRING_TOPIC, GroupSettings, PartitionKey, ProducerSettings,
};
use crate::histories::RETENTION_TOPIC;
use crate::histories::plan::{Plan, RecreatedTopicPlan};

/// Maximum time for a cluster without faults to form or recover.
const RECOVERY_TIMEOUT: Duration = Duration::from_secs(90);

/// The topic that is deleted and recreated.
pub(in crate::histories) const RECREATED_TOPIC: &str = "again";
const RECREATED_PARTITIONS: i32 = 2;
const FIRST_RECREATED_PRODUCER: u32 = 1000;
/// The first producer numbers for the compacted topic and the retention topic.
const FIRST_COMPACTED_PRODUCER: u32 = 2000;
const FIRST_RETAINED_PRODUCER: u32 = 3000;

/// An upper bound on the time that a network partition delays a request.
const REQUEST_DELAY_MAX: Duration = Duration::from_secs(20);

fn create_recreated_topic_operation(plan: &Plan) -> AdminOperation {
    AdminOperation::CreateTopic {
        topic: RECREATED_TOPIC.into(),
        partitions: RECREATED_PARTITIONS,
        replication_factor: 3,
        configs: plan.with_tiering(RECREATED_TOPIC, Vec::new()),
    }
}

impl Run {
    pub(super) fn run_phases(&mut self) {
        self.prepare_balancer();
        self.prepare_directories();
        self.form_cluster();
        if self.has_violations() {
            return;
        }
        self.start_clients();
        for number in 0..self.plan.faults.len() {
            let at = self.plan.faults[number].0;
            self.schedule(at, Action::InjectPlanned(number));
        }
        self.schedule(Duration::from_secs(5), Action::CopyDisks);
        self.advance(self.plan.fault_duration);
        self.run_episodes();
        self.end_faults();
        self.create_orphan();
        self.await_repairs();
        self.await_recovery();
        self.await_balance();
        self.await_directory_moves();
        self.advance(Duration::from_secs(2));
        self.await_group_convergence();
        self.read_and_verify();
        self.await_tiering();
        self.check_timeline();
        self.lose_remote_records();
    }

    /// Waits until `problems` returns nothing. On timeout, reports the remaining problems as
    /// violations.
    pub(in crate::histories) fn wait_until_resolved(
        &mut self,
        phase: &str,
        mut problems: impl FnMut(&mut Self) -> Vec<String>,
    ) {
        let end = self.now() + RECOVERY_TIMEOUT;
        loop {
            if self.has_violations() {
                return;
            }
            let remaining = problems(self);
            if remaining.is_empty() {
                return;
            }
            if self.now() >= end {
                for line in remaining {
                    self.report_violation(format!("{phase}: {line}"));
                }
                return;
            }
            self.advance(Duration::from_millis(500));
        }
    }

    fn form_cluster(&mut self) {
        for member in 0..self.plan.nodes {
            self.start(member);
        }
        self.wait_until_resolved("cluster formation", Self::formation_problems);
        for topic in self.plan.topics.clone() {
            self.clients.submit(AdminOperation::CreateTopic {
                topic: topic.name.as_str().into(),
                partitions: topic.partitions,
                replication_factor: topic.replication_factor,
                configs: self.plan.with_tiering(&topic.name, topic.configs),
            });
        }
        if self.plan.recreated_topic.is_some() {
            self.clients
                .submit(create_recreated_topic_operation(&self.plan));
        }
        let retained = self
            .plan
            .retention_topic
            .as_ref()
            .map(|it| it.configs.clone());
        let others = [
            (COMPACTED_TOPIC, self.plan.compacted_topic_configs.clone()),
            (RETENTION_TOPIC, retained),
            (EXPIRING_TOPIC, self.plan.expiring_topic_configs.clone()),
        ];
        for (topic, configs) in others {
            if let Some(configs) = configs {
                self.clients.submit(AdminOperation::CreateTopic {
                    topic: topic.into(),
                    partitions: 1,
                    replication_factor: 3,
                    configs: self.plan.with_tiering(topic, configs),
                });
            }
        }
        self.create_ledger_topic();
        self.create_guarded_topic();
        self.create_table();
        self.create_recreated_topic();
        self.create_subscribed_topics();
        self.wait_until_resolved("topic creation", Self::unfinished_requests);
    }

    pub(super) fn unfinished_requests(&mut self) -> Vec<String> {
        match self.clients.unfinished() {
            0 => Vec::new(),
            count => vec![format!(
                "{count} client requests are unfinished; errors so far: {:?}",
                self.clients.errors()
            )],
        }
    }

    pub(super) fn partitions(&self) -> Vec<PartitionKey> {
        let topics = self.plan.topics.iter();
        let retained = self
            .plan
            .retention_topic
            .iter()
            .map(|_| (RETENTION_TOPIC.into(), 0));
        topics
            .flat_map(|topic| {
                let name: Arc<str> = topic.name.as_str().into();
                (0..topic.partitions).map(move |partition| (name.clone(), partition))
            })
            .chain(retained)
            .collect()
    }

    fn start_clients(&mut self) {
        for (number, producer) in (1..).zip(self.plan.producers.clone()) {
            let topic = &self.plan.topics[producer.topic];
            self.clients.start_producer(ProducerSettings {
                number,
                partition: (topic.name.as_str().into(), producer.partition),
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
        if let Some(recreation) = self.plan.recreated_topic {
            self.start_topic_recreation(recreation);
        }
        self.start_cleanup_topic_producers();
        self.start_transactional_clients();
        self.start_expiring_topic_clients();
        self.start_permission_probes();
        self.start_table_clients();
        self.start_recreated_topic_producers();
        self.start_groups();
        self.start_cold_readers();
        for (number, partition) in (1..).zip(self.partitions()) {
            let rack = self.plan.follower_reads.then(|| {
                let node = self.random.below(self.plan.nodes as u64);
                crate::cluster::rack(usize::try_from(node).unwrap_or(0))
            });
            self.clients
                .start_reader(&format!("reader-{number}"), partition, rack);
        }
        if self.plan.has_consumer_group {
            let settings = GroupSettings {
                pause_max: Duration::from_millis(300),
                ..GroupSettings::default()
            };
            self.group = Some(self.cluster.start_group(settings));
        }
    }

    /// Starts an `acks=all` and an `acks=1` producer for the compacted and the retention topic.
    fn start_cleanup_topic_producers(&mut self) {
        let compacted = ProducerSettings {
            number: FIRST_COMPACTED_PRODUCER,
            partition: (COMPACTED_TOPIC.into(), 0),
            acks: -1,
            idempotent: true,
            batch_records_max: 6,
            padding_max: 200,
            keys: Some(23),
            tombstones: true,
            pause_max: Duration::from_millis(200),
            until: Instant::NEVER,
        };
        let with_acks_one = |settings: &ProducerSettings| ProducerSettings {
            number: settings.number + 1,
            acks: 1,
            idempotent: false,
            ..settings.clone()
        };
        let retained = ProducerSettings {
            number: FIRST_RETAINED_PRODUCER,
            partition: (RETENTION_TOPIC.into(), 0),
            keys: None,
            tombstones: false,
            ..compacted.clone()
        };
        if self.plan.compacted_topic_configs.is_some() {
            self.clients.start_producer(with_acks_one(&compacted));
            self.clients.start_producer(compacted);
        }
        if self.plan.retention_topic.is_none() {
            return;
        }
        self.clients.start_producer(with_acks_one(&retained));
        self.clients.start_producer(retained);
        // Tell the history checker that any record may be deleted.
        let operation = Operation::Delete {
            topic: RETENTION_TOPIC.into(),
            partition: 0,
            below: i64::MAX,
        };
        let now = self.now();
        self.recorder.invoke(now, &"retention".into(), operation);
    }

    /// Starts the producers of the topic to be recreated, and schedules its recreation.
    fn start_topic_recreation(&mut self, recreation: RecreatedTopicPlan) {
        for partition in 0..RECREATED_PARTITIONS {
            self.clients.start_producer(ProducerSettings {
                number: FIRST_RECREATED_PRODUCER + partition.unsigned_abs(),
                partition: (RECREATED_TOPIC.into(), partition),
                acks: -1,
                idempotent: true,
                batch_records_max: 4,
                padding_max: 100,
                keys: None,
                tombstones: false,
                pause_max: Duration::from_millis(300),
                until: self.now() + recreation.write_duration,
            });
        }
        self.schedule(recreation.recreated_after, Action::RecreateTopic);
    }

    /// Recreates the topic, or reschedules the recreation if a delayed request for the topic may
    /// still arrive.
    pub(super) fn recreate_topic(&mut self) {
        let idle_since = self.clients.idle_since(RECREATED_TOPIC);
        if idle_since.is_none_or(|since| self.now().since(since) < REQUEST_DELAY_MAX) {
            self.increment_counter("a topic recreation is postponed");
            self.schedule(Duration::from_secs(1), Action::RecreateTopic);
            return;
        }
        self.increment_counter("topic made again under its name");
        let topic = Arc::from(RECREATED_TOPIC);
        self.clients.submit_in_order([
            AdminOperation::DeleteTopic { topic },
            create_recreated_topic_operation(&self.plan),
        ]);
    }

    /// Ends all faults and starts all stopped nodes.
    pub(super) fn end_faults(&mut self) {
        self.note("faults end".to_owned());
        self.actions.clear();
        self.restore_network();
        self.restore_zookeeper();
        self.update_store_faults(Instant::NEVER);
        self.cluster.simulation.heal();
        for member in 0..self.plan.nodes {
            let process = self.cluster.process(member);
            self.cluster
                .simulation
                .set_slowness(process, Duration::ZERO);
            self.cluster.simulation.resume_paused(process);
            self.cluster.simulation.set_drift(process, 0);
            self.cluster.simulation.disk(process).clear_faults();
            self.cancel_untriggered_data_loss(member);
        }
        let stopping: Vec<usize> = self.shutdowns.keys().copied().collect();
        for member in stopping {
            self.shutdowns.remove(&member);
            self.cluster.crash(member, Crash::Process);
        }
        for member in 0..self.plan.nodes {
            self.start(member);
        }
    }

    fn await_recovery(&mut self) {
        self.wait_until_resolved("recovery", |run| {
            let mut problems = health_problems(&run.view());
            problems.extend(run.corrupt_files());
            problems
        });
        self.clients.stop_producers();
        self.wait_until_resolved("client shutdown", Self::unfinished_requests);
    }

    fn read_and_verify(&mut self) {
        if self.has_violations() {
            return;
        }
        if let Some(group) = &self.group {
            group.stop_committing();
        }
        for partition in self.partitions() {
            self.clients.start_final_read("last", partition);
        }
        self.read_transactions();
        self.wait_until_resolved("final read", Self::unfinished_requests);
        // Wait, since a follower may be stuck on a dead connection until its fetch times out.
        self.wait_until_resolved("replicas become equal", |run| {
            replica_differences(&run.view())
        });
        self.compare_replicas();
        let guarantees = Guarantees {
            committed_records_survive: !self.plan.allows_unclean_election,
            deletes_only_on_request: true,
            ..Guarantees::default()
        };
        let report = check(&self.recorder.entries(), &guarantees);
        for anomaly in report.anomalies {
            self.report_violation(anomaly.to_string());
        }
        self.outcome.violations.extend(self.clients.violations());
        self.check_transactions();
        self.count_authorization_results();
        self.check_audit_log();
        if let Some(group) = &self.group {
            let contradictions = group.summary().contradictions;
            self.outcome.violations.extend(contradictions);
        }
    }
}
