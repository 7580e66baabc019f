//! Expiry of unused offsets and empty groups (KIP-211).
//!
//! | group | an offset expires |
//! |---|---|
//! | never had members | one retention period after the commit |
//! | empty, but had members | one retention period after the group became empty |
//! | stable consumer group | one retention period after the commit, if the topic is unsubscribed |
//! | any other | never |
//!
//! If the client chose an expiry time, it replaces the retention period in the first three cases.

use coordinator_core::Step;
use types::Timestamp;

use super::{OffsetEntry, Offsets, tombstone};
use crate::classic::Group;
use crate::records::append_in_batches;
use crate::{CommittedOffset, GroupId, GroupRecord, GroupSettings, GroupState, Groups};

impl Groups {
    pub(crate) fn expire_offsets(&mut self, step: &mut Step<'_, Self>) {
        let now = step.now.wall;
        let mut records = Vec::new();
        let mut emptied: Vec<GroupId> = Vec::new();
        for group in self.groups.values() {
            let all_expired =
                collect_expired_offsets(group, &self.offsets, &self.settings, now, &mut records);
            let is_expired = all_expired
                && group.state == GroupState::Empty
                && group.is_durable
                && group.pending_joins.is_empty();
            if is_expired {
                emptied.push(group.id.clone());
            }
        }
        append_in_batches(records, step);
        let mut group_tombstones = Vec::with_capacity(emptied.len());
        for group in emptied {
            if let Some(existing) = self.groups.get_mut(&group) {
                existing.transition_to(GroupState::Dead, now);
            }
            group_tombstones.push(GroupRecord::Group { group, value: None });
        }
        append_in_batches(group_tombstones, step);
    }
}

/// Adds tombstones for a group's expired offsets to `records`. Returns `true` if no offsets remain.
fn collect_expired_offsets(
    group: &Group,
    offsets: &Offsets,
    settings: &GroupSettings,
    now: Timestamp,
    records: &mut Vec<GroupRecord>,
) -> bool {
    let Some(topics) = offsets.group_offsets(&group.id) else {
        return true;
    };
    let had_members = group.protocol_type.is_some();
    let empty_since = group
        .state_changed_at
        .filter(|_| had_members && group.state == GroupState::Empty);
    let may_expire = match group.state {
        GroupState::Empty => true,
        GroupState::Stable => group.subscribed_topics.is_some(),
        GroupState::PreparingRebalance | GroupState::CompletingRebalance | GroupState::Dead => {
            false
        }
    };
    if !may_expire {
        return false;
    }
    let retention_ms = i64::try_from(settings.offsets_retention.as_millis()).unwrap_or(i64::MAX);
    let has_expired = |offset: &CommittedOffset| {
        let since = empty_since.unwrap_or(offset.commit_timestamp);
        let retained = now.0.saturating_sub(since.0) < retention_ms;
        offset
            .expire_timestamp
            .map_or(!retained, |expiry| now >= expiry)
    };
    let mut all_expired = true;
    for (topic, slots) in topics {
        let subscribed = group.is_subscribed(topic);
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
                records.push(tombstone(&group.id, topic, *partition));
            } else {
                all_expired = false;
            }
        }
    }
    all_expired
}
