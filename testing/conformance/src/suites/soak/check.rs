//! Compares records and committed offsets with the history, and replicas with each other.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;

use super::history::{History, Outcome, Write};
use super::reader::{Log, Record};
use super::topics::{RETENTION_MS, TRACKED_TOPICS};

/// A committed offset, as returned by one node while it was the group's coordinator.
#[derive(Debug)]
pub(super) struct CommittedOffset {
    pub(super) node: i32,
    pub(super) group: String,
    pub(super) partition: i32,
    pub(super) offset: i64,
}

/// Returns all violations. The logs in `live` were read during the faults, and those in `replicas`
/// afterwards.
pub(super) fn violations(
    mut history: History,
    live: &[Log],
    replicas: &[Log],
    offsets: &[CommittedOffset],
) -> Vec<String> {
    let tracked = || {
        replicas
            .iter()
            .filter(|log| TRACKED_TOPICS.contains(&log.partition.topic))
    };
    let mut violations = Vec::new();
    for log in live.iter().chain(tracked()) {
        let invalid = log
            .records
            .iter()
            .filter_map(|record| check_visible_record(&mut history, log, record).err());
        violations.extend(summarize(log, invalid.collect()));
    }
    // The live consumer may legitimately miss tombstones that compaction removed.
    let complete = live.iter().filter(|log| !log.partition.topic.is_compacted);
    for log in complete.chain(tracked()) {
        violations.extend(summarize(log, find_lost_records(&history, log)));
    }
    for (index, log) in replicas.iter().enumerate() {
        let others = replicas[index + 1..]
            .iter()
            .filter(|other| other.partition == log.partition);
        violations.extend(others.filter_map(|other| find_disagreement(log, other)));
    }
    violations.extend(
        offsets
            .iter()
            .filter_map(|offset| check_offset(&history, offset)),
    );
    violations
}

fn summarize(log: &Log, problems: Vec<String>) -> Option<String> {
    let first = problems.first()?;
    Some(format!(
        "{} from {}: {first} ({} in total)",
        log.partition,
        log.reader_name,
        problems.len()
    ))
}

/// Checks that a record that a consumer received is allowed to be visible. A visible record proves
/// that its operation was committed, so all other records of that operation must be visible too.
fn check_visible_record(history: &mut History, log: &Log, record: &Record) -> Result<(), String> {
    let offset = record.offset;
    let write = record
        .write_index
        .and_then(|number| history.writes.get_mut(number));
    let write = write.filter(|write| {
        (write.partition, &write.key, &write.value) == (log.partition, &record.key, &record.value)
    });
    let write = write.ok_or_else(|| format!("no producer sent the record at offset {offset}"))?;
    if history.outcomes[write.operation] == Outcome::Aborted {
        return Err(format!(
            "the record at offset {offset} belongs to an aborted transaction"
        ));
    }
    history.outcomes[write.operation] = Outcome::Committed;
    match write.offset {
        Some(other) if other != offset => {
            return Err(format!(
                "the record at offset {offset} also has offset {other}"
            ));
        }
        // Remember the offset, unless retention may have let a retry append the record twice.
        None if !log.partition.topic.has_retention => write.offset = Some(offset),
        _ => {}
    }
    Ok(())
}

