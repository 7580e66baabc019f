//! Tests log compaction, partly against a model of Kafka's rules.

mod epochs;
mod fingerprints;
mod gaps;
mod mistakes;
mod ownership;
mod placeholders;
mod repair;
mod returned_files;
mod schedule;
mod slow_checkpoint;

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use crate::support::dying_disk::CrashingDisk;
use crate::support::{
    CountingEntropy, MemoryDisk, ROOT, Rng, is_deleted_segment_file, log_path, partition,
};
use environment::Job as _;
use partition_log::{
    CleaningOptions, CleaningProgress, CleaningStats, ClusterIdentity, FileCache, FlushScope,
    LeaderBatch, LogConfig, LogDirectory, LogError, PartitionLog, ReadRequest,
};
use records::{Batch, BatchBuilder};
use types::{BrokerId, LeaderEpoch, Now, Offset, Timestamp, TopicId};

const OPTIONS: CleaningOptions = CleaningOptions {
    offset_map_bytes_max: 1 << 20,
    load_factor: 0.9,
    hash_key: [3; 16],
    keeps_tombstones: false,
};
const DAY_MS: i64 = 24 * 3600 * 1000;

/// A record's key and value. A tombstone has no value.
type KeyValue = (Option<u8>, Option<String>);
/// The records of a log, keyed by offset.
type Records = BTreeMap<i64, KeyValue>;

fn config() -> LogConfig {
    LogConfig {
        segment_bytes: 700,
        index_interval_bytes: 100,
        compacted: true,
        retention_ms: None,
        ..LogConfig::default()
    }
}

struct CompactionFixture {
    disk: CrashingDisk,
    directory: Option<LogDirectory>,
    log: Option<PartitionLog>,
    config: Arc<LogConfig>,
    now: Now,
    epoch: i32,
}

impl CompactionFixture {
    fn new(config: LogConfig) -> Self {
        let mut fixture = Self {
            disk: CrashingDisk::new(MemoryDisk::default()),
            directory: None,
            log: None,
            config: Arc::new(config),
            now: Now {
                instant: types::Instant(1),
                wall: Timestamp(10 * DAY_MS),
            },
            epoch: 0,
        };
        fixture.open();
        fixture
    }

    fn open(&mut self) {
        let recovery = self.open_corrupt();
        assert_eq!(self.log().corrupt_ranges(), [], "{recovery:?}");
    }

    fn open_corrupt(&mut self) -> partition_log::Recovery {
        let files = Arc::new(FileCache::new(Arc::new(self.disk.clone()), 8));
        let identity = ClusterIdentity {
            cluster_id: None,
            node_id: BrokerId(1),
        };
        let root = Path::new(ROOT);
        let directory =
            LogDirectory::open(files, &CountingEntropy::default(), root, &identity).unwrap();
        let expected = partition_log::ExpectedLog {
            stray_percent_max: 10,
            ..Some(TopicId::from_u128(4711)).into()
        };
        let opened = directory.open_log(&partition(), expected, Arc::clone(&self.config), self.now);
        let (log, recovery) = opened.unwrap();
        self.log = Some(log);
        self.directory = Some(directory);
        recovery
    }

    fn restart_clean(&mut self) {
        self.close_clean();
        self.open();
    }

    fn close_clean(&mut self) {
        self.log().close_clean().unwrap();
        self.log = None;
        let directory = self.directory.take().unwrap();
        assert!(directory.close_clean(types::BrokerEpoch(7)).unwrap());
    }

    fn log(&mut self) -> &mut PartitionLog {
        self.log.as_mut().unwrap()
    }

    fn advance_time(&mut self, time: Duration) {
        self.now.instant = self.now.instant + time;
        self.now.wall.0 += i64::try_from(time.as_millis()).unwrap();
    }

    fn append(&mut self, records: &[KeyValue]) {
        let mut builder = BatchBuilder::new(Offset(0));
        for (key, value) in records {
            let key = key.map(|key| [key]);
            let (key, value) = (key.as_ref().map(<[u8; 1]>::as_slice), value.as_deref());
            builder.append(self.now.wall, key, value.map(str::as_bytes), &[]);
        }
        self.append_batch(&builder);
    }

    fn append_batch(&mut self, builder: &BatchBuilder) {
        let batch = Batch::parse_first(&builder.clone().build()).unwrap();
        let (now, epoch) = (self.now, LeaderEpoch(self.epoch));
        let appended = self
            .log()
            .append_as_leader(&[LeaderBatch::trusted(&batch)], epoch, now);
        appended.unwrap();
    }

