//! Decodes request headers and routes each request to its handler.

mod admission;
mod api_versions;
pub(crate) mod apis;
pub(crate) mod gate;
mod not_supported;
mod required_logs;
pub(crate) mod versions;

use std::cell::Cell;
use std::time::Duration;

use bytes::Bytes;
use environment::{AuthenticationState, ConnectionInfo, Reply, RequestId};
use protocol::{ApiKey, HeaderError, decode_request_header};
use replicas::runtime::context::Context;
use replicas::runtime::return_address::ReturnAddress;

use self::api_versions::api_versions_unsupported;
use self::apis::Route;
use crate::admin::forwarding::RequestKind;
use crate::api::access::{authorizer, requester};
use crate::api::quotas;
use crate::api::request::{Body, Request};
use crate::broker::Broker;

/// Decodes a request and passes it to its handler or forwards it to the controller.
pub(crate) fn dispatch(
    broker: &Broker,
    cx: &mut Context<'_>,
    from: &ConnectionInfo,
    id: RequestId,
    frame: Bytes,
) -> Reply {
    let (header, reader) = match decode_request_header(frame.clone()) {
        Ok(decoded) => decoded,
        Err(error) => return reject_header(broker, id, &error),
    };
    let Some(key) = ApiKey::from_code(header.api_key) else {
        return Reply::Close(format!("unknown API key {}", header.api_key));
    };
    let version = header.api_version;
    let Some(api) = versions::find(key, version) else {
        return Reply::Close(versions::unsupported_message(key, version));
    };
    broker.shared.counters.count_request(key);
    // Requests from this process and WriteTxnMarkers are exempt from quotas. Produce and Fetch
    // apply their own quotas.
    let is_limited =
        from.authentication != AuthenticationState::OwnProcess && key != ApiKey::WriteTxnMarkers;
    let throttle_time = match key {
        _ if !is_limited => Duration::ZERO,
        ApiKey::Produce | ApiKey::Fetch => Duration::ZERO,
        _ => {
            let client = quotas::client_name(&from.principal, header.client_id.as_ref());
            let now = cx.now.instant;
            broker.quotas.request_time_throttle(client, now)
        }
    };
    let request = Request {
        from,
        to: ReturnAddress {
            id,
            api: key,
            version,
            correlation_id: header.correlation_id,
            throttle_time_ms: quotas::milliseconds(throttle_time),
        },
        size_bytes: frame.len(),
        counts_toward_time_quota: Cell::new(is_limited),
        client_id: header.client_id.clone(),
        metadata: &broker.shared.image,
        authorizer: authorizer(&broker.shared.config),
        requester: requester(&broker.shared.config, from, key),
    };
    let header = &header;
    let reply = match api.route {
        Route::Here(handler) => handler(broker, cx, &request, Body { header, reader }),
        Route::Controller(prepare) => match prepare(broker, &request, frame) {
            Ok(frame) => broker
                .forwarding
                .forward(cx, &request, frame, RequestKind::Mutating),
            Err(reply) => reply,
        },
        Route::ControllerReads => {
            broker
                .forwarding
                .forward(cx, &request, frame, RequestKind::ReadOnly)
        }
    };
    if request.counts_toward_time_quota.get() {
        broker
            .quotas
            .record_request_time(request.client(), cx.now.instant);
    }
    reply
}

/// Handles an invalid or unsupported request header. An ApiVersions request receives the supported
/// versions. Any other request closes the connection, as in Kafka.
fn reject_header(broker: &Broker, id: RequestId, error: &HeaderError) -> Reply {
    match *error {
        HeaderError::UnsupportedVersion {
            api: ApiKey::ApiVersions,
            correlation_id,
            ..
        } => {
            let to = ReturnAddress {
                id,
                api: ApiKey::ApiVersions,
                version: 0,
                correlation_id,
                throttle_time_ms: 0,
            };
            api_versions_unsupported(&broker.shared, to)
        }
        HeaderError::UnsupportedVersion {
            api, api_version, ..
        } => Reply::Close(versions::unsupported_message(api, api_version)),
        _ => Reply::Close(error.to_string()),
    }
}
