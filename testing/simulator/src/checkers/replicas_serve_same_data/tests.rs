//! Tests the checker with constructed scans.

use history::Value;
use types::ProducerId;

use super::*;
use crate::clients::TransactionStatus::{self, Aborted, CommitRequested, Committed, Open};
use crate::clients::{Content, KeyedRecord, LogEntry};

const VALUE: bool = false;
const TOMBSTONE: bool = true;

/// Builds a history in which transaction `n` writes key 0 at offset `2 * n`, followed by its
/// marker.
fn table_history(transactions: &[(bool, TransactionStatus)]) -> TableHistory {
    let mut history = TableHistory::default();
    for (offset, &(is_tombstone, status)) in (0_i64..).step_by(2).zip(transactions) {
        let transaction = Value(1, offset.unsigned_abs());
        let record = KeyedRecord {
            key: 0,
            is_tombstone,
        };
        history.writes.insert((0, offset), (record, transaction));
        history.statuses.insert(transaction, status);
    }
    history
}

fn entry(offset: i64, content: Content) -> LogEntry {
    LogEntry {
        offset,
        producer: ProducerId(1),
        content,
    }
}

/// Builds a scan from `(offset, is_delivered)` pairs.
fn build_scan(history: &TableHistory, records: &[(i64, bool)], last_stable: i64) -> Scan {
    let entries = records.iter().map(|&(offset, is_delivered)| {
        let (record, transaction) = history.writes[&(0, offset)];
        let content = Content::Record {
            key: Some(record.key),
            value: (!record.is_tombstone).then_some(transaction),
            is_delivered,
        };
        entry(offset, content)
    });
    Scan {
        broker: BrokerId(1),
        partition: (TABLE_TOPIC, 0),
        last_stable,
        entries: entries.collect(),
    }
}

#[test]
fn scan_must_show_newest_committed_value() {
    let (old, new) = ((0, true), (2, true));
    for (second, records, last_stable, violation) in [
        ((VALUE, Committed), &[old, new][..], 4, ""),
        ((VALUE, Committed), &[new], 4, ""),
        ((VALUE, Committed), &[old], 2, ""),
        ((VALUE, Committed), &[], 2, ""),
        ((VALUE, Committed), &[old], 4, "was updated"),
        ((VALUE, Committed), &[], 4, "lacks key 0"),
        ((VALUE, Committed), &[old, (2, false)], 4, "hides offset 2"),
        ((TOMBSTONE, Committed), &[old, new], 4, ""),
        ((TOMBSTONE, Committed), &[], 4, ""),
        ((TOMBSTONE, Committed), &[old], 4, "was deleted"),
        ((VALUE, Aborted), &[old, (2, false)], 4, ""),
        ((VALUE, Aborted), &[old, new], 4, "delivers offset 2"),
        ((VALUE, Aborted), &[(2, false)], 4, "lacks key 0"),
        ((VALUE, Open), &[old, new], 4, "delivers offset 2"),
        ((TOMBSTONE, CommitRequested), &[old], 4, ""),
        ((TOMBSTONE, CommitRequested), &[], 4, ""),
        ((VALUE, CommitRequested), &[], 4, "lacks key 0"),
    ] {
        let history = table_history(&[(VALUE, Committed), second]);
        let scan = build_scan(&history, records, last_stable);
        let result = ReplicasServeSameData::default().check_scan(&scan, &history);
        let message = result.err().unwrap_or_default();
        assert!(
            message.contains(violation) && message.is_empty() == violation.is_empty(),
            "{second:?} {records:?} {last_stable}: {message}"
        );
    }
}

#[test]
fn superseded_record_may_be_missing_below_last_stable_offset() {
    let history = table_history(&[
        (VALUE, Committed),
        (TOMBSTONE, Committed),
        (VALUE, Committed),
    ]);
    for (last_stable, is_valid) in [(4, true), (6, false)] {
        let scan = build_scan(&history, &[(0, true)], last_stable);
        let result = ReplicasServeSameData::default().check_scan(&scan, &history);
        assert_eq!(result.is_ok(), is_valid, "{result:?}");
    }
}

#[test]
fn replicas_must_agree_on_transaction_with_unknown_outcome() {
    let history = table_history(&[(VALUE, CommitRequested)]);
    for is_delivered in [false, true] {
        let mut checker = ReplicasServeSameData::default();
        let mut check = |it| checker.check_scan(&build_scan(&history, &[(0, it)], 2), &history);
        assert_eq!(check(is_delivered), Ok(()));
        assert!(check(!is_delivered).is_err());
    }
}

#[test]
fn aborted_ranges_must_match_markers() {
    let history = table_history(&[(VALUE, CommitRequested)]);
    for (is_delivered, committed) in [(true, true), (true, false), (false, true), (false, false)] {
        let mut scan = build_scan(&history, &[(0, is_delivered)], 2);
        scan.entries.push(entry(1, Content::Marker { committed }));
        assert_eq!(check_markers(&scan).is_ok(), is_delivered == committed);
    }
}

#[test]
fn replicas_may_differ_only_in_compaction_progress() {
    let history = table_history(&[(VALUE, Committed), (VALUE, Committed)]);
    let full = build_scan(&history, &[(0, true), (2, true)], 4);
    for (other, is_same) in [
        (Some(build_scan(&history, &[(2, true)], 4)), true),
        (Some(build_scan(&history, &[(0, true)], 4)), false),
        (Some(build_scan(&history, &[(2, true)], 3)), false),
        (None, false),
    ] {
        let scans = [(BrokerId(1), Some(&full)), (BrokerId(2), other.as_ref())];
        assert_eq!(
            compare_scans(scans.into_iter(), 4).is_ok(),
            is_same,
            "{other:?}"
        );
    }
}
