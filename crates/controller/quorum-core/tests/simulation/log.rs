//! A member's log in memory.

use quorum_core::{LogPosition, LogView, VoterSet};
use types::{LeaderEpoch, Offset};

/// A record: the epoch in which it was written and a unique number.
pub(crate) type Entry = (LeaderEpoch, u64);

#[derive(Clone, Debug, Default)]
pub(crate) struct Log {
    /// All records, including those covered by the snapshot.
    pub(crate) entries: Vec<Entry>,
    pub(crate) start: usize,
    pub(crate) flushed: usize,
    pub(crate) committed: usize,
    /// The voter sets among `entries`, after the initial one if the member was formatted with it.
    pub(crate) voter_sets: Vec<(Offset, VoterSet)>,
}

impl LogView for Log {
    fn start(&self) -> Offset {
        offset(self.start)
    }

    fn end(&self) -> LogPosition {
        position(&self.entries, self.entries.len())
    }

    fn flushed_end(&self) -> Offset {
        offset(self.flushed)
    }

    fn committed(&self) -> LogPosition {
        position(&self.entries, self.committed.min(self.entries.len()))
    }

    fn epoch_end(&self, epoch: LeaderEpoch) -> Option<LogPosition> {
        // The epoch of the snapshot's last record is also known.
        let known = self
            .entries
            .get(self.start.saturating_sub(1)..)
            .unwrap_or_default();
        let at = self.start.saturating_sub(1) + known.partition_point(|(e, _)| *e <= epoch);
        (at > self.start.saturating_sub(1) && at >= self.start).then(|| position(&self.entries, at))
    }

    fn latest_snapshot(&self) -> Option<LogPosition> {
        (self.start > 0).then(|| position(&self.entries, self.start))
    }

    fn voter_sets(&self) -> &[(Offset, VoterSet)] {
        &self.voter_sets
    }
}

pub(crate) fn offset(at: usize) -> Offset {
    Offset(i64::try_from(at).expect("small"))
}

pub(crate) fn index(offset: Offset) -> usize {
    usize::try_from(offset.0).expect("not negative")
}

fn position(entries: &[Entry], end: usize) -> LogPosition {
    let epoch = if end == 0 {
        LeaderEpoch(0)
    } else {
        entries[end - 1].0
    };
    LogPosition {
        epoch,
        offset: offset(end),
    }
}
