//! The broker's only timer queue.
//!
//! All timeouts and periodic tasks are scheduled here, and the driver is asked to wake the broker
//! at the earliest deadline. Timers are never cancelled. Those of completed requests become
//! obsolete and are removed lazily.

use std::collections::BTreeMap;
use std::sync::Weak;

use environment::Output;
use types::Instant;

use crate::fetcher::SessionId;
use crate::locked;
use crate::runtime::sync::Mutex;
use crate::waiting::{FetchSession, PendingDelete, PendingMarkers, PendingProduce};

/// Obsolete entries are swept when the queue length reaches `2 * len_after_sweep + SWEEP_SLACK`.
const SWEEP_SLACK: usize = 64;

/// The action to take when a deadline expires.
#[derive(Clone, Debug)]
pub enum TimerEvent {
    /// Completes a parked fetch with the available records. The number identifies the wait.
    Fetch(Weak<FetchSession>, u64),
    /// Sends a follower the new high watermark, even if there are no new records.
    WatermarkUpdate(Weak<FetchSession>),
    /// Retries a parked fetch that the throttle for reassignments has held back.
    ThrottledFetch(Weak<FetchSession>),
    Produce(Weak<PendingProduce>),
    Delete(Weak<PendingDelete>),
    Markers(Weak<PendingMarkers>),
    /// Retries a verification with the transaction coordinator.
    Verification(u64),
    /// Runs a delayed task of a share group.
    Share(u64),
    /// Continues a sleeping task of tiered storage.
    TieringTask(u64),
    /// Resumes a follower's fetch session after a backoff.
    FetcherBackoff(SessionId),
    /// Completes a request that is waiting for metadata, using the current image.
    Metadata(u64),
    Task(Task),
}

impl TimerEvent {
    /// Returns whether this event is background work, which must not overlap with other background
    /// work. All other events complete requests, replicate records or send heartbeats, and must
    /// never wait.
    pub fn is_background(&self) -> bool {
        match self {
            Self::Fetch(..)
            | Self::WatermarkUpdate(_)
            | Self::ThrottledFetch(_)
            | Self::Produce(_)
            | Self::Delete(_)
            | Self::Markers(_)
            | Self::Verification(_)
            | Self::Share(_)
            | Self::TieringTask(_)
            | Self::FetcherBackoff(_)
            | Self::Metadata(_)
            | Self::Task(
                Task::Lifecycle
                | Task::Flush
                | Task::Proposals
                | Task::Lag
                | Task::FreeSpace
                | Task::Timeline
                | Task::Forward
                | Task::Creation
                | Task::OffsetFetches
                | Task::LeaderQueries,
            ) => false,
            Self::Task(
                Task::OpenLogs
                | Task::PostponedLogs
                | Task::Retention
                | Task::RetentionSurvey
                | Task::Checkpoint
                | Task::DirectoryAssignments
                | Task::Scrub
                | Task::Repair
                | Task::SkippedGaps
                | Task::SizeComparisons
                | Task::Compact
                | Task::CompactStep
                | Task::MoveReplicas
                | Task::Departures
                | Task::RemovedLogs
                | Task::Tiering
                | Task::Transactions
                | Task::TransactionOutcomes
                | Task::Coordinators,
            ) => true,
        }
    }

    /// Returns whether the timer's request has already completed, as nearly all do before their
    /// deadline.
    fn is_obsolete(&self) -> bool {
        match self {
            Self::Fetch(session, wait) => !session
                .upgrade()
                .is_some_and(|session| session.is_newest_wait(*wait)),
            Self::Produce(pending) => pending.strong_count() == 0,
            Self::Markers(pending) => pending.strong_count() == 0,
            _ => false,
        }
    }
}

