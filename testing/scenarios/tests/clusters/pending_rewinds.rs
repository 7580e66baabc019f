//! A requested rewind is recorded despite elections, kills and failed writes.

use std::time::Duration;

use environment::Disk as _;
use environment_sim::{Crash, DiskDelay, DiskFault, DiskOperation};
use scenarios::Fixture;

use crate::ledger::{recover, setups};
use crate::restored_groups::start_with_group;

#[test]
fn deferred_log_accepts_no_writes_before_its_rewind() {
    assert_rewind_survives_kill(false);
}

#[test]
fn rewind_survives_a_kill_without_the_list_of_substitutes() {
    assert_rewind_survives_kill(true);
}

/// Stops member 2, and empties some of the 200 logs that it will open in the background.
fn lose_deferred_logs(fixture: &mut Fixture, lost: std::ops::Range<i32>) {
    fixture.create_assigned_topic("many", &[&[3][..]; 200], &[]);
    fixture.run_for_secs(2);
    for index in lost.clone() {
        let request = scenarios::produce_request("many", index, fixture.batch(None, None));
        assert_eq!(fixture.produce_to(2, &request).error_code, 0);
    }
    fixture.stop_node(2);
    let disk = fixture.disk(2);
    for path in lost.map(|it| format!("/data/many-{it}")) {
        disk.remove_dir_all(path.as_ref()).expect("a working disk");
        disk.create_dir_all(path.as_ref()).expect("a working disk");
    }
    disk.lower_bulk_thresholds();
    disk.set_delay(DiskDelay {
        operation: Duration::from_millis(5),
        ..DiskDelay::default()
    });
}

fn try_write(fixture: &mut Fixture) -> bool {
    let request = scenarios::produce_request("many", 199, fixture.batch(None, None));
    fixture.produce_to(2, &request).error_code == 0
}

/// Makes a leader find its loss while the controller is down.
fn await_rewind(fixture: &mut Fixture, is_disk_full: bool) {
    lose_deferred_logs(fixture, 199..200);
    if is_disk_full {
        fixture
            .disk(2)
            .inject(full_disk_fault("substitutes", u32::MAX));
    }

    fixture.start_node(2);
    fixture.wait_until("a leader", |it| it.partition("many", 199).has_leader());
    fixture.run_for_secs(1);
    fixture.cluster.crash(0, Crash::Process);
    fixture.run_for_secs(20);
    assert!(!try_write(fixture));
}

#[test]
fn leader_stops_waiting_under_an_earlier_controller() {
    let fixture = &mut start_with_group(1, setups().next().unwrap());
    await_rewind(fixture, false);
    fixture.cluster.set_previous_release(0, true);
    fixture.start_node(0);
    fixture.wait_until("a write", try_write);
    assert_eq!(fixture.partition("many", 199).last_rewind.epoch.0, 0);
}

fn assert_rewind_survives_kill(is_disk_full: bool) {
    let fixture = &mut start_with_group(1, setups().next().expect("a setup"));
    await_rewind(fixture, is_disk_full);
    fixture.cluster.crash(2, Crash::Process);
    recover(fixture);
    fixture.wait_until("a write", try_write);
    assert!(fixture.partition("many", 199).last_rewind.epoch.0 > 0);
}

#[test]
fn lost_logs_that_are_opened_during_their_election_are_rewound() {
    let fixture = &mut start_with_group(1, setups().next().unwrap());
    lose_deferred_logs(fixture, 8..200);
    // The first logs are intact, and the next are opened while the controller commits the election.
    fixture.delay_flushes(0, Duration::from_millis(1500));
    fixture.start_node(2);
    fixture.run_for_secs(180);
    for index in 8..200 {
        assert!(
            fixture.partition("many", index).last_rewind.epoch.0 > 0,
            "{index}"
        );
    }
}

#[test]
fn failed_write_of_recent_logs_is_repeated_with_the_next_entry() {
    let fixture = &mut start_with_group(1, setups().next().unwrap());
    fixture.stop_node(2);
    fixture
        .cluster
        .configure(2, "replica.high.watermark.checkpoint.interval.ms=600000\n");
    recover(fixture);
    let (disk, topics) = (fixture.disk(2), ["first", "second"]);
    for topic in topics {
        fixture.create_assigned_topic(topic, &[&[3]], &[]);
    }
    fixture.run_for_secs(2);
    disk.inject(full_disk_fault("recent-logs", 1));
    for topic in topics {
        let request = scenarios::produce_request(topic, 0, fixture.batch(None, None));
        assert_eq!(fixture.produce_to(2, &request).error_code, 0);
    }
    fixture.cluster.crash(2, Crash::Process);
    for topic in topics {
        disk.remove_dir_all(format!("/data/{topic}-0").as_ref())
            .unwrap();
    }
    recover(fixture);
    for topic in topics {
        assert!(
            fixture.strays_report(2, topic).contains("set_aside_files"),
            "{topic}"
        );
    }
}

fn full_disk_fault(file: &str, times: u32) -> DiskFault {
    DiskFault {
        operation: DiskOperation::Write,
        path_contains: file.to_owned(),
        error: std::io::ErrorKind::StorageFull,
        times,
    }
}
