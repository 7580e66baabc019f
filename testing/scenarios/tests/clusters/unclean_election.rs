//! Unclean leader election, and the former leader's report of the lost records.
//!
//! The cluster has five nodes, so that the controllers keep their majority while both followers are
//! down.

use std::collections::BTreeSet;
use std::io::ErrorKind;
use std::path::PathBuf;
use std::time::Duration;

use environment::Disk as _;
use environment_sim::{Crash, DiskFault, DiskOperation};
use protocol::messages::describe_configs::{DescribeConfigsRequest, DescribeConfigsResource};
use scenarios::{
    Fixture, Layout, TOPIC_RESOURCE, WORKLOAD_TOPIC, alter_configs_request, broker_id,
    member_index, workload_settings,
};
use simulator::checkers::{self, Logs};

const NODES: usize = 5;

fn start_cluster(seed: u64, unclean: &str, properties: &str) -> Fixture {
    let mut fixture = Fixture::with_seed(seed, Layout::Combined(NODES), properties);
    fixture.start_nodes();
    let configs = [
        ("min.insync.replicas", "1"),
        ("unclean.leader.election.enable", unclean),
    ];
    fixture.start_workload(workload_settings(1, 3, &configs));
    fixture
}

/// Stops both followers, lets the leader acknowledge more records alone, crashes it, and restarts
/// the followers. Returns the leader and the followers.
fn fail_leader_ahead_of_followers(fixture: &mut Fixture) -> (usize, [usize; 2]) {
    fixture.wait_for_acks(30);
    fixture.wait_for_partition("a full ISR", 0, |it| it.in_sync.len() == 3);
    fail_leader_without_waiting_for_isr(fixture)
}

fn fail_leader_without_waiting_for_isr(fixture: &mut Fixture) -> (usize, [usize; 2]) {
    let before = fixture.partition(WORKLOAD_TOPIC, 0);
    let leader = member_index(before.leader);
    let others = before.replicas.iter().copied().map(member_index);
    let followers: Vec<usize> = others.filter(|it| *it != leader).collect();
    for &follower in &followers {
        fixture.cluster.crash(follower, Crash::Process);
    }
    fixture.wait_for_partition("an ISR of one", 0, |it| it.in_sync.len() == 1);
    fixture.wait_for_acks(30);
    fixture.cluster.crash(leader, Crash::Process);
    for &follower in &followers {
        fixture.start_node(follower);
    }
    (leader, [followers[0], followers[1]])
}

/// Returns the losses that a broker reports to `highwater explain`.
fn describe_losses(fixture: &mut Fixture, member: usize) -> Vec<String> {
    let key = "highwater.losses.0";
    let resource = |keys: Option<Vec<_>>| DescribeConfigsResource {
        resource_type: 2,
        resource_name: WORKLOAD_TOPIC.into(),
        configuration_keys: keys,
    };
    let request = DescribeConfigsRequest {
        resources: vec![resource(Some(vec![key.into()])), resource(None)],
        ..Default::default()
    };
    let response = fixture.send_to(member, 4, &request);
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
        let mut fixture = start_cluster(seed, "true", "");
        let (old_leader, _) = fail_leader_ahead_of_followers(&mut fixture);
        fixture.wait_for_partition("another leader", 0, |it| {
            it.has_leader() && it.leader != broker_id(old_leader)
        });
        let reported = fixture.workload().summary().acknowledged;
        fixture.wait_for_acks(30);
        fixture.start_node(old_leader);
        fixture.wait_for_partition("a full ISR again", 0, |it| it.in_sync.len() == 3);
        assert_eq!(
            fixture
                .find_partition(WORKLOAD_TOPIC, 0)
                .map(|it| it.leader_recovery_state),
            Some(metadata::LeaderRecoveryState::Recovered)
        );
        fixture.read_back();
        fixture.run_for_secs(2);
        let last_read = fixture.workload().summary().final_read;
        let lost: BTreeSet<i64> = reported
            .iter()
            .filter(|(key, value)| last_read.get(key) != Some(value))
            .map(|((_, offset), _)| *offset)
            .collect();
        assert!(!lost.is_empty(), "seed {seed}: nothing was lost");
        let losses = fixture.broker(old_leader).losses();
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
            describe_losses(&mut fixture, old_leader),
            reported,
            "seed {seed}"
        );
        fixture.cluster.crash(old_leader, Crash::Process);
        fixture.wait_for_partition("the old leader to leave the ISR", 0, |it| {
            it.in_sync.len() == 2
        });
        fixture.start_node(old_leader);
        fixture.wait_for_partition("a full ISR after the restart", 0, |it| {
            it.in_sync.len() == 3
        });
        assert_eq!(
            describe_losses(&mut fixture, old_leader),
            reported,
            "seed {seed}"
        );
        assert_eq!(replica_differences(&fixture), [""; 0], "seed {seed}");
    }
}