    fn flush(&mut self) {
        if let Some(flush) = self.log().begin_flush(FlushScope::All).unwrap() {
            for file in &flush.files {
                file.sync_data().unwrap();
            }
            self.log().finish_flush(flush.up_to);
        }
    }

    fn run_cleaning(
        &mut self,
        stable_end: i64,
        options: &CleaningOptions,
    ) -> Result<Option<CleaningStats>, LogError> {
        let now = self.now;
        let log = self.log();
        let Some(cleanable) = log.cleanable(Offset(stable_end), now)? else {
            return Ok(None);
        };
        let cleaning = log.begin_cleaning(&cleanable, options, now)?;
        cleaning.set_step_bytes(300);
        for _ in 0..10_000 {
            let ran = cleaning.run();
            ran.map_err(|source| LogError::Storage {
                operation: "a step".into(),
                source,
            })?;
            match log.continue_cleaning(&cleaning, now)? {
                CleaningProgress::Continue(_) => {}
                CleaningProgress::Done(cleaned) => return Ok(Some(cleaned)),
                CleaningProgress::Abandoned(reason) => panic!("{reason}"),
            }
        }
        panic!("the cleaning did not finish");
    }

    /// Reads all records, using small fetches.
    fn records(&mut self) -> Records {
        let mut all = Records::new();
        let (mut next, up_to) = (self.log().log_start_offset(), self.log().log_end_offset());
        loop {
            let request = ReadRequest {
                from: next,
                up_to,
                bytes_max: 300,
                at_least_one: true,
            };
            let outcome = self.log().read(&request).unwrap();
            for batch in Batch::split(outcome.records.into_bytes().unwrap()) {
                let batch = batch.unwrap();
                batch.verify_crc().unwrap();
                for record in batch.records(1 << 20).unwrap() {
                    let record = record.unwrap();
                    let value = record
                        .value
                        .map(|it| String::from_utf8(it.to_vec()).unwrap());
                    all.insert(record.offset.0, (record.key.map(|key| key[0]), value));
                }
            }
            if outcome.reached_end || outcome.next_offset == up_to {
                return all;
            }
            assert!(outcome.next_offset > next, "the read made no progress");
            next = outcome.next_offset;
        }
    }

    fn file_names(&self) -> Vec<String> {
        self.disk.disk.file_names(&log_path())
    }

    fn has_leftover_files(&self) -> bool {
        let names = self.file_names();
        names
            .iter()
            .any(|name| name.ends_with(".swap") || name.ends_with(".cleaned"))
    }

    fn segment_bases(&self) -> BTreeSet<i64> {
        let names = match self.log.as_ref().is_none_or(PartitionLog::exists) {
            true => self.file_names(),
            false => Vec::new(),
        };
        let bases = names.iter().filter_map(|name| name.strip_suffix(".log"));
        bases.map(|base| base.parse().unwrap()).collect()
    }
}

/// The expected content of the log.
#[derive(Clone, Default)]
struct Model {
    batches: Vec<ModelBatch>,
}

#[derive(Clone)]
struct ModelBatch {
    records: Records,
    delete_horizon: Option<i64>,
}

impl Model {
    fn records(&self) -> Records {
        let all = self.batches.iter().flat_map(|batch| batch.records.clone());
        all.collect()
    }

    /// Models a cleaning that builds its offset map up to offset `below` and rewrites the batches
    /// up to offset `copied`.
    fn clean(&mut self, below: i64, copied: i64, now: i64, retention: i64) {
        let mut newest = BTreeMap::new();
        for (offset, (key, _)) in self.records().range(..below) {
            newest.insert(*key, *offset);
        }
        let copied = self.batches.iter_mut().filter(|batch| {
            batch
                .records
                .first_key_value()
                .is_some_and(|(first, _)| *first < copied)
        });
        for batch in copied {
            let has_expired = batch.delete_horizon.is_some_and(|horizon| horizon <= now);
            batch.records.retain(|offset, (key, value)| {
                *offset >= below
                    || key.is_some()
                        && newest.get(key) == Some(offset)
                        && (value.is_some() || !has_expired)
            });
            if batch.delete_horizon.is_none()
                && batch.records.values().any(|(_, value)| value.is_none())
            {
                batch.delete_horizon = Some(now + retention);
            }
        }
    }
}

