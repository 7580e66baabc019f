//! Checks that all clients agree on the value at each offset of a partition.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::{Key, Kind, Promises, Report, Shown};
use crate::{Read, Value};

/// The state of a sent value.
#[derive(Clone, Copy, Default)]
// RENAME Sent SentValue
struct Sent {
    idempotent: bool,
    /// Number of sends of this value that may have taken effect.
    // RENAME may_be_there possible_writes
    may_be_there: u32,
}

/// An acknowledged send.
// RENAME Send AcknowledgedSend
pub(super) struct Send {
    pub(super) producer: u32,
    pub(super) first: u64,
    pub(super) count: u32,
    pub(super) base_offset: i64,
    /// The end of the acknowledged records when the send began.
    // RENAME floor acknowledged_end
    pub(super) floor: i64,
}

/// The observations of one client.
#[derive(Default)]
// RENAME Seen ClientState
struct Seen {
    /// The offset of the next poll.
    position: Option<i64>,
    /// The highest end offset that the client has queried or read up to.
    end: i64,
    log_start: i64,
    /// The records of the final pass.
    // RENAME last final_records
    last: BTreeMap<i64, Value>,
    /// Start time of the latest poll of the final pass. Records written later need not be in it.
    // RENAME last_began final_poll_start
    last_began: u64,
    // RENAME is_last_reader is_final_reader
    is_last_reader: bool,
    // RENAME last_start final_log_start
    last_start: i64,
}

#[derive(Default)]
pub(super) struct Partition {
    sent: BTreeMap<Value, Sent>,
    /// The acknowledged values that must survive, with the time of acknowledgement.
    acknowledged: BTreeMap<i64, (Value, u64)>,
    /// The first value read or acknowledged at each offset, with the time.
    read: BTreeMap<i64, (Value, u64)>,
    // RENAME places first_offsets
    places: BTreeMap<Value, i64>,
    // RENAME highest_of latest_by_producer
    highest_of: BTreeMap<u32, (u64, i64)>,
    // RENAME floor acknowledged_end
    floor: i64,
    /// The highest offset in a deletion request, or `i64::MAX` if retention applies.
    deleted_below: i64,
    // RENAME seen clients
    seen: BTreeMap<Arc<str>, Seen>,
    reported: BTreeSet<(Kind, i64)>,
}

impl Partition {
    /// Returns the offset after the highest acknowledged record.
    // RENAME floor acknowledged_end
    pub(super) fn floor(&self) -> i64 {
        self.floor
    }

    pub(super) fn begin_delete(&mut self, below: i64) {
        self.deleted_below = self.deleted_below.max(below);
    }

    pub(super) fn begin_send(&mut self, producer: u32, first: u64, count: u32, idempotent: bool) {
        for seq in first..first + u64::from(count) {
            let sent = self.sent.entry(Value(producer, seq)).or_default();
            sent.idempotent = idempotent;
            sent.may_be_there += 1;
        }
    }

    pub(super) fn fail(&mut self, producer: u32, first: u64, count: u32) {
        for seq in first..first + u64::from(count) {
            if let Some(sent) = self.sent.get_mut(&Value(producer, seq)) {
                sent.may_be_there = sent.may_be_there.saturating_sub(1);
            }
        }
    }

    pub(super) fn acknowledge(&mut self, key: &Key, send: &Send, at: u64, report: &mut Report) {
        for (offset, seq) in
            (send.base_offset..).zip(send.first..send.first + u64::from(send.count))
        {
            let value = Value(send.producer, seq);
            self.acknowledged.insert(offset, (value, at));
            self.place(key, offset, value, ("acknowledged", at), report);
        }
        let (last_seq, last_offset) = self
            .highest_of
            .get(&send.producer)
            .copied()
            .unwrap_or((0, -1));
        if send.first > last_seq && send.base_offset <= last_offset {
            let evidence = format!(
                "producer {} got offset {} for {}, after {last_offset} for {last_seq}",
                send.producer, send.base_offset, send.first
            );
            report.add(Kind::NonmonotonicSend, Shown(key), evidence);
        } else if send.base_offset < send.floor {
            let evidence = format!(
                "producer {} got offset {} when {} had been acknowledged before the send began",
                send.producer,
                send.base_offset,
                send.floor - 1
            );
            report.add(Kind::RealtimeOrder, Shown(key), evidence);
        }
        let end = send.base_offset + i64::from(send.count);
        let last = (send.first + u64::from(send.count) - 1, end - 1);
        if last.0 > last_seq {
            self.highest_of.insert(send.producer, last);
        }
        self.floor = self.floor.max(end);
    }

