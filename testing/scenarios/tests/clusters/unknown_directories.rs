//! Lost files of replicas whose log directory the metadata does not name: after an import, after a
//! withdrawal, and before `metadata.version` 3.7-IV2.

use environment::Disk as _;
use environment_sim::{Crash, DiskFault, DiskOperation};
use scenarios::{Fixture, TOPIC, TOPIC_RESOURCE, UPGRADE, broker_id, update_feature_request};

use crate::ledger::{
    OLD_METADATA, REPLICAS, Setup, assert_recovers_with, elect_uncleanly, leader, read_all,
    recover, setups, start_ledger, try_write, write, zookeeper_setups,
};
use crate::restored_groups::{all_offsets_request, commit_offset};
use crate::volumes::{copy_log, move_log, restart_all_with, start_on, use_directories};
use crate::znodes::{export, import};

const LAST_LEADER: usize = 3;

/// Starts a cluster in which [`LAST_LEADER`] has its log in a second directory, `/b`.
fn start(setup: Setup) -> Fixture {
    let mut fixture = start_ledger(1, setup, "");
    start_on(&mut fixture, LAST_LEADER, "/data,/b");
    fixture.stop_node(LAST_LEADER);
    move_log(&fixture, LAST_LEADER, "/data", "/b");
    recover(&mut fixture);
    fixture
}

fn stop_replicas(fixture: &mut Fixture) {
    REPLICAS.into_iter().for_each(|it| fixture.stop_node(it));
}

