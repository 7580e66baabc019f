//! Makes each node the leader of every partition in turn, and reads everything from it.

use std::time::Duration;

use super::check::{CommittedOffset, find_disagreement};
use super::client::{Client, Route};
use super::faults::check_alive;
use super::groups::committed_offset;
use super::reader::{EARLIEST_LOCAL, Log, list_offset};
use super::topics::{INTERNAL_TOPICS, Partition, QUEUE, TRACKED_TOPICS, partitions_of};
use super::{Context, NODES, TIMEOUT};
use crate::Failure;
use crate::harness::cluster::{Admin, Cluster, until};

/// The final state as each replica serves it.
#[derive(Debug, Default)]
pub(super) struct FinalState {
    pub(super) logs: Vec<Log>,
    pub(super) offsets: Vec<CommittedOffset>,
}

/// Reads all partitions and committed offsets from each node.
pub(super) fn read_all(cluster: &mut Cluster, context: &Context) -> Result<FinalState, Failure> {
    // The balancer would move the leaders away again.
    let admin = Admin::from_addresses(context.deployment.admin_addresses.clone());
    let stop_balancer = || admin.set_cluster_config("highwater.balancer.mode", "off");
    retry(cluster, "the balancer is off", || Ok(()), stop_balancer)?;
    let mut state = FinalState::default();
    let mut client = Client::new(context, None);
    client.retry_timeout = Duration::ZERO;
    let groups: Vec<_> = context.history().commits.keys().cloned().collect();
    for node in NODES {
        let admin = Admin::from_addresses(vec![cluster.node(node)?.bootstrap()]);
        let lead = || move_leaders(&admin, context, node);
        retry(
            cluster,
            &format!("node {node} leads all partitions with a full ISR"),
            lead,
            lead,
        )?;
        for partition in &context.deployment.partitions {
            let condition = format!("{partition} is read to its end from node {node}");
            state.logs.push(retry(cluster, &condition, lead, || {
                read_stable(&mut client, context, *partition, node)
            })?);
        }
        for (group, partition) in &groups {
            let offset = retry(
                cluster,
                &format!("node {node} returns the offsets of {group}"),
                lead,
                || {
                    committed_offset(&mut client, &Route::Node(node), group, *partition)
                        .map_err(|error| error.to_string())
                },
            )?;
            state.offsets.push(CommittedOffset {
                node,
                group: group.clone(),
                partition: *partition,
                offset,
            });
        }
    }
    Ok(state)
}

/// Repeats `attempt` until it succeeds, the timeout expires or a node exits. An overloaded node can
/// lose its leaderships at any time, so `restore` runs after each failed attempt.
fn retry<T>(
    cluster: &mut Cluster,
    condition: &str,
    restore: impl Fn() -> Result<(), Failure>,
    mut attempt: impl FnMut() -> Result<T, Failure>,
) -> Result<T, Failure> {
    until(TIMEOUT, condition, || {
        if let Err(exited) = check_alive(cluster) {
            return Ok(Some(Err(exited)));
        }
        let result = attempt().inspect_err(|_| {
            drop(restore());
            std::thread::sleep(Duration::from_millis(200));
        });
        result.map(|value| Some(Ok(value)))
    })?
}

/// Requests the reassignments and elections that make `node` the leader of all partitions. Succeeds
/// once no more are needed.
fn move_leaders(admin: &Admin, context: &Context, node: i32) -> Result<(), Failure> {
    let mut replicas = NODES;
    replicas.sort_by_key(|id| *id != node);
    let mut result = Ok(());
    for topic in TRACKED_TOPICS
        .into_iter()
        .chain([QUEUE])
        .chain(INTERNAL_TOPICS)
    {
        let views = admin.topic(topic.name)?.partitions;
        for (partition, view) in partitions_of(&context.deployment.partitions, &[topic])
            .iter()
            .zip(views)
        {
            if view.replicas != replicas {
                admin.reassign(topic.name, &[(partition.index, &replicas)])?;
            } else if view.leader != node && view.isr.contains(&node) {
                admin.elect_preferred(topic.name, &[partition.index])?;
            }
            if view.replicas != replicas || view.leader != node || view.isr != NODES {
                result = Err(format!("{partition}: {view:?}"));
            }
        }
    }
    result
}

/// Reads a partition twice and requires equal results, because compaction may remove a tombstone
/// after a slow reader has received the value that it deletes.
fn read_stable(
    client: &mut Client<'_>,
    context: &Context,
    partition: Partition,
    node: i32,
) -> Result<Log, Failure> {
    if partition.topic.is_tiered {
        let local_start = list_offset(client, &Route::Node(node), partition, EARLIEST_LOCAL);
        if local_start.map_err(|error| error.to_string())? <= 0 {
            return Err("no segment has moved to the object store".to_owned());
        }
    }
    let acknowledged_end = context.history().acknowledged_end(partition);
    let mut read = || {
        let mut log = Log::new(partition, format!("node {node}"));
        log.catch_up(client, &Route::Node(node))
            .map_err(|error| error.to_string())?;
        if log.position < log.high_watermark.max(acknowledged_end) {
            return Err(format!(
                "the last stable offset is {}, the high watermark is {}, and acknowledged records \
                 end at {acknowledged_end}",
                log.position, log.high_watermark
            ));
        }
        Ok(log)
    };
    let (first, second) = (read()?, read()?);
    find_disagreement(&first, &second).map_or(Ok(first), Err)
}
