//! Handles a leader whose own flush takes longer than the fetch timeout.

use quorum_core::{Action, LogView, QuorumDescription};
use types::{Now, Offset};

use super::Embedded;

impl Embedded {
    /// Returns the end offset of the in-flight flush if it is overdue.
    fn overdue_flush(&self, now: Now) -> Option<Offset> {
        let is_overdue = now.instant.since(self.flush_began_at) >= self.settings.fetch_timeout;
        self.in_flight_flush
            .filter(|_| is_overdue)
            .map(|(_, up_to)| up_to)
    }

    /// Resigns if a commit is waiting for this node's overdue flush although another voter has
    /// already flushed the records. A new leader may be able to form a majority with a voter that
    /// this node cannot reach.
    pub(super) fn resign_if_flush_hangs(&mut self, now: Now, actions: &mut Vec<Action>) {
        let is_uncommitted = |up_to: &Offset| self.quorum.high_watermark() < Some(*up_to);
        let Some(up_to) = self.overdue_flush(now).filter(is_uncommitted) else {
            return;
        };
        let mut voters = self.describe(now).into_iter().flat_map(|it| it.voters);
        if voters.any(|it| it.replica != self.settings.node && it.log_end_offset >= Some(up_to)) {
            tracing::warn!(
                name: "a controller with a hung disk resigns",
                path = %self.settings.directory.display(),
                "a flush of the metadata log takes longer than controller.quorum.fetch.timeout.ms: \
                 resigning as the active controller. Check the disk of metadata.log.dir"
            );
            self.quorum.resign(now.instant, actions);
        }
    }

    /// Reports this member as lagging while its flush is overdue, because it does not count toward
    /// a majority then.
    pub(super) fn report_overdue_flush_as_lag(
        &self,
        now: Now,
        description: &mut QuorumDescription,
    ) {
        let mut voters = description.voters.iter_mut();
        let local = voters.find(|it| it.replica == self.settings.node);
        if let (Some(local), Some(_)) = (local, self.overdue_flush(now)) {
            local.log_end_offset = Some(LogView::flushed_end(&self.log));
            local.last_caught_up = Some(self.flush_began_at);
        }
    }
}
