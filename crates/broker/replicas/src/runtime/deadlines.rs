//! The one wheel of the broker: everything that is due at a time is entered here, nobody else owns a timer.

use std::collections::BTreeMap;
use std::sync::Weak;

use environment::Output;
use types::Instant;

use crate::fetcher::SessionId;
use crate::locked;
use crate::runtime::sync::Mutex;
use crate::waiting::{FetchSession, PendingDelete, PendingMarkers, PendingProduce};

/// Obsolete entries are removed when the number of all has doubled and grown by so many.
const SWEEP_FROM: usize = 64;

/// What is due.
#[derive(Clone, Debug)]
pub enum Due {
    /// A parked fetch answers with what there is.
    Fetch(Weak<FetchSession>, u64),
    /// A follower gets what is new beside records.
    WatermarkUpdate(Weak<FetchSession>),
    /// A parked produce answers that its time is over.
    Produce(Weak<PendingProduce>),
    /// A parked deletion answers that its time is over.
    Delete(Weak<PendingDelete>),
    /// A parked request to end transactions answers that its time is over.
    Markers(Weak<PendingMarkers>),
    /// The coordinator of a transaction is asked again.
    Verification(u64),
    /// A pause in following a leader is over.
    Following(SessionId),
    /// A parked request that waits for metadata answers with what there is.
    Metadata(u64),
    /// Directories of deleted partitions can be removed.
    DeletedLogs,
    /// A regular task.
    Task(Task),
}

impl Due {
    /// Returns whether this is background work, which must not overlap with other background work.
    /// The rest completes requests, replicates records or sends heartbeats, and must never wait.
    pub fn is_background(&self) -> bool {
        match self {
            Self::Fetch(..)
            | Self::WatermarkUpdate(_)
            | Self::Produce(_)
            | Self::Delete(_)
            | Self::Markers(_)
            | Self::Verification(_)
            | Self::Following(_)
            | Self::Metadata(_)
            | Self::Task(
                Task::Lifecycle
                | Task::Flush
                | Task::Proposals
                | Task::Lag
                | Task::FreeSpace
                | Task::Forward
                | Task::Creation
                | Task::LeaderQueries,
            ) => false,
            Self::DeletedLogs
            | Self::Task(
                Task::Retention
                | Task::Checkpoint
                | Task::DirectoryAssignments
                | Task::Scrub
                | Task::Repair
                | Task::Compact
                | Task::CompactStep
                | Task::Transactions
                | Task::Coordinators,
            ) => true,
        }
    }

    /// Whether its request was answered in time, as nearly all are.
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

/// What comes round again and again.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Task {
    /// Registration, heartbeats, fetching metadata.
    Lifecycle,
    /// Segments that are old or too many, files that are to go, producers that are gone.
    Retention,
    /// Flushes that `flush.ms` asks for.
    Flush,
    /// Writing high watermarks, recovery points and log starts.
    Checkpoint,
    /// Proposals of in-sync sets that found no controller.
    Proposals,
    /// Directories of replicas that found no controller.
    DirectoryAssignments,
    /// Members of in-sync sets that lag.
    Lag,
    /// Samples the free space of the log directories.
    FreeSpace,
    /// Forwarded requests that found no controller.
    Forward,
    /// Topics on demand that found no controller.
    Creation,
    /// Requests that wait for what becomes of a leader.
    LeaderQueries,
    /// The next slice of a log that is read to find damage.
    Scrub,
    /// Damaged records that may be found on another replica now.
    Repair,
    /// Logs that may be cleaned.
    Compact,
    /// The next steps of cleanings that had to pause.
    CompactStep,
    /// Transactions that are open for long.
    Transactions,
    /// Time-outs of coordinators, and partitions that they still read.
    Coordinators,
}

/// Deadlines in order. A leaf lock.
#[derive(Debug, Default)]
pub struct Deadlines {
    entries: Mutex<Entries>,
}

#[derive(Debug, Default)]
struct Entries {
    by_time: BTreeMap<(Instant, u64), Due>,
    next: u64,
    announced: Option<Instant>,
    /// How many were left after the last sweep.
    swept: usize,
}

impl Deadlines {
    /// Enters what is due `at`; the driver gets a new deadline when that is earlier than all else.
    pub fn enter(&self, at: Instant, due: Due, out: &mut Vec<Output>) {
        let mut entries = locked(&self.entries);
        if entries.by_time.len() >= 2 * entries.swept + SWEEP_FROM {
            entries.by_time.retain(|_, due| !due.is_obsolete());
            entries.swept = entries.by_time.len();
        }
        let number = entries.next;
        entries.next += 1;
        entries.by_time.insert((at, number), due);
        if entries.announced.is_none_or(|announced| at < announced) {
            entries.announced = Some(at);
            out.push(Output::WakeAt(at));
        }
    }

    /// Takes all that is due by `now`.
    pub fn take_due(&self, now: Instant) -> Vec<Due> {
        let mut entries = locked(&self.entries);
        let later = entries
            .by_time
            .split_off(&(now + std::time::Duration::from_nanos(1), 0));
        let due = std::mem::replace(&mut entries.by_time, later);
        entries.announced = None;
        due.into_values().collect()
    }

    /// Tells the driver the next deadline; to be called after everything due was done.
    pub fn announce(&self, out: &mut Vec<Output>) {
        let mut entries = locked(&self.entries);
        while let Some(first) = entries.by_time.first_entry()
            && first.get().is_obsolete()
        {
            first.remove();
        }
        let next = entries.by_time.keys().next().map(|(at, _)| *at);
        if let Some(at) = next
            && entries.announced != Some(at)
        {
            entries.announced = Some(at);
            out.push(Output::WakeAt(at));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn answered_requests_take_no_memory_and_wake_nobody() {
        let (deadlines, mut out) = (Deadlines::default(), Vec::new());
        deadlines.enter(Instant(50_000), Due::Task(Task::Lag), &mut out);
        for at in 1..10_000 {
            deadlines.enter(Instant(at), Due::Produce(Weak::new()), &mut out);
            deadlines.enter(Instant(at), Due::Fetch(Weak::new(), 1), &mut out);
        }
        assert!(locked(&deadlines.entries).by_time.len() < 2 * SWEEP_FROM);
        deadlines.take_due(Instant(1));
        deadlines.announce(&mut out);
        assert!(matches!(out.last(), Some(Output::WakeAt(Instant(50_000)))));
    }
}
