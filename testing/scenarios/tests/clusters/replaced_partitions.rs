//! The last leader of a stopped cluster gets an outdated or foreign partition directory, and starts
//! first. The intact replicas keep their records.

use std::path::Path;
use std::time::Duration;

use environment::Disk as _;
use environment_sim::Crash;
use metadata::INCOMPLETE_DIRECTORY;
use scenarios::{
    Fixture, Layout, TOPIC, TOPIC_RESOURCE, broker_id, produce_request, reassign_request,
};

use crate::ledger::{
    REPLICAS, SHORT_RETENTION, add_partition, assert_recovers_with, delete_records,
    elect_uncleanly, read_all, recover, set_aside, setups, start_ledger, stored, write,
};
use crate::restores::{back_up, restore};
use crate::volumes::{copy_files, use_directories};

/// The names and contents of a directory's files.
type Files = Vec<(String, Vec<u8>)>;

fn read_files(fixture: &Fixture, directory: &str) -> Files {
    let disk = fixture.disk(1);
    let read = |path: String| {
        let content = disk.read(Path::new(&path)).expect("readable");
        (path.replace(directory, ""), content)
    };
    let paths = disk.files_below(Path::new(directory));
    paths.into_iter().map(read).collect()
}

fn stop_brokers(fixture: &mut Fixture) {
    for member in [3, 2, 1] {
        fixture.stop_node(member);
    }
}

/// Removes the partition from member 1, puts `files` into `log_directory`, and starts the member.
fn replace_partition(fixture: &mut Fixture, log_directory: &str, files: Files) {
    let disk = fixture.disk(1);
    let old = format!("/data/{TOPIC}-0");
    disk.remove_dir_all(Path::new(&old)).expect("removed");
    overwrite_partition(fixture, log_directory, files);
}

fn overwrite_partition(fixture: &mut Fixture, log_directory: &str, files: Files) {
    let (disk, new) = (fixture.disk(1), format!("{log_directory}/{TOPIC}-0"));
    disk.create_dir_all(Path::new(&new)).expect("created");
    for (name, content) in files {
        let path = format!("{new}{name}");
        (disk.write_atomically(Path::new(&path), &content)).expect("written");
    }
    fixture.start_node(1);
    fixture.run_for_secs(10);
}

/// Backs up member 1, writes the record 1 in a later epoch, and restores the backup.
fn restore_partition(fixture: &mut Fixture, log_directory: &str) {
    fixture.stop_node(1);
    let backup = read_files(fixture, &format!("/data/{TOPIC}-0"));
    recover(fixture);
    write(fixture, 1);
    stop_brokers(fixture);
    replace_partition(fixture, log_directory, backup);
}

#[test]
fn restored_partition_replaces_no_other_replica() {
    for setup in setups() {
        let fixture = &mut start_ledger(1, setup, "");
        restore_partition(fixture, "/data");
        assert_recovers_with(fixture, &[0, 1]);
    }
}

#[test]
fn copy_that_reaches_the_last_checkpoint_replaces_no_other_replica() {
    for setup in setups() {
        let fixture = &mut start_ledger(1, setup, "");
        fixture.run_for_secs(20);
        let backup = read_files(fixture, &format!("/data/{TOPIC}-0"));
        write(fixture, 1);
        [3, 2].into_iter().for_each(|it| fixture.stop_node(it));
        fixture.cluster.crash(1, Crash::Process);
        replace_partition(fixture, "/data", backup);
        assert_recovers_with(fixture, &[0, 1]);
    }
}

#[test]
fn copy_with_other_records_of_the_same_length_does_not_lead() {
    for directory in ["/data", "/clone"] {
        let [mut clone, mut fixture] = [(directory, 9), ("/data", 1)].map(|(directory, number)| {
            let mut fixture = start_ledger(1, setups().next().unwrap(), "");
            stop_brokers(&mut fixture);
            if directory != "/data" {
                copy_files(&fixture, 1, "/data", directory);
                use_directories(&mut fixture, 1, directory);
            }
            recover(&mut fixture);
            write(&mut fixture, number);
            fixture
        });
        stop_brokers(&mut clone);
        stop_brokers(&mut fixture);
        let files = read_files(&clone, &format!("{directory}/{TOPIC}-0"));
        replace_partition(&mut fixture, "/data", files);
        assert_recovers_with(&mut fixture, &[0, 1]);
    }
}

