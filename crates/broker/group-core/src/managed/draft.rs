//! Collects the records of one operation on a group.

use std::collections::BTreeMap;
use std::ops::Deref;
use std::sync::Arc;
use std::time::Duration;

use coordinator_core::Step;
use types::Timestamp;

use super::{GroupProtocol, ManagedRecord, StoredState};
use crate::records::BATCH_BYTES_MAX;
use crate::{GroupEpoch, GroupId, GroupRecord, Groups, MemberId, TargetMetadata};

/// A group as it will be once the operation's records are written.
pub(crate) struct Draft<P: GroupProtocol> {
    pub(crate) id: GroupId,
    state: Arc<StoredState<P>>,
    batches: Vec<Vec<GroupRecord>>,
    batch_bytes: usize,
}

impl<P: GroupProtocol> Deref for Draft<P> {
    type Target = StoredState<P>;

    fn deref(&self) -> &StoredState<P> {
        &self.state
    }
}

impl<P: GroupProtocol> Draft<P> {
    pub(super) fn new(id: GroupId, state: Arc<StoredState<P>>) -> Self {
        Self {
            id,
            state,
            batches: Vec::new(),
            batch_bytes: 0,
        }
    }

    pub(crate) fn write(&mut self, record: ManagedRecord<P>) {
        Arc::make_mut(&mut self.state).apply(record.clone());
        self.add(P::wrap(self.id.clone(), record));
    }

    /// Adds a record that is not part of the group's state.
    pub(crate) fn add(&mut self, record: GroupRecord) {
        self.batch_bytes += record.size_estimate();
        match self.batches.last_mut() {
            Some(batch) => batch.push(record),
            None => self.batches.push(vec![record]),
        }
    }

    /// Puts the tombstones of a replaced group before all other records.
    pub(crate) fn prepend(&mut self, tombstones: Vec<GroupRecord>) {
        match self.batches.first_mut() {
            Some(batch) => drop(batch.splice(0..0, tombstones)),
            None => self.batches.push(tombstones),
        }
    }

    /// Lets the following records start a new batch. The log may then end here, so the state must
    /// be valid.
    pub(crate) fn end_batch_if_full(&mut self) {
        if self.batch_bytes >= BATCH_BYTES_MAX {
            self.batches.push(Vec::new());
            self.batch_bytes = 0;
        }
    }

    /// Queues the records. They are applied to the group when they are written.
    pub(crate) fn append(self, step: &mut Step<'_, Groups>) {
        step.append_in_order(self.batches);
    }

    pub(crate) fn next_epoch(&self) -> GroupEpoch {
        GroupEpoch(self.group_epoch().0.saturating_add(1))
    }

    /// Writes a member's tombstones, in the order that Kafka requires.
    pub(crate) fn remove_member(&mut self, member: &MemberId) {
        self.write(ManagedRecord::Current(member.clone(), None));
        self.write(ManagedRecord::Target(member.clone(), None));
        self.write(ManagedRecord::Member(member.clone(), None));
    }

    /// Writes the tombstones of a group without members.
    pub(crate) fn delete_group(&mut self) {
        assert!(self.members.is_empty(), "only empty groups are deleted");
        self.write(ManagedRecord::TargetEpoch(None));
        self.write(ManagedRecord::Inputs(None));
        self.write(ManagedRecord::Epoch(None));
    }

    pub(crate) fn into_records(self) -> impl Iterator<Item = GroupRecord> {
        self.batches.into_iter().flatten()
    }

    /// Returns whether the last target assignment is at least `interval` old. A timestamp that is
    /// missing or lies in the future causes no wait, because it may come from another clock.
    pub(crate) fn may_assign(&self, interval: Duration, now: Timestamp) -> bool {
        let since = self.target_epoch.map_or(0, |it| it.timestamp.0);
        let elapsed_ms = u128::try_from(now.0.saturating_sub(since));
        since <= 0 || elapsed_ms.ok().is_none_or(|ms| ms >= interval.as_millis())
    }

    /// Writes the target assignment for the group epoch.
    pub(crate) fn set_targets(&mut self, targets: BTreeMap<MemberId, P::Target>, now: Timestamp) {
        for (member, target) in targets {
            if self.targets.get(&member).is_none_or(|it| **it != target) {
                self.write(ManagedRecord::Target(member, Some(Arc::new(target))));
                self.end_batch_if_full();
            }
        }
        self.write(ManagedRecord::TargetEpoch(Some(TargetMetadata {
            epoch: self.group_epoch(),
            timestamp: now,
        })));
    }
}
