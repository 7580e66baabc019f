//! Handles AlterReplicaLogDirs (KIP-113).
//!
//! For a replica that this broker does not host yet, the requested directory is remembered and used
//! when the replica is created. An existing replica moves in the background, and naming its current
//! directory cancels the move.

use std::path::Path;

use authorizer_core::Change;
use codec::Text;
use environment::Reply;
use protocol::ErrorCode;
use protocol::messages::alter_replica_log_dirs::{
    AlterReplicaLogDirPartitionResult, AlterReplicaLogDirTopicResult, AlterReplicaLogDirsRequest,
    AlterReplicaLogDirsResponse,
};
use replicas::Replicas;
use replicas::runtime::context::Context;
use replicas::runtime::shared::Shared;
use types::PartitionIndex;

use crate::api::access::{Operation, Resource, topic_without_acl_check};
use crate::api::request::Request;

/// Maximum length of `TOPIC-PARTITION`, so that the name of its `-future` directory has at most 255
/// characters.
const PARTITION_NAME_LENGTH_MAX: usize = 215;

pub(crate) fn alter_replica_log_dirs(
    shared: &Shared,
    replicas: &Replicas,
    cx: &mut Context<'_>,
    request: &Request<'_>,
    body: AlterReplicaLogDirsRequest,
) -> Reply {
    let allowed = request.check(Operation::Alter, Resource::CLUSTER);
    let mut changes = Vec::new();
    let mut assign = |topic: &Text, index: i32, path: &str| match allowed {
        Ok(()) => assign_directory(shared, replicas, cx, topic, index, path, &mut changes),
        Err(error) => error,
    };
    let mut results: Vec<AlterReplicaLogDirTopicResult> = Vec::new();
    for directory in &body.dirs {
        for topic in &directory.topics {
            let partition_result = |index: &i32| AlterReplicaLogDirPartitionResult {
                partition_index: *index,
                error_code: assign(&topic.name, *index, &directory.path).code(),
            };
            let partitions = topic.partitions.iter().map(partition_result);
            match results
                .iter_mut()
                .find(|result| result.topic_name == topic.name)
            {
                Some(result) => result.partitions.extend(partitions),
                None => results.push(AlterReplicaLogDirTopicResult {
                    topic_name: topic.name.clone(),
                    partitions: partitions.collect(),
                }),
            }
        }
    }
    request.origin().record_changes(changes);
    request.reply(&AlterReplicaLogDirsResponse {
        results,
        ..AlterReplicaLogDirsResponse::default()
    })
}

/// Assigns a replica to the log directory `path` and returns the error code for its partition.
fn assign_directory(
    shared: &Shared,
    replicas: &Replicas,
    cx: &mut Context<'_>,
    topic: &Text,
    index: i32,
    path: &str,
    changes: &mut Vec<Change>,
) -> ErrorCode {
    let path = Path::new(path);
    if !shared.config.log_dirs.iter().any(|entry| entry == path) {
        return ErrorCode::LogDirNotFound;
    }
    let mut online = replicas.online_directories().into_iter();
    let Some((directory_index, _)) = online.find(|(_, directory)| directory.path() == path) else {
        return ErrorCode::KafkaStorageError;
    };
    let index = PartitionIndex(index);
    let image = shared.image.load();
    let entry =
        topic_without_acl_check(&image, topic).filter(|entry| entry.partition(index).is_some());
    let hosted = entry.and_then(|entry| replicas.partitions.get(entry.id, index));
    let stays = hosted
        .as_ref()
        .is_some_and(|it| it.directory() == directory_index);
    if !stays && replicas.is_cordoned(path) {
        return ErrorCode::InvalidReplicaAssignment;
    }
    let Some(entry) = entry else {
        return ErrorCode::UnknownTopicOrPartition;
    };
    if format!("{}-{index}", entry.name).len() > PARTITION_NAME_LENGTH_MAX {
        return ErrorCode::InvalidTopicException;
    }
    let change = Change::of("set_log_dir", Resource::topic(topic))
        .with("partition", index.0)
        .with("log_dir", path.display());
    let Some(hosted) = hosted else {
        if replicas.not_hosted_error(entry.id, index) == ErrorCode::KafkaStorageError {
            return ErrorCode::KafkaStorageError;
        }
        let requested = &replicas.requested_directories;
        requested.add(entry.id, index, directory_index);
        changes.push(change);
        // This is the only API in which Kafka still returns REPLICA_NOT_AVAILABLE for a replica
        // that is not hosted locally.
        return ErrorCode::ReplicaNotAvailable;
    };
    match replicas.request_move(cx, &hosted, directory_index) {
        Ok(is_changed) => {
            changes.extend(is_changed.then_some(change));
            ErrorCode::None
        }
        Err(rejection) => {
            // The response has no field for an error message.
            tracing::warn!(
                partition = %hosted.name, to = %path.display(), %rejection,
                "cannot move a replica to another log directory"
            );
            ErrorCode::KafkaStorageError
        }
    }
}
