//! Random mistakes with the segments of a compacted log are noticed, and can be undone.

use std::collections::BTreeMap;
use std::time::Duration;

use environment::{Disk as _, Job as _};

use super::{CompactionFixture, OPTIONS, config};
use crate::support::{Rng, segment_path};

/// The content of each sealed segment, by its base offset.
type Segments = BTreeMap<i64, Vec<u8>>;

struct History {
    fixture: CompactionFixture,
    rng: Rng,
    values: BTreeMap<u8, String>,
    backups: Vec<Segments>,
}

impl History {
    fn write(&mut self) {
        for _ in 0..=self.rng.next_below(30) {
            let key = self.rng.next_below(40) as u8;
            let value = self
                .rng
                .one_in(2)
                .then(|| self.rng.next_below(1000).to_string());
            self.values.remove(&key);
            self.values.extend(value.clone().map(|it| (key, it)));
            self.fixture.append(&[(Some(key), value)]);
        }
        self.fixture.flush();
    }

    fn has_right_values(&mut self) -> bool {
        let latest = BTreeMap::from_iter(self.fixture.records().into_values());
        let live = latest.into_iter().filter_map(|(key, value)| key.zip(value));
        BTreeMap::from_iter(live) == self.values
    }

    fn sealed_segments(&self) -> Segments {
        let bases = self.fixture.segment_bases().into_iter().rev().skip(1);
        bases
            .map(|it| (it, self.fixture.disk.disk.content(&segment_path(it, "log"))))
            .collect()
    }

    fn stop(&mut self) {
        if self.rng.one_in(2) {
            self.fixture.close_clean();
        } else {
            (self.fixture.log, self.fixture.directory) = (None, None);
            self.fixture.disk.disk.crash_process();
        }
    }

    fn put(&self, base: i64, content: &[u8]) {
        self.fixture
            .disk
            .write_atomically(&segment_path(base, "log"), content)
            .unwrap();
    }

    fn remove(&self, base: i64) {
        self.fixture
            .disk
            .remove_file(&segment_path(base, "log"))
            .unwrap();
    }

    fn make_mistake(&mut self) {
        let kind = self.rng.next_below(5);
        let segments = match kind {
            0 | 1 => self.backups[self.rng.next_below(self.backups.len() as u64) as usize].clone(),
            _ => self.sealed_segments(),
        };
        for (base, mut content) in segments {
            if content.is_empty() || kind > 0 && !self.rng.one_in(3) {
                continue;
            }
            match kind {
                2 => content.truncate(self.rng.next_below(content.len() as u64) as usize),
                3 => *content.last_mut().unwrap() ^= 1,
                _ => {}
            }
            match kind {
                4 => self.remove(base),
                _ => self.put(base, &content),
            }
        }
    }

    fn scrub(&mut self) {
        let (log, mut position) = (self.fixture.log(), None);
        while let Some(job) = log.begin_scrub(position, 1 << 20).unwrap() {
            job.run().unwrap();
            position = log.finish_scrub(&job).unwrap().next;
        }
    }

    fn undo(&mut self, originals: &Segments, end: i64) {
        for base in self
            .fixture
            .segment_bases()
            .into_iter()
            .filter(|it| *it < end)
        {
            self.remove(base);
        }
        originals
            .iter()
            .for_each(|(base, content)| self.put(*base, content));
    }

    fn run_round(&mut self) {
        self.write();
        self.backups.push(self.sealed_segments());
        self.fixture.run_cleaning(i64::MAX, &OPTIONS).unwrap();
        self.fixture.advance_time(Duration::from_secs(2 * 86_400));
        self.stop();
        let originals = self.sealed_segments();
        self.backups.push(originals.clone());
        let active = self.fixture.segment_bases().pop_last().unwrap_or(0);
        for _ in 0..self.rng.next_below(3) {
            self.make_mistake();
            self.fixture.open_corrupt();
            self.scrub();
            let log = self.fixture.log();
            assert!(
                log.has_older_segment()
                    || !log.corrupt_ranges().is_empty()
                    || self.has_right_values(),
                "unnoticed"
            );
            self.stop();
        }
        self.undo(&originals, active);
        self.fixture.open();
        assert!(self.has_right_values());
        self.fixture.log().clear_older_segment().unwrap();
    }
}

#[test]
fn random_mistakes_are_noticed_and_can_be_undone() {
    for seed in 0..150 {
        println!("seed {seed}");
        let mut history = History {
            fixture: CompactionFixture::new(config()),
            rng: Rng::new(seed),
            values: BTreeMap::new(),
            backups: Vec::new(),
        };
        (0..8).for_each(|_| history.run_round());
    }
}
