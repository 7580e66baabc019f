//! StreamsGroupHeartbeat handling.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use coordinator_core::{Step, Ticket};
use lag_core::RebalanceCause;
use types::{Now, TopicName};

use super::assignor::{Lags, assign};
use super::{
    EndpointPartitions, InternalTopic, Layout, Status, StatusCode, StreamsEpoch, StreamsGroup,
    StreamsHeartbeat, StreamsHeartbeatSuccess, StreamsProtocol, StreamsRecord, StreamsSettings,
    TaskId, TaskState,
};
use crate::managed::{Draft, MemberError, Timeout, require};
use crate::{GroupEpoch, GroupError, GroupResponse, GroupState, Groups};

type StreamsDraft = Draft<StreamsProtocol>;

impl Groups {
    /// Handles a valid StreamsGroupHeartbeat request. A joining member creates the group, which
    /// replaces an empty classic group and keeps its offsets.
    ///
    /// Returns the missing internal topics, which the caller should create if the member may.
    pub fn streams_heartbeat(
        &mut self,
        ticket: Ticket,
        request: &StreamsHeartbeat,
        step: &mut Step<'_, Self>,
    ) -> Vec<InternalTopic> {
        let id = &request.group;
        let mut group = self.streams.draft(id);
        let result = self.apply_streams_heartbeat(&mut group, request, step.now);
        let mut missing_topics = Vec::new();
        if result.is_ok() {
            let layout = self.streams.entry(id).local.layout.as_ref();
            if let Some((_, layout)) = layout.filter(|_| request.member_epoch >= GroupEpoch::JOIN) {
                missing_topics.clone_from(&layout.missing_topics);
            }
            let classic = self
                .groups
                .get(id)
                .filter(|it| it.state != GroupState::Dead);
            if classic.is_some() {
                group.prepend(self.delete_classic_group(id, step.now.wall));
            }
            group.append(step);
        } else {
            self.streams.remove_if_unused(id);
        }
        step.respond(
            ticket,
            GroupResponse::StreamsHeartbeat(result.map(Box::new)),
        );
        missing_topics
    }

    fn check_streams_group(&self, request: &StreamsHeartbeat) -> Result<(), GroupError> {
        let is_joining = request.member_epoch == GroupEpoch::JOIN;
        let classic = self.groups.get(&request.group).filter(|_| is_joining);
        match (
            self.streams_group(&request.group),
            classic.map(|it| it.state),
        ) {
            (Ok(_), _) | (Err(GroupError::GroupNotFound), _) if is_joining => Ok(()),
            (Ok(group), _) => group.check_member(request),
            (Err(_), Some(GroupState::Dead)) => Err(GroupError::NotAvailable),
            (Err(_), Some(GroupState::Empty))
                if classic.is_some_and(|it| it.pending_joins.is_empty()) =>
            {
                Ok(())
            }
            (Err(error), _) => Err(error),
        }
    }

