//! Conversions between classic groups and consumer groups.
//!
//! A conversion is one batch with the tombstones of the old group and the records of the new one,
//! so a group ID never has both types or neither. If the batch is rejected, the old group is
//! restored.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use assignor_core::Assignment;
use coordinator_core::Step;
use lag_core::RebalanceCause;
use types::{PartitionIndex, Timestamp, TopicId};

use super::heartbeat::HeartbeatResult;
use super::step::ConsumerStep;
use crate::classic::{
    CONSUMER_PROTOCOL_TYPE, ClassicAssignment, Group, Member, Subscription, encode_assignment,
};
use crate::{
    ClassicMetadata, ClusterView, ConsumerGroupState, ConsumerHeartbeat, ConsumerMetadata,
    ConsumerRecord, CurrentAssignment, Generation, GroupEpoch, GroupError, GroupId, GroupMetadata,
    GroupRecord, GroupSettings, GroupState, Groups, MemberId, MemberMetadata, MemberState,
    PartitionEpochs, TargetMetadata, UpgradeObstacle,
};

/// The built-in cooperative assignor. librdkafka copies each member's user data into its assignment
/// but never reads it from there, so an upgrade can drop it.
const COOPERATIVE_STICKY: &str = "cooperative-sticky";

/// A member of a classic group, converted for a consumer group.
struct UpgradedMember {
    id: MemberId,
    metadata: ConsumerMetadata,
    /// The partitions that the leader has assigned, or `None` if a rebalance has discarded them.
    assignment: Option<Assignment>,
    /// The partitions that the member owned when it last joined.
    reported: Assignment,
}

/// The classic group that replaces a consumer group.
pub(super) struct DowngradedGroup {
    pub(super) group: Group,
    needs_rebalance: bool,
}

impl Groups {
    /// Creates a consumer group for a joining member, in place of any classic group with that ID.
    pub(super) fn create_consumer_group(
        &mut self,
        request: &ConsumerHeartbeat,
        step: &mut Step<'_, Self>,
    ) -> HeartbeatResult {
        let id = &request.group;
        let classic = self.groups.get(id);
        let mut members = Vec::new();
        if let Some(classic) = classic {
            if classic.state == GroupState::Dead {
                return Err(GroupError::NotAvailable.into());
            }
            members = upgrade_members(classic, &self.settings, &*self.cluster)
                .map_err(GroupError::UpgradeRejected)?;
        }
        let rebalances = classic.map(|classic| classic.rebalances.clone());
        let classic = classic.map(|classic| (classic.generation, classic.state));
        let missing_tombstones = self.consumer.missing_tombstones.get(id).cloned();
        let response = self.try_update_consumer_group(id, step, |group| {
            if let Some(rebalances) = rebalances {
                group.group.rebalances = rebalances;
                group.add_to_batch(GroupRecord::Group {
                    group: id.clone(),
                    value: None,
                });
            }
            for tombstone in missing_tombstones.into_iter().flatten() {
                group.write(tombstone);
            }
            if let Some((generation, state)) = classic.filter(|_| !members.is_empty()) {
                group.write_upgraded_members(members, generation);
                if state != GroupState::Stable || group.has_unassigned_partitions() {
                    group.bump_epoch(RebalanceCause::Other, None);
                }
            }
            group.heartbeat(request)
        })?;
        if let Some(mut classic) = self.group_step(id, step) {
            classic.fail_all_members(GroupError::RebalanceInProgress);
        }
        if let Some(classic) = self.groups.remove(id) {
            let replaced = self.replaced_groups.entry(id.clone()).or_default();
            replaced.push_back(classic);
        }
        Ok(response)
    }

    /// Appends the first record of a new classic group, and deletes the empty consumer group with
    /// the same ID if there is one.
    pub(crate) fn append_new_classic_group(
        &mut self,
        id: &GroupId,
        record: GroupRecord,
        step: &mut Step<'_, Self>,
    ) {
        let streams_tombstones = self.streams_tombstones(id);
        self.update_consumer_group(id, step, |group| {
            if group.group.exists() {
                group.delete_group();
            }
            for tombstone in streams_tombstones {
                group.add_to_batch(tombstone);
            }
            group.add_to_batch(record);
        });
    }

    pub(super) fn start_downgraded_group(
        &mut self,
        downgraded: DowngradedGroup,
        step: &mut Step<'_, Self>,
    ) {
        let id = downgraded.group.id.clone();
        self.groups.insert(id.clone(), downgraded.group);
        if let Some(mut group) = self.group_step(&id, step) {
            group.restart_all_sessions();
            if downgraded.needs_rebalance {
                group.prepare_rebalance();
            }
        }
    }
}

