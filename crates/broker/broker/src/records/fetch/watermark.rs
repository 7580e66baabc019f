//! Sends new high watermarks and log start offsets to followers whose fetches are parked.
//!
//! Every commit changes the high watermark, so sending it at once would double the round trips of
//! replication. It is held back instead, and usually travels with the next records.

use std::sync::{Arc, Weak};
use std::time::Duration;

use replicas::runtime::context::Context;
use replicas::runtime::deadlines::TimerEvent;
use replicas::waiting::{FetchSession, ParkError, SessionPartition};
use types::Instant;

use super::FetchHandler;
use super::partition_read::PartitionRead;

/// Maximum delay of an update that no client is waiting for.
const UPDATE_DELAY: Duration = Duration::from_millis(100);
/// Maximum delay of an update that a client may be waiting for, now or after a failover.
const AWAITED_UPDATE_DELAY: Duration = Duration::from_millis(5);

/// An offset that a follower has not been sent yet, in order of urgency.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum PendingUpdate {
    /// Awaited only by consumers that fetch from the follower.
    HighWatermark,
    /// If the leader fails, the records above the follower's high watermark are unreadable until
    /// the ISR has recovered.
    HighWatermarkAtMinimumIsr,
    /// Awaited by DeleteRecords.
    LogStart,
}

impl PendingUpdate {
    /// Compares the result of a read with the offsets that the follower already knows.
    pub(super) fn find(requested: &SessionPartition, read: &PartitionRead) -> Option<Self> {
        let (_, known_start) = requested.sent_offsets.filter(|_| read.has_update)?;
        Some(match read.sent_offsets {
            Some((_, log_start)) if log_start == known_start => match read.leads_minimum_isr {
                true => Self::HighWatermarkAtMinimumIsr,
                false => Self::HighWatermark,
            },
            _ => Self::LogStart,
        })
    }
}

impl FetchHandler {
    /// Ensures that a parked follower gets `update` in time, even if no records arrive.
    pub(super) fn schedule_update(
        &self,
        cx: &mut Context<'_>,
        session: &Arc<FetchSession>,
        update: Option<PendingUpdate>,
    ) {
        let delay = match update {
            None => return,
            Some(PendingUpdate::HighWatermark) if !self.shared.config.replica.reads_by_rack => {
                UPDATE_DELAY
            }
            Some(_) => AWAITED_UPDATE_DELAY,
        };
        self.set_update_timer(cx, session, cx.now.instant + delay);
    }

    fn set_update_timer(&self, cx: &mut Context<'_>, session: &Arc<FetchSession>, due: Instant) {
        if let Some(at) = session.require_update_by(due) {
            let event = TimerEvent::WatermarkUpdate(Arc::downgrade(session));
            self.shared.deadlines.schedule(at, event, cx.out);
        }
    }

    /// Responds to a parked follower if its update is due.
    pub(crate) fn send_watermark_update(&self, cx: &mut Context<'_>, session: &Weak<FetchSession>) {
        let Some(session) = session.upgrade() else {
            return;
        };
        let Some(due) = session.on_update_timer(cx.now.instant) else {
            return;
        };
        if due > cx.now.instant {
            // The update for which the timer was set has been sent with records.
            return self.set_update_timer(cx, &session, due);
        }
        let Some(mut fetch) = session.take_parked() else {
            return;
        };
        loop {
            let read = self.read_session(cx, &session, &fetch);
            if read.must_respond_now || read.update.is_some() || read.bytes > 0 {
                let response = self.build_response(&session, &fetch, read);
                return fetch.to.send(&response, cx.out);
            }
            for partition in read.partitions.iter().filter(|it| it.is_throttled) {
                session.keep_dirty(&partition.key);
            }
            match session.park(fetch) {
                Ok(_) => return,
                Err(ParkError::Changed(returned)) => fetch = *returned,
                Err(ParkError::Superseded(fetch)) => {
                    return self.complete_parked_fetch(cx, &session, &fetch);
                }
            }
        }
    }
}
