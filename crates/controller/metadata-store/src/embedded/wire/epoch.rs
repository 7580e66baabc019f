//! Conversions for the BeginQuorumEpoch (53) and EndQuorumEpoch (54) APIs.

use bytes::Bytes;
use metadata::internal_topics::CLUSTER_METADATA;
use protocol::ErrorCode;
use protocol::messages::{begin_quorum_epoch, end_quorum_epoch};
use quorum_core::{
    BeginQuorumEpochRequest, EndQuorumEpochRequest, QuorumEpochResponse, QuorumError, ReplicaKey,
};
use types::{BrokerId, LeaderEpoch};

use super::{
    Voters, decode_node_id, encode_node_id, error_codes, from_error_code, leader_endpoint,
    to_owned_string, to_text,
};
use crate::embedded::VoterListener;

pub(super) fn begin_request(
    request: &BeginQuorumEpochRequest,
    to: BrokerId,
    listeners: &[VoterListener],
    epoch_history: Bytes,
) -> begin_quorum_epoch::BeginQuorumEpochRequest {
    use begin_quorum_epoch::request::{LeaderEndpoint, PartitionData, TopicData};
    let partition = PartitionData {
        partition_index: 0,
        leader_id: request.leader.0,
        leader_epoch: request.epoch.0,
        voter_directory_id: request.voter_directory,
    };
    let endpoints = listeners.iter().map(|it| LeaderEndpoint {
        name: it.name.as_str().into(),
        host: it.endpoint.host.as_str().into(),
        port: it.endpoint.port,
    });
    begin_quorum_epoch::BeginQuorumEpochRequest {
        cluster_id: to_text(&request.cluster_id),
        voter_id: to.0,
        topics: vec![TopicData {
            topic_name: CLUSTER_METADATA.into(),
            partitions: vec![partition],
        }],
        leader_endpoints: endpoints.collect(),
        epoch_history,
    }
}

pub(crate) fn read_begin_request(
    request: &begin_quorum_epoch::BeginQuorumEpochRequest,
) -> Option<BeginQuorumEpochRequest> {
    let [topic] = request.topics.as_slice() else {
        return None;
    };
    let [partition] = topic.partitions.as_slice() else {
        return None;
    };
    let is_metadata_log =
        topic.topic_name.as_str() == CLUSTER_METADATA && partition.partition_index == 0;
    is_metadata_log.then(|| BeginQuorumEpochRequest {
        cluster_id: to_owned_string(&request.cluster_id),
        voter_directory: partition.voter_directory_id,
        leader: BrokerId(partition.leader_id),
        epoch: LeaderEpoch(partition.leader_epoch),
    })
}

pub(crate) fn invalid_begin_response() -> begin_quorum_epoch::BeginQuorumEpochResponse {
    begin_quorum_epoch::BeginQuorumEpochResponse {
        error_code: ErrorCode::InvalidRequest as i16,
        ..begin_quorum_epoch::BeginQuorumEpochResponse::default()
    }
}

pub(crate) fn begin_response(
    result: QuorumEpochResponse,
    voters: &Voters,
    epoch_history: Bytes,
) -> begin_quorum_epoch::BeginQuorumEpochResponse {
    use begin_quorum_epoch::response::{NodeEndpoint, PartitionData, TopicData};
    let (error_code, partition_error) = error_codes(result.error);
    let partition = PartitionData {
        partition_index: 0,
        error_code: partition_error,
        leader_id: encode_node_id(result.leader),
        leader_epoch: result.epoch.0,
    };
    let topic = TopicData {
        topic_name: CLUSTER_METADATA.into(),
        partitions: vec![partition],
    };
    let endpoint = leader_endpoint(result.leader, voters);
    let endpoint = endpoint.map(|(node_id, host, port)| NodeEndpoint {
        node_id,
        host,
        port,
    });
    begin_quorum_epoch::BeginQuorumEpochResponse {
        error_code,
        topics: if error_code == 0 {
            vec![topic]
        } else {
            Vec::new()
        },
        node_endpoints: endpoint.into_iter().collect(),
        epoch_history,
    }
}

/// The partition-level fields that BeginQuorumEpoch and EndQuorumEpoch responses have in common.
pub(super) struct PartitionResult {
    pub(super) error_code: i16,
    pub(super) leader_id: i32,
    pub(super) leader_epoch: i32,
}

