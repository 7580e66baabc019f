//! The administrative workloads: reassignments, moves between log directories, and a topic that is
//! repeatedly deleted and recreated.

use std::time::Duration;

use bytes::Bytes;
use protocol::messages::alter_replica_log_dirs::{
    AlterReplicaLogDir, AlterReplicaLogDirTopic, AlterReplicaLogDirsRequest,
};
use records::BatchBuilder;
use types::{Offset, Timestamp};

use super::client::{Client, Error, Route};
use super::producer::{PRODUCE_BY_ID_VERSION, produce};
use super::reader::Log;
use super::security::{CONSUMER_USER, PRODUCER_USER};
use super::topics::{CHURN, Partition};
use super::{Context, NODES, Random, now_ms};
use crate::Failure;
use crate::clients::wire::Connection;
use crate::harness::cluster::{Admin, Cluster};

/// The counter of the moves between log directories that the nodes have logged as complete.
pub(super) const COMPLETED_MOVES: &str = "directory moves completed";

const REASSIGNMENT_INTERVAL: Duration = Duration::from_secs(1);
const DIRECTORY_MOVE_INTERVAL: Duration = Duration::from_millis(300);
const DIRECTORY_MOVE_TIMEOUT: Duration = Duration::from_secs(2);
const CHURN_INTERVAL: Duration = Duration::from_secs(1);
const CHURN_RECORDS: usize = 8;
/// Pause between two records. It is longer than `segment.ms`, so that the topic is being compacted
/// when it is deleted.
const CHURN_RECORD_INTERVAL: Duration = Duration::from_millis(30);

/// Moves random partitions to two or three replicas in random order until the run ends.
pub(super) fn reassign(context: &Context, mut random: Random) {
    let admin = Admin::from_addresses(context.deployment.admin_addresses.clone());
    while context.sleep_unless_stopping(REASSIGNMENT_INTERVAL) {
        let partition = random.choose(&context.deployment.partitions);
        let mut replicas = NODES.to_vec();
        replicas.rotate_left(random.below(NODES.len()));
        if random.chance_percent(30) {
            replicas.pop();
        }
        if admin
            .reassign(partition.topic.name, &[(partition.index, &replicas)])
            .is_ok()
        {
            context.increment_counter("reassignments");
        }
    }
}

/// Requests a random log directory for random replicas until the run ends. A request for a
/// replica's current directory cancels its move.
pub(super) fn move_between_directories(context: &Context, mut random: Random) {
    let deployment = &context.deployment;
    let mut partitions = deployment.partitions.clone();
    partitions.extend(CHURN.partitions(protocol::Uuid::ZERO));
    while context.sleep_unless_stopping(DIRECTORY_MOVE_INTERVAL) {
        let (node, partition) = (random.below(NODES.len()), random.choose(&partitions));
        let request = AlterReplicaLogDirsRequest {
            dirs: vec![AlterReplicaLogDir {
                path: deployment.log_directories[node][random.below(2)]
                    .as_str()
                    .into(),
                topics: vec![AlterReplicaLogDirTopic {
                    name: partition.topic.name.into(),
                    partitions: vec![partition.index],
                }],
            }],
        };
        let address = &deployment.admin_addresses[node];
        let response = Connection::open_with_timeout(address, DIRECTORY_MOVE_TIMEOUT)
            .and_then(|mut connection| connection.call(2, &request));
        if response.is_ok_and(|it| it.results[0].partitions[0].error_code == 0) {
            context.increment_counter("directory moves requested");
        }
    }
}

/// Sets the counter [`COMPLETED_MOVES`] from the logs of the nodes.
pub(super) fn count_completed_moves(
    cluster: &mut Cluster,
    context: &Context,
) -> Result<(), Failure> {
    for id in NODES {
        let log = cluster.node(id)?.log_text();
        for _ in log.matches("moved a replica to another log directory") {
            context.increment_counter(COMPLETED_MOVES);
        }
    }
    Ok(())
}

/// Creates, writes, verifies and deletes a topic of the same name until the run ends.
///
/// Any step can fail during a fault, and a request that timed out can take effect later. Records
/// are therefore written and read by topic id, and a failed round is skipped.
pub(super) fn run_topic_churn(context: &Context, mut random: Random) {
    let admin = Admin::from_addresses(context.deployment.admin_addresses.clone());
    let mut clients = [PRODUCER_USER, CONSUMER_USER].map(|user| Client::new(context, Some(user)));
    for client in &mut clients {
        client.retry_timeout = Duration::from_secs(3);
    }
    while context.sleep_unless_stopping(CHURN_INTERVAL) {
        drop(admin.create_topic(&CHURN.definition()));
        let Ok(view) = admin.topic(CHURN.name) else {
            continue;
        };
        for partition in CHURN.partitions(view.id) {
            drop(write_and_verify(
                context,
                &mut clients,
                partition,
                &mut random,
            ));
        }
        if admin.delete_topic(CHURN.name).is_ok() {
            context.increment_counter("topic deletions");
        }
    }
}

fn write_and_verify(
    context: &Context,
    [producer, consumer]: &mut [Client<'_>; 2],
    partition: Partition,
    random: &mut Random,
) -> Result<(), Error> {
    let value = Bytes::from(format!("{:?}", partition.topic_id));
    let (mut keys, mut last_offset) = (Vec::new(), 0);
    while keys.len() < CHURN_RECORDS && context.sleep_unless_stopping(CHURN_RECORD_INTERVAL) {
        let key = Bytes::from(format!("{:x}", random.next()));
        let mut batch = BatchBuilder::new(Offset(0));
        batch.append(Timestamp(now_ms()), Some(&key), Some(&value), &[]);
        last_offset = produce(
            producer,
            PRODUCE_BY_ID_VERSION,
            None,
            partition,
            batch.build(),
        )?;
        keys.push(key);
    }
    let mut log = Log::new(partition, String::new());
    log.catch_up(consumer, &Route::Leader(partition))?;
    if let Some(record) = log
        .records
        .iter()
        .find(|record| record.value.as_ref() != Some(&value))
    {
        context.fail(format!(
            "{partition} with id {value:?} contains a record of a deleted topic: {record:?}"
        ));
    }
    // A deposed leader may report an old high watermark. Also, compaction may have replaced a
    // record with a duplicate from a delayed retry that has not been read yet. So a missing key
    // proves a loss only if the log has no duplicates.
    if log.position > last_offset && log.position == keys.len() as i64 {
        for key in keys
            .iter()
            .filter(|key| log.records.iter().all(|record| record.key != key))
        {
            context.fail(format!("{partition} lost the acknowledged key {key:?}"));
        }
        context.increment_counter("recreated topics verified");
    }
    Ok(())
}
