//! Vote (52), BeginQuorumEpoch (53), EndQuorumEpoch (54), DescribeQuorum (55).

use std::collections::BTreeMap;
use std::time::Duration;

use environment::Reply;
use metadata::internal_topics::CLUSTER_METADATA;
use metadata_store::Effects;
use protocol::ErrorCode;
use protocol::messages::begin_quorum_epoch::{BeginQuorumEpochRequest, BeginQuorumEpochResponse};
use protocol::messages::describe_quorum::response::{
    Listener, Node, PartitionData, ReplicaState, TopicData,
};
use protocol::messages::describe_quorum::{DescribeQuorumRequest, DescribeQuorumResponse};
use protocol::messages::end_quorum_epoch::{EndQuorumEpochRequest, EndQuorumEpochResponse};
use protocol::messages::vote::{VoteRequest, VoteResponse};
use quorum_core::ReplicaProgress;
use types::{BrokerId, DirectoryId, Instant, Now, Offset};

use super::{IncomingRequest, decode_body};
use crate::settings::ControllerStore;
use crate::state::State;

const UNKNOWN_PARTITION: &str = "This server does not host this topic-partition.";

pub(super) fn vote(
    state: &mut State,
    incoming: IncomingRequest<'_>,
    effects: &mut Effects,
) -> Reply {
    let (now, to) = (incoming.now, incoming.to);
    match (decode_body::<VoteRequest>(incoming), state.store.embedded()) {
        (Err(reply), _) => reply,
        (Ok(request), Some(store)) => {
            let reply = to.reply(&store.on_vote(now, &request, effects));
            store.respond_when_stored(to.request, reply)
        }
        (Ok(_), None) => to.reply(&VoteResponse {
            error_code: ErrorCode::InconsistentVoterSet.code(),
            ..VoteResponse::default()
        }),
    }
}

pub(super) fn begin_epoch(
    state: &mut State,
    incoming: IncomingRequest<'_>,
    effects: &mut Effects,
) -> Reply {
    let (now, to) = (incoming.now, incoming.to);
    match (
        decode_body::<BeginQuorumEpochRequest>(incoming),
        state.store.embedded(),
    ) {
        (Err(reply), _) => reply,
        (Ok(request), Some(store)) => {
            let reply = to.reply(&store.on_begin_quorum_epoch(now, &request, effects));
            store.respond_when_stored(to.request, reply)
        }
        (Ok(_), None) => to.reply(&BeginQuorumEpochResponse {
            error_code: ErrorCode::InconsistentVoterSet.code(),
            ..BeginQuorumEpochResponse::default()
        }),
    }
}

pub(super) fn end_epoch(
    state: &mut State,
    incoming: IncomingRequest<'_>,
    effects: &mut Effects,
) -> Reply {
    let (now, to) = (incoming.now, incoming.to);
    match (
        decode_body::<EndQuorumEpochRequest>(incoming),
        state.store.embedded(),
    ) {
        (Err(reply), _) => reply,
        (Ok(request), Some(store)) => {
            let reply = to.reply(&store.on_end_quorum_epoch(now, &request, effects));
            let reply = store.respond_when_stored(to.request, reply);
            for partition in request.topics.iter().flat_map(|topic| &topic.partitions) {
                state
                    .succession
                    .note_resignation(BrokerId(partition.leader_id));
            }
            reply
        }
        (Ok(_), None) => to.reply(&EndQuorumEpochResponse {
            error_code: ErrorCode::InconsistentVoterSet.code(),
            ..EndQuorumEpochResponse::default()
        }),
    }
}

/// First DescribeQuorum version that includes endpoints and directory IDs (KIP-853).
const FIRST_VERSION_WITH_NODES: i16 = 2;

