//! Share groups after a power failure has cut the tail off a log.

use std::path::Path;

use environment::{Disk as _, OpenMode};
use environment_sim::{Crash, StoreAvailability, StoreFaults};

use super::*;

fn has_checkpointed_pruning(fixture: &Fixture, member: usize) -> bool {
    let checkpoint = (fixture.disk(member)).read(Path::new("/data/log-start-offset-checkpoint"));
    String::from_utf8_lossy(&checkpoint.unwrap_or_default()).contains(STATE_TOPIC)
}

fn restart(fixture: &mut Fixture) {
    fixture.start();
    fixture.run_for_secs(10);
}

#[test]
fn group_receives_records_that_reuse_accepted_offsets() {
    assert_receives_reused_offsets(|fixture| {
        let mut session = Session::new("a");
        assert_eq!(session.fetch(fixture, 10), [(0, 9, 1)]);
        assert_eq!(session.acknowledge(fixture, (0, 9), ACCEPT), 0);
    });
}

#[test]
fn group_receives_records_that_reuse_offsets_skipped_by_reset() {
    assert_receives_reused_offsets(|fixture| assert_eq!(reset_to(fixture, 10), 0));
}

/// Lets `advance` move the group to offset 10, and then cuts the log to two records.
fn assert_receives_reused_offsets(advance: impl Fn(&mut Fixture)) {
    let fixture = &mut start_queue("", &ConfigSource::Unset, 2);
    fixture.alter_config(
        (scenarios::TOPIC_RESOURCE, STATE_TOPIC),
        "flush.messages",
        "1",
    );
    fixture.stop_node(0);
    restart(fixture);
    let name = format!("{:020}.log", 0);
    let flushed = fixture.file_size(TOPIC, &name);
    produce(fixture, 8);
    advance(fixture);
    fixture.cluster.crash(0, Crash::Machine);
    let path = Path::new("/data").join(format!("{TOPIC}-0/{name}"));
    let segment = fixture
        .disk(0)
        .open(&path, OpenMode::ReadWrite)
        .expect("the segment exists");
    segment.set_len(flushed as u64).expect("truncated");
    restart(fixture);
    // The log grows past the group's position before any member fetches.
    produce(fixture, 12);
    assert_eq!(Session::new("b").fetch(fixture, 20), [(2, 13, 1)]);
}

#[test]
fn followers_checkpoint_pruning_only_after_their_snapshots_are_flushed() {
    let properties = format!(
        "{ONE_STATE_PARTITION}share.coordinator.state.topic.prune.interval.ms=10000\n\
         share.coordinator.state.topic.replication.factor=3\n"
    );
    let fixture = &mut Fixture::start_new(Layout::Combined(3), &properties);
    fixture.create_topic(TOPIC, 1, &[]);
    for topic in ["__consumer_offsets", STATE_TOPIC] {
        fixture.create_topic(topic, 3, &[]);
    }
    produce(fixture, 3);
    assert_eq!(reset_to(fixture, 0), 0);
    let mut session = Session::new("a");
    assert_eq!(session.fetch(fixture, 2), [(0, 1, 1)]);
    assert_eq!(session.acknowledge(fixture, (0, 1), ACCEPT), 0);
    let mut waiting = vec![0, 1, 2];
    fixture.wait_until("the checkpoints of the pruning", |fixture| {
        for member in waiting.extract_if(.., |it| has_checkpointed_pruning(fixture, *it)) {
            let views = fixture.broker(member).replica_views();
            let state = views
                .iter()
                .find(|it| it.name.topic.as_str() == STATE_TOPIC);
            assert_eq!(state.unwrap().flushed_end, state.unwrap().log_end);
        }
        waiting.is_empty()
    });
}

#[test]
fn pruning_is_checkpointed_only_after_its_snapshots_are_flushed() {
    let properties = "share.coordinator.state.topic.prune.interval.ms=10000\n";
    let fixture = &mut start_queue(properties, &ConfigSource::Unset, 3);
    let mut session = Session::new("a");
    assert_eq!(session.fetch(fixture, 2), [(0, 1, 1)]);
    assert_eq!(session.acknowledge(fixture, (0, 1), ACCEPT), 0);
    fixture.wait_until("a checkpoint of the pruning", |it| {
        has_checkpointed_pruning(it, 0)
    });
    let views = fixture.broker(0).replica_views();
    let state = views
        .iter()
        .find(|it| it.name.topic.as_str() == STATE_TOPIC)
        .unwrap();
    assert_eq!(state.flushed_end, state.log_end);
    fixture.cluster.crash(0, Crash::Machine);
    restart(fixture);
    assert_eq!(progress(fixture).0, 2);
}

#[test]
fn group_keeps_position_while_leader_recovers_uploaded_records() {
    let properties = "remote.log.storage.system.enable=true\n\
                      highwater.remote.url=file:///remote\n\
                      remote.log.manager.task.interval.ms=100\n\
                      rlmm.config.remote.log.metadata.topic.num.partitions=1\n\
                      rlmm.config.remote.log.metadata.topic.replication.factor=1\n";
    let fixture = &mut start_queue(properties, &ConfigSource::Unset, 3);
    let mut session = Session::new("a");
    assert_eq!(session.fetch(fixture, 3), [(0, 2, 1)]);
    assert_eq!(session.acknowledge(fixture, (0, 2), ACCEPT), 0);
    for (key, value) in [
        ("remote.storage.enable", "true"),
        ("local.retention.ms", "1"),
    ] {
        fixture.alter_config((scenarios::TOPIC_RESOURCE, TOPIC), key, value);
    }
    fixture.run_for_secs(20);
    fixture.stop_node(0);
    let directory = Path::new("/data").join(format!("{TOPIC}-0"));
    fixture.disk(0).remove_dir_all(&directory).unwrap();
    fixture.cluster.simulation.set_store_faults(StoreFaults {
        availability: StoreAvailability::KeysExpired,
        ..StoreFaults::default()
    });
    restart(fixture);
    let early_fetch = Session::new("b").fetch_request(fixture, 3);
    fixture.send(2, &early_fetch);
    fixture.run_for_secs(1);
    (fixture.cluster.simulation).set_store_faults(StoreFaults::default());
    fixture.run_for_secs(10);
    produce(fixture, 1);
    assert_eq!(Session::new("c").fetch(fixture, 10), [(3, 3, 1)]);
}
