//! An empty or short log never replaces a better one, in whichever order the brokers return.

use std::time::Duration;

use environment::Disk as _;
use environment_sim::Crash;
use scenarios::{BROKER_RESOURCE, Fixture, Layout, TOPIC, TOPIC_RESOURCE, broker_id};

use crate::ledger::{
    REPLICAS, assert_recovers_with, elect_uncleanly, leader, recover, setups, start_ledger, stored,
    write,
};

const SHORT_WAIT: &str = "highwater.recovery.wait.ms=20000";

/// Stops members 1 and 2, so that member N has N records and member 3 leads.
fn stop_two_in_turn(fixture: &mut Fixture) {
    for member in [1, 2] {
        fixture.stop_node(member.into());
        write(fixture, member);
    }
}

#[test]
fn empty_last_leader_waits_for_all_replicas() {
    for setup in setups() {
        let fixture = &mut start_ledger(1, setup, SHORT_WAIT);
        stop_two_in_turn(fixture);
        fixture.stop_node(3);
        fixture.disk(3).wipe();
        // After the restart, the empty directory is no longer new.
        fixture.start_node(3);
        fixture.run_for_secs(30);
        fixture.stop_node(3);
        for member in [3, 1] {
            fixture.start_node(member);
            fixture.run_for_secs(30);
            assert_eq!(leader(fixture), None);
        }
        assert_recovers_with(fixture, &[0, 1]);
    }
}

#[test]
fn intact_last_leader_leads_after_wait() {
    for setup in setups() {
        let fixture = &mut start_ledger(1, setup, "highwater.recovery.wait.ms=40000");
        stop_two_in_turn(fixture);
        fixture.cluster.crash(3, Crash::Machine);
        fixture.start_node(3);
        fixture.run_for_secs(15);
        fixture.stop_node(3);
        fixture.start_node(3);
        fixture.run_for_secs(39);
        assert_eq!(leader(fixture), None);
        write(fixture, 3);
        assert_recovers_with(fixture, &[0, 1, 2, 3]);
    }
}

#[test]
fn one_of_two_replicas_leads_after_cold_start_without_lost_machine() {
    for lost in [0, 1] {
        let fixture = &mut Fixture::start_new(Layout::Combined(3), "");
        fixture.create_topic(TOPIC, 2, &[]);
        write(fixture, 0);
        fixture.run_for_secs(2);
        (0..3).for_each(|member| fixture.cluster.crash(member, Crash::Process));
        for member in (0..3).filter(|it| *it != lost) {
            fixture.disconnect(member, lost);
            fixture.start_node(member);
        }
        fixture.run_for_secs(30);
        write(fixture, 1);
        assert_eq!(stored(fixture, 1 - lost), [0, 1]);
    }
}

#[test]
fn survivors_of_cold_start_lead_without_lost_machine() {
    for (setup, lost) in setups().flat_map(|it| [(it, 1), (it, 3)]) {
        let fixture = &mut start_ledger(1, setup, "");
        for member in 0..4 {
            fixture.cluster.crash(member, Crash::Process);
        }
        fixture.disk(lost).wipe();
        fixture.disconnect(0, lost);
        fixture.run_for_secs(30);
        for member in (0..4).filter(|it| *it != lost) {
            fixture.start_node(member);
        }
        write(fixture, 1);
        fixture.heal();
        assert_recovers_with(fixture, &[0, 1]);
    }
}

#[test]
fn unclean_election_takes_longest_live_log() {
    for (setup, is_by_command) in setups().flat_map(|it| [(it, true), (it, false)]) {
        let fixture = &mut start_ledger(1, setup, "unclean.leader.election.interval.ms=2000");
        stop_two_in_turn(fixture);
        fixture.stop_node(3);
        for member in &REPLICAS[..2] {
            fixture.start_node(*member);
            fixture.wait_until("an active broker", |it| {
                it.image().is_active(broker_id(*member))
            });
        }
        if is_by_command {
            elect_uncleanly(fixture, 1);
        } else {
            fixture.alter_config(
                (TOPIC_RESOURCE, TOPIC),
                "unclean.leader.election.enable",
                "true",
            );
        }
        write(fixture, 9);
        assert_recovers_with(fixture, &[0, 1, 9]);
    }
}

