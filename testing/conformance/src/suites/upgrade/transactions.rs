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
const REPLICAS: [i32; 3] = [1, 2, 0];
/// The broker that is upgraded last and downgraded first.
// RENAME LAST LAST_UPGRADED
const LAST: i32 = 0;
/// Timeout for a change to reach a broker.
const PROPAGATION_TIMEOUT: Duration = Duration::from_secs(60);
/// Long enough that no transaction times out during the test.
const TRANSACTION_TIMEOUT_MS: i32 = 600_000;
/// Part of the error message while some broker does not support transactions.
const DISABLED_MESSAGE: &str = "runs a release without them";

struct Fixture<'a> {
    cluster: Cluster,
    earlier: &'a Kind,
    // RENAME today current
    today: &'a Kind,
    open: Option<Transactor>,
}

/// A named step. A failure skips the remaining steps.
type Step = (&'static str, fn(&mut Fixture<'_>) -> Result<(), Failure>);

const STEPS: [Step; 6] = [
    (
        "transactions are rejected while a broker does not support them",
        rejected_during_upgrade,
    ),
    (
        "transactions are available once every broker supports them",
        available_after_upgrade,
    ),
    (
        "a downgrade during an open transaction is logged",
        early_downgrade_is_logged,
    ),
    (
        "the transaction ends when that broker is upgraded again",
        open_transaction_commits,
    ),
    (
        "the cluster is downgraded after all transactions have ended",
        downgrade_succeeds,
    ),
    (
        "the cluster is upgraded again",
        available_after_second_upgrade,
    ),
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
        .create(&NewTopic::placed(LEDGER, &[&REPLICAS]))?;
    let mut fixture = Fixture {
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

/// Returns whether a release supports transactions, by checking for the `transaction` command that
/// was added with them.
fn supports_transactions(release: &Kind) -> Result<bool, Failure> {
    let Kind::Highwater(program) = release else {
        return Ok(true);
    };
    let help = Run::new(program).args(["transaction", "--help"]);
    Ok(help.output()?.is_success())
}

impl Fixture<'_> {
    /// Restarts a broker with the given release.
    fn restart_as(&mut self, id: i32, kind: &Kind) -> Result<(), Failure> {
        let node = self.cluster.node(id)?;
        node.stop()?;
        node.set_kind(kind.clone());
        node.start()?;
        self.cluster.wait_until_formed()
    }

    /// Waits until an upgraded broker rejects transactions because another broker does not support
    /// them.
    fn wait_until_rejected(&mut self) -> Result<(), Failure> {
        let address = self.cluster.node(REPLICAS[0])?.bootstrap();
        until(
            PROPAGATION_TIMEOUT,
            "transactions are rejected",
            || match coordinator(&address, "refused")? {
                Err((_, said)) if said.contains(DISABLED_MESSAGE) => Ok(Some(())),
                other => Err(format!("{other:?}")),
            },
        )
    }

    fn commit_one_record(&mut self, id: &str) -> Result<(), Failure> {
        let address = self.cluster.node(REPLICAS[0])?.bootstrap();
        let mut transactor = Transactor::begin(&address, id, TRANSACTION_TIMEOUT_MS)?;
        transactor.write(LEDGER, id)?;
        transactor.end(TransactionResult::Commit)
    }
}

fn rejected_during_upgrade(fixture: &mut Fixture<'_>) -> Result<(), Failure> {
    for id in REPLICAS.into_iter().filter(|id| *id != LAST) {
        fixture.restart_as(id, fixture.today)?;
        fixture.wait_until_rejected()?;
    }
    Ok(())
}

fn available_after_upgrade(fixture: &mut Fixture<'_>) -> Result<(), Failure> {
    fixture.restart_as(LAST, fixture.today)?;
    fixture.commit_one_record("first")
}

fn early_downgrade_is_logged(fixture: &mut Fixture<'_>) -> Result<(), Failure> {
    fixture.cluster.admin().elect_preferred(LEDGER, &[0])?;
    let address = fixture.cluster.node(REPLICAS[0])?.bootstrap();
    let mut open = Transactor::begin(&address, "open", TRANSACTION_TIMEOUT_MS)?;
    open.write(LEDGER, "open")?;
    fixture.open = Some(open);
    fixture.restart_as(LAST, fixture.earlier)?;
    fixture.wait_until_rejected()?;
    let node = fixture.cluster.node(REPLICAS[0])?;
    until(
        PROPAGATION_TIMEOUT,
        "the log names the open transaction",
        || {
            let is_logged = node.log_text().contains("transactions are open while");
            Ok(is_logged.then_some(()))
        },
    )
}

fn open_transaction_commits(fixture: &mut Fixture<'_>) -> Result<(), Failure> {
    fixture.restart_as(LAST, fixture.today)?;
    let open = fixture.open.take().ok_or("no transaction is open")?;
    open.end(TransactionResult::Commit)
}

fn downgrade_succeeds(fixture: &mut Fixture<'_>) -> Result<(), Failure> {
    restart_all(&mut fixture.cluster, fixture.earlier, LEDGER)
}

fn available_after_second_upgrade(fixture: &mut Fixture<'_>) -> Result<(), Failure> {
    restart_all(&mut fixture.cluster, fixture.today, LEDGER)?;
    fixture.commit_one_record("last")
}
// RENAME all today current
// RENAME all made result
// RENAME all said message
