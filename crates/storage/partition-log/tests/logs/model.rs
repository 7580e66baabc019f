//! Compares a log with an in-memory model under random operations and crashes.

#![allow(clippy::too_many_lines, reason = "tests")]

use std::collections::{BTreeMap, BTreeSet};

use crate::support::*;
use environment::Disk as _;
use partition_log::{FlushScope, LeaderBatch, LogConfig, LogError};
use types::{LeaderEpoch, Offset};

/// The expected content of the log.
#[derive(Default)]
struct Model {
    start: i64,
    /// Record values, beginning at offset `start`.
    values: Vec<String>,
    /// The base offsets of all batches, and the log end offset.
    boundaries: BTreeSet<i64>,
    /// All values ever written at each offset, because a crash may restore truncated records.
    written_values: BTreeMap<i64, BTreeSet<String>>,
    epoch: i32,
}

impl Model {
    fn end(&self) -> i64 {
        self.start + self.values.len() as i64
    }

    fn truncate(&mut self, offset: i64) {
        let end = self
            .boundaries
            .range(..=offset)
            .next_back()
            .copied()
            .unwrap_or(self.start)
            .max(self.start);
        self.values.truncate((end - self.start) as usize);
        self.boundaries.retain(|boundary| *boundary <= end);
        self.boundaries.insert(end);
    }

    fn advance_start(&mut self, offset: i64) {
        self.values.drain(..(offset - self.start) as usize);
        self.start = offset;
    }
}

struct ModelTest {
    fixture: Fixture,
    model: Model,
    rng: Rng,
    next_value: u64,
    flushed_offset: i64,
}

impl ModelTest {
    fn new(seed: u64) -> Self {
        let mut rng = Rng::new(seed);
        let config = LogConfig {
            segment_bytes: 500 + rng.next_below(4000),
            index_interval_bytes: rng.next_below(600),
            segment_index_bytes: 100 + rng.next_below(1000),
            retention_bytes: Some(3000),
            retention_ms: None,
            ..LogConfig::default()
        };
        let mut model = Model::default();
        model.boundaries.insert(0);
        Self {
            fixture: Fixture::new(config),
            model,
            rng,
            next_value: 0,
            flushed_offset: 0,
        }
    }

    fn random_batches(&mut self) -> Vec<Vec<String>> {
        let count = 1 + self.rng.next_below(4);
        (0..count)
            .map(|_| {
                let records = 1 + self.rng.next_below(4);
                (0..records)
                    .map(|_| {
                        self.next_value += 1;
                        format!(
                            "{}-{}",
                            self.next_value,
                            "x".repeat(self.rng.next_below(120) as usize)
                        )
                    })
                    .collect()
            })
            .collect()
    }

    fn append(&mut self) {
        let values = self.random_batches();
        let (now, epoch) = (self.fixture.now, self.model.epoch);
        let mut base = self.model.end();
        let is_follower = self.rng.one_in(2);
        let mut batches = Vec::new();
        for values in &values {
            let values: Vec<&str> = values.iter().map(String::as_str).collect();
            let sent = batch(if is_follower { base } else { 0 }, &values, now.wall.0);
            let placed = sent.header_for_append(sent.header().base_offset, LeaderEpoch(epoch));
            batches.push(if is_follower {
                sent.with_header(placed)
            } else {
                sent
            });
            base += values.len() as i64;
        }
        let full = self.rng.one_in(8);
        if full {
            self.fixture
                .disk
                .limit_space(Some(self.rng.next_below(1500)));
        }
        let result = if is_follower {
            self.fixture.log().append_as_follower(&batches, now)
        } else {
            let leader: Vec<_> = batches.iter().map(LeaderBatch::trusted).collect();
            self.fixture
                .log()
                .append_as_leader(&leader, LeaderEpoch(epoch), now)
        };
        self.fixture.disk.limit_space(None);
        match result {
            Ok(appended) => assert_eq!(appended.first_offset.0, self.model.end()),
            Err(LogError::DiskFull { .. }) => {
                assert!(full);
                return;
            }
            Err(error) => panic!("{error}"),
        }
        for value in values {
            for value in value {
                self.model
                    .written_values
                    .entry(self.model.end())
                    .or_default()
                    .insert(value.clone());
                self.model.values.push(value);
            }
            let end = self.model.end();
            self.model.boundaries.insert(end);
        }
    }