#[test]
fn unclean_election_waits_for_reports_of_running_replicas() {
    for setup in setups() {
        let fixture = &mut start_ledger(1, setup, "unclean.leader.election.enable=true");
        stop_two_in_turn(fixture);
        for member in [1, 2] {
            fixture.disconnect(member, 3);
            fixture.start_node(member);
        }
        fixture.run_for_secs(2);
        fixture.stop_node(3);
        write(fixture, 9);
        fixture.heal();
        assert_recovers_with(fixture, &[0, 1, 9]);
    }
}

#[test]
fn restored_last_leader_waits_for_all_replicas() {
    for (setup, is_snapshot) in setups().zip([false, true, true, false]) {
        let fixture = &mut start_ledger(1, setup, SHORT_WAIT);
        if !is_snapshot {
            fixture.stop_node(3);
        }
        let backup = fixture.disk(3).copy();
        recover(fixture);
        stop_two_in_turn(fixture);
        fixture.stop_node(3);
        fixture.disk(3).restore(&backup);
        if is_snapshot {
            let canary = "/data/highwater-canary-checkpoint".as_ref();
            fixture.disk(3).remove_file(canary).unwrap();
        } else if setup.has_elr {
            fixture.cluster.configure(3, "log.dirs=/data,/new");
        }
        for crash in [Crash::Process, Crash::Machine, Crash::Process] {
            fixture.start_node(3);
            fixture.run_for_secs(60);
            assert_eq!(leader(fixture), None);
            fixture.cluster.crash(3, crash);
        }
        assert_recovers_with(fixture, &[0, 1]);
    }
}

#[test]
fn partition_stays_offline_while_all_volumes_are_unmounted() {
    for (setup, is_lost) in setups().flat_map(|it| [(it, false), (it, true)]) {
        let fixture = &mut start_ledger(1, setup, SHORT_WAIT);
        // After the restart, the empty directories are no longer new.
        for _ in 0..2 {
            for member in REPLICAS {
                fixture.stop_node(member);
                fixture.cluster.configure(member, "log.dirs=/unmounted");
            }
            fixture.start_nodes();
            fixture.run_for_secs(40);
            assert_eq!(leader(fixture), None);
        }
        if is_lost {
            elect_uncleanly(fixture, 1);
            write(fixture, 1);
            continue;
        }
        for member in REPLICAS {
            fixture.stop_node(member);
            fixture.cluster.configure(member, "log.dirs=/data");
            fixture.start_node(member);
            fixture.run_for_secs(20);
            assert_eq!(leader(fixture).is_some(), member == 3);
        }
        assert_recovers_with(fixture, &[0]);
    }
}

#[test]
fn empty_partition_on_new_disk_is_complete_once_it_follows() {
    let fixture = &mut start_ledger(1, setups().next().unwrap(), "replica.fetch.max.bytes=1");
    (1..20).for_each(|number| write(fixture, number));
    fixture.alter_config(
        (BROKER_RESOURCE, "2"),
        "leader.replication.throttled.rate",
        "10",
    );
    fixture.alter_config(
        (TOPIC_RESOURCE, TOPIC),
        "leader.replication.throttled.replicas",
        "*",
    );
    fixture.create_assigned_topic("in-sync", &[&[2, 3]], &[("min.insync.replicas", "1")]);
    fixture.create_assigned_topic("idle", &[&[2, 3, 4]], &[("min.insync.replicas", "1")]);
    fixture.reassign(TOPIC, &[2, 3]);
    fixture.run_for_secs(6);
    fixture.stop_node(2);
    fixture.stop_node(3);
    fixture.cluster.crash(1, Crash::Machine);
    fixture.disk(2).wipe();
    // The idle partition waits for member 3, and then joins the throttled one's fetch session.
    for member in [2, 1] {
        fixture.start_node(member);
        fixture.run_for_secs(5);
    }
    // The leader must learn of the election first, or it would respond with an error.
    fixture.pause(2, Duration::from_millis(700));
    fixture.start_node(3);
    fixture.run_for_secs(5);
    assert_eq!(fixture.partition(TOPIC, 0).in_sync.len(), 1);
    assert_eq!(fixture.partition("idle", 0).in_sync.len(), 3);
    assert_eq!(
        fixture.replica_report(2, "idle", "highwater.replica.problems"),
        ""
    );
}

