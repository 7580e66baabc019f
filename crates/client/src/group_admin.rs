//! Consumer group administration: listing and deleting groups, and reading and resetting offsets.

use std::collections::BTreeMap;

use metadata::internal_topics::CONSUMER_OFFSETS;
use protocol::ErrorCode;
use protocol::messages::delete_groups::DeleteGroupsRequest;
use protocol::messages::list_groups::ListGroupsRequest;
use protocol::messages::offset_fetch::{
    OffsetFetchRequest, OffsetFetchRequestGroup, OffsetFetchResponseGroup,
};

use crate::admin::{check_error_code, empty_response_error};
use crate::cluster::AutoCreate;
use crate::group::{COMMIT_VERSION, commit_request};
use crate::{Broker, ClientError, Cluster, GroupType};

/// The last OffsetFetch version that identifies topics by name.
const OFFSET_FETCH_VERSION: i16 = 9;

/// The next offsets that a group reads, by topic and partition.
pub(crate) type CommittedOffsets = BTreeMap<String, BTreeMap<i32, i64>>;

pub(crate) type OffsetsByGroup = BTreeMap<String, Result<CommittedOffsets, ClientError>>;

/// One entry of a ListGroups response.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct ListedGroup {
    pub name: String,
    pub state: String,
    pub kind: String,
    pub coordinator: i32,
}

impl ListedGroup {
    pub(crate) fn group_type(&self) -> GroupType {
        let mut types = [GroupType::Consumer, GroupType::Share, GroupType::Streams].into_iter();
        types
            .find(|it| self.kind.eq_ignore_ascii_case(it.name()))
            .unwrap_or_default()
    }
}

/// The groups of the coordinators that responded.
#[derive(Clone, Debug, Default)]
pub struct GroupListing {
    /// The groups, ordered by name.
    pub groups: Vec<ListedGroup>,
    /// The errors of the brokers that did not list their groups.
    pub failures: Vec<ClientError>,
    /// The number of partitions of `__consumer_offsets` without a leader, whose groups are missing.
    pub offline_partitions: usize,
}

impl Cluster {
    /// Lists the groups of all brokers. Fails if a broker does not respond.
    pub fn list_groups(&mut self) -> Result<Vec<ListedGroup>, ClientError> {
        let listing = self.list_groups_of_all_brokers();
        let failure = listing.failures.into_iter().next();
        failure.map_or(Ok(listing.groups), Err)
    }

    /// Lists the groups of the brokers that respond, and reports unavailable coordinators.
    pub fn list_available_groups(&mut self) -> Result<GroupListing, ClientError> {
        self.with_retries(Self::refresh_brokers)?;
        let brokers: Vec<Broker> = self.brokers().cloned().collect();
        let mut listing = self.list_groups_of_all_brokers();
        // If a failed broker has left the cluster in the meantime, the others now have its groups.
        if !listing.failures.is_empty()
            && self.refresh_brokers().is_ok()
            && self.brokers().ne(&brokers)
        {
            listing = self.list_groups_of_all_brokers();
        }
        let names = [CONSUMER_OFFSETS.to_owned()];
        let metadata =
            self.with_retries(|cluster| cluster.metadata(Some(&names), AutoCreate::No))?;
        let partitions = metadata.topics.iter().flat_map(|topic| &topic.partitions);
        listing.offline_partitions = partitions.filter(|it| it.leader_id < 0).count();
        Ok(listing)
    }

    fn list_groups_of_all_brokers(&mut self) -> GroupListing {
        let nodes: Vec<i32> = self.brokers().map(|broker| broker.id).collect();
        let mut listing = GroupListing::default();
        for node in nodes {
            match self.with_retries(|cluster| cluster.list_groups_of_broker(node)) {
                Ok(groups) => listing.groups.extend(groups),
                Err(error) => listing.failures.push(error),
            }
        }
        listing.groups.sort();
        // Both brokers may list a group while its coordinator changes.
        listing.groups.dedup_by(|a, b| a.name == b.name);
        listing
    }

