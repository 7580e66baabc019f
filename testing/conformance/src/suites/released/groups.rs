//! Classic, consumer and streams groups with one member each, and a share group that has
//! acknowledged records out of order. Each group is named after its type.

use std::time::Duration;

use protocol::messages::consumer_group_heartbeat::ConsumerGroupHeartbeatRequest;
use protocol::messages::join_group::{JoinGroupRequest, JoinGroupRequestProtocol};
use protocol::messages::offset_commit::{
    OffsetCommitRequest, OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use protocol::messages::share_acknowledge::{
    AcknowledgePartition, AcknowledgeTopic, AcknowledgementBatch, ShareAcknowledgeRequest,
};
use protocol::messages::share_fetch::{FetchPartition, FetchTopic, ShareFetchRequest};
use protocol::messages::streams_group_heartbeat::{
    StreamsGroupHeartbeatRequest, Subtopology, Topology,
};
use protocol::messages::sync_group::{SyncGroupRequest, SyncGroupRequestAssignment};

use super::check_error;
use super::data::{cli, cli_json, create_topic, query};
use crate::Failure;
use crate::clients::wire::Connection;
use crate::harness::cluster::{Cluster, until};

const TOPIC: &str = "jobs";
/// The subscription to [`TOPIC`] and the assignment of its partition, in version 0 of the classic
/// consumer protocol.
const SUBSCRIPTION: &str = "\0\0\0\0\0\x01\0\x04jobs\0\0\0\0";
const ASSIGNMENT: &str = "\0\0\0\0\0\x01\0\x04jobs\0\0\0\x01\0\0\0\0\0\0\0\0";
const MEMBER_ID: &str = "cmVjb3JkZWQtbWVtYmVyLQ";
const GROUPS_WITH_MEMBER: [&str; 3] = ["classic", "consumer", "streams"];
/// Members send no heartbeats after they have joined. Their sessions restart when the coordinator
/// loads the group, so this only has to outlast one check.
const SESSION_TIMEOUT_MS: i32 = 1_800_000;
const TIMEOUT: Duration = Duration::from_secs(60);

const ACCEPT: i8 = 1;
const RELEASE: i8 = 2;
const REJECT: i8 = 3;

pub(super) fn enable(cluster: &mut Cluster) -> Result<(), Failure> {
    cluster.node(0)?.append_setting(&format!(
        "group.consumer.session.timeout.ms={SESSION_TIMEOUT_MS}\n\
         group.consumer.max.session.timeout.ms={SESSION_TIMEOUT_MS}\n\
         group.streams.session.timeout.ms={SESSION_TIMEOUT_MS}\n\
         group.streams.max.session.timeout.ms={SESSION_TIMEOUT_MS}\n\
         group.streams.initial.rebalance.delay.ms=0\n\
         share.coordinator.state.topic.num.partitions=2"
    ))
}

pub(super) fn fill(cluster: &Cluster) -> Result<(), Failure> {
    create_topic(cluster, TOPIC, &["retention.ms=-1"])?;
    cli(
        cluster,
        &["produce", TOPIC],
        "0\n1\n2\n3\n4\n5\n".to_owned(),
    )?;
    let mut connection = Connection::open(&cluster.bootstrap())?;
    join_classic_group(&mut connection)?;
    join_consumer_group(&mut connection)?;
    join_streams_group(&mut connection)?;
    commit_offsets(cluster, 2)?;
    let set = [
        "config",
        "set",
        "group",
        "share",
        "share.auto.offset.reset=earliest",
    ];
    cli(cluster, &set, String::new())?;
    consume_shared(cluster, "0\n")?;
    acknowledge_out_of_order(cluster, &mut connection)
}

pub(super) fn snapshot(cluster: &Cluster) -> Result<String, Failure> {
    let mut text = query(cluster, &["config", "describe", "group", "share"])?;
    for group in GROUPS_WITH_MEMBER.into_iter().chain(["share"]) {
        text += &query(cluster, &["group", "describe", group])?;
    }
    Ok(text)
}

/// Checks that the members can commit without rejoining, and that the share group receives only the
/// records that it had released.
pub(super) fn resume(cluster: &Cluster) -> Result<(), Failure> {
    commit_offsets(cluster, 4)?;
    consume_shared(cluster, "2\n5\n")
}

fn join_classic_group(connection: &mut Connection) -> Result<(), Failure> {
    let join = JoinGroupRequest {
        group_id: "classic".into(),
        session_timeout_ms: SESSION_TIMEOUT_MS,
        rebalance_timeout_ms: SESSION_TIMEOUT_MS,
        group_instance_id: Some("instance".into()),
        protocol_type: "consumer".into(),
        protocols: vec![JoinGroupRequestProtocol {
            name: "range".into(),
            metadata: SUBSCRIPTION.into(),
        }],
        ..JoinGroupRequest::default()
    };
    let response = connection.call(5, &join)?;
    check_error("JoinGroup", response.error_code)?;
    let sync = SyncGroupRequest {
        group_id: join.group_id,
        generation_id: response.generation_id,
        member_id: response.member_id.clone(),
        assignments: vec![SyncGroupRequestAssignment {
            member_id: response.member_id,
            assignment: ASSIGNMENT.into(),
        }],
        ..SyncGroupRequest::default()
    };
    check_error("SyncGroup", connection.call(3, &sync)?.error_code)
}

fn join_consumer_group(connection: &mut Connection) -> Result<(), Failure> {
    let request = ConsumerGroupHeartbeatRequest {
        group_id: "consumer".into(),
        member_id: MEMBER_ID.into(),
        rebalance_timeout_ms: SESSION_TIMEOUT_MS,
        subscribed_topic_names: Some(vec![TOPIC.into()]),
        topic_partitions: Some(Vec::new()),
        ..ConsumerGroupHeartbeatRequest::default()
    };
    until(TIMEOUT, "the consumer has a partition", || {
        let response = connection.call(1, &request)?;
        check_error("ConsumerGroupHeartbeat", response.error_code)?;
        Ok(response
            .assignment
            .filter(|it| !it.topic_partitions.is_empty())
            .map(drop))
    })
}

fn join_streams_group(connection: &mut Connection) -> Result<(), Failure> {
    let subtopology = Subtopology {
        subtopology_id: "0".into(),
        source_topics: vec![TOPIC.into()],
        ..Subtopology::default()
    };
    let request = StreamsGroupHeartbeatRequest {
        group_id: "streams".into(),
        member_id: MEMBER_ID.into(),
        rebalance_timeout_ms: SESSION_TIMEOUT_MS,
        topology: Some(Topology {
            epoch: 0,
            subtopologies: vec![subtopology],
        }),
        active_tasks: Some(Vec::new()),
        standby_tasks: Some(Vec::new()),
        warmup_tasks: Some(Vec::new()),
        process_id: Some("process".into()),
        ..StreamsGroupHeartbeatRequest::default()
    };
    until(TIMEOUT, "the streams member has a task", || {
        let response = connection.call(0, &request)?;
        check_error("StreamsGroupHeartbeat", response.error_code)?;
        Ok(response.active_tasks.filter(|it| !it.is_empty()).map(drop))
    })
}

/// Commits an offset as the member of each group.
fn commit_offsets(cluster: &Cluster, offset: i64) -> Result<(), Failure> {
    for group in GROUPS_WITH_MEMBER {
        let description = cli_json(cluster, &["group", "describe", group])?;
        let member = description["members"][0]["id"].as_str();
        // The classic group has no epoch, and is in its first generation.
        let epoch = description["group_epoch"].as_i64().unwrap_or(1);
        let request = OffsetCommitRequest {
            group_id: group.into(),
            member_id: member
                .ok_or_else(|| format!("no member in {description}"))?
                .into(),
            generation_id_or_member_epoch: i32::try_from(epoch).map_err(|it| it.to_string())?,
            topics: vec![OffsetCommitRequestTopic {
                name: TOPIC.into(),
                partitions: vec![OffsetCommitRequestPartition {
                    committed_offset: offset,
                    ..OffsetCommitRequestPartition::default()
                }],
                ..OffsetCommitRequestTopic::default()
            }],
            ..OffsetCommitRequest::default()
        };
        let response = Connection::open(&cluster.bootstrap())?.call(9, &request)?;
        let result = response.topics.first().and_then(|it| it.partitions.first());
        let result = result.ok_or("OffsetCommit returned no partition")?;
        check_error(&format!("OffsetCommit of {group}"), result.error_code)?;
    }
    Ok(())
}

/// Accepts the share group's next records, which must be the lines of `expected`.
fn consume_shared(cluster: &Cluster, expected: &str) -> Result<(), Failure> {
    let count = expected.lines().count().to_string();
    let consume = ["consume", TOPIC, "--share-group", "share", "-n", &count];
    let actual = cli(cluster, &consume, String::new())?.text();
    match actual == expected {
        true => Ok(()),
        false => Err(format!("the share group got {actual:?}, not {expected:?}")),
    }
}

/// Acquires the offsets 1 to 5, and finishes all of them except 2 and 5.
fn acknowledge_out_of_order(cluster: &Cluster, connection: &mut Connection) -> Result<(), Failure> {
    let topic_id = cluster.admin().topic(TOPIC)?.id;
    let fetch = ShareFetchRequest {
        group_id: Some("share".into()),
        member_id: Some(MEMBER_ID.into()),
        max_wait_ms: 5_000,
        min_bytes: 1,
        max_records: 10,
        batch_size: 10,
        topics: vec![FetchTopic {
            topic_id,
            partitions: vec![FetchPartition::default()],
        }],
        ..ShareFetchRequest::default()
    };
    check_error("ShareFetch", connection.call(1, &fetch)?.error_code)?;
    let batch = AcknowledgementBatch {
        first_offset: 1,
        last_offset: 5,
        acknowledge_types: vec![ACCEPT, RELEASE, REJECT, ACCEPT, RELEASE],
    };
    let acknowledge = ShareAcknowledgeRequest {
        group_id: fetch.group_id,
        member_id: fetch.member_id,
        share_session_epoch: 1,
        topics: vec![AcknowledgeTopic {
            topic_id,
            partitions: vec![AcknowledgePartition {
                partition_index: 0,
                acknowledgement_batches: vec![batch],
            }],
        }],
        ..ShareAcknowledgeRequest::default()
    };
    let response = connection.call(1, &acknowledge)?;
    check_error("ShareAcknowledge", response.error_code)?;
    let mut results = response.responses.iter().flat_map(|it| &it.partitions);
    results.try_for_each(|it| check_error("ShareAcknowledge", it.error_code))
}