#[test]
fn compaction_retains_latest_record_per_key() {
    for seed in 0..60 {
        let mut rng = Rng::new(seed);
        let mut fixture = CompactionFixture::new(LogConfig {
            segment_bytes: 300 + rng.next_below(3000),
            ..config()
        });
        let mut model = Model::default();
        let mut end = 0;
        for round in 0..12 {
            for _ in 0..rng.next_below(40) {
                let records: Vec<KeyValue> = (0..1 + rng.next_below(5))
                    .map(|_| {
                        let key =
                            (!rng.one_in(20)).then(|| u8::try_from(rng.next_below(30)).unwrap());
                        let text = format!("{round}-{}", "x".repeat(rng.next_below(60) as usize));
                        (key, (!rng.one_in(5)).then_some(text))
                    })
                    .collect();
                fixture.append(&records);
                let batch = (end..).zip(records).collect::<Records>();
                end += batch.len() as i64;
                model.batches.push(ModelBatch {
                    records: batch,
                    delete_horizon: None,
                });
            }
            fixture.flush();
            if rng.one_in(3) {
                fixture.restart_clean();
            }
            let stable_end = if rng.one_in(3) {
                rng.next_below(end as u64 + 1) as i64
            } else {
                end
            };
            let keys = 24 * (3 + rng.next_below(40));
            let options = CleaningOptions {
                offset_map_bytes_max: if rng.one_in(2) { keys } else { 1 << 20 },
                ..OPTIONS
            };
            let segments = fixture.segment_bases();
            if let Some(cleaned) = fixture.run_cleaning(stable_end, &options).unwrap() {
                let below = cleaned.cleaned_end.0;
                assert!(below <= stable_end, "seed {seed}");
                let copied = segments.range(below..).next().copied().unwrap_or(i64::MAX);
                model.clean(below, copied, fixture.now.wall.0, DAY_MS);
            }
            assert!(
                fixture.records() == model.records(),
                "seed {seed}, round {round}"
            );
            assert_eq!(fixture.log().log_end_offset().0, end);
            assert!(end == 0 || !fixture.has_leftover_files());
            fixture.advance_time(Duration::from_secs(rng.next_below(40) * 3600));
            let instant = fixture.now.instant;
            fixture.log().take_removal(instant).run().unwrap();
        }
    }
}

/// Returns a flushed log with 40 versions of each of 10 keys.
fn filled_log() -> CompactionFixture {
    log_with_batches(200)
}

fn log_with_batches(batches: u16) -> CompactionFixture {
    let mut fixture = CompactionFixture::new(config());
    for number in 0..batches {
        let text = format!("{number}-{}", "x".repeat(40));
        let key = u8::try_from(number % 10).unwrap();
        fixture.append(&[(Some(key), Some(text.clone())), (Some(key), Some(text))]);
    }
    fixture.flush();
    fixture
}

fn latest_values(records: &Records) -> BTreeMap<Option<u8>, Option<String>> {
    records.values().cloned().collect()
}

#[test]
fn crash_at_any_point_of_cleaning_loses_no_records() {
    let mut intact = log_with_batches(60);
    let before = intact.records();
    intact.run_cleaning(i64::MAX, &OPTIONS).unwrap().unwrap();
    let clean = intact.records();
    assert!(clean.len() < 40, "{}", clean.len());
    let mut crashes = 0;
    for changes in 0.. {
        for seed in [0, 1] {
            let mut fixture = log_with_batches(60);
            fixture.disk.crash_after(changes);
            let outcome = fixture.run_cleaning(i64::MAX, &OPTIONS);
            fixture.disk.crash_after(u64::MAX);
            if outcome.is_ok() {
                assert!(crashes > 20, "{crashes}");
                return;
            }
            crashes += 1;
            fixture.log = None;
            fixture.directory = None;
            match seed {
                0 => fixture.disk.disk.crash_process(),
                seed => fixture
                    .disk
                    .disk
                    .crash_machine(&mut Rng::new(changes * 31 + seed)),
            }
            fixture.open();
            assert!(
                !fixture.has_leftover_files(),
                "after {changes} changes: {:?}",
                fixture.file_names()
            );
            let recovered = fixture.records();
            assert!(
                latest_values(&recovered) == latest_values(&before),
                "after {changes} changes"
            );
            assert!(
                recovered
                    .iter()
                    .all(|(offset, it)| before.get(offset) == Some(it))
            );
            assert_eq!(fixture.log().log_end_offset(), Offset(120));
            fixture.flush();
            fixture.run_cleaning(i64::MAX, &OPTIONS).unwrap();
            assert!(fixture.records() == clean, "after {changes} changes");
        }
    }
}

