//! Conversions for the Vote (52) API.

use bytes::Bytes;
use metadata::internal_topics::CLUSTER_METADATA;
use protocol::ErrorCode;
use protocol::messages::vote;
use quorum_core::{LogPosition, QuorumError, ReplicaKey, VoteRequest, VoteResponse};
use types::{BrokerId, LeaderEpoch, Offset};

use super::{
    Voters, decode_node_id, encode_node_id, error_codes, from_error_code, leader_endpoint,
    to_owned_string, to_text,
};

pub(super) fn vote_request(
    request: &VoteRequest,
    to: BrokerId,
    epoch_history: Bytes,
) -> vote::VoteRequest {
    let partition = vote::request::PartitionData {
        partition_index: 0,
        replica_epoch: request.epoch.0,
        replica_id: request.candidate.id.0,
        replica_directory_id: request.candidate.directory,
        voter_directory_id: request.voter_directory,
        last_offset_epoch: request.log_end.epoch.0,
        last_offset: request.log_end.offset.0,
        pre_vote: request.pre_vote,
    };
    let topic = vote::request::TopicData {
        topic_name: CLUSTER_METADATA.into(),
        partitions: vec![partition],
    };
    vote::VoteRequest {
        cluster_id: to_text(&request.cluster_id),
        voter_id: to.0,
        epoch_history,
        topics: vec![topic],
    }
}

/// Returns `None` if the request is malformed or addressed to a voter other than `local`.
///
/// Without this check, a candidate with an outdated address for another voter would count this
/// node's vote twice.
pub(crate) fn read_vote_request(
    request: &vote::VoteRequest,
    local: BrokerId,
) -> Option<VoteRequest> {
    if decode_node_id(request.voter_id).is_some_and(|voter| voter != local) {
        return None;
    }
    let [topic] = request.topics.as_slice() else {
        return None;
    };
    let [partition] = topic.partitions.as_slice() else {
        return None;
    };
    if topic.topic_name.as_str() != CLUSTER_METADATA || partition.partition_index != 0 {
        return None;
    }
    let is_valid = partition.last_offset >= 0 && partition.last_offset_epoch >= 0;
    is_valid.then(|| VoteRequest {
        cluster_id: to_owned_string(&request.cluster_id),
        candidate: ReplicaKey {
            id: BrokerId(partition.replica_id),
            directory: partition.replica_directory_id,
        },
        voter_directory: partition.voter_directory_id,
        epoch: LeaderEpoch(partition.replica_epoch),
        log_end: LogPosition {
            epoch: LeaderEpoch(partition.last_offset_epoch),
            offset: Offset(partition.last_offset),
        },
        pre_vote: partition.pre_vote,
    })
}

pub(crate) fn invalid_vote_response() -> vote::VoteResponse {
    vote::VoteResponse {
        error_code: ErrorCode::InvalidRequest as i16,
        ..vote::VoteResponse::default()
    }
}

pub(crate) fn vote_response(
    result: &VoteResponse,
    voters: &Voters,
    epoch_history: Bytes,
) -> vote::VoteResponse {
    let (error_code, partition_error) = error_codes(result.error);
    let partition = vote::response::PartitionData {
        partition_index: 0,
        error_code: partition_error,
        leader_id: encode_node_id(result.leader),
        leader_epoch: result.epoch.0,
        vote_granted: result.granted,
    };
    let topic = vote::response::TopicData {
        topic_name: CLUSTER_METADATA.into(),
        partitions: vec![partition],
    };
    let endpoint = leader_endpoint(result.leader, voters);
    let endpoints = endpoint.map(|(node_id, host, port)| vote::NodeEndpoint {
        node_id,
        host,
        port,
    });
    vote::VoteResponse {
        error_code,
        topics: if error_code == 0 {
            vec![topic]
        } else {
            Vec::new()
        },
        node_endpoints: endpoints.into_iter().collect(),
        epoch_history,
    }
}

pub(super) fn read_vote_response(response: &vote::VoteResponse) -> VoteResponse {
    let partition = response
        .topics
        .first()
        .and_then(|topic| topic.partitions.first());
    let top_level_error = from_error_code(response.error_code);
    match partition {
        Some(partition) => VoteResponse {
            epoch: LeaderEpoch(partition.leader_epoch),
            leader: decode_node_id(partition.leader_id),
            granted: partition.vote_granted
                && top_level_error.is_none()
                && partition.error_code == 0,
            error: top_level_error.or(from_error_code(partition.error_code)),
        },
        None => VoteResponse {
            epoch: LeaderEpoch::NONE,
            leader: None,
            granted: false,
            error: Some(top_level_error.unwrap_or(QuorumError::Invalid)),
        },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn vote_request_for_another_voter_is_rejected() {
        let request = VoteRequest {
            cluster_id: None,
            candidate: ReplicaKey::without_directory(BrokerId(1)),
            voter_directory: types::DirectoryId::ZERO,
            epoch: LeaderEpoch(4),
            log_end: LogPosition {
                epoch: LeaderEpoch(3),
                offset: Offset(10),
            },
            pre_vote: false,
        };
        let is_accepted = |to| {
            read_vote_request(&vote_request(&request, to, Bytes::new()), BrokerId(2)).is_some()
        };
        assert!(is_accepted(BrokerId(2)));
        assert!(is_accepted(BrokerId::NONE), "version 0 has no voter id");
        assert!(!is_accepted(BrokerId(3)));
    }
}
