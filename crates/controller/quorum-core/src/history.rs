//! A summary of a log, with which two members find out whether they belong to the same quorum.
//!
//! Raft assumes that an epoch and an offset identify a record. That holds only within one quorum.
//! A wrongly formatted disk, a forced recovery or restored backups start a second one, which has
//! the same cluster ID and counts the same epochs. Two histories conflict only if no single quorum
//! can have written both, so lag, uncommitted tails and missing entries never cause a conflict.

use types::{LeaderEpoch, Offset};

use crate::LogPosition;

/// Maximum number of epochs in a history: the oldest one and the latest ones.
const EPOCHS_MAX: usize = 1_000;

/// Identifies the batch that starts an epoch.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct EpochMarker {
    /// The batch's checksum, which covers the leader, its voters and the time of the election.
    pub checksum: u32,
    /// Whether a recovery started the epoch without an election.
    pub is_forced: bool,
}

/// Offsets that were written in one epoch. The epoch may have further ones.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct EpochSpan {
    pub epoch: LeaderEpoch,
    pub start: Offset,
    /// Exclusive end offset.
    pub end: Offset,
    /// Set if `start` is the epoch's first offset.
    pub marker: Option<EpochMarker>,
}

/// The known epochs of a log, including those that a snapshot has replaced.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct EpochHistory {
    /// Sorted by epoch. Epochs may be missing.
    spans: Vec<EpochSpan>,
    committed: Offset,
}

impl EpochHistory {
    #[must_use]
    pub fn spans(&self) -> &[EpochSpan] {
        &self.spans
    }

    /// Returns the end of the records that are known to be committed.
    #[must_use]
    pub fn committed(&self) -> LogPosition {
        let last = self.spans.iter().rfind(|it| it.start < self.committed);
        LogPosition {
            epoch: last.map_or(LeaderEpoch(0), |it| it.epoch),
            offset: self.committed,
        }
    }

    /// Adds records at the end.
    pub fn append(&mut self, span: EpochSpan) {
        match self.spans.last_mut() {
            Some(last) if last.epoch >= span.epoch => last.end = span.end,
            _ => self.spans.push(span),
        }
        if self.spans.len() > EPOCHS_MAX {
            self.spans.remove(1);
        }
    }

    /// Marks the records below `to` as committed.
    pub fn commit(&mut self, to: Offset) {
        let end = self.spans.last().map_or(Offset::ZERO, |it| it.end);
        self.committed = self.committed.max(to.min(end));
    }

    /// Removes the records at or above `to`.
    pub fn truncate(&mut self, to: Offset) {
        self.spans.retain(|it| it.start < to);
        if let Some(last) = self.spans.last_mut() {
            last.end = last.end.min(to);
        }
        self.committed = self.committed.min(to);
    }

    /// Returns the history of a log that consists of `snapshot`. It keeps the committed epochs of
    /// this history, unless they contradict the snapshot.
    #[must_use]
    pub fn up_to_snapshot(&self, snapshot: LogPosition) -> Self {
        let last_record = EpochSpan {
            epoch: snapshot.epoch,
            start: Offset(snapshot.offset.0.saturating_sub(1)),
            end: snapshot.offset,
            marker: None,
        };
        let bare = Self {
            spans: vec![last_record],
            committed: snapshot.offset,
        };
        if self.find_conflict(&bare).is_some() {
            return bare;
        }
        let mut history = self.clone();
        history.truncate(self.committed.min(snapshot.offset));
        history.append(last_record);
        history.commit(snapshot.offset);
        history
    }

    /// Returns an offset at which the logs prove to be of different quorums, if there is one.
    #[must_use]
    pub fn find_conflict(&self, other: &Self) -> Option<Offset> {
        let offsets = [self.find_excluded(other), other.find_excluded(self)];
        offsets.into_iter().flatten().min()
    }

    /// Returns the start of the first own epoch that cannot coexist with `other`.
    fn find_excluded(&self, other: &Self) -> Option<Offset> {
        let is_excluded = |span: &&EpochSpan| {
            let index = other.spans.partition_point(|it| it.epoch < span.epoch);
            let (earlier, rest) = other.spans.split_at(index);
            let has_second_leader = rest.first().is_some_and(|it| {
                it.epoch == span.epoch
                    && it.marker.and(span.marker).is_some()
                    && (it.start, it.marker) != (span.start, span.marker)
            });
            let replaces_records = earlier.last().is_some_and(|it| it.end > span.start);
            let are_both_committed = span.start < self.committed.min(other.committed);
            // Only an election proves that the records that an epoch replaces were not committed.
            let is_forced = span.marker.is_some_and(|it| it.is_forced);
            has_second_leader || replaces_records && (are_both_committed || is_forced)
        };
        self.spans.iter().find(is_excluded).map(|it| it.start)
    }
}
