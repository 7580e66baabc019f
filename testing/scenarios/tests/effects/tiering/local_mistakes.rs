//! Mistakes with the local files of a replica do not hide its uploaded records.

use std::path::PathBuf;

use environment::Disk as _;
use scenarios::Store;

use super::recovery::{assert_continues_at, start_with_replicas};
use super::*;

#[test]
fn missing_local_segment_is_read_from_its_copy() {
    for is_disabled in ["false", "true"] {
        let fixture = &mut start_with_replicas(Store::Kraft, 1, true);
        fixture.alter_config(TEST_TOPIC, "local.retention.bytes", "-2");
        write_segments(fixture, TOPIC, 4);
        wait_for_uploads(fixture, 4, 9);
        fixture.alter_config(TEST_TOPIC, "remote.log.copy.disable", is_disabled);
        fixture.stop_node(1);
        fixture
            .disk(1)
            .remove_file(format!("/data/{TOPIC}-0/{:020}.log", 6).as_ref())
            .unwrap();
        fixture.start_nodes();
        fixture.run_for_secs(20);
        assert_continues_at(fixture, 10);
        assert_eq!(local_start_offset(fixture, TOPIC), 7);
    }
}

#[test]
fn backup_that_is_copied_over_log_hides_no_remote_epoch() {
    for (restarts, suffix) in [(1, ""), (2, ""), (2, "checkpoint")] {
        let fixture = &mut start_with_replicas(Store::Kraft, 1, true);
        fixture.stop_node(1);
        let (disk, log) = (fixture.disk(1), PathBuf::from(format!("/data/{TOPIC}-0")));
        let paths = disk
            .list(&log)
            .unwrap()
            .into_iter()
            .filter(|it| it.name.ends_with(suffix))
            .map(|it| log.join(it.name));
        let backup = Vec::from_iter(paths.map(|it| (disk.read(&it).unwrap(), it)));
        for round in 1..=restarts {
            fixture.start_nodes();
            fixture.run_for_secs(20);
            write_segments(fixture, TOPIC, 4);
            wait_for_uploads(fixture, 4 + 4 * round, 5 + 4 * round);
            fixture.stop_node(1);
        }
        for (content, path) in &backup {
            disk.write_atomically(path, content).unwrap();
        }
        fixture.start_nodes();
        fixture.run_for_secs(20);
        fixture.cluster.crash(1, environment_sim::Crash::Process);
        fixture.start_nodes();
        fixture.run_for_secs(20);
        assert_continues_at(fixture, 6 + 4 * restarts);
    }
}

#[test]
fn follower_that_is_elected_during_its_copy_keeps_the_uploaded_records() {
    let fixture = &mut start_with_replicas(Store::Kraft, 2, true);
    let leader = scenarios::member_index(fixture.partition(TOPIC, 0).leader);
    let (follower, log) = (3 - leader, PathBuf::from(format!("/data/{TOPIC}-0")));
    fixture.stop_node(follower);
    let disk = fixture.disk(follower);
    disk.write_atomically(&log.join("lost-files"), b"0\n")
        .unwrap();
    fixture.start_node(follower);
    let is_copying = |_: &mut Fixture| disk.exists(&log.join("incomplete-copy"));
    let (interval, timeout) = (Duration::from_micros(20), Duration::from_secs(30));
    assert!(fixture.poll(interval, timeout, is_copying).is_some());
    fixture
        .cluster
        .crash(leader, environment_sim::Crash::Process);
    fixture.disk(leader).wipe();
    fixture.start_node(leader);
    fixture.run_for_secs(20);
    assert!(fixture.try_elect_uncleanly(0));
    fixture.first_broker = follower;
    assert_continues_at(fixture, 6);
}