/// Describes each committed record that is missing and that no cleanup policy could have removed.
fn find_lost_records(history: &History, log: &Log) -> Vec<String> {
    let topic = log.partition.topic;
    let writes = || {
        history
            .writes
            .iter()
            .filter(|write| write.partition == log.partition)
    };
    let present: BTreeSet<i64> = log.records.iter().map(|record| record.offset).collect();
    let latest: BTreeMap<&Bytes, i64> = log
        .records
        .iter()
        .map(|record| (&record.key, record.offset))
        .collect();
    // The highest offset at which each key may have been deleted.
    let mut deleted: BTreeMap<&Bytes, i64> = BTreeMap::new();
    for write in writes().filter(|write| {
        write.value.is_none() && history.outcomes[write.operation] != Outcome::Aborted
    }) {
        let offset = deleted.entry(&write.key).or_default();
        *offset = write.offset.unwrap_or(i64::MAX).max(*offset);
    }
    let is_compacted_away = |write: &Write, offset: i64| match latest.get(&write.key) {
        Some(latest) => *latest > offset,
        None => deleted
            .get(&write.key)
            .is_some_and(|deleted| *deleted >= offset),
    };
    let committed =
        writes().filter(|write| history.outcomes[write.operation] == Outcome::Committed);
    let lost = committed.filter_map(|write| {
        let offset = write
            .offset
            .filter(|offset| *offset < log.position && !present.contains(offset))?;
        let is_expired = topic.has_retention
            && offset < log.log_start_offset
            && write.timestamp_ms + RETENTION_MS <= log.read_at_ms;
        if is_expired || (topic.is_compacted && is_compacted_away(write, offset)) {
            return None;
        }
        let kind = if write.value.is_some() {
            "record"
        } else {
            "tombstone"
        };
        Some(format!(
            "the committed {kind} at offset {offset} with key {:?} is lost; the log starts at {}",
            write.key, log.log_start_offset
        ))
    });
    lost.collect()
}

/// Describes the first difference between two reads of a partition, in the range that both cover.
///
/// Replicas compact independently, so a compacted topic is compared by each key's latest value.
pub(super) fn find_disagreement(one: &Log, other: &Log) -> Option<String> {
    let topic = one.partition.topic;
    let start = if topic.has_retention {
        one.log_start_offset.max(other.log_start_offset)
    } else {
        0
    };
    let end = one.position.min(other.position);
    // Coordinators keep writing to the internal topics between two reads.
    let later = one
        .records
        .iter()
        .chain(&other.records)
        .filter(|record| record.offset >= end);
    let rewritten: BTreeSet<&Bytes> = later.map(|record| &record.key).collect();
    let [ours, theirs] = [one, other].map(|log| {
        let mut records: Vec<&Record> = log
            .records
            .iter()
            .filter(|record| (start..end).contains(&record.offset))
            .collect();
        if topic.is_compacted {
            let latest: BTreeMap<&Bytes, &Record> = records
                .iter()
                .map(|record| (&record.key, *record))
                .collect();
            records = latest
                .into_values()
                .filter(|record| record.value.is_some() && !rewritten.contains(&record.key))
                .collect();
        }
        records
            .into_iter()
            .map(|record| (record.offset, record))
            .collect::<BTreeMap<_, _>>()
    });
    let offset = ours
        .keys()
        .chain(theirs.keys())
        .find(|offset| ours.get(offset) != theirs.get(offset))?;
    let [left, right] = [&ours, &theirs].map(|records| match records.get(offset) {
        Some(record) => format!("key {:?}", record.key),
        None => "no current record".to_owned(),
    });
    Some(format!(
        "{} differs at offset {offset}: {} has {left}, {} has {right}",
        one.partition, one.reader_name, other.reader_name
    ))
}

/// Checks that a committed offset belongs to the last committed operation, or to a
/// non-transactional commit with an unknown outcome. If a transaction's outcome is still unknown,
/// none of its records were visible, so its offset must not be visible either.
fn check_offset(history: &History, committed: &CommittedOffset) -> Option<String> {
    let CommittedOffset {
        node,
        group,
        partition,
        offset,
    } = committed;
    let operations = history.commits.get(&(group.clone(), *partition))?;
    let last = operations
        .iter()
        .rfind(|operation| history.outcomes[**operation] == Outcome::Committed);
    let expected = last.map_or(-1, |operation| *operation as i64);
    let is_possible = usize::try_from(*offset).is_ok_and(|operation| {
        operations.contains(&operation)
            && history.outcomes[operation] == Outcome::Unknown
            && history
                .writes
                .iter()
                .all(|write| write.operation != operation)
    });
    (*offset != expected && !is_possible).then(|| {
        format!(
            "node {node} returns offset {offset} instead of {expected} for partition {partition} \
             of group {group}"
        )
    })
}

#[cfg(test)]
mod tests;
