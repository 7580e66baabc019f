//! Carries timeline messages in DescribeConfigs requests and responses.

use metadata::ConfigResourceType;
use protocol::messages::describe_configs::{
    DescribeConfigsRequest, DescribeConfigsResource, DescribeConfigsResourceResult,
    DescribeConfigsResponse, DescribeConfigsResult,
};
use protocol::messages::envelope::{EnvelopeRequest, EnvelopeResponse};
use protocol::{ErrorCode, decode_response, encode_request};
use timeline_core::{Message, SyncStatus, TIMELINE_KEY};

/// The DescribeConfigs version inside an envelope.
const VERSION: i16 = 4;

fn keys(request: &DescribeConfigsRequest) -> impl Iterator<Item = &str> {
    let resource = request.resources.first().filter(|it| {
        request.resources.len() == 1
            && it.resource_type == ConfigResourceType::BROKER.0
            && it.resource_name.is_empty()
    });
    let keys = resource.and_then(|it| it.configuration_keys.as_ref());
    keys.into_iter().flatten().map(|key| key.as_str())
}

#[must_use]
pub fn is_timeline_request(request: &DescribeConfigsRequest) -> bool {
    keys(request).next() == Some(TIMELINE_KEY)
}

pub fn parse_request(request: &DescribeConfigsRequest) -> Result<Message, ErrorCode> {
    Message::decode(keys(request)).ok_or(ErrorCode::InvalidRequest)
}

#[must_use]
pub fn response(message: Result<Message, ErrorCode>) -> DescribeConfigsResponse {
    let values = message.iter().flat_map(Message::encode);
    let configs = values.map(|value| DescribeConfigsResourceResult {
        name: TIMELINE_KEY.into(),
        value: Some(value.into()),
        read_only: true,
        ..DescribeConfigsResourceResult::default()
    });
    DescribeConfigsResponse {
        results: vec![DescribeConfigsResult {
            configs: configs.collect(),
            error_code: message.err().unwrap_or(ErrorCode::None).code(),
            error_message: None,
            resource_type: ConfigResourceType::BROKER.0,
            ..DescribeConfigsResult::default()
        }],
        ..DescribeConfigsResponse::default()
    }
}

/// Wraps a message for a controller. Without a client principal, the controller authorizes the
/// request as the sending node.
#[must_use]
pub fn envelope(message: &Message) -> EnvelopeRequest {
    let request = DescribeConfigsRequest {
        resources: vec![DescribeConfigsResource {
            resource_type: ConfigResourceType::BROKER.0,
            resource_name: "".into(),
            configuration_keys: Some(message.encode().into_iter().map(Into::into).collect()),
        }],
        ..DescribeConfigsRequest::default()
    };
    let frame = encode_request(VERSION, 0, None, &request).expect("lines and cursors are bounded");
    EnvelopeRequest {
        request_data: frame.into_bytes().expect("the frame is in memory"),
        request_principal: None,
        ..EnvelopeRequest::default()
    }
}

/// Returns the controller's message, or the reason why the response has none.
pub fn parse_envelope(envelope: EnvelopeResponse) -> Result<Message, SyncStatus> {
    let transient = [
        ErrorCode::NotController,
        ErrorCode::ClusterAuthorizationFailed,
    ];
    if transient.iter().any(|it| it.code() == envelope.error_code) {
        return Err(SyncStatus::Unreachable);
    }
    let message = envelope.response_data.and_then(|data| {
        let (_, response) = decode_response::<DescribeConfigsRequest>(VERSION, data).ok()?;
        let configs = &response.results.first()?.configs;
        Message::decode(configs.iter().filter_map(|it| it.value.as_deref()))
    });
    message.ok_or(SyncStatus::Unsupported)
}