#[test]
fn logs_on_a_new_volume_stay_complete_if_their_first_start_is_killed() {
    let fixture = &mut start_ledger(1, setups().next().unwrap(), "");
    stop_brokers(fixture);
    fixture.stop_node(0);
    copy_files(fixture, 1, "/data", "/new");
    use_directories(fixture, 1, "/new");
    fixture.start_node(1);
    fixture.run_for_secs(3);
    fixture.cluster.crash(1, Crash::Process);
    (0..2).for_each(|member| fixture.start_node(member));
    write(fixture, 1);
}

#[test]
fn backup_on_other_disk_replaces_no_other_replica() {
    let fixture = &mut start_ledger(1, setups().next().unwrap(), "");
    fixture.cluster.configure(1, "log.dirs=/data,/other");
    restore_partition(fixture, "/other");
    recover(fixture);
    assert_eq!(stored(fixture, 2), [0, 1]);
}

#[test]
fn foreign_log_replaces_no_other_replica() {
    for has_topic_id in [true, false] {
        let fixture = &mut start_ledger(1, setups().next().unwrap(), "");
        fixture.alter_config((TOPIC_RESOURCE, TOPIC), "min.insync.replicas", "2");
        fixture.create_topic("other", 1, &[]);
        for _ in 0..3 {
            let request = produce_request("other", 0, fixture.batch(None, Some(&[9])));
            assert_eq!(fixture.produce_to(1, &request).error_code, 0);
        }
        stop_brokers(fixture);
        let mut files = read_files(fixture, "/data/other-0");
        files.retain(|(name, _)| has_topic_id || name != "/partition.metadata");
        replace_partition(fixture, "/data", files);
        assert_recovers_with(fixture, &[0]);
    }
}

/// Adds a partition with a longer log, stops the brokers, and returns that log's files.
fn stop_with_sibling(fixture: &mut Fixture) -> Files {
    add_partition(fixture, &[2, 3, 4]);
    for _ in 0..3 {
        let request = produce_request(TOPIC, 1, fixture.batch(None, Some(&[9])));
        assert_eq!(fixture.produce_to(1, &request).error_code, 0);
    }
    stop_brokers(fixture);
    read_files(fixture, &format!("/data/{TOPIC}-1"))
}

#[test]
fn longer_log_of_another_partition_is_set_aside() {
    for setup in setups() {
        let fixture = &mut start_ledger(1, setup, "");
        let files = stop_with_sibling(fixture);
        replace_partition(fixture, "/data", files);
        assert_recovers_with(fixture, &[0]);
        assert_eq!(set_aside(fixture, 1), [9, 9, 9]);
    }
}

#[test]
fn replicas_agree_after_unidentified_segments_are_elected() {
    for setup in setups() {
        let fixture = &mut start_ledger(1, setup, "");
        let mut files = stop_with_sibling(fixture);
        files.retain(|(name, _)| name.ends_with(".log"));
        replace_partition(fixture, "/data", files);
        assert_recovers_with(fixture, &[9, 9, 9]);
        assert_eq!(set_aside(fixture, 2), [0]);
    }
}

#[test]
fn backup_that_overwrites_sealed_segment_leaves_no_gap() {
    // The second backup has a list of its segments.
    for last_saved in [0, 2] {
        let fixture = &mut start_ledger(1, setups().next().unwrap(), "");
        fixture.alter_config((TOPIC_RESOURCE, TOPIC), "internal.segment.bytes", "200");
        (1..=last_saved).for_each(|number| write(fixture, number));
        fixture.stop_node(1);
        let backup = read_files(fixture, &format!("/data/{TOPIC}-0"));
        recover(fixture);
        (last_saved + 1..8).for_each(|number| write(fixture, number));
        stop_brokers(fixture);
        overwrite_partition(fixture, "/data", backup);
        recover(fixture);
        fixture.run_for_secs(30);
        assert_recovers_with(fixture, &Vec::from_iter(0..8));
    }
}

#[test]
fn partition_that_is_restored_with_checkpoints_replaces_no_other_replica() {
    let fixture = &mut start_ledger(1, setups().next().unwrap(), "");
    fixture.stop_node(1);
    let backup = read_files(fixture, &format!("/data/{TOPIC}-0"));
    let mut checkpoints = read_files(fixture, "/data");
    checkpoints.retain(|(name, _)| name.ends_with("offset-checkpoint"));
    recover(fixture);
    write(fixture, 1);
    stop_brokers(fixture);
    for (name, content) in checkpoints {
        let path = format!("/data{name}");
        (fixture.disk(1).write_atomically(path.as_ref(), &content)).expect("written");
    }
    replace_partition(fixture, "/data", backup);
    assert_recovers_with(fixture, &[0, 1]);
}

