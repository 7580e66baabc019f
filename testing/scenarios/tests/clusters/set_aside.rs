//! A follower sets possibly committed records aside before it truncates them.

use std::ops::ControlFlow;
use std::path::Path;

use environment::Disk as _;
use environment_sim::{Crash, Random};
use partition_log::{Stray, TailCause};
use protocol::messages::elect_leaders::ElectLeadersRequest;
use scenarios::{
    BROKER_RESOURCE, ConfigSource, Fixture, Layout, broker_id, delete_records_request,
    describe_configs_request, produce_request,
};

use crate::one_partition::{
    TOPIC, assert_replicas_serve, kill_and_settle, put, start_and_settle, start_partition_in,
    stored_values,
};

const OLD_LEADER: usize = 1;
const NEW_LEADER: usize = 2;
const LIMIT: &str = "highwater.stray.max.percent";
const QUORUM: Layout = Layout::Mixed {
    nodes: 3,
    voters: 1,
};
/// The high watermark is never checkpointed.
const PROPERTIES: &str = "replica.high.watermark.checkpoint.interval.ms=3600000\n\
    highwater.stray.retention.ms=60000\nlog.retention.check.interval.ms=5000\n";

fn start(layout: Layout, properties: &str) -> Fixture {
    let configs = [
        ("cleanup.policy", "delete"),
        ("min.insync.replicas", "1"),
        ("segment.ms", "500"),
    ];
    let mut fixture = start_partition_in(
        layout,
        &format!("{PROPERTIES}{properties}"),
        &[2, 3],
        &configs,
    );
    put(&mut fixture, "a", Some("1"));
    fixture
}

/// Elects a leader that lacks the keys `b` to `d`. The old leader stays down.
fn lose_election(layout: Layout, properties: &str) -> Fixture {
    let mut fixture = start(layout, properties);
    kill_and_settle(&mut fixture, NEW_LEADER);
    for key in ["b", "c", "d"] {
        put(&mut fixture, key, Some(&"x".repeat(50_000)));
    }
    kill_and_settle(&mut fixture, OLD_LEADER);
    start_and_settle(&mut fixture, NEW_LEADER);
    let request = ElectLeadersRequest {
        election_type: 1,
        topic_partitions: None,
        timeout_ms: 15_000,
    };
    fixture.send(2, &request);
    fixture.wait_until("an election", |it| {
        it.partition(TOPIC, 0).leader == broker_id(NEW_LEADER)
    });
    fixture.run_for_secs(1);
    put(&mut fixture, "e", Some("1"));
    fixture
}

pub(crate) fn strays(fixture: &Fixture, member: usize) -> Vec<Stray> {
    Stray::list(&fixture.disk(member), Path::new("/data")).expect("a readable disk")
}

/// Returns the keys in all stray directories of a node.
pub(crate) fn stray_keys(fixture: &Fixture, member: usize) -> Vec<bytes::Bytes> {
    let mut keys = Vec::new();
    for stray in strays(fixture, member) {
        let files = stray
            .segment_files(&fixture.disk(member))
            .expect("a listing");
        let corrupt_bytes = partition_log::read_segments(&fixture.disk(member), &files, |batch| {
            keys.extend(
                batch
                    .records(1 << 20)
                    .expect("valid records")
                    .map(|it| it.expect("valid records").key.expect("a key")),
            );
            ControlFlow::Continue(())
        });
        assert_eq!(corrupt_bytes.expect("a readable disk"), 0);
    }
    keys
}

