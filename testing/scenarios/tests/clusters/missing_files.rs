//! Files that are removed by hand damage one replica, and never make another delete its records.

use std::time::Duration;

use environment::Disk as _;
use environment_sim::{Crash, DiskDelay};
use protocol::ErrorCode;
use scenarios::{Fixture, Layout, TOPIC_RESOURCE, member_index, seeds, sized_fetch_request};

use crate::lost_files::KEYS;
use crate::one_partition::{
    TOPIC, assert_replicas_serve, delete_records, partition_dir, partition_files, put,
    start_and_settle, start_partition_in, try_put,
};

/// Writes each key to its own segment, and restarts the nodes, so that old segments are not open.
fn start(properties: &str, policy: &str) -> Fixture {
    let configs = [
        ("cleanup.policy", policy),
        ("min.insync.replicas", "2"),
        ("min.compaction.lag.ms", "3600000"),
    ];
    let mut fixture = start_partition_in(Layout::Combined(3), properties, &[1, 2, 3], &configs);
    for key in KEYS {
        put(&mut fixture, key, Some("1"));
    }
    for member in 0..3 {
        fixture.stop_node(member);
        fixture.start_node(member);
        fixture.run_for_secs(5);
    }
    fixture
}

fn leader(fixture: &Fixture) -> usize {
    member_index(fixture.partition(TOPIC, 0).leader)
}

/// Removes the files whose names contain `pattern`.
fn remove_files(fixture: &Fixture, member: usize, pattern: &str) {
    for path in partition_files(fixture, member).into_keys() {
        if path.to_string_lossy().contains(pattern) {
            fixture
                .disk(member)
                .remove_file(&path)
                .expect("the file exists");
        }
    }
}

fn fetch_oldest(fixture: &mut Fixture) -> i16 {
    let request = sized_fetch_request(TOPIC, 0, 0, 1 << 20);
    fixture.fetch_from(leader(fixture), &request).error_code
}

fn assert_intact(fixture: &mut Fixture, keys: &[&str]) {
    fixture.run_for_secs(40);
    for member in 0..3 {
        assert_eq!(fixture.exit_reason(member), None);
    }
    assert_replicas_serve(fixture, keys);
}

#[test]
fn removed_segment_is_repaired_whichever_task_finds_it() {
    let mut fixture = start("", "delete");
    remove_files(&fixture, leader(&fixture), "000.log");
    assert_eq!(
        fetch_oldest(&mut fixture),
        ErrorCode::KafkaStorageError.code()
    );
    assert_intact(&mut fixture, &KEYS);

    let mut fixture = start("", "delete");
    remove_files(&fixture, leader(&fixture), "000.");
    // The first retention check reads the time index.
    assert_intact(&mut fixture, &KEYS);

    let mut fixture = start("log.cleaner.backoff.ms=1000\n", "compact");
    remove_files(&fixture, 1, "002.log");
    fixture.alter_config((TOPIC_RESOURCE, TOPIC), "min.compaction.lag.ms", "0");
    fixture.run_for_secs(20);
    assert_intact(&mut fixture, &KEYS);
}

#[test]
fn removed_segment_without_indexes_is_restored_after_restart() {
    let mut fixture = start("", "delete");
    fixture.stop_node(0);
    remove_files(&fixture, 0, "000.");
    start_and_settle(&mut fixture, 0);
    for member in [1, 2] {
        fixture.stop_node(member);
        start_and_settle(&mut fixture, member);
    }
    assert_intact(&mut fixture, &KEYS);
}

#[test]
fn removed_middle_segment_without_indexes_is_restored_after_restart() {
    let mut fixture = start("", "delete");
    fixture.stop_node(0);
    remove_files(&fixture, 0, "002.");
    start_and_settle(&mut fixture, 0);
    assert_intact(&mut fixture, &KEYS);
}

#[test]
fn removed_segment_on_all_replicas_is_restored_from_open_file() {
    let mut fixture = start("highwater.scrub.interval.ms=10000\n", "delete");
    assert_eq!(fetch_oldest(&mut fixture), 0);
    for member in 0..3 {
        remove_files(&fixture, member, "000.");
    }
    assert_intact(&mut fixture, &KEYS);
}

#[test]
fn removed_segment_on_all_replicas_fails_only_its_reads_until_deleted() {
    for (policy, is_running) in [("delete", false), ("compact", false), ("delete", true)] {
        // A scrub would open the segment before it is removed.
        let scrub = if is_running {
            ""
        } else {
            "highwater.scrub.interval.ms=10000\n"
        };
        let mut fixture = start(scrub, policy);
        for member in 0..3 {
            if !is_running {
                fixture.cluster.crash(member, Crash::Process);
            }
            remove_files(&fixture, member, "000.");
        }
        fixture.start_nodes();
        fixture.run_for_secs(40);
        assert_eq!(
            fetch_oldest(&mut fixture),
            ErrorCode::KafkaStorageError.code()
        );
        put(&mut fixture, "f", Some("1"));
        if policy == "compact" {
            fixture.first_broker = leader(&fixture);
            assert_eq!(
                fixture.try_delete_records(TOPIC, 2),
                ErrorCode::PolicyViolation.code()
            );
        }
        delete_records(&mut fixture, 1);
        assert_intact(&mut fixture, &["b", "c", "d", "e", "f"]);
    }
}