#[test]
fn compacted_log_survives_loss_of_checkpoints() {
    let mut fixture = filled_log();
    fixture.run_cleaning(i64::MAX, &OPTIONS).unwrap().unwrap();
    let clean = fixture.records();
    fixture.log = None;
    fixture.directory = None;
    fixture.disk.disk.crash_machine(&mut Rng::new(1));
    for name in [
        "recovery-point-offset-checkpoint",
        "cleaner-offset-checkpoint",
    ] {
        let _ = environment::Disk::remove_file(&fixture.disk.disk, &Path::new(ROOT).join(name));
    }
    fixture.open();
    assert!(fixture.records() == clean);
    assert_eq!(fixture.log().log_end_offset(), Offset(400));
}

#[test]
fn replaced_segments_are_removed_during_cleaning() {
    let mut fixture = filled_log();
    let cleaned = fixture.run_cleaning(i64::MAX, &OPTIONS).unwrap().unwrap();
    assert!(cleaned.bytes_after < cleaned.bytes_before);
    let mut deleted = fixture.file_names();
    deleted.retain(|name| is_deleted_segment_file(name));
    assert_eq!(deleted, [""; 0]);
}

#[test]
fn segment_list_is_current_after_cleaning() {
    for seed in 1..=16 {
        let mut fixture = CompactionFixture::new(config());
        for key in 0..100 {
            fixture.append(&[(Some(key.max(50)), Some("value".into()))]);
        }
        fixture.flush();
        fixture.run_cleaning(i64::MAX, &OPTIONS).unwrap().unwrap();
        let after = fixture.segment_bases();
        fixture.disk.disk.crash_machine(&mut Rng::new(seed));
        let list = (fixture.disk.disk).content(&log_path().join("segment-list.deleted"));
        let list = String::from_utf8(list).unwrap();
        let listed = list
            .lines()
            .skip(2)
            .filter_map(|it| it.split_once(' ')?.0.parse().ok());
        assert_eq!(BTreeSet::from_iter(listed), after, "seed {seed}");
    }
}

#[test]
fn segments_merged_before_crash_are_not_missing() {
    let mut fixture = CompactionFixture::new(config());
    for _ in 0..50 {
        fixture.append(&[(Some(1), Some("value".into()))]);
    }
    fixture.flush();
    fixture.restart_clean();
    // Kafka's cleaner can leave an empty segment, whose offsets the merged one does not reach.
    let second = fixture.segment_bases().into_iter().nth(1).unwrap();
    for suffix in ["log", "index", "timeindex"] {
        let path = log_path().join(format!("{second:020}.{suffix}"));
        fixture.disk.disk.set_content(&path, Vec::new());
    }
    (fixture.disk.disk).set_content(&log_path().join("segment-list.deleted"), Vec::new());
    (fixture.log, fixture.directory) = (None, None);
    fixture.open();
    let (before, now) = (fixture.segment_bases().len(), fixture.now);
    let cleanable = fixture.log().cleanable(Offset::MAX, now).unwrap().unwrap();
    let cleaning = fixture
        .log()
        .begin_cleaning(&cleanable, &OPTIONS, now)
        .unwrap();
    loop {
        cleaning.run().unwrap();
        if fixture.segment_bases().len() < before {
            break;
        }
        let progress = fixture.log().continue_cleaning(&cleaning, now).unwrap();
        assert!(matches!(progress, CleaningProgress::Continue(_)));
    }
    let removal = fixture.log().take_removal(types::Instant::NEVER);
    removal.run().unwrap();
    (fixture.log, fixture.directory) = (None, None);
    fixture.open();
    assert_eq!(fixture.log().corrupt_ranges(), []);
}

