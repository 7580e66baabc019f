//! Scenarios for controller failover, the fencing of old controllers, and the loss of a majority.

use std::path::Path;
use std::time::{Duration, Instant};

use bytes::Bytes;
use codec::Text;
use protocol::encode_request;
use protocol::messages::create_topics::{CreatableTopic, CreateTopicsRequest};
use protocol::messages::envelope::EnvelopeRequest;
use records::Batch;

use super::{Context, FaultCase, TIMEOUT, TOPIC, ensure, scenario, start_nodes, wait_for};
use crate::Failure;
use crate::clients::wire::Connection;
use crate::harness::brokers::BrokerKind;
use crate::harness::cluster::{
    Cluster, FIRST_CONTROLLER_ID, Layout, NewTopic, QuorumView, Store, check_repeatedly, until,
};

pub(super) fn cases() -> Vec<FaultCase> {
    vec![
        scenario(
            "controller-killed",
            "A killed controller is replaced at the next epoch in which an election has a winner",
            controller_killed,
        )
        .with_sabotage("there is only one controller"),
        scenario(
            "controller-paused",
            "A paused controller is replaced, and rejects a pending write when it resumes",
            controller_paused,
        )
        .with_sabotage("the controller is not paused"),
        scenario(
            "no-majority",
            "Without a majority of the metadata store, writes continue but elections wait",
            no_majority,
        )
        .with_sabotage("only one of three controllers or ZooKeeper servers is down"),
        scenario(
            "atomic-failover",
            "All partitions of a dead broker get new leaders in one metadata write",
            atomic_failover,
        )
        .with_sabotage("two brokers die"),
    ]
}

/// Waits until the other controllers report a new active controller.
fn wait_for_successor(cluster: &Cluster, before: &QuorumView) -> Result<QuorumView, Failure> {
    let others = cluster.controllers_except(before.leader);
    until(TIMEOUT, "another controller is active", || {
        let after = others.quorum()?;
        Ok((after.leader != before.leader && after.epoch > before.epoch).then_some(after))
    })
}

/// Returns the epoch at which a log line says that its node became a candidate.
fn candidate_epoch(line: &str, kind: &BrokerKind) -> Option<i32> {
    match kind {
        BrokerKind::Highwater(_) => number_after(line, &["stands for election at epoch "]),
        BrokerKind::Kafka(_) => number_after(line, &["transition to CandidateState(", "epoch="]),
    }
}

/// Skips past each of the markers in turn, and parses the digits that follow.
fn number_after(mut line: &str, markers: &[&str]) -> Option<i32> {
    for marker in markers {
        line = line.split_once(marker)?.1;
    }
    line.split(|c: char| !c.is_ascii_digit())
        .next()?
        .parse()
        .ok()
}

/// Checks that the controller epoch increased only through elections. In a quorum, every epoch must
/// have a candidate. On ZooKeeper, only the winner of an election increments the epoch.
fn check_epochs(
    context: &Context<'_>,
    cluster: &mut Cluster,
    before: &QuorumView,
    after: &QuorumView,
) -> Result<(), Failure> {
    let (from, to) = (before.epoch, after.epoch);
    if context.store == Store::Zookeeper {
        return ensure(
            to == from + 1,
            format!("one election moved the epoch from {from} to {to}"),
        );
    }
    let mut contested = Vec::new();
    for id in cluster.controllers() {
        let log = cluster.node(id)?.log_text();
        contested.extend(
            log.lines()
                .filter_map(|line| candidate_epoch(line, context.kind)),
        );
    }
    (from + 1..=to).try_for_each(|epoch| {
        ensure(
            contested.contains(&epoch),
            format!("epoch {epoch} of {from} to {to} had no candidate"),
        )
    })
}

fn controller_killed(context: &Context<'_>) -> Result<String, Failure> {
    let mut cluster = context.start(Layout::separate(1, context.unless_sabotaged(3, 1)))?;
    let before = cluster.admin().quorum()?;
    let start = Instant::now();
    cluster.node(before.leader)?.kill();
    let after = wait_for_successor(&cluster, &before)?;
    let elapsed_ms = start.elapsed().as_millis();
    check_epochs(context, &mut cluster, &before, &after)?;
    cluster
        .admin()
        .create_topic(&NewTopic::auto_assigned("after", 1, 1))?;
    Ok(format!(
        "epoch {} became {} after {elapsed_ms} ms",
        before.epoch, after.epoch
    ))
}

