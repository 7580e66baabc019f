//! All brokers start with empty or former volumes.

use scenarios::TOPIC;

use crate::ledger::{
    OLD_METADATA, REPLICAS, assert_recovers_with, leader, read_all, setups, start_ledger, write,
};
use crate::volumes::{copy_files, copy_log, restart_all_with, use_directories};

#[test]
fn old_duplicates_of_all_replicas_wait_for_newer_logs() {
    for (setup, corrected) in setups().zip(["/b,/c", "/data,/b,/c", "/data,/b,/c", "/b,/c"]) {
        let fixture = &mut start_ledger(1, setup, "");
        restart_all_with(fixture, "/data,/b,/c", |_, _| {});
        restart_all_with(fixture, "/b,/c", |it, member| {
            copy_log(it, member, "/data", "/b")
        });
        write(fixture, 1);
        for _ in 0..2 {
            restart_all_with(fixture, "/data,/c", |_, _| {});
            assert_eq!(leader(fixture), None);
            assert!(fixture.strays_report(1, TOPIC).contains("older copy"));
        }
        restart_all_with(fixture, corrected, |_, _| {});
        assert_eq!(read_all(fixture, leader(fixture).unwrap()), [0, 1]);
        assert!(!fixture.strays_report(3, TOPIC).contains("older copy"));
    }
}

#[test]
fn former_disks_wait_also_after_empty_ones() {
    for setup in setups().chain([OLD_METADATA]) {
        let fixture = &mut start_ledger(1, setup, "");
        restart_all_with(fixture, "/data,/b", |_, _| {});
        restart_all_with(fixture, "/b", |it, member| {
            copy_log(it, member, "/data", "/b")
        });
        assert_eq!(fixture.strays_report(3, TOPIC), "");
        write(fixture, 1);
        for directories in ["/empty", "/data", "/data"] {
            restart_all_with(fixture, directories, |_, _| {});
            assert_eq!(leader(fixture), None);
        }
        restart_all_with(fixture, "/data,/b", |_, _| {});
        assert_eq!(read_all(fixture, leader(fixture).unwrap()), [0, 1]);
    }
}

#[test]
fn volumes_that_were_not_mounted_are_not_old_duplicates() {
    let fixture = &mut start_ledger(1, setups().next().unwrap(), "");
    for directories in ["/data,/c", "/empty,/c", "/other,/c", "/data,/c"] {
        restart_all_with(fixture, directories, |_, _| {});
    }
    assert_recovers_with(fixture, &[0]);
    assert_eq!(fixture.strays_report(3, TOPIC), "");
}

#[test]
fn older_copy_of_awaited_volume_is_reported() {
    let fixture = &mut start_ledger(1, setups().next().unwrap(), "");
    restart_all_with(fixture, "/data,/c", |it, member| {
        copy_files(it, member, "/data", "/old")
    });
    write(fixture, 1);
    restart_all_with(fixture, "/c", |_, _| {});
    restart_all_with(fixture, "/old,/c", |_, _| {});
    assert!(fixture.strays_report(3, TOPIC).contains("older copy"));
}

#[test]
fn volumes_that_are_mounted_in_turn_wait_for_last_leader() {
    for (setup, fixed) in setups().zip(["", ",/c", ",/c", ""]) {
        let fixture = &mut start_ledger(1, setup, "");
        restart_all_with(fixture, &format!("/data{fixed}"), |_, _| {});
        fixture.stop_node(1);
        write(fixture, 1);
        (2..4).for_each(|member| fixture.stop_node(member));
        for member in REPLICAS {
            use_directories(fixture, member, &format!("/empty{fixed}"));
        }
        for member in [1, 1, 2, 3] {
            fixture.start_nodes();
            fixture.run_for_secs(20);
            assert_eq!(leader(fixture), None);
            fixture.stop_node(member);
            let kept = if setup.has_elr { "" } else { ",/empty" };
            use_directories(fixture, member, &format!("/data{fixed}{kept}"));
        }
        assert_recovers_with(fixture, &[0, 1]);
    }
}

#[test]
fn sole_replica_is_reported_when_awaited_volume_returns() {
    let fixture = &mut start_ledger(1, setups().next().unwrap(), "");
    fixture.create_assigned_topic("sole", &[&[4]], &[]);
    for directories in ["/empty", "/data"] {
        restart_all_with(fixture, directories, |_, _| {});
    }
    assert!(fixture.strays_report(3, "sole").contains("older copy"));
    assert_eq!(fixture.strays_report(3, TOPIC), "");
}

#[test]
fn unrelated_volume_that_returns_does_not_delay_election() {
    for setup in setups() {
        let fixture = &mut start_ledger(1, setup, "");
        for directories in ["/data,/spare", "/data"] {
            restart_all_with(fixture, directories, |_, _| {});
        }
        restart_all_with(fixture, "/data,/spare", |it, member| {
            if member == 3 {
                it.disk(member).wipe();
            }
        });
        assert_recovers_with(fixture, &[0]);
    }
}

#[test]
fn empty_volumes_are_recognized_in_metadata_without_directories() {
    let fixture = &mut start_ledger(1, OLD_METADATA, "");
    assert_eq!(fixture.image().level().0, 14);

    fixture.create_assigned_topic("sole", &[&[4]], &[]);

    for _ in 0..2 {
        restart_all_with(fixture, "/empty", |_, _| {});
        assert_eq!(leader(fixture), None);
        assert!(
            fixture
                .strays_report(3, "sole")
                .contains("directory is missing")
        );
    }
    restart_all_with(fixture, "/data", |_, _| {});
    assert_recovers_with(fixture, &[0]);
    // One replaced disk needs no operator.
    crate::volumes::start_on(fixture, 1, "/new");
    crate::ledger::recover(fixture);
    assert_eq!(fixture.strays_report(1, TOPIC), "");
}

#[test]
fn returned_volume_ends_the_wait_of_all_its_partitions() {
    for setup in [setups().next().unwrap(), OLD_METADATA] {
        for wrong in ["/c", "/empty,/c"] {
            let fixture = &mut start_ledger(1, setup, "");
            fixture.create_assigned_topic("unwritten", &[&[2, 3, 4]], &[]);
            fixture.create_assigned_topic("sole", &[&[4]], &[]);
            fixture.run_for_secs(1);
            let request = scenarios::produce_request("sole", 0, fixture.batch(None, None));
            assert_eq!(fixture.produce_to(3, &request).error_code, 0);
            for directories in ["/data,/c", wrong, "/data,/c"] {
                restart_all_with(fixture, directories, |_, _| {});
            }
            assert_recovers_with(fixture, &[0]);
            assert!(fixture.partition("unwritten", 0).has_leader(), "{wrong}");
            assert!(
                !fixture
                    .strays_report(3, "sole")
                    .contains("directory is missing")
            );
        }
    }
}