#[test]
fn lost_records_are_kept_despite_old_checkpoint() {
    for layout in [QUORUM, Layout::Zookeeper(3)] {
        let mut fixture = lose_election(layout, "");
        if matches!(layout, Layout::Zookeeper(_)) {
            // A new controller has only the current state.
            let controller = fixture.active_controller();
            fixture.stop_node(controller);
            start_and_settle(&mut fixture, controller);
        }
        start_and_settle(&mut fixture, OLD_LEADER);
        assert_replicas_serve(&fixture, &["a", "e"]);
        assert_eq!(
            stray_keys(&fixture, OLD_LEADER),
            ["b", "c", "d"],
            "{layout:?}"
        );
        let stray = strays(&fixture, OLD_LEADER).remove(0);
        assert_eq!(stray.tail.unwrap().cause, TailCause::LostElection);
        let reported = fixture.strays_report(OLD_LEADER, TOPIC);
        assert!(
            reported.contains("offsets 1 to 3") && reported.ends_with(stray.path.to_str().unwrap())
        );
    }
}

#[test]
fn lost_records_survive_crash_at_every_step() {
    let mut fixture = lose_election(QUORUM, "");
    let disk = fixture.disk(OLD_LEADER);
    disk.record_crash_points(&format!("{TOPIC}-0"));
    start_and_settle(&mut fixture, OLD_LEADER);
    let points = disk.take_crash_points();
    assert!(points.len() > 10);
    for (seed, point) in (0..).zip(&points) {
        fixture.cluster.crash(OLD_LEADER, Crash::Process);
        fixture.wait_until("a smaller ISR", |it| {
            it.partition(TOPIC, 0).in_sync.len() == 1
        });
        disk.crash_at(point, Crash::Machine, &mut Random::new(seed));
        fixture.start_node(OLD_LEADER);
        fixture.wait_until("a full ISR", |it| it.partition(TOPIC, 0).in_sync.len() == 2);
        // A truncation that was interrupted leaves a shorter tail, which is copied again.
        let mut keys = stray_keys(&fixture, OLD_LEADER);
        keys.sort();
        keys.dedup();
        assert_eq!(keys, ["b", "c", "d"], "step {seed}");
    }
}

#[test]
fn lost_records_outlive_their_replica_but_not_their_topic() {
    let mut fixture = lose_election(QUORUM, "");
    start_and_settle(&mut fixture, OLD_LEADER);
    fixture.reassign(TOPIC, &[3]);
    fixture.run_for_secs(90);
    assert_eq!(strays(&fixture, OLD_LEADER).len(), 1);
    fixture.delete_topic(TOPIC);
    fixture.wait_until("the deletion", |it| strays(it, OLD_LEADER).is_empty());
}

#[test]
fn lost_records_that_exceed_limit_stay_in_log() {
    let mut fixture = lose_election(QUORUM, "");
    fixture.disk(OLD_LEADER).set_capacity(1_000_000);
    start_and_settle(&mut fixture, OLD_LEADER);
    assert_eq!(stored_values(&fixture, OLD_LEADER).len(), 4);
    let problems = fixture.replica_report(OLD_LEADER, TOPIC, "highwater.replica.problems");
    assert!(
        problems.contains("0 diverged") && problems.contains(LIMIT),
        "{problems}"
    );

    fixture.set_cluster_default(LIMIT, "50");
    fixture.wait_until("a full ISR", |it| it.partition(TOPIC, 0).in_sync.len() == 2);
    assert_eq!(stray_keys(&fixture, OLD_LEADER), ["b", "c", "d"]);
    assert_eq!(
        fixture.replica_report(OLD_LEADER, TOPIC, "highwater.replica.problems"),
        ""
    );
    let path = strays(&fixture, OLD_LEADER).remove(0).path;
    fixture.disk(OLD_LEADER).remove_dir_all(&path).unwrap();
    assert_eq!(fixture.strays_report(OLD_LEADER, TOPIC), "");
}

#[test]
fn replica_does_not_wait_for_space_if_topic_allows_unclean_elections() {
    let mut fixture = lose_election(QUORUM, "unclean.leader.election.enable=true\n");
    fixture.disk(OLD_LEADER).set_capacity(1_000_000);
    start_and_settle(&mut fixture, OLD_LEADER);
    assert_replicas_serve(&fixture, &["a", "e"]);
}

