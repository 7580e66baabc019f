//! Fetch (1) and FetchSnapshot (59) of the metadata log.

use environment::Reply;
use metadata_store::{Effects, migration_id, wire};
use protocol::ErrorCode;
use protocol::messages::fetch::{FetchRequest, FetchResponse};
use protocol::messages::fetch_snapshot::FetchSnapshotRequest;
use quorum_core::FetchPlan;
use types::Uuid;

use super::{IncomingRequest, decode_body};
use crate::publisher::ParkedFetch;
use crate::settings::ControllerStore;
use crate::state::State;

pub(super) fn fetch(
    state: &mut State,
    incoming: IncomingRequest<'_>,
    effects: &mut Effects,
) -> Reply {
    let (now, to) = (incoming.now, incoming.to);
    let request = match decode_body::<FetchRequest>(incoming) {
        Ok(request) => request,
        Err(reply) => return reply,
    };
    let Some(parsed) = wire::read_fetch_request(&request, to.version) else {
        // A controller serves only the metadata log.
        let error_code = ErrorCode::InvalidRequest.code();
        return to.reply(&FetchResponse {
            error_code,
            ..FetchResponse::default()
        });
    };
    // A broker that follows a quorum because ZooKeeper says so names that quorum as its rack.
    let expected_id = request.rack_id.parse::<Uuid>().ok();
    if expected_id.is_some() && expected_id != migration_id(state.image()) {
        return to.reply(&FetchResponse {
            error_code: ErrorCode::InconsistentClusterId.code(),
            ..FetchResponse::default()
        });
    }
    let mut parked = ParkedFetch::new(to, parsed, now.instant);
    let fetched = state.fetch_log(now, &mut parked.request.fetch, effects);
    let fetched = state.check_fetcher_history(&parked.request, fetched);
    if state.publisher.is_due(&parked, &fetched, now.instant) || state.publisher.is_full() {
        if matches!(fetched.outcome, FetchPlan::Rejected(_)) {
            state.probe_active_controller(now);
        }
        let controllers = state.controllers();
        let response = state.publisher.respond(&parked, fetched, &controllers);
        return to.reply(&response);
    }
    state.publisher.park(parked);
    Reply::Later
}

pub(super) fn fetch_snapshot(state: &mut State, incoming: IncomingRequest<'_>) -> Reply {
    let (to, now) = (incoming.to, incoming.now);
    let request = match decode_body::<FetchSnapshotRequest>(incoming) {
        Ok(request) => request,
        Err(reply) => return reply,
    };
    let Some((parsed, bytes_max)) = wire::read_snapshot_request(&request) else {
        return to.reply(&wire::snapshot_error_response(ErrorCode::InvalidRequest));
    };
    let (chunk, leader) = match &mut state.store {
        ControllerStore::Embedded(store) => {
            store.prepare_download(now.instant, &parsed);
            (
                store.read_snapshot_chunk(&parsed, bytes_max),
                store.leader(),
            )
        }
        ControllerStore::Zookeeper(store) => (
            store.read_snapshot_chunk(&parsed, bytes_max),
            store.leader(),
        ),
        ControllerStore::Memory(_) => {
            return to.reply(&wire::snapshot_error_response(ErrorCode::SnapshotNotFound));
        }
    };
    let controllers = state.controllers();
    to.reply(&wire::snapshot_response(
        &parsed,
        chunk,
        leader,
        &controllers,
    ))
}
