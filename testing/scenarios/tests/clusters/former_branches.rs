//! Replicas whose logs have records that the partition has since replaced.

use environment::Disk as _;
use scenarios::{Fixture, TOPIC, TOPIC_RESOURCE, produce_request};

use crate::ledger::{elect_uncleanly, leader, recover, set_aside, setups, stored, write};
use crate::restored_groups::{commit_offset, committed_offset, start_with_group};
use crate::volumes::{copy_log, move_log};

const MEMBERS: [usize; 2] = [2, 3];

fn start_pair() -> Fixture {
    let mut fixture = start_with_group(1, setups().next().expect("a setup"));
    fixture.reassign(TOPIC, &[3, 4]);
    fixture.run_for_secs(5);
    fixture
}

/// Restarts both replicas with their logs moved to `away`, and those from `back` in their place.
fn exchange_logs(fixture: &mut Fixture, away: &str, back: Option<&str>) {
    for member in MEMBERS {
        fixture.stop_node(member);
        fixture
            .disk(member)
            .create_dir_all(away.as_ref())
            .expect("a working disk");
        move_log(fixture, member, "/data", away);
        if let Some(back) = back {
            copy_log(fixture, member, back, "/data");
        }
    }
    fixture.start_nodes();
    fixture.run_for_secs(20);
}

/// Stops the leader, and elects the other replica, which was down.
fn switch(fixture: &mut Fixture, from: usize, to: usize) {
    fixture.stop_node(from);
    fixture.start_node(to);
    fixture.run_for_secs(10);
    elect_uncleanly(fixture, 1);
}

fn delete_records(fixture: &mut Fixture, below: i64) {
    fixture.first_broker = leader(fixture).expect("a leader");
    assert_eq!(fixture.try_delete_records(TOPIC, below), 0);
    fixture.first_broker = 1;
}

#[test]
fn group_follows_returning_logs_that_match_their_checkpoints() {
    let fixture = &mut start_pair();
    exchange_logs(fixture, "/right", None);
    elect_uncleanly(fixture, 1);
    recover(fixture);
    write(fixture, 1);
    commit_offset(fixture, 1);
    exchange_logs(fixture, "/wrong", Some("/right"));
    assert_eq!(committed_offset(fixture).0, 0);
}

#[test]
fn backup_that_ends_below_log_start_is_not_corrupt() {
    for count in [1, 2] {
        let fixture = &mut start_pair();
        exchange_logs(fixture, "/backup", Some("/backup"));
        (0..=count).for_each(|_| write(fixture, 1));
        delete_records(fixture, 3);
        exchange_logs(fixture, "/newer", Some("/backup"));
        for member in MEMBERS {
            assert_eq!(
                fixture.replica_report(member, TOPIC, "highwater.replica.problems"),
                ""
            );
        }
    }
}

#[test]
fn follower_copies_offsets_that_it_had_deleted_in_another_branch() {
    let fixture = &mut start_pair();
    fixture.stop_node(3);
    (1..4).for_each(|it| write(fixture, it));
    switch(fixture, 2, 3);
    (4..7).for_each(|it| write(fixture, it));
    delete_records(fixture, 3);
    switch(fixture, 3, 2);
    recover(fixture);
    assert_eq!(stored(fixture, 3), [0, 1, 2, 3]);
}

#[test]
fn compacted_follower_sets_aside_all_its_branches() {
    let fixture = &mut start_pair();
    for (key, value) in [
        ("cleanup.policy", "compact"),
        ("segment.ms", "1000"),
        ("min.cleanable.dirty.ratio", "0"),
    ] {
        fixture.alter_config((TOPIC_RESOURCE, TOPIC), key, value);
    }
    fixture.stop_node(3);
    for (from, to, numbers) in [(2, 3, [1, 2]), (3, 2, [3, 4]), (2, 3, [5, 6])] {
        for number in numbers {
            fixture.run_for_secs(2);
            let request =
                produce_request(TOPIC, 0, fixture.batch(Some(&[number]), Some(&[number])));
            assert_eq!(fixture.produce_to(from, &request).error_code, 0);
        }
        fixture.run_for_secs(40);
        switch(fixture, from, to);
    }
    recover(fixture);
    assert_eq!(set_aside(fixture, 2), [1, 2, 5, 6]);
}
