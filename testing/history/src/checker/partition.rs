//! Checks that all clients agree on the value at each offset of a partition.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::{AnomalyKind, Guarantees, PartitionKey, PartitionName, Report};
use crate::{ConsumedRecord, Value};

#[derive(Clone, Copy, Default)]
struct SentValue {
    idempotent: bool,
    /// Number of sends of this value that may have taken effect.
    possible_writes: u32,
}

pub(super) struct AcknowledgedSend {
    pub(super) producer: u32,
    pub(super) first: u64,
    pub(super) count: u32,
    pub(super) base_offset: i64,
    /// The offset after the highest record that was acknowledged when the send began.
    pub(super) acknowledged_end: i64,
}

/// The observations of one client.
#[derive(Default)]
struct ClientState {
    /// The offset of the next poll.
    position: Option<i64>,
    /// The highest end offset that the client has queried or read up to.
    end: i64,
    log_start: i64,
    /// The records of the final pass.
    final_records: BTreeMap<i64, Value>,
    /// Start time of the last poll in the final read of the partition. Records written later may be
    /// missing from that read.
    final_poll_start: u64,
    is_final_reader: bool,
    final_log_start: i64,
}

#[derive(Default)]
pub(super) struct Partition {
    sent: BTreeMap<Value, SentValue>,
    /// The acknowledged values that must survive, with the time of acknowledgement.
    acknowledged: BTreeMap<i64, (Value, u64)>,
    /// The first value read or acknowledged at each offset, with the time.
    first_observed: BTreeMap<i64, (Value, u64)>,
    first_offsets: BTreeMap<Value, i64>,
    latest_by_producer: BTreeMap<u32, (u64, i64)>,
    acknowledged_end: i64,
    /// The highest offset in a deletion request, or `i64::MAX` if retention applies.
    deleted_below: i64,
    clients: BTreeMap<Arc<str>, ClientState>,
    reported_anomalies: BTreeSet<(AnomalyKind, i64)>,
}

impl Partition {
    pub(super) fn acknowledged_end(&self) -> i64 {
        self.acknowledged_end
    }

    pub(super) fn begin_delete(&mut self, below: i64) {
        self.deleted_below = self.deleted_below.max(below);
    }

    pub(super) fn begin_send(&mut self, producer: u32, first: u64, count: u32, idempotent: bool) {
        for seq in first..first + u64::from(count) {
            let sent = self.sent.entry(Value(producer, seq)).or_default();
            sent.idempotent = idempotent;
            sent.possible_writes += 1;
        }
    }

    pub(super) fn fail_send(&mut self, producer: u32, first: u64, count: u32) {
        for seq in first..first + u64::from(count) {
            if let Some(sent) = self.sent.get_mut(&Value(producer, seq)) {
                sent.possible_writes = sent.possible_writes.saturating_sub(1);
            }
        }
    }

    pub(super) fn acknowledge_send(
        &mut self,
        key: &PartitionKey,
        send: &AcknowledgedSend,
        at: u64,
        report: &mut Report,
    ) {
        for (offset, seq) in
            (send.base_offset..).zip(send.first..send.first + u64::from(send.count))
        {
            let value = Value(send.producer, seq);
            self.acknowledged.insert(offset, (value, at));
            self.check_value_at(key, offset, value, ("acknowledged", at), report);
        }
        let (last_seq, last_offset) = self
            .latest_by_producer
            .get(&send.producer)
            .copied()
            .unwrap_or((0, -1));
        if send.first > last_seq && send.base_offset <= last_offset {
            let evidence = format!(
                "producer {} got offset {} for {}, after {last_offset} for {last_seq}",
                send.producer, send.base_offset, send.first
            );
            report.add(AnomalyKind::NonmonotonicSend, PartitionName(key), evidence);
        } else if send.base_offset < send.acknowledged_end {
            let evidence = format!(
                "producer {} got offset {} when {} had been acknowledged before the send began",
                send.producer,
                send.base_offset,
                send.acknowledged_end - 1
            );
            report.add(AnomalyKind::RealtimeOrder, PartitionName(key), evidence);
        }
        let end = send.base_offset + i64::from(send.count);
        let last = (send.first + u64::from(send.count) - 1, end - 1);
        if last.0 > last_seq {
            self.latest_by_producer.insert(send.producer, last);
        }
        self.acknowledged_end = self.acknowledged_end.max(end);
    }

