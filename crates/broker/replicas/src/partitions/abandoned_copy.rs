//! Completes an unfinished copy from its old segments, when its replica is elected as a
//! [last resort](super::last_resort). The replica takes up the leadership afterwards.

use std::sync::Arc;

use metadata::{Image, PartitionChange};
use partition_log::LogError;
use replica_core::ReplicaEffects;
use types::{LeaderEpoch, Now, Offset};

use super::{HostedPartition, PartitionState};
use crate::Replicas;
use crate::runtime::context::Context;

/// The bytes that are appended while the partition is locked once.
const STEP_BYTES: u64 = 64 << 20;

impl Replicas {
    /// Performs the next step of completing a copy from its old segments. Returns false unless the
    /// replica was elected with an unfinished copy.
    pub(crate) fn advance_abandoned_copy(
        &self,
        cx: &mut Context<'_>,
        hosted: &Arc<HostedPartition>,
        image: &Image,
    ) -> bool {
        let (topic_id, index) = (hosted.topic_id, hosted.name.partition);
        let topic = image.topics().by_id(topic_id);
        let Some(partition) = topic.and_then(|it| it.partitions.get(&index)) else {
            return false;
        };
        if hosted.lock().copy.elected_in != Some(partition.leader_epoch) {
            return false;
        }
        let appended = hosted.change(cx.now, &mut cx.effects, |state| {
            let appended = state.append_old_segments(cx.now);
            let (start, end) = (state.log.log_start_offset(), state.log.log_end_offset());
            state.replica.on_truncated(start, end);
            (appended, ReplicaEffects::default())
        });
        match appended {
            Ok(true) => {
                let (before, after) = (Some(Arc::clone(partition)), Arc::clone(partition));
                let change = PartitionChange { before, after };
                self.apply_partition(cx, image, topic_id, index, &change);
            }
            Ok(false) => {}
            Err(error) if cx.effects.note_disk_failure(hosted, &error) => {}
            Err(error) => tracing::warn!(partition = %hosted.name, %error,
                "cannot append the old segments of an unfinished copy: trying again"),
        }
        true
    }
}

impl PartitionState {
    /// Returns the epoch of the last record and the end offset that an unfinished copy gets from
    /// its old segments, or `None` if they add nothing.
    pub(crate) fn end_of_old_segments(
        &mut self,
    ) -> Result<Option<(LeaderEpoch, Offset)>, LogError> {
        if !self.log.is_incomplete() || !self.can_use_old_segments() {
            return Ok(None);
        }
        let end = self.log.read_previous_end()?;
        Ok(end.filter(|(epoch, _)| *epoch <= self.replica.leader_epoch()))
    }

    /// Returns whether the copy and the old segments are known to belong to the same history.
    fn can_use_old_segments(&self) -> bool {
        !self.copy.must_set_old_segments_aside
            && self.log.log_end_offset() <= self.copy.set_aside_from
    }

    /// Appends a part of the old segments (blocking), and returns whether the copy has ended.
    fn append_old_segments(&mut self, now: Now) -> Result<bool, LogError> {
        let cursor = match self.copy.cursor {
            Some(cursor) => cursor,
            None => {
                self.copy.must_set_old_segments_aside = !self.can_use_old_segments();
                self.set_old_segments_aside(now)?;
                self.log.begin_appending_previous(now)?
            }
        };
        let (cursor, epoch) = (self.copy.cursor.insert(cursor), self.replica.leader_epoch());
        if !self.log.append_previous(cursor, epoch, STEP_BYTES, now)? {
            return Ok(false);
        }
        let end = self.log.log_end_offset();
        if !self.copy.has_seen_leader_start {
            // The first segment may begin with deleted records.
            (self.log).advance_log_start(self.copy.old_start.min(end), now)?;
        }
        if let Some(path) = self.log.abandon_copy(*cursor, now)? {
            tracing::error!(partition = %self.log.partition(),
                "some old records of this replica do not continue its log: read them with \
                 `highwater storage strays read {}`", path.display());
        }
        tracing::warn!(
            name: "a copy is abandoned", partition = %self.log.partition(), %end,
            "this replica was elected while it copied its log again: it leads with the records \
             that it had before, so later ones are lost and deleted keys may be back"
        );
        self.copy.set_elected_in(None);
        Ok(true)
    }
}
