//! Plans and applies a reset of a group's committed offsets.
//!
//! All new offsets are resolved and validated before the first one is committed.

use std::collections::BTreeMap;

use client::{
    ChangeMode, Cluster, GroupState, GroupType, IsolationLevel, OffsetSpec, TopicOffsets,
    TopicPartitions,
};
use protocol::ErrorCode;
use schemars::JsonSchema;
use serde::Serialize;

use crate::failure::REJECTED;
use crate::{Failure, offsets};

#[derive(Clone, Copy, Debug)]
pub struct ResetRequest<'a> {
    pub group: &'a str,
    pub scope: ResetScope<'a>,
    pub target: ResetTarget<'a>,
    /// Whether a missing group is created, if the scope and target need no committed offsets.
    pub may_create: bool,
}

#[derive(Clone, Copy, Debug)]
pub enum ResetScope<'a> {
    /// All partitions with a committed offset.
    Committed,
    /// The given partitions of each topic, or all of them if `partitions` is empty.
    Topics {
        topics: &'a [String],
        partitions: &'a [i32],
    },
}

#[derive(Clone, Copy, Debug)]
pub enum ResetTarget<'a> {
    Position(OffsetSpec),
    ShiftBy(i64),
    /// The offsets of an earlier plan for the same scope.
    Previewed(&'a TopicOffsets),
}

/// The old and the new committed offset of a partition.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct OffsetChange {
    pub topic: String,
    pub partition: i32,
    /// Null if the partition had no committed offset.
    pub before: Option<i64>,
    #[serde(flatten)]
    after: NewOffset,
}

#[derive(Clone, Debug, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
enum NewOffset {
    /// The offset that a dry run would commit.
    WouldBe(i64),
    /// The offset that was committed.
    Now(i64),
}

impl OffsetChange {
    pub fn after(&self) -> i64 {
        let (NewOffset::WouldBe(offset) | NewOffset::Now(offset)) = self.after;
        offset
    }
}

#[derive(Clone, Debug)]
pub struct ResetPlan {
    group: String,
    before: TopicOffsets,
    after: TopicOffsets,
    is_share_group: bool,
    pub is_new_group: bool,
    /// The failure that applying the plan would cause because the group has members.
    pub blocker: Option<Failure>,
}

/// Resolves the new offsets without committing them. If the group has members, a plan that is only
/// validated has a [`ResetPlan::blocker`], and any other fails.
pub fn plan_reset(
    cluster: &mut Cluster,
    request: ResetRequest<'_>,
    mode: ChangeMode,
) -> Result<ResetPlan, Failure> {
    let group = request.group;
    let state = describe_group(cluster, request);
    let is_share_group = matches!(&state, Ok(Some(it)) if it.group_type == GroupType::Share);
    let before = match is_share_group {
        true => cluster.share_offsets(group)?,
        false => cluster.committed_offsets(group)?,
    };
    let partitions = select_partitions(cluster, request.scope, &before)?;
    let members = state?.map(|it| it.members.len());
    let blocker = members
        .filter(|count| *count > 0)
        .map(|count| super::active_group_error(group, count, "its offsets cannot be reset"));
    if let (ChangeMode::Apply, Some(failure)) = (mode, &blocker) {
        return Err(failure.clone());
    }
    if partitions.is_empty() {
        let message = format!("group {group:?} has no committed offsets");
        return Err(Failure::new(
            REJECTED,
            message,
            "Name the topics with --topic.",
        ));
    }
    let after = match request.target {
        ResetTarget::Position(spec) => resolve_target(cluster, &partitions, spec)?,
        ResetTarget::ShiftBy(distance) => shift_offsets(cluster, &partitions, &before, distance)?,
        ResetTarget::Previewed(offsets) => {
            let remedy = "The log has changed since the preview. Preview the reset again.";
            check_in_range(cluster, &TopicPartitions::new(), offsets, remedy)?;
            offsets.clone()
        }
    };
    Ok(ResetPlan {
        group: group.to_owned(),
        before,
        after,
        is_share_group,
        is_new_group: members.is_none(),
        blocker,
    })
}

impl ResetPlan {
    pub fn preview(&self) -> Vec<OffsetChange> {
        self.list_changes(NewOffset::WouldBe)
    }