pub(super) fn describe_quorum(state: &mut State, incoming: IncomingRequest<'_>) -> Reply {
    let (now, to) = (incoming.now, incoming.to);
    let request = match decode_body::<DescribeQuorumRequest>(incoming) {
        Ok(request) => request,
        Err(reply) => return reply,
    };
    let is_metadata_partition = request.topics.iter().all(|topic| {
        topic.topic_name.as_str() == CLUSTER_METADATA
            && topic
                .partitions
                .iter()
                .all(|partition| partition.partition_index == 0)
    });
    if !is_metadata_partition || request.topics.len() != 1 {
        return to.reply(&unknown_partition_response(&request));
    }
    let (epoch, leader) = state.leader();
    // A broker's client expects the active controller, which a passive quorum does not have.
    let lacks_controller = to.envelope.is_some() && state.is_passive();
    let description = match state.store.embedded() {
        Some(_) if lacks_controller => None,
        Some(store) => store.describe(now),
        None => state.describe_sessions(),
    };
    let mut partition = PartitionData {
        partition_index: 0,
        ..PartitionData::default()
    };
    match description {
        Some(description) => {
            partition.leader_id = leader.map_or(-1, |leader| leader.0);
            partition.leader_epoch = description.epoch.0;
            partition.high_watermark = description.high_watermark.unwrap_or(Offset::NONE).0;
            let replica = |progress: &ReplicaProgress| replica_state(progress, to.version, now);
            partition.current_voters = description.voters.iter().map(replica).collect();
            partition.observers = description.observers.iter().map(replica).collect();
        }
        None => {
            partition.error_code = ErrorCode::NotLeaderOrFollower.code();
            partition.leader_id = leader.map_or(-1, |leader| leader.0);
            partition.leader_epoch = epoch.0;
        }
    }
    let nodes = match to.version >= FIRST_VERSION_WITH_NODES {
        true => describe_nodes(state, &partition.observers),
        false => Vec::new(),
    };
    let store = state.store.embedded().map(|it| &*it);
    let ids = |all: Option<Vec<BrokerId>>| all.iter().flatten().map(|it| it.0).collect();
    to.reply(&DescribeQuorumResponse {
        conflicting_controllers: ids(store.map(|it| it.conflicting_controllers())),
        unreachable_voters: ids(store.map(|it| it.unreachable_voters())),
        duplicate_controllers: state.duplicates.ids(now.instant).map(|it| it.0).collect(),
        topics: vec![TopicData {
            topic_name: CLUSTER_METADATA.into(),
            partitions: vec![partition],
        }],
        nodes,
        ..DescribeQuorumResponse::default()
    })
}

/// Lists the listeners of the voters, and of the observers that have registered as controllers.
fn describe_nodes(state: &State, observers: &[ReplicaState]) -> Vec<Node> {
    let listener = |name: &str, host: &str, port| Listener {
        name: name.into(),
        host: host.into(),
        port,
    };
    let mut nodes = BTreeMap::new();
    for (id, endpoint) in state.controllers() {
        let recorded = match &state.store {
            ControllerStore::Embedded(store) => store.recorded_listeners(id),
            ControllerStore::Zookeeper(_) | ControllerStore::Memory(_) => &[],
        };
        let recorded = recorded.iter();
        let mut listeners = Vec::from_iter(
            recorded.map(|it| listener(&it.name, &it.endpoint.host, it.endpoint.port)),
        );
        if listeners.is_empty() {
            listeners.push(listener(
                &state.settings.listener_name,
                &endpoint.host,
                endpoint.port,
            ));
        }
        nodes.insert(id.0, listeners);
    }
    let registered = |it: &ReplicaState| state.image().controllers().get(&BrokerId(it.replica_id));
    for controller in observers.iter().filter_map(registered) {
        let endpoints = controller.endpoints.iter();
        let listeners = endpoints.map(|it| listener(&it.name, &it.host, it.port));
        nodes.entry(controller.id.0).or_insert(listeners.collect());
    }
    let node = |(node_id, listeners)| Node { node_id, listeners };
    nodes.into_iter().map(node).collect()
}

/// Builds the error response for a request that names anything but the metadata partition.
fn unknown_partition_response(request: &DescribeQuorumRequest) -> DescribeQuorumResponse {
    let topics = request.topics.iter().map(|topic| TopicData {
        topic_name: topic.topic_name.clone(),
        partitions: topic
            .partitions
            .iter()
            .map(|partition| PartitionData {
                partition_index: partition.partition_index,
                error_code: ErrorCode::UnknownTopicOrPartition.code(),
                error_message: Some(UNKNOWN_PARTITION.into()),
                ..PartitionData::default()
            })
            .collect(),
    });
    DescribeQuorumResponse {
        topics: topics.collect(),
        ..DescribeQuorumResponse::default()
    }
}

fn replica_state(progress: &ReplicaProgress, version: i16, now: Now) -> ReplicaState {
    ReplicaState {
        replica_id: progress.replica.0,
        log_end_offset: progress.log_end_offset.unwrap_or(Offset::NONE).0,
        last_fetch_timestamp: to_unix_ms(progress.last_fetch, now),
        last_caught_up_timestamp: to_unix_ms(progress.last_caught_up, now),
        replica_directory_id: match version >= FIRST_VERSION_WITH_NODES {
            true => progress.directory,
            false => DirectoryId::ZERO,
        },
    }
}

/// Converts a past monotonic instant to Unix time in milliseconds, or -1 for `None`.
fn to_unix_ms(instant: Option<Instant>, now: Now) -> i64 {
    let Some(instant) = instant else { return -1 };
    let ago: Duration = now.instant.since(instant);
    now.wall
        .0
        .saturating_sub(i64::try_from(ago.as_millis()).unwrap_or(i64::MAX))
}
