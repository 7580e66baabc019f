//! Compares compaction with Kafka's own log cleaner: both must retain the same records.
//!
//! This test needs `java` and Kafka's jars in `HIGHWATER_KAFKA_JARS`.

use std::io::{BufRead, BufReader, Write};
use std::path::{Path, PathBuf};
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use crate::support::os_disk::PlainDisk;
use crate::support::{CountingEntropy, Rng};
use bytes::Bytes;
use environment::Job as _;
use partition_log::{
    CleaningOptions, CleaningProgress, ClusterIdentity, FileCache, LeaderBatch, LogConfig,
    LogDirectory, PartitionLog,
};
use records::{Batch, BatchBuilder, Compression, EndTransactionMarker, Record};
use types::{
    BrokerEpoch, BrokerId, LeaderEpoch, Now, Offset, ProducerEpoch, ProducerId, Timestamp, TopicId,
};

const RETENTION_MS: i64 = 3_600_000;

/// Kafka's log cleaner, running in a child process.
struct KafkaCleaner {
    child: Child,
    input: ChildStdin,
    output: BufReader<ChildStdout>,
}

impl KafkaCleaner {
    fn start(home: &Path) -> Self {
        let jars = PathBuf::from(
            std::env::var_os("HIGHWATER_KAFKA_JARS").expect("HIGHWATER_KAFKA_JARS is set"),
        );
        let program = Path::new(env!("CARGO_MANIFEST_DIR"))
            .join("../../../testing/conformance/java/Clean.java");
        let log_config = home.join("log4j2.properties");
        std::fs::write(&log_config, "rootLogger.level=error\n").unwrap();
        let mut command = Command::new("java");
        command.arg("-Xmx384m").arg("-XX:TieredStopAtLevel=1");
        command.arg(format!(
            "-Dlog4j2.configurationFile={}",
            log_config.display()
        ));
        command.arg("-cp").arg(jars.join("*")).arg(program);
        let mut child = command
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        Self {
            input: child.stdin.take().unwrap(),
            output: BufReader::new(child.stdout.take().unwrap()),
            child,
        }
    }

    /// Cleans a log from the first dirty offset `from`, and returns the new first dirty offset.
    fn clean(&mut self, log: &Path, from: i64, keys: u64, now: i64, segment_bytes: u64) -> i64 {
        let path = log.display();
        writeln!(
            self.input,
            "{path} {from} {keys} {RETENTION_MS} {now} {segment_bytes}"
        )
        .unwrap();
        let mut line = String::new();
        self.output.read_line(&mut line).unwrap();
        line.trim().parse().unwrap()
    }
}

impl Drop for KafkaCleaner {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

struct RandomWriter<'a> {
    log: &'a mut PartitionLog,
    rng: &'a mut Rng,
    now: Now,
    /// Each producer's next sequence number, and whether it has an open transaction.
    producers: [(i32, bool); 4],
}

impl RandomWriter<'_> {
    fn append(&mut self, bytes: &Bytes, epoch: i32) {
        let batch = Batch::parse_first(bytes).unwrap();
        let (batches, now) = ([LeaderBatch::trusted(&batch)], self.now);
        self.log
            .append_as_leader(&batches, LeaderEpoch(epoch), now)
            .unwrap();
    }

    fn append_random_batch(&mut self, epoch: i32) {
        let codec = Compression::ALL[self.rng.next_below(5) as usize];
        let mut builder = BatchBuilder::new(Offset(0)).compression(codec);
        let count = 1 + self.rng.next_below(6) as i32;
        // Producers 0 and 1 are transactional, 2 is idempotent, and 3 has no producer ID.
        let producer = self.rng.next_below(4) as usize;
        let (sequence, is_open) = self.producers[producer];
        let (id, producer_epoch) = (ProducerId(100 + producer as i64), ProducerEpoch(0));
        if producer < 2 && is_open && self.rng.one_in(3) {
            let marker = EndTransactionMarker {
                committed: self.rng.one_in(2),
                coordinator_epoch: 0,
            };
            let marker = marker.to_batch(Offset(0), self.now.wall, id, producer_epoch);
            self.producers[producer].1 = false;
            return self.append(&marker, epoch);
        }
        if producer < 3 {
            builder = builder.producer(id, producer_epoch, sequence);
            self.producers[producer] = (sequence + count, producer < 2);
        }
        if producer < 2 {
            builder = builder.transactional();
        }
        for _ in 0..count {
            self.now.wall.0 += 1;
            let key = format!("key-{}", self.rng.next_below(25));
            let value = "v".repeat(self.rng.next_below(80) as usize);
            let key = (!self.rng.one_in(25)).then_some(key.as_bytes());
            let value = (!self.rng.one_in(5)).then_some(value.as_bytes());
            builder.append(self.now.wall, key, value, &[(b"h", None)]);
        }
        self.append(&builder.build(), epoch);
    }
}

fn open(root: &Path, config: &LogConfig, now: Now) -> (LogDirectory, PartitionLog) {
    let files = Arc::new(FileCache::new(Arc::new(PlainDisk), 100));
    let identity = ClusterIdentity {
        cluster_id: None,
        node_id: BrokerId(1),
    };
    let directory =
        LogDirectory::open(files, &CountingEntropy::default(), root, &identity).unwrap();
    let id = Some(TopicId::from_u128(4711));
    let opened = directory.open_log(
        &crate::support::partition(),
        id,
        Arc::new(config.clone()),
        now,
    );
    (directory, opened.unwrap().0)
}

