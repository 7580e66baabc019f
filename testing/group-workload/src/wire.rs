//! The interface between the members and the code that sends their requests.

use std::time::Duration;

use bytes::Bytes;
use protocol::messages::find_coordinator::FindCoordinatorRequest;
use protocol::{ErrorCode, Frame, Request, decode_response, encode_request};

const FIND_COORDINATOR_VERSION: i16 = 4;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Destination {
    AnyBroker,
    Broker(i32),
}

/// The next step of a member.
#[derive(Debug)]
pub enum Step {
    Wait(Duration),
    Send(Destination, Frame),
}

/// The reason why a request has no response.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum RequestFailure {
    /// The request never left the client.
    NotSent,
    /// The broker may have handled the request, or may still handle it at any later time.
    Unanswered,
}

pub(crate) fn encode<R: Request>(version: i16, request: &R) -> Frame {
    // The correlation ID is constant because each member has one request in flight.
    encode_request(version, 1, Some("member"), request)
        .unwrap_or_else(|error| panic!("cannot encode {} v{version}: {error}", R::NAME))
}

pub(crate) fn decode<R: Request>(version: i16, response: Bytes) -> Result<R::Response, ErrorCode> {
    let decoded = decode_response::<R>(version, response);
    decoded
        .map(|(_, response)| response)
        .map_err(|_| ErrorCode::CorruptMessage)
}

pub(crate) fn check_error_code(code: i16) -> Result<(), ErrorCode> {
    match ErrorCode::from_code(code).unwrap_or(ErrorCode::UnknownServerError) {
        ErrorCode::None => Ok(()),
        error => Err(error),
    }
}

/// Returns whether the client must look up the coordinator again. The request may have taken
/// effect.
pub(crate) fn is_coordinator_error(error: ErrorCode) -> bool {
    matches!(
        error,
        ErrorCode::NotCoordinator
            | ErrorCode::CoordinatorNotAvailable
            | ErrorCode::CoordinatorLoadInProgress
            | ErrorCode::RequestTimedOut
    )
}

pub(crate) fn find_coordinator(group: &'static str) -> Frame {
    let request = FindCoordinatorRequest {
        coordinator_keys: vec![group.into()],
        ..FindCoordinatorRequest::default()
    };
    encode(FIND_COORDINATOR_VERSION, &request)
}

pub(crate) fn decode_coordinator(response: Bytes) -> Result<i32, ErrorCode> {
    let response = decode::<FindCoordinatorRequest>(FIND_COORDINATOR_VERSION, response)?;
    let coordinator = response.coordinators.first();
    let coordinator = coordinator.ok_or(ErrorCode::CorruptMessage)?;
    check_error_code(coordinator.error_code).map(|()| coordinator.node_id)
}
