//! The groups of one coordinator partition: request entry points and commit callbacks.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use coordinator_core::{Shard, Step, Ticket, WriteFailure};
use types::{Instant, ProducerId, Timestamp};

use crate::classic::{Group, GroupStep, Timer, Timers, reject_join, unknown_group_outcomes};
use crate::cluster::EmptyCluster;
use crate::consumer::ConsumerGroups;
use crate::offsets::{Offsets, RecordOrigin, tombstones};
use crate::records::append_in_batches;
use crate::settings::milliseconds;
use crate::{
    ClusterView, DescribedGroup, DescribedMember, Generation, GroupError, GroupId, GroupRecord,
    GroupResponse, GroupSettings, GroupState, Heartbeat, Join, Leave, ListedGroup, ListedState,
    Sync,
};

/// The groups of one coordinator partition that this broker leads.
#[derive(Debug)]
pub struct Groups {
    pub(crate) settings: GroupSettings,
    pub(crate) cluster: Arc<dyn ClusterView>,
    /// The classic groups. None of them has the ID of an existing consumer group.
    pub(crate) groups: BTreeMap<GroupId, Group>,
    /// Classic groups that a consumer group has replaced, oldest first. Each is kept until its
    /// tombstone is committed, and is restored if the tombstone cannot be appended.
    pub(crate) replaced_groups: BTreeMap<GroupId, VecDeque<Group>>,
    pub(crate) consumer: ConsumerGroups,
    pub(crate) offsets: Offsets,
    timers: Timers,
    next_expiry_check: Instant,
}

impl Groups {
    /// Creates an empty shard, ready to replay the log.
    #[must_use]
    pub fn new(settings: GroupSettings) -> Self {
        Self {
            settings,
            cluster: Arc::new(EmptyCluster),
            groups: BTreeMap::new(),
            replaced_groups: BTreeMap::new(),
            consumer: ConsumerGroups::default(),
            offsets: Offsets::default(),
            timers: Timers::default(),
            next_expiry_check: Instant::NEVER,
        }
    }

    pub(crate) fn group_step<'a, 'b>(
        &'a mut self,
        id: &GroupId,
        step: &'a mut Step<'b, Self>,
    ) -> Option<GroupStep<'a, 'b>> {
        Some(GroupStep {
            settings: &self.settings,
            group: self.groups.get_mut(id)?,
            timers: &mut self.timers,
            step,
        })
    }

    /// Handles a JoinGroup request, creating the group if necessary.
    pub fn join(&mut self, ticket: Ticket, request: Join, step: &mut Step<'_, Self>) {
        if let Err(error) = self.validate_join(&request) {
            return reject_join(step, ticket, request.member, error);
        }
        if self.consumer.has_members(&request.group) {
            return self.join_consumer_group(ticket, request, step);
        }
        let id = request.group.clone();
        let is_new = !self.groups.contains_key(&id);
        if is_new {
            self.groups
                .insert(id.clone(), Group::new(id.clone(), Some(step.now.wall)));
        }
        let Some(mut group) = self.group_step(&id, step) else {
            return;
        };
        group.join(ticket, request);
        if !is_new {
            return;
        }
        if group.group.members.is_empty() && group.group.pending_joins.is_empty() {
            self.groups.remove(&id);
        } else if !group.step.has_appended() {
            let record = group.group.empty_record();
            self.append_new_classic_group(&id, record, step);
        }
    }

    fn validate_join(&self, request: &Join) -> Result<(), GroupError> {
        let limits = &self.settings;
        if request.group.is_empty() {
            return Err(GroupError::InvalidGroupId);
        }
        let session = milliseconds(request.session_timeout_ms);
        if session < limits.session_timeout_min || session > limits.session_timeout_max {
            return Err(GroupError::InvalidSessionTimeout {
                requested_ms: request.session_timeout_ms,
                min_ms: limits.session_timeout_min.as_millis(),
                max_ms: limits.session_timeout_max.as_millis(),
            });
        }
        let id = &request.group;
        let may_have_members = self.groups.contains_key(id) || self.consumer.has_members(id);
        if !request.member.is_empty() && !may_have_members {
            return Err(GroupError::UnknownMember);
        }
        Ok(())
    }

    pub fn sync(&mut self, ticket: Ticket, request: Sync, step: &mut Step<'_, Self>) {
        if request.group.is_empty() {
            return step.respond_now(ticket, GroupResponse::Sync(Err(GroupError::InvalidGroupId)));
        }
        if self.consumer.has_members(&request.group) {
            return self.sync_consumer_group(ticket, &request, step);
        }
        match self.group_step(&request.group, step) {
            Some(mut group) => group.sync(ticket, request),
            None => step.respond_now(ticket, GroupResponse::Sync(Err(GroupError::UnknownMember))),
        }
    }