    fn truncate(&mut self) {
        let offset =
            self.model.start + self.rng.next_below(self.model.values.len() as u64 + 1) as i64;
        let now = self.fixture.now;
        self.fixture.log().truncate_to(Offset(offset), now).unwrap();
        self.model.truncate(offset);
        // A truncation implies a new leader.
        self.model.epoch += 1;
        self.flushed_offset = self.flushed_offset.min(self.model.end());
    }

    fn advance_start(&mut self) {
        let offset =
            self.model.start + self.rng.next_below(self.model.values.len() as u64 + 1) as i64;
        let now = self.fixture.now;
        self.fixture
            .log()
            .advance_log_start(Offset(offset), now)
            .unwrap();
        self.model.advance_start(offset);
    }

    fn enforce_retention(&mut self) {
        let high_watermark =
            self.model.start + self.rng.next_below(self.model.values.len() as u64 + 1) as i64;
        let now = self.fixture.now;
        self.fixture
            .log()
            .enforce_retention(Offset(high_watermark), now)
            .unwrap();
        let start = self.fixture.log().log_start_offset().0;
        assert!(start == self.model.start || start <= high_watermark);
        self.model.advance_start(start);
    }

    fn flush(&mut self) {
        let scope = if self.rng.one_in(2) {
            FlushScope::All
        } else {
            FlushScope::Sealed
        };
        let Some(flush) = self.fixture.log().begin_flush(scope).unwrap() else {
            return;
        };
        for file in &flush.files {
            file.sync_data().unwrap();
        }
        if self.rng.one_in(4) {
            self.append();
            self.truncate();
        }
        self.fixture.log().finish_flush(flush.up_to);
        self.flushed_offset = self.fixture.log().recovery_point().0;
        if self.rng.one_in(2) {
            self.fixture.directory().write_checkpoints().unwrap();
        }
    }

    fn crash_machine(&mut self) {
        self.fixture.crash_machine(&mut self.rng);
        self.fixture.open();
        assert!(
            self.fixture.log().corrupt_ranges().is_empty(),
            "{:?}",
            self.fixture.recovery
        );
        let (start, end) = (
            self.fixture.log().log_start_offset().0,
            self.fixture.log().log_end_offset().0,
        );
        assert!(
            end >= self.flushed_offset.max(start),
            "{end} {}",
            self.flushed_offset
        );
        // The log start offset is not checkpointed on every change, so deleted records may
        // reappear.
        assert!(start <= self.model.start);
        let values = self.fixture.values();
        for (offset, value) in &values {
            let expected = usize::try_from(offset - self.model.start)
                .ok()
                .and_then(|at| self.model.values.get(at));
            if *offset < self.flushed_offset && *offset >= self.model.start {
                assert_eq!(Some(value), expected, "a flushed record at {offset}");
            }
            assert!(
                self.model.written_values[offset].contains(value),
                "{value} at {offset}"
            );
        }
        self.model.start = start;
        self.model.values = values.into_iter().map(|(_, value)| value).collect();
        self.model.boundaries = self.boundaries();
        self.model.epoch += 1;
    }

    fn boundaries(&mut self) -> BTreeSet<i64> {
        let mut boundaries = BTreeSet::new();
        let (mut next, end) = (self.model.start, self.model.end());
        while next < end {
            let header = self.fixture.log().header_at(Offset(next)).unwrap().unwrap();
            boundaries.insert(header.base_offset.0);
            next = header.next_offset().0;
        }
        boundaries.insert(end);
        boundaries
    }

