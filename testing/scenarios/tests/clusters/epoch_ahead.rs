//! The elected replica's log has a higher leader epoch than the metadata.

use std::path::Path;

use environment::Disk;
use environment_sim::Crash;
use scenarios::{Fixture, STORES, Store, TOPIC, broker_id, produce_request};

use crate::ledger::{assert_recovers_with, elect_uncleanly, recover, setups, start_ledger, write};

const LEADER: usize = 1;
const FOLLOWER: usize = 2;

/// Changes the leader epoch of a stopped member's only record, and returns its log.
fn set_epoch(fixture: &Fixture, member: usize, epoch: i32) -> Vec<u8> {
    let mut log = fixture.log(member, TOPIC, 0).expect("a log").to_vec();
    log[12..16].copy_from_slice(&epoch.to_be_bytes());
    let write = |name: &str, content: &[u8]| {
        let path = format!("/data/{TOPIC}-0/{name}");
        fixture
            .disk(member)
            .write_atomically(Path::new(&path), content)
            .expect("written");
    };
    write("00000000000000000000.log", &log);
    write(
        "leader-epoch-checkpoint",
        format!("0\n1\n{epoch} 0\n").as_bytes(),
    );
    log
}

/// Elects a replica whose only record has the leader epoch `epoch`, and then starts an eligible
/// replica that lacks this record. Returns the cluster and the leader's log.
fn elect_log_with_epoch(store: Store, epoch: i32) -> (Fixture, Vec<u8>) {
    let mut fixture = Fixture::new(store.layout(3, 1), "min.insync.replicas=2");
    // With ZooKeeper, the first broker becomes the controller.
    fixture.start_node(0);
    fixture.run_for_secs(3);
    fixture.start();
    fixture.create_assigned_topic(TOPIC, &[&[LEADER, FOLLOWER].map(|it| broker_id(it).0)], &[]);
    fixture.run_for_secs(1);
    fixture.stop_node(FOLLOWER);
    let mut request = produce_request(TOPIC, 0, fixture.batch(None, Some(b"value")));
    request.acks = 1;
    assert_eq!(fixture.produce_to(LEADER, &request).error_code, 0);
    fixture.stop_node(LEADER);

    let log = set_epoch(&fixture, LEADER, epoch);
    let before = fixture.partition(TOPIC, 0).leader_epoch;
    fixture.start_node(LEADER);
    fixture.wait_until("an election", |it| {
        it.partition(TOPIC, 0).leader_epoch > before
    });
    fixture.start_node(FOLLOWER);
    fixture.run_for_secs(20);
    (fixture, log)
}

#[test]
fn log_that_is_ahead_wins_comparison_and_leads_in_higher_epoch() {
    for store in STORES {
        let (mut fixture, log) = elect_log_with_epoch(store, 5_000);
        for member in [LEADER, FOLLOWER] {
            assert_eq!(fixture.log(member, TOPIC, 0).unwrap(), log);
        }
        assert!(fixture.partition(TOPIC, 0).leader_epoch.0 > 5_000);
        let request = produce_request(TOPIC, 0, fixture.batch(None, Some(b"next")));
        assert_eq!(fixture.produce_to(LEADER, &request).error_code, 0);
    }
}

#[test]
fn log_that_is_too_far_ahead_is_not_replaced_by_a_shorter_one() {
    for store in STORES {
        let (fixture, log) = elect_log_with_epoch(store, 1 << 30);
        assert_eq!(fixture.log(LEADER, TOPIC, 0).unwrap(), log);
        assert_eq!(fixture.partition(TOPIC, 0).leader, broker_id(LEADER));
    }
}

#[test]
fn log_that_is_ahead_leads_in_higher_epoch_after_unclean_election() {
    for by_setting in [true, false] {
        let properties = format!("unclean.leader.election.enable={by_setting}");
        let fixture = &mut start_ledger(1, setups().next().unwrap(), &properties);
        fixture.stop_node(1);
        write(fixture, 1);
        (2..4).for_each(|member| fixture.stop_node(member));
        set_epoch(fixture, 1, 5_000);
        fixture.start_node(1);
        fixture.run_for_secs(10);
        if !by_setting {
            elect_uncleanly(fixture, 1);
        }
        fixture.run_for_secs(10);
        write(fixture, 2);
        assert!(fixture.partition(TOPIC, 0).leader_epoch.0 > 5_000);
        assert_recovers_with(fixture, &[0, 2]);
    }
}

#[test]
fn follower_whose_log_is_ahead_can_take_over() {
    let fixture = &mut start_ledger(1, setups().next().unwrap(), "");
    fixture.stop_node(2);
    set_epoch(fixture, 2, 5_000);
    recover(fixture);
    fixture.stop_node(3);
    fixture.cluster.crash(1, Crash::Process);
    write(fixture, 1);
    assert_recovers_with(fixture, &[0, 1]);
}