#[test]
fn full_disk_aborts_cleaning_without_data_loss() {
    for space in [0, 100, 500, 1500] {
        let mut fixture = filled_log();
        let before = fixture.records();
        fixture.disk.disk.limit_space(Some(space));
        let error = fixture.run_cleaning(i64::MAX, &OPTIONS).unwrap_err();
        assert!(matches!(error, LogError::DiskFull { .. }), "{error}");
        let remaining = fixture.records();
        assert!(latest_values(&remaining) == latest_values(&before));
        fixture.disk.disk.limit_space(None);
        fixture.run_cleaning(i64::MAX, &OPTIONS).unwrap().unwrap();
        assert!(fixture.records().len() < 40 && !fixture.has_leftover_files());
    }
}

#[test]
fn concurrent_log_change_is_not_overwritten_by_cleaning() {
    let changes: [fn(&mut CompactionFixture); 4] = [
        |fixture| {
            let now = fixture.now;
            fixture.log().truncate_to(Offset(101), now).unwrap();
        },
        |fixture| {
            let now = fixture.now;
            fixture.log().advance_log_start(Offset(150), now).unwrap();
        },
        |fixture| {
            let config = LogConfig {
                compacted: false,
                ..config()
            };
            fixture.log().set_config(Arc::new(config)).unwrap();
        },
        |fixture| {
            let now = fixture.now;
            fixture.log().delete(now).unwrap();
        },
    ];
    for (index, change) in changes.into_iter().enumerate() {
        for steps in [0, 1, 30, 60] {
            let mut fixture = filled_log();
            let now = fixture.now;
            let log = fixture.log();
            let cleanable = log.cleanable(Offset::MAX, now).unwrap().unwrap();
            let cleaning = log.begin_cleaning(&cleanable, &OPTIONS, now).unwrap();
            cleaning.set_step_bytes(1000);
            for _ in 0..steps {
                cleaning.run().unwrap();
                let progress = log.continue_cleaning(&cleaning, now).unwrap();
                assert!(matches!(progress, CleaningProgress::Continue(_)));
            }
            change(&mut fixture);
            let (end, exists) = (fixture.log().log_end_offset(), fixture.log().exists());
            let records_before = if exists {
                fixture.records()
            } else {
                Records::new()
            };
            let progress = loop {
                cleaning.run().unwrap();
                match fixture.log().continue_cleaning(&cleaning, now).unwrap() {
                    CleaningProgress::Continue(_) => {}
                    other => break other,
                }
            };
            assert_eq!(fixture.log().log_end_offset(), end);
            // Advancing the log start offset need not abort the cleaning.
            let is_done = matches!(progress, CleaningProgress::Done(_));
            assert!(index == 1 || !is_done, "change {index} after {steps} steps");
            if exists {
                let remaining = fixture.records();
                let is_same = match is_done {
                    true => latest_values(&remaining) == latest_values(&records_before),
                    false => remaining == records_before,
                };
                assert!(is_same, "change {index} after {steps} steps");
                assert!(!fixture.has_leftover_files());
            }
        }
    }
}

#[test]
fn toggling_cleanup_policy_during_cleaning_keeps_latest_values() {
    for steps in [0, 1, 20, 40, 60] {
        let mut fixture = filled_log();
        let (now, end) = (fixture.now, fixture.log().log_end_offset());
        let cleanable = fixture.log().cleanable(Offset::MAX, now).unwrap().unwrap();
        let cleaning = fixture
            .log()
            .begin_cleaning(&cleanable, &OPTIONS, now)
            .unwrap();
        cleaning.set_step_bytes(1000);
        for _ in 0..steps {
            cleaning.run().unwrap();
            fixture.log().continue_cleaning(&cleaning, now).unwrap();
        }
        let delete_policy = LogConfig {
            compacted: false,
            retention_bytes: Some(5000),
            ..config()
        };
        fixture.log().set_config(Arc::new(delete_policy)).unwrap();
        fixture.log().enforce_retention(end, now).unwrap();
        let records_before = fixture.records();
        fixture.log().set_config(Arc::new(config())).unwrap();
        for _ in 0..1000 {
            cleaning.run().unwrap();
            let progress = fixture.log().continue_cleaning(&cleaning, now).unwrap();
            if !matches!(progress, CleaningProgress::Continue(_)) {
                break;
            }
        }
        fixture.run_cleaning(i64::MAX, &OPTIONS).unwrap();
        let remaining = fixture.records();
        assert!(
            latest_values(&remaining) == latest_values(&records_before),
            "after {steps} steps"
        );
        assert!(remaining.len() < 40 && !fixture.has_leftover_files());
    }
}

