//! Checks that committed offsets never regress and are never lost.
//!
//! Each commit uses the next value of one counter as its offset, so a fetched offset identifies the
//! commit that wrote it. A fetch must return at least the highest offset that was known to be
//! committed before the fetch was sent. The only exception is an older commit that was still in
//! flight when that one was sent, because the coordinator may have received them in either order.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::topics::Partition;

/// The offset that a fetch returns if nothing is committed.
const NO_OFFSET: i64 = -1;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum CommitOutcome {
    Accepted,
    Rejected,
    /// The broker has handled the commit, but the client does not know the result.
    Unknown,
}

#[derive(Debug)]
struct Commit {
    partition: Partition,
    sent_at: Duration,
    /// The outcome and its time, or `None` if the broker may still handle the commit.
    completion: Option<(CommitOutcome, Duration)>,
}

#[derive(Debug, Default)]
pub(crate) struct OffsetChecker {
    /// Indexed by offset.
    commits: Vec<Commit>,
    highest_committed: BTreeMap<Partition, i64>,
    last_checked_at: BTreeMap<Partition, Duration>,
}

impl OffsetChecker {
    /// Records a new commit and returns its offset.
    pub(crate) fn start_commit(&mut self, partition: Partition, now: Duration) -> i64 {
        self.commits.push(Commit {
            partition: partition.without_id(),
            sent_at: now,
            completion: None,
        });
        self.commits.len() as i64 - 1
    }

    pub(crate) fn complete_commit(&mut self, offset: i64, outcome: CommitOutcome, now: Duration) {
        let commit = &mut self.commits[offset as usize];
        commit.completion = Some((outcome, now));
        if outcome == CommitOutcome::Accepted {
            let partition = commit.partition;
            self.raise_highest_committed(partition, offset);
        }
    }

    /// Returns the highest offset that is known to have been committed.
    pub(crate) fn highest_committed(&self, partition: Partition) -> i64 {
        let highest = self.highest_committed.get(&partition.without_id());
        highest.copied().unwrap_or(NO_OFFSET)
    }

    pub(crate) fn last_checked_at(&self, partition: Partition) -> Option<Duration> {
        self.last_checked_at.get(&partition.without_id()).copied()
    }

    /// Checks a fetched offset. `expected` is the result of [`Self::highest_committed`] at the time
    /// when the fetch was sent.
    pub(crate) fn check_fetched_offset(
        &mut self,
        partition: Partition,
        fetched: i64,
        expected: i64,
        now: Duration,
    ) -> Result<(), String> {
        let partition = partition.without_id();
        self.last_checked_at.insert(partition, now);
        let commit = self.find_commit(fetched);
        let completion = commit.and_then(|commit| commit.completion);
        let is_possible = commit.is_some_and(|commit| commit.partition == partition)
            && !matches!(completion, Some((CommitOutcome::Rejected, _)));
        if fetched != NO_OFFSET && !is_possible {
            return Err(format!(
                "only accepted offsets are stored: {partition:?} has offset {fetched}, whose \
                 commit was rejected or never sent"
            ));
        }
        let expected_sent_at = self.find_commit(expected).map(|commit| commit.sent_at);
        let was_concurrent =
            is_possible && completion.is_none_or(|(_, at)| Some(at) >= expected_sent_at);
        if fetched < expected && !was_concurrent {
            return Err(format!(
                "committed offsets never regress: {partition:?} has offset {fetched} at {now:?}, \
                 after {expected} was committed"
            ));
        }
        self.raise_highest_committed(partition, fetched);
        Ok(())
    }

    fn find_commit(&self, offset: i64) -> Option<&Commit> {
        self.commits.get(usize::try_from(offset).ok()?)
    }

    fn raise_highest_committed(&mut self, partition: Partition, offset: i64) {
        let highest = self.highest_committed.entry(partition).or_insert(offset);
        *highest = offset.max(*highest);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PARTITION: Partition = Partition {
        topic: "orders",
        index: 0,
        topic_id: None,
    };

    /// Returns whether `fetched` is valid after commit 0 had `first_outcome` and commit 1 was
    /// accepted.
    fn is_valid(first_outcome: Option<CommitOutcome>, fetched: i64) -> bool {
        let seconds = Duration::from_secs;
        let mut checker = OffsetChecker::default();
        let first = checker.start_commit(PARTITION, seconds(1));
        if let Some(outcome) = first_outcome {
            checker.complete_commit(first, outcome, seconds(2));
        }
        let second = checker.start_commit(PARTITION, seconds(3));
        checker.complete_commit(second, CommitOutcome::Accepted, seconds(4));
        let expected = checker.highest_committed(PARTITION);
        let result = checker.check_fetched_offset(PARTITION, fetched, expected, seconds(5));
        result.is_ok()
    }

    #[test]
    fn overwritten_or_missing_offset_is_a_violation() {
        assert!(is_valid(Some(CommitOutcome::Accepted), 1));
        assert!(!is_valid(Some(CommitOutcome::Accepted), 0));
        assert!(!is_valid(Some(CommitOutcome::Unknown), 0));
        assert!(!is_valid(None, NO_OFFSET));
    }

    #[test]
    fn unanswered_commit_may_overwrite_later_one() {
        assert!(is_valid(None, 0));
    }

    #[test]
    fn rejected_or_unsent_offset_is_a_violation() {
        assert!(!is_valid(Some(CommitOutcome::Rejected), 0));
        assert!(!is_valid(None, 2));
    }
}
