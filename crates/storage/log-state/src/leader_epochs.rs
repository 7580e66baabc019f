//! The leader epoch cache, which maps each leader epoch to its start offset.
//!
//! Invariant: both epochs and start offsets are strictly increasing.

use std::fmt::Write as _;

use types::{LeaderEpoch, Offset};

use crate::snapshot::StateFileError;

/// A leader epoch and the offset of the first record that its leader appended.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct EpochStart {
    pub epoch: LeaderEpoch,
    pub start_offset: Offset,
}

/// The end offset of a leader epoch, as in an `OffsetsForLeaderEpoch` response.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct EpochEnd {
    /// The largest known epoch that does not exceed the requested epoch. If there is none, the
    /// requested epoch itself.
    pub epoch: LeaderEpoch,
    /// The first offset after the epoch.
    pub end_offset: Offset,
}

/// The leader epochs of one log, oldest first.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct LeaderEpochs {
    entries: Vec<EpochStart>,
}

impl LeaderEpochs {
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    #[must_use]
    pub fn entries(&self) -> &[EpochStart] {
        &self.entries
    }

    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    #[must_use]
    pub fn latest(&self) -> Option<EpochStart> {
        self.entries.last().copied()
    }

    #[must_use]
    pub fn earliest(&self) -> Option<EpochStart> {
        self.entries.first().copied()
    }

    /// Records that `epoch` starts at `start_offset`, and returns whether the cache changed.
    /// Further batches of the latest epoch change nothing. Entries with an equal or higher epoch or
    /// start offset are removed, because their records no longer exist.
    ///
    /// # Panics
    /// If the epoch or the offset is negative.
    pub fn assign(&mut self, epoch: LeaderEpoch, start_offset: Offset) -> bool {
        assert!(
            epoch.0 >= 0 && start_offset.0 >= 0,
            "epoch {epoch} at offset {start_offset}"
        );
        if let Some(latest) = self.latest()
            && latest.epoch == epoch
            && start_offset >= latest.start_offset
        {
            return false;
        }
        while self
            .latest()
            .is_some_and(|last| last.epoch >= epoch || last.start_offset >= start_offset)
        {
            self.entries.pop();
        }
        self.entries.push(EpochStart {
            epoch,
            start_offset,
        });
        true
    }

    /// Lowers the start offset of a known epoch to `offset`, after a batch of that epoch was found
    /// there. Returns whether anything changed.
    pub fn lower_start(&mut self, epoch: LeaderEpoch, offset: Offset) -> bool {
        let mut entries = self.entries.iter_mut();
        let Some(entry) = entries.find(|it| it.epoch == epoch && it.start_offset > offset) else {
            return false;
        };
        entry.start_offset = offset;
        self.entries
            .retain(|it| it.epoch >= epoch || it.start_offset < offset);
        true
    }

    /// Adds an epoch if both it and `start_offset` lie between those of two adjacent entries.
    /// Returns whether anything changed.
    pub fn insert(&mut self, epoch: LeaderEpoch, start_offset: Offset) -> bool {
        let is_between = |[earlier, later]: &[EpochStart; 2]| {
            (earlier.epoch < epoch && epoch < later.epoch)
                && (earlier.start_offset < start_offset && start_offset < later.start_offset)
        };
        let Some(index) = self.entries.array_windows().position(is_between) else {
            return false;
        };
        let entry = EpochStart {
            epoch,
            start_offset,
        };
        self.entries.insert(index + 1, entry);
        true
    }

    /// Returns the end offset of `epoch` (KIP-101, KIP-279). Returns `None` if the cache is empty,
    /// or if `epoch` is [`LeaderEpoch::NONE`] or above the latest epoch.
    #[must_use]
    pub fn end_offset_for(&self, epoch: LeaderEpoch, log_end_offset: Offset) -> Option<EpochEnd> {
        if epoch == LeaderEpoch::NONE {
            return None;
        }
        let latest = self.latest()?;
        if latest.epoch == epoch {
            return Some(EpochEnd {
                epoch,
                end_offset: log_end_offset,
            });
        }
        let above = self.entries.partition_point(|entry| entry.epoch <= epoch);
        let end_offset = self.entries.get(above)?.start_offset;
        let floor_entry = above
            .checked_sub(1)
            .and_then(|index| self.entries.get(index));
        // If `epoch` precedes all known epochs, its records were deleted and it ends where the
        // earliest epoch starts.
        Some(EpochEnd {
            epoch: floor_entry.map_or(epoch, |entry| entry.epoch),
            end_offset,
        })
    }

