//! Transactions during an upgrade from a release that does not support them, and during a downgrade
//! to it.

use std::time::Duration;

use super::{open_transactions, restart_all};
use crate::Failure;
use crate::clients::transactor::{TransactionResult, Transactor, find_coordinator};
use crate::harness::brokers::BrokerKind;
use crate::harness::cluster::{Cluster, Layout, NewTopic, until};
use crate::harness::process::Run;
use crate::report::Outcome;

const LEDGER_TOPIC: &str = "ledger";
/// Replica assignment. The preferred leader is upgraded first and downgraded last.
const REPLICAS: [i32; 3] = [1, 2, 0];
/// The broker that is upgraded last and downgraded first.
const LAST_UPGRADED: i32 = 0;
/// Timeout for a change to reach a broker.
const PROPAGATION_TIMEOUT: Duration = Duration::from_secs(60);
/// Long enough that no transaction times out during the test.
const TRANSACTION_TIMEOUT_MS: i32 = 600_000;
/// Part of the error message while some broker does not support transactions.
const DISABLED_MESSAGE: &str = "runs a release without them";

struct Fixture<'a> {
    cluster: Cluster,
    earlier: &'a BrokerKind,
    current: &'a BrokerKind,
    open_transaction: Option<Transactor>,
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
pub fn run(earlier: &BrokerKind, current: &BrokerKind) -> Result<Vec<Outcome>, Failure> {
    if supports_transactions(earlier)? {
        return open_transactions::run(earlier, current);
    }
    let cluster = Cluster::start(earlier, &Layout::combined(3))?;
    cluster
        .admin()
        .create_topic(&NewTopic::with_assignment(LEDGER_TOPIC, &[&REPLICAS]))?;
    let mut fixture = Fixture {
        cluster,
        earlier,
        current,
        open_transaction: None,
    };
    let mut outcomes = Vec::new();
    for (name, step) in STEPS {
        let result = step(&mut fixture);
        let has_failed = result.is_err();
        outcomes.push(Outcome::of(format!("upgrade: {name}"), result));
        if has_failed {
            break;
        }
    }
    Ok(outcomes)
}

/// Returns whether a release supports transactions, by checking for the `transaction` command that
/// was added with them.
fn supports_transactions(release: &BrokerKind) -> Result<bool, Failure> {
    let BrokerKind::Highwater(program) = release else {
        return Ok(true);
    };
    let help = Run::new(program).args(["transaction", "--help"]);
    Ok(help.output()?.is_success())
}

impl Fixture<'_> {
    fn restart_as(&mut self, id: i32, kind: &BrokerKind) -> Result<(), Failure> {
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
            || match find_coordinator(&address, "refused")? {
                Err((_, message)) if message.contains(DISABLED_MESSAGE) => Ok(Some(())),
                other => Err(format!("{other:?}")),
            },
        )
    }

    fn commit_one_record(&mut self, id: &str) -> Result<(), Failure> {
        let address = self.cluster.node(REPLICAS[0])?.bootstrap();
        let mut transactor = Transactor::begin(&address, id, TRANSACTION_TIMEOUT_MS)?;
        transactor.write(LEDGER_TOPIC, id)?;
        transactor.end(TransactionResult::Commit)
    }
}

fn rejected_during_upgrade(fixture: &mut Fixture<'_>) -> Result<(), Failure> {
    for id in REPLICAS.into_iter().filter(|id| *id != LAST_UPGRADED) {
        fixture.restart_as(id, fixture.current)?;
        fixture.wait_until_rejected()?;
    }
    Ok(())
}

fn available_after_upgrade(fixture: &mut Fixture<'_>) -> Result<(), Failure> {
    fixture.restart_as(LAST_UPGRADED, fixture.current)?;
    fixture.commit_one_record("first")
}

fn early_downgrade_is_logged(fixture: &mut Fixture<'_>) -> Result<(), Failure> {
    fixture
        .cluster
        .admin()
        .elect_preferred(LEDGER_TOPIC, &[0])?;
    let address = fixture.cluster.node(REPLICAS[0])?.bootstrap();
    let mut open = Transactor::begin(&address, "open", TRANSACTION_TIMEOUT_MS)?;
    open.write(LEDGER_TOPIC, "open")?;
    fixture.open_transaction = Some(open);
    fixture.restart_as(LAST_UPGRADED, fixture.earlier)?;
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
    fixture.restart_as(LAST_UPGRADED, fixture.current)?;
    let open = fixture
        .open_transaction
        .take()
        .ok_or("no transaction is open")?;
    open.end(TransactionResult::Commit)
}

fn downgrade_succeeds(fixture: &mut Fixture<'_>) -> Result<(), Failure> {
    restart_all(&mut fixture.cluster, fixture.earlier, LEDGER_TOPIC)
}

fn available_after_second_upgrade(fixture: &mut Fixture<'_>) -> Result<(), Failure> {
    restart_all(&mut fixture.cluster, fixture.current, LEDGER_TOPIC)?;
    fixture.commit_one_record("last")
}
