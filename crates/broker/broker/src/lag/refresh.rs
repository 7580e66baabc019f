//! One refresh of the lag metrics: the committed offsets at its start, the requests that ask the
//! leaders about them, and the responses so far.

use std::collections::BTreeMap;

use codec::Text;
use group_core::GroupId;
use lag_core::{KEYS_PER_REQUEST_MAX, OffsetQuery, PartitionProgress, PartitionStatus};
use metadata::{ConfigResourceType, Image};
use protocol::messages::describe_configs::{
    DescribeConfigsRequest, DescribeConfigsResource, DescribeConfigsResponse,
};
use types::{BrokerId, TopicName};

use super::snapshot::{Snapshot, TopicLag};
use crate::api::access::topic_without_acl_check;

/// A group and its committed offsets, sorted by topic.
pub(super) type GroupProgress = (GroupId, Vec<PartitionProgress>);

pub(super) struct Refresh {
    groups: Vec<GroupProgress>,
    /// The leaders' responses by topic name. Groups at the same offset share one query.
    statuses: BTreeMap<String, BTreeMap<OffsetQuery, Option<PartitionStatus>>>,
}

impl Refresh {
    pub(super) fn new(groups: Vec<GroupProgress>) -> Self {
        let mut statuses: BTreeMap<String, BTreeMap<_, _>> = BTreeMap::new();
        for (_, topic, partitions) in topics_of(&groups) {
            let queries = statuses.entry(topic.to_string()).or_default();
            queries.extend(partitions.iter().map(|it| (query_for(it), None)));
        }
        Self { groups, statuses }
    }

    pub(super) fn query_count(&self) -> usize {
        self.statuses.values().map(BTreeMap::len).sum()
    }

    /// Returns the requests for each leader. Partitions without a leader stay unknown.
    pub(super) fn requests(
        &self,
        image: &Image,
    ) -> BTreeMap<BrokerId, Vec<DescribeConfigsRequest>> {
        let mut by_leader: BTreeMap<BrokerId, Vec<(&str, OffsetQuery)>> = BTreeMap::new();
        for (name, queries) in &self.statuses {
            let topic = topic_without_acl_check(image, name);
            for query in queries.keys() {
                if let Some(partition) = topic.and_then(|topic| topic.partition(query.partition)) {
                    let leader_queries = by_leader.entry(partition.leader).or_default();
                    leader_queries.push((name, *query));
                }
            }
        }
        by_leader.remove(&BrokerId::NONE);
        let requests = by_leader.into_iter().map(|(leader, queries)| {
            let chunks = queries.chunks(KEYS_PER_REQUEST_MAX);
            (leader, chunks.map(build_request).collect())
        });
        requests.collect()
    }

    pub(super) fn add_response(&mut self, response: &DescribeConfigsResponse) {
        for result in &response.results {
            let Some(statuses) = self.statuses.get_mut(result.resource_name.as_str()) else {
                continue;
            };
            for entry in &result.configs {
                let query = OffsetQuery::decode(&entry.name);
                if let Some(status) = query.and_then(|query| statuses.get_mut(&query)) {
                    *status = entry.value.as_deref().and_then(PartitionStatus::decode);
                }
            }
        }
    }

    pub(super) fn finish(self) -> Snapshot {
        let topics = topics_of(&self.groups).map(|(group, topic, partitions)| {
            let statuses = self.statuses.get(topic.as_str());
            let mut lag = TopicLag::new(group.clone(), topic.clone());
            for progress in partitions {
                let status = statuses.and_then(|it| it.get(&query_for(progress))?.as_ref());
                lag.add_partition(progress, status);
            }
            lag
        });
        Snapshot::new(topics.collect())
    }
}

/// Returns the committed offsets of each pair of a group and a topic.
fn topics_of(
    groups: &[GroupProgress],
) -> impl Iterator<Item = (&GroupId, &TopicName, &[PartitionProgress])> {
    groups.iter().flat_map(|(group, partitions)| {
        let topics = partitions.chunk_by(|first, second| first.topic == second.topic);
        topics.map(move |partitions| (group, &partitions[0].topic, partitions))
    })
}

fn query_for(progress: &PartitionProgress) -> OffsetQuery {
    OffsetQuery {
        partition: progress.partition,
        offset: progress.offset,
    }
}

/// Builds a request from queries that are sorted by topic.
fn build_request(queries: &[(&str, OffsetQuery)]) -> DescribeConfigsRequest {
    let topics = queries.chunk_by(|(first, _), (second, _)| first == second);
    let resources = topics.map(|queries| {
        let keys = queries.iter().map(|(_, query)| Text::from(query.encode()));
        DescribeConfigsResource {
            resource_type: ConfigResourceType::TOPIC.0,
            resource_name: queries[0].0.into(),
            configuration_keys: Some(keys.collect()),
        }
    });
    DescribeConfigsRequest {
        resources: resources.collect(),
        ..DescribeConfigsRequest::default()
    }
}
