//! Handles AlterShareGroupOffsets, which sets the start offsets of an empty share group.

use std::collections::BTreeMap;
use std::sync::Arc;

use environment::Reply;
use protocol::ErrorCode;
use protocol::messages::alter_share_group_offsets::{
    AlterShareGroupOffsetsRequest, AlterShareGroupOffsetsResponse as Response,
    AlterShareGroupOffsetsResponsePartition as PartitionResponse,
    AlterShareGroupOffsetsResponseTopic as TopicResponse,
};
use replicas::runtime::context::Context;
use types::{Offset, PartitionIndex};

use super::{GroupRejection, authorize, partition_errors};
use crate::api::access::Operation;
use crate::api::request::Request;
use crate::share::Shares;

pub(crate) fn alter_share_group_offsets(
    shares: &Arc<Shares>,
    cx: &mut Context<'_>,
    request: &Request<'_>,
    body: AlterShareGroupOffsetsRequest,
) -> Reply {
    let image = shares.shared.image.load_full();
    if let Err(rejection) = authorize(request, &image, Operation::Read, &body.group_id) {
        return request.reply(&error_response(rejection));
    }
    let mut offsets = BTreeMap::new();
    let mut responses = Vec::new();
    for requested in &body.topics {
        let topic = request
            .topics(&image)
            .by_name(&requested.topic_name, Operation::Read);
        let partitions = requested.partitions.iter().map(|it| {
            let index = PartitionIndex(it.partition_index);
            let error = match topic {
                Err(error) => error,
                Ok(topic) if topic.partition(index).is_none() => ErrorCode::UnknownTopicOrPartition,
                Ok(topic) => {
                    offsets.insert((topic.id, index), Offset(it.start_offset).max(Offset::NONE));
                    ErrorCode::None
                }
            };
            PartitionResponse {
                partition_index: index.0,
                error_code: error.code(),
                error_message: None,
            }
        });
        responses.push(TopicResponse {
            topic_name: requested.topic_name.detached(),
            topic_id: topic.map(|it| it.id).unwrap_or_default(),
            partitions: partitions.collect(),
        });
    }
    let id = (&*body.group_id).into();
    shares.groups.submit(
        cx,
        request.to,
        &body.group_id,
        |groups, ticket, step| groups.alter_share_offsets(ticket, &id, offsets, step),
        |result| {
            let errors = match partition_errors(result) {
                Ok(errors) => errors,
                Err(rejection) => return error_response(rejection),
            };
            for topic in &mut responses {
                for partition in &mut topic.partitions {
                    let key = (topic.topic_id, PartitionIndex(partition.partition_index));
                    partition.error_code =
                        errors.get(&key).copied().unwrap_or(partition.error_code);
                }
            }
            Response {
                responses,
                ..Response::default()
            }
        },
    )
}

fn error_response((error, error_message): GroupRejection) -> Response {
    Response {
        error_code: error.code(),
        error_message,
        ..Response::default()
    }
}