    fn apply_streams_heartbeat(
        &mut self,
        group: &mut StreamsDraft,
        request: &StreamsHeartbeat,
        now: Now,
    ) -> Result<StreamsHeartbeatSuccess, MemberError> {
        self.check_streams_group(request)?;
        let (id, member) = (&request.group, &request.member);
        if request.member_epoch < GroupEpoch::JOIN {
            return Ok(self.leave_streams_group(group, request, now));
        }
        let settings = self.cluster.streams_settings(id);
        let was_empty = group.members.is_empty();
        if request.member_epoch == GroupEpoch::JOIN {
            group.admit(request, settings.members_max)?;
        }
        let member_change = group.update_member(request);
        let (metadata_hash, layout) = self.update_topology(group, request)?;
        self.update_local_state(request, &layout, was_empty.then_some(now), &settings);

        let epoch = group.epoch_for(metadata_hash, &layout, &settings);
        let cause =
            member_change.or_else(|| self.find_group_change(group, request, &epoch, &settings));
        if let Some(cause) = cause {
            group.write(StreamsRecord::Epoch(Some(epoch)));
            self.record_streams_rebalance(group, (member, cause), now);
        }
        let delay = self.update_streams_target(group, &layout, &settings, now);
        let before = group.current_of(member);
        let reconciled = group.reconcile(member, request.owned.as_ref());
        if let Some(next) = reconciled.filter(|next| *next != *before) {
            group.write(StreamsRecord::Current(member.clone(), Some(next.into())));
            self.start_streams_revocation(id, group, member, now);
        }
        let key = (id.clone(), member.clone(), Timeout::Session);
        self.streams
            .timeouts
            .set(key, now.instant + settings.timing.session_timeout);

        let after = group.current_of(member);
        // Repeat the tasks to a member that may have missed a response.
        let sends_tasks = request.member_epoch != before.epoch
            || request.member_epoch == GroupEpoch::JOIN
            || before.assigned != after.assigned
            || after.state == TaskState::Unrevoked
            || request
                .owned
                .as_ref()
                .is_some_and(|it| *it != after.assigned);
        let endpoint_epoch = self.streams.entry(id).local.endpoint_epoch;
        Ok(StreamsHeartbeatSuccess {
            member: member.clone(),
            member_epoch: after.epoch,
            heartbeat_interval: settings.timing.heartbeat_interval,
            task_offset_interval: settings.task_offset_interval,
            acceptable_lag: Some(settings.acceptable_lag),
            statuses: self.statuses(
                group,
                request,
                delay.into_iter().chain(layout.obstacle.clone()),
                &settings,
            ),
            tasks: sends_tasks.then(|| after.assigned.clone()),
            endpoint_epoch,
            endpoints: (request.endpoint_epoch != endpoint_epoch).then(|| group.endpoints(&layout)),
        })
    }

    fn leave_streams_group(
        &mut self,
        group: &mut StreamsDraft,
        request: &StreamsHeartbeat,
        now: Now,
    ) -> StreamsHeartbeatSuccess {
        if request.shuts_down_application {
            let local = &mut self.streams.entry(&request.group).local;
            local
                .shutdown_requester
                .get_or_insert_with(|| request.member.clone());
        }
        if request.member_epoch == GroupEpoch::LEAVE_TEMPORARILY {
            group.release_instance(&request.member);
        } else {
            self.remove_streams_members(
                group,
                [(&request.member, RebalanceCause::MemberLeft)],
                now,
            );
        }
        StreamsHeartbeatSuccess {
            member: request.member.clone(),
            member_epoch: request.member_epoch,
            ..StreamsHeartbeatSuccess::default()
        }
    }

    /// Stores the topology of the group's first member. Returns the metadata hash and the layout.
    fn update_topology(
        &mut self,
        group: &mut StreamsDraft,
        request: &StreamsHeartbeat,
    ) -> Result<(i64, Arc<Layout>), MemberError> {
        let is_stored = group.inputs.is_some();
        let topology = match (group.inputs.clone(), &request.topology) {
            (Some(stored), Some(sent)) if sent.epoch >= stored.epoch && *sent != stored => {
                return Err(MemberError::InvalidRequest(
                    "The topology differs from that of the group, and cannot be updated; stop the \
                     application and delete the group, or choose another application.id"
                        .to_owned(),
                ));
            }
            (Some(stored), _) => stored,
            (None, Some(sent)) => {
                group.write(StreamsRecord::Inputs(Some(Arc::clone(sent))));
                Arc::clone(sent)
            }
            // The member sends its topology again when it rejoins.
            (None, None) => return Err(GroupError::UnknownMember.into()),
        };
        let hash = topology.metadata_hash(&*self.cluster);
        let cache = &mut self.streams.entry(&group.id).local.layout;
        let layout = match cache.take().filter(|(it, _)| is_stored && *it == hash) {
            Some((_, layout)) => layout,
            None => Arc::new(topology.layout(&*self.cluster)?),
        };
        *cache = Some((hash, Arc::clone(&layout)));
        let current = group.current_of(&request.member);
        let mut owned = request.owned.iter().flat_map(|it| it.iter());
        // A recreated input topic may have fewer partitions than the member has tasks.
        let is_known = |task| {
            layout.has_task(task)
                || current.assigned.contains(task)
                || current.revoking.contains(task)
        };
        require(
            layout.obstacle.is_some() || owned.all(is_known),
            "The member reports a task that is not part of the topology",
        )?;
        Ok((hash, layout))
    }