#[test]
fn declared_restore_of_sole_replica_leaves_no_unreadable_offsets() {
    let fixture = &mut start_ledger(1, setups().next().unwrap(), "");
    fixture.reassign(TOPIC, &[2]);
    restore_partition(fixture, "/data");
    fixture.stop_node(1);
    fixture.declare_restore(1);
    recover(fixture);
    write(fixture, 2);
    assert_eq!(read_all(fixture, 1), [0, 2]);
}

#[test]
fn reassignment_waits_for_repair_of_remaining_replica() {
    let fixture = &mut start_ledger(1, setups().next().unwrap(), "");
    fixture.alter_config((TOPIC_RESOURCE, TOPIC), "internal.segment.bytes", "200");
    (1..4).for_each(|number| write(fixture, number));
    stop_brokers(fixture);
    let mut files = read_files(fixture, &format!("/data/{TOPIC}-0"));
    files.retain(|(name, _)| !name.contains("0.log"));
    replace_partition(fixture, "/data", files);
    let response = fixture.send(0, &reassign_request(TOPIC, &[0], &[2]));
    assert_eq!(response.responses[0].partitions[0].error_code, 0);
    fixture.start_nodes();
    fixture.wait_until("the move", |it| it.partition(TOPIC, 0).replicas.len() == 1);
    recover(fixture);
    assert_eq!(read_all(fixture, 1), [0, 1, 2, 3]);
}

#[test]
fn missing_records_are_copied_although_their_epoch_is_unknown() {
    let fixture = &mut start_ledger(1, setups().next().unwrap(), "");
    fixture.alter_config((TOPIC_RESOURCE, TOPIC), "internal.segment.bytes", "200");
    for numbers in [&[1][..], &[2, 3], &[4]] {
        recover(fixture);
        numbers.iter().for_each(|number| write(fixture, *number));
        stop_brokers(fixture);
    }
    let mut files = read_files(fixture, &format!("/data/{TOPIC}-0"));
    files.retain(|(name, _)| !name.contains("2.log") && !name.contains("epoch"));
    replace_partition(fixture, "/data", files);
    recover(fixture);
    fixture.wait_until("the repair", |it| stored(it, 1) == [0, 1, 2, 3, 4]);
}

#[test]
fn outdated_epoch_checkpoint_truncates_no_follower() {
    let fixture = &mut start_ledger(1, setups().next().unwrap(), "");
    stop_brokers(fixture);
    let mut files = read_files(fixture, &format!("/data/{TOPIC}-0"));
    files.retain(|(name, _)| name.contains("epoch"));
    recover(fixture);
    write(fixture, 1);
    stop_brokers(fixture);
    overwrite_partition(fixture, "/data", files);
    assert_recovers_with(fixture, &[0, 1]);
    assert!(set_aside(fixture, 2).is_empty());
}

#[test]
fn deleted_records_return_with_backup() {
    let fixture = &mut start_ledger(1, setups().next().unwrap(), "");
    fixture.reassign(TOPIC, &[2]);
    fixture.stop_node(1);
    let backup = read_files(fixture, &format!("/data/{TOPIC}-0"));
    recover(fixture);
    write(fixture, 1);
    assert_eq!(fixture.try_delete_records(TOPIC, 2), 0);
    fixture.stop_node(1);
    fixture.declare_restore(1);
    replace_partition(fixture, "/data", backup);
    write(fixture, 2);
    assert_eq!(read_all(fixture, 1), [0, 2]);
}

fn recreate_topic(fixture: &mut Fixture, replicas: &[i32]) {
    fixture.delete_topic(TOPIC);
    fixture.create_assigned_topic(TOPIC, &[replicas], &[]);
    fixture.run_for_secs(5);
}

#[test]
fn log_that_gets_id_of_deleted_topic_is_set_aside() {
    let fixture = &mut start_ledger(1, setups().next().unwrap(), "");
    let mut files = read_files(fixture, &format!("/data/{TOPIC}-0"));
    files.retain(|(name, _)| name.ends_with("partition.metadata"));
    recreate_topic(fixture, &[2]);
    write(fixture, 7);
    fixture.stop_node(1);
    overwrite_partition(fixture, "/data", files);
    fixture.run_for_secs(100);
    assert_eq!(set_aside(fixture, 1), [7]);
    assert!(
        fixture.partition(TOPIC, 0).branch_epoch().0 > 0,
        "the loss is not recorded"
    );
    fixture.stop_node(1);
    fixture
        .cluster
        .configure(1, "highwater.stray.retention.ms=1000");
    recover(fixture);
    fixture.run_for_secs(700);
    assert_eq!(set_aside(fixture, 1), [7]);
}