    /// Records that a value was observed at an offset, and checks this against earlier
    /// observations.
    fn check_value_at(
        &mut self,
        key: &PartitionKey,
        offset: i64,
        value: Value,
        (observation, at): (&str, u64),
        report: &mut Report,
    ) {
        let (before, _) = *self.first_observed.entry(offset).or_insert((value, at));
        if before != value
            && self
                .reported_anomalies
                .insert((AnomalyKind::InconsistentOffsets, offset))
        {
            let evidence = format!("offset {offset}: {before} first, {value} {observation} later");
            report.add(
                AnomalyKind::InconsistentOffsets,
                PartitionName(key),
                evidence,
            );
        }
        let other = *self.first_offsets.entry(value).or_insert(offset);
        let sent = self.sent.get(&value).copied().unwrap_or_default();
        // As in Kafka, a replica that resumes replication after a deleted range has no producer
        // state for that range. If it becomes the leader, it cannot deduplicate a retry.
        let lost_producer_state = (other.min(offset) + 1..=other.max(offset))
            .contains(&self.deleted_below)
            || self.deleted_below == i64::MAX;
        if other != offset
            && sent.idempotent
            && !lost_producer_state
            && self
                .reported_anomalies
                .insert((AnomalyKind::Duplicate, offset.max(other)))
        {
            let evidence = format!("{value} at {other} and at {offset}");
            report.add(AnomalyKind::Duplicate, PartitionName(key), evidence);
        }
    }

    pub(super) fn check_poll(
        &mut self,
        key: &PartitionKey,
        client: &Arc<str>,
        offset: Option<i64>,
        (records, at): (&[ConsumedRecord], u64),
        log_start: i64,
        report: &mut Report,
    ) {
        let state = self.clients.entry(client.clone()).or_default();
        let position = offset.or(state.position);
        if log_start >= 0 {
            // The log start offset may decrease after a deletion: the leader may fail before its
            // followers learn of the deletion, and the records then reappear.
            if log_start < state.log_start && self.deleted_below < state.log_start {
                let evidence = format!("{client} saw {} and then {log_start}", state.log_start);
                report.add(
                    AnomalyKind::LogStartOffsetDecreased,
                    PartitionName(key),
                    evidence,
                );
            }
            state.log_start = state.log_start.max(log_start);
        }
        if let Some(ConsumedRecord(first, _)) = records.first().filter(|first| first.0 < log_start)
        {
            let evidence = format!("{client} got {first}, and the log starts at {log_start}");
            report.add(AnomalyKind::BelowStart, PartitionName(key), evidence);
        }
        if let (Some(position), Some(ConsumedRecord(first, _))) = (position, records.first()) {
            if *first < position {
                let evidence = format!("{client} asked for {position} and got {first}");
                report.add(AnomalyKind::NonmonotonicPoll, PartitionName(key), evidence);
            } else if *first > position.max(log_start) {
                let evidence = format!("{client} asked for {position} and got {first} first");
                report.add(AnomalyKind::PollSkip, PartitionName(key), evidence);
            }
        }
        check_consecutive_offsets(key, client, records, report);
        if let Some(ConsumedRecord(last, _)) = records.last() {
            state.position = Some(last + 1);
            state.end = state.end.max(last + 1);
        }
        for ConsumedRecord(offset, value) in records {
            match self.sent.get(value) {
                None if self
                    .reported_anomalies
                    .insert((AnomalyKind::Phantom, *offset)) =>
                {
                    let evidence = format!("offset {offset}: {value}");
                    report.add(AnomalyKind::Phantom, PartitionName(key), evidence);
                }
                Some(sent)
                    if sent.possible_writes == 0
                        && self
                            .reported_anomalies
                            .insert((AnomalyKind::FailedRead, *offset)) =>
                {
                    let evidence = format!("offset {offset}: {value}");
                    report.add(AnomalyKind::FailedRead, PartitionName(key), evidence);
                }
                _ => {}
            }
            self.check_value_at(key, *offset, *value, ("read", at), report);
        }
    }

    /// Checks that a deletion request accounts for the log start offset.
    pub(super) fn check_log_start(
        &mut self,
        key: &PartitionKey,
        log_start: i64,
        report: &mut Report,
    ) {
        if log_start > self.deleted_below
            && self
                .reported_anomalies
                .insert((AnomalyKind::UnrequestedDeletion, log_start))
        {
            let evidence = format!(
                "the log starts at {log_start}, but deletion was requested only below {}",
                self.deleted_below
            );
            report.add(
                AnomalyKind::UnrequestedDeletion,
                PartitionName(key),
                evidence,
            );
        }
    }