    /// `first_join` is set if the group had no members.
    fn update_local_state(
        &mut self,
        request: &StreamsHeartbeat,
        layout: &Layout,
        first_join: Option<Now>,
        settings: &StreamsSettings,
    ) {
        let local = &mut self.streams.entry(&request.group).local;
        if let Some(now) = first_join {
            local.assign_at = now.instant + settings.initial_delay;
            local.shutdown_requester = None;
            local.offsets.clear();
        }
        if request.shuts_down_application {
            local
                .shutdown_requester
                .get_or_insert_with(|| request.member.clone());
        }
        let known = |offsets: &BTreeMap<TaskId, i64>| {
            let known = offsets.iter().filter(|(task, _)| layout.has_task(task));
            known
                .map(|(task, offset)| (task.clone(), *offset))
                .collect()
        };
        if let Some(positions) = &request.task_positions {
            local
                .offsets
                .entry(request.member.clone())
                .or_default()
                .positions = known(positions);
        }
        if let Some(ends) = &request.task_ends {
            local
                .offsets
                .entry(request.member.clone())
                .or_default()
                .ends = known(ends);
        }
    }

    /// Returns why the group needs a new epoch although the member has not changed.
    fn find_group_change(
        &mut self,
        group: &StreamsDraft,
        request: &StreamsHeartbeat,
        next: &StreamsEpoch,
        settings: &StreamsSettings,
    ) -> Option<RebalanceCause> {
        let is_unchanged = |it: &StreamsEpoch| {
            *it == StreamsEpoch {
                epoch: it.epoch,
                ..next.clone()
            }
        };
        match group.epoch.as_ref().is_some_and(is_unchanged) {
            true => self
                .has_warmed_up(group, request, settings)
                .then_some(RebalanceCause::Other),
            false => Some(RebalanceCause::MetadataChanged),
        }
    }

    /// Returns whether one of the member's warm-up tasks is ready to become active.
    fn has_warmed_up(
        &mut self,
        group: &StreamsDraft,
        request: &StreamsHeartbeat,
        settings: &StreamsSettings,
    ) -> bool {
        let lags = Lags {
            group,
            offsets: &self.streams.entry(&group.id).local.offsets,
            acceptable: settings.acceptable_lag,
        };
        let target = group.target_of(&request.member);
        group.assignment_epoch() >= group.group_epoch()
            && target
                .warmup
                .iter()
                .any(|task| !lags.is_behind(&request.member, task))
    }

    /// Computes the target assignment for the group epoch, or returns why that must wait.
    fn update_streams_target(
        &mut self,
        group: &mut StreamsDraft,
        layout: &Layout,
        settings: &StreamsSettings,
        now: Now,
    ) -> Option<Status> {
        let local = &self.streams.entry(&group.id).local;
        let delayed_by = |setting: &str| Status {
            code: StatusCode::AssignmentDelayed,
            detail: format!("The assignment is delayed by {setting}."),
        };
        if now.instant < local.assign_at {
            return Some(delayed_by("streams.initial.rebalance.delay.ms"));
        }
        if group.assignment_epoch() >= group.group_epoch() {
            return None;
        }
        if !group.may_assign(settings.timing.assignment_interval, now.wall) {
            return Some(delayed_by("streams.assignment.interval.ms"));
        }
        let lags = Lags {
            group,
            offsets: &local.offsets,
            acceptable: settings.acceptable_lag,
        };
        let targets = assign(layout, &lags, settings);
        group.set_targets(targets, now.wall);
        None
    }