    pub fn heartbeat(&mut self, ticket: Ticket, request: &Heartbeat, step: &mut Step<'_, Self>) {
        if self.consumer.has_members(&request.group) {
            return self.classic_heartbeat_to_consumer_group(ticket, request, step);
        }
        let outcome = if request.group.is_empty() {
            Err(GroupError::InvalidGroupId)
        } else {
            let group = self.group_step(&request.group, step);
            group.map_or(Err(GroupError::UnknownMember), |mut group| {
                group.heartbeat(request)
            })
        };
        step.respond_now(ticket, GroupResponse::Heartbeat(outcome));
    }

    pub fn leave(&mut self, ticket: Ticket, request: &Leave, step: &mut Step<'_, Self>) {
        if request.group.is_empty() {
            return step.respond_now(
                ticket,
                GroupResponse::Leave(Err(GroupError::InvalidGroupId)),
            );
        }
        if self.consumer.has_members(&request.group) {
            return self.leave_consumer_group(ticket, request, step);
        }
        let outcomes = match self.group_step(&request.group, step) {
            Some(mut group) => group.leave(request),
            None => unknown_group_outcomes(request),
        };
        respond_after_own_writes(ticket, GroupResponse::Leave(Ok(outcomes)), step);
    }

    /// Deletes an empty group and its offsets.
    pub fn delete_group(&mut self, ticket: Ticket, group: &GroupId, step: &mut Step<'_, Self>) {
        if let Err(error) = self.check_delete_group(group) {
            return step.respond_now(ticket, GroupResponse::DeleteGroup(Err(error)));
        }
        let mut records = tombstones(group, self.offsets.group_offsets(group));
        if self.consumer.get(group).is_some() {
            self.delete_consumer_group(group, records, step);
        } else {
            records.extend(self.delete_classic_group(group, step.now.wall));
            append_in_batches(records, step);
        }
        step.respond(ticket, GroupResponse::DeleteGroup(Ok(())));
    }

    fn check_delete_group(&self, id: &GroupId) -> Result<(), GroupError> {
        let classic_state = self.groups.get(id).map(|group| group.state);
        let is_empty = match (self.consumer.get(id), classic_state) {
            (Some(group), _) => !group.has_members(),
            (None, None | Some(GroupState::Dead)) => return Err(GroupError::GroupNotFound),
            (None, Some(state)) => state == GroupState::Empty,
        };
        if is_empty {
            Ok(())
        } else {
            Err(GroupError::NonEmptyGroup)
        }
    }

    /// Marks an empty classic group as dead and returns the tombstones to append.
    pub(crate) fn delete_classic_group(
        &mut self,
        id: &GroupId,
        now: Timestamp,
    ) -> Vec<GroupRecord> {
        if let Some(group) = self.groups.get_mut(id) {
            group.transition_to(GroupState::Dead, now);
        }
        let mut records = vec![GroupRecord::Group {
            group: id.clone(),
            value: None,
        }];
        records.extend(self.consumer.missing_tombstones(id));
        records
    }

    /// Lists the classic groups and then the consumer groups, each sorted by ID.
    pub fn list(&self) -> impl Iterator<Item = ListedGroup> {
        let ids: BTreeSet<&GroupId> = self
            .groups
            .keys()
            .chain(self.replaced_groups.keys())
            .collect();
        let classic = ids
            .into_iter()
            .filter_map(|id| self.visible_classic_group(id));
        let classic = classic.map(|group| ListedGroup {
            group: group.id.clone(),
            protocol_type: group.protocol_type.clone().unwrap_or_default(),
            state: ListedState::Classic(visible_state(group.state)),
        });
        classic.chain(self.consumer.list())
    }

    /// Returns the classic group that read-only requests see. A group changes its type for them
    /// when the conversion is committed.
    pub(crate) fn visible_classic_group(&self, id: &GroupId) -> Option<&Group> {
        let replaced = self.replaced_groups.get(id).and_then(VecDeque::front);
        let group = replaced.or_else(|| self.groups.get(id))?;
        (group.is_durable && !self.consumer.is_committed(id)).then_some(group)
    }

