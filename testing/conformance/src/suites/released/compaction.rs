//! A compacted topic with cleaned segments, tombstones and transactions.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::time::Duration;

use super::data::{cli, create_topic};
use super::transactions::{begin_with_key, end};
use crate::Failure;
use crate::clients::transactor::TransactionResult;
use crate::harness::cluster::{Cluster, until};

pub(super) const TOPIC: &str = "compacted";
pub(super) const SETTINGS: [&str; 1] = ["log.cleaner.backoff.ms=500"];

const KEYS: usize = 60;
/// Rounds of updates that the release writes. One more is written after its data is reopened.
const ROUNDS: usize = 3;
const TIMEOUT: Duration = Duration::from_secs(60);

/// The transactional ID of each transaction that eventually commits, and the key that it
/// overwrites. No later round updates these keys.
const COMMITTED_TXN: (&str, &str) = ("compacted-committed", "key 0");
const OPEN_TXN: (&str, &str) = ("compacted-open", "key 1");

/// Writes the topic and waits until it is compacted as far as possible, so that reopening cannot
/// change it. An open transaction prevents the cleaner from removing the aborted transaction that
/// follows it.
pub(super) fn fill(cluster: &Cluster) -> Result<(), Failure> {
    let keep_tombstones = format!("delete.retention.ms={}", super::CENTURY_MS);
    let settings = [
        "cleanup.policy=compact",
        "segment.ms=1",
        "min.cleanable.dirty.ratio=0",
        &keep_tombstones,
    ];
    create_topic(cluster, TOPIC, &settings)?;
    write_round(cluster, 0, &[])?;
    begin_with_key(cluster, COMMITTED_TXN.0, TOPIC, COMMITTED_TXN.1)?;
    end(cluster, COMMITTED_TXN.0, TransactionResult::Commit)?;
    write_aborted(cluster, "compacted-aborted", "key 2")?;
    for round in 1..ROUNDS {
        write_round(cluster, round, &[COMMITTED_TXN])?;
    }
    begin_with_key(cluster, OPEN_TXN.0, TOPIC, OPEN_TXN.1)?;
    write_aborted(cluster, "compacted-aborted-last", "key 3")
}

/// Commits the open transaction, and checks that new updates are compacted with the old segments.
pub(super) fn resume(cluster: &Cluster) -> Result<(), Failure> {
    end(cluster, OPEN_TXN.0, TransactionResult::Commit)?;
    write_round(cluster, ROUNDS, &[COMMITTED_TXN, OPEN_TXN])
}

fn write_aborted(cluster: &Cluster, id: &str, key: &str) -> Result<(), Failure> {
    begin_with_key(cluster, id, TOPIC, key)?;
    end(cluster, id, TransactionResult::Abort)
}

/// Returns the keys and values of one round. An empty value is a tombstone.
///
/// Each round updates fewer keys than the one before, so some records of every round survive.
fn updates(round: usize) -> impl Iterator<Item = (String, String)> {
    (round * 10..KEYS).map(move |key| {
        let value = match key % 10 {
            9 => String::new(),
            _ => format!("round {round}"),
        };
        (format!("key {key}"), value)
    })
}

/// Returns the last record of a round. It forces a segment roll, so that the round's updates can be
/// compacted.
fn last_record(round: usize) -> (String, String) {
    (format!("end {round}"), "end".to_owned())
}

/// Writes one round and waits until only the latest committed record of each key remains.
fn write_round(cluster: &Cluster, round: usize, committed: &[(&str, &str)]) -> Result<(), Failure> {
    produce(cluster, updates(round))?;
    produce(cluster, [last_record(round)])?;
    let committed = committed
        .iter()
        .map(|&(id, key)| (key.to_owned(), id.to_owned()));
    let latest: BTreeMap<String, String> = (0..=round)
        .flat_map(|round| updates(round).chain([last_record(round)]))
        .chain(committed)
        .collect();
    let expected: Vec<(String, String)> = latest.into_iter().collect();
    until(TIMEOUT, "the topic is compacted", || {
        let actual = consume(cluster)?;
        match actual == expected {
            true => Ok(Some(())),
            false => Err(format!("found {actual:?}")),
        }
    })
}

fn produce(
    cluster: &Cluster,
    records: impl IntoIterator<Item = (String, String)>,
) -> Result<(), Failure> {
    let mut lines = String::new();
    for (key, value) in records {
        let _ = writeln!(lines, "{key}:{value}");
    }
    let produce = ["produce", TOPIC, "-k", ":", "--empty-is-null"];
    cli(cluster, &produce, lines).map(drop)
}

/// Returns all records, sorted by key.
fn consume(cluster: &Cluster) -> Result<Vec<(String, String)>, Failure> {
    let consume = ["consume", TOPIC, "--from-beginning", "-e", "-f", "%k:%s\\n"];
    let text = cli(cluster, &consume, String::new())?.text();
    let pairs = text.lines().filter_map(|line| line.split_once(':'));
    let mut records: Vec<_> = pairs
        .map(|(key, value)| (key.to_owned(), value.to_owned()))
        .collect();
    records.sort();
    Ok(records)
}
