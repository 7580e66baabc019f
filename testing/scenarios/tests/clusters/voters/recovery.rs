//! The records survive a recovery of the quorum from one controller.

use environment_sim::Crash;
use scenarios::{Fixture, Layout, SAFE_DOWNGRADE, TOPIC, update_feature_request};
use types::LeaderEpoch;

use super::steps::{joining_properties, offline_node};
use crate::ledger::{leader, read_all, recover, stored, write};

fn recover_quorum(fixture: &mut Fixture, survivor: usize) {
    let (config, environment) = offline_node(fixture, survivor, &joining_properties(survivor, 3));
    node::make_sole_voter(&config, &environment, LeaderEpoch(9)).expect("recovered");
}

#[test]
fn empty_replacements_do_not_erase_the_records_of_the_survivor() {
    for (has_elr, survivor) in [(true, 0), (false, 0), (false, 2)] {
        let fixture = &mut Fixture::start_new(Layout::Combined(3), "");
        if !has_elr {
            let feature = "eligible.leader.replicas.version";
            let request = update_feature_request(feature, 0, SAFE_DOWNGRADE);
            assert_eq!(fixture.send(1, &request).error_code, 0);
        }
        fixture.create_topic(TOPIC, 3, &[]);
        write(fixture, 0);
        fixture.run_for_secs(2);
        for lost in (0..3).filter(|it| *it != survivor) {
            fixture.disconnect(survivor, lost);
            fixture.cluster.crash(lost, Crash::Machine);
            fixture.disk(lost).wipe();
            let listener = format!("listeners=PLAINTEXT://n{}:9092", lost + 1);
            let properties = joining_properties(lost, 3) + "process.roles=broker\n" + &listener;
            fixture.cluster.replace_properties(lost, &properties);
        }
        fixture.stop_node(survivor);
        recover_quorum(fixture, survivor);
        fixture.heal();
        recover(fixture);
        write(fixture, 1);
        for member in 0..3 {
            assert_eq!(stored(fixture, member), [0, 1], "{has_elr} {survivor}");
        }
    }
}

#[test]
fn sole_replica_returns_if_the_survivor_has_missed_its_move() {
    let layout = Layout::Mixed {
        nodes: 5,
        voters: 3,
    };
    let fixture = &mut Fixture::start_new(layout, "log.segment.delete.delay.ms=0\n");
    fixture.create_assigned_topic(TOPIC, &[&[4]], &[]);
    write(fixture, 0);
    fixture.stop_node(1);
    fixture.run_for_secs(5);
    fixture.reassign(TOPIC, &[5]);
    fixture.wait_until("the move", |it| leader(it) == Some(4));
    write(fixture, 1);
    fixture.run_for_secs(10);
    for member in [0, 2, 3, 4] {
        fixture.cluster.crash(member, Crash::Process);
    }
    recover_quorum(fixture, 1);
    for member in [1, 3, 4] {
        fixture.start_node(member);
    }
    fixture.run_for_secs(30);
    // The lost nodes were brokers too, and may have had newer logs.
    assert_eq!(leader(fixture), None);
    fixture.accept_rollback();
    fixture.wait_until("the former broker", |it| leader(it) == Some(3));
    fixture.run_for_secs(5);
    assert_eq!(read_all(fixture, 3), [0, 1]);
}