    pub(crate) fn list_groups_of_broker(
        &mut self,
        node: i32,
    ) -> Result<Vec<ListedGroup>, ClientError> {
        let response = self.call(node, &ListGroupsRequest::default(), i16::MAX)?;
        let context = format!("groups of broker {node}");
        check_error_code(context, response.error_code, None)?;
        let groups = response.groups.iter().map(|group| ListedGroup {
            name: group.group_id.to_string(),
            state: group.group_state.to_string(),
            kind: group.group_type.to_string(),
            coordinator: node,
        });
        Ok(groups.collect())
    }

    /// Returns the committed offsets of a group, by topic and partition.
    pub fn committed_offsets(&mut self, group: &str) -> Result<CommittedOffsets, ClientError> {
        self.with_retries(|cluster| {
            let node = match cluster.coordinator(group) {
                // OffsetFetch also returns no offsets for an unknown group.
                Err(error) if error.code() == Some(ErrorCode::GroupIdNotFound) => {
                    return Ok(CommittedOffsets::new());
                }
                node => node?,
            };
            let mut results = cluster.fetch_committed_offsets(node, &[group])?;
            let result = results.remove(group);
            result.ok_or_else(|| empty_response_error("OffsetFetch"))?
        })
    }

    /// Fetches the committed offsets of several groups of one coordinator in one request.
    pub(crate) fn fetch_committed_offsets(
        &mut self,
        coordinator: i32,
        groups: &[&str],
    ) -> Result<OffsetsByGroup, ClientError> {
        let groups = groups.iter().map(|&group| OffsetFetchRequestGroup {
            group_id: group.into(),
            topics: None,
            ..Default::default()
        });
        let request = OffsetFetchRequest {
            groups: groups.collect(),
            ..Default::default()
        };
        let response = self.call(coordinator, &request, OFFSET_FETCH_VERSION)?;
        let results = response.groups.iter();
        let results = results.map(|group| (group.group_id.to_string(), convert_offsets(group)));
        Ok(results.collect())
    }

    /// Overwrites the committed offsets of a group, which must have no members.
    pub fn reset_offsets(
        &mut self,
        group: &str,
        topic: &str,
        offsets: &BTreeMap<i32, i64>,
    ) -> Result<(), ClientError> {
        let request = commit_request(group, &[(topic.to_owned(), offsets.clone())].into());
        self.with_retries(|cluster| {
            let node = cluster.coordinator(group)?;
            let response = cluster.call(node, &request, COMMIT_VERSION)?;
            for result in response.topics.iter().flat_map(|topic| &topic.partitions) {
                let context = format!(
                    "resetting offsets of group {group} for {topic}-{}",
                    result.partition_index
                );
                check_error_code(context, result.error_code, None)?;
            }
            Ok(())
        })
    }

    /// Deletes an empty group and its offsets.
    pub fn delete_group(&mut self, group: &str) -> Result<(), ClientError> {
        let request = DeleteGroupsRequest {
            groups_names: vec![group.into()],
        };
        self.with_retries(|cluster| {
            let node = cluster.coordinator(group)?;
            let response = cluster.call(node, &request, i16::MAX)?;
            let result = response
                .results
                .first()
                .ok_or_else(|| empty_response_error("DeleteGroups"))?;
            check_error_code(format!("deleting group {group}"), result.error_code, None)
        })
    }
}

fn convert_offsets(group: &OffsetFetchResponseGroup) -> Result<CommittedOffsets, ClientError> {
    let context = format!("offsets of group {}", group.group_id);
    check_error_code(context, group.error_code, None)?;
    let mut committed = CommittedOffsets::new();
    for topic in &group.topics {
        for partition in &topic.partitions {
            if partition.error_code == 0 && partition.committed_offset >= 0 {
                let offsets = committed.entry(topic.name.to_string()).or_default();
                offsets.insert(partition.partition_index, partition.committed_offset);
            }
        }
    }
    Ok(committed)
}
