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
use protocol::messages::describe_cluster::DescribeClusterRequest;
use protocol::messages::{
    begin_quorum_epoch, end_quorum_epoch, fetch, fetch_snapshot, vote as votes,
};
use quorum_core::{Failure, QuorumError, Request, Response};
use types::{BrokerId, LeaderEpoch};

use super::{EmbeddedSettings, VoterListener};

mod epoch;
mod history;
mod log;
mod vote;
mod voters;

pub(crate) use epoch::{
    begin_response, end_response, invalid_begin_response, invalid_end_response, read_begin_request,
    read_end_request,
};
pub(crate) use history::{decode_history, encode_history};
pub use log::{
    MetadataFetchRequest, fetch_response, read_fetch_request, read_snapshot_request,
    snapshot_error_response, snapshot_response,
};
pub(crate) use vote::{invalid_vote_response, read_vote_request, vote_response};
pub(crate) use voters::{
    VoterApi, add_voter_request, read_voter_response, remove_voter_request, update_voter_request,
};

const CLIENT_ID: &str = "raft-client";
/// The DescribeCluster endpoint type for controllers (KIP-919).
const CONTROLLER_ENDPOINT_TYPE: i8 = 2;

type Voters = BTreeMap<BrokerId, Endpoint>;

/// The APIs that voters use among themselves.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Api {
    Vote,
    BeginQuorumEpoch,
    EndQuorumEpoch,
    Fetch,
    FetchSnapshot,
    DescribeCluster,
}

