//! One consumer group: its latest and committed state, and the records between the two.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use lag_core::RebalanceHistory;
use types::{Instant, Timestamp, TopicName};

use super::index::{Change, GroupIndex};
use super::jobs::PendingJob;
use super::stored::StoredGroup;
use super::timers::MemberTimers;
use crate::{ConsumerMetadata, ConsumerRecord, GroupError, InstanceId, MemberId};

#[derive(Default, Debug)]
pub(crate) struct ConsumerGroup {
    /// The state on which operations decide. It includes uncommitted records.
    pub(super) latest: StoredGroup,
    /// The index of `latest`.
    pub(super) index: GroupIndex,
    /// The state that read-only requests see.
    pub(super) committed: StoredGroup,
    /// The inverse of each record that is applied but not appended yet, oldest first.
    undo_log: VecDeque<ConsumerRecord>,
    /// Number of records that are appended but not committed yet.
    uncommitted_count: usize,
    /// May still have entries of removed members, because a removal can be undone.
    pub(super) timers: BTreeMap<MemberId, MemberTimers>,
    /// Whether the stored metadata hash was checked after the last change of a subscribed topic.
    pub(super) is_metadata_current: bool,
    pub(super) assignment_job: Option<PendingJob>,
    pub(super) regex_job: Option<PendingJob>,
    /// Delays new jobs after the log has rejected the result of one, because it will probably
    /// reject theirs too.
    pub(super) jobs_paused_until: Instant,
    /// Whether the log has rejected a downgrade, usually because the batch was too large.
    pub(super) was_downgrade_rejected: bool,
    pub(crate) rebalances: RebalanceHistory,
}

impl ConsumerGroup {
    pub(super) fn exists(&self) -> bool {
        !self.latest.is_empty()
    }

    pub(crate) fn has_members(&self) -> bool {
        !self.latest.members.is_empty()
    }

    /// Returns the time at which the last member left, or `None` if the group has members. Kafka
    /// stores zero instead of that time.
    pub(crate) fn empty_since(&self) -> Option<Timestamp> {
        let target = self.latest.target_epoch.filter(|_| !self.has_members());
        target.map(|target| target.timestamp)
    }

    pub(crate) fn is_subscribed(&self, topic: &TopicName) -> bool {
        self.index.topics.contains(topic)
    }

    pub(crate) fn has_uncommitted_records(&self) -> bool {
        self.uncommitted_count > 0 || !self.undo_log.is_empty()
    }

    pub(super) fn is_unused(&self) -> bool {
        !self.exists() && self.committed.is_empty() && !self.has_uncommitted_records()
    }

    /// Returns a member's metadata after checking that its instance ID has not been fenced.
    pub(super) fn find_member(
        &self,
        member: &MemberId,
        instance: Option<&InstanceId>,
    ) -> Result<&Arc<ConsumerMetadata>, GroupError> {
        if let Some(instance) = instance {
            match self.index.static_members.get(instance) {
                None => return Err(GroupError::UnknownMember),
                Some(owner) if owner != member => return Err(GroupError::FencedInstance),
                Some(_) => {}
            }
        }
        let metadata = self.latest.members.get(member);
        metadata.ok_or(GroupError::UnknownMember)
    }

    /// Applies a record to the latest state and returns its inverse.
    fn apply(&mut self, record: &ConsumerRecord) -> ConsumerRecord {
        let previous = self.latest.apply(record.clone());
        self.index.update(&previous, Change::Remove);
        self.index.update(record, Change::Add);
        previous
    }

    /// Applies a record that has yet to be appended.
    pub(super) fn apply_unwritten(&mut self, record: &ConsumerRecord) {
        let previous = self.apply(record);
        self.undo_log.push_back(previous);
    }

    pub(super) fn unwritten_count(&self) -> usize {
        self.undo_log.len()
    }

    /// Undoes all unwritten records except the first `kept_count`.
    pub(super) fn undo_unwritten(&mut self, kept_count: usize) {
        for previous in self.undo_log.split_off(kept_count).iter().rev() {
            self.apply(previous);
        }
        self.is_metadata_current = false;
    }

    pub(super) fn on_written(&mut self, record: &ConsumerRecord) {
        self.uncommitted_count += 1;
        // The record was not applied in advance, or was undone together with an unrelated batch.
        if self.undo_log.pop_front().is_none() {
            self.apply(record);
        }
    }

    pub(super) fn on_committed(&mut self, record: &ConsumerRecord) {
        self.uncommitted_count -= 1;
        self.committed.apply(record.clone());
    }

    /// Derives the latest state from the records that were replayed into the committed state.
    pub(super) fn finish_loading(&mut self) {
        // An owner without metadata becomes a member, so that its session expires and releases the
        // partitions.
        for member in self.committed.current.keys() {
            self.committed.members.entry(member.clone()).or_default();
        }
        self.latest = self.committed.clone();
        self.index = GroupIndex::new(&self.latest);
    }
}
