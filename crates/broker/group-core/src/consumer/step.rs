//! Runs one operation on a consumer group and collects its records.

use std::sync::Arc;
use std::time::Duration;

use assignor_core::Assignor;
use coordinator_core::{Step, Ticket};
use lag_core::{RebalanceCause, RebalanceMember};
use types::{Now, Timestamp};

use super::ConsumerGroup;
use super::jobs::JobQueue;
use super::migration::DowngradedGroup;
use super::stored::elect_assignor;
use super::timers::TimerQueue;
use crate::records::BATCH_BYTES_MAX;
use crate::{
    ClusterView, ConsumerRecord, EpochMetadata, GroupEpoch, GroupId, GroupRecord, GroupResponse,
    GroupSettings, Groups, MemberId,
};

/// Mutable access to one consumer group and the shared state that an operation on it needs.
pub(super) struct ConsumerStep<'a> {
    pub(super) id: &'a GroupId,
    pub(super) group: &'a mut ConsumerGroup,
    pub(super) settings: &'a GroupSettings,
    pub(super) cluster: &'a Arc<dyn ClusterView>,
    pub(super) regex_version_min: i64,
    pub(super) timers: &'a mut TimerQueue,
    pub(super) jobs: &'a mut JobQueue,
    pub(super) now: Now,
    /// The classic group that replaces this group if the operation succeeds.
    pub(super) downgraded: Option<DowngradedGroup>,
    full_batches: Vec<Vec<GroupRecord>>,
    batch: Vec<GroupRecord>,
    batch_bytes: usize,
}

