//! Checks the on-disk format: Kafka's tools must read it, and the other broker implementation must
//! start from it.

use std::path::{Path, PathBuf};
use std::time::Duration;

use super::kcat::{consume, number_lines, produce};
use super::{Clients, expect};
use crate::Failure;
use crate::clients::transactor::{TransactionResult, Transactor};
use crate::harness::brokers::{Broker, BrokerKind, highwater};
use crate::harness::cluster::until;
use crate::report::Outcome;
use crate::tools::{Java, Kcat};

const TOPIC: &str = "disk";
const TRANSACTION_TOPIC: &str = "disk-ledger";

/// Timeout of the transaction that is left open. When it expires, the current coordinator aborts
/// the transaction.
const OPEN_TRANSACTION_TIMEOUT_MS: i32 = 20_000;
/// Maximum time to wait for the open transaction to be aborted.
const ABORT_TIMEOUT: Duration = Duration::from_secs(90);

/// Stops the broker and inspects its log directory.
pub(super) fn suite(clients: &Clients, broker: &mut Broker) -> Vec<Outcome> {
    let (java, kcat) = match (&clients.java, &clients.kcat) {
        (Ok(java), Ok(kcat)) => (java, kcat),
        (Err(missing), _) | (_, Err(missing)) => return vec![Outcome::skipped("disk", missing)],
    };
    let written = write_test_data(kcat, broker);
    let stopped = written.and_then(|()| broker.stop());
    let mut outcomes = vec![Outcome::of("disk: a clean stop", stopped)];
    let dumps: [(&str, &str, &str, &[&str]); 7] = [
        (
            "kafka-dump-log reads segments",
            TOPIC,
            "log",
            &["--print-data-log"],
        ),
        ("kafka-dump-log reads offset indexes", TOPIC, "index", &[]),
        ("kafka-dump-log reads time indexes", TOPIC, "timeindex", &[]),
        (
            "kafka-dump-log reads committed offsets",
            "__consumer_offsets",
            "log",
            &["--offsets-decoder"],
        ),
        (
            "kafka-dump-log reads the state of transactions",
            "__transaction_state",
            "log",
            &["--transaction-log-decoder"],
        ),
        (
            "kafka-dump-log reads the index of aborted transactions",
            TRANSACTION_TOPIC,
            "txnindex",
            &[],
        ),
        (
            "kafka-dump-log reads the metadata log",
            "__cluster_metadata",
            "log",
            &["--cluster-metadata-decoder"],
        ),
    ];
    for (name, topic, suffix, options) in dumps {
        let result = check_dump_log(java, &broker.data_dir(), topic, suffix, options);
        outcomes.push(Outcome::of(format!("disk: {name}"), result));
    }
    let snapshot = check_dump_log(java, &broker.data_dir(), TOPIC, "snapshot", &[]);
    outcomes.push(Outcome::of(
        "disk: kafka-dump-log reads producer snapshots",
        snapshot,
    ));
    outcomes.push(if broker.kind().is_highwater() {
        let opened = check_takeover(kcat, BrokerKind::Kafka(java.clone()), broker);
        Outcome::of("disk: Kafka opens what this broker wrote", opened)
    } else {
        Outcome::of(
            "disk: Highwater opens what this broker wrote",
            check_takeover_by_highwater(kcat, broker.kind()),
        )
    });
    outcomes.push(Outcome::of(
        "disk: comes back after a clean stop",
        check_restart(kcat, broker),
    ));
    outcomes
}

/// Writes idempotent records, group offsets and three transactions, the last of which stays open.
fn write_test_data(kcat: &Kcat, broker: &Broker) -> Result<(), Failure> {
    // Use small batches so that the indexes get entries.
    let settings = ["enable.idempotence=true", "batch.num.messages=50"];
    produce(kcat, broker, TOPIC, &number_lines(0, 5000), &settings)?;
    let run = kcat
        .run(&broker.bootstrap())
        .args(["-G", "disk-group", "-q", "-c", "5000"]);
    let run = run.args(["-X", "auto.offset.reset=earliest", TOPIC]);
    run.output()?.require_success()?;
    write_non_transactional(kcat, broker, "before\n")?;
    let bootstrap = broker.bootstrap();
    for (id, result) in [
        ("committed", TransactionResult::Commit),
        ("aborted", TransactionResult::Abort),
    ] {
        let mut transactor = Transactor::begin(&bootstrap, id, 60_000)?;
        transactor.write(TRANSACTION_TOPIC, id)?;
        transactor.end(result)?;
    }
    let mut open = Transactor::begin(&bootstrap, "open", OPEN_TRANSACTION_TIMEOUT_MS)?;
    open.write(TRANSACTION_TOPIC, "open")?;
    write_non_transactional(kcat, broker, "after\n")
}