/// A periodic task or a retry.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Task {
    /// Registers the broker, sends heartbeats and fetches metadata.
    Lifecycle,
    /// Opens the next logs that startup has deferred.
    OpenLogs,
    /// Opens logs again that have lacked disk space or file descriptors.
    PostponedLogs,
    /// Applies retention, removes deleted files and expires producers.
    Retention,
    /// Asks the other brokers for their retention defaults.
    RetentionSurvey,
    /// Asks the leaders whether the logs of removed replicas may be deleted.
    RemovedLogs,
    /// Starts the flushes that `flush.ms` requires.
    Flush,
    /// Checkpoints high watermarks, recovery points and log start offsets.
    Checkpoint,
    /// Retries ISR proposals that did not reach the active controller.
    Proposals,
    /// Retries directory assignments that did not reach the active controller.
    DirectoryAssignments,
    /// Checks ISRs for lagging followers, monitors the disks and samples consumer lag.
    Lag,
    FreeSpace,
    /// Exchanges timeline events with the active controller.
    Timeline,
    /// Retries forwarded requests that did not reach the active controller.
    Forward,
    /// Retries automatic topic creations that did not reach the active controller.
    Creation,
    /// Re-evaluates requests that are waiting for an unreachable leader to be replaced.
    LeaderQueries,
    Scrub,
    /// Retries the repair of corrupt records.
    Repair,
    /// Asks the other replicas for the records of the gaps that reads skip.
    SkippedGaps,
    /// Compares the sizes of imported logs with their leaders'.
    SizeComparisons,
    Compact,
    /// Resumes paused cleanings.
    CompactStep,
    /// Continues the moves between log directories.
    MoveReplicas,
    /// Retries the removal of the files that moves have left in their source directories.
    Departures,
    /// Starts the periodic tasks of tiered storage.
    Tiering,
    /// Checks for hanging transactions.
    Transactions,
    /// Retries the OffsetFetch requests that wait for leaders.
    OffsetFetches,
    /// Asks the coordinators about the transactions whose markers may be lost.
    TransactionOutcomes,
    /// Handles coordinator timeouts, and continues loading coordinator partitions.
    Coordinators,
}

/// The pending timers, ordered by deadline. A leaf lock.
#[derive(Debug, Default)]
pub struct Deadlines {
    entries: Mutex<TimerQueue>,
}

#[derive(Debug, Default)]
struct TimerQueue {
    by_time: BTreeMap<(Instant, u64), TimerEvent>,
    next_sequence: u64,
    requested_wakeup: Option<Instant>,
    /// Number of entries that remained after the last sweep.
    len_after_sweep: usize,
}

impl Deadlines {
    /// Schedules `event` for the time `at`, and notifies the driver if that is the earliest
    /// deadline.
    pub fn schedule(&self, at: Instant, event: TimerEvent, out: &mut Vec<Output>) {
        let mut entries = locked(&self.entries);
        if entries.by_time.len() >= 2 * entries.len_after_sweep + SWEEP_SLACK {
            entries.by_time.retain(|_, event| !event.is_obsolete());
            entries.len_after_sweep = entries.by_time.len();
        }
        let number = entries.next_sequence;
        entries.next_sequence += 1;
        entries.by_time.insert((at, number), event);
        if entries
            .requested_wakeup
            .is_none_or(|requested| at < requested)
        {
            entries.requested_wakeup = Some(at);
            out.push(Output::WakeAt(at));
        }
    }

    /// Removes and returns the events whose deadline is at or before `now`.
    pub fn take_due(&self, now: Instant) -> Vec<TimerEvent> {
        let mut entries = locked(&self.entries);
        let later = entries
            .by_time
            .split_off(&(now + std::time::Duration::from_nanos(1), 0));
        let due = std::mem::replace(&mut entries.by_time, later);
        entries.requested_wakeup = None;
        due.into_values().collect()
    }

    /// Notifies the driver of the next deadline. Call this after handling the expired events.
    pub fn request_wakeup(&self, out: &mut Vec<Output>) {
        let mut entries = locked(&self.entries);
        while let Some(first) = entries.by_time.first_entry()
            && first.get().is_obsolete()
        {
            first.remove();
        }
        let next = entries.by_time.keys().next().map(|(at, _)| *at);
        if let Some(at) = next
            && entries.requested_wakeup != Some(at)
        {
            entries.requested_wakeup = Some(at);
            out.push(Output::WakeAt(at));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn timers_of_completed_requests_are_dropped_without_wakeup() {
        let (deadlines, mut out) = (Deadlines::default(), Vec::new());
        deadlines.schedule(Instant(50_000), TimerEvent::Task(Task::Lag), &mut out);
        for at in 1..10_000 {
            deadlines.schedule(Instant(at), TimerEvent::Produce(Weak::new()), &mut out);
            deadlines.schedule(Instant(at), TimerEvent::Fetch(Weak::new(), 1), &mut out);
        }
        assert!(locked(&deadlines.entries).by_time.len() < 2 * SWEEP_SLACK);
        deadlines.take_due(Instant(1));
        deadlines.request_wakeup(&mut out);
        assert!(matches!(out.last(), Some(Output::WakeAt(Instant(50_000)))));
    }
}