pub(super) fn read_epoch_response(
    error_code: i16,
    partition: Option<PartitionResult>,
) -> QuorumEpochResponse {
    let top_level_error = from_error_code(error_code);
    match partition {
        Some(partition) => QuorumEpochResponse {
            epoch: LeaderEpoch(partition.leader_epoch),
            leader: decode_node_id(partition.leader_id),
            error: top_level_error.or(from_error_code(partition.error_code)),
        },
        None => QuorumEpochResponse {
            epoch: LeaderEpoch::NONE,
            leader: None,
            error: Some(top_level_error.unwrap_or(QuorumError::Invalid)),
        },
    }
}

pub(super) fn end_request(
    request: &EndQuorumEpochRequest,
    listeners: &[VoterListener],
    epoch_history: Bytes,
) -> end_quorum_epoch::EndQuorumEpochRequest {
    use end_quorum_epoch::request::{LeaderEndpoint, PartitionData, ReplicaInfo, TopicData};
    let candidate = |voter: &ReplicaKey| ReplicaInfo {
        candidate_id: voter.id.0,
        candidate_directory_id: voter.directory,
    };
    let partition = PartitionData {
        partition_index: 0,
        leader_id: request.leader.0,
        leader_epoch: request.epoch.0,
        preferred_successors: Vec::new(),
        preferred_candidates: request.preferred_successors.iter().map(candidate).collect(),
    };
    let endpoints = listeners.iter().map(|it| LeaderEndpoint {
        name: it.name.as_str().into(),
        host: it.endpoint.host.as_str().into(),
        port: it.endpoint.port,
    });
    end_quorum_epoch::EndQuorumEpochRequest {
        cluster_id: to_text(&request.cluster_id),
        topics: vec![TopicData {
            topic_name: CLUSTER_METADATA.into(),
            partitions: vec![partition],
        }],
        leader_endpoints: endpoints.collect(),
        epoch_history,
    }
}

pub(crate) fn read_end_request(
    request: &end_quorum_epoch::EndQuorumEpochRequest,
) -> Option<EndQuorumEpochRequest> {
    let [topic] = request.topics.as_slice() else {
        return None;
    };
    let [partition] = topic.partitions.as_slice() else {
        return None;
    };
    let is_metadata_log =
        topic.topic_name.as_str() == CLUSTER_METADATA && partition.partition_index == 0;
    let successors = partition.preferred_candidates.iter().map(|it| ReplicaKey {
        id: BrokerId(it.candidate_id),
        directory: it.candidate_directory_id,
    });
    let by_id = partition.preferred_successors.iter();
    let successors = successors.chain(by_id.map(|id| ReplicaKey::without_directory(BrokerId(*id))));
    is_metadata_log.then(|| EndQuorumEpochRequest {
        cluster_id: to_owned_string(&request.cluster_id),
        leader: BrokerId(partition.leader_id),
        epoch: LeaderEpoch(partition.leader_epoch),
        preferred_successors: successors.collect(),
    })
}

pub(crate) fn invalid_end_response() -> end_quorum_epoch::EndQuorumEpochResponse {
    end_quorum_epoch::EndQuorumEpochResponse {
        error_code: ErrorCode::InvalidRequest as i16,
        ..end_quorum_epoch::EndQuorumEpochResponse::default()
    }
}

pub(crate) fn end_response(
    result: QuorumEpochResponse,
    voters: &Voters,
    epoch_history: Bytes,
) -> end_quorum_epoch::EndQuorumEpochResponse {
    use end_quorum_epoch::response::{NodeEndpoint, PartitionData, TopicData};
    let (error_code, partition_error) = error_codes(result.error);
    let partition = PartitionData {
        partition_index: 0,
        error_code: partition_error,
        leader_id: encode_node_id(result.leader),
        leader_epoch: result.epoch.0,
    };
    let topic = TopicData {
        topic_name: CLUSTER_METADATA.into(),
        partitions: vec![partition],
    };
    let endpoint = leader_endpoint(result.leader, voters);
    let endpoint = endpoint.map(|(node_id, host, port)| NodeEndpoint {
        node_id,
        host,
        port,
    });
    end_quorum_epoch::EndQuorumEpochResponse {
        error_code,
        topics: if error_code == 0 {
            vec![topic]
        } else {
            Vec::new()
        },
        node_endpoints: endpoint.into_iter().collect(),
        epoch_history,
    }
}