#[test]
fn partition_stays_offline_while_all_brokers_omit_its_directory() {
    for setup in setups() {
        let fixture = &mut start_ledger(1, setup, "");
        for directories in ["/data,/data2", "/data2", "/data,/data2"] {
            for member in REPLICAS {
                fixture.stop_node(member);
                fixture
                    .cluster
                    .configure(member, &format!("log.dirs={directories}"));
            }
            fixture.start_nodes();
            fixture.run_for_secs(20);
            assert_eq!(leader(fixture).is_none(), directories == "/data2");
        }
        assert_eq!(fixture.strays_report(1, TOPIC), "");
        assert_recovers_with(fixture, &[0]);
    }
}

#[test]
fn unwritten_partition_leads_after_move_to_new_disks() {
    let fixture = &mut start_ledger(1, setups().next().unwrap(), "");
    fixture.create_assigned_topic("idle", &[&[2, 3, 4]], &[]);
    fixture.run_for_secs(6);
    for member in REPLICAS {
        fixture.stop_node(member);
        let disk = fixture.disk(member);
        disk.create_dir_all("/data2".as_ref()).unwrap();
        let identity = disk.read("/data/meta.properties".as_ref()).unwrap();
        let identity = String::from_utf8(identity)
            .unwrap()
            .replace("directory.id", "#");
        disk.write_atomically("/data2/meta.properties".as_ref(), identity.as_bytes())
            .unwrap();
        for entry in disk
            .list("/data".as_ref())
            .unwrap()
            .iter()
            .filter(|it| it.is_dir)
        {
            let [from, to] = ["/data", "/data2"].map(|it| format!("{it}/{}", entry.name));
            disk.rename(from.as_ref(), to.as_ref()).unwrap();
        }
        fixture.cluster.configure(member, "log.dirs=/data2");
    }
    recover(fixture);
    fixture.run_for_secs(20);
    assert_eq!(fixture.partition("idle", 0).in_sync.len(), 3);
}

#[test]
fn unwritten_log_leaves_no_stray() {
    let fixture = &mut start_ledger(1, setups().next().unwrap(), "");
    fixture.create_assigned_topic("idle", &[&[2]], &[]);
    let metadata = fixture.disk(0).copy();
    fixture.delete_topic("idle");
    fixture.create_assigned_topic("idle", &[&[2]], &[]);
    fixture.stop_node(1);
    recover(fixture);
    crate::restores::restore(fixture, &[metadata]);
    recover(fixture);
    assert_eq!(fixture.strays_report(1, "idle"), "");
}

#[test]
fn unwritten_logs_take_at_most_half_of_free_space() {
    for (free_bytes, is_created) in [(200_000, false), (400_000, true)] {
        let fixture = &mut start_ledger(1, setups().next().unwrap(), "");
        fixture.create_assigned_topic("idle", &[&[2][..]; 10], &[]);
        fixture.disk(1).set_free_space(free_bytes);
        fixture.stop_node(1);
        assert_eq!(fixture.disk(1).exists("/data/idle-0".as_ref()), is_created);
    }
}

#[test]
fn last_leader_with_replaced_files_waits_also_after_restart() {
    let fixture = &mut start_ledger(1, setups().next().unwrap(), SHORT_WAIT);
    stop_two_in_turn(fixture);
    fixture.stop_node(3);
    let checkpoint = "/data/recovery-point-offset-checkpoint".as_ref();
    fixture.disk(3).remove_file(checkpoint).unwrap();
    for _ in 0..2 {
        fixture.start_node(3);
        fixture.run_for_secs(60);
        assert_eq!(leader(fixture), None);
        fixture.stop_node(3);
    }
}

#[test]
fn replicas_on_new_disk_may_lead_once_they_have_caught_up() {
    for (seed, flush_ms) in (1..).zip([0, 1, 5, 20]) {
        let fixture = &mut start_ledger(seed, setups().next().unwrap(), "");
        fixture.create_assigned_topic("idle", &[&[2, 3][..]; 20], &[("min.insync.replicas", "1")]);
        fixture.run_for_secs(6);
        fixture.stop_node(2);
        fixture.stop_node(1);
        fixture.disk(2).wipe();
        for member in [2, 1] {
            fixture.start_node(member);
            fixture.delay_flushes(2, Duration::from_millis(flush_ms));
            fixture.run_for_secs(15);
        }
        fixture.stop_node(1);
        assert!((0..20).all(|index| fixture.partition("idle", index).has_leader()));
    }
}