    /// Returns the epoch of the record at `offset`, or `None` if `offset` precedes the earliest
    /// epoch.
    #[must_use]
    pub fn epoch_for_offset(&self, offset: Offset) -> Option<LeaderEpoch> {
        let above = self
            .entries
            .partition_point(|entry| entry.start_offset <= offset);
        above
            .checked_sub(1)
            .and_then(|index| self.entries.get(index))
            .map(|entry| entry.epoch)
    }

    /// Returns the latest entry with an epoch below `epoch`.
    #[must_use]
    pub fn previous(&self, epoch: LeaderEpoch) -> Option<EpochStart> {
        let index = self.entries.partition_point(|entry| entry.epoch < epoch);
        index
            .checked_sub(1)
            .and_then(|index| self.entries.get(index))
            .copied()
    }

    /// Removes the epochs that start at or above `end_offset`, including an empty epoch at the log
    /// end offset. Returns whether any was removed.
    pub fn truncate_from_end(&mut self, end_offset: Offset) -> bool {
        let keep = self
            .entries
            .partition_point(|entry| entry.start_offset < end_offset);
        let is_truncated = keep < self.entries.len();
        self.entries.truncate(keep);
        is_truncated
    }

    /// Removes the epochs that end at or below `start_offset`, and moves the start of the epoch
    /// that contains it up to `start_offset`. Returns whether anything changed.
    pub fn truncate_from_start(&mut self, start_offset: Offset) -> bool {
        let above = self
            .entries
            .partition_point(|entry| entry.start_offset <= start_offset);
        let Some(containing_index) = above.checked_sub(1) else {
            return false;
        };
        let changed = containing_index > 0
            || self
                .earliest()
                .is_some_and(|e| e.start_offset < start_offset);
        self.entries.drain(..containing_index);
        if let Some(first) = self.entries.first_mut() {
            first.start_offset = start_offset;
        }
        changed
    }

    pub fn clear(&mut self) {
        self.entries.clear();
    }

    /// Encodes the cache in the format of Kafka's `leader-epoch-checkpoint`.
    #[must_use]
    pub fn encode(&self) -> String {
        let mut text = format!("0\n{}\n", self.entries.len());
        for entry in &self.entries {
            // Writing to a string cannot fail.
            let _ = writeln!(text, "{} {}", entry.epoch, entry.start_offset);
        }
        text
    }

    /// Parses a `leader-epoch-checkpoint` file. Fails on an unknown version, a wrong entry count,
    /// or a malformed or unterminated line.
    pub fn decode(text: &str) -> Result<Self, StateFileError> {
        let bad_line =
            |line: usize, expected: &'static str| StateFileError::BadLine { line, expected };
        if !text.ends_with('\n') {
            // A crash may have truncated the last number.
            return Err(bad_line(text.lines().count(), "a complete line"));
        }
        let mut lines = text.lines();
        if lines.next().map(str::trim) != Some("0") {
            return Err(bad_line(1, "the version 0"));
        }
        let count = lines
            .next()
            .and_then(|line| line.trim().parse::<usize>().ok());
        let count = count.ok_or_else(|| bad_line(2, "the number of entries"))?;
        let mut epochs = Self::new();
        let mut parsed_count = 0;
        for (index, line) in lines.enumerate() {
            let pair = line.trim().split_once(' ');
            let parsed = pair.and_then(|(epoch, start)| {
                Some((
                    epoch.parse::<i32>().ok()?,
                    start.trim().parse::<i64>().ok()?,
                ))
            });
            match parsed {
                Some((epoch, start)) if epoch >= 0 && start >= 0 => {
                    epochs.assign(LeaderEpoch(epoch), Offset(start));
                }
                _ => return Err(bad_line(index + 3, "an epoch and its start offset")),
            }
            parsed_count += 1;
        }
        if parsed_count == count {
            Ok(epochs)
        } else {
            Err(bad_line(2, "the number of entries that follow"))
        }
    }
}
