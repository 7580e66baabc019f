//! Handles DeleteShareGroupOffsets, which deletes an empty share group's state of whole topics.

use std::collections::BTreeSet;
use std::sync::{Arc, OnceLock};

use authorizer_core::Change;
use environment::Reply;
use protocol::ErrorCode;
use protocol::messages::delete_share_group_offsets::{
    DeleteShareGroupOffsetsRequest, DeleteShareGroupOffsetsResponse as Response,
    DeleteShareGroupOffsetsResponseTopic as TopicResponse,
};
use replicas::runtime::context::Context;
use types::TopicId;

use super::{GroupRejection, authorize, partition_errors};
use crate::api::access::{Operation, Resource};
use crate::api::request::Request;
use crate::groups::deletion_audit::DeletionAudit;
use crate::share::Shares;

pub(crate) fn delete_share_group_offsets(
    shares: &Arc<Shares>,
    cx: &mut Context<'_>,
    request: &Request<'_>,
    body: DeleteShareGroupOffsetsRequest,
) -> Reply {
    let image = shares.shared.image.load_full();
    if let Err(rejection) = authorize(request, &image, Operation::Delete, &body.group_id) {
        return request.reply(&error_response(rejection));
    }
    let responses = body.topics.iter().map(|requested| {
        let topic = request
            .topics(&image)
            .by_name(&requested.topic_name, Operation::Read);
        TopicResponse {
            topic_name: requested.topic_name.detached(),
            topic_id: topic.map(|it| it.id).unwrap_or_default(),
            error_code: topic.err().map_or(0, ErrorCode::code),
            error_message: None,
        }
    });
    let mut responses: Vec<TopicResponse> = responses.collect();
    let topics = responses
        .iter()
        .filter(|it| it.error_code == 0)
        .map(|it| it.topic_id)
        .collect();
    let (id, name) = ((&*body.group_id).into(), body.group_id.detached());
    let audit = DeletionAudit::new(request);
    let deleted: Arc<OnceLock<BTreeSet<TopicId>>> = Arc::default();
    let (started, to_delete) = (audit.clone(), Arc::clone(&deleted));
    shares.groups.submit(
        cx,
        request.to,
        &body.group_id,
        |groups, ticket, step| {
            started.mark_started();
            to_delete.get_or_init(|| groups.delete_share_offsets(ticket, &id, &topics, step));
        },
        move |result| {
            let errors = partition_errors(result);
            for topic in responses.iter_mut().filter(|it| it.error_code == 0) {
                if !deleted.get().is_some_and(|it| it.contains(&topic.topic_id)) {
                    topic.topic_id = TopicId::ZERO;
                    topic.error_code = ErrorCode::UnknownTopicOrPartition.code();
                    topic.error_message = Some("The group has no offsets for the topic".into());
                    continue;
                }
                topic.error_code = match &errors {
                    Ok(errors) => errors
                        .iter()
                        .find(|it| it.0.0 == topic.topic_id)
                        .map_or(0, |it| *it.1),
                    Err((error, _)) => error.code(),
                };
                let change = Change::of("delete_offset", Resource::group(&name));
                let error =
                    ErrorCode::from_code(topic.error_code).unwrap_or(ErrorCode::UnknownServerError);
                audit.finish(error, [change.with("topic", topic.topic_name.as_str())]);
            }
            errors.map_or_else(error_response, |_| Response {
                responses,
                ..Response::default()
            })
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