    fn statuses(
        &mut self,
        group: &StreamsDraft,
        request: &StreamsHeartbeat,
        obstacles: impl Iterator<Item = Status>,
        settings: &StreamsSettings,
    ) -> Vec<Status> {
        let member = group
            .members
            .get(&request.member)
            .cloned()
            .unwrap_or_default();
        let mut statuses = Vec::new();
        let (own, latest) = (
            member.topology_epoch,
            group.inputs.as_ref().map_or(0, |it| it.epoch),
        );
        if own < latest {
            let detail =
                format!("The member's topology epoch is {own}, but the group's is {latest}.");
            statuses.push(Status {
                code: StatusCode::StaleTopology,
                detail,
            });
        }
        statuses.extend(obstacles);
        if let Some(requester) = &self.streams.entry(&group.id).local.shutdown_requester {
            let detail =
                format!("Member {requester} has asked the whole application to shut down.");
            statuses.push(Status {
                code: StatusCode::ShutdownApplication,
                detail,
            });
        }
        if let Some(tag) = settings
            .rack_aware_tags
            .iter()
            .find(|it| !member.tags.contains_key(*it))
        {
            let detail = format!("The group spreads tasks by the tag {tag}; set client.tag.{tag}.");
            statuses.push(Status {
                code: StatusCode::MissingClientTags,
                detail,
            });
        }
        statuses
    }
}

impl StreamsDraft {
    /// Returns the record for the next group epoch.
    fn epoch_for(
        &self,
        metadata_hash: i64,
        layout: &Layout,
        settings: &StreamsSettings,
    ) -> StreamsEpoch {
        let standby_count = settings.standby_count.to_string();
        let mut assignment_settings =
            BTreeMap::from([("num.standby.replicas".to_owned(), standby_count)]);
        if !settings.rack_aware_tags.is_empty() {
            let tags = settings.rack_aware_tags.join(",");
            assignment_settings.insert("rack.aware.assignment.tags".to_owned(), tags);
        }
        let topology = self.inputs.as_ref().filter(|_| layout.obstacle.is_none());
        StreamsEpoch {
            metadata_hash,
            validated_topology_epoch: topology.map_or(-1, |it| it.epoch),
            assignment_settings,
            ..self.next_epoch_record()
        }
    }
}

impl StreamsGroup {
    /// Returns the input partitions behind each endpoint. The members of a process share one.
    fn endpoints(&self, layout: &Layout) -> Vec<EndpointPartitions> {
        let mut tasks: BTreeMap<_, [BTreeSet<&TaskId>; 2]> = BTreeMap::new();
        for (id, current) in &self.current {
            if let Some(endpoint) = self.members.get(id).and_then(|it| it.endpoint.as_ref()) {
                let [active, standby] = tasks.entry(endpoint).or_default();
                active.extend(&current.assigned.active);
                standby.extend(
                    current
                        .assigned
                        .standby
                        .iter()
                        .chain(&current.assigned.warmup),
                );
            }
        }
        let to_partitions = |tasks: BTreeSet<&TaskId>| {
            let mut partitions: BTreeMap<TopicName, Vec<i32>> = BTreeMap::new();
            for task in tasks {
                let subtopology = self
                    .inputs
                    .as_ref()
                    .and_then(|it| it.subtopology(&task.subtopology));
                for topic in subtopology.into_iter().flat_map(|it| it.inputs()) {
                    if layout.partition_counts.get(topic) > Some(&task.partition) {
                        partitions
                            .entry(topic.clone())
                            .or_default()
                            .push(task.partition);
                    }
                }
            }
            partitions
        };
        let endpoints = tasks
            .into_iter()
            .map(|(endpoint, [active, standby])| EndpointPartitions {
                endpoint: endpoint.clone(),
                active: to_partitions(active),
                standby: to_partitions(standby),
            });
        endpoints.collect()
    }
}