fn upgrade_members(
    classic: &Group,
    settings: &GroupSettings,
    cluster: &dyn ClusterView,
) -> Result<Vec<UpgradedMember>, UpgradeObstacle> {
    let (members, members_max) = (classic.members.len(), settings.consumer_members_max);
    if members == 0 {
        return Ok(Vec::new());
    }
    if !settings.migration_policy.allows_upgrade() {
        return Err(UpgradeObstacle::Policy);
    }
    if !classic.is_consumer_group() {
        return Err(UpgradeObstacle::ProtocolType);
    }
    if members > members_max {
        return Err(UpgradeObstacle::Size {
            members,
            members_max,
        });
    }
    let members = classic.members.values();
    members
        .map(|member| upgrade_member(member, classic.protocol.as_ref(), cluster))
        .collect()
}

fn upgrade_member(
    member: &Member,
    selected_protocol: Option<&Arc<str>>,
    cluster: &dyn ClusterView,
) -> Result<UpgradedMember, UpgradeObstacle> {
    let mut assignment = None;
    if !member.assignment.is_empty() {
        let parsed = ClassicAssignment::parse(&member.assignment);
        let parsed = parsed.ok_or(UpgradeObstacle::MalformedMetadata)?;
        let is_cooperative_sticky = selected_protocol.is_some_and(|it| **it == *COOPERATIVE_STICKY);
        if parsed.has_user_data && !is_cooperative_sticky {
            return Err(UpgradeObstacle::CustomAssignor);
        }
        assignment = Some(parsed.partitions.resolve(cluster));
    }
    // The selected protocol comes first, because the member's next SyncGroup request names it.
    let mut protocols = member.protocols.clone();
    protocols.sort_by_key(|protocol| Some(&protocol.name) != selected_protocol);
    let subscription = protocols
        .first()
        .and_then(|protocol| Subscription::parse(&protocol.metadata))
        .ok_or(UpgradeObstacle::MalformedMetadata)?;
    Ok(UpgradedMember {
        id: member.id.clone(),
        assignment,
        reported: subscription.owned_partitions.resolve(cluster),
        metadata: ConsumerMetadata {
            instance_id: member.instance.clone(),
            rack: subscription.rack,
            client_id: Arc::clone(&member.client_id),
            client_host: Arc::clone(&member.client_host),
            topics: subscription.topics,
            regex: None,
            rebalance_timeout_ms: member.rebalance_timeout_ms,
            assignor: None,
            classic: Some(ClassicMetadata {
                session_timeout_ms: member.session_timeout_ms,
                protocols,
            }),
        },
    })
}

/// Returns what each member owns. A cooperative member keeps consuming the partitions that it has
/// reported until it learns of their revocation, so they must not be treated as free. No partition
/// gets two owners, even if the leader's assignment or a member's report says otherwise.
fn upgrade_assignments(members: &[UpgradedMember], epoch: GroupEpoch) -> Vec<CurrentAssignment> {
    let mut taken: BTreeSet<(TopicId, PartitionIndex)> = BTreeSet::new();
    let mut take_free = |partitions: &Assignment| -> PartitionEpochs {
        let free = partitions
            .iter()
            .filter(|partition| taken.insert(*partition));
        free.map(|partition| (partition, epoch)).collect()
    };
    let assigned: Vec<Option<PartitionEpochs>> = members
        .iter()
        .map(|member| member.assignment.as_ref().map(&mut take_free))
        .collect();
    let assignments = members.iter().zip(assigned).map(|(member, assigned)| {
        let reported = take_free(&member.reported);
        let (assigned, pending_revocation) = match assigned {
            Some(assigned) => (assigned, reported),
            None => (reported, PartitionEpochs::new()),
        };
        CurrentAssignment {
            epoch,
            previous_epoch: epoch,
            state: if pending_revocation.is_empty() {
                MemberState::Stable
            } else {
                MemberState::UnrevokedPartitions
            },
            assigned,
            pending_revocation,
        }
    });
    assignments.collect()
}

