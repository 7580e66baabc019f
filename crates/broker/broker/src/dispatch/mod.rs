//! From the bytes of a request to its handler.

mod api_versions;
pub(crate) mod apis;
mod not_supported;
pub(crate) mod versions;

use std::cell::Cell;
use std::time::Duration;

use bytes::Bytes;
use environment::{ConnectionInfo, LoginState, Reply, RequestId};
use protocol::{ApiKey, HeaderError, decode_request_header};
use replicas::runtime::context::Context;
use replicas::runtime::return_address::ReturnAddress;

use self::api_versions::api_versions_unsupported;
use self::apis::{Body, Route};
use crate::admin::forwarding;
use crate::api::quotas;
use crate::api::request::Request;
use crate::broker::Broker;

/// Decodes a request and hands it to who answers it.
pub(crate) fn dispatch(
    broker: &Broker,
    cx: &mut Context<'_>,
    from: &ConnectionInfo,
    id: RequestId,
    frame: Bytes,
) -> Reply {
    let (header, reader) = match decode_request_header(frame.clone()) {
        Ok(decoded) => decoded,
        Err(error) => return refuse_header(broker, id, &error),
    };
    let Some(key) = ApiKey::from_code(header.api_key) else {
        return Reply::Close(format!("unknown API key {}", header.api_key));
    };
    let version = header.api_version;
    let Some(api) = versions::find(key, version) else {
        return Reply::Close(versions::refusal(key, version));
    };
    broker.shared.counters.request(key);
    // What nodes ask of each other is not limited. Produce and Fetch look after their quotas themselves.
    let is_limited = from.login != LoginState::OwnProcess && key != ApiKey::WriteTxnMarkers;
    let throttle_time = match key {
        _ if !is_limited => Duration::ZERO,
        ApiKey::Produce | ApiKey::Fetch => Duration::ZERO,
        _ => {
            let client = quotas::name(&from.principal, header.client_id.as_ref());
            let now = cx.now.instant;
            broker.clients.quotas.throttle_by_time(client, now)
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
        bytes: frame.len(),
        takes_time: Cell::new(is_limited),
        client_id: header.client_id.clone(),
        authorizer: broker.authorizer(),
        requester: broker.requester(from, key),
    };
    let header = &header;
    let reply = match api.route {
        Route::Here(handler) => handler(broker, cx, &request, Body { header, reader }),
        Route::Controller(prepare) => match prepare(broker, &request, frame) {
            Ok(frame) => forwarding::forward(broker, cx, &request, frame, false),
            Err(reply) => reply,
        },
        Route::ControllerReads => forwarding::forward(broker, cx, &request, frame, true),
    };
    if request.takes_time.get() {
        broker
            .clients
            .quotas
            .note_time(request.client(), cx.now.instant);
    }
    reply
}

/// What a request gets whose header leads nowhere: clients learn the versions from ApiVersions, and for everything else
/// Kafka closes the connection.
fn refuse_header(broker: &Broker, id: RequestId, error: &HeaderError) -> Reply {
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
            api_versions_unsupported(broker, to)
        }
        HeaderError::UnsupportedVersion {
            api, api_version, ..
        } => Reply::Close(versions::refusal(api, api_version)),
        _ => Reply::Close(error.to_string()),
    }
}
