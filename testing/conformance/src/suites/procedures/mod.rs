//! Runs the procedures in `docs/secure-a-cluster.md` exactly as written, on both metadata stores.

mod fixture;
mod page;
mod producer;

use std::time::Duration;

use crate::harness::brokers::BrokerKind;
use crate::harness::cluster::Store;
use crate::report::Outcome;
use crate::tools::{self, Java};
use crate::{Failure, root};
use fixture::Fixture;
use page::Step;
use producer::Producer;

/// Path of the manual page, relative to the workspace root.
pub(crate) const PAGE: &str = "docs/secure-a-cluster.md";
/// Timeout for each step. It is generous so that the test passes on an overloaded machine.
const TIMEOUT: Duration = Duration::from_secs(120);

/// The procedures that run under load, in order. The procedure that replaces the CA also renews the
/// certificates. The restarts in the last procedure make all nodes and clients use the renewed
/// certificates.
const PROCEDURES_UNDER_LOAD: [&str; 4] = [
    "Secure a running cluster",
    "Replace the CA",
    "Rotate the password of a client",
    "Rotate the password of the nodes",
];

/// Commands that a secured cluster must reject, with a part of the expected error.
const REJECTED_COMMANDS: [(&str, &str); 3] = [
    (
        "highwater -b host1:9092 --request-timeout 2 topic list",
        "cannot reach a broker",
    ),
    (
        "echo x | highwater -b host1:9094 --command-config billing.properties produce orders",
        "AUTHORIZATION_FAILED",
    ),
    (
        "highwater -b host1:9094 --command-config shop.properties topic delete orders",
        "AUTHORIZATION_FAILED",
    ),
];

/// Credentials that the rotations must have invalidated.
const REVOKED_CREDENTIALS: [&str; 2] = ["node-a NODE_A_PASSWORD", "billing BILLING_PASSWORD"];

type Scenario = fn(&mut Runner<'_>) -> Result<(), Failure>;

/// Runs all procedures. They are skipped without Java, which the load and ZooKeeper need.
#[must_use]
pub fn check(kind: &BrokerKind) -> Vec<Outcome> {
    let scenarios: [(&str, Scenario); 2] = [
        ("secure a new cluster", secure_new_cluster),
        (
            "secure a running cluster and rotate its credentials",
            secure_running_cluster,
        ),
    ];
    let java = tools::java();
    let mut outcomes = Vec::new();
    for store in [Store::Quorum, Store::Zookeeper] {
        for (name, scenario) in scenarios {
            let name = format!("procedures: {name} ({store:?})");
            outcomes.push(match &java {
                Ok(java) => Outcome::of(name, run(kind, java, store, scenario)),
                Err(missing) => Outcome::skipped(name, missing),
            });
        }
    }
    outcomes
}

fn run(kind: &BrokerKind, java: &Java, store: Store, scenario: Scenario) -> Result<(), Failure> {
    let page =
        std::fs::read_to_string(root().join(PAGE)).map_err(|error| format!("{PAGE}: {error}"))?;
    let mut runner = Runner {
        page,
        store,
        java,
        fixture: Fixture::prepare(kind, store)?,
        producer: None,
        produced_records: Vec::new(),
    };
    scenario(&mut runner)
        .map_err(|failure| format!("{failure}\nlogs are in {}", runner.fixture.cluster.keep()))
}

fn secure_new_cluster(runner: &mut Runner<'_>) -> Result<(), Failure> {
    runner.run_procedure("Secure a new cluster")?;
    runner.produced_records.push("hello".to_owned());
    runner.verify()
}

fn secure_running_cluster(runner: &mut Runner<'_>) -> Result<(), Failure> {
    runner.fixture.start()?;
    runner
        .fixture
        .shell("highwater -b host1:9092 topic create orders")?;
    runner.restart_producer()?;
    for heading in PROCEDURES_UNDER_LOAD {
        runner.run_procedure(heading)?;
    }
    if let Some(producer) = runner.producer.take() {
        runner.produced_records.extend(producer.finish()?);
    }
    runner.verify()?;
    for credentials in REVOKED_CREDENTIALS {
        let (user, _) = credentials.split_once(' ').unwrap_or_default();
        let script = format!(
            "sh client-file.sh {credentials}; highwater -b host1:9094 --command-config \
             {user}.properties topic list"
        );
        runner.expect_rejection(&script, "Authentication failed")?;
    }
    Ok(())
}

/// Executes the steps of the page.
struct Runner<'a> {
    page: String,
    store: Store,
    java: &'a Java,
    fixture: Fixture,
    producer: Option<Producer>,
    /// The records of all producers that have finished.
    produced_records: Vec<String>,
}

impl Runner<'_> {
    fn run_procedure(&mut self, heading: &str) -> Result<(), Failure> {
        let mut reloads = Vec::new();
        for step in page::parse_steps(&self.page, heading, self.store)? {
            match &step {
                Step::Shell(script) => {
                    reloads = self.fixture.reload_counts()?;
                    self.fixture.shell(script).map(drop)
                }
                Step::Settings(lines) => self.fixture.configure(lines),
                Step::Start => self.fixture.start(),
                Step::RollingRestart => self.fixture.rolling_restart(),
                Step::RestartClients => self.restart_producer(),
                Step::AwaitReload => self.fixture.await_reload(&reloads),
            }
            .map_err(|failure| format!("{heading}: {step:?}: {failure}"))?;
        }
        Ok(())
    }

    fn restart_producer(&mut self) -> Result<(), Failure> {
        if let Some(producer) = self.producer.take() {
            self.produced_records.extend(producer.finish()?);
        }
        let name = format!("after{}", self.produced_records.len());
        self.producer = Some(Producer::start(self.java, &self.fixture, name)?);
        Ok(())
    }

    /// Checks that every record was written exactly once, and that the cluster enforces its ACLs.
    fn verify(&mut self) -> Result<(), Failure> {
        let output = self.fixture.shell(
            "highwater -b host1:9094 --command-config billing.properties consume orders \
             --from-beginning --exit-at-end",
        )?;
        let mut read: Vec<&str> = output.lines().collect();
        read.sort_unstable();
        self.produced_records.sort_unstable();
        if read != self.produced_records {
            let missing = self
                .produced_records
                .iter()
                .find(|record| read.binary_search(&record.as_str()).is_err());
            return Err(format!(
                "{} records were written, but {} were read; first missing: {missing:?}",
                self.produced_records.len(),
                read.len()
            ));
        }
        REJECTED_COMMANDS
            .into_iter()
            .try_for_each(|(script, error)| self.expect_rejection(script, error))
    }

    fn expect_rejection(&self, script: &str, error: &str) -> Result<(), Failure> {
        match self.fixture.shell(script) {
            Err(failure) if failure.contains(error) => Ok(()),
            other => Err(format!(
                "`{script}` should fail with \"{error}\", but gave {other:?}"
            )),
        }
    }
}