/// Returns the differences between the replicas below the high watermark.
fn replica_differences(fixture: &Fixture) -> Vec<String> {
    let mut logs = Logs::new();
    for member in 0..NODES {
        let log = fixture.cluster.log_on_disk(member, WORKLOAD_TOPIC, 0);
        logs.extend(log.expect("a readable disk").map(|log| ((0, member), log)));
    }
    checkers::replicas_agree(&logs, &fixture.workload().high_watermarks())
}

/// Runs until `condition` holds, in steps shorter than any round trip so that it stops immediately.
fn step_until(fixture: &mut Fixture, description: &str, condition: impl Fn(&Fixture) -> bool) {
    let (step, timeout) = (Duration::from_micros(20), Duration::from_secs(20));
    let waited = fixture.poll(step, timeout, |it| condition(it));
    assert!(waited.is_some(), "timed out waiting for {description}");
}

/// The old and new leader have no record in common, so the old leader truncates its whole log. Its
/// disk is then too full to create a new segment.
#[test]
fn follower_copies_whole_log_after_truncation_on_full_disk() {
    // Setting the records aside would use up the injected fault.
    let mut fixture = start_cluster(0, "true", "highwater.stray.max.percent=0\n");
    step_until(&mut fixture, "the topic", |it| {
        it.find_partition(WORKLOAD_TOPIC, 0).is_some()
    });
    let (old_leader, _) = fail_leader_without_waiting_for_isr(&mut fixture);
    fixture.wait_for_acks(200);
    fixture.start_node(old_leader);
    step_until(&mut fixture, "the replica", |it| {
        it.cluster
            .broker(old_leader)
            .is_some_and(|broker| !broker.replica_views().is_empty())
    });
    let segment = PathBuf::from(format!("/data/{WORKLOAD_TOPIC}-0/{:020}.log", 0));
    let fault = DiskFault {
        operation: DiskOperation::Open,
        path_contains: segment.display().to_string(),
        error: ErrorKind::StorageFull,
        times: 1,
    };
    fixture
        .cluster
        .simulation
        .inject(fixture.cluster.process(old_leader), fault);
    step_until(&mut fixture, "the truncation", |it| {
        !it.disk(old_leader).exists(&segment)
    });
    // Any topic change makes the follower reread its fetch position.
    enable_topic_setting(&mut fixture, old_leader, "preallocate");
    fixture.wait_for_partition("a full ISR", 0, |it| it.in_sync.len() == 3);
    fixture.read_back();
    fixture.run_for_secs(2);
    assert_eq!(replica_differences(&fixture), [""; 0]);
}

#[test]
fn partition_stays_offline_if_unclean_election_is_disabled() {
    for seed in 0..5 {
        let mut fixture = start_cluster(seed, "false", "");
        let (old_leader, followers) = fail_leader_ahead_of_followers(&mut fixture);
        fixture.wait_for_partition("no leader", 0, |it| !it.has_leader());
        let before = fixture.workload().acknowledged();
        fixture.run_for_secs(20);
        assert_eq!(fixture.workload().acknowledged(), before, "seed {seed}");
        assert!(
            fixture
                .find_partition(WORKLOAD_TOPIC, 0)
                .is_some_and(|it| !it.has_leader())
        );
        fixture.start_node(old_leader);
        fixture.wait_for_acks(30);
        fixture.wait_for_partition("a full ISR again", 0, |it| it.in_sync.len() == 3);
        fixture.assert_no_records_lost();
        for member in [old_leader, followers[0], followers[1]] {
            assert_eq!(fixture.broker(member).losses(), []);
        }
    }
}

/// Sets a topic setting to `true`.
fn enable_topic_setting(fixture: &mut Fixture, member: usize, key: &str) {
    let request = alter_configs_request((TOPIC_RESOURCE, WORKLOAD_TOPIC), &[(key, Some("true"))]);
    let response = fixture.send_to(member, 1, &request);
    assert_eq!(response.responses[0].error_code, 0, "{response:?}");
}

#[test]
fn enabling_unclean_election_takes_effect_at_next_check() {
    for (interval_ms, is_elected) in [(2_000, true), (600_000, false)] {
        let property = format!("unclean.leader.election.interval.ms={interval_ms}\n");
        let mut fixture = start_cluster(3, "false", &property);
        let (_, followers) = fail_leader_ahead_of_followers(&mut fixture);
        fixture.wait_for_partition("no leader", 0, |it| !it.has_leader());
        // Unfencing a broker also triggers elections, so let that finish first.
        fixture.run_for_secs(10);
        enable_topic_setting(&mut fixture, followers[0], "unclean.leader.election.enable");
        fixture.run_for_secs(10);
        let has_leader = fixture
            .find_partition(WORKLOAD_TOPIC, 0)
            .map(|it| it.has_leader());
        assert_eq!(has_leader, Some(is_elected), "{property}");
    }
}
