//! What travels with an event through the broker: its time, and what follows from it.

use std::sync::Arc;

use environment::Output;
use partition_log::{Flush, LogError};
use replica_core::{AckOutcome, Durability, IsrProposal};
use types::{Now, Offset};

use crate::monitoring::losses::Loss;
use crate::partitions::HostedPartition;
use crate::waiting::{FetchSession, Waiter};

/// One event on its way through the broker. Code under a partition's lock gets [`Effects`] alone.
pub struct Context<'a> {
    /// When it happened.
    pub now: Now,
    /// What is to be done when no lock is held.
    pub effects: Effects,
    /// What the driver is to do.
    pub out: &'a mut Vec<Output>,
    /// Whether the calling thread currently owns the broker's background state.
    pub owns_background: bool,
}

impl<'a> Context<'a> {
    /// An event of `now`, of which nothing has followed yet.
    pub fn new(now: Now, out: &'a mut Vec<Output>) -> Self {
        Self {
            now,
            effects: Effects::default(),
            out,
            owns_background: false,
        }
    }
}

/// What a change in a partition calls for, after its lock was let go.
#[derive(Debug, Default)]
pub struct Effects {
    /// Waits that are over: whose, at which partition, how it ended, and up to which offset.
    pub settled: Vec<(Waiter, Arc<HostedPartition>, AckOutcome, Offset)>,
    /// Fetch sessions in which a fetch waits for what has changed.
    pub woken: Vec<Arc<FetchSession>>,
    /// The first record of a partition was written: those that follow in the same request may be new, too.
    pub has_new_log: bool,
    /// In-sync sets that leaders propose to the controller.
    pub proposals: Vec<(Arc<HostedPartition>, IsrProposal)>,
    /// Files to flush, and the durability that tells whether acknowledgements wait for that.
    pub flushes: Vec<(Arc<HostedPartition>, Flush, Durability)>,
    /// Places of log directories in the broker's list, and why each failed.
    pub failed_directories: Vec<(usize, String)>,
    /// Committed records that replicas had to give up.
    pub losses: Vec<Loss>,
    /// Replicas with damage, or what a reader took for it.
    pub damaged: Vec<Arc<HostedPartition>>,
    /// A leader answers again that could not be reached.
    pub leader_is_back: bool,
    /// Coordinators have something to do that no request asks for.
    pub coordinators_have_work: bool,
}

impl Effects {
    /// Whether nothing is left to do.
    pub fn is_empty(&self) -> bool {
        self.settled.is_empty()
            && self.woken.is_empty()
            && self.proposals.is_empty()
            && self.flushes.is_empty()
            && self.failed_directories.is_empty()
            && self.losses.is_empty()
            && self.damaged.is_empty()
            && !self.leader_is_back
            && !self.coordinators_have_work
    }

    /// Has the log directory of a partition taken out of use if `error` means that its disk fails. Says whether it does.
    pub fn note_disk_failure(&mut self, partition: &HostedPartition, error: &LogError) -> bool {
        let is_disk_failure = error.is_disk_failure();
        if is_disk_failure {
            let failed = (partition.directory, error.to_string());
            self.failed_directories.push(failed);
        }
        is_disk_failure
    }
}
