//! Logs that are cleaned, against a list of records and Kafka's rules for them.

mod epochs;
mod gaps;
mod ownership;
mod repair;
mod schedule;
mod slow_checkpoint;

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use crate::support::dying_disk::DyingDisk;
use crate::support::{Counting, Dice, MemoryDisk, ROOT, log_path, partition};
use environment::Job as _;
use partition_log::{
    Cleaned, CleaningProgress, CleaningTerms, ClusterIdentity, FileCache, FlushScope, LeaderBatch,
    LogConfig, LogDirectory, LogError, PartitionLog, ReadRequest,
};
use records::{Batch, BatchBuilder};
use types::{BrokerId, LeaderEpoch, Now, Offset, Timestamp, TopicId};

const TERMS: CleaningTerms = CleaningTerms {
    keys_bytes_max: 1 << 20,
    load_factor: 0.9,
    hash_key: [3; 16],
    keeps_tombstones: false,
};
const DAY: i64 = 24 * 3600 * 1000;

/// Key and value; a tombstone has none.
type Pair = (Option<u8>, Option<String>);
/// What a log holds, by offset.
type Records = BTreeMap<i64, Pair>;

fn config() -> LogConfig {
    LogConfig {
        segment_bytes: 700,
        index_interval_bytes: 100,
        compacted: true,
        retention_ms: None,
        ..LogConfig::default()
    }
}

struct Bench {
    disk: DyingDisk,
    directory: Option<LogDirectory>,
    log: Option<PartitionLog>,
    config: Arc<LogConfig>,
    now: Now,
    epoch: i32,
}

impl Bench {
    fn new(config: LogConfig) -> Self {
        let mut bench = Self {
            disk: DyingDisk::new(MemoryDisk::default()),
            directory: None,
            log: None,
            config: Arc::new(config),
            now: Now {
                instant: types::Instant(1),
                wall: Timestamp(10 * DAY),
            },
            epoch: 0,
        };
        bench.open();
        bench
    }

    fn open(&mut self) {
        let files = Arc::new(FileCache::new(Arc::new(self.disk.clone()), 8));
        let identity = ClusterIdentity {
            cluster_id: None,
            node_id: BrokerId(1),
        };
        let root = Path::new(ROOT);
        let directory = LogDirectory::open(files, &Counting::default(), root, &identity).unwrap();
        let id = Some(TopicId::from_u128(4711));
        let opened = directory.open_log(&partition(), id, Arc::clone(&self.config), self.now);
        let (log, recovery) = opened.unwrap();
        assert!(recovery.damaged.is_empty(), "{recovery:?}");
        self.log = Some(log);
        self.directory = Some(directory);
    }

    fn restart_clean(&mut self) {
        self.log().close_clean().unwrap();
        self.log = None;
        let directory = self.directory.take().unwrap();
        assert!(directory.close_clean(types::BrokerEpoch(7)).unwrap());
        self.open();
    }

    fn log(&mut self) -> &mut PartitionLog {
        self.log.as_mut().unwrap()
    }

    fn pass(&mut self, time: Duration) {
        self.now.instant = self.now.instant + time;
        self.now.wall.0 += i64::try_from(time.as_millis()).unwrap();
    }

    fn append(&mut self, records: &[Pair]) {
        let mut builder = BatchBuilder::new(Offset(0));
        for (key, value) in records {
            let key = key.map(|key| [key]);
            let (key, value) = (key.as_ref().map(<[u8; 1]>::as_slice), value.as_deref());
            builder.append(self.now.wall, key, value.map(str::as_bytes), &[]);
        }
        self.append_batch(&builder);
    }

    fn append_batch(&mut self, builder: &BatchBuilder) {
        let batch = Batch::first(&builder.clone().build()).unwrap();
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

    fn clean(
        &mut self,
        stable_end: i64,
        terms: &CleaningTerms,
    ) -> Result<Option<Cleaned>, LogError> {
        let now = self.now;
        let log = self.log();
        let Some(cleanable) = log.cleanable(Offset(stable_end), now)? else {
            return Ok(None);
        };
        let cleaning = log.begin_cleaning(&cleanable, terms, now)?;
        cleaning.set_step_bytes(300);
        for _ in 0..10_000 {
            let ran = cleaning.run();
            ran.map_err(|source| LogError::Storage {
                what: "a step".into(),
                source,
            })?;
            match log.continue_cleaning(&cleaning, now)? {
                CleaningProgress::Continue(_) => {}
                CleaningProgress::Done(cleaned) => return Ok(Some(cleaned)),
                CleaningProgress::Abandoned(why) => panic!("{why}"),
            }
        }
        panic!("a cleaning without an end");
    }

    /// Everything that a reader gets, in small steps.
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
            assert!(outcome.next_offset > next, "a read that does not move on");
            next = outcome.next_offset;
        }
    }

    fn names(&self) -> Vec<String> {
        self.disk.disk.names(&log_path())
    }

    fn has_leftovers(&self) -> bool {
        let names = self.names();
        names
            .iter()
            .any(|name| name.ends_with(".swap") || name.ends_with(".cleaned"))
    }

    /// The bases of all segments.
    fn bases(&self) -> BTreeSet<i64> {
        let names = match self.log.as_ref().is_some_and(PartitionLog::exists) {
            true => self.names(),
            false => Vec::new(),
        };
        let bases = names.iter().filter_map(|name| name.strip_suffix(".log"));
        bases.map(|base| base.parse().unwrap()).collect()
    }
}

