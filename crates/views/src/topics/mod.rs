//! Lists, describes, creates, deletes and restores topics.

mod create;
mod delete;
mod describe;
mod list;
pub mod restore;

use client::{ClientError, Cluster, TopicState};
use protocol::ErrorCode;

pub use create::{PartitionIncrease, TopicCreation, add_partitions, create};
pub use delete::{TopicDeletion, describe_loss};
pub use describe::{PartitionDescription, PartitionFilter, TopicDescription, describe};
pub use list::{TopicSummary, list};

/// Returns the metadata of one topic.
pub fn find(cluster: &mut Cluster, name: &str) -> Result<TopicState, ClientError> {
    only_topic(cluster.topics(Some(&[name.to_owned()]))?, name)
}

/// Like [`find`], but includes the ELR and the replicas that are being added.
pub fn find_detailed(cluster: &mut Cluster, name: &str) -> Result<TopicState, ClientError> {
    let names = [name.to_owned()];
    only_topic(
        cluster.with_adding_replicas(|it| it.describe_topics(Some(&names)))?,
        name,
    )
}

fn only_topic(mut topics: Vec<TopicState>, name: &str) -> Result<TopicState, ClientError> {
    topics.pop().ok_or_else(|| {
        let code = ErrorCode::UnknownTopicOrPartition.code();
        ClientError::rejected(format!("topic {name}"), code, None)
    })
}
