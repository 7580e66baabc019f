//! Transactions that stay open during a rolling upgrade or downgrade.

use std::time::Duration;

use super::restart_all;
use crate::Failure;
use crate::clients::transactor::{TransactionResult, Transactor};
use crate::harness::brokers::BrokerKind;
use crate::harness::cluster::{Cluster, Layout, NewTopic, until};
use crate::report::Outcome;
use crate::suites::released::CommittedView;

const TOPIC: &str = "ledger";
const TIMEOUT: Duration = Duration::from_secs(60);
/// Long enough that no transaction times out during the restarts.
const TRANSACTION_TIMEOUT_MS: i32 = 600_000;
/// Offsets that one round uses: two transactions, each with two records and a marker.
const OFFSETS_PER_ROUND: i64 = 6;

/// Upgrades a cluster of a release that supports transactions, and downgrades it again.
pub(super) fn run(earlier: &BrokerKind, current: &BrokerKind) -> Result<Vec<Outcome>, Failure> {
    let mut cluster = Cluster::start(earlier, &Layout::combined(3))?;
    cluster
        .admin()
        .create_topic(&NewTopic::auto_assigned(TOPIC, 1, 3))?;
    let mut outcomes = Vec::new();
    for (round, (change, kind)) in (0..).zip([("an upgrade", current), ("a downgrade", earlier)]) {
        let result = run_round(&mut cluster, kind, round);
        let has_failed = result.is_err();
        let name = format!("upgrade: transactions that span {change} commit and abort");
        outcomes.push(Outcome::of(name, result));
        if has_failed {
            break;
        }
    }
    Ok(outcomes)
}

/// Opens two transactions, restarts every node as `kind`, then aborts one and commits the other.
fn run_round(cluster: &mut Cluster, kind: &BrokerKind, round: i64) -> Result<(), Failure> {
    let address = cluster.node(0)?.bootstrap();
    let mut aborted = Transactor::begin(&address, "aborted", TRANSACTION_TIMEOUT_MS)?;
    let mut committed = Transactor::begin(&address, "committed", TRANSACTION_TIMEOUT_MS)?;
    aborted.write(TOPIC, "before")?;
    committed.write(TOPIC, "before")?;
    restart_all(cluster, kind, TOPIC)?;
    let start = round * OFFSETS_PER_ROUND;
    wait_until_stable(cluster, start)?;
    // The producer is idempotent, so a write can safely be retried after a leader change.
    for producer in [&mut aborted, &mut committed] {
        until(TIMEOUT, "the transaction continues", || {
            producer.write(TOPIC, "after").map(Some)
        })?;
    }
    aborted.end(TransactionResult::Abort)?;
    committed.end(TransactionResult::Commit)?;
    wait_until_stable(cluster, start + OFFSETS_PER_ROUND)
}

/// Waits until the last stable offset is `end`, with one aborted transaction per finished round.
fn wait_until_stable(cluster: &mut Cluster, end: i64) -> Result<(), Failure> {
    let rounds = 0..end / OFFSETS_PER_ROUND;
    let aborted: Vec<i64> = rounds.map(|round| round * OFFSETS_PER_ROUND).collect();
    until(TIMEOUT, &format!("the last stable offset is {end}"), || {
        let leader = cluster.admin().partition(TOPIC)?.leader;
        let view = CommittedView::fetch(&cluster.node(leader)?.bootstrap(), TOPIC)?;
        match view.last_stable_offset == end && view.aborted_offsets == aborted {
            true => Ok(Some(())),
            false => Err(format!("{view:?}")),
        }
    })
}