/// Asserts that member 1 serves `numbers` as the leader.
#[track_caller]
fn assert_leads_with(fixture: &mut Fixture, numbers: &[u8]) {
    recover(fixture);
    fixture.run_for_secs(30);
    for member in [2, 3] {
        fixture.stop_node(member);
    }
    assert_eq!(read_all(fixture, 1), numbers);
}

#[test]
fn wrong_start_offset_checkpoint_deletes_no_records() {
    for (start, is_clean) in [(2, true), (40, true), (2, false), (40, false)] {
        let fixture = &mut start_ledger(1, setups().next().unwrap(), "");
        (1..4).for_each(|number| write(fixture, number));
        match is_clean {
            true => fixture.stop_node(1),
            false => fixture.cluster.crash(1, Crash::Machine),
        }
        let content = format!("0\n1\n{TOPIC} 0 {start}\n");
        let path = Path::new("/data/log-start-offset-checkpoint");
        fixture
            .disk(1)
            .write_atomically(path, content.as_bytes())
            .unwrap();
        assert_leads_with(fixture, &[0, 1, 2, 3]);
    }
}

#[test]
fn disk_from_before_restore_does_not_repeat_deletion() {
    let fixture = &mut start_ledger(1, setups().next().unwrap(), "");
    (1..4).for_each(|number| write(fixture, number));
    let backups = [0, 1, 2, 3].map(|member| back_up(fixture, member));
    delete_records(fixture, 2);
    let former = back_up(fixture, 1);
    restore(fixture, &backups);
    (1..4).for_each(|member| fixture.declare_restore(member));
    recover(fixture);
    fixture.stop_node(1);
    fixture.disk(1).restore(&former);
    fixture.declare_restore(1);
    assert_leads_with(fixture, &[0, 1, 2, 3]);
}

#[test]
fn log_of_deleted_topic_does_not_join_isr_of_successor() {
    for (setup, has_owner) in setups().zip([true, false, false, true]) {
        let fixture = &mut start_ledger(1, setup, "");
        fixture.stop_node(1);
        let mut files = read_files(fixture, &format!("/data/{TOPIC}-0"));
        files.retain(|(name, _)| {
            name != "/partition.metadata" && (has_owner || !name.contains("owner"))
        });
        fixture.first_broker = 2;
        recreate_topic(fixture, &[3, 4, 2]);
        (7..9).for_each(|number| write(fixture, number));
        replace_partition(fixture, "/data", files);
        assert_leads_with(fixture, &[7, 8]);
        assert_eq!(set_aside(fixture, 1), [0]);
    }
}

#[test]
fn only_replica_adopts_log_without_topic_id() {
    for setup in setups() {
        let fixture = &mut start_ledger(1, setup, "");
        let mut files = read_files(fixture, &format!("/data/{TOPIC}-0"));
        files.retain(|(name, _)| name != "/partition.metadata");
        recreate_topic(fixture, &[2]);
        fixture.stop_node(1);
        replace_partition(fixture, "/data", files);
        assert_eq!(read_all(fixture, 1), [0]);
    }
}

#[test]
fn declared_restore_truncates_torn_batch() {
    let fixture = &mut start_ledger(1, setups().next().unwrap(), "");
    fixture.reassign(TOPIC, &[2]);
    write(fixture, 1);
    let mut files = read_files(fixture, &format!("/data/{TOPIC}-0"));
    files
        .iter_mut()
        .find(|it| it.0.ends_with(".log"))
        .unwrap()
        .1
        .pop();
    write(fixture, 2);
    fixture.stop_node(1);
    fixture.declare_restore(1);
    replace_partition(fixture, "/data", files);
    write(fixture, 3);
    assert_eq!(read_all(fixture, 1), [0, 3]);
    assert!(fixture.strays_report(1, TOPIC).contains("offsets 1 to 2"));
}

#[test]
fn backup_of_deleted_topic_replaces_no_replica_of_successor() {
    for setup in setups() {
        let fixture = &mut start_ledger(1, setup, "");
        let files = read_files(fixture, &format!("/data/{TOPIC}-0"));
        recreate_topic(fixture, &[2, 3, 4]);
        write(fixture, 7);
        stop_brokers(fixture);
        fixture.cluster.configure(1, SHORT_RETENTION);
        replace_partition(fixture, "/data", files);
        assert_recovers_with(fixture, &[7]);
        // With ZooKeeper, a starting broker does not see past deletions.
        if matches!(setup.layout, Layout::Separate(_)) {
            fixture.wait_until("the expiry", |it| set_aside(it, 1).is_empty());
        }
    }
}

