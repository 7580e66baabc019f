//! The metadata, the groups and their state are restored to different ages.

use environment::Disk as _;
use environment_sim::Crash;

use super::*;

/// Accepts the first of three records, and restarts the broker without the log of `topic`.
fn restore_without(topic: &str, is_declared: bool) -> Fixture {
    let mut fixture = start_queue("offsets.topic.num.partitions=1\n", &ConfigSource::Unset, 3);
    (0..9).for_each(|_| assert_eq!(reset_to(&mut fixture, 0), 0));
    let mut session = Session::new("a");
    session.fetch(&mut fixture, 1);
    assert_eq!(session.acknowledge(&mut fixture, (0, 0), ACCEPT), 0);
    fixture.stop_node(0);
    let directory = format!("/data/{topic}-0");
    (fixture.disk(0).remove_dir_all(directory.as_ref())).expect("removed");
    if is_declared {
        fixture.declare_restore(0);
    }
    fixture.start();
    fixture.run_for_secs(10);
    join(&mut fixture, "b");
    fixture.run_for_secs(1);
    fixture
}

#[test]
fn group_whose_state_is_lost_starts_over() {
    let fixture = &mut restore_without(STATE_TOPIC, false);
    assert_eq!(Session::new("b").fetch(fixture, 10), [(0, 2, 1)]);
}

#[test]
fn group_that_is_older_than_its_state_continues() {
    for is_declared in [true, false] {
        let fixture = &mut restore_without("__consumer_offsets", is_declared);
        assert_eq!(Session::new("b").fetch(fixture, 10), [(1, 2, 1)]);
    }
}

#[test]
fn state_of_newer_topic_outlasts_undone_restore() {
    let properties = "share.coordinator.state.topic.prune.interval.ms=5000\n";
    let fixture = &mut Fixture::start_new(Layout::Separate(1), properties);
    for topic in ["__consumer_offsets", STATE_TOPIC] {
        fixture.create_topic(topic, 1, &[]);
    }
    let outdated = fixture.disk(0).copy();
    fixture.create_topic(TOPIC, 1, &[]);
    produce(fixture, 3);
    assert_eq!(reset_to(fixture, 1), 0);
    for backup in [outdated, fixture.disk(0).copy()] {
        fixture.stop_node(1);
        fixture.cluster.crash(0, Crash::Process);
        fixture.disk(0).restore(&backup);
        fixture.start_nodes();
        fixture.run_for_secs(30);
    }
    assert_eq!(progress(fixture), (1, 2));
}

#[test]
fn group_whose_state_topic_is_deleted_starts_over() {
    let fixture = &mut start_queue("", &ConfigSource::Unset, 3);
    assert_eq!(reset_to(fixture, 1), 0);
    join(fixture, "a");
    fixture.run_for_secs(1);
    fixture.delete_topic(STATE_TOPIC);
    fixture.create_topic(STATE_TOPIC, 1, &[]);
    join(fixture, "b");
    fixture.run_for_secs(1);
    assert_eq!(Session::new("b").fetch(fixture, 10), [(0, 2, 1)]);
}
