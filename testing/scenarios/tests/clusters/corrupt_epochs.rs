//! No checksum covers the leader epoch of a batch. A flipped bit there replaces no better log.

use std::path::Path;

use environment::Disk as _;
use environment_sim::Crash;
use records::Batch;
use scenarios::{Fixture, Layout, TOPIC, TOPIC_RESOURCE};

use crate::ledger::{assert_recovers_with, setups, start_ledger, write};

/// Kills a node, and adds 256 to the epoch of the last batch in its log of `topic`.
fn kill_and_corrupt(fixture: &mut Fixture, member: usize, topic: &str) {
    fixture.cluster.crash(member, Crash::Process);
    let log = fixture.log(member, topic, 0).expect("a log");
    let last = Batch::split(log.clone()).flatten().last().expect("a batch");
    let mut content = log.to_vec();
    content[log.len() - last.bytes().len() + 14] ^= 1;
    let path = format!("/data/{topic}-0/{:020}.log", 0);
    (fixture
        .disk(member)
        .write_atomically(Path::new(&path), &content))
    .expect("written");
    fixture.run_for_secs(10);
}

fn start_with_corrupt_follower() -> impl Iterator<Item = Fixture> {
    setups().map(|setup| {
        let mut fixture = start_ledger(1, setup, "");
        // Recovery detects the corruption in a batch below the checkpointed recovery point.
        fixture.alter_config((TOPIC_RESOURCE, TOPIC), "flush.messages", "100");
        fixture.run_for_secs(1);
        write(&mut fixture, 1);
        kill_and_corrupt(&mut fixture, 2, TOPIC);
        fixture.alter_config((TOPIC_RESOURCE, TOPIC), "flush.messages", "1");
        fixture.run_for_secs(1);
        write(&mut fixture, 2);
        fixture
    })
}

#[test]
fn follower_fetches_corrupt_batch_again() {
    for mut fixture in start_with_corrupt_follower() {
        assert_recovers_with(&mut fixture, &[0, 1, 2]);
        assert_eq!(fixture.log(2, TOPIC, 0), fixture.log(1, TOPIC, 0));
    }
}

#[test]
fn shorter_log_loses_comparison() {
    for mut fixture in start_with_corrupt_follower() {
        for member in [1, 3] {
            fixture.cluster.crash(member, Crash::Machine);
        }
        assert_recovers_with(&mut fixture, &[0, 1, 2]);
    }
}

#[test]
fn outdated_voter_does_not_replace_active_controller() {
    let fixture = &mut Fixture::start_new(Layout::SeparateQuorum(1), "");
    fixture.create_topic("first", 1, &[]);
    fixture.run_for_secs(2);
    let voter = (fixture.active_controller() + 1) % 3;
    let leader = fixture.controller(voter).leader();
    kill_and_corrupt(fixture, voter, "__cluster_metadata");
    fixture.create_topic("second", 1, &[]);
    fixture.start_node(voter);
    fixture.run_for_secs(10);
    assert_eq!(fixture.controller(voter).leader(), leader);
    assert!(fixture.controller(voter).image().topic("second").is_some());
}
