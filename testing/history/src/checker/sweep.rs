//! A single pass over a history that matches each invocation with its result.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::groups::Groups;
use super::partition::{AcknowledgedSend, Partition};
use super::{Guarantees, PartitionKey, Report};
use crate::{ClientEvent, Entry, Operation, Outcome};

/// An operation without a result yet.
struct PendingOperation {
    operation: Operation,
    at: u64,
    /// The offset after the partition's highest acknowledged record when the operation began.
    acknowledged_end: i64,
    /// The highest acknowledged commit for the group and partition at invocation.
    committed_offset: i64,
}

pub(super) struct HistoryChecker {
    guarantees: Guarantees,
    pending: BTreeMap<(Arc<str>, u64), PendingOperation>,
    partitions: BTreeMap<PartitionKey, Partition>,
    groups: Groups,
    report: Report,
}

impl HistoryChecker {
    pub(super) fn new(guarantees: Guarantees) -> Self {
        Self {
            guarantees,
            pending: BTreeMap::new(),
            partitions: BTreeMap::new(),
            groups: Groups::default(),
            report: Report::default(),
        }
    }

    pub(super) fn apply(&mut self, entry: &Entry) {
        let id = (entry.client.clone(), entry.op);
        match &entry.event {
            ClientEvent::Note(_) => {}
            ClientEvent::Invoke(operation) => {
                let pending = self.begin_operation(operation, entry.at);
                self.pending.insert(id, pending);
            }
            ClientEvent::Ok(outcome) => {
                if let Some(pending) = self.pending.remove(&id) {
                    self.end_operation(&entry.client, pending, outcome, entry.at);
                }
            }
            ClientEvent::Fail(_) => {
                if let Some(pending) = self.pending.remove(&id)
                    && let Operation::Send {
                        topic,
                        partition,
                        producer,
                        first,
                        count,
                        ..
                    } = pending.operation
                {
                    let partition = self.partition(&topic, partition);
                    partition.fail_send(producer, first, count);
                }
            }
            ClientEvent::Info(_) => {
                self.pending.remove(&id);
            }
        }
    }

    fn partition(&mut self, topic: &Arc<str>, partition: i32) -> &mut Partition {
        let key = (topic.clone(), partition);
        self.partitions.entry(key).or_default()
    }

    fn begin_operation(&mut self, operation: &Operation, at: u64) -> PendingOperation {
        let mut pending = PendingOperation {
            operation: operation.clone(),
            at,
            acknowledged_end: 0,
            committed_offset: -1,
        };
        match operation {
            Operation::Send {
                topic,
                partition,
                idempotent,
                producer,
                first,
                count,
                ..
            } => {
                let partition = self.partition(topic, *partition);
                partition.begin_send(*producer, *first, *count, *idempotent);
                pending.acknowledged_end = partition.acknowledged_end();
            }
            Operation::Poll {
                topic, partition, ..
            }
            | Operation::End { topic, partition } => {
                pending.acknowledged_end = self.partition(topic, *partition).acknowledged_end();
            }
            Operation::Delete {
                topic,
                partition,
                below,
            } => self.partition(topic, *partition).begin_delete(*below),
            Operation::Join { .. } => {}
            Operation::Commit {
                group,
                topic,
                partition,
                offset,
            } => {
                let key = (topic.clone(), *partition);
                self.groups.begin_commit(group, &key, *offset);
            }
            Operation::Committed {
                group,
                topic,
                partition,
            } => {
                let key = (topic.clone(), *partition);
                pending.committed_offset = self.groups.acknowledged_offset(group, &key);
            }
        }
        pending
    }

    fn end_operation(
        &mut self,
        client: &Arc<str>,
        pending: PendingOperation,
        outcome: &Outcome,
        at: u64,
    ) {
        match (&pending.operation, outcome) {
            (Operation::Send { .. }, Outcome::Sent { base_offset }) => {
                self.end_send(&pending, *base_offset, at);
            }
            (Operation::Poll { .. }, Outcome::Polled { .. }) => {
                self.end_poll(client, &pending, outcome, at);
            }
            (Operation::End { topic, partition }, Outcome::Ended { offset }) => {
                let key = (topic.clone(), *partition);
                let partition = self.partitions.entry(key.clone()).or_default();
                partition.check_end_offset(&key, client, *offset, &mut self.report);
            }
            (
                Operation::Delete {
                    topic, partition, ..
                },
                Outcome::Deleted { log_start },
            ) => self.check_log_start(&(topic.clone(), *partition), *log_start),
            (operation, outcome) => {
                self.end_group_operation(operation, outcome, pending.committed_offset)
            }
        }
    }