    /// Describes a classic group and its members, or returns `None` if there is no such group.
    #[must_use]
    pub fn describe(&self, group: &GroupId) -> Option<DescribedGroup> {
        let group = self.visible_classic_group(group)?;
        let protocol = group
            .protocol
            .clone()
            .filter(|_| group.state == GroupState::Stable);
        let members = group.members.values().map(|member| DescribedMember {
            member: member.id.clone(),
            instance_id: member.instance.clone(),
            client_id: member.client_id.clone(),
            client_host: member.client_host.clone(),
            metadata: protocol
                .as_deref()
                .map(|protocol| member.metadata(protocol))
                .unwrap_or_default(),
            assignment: member.assignment.clone(),
        });
        let members = members.collect();
        Some(DescribedGroup {
            state: visible_state(group.state),
            protocol_type: group.protocol_type.clone().unwrap_or_default(),
            protocol: protocol.unwrap_or_default(),
            members,
        })
    }

    /// Returns the group if it is being deleted.
    fn dead_group(&mut self, group: &GroupId) -> Option<&mut Group> {
        let group = self.groups.get_mut(group);
        group.filter(|group| group.state == GroupState::Dead)
    }

    /// Creates the group of an offset commit record if it does not exist yet.
    fn ensure_group_exists(&mut self, record: &GroupRecord, now: Option<Timestamp>) {
        if let GroupRecord::Offset {
            group,
            value: Some(_),
            ..
        } = record
            && !self.consumer.contains(group)
        {
            let entry = self.groups.entry(group.clone());
            entry
                .or_insert_with(|| Group::new(group.clone(), now))
                .is_durable = true;
        }
    }

    /// Removes the oldest or newest replaced group with this ID, as chosen by `take`.
    fn take_replaced_group(
        &mut self,
        id: &GroupId,
        take: fn(&mut VecDeque<Group>) -> Option<Group>,
    ) -> Option<Group> {
        let replaced = self.replaced_groups.get_mut(id)?;
        let group = take(replaced);
        if replaced.is_empty() {
            self.replaced_groups.remove(id);
        }
        group
    }

    /// Applies a record during loading. If a group ID has records of both types, the last value
    /// decides, because the tombstones between them may be missing.
    fn replay_committed(&mut self, record: &GroupRecord) {
        match record {
            GroupRecord::Offset { .. } => {
                self.ensure_group_exists(record, None);
                self.offsets.replay(record, RecordOrigin::Log);
            }
            GroupRecord::Group {
                group,
                value: Some(value),
            } => {
                let loaded = Group::from_record(group.clone(), value.clone());
                self.groups.insert(group.clone(), loaded);
                self.consumer.discard_superseded(group);
            }
            GroupRecord::Group { group, value: None } => {
                self.groups.remove(group);
            }
            GroupRecord::Consumer { group, record } => {
                if !record.is_tombstone() {
                    self.groups.remove(group);
                }
                self.consumer.replay(group, record);
            }
        }
    }
}

impl Shard for Groups {
    type Record = GroupRecord;
    type Response = GroupResponse;

    fn replay(&mut self, record: &GroupRecord, transaction: Option<ProducerId>) {
        match transaction {
            Some(producer) => {
                self.ensure_group_exists(record, None);
                self.offsets
                    .add_transactional(producer, record, RecordOrigin::Log);
            }
            None => self.replay_committed(record),
        }
    }

    fn on_transaction_end(&mut self, producer: ProducerId, is_committed: bool) {
        self.offsets.complete_transaction(producer, is_committed);
    }

    fn on_written_in_transaction(&mut self, records: &[GroupRecord]) {
        self.offsets.mark_pending(records);
    }

    fn on_committed_in_transaction(
        &mut self,
        producer: ProducerId,
        records: &[GroupRecord],
        step: &mut Step<'_, Self>,
    ) {
        for record in records {
            self.ensure_group_exists(record, Some(step.now.wall));
            self.offsets
                .add_transactional(producer, record, RecordOrigin::PendingWrite);
        }
    }

    /// Restarts all sessions and rebalances classic groups that exceed `group.max.size` or were
    /// downgraded without a complete assignment.
    fn on_loaded(&mut self, step: &mut Step<'_, Self>) {
        self.next_expiry_check = step.now.instant + self.settings.offsets_retention_check_interval;
        let ids: Vec<GroupId> = self.groups.keys().cloned().collect();
        for id in ids {
            let Some(mut group) = self.group_step(&id, step) else {
                continue;
            };
            group.restart_all_sessions();
            let is_too_large = group.group.members.len() > group.settings.members_max;
            if is_too_large || group.group.was_loaded_without_leader {
                group.force_rebalance();
            }
        }
        self.resume_consumer_groups(step);
    }

    fn next_deadline(&self) -> Instant {
        let timers = self
            .timers
            .next_deadline()
            .min(self.consumer.next_deadline());
        timers.min(self.next_expiry_check)
    }

