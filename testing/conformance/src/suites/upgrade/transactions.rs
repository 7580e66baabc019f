//! Transactions during an upgrade from a release that does not support them, and during a downgrade
//! to it.

use std::time::Duration;

use super::{open_transactions, restart_all};
use crate::Failure;
use crate::clients::transactor::{TransactionResult, Transactor, coordinator};
use crate::harness::brokers::Kind;
use crate::harness::cluster::{Cluster, Layout, NewTopic, until};
use crate::harness::process::Run;
use crate::report::Outcome;

const LEDGER: &str = "ledger";
/// Replica assignment. The preferred leader is upgraded first and downgraded last.
// RENAME PLACED REPLICAS
const PLACED: [i32; 3] = [1, 2, 0];
/// The broker that is upgraded last and downgraded first.
const LAST: i32 = 0;
/// Timeout for a change to reach a broker.
// RENAME LIMIT PROPAGATION_TIMEOUT
const LIMIT: Duration = Duration::from_secs(60);
/// Long enough that no transaction times out during the test.
// RENAME TIMEOUT_MS TRANSACTION_TIMEOUT_MS
const TIMEOUT_MS: i32 = 600_000;
/// Part of the error message while some broker does not support transactions.
// RENAME OFF DISABLED_MESSAGE
const OFF: &str = "runs a release without them";

// RENAME Stage Fixture
struct Stage<'a> {
    cluster: Cluster,
    earlier: &'a Kind,
    today: &'a Kind,
    open: Option<Transactor>,
}

/// A named step. A failure skips the remaining steps.
type Step = (&'static str, fn(&mut Stage<'_>) -> Result<(), Failure>);

const STEPS: [Step; 6] = [
    (
        "transactions are rejected while a broker does not support them",
        refused_before,
    ),
    (
        "transactions are available once every broker supports them",
        offered,
    ),
    (
        "a downgrade during an open transaction is logged",
        goes_back_too_early,
    ),
    (
        "the transaction ends when that broker is upgraded again",
        ends,
    ),
    (
        "the cluster is downgraded after all transactions have ended",
        goes_back,
    ),
    ("the cluster is upgraded again", offered_again),
];

/// Upgrades a cluster of the earlier release and downgrades it again.
///
/// If the earlier release supports transactions too, they stay open during the restarts instead.
pub fn run(earlier: &Kind, today: &Kind) -> Result<Vec<Outcome>, Failure> {
    if supports_transactions(earlier)? {
        return open_transactions::run(earlier, today);
    }
    let cluster = Cluster::start(earlier, &Layout::combined(3))?;
    cluster
        .admin()
        .create(&NewTopic::placed(LEDGER, &[&PLACED]))?;
    let mut fixture = Stage {
        cluster,
        earlier,
        today,
        open: None,
    };
    let mut outcomes = Vec::new();
    for (name, step) in STEPS {
        let made = step(&mut fixture);
        let has_failed = made.is_err();
        outcomes.push(Outcome::of(format!("upgrade: {name}"), made));
        if has_failed {
            break;
        }
    }
    Ok(outcomes)
}

/// Whether a release supports transactions, which were added together with their command.
fn supports_transactions(release: &Kind) -> Result<bool, Failure> {
    let Kind::Highwater(program) = release else {
        return Ok(true);
    };
    let help = Run::new(program).args(["transaction", "--help"]);
    Ok(help.output()?.is_success())
}

impl Stage<'_> {
    /// Restarts a broker with the given release.
    // RENAME become_kind restart_as
    fn become_kind(&mut self, id: i32, kind: &Kind) -> Result<(), Failure> {
        let node = self.cluster.node(id)?;
        node.stop()?;
        node.become_kind(kind.clone());
        node.up()?;
        self.cluster.wait_until_formed()
    }

    /// Waits until an upgraded broker rejects transactions because another broker does not support
    /// them.
    // RENAME wait_until_refused wait_until_rejected
    fn wait_until_refused(&mut self) -> Result<(), Failure> {
        let address = self.cluster.node(PLACED[0])?.bootstrap();
        until(LIMIT, "transactions are rejected", || {
            match coordinator(&address, "refused")? {
                Err((_, said)) if said.contains(OFF) => Ok(Some(())),
                other => Err(format!("{other:?}")),
            }
        })
    }

    // RENAME transfer commit_one_record
    fn transfer(&mut self, id: &str) -> Result<(), Failure> {
        let address = self.cluster.node(PLACED[0])?.bootstrap();
        let mut transactor = Transactor::begin(&address, id, TIMEOUT_MS)?;
        transactor.write(LEDGER, id)?;
        transactor.end(TransactionResult::Commit)
    }
}

// RENAME refused_before rejected_during_upgrade
fn refused_before(fixture: &mut Stage<'_>) -> Result<(), Failure> {
    for id in PLACED.into_iter().filter(|id| *id != LAST) {
        fixture.become_kind(id, fixture.today)?;
        fixture.wait_until_refused()?;
    }
    Ok(())
}

// RENAME offered available_after_upgrade
fn offered(fixture: &mut Stage<'_>) -> Result<(), Failure> {
    fixture.become_kind(LAST, fixture.today)?;
    fixture.transfer("first")
}

// RENAME goes_back_too_early early_downgrade_is_logged
fn goes_back_too_early(fixture: &mut Stage<'_>) -> Result<(), Failure> {
    fixture.cluster.admin().elect_preferred(LEDGER, &[0])?;
    let address = fixture.cluster.node(PLACED[0])?.bootstrap();
    let mut open = Transactor::begin(&address, "open", TIMEOUT_MS)?;
    open.write(LEDGER, "open")?;
    fixture.open = Some(open);
    fixture.become_kind(LAST, fixture.earlier)?;
    fixture.wait_until_refused()?;
    let node = fixture.cluster.node(PLACED[0])?;
    until(LIMIT, "the log names the open transaction", || {
        let is_logged = node.log_text().contains("transactions are open while");
        Ok(is_logged.then_some(()))
    })
}

// RENAME ends open_transaction_commits
fn ends(fixture: &mut Stage<'_>) -> Result<(), Failure> {
    fixture.become_kind(LAST, fixture.today)?;
    let open = fixture.open.take().ok_or("no transaction is open")?;
    open.end(TransactionResult::Commit)
}

// RENAME goes_back downgrade_succeeds
fn goes_back(fixture: &mut Stage<'_>) -> Result<(), Failure> {
    restart_all(&mut fixture.cluster, fixture.earlier, LEDGER)
}

// RENAME offered_again available_after_second_upgrade
fn offered_again(fixture: &mut Stage<'_>) -> Result<(), Failure> {
    restart_all(&mut fixture.cluster, fixture.today, LEDGER)?;
    fixture.transfer("last")
}