/// What should be there, batch by batch.
#[derive(Clone, Default)]
struct Model {
    batches: Vec<ModelBatch>,
}

#[derive(Clone)]
struct ModelBatch {
    records: Records,
    horizon: Option<i64>,
}

impl Model {
    fn records(&self) -> Records {
        let all = self.batches.iter().flat_map(|batch| batch.records.clone());
        all.collect()
    }

    /// A cleaning that knows the keys below `below`, and copies all up to `copied`.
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
            let has_expired = batch.horizon.is_some_and(|horizon| horizon <= now);
            batch.records.retain(|offset, (key, value)| {
                *offset >= below
                    || key.is_some()
                        && newest.get(key) == Some(offset)
                        && (value.is_some() || !has_expired)
            });
            if batch.horizon.is_none() && batch.records.values().any(|(_, value)| value.is_none()) {
                batch.horizon = Some(now + retention);
            }
        }
    }
}

#[test]
fn of_each_key_the_newest_record_stays() {
    for seed in 0..60 {
        let mut dice = Dice::new(seed);
        let mut bench = Bench::new(LogConfig {
            segment_bytes: 300 + dice.roll(3000),
            ..config()
        });
        let mut model = Model::default();
        let mut end = 0;
        for round in 0..12 {
            for _ in 0..dice.roll(40) {
                let records: Vec<Pair> = (0..1 + dice.roll(5))
                    .map(|_| {
                        let key = (!dice.one_in(20)).then(|| u8::try_from(dice.roll(30)).unwrap());
                        let text = format!("{round}-{}", "x".repeat(dice.roll(60) as usize));
                        (key, (!dice.one_in(5)).then_some(text))
                    })
                    .collect();
                bench.append(&records);
                let batch = (end..).zip(records).collect::<Records>();
                end += batch.len() as i64;
                model.batches.push(ModelBatch {
                    records: batch,
                    horizon: None,
                });
            }
            bench.flush();
            if dice.one_in(3) {
                bench.restart_clean();
            }
            let stable_end = if dice.one_in(3) {
                dice.roll(end as u64 + 1) as i64
            } else {
                end
            };
            let keys = 24 * (3 + dice.roll(40));
            let terms = CleaningTerms {
                keys_bytes_max: if dice.one_in(2) { keys } else { 1 << 20 },
                ..TERMS
            };
            let segments = bench.bases();
            if let Some(cleaned) = bench.clean(stable_end, &terms).unwrap() {
                let below = cleaned.below.0;
                assert!(below <= stable_end, "seed {seed}");
                let copied = segments.range(below..).next().copied().unwrap_or(i64::MAX);
                model.clean(below, copied, bench.now.wall.0, DAY);
            }
            assert!(
                bench.records() == model.records(),
                "seed {seed}, round {round}"
            );
            assert_eq!(bench.log().log_end_offset().0, end);
            assert!(end == 0 || !bench.has_leftovers());
            bench.pass(Duration::from_secs(dice.roll(40) * 3600));
            let instant = bench.now.instant;
            bench.log().take_removal(instant).run().unwrap();
        }
    }
}

/// Forty versions of ten keys, all flushed.
fn filled() -> Bench {
    filled_with(200)
}

fn filled_with(batches: u16) -> Bench {
    let mut bench = Bench::new(config());
    for number in 0..batches {
        let text = format!("{number}-{}", "x".repeat(40));
        let key = u8::try_from(number % 10).unwrap();
        bench.append(&[(Some(key), Some(text.clone())), (Some(key), Some(text))]);
    }
    bench.flush();
    bench
}

fn newest(records: &Records) -> BTreeMap<Option<u8>, Option<String>> {
    records.values().cloned().collect()
}