/// Produces a non-transactional record to the partition that the transactions use.
fn write_non_transactional(kcat: &Kcat, broker: &Broker, line: &str) -> Result<(), Failure> {
    let run = kcat.run(&broker.bootstrap());
    let run = run.args(["-P", "-t", TRANSACTION_TOPIC, "-p", "0"]);
    run.stdin(line.to_owned())
        .output()?
        .require_success()
        .map(drop)
}

/// Checks that a consumer sees only committed records, and reaches the log end once the open
/// transaction is aborted.
fn check_committed_records(kcat: &Kcat, broker: &Broker) -> Result<(), Failure> {
    until(ABORT_TIMEOUT, "the open transaction is aborted", || {
        let lines = consume(kcat, broker, TRANSACTION_TOPIC)?;
        let lines: Vec<&str> = lines.lines().collect();
        match lines.as_slice() {
            ["before", "committed", "after"] => Ok(Some(())),
            unexpected => Err(format!("{unexpected:?}")),
        }
    })
}

fn check_restart(kcat: &Kcat, broker: &mut Broker) -> Result<(), Failure> {
    broker.start_and_wait()?;
    let lines = consume(kcat, broker, TOPIC)?.lines().count();
    expect(lines == 5000, format!("{lines} of 5000 records"))
}

/// Checks that Highwater starts from the log directory of a Kafka broker.
fn check_takeover_by_highwater(kcat: &Kcat, kafka: &BrokerKind) -> Result<(), Failure> {
    let mut broker = Broker::start(kafka.clone(), &[])?;
    write_test_data(kcat, &broker)?;
    broker.stop()?;
    check_takeover(kcat, highwater()?, &broker)
}

/// Checks that a broker of `kind` serves the same records from a copy of the log directory and
/// accepts new ones.
fn check_takeover(kcat: &Kcat, kind: BrokerKind, broker: &Broker) -> Result<(), Failure> {
    let other = Broker::start_from_copy(kind, broker)?;
    check_committed_records(kcat, &other)?;
    let lines = consume(kcat, &other, TOPIC)?.lines().count();
    expect(lines == 5000, format!("{lines} of 5000 records"))?;
    produce(
        kcat,
        &other,
        TOPIC,
        &number_lines(5000, 5100),
        &["acks=all"],
    )?;
    let lines = consume(kcat, &other, TOPIC)?.lines().count();
    expect(
        lines == 5100,
        format!("{lines} of 5100 records after more were added"),
    )
}

/// Returns the non-empty files with `suffix` in the partition directories of `topic`.
fn partition_files(data: &Path, topic: &str, suffix: &str) -> Vec<PathBuf> {
    let listed = |dir: &Path| std::fs::read_dir(dir).into_iter().flatten().flatten();
    let prefix = format!("{topic}-");
    let mut paths: Vec<PathBuf> = listed(data)
        .filter(|entry| {
            let name = entry.file_name().to_string_lossy().into_owned();
            name.strip_prefix(&prefix)
                .is_some_and(|rest| rest.bytes().all(|byte| byte.is_ascii_digit()))
        })
        .flat_map(|entry| {
            listed(&entry.path())
                .map(|file| file.path())
                .collect::<Vec<_>>()
        })
        .filter(|path| {
            path.extension()
                .is_some_and(|extension| extension == suffix)
        })
        .filter(|path| path.metadata().is_ok_and(|paths| paths.len() > 0))
        .collect();
    paths.sort();
    paths
}

/// Runs `kafka-dump-log` on the topic's files with `suffix`, and fails if it reports a problem.
pub(super) fn check_dump_log(
    java: &Java,
    data: &Path,
    topic: &str,
    suffix: &str,
    options: &[&str],
) -> Result<(), Failure> {
    let files = partition_files(data, topic, suffix);
    expect(
        !files.is_empty(),
        format!("there is no .{suffix} file of {topic}"),
    )?;
    let list = files
        .iter()
        .map(|path| path.display().to_string())
        .collect::<Vec<_>>()
        .join(",");
    let run = java
        .run("org.apache.kafka.tools.DumpLogSegments")
        .args(["--files", &list]);
    let output = run
        .args(options)
        .timeout_seconds(120)
        .output()?
        .require_success()?;
    let text = output.combined_text();
    let bad = [
        "isvalid: false",
        "Mismatches in",
        "Found invalid",
        "Exception",
        "corrupt",
        "Could not decode",
    ];
    match text
        .lines()
        .find(|line| bad.iter().any(|word| line.contains(word)))
    {
        Some(line) => Err(line.chars().take(300).collect()),
        None => Ok(()),
    }
}
