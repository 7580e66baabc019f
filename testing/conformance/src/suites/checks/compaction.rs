//! Checks log compaction: the latest record of each key is retained, Kafka's tools can read the
//! cleaned log, and the other broker implementation can take it over.

use std::collections::BTreeMap;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use records::{BatchBuilder, Compression};
use types::{Offset, Timestamp};

use super::disk::check_dump_log;
use super::{Clients, expect};
use crate::Failure;
use crate::clients::partition::{produce, read};
use crate::clients::wire::Connection;
use crate::harness::brokers::{Broker, BrokerKind, highwater};
use crate::harness::cluster::{Admin, NewTopic, until};
use crate::report::Outcome;
use crate::tools::Java;

/// Uses the smallest segments that Kafka allows, and cleans them as early as possible.
const SETTINGS: [&str; 6] = [
    "log.cleanup.policy=compact",
    "log.segment.bytes=1048576",
    "log.cleaner.min.cleanable.ratio=0.01",
    "log.cleaner.backoff.ms=200",
    "log.initial.task.delay.ms=500",
    "log.segment.delete.delay.ms=1000",
];
const TOPIC: &str = "compacted";
/// Keys that are overwritten repeatedly. All other records have unique keys.
const KEYS: [&str; 3] = ["k1", "k2", "k3"];
/// Number of updates per key in one round.
const UPDATES_PER_KEY: usize = 300;
/// Number of filler records. Together they exceed a segment, which makes all earlier records
/// eligible for cleaning.
const FILLER_COUNT: usize = 24;
const FILLER_BYTES: usize = 64 << 10;
/// Timeout for the cleaner to compact a topic.
const CLEAN_TIMEOUT: Duration = Duration::from_secs(120);
const INVALID_RECORD: i16 = 87;

/// Key and value by offset.
type LogContents = BTreeMap<i64, (String, Option<String>)>;

/// Starts a broker of the same product with eager log cleaning, and then starts the other product
/// on its log directory.
pub(super) fn suite(clients: &Clients, broker: &mut Broker) -> Vec<Outcome> {
    let java = match &clients.java {
        Ok(java) => java,
        Err(missing) => return vec![Outcome::skipped("compaction", missing)],
    };
    let other = match broker.kind().is_highwater() {
        true => Ok(BrokerKind::Kafka(java.clone())),
        false => highwater(),
    };
    let started = other.and_then(|other| {
        let broker = Broker::start(broker.kind().clone(), &SETTINGS)?;
        Ok((other, broker))
    });
    let (other, mut broker) = match started {
        Ok(started) => started,
        Err(reason) => return vec![Outcome::of::<()>("compaction", Err(reason))],
    };
    let mut outcomes = vec![
        Outcome::of(
            "compaction: a record without a key is refused",
            rejects_record_without_key(&broker),
        ),
        Outcome::of(
            "compaction: Kafka's LogCompactionTester",
            run_compaction_tester(java, &broker),
        ),
    ];
    let mut expected = LogContents::new();
    let cleaned = run_update_round(&broker, &mut expected);
    outcomes.push(Outcome::of(
        "compaction: of each key the newest record stays",
        cleaned.and_then(|()| broker.stop()),
    ));
    let dumps: [(&str, &[&str]); 3] = [
        ("log", &["--print-data-log", "--deep-iteration"]),
        ("index", &[]),
        ("timeindex", &[]),
    ];
    for (suffix, options) in dumps {
        outcomes.push(Outcome::of(
            format!("compaction: kafka-dump-log reads a cleaned .{suffix}"),
            check_dump_log(java, &broker.data_dir(), TOPIC, suffix, options),
        ));
    }
    let name = "compaction: the other kind of broker goes on with the cleaned log";
    outcomes.push(Outcome::of(
        name,
        check_takeover(other, &broker, &mut expected),
    ));
    outcomes
}

/// Checks that the other implementation serves the same records and continues to compact them.
fn check_takeover(
    other: BrokerKind,
    broker: &Broker,
    expected: &mut LogContents,
) -> Result<(), Failure> {
    let mut other = Broker::start_from_copy(other, broker)?;
    check_log_contents(&read_log(&other)?, expected)?;
    run_update_round(&other, expected)?;
    other.stop()?;
    other.start_and_wait()?;
    check_log_contents(&read_log(&other)?, expected)
}

fn now() -> Timestamp {
    let since = SystemTime::now().duration_since(UNIX_EPOCH);
    let now = since.map_or(0, |since| since.as_millis());
    Timestamp(i64::try_from(now).unwrap_or(0))
}

/// Creates a topic and waits for its leader. Kafka lists the leader in metadata before it serves
/// requests.
fn create_topic(broker: &Broker, topic: &str) -> Result<(), Failure> {
    let admin = Admin::from_addresses(broker.addresses());
    admin.create_topic(&NewTopic::auto_assigned(topic, 1, 1))?;
    until(CLEAN_TIMEOUT, "the leader answers", || {
        admin.high_watermark(topic, 0).map(|_| Some(()))
    })
}

