//! Describes a group's members and its lag on each partition.

use std::collections::{BTreeMap, BTreeSet};

use client::lag::{GroupLag, PartitionLag};
use client::{ClientError, Cluster, GroupMember, GroupState, GroupType, PartitionName};
use schemars::JsonSchema;
use serde::Serialize;

use super::LagFigures;

/// A group with its members, committed offsets and lag.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct GroupDescription {
    pub group: String,
    pub state: String,
    /// `classic`, `consumer`, `share` or `streams`.
    #[serde(rename = "type")]
    pub kind: &'static str,
    /// The assignor's name. Empty if unknown.
    pub protocol: String,
    pub group_epoch: Option<i32>,
    pub assignment_epoch: Option<i32>,
    /// The coordinator's broker ID.
    pub coordinator: i32,
    pub members: Vec<GroupMemberView>,
    /// Whether `members` is empty only because the user may not describe one of their topics.
    pub members_are_hidden: bool,
    /// The partitions with a committed offset.
    pub offsets: Vec<GroupPartition>,
    /// The partitions without a committed offset.
    pub uncommitted: Vec<GroupPartition>,
    /// Whether the lag omits partitions, which makes it a lower bound.
    pub lag_is_partial: bool,
    #[serde(flatten)]
    pub figures: LagFigures,
    /// Sentences that explain the unknown values.
    #[serde(skip)]
    pub notes: Vec<String>,
}

/// A member of a group.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct GroupMemberView {
    pub id: String,
    /// The `group.instance.id` of a static member.
    pub instance_id: Option<String>,
    pub client_id: String,
    pub host: String,
    /// `classic`, `consumer`, `share` or `streams`.
    #[serde(rename = "type")]
    pub kind: Option<&'static str>,
    pub epoch: Option<i32>,
    /// The assigned partitions, by topic.
    pub assigned: BTreeMap<String, Vec<i32>>,
    /// The assignment that the member converges to. Null in a classic or share group.
    pub target: Option<BTreeMap<String, Vec<i32>>>,
}

/// A group's position in one partition.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct GroupPartition {
    pub topic: String,
    pub partition: i32,
    /// The next offset to read, or in a share group that of the oldest unfinished record.
    pub committed: Option<i64>,
    /// The high watermark.
    pub end: Option<i64>,
    /// The ID of the member that the partition is assigned to. A share group may have others too.
    pub member: Option<String>,
    /// The reason why the lag is unknown.
    pub error: Option<String>,
    #[serde(flatten)]
    pub figures: LagFigures,
}

pub fn describe(cluster: &mut Cluster, name: &str) -> Result<GroupDescription, ClientError> {
    let group = cluster.describe_group(name)?;
    let lag = cluster.group_lag(name, &group)?;
    Ok(GroupDescription::new(name, &group, &lag))
}

impl GroupDescription {
    pub fn new(name: &str, group: &GroupState, lag: &GroupLag) -> Self {
        let mut owners = BTreeMap::new();
        for member in &group.members {
            owners.extend(member.assigned.iter().map(|name| (name, member)));
        }
        let partitions = lag.partitions.iter().map(|lag| GroupPartition {
            topic: lag.name.topic.clone(),
            partition: lag.name.index,
            committed: lag.committed,
            end: lag.status().map(|status| status.high_watermark.0),
            member: owners.get(&lag.name).map(|member| member.id.clone()),
            error: lag.log.as_ref().err().map(ToString::to_string),
            figures: LagFigures::of_partition(lag),
        });
        let (offsets, uncommitted) = partitions.partition(|it| it.committed.is_some());
        let mut figures = LagFigures::of_group(lag);
        // Scripts rely on the total being a number, even if no partition's lag is known.
        figures.lag.get_or_insert(0);
        Self {
            group: name.to_owned(),
            state: group.state.clone(),
            kind: group.group_type.name(),
            protocol: group.assignor.clone(),
            group_epoch: group.group_epoch,
            assignment_epoch: group.assignment_epoch,
            coordinator: group.coordinator,
            members: group.members.iter().map(convert_member).collect(),
            members_are_hidden: group.are_members_hidden,
            offsets,
            uncommitted,
            lag_is_partial: lag.is_partial(),
            figures,
            notes: list_notes(lag),
        }
    }
}

fn convert_member(member: &GroupMember) -> GroupMemberView {
    let group_by_topic = |partitions: &[PartitionName]| {
        let mut topics: BTreeMap<String, Vec<i32>> = BTreeMap::new();
        for partition in partitions {
            topics
                .entry(partition.topic.clone())
                .or_default()
                .push(partition.index);
        }
        topics
    };
    GroupMemberView {
        id: member.id.clone(),
        instance_id: member.instance_id.clone(),
        client_id: member.client_id.clone(),
        host: member.host.clone(),
        kind: member.member_type.map(GroupType::name),
        epoch: member.epoch,
        assigned: group_by_topic(&member.assigned),
        target: member.target.as_deref().map(group_by_topic),
    }
}

/// Explains the unknown values.
fn list_notes(group: &GroupLag) -> Vec<String> {
    let mut topics_by_reason: BTreeMap<String, BTreeSet<&str>> = BTreeMap::new();
    for lag in &group.partitions {
        if let Err(reason) = &lag.log {
            topics_by_reason
                .entry(reason.to_string())
                .or_default()
                .insert(&lag.name.topic);
        }
    }
    let notes = topics_by_reason.into_iter().map(|(reason, topics)| {
        format!(
            "Some lag of {} is unknown: {reason}.",
            Vec::from_iter(topics).join(", ")
        )
    });
    let mut notes: Vec<String> = notes.collect();
    let mut logs = group.partitions.iter().flat_map(|lag| &lag.log);
    if logs.any(|log| !log.is_detailed) {
        notes.push("Kafka and older releases of Highwater report only lag in records.".into());
    }
    if group
        .partitions
        .iter()
        .any(PartitionLag::has_records_without_commit)
    {
        notes.push("The totals omit partitions that have no committed offset.".into());
    }
    if group.has_hidden_topics {
        notes.push("The user may not describe all of the group's topics.".into());
    }
    notes
}