    /// Records that a value was observed at an offset, and checks this against earlier
    /// observations.
    // RENAME place check_value_at
    fn place(
        &mut self,
        key: &Key,
        offset: i64,
        value: Value,
        (said, at): (&str, u64),
        report: &mut Report,
    ) {
        let (before, _) = *self.read.entry(offset).or_insert((value, at));
        if before != value && self.reported.insert((Kind::InconsistentOffsets, offset)) {
            let evidence = format!("offset {offset}: {before} first, {value} {said} later");
            report.add(Kind::InconsistentOffsets, Shown(key), evidence);
        }
        let other = *self.places.entry(value).or_insert(offset);
        let sent = self.sent.get(&value).copied().unwrap_or_default();
        // As in Kafka, a replica that restarts its log above deleted records has no producer state
        // for them. If it becomes the leader, it cannot detect a retry as a duplicate.
        let is_forgotten = (other.min(offset) + 1..=other.max(offset))
            .contains(&self.deleted_below)
            || self.deleted_below == i64::MAX;
        if other != offset
            && sent.idempotent
            && !is_forgotten
            && self.reported.insert((Kind::Duplicate, offset.max(other)))
        {
            let evidence = format!("{value} at {other} and at {offset}");
            report.add(Kind::Duplicate, Shown(key), evidence);
        }
    }

    /// Checks the records that a poll returned.
    // RENAME poll check_poll
    pub(super) fn poll(
        &mut self,
        key: &Key,
        client: &Arc<str>,
        offset: Option<i64>,
        (records, at): (&[Read], u64),
        log_start: i64,
        report: &mut Report,
    ) {
        let seen = self.seen.entry(client.clone()).or_default();
        let position = offset.or(seen.position);
        if log_start >= 0 {
            // A leader may delete records and fail before its followers learn of it. The records
            // then reappear.
            if log_start < seen.log_start && self.deleted_below < seen.log_start {
                let evidence = format!("{client} saw {} and then {log_start}", seen.log_start);
                report.add(Kind::StartWentBack, Shown(key), evidence);
            }
            seen.log_start = seen.log_start.max(log_start);
        }
        if let Some(Read(first, _)) = records.first().filter(|first| first.0 < log_start) {
            let evidence = format!("{client} got {first}, and the log starts at {log_start}");
            report.add(Kind::BelowStart, Shown(key), evidence);
        }
        if let (Some(position), Some(Read(first, _))) = (position, records.first()) {
            if *first < position {
                let evidence = format!("{client} asked for {position} and got {first}");
                report.add(Kind::NonmonotonicPoll, Shown(key), evidence);
            } else if *first > position.max(log_start) {
                let evidence = format!("{client} asked for {position} and got {first} first");
                report.add(Kind::PollSkip, Shown(key), evidence);
            }
        }
        for pair in records.windows(2) {
            let [Read(one, _), Read(other, _)] = pair else {
                continue;
            };
            if other <= one {
                let evidence = format!("{client} got {one} and then {other}");
                report.add(Kind::InternalNonmonotonicPoll, Shown(key), evidence);
            } else if *other > one + 1 {
                let evidence = format!("{client} got {one} and then {other}");
                report.add(Kind::InternalPollSkip, Shown(key), evidence);
            }
        }
        if let Some(Read(last, _)) = records.last() {
            seen.position = Some(last + 1);
            seen.end = seen.end.max(last + 1);
        }
        for Read(offset, value) in records {
            match self.sent.get(value) {
                None if self.reported.insert((Kind::Phantom, *offset)) => {
                    let evidence = format!("offset {offset}: {value}");
                    report.add(Kind::Phantom, Shown(key), evidence);
                }
                Some(sent)
                    if sent.may_be_there == 0
                        && self.reported.insert((Kind::FailedRead, *offset)) =>
                {
                    let evidence = format!("offset {offset}: {value}");
                    report.add(Kind::FailedRead, Shown(key), evidence);
                }
                _ => {}
            }
            self.place(key, *offset, *value, ("read", at), report);
        }
    }

