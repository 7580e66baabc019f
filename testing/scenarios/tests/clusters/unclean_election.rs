//! Unclean leader election, and the former leader's report of the lost records.
//!
//! The cluster has five nodes, so that the controllers keep their majority while both followers are
//! down.

use std::collections::BTreeSet;
use std::io::ErrorKind;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use crate::test_client::send_request;
use environment::Disk as _;
use environment_sim::{Crash, DiskFault, DiskOperation, SimulationSettings};
use metadata::PartitionRegistration;
use protocol::messages::describe_configs::{DescribeConfigsRequest, DescribeConfigsResource};
use protocol::messages::incremental_alter_configs::{
    AlterConfigsResource, AlterableConfig, IncrementalAlterConfigsRequest,
};
use simulator::checkers::{self, Logs};
use simulator::{Cluster, ClusterSettings, Workload, WorkloadSettings};
use types::PartitionIndex;

const NODES: usize = 5;
const TOPIC: &str = "events";

fn start_cluster(seed: u64, unclean: &str, properties: &str) -> (Cluster, Arc<Workload>) {
    let simulation = SimulationSettings {
        seed,
        ..SimulationSettings::default()
    };
    let mut cluster = Cluster::new(&ClusterSettings {
        nodes: NODES,
        properties: properties.to_owned(),
        simulation,
    });
    for member in 0..NODES {
        cluster.start(member).expect("the node starts");
    }
    let configs = [
        ("min.insync.replicas", "1"),
        ("unclean.leader.election.enable", unclean),
    ];
    let to_owned = |(key, value): &(&str, &str)| ((*key).to_owned(), (*value).to_owned());
    let workload = cluster.start_workload(WorkloadSettings {
        topic: TOPIC.into(),
        partitions: 1,
        replication_factor: 3,
        configs: configs.iter().map(to_owned).collect(),
        ..WorkloadSettings::default()
    });
    (cluster, workload)
}

fn partition(cluster: &Cluster) -> Option<PartitionRegistration> {
    let controllers = (0..NODES).filter_map(|member| cluster.controller(member));
    let mut active = controllers.filter(|controller| controller.is_active());
    let image = active.next()?.image();
    let registered = image.topic(TOPIC)?.partition(PartitionIndex(0))?;
    Some((**registered).clone())
}

fn wait_for_partition(
    cluster: &mut Cluster,
    description: &str,
    condition: impl Fn(&PartitionRegistration) -> bool,
) {
    for _ in 0..6_000 {
        if partition(cluster).is_some_and(|it| condition(&it)) {
            return;
        }
        cluster.simulation.run_for(Duration::from_millis(10));
    }
    panic!(
        "timed out waiting for {description}, {:?}",
        partition(cluster)
    );
}

fn wait_for_acks(cluster: &mut Cluster, workload: &Workload, records: usize) {
    let target = workload.acknowledged() + records;
    let limit = Duration::from_secs(60);
    let has_progressed = cluster
        .simulation
        .run_until(limit, |_| workload.acknowledged() >= target);
    assert!(has_progressed, "stuck, {:?}", workload.summary().errors);
}

/// Stops both followers, lets the leader acknowledge more records alone, crashes it, and restarts
/// the followers. Returns the leader and the followers.
fn fail_leader_ahead_of_followers(
    cluster: &mut Cluster,
    workload: &Workload,
) -> (usize, [usize; 2]) {
    wait_for_acks(cluster, workload, 30);
    wait_for_partition(cluster, "a full ISR", |it| it.in_sync.len() == 3);
    fail_leader_without_waiting_for_isr(cluster, workload)
}

fn fail_leader_without_waiting_for_isr(
    cluster: &mut Cluster,
    workload: &Workload,
) -> (usize, [usize; 2]) {
    let before = partition(cluster).expect("it exists");
    let member = |id: &types::BrokerId| usize::try_from(id.0 - 1).expect("a broker");
    let leader = member(&before.leader);
    let others = before.replicas.iter().map(member);
    let followers: Vec<usize> = others.filter(|it| *it != leader).collect();
    for &follower in &followers {
        cluster.crash(follower, Crash::Process);
    }
    wait_for_partition(cluster, "an ISR of one", |it| it.in_sync.len() == 1);
    wait_for_acks(cluster, workload, 30);
    cluster.crash(leader, Crash::Process);
    for &follower in &followers {
        cluster.start(follower).expect("the node starts");
    }
    (leader, [followers[0], followers[1]])
}