impl ConsumerStep<'_> {
    /// Writes the members of a classic group, whose generation becomes the group epoch.
    fn write_upgraded_members(&mut self, members: Vec<UpgradedMember>, generation: Generation) {
        // A group in its first rebalance has generation zero, which as a member epoch means "join".
        let epoch = GroupEpoch(generation.0).max(GroupEpoch::INITIAL);
        let assignments = upgrade_assignments(&members, epoch);
        for (member, current) in members.into_iter().zip(assignments) {
            let id = member.id;
            let target = current.assigned_partitions();
            self.write(ConsumerRecord::Member(
                id.clone(),
                Some(member.metadata.into()),
            ));
            self.write(ConsumerRecord::Target(id.clone(), Some(target)));
            self.write(ConsumerRecord::Current(id.clone(), Some(current.into())));
            self.group.timers.remove(&id);
            self.restart_session(&id);
        }
        self.write_epoch(epoch);
        self.write(ConsumerRecord::TargetEpoch(Some(TargetMetadata {
            epoch,
            timestamp: Timestamp(0),
        })));
    }

    /// Returns whether the classic leader has left out subscribed partitions, because they are new
    /// or their owner has yet to revoke them.
    fn has_unassigned_partitions(&self) -> bool {
        let assigned: usize = self
            .group
            .latest
            .targets
            .values()
            .map(Assignment::len)
            .sum();
        let topics = self.group.index.topics.keys();
        assigned
            < topics
                .map(|topic| self.cluster.partition_count(topic))
                .sum()
    }

    /// Returns whether the members other than `leaving` may form a classic group.
    pub(super) fn may_downgrade_without(
        &self,
        leaving: &BTreeMap<MemberId, RebalanceCause>,
    ) -> bool {
        let members = &self.group.latest.members;
        let leaving_classic = leaving.keys().filter(|member| {
            members
                .get(member)
                .is_some_and(|member| member.classic.is_some())
        });
        let remaining = members.len() - leaving.len();
        self.group.index.classic_member_count - leaving_classic.count() == remaining
            && (1..=self.settings.members_max).contains(&remaining)
            && self.settings.migration_policy.allows_downgrade()
    }

    /// Converts the group to a classic group of the members other than `leaving`. Returns `false`,
    /// and changes nothing, if that is not possible. `epoch` is the group epoch before the current
    /// request, which becomes the generation.
    pub(super) fn downgrade_without(
        &mut self,
        leaving: &BTreeMap<MemberId, RebalanceCause>,
        epoch: GroupEpoch,
    ) -> bool {
        // After a rejected attempt, the membership change must succeed without the downgrade.
        if !self.may_downgrade_without(leaving)
            || std::mem::take(&mut self.group.was_downgrade_rejected)
        {
            return false;
        }
        let Some(mut group) = self.build_classic_group(leaving, epoch) else {
            return false;
        };
        group.rebalances = self.group.rebalances.clone();
        for (member, cause) in leaving {
            let member = self.identify_member(member);
            group.rebalances.record(self.now.wall, *cause, member);
        }
        let needs_rebalance =
            !leaving.is_empty() || self.group.latest.state() != ConsumerGroupState::Stable;
        let mut record = group.metadata_record(|member| member.assignment.clone());
        if let GroupRecord::Group {
            value: Some(value), ..
        } = &mut record
            && needs_rebalance
        {
            // A missing leader makes the next coordinator repeat the rebalance after a failover.
            value.leader = None;
        }
        self.delete_group();
        self.add_to_batch(record);
        self.downgraded = Some(DowngradedGroup {
            group,
            needs_rebalance,
        });
        true
    }

    /// Returns `None` if the members have no protocol in common. Each member's assignment is what
    /// it owns rather than its target, because other members may still own parts of the target.
    fn build_classic_group(
        &self,
        leaving: &BTreeMap<MemberId, RebalanceCause>,
        epoch: GroupEpoch,
    ) -> Option<Group> {
        let latest = &self.group.latest;
        let mut members = Vec::new();
        let mut protocols = Vec::new();
        for (id, metadata) in &latest.members {
            if leaving.contains_key(id) {
                continue;
            }
            let classic = metadata.classic.as_ref()?;
            let subscription = &classic.protocols.first()?.metadata;
            let owned = latest.current_assignment(id).owned_partitions().collect();
            members.push(MemberMetadata {
                member: id.clone(),
                instance_id: metadata.instance_id.clone(),
                client_id: Arc::clone(&metadata.client_id),
                client_host: Arc::clone(&metadata.client_host),
                rebalance_timeout_ms: metadata.rebalance_timeout_ms,
                session_timeout_ms: classic.session_timeout_ms,
                subscription: subscription.clone(),
                assignment: encode_assignment(&owned, subscription, &**self.cluster),
            });
            protocols.push((id.clone(), classic.protocols.clone()));
        }
        let metadata = GroupMetadata {
            protocol_type: CONSUMER_PROTOCOL_TYPE.into(),
            generation: Generation(epoch.0),
            protocol: None,
            leader: members.first().map(|member| member.member.clone()),
            current_state_timestamp: self.now.wall,
            members,
        };
        Group::from_consumer_group(self.id.clone(), metadata, protocols)
    }
}