#[test]
fn partition_that_is_restored_with_checkpoints_after_kill_replaces_no_other_replica() {
    let fixture = &mut start_ledger(1, setups().next().unwrap(), "");
    fixture.run_for_secs(6);
    let mut files = read_files(fixture, "/data");
    files.retain(|(name, _)| name.ends_with("offset-checkpoint") || name.ends_with(".log"));
    write(fixture, 1);
    fixture.run_for_secs(6);
    for member in [3, 2] {
        fixture.stop_node(member);
    }
    fixture.cluster.crash(1, Crash::Process);
    for (name, content) in files {
        fixture
            .disk(1)
            .write_atomically(format!("/data{name}").as_ref(), &content)
            .unwrap();
    }
    fixture.start_node(1);
    fixture.run_for_secs(15);
    assert_recovers_with(fixture, &[0, 1]);
}

#[test]
fn lost_records_around_start_offset_are_repaired() {
    for len in [0, 30] {
        let fixture = &mut start_ledger(1, setups().next().unwrap(), "");
        fixture.alter_config((TOPIC_RESOURCE, TOPIC), "internal.segment.bytes", "250");
        (1..5).for_each(|number| write(fixture, number));
        delete_records(fixture, 2);
        fixture.stop_node(1);
        overwrite_partition(
            fixture,
            "/data",
            vec![(format!("/{:020}.log", 0), vec![0; len])],
        );
        fixture.wait_until("the repair", |it| stored(it, 1) == [2, 3, 4]);
    }
}

#[test]
fn unclean_election_waits_for_replica_that_is_leaving_isr() {
    for setup in setups() {
        let fixture = &mut start_ledger(1, setup, "");
        for member in [3, 2] {
            fixture.stop_node(member);
        }
        write(fixture, 1);
        let path = format!("/data/{TOPIC}-0/{:020}.log", 0);
        let older = fixture.disk(1).read(path.as_ref()).unwrap();
        write(fixture, 2);
        fixture.stop_node(1);
        fixture
            .disk(1)
            .write_atomically(path.as_ref(), &older)
            .unwrap();
        fixture.start_node(2);
        fixture.run_for_secs(10);
        fixture.start_node(1);
        let id = broker_id(1);
        let is_blocked = |it: &mut Fixture| {
            it.image().is_active(id)
                && it.partition(TOPIC, 0).directory(id) == Some(INCOMPLETE_DIRECTORY)
        };
        fixture
            .poll(
                Duration::from_millis(1),
                Duration::from_secs(10),
                is_blocked,
            )
            .unwrap();
        elect_uncleanly(fixture, 2);
        assert_recovers_with(fixture, &[0, 1]);
    }
}

#[test]
fn followers_correct_too_high_epoch_in_checkpoint_of_leader() {
    let fixture = &mut start_ledger(1, setups().next().unwrap(), "");
    // The epochs of a small log are always read from its batches.
    let batch = fixture.batch(Some(&[1]), Some(&vec![1; 500_000]));
    assert_eq!(
        fixture
            .produce_to(1, &scenarios::produce_request(TOPIC, 0, batch))
            .error_code,
        0
    );
    for member in [3, 2, 1] {
        fixture.stop_node(member);
    }
    let path = format!("/data/{TOPIC}-0/leader-epoch-checkpoint");
    fixture
        .disk(1)
        .write_atomically(path.as_ref(), b"0\n1\n1 0\n")
        .unwrap();
    fixture.start_node(1);
    fixture.run_for_secs(5);
    assert_recovers_with(fixture, &[0, 1]);
    assert!(
        REPLICAS
            .into_iter()
            .all(|it| set_aside(fixture, it).is_empty())
    );
}

#[test]
fn log_that_no_checkpoint_covers_is_missed_after_kill() {
    for (setup, is_removed) in setups().zip([true, false, false, true]) {
        let fixture = &mut start_ledger(
            1,
            setup,
            "replica.high.watermark.checkpoint.interval.ms=600000\n",
        );
        [1, 2].into_iter().for_each(|it| fixture.stop_node(it));
        fixture.cluster.crash(3, Crash::Process);
        let (disk, log) = (fixture.disk(3), format!("/data/{TOPIC}-0"));
        match is_removed {
            true => disk.remove_dir_all(log.as_ref()).unwrap(),
            false => disk
                .write_atomically(format!("{log}/{:020}.log", 0).as_ref(), b"")
                .unwrap(),
        }
        assert_recovers_with(fixture, &[0]);
    }
}
