//! Computes target assignments: inline if that is cheap, and otherwise as a background job.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use assignor_core::{Assignment, Assignor, GroupSpec, INLINE_COST_LIMIT, MemberSpec};
use types::{TopicId, TopicName};

use super::jobs::{JobId, JobOutput};
use super::step::ConsumerStep;
use crate::{
    ClusterView, ConsumerMetadata, ConsumerRecord, GroupEpoch, GroupId, GroupJob, InstanceId,
    JobResult, MemberId, ResolvedRegex, TargetMetadata,
};

/// The computation of a target assignment that is too expensive to run under the coordinator's
/// lock.
#[derive(Debug)]
pub struct AssignmentJob {
    pub(super) group: GroupId,
    pub(super) id: JobId,
    snapshot: GroupSnapshot,
}

impl AssignmentJob {
    #[must_use]
    pub fn run(self) -> JobResult {
        JobResult {
            group: self.group,
            id: self.id,
            output: JobOutput::Assignment(self.snapshot.assign()),
        }
    }
}

/// The input of an assignment. It shares its parts with the group, so it is cheap to take.
#[derive(Debug)]
struct GroupSnapshot {
    epoch: GroupEpoch,
    assignor: Assignor,
    cluster: Arc<dyn ClusterView>,
    members: Vec<MemberSnapshot>,
}

#[derive(Debug)]
struct MemberSnapshot {
    id: MemberId,
    metadata: Arc<ConsumerMetadata>,
    regex: Option<Arc<ResolvedRegex>>,
    target: Assignment,
}

#[derive(Debug)]
pub(super) struct TargetAssignment {
    epoch: GroupEpoch,
    members: Vec<(MemberId, Option<InstanceId>, Assignment)>,
}

impl GroupSnapshot {
    fn assign(self) -> TargetAssignment {
        let assignments = self.assignor.assign(&self.build_spec());
        let members = self.members.into_iter().zip(assignments);
        let members = members
            .map(|(member, target)| (member.id, member.metadata.instance_id.clone(), target));
        TargetAssignment {
            epoch: self.epoch,
            members: members.collect(),
        }
    }

    fn build_spec(&self) -> GroupSpec {
        let mut spec = GroupSpec::default();
        // Members usually have the same subscription, which is then resolved only once.
        let mut subscriptions = BTreeMap::new();
        for member in &self.members {
            let metadata = &member.metadata;
            let topics = subscriptions
                .entry((&metadata.topics, &metadata.regex))
                .or_insert_with(|| Arc::new(self.resolve_topic_ids(member)));
            spec.members.push(MemberSpec {
                id: member.id.as_str().into(),
                instance_id: metadata.instance_id.as_ref().map(|id| id.as_str().into()),
                rack: metadata.rack.clone(),
                topics: Arc::clone(topics),
                previous: member.target.clone(),
            });
        }
        let topics: BTreeSet<&TopicId> = subscriptions.values().flat_map(|ids| &**ids).collect();
        let topics = topics.into_iter();
        spec.topics = topics
            .filter_map(|&topic| Some((topic, self.cluster.topic_spec(topic)?)))
            .collect();
        spec
    }

    fn resolve_topic_ids(&self, member: &MemberSnapshot) -> BTreeSet<TopicId> {
        let matched = member.regex.iter().flat_map(|regex| &regex.topics);
        let names = member.metadata.topics.iter().chain(matched);
        names
            .filter_map(|name| self.cluster.topic_id(name))
            .collect()
    }
}

impl ConsumerStep<'_> {
    /// Replaces an outdated target assignment, but at most once per assignment interval, so that a
    /// burst of joins causes few rebalances.
    pub(super) fn update_target_assignment(&mut self) {
        let latest = &self.group.latest;
        if !latest.is_target_outdated() || self.is_job_running(self.group.assignment_job) {
            return;
        }
        let interval = self.cluster.group_timing(self.id).assignment_interval;
        // The first member of an empty group does not wait.
        let previous = latest.target_epoch.filter(|_| !latest.targets.is_empty());
        if previous.is_some_and(|previous| !self.has_elapsed(interval, previous.timestamp)) {
            return;
        }
        self.group.assignment_job = None;
        if self.estimate_assignment_cost() <= INLINE_COST_LIMIT {
            self.write_target_assignment(self.take_snapshot().assign());
        } else if let Some(pending) = self.reserve_job() {
            self.group.assignment_job = Some(pending);
            let job = AssignmentJob {
                group: self.id.clone(),
                id: pending.id,
                snapshot: self.take_snapshot(),
            };
            self.jobs.push(GroupJob::Assignment(job));
        }
    }

    /// Returns the sum of members, subscriptions and partitions.
    fn estimate_assignment_cost(&self) -> usize {
        let (latest, index) = (&self.group.latest, &self.group.index);
        let topic_cost = |(topic, subscribers): (&TopicName, usize)| {
            subscribers + self.cluster.partition_count(topic)
        };
        let regexes = latest.regexes.iter();
        let regex_costs =
            regexes.map(|(regex, resolved)| index.regexes.count(regex) * resolved.topics.len());
        let costs = index.topics.iter().map(topic_cost).chain(regex_costs);
        latest.members.len() + costs.sum::<usize>()
    }

    fn take_snapshot(&self) -> GroupSnapshot {
        let latest = &self.group.latest;
        let members = latest.members.iter().map(|(id, metadata)| {
            let regex = metadata.regex.as_ref();
            MemberSnapshot {
                id: id.clone(),
                metadata: Arc::clone(metadata),
                regex: regex.and_then(|regex| latest.regexes.get(regex)).cloned(),
                target: latest.target_assignment(id),
            }
        });
        GroupSnapshot {
            epoch: latest.group_epoch(),
            assignor: self.preferred_assignor(),
            cluster: Arc::clone(self.cluster),
            members: members.collect(),
        }
    }

    /// Stores a target assignment, even if the group epoch has advanced in the meantime. A group
    /// whose members keep changing would otherwise never get one.
    ///
    /// The assignment epoch is written last. If only the first batches reach the log, the target
    /// assignment therefore remains outdated and is computed again.
    pub(super) fn write_target_assignment(&mut self, assignment: TargetAssignment) {
        for (member, instance, target) in assignment.members {
            let latest = &self.group.latest;
            let member = if latest.members.contains_key(&member) {
                member
            } else if let Some(successor) = self.static_member(instance.as_ref()) {
                successor.clone()
            } else {
                continue;
            };
            if latest.targets.get(&member) != Some(&target) {
                self.end_batch_if_full();
                self.write(ConsumerRecord::Target(member, Some(target)));
            }
        }
        self.write(ConsumerRecord::TargetEpoch(Some(TargetMetadata {
            epoch: assignment.epoch,
            timestamp: self.now.wall,
        })));
    }
}
