//! Converts between the quorum's messages and Kafka's protocol messages.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use codec::{DecodeError, Text};
use environment::{Endpoint, OutgoingRequest};
use metadata::MetadataVersion;
use peers::parse_response;
use protocol::ErrorCode;
use protocol::messages::{
    begin_quorum_epoch, end_quorum_epoch, fetch, fetch_snapshot, vote as votes,
};
use quorum_core::{QuorumError, Request, Response};
use types::BrokerId;

use super::EmbeddedSettings;

mod epoch;
mod log;
mod vote;

pub(crate) use epoch::{
    begin_response, end_response, invalid_begin_response, invalid_end_response, read_begin_request,
    read_end_request,
};
pub use log::{
    MetadataFetchRequest, fetch_response, read_fetch_request, read_snapshot_request,
    snapshot_error_response, snapshot_response,
};
pub(crate) use vote::{invalid_vote_response, read_vote_request, vote_response};

type Voters = BTreeMap<BrokerId, Endpoint>;

/// The APIs that voters use among themselves.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Api {
    Vote,
    BeginQuorumEpoch,
    EndQuorumEpoch,
    Fetch,
    FetchSnapshot,
}

impl Api {
    pub(crate) fn of(request: &Request) -> Self {
        match request {
            Request::Vote(_) => Self::Vote,
            Request::BeginQuorumEpoch(_) => Self::BeginQuorumEpoch,
            Request::EndQuorumEpoch(_) => Self::EndQuorumEpoch,
            Request::Fetch(_) => Self::Fetch,
            Request::FetchSnapshot(_) => Self::FetchSnapshot,
        }
    }
}

fn to_text(value: &Option<String>) -> Option<Text> {
    value.as_deref().map(Text::from)
}

fn to_owned_string(value: &Option<Text>) -> Option<String> {
    value.as_ref().map(|value| value.as_str().to_owned())
}

fn encode_node_id(node: Option<BrokerId>) -> i32 {
    node.unwrap_or(BrokerId::NONE).0
}

fn decode_node_id(id: i32) -> Option<BrokerId> {
    (id >= 0).then_some(BrokerId(id))
}

/// Builds the protocol request for another voter. The committed `metadata.version` determines which
/// API versions that voter is sure to support.
pub(crate) fn build_request(
    request: &Request,
    to: BrokerId,
    wait: Duration,
    settings: &EmbeddedSettings,
    level: Option<MetadataVersion>,
) -> Arc<dyn OutgoingRequest> {
    let (client, voters) = ("raft-client", &settings.voters);
    match request {
        Request::Vote(request) => {
            peers::negotiated_request(vote::vote_request(request, to), client, level)
        }
        Request::BeginQuorumEpoch(request) => {
            peers::negotiated_request(epoch::begin_request(request, to, voters), client, level)
        }
        Request::EndQuorumEpoch(request) => {
            peers::negotiated_request(epoch::end_request(request, voters), client, level)
        }
        Request::Fetch(request) => {
            let request = log::fetch_request(request, wait, settings.fetch_bytes_max);
            peers::negotiated_request(request, client, level)
        }
        Request::FetchSnapshot(request) => {
            let request = log::snapshot_request(request, settings.fetch_snapshot_bytes_max);
            peers::negotiated_request(request, client, level)
        }
    }
}

/// Decodes a response into the quorum's message and any records or snapshot bytes that it carries.
pub(crate) fn decode_response(
    api: Api,
    encoded: environment::Response,
) -> Result<(Response, Option<Bytes>), DecodeError> {
    Ok(match api {
        Api::Vote => {
            let response = parse_response::<votes::VoteRequest>(encoded)?;
            (Response::Vote(vote::read_vote_response(&response)), None)
        }
        Api::BeginQuorumEpoch => {
            let response = parse_response::<begin_quorum_epoch::BeginQuorumEpochRequest>(encoded)?;
            let partition = response
                .topics
                .first()
                .and_then(|topic| topic.partitions.first());
            let partition = partition.map(|it| epoch::PartitionResult {
                error_code: it.error_code,
                leader_id: it.leader_id,
                leader_epoch: it.leader_epoch,
            });
            (
                Response::Epoch(epoch::read_epoch_response(response.error_code, partition)),
                None,
            )
        }
        Api::EndQuorumEpoch => {
            let response = parse_response::<end_quorum_epoch::EndQuorumEpochRequest>(encoded)?;
            let partition = response
                .topics
                .first()
                .and_then(|topic| topic.partitions.first());
            let partition = partition.map(|it| epoch::PartitionResult {
                error_code: it.error_code,
                leader_id: it.leader_id,
                leader_epoch: it.leader_epoch,
            });
            (
                Response::Epoch(epoch::read_epoch_response(response.error_code, partition)),
                None,
            )
        }
        Api::Fetch => {
            let response = parse_response::<fetch::FetchRequest>(encoded)?;
            let (response, records) = log::read_fetch_response(response);
            (Response::Fetch(response), records)
        }
        Api::FetchSnapshot => {
            let response = parse_response::<fetch_snapshot::FetchSnapshotRequest>(encoded)?;
            let (chunk, bytes) = log::read_snapshot_response(response);
            (Response::Snapshot(chunk), bytes)
        }
    })
}

/// Returns Kafka's error code for a rejection.
#[must_use]
pub fn to_error_code(error: QuorumError) -> ErrorCode {
    match error {
        QuorumError::Fenced => ErrorCode::FencedLeaderEpoch,
        QuorumError::Unknown => ErrorCode::UnknownLeaderEpoch,
        QuorumError::ClusterId => ErrorCode::InconsistentClusterId,
        QuorumError::VoterSet => ErrorCode::InconsistentVoterSet,
        QuorumError::Invalid => ErrorCode::InvalidRequest,
        QuorumError::NotLeader => ErrorCode::NotLeaderOrFollower,
        QuorumError::NoSnapshot => ErrorCode::SnapshotNotFound,
        QuorumError::Position => ErrorCode::PositionOutOfRange,
    }
}

fn from_error_code(code: i16) -> Option<QuorumError> {
    const QUORUM_ERRORS: [QuorumError; 8] = [
        QuorumError::Fenced,
        QuorumError::Unknown,
        QuorumError::ClusterId,
        QuorumError::VoterSet,
        QuorumError::Invalid,
        QuorumError::NotLeader,
        QuorumError::NoSnapshot,
        QuorumError::Position,
    ];
    if code == 0 {
        return None;
    }
    let matching = QUORUM_ERRORS
        .into_iter()
        .find(|error| to_error_code(*error) as i16 == code);
    Some(matching.unwrap_or(QuorumError::Invalid))
}

/// Returns whether the error applies to the whole request rather than to a partition.
fn is_top_level(error: QuorumError) -> bool {
    error == QuorumError::ClusterId
}

/// Returns the top-level and the partition-level error code. At most one of them is nonzero.
fn error_codes(error: Option<QuorumError>) -> (i16, i16) {
    let code = error.map_or(0, |error| to_error_code(error) as i16);
    if error.is_some_and(is_top_level) {
        (code, 0)
    } else {
        (0, code)
    }
}

fn leader_endpoint(leader: Option<BrokerId>, voters: &Voters) -> Option<(i32, Text, u16)> {
    let leader = leader?;
    let endpoint = voters.get(&leader)?;
    Some((leader.0, endpoint.host.as_str().into(), endpoint.port))
}