    pub(super) fn check_high_watermark(
        &self,
        key: &PartitionKey,
        client: &Arc<str>,
        records: &[ConsumedRecord],
        high_watermark: i64,
        report: &mut Report,
    ) {
        if high_watermark < 0 {
            return;
        }
        if let Some(ConsumedRecord(last, _)) = records.last()
            && *last >= high_watermark
        {
            let evidence = format!("{client} got {last} with a high watermark of {high_watermark}");
            report.add(AnomalyKind::AboveWatermark, PartitionName(key), evidence);
        }
    }

    pub(super) fn check_end_offset(
        &mut self,
        key: &PartitionKey,
        client: &Arc<str>,
        end: i64,
        report: &mut Report,
    ) {
        let state = self.clients.entry(client.clone()).or_default();
        if end < state.end {
            let evidence = format!("{client} saw {} and then {end}", state.end);
            report.add(
                AnomalyKind::EndOffsetDecreased,
                PartitionName(key),
                evidence,
            );
        }
        state.end = state.end.max(end);
    }

    /// Updates the worst visibility lag. `acknowledged_end` is the offset after the highest record
    /// that had been acknowledged when the poll began.
    pub(super) fn record_lag(
        &self,
        high_watermark: i64,
        acknowledged_end: i64,
        began: u64,
        report: &mut Report,
    ) {
        if high_watermark < 0 || high_watermark >= acknowledged_end {
            return;
        }
        if let Some((_, (_, at))) = self
            .acknowledged
            .range(high_watermark..acknowledged_end)
            .next()
        {
            report.worst_lag = report.worst_lag.max(began.saturating_sub(*at));
        }
    }

    pub(super) fn record_final_read(
        &mut self,
        client: &Arc<str>,
        offset: Option<i64>,
        (records, began): (&[ConsumedRecord], u64),
        log_start: i64,
    ) {
        let state = self.clients.entry(client.clone()).or_default();
        state.final_poll_start = state.final_poll_start.max(began);
        state.is_final_reader = true;
        state.final_log_start = state.final_log_start.max(log_start);
        let values = records
            .iter()
            .map(|ConsumedRecord(offset, value)| (*offset, *value));
        let from = offset.unwrap_or(0);
        state
            .final_records
            .extend(values.filter(|(offset, _)| *offset >= from));
    }

    /// Checks that the final reads contain all records that must survive.
    pub(super) fn finish(&self, key: &PartitionKey, guarantees: Guarantees, report: &mut Report) {
        if !guarantees.ends_with_final_reads {
            return;
        }
        for (client, state) in self
            .clients
            .iter()
            .filter(|(_, state)| state.is_final_reader)
        {
            let end = state
                .final_records
                .keys()
                .next_back()
                .map_or(0, |last| last + 1);
            let mut expected: BTreeMap<i64, (Value, &str)> = BTreeMap::new();
            let mut expect = |offset: i64, value: Value, at: u64, observation| {
                if at <= state.final_poll_start || offset < end {
                    expected.insert(offset, (value, observation));
                }
            };
            if guarantees.committed_records_survive {
                for (offset, (value, at)) in &self.first_observed {
                    expect(*offset, *value, *at, "delivered");
                }
            }
            for (offset, (value, at)) in &self.acknowledged {
                expect(*offset, *value, *at, "acknowledged");
            }
            for (offset, (value, observation)) in expected.range(state.final_log_start..) {
                match state.final_records.get(offset) {
                    Some(actual) if actual == value => {}
                    Some(actual) => {
                        let evidence = format!(
                            "offset {offset}: {value} was {observation}, {client} read {actual} in \
                             the end"
                        );
                        report.add(AnomalyKind::LostWrite, PartitionName(key), evidence);
                    }
                    None => {
                        let kind = if *offset < end {
                            AnomalyKind::LostWrite
                        } else {
                            AnomalyKind::Unseen
                        };
                        let evidence = format!(
                            "offset {offset}: {value} was {observation}, {client} read up to {end} \
                             in the end"
                        );
                        report.add(kind, PartitionName(key), evidence);
                    }
                }
            }
        }
    }
}

/// Checks that the records of one poll have consecutive offsets.
fn check_consecutive_offsets(
    key: &PartitionKey,
    client: &str,
    records: &[ConsumedRecord],
    report: &mut Report,
) {
    for pair in records.windows(2) {
        let [ConsumedRecord(one, _), ConsumedRecord(other, _)] = pair else {
            continue;
        };
        if other <= one {
            let evidence = format!("{client} got {one} and then {other}");
            report.add(
                AnomalyKind::InternalNonmonotonicPoll,
                PartitionName(key),
                evidence,
            );
        } else if *other > one + 1 {
            let evidence = format!("{client} got {one} and then {other}");
            report.add(AnomalyKind::InternalPollSkip, PartitionName(key), evidence);
        }
    }
}