    /// Runs expired session and rebalance timers, and expires offsets.
    fn tick(&mut self, step: &mut Step<'_, Self>) {
        let now = step.now.instant;
        while let Some((at, timer)) = self.timers.pop_expired(now) {
            let (Timer::Session(id, _) | Timer::Join(id) | Timer::Sync(id)) = &timer;
            let id = id.clone();
            if let Some(mut group) = self.group_step(&id, step) {
                group.on_timer(at, timer);
            }
        }
        self.expire_consumers(step);
        if self.next_expiry_check <= now {
            self.next_expiry_check = now + self.settings.offsets_retention_check_interval;
            self.expire_offsets(step);
        }
    }

    /// Marks the offsets as pending without applying them, because readers must see only committed
    /// state.
    fn on_written(&mut self, records: &[GroupRecord]) {
        self.offsets.mark_pending(records);
        for record in records {
            if let GroupRecord::Consumer { group, record } = record {
                self.consumer.on_written(group, record);
            }
        }
    }

    fn on_committed(&mut self, records: &[GroupRecord], step: &mut Step<'_, Self>) {
        for record in records {
            match record {
                GroupRecord::Offset { .. } => self.ensure_group_exists(record, Some(step.now.wall)),
                GroupRecord::Group {
                    group,
                    value: Some(value),
                } => {
                    // A record that precedes a pending tombstone belongs to the replaced group.
                    let replaced = self.replaced_groups.get_mut(group);
                    if let Some(replaced) = replaced.and_then(VecDeque::front_mut) {
                        replaced.is_durable = true;
                    } else if let Some(mut group) = self.group_step(group, step) {
                        group.group.is_durable = true;
                        group.on_committed(value);
                    }
                }
                GroupRecord::Group { group, value: None } => {
                    let replaced = self.take_replaced_group(group, VecDeque::pop_front);
                    if replaced.is_none() && self.dead_group(group).is_some() {
                        self.groups.remove(group);
                    }
                }
                GroupRecord::Consumer { group, record } => {
                    self.consumer.on_committed(group, record)
                }
            }
            self.offsets.replay(record, RecordOrigin::PendingWrite);
        }
    }

    fn on_write_failed(
        &mut self,
        records: &[GroupRecord],
        failure: WriteFailure,
        step: &mut Step<'_, Self>,
    ) {
        let is_rejected = failure != WriteFailure::TimedOut;
        for record in records {
            let GroupRecord::Group { group: id, value } = record else {
                continue;
            };
            match value {
                // The deletion or upgrade failed, so the group still exists.
                None if is_rejected => {
                    if let Some(group) = self.dead_group(id) {
                        group.state = GroupState::Empty;
                    } else if let Some(group) = self.take_replaced_group(id, VecDeque::pop_back) {
                        self.groups.insert(id.clone(), group);
                    }
                }
                // The group's first record failed, so undo its creation.
                Some(value) if value.generation == Generation(0) && is_rejected => {
                    if let Some(mut group) = self.group_step(id, step) {
                        group.fail_all_members(failure.into());
                    }
                    self.groups.remove(id);
                }
                Some(value) if value.generation > Generation(0) => {
                    if let Some(mut group) = self.group_step(id, step) {
                        group.on_write_failed(value, failure.into());
                    }
                }
                // A write that timed out may still be committed.
                None | Some(_) => {}
            }
        }
        if is_rejected {
            self.undo_consumer_records(records, failure, step.now.instant);
        }
    }

    fn resign(&mut self, step: &mut Step<'_, Self>) {
        let ids: Vec<GroupId> = self.groups.keys().cloned().collect();
        for id in ids {
            if let Some(mut group) = self.group_step(&id, step) {
                group.fail_all_members(GroupError::NotCoordinator);
            }
        }
    }

    fn error_response(response: &GroupResponse, failure: WriteFailure) -> GroupResponse {
        response.with_error(failure.into())
    }
}

/// Responds once this step's records are committed, or immediately if it has none. The response
/// does not wait for earlier writes, because it depends only on in-memory membership state.
pub(crate) fn respond_after_own_writes(
    ticket: Ticket,
    response: GroupResponse,
    step: &mut Step<'_, Groups>,
) {
    if step.has_appended() {
        step.respond(ticket, response);
    } else {
        step.respond_now(ticket, response);
    }
}

/// Returns the state to report to clients. A group appears empty until its deletion is committed.
fn visible_state(state: GroupState) -> GroupState {
    if state == GroupState::Dead {
        GroupState::Empty
    } else {
        state
    }
}
