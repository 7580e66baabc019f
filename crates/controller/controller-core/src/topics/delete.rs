//! Topic deletion.

use std::collections::BTreeSet;

use metadata::internal_topics::REMOTE_LOG_METADATA;
use metadata::records::RemoveTopicRecord;
use types::{TopicId, TopicName};

use crate::decision::Decision;
use crate::policy::Cluster;
use crate::tiering::dependent_topic;

#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum DeleteTopicError {
    #[error("This server does not host this topic ID: {0}.")]
    UnknownTopicId(TopicId),
    /// The topic is the catalogue of remote segments, and the named topic is tiered.
    #[error(
        "__remote_log_metadata cannot be deleted while tiered topics such as {0} exist: their \
         remote segments would become unreadable."
    )]
    CatalogueInUse(String),
    /// The topic is the catalogue, and tiered storage is enabled. The controller cannot read it.
    #[error(
        "__remote_log_metadata cannot be deleted while tiered storage is enabled: it may list the \
         objects of deleted topics, which could then be neither restored nor purged. First restart \
         the controllers with remote.log.storage.system.enable=false."
    )]
    TieringEnabled,
}

/// Deletes topics by ID, returning each topic's name or an error in request order. Brokers delete a
/// topic's data only after they see its `RemoveTopicRecord`.
pub fn decide_delete_topics(
    cluster: Cluster<'_>,
    ids: &[TopicId],
) -> Decision<Vec<Result<TopicName, DeleteTopicError>>> {
    let mut records = Vec::new();
    let mut removed = BTreeSet::new();
    let delete = |&id: &TopicId| {
        let topic = cluster.image.topics().by_id(id);
        let topic = topic.filter(|_| removed.insert(id));
        let topic = topic.ok_or(DeleteTopicError::UnknownTopicId(id))?;
        if let Some(tiered) = dependent_topic(cluster.image, topic.name.as_str()) {
            return Err(DeleteTopicError::CatalogueInUse(tiered));
        }
        let config = cluster.settings.node_config.as_deref();
        if topic.name.as_str() == REMOTE_LOG_METADATA && config.is_some_and(|it| it.tiering.enabled)
        {
            return Err(DeleteTopicError::TieringEnabled);
        }
        records.push(
            RemoveTopicRecord {
                topic_id: id,
                sets_logs_aside: false,
            }
            .into(),
        );
        Ok(topic.name.clone())
    };
    let results = ids.iter().map(delete).collect();
    Decision::atomic(records, results)
}
