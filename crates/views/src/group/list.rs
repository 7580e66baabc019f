//! Lists groups with their total lag.

use client::{ClientError, Cluster, GroupListing};
use schemars::JsonSchema;
use serde::Serialize;

use super::LagFigures;
use crate::humanize;

/// A group and its total lag.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct GroupSummary {
    pub group: String,
    pub state: String,
    /// The group type, such as `classic` or `consumer`. Empty if the broker does not report it.
    #[serde(rename = "type")]
    pub kind: String,
    /// The coordinator's broker ID.
    pub coordinator: i32,
    /// Whether the lag omits partitions, which makes it a lower bound.
    pub lag_is_partial: bool,
    #[serde(flatten)]
    pub figures: LagFigures,
}

#[derive(Clone, Debug)]
pub struct GroupList {
    pub groups: Vec<GroupSummary>,
    /// The reasons why groups or their lag may be missing, apart from `omissions`.
    pub warnings: Vec<String>,
    /// The errors of the brokers that did not list their groups.
    pub omissions: Vec<ClientError>,
}

/// Queries the lag of the listed groups. With `topic`, the lag covers only that topic.
pub fn measure_lag(
    cluster: &mut Cluster,
    listing: GroupListing,
    topic: Option<&str>,
) -> Result<GroupList, ClientError> {
    let mut lags = cluster.lag_of_groups(&listing.groups)?;
    if let Some(topic) = topic {
        for lag in lags.values_mut().flatten() {
            lag.partitions
                .retain(|partition| partition.name.topic == topic);
            lag.has_hidden_topics = false;
        }
    }
    let groups = listing.groups.into_iter().map(|group| {
        let lag = lags.get(&group.name).and_then(|lag| lag.as_ref().ok());
        GroupSummary {
            group: group.name,
            state: group.state,
            kind: group.kind,
            coordinator: group.coordinator,
            lag_is_partial: lag.is_none_or(|lag| lag.is_partial()),
            figures: lag.map(LagFigures::of_group).unwrap_or_default(),
        }
    });
    let mut warnings = Vec::new();
    if listing.offline_partitions > 0 {
        let partitions = humanize::count(listing.offline_partitions, "offline partition");
        warnings.push(format!(
            "some groups may be missing: __consumer_offsets has {partitions}"
        ));
    }
    let mut errors = lags.values().filter_map(|lag| lag.as_ref().err());
    if let Some(first) = errors.next() {
        let groups = humanize::count(errors.count() + 1, "group");
        warnings.push(format!("the lag of {groups} is unknown: {first}"));
    }
    Ok(GroupList {
        groups: groups.collect(),
        warnings,
        omissions: listing.failures,
    })
}
