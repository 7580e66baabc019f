//! Expiry of unused offsets and empty groups (KIP-211).
//!
//! | group | an offset expires |
//! |---|---|
//! | classic, never had members | one retention period after the commit |
//! | classic, empty, but had members | one retention period after the group became empty |
//! | classic, stable consumers | one retention period after the commit, if not subscribed to |
//! | consumer or streams group with members | likewise, in every state |
//! | consumer or streams group, empty | one retention period after both the commit and the last leave |
//! | any other | never |
//!
//! If the client chose an expiry time, it replaces the retention period in the first five cases.

use coordinator_core::Step;
use types::Timestamp;

use super::{OffsetEntry, tombstone};
use crate::classic::Group;
use crate::records::append_in_batches;
use crate::{CommittedOffset, GroupId, GroupRecord, GroupState, Groups};

impl Groups {
    pub(crate) fn expire_offsets(&mut self, step: &mut Step<'_, Self>) {
        let now = self.cluster.time(step.now).earliest;
        let mut records = Vec::new();
        let mut expired_classic: Vec<GroupId> = Vec::new();
        for group in self
            .groups
            .values()
            .filter(|group| may_expire_offsets(group))
        {
            let is_empty = group.state == GroupState::Empty;
            let had_members = group.protocol_type.is_some();
            let empty_since = group.state_changed_at.filter(|_| had_members && is_empty);
            let start = |committed_at| empty_since.unwrap_or(committed_at);
            let all_expired = self.collect_expired_offsets(&group.id, start, now, &mut records);
            if all_expired && is_empty && group.is_durable && group.pending_joins.is_empty() {
                expired_classic.push(group.id.clone());
            }
        }
        let mut expired_consumer = Vec::new();
        for (id, group) in self.consumer.iter() {
            // An uncommitted change of subscription may still be lost, so wait for the next check.
            if group.has_uncommitted_records() {
                continue;
            }
            let mut tombstones = Vec::new();
            let empty_since = group.empty_since();
            let start =
                |committed_at: Timestamp| committed_at.max(empty_since.unwrap_or(committed_at));
            let all_expired = self.collect_expired_offsets(id, start, now, &mut tombstones);
            if all_expired && !group.has_members() {
                expired_consumer.push((id.clone(), tombstones));
            } else {
                records.append(&mut tombstones);
            }
        }
        self.expire_streams_offsets(now, step);
        append_in_batches(records, step);
        let group_tombstones = expired_classic
            .iter()
            .flat_map(|id| self.delete_classic_group(id, now));
        append_in_batches(group_tombstones.collect(), step);
        for (id, tombstones) in expired_consumer {
            self.delete_consumer_group(&id, tombstones, step);
        }
    }

    fn expire_streams_offsets(&self, now: Timestamp, step: &mut Step<'_, Self>) {
        for (id, group) in self.streams.iter().filter(|(_, it)| it.is_committed()) {
            let is_empty = group.state.members.is_empty();
            let emptied = group.state.target_epoch.filter(|_| is_empty);
            let start = |committed_at: Timestamp| {
                emptied.map_or(committed_at, |it| it.timestamp.max(committed_at))
            };
            let mut tombstones = Vec::new();
            if self.collect_expired_offsets(id, start, now, &mut tombstones) && is_empty {
                self.delete_streams_group(id, tombstones, step);
            } else {
                append_in_batches(tombstones, step);
            }
        }
    }

    /// Adds tombstones for a group's expired offsets to `records`. `retention_start` maps the time
    /// of a commit to the start of its retention period. Returns `true` if no offsets remain.
    fn collect_expired_offsets(
        &self,
        id: &GroupId,
        retention_start: impl Fn(Timestamp) -> Timestamp,
        now: Timestamp,
        records: &mut Vec<GroupRecord>,
    ) -> bool {
        let retention = self.cluster.offsets_retention();
        let retention_ms = i64::try_from(retention.as_millis()).unwrap_or(i64::MAX);
        let start_min = self.cluster.retention_start_min();
        let has_expired = |offset: &CommittedOffset| {
            let since = retention_start(offset.commit_timestamp).max(start_min);
            let retained = now.0.saturating_sub(since.0) < retention_ms;
            offset
                .expire_timestamp
                .map_or(!retained, |expiry| now >= expiry.max(start_min))
        };
        let mut all_expired = true;
        for (topic, slots) in self.offsets.group_offsets(id).into_iter().flatten() {
            let subscribed = self.is_subscribed(id, topic);
            for (partition, slot) in slots {
                let OffsetEntry {
                    committed: Some(offset),
                    writes_pending: 0,
                    open_transactions: 0,
                    ..
                } = slot
                else {
                    all_expired = false;
                    continue;
                };
                if !subscribed && has_expired(offset) {
                    records.push(tombstone(id, topic, *partition));
                } else {
                    all_expired = false;
                }
            }
        }
        all_expired
    }
}

fn may_expire_offsets(group: &Group) -> bool {
    match group.state {
        GroupState::Empty => true,
        GroupState::Stable => group.subscribed_topics.is_some(),
        GroupState::PreparingRebalance | GroupState::CompletingRebalance | GroupState::Dead => {
            false
        }
    }
}
