//! Converts between the quorum's messages and Kafka's protocol messages.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use codec::{DecodeError, Text};
use environment::{Endpoint, Question};
use metadata::Level;
use peers::read_answer;
use protocol::ErrorCode;
use protocol::messages::{
    begin_quorum_epoch, end_quorum_epoch, fetch, fetch_snapshot, vote as votes,
};
use quorum_core::{EpochRefusal, Request, Response};
use types::BrokerId;

use super::EmbeddedSettings;

mod epoch;
mod log;
mod vote;

pub(crate) use epoch::{
    begin_invalid, begin_response, end_invalid, end_response, read_begin, read_end,
};
pub use log::{
    AskedLog, fetch_response, read_fetch_request, read_snapshot_request, snapshot_refused,
    snapshot_response,
};
pub(crate) use vote::{read_vote, vote_invalid, vote_response};

type Voters = BTreeMap<BrokerId, Endpoint>;

/// The APIs that voters use among themselves.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Api {
    /// Vote (52).
    Vote,
    /// BeginQuorumEpoch (53).
    BeginQuorumEpoch,
    /// EndQuorumEpoch (54).
    EndQuorumEpoch,
    /// Fetch (1).
    Fetch,
    /// FetchSnapshot (59).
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

// RENAME text to_text
fn text(value: &Option<String>) -> Option<Text> {
    value.as_deref().map(Text::from)
}

// RENAME string to_owned_string
fn string(value: &Option<Text>) -> Option<String> {
    value.as_ref().map(|value| value.as_str().to_owned())
}

// RENAME id encode_node_id
fn id(node: Option<BrokerId>) -> i32 {
    node.unwrap_or(BrokerId::NONE).0
}

// RENAME node decode_node_id
fn node(id: i32) -> Option<BrokerId> {
    (id >= 0).then_some(BrokerId(id))
}

/// Builds the protocol request for another voter. The committed `metadata.version` determines which
/// API versions that voter is sure to support.
// RENAME question build_request
pub(crate) fn question(
    request: &Request,
    to: BrokerId,
    wait: Duration,
    settings: &EmbeddedSettings,
    level: Option<Level>,
) -> Arc<dyn Question> {
    let (client, voters) = ("raft-client", &settings.voters);
    match request {
        Request::Vote(request) => peers::question(vote::vote_request(request, to), client, level),
        Request::BeginQuorumEpoch(request) => {
            peers::question(epoch::begin_request(request, to, voters), client, level)
        }
        Request::EndQuorumEpoch(request) => {
            peers::question(epoch::end_request(request, voters), client, level)
        }
        Request::Fetch(request) => {
            let request = log::fetch_request(request, wait, settings.fetch_bytes_max);
            peers::question(request, client, level)
        }
        Request::FetchSnapshot(request) => {
            let request = log::snapshot_request(request, settings.fetch_snapshot_bytes_max);
            peers::question(request, client, level)
        }
    }
}

/// Decodes a response into the quorum's message and any records or snapshot bytes that it carries.
// RENAME decode decode_response
pub(crate) fn decode(
    api: Api,
    encoded: environment::Response,
) -> Result<(Response, Option<Bytes>), DecodeError> {
    Ok(match api {
        Api::Vote => {
            let response = read_answer::<votes::VoteRequest>(encoded)?;
            (Response::Vote(vote::read_vote_response(&response)), None)
        }
        Api::BeginQuorumEpoch => {
            let response = read_answer::<begin_quorum_epoch::BeginQuorumEpochRequest>(encoded)?;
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
                Response::Epoch(epoch::read_epoch(response.error_code, partition)),
                None,
            )
        }
        Api::EndQuorumEpoch => {
            let response = read_answer::<end_quorum_epoch::EndQuorumEpochRequest>(encoded)?;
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
                Response::Epoch(epoch::read_epoch(response.error_code, partition)),
                None,
            )
        }
        Api::Fetch => {
            let response = read_answer::<fetch::FetchRequest>(encoded)?;
            let (response, records) = log::read_fetch_response(response);
            (Response::Fetch(response), records)
        }
        Api::FetchSnapshot => {
            let response = read_answer::<fetch_snapshot::FetchSnapshotRequest>(encoded)?;
            let (chunk, bytes) = log::read_snapshot_response(response);
            (Response::Snapshot(chunk), bytes)
        }
    })
}

/// Returns Kafka's error code for a rejection.
#[must_use]
// RENAME refusal_code to_error_code
pub fn refusal_code(refusal: EpochRefusal) -> ErrorCode {
    match refusal {
        EpochRefusal::Fenced => ErrorCode::FencedLeaderEpoch,
        EpochRefusal::Unknown => ErrorCode::UnknownLeaderEpoch,
        EpochRefusal::ClusterId => ErrorCode::InconsistentClusterId,
        EpochRefusal::VoterSet => ErrorCode::InconsistentVoterSet,
        EpochRefusal::Invalid => ErrorCode::InvalidRequest,
        EpochRefusal::NotLeader => ErrorCode::NotLeaderOrFollower,
        EpochRefusal::NoSnapshot => ErrorCode::SnapshotNotFound,
        EpochRefusal::Position => ErrorCode::PositionOutOfRange,
    }
}

// RENAME read_refusal from_error_code
fn read_refusal(code: i16) -> Option<EpochRefusal> {
    const ALL: [EpochRefusal; 8] = [
        EpochRefusal::Fenced,
        EpochRefusal::Unknown,
        EpochRefusal::ClusterId,
        EpochRefusal::VoterSet,
        EpochRefusal::Invalid,
        EpochRefusal::NotLeader,
        EpochRefusal::NoSnapshot,
        EpochRefusal::Position,
    ];
    if code == 0 {
        return None;
    }
    let known = ALL
        .into_iter()
        .find(|refusal| refusal_code(*refusal) as i16 == code);
    Some(known.unwrap_or(EpochRefusal::Invalid))
}

/// Returns whether the error applies to the whole request rather than to a partition.
fn is_top_level(refusal: EpochRefusal) -> bool {
    refusal == EpochRefusal::ClusterId
}

/// Returns the top-level and the partition-level error code. At most one of them is nonzero.
// RENAME codes error_codes
fn codes(refusal: Option<EpochRefusal>) -> (i16, i16) {
    let code = refusal.map_or(0, |refusal| refusal_code(refusal) as i16);
    if refusal.is_some_and(is_top_level) {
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