    /// Checks that a deletion request accounts for the log start offset.
    // RENAME see_start check_log_start
    pub(super) fn see_start(&mut self, key: &Key, log_start: i64, report: &mut Report) {
        if log_start > self.deleted_below && self.reported.insert((Kind::DeletedUnasked, log_start))
        {
            let evidence = format!(
                "the log starts at {log_start}, but deletion was requested only below {}",
                self.deleted_below
            );
            report.add(Kind::DeletedUnasked, Shown(key), evidence);
        }
    }

    // RENAME see_watermark check_high_watermark
    pub(super) fn see_watermark(
        &self,
        key: &Key,
        client: &Arc<str>,
        records: &[Read],
        high_watermark: i64,
        report: &mut Report,
    ) {
        if high_watermark < 0 {
            return;
        }
        if let Some(Read(last, _)) = records.last()
            && *last >= high_watermark
        {
            let evidence = format!("{client} got {last} with a high watermark of {high_watermark}");
            report.add(Kind::AboveWatermark, Shown(key), evidence);
        }
    }

    // RENAME see_end check_end_offset
    pub(super) fn see_end(&mut self, key: &Key, client: &Arc<str>, end: i64, report: &mut Report) {
        let seen = self.seen.entry(client.clone()).or_default();
        if end < seen.end {
            let evidence = format!("{client} saw {} and then {end}", seen.end);
            report.add(Kind::EndWentBack, Shown(key), evidence);
        }
        seen.end = seen.end.max(end);
    }

    /// Updates the worst visibility lag. `floor` is the end of the acknowledged records when the
    /// poll began.
    // RENAME see_lag record_lag
    pub(super) fn see_lag(&self, high_watermark: i64, floor: i64, began: u64, report: &mut Report) {
        if high_watermark < 0 || high_watermark >= floor {
            return;
        }
        if let Some((_, (_, at))) = self.acknowledged.range(high_watermark..floor).next() {
            report.worst_lag = report.worst_lag.max(began.saturating_sub(*at));
        }
    }

    // RENAME read_last record_final_read
    pub(super) fn read_last(
        &mut self,
        client: &Arc<str>,
        offset: Option<i64>,
        (records, began): (&[Read], u64),
        log_start: i64,
    ) {
        let seen = self.seen.entry(client.clone()).or_default();
        seen.last_began = seen.last_began.max(began);
        seen.is_last_reader = true;
        seen.last_start = seen.last_start.max(log_start);
        let values = records.iter().map(|Read(offset, value)| (*offset, *value));
        let from = offset.unwrap_or(0);
        seen.last
            .extend(values.filter(|(offset, _)| *offset >= from));
    }

    /// Checks that the final reads contain all records that must survive.
    // RENAME promises guarantees
    pub(super) fn finish(&self, key: &Key, promises: Promises, report: &mut Report) {
        if !promises.ends_with_last_reads {
            return;
        }
        for (client, seen) in self.seen.iter().filter(|(_, seen)| seen.is_last_reader) {
            let end = seen.last.keys().next_back().map_or(0, |last| last + 1);
            let mut expected: BTreeMap<i64, (Value, &str)> = BTreeMap::new();
            let mut expect = |offset: i64, value: Value, at: u64, how| {
                if at <= seen.last_began || offset < end {
                    expected.insert(offset, (value, how));
                }
            };
            if promises.committed_survives {
                for (offset, (value, at)) in &self.read {
                    expect(*offset, *value, *at, "delivered");
                }
            }
            for (offset, (value, at)) in &self.acknowledged {
                expect(*offset, *value, *at, "acknowledged");
            }
            for (offset, (value, how)) in expected.range(seen.last_start..) {
                match seen.last.get(offset) {
                    Some(there) if there == value => {}
                    Some(there) => {
                        let evidence = format!(
                            "offset {offset}: {value} was {how}, {client} read {there} in the end"
                        );
                        report.add(Kind::LostWrite, Shown(key), evidence);
                    }
                    None => {
                        let kind = if *offset < end {
                            Kind::LostWrite
                        } else {
                            Kind::Unseen
                        };
                        let evidence = format!(
                            "offset {offset}: {value} was {how}, {client} read up to {end} in the end"
                        );
                        report.add(kind, Shown(key), evidence);
                    }
                }
            }
        }
    }
}