fn rejects_record_without_key(broker: &Broker) -> Result<(), Failure> {
    let topic = "without-keys";
    create_topic(broker, topic)?;
    let mut batch = BatchBuilder::new(Offset(0));
    batch.append(now(), None, Some(b"value"), &[]);
    let mut connection = Connection::open(&broker.bootstrap())?;
    let code = produce(&mut connection, topic, batch.build())?;
    expect(
        code == INVALID_RECORD,
        format!("unexpected error code {code}"),
    )
}

/// Runs Kafka's `LogCompactionTester`, which produces updates and tombstones to its own topics and
/// verifies what it consumes.
fn run_compaction_tester(java: &Java, broker: &Broker) -> Result<(), Failure> {
    // The tool leaves its produced and consumed data behind in the temporary directory.
    let dir = broker.data_dir().with_file_name("tester");
    std::fs::create_dir_all(&dir).map_err(|error| error.to_string())?;
    let option = format!("-Djava.io.tmpdir={}", dir.display());
    let run = java
        .run("org.apache.kafka.tools.LogCompactionTester")
        .env("JAVA_TOOL_OPTIONS", option)
        .args(["--bootstrap-server", &broker.bootstrap()])
        .args(["--messages", "200000", "--duplicates", "20"])
        .args(["--percent-deletes", "10", "--topics", "2", "--sleep", "5"]);
    run.timeout_seconds(300)
        .output()?
        .require_success()
        .map(drop)
}

/// Produces a round of updates, waits for compaction, and checks that only the latest records and
/// those of earlier rounds remain.
fn run_update_round(broker: &Broker, expected: &mut LogContents) -> Result<(), Failure> {
    if expected.is_empty() {
        create_topic(broker, TOPIC)?;
    }
    let mut connection = Connection::open(&broker.bootstrap())?;
    let mut next = read(&broker.bootstrap(), TOPIC, Offset(0), |_| {})?.0;
    let mut send = |records: &[(String, Option<String>)], codec| {
        let mut batch = BatchBuilder::new(Offset(0)).compression(codec);
        for (key, value) in records {
            let bytes = value.as_deref().map(str::as_bytes);
            batch.append(now(), Some(key.as_bytes()), bytes, &[]);
            expected.retain(|_, (existing_key, _)| existing_key != key);
            expected.insert(next, (key.clone(), value.clone()));
            next += 1;
        }
        match produce(&mut connection, TOPIC, batch.build())? {
            0 => Ok(()),
            code => Err(format!("produce failed with error {code}")),
        }
    };
    let since = now().0;
    for update in 0..UPDATES_PER_KEY {
        let mut records: Vec<_> = KEYS
            .map(|key| (key.to_owned(), Some(format!("{key} {update}"))))
            .into();
        // The first key gets occasional tombstones and ends with one.
        if update % 7 == 0 || update + 1 == UPDATES_PER_KEY {
            records[0].1 = None;
        }
        records.push((format!("only-{since}-{update}"), Some("once".to_owned())));
        let codecs = Compression::ALL;
        send(&records, codecs[update % codecs.len()])?;
    }
    let filler = "f".repeat(FILLER_BYTES);
    for number in 0..FILLER_COUNT {
        let record = (format!("filler-{since}-{number}"), Some(filler.clone()));
        send(&[record], Compression::None)?;
    }
    until(CLEAN_TIMEOUT, "the topic is clean", || {
        let actual = read_log(broker)?;
        Ok((actual.len() <= expected.len()).then_some(()))
    })?;
    check_log_contents(&read_log(broker)?, expected)
}

fn read_log(broker: &Broker) -> Result<LogContents, Failure> {
    let mut actual = LogContents::new();
    read(&broker.bootstrap(), TOPIC, Offset(0), |record| {
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
        let key = record.key.as_deref().map(text).unwrap_or_default();
        let value = record.value.as_deref().map(text);
        actual.insert(record.offset.0, (key, value));
    })?;
    Ok(actual)
}

fn check_log_contents(actual: &LogContents, expected: &LogContents) -> Result<(), Failure> {
    let differs = |(offset, record): &(&i64, &(String, Option<String>))| {
        actual.get(*offset).is_none_or(|stored| stored != *record)
    };
    if let Some((offset, (key, _))) = expected.iter().find(differs) {
        return Err(format!("offset {offset} with key {key} is missing"));
    }
    let is_old = |offset: &&i64| !expected.contains_key(*offset);
    match actual.keys().find(is_old) {
        Some(offset) => Err(format!(
            "offset {offset} should be gone: {:?}",
            actual.get(offset).map(|it| &it.0)
        )),
        None => Ok(()),
    }
}