/// Returns the losses that a broker reports to `highwater explain`.
fn describe_losses(cluster: &mut Cluster, member: usize) -> Vec<String> {
    let key = "highwater.losses.0";
    let resource = |keys: Option<Vec<_>>| DescribeConfigsResource {
        resource_type: 2,
        resource_name: TOPIC.into(),
        configuration_keys: keys,
    };
    let request = DescribeConfigsRequest {
        resources: vec![resource(Some(vec![key.into()])), resource(None)],
        ..Default::default()
    };
    let response = send_request(cluster, member, 4, &request);
    let [requested, all] = response.results.as_slice() else {
        panic!("{response:?}");
    };
    assert!(all.configs.iter().all(|it| it.name.as_str() != key));
    let [reported] = requested.configs.as_slice() else {
        panic!("{requested:?}");
    };
    assert_eq!((reported.name.as_str(), reported.read_only), (key, true));
    let lines = reported.value.as_ref().expect("a value");
    lines.lines().map(str::to_owned).collect()
}

#[test]
fn former_leader_reports_records_lost_in_unclean_election() {
    for seed in 0..5 {
        let (mut cluster, workload) = start_cluster(seed, "true", "");
        let (old_leader, _) = fail_leader_ahead_of_followers(&mut cluster, &workload);
        wait_for_partition(&mut cluster, "another leader", |it| {
            it.has_leader() && it.leader.0 != i32::try_from(old_leader).expect("a small number") + 1
        });
        let reported = workload.summary().acknowledged;
        wait_for_acks(&mut cluster, &workload, 30);
        cluster.start(old_leader).expect("the node starts");
        wait_for_partition(&mut cluster, "a full ISR again", |it| it.in_sync.len() == 3);
        assert_eq!(
            partition(&cluster).map(|it| it.leader_recovery_state),
            Some(metadata::LeaderRecoveryState::Recovered)
        );
        workload.read_back();
        let limit = Duration::from_secs(60);
        assert!(
            cluster
                .simulation
                .run_until(limit, |_| workload.has_read_all())
        );
        cluster.simulation.run_for(Duration::from_secs(2));
        let last_read = workload.summary().final_read;
        let lost: BTreeSet<i64> = reported
            .iter()
            .filter(|(key, value)| last_read.get(key) != Some(value))
            .map(|((_, offset), _)| *offset)
            .collect();
        assert!(!lost.is_empty(), "seed {seed}: nothing was lost");
        let losses = cluster.broker(old_leader).expect("a running node").losses();
        assert!(
            losses.iter().all(|loss| loss.is_unclean),
            "seed {seed}: {losses:?}"
        );
        let reported: BTreeSet<i64> = losses
            .iter()
            .flat_map(|loss| loss.offsets.start.0..loss.offsets.end.0)
            .collect();
        assert!(
            lost.is_subset(&reported),
            "seed {seed}: {lost:?}, {reported:?}"
        );
        let records: u64 = losses.iter().map(|loss| loss.extent.records).sum();
        assert_eq!(records, reported.len() as u64);
        assert!(losses.iter().all(|loss| loss.extent.bytes > 0));
        let reported: Vec<String> = losses.iter().map(ToString::to_string).collect();
        assert_eq!(
            describe_losses(&mut cluster, old_leader),
            reported,
            "seed {seed}"
        );
        cluster.crash(old_leader, Crash::Process);
        wait_for_partition(&mut cluster, "the old leader to leave the ISR", |it| {
            it.in_sync.len() == 2
        });
        cluster.start(old_leader).expect("the node starts");
        wait_for_partition(&mut cluster, "a full ISR after the restart", |it| {
            it.in_sync.len() == 3
        });
        assert_eq!(
            describe_losses(&mut cluster, old_leader),
            reported,
            "seed {seed}"
        );
        assert_eq!(
            replica_differences(&cluster, &workload),
            [""; 0],
            "seed {seed}"
        );
    }
}

/// Returns the differences between the replicas below the high watermark.
fn replica_differences(cluster: &Cluster, workload: &Workload) -> Vec<String> {
    let mut logs = Logs::new();
    for member in 0..NODES {
        let log = cluster.log_on_disk(member, TOPIC, 0);
        logs.extend(log.expect("a readable disk").map(|log| ((0, member), log)));
    }
    checkers::replicas_agree(&logs, &workload.high_watermarks())
}

/// Runs until `condition` holds, in steps shorter than any round trip so that it stops immediately.
fn step_until(cluster: &mut Cluster, description: &str, condition: impl Fn(&Cluster) -> bool) {
    for _ in 0..1_000_000 {
        if condition(cluster) {
            return;
        }
        cluster.simulation.run_for(Duration::from_micros(20));
    }
    panic!("timed out waiting for {description}");
}

