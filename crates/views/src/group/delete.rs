//! Previews the deletion of groups.

use std::fmt;

use client::{Cluster, TopicOffsets};
use schemars::JsonSchema;
use serde::Serialize;

use crate::{Failure, humanize};

/// The groups that were deleted, or that a dry run would delete.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct DeletedGroups {
    pub deleted: Vec<String>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub dry_run: bool,
}

/// The committed offsets that are lost when a group is deleted.
#[derive(Clone, Debug)]
pub struct GroupLoss {
    pub group: String,
    pub offsets: TopicOffsets,
}

/// Returns the offsets that would be lost. Fails if the group does not exist or has members.
pub fn preview_deletion(cluster: &mut Cluster, name: &str) -> Result<GroupLoss, Failure> {
    let members = cluster.describe_group(name)?.members.len();
    if members > 0 {
        return Err(super::active_group_error(
            name,
            members,
            "it cannot be deleted",
        ));
    }
    Ok(GroupLoss {
        group: name.to_owned(),
        offsets: cluster.committed_offsets(name)?,
    })
}

impl fmt::Display for GroupLoss {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { group, offsets } = self;
        if offsets.is_empty() {
            return write!(formatter, "{group}: no committed offsets");
        }
        let partitions = humanize::count(offsets.values().map(|it| it.len()).sum(), "partition");
        let topics = Vec::from_iter(offsets.keys().map(String::as_str)).join(", ");
        write!(
            formatter,
            "{group}: committed offsets for {partitions} of {topics}"
        )
    }
}
