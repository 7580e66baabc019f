//! Tests that the checker reports each kind of violation, and accepts the differences that log
//! cleanup and unknown outcomes can cause.

use protocol::Uuid;

use super::super::topics::{EVENTS, LEDGER, Partition, TABLE, Topic};
use super::*;
use Outcome::{Aborted, Committed, Unknown};

/// Builds a history from `(operation, key, has a value)`. The offset of a write is its index.
fn history(topic: Topic, outcomes: &[Outcome], writes: &[(usize, &'static str, bool)]) -> History {
    let partition = Partition {
        topic,
        topic_id: Uuid::default(),
        index: 0,
    };
    let writes = writes
        .iter()
        .zip(0..)
        .map(|((operation, key, has_value), offset)| Write {
            operation: *operation,
            partition,
            key: Bytes::from(*key),
            value: has_value.then(|| Bytes::from("value")),
            timestamp_ms: 0,
            offset: Some(offset),
        });
    History {
        outcomes: outcomes.to_vec(),
        writes: writes.collect(),
        ..History::default()
    }
}

fn log(history: &History, visible: &[usize]) -> Log {
    let mut log = Log::new(history.writes[0].partition, "a node".to_owned());
    log.position = history.writes.len() as i64;
    for number in visible {
        let Write { key, value, .. } = history.writes[*number].clone();
        log.records.push(Record {
            offset: *number as i64,
            key,
            value,
            write_index: Some(*number),
        });
    }
    log
}

fn report(history: &History, logs: &[Log]) -> String {
    violations(history.clone(), &[], logs, &[]).join("\n")
}

#[test]
fn compaction_may_remove_only_overwritten_and_deleted_records() {
    let writes = [
        (0, "a", true),
        (0, "a", true),
        (0, "b", true),
        (0, "b", false),
    ];
    let history = history(TABLE, &[Committed], &writes);
    assert_eq!(
        report(
            &history,
            &[log(&history, &[0, 1, 2, 3]), log(&history, &[1])]
        ),
        ""
    );
    assert!(report(&history, &[log(&history, &[0])]).contains("record at offset 1"));
    assert!(report(&history, &[log(&history, &[])]).contains("is lost"));
    assert!(report(&history, &[log(&history, &[1, 2])]).contains("tombstone at offset 3"));
}

#[test]
fn aborted_tombstone_does_not_delete_committed_record() {
    let history = history(
        TABLE,
        &[Committed, Aborted],
        &[(0, "a", true), (1, "a", false)],
    );
    assert_eq!(report(&history, &[log(&history, &[0])]), "");
    assert!(report(&history, &[log(&history, &[0, 1])]).contains("aborted transaction"));
    assert!(report(&history, &[log(&history, &[])]).contains("is lost"));
}

#[test]
fn transaction_with_unknown_outcome_is_all_or_nothing() {
    let history = history(LEDGER, &[Unknown], &[(0, "a", true), (0, "b", true)]);
    let (all, none) = (log(&history, &[0, 1]), log(&history, &[]));
    assert_eq!(report(&history, &[all.clone(), all.clone()]), "");
    assert_eq!(report(&history, &[none.clone(), none.clone()]), "");
    assert!(report(&history, &[log(&history, &[1])]).contains("is lost"));
    assert!(report(&history, &[all, none]).contains("differs at offset 0"));
}

#[test]
fn duplicates_and_altered_records_are_reported() {
    let history = history(LEDGER, &[Committed], &[(0, "a", true)]);
    let mut log = log(&history, &[0, 0]);
    log.records[1].offset = 1;
    assert!(report(&history, &[log.clone()]).contains("also has offset 0"));
    log.records[1].value = None;
    assert!(report(&history, &[log]).contains("no producer sent"));
}

#[test]
fn retention_may_remove_only_expired_records() {
    let history = history(EVENTS, &[Committed], &[(0, "a", true), (0, "b", true)]);
    let mut log = log(&history, &[1]);
    log.log_start_offset = 1;
    assert!(report(&history, &[log.clone()]).contains("is lost"));
    log.read_at_ms = RETENTION_MS;
    assert_eq!(report(&history, &[log]), "");
}

#[test]
fn committed_offset_must_come_from_last_or_in_doubt_commit() {
    let mut history = history(
        LEDGER,
        &[Committed, Committed, Unknown, Aborted, Unknown],
        &[(4, "a", true)],
    );
    (0..5).for_each(|operation| history.add_commit("group", 0, operation));
    let is_valid = |offset: &i64| {
        let committed = CommittedOffset {
            node: 0,
            group: "group".to_owned(),
            partition: 0,
            offset: *offset,
        };
        check_offset(&history, &committed).is_none()
    };
    assert_eq!((-1..6).filter(is_valid).collect::<Vec<_>>(), [1, 2]);
}
