//! Detects threads that hang in a disk operation while they hold a lock.
//!
//! Appends run on request threads. If one hangs, the requests that need its partition soon occupy
//! the other threads and the replication connections, so the broker cannot serve its healthy disks
//! either. If the background owner hangs, no metadata is applied. In both cases the broker stops
//! sending heartbeats, and the controller moves its partitions when the session expires.

// The flag is only a hint, so the scheduler tests need not reorder its accesses.
use std::sync::atomic::{AtomicBool, Ordering};

use crate::Replicas;

/// The number of consecutive checks, one per second, after which the holder of a lock counts as hung.
const CHECKS_MAX: u32 = 4;

/// Whether this broker must give up its partitions because a disk operation hangs.
#[derive(Debug, Default)]
pub struct HungDisks(AtomicBool);

impl HungDisks {
    /// Returns whether the broker must not send heartbeats.
    pub fn suspends_heartbeats(&self) -> bool {
        self.0.load(Ordering::Relaxed)
    }
}

impl Replicas {
    /// Checks for hung disk operations without waiting for any lock that is held during I/O.
    /// Returns true if heartbeats were suspended and must resume.
    pub fn check_for_hangs(&self) -> bool {
        let (partitions, image) = (self.partitions.all(), self.shared.image.load());
        let checks = partitions.iter().map(|hosted| hosted.check_lock_holder());
        let checks = checks.fold(self.directories.check_holder(), u32::max);
        // Without another in-sync replica, fencing this broker helps no partition.
        let is_hung = checks >= CHECKS_MAX
            && partitions.iter().any(|hosted| {
                let registration = image.partition(hosted.topic_id, hosted.name.partition);
                registration.is_some_and(|it| self.can_transfer_leadership(&image, it))
            });
        let was_hung = self.hung_disks.0.swap(is_hung, Ordering::Relaxed);
        match (was_hung, is_hung) {
            (false, true) => tracing::error!(
                name: "a disk operation hangs", seconds = checks - 1,
                "a disk operation does not return: suspending heartbeats so that other brokers take over. Check the disks of log.dirs"
            ),
            (true, false) => {
                tracing::info!("resuming the heartbeats that a hung disk operation had suspended")
            }
            _ => {}
        }
        was_hung && !is_hung
    }
}
