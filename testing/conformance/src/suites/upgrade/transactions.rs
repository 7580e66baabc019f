//! Transactions while a cluster is upgraded from a release that has none, and while it goes back.

use std::time::Duration;

use super::{open_transactions, restart_all};
use crate::Failure;
use crate::clients::transactor::{Transactor, coordinator};
use crate::harness::brokers::Kind;
use crate::harness::cluster::{Cluster, Layout, NewTopic, until};
use crate::harness::process::Run;
use crate::report::Outcome;

const LEDGER: &str = "ledger";
/// The first replica leads: a broker that is upgraded first, and goes back last.
const PLACED: [i32; 3] = [1, 2, 0];
/// The broker that is upgraded last, and goes back first.
const LAST: i32 = 0;
/// Longest wait until a broker has heard of a change.
const LIMIT: Duration = Duration::from_secs(60);
/// No transaction of these checks ends by itself.
const TIMEOUT_MS: i32 = 600_000;
/// What brokers say while one of them has no transactions.
const OFF: &str = "runs a release without them";

struct Stage<'a> {
    cluster: Cluster,
    earlier: &'a Kind,
    today: &'a Kind,
    open: Option<Transactor>,
}

/// One step; those after one that failed are not made.
type Step = (&'static str, fn(&mut Stage<'_>) -> Result<(), Failure>);

const STEPS: [Step; 6] = [
    (
        "transactions are refused while one broker has none",
        refused_before,
    ),
    ("they are there as soon as every broker has them", offered),
    (
        "a broker that goes back while one is open is named in the log",
        goes_back_too_early,
    ),
    (
        "the transaction ends when that broker is upgraded again",
        ends,
    ),
    ("the cluster goes back when all have ended", goes_back),
    ("and is upgraded again", offered_again),
];

/// Upgrades a cluster of the earlier release, and goes back.
///
/// If the earlier release supports transactions too, they stay open during the restarts instead.
///
/// # Errors
/// The cluster of the earlier release does not come up.
pub fn run(earlier: &Kind, today: &Kind) -> Result<Vec<Outcome>, Failure> {
    if supports_transactions(earlier)? {
        return open_transactions::run(earlier, today);
    }
    let cluster = Cluster::start(earlier, &Layout::combined(3))?;
    cluster
        .admin()
        .create(&NewTopic::placed(LEDGER, &[&PLACED]))?;
    let mut stage = Stage {
        cluster,
        earlier,
        today,
        open: None,
    };
    let mut outcomes = Vec::new();
    for (name, step) in STEPS {
        let made = step(&mut stage);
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
    /// Has a broker start again as one of this release.
    fn become_kind(&mut self, id: i32, kind: &Kind) -> Result<(), Failure> {
        let node = self.cluster.node(id)?;
        node.stop()?;
        node.become_kind(kind.clone());
        node.up()?;
        self.cluster.wait_until_formed()
    }

    /// Waits until a broker of today's release refuses transactions for the sake of another.
    fn wait_until_refused(&mut self) -> Result<(), Failure> {
        let address = self.cluster.node(PLACED[0])?.bootstrap();
        until(LIMIT, "transactions are refused", || {
            match coordinator(&address, "refused")? {
                Err((_, said)) if said.contains(OFF) => Ok(Some(())),
                other => Err(format!("{other:?}")),
            }
        })
    }

    fn transfer(&mut self, id: &str) -> Result<(), Failure> {
        let address = self.cluster.node(PLACED[0])?.bootstrap();
        let mut transactor = Transactor::begin(&address, id, TIMEOUT_MS)?;
        transactor.write(LEDGER, id)?;
        transactor.end(true)
    }
}

fn refused_before(stage: &mut Stage<'_>) -> Result<(), Failure> {
    for id in PLACED.into_iter().filter(|id| *id != LAST) {
        stage.become_kind(id, stage.today)?;
        stage.wait_until_refused()?;
    }
    Ok(())
}

fn offered(stage: &mut Stage<'_>) -> Result<(), Failure> {
    stage.become_kind(LAST, stage.today)?;
    stage.transfer("first")
}

fn goes_back_too_early(stage: &mut Stage<'_>) -> Result<(), Failure> {
    stage.cluster.admin().elect_preferred(LEDGER, &[0])?;
    let address = stage.cluster.node(PLACED[0])?.bootstrap();
    let mut open = Transactor::begin(&address, "open", TIMEOUT_MS)?;
    open.write(LEDGER, "open")?;
    stage.open = Some(open);
    stage.become_kind(LAST, stage.earlier)?;
    stage.wait_until_refused()?;
    let node = stage.cluster.node(PLACED[0])?;
    until(LIMIT, "the log names the open transaction", || {
        let is_logged = node.log_text().contains("transactions are open while");
        Ok(is_logged.then_some(()))
    })
}

fn ends(stage: &mut Stage<'_>) -> Result<(), Failure> {
    stage.become_kind(LAST, stage.today)?;
    let open = stage.open.take().ok_or("no transaction is open")?;
    open.end(true)
}

fn goes_back(stage: &mut Stage<'_>) -> Result<(), Failure> {
    restart_all(&mut stage.cluster, stage.earlier, LEDGER)
}

fn offered_again(stage: &mut Stage<'_>) -> Result<(), Failure> {
    restart_all(&mut stage.cluster, stage.today, LEDGER)?;
    stage.transfer("last")
}