    /// Commits the offsets topic by topic. Returns the applied changes and the other topics'
    /// failures.
    pub fn apply(mut self, cluster: &mut Cluster) -> (Vec<OffsetChange>, Vec<Failure>) {
        let mut failures = Vec::new();
        self.after.retain(|topic, offsets| {
            let outcome = match self.is_share_group {
                true => cluster.reset_share_offsets(&self.group, topic, offsets),
                false => cluster.reset_offsets(&self.group, topic, offsets),
            };
            outcome.map_err(|error| failures.push(error.into())).is_ok()
        });
        (self.list_changes(NewOffset::Now), failures)
    }

    fn list_changes(&self, label: fn(i64) -> NewOffset) -> Vec<OffsetChange> {
        let mut changes = Vec::new();
        for (topic, offsets) in &self.after {
            let before = self.before.get(topic);
            changes.extend(offsets.iter().map(|(&partition, &offset)| OffsetChange {
                topic: topic.clone(),
                partition,
                before: before.and_then(|offsets| offsets.get(&partition).copied()),
                after: label(offset),
            }));
        }
        changes
    }
}

fn select_partitions(
    cluster: &mut Cluster,
    scope: ResetScope<'_>,
    committed: &TopicOffsets,
) -> Result<TopicPartitions, Failure> {
    if let ResetScope::Topics { topics, partitions } = scope {
        return offsets::select_partitions(cluster, topics, partitions);
    }
    let topics: Vec<String> = committed.keys().cloned().collect();
    let mut partitions = offsets::select_partitions(cluster, &topics, &[])?;
    for (topic, indexes) in &mut partitions {
        indexes.retain(|index| {
            committed
                .get(topic)
                .is_some_and(|it| it.contains_key(index))
        });
    }
    Ok(partitions)
}

/// Returns `None` if the group does not exist and may be created.
fn describe_group(
    cluster: &mut Cluster,
    request: ResetRequest<'_>,
) -> Result<Option<GroupState>, Failure> {
    let group = request.group;
    let may_create = request.may_create
        && matches!(request.scope, ResetScope::Topics { .. })
        && matches!(request.target, ResetTarget::Position(_));
    match cluster.describe_group(group) {
        Ok(state) => Ok(Some(state)),
        Err(error) if may_create && error.code() == Some(ErrorCode::GroupIdNotFound) => Ok(None),
        // A group with an empty ID has no members, even if the broker cannot describe it.
        Err(error) if group.is_empty() && error.code() == Some(ErrorCode::InvalidGroupId) => {
            Ok(Some(GroupState::default()))
        }
        Err(error) => Err(error.into()),
    }
}

/// Resolves `spec` in each partition. Fails if an absolute offset is out of range.
fn resolve_target(
    cluster: &mut Cluster,
    partitions: &TopicPartitions,
    spec: OffsetSpec,
) -> Result<TopicOffsets, Failure> {
    let isolation = IsolationLevel::ReadUncommitted;
    let resolved = offsets::resolve_position(cluster, partitions, spec, isolation)?;
    if matches!(spec, OffsetSpec::At(_)) {
        check_in_range(cluster, partitions, &resolved, offsets::POSITION_REMEDY)?;
    }
    Ok(resolved)
}

fn check_in_range(
    cluster: &mut Cluster,
    partitions: &TopicPartitions,
    new_offsets: &TopicOffsets,
    remedy: &str,
) -> Result<(), Failure> {
    let violations = offsets::find_out_of_range(cluster, new_offsets)?;
    match violations.is_empty() {
        true => Ok(()),
        false => Err(offsets::out_of_range_error(&violations, partitions, remedy)),
    }
}

/// Adds `distance` to the committed offset of each partition. Fails if a result is out of range.
fn shift_offsets(
    cluster: &mut Cluster,
    partitions: &TopicPartitions,
    committed: &TopicOffsets,
    distance: i64,
) -> Result<TopicOffsets, Failure> {
    let mut shifted = TopicOffsets::new();
    for (topic, indexes) in partitions {
        let mut topic_offsets = BTreeMap::new();
        for index in indexes {
            let Some(offset) = committed.get(topic).and_then(|offsets| offsets.get(index)) else {
                return Err(Failure::new(
                    REJECTED,
                    format!("the group has no committed offset for {topic}-{index} to shift"),
                    "Select other partitions with --partition, or set an offset with --to.",
                ));
            };
            topic_offsets.insert(*index, offset.saturating_add(distance));
        }
        shifted.insert(topic.clone(), topic_offsets);
    }
    let remedy = "Use a smaller --shift-by, or --to earliest or --to latest instead.";
    check_in_range(cluster, partitions, &shifted, remedy)?;
    Ok(shifted)
}
