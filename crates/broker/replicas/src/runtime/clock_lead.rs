//! Keeps a broker whose clock is ahead from deleting records early.
//!
//! The controller compares the clocks of all brokers, and its heartbeat response has the lead.

use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};

use types::Timestamp;

use crate::Replicas;

/// A smaller lead is ignored. It includes the delays of the heartbeats.
const TOLERANCE_MS: i64 = 600_000;

/// How far this broker's clock is ahead of the cluster's. Clones share the value.
#[derive(Clone, Debug, Default)]
pub struct ClockLead(Arc<AtomicI64>);

impl ClockLead {
    #[must_use]
    pub fn is_ahead(&self) -> bool {
        self.0.load(Ordering::Relaxed) > 0
    }

    /// Returns the cluster's time for a reading of this broker's clock.
    pub(crate) fn correct(&self, wall: Timestamp) -> Timestamp {
        Timestamp(wall.0.saturating_sub(self.0.load(Ordering::Relaxed)))
    }
}

impl Replicas {
    /// Applies the lead that the controller has reported. While it `awaits_clocks` of other
    /// brokers, it may have only wrong ones, and cannot end a lead.
    pub fn set_clock_lead(&self, reported_ms: i64, awaits_clocks: bool) {
        if awaits_clocks && reported_ms <= TOLERANCE_MS {
            return;
        }
        let lead_ms = if reported_ms > TOLERANCE_MS {
            reported_ms
        } else {
            0
        };
        let previous_ms = self.shared.clock_lead.0.swap(lead_ms, Ordering::Relaxed);
        if lead_ms == previous_ms {
            return;
        }
        if previous_ms == 0 {
            tracing::warn!(
                seconds = lead_ms / 1000,
                "this broker's clock is ahead of the cluster's: retention uses the earlier time, \
                 and no group offsets expire here. Synchronize the clocks of all nodes"
            );
        }
        for (_, directory) in self.online_directories() {
            directory.set_clock_lead(lead_ms);
        }
    }
}
