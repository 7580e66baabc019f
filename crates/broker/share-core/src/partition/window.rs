//! The state of every offset from the start offset up to the highest one that was delivered.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

use types::{Instant, Offset};

use crate::DeliveryState;

/// A member's exclusive right to acknowledge records.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Lock {
    pub(super) member: Arc<str>,
    pub(super) expires_at: Instant,
}

/// The state that consecutive offsets have in common.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Delivery {
    pub(super) state: DeliveryState,
    /// Includes the current delivery if the records are locked.
    pub(super) count: i16,
    /// Set while the records are acquired, in which case `state` is `Available`.
    pub(super) lock: Option<Lock>,
    /// Whether the records are being archived because a member rejected them.
    pub(super) was_rejected: bool,
}

impl Delivery {
    pub(super) const NEW: Self = Self {
        state: DeliveryState::Available,
        count: 0,
        lock: None,
        was_rejected: false,
    };

    pub(super) fn is_acquirable(&self) -> bool {
        self.state == DeliveryState::Available && self.lock.is_none()
    }

    pub(super) fn is_held_by(&self, member: &str) -> bool {
        self.lock.as_ref().is_some_and(|it| *it.member == *member)
    }
}

/// Runs of offsets without holes between them. Equal neighbours are merged, so the memory depends
/// on the number of changes of state, and a compaction gap of any size takes one entry.
#[derive(Debug)]
pub(super) struct Window {
    start: Offset,
    /// The runs by their exclusive end offset.
    runs: BTreeMap<Offset, Delivery>,
}

impl Window {
    pub(super) fn new(start: Offset) -> Self {
        let runs = BTreeMap::new();
        Self { start, runs }
    }

    pub(super) fn start(&self) -> Offset {
        self.start
    }

    pub(super) fn end(&self) -> Offset {
        self.runs.keys().next_back().copied().unwrap_or(self.start)
    }

    pub(super) fn all(&self) -> impl Iterator<Item = (Range<Offset>, &Delivery)> {
        self.within(self.start..Offset::MAX)
    }

    /// Returns the runs that overlap `range`, trimmed to it.
    pub(super) fn within(
        &self,
        range: Range<Offset>,
    ) -> impl Iterator<Item = (Range<Offset>, &Delivery)> {
        let mut position = range.start.max(self.start);
        let runs = self.runs.range(Offset(position.0.saturating_add(1))..);
        runs.map_while(move |(end, delivery)| {
            let run = position..(*end).min(range.end);
            position = *end;
            (run.start < run.end).then_some((run, delivery))
        })
    }

    /// Sets the state of a range that is not empty and starts within the window or at its end.
    pub(super) fn set(&mut self, range: Range<Offset>, delivery: Delivery) {
        assert!(
            self.start <= range.start && range.start < range.end && range.start <= self.end(),
            "{range:?} would leave a hole in the window"
        );
        if range.start > self.start {
            let previous = self.runs.range(range.start..).next().map(|(_, it)| it);
            match previous.filter(|previous| **previous != delivery).cloned() {
                Some(previous) => self.runs.insert(range.start, previous),
                None => self.runs.remove(&range.start),
            };
        }
        while let Some((&end, _)) = self.runs.range(range.start.next()..=range.end).next() {
            self.runs.remove(&end);
        }
        let following = self.runs.range(range.end..).next();
        if following.is_none_or(|(_, following)| *following != delivery) {
            self.runs.insert(range.end, delivery);
        }
    }

    /// Moves the start past the leading records that are complete.
    pub(super) fn advance(&mut self) {
        while let Some(run) = self
            .runs
            .first_entry()
            .filter(|it| it.get().state.is_final())
        {
            self.start = run.remove_entry().0;
        }
    }

    #[cfg(test)]
    pub(super) fn run_count(&self) -> usize {
        self.runs.len()
    }
}