    fn assert_matches_model(&mut self) {
        let log = self.fixture.log();
        assert_eq!(log.log_start_offset().0, self.model.start);
        assert_eq!(log.log_end_offset().0, self.model.end());
        assert!(log.recovery_point() <= log.log_end_offset());
        let from =
            self.model.start + self.rng.next_below(self.model.values.len() as u64 + 1) as i64;
        let ends: Vec<_> = self.model.boundaries.range(from..).copied().collect();
        let up_to = ends
            .get(self.rng.next_below(ends.len() as u64) as usize)
            .copied()
            .unwrap_or(self.model.end());
        let read = self.fixture.values_in(from, up_to);
        assert_eq!(read.len() as i64, up_to - from);
        for (offset, value) in read {
            assert_eq!(
                value,
                self.model.values[(offset - self.model.start) as usize],
                "at {offset}"
            );
        }
    }

    fn run_random_operation(&mut self) {
        self.fixture.now.instant.0 += 1_000_000_000;
        self.fixture.now.wall.0 += 1000;
        match self.rng.next_below(25) {
            0..=10 => self.append(),
            11 => self.truncate(),
            12 => self.advance_start(),
            13 => self.enforce_retention(),
            14..=16 => self.flush(),
            17 => self.fixture.log().release_memory().unwrap(),
            18 => {
                self.fixture.close_clean();
                let files = match self.fixture.disk.exists(&log_path()) {
                    true => self.fixture.disk.file_names(&log_path()),
                    false => Vec::new(),
                };
                self.fixture.open();
                // Only a single segment without any index file may need a scan.
                let count = |suffix: &str| files.iter().filter(|it| it.ends_with(suffix)).count();
                let is_unindexed = count(".log") == 1 && count("index") == 0;
                assert!(!self.fixture.recovery.scanned || is_unindexed, "{files:?}");
                self.flushed_offset = self.model.end();
            }
            23 => {
                self.fixture.close_in_bulk();
                self.fixture.open();
                assert!(self.fixture.log().corrupt_ranges().is_empty());
                assert_eq!(self.fixture.recovery.missing_offsets, None);
                self.flushed_offset = self.model.end();
            }
            19 => {
                self.fixture.directory().write_checkpoints().unwrap();
                self.fixture.crash_process();
                self.fixture.open();
                assert!(self.fixture.log().corrupt_ranges().is_empty());
                assert_eq!(
                    self.fixture.recovery.truncated_bytes, 0,
                    "only the process died"
                );
                self.flushed_offset = self
                    .flushed_offset
                    .min(self.fixture.log().recovery_point().0);
            }
            20 => self.crash_machine(),
            21 => {
                self.model.epoch += 1;
                let epoch = LeaderEpoch(self.model.epoch);
                self.fixture.log().assign_epoch(epoch).unwrap();
            }
            22 => {
                let instant = self.fixture.now.instant;
                self.fixture.log().take_removal(instant).run().unwrap();
            }
            _ => {
                let now = self.fixture.now;
                let new_start = self.model.end() + self.rng.next_below(50) as i64;
                if self.rng.one_in(6) {
                    self.fixture
                        .log()
                        .truncate_fully_and_start_at(Offset(new_start), now)
                        .unwrap();
                    let end = if self.fixture.log().exists() {
                        new_start
                    } else {
                        0
                    };
                    if end == 0 {
                        self.fixture
                            .log()
                            .truncate_fully_and_start_at(Offset(0), now)
                            .unwrap();
                    }
                    self.model.start = end;
                    self.model.values.clear();
                    self.model.boundaries = BTreeSet::from([end]);
                    self.model.epoch += 1;
                    self.flushed_offset = self.flushed_offset.min(end);
                    self.fixture.directory().write_checkpoints().unwrap();
                }
            }
        }
        self.assert_matches_model();
    }
}

#[test]
fn log_matches_model_under_random_operations() {
    let seeds: u64 = std::env::var("HIGHWATER_SEEDS")
        .ok()
        .and_then(|seeds| seeds.parse().ok())
        .unwrap_or(60);
    let first: u64 = std::env::var("HIGHWATER_SEED")
        .ok()
        .and_then(|seed| seed.parse().ok())
        .unwrap_or(0);
    for seed in first..first + seeds {
        let result = std::panic::catch_unwind(|| {
            let mut run = ModelTest::new(seed);
            for _ in 0..150 {
                run.run_random_operation();
            }
        });
        assert!(result.is_ok(), "HIGHWATER_SEED={seed} HIGHWATER_SEEDS=1");
    }
}