impl Groups {
    /// Runs an operation on a consumer group, which need not exist yet. Appends the operation's
    /// records if it succeeds, and undoes them otherwise.
    pub(super) fn try_update_consumer_group<T, E>(
        &mut self,
        id: &GroupId,
        step: &mut Step<'_, Self>,
        operation: impl FnOnce(&mut ConsumerStep<'_>) -> Result<T, E>,
    ) -> Result<T, E> {
        let consumer = &mut self.consumer;
        let group = consumer.groups.entry(id.clone()).or_default();
        let unwritten_before = group.unwritten_count();
        let mut update = ConsumerStep {
            id,
            group,
            settings: &self.settings,
            cluster: &self.cluster,
            regex_version_min: consumer.regex_version_min,
            timers: &mut consumer.timers,
            jobs: &mut consumer.jobs,
            now: step.now,
            downgraded: None,
            full_batches: Vec::new(),
            batch: Vec::new(),
            batch_bytes: 0,
        };
        let result = operation(&mut update);
        if result.is_ok() {
            step.append_in_order(update.full_batches.into_iter().chain([update.batch]));
            if let Some(downgraded) = update.downgraded {
                self.start_downgraded_group(downgraded, step);
            }
        } else if update.group.unwritten_count() > unwritten_before {
            update.group.undo_unwritten(unwritten_before);
            update.jobs.cancel_queued(id, update.group);
        }
        self.consumer.remove_if_unused(id);
        result
    }

    /// Like [`Groups::try_update_consumer_group`], for an operation that cannot fail.
    pub(super) fn update_consumer_group<T>(
        &mut self,
        id: &GroupId,
        step: &mut Step<'_, Self>,
        operation: impl FnOnce(&mut ConsumerStep<'_>) -> T,
    ) -> T {
        let Ok(result) = self.try_update_consumer_group(id, step, |group| {
            Ok::<T, std::convert::Infallible>(operation(group))
        });
        result
    }

    /// Responds once the state of the consumer group is committed. If it already is, the response
    /// does not wait for offset commits or for other groups.
    pub(super) fn respond_when_committed(
        &self,
        id: &GroupId,
        ticket: Ticket,
        response: GroupResponse,
        step: &mut Step<'_, Self>,
    ) {
        let group = self.consumer.groups.get(id);
        if group.is_some_and(ConsumerGroup::has_uncommitted_records) {
            step.respond(ticket, response);
        } else {
            step.respond_now(ticket, response);
        }
    }
}

impl ConsumerStep<'_> {
    /// Applies a record and adds it to the current batch.
    pub(super) fn write(&mut self, record: ConsumerRecord) {
        self.group.apply_unwritten(&record);
        self.add_to_batch(GroupRecord::Consumer {
            group: self.id.clone(),
            record,
        });
    }

    /// Adds a record to the current batch without applying it.
    pub(super) fn add_to_batch(&mut self, record: GroupRecord) {
        self.batch_bytes += record.size_estimate();
        self.batch.push(record);
    }

    pub(super) fn is_batch_full(&self) -> bool {
        self.batch_bytes >= BATCH_BYTES_MAX
    }

    /// Starts a new batch if the current one is full. The later batches may be lost, so the group
    /// must be able to recover from the state at this point.
    pub(super) fn end_batch_if_full(&mut self) {
        if self.is_batch_full() {
            self.full_batches.push(std::mem::take(&mut self.batch));
            self.batch_bytes = 0;
        }
    }

    /// Starts a rebalance and records its cause.
    pub(super) fn bump_epoch(&mut self, cause: RebalanceCause, member: Option<RebalanceMember>) {
        self.group.rebalances.record(self.now.wall, cause, member);
        self.write_next_epoch();
    }

    /// Increments the group epoch, which makes the target assignment outdated.
    pub(super) fn write_next_epoch(&mut self) {
        let latest = &self.group.latest;
        let previous = latest.group_epoch().max(latest.assignment_epoch());
        self.write_epoch(GroupEpoch(previous.0.saturating_add(1)));
    }

    /// Returns a current member's entry for the rebalance history.
    pub(super) fn identify_member(&self, id: &MemberId) -> Option<RebalanceMember> {
        let member = self.group.latest.members.get(id)?;
        Some(RebalanceMember::new(
            id.as_str(),
            &member.client_id,
            &member.client_host,
        ))
    }

    /// Writes the group epoch together with the hash of the currently subscribed topics.
    pub(super) fn write_epoch(&mut self, epoch: GroupEpoch) {
        let metadata_hash = self.compute_metadata_hash();
        self.write(ConsumerRecord::Epoch(Some(EpochMetadata {
            epoch,
            metadata_hash,
        })));
        self.group.is_metadata_current = true;
        if self.group.latest.partition_metadata.is_some() {
            self.write(ConsumerRecord::PartitionMetadata(None));
        }
    }

    /// Starts a rebalance if the subscribed topics have changed since the last epoch.
    pub(super) fn refresh_metadata(&mut self) {
        if self.group.is_metadata_current {
            return;
        }
        self.group.is_metadata_current = true;
        if self.compute_metadata_hash() != self.group.latest.metadata_hash() {
            self.bump_epoch(RebalanceCause::MetadataChanged, None);
        }
    }

    fn compute_metadata_hash(&self) -> i64 {
        self.cluster
            .metadata_hash(&mut self.group.index.topics.keys())
    }

    pub(super) fn preferred_assignor(&self) -> Assignor {
        let votes = &self.group.index.assignors;
        elect_assignor(&self.settings.assignors, |name| votes.count(name))
    }

    /// Returns whether `interval` has passed since a stored timestamp. A timestamp that is missing
    /// or lies in the future never causes a wait, because it may come from another broker's clock.
    pub(super) fn has_elapsed(&self, interval: Duration, since: Timestamp) -> bool {
        let elapsed_ms = u128::try_from(self.now.wall.0.saturating_sub(since.0));
        since.0 <= 0 || elapsed_ms.ok().is_none_or(|ms| ms >= interval.as_millis())
    }

    /// Writes the tombstones of the whole group.
    pub(super) fn delete_group(&mut self) {
        for tombstone in self.group.latest.tombstones() {
            self.write(tombstone);
        }
        self.group.assignment_job = None;
        self.group.regex_job = None;
    }
}