fn close(directory: LogDirectory, mut log: PartitionLog) {
    log.close_clean().unwrap();
    assert!(directory.close_clean(BrokerEpoch(1)).unwrap());
}

fn run_cleaning(log: &mut PartitionLog, keys_bytes_max: u64, now: Now) -> (i64, i64) {
    let options = CleaningOptions {
        offset_map_bytes_max: keys_bytes_max,
        load_factor: 0.9,
        hash_key: [5; 16],
        keeps_tombstones: false,
    };
    let cleanable = log.cleanable(Offset::MAX, now).unwrap().unwrap();
    let cleaning = log.begin_cleaning(&cleanable, &options, now).unwrap();
    loop {
        cleaning.run().unwrap();
        if let CleaningProgress::Done(cleaned) = log.continue_cleaning(&cleaning, now).unwrap() {
            return (cleaned.from.0, cleaned.cleaned_end.0);
        }
    }
}

/// The compared header fields: last offset, leader epoch, producer ID, base sequence and delete
/// horizon.
type HeaderFields = (i64, i32, i64, i32, Option<Timestamp>);

/// Returns all records in a partition directory, each with its batch's header fields.
fn records(log: &Path) -> Vec<(HeaderFields, Record)> {
    let mut files: Vec<_> = std::fs::read_dir(log)
        .unwrap()
        .map(|it| it.unwrap().path())
        .collect();
    files.retain(|file| file.extension().is_some_and(|it| it == "log"));
    files.sort();
    let mut all = Vec::new();
    for file in files {
        for batch in Batch::split(std::fs::read(&file).unwrap().into()) {
            let batch = batch.unwrap();
            batch.verify_crc().unwrap();
            let it = batch.header();
            let head = (
                it.last_offset().0,
                it.leader_epoch.0,
                it.producer_id.0,
                it.base_sequence,
                it.delete_horizon(),
            );
            let records = batch.records(1 << 20).unwrap();
            all.extend(records.map(|record| (head, record.unwrap())));
        }
    }
    all
}

fn copy_directory(from: &Path, to: &Path) {
    std::fs::create_dir_all(to).unwrap();
    for entry in std::fs::read_dir(from).unwrap() {
        let entry = entry.unwrap();
        std::fs::copy(entry.path(), to.join(entry.file_name())).unwrap();
    }
}

#[test]
#[ignore = "needs Java and Kafka's jars"]
fn compaction_retains_same_records_as_kafka() {
    let home = tempfile::tempdir().unwrap();
    let mut kafka = KafkaCleaner::start(home.path());
    let seeds = std::env::var("HIGHWATER_SEEDS")
        .ok()
        .and_then(|it| it.parse().ok());
    let time = SystemTime::now()
        .duration_since(SystemTime::UNIX_EPOCH)
        .unwrap();
    for seed in 0..seeds.unwrap_or(10_u64) {
        let mut rng = Rng::new(seed);
        let (ours, theirs) = (home.path().join("ours"), home.path().join("theirs"));
        let config = LogConfig {
            segment_bytes: 1000 + rng.next_below(8000),
            compacted: true,
            retention_ms: None,
            delete_retention_ms: Duration::from_millis(RETENTION_MS as u64),
            file_delete_delay_ms: Duration::ZERO,
            ..LogConfig::default()
        };
        let mut now = Now {
            instant: types::Instant(1),
            wall: Timestamp(time.as_millis() as i64 - 1_000_000),
        };
        let mut producers = [(0, false); 4];
        for round in 0..4 {
            let (directory, mut log) = open(&ours, &config, now);
            let mut writer = RandomWriter {
                log: &mut log,
                rng: &mut rng,
                now,
                producers,
            };
            for _ in 0..150 {
                writer.append_random_batch(round);
            }
            (now, producers) = (writer.now, writer.producers);
            close(directory, log);
            let path = ours.join("orders-0");
            let copied = theirs.join("orders-0");
            let _ = std::fs::remove_dir_all(&copied);
            copy_directory(&path, &copied);
            let keys = if rng.one_in(2) {
                24 * (3 + rng.next_below(30))
            } else {
                1 << 20
            };
            // Every second round, the clock advances far enough for earlier tombstones to expire.
            let cleaning_time = Now {
                instant: now.instant + Duration::from_secs(1),
                wall: Timestamp(now.wall.0 + i64::from(round / 2) * (RETENTION_MS + 10_000)),
            };
            let (directory, mut log) = open(&ours, &config, cleaning_time);
            let (from, below) = run_cleaning(&mut log, keys, cleaning_time);
            log.take_removal(cleaning_time.instant + Duration::from_secs(1))
                .run()
                .unwrap();
            close(directory, log);
            let bytes = config.segment_bytes;
            let clean = kafka.clean(&copied, from, keys, cleaning_time.wall.0, bytes);
            assert_eq!(clean, below, "seed {seed}, round {round}");
            let (actual, expected) = (records(&path), records(&copied));
            let first_difference = actual
                .iter()
                .zip(&expected)
                .find(|(one, other)| one != other);
            assert_eq!(first_difference, None, "seed {seed}, round {round}");
            assert_eq!(actual.len(), expected.len(), "seed {seed}, round {round}");
        }
        std::fs::remove_dir_all(&ours).unwrap();
        std::fs::remove_dir_all(&theirs).unwrap();
    }
}
