//! Checks the scan of one replica against the markers in its log and against the client history.
//! The checks do not rely on a broker's indexes or producer state.

use std::collections::{BTreeMap, BTreeSet};

use history::Value;

use crate::clients::{Content, Scan, TableHistory, TransactionStatus};

/// Checks that a record is delivered if and only if its producer's next marker is a commit.
pub(super) fn check_markers(scan: &Scan) -> Result<(), String> {
    let mut next_marker = BTreeMap::new();
    for entry in scan.entries.iter().rev() {
        match entry.content {
            Content::Marker { committed } => {
                next_marker.insert(entry.producer, (entry.offset, committed));
            }
            Content::Record { is_delivered, .. } => {
                if let Some(&(marker, committed)) = next_marker.get(&entry.producer)
                    && committed != is_delivered
                {
                    let (action, outcome) = describe_mismatch(is_delivered);
                    return Err(format!(
                        "{action} offset {}, which is {outcome} by the marker at offset {marker}",
                        entry.offset
                    ));
                }
            }
        }
    }
    Ok(())
}

/// Returns the action and the outcome to print for a record that is wrongly delivered or wrongly
/// hidden.
fn describe_mismatch(is_delivered: bool) -> (&'static str, &'static str) {
    match is_delivered {
        true => ("delivers", "aborted"),
        false => ("hides", "committed"),
    }
}

/// Checks that no value of an aborted transaction is delivered. This does not rely on acknowledged
/// offsets, which an unclean election invalidates.
pub(super) fn check_aborted_values(scan: &Scan, history: &TableHistory) -> Result<(), String> {
    for entry in &scan.entries {
        if let Content::Record {
            value: Some(value),
            is_delivered: true,
            ..
        } = entry.content
            && history.status(value) == TransactionStatus::Aborted
        {
            let offset = entry.offset;
            return Err(format!("delivers offset {offset}, which was aborted"));
        }
    }
    Ok(())
}

/// Returns the offset of the newest delivered record of each key, unless it is a tombstone.
fn live_keys(scan: &Scan) -> BTreeMap<u64, i64> {
    let mut live = BTreeMap::new();
    for entry in &scan.entries {
        if let Content::Record {
            key: Some(key),
            value,
            is_delivered: true,
        } = entry.content
        {
            match value {
                Some(_) => live.insert(key, entry.offset),
                None => live.remove(&key),
            };
        }
    }
    live
}

/// Returns the offsets of the delivered records that must survive compaction.
pub(super) fn visible_records(scan: &Scan) -> BTreeSet<i64> {
    let without_key = scan.entries.iter().filter(|entry| {
        matches!(entry.content, Content::Record { key: None, is_delivered, .. } if is_delivered)
    });
    let without_key = without_key.map(|entry| entry.offset);
    without_key.chain(live_keys(scan).into_values()).collect()
}

/// The observed outcomes of transactions whose producer never received the result. The first scan
/// that shows a transaction fixes its outcome, and all later scans must agree.
#[derive(Debug, Default)]
pub(super) struct ObservedOutcomes(BTreeMap<Value, bool>);

impl ObservedOutcomes {
    /// Returns whether a transaction is committed, or `None` if that is unknown.
    fn is_committed(&self, transaction: Value, history: &TableHistory) -> Option<bool> {
        match history.status(transaction) {
            TransactionStatus::Committed => Some(true),
            TransactionStatus::Open | TransactionStatus::Aborted => Some(false),
            TransactionStatus::CommitRequested => self.0.get(&transaction).copied(),
        }
    }

    /// Checks that each record is delivered if and only if it was acknowledged and committed.
    pub(super) fn check_records(
        &mut self,
        scan: &Scan,
        history: &TableHistory,
    ) -> Result<(), String> {
        for entry in &scan.entries {
            let Content::Record {
                key,
                value,
                is_delivered,
            } = entry.content
            else {
                continue;
            };
            let offset = entry.offset;
            let write = history.writes.get(&(scan.partition.1, offset));
            let Some(&(record, transaction)) = write else {
                if is_delivered {
                    return Err(format!(
                        "delivers offset {offset}, which was never acknowledged"
                    ));
                }
                continue;
            };
            if key != Some(record.key) || value != (!record.is_tombstone).then_some(transaction) {
                return Err(format!(
                    "has a record at offset {offset} that differs from the one written"
                ));
            }
            match self.is_committed(transaction, history) {
                None => self.0.extend([(transaction, is_delivered)]),
                Some(committed) if committed == is_delivered => {}
                Some(_) => {
                    let (action, outcome) = describe_mismatch(is_delivered);
                    return Err(format!("{action} offset {offset}, which was {outcome}"));
                }
            }
        }
        Ok(())
    }

    /// Checks that each key has its newest committed value below the last stable offset.
    pub(super) fn check_keys(&self, scan: &Scan, history: &TableHistory) -> Result<(), String> {
        let (live, partition) = (live_keys(scan), scan.partition.1);
        let (mut checked, mut may_be_absent) = (BTreeSet::new(), BTreeSet::new());
        let mut superseded = BTreeSet::new();
        let writes = history.writes.range((partition, 0)..(partition + 1, 0));
        for (&(_, offset), &(record, transaction)) in writes.rev() {
            let (key, committed) = (record.key, self.is_committed(transaction, history));
            if committed == Some(false) {
                continue;
            }
            // A restarted replica's last stable offset may be lower than the offset up to which its
            // log was compacted.
            let is_unread = offset >= scan.last_stable;
            if is_unread || record.is_tombstone {
                may_be_absent.insert(key);
            }
            if is_unread {
                superseded.insert(key);
            }
            if is_unread || committed.is_none() || !checked.insert(key) {
                continue;
            }
            // The record may be missing if the leader compacted it away before replicating it.
            if superseded.contains(&key) && scan.entries.iter().all(|it| it.offset != offset) {
                continue;
            }
            match live.get(&key) {
                Some(served) if *served < offset => {
                    let change = if record.is_tombstone {
                        "deleted"
                    } else {
                        "updated"
                    };
                    return Err(format!(
                        "serves offset {served} for key {key}, which was {change} at offset \
                         {offset}"
                    ));
                }
                None if !may_be_absent.contains(&key) => {
                    return Err(format!(
                        "lacks key {key}, which was committed at offset {offset}"
                    ));
                }
                _ => {}
            }
        }
        Ok(())
    }
}
