//! The records of a share group or streams group, and the state that they describe.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::sync::Arc;

use crate::{GroupEpoch, GroupId, GroupRecord, MemberId, TargetMetadata};

/// The record values of one group protocol.
pub trait GroupProtocol: Clone + Eq + Debug + Default {
    /// The group epoch, and what it was computed from.
    type Epoch: Clone + Eq + Debug;
    /// What a member has reported about itself.
    type Member: Clone + Eq + Debug + Default;
    /// A member's part of the target assignment.
    type Target: Clone + Eq + Debug + Default;
    /// A member's epoch, and the assignment that it was told.
    type Current: Clone + Eq + Debug + Default;
    /// What the group works on.
    type Inputs: Clone + Eq + Debug + Default;

    fn epoch(value: &Self::Epoch) -> GroupEpoch;

    fn wrap(group: GroupId, record: ManagedRecord<Self>) -> GroupRecord;

    /// Returns the approximate encoded size of a record in bytes.
    fn size_estimate(record: &ManagedRecord<Self>) -> usize;
}

/// One part of a group's state. A value of `None` is a tombstone.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ManagedRecord<P: GroupProtocol> {
    Epoch(Option<P::Epoch>),
    Member(MemberId, Option<Arc<P::Member>>),
    TargetEpoch(Option<TargetMetadata>),
    Target(MemberId, Option<Arc<P::Target>>),
    Current(MemberId, Option<Arc<P::Current>>),
    Inputs(Option<Arc<P::Inputs>>),
}

impl<P: GroupProtocol> ManagedRecord<P> {
    pub(crate) fn is_tombstone(&self) -> bool {
        matches!(
            self,
            Self::Epoch(None)
                | Self::Member(_, None)
                | Self::TargetEpoch(None)
                | Self::Target(_, None)
                | Self::Current(_, None)
                | Self::Inputs(None)
        )
    }
}

/// The latest value of each record of a group.
#[derive(Clone, Debug)]
pub struct StoredState<P: GroupProtocol> {
    pub epoch: Option<P::Epoch>,
    pub members: BTreeMap<MemberId, Arc<P::Member>>,
    pub target_epoch: Option<TargetMetadata>,
    pub targets: BTreeMap<MemberId, Arc<P::Target>>,
    pub current: BTreeMap<MemberId, Arc<P::Current>>,
    pub inputs: Option<Arc<P::Inputs>>,
}

impl<P: GroupProtocol> Default for StoredState<P> {
    fn default() -> Self {
        Self {
            epoch: None,
            members: BTreeMap::new(),
            target_epoch: None,
            targets: BTreeMap::new(),
            current: BTreeMap::new(),
            inputs: None,
        }
    }
}

impl<P: GroupProtocol> StoredState<P> {
    pub(super) fn exists(&self) -> bool {
        self.epoch.is_some()
            || self.inputs.is_some()
            || self.target_epoch.is_some()
            || !(self.members.is_empty() && self.targets.is_empty() && self.current.is_empty())
    }

    #[must_use]
    pub fn group_epoch(&self) -> GroupEpoch {
        self.epoch.as_ref().map_or(GroupEpoch::INITIAL, P::epoch)
    }

    #[must_use]
    pub fn assignment_epoch(&self) -> GroupEpoch {
        self.target_epoch.map_or(GroupEpoch::INITIAL, |it| it.epoch)
    }

    #[must_use]
    pub fn target_of(&self, member: &MemberId) -> Arc<P::Target> {
        self.targets.get(member).cloned().unwrap_or_default()
    }

    #[must_use]
    pub fn current_of(&self, member: &MemberId) -> Arc<P::Current> {
        self.current.get(member).cloned().unwrap_or_default()
    }

    pub(super) fn apply(&mut self, record: ManagedRecord<P>) {
        fn set<T>(map: &mut BTreeMap<MemberId, T>, member: MemberId, value: Option<T>) {
            match value {
                Some(value) => map.insert(member, value),
                None => map.remove(&member),
            };
        }
        match record {
            // This tombstone ends a deletion. Compaction may have removed the others after their
            // values were loaded.
            ManagedRecord::Epoch(None) => *self = Self::default(),
            ManagedRecord::Epoch(value) => self.epoch = value,
            ManagedRecord::Member(member, value) => set(&mut self.members, member, value),
            ManagedRecord::TargetEpoch(value) => self.target_epoch = value,
            ManagedRecord::Target(member, value) => set(&mut self.targets, member, value),
            ManagedRecord::Current(member, value) => set(&mut self.current, member, value),
            ManagedRecord::Inputs(value) => self.inputs = value,
        }
    }

    /// Makes a member of each ID that has only an assignment, so that its session expires and its
    /// records are deleted.
    pub(super) fn finish_loading(&mut self) {
        for member in self.current.keys().chain(self.targets.keys()) {
            self.members.entry(member.clone()).or_default();
        }
    }
}