fn controller_paused(context: &Context<'_>) -> Result<String, Failure> {
    let mut cluster = context.start(Layout::separate(1, 3))?;
    let before = cluster.admin().quorum()?;
    let mut connection = Connection::open(&cluster.node(before.leader)?.controller_address())?;
    let mut after = before.clone();
    if !context.sabotaged {
        cluster.node(before.leader)?.pause()?;
        after = wait_for_successor(&cluster, &before)?;
    }
    // The request waits in the socket. The old controller reads it before it learns of the new
    // epoch.
    send_create_topic(&mut connection, context.store, "late")?;
    // A Kafka broker waits 30 s for the paused controller.
    until(
        Duration::from_secs(90),
        "the broker uses the new controller",
        || {
            cluster
                .admin()
                .create_topic(&NewTopic::auto_assigned("after", 1, 1))
                .map(Some)
        },
    )?;
    if !context.sabotaged {
        cluster.node(before.leader)?.resume()?;
    }
    let error_code = match context.store {
        Store::Quorum => connection
            .receive::<CreateTopicsRequest>(7)
            .map(|response| response.topics.first().map_or(0, |topic| topic.error_code)),
        Store::Zookeeper => connection
            .receive::<EnvelopeRequest>(0)
            .map(|response| response.error_code),
    };
    // Both an error code and a closed connection count as a rejection.
    ensure(error_code != Ok(0), "the old controller confirmed a write")?;
    until(TIMEOUT, "the old controller catches up", || {
        let mut voters = cluster.admin().quorum()?.voters.into_iter();
        Ok(voters
            .any(|(id, end)| id == before.leader && end >= after.high_watermark)
            .then_some(()))
    })?;
    ensure(
        cluster.admin().topic("late").is_err(),
        "the rejected write took effect",
    )?;
    check_epochs(context, &mut cluster, &before, &after)?;
    Ok(format!(
        "epoch {} became {}; the old controller returned {error_code:?}",
        before.epoch, after.epoch
    ))
}

/// Sends CreateTopics directly to a controller, without waiting for the response.
fn send_create_topic(connection: &mut Connection, store: Store, name: &str) -> Result<(), Failure> {
    let request = CreateTopicsRequest {
        topics: vec![CreatableTopic {
            name: Text::from(name),
            num_partitions: 1,
            replication_factor: 1,
            ..CreatableTopic::default()
        }],
        timeout_ms: 10_000,
        validate_only: false,
    };
    if store == Store::Quorum {
        return connection.send(7, &request);
    }
    // The listener is shared with a broker, which would forward a plain request to the new
    // controller.
    let frame =
        encode_request(7, 1, Some("conformance"), &request).map_err(|error| error.to_string())?;
    let envelope = EnvelopeRequest {
        request_data: frame.into_bytes().map_err(|error| error.to_string())?,
        request_principal: None,
        client_host_address: Bytes::from_static(&[127, 0, 0, 1]),
    };
    connection.send(0, &envelope)
}

fn no_majority(context: &Context<'_>) -> Result<String, Failure> {
    // Observe the cluster for longer than the session timeout.
    let (layout, seconds) = match context.store {
        Store::Quorum => (Layout::separate(3, 3), 6),
        Store::Zookeeper => (
            Layout::in_zookeeper(3, 3).with_setting("zookeeper.session.timeout.ms=4000"),
            8,
        ),
    };
    let mut cluster = context.start(layout)?;
    let admin = cluster.admin();
    admin.create_topic(&NewTopic::with_assignment("unaffected", &[&[0, 1]]))?;
    admin.create_topic(&NewTopic::with_assignment(TOPIC, &[&[2, 0, 1]]))?;
    let before = admin.partition(TOPIC)?;
    let mut producer = context.start_producer(&cluster, "unaffected", "all")?;
    producer.wait_for_acks(100)?;
    let (active, mut controllers) = (cluster.active_controller()?, cluster.controllers());
    controllers.sort_by_key(|id| *id != active);
    let failures = context.unless_sabotaged(2, 1);
    for (index, id) in controllers.iter().enumerate().take(failures) {
        match context.store {
            Store::Quorum => cluster.node(*id)?.kill(),
            Store::Zookeeper => cluster.zookeeper()?.kill(index),
        }
    }
    cluster.node(2)?.kill();
    producer.wait_for_acks(200)?;
    check_repeatedly(Duration::from_secs(seconds), || {
        let now = cluster.admin().partition(TOPIC)?;
        ensure(
            now == before,
            format!("{before:?} became {now:?} without a majority"),
        )
    })?;
    producer.wait_for_acks(200)?;
    let log = producer.finish()?;
    log.check_no_errors()?;
    match context.store {
        Store::Quorum => start_nodes(&mut cluster, &controllers[1..failures])?,
        Store::Zookeeper => cluster.zookeeper()?.start_killed()?,
    }
    let after = wait_for(&cluster, "a new leader", |view| {
        ![-1, before.leader].contains(&view.leader)
    })?;
    Ok(format!(
        "{} writes and no election in {seconds} s, then leader {}",
        log.acks.len(),
        after.leader
    ))
}

