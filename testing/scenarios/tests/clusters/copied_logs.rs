//! A log is compared with the other replicas if an operator has replaced its files, and only then.

use environment::{Disk as _, OpenMode};
use environment_sim::Crash;
use scenarios::{Fixture, TOPIC, TOPIC_RESOURCE, produce_request};

use crate::ledger::{
    REPLICAS, add_partition, assert_recovers_with, recover, setups, start_ledger, stored, write,
};
use crate::restored_files::{overwrite, read_files};
use crate::volumes::copy_files;

/// Starts a ledger whose topic has a second partition with the same replicas.
fn start_with_two_partitions() -> Fixture {
    let mut fixture = start_ledger(1, setups().next().expect("a setup"), "");
    add_partition(&mut fixture, &[2, 3, 4]);
    fixture
}

fn write_to_second_partition(fixture: &mut Fixture) {
    let request = produce_request(TOPIC, 1, fixture.batch(Some(&[9]), Some(&[9])));
    let response = fixture.send_to(1, 9, &request);
    assert_eq!(response.responses[0].partition_responses[0].error_code, 0);
}

fn wait_for_second_partition(fixture: &mut Fixture) {
    recover(fixture);
    fixture.wait_until("a full ISR", |it| it.partition(TOPIC, 1).in_sync.len() == 3);
}

#[test]
fn active_segment_of_another_partition_is_replaced_after_a_kill() {
    for killed in [&[3][..], &[1], &[3, 2, 1]] {
        let fixture = &mut start_with_two_partitions();
        (0..3).for_each(|_| write_to_second_partition(fixture));
        fixture.run_for_secs(6);
        for member in killed {
            fixture.cluster.crash(*member, Crash::Process);
        }
        let victim = killed[killed.len() - 1];
        let [own, other] = [0, 1].map(|it| format!("/data/{TOPIC}-{it}/{:020}.log", 0));
        let disk = fixture.disk(victim);
        disk.write_atomically(own.as_ref(), &disk.read(other.as_ref()).unwrap())
            .unwrap();
        fixture.start_node(victim);
        fixture.run_for_secs(10);
        recover(fixture);
        write(fixture, 1);
        assert_recovers_with(fixture, &[0, 1]);
    }
}

#[test]
fn follower_does_not_copy_segment_of_another_partition() {
    let properties = "replica.high.watermark.checkpoint.interval.ms=60000";
    let fixture = &mut start_ledger(1, setups().next().unwrap(), properties);
    add_partition(fixture, &[2, 3, 4]);
    write_to_second_partition(fixture);
    fixture.stop_node(3);
    fixture.disk(3).wipe();
    let [own, other] = [0, 1].map(|it| format!("/data/{TOPIC}-{it}/{:020}.log", 0));
    let disk = fixture.disk(1);
    let file = disk.open(own.as_ref(), OpenMode::Truncate).unwrap();
    file.write_all_at(&[&disk.read(other.as_ref()).unwrap()], 0)
        .unwrap();
    fixture.start_node(3);
    fixture.run_for_secs(20);
    assert_eq!(stored(fixture, 3), [0]);
}

#[test]
fn topic_id_that_is_restored_after_a_power_failure_is_no_copy() {
    let fixture = &mut start_with_two_partitions();
    write_to_second_partition(fixture);
    let line = format!("{TOPIC} 1 {}\n", fixture.image().topic(TOPIC).unwrap().id);
    for member in REPLICAS {
        fixture.cluster.crash(member, Crash::Machine);
        let disk = fixture.disk(member);
        disk.write_atomically("/data/.highwater-new-logs".as_ref(), line.as_bytes())
            .unwrap();
        let path = format!("/data/{TOPIC}-1/partition.metadata");
        disk.open(path.as_ref(), OpenMode::Truncate).unwrap();
    }
    fixture.start_node(3);
    fixture.run_for_secs(5);
    let marker = format!("/data/{TOPIC}-1/lost-files");
    assert!(!fixture.disk(3).exists(marker.as_ref()));
    wait_for_second_partition(fixture);
}

#[test]
fn unwritten_partition_gets_a_leader_after_its_directories_are_restored() {
    let fixture = &mut start_with_two_partitions();
    let log = format!("/data/{TOPIC}-1");
    for member in REPLICAS.into_iter().rev() {
        fixture.stop_node(member);
        let disk = fixture.disk(member);
        disk.rename(log.as_ref(), "/backup".as_ref()).unwrap();
        copy_files(fixture, member, "/backup", &log);
    }
    wait_for_second_partition(fixture);
}

#[test]
fn declared_restore_of_an_empty_log_needs_an_election_only_if_the_backup_lacks_files() {
    for is_written_first in [false, true] {
        let fixture = &mut start_with_two_partitions();
        let log = format!("/data/{TOPIC}-1");
        if is_written_first {
            write_to_second_partition(fixture);
        }
        for member in REPLICAS.into_iter().rev() {
            fixture.stop_node(member);
            copy_files(fixture, member, &log, "/backup");
        }
        wait_for_second_partition(fixture);
        write_to_second_partition(fixture);
        fixture.run_for_secs(6);
        for member in REPLICAS.into_iter().rev() {
            fixture.stop_node(member);
            let disk = fixture.disk(member);
            disk.remove_dir_all(log.as_ref()).unwrap();
            for file in disk.files_below("/backup".as_ref()) {
                if is_written_first && file.starts_with("/backup/0") {
                    disk.remove_file(file.as_ref()).unwrap();
                }
            }
            copy_files(fixture, member, "/backup", &log);
            fixture.declare_restore(member);
        }
        recover(fixture);
        fixture.accept_rollback();
        fixture.run_for_secs(30);
        assert_eq!(fixture.partition(TOPIC, 1).has_leader(), !is_written_first);
    }
}

#[test]
fn older_directory_of_another_broker_does_not_lead_after_a_kill() {
    let fixture = &mut start_ledger(1, setups().next().unwrap(), "");
    fixture.alter_config((TOPIC_RESOURCE, TOPIC), "flush.messages", "1000");
    fixture.stop_node(3);
    fixture.run_for_secs(6);
    write(fixture, 1);
    for member in [0, 2, 1] {
        fixture.cluster.crash(member, Crash::Process);
    }
    let (disk, log) = (fixture.disk(1), format!("/data/{TOPIC}-0"));
    disk.remove_dir_all(log.as_ref()).unwrap();
    overwrite(&disk, read_files(&fixture.disk(3), &log));
    (0..2).for_each(|member| fixture.start_node(member));
    fixture.run_for_secs(10);
    assert_recovers_with(fixture, &[0, 1]);
}
