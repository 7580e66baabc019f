//! The groups of one coordinator partition: request entry points and commit callbacks.

use std::collections::BTreeMap;

use coordinator_core::{Shard, Step, Ticket, WriteFailure};
use types::{Instant, ProducerId, Timestamp};

use crate::classic::{Group, GroupStep, Timer, Timers, reject_join, unknown_group_outcomes};
use crate::offsets::{Offsets, RecordOrigin, tombstones};
use crate::records::append_in_batches;
use crate::settings::milliseconds;
use crate::{
    DescribedGroup, DescribedMember, Generation, GroupError, GroupId, GroupRecord, GroupResponse,
    GroupSettings, GroupState, Heartbeat, Join, Leave, ListedGroup, Sync,
};

/// The groups of one coordinator partition that this broker leads.
#[derive(Debug)]
pub struct Groups {
    pub(crate) settings: GroupSettings,
    pub(crate) groups: BTreeMap<GroupId, Group>,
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
            groups: BTreeMap::new(),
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
            step.append(vec![record]);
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
        if !request.member.is_empty() && !self.groups.contains_key(&request.group) {
            return Err(GroupError::UnknownMember);
        }
        Ok(())
    }

    pub fn sync(&mut self, ticket: Ticket, request: Sync, step: &mut Step<'_, Self>) {
        if request.group.is_empty() {
            return step.respond_now(ticket, GroupResponse::Sync(Err(GroupError::InvalidGroupId)));
        }
        match self.group_step(&request.group, step) {
            Some(mut group) => group.sync(ticket, request),
            None => step.respond_now(ticket, GroupResponse::Sync(Err(GroupError::UnknownMember))),
        }
    }

    pub fn heartbeat(&mut self, ticket: Ticket, request: &Heartbeat, step: &mut Step<'_, Self>) {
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
        let outcomes = match self.group_step(&request.group, step) {
            Some(mut group) => group.leave(request),
            None => unknown_group_outcomes(request),
        };
        respond_after_own_writes(ticket, GroupResponse::Leave(Ok(outcomes)), step);
    }

    /// Deletes an empty group and its offsets.
    pub fn delete_group(&mut self, ticket: Ticket, group: &GroupId, step: &mut Step<'_, Self>) {
        let existing = self
            .groups
            .get_mut(group)
            .filter(|existing| existing.state != GroupState::Dead);
        let Some(existing) = existing else {
            return step.respond_now(
                ticket,
                GroupResponse::DeleteGroup(Err(GroupError::GroupNotFound)),
            );
        };
        if existing.state != GroupState::Empty {
            return step.respond_now(
                ticket,
                GroupResponse::DeleteGroup(Err(GroupError::NonEmptyGroup)),
            );
        }
        existing.transition_to(GroupState::Dead, step.now.wall);
        let mut records = tombstones(group, self.offsets.group_offsets(group));
        records.push(GroupRecord::Group {
            group: group.clone(),
            value: None,
        });
        append_in_batches(records, step);
        step.respond(ticket, GroupResponse::DeleteGroup(Ok(())));
    }

    /// Lists all groups, sorted by ID.
    pub fn list(&self) -> impl Iterator<Item = ListedGroup> {
        self.groups
            .values()
            .filter(|group| group.is_durable)
            .map(|group| ListedGroup {
                group: group.id.clone(),
                protocol_type: group.protocol_type.clone().unwrap_or_default(),
                state: visible_state(group.state),
            })
    }

    /// Describes a group and its members, or returns `None` if it does not exist.
    #[must_use]
    pub fn describe(&self, group: &GroupId) -> Option<DescribedGroup> {
        let group = self.groups.get(group).filter(|group| group.is_durable)?;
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
        {
            let entry = self.groups.entry(group.clone());
            entry
                .or_insert_with(|| Group::new(group.clone(), now))
                .is_durable = true;
        }
    }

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
            }
            GroupRecord::Group { group, value: None } => {
                self.groups.remove(group);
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

    /// Restarts all sessions and rebalances groups that exceed `group.max.size`.
    fn on_loaded(&mut self, step: &mut Step<'_, Self>) {
        self.next_expiry_check = step.now.instant + self.settings.offsets_retention_check_interval;
        let ids: Vec<GroupId> = self.groups.keys().cloned().collect();
        for id in ids {
            let Some(mut group) = self.group_step(&id, step) else {
                continue;
            };
            let members: Vec<_> = group.group.members.keys().cloned().collect();
            for member in &members {
                group.restart_session(member);
            }
            if members.len() > group.settings.members_max {
                group.prepare_rebalance();
            }
        }
    }

    fn next_deadline(&self) -> Instant {
        self.timers.next_deadline().min(self.next_expiry_check)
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
        if self.next_expiry_check <= now {
            self.next_expiry_check = now + self.settings.offsets_retention_check_interval;
            self.expire_offsets(step);
        }
    }

    /// Marks the offsets as pending without applying them, because readers must see only committed
    /// state.
    fn on_written(&mut self, records: &[GroupRecord]) {
        self.offsets.mark_pending(records);
    }

    fn on_committed(&mut self, records: &[GroupRecord], step: &mut Step<'_, Self>) {
        for record in records {
            match record {
                GroupRecord::Offset { .. } => self.ensure_group_exists(record, Some(step.now.wall)),
                GroupRecord::Group {
                    group,
                    value: Some(value),
                } => {
                    if let Some(mut group) = self.group_step(group, step) {
                        group.group.is_durable = true;
                        group.on_committed(value);
                    }
                }
                GroupRecord::Group { group, value: None } => {
                    if self.dead_group(group).is_some() {
                        self.groups.remove(group);
                    }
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
                // The deletion failed, so the group still exists.
                None if is_rejected => {
                    if let Some(group) = self.dead_group(id) {
                        group.state = GroupState::Empty;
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