fn atomic_failover(context: &Context<'_>) -> Result<String, Failure> {
    const PARTITIONS: usize = 300;
    let brokers = if context.store == Store::Quorum {
        context.unless_sabotaged(3, 4)
    } else {
        4
    };
    let mut cluster = context.start_with_controller(Layout::separate(brokers, 1), 0)?;
    let victims: &[i32] = context.unless_sabotaged(&[2], &[2, 3]);
    let assignment: Vec<[i32; 3]> = victims.iter().map(|id| [*id, 0, 1]).collect();
    let assignment = assignment
        .iter()
        .map(|replicas| replicas.as_slice())
        .cycle()
        .take(PARTITIONS);
    cluster.admin().create_topic(&NewTopic::with_assignment(
        TOPIC,
        &assignment.collect::<Vec<_>>(),
    ))?;
    let fail_over = |cluster: &mut Cluster| {
        for id in victims {
            cluster.node(*id)?.kill();
        }
        until(TIMEOUT, "brokers 0 and 1 lead all partitions", || {
            let partitions = cluster.admin().topic(TOPIC)?.partitions;
            Ok(partitions
                .iter()
                .all(|view| (0..2).contains(&view.leader))
                .then_some(()))
        })
    };
    if context.store == Store::Quorum {
        let log_dir = cluster
            .node(FIRST_CONTROLLER_ID)?
            .partition_dir("__cluster_metadata", 0);
        let earlier = partition_changes_per_batch(&log_dir)?.len();
        fail_over(&mut cluster)?;
        let batches = partition_changes_per_batch(&log_dir)?.split_off(earlier);
        ensure(
            batches == [PARTITIONS],
            format!("the batches have {batches:?} changes"),
        )?;
    } else {
        fail_over(&mut cluster)?;
        let mut zxids = Vec::new();
        for partition in [0, 1, PARTITIONS / 2, PARTITIONS - 1] {
            let path = format!("/brokers/topics/{TOPIC}/partitions/{partition}/state");
            let stat = cluster.zookeeper()?.shell(&["get", "-s", &path])?;
            let zxid = stat.lines().find_map(|line| line.strip_prefix("mZxid = "));
            zxids.push(
                zxid.ok_or("the ZooKeeper shell printed no mZxid")?
                    .to_owned(),
            );
        }
        zxids.dedup();
        ensure(
            zxids.len() == 1,
            format!("the states were written in transactions {zxids:?}"),
        )?;
    }
    Ok(format!("{PARTITIONS} partitions changed in one write"))
}

/// Counts the PartitionChangeRecords in each batch of a metadata log that has any.
fn partition_changes_per_batch(dir: &Path) -> Result<Vec<usize>, Failure> {
    /// The frame version and the record type of a PartitionChangeRecord.
    const PARTITION_CHANGE: [u8; 2] = [1, 5];
    let entries = std::fs::read_dir(dir).map_err(|error| format!("{}: {error}", dir.display()))?;
    let mut segments: Vec<_> = entries.flatten().map(|entry| entry.path()).collect();
    segments.retain(|path| path.extension().is_some_and(|extension| extension == "log"));
    segments.sort();
    let mut counts = Vec::new();
    for path in segments {
        let bytes = std::fs::read(&path).map_err(|error| error.to_string())?;
        let batches = Batch::split_lenient(Bytes::from(bytes)).flatten();
        for batch in batches.filter(|batch| !batch.header().is_control()) {
            let mut count = 0;
            for record in batch.records(16 << 20).map_err(|error| error.to_string())? {
                let value = record
                    .map_err(|error| error.to_string())?
                    .value
                    .unwrap_or_default();
                count += usize::from(value.starts_with(&PARTITION_CHANGE));
            }
            counts.extend((count > 0).then_some(count));
        }
    }
    Ok(counts)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn candidate_epoch_is_parsed_from_log_lines() {
        let line = "INFO coordination: stands for election at epoch 12";
        assert_eq!(
            candidate_epoch(line, &BrokerKind::Highwater("unused".into())),
            Some(12)
        );
        let line = "INFO Completed transition to CandidateState(localId=101, epoch=3, retries=1) \
                    from Prospective(epoch=2)";
        assert_eq!(number_after(line, &["CandidateState(", "epoch="]), Some(3));
    }
}