#[test]
fn precaution_waits_for_space_until_rollback_is_accepted() {
    let mut fixture = lose_election(QUORUM, "");
    (0..4).for_each(|_| put(&mut fixture, "e", Some("1")));
    fixture.send_to(NEW_LEADER, 2, &delete_records_request(TOPIC, 5));
    fixture.disk(OLD_LEADER).set_capacity(1_000_000);
    fixture.declare_restore(OLD_LEADER);
    start_and_settle(&mut fixture, OLD_LEADER);
    fixture.run_for_secs(30);
    assert_eq!(stored_values(&fixture, OLD_LEADER).len(), 4);
    fixture.accept_rollback();
    fixture.wait_until("a full ISR", |it| it.partition(TOPIC, 0).in_sync.len() == 2);
}

#[test]
fn stray_of_unknown_topic_is_reported() {
    let mut fixture = start(QUORUM, "");
    fixture.stop_node(OLD_LEADER);
    let path = format!("/data/gone-0.{:032x}-stray", 1);
    let disk = fixture.disk(OLD_LEADER);
    for path in [&path, &path.replace("gone", "__cluster_metadata")] {
        disk.create_dir_all(path.as_ref()).unwrap();
    }
    start_and_settle(&mut fixture, OLD_LEADER);
    let id = broker_id(OLD_LEADER).to_string();
    let keys = ["highwater.replica.strays"];
    let request = describe_configs_request((BROKER_RESOURCE, &id), Some(&keys));
    let result = fixture.send_to(OLD_LEADER, 4, &request).results.remove(0);
    let paths = result.configs.iter().filter_map(|it| it.value.as_deref());
    assert_eq!(Vec::from_iter(paths), [path]);
}

#[test]
fn space_limit_of_zero_deletes_lost_records() {
    for source in ConfigSource::for_broker_setting(LIMIT, "0") {
        let mut fixture = lose_election(QUORUM, source.properties_line());
        fixture.disk(OLD_LEADER).set_capacity(1_000_000);
        start_and_settle(&mut fixture, OLD_LEADER);
        (fixture.configured_node, fixture.first_broker) = (OLD_LEADER, OLD_LEADER);
        fixture.apply(&source);
        fixture.wait_until("a full ISR", |it| it.partition(TOPIC, 0).in_sync.len() == 2);
        assert_eq!(strays(&fixture, OLD_LEADER), []);
    }
}

#[test]
fn uncommitted_tail_is_only_truncated_after_ordinary_failover() {
    let mut fixture = start(QUORUM, "");
    fixture.disconnect(OLD_LEADER, NEW_LEADER);
    let mut request = produce_request(TOPIC, 0, fixture.batch(Some(b"b"), Some(b"1")));
    request.timeout_ms = 100;
    assert_ne!(fixture.produce_to(OLD_LEADER, &request).error_code, 0);
    assert_eq!(stored_values(&fixture, OLD_LEADER).len(), 2);
    kill_and_settle(&mut fixture, OLD_LEADER);
    fixture.heal();
    start_and_settle(&mut fixture, OLD_LEADER);
    assert_replicas_serve(&fixture, &["a"]);
    assert_eq!(strays(&fixture, OLD_LEADER), []);
}

#[test]
fn lost_records_are_kept_although_their_offsets_were_deleted() {
    for start in [2, 4, 5] {
        let mut fixture = lose_election(QUORUM, "");
        (0..4).for_each(|_| put(&mut fixture, "e", Some("1")));
        fixture.send_to(NEW_LEADER, 2, &delete_records_request(TOPIC, start));
        start_and_settle(&mut fixture, OLD_LEADER);
        let mut keys = stray_keys(&fixture, OLD_LEADER);
        keys.sort();
        assert_eq!(keys, ["a", "b", "c", "d"], "{start}");
    }
}
