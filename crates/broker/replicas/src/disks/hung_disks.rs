//! Detects threads that hang in a disk operation while they hold a lock.
//!
//! Appends run on request threads. If one hangs, the requests that need its partition soon occupy
//! the other threads and the replication connections, so the broker cannot serve its healthy disks
//! either. If the thread that runs background work hangs, no metadata is applied. In both cases the
//! broker's heartbeats ask the controller to fence it.

// Uses the atomics of `std`, not of `shuttle`: the hung flag is only a hint, so the concurrency
// tests need not explore its interleavings.
use std::sync::atomic::{AtomicBool, Ordering};

use crate::Replicas;

/// The number of consecutive checks, one per second, after which the holder of a lock counts as
/// hung.
const HANG_THRESHOLD_CHECKS: u32 = 4;

/// Whether this broker must give up its partitions because a disk operation hangs.
#[derive(Debug, Default)]
pub struct HungDisks(AtomicBool);

impl HungDisks {
    /// Returns whether the broker must ask to be fenced.
    pub fn is_hung(&self) -> bool {
        self.0.load(Ordering::Relaxed)
    }
}

impl Replicas {
    /// Checks for hung disk operations without waiting for any lock that is held during I/O.
    /// Returns true if [`HungDisks::is_hung`] has changed.
    pub fn check_for_hangs(&self) -> bool {
        let image = self.shared.image.load();
        let checks = self.partitions.check_lock_holders();
        let checks = checks.max(self.directories.check_holder());
        // Fencing helps only if another in-sync replica can take over a partition.
        let is_hung = checks >= HANG_THRESHOLD_CHECKS
            && self.partitions.all().iter().any(|hosted| {
                let registration = image.partition(hosted.topic_id, hosted.name.partition);
                registration.is_some_and(|it| self.can_transfer_leadership(&image, it))
            });
        let was_hung = self.hung_disks.0.swap(is_hung, Ordering::Relaxed);
        match (was_hung, is_hung) {
            (false, true) => tracing::error!(
                name: "a disk operation hangs", seconds = checks - 1,
                "a disk operation is hanging: asking to be fenced so that other brokers take over. \
                 Check the disks of log.dirs"
            ),
            (true, false) => {
                tracing::info!("no disk operation hangs any more: asking to be unfenced")
            }
            _ => {}
        }
        was_hung != is_hung
    }
}