/// Replaces the clean shutdown markers with those that Kafka writes.
fn write_kafka_markers(fixture: &Fixture, member: usize, epoch: i64) {
    let (disk, marker) = (
        fixture.disk(member),
        format!(r#"{{"version":0,"brokerEpoch":{epoch}}}"#),
    );
    for directory in ["/data", "/b"]
        .into_iter()
        .filter(|it| disk.exists(it.as_ref()))
    {
        disk.write_atomically(
            format!("{directory}/.kafka_cleanshutdown").as_ref(),
            marker.as_bytes(),
        )
        .expect("a working disk");
        for name in [".highwater-history", "highwater-last-run"] {
            disk.remove_file(format!("{directory}/{name}").as_ref())
                .expect("it exists");
        }
    }
}

/// Returns a stopped cluster that was exported to Kafka and imported again.
fn imported() -> Fixture {
    let mut fixture = start(zookeeper_setups().next().expect("a setup"));
    stop_replicas(&mut fixture);
    fixture.stop_node(0);
    fixture.run_for_secs(30);
    export(&mut fixture);
    import(&mut fixture);
    (0..4).for_each(|member| write_kafka_markers(&fixture, member, -1));
    fixture.start_node(0);
    fixture
}

fn assert_waits_for_other_replicas(fixture: &mut Fixture, directories: &str) {
    use_directories(fixture, LAST_LEADER, directories);
    fixture.start_node(LAST_LEADER);
    fixture.run_for_secs(30);
    assert_eq!(leader(fixture), None);
    recover(fixture);
    assert_eq!(read_all(fixture, leader(fixture).expect("a leader")), [0]);
}

#[test]
fn imported_leader_without_a_directory_waits() {
    assert_waits_for_other_replicas(&mut imported(), "/data");
}

#[test]
fn imported_leader_with_all_directories_leads_alone() {
    let fixture = &mut imported();
    fixture.start_node(LAST_LEADER);
    write(fixture, 1);
}

#[test]
fn imported_replica_in_offline_directory_does_not_lead() {
    let fixture = &mut imported();
    fixture.fail_disk(LAST_LEADER, DiskOperation::Open, "/b/meta.properties", 1);
    fixture.start_node(LAST_LEADER);
    fixture.run_for_secs(20);
    assert!(!fixture.partition(TOPIC, 0).has_leader());
}

#[test]
fn leader_without_a_directory_waits_with_old_metadata() {
    let fixture = &mut start(OLD_METADATA);
    stop_replicas(fixture);
    assert_waits_for_other_replicas(fixture, "/data");
}

#[test]
fn directory_is_missing_only_until_it_returns() {
    let fixture = &mut start(OLD_METADATA);
    // A partition without a leader keeps the broker from joining all its ISRs.
    fixture.stop_node(LAST_LEADER);
    [1, 2].into_iter().for_each(|it| fixture.stop_node(it));
    for (directories, missing) in [("/data", 1), ("/data,/b", 0)] {
        use_directories(fixture, LAST_LEADER, directories);
        fixture.start_node(LAST_LEADER);
        fixture.run_for_secs(5);
        let history = fixture.image().directory_history(broker_id(LAST_LEADER));
        assert_eq!(history.missing_directories.len(), missing);
        fixture.stop_node(LAST_LEADER);
    }
}

#[test]
fn leader_without_its_log_waits_with_old_metadata() {
    let fixture = &mut start(OLD_METADATA);
    stop_replicas(fixture);
    fixture
        .disk(LAST_LEADER)
        .remove_dir_all(format!("/b/{TOPIC}-0").as_ref())
        .unwrap();
    assert_waits_for_other_replicas(fixture, "/data,/b");
}

#[test]
fn unwritten_partition_of_earlier_release_does_not_wait() {
    let fixture = &mut start_ledger(1, OLD_METADATA, "");
    fixture.create_assigned_topic("unwritten", &[&[3, 4]], &[]);
    stop_replicas(fixture);
    fixture
        .disk(LAST_LEADER)
        .remove_dir_all("/data/unwritten-0".as_ref())
        .unwrap();
    let epoch = fixture
        .image()
        .broker(broker_id(LAST_LEADER))
        .unwrap()
        .epoch;
    write_kafka_markers(fixture, LAST_LEADER, epoch.0);
    fixture.start_node(LAST_LEADER);
    fixture.run_for_secs(10);
    assert!(fixture.partition("unwritten", 0).has_leader());
}

#[test]
fn failed_or_full_disks_cause_no_endless_elections_with_old_metadata() {
    for is_full in [true, false] {
        let fixture = &mut start(OLD_METADATA);
        if is_full {
            REPLICAS
                .into_iter()
                .for_each(|it| fixture.disk(it).set_free_space(0));
        } else {
            fixture.alter_config(
                (scenarios::TOPIC_RESOURCE, TOPIC),
                "unclean.leader.election.enable",
                "true",
            );
            [1, 2].into_iter().for_each(|it| fixture.stop_node(it));
            fixture.fail_disk(LAST_LEADER, DiskOperation::Write, "/b/", 1);
        }
        let [first, second] = [1, 2].map(|number| {
            for _ in 0..20 {
                try_write(fixture, number);
                fixture.run_for_secs(1);
            }
            fixture.partition(TOPIC, 0).partition_epoch
        });
        assert_eq!(first, second, "full: {is_full}");
    }
}

#[test]
fn follower_in_failed_directory_leaves_isr_with_old_metadata() {
    let fixture = &mut start(OLD_METADATA);
    fixture.fail_disk(LAST_LEADER, DiskOperation::Write, "/b/", 1);
    let before = fixture.now();
    write(fixture, 1);
    assert!(fixture.now() < before + std::time::Duration::from_secs(3));
}

#[test]
fn directories_are_reported_after_upgrade_of_metadata_version() {
    let fixture = &mut start(OLD_METADATA);
    let epoch = fixture.partition(TOPIC, 0).leader_epoch;
    assert_eq!(
        fixture
            .send(1, &update_feature_request("metadata.version", 21, UPGRADE))
            .error_code,
        0
    );
    fixture.run_for_secs(10);
    let (image, partition, id) = (
        fixture.image(),
        fixture.partition(TOPIC, 0),
        broker_id(LAST_LEADER),
    );
    assert_eq!(
        partition.directory(id),
        image.broker(id).unwrap().log_dirs.get(1).copied()
    );
    assert_eq!(
        (partition.leader_epoch, partition.in_sync.len()),
        (epoch, 3)
    );
}

/// Returns a cluster whose only complete replica has withdrawn from a full disk.
fn withdrawn() -> Fixture {
    let mut fixture = start(setups().next().expect("a setup"));
    [1, 2].into_iter().for_each(|it| fixture.stop_node(it));
    fixture.start_node(2);
    fixture.wait_until("a successor", |it| {
        it.partition(TOPIC, 0).in_sync.len() == 2
    });
    fixture.disk(LAST_LEADER).inject(DiskFault {
        operation: DiskOperation::Write,
        path_contains: format!("/b/{TOPIC}-0"),
        error: std::io::ErrorKind::QuotaExceeded,
        times: 1,
    });
    assert!(!try_write(&mut fixture, 1));
    fixture.wait_until("a withdrawn ISR member", |it| {
        let partition = it.partition(TOPIC, 0);
        partition.directory(broker_id(LAST_LEADER)) == Some(metadata::LOST_DIRECTORY)
            && partition.in_sync.len() == 2
    });
    fixture.stop_node(2);
    fixture.stop_node(LAST_LEADER);
    assert!(
        fixture
            .partition(TOPIC, 0)
            .counts_as_complete(broker_id(LAST_LEADER))
    );
    fixture
}

#[test]
fn withdrawn_replica_without_its_directory_waits() {
    let fixture = &mut withdrawn();
    assert_waits_for_other_replicas(fixture, "/data");
    assert_recovers_with(fixture, &[0]);
}

#[test]
fn new_replica_that_finds_a_disk_failure_does_not_lead() {
    let fixture = &mut start(setups().next().unwrap());
    fixture.fail_disk(LAST_LEADER, DiskOperation::Open, "/b/new", 1);
    fixture.create_assigned_topic("new", &[&[4, 3][..]; 4], &[]);
    fixture.run_for_secs(5);
    let hosted = fixture.broker(LAST_LEADER).replica_views().len();
    let led = (0..4).filter(|it| fixture.partition("new", *it).leader == broker_id(LAST_LEADER));
    assert!(hosted < 4);
    assert_eq!(led.count(), hosted);
}

#[test]
fn identical_log_on_returned_volume_ends_the_wait_with_old_metadata() {
    let fixture = &mut start_ledger(1, OLD_METADATA, "");
    for directories in ["/data,/b,/c", "/b,/c", "/data,/c", "/data,/b,/c"] {
        restart_all_with(fixture, directories, |fixture, member| {
            if directories == "/b,/c" {
                copy_log(fixture, member, "/data", "/b");
            }
        });
    }
    assert_eq!(read_all(fixture, leader(fixture).unwrap()), [0]);
}

#[test]
fn withdrawn_replica_leads_without_an_unrelated_directory() {
    let fixture = &mut withdrawn();
    use_directories(fixture, LAST_LEADER, "/b");
    fixture.start_node(LAST_LEADER);
    write(fixture, 1);
}

#[test]
fn withdrawn_replica_in_offline_directory_is_not_complete() {
    let fixture = &mut withdrawn();
    fixture.fail_disk(LAST_LEADER, DiskOperation::Open, "/b/meta.properties", 1);
    fixture.start_node(LAST_LEADER);
    fixture.run_for_secs(20);
    assert!(
        !fixture
            .partition(TOPIC, 0)
            .counts_as_complete(broker_id(LAST_LEADER))
    );
    fixture.stop_node(LAST_LEADER);
    recover(fixture);
    assert_eq!(read_all(fixture, leader(fixture).unwrap()), [0]);
}

#[test]
fn replica_that_restarts_on_a_full_disk_stays_complete() {
    let fixture = &mut withdrawn();
    fixture.start_node(LAST_LEADER);
    fixture.disk(LAST_LEADER).set_free_space(0);
    fixture.run_for_secs(20);
    assert_eq!(read_all(fixture, LAST_LEADER), [0]);
}

fn restart_controller(fixture: &mut Fixture, is_previous_release: bool) {
    fixture.stop_node(0);
    fixture.cluster.set_previous_release(0, is_previous_release);
    fixture.start_node(0);
    fixture.run_for_secs(2);
}

#[test]
fn lost_log_becomes_electable_when_the_controller_is_upgraded() {
    let fixture = &mut start(setups().next().unwrap());
    stop_replicas(fixture);
    restart_controller(fixture, true);
    use_directories(fixture, LAST_LEADER, "/data");
    fixture.start_node(LAST_LEADER);
    fixture.run_for_secs(30);
    let is_blocked = |it: &mut Fixture| {
        it.partition(TOPIC, 0).directory(broker_id(LAST_LEADER))
            == Some(metadata::INCOMPLETE_DIRECTORY)
    };
    assert!(is_blocked(fixture));
    restart_controller(fixture, false);
    fixture.wait_until("the end of the block", |it| !is_blocked(it));
}

#[test]
fn lost_log_with_old_metadata_leads_under_an_earlier_controller_only_by_choice() {
    for is_chosen in [false, true] {
        let fixture = &mut start_ledger(1, OLD_METADATA, "");
        copy_log(fixture, LAST_LEADER, "/data", "/old");
        write(fixture, 1);
        stop_replicas(fixture);
        restart_controller(fixture, true);
        move_log(fixture, LAST_LEADER, "/data", "");
        move_log(fixture, LAST_LEADER, "/old", "/data");
        fixture.start_node(LAST_LEADER);
        fixture.run_for_secs(30);
        fixture.start_nodes();
        fixture.run_for_secs(30);
        assert_eq!(fixture.partition(TOPIC, 0).leader, broker_id(LAST_LEADER));
        assert!(!try_write(fixture, 2));
        if is_chosen {
            let key = "unclean.leader.election.enable";
            fixture.alter_config((TOPIC_RESOURCE, TOPIC), key, "true");
            write(fixture, 2);
            assert_recovers_with(fixture, &[0, 2]);
        } else {
            fixture.stop_node(LAST_LEADER);
            fixture.run_for_secs(15);
            elect_uncleanly(fixture, 1);
            assert_recovers_with(fixture, &[0, 1]);
        }
    }
}

#[test]
fn coordinator_does_not_serve_from_a_log_that_declines_to_lead() {
    let fixture = &mut start_ledger(1, OLD_METADATA, "");
    let configs = [("min.insync.replicas", "1")];
    fixture.create_assigned_topic("__consumer_offsets", &[&[2, 3]], &configs);
    commit_offset(fixture, 1);
    [3, 2, 1].into_iter().for_each(|it| fixture.stop_node(it));
    restart_controller(fixture, true);
    let log = "/data/__consumer_offsets-0".as_ref();
    fixture.disk(1).remove_dir_all(log).unwrap();
    fixture.start_node(1);
    fixture.run_for_secs(30);
    assert_eq!(
        fixture.partition("__consumer_offsets", 0).leader,
        broker_id(1)
    );
    // An empty response would make the consumers reset their offsets.
    assert_ne!(fixture.send_to(1, 7, &all_offsets_request()).error_code, 0);
}

#[test]
fn withdrawn_replica_without_its_directory_waits_under_an_earlier_controller() {
    let fixture = &mut withdrawn();
    restart_controller(fixture, true);
    let disk = fixture.disk(LAST_LEADER);
    // An earlier release does not store the number of directories.
    let path = "/data/highwater-last-run".as_ref();
    let run = String::from_utf8(disk.read(path).unwrap()).unwrap();
    let run = run.replace("directories=2", "directories=0");
    disk.write_atomically(path, run.as_bytes()).unwrap();
    use_directories(fixture, LAST_LEADER, "/data");
    fixture.start_node(LAST_LEADER);
    fixture.run_for_secs(30);
    // The simulated controller also removes it from the ISR, which a real earlier one does not.
    let marker = format!("/data/{TOPIC}-0/lost-files");
    assert!(fixture.disk(LAST_LEADER).exists(marker.as_ref()));
    assert!(!try_write(fixture, 1));
}

#[test]
fn empty_disk_with_old_metadata_does_not_lead_under_an_earlier_controller() {
    let fixture = &mut start_ledger(1, OLD_METADATA, "");
    stop_replicas(fixture);
    restart_controller(fixture, true);
    use_directories(fixture, LAST_LEADER, "/empty");
    fixture.start_node(LAST_LEADER);
    fixture.run_for_secs(30);
    assert!(!try_write(fixture, 1));
}

#[test]
fn directories_of_a_killed_kafka_are_not_outdated_but_its_backups_are() {
    for (has_kafka_opened, is_kafka_last, crash) in [
        (true, true, Crash::Process),
        (false, true, Crash::Process),
        (true, false, Crash::Process),
        (true, true, Crash::Machine),
    ] {
        let fixture = &mut start_ledger(1, setups().next().unwrap(), "");
        restart_all_with(fixture, "/data,/b", |_, _| {});
        stop_replicas(fixture);
        let paths = ["/data/highwater-last-run", "/b/highwater-last-run"];
        let runs = REPLICAS.map(|it| paths.map(|path| fixture.disk(it).read(path.as_ref())));
        restart_controller(fixture, is_kafka_last);
        recover(fixture);
        for (member, runs) in REPLICAS.into_iter().zip(runs) {
            fixture.cluster.crash(member, crash);
            let disk = fixture.disk(member);
            // Kafka ignores the markers of a killed Highwater.
            let removed: &[&str] = match crash {
                Crash::Process => &[".deleted", "-running", "-canary"],
                Crash::Machine => &[".deleted"],
            };
            for (path, run) in paths.into_iter().zip(runs) {
                disk.write_atomically(path.as_ref(), &run.unwrap()).unwrap();
            }
            for file in ["/data", "/b"]
                .into_iter()
                .flat_map(|it| disk.files_below(it.as_ref()))
            {
                if removed.iter().any(|it| file.contains(it)) {
                    disk.remove_file(file.as_ref()).unwrap();
                }
            }
            if has_kafka_opened {
                let index = format!("/data/{TOPIC}-0/{:020}.index", 0);
                disk.write_atomically(index.as_ref(), &vec![0; 1 << 20])
                    .unwrap();
            }
        }
        restart_controller(fixture, false);
        fixture.start_nodes();
        fixture.run_for_secs(30);
        assert_eq!(try_write(fixture, 1), has_kafka_opened && is_kafka_last);
    }
}

#[test]
fn empty_directory_without_its_hidden_files_is_not_outdated() {
    let fixture = &mut start_ledger(1, setups().next().unwrap(), "");
    restart_all_with(fixture, "/data,/b", |_, _| {});
    restart_all_with(fixture, "/data,/b", |fixture, member| {
        let marker = "/b/.kafka_cleanshutdown".as_ref();
        fixture.disk(member).remove_file(marker).unwrap();
    });
    assert!(try_write(fixture, 1));
}