impl Api {
    pub(crate) fn of(request: &Request) -> Self {
        match request {
            Request::Vote(_) => Self::Vote,
            Request::BeginQuorumEpoch(_) => Self::BeginQuorumEpoch,
            Request::EndQuorumEpoch(_) => Self::EndQuorumEpoch,
            Request::Fetch(_) => Self::Fetch,
            Request::FetchSnapshot(_) => Self::FetchSnapshot,
            Request::ClusterId => Self::DescribeCluster,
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
    own_listeners: impl FnOnce() -> Vec<VoterListener>,
    level: Option<MetadataVersion>,
    history: Bytes,
) -> Arc<dyn OutgoingRequest> {
    let client = CLIENT_ID;
    match request {
        Request::Vote(request) => {
            peers::negotiated_request(vote::vote_request(request, to, history), client, level)
        }
        Request::BeginQuorumEpoch(request) => peers::negotiated_request(
            epoch::begin_request(request, to, &own_listeners(), history),
            client,
            level,
        ),
        Request::EndQuorumEpoch(request) => peers::negotiated_request(
            epoch::end_request(request, &own_listeners(), history),
            client,
            level,
        ),
        Request::Fetch(request) => {
            let request = log::fetch_request(request, wait, settings.fetch_bytes_max, history);
            peers::negotiated_request(request, client, level)
        }
        Request::FetchSnapshot(request) => {
            let request = log::snapshot_request(request, settings.fetch_snapshot_bytes_max);
            peers::negotiated_request(request, client, level)
        }
        Request::ClusterId => {
            let request = DescribeClusterRequest {
                endpoint_type: CONTROLLER_ENDPOINT_TYPE,
                ..DescribeClusterRequest::default()
            };
            peers::negotiated_request(request, client, level)
        }
    }
}

/// The quorum's message in a response, and what the response carries besides it.
#[derive(Debug)]
pub(crate) struct DecodedResponse {
    pub(crate) response: Response,
    /// Records or snapshot bytes.
    pub(crate) payload: Option<Bytes>,
    /// The address of the leader that the response names.
    pub(crate) leader: Option<(BrokerId, Endpoint)>,
    /// The responder's encoded history, or nothing.
    pub(crate) history: Bytes,
}

impl DecodedResponse {
    fn epoch_and_error(&self) -> Option<(LeaderEpoch, Option<QuorumError>)> {
        match &self.response {
            Response::Vote(it) => Some((it.epoch, it.error)),
            Response::Epoch(it) => Some((it.epoch, it.error)),
            Response::Fetch(it) => Some((it.epoch, it.error)),
            Response::Snapshot(it) => Some((it.epoch, it.error)),
            Response::ClusterId(_) => None,
        }
    }

    pub(crate) fn epoch(&self) -> Option<LeaderEpoch> {
        Some(self.epoch_and_error()?.0)
    }

    pub(crate) fn error(&self) -> Option<QuorumError> {
        self.epoch_and_error()?.1
    }
}

/// Returns the first of a response's node endpoints, which is the leader's.
macro_rules! reported_leader {
    ($response:expr) => {
        $response.node_endpoints.first().and_then(|it| {
            let port = u16::try_from(i64::from(it.port)).ok()?;
            let host = it.host.as_str().to_owned();
            Some((BrokerId(it.node_id), Endpoint { host, port }))
        })
    };
}

/// Reads a BeginQuorumEpoch or EndQuorumEpoch response, which differ only in their types.
macro_rules! epoch_response {
    ($response:expr) => {{
        let partition = $response
            .topics
            .first()
            .and_then(|it| it.partitions.first());
        let partition = partition.map(|it| epoch::PartitionResult {
            error_code: it.error_code,
            leader_id: it.leader_id,
            leader_epoch: it.leader_epoch,
        });
        Response::Epoch(epoch::read_epoch_response($response.error_code, partition))
    }};
}

pub(crate) fn decode_response(
    api: Api,
    encoded: &environment::Response,
) -> Result<DecodedResponse, Failure> {
    match try_decode_response(api, encoded.clone()) {
        Ok(decoded) => decoded.ok_or(Failure::Rejected),
        Err(error) => {
            tracing::warn!(
                "cannot decode the response of another controller: {error}. Check that all \
                 controllers run a supported release"
            );
            Err(Failure::Rejected)
        }
    }
}

/// Returns `None` if the responder has not revealed its cluster ID.
fn try_decode_response(
    api: Api,
    encoded: environment::Response,
) -> Result<Option<DecodedResponse>, DecodeError> {
    let mut history = Bytes::new();
    let (leader, response, payload) = match api {
        Api::Vote => {
            let response = parse_response::<votes::VoteRequest>(encoded)?;
            history = response.epoch_history.clone();
            let vote = Response::Vote(vote::read_vote_response(&response));
            (reported_leader!(response), vote, None)
        }
        Api::BeginQuorumEpoch => {
            let response = parse_response::<begin_quorum_epoch::BeginQuorumEpochRequest>(encoded)?;
            history = response.epoch_history.clone();
            (reported_leader!(response), epoch_response!(response), None)
        }
        Api::EndQuorumEpoch => {
            let response = parse_response::<end_quorum_epoch::EndQuorumEpochRequest>(encoded)?;
            history = response.epoch_history.clone();
            (reported_leader!(response), epoch_response!(response), None)
        }
        Api::Fetch => {
            let response = parse_response::<fetch::FetchRequest>(encoded)?;
            history = response.epoch_history.clone();
            let leader = reported_leader!(response);
            let (response, records) = log::read_fetch_response(response);
            (leader, Response::Fetch(response), records)
        }
        Api::FetchSnapshot => {
            let response = parse_response::<fetch_snapshot::FetchSnapshotRequest>(encoded)?;
            let leader = reported_leader!(response);
            let (chunk, bytes) = log::read_snapshot_response(response);
            (leader, Response::Snapshot(chunk), bytes)
        }
        Api::DescribeCluster => {
            let response = parse_response::<DescribeClusterRequest>(encoded)?;
            if response.error_code != 0 || response.cluster_id.is_empty() {
                return Ok(None);
            }
            (
                None,
                Response::ClusterId(response.cluster_id.to_string()),
                None,
            )
        }
    };
    Ok(Some(DecodedResponse {
        response,
        payload,
        leader,
        history,
    }))
}

/// Returns Kafka's error code for a rejection.
#[must_use]
pub fn to_error_code(error: QuorumError) -> ErrorCode {
    match error {
        QuorumError::Fenced => ErrorCode::FencedLeaderEpoch,
        QuorumError::Unknown => ErrorCode::UnknownLeaderEpoch,
        QuorumError::ClusterId => ErrorCode::InconsistentClusterId,
        QuorumError::VoterSet => ErrorCode::InconsistentVoterSet,
        QuorumError::VoterKey => ErrorCode::InvalidVoterKey,
        QuorumError::Invalid => ErrorCode::InvalidRequest,
        QuorumError::NotLeader => ErrorCode::NotLeaderOrFollower,
        QuorumError::NoSnapshot => ErrorCode::SnapshotNotFound,
        QuorumError::Position => ErrorCode::PositionOutOfRange,
    }
}

fn from_error_code(code: i16) -> Option<QuorumError> {
    const QUORUM_ERRORS: [QuorumError; 9] = [
        QuorumError::Fenced,
        QuorumError::Unknown,
        QuorumError::ClusterId,
        QuorumError::VoterSet,
        QuorumError::VoterKey,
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