    fn end_send(&mut self, pending: &PendingOperation, base_offset: Option<i64>, at: u64) {
        let Operation::Send {
            topic,
            partition,
            acks,
            producer,
            first,
            count,
            ..
        } = &pending.operation
        else {
            return;
        };
        self.report.acknowledged += u64::from(*count);
        let survives = match acks {
            0 => false,
            1 => self.guarantees.acks_one_records_survive,
            _ => self.guarantees.committed_records_survive,
        };
        if let (Some(base_offset), true) = (base_offset, survives) {
            let send = AcknowledgedSend {
                producer: *producer,
                first: *first,
                count: *count,
                base_offset,
                acknowledged_end: pending.acknowledged_end,
            };
            let key = (topic.clone(), *partition);
            let partition = self.partitions.entry(key.clone()).or_default();
            partition.acknowledge_send(&key, &send, at, &mut self.report);
        }
    }

    fn end_poll(
        &mut self,
        client: &Arc<str>,
        pending: &PendingOperation,
        outcome: &Outcome,
        at: u64,
    ) {
        let (
            Operation::Poll {
                topic,
                partition,
                offset,
                last,
            },
            Outcome::Polled {
                records,
                high_watermark,
                log_start,
            },
        ) = (&pending.operation, outcome)
        else {
            return;
        };
        let key = (topic.clone(), *partition);
        let partition = self.partitions.entry(key.clone()).or_default();
        let report = &mut self.report;
        report.read += records.len() as u64;
        partition.check_poll(&key, client, *offset, (records, at), *log_start, report);
        partition.check_high_watermark(&key, client, records, *high_watermark, report);
        partition.record_lag(
            *high_watermark,
            pending.acknowledged_end,
            pending.at,
            report,
        );
        if *last {
            partition.record_final_read(client, *offset, (records, pending.at), *log_start);
        }
        self.check_log_start(&key, *log_start);
    }

    fn check_log_start(&mut self, key: &PartitionKey, log_start: i64) {
        if self.guarantees.deletes_only_on_request {
            let partition = self.partitions.entry(key.clone()).or_default();
            partition.check_log_start(key, log_start, &mut self.report);
        }
    }

    fn end_group_operation(&mut self, operation: &Operation, outcome: &Outcome, committed: i64) {
        let report = &mut self.report;
        match (operation, outcome) {
            (
                Operation::Join { group },
                Outcome::Joined {
                    generation,
                    member,
                    owned,
                },
            ) => self
                .groups
                .check_assignment(group, *generation, member, owned, report),
            (
                Operation::Commit {
                    group,
                    topic,
                    partition,
                    offset,
                },
                Outcome::Committed,
            ) => {
                let key = (topic.clone(), *partition);
                self.groups.acknowledge_commit(group, &key, *offset);
            }
            (
                Operation::Committed {
                    group,
                    topic,
                    partition,
                },
                Outcome::Offset { offset },
            ) => {
                let key = (topic.clone(), *partition);
                self.groups
                    .check_fetched_offset(group, &key, *offset, committed, report);
            }
            // A result of the wrong type is a bug in the test client, not a cluster anomaly.
            _ => {}
        }
    }

    pub(super) fn finish(mut self) -> Report {
        let guarantees = self.guarantees;
        for (key, partition) in &self.partitions {
            partition.finish(key, guarantees, &mut self.report);
        }
        if let Some(bound) = guarantees.visible_within
            && self.report.worst_lag > bound
        {
            let lag = self.report.worst_lag;
            let evidence = format!("{lag} ns exceeds the limit of {bound} ns");
            self.report
                .add(super::AnomalyKind::RealtimeLag, "a poll", evidence);
        }
        if !guarantees.committed_records_survive {
            self.report
                .anomalies
                .retain(|anomaly| anomaly.kind.applies_despite_data_loss());
        }
        self.report
    }
}
