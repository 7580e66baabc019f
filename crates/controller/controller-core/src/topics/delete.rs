//! Topic deletion.

use std::collections::BTreeSet;

use metadata::records::RemoveTopicRecord;
use types::{TopicId, TopicName};

use crate::decision::Decision;
use crate::policy::Cluster;

/// No topic has this ID.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
#[error("This server does not host this topic ID: {0}.")]
pub struct UnknownTopicId(pub TopicId);

/// Deletes topics by ID, returning each topic's name or an error in request order. Brokers delete a
/// topic's data only after they see its `RemoveTopicRecord`.
pub fn decide_delete_topics(
    cluster: Cluster<'_>,
    ids: &[TopicId],
) -> Decision<Vec<Result<TopicName, UnknownTopicId>>> {
    let mut records = Vec::new();
    let mut results = Vec::with_capacity(ids.len());
    let mut removed = BTreeSet::new();
    for &id in ids {
        let topic = cluster
            .image
            .topics()
            .by_id(id)
            .filter(|_| removed.insert(id));
        results.push(
            topic
                .map(|topic| topic.name.clone())
                .ok_or(UnknownTopicId(id)),
        );
        if topic.is_some() {
            records.push(RemoveTopicRecord { topic_id: id }.into());
        }
    }
    Decision::atomic(records, results)
}