#[test]
fn a_crash_after_any_change_of_the_disk_loses_nothing() {
    let mut whole = filled_with(60);
    let before = whole.records();
    whole.clean(i64::MAX, &TERMS).unwrap().unwrap();
    let clean = whole.records();
    assert!(clean.len() < 40, "{}", clean.len());
    let mut crashes = 0;
    for changes in 0.. {
        for seed in [0, 1] {
            let mut bench = filled_with(60);
            bench.disk.die_after(changes);
            let outcome = bench.clean(i64::MAX, &TERMS);
            bench.disk.die_after(u64::MAX);
            if outcome.is_ok() {
                assert!(crashes > 20, "{crashes}");
                return;
            }
            crashes += 1;
            bench.log = None;
            bench.directory = None;
            match seed {
                0 => bench.disk.disk.crash_process(),
                seed => bench
                    .disk
                    .disk
                    .crash_machine(&mut Dice::new(changes * 31 + seed)),
            }
            bench.open();
            assert!(
                !bench.has_leftovers(),
                "after {changes} changes: {:?}",
                bench.names()
            );
            let there = bench.records();
            assert!(newest(&there) == newest(&before), "after {changes} changes");
            assert!(
                there
                    .iter()
                    .all(|(offset, it)| before.get(offset) == Some(it))
            );
            assert_eq!(bench.log().log_end_offset(), Offset(120));
            bench.flush();
            bench.clean(i64::MAX, &TERMS).unwrap();
            assert!(bench.records() == clean, "after {changes} changes");
        }
    }
}

#[test]
fn a_log_without_its_checkpoints_keeps_what_was_left_of_it() {
    let mut bench = filled();
    bench.clean(i64::MAX, &TERMS).unwrap().unwrap();
    let clean = bench.records();
    bench.log = None;
    bench.directory = None;
    bench.disk.disk.crash_machine(&mut Dice::new(1));
    for name in [
        "recovery-point-offset-checkpoint",
        "cleaner-offset-checkpoint",
    ] {
        let _ = environment::Disk::remove_file(&bench.disk.disk, &Path::new(ROOT).join(name));
    }
    bench.open();
    assert!(bench.records() == clean);
    assert_eq!(bench.log().log_end_offset(), Offset(400));
}

#[test]
fn replaced_segments_leave_the_disk_during_the_cleaning() {
    let mut bench = filled();
    let cleaned = bench.clean(i64::MAX, &TERMS).unwrap().unwrap();
    assert!(cleaned.bytes_after < cleaned.bytes_before);
    let mut deleted = bench.names();
    deleted.retain(|name| name.ends_with(".deleted"));
    assert_eq!(deleted, [""; 0]);
}

#[test]
fn a_full_disk_ends_a_cleaning_and_changes_nothing() {
    for space in [0, 100, 500, 1500] {
        let mut bench = filled();
        let before = bench.records();
        bench.disk.disk.limit_space(Some(space));
        let error = bench.clean(i64::MAX, &TERMS).unwrap_err();
        assert!(matches!(error, LogError::DiskFull { .. }), "{error}");
        let there = bench.records();
        assert!(newest(&there) == newest(&before));
        bench.disk.disk.limit_space(None);
        bench.clean(i64::MAX, &TERMS).unwrap().unwrap();
        assert!(bench.records().len() < 40 && !bench.has_leftovers());
    }
}

#[test]
fn a_log_that_changes_meanwhile_is_left_as_it_is() {
    let changes: [fn(&mut Bench); 4] = [
        |bench| {
            let now = bench.now;
            bench.log().truncate_to(Offset(101), now).unwrap();
        },
        |bench| {
            let now = bench.now;
            bench.log().advance_log_start(Offset(150), now).unwrap();
        },
        |bench| {
            let config = LogConfig {
                compacted: false,
                ..config()
            };
            bench.log().set_config(Arc::new(config));
        },
        |bench| {
            let now = bench.now.instant;
            bench.log().delete(now).unwrap();
        },
    ];
    for (place, change) in changes.into_iter().enumerate() {
        for steps in [0, 1, 30, 60] {
            let mut bench = filled();
            let now = bench.now;
            let log = bench.log();
            let cleanable = log.cleanable(Offset::MAX, now).unwrap().unwrap();
            let cleaning = log.begin_cleaning(&cleanable, &TERMS, now).unwrap();
            cleaning.set_step_bytes(1000);
            for _ in 0..steps {
                cleaning.run().unwrap();
                let progress = log.continue_cleaning(&cleaning, now).unwrap();
                assert!(matches!(progress, CleaningProgress::Continue(_)));
            }
            change(&mut bench);
            let (end, exists) = (bench.log().log_end_offset(), bench.log().exists());
            let there = if exists {
                bench.records()
            } else {
                Records::new()
            };
            let progress = loop {
                cleaning.run().unwrap();
                match bench.log().continue_cleaning(&cleaning, now).unwrap() {
                    CleaningProgress::Continue(_) => {}
                    other => break other,
                }
            };
            assert_eq!(bench.log().log_end_offset(), end);
            // What was deleted may all have been in segments that were cleaned before.
            let is_done = matches!(progress, CleaningProgress::Done(_));
            assert!(place == 1 || !is_done, "change {place} after {steps} steps");
            if exists {
                let left = bench.records();
                let is_same = match is_done {
                    true => newest(&left) == newest(&there),
                    false => left == there,
                };
                assert!(is_same, "change {place} after {steps} steps");
                assert!(!bench.has_leftovers());
            }
        }
    }
}