#[test]
fn removed_files_are_restored_amid_random_restarts() {
    const PATTERNS: [&str; 9] = [
        "000.log", "000.", "002.log", "002.", "004.log", ".log", "index", "epoch", "/",
    ];
    for seed in seeds(3) {
        let policy = ["delete", "compact"][seed as usize % 2];
        let mut fixture = start("highwater.scrub.interval.ms=10000\n", policy);
        let mut random = environment_sim::Random::new(seed);
        for pattern in PATTERNS {
            let member = random.below(3) as usize;
            println!("seed {seed}: removing {pattern} on node {member}");
            match pattern {
                "/" => fixture
                    .disk(member)
                    .remove_dir_all(&partition_dir())
                    .unwrap(),
                _ => remove_files(&fixture, member, pattern),
            }
            // The write may fail while the leader hands over.
            crate::one_partition::try_put(&mut fixture, "e", Some("2"));
            if let Some(crash) = [Crash::Process, Crash::Machine].get(random.below(4) as usize) {
                fixture.run_for_ms(random.below(6000));
                fixture.cluster.crash(member, *crash);
                fixture.start_node(member);
            }
            assert_intact(&mut fixture, &KEYS);
        }
    }
}

#[test]
fn idle_replicas_replace_removed_files_in_turn() {
    for pattern in ["", "02.log"] {
        let mut fixture = start("", "delete");
        for member in (0..3).rev() {
            remove_files(&fixture, member, pattern);
            fixture.run_for_secs(15);
        }
        assert_replicas_serve(&fixture, &KEYS);
    }
}

#[test]
fn log_accepts_writes_after_its_removed_records_are_deleted() {
    let mut fixture = start("", "delete");
    put(&mut fixture, "f", Some("1"));
    delete_records(&mut fixture, 6);
    (0..3).for_each(|member| remove_files(&fixture, member, ""));
    fixture.run_for_secs(2);
    fixture.wait_until("a write", |it| try_put(it, "g", Some("1")) == 0);
    assert_replicas_serve(&fixture, &["g"]);
}

#[test]
fn all_logs_of_a_large_directory_are_checked_in_turn() {
    let mut fixture = start_partition_in(Layout::Combined(1), "", &[1], &[]);
    fixture.create_assigned_topic("many", &[&[1][..]; 3], &[("internal.segment.bytes", "100")]);
    fixture.run_for_secs(1);
    for index in (0..3).flat_map(|it| [it; 1000]) {
        let request = scenarios::produce_request("many", index, fixture.batch(None, None));
        assert_eq!(fixture.produce_to(0, &request).error_code, 0);
    }
    fixture.run_for_secs(10);
    let paths = [0, 1, 2].map(|it| format!("/data/many-{it}/{:020}.log", 500));
    paths
        .iter()
        .for_each(|it| fixture.disk(0).remove_file(it.as_ref()).unwrap());
    fixture.run_for_secs(16);
    // An empty file takes the place of a missing one.
    assert!(paths.iter().all(|it| fixture.disk(0).exists(it.as_ref())));
}

#[test]
fn many_removed_logs_do_not_delay_metadata_updates() {
    let mut fixture = start_partition_in(Layout::Combined(1), "", &[1], &[]);
    fixture.create_assigned_topic("many", &[&[1][..]; 100], &[]);
    fixture.run_for_secs(1);
    for index in 0..100 {
        let request = scenarios::produce_request("many", index, fixture.batch(None, None));
        assert_eq!(fixture.produce_to(0, &request).error_code, 0);
    }
    fixture.run_for_secs(10);
    let (disk, paths) = (
        fixture.disk(0),
        Vec::from_iter((0..100).map(|it| format!("/data/many-{it}"))),
    );
    paths
        .iter()
        .for_each(|it| disk.remove_dir_all(it.as_ref()).unwrap());
    disk.set_delay(DiskDelay {
        operation: Duration::from_millis(2),
        ..DiskDelay::default()
    });
    let replaced = || {
        paths
            .iter()
            .filter(|it| disk.directory_version(it.as_ref()).is_some())
            .count()
    };
    fixture.wait_until("the first replacement", |_| replaced() > 0);
    fixture.create_assigned_topic("new", &[&[1]], &[]);
    fixture.wait_until("the new replica", |it| {
        it.broker(0).replica_views().len() > 101
    });
    assert!(replaced() < 100);
}