/// The old and new leader have no record in common, so the old leader truncates its whole log. Its
/// disk is then too full to create a new segment.
#[test]
fn follower_copies_whole_log_after_truncation_on_full_disk() {
    let (mut cluster, workload) = start_cluster(0, "true", "");
    step_until(&mut cluster, "the topic", |it| partition(it).is_some());
    let (old_leader, _) = fail_leader_without_waiting_for_isr(&mut cluster, &workload);
    wait_for_acks(&mut cluster, &workload, 200);
    cluster.start(old_leader).expect("the node starts");
    step_until(&mut cluster, "the replica", |it| {
        it.broker(old_leader)
            .is_some_and(|broker| !broker.replica_views().is_empty())
    });
    let segment = PathBuf::from(format!("/data/{TOPIC}-0/{:020}.log", 0));
    let fault = DiskFault {
        operation: DiskOperation::Open,
        path_contains: segment.display().to_string(),
        error: ErrorKind::StorageFull,
        times: 1,
    };
    cluster
        .simulation
        .inject(cluster.process(old_leader), fault);
    step_until(&mut cluster, "the truncation", |it| {
        !it.simulation.disk(it.process(old_leader)).exists(&segment)
    });
    // Any topic change makes the follower reread its fetch position.
    enable_topic_setting(&mut cluster, old_leader, "preallocate");
    wait_for_partition(&mut cluster, "a full ISR", |it| it.in_sync.len() == 3);
    workload.read_back();
    let limit = Duration::from_secs(60);
    let simulation = &mut cluster.simulation;
    assert!(simulation.run_until(limit, |_| workload.has_read_all()));
    simulation.run_for(Duration::from_secs(2));
    assert_eq!(replica_differences(&cluster, &workload), [""; 0]);
}

#[test]
fn partition_stays_offline_if_unclean_election_is_disabled() {
    for seed in 0..5 {
        let (mut cluster, workload) = start_cluster(seed, "false", "");
        let (old_leader, followers) = fail_leader_ahead_of_followers(&mut cluster, &workload);
        wait_for_partition(&mut cluster, "no leader", |it| !it.has_leader());
        let before = workload.acknowledged();
        cluster.simulation.run_for(Duration::from_secs(20));
        assert_eq!(workload.acknowledged(), before, "seed {seed}");
        assert!(partition(&cluster).is_some_and(|it| !it.has_leader()));
        cluster.start(old_leader).expect("the node starts");
        wait_for_acks(&mut cluster, &workload, 30);
        wait_for_partition(&mut cluster, "a full ISR again", |it| it.in_sync.len() == 3);
        workload.read_back();
        let limit = Duration::from_secs(60);
        assert!(
            cluster
                .simulation
                .run_until(limit, |_| workload.has_read_all())
        );
        assert_eq!(
            checkers::check_workload(&workload.summary()),
            [""; 0],
            "seed {seed}"
        );
        for member in [old_leader, followers[0], followers[1]] {
            assert_eq!(cluster.broker(member).expect("a running node").losses(), []);
        }
    }
}

/// Sets a topic setting to `true`.
fn enable_topic_setting(cluster: &mut Cluster, member: usize, key: &str) {
    let request = IncrementalAlterConfigsRequest {
        resources: vec![AlterConfigsResource {
            resource_type: 2,
            resource_name: TOPIC.into(),
            configs: vec![AlterableConfig {
                name: key.into(),
                config_operation: 0,
                value: Some("true".into()),
            }],
        }],
        ..Default::default()
    };
    let response = send_request(cluster, member, 1, &request);
    assert_eq!(response.responses[0].error_code, 0, "{response:?}");
}

#[test]
fn enabling_unclean_election_takes_effect_at_next_check() {
    for (interval_ms, is_elected) in [(2_000, true), (600_000, false)] {
        let property = format!("unclean.leader.election.interval.ms={interval_ms}\n");
        let (mut cluster, workload) = start_cluster(3, "false", &property);
        let (_, followers) = fail_leader_ahead_of_followers(&mut cluster, &workload);
        wait_for_partition(&mut cluster, "no leader", |it| !it.has_leader());
        // Unfencing a broker also triggers elections, so let that finish first.
        cluster.simulation.run_for(Duration::from_secs(10));
        enable_topic_setting(&mut cluster, followers[0], "unclean.leader.election.enable");
        cluster.simulation.run_for(Duration::from_secs(10));
        let has_leader = partition(&cluster).map(|it| it.has_leader());
        assert_eq!(has_leader, Some(is_elected), "{property}");
    }
}