#[test]
fn a_policy_that_changes_back_and_forth_loses_nothing_that_counts() {
    for steps in [0, 1, 20, 40, 60] {
        let mut bench = filled();
        let (now, end) = (bench.now, bench.log().log_end_offset());
        let cleanable = bench.log().cleanable(Offset::MAX, now).unwrap().unwrap();
        let cleaning = bench.log().begin_cleaning(&cleanable, &TERMS, now).unwrap();
        cleaning.set_step_bytes(1000);
        for _ in 0..steps {
            cleaning.run().unwrap();
            bench.log().continue_cleaning(&cleaning, now).unwrap();
        }
        let deletes = LogConfig {
            compacted: false,
            retention_bytes: Some(5000),
            ..config()
        };
        bench.log().set_config(Arc::new(deletes));
        bench.log().enforce_retention(end, now).unwrap();
        let there = bench.records();
        bench.log().set_config(Arc::new(config()));
        for _ in 0..1000 {
            cleaning.run().unwrap();
            let progress = bench.log().continue_cleaning(&cleaning, now).unwrap();
            if !matches!(progress, CleaningProgress::Continue(_)) {
                break;
            }
        }
        bench.clean(i64::MAX, &TERMS).unwrap();
        let left = bench.records();
        assert!(newest(&left) == newest(&there), "after {steps} steps");
        assert!(left.len() < 40 && !bench.has_leftovers());
    }
}

#[test]
fn a_key_that_is_larger_than_every_buffer_is_compacted() {
    let mut bench = Bench::new(config());
    let key = vec![b'k'; 9 << 20];
    for value in ["old", "new", "newest"] {
        let mut batch = BatchBuilder::new(Offset(0));
        batch.append(bench.now.wall, Some(&key), Some(value.as_bytes()), &[]);
        bench.append_batch(&batch);
    }
    bench.append(&[(Some(1), Some("another key".into()))]);
    bench.flush();
    let terms = CleaningTerms {
        keys_bytes_max: 24 * 3,
        ..TERMS
    };
    bench.clean(i64::MAX, &terms).unwrap().unwrap();
    let offsets: Vec<i64> = bench.records().into_keys().collect();
    assert_eq!(offsets, [2, 3]);
}

#[test]
fn a_truncation_below_what_was_cleaned_takes_everything() {
    let mut bench = filled();
    bench.clean(i64::MAX, &TERMS).unwrap().unwrap();
    bench.restart_clean();
    let now = bench.now;
    // Key 0 had a record at 20, which only newer ones have outdated.
    bench.log().truncate_to(Offset(100), now).unwrap();
    assert_eq!(bench.log().log_end_offset(), Offset(0));
    assert!(bench.records().is_empty());
}

#[test]
fn a_damaged_log_is_not_cleaned() {
    let mut bench = filled();
    let path = log_path().join("00000000000000000000.log");
    let mut content = bench.disk.disk.content(&path);
    content[100] ^= 1;
    bench.disk.disk.set_content(&path, content);
    let before = bench.names();
    let error = bench.clean(i64::MAX, &TERMS).unwrap_err();
    assert!(matches!(error, LogError::Damaged { .. }), "{error}");
    assert_eq!(bench.names(), before);
}

#[test]
fn the_lags_and_the_end_of_what_is_committed_hold_a_cleaning_back() {
    let mut bench = filled();
    let now = bench.now;
    assert!(bench.log().cleanable(Offset(3), now).unwrap().is_none());
    let young = LogConfig {
        min_compaction_lag_ms: Duration::from_secs(3600),
        ..config()
    };
    bench.log().set_config(Arc::new(young));
    assert!(bench.log().cleanable(Offset::MAX, now).unwrap().is_none());
    bench.pass(Duration::from_secs(3601));
    let now = bench.now;
    let found = bench.log().cleanable(Offset::MAX, now).unwrap().unwrap();
    assert!(!found.is_overdue && found.is_due(0.99) && !found.is_due(1.0));
    let old = LogConfig {
        max_compaction_lag_ms: Some(Duration::from_secs(3600)),
        ..config()
    };
    bench.log().set_config(Arc::new(old));
    let found = bench.log().cleanable(Offset::MAX, now).unwrap().unwrap();
    assert!(found.is_overdue && found.is_due(1.0));
    assert_eq!(Some(&found.below.0), bench.bases().last());
}