#[test]
fn key_larger_than_all_buffers_is_compacted() {
    let mut fixture = CompactionFixture::new(config());
    let key = vec![b'k'; 9 << 20];
    for value in ["old", "new", "newest"] {
        let mut batch = BatchBuilder::new(Offset(0));
        batch.append(fixture.now.wall, Some(&key), Some(value.as_bytes()), &[]);
        fixture.append_batch(&batch);
    }
    fixture.append(&[(Some(1), Some("another key".into()))]);
    fixture.flush();
    let options = CleaningOptions {
        offset_map_bytes_max: 24 * 3,
        ..OPTIONS
    };
    fixture.run_cleaning(i64::MAX, &options).unwrap().unwrap();
    let offsets: Vec<i64> = fixture.records().into_keys().collect();
    assert_eq!(offsets, [2, 3]);
}

#[test]
fn truncation_below_cleaned_offset_empties_log() {
    let mut fixture = filled_log();
    fixture.run_cleaning(i64::MAX, &OPTIONS).unwrap().unwrap();
    fixture.restart_clean();
    let now = fixture.now;
    // Compaction removed the record of key 0 at offset 20 in favor of records that are now
    // truncated.
    fixture.log().truncate_to(Offset(100), now).unwrap();
    assert_eq!(fixture.log().log_end_offset(), Offset(0));
    assert!(fixture.records().is_empty());
}

#[test]
fn corrupt_log_is_not_cleaned() {
    let mut fixture = filled_log();
    let path = log_path().join("00000000000000000000.log");
    let mut content = fixture.disk.disk.content(&path);
    content[100] ^= 1;
    fixture.disk.disk.set_content(&path, content);
    let before = fixture.file_names();
    let error = fixture.run_cleaning(i64::MAX, &OPTIONS).unwrap_err();
    assert!(matches!(error, LogError::Corrupt { .. }), "{error}");
    assert_eq!(fixture.file_names(), before);
}

#[test]
fn cleanable_range_respects_lag_settings_and_last_stable_offset() {
    let mut fixture = filled_log();
    let now = fixture.now;
    assert!(fixture.log().cleanable(Offset(3), now).unwrap().is_none());
    let with_min_lag = LogConfig {
        min_compaction_lag_ms: Duration::from_secs(3600),
        ..config()
    };
    fixture.log().set_config(Arc::new(with_min_lag)).unwrap();
    assert!(fixture.log().cleanable(Offset::MAX, now).unwrap().is_none());
    fixture.advance_time(Duration::from_secs(3601));
    let now = fixture.now;
    let cleanable = fixture.log().cleanable(Offset::MAX, now).unwrap().unwrap();
    assert!(!cleanable.is_overdue && cleanable.is_due(0.99) && !cleanable.is_due(1.0));
    let old = LogConfig {
        max_compaction_lag_ms: Some(Duration::from_secs(3600)),
        ..config()
    };
    fixture.log().set_config(Arc::new(old)).unwrap();
    let cleanable = fixture.log().cleanable(Offset::MAX, now).unwrap().unwrap();
    assert!(cleanable.is_overdue && cleanable.is_due(1.0));
    assert_eq!(
        Some(&cleanable.end_offset.0),
        fixture.segment_bases().last()
    );
}

#[test]
fn gap_after_listed_segment_outlasts_loss_of_checkpoints() {
    let mut fixture = CompactionFixture::new(config());
    for key in 0..50 {
        fixture.append(&[(Some(key), Some("value".into()))]);
    }
    fixture.flush();
    fixture.restart_clean();
    (fixture.log, fixture.directory) = (None, None);
    // Kafka's cleaner can remove the last batches of a segment, and Kafka removes the list.
    let disk = fixture.disk.disk.clone();
    let first = log_path().join(format!("{:020}.log", 0));
    let mut content = disk.content(&first);
    let batch = Batch::parse_first(&content.clone().into()).unwrap();
    content.truncate(batch.header().size_in_bytes());
    disk.set_content(&first, content);
    disk.set_content(&log_path().join("segment-list.deleted"), Vec::new());
    fixture.open();

    (fixture.log, fixture.directory) = (None, None);
    for name in disk.file_names(Path::new(ROOT)) {
        if name.ends_with("checkpoint") || name == ".highwater-running" {
            disk.set_content(&Path::new(ROOT).join(name), Vec::new());
        }
    }
    fixture.open();
    assert_eq!(fixture.log().log_end_offset(), Offset(50));
}
