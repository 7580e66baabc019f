//! The metadata is restored from a backup that is older than some of the logs.

use std::collections::BTreeMap;
use std::path::Path;

use bytes::Bytes;
use environment::{Disk, Write};
use environment_sim::{Crash, DiskCopy};
use protocol::ErrorCode;
use protocol::messages::init_producer_id::InitProducerIdRequest;
use records::BatchBuilder;
use scenarios::{
    BROKER_RESOURCE, Fixture, Layout, START_TIME_MS, TOPIC, TOPIC_RESOURCE, TRANSACTION_KEY,
    TxnResult, alter_configs_request, broker_id, end_txn_request, find_coordinator_request,
    produce_request,
};
use types::{Offset, ProducerEpoch, ProducerId, Timestamp};

use crate::ledger::{
    PROMPT_DELETION, REPLICAS, SHORT_RETENTION, Setup, add_partition, assert_recovers_with,
    elect_uncleanly, has_unaccepted_rollback, leader, read_all, recover, set_aside, setups,
    start_ledger, stored, write,
};
use crate::volumes::copy_files;

fn quorum_setups() -> impl Iterator<Item = Setup> {
    setups().take(2)
}

pub(crate) fn back_up(fixture: &mut Fixture, member: usize) -> DiskCopy {
    fixture.stop_node(member);
    let copy = fixture.disk(member).copy();
    recover(fixture);
    fixture.run_for_secs(2);
    copy
}

/// Kills all nodes after their next checkpoint, and restores the first ones.
pub(crate) fn restore(fixture: &mut Fixture, backups: &[DiskCopy]) {
    fixture.run_for_secs(6);
    for member in 0..fixture.cluster.len() {
        fixture.cluster.crash(member, Crash::Process);
    }
    for (member, backup) in backups.iter().enumerate() {
        fixture.disk(member).restore(backup);
    }
}

/// Restores the znodes, and restarts the brokers that exit until the rollback is recorded.
fn restore_zookeeper_under_running_brokers(
    fixture: &mut Fixture,
    backup: &BTreeMap<String, Bytes>,
) {
    fixture.restore_zookeeper(backup);
    fixture.cluster.crash(0, Crash::Process);
    fixture.wait_until("an exit", |it| it.exit_reason(2).is_some());
    fixture.wait_until("a rollback", |it| {
        for member in REPLICAS {
            it.cluster.reap_exited_node(member);
        }
        it.start_nodes();
        it.find_image().is_some() && has_unaccepted_rollback(it)
    });
}

pub(crate) fn new_producer_id(fixture: &mut Fixture) -> i64 {
    let request = InitProducerIdRequest {
        transactional_id: None,
        ..InitProducerIdRequest::default()
    };
    let mut id = -1;
    fixture.wait_until("a producer ID", |it| {
        id = it.send(1, &request).producer_id;
        id >= 0
    });
    id
}

#[test]
fn ordinary_restarts_are_no_rollback() {
    for setup in setups() {
        let fixture = &mut start_ledger(1, setup, "");
        let old_broker = back_up(fixture, 1);
        back_up(fixture, 0);
        restore(fixture, &[]);
        fixture.disk(1).restore(&old_broker);
        assert_recovers_with(fixture, &[0]);
        assert!(!has_unaccepted_rollback(fixture));
        assert!(fixture.partition(TOPIC, 0).leader_epoch.0 < 10);
    }
}

#[test]
fn corrupt_stamp_or_epoch_checkpoint_is_no_rollback() {
    let checkpoint = format!("{TOPIC}-0/leader-epoch-checkpoint");
    for (name, intact, corrupt) in [
        (".highwater-history", "stamp=0", "stamp=1"),
        (&checkpoint, "\n0 0\n", "\n8 0\n"),
    ] {
        let fixture = &mut start_ledger(1, setups().next().expect("a setup"), "");
        for member in REPLICAS.into_iter().rev() {
            fixture.stop_node(member);
        }
        let disk = fixture.disk(1);
        let files = disk.files_below(Path::new("/data"));
        let path = Path::new(files.iter().find(|it| it.ends_with(name)).expect("a file"));
        let text = String::from_utf8(disk.read(path).expect("readable")).expect("text");
        assert!(text.contains(intact), "{text}");
        disk.write_atomically(path, text.replace(intact, corrupt).as_bytes())
            .expect("written");
        fixture.start_node(1);
        fixture.run_for_secs(2);
        assert_recovers_with(fixture, &[0]);
        assert!(fixture.partition(TOPIC, 0).leader_epoch.0 < 8);
    }
}

#[test]
fn restored_controller_does_not_elect_replica_that_had_left_isr() {
    for setup in quorum_setups() {
        let fixture = &mut start_ledger(1, setup, "");
        let backup = back_up(fixture, 0);
        fixture.stop_node(1);
        write(fixture, 1);
        restore(fixture, &[backup]);
        fixture.start_node(1);
        fixture.start_node(0);
        fixture.run_for_secs(60);
        assert_eq!(leader(fixture), None);
        assert!(has_unaccepted_rollback(fixture));
        assert_recovers_with(fixture, &[0, 1]);
    }
}

#[test]
fn replica_that_failed_at_time_of_backup_does_not_count_as_in_sync() {
    for setup in quorum_setups() {
        let fixture = &mut start_ledger(1, setup, "");
        fixture.run_for_secs(2);
        let backup = fixture.disk(0).copy();
        fixture.cluster.crash(1, Crash::Process);
        write(fixture, 1);
        restore(fixture, &[backup]);
        for member in [0, 2, 1] {
            fixture.start_node(member);
            fixture.run_for_secs(10);
        }
        assert_recovers_with(fixture, &[0, 1]);
    }
}

#[test]
fn newer_replica_that_returns_late_adopts_new_records() {
    for setup in quorum_setups() {
        let fixture = &mut start_ledger(1, setup, "");
        let backups = [0, 1].map(|member| fixture.disk(member).copy());
        for member in [1, 2] {
            fixture.stop_node(member);
        }
        write(fixture, 1);
        restore(fixture, &backups);
        for member in REPLICAS {
            fixture.declare_restore(member);
        }
        fixture.start_node(0);
        fixture.start_node(1);
        fixture.run_for_secs(10);
        elect_uncleanly(fixture, 1);
        write(fixture, 2);
        assert_recovers_with(fixture, &[0, 2]);
    }
}

#[test]
fn late_replica_discards_epoch_that_undeclared_restore_has_reused() {
    for setup in quorum_setups() {
        let fixture = &mut start_ledger(1, setup, "");
        for member in [3, 2, 1] {
            fixture.stop_node(member);
        }
        let backups = [0, 1, 2].map(|member| fixture.disk(member).copy());
        recover(fixture);
        write(fixture, 1);
        let epoch = fixture.partition(TOPIC, 0).leader_epoch;
        restore(fixture, &backups);
        for member in 0..3 {
            fixture.start_node(member);
        }
        write(fixture, 2);
        assert_eq!(fixture.partition(TOPIC, 0).leader_epoch, epoch);
        assert_recovers_with(fixture, &[0, 2]);
    }
}

#[test]
fn zookeeper_backup_from_current_controller_is_rollback() {
    for setup in setups().skip(2) {
        let fixture = &mut start_ledger(1, setup, "");
        let backup = fixture.back_up_zookeeper();
        fixture.stop_node(1);
        write(fixture, 1);
        restore(fixture, &[]);
        fixture.run_for_secs(30);
        fixture.restore_zookeeper(&backup);
        fixture.start_node(1);
        fixture.run_for_secs(30);
        assert!(has_unaccepted_rollback(fixture));
        assert_recovers_with(fixture, &[0, 1]);
    }
}

#[test]
fn running_brokers_exit_when_zookeeper_is_restored() {
    let fixture = &mut start_ledger(1, setups().nth(2).unwrap(), "");
    fixture.reassign(TOPIC, &[2]);
    fixture.run_for_secs(70);
    let backup = fixture.back_up_zookeeper();
    fixture.reassign(TOPIC, &[3]);
    fixture.run_for_secs(70);
    restore_zookeeper_under_running_brokers(fixture, &backup);
    fixture.wait_until("the recall", |it| {
        leader(it) == Some(1) && stored(it, 1) == [0]
    });
}

#[test]
fn running_brokers_exit_when_zookeeper_loses_only_a_setting() {
    let fixture = &mut start_ledger(1, setups().nth(2).unwrap(), "");
    let backup = fixture.back_up_zookeeper();
    fixture.alter_config((TOPIC_RESOURCE, TOPIC), "retention.ms", "-1");
    fixture.run_for_secs(10);
    restore_zookeeper_under_running_brokers(fixture, &backup);
}

#[test]
fn unreachable_broker_exits_although_restored_controller_has_its_position() {
    let fixture = &mut start_ledger(1, setups().next().unwrap(), "");
    for member in [1, 2, 0] {
        fixture.stop_node(member);
    }
    let backup = fixture.disk(0).copy();
    // Both histories change only settings, so the records of one replay on the other.
    let start_controller = |fixture: &mut Fixture, key: &str, changes: usize| {
        fixture.start_node(0);
        fixture.wait_until("a controller", |it| it.find_active_controller().is_some());
        for value in (0..changes).map(|it| format!("{}", 1_000_000 + it)) {
            let request = alter_configs_request((TOPIC_RESOURCE, TOPIC), &[(key, Some(&value))]);
            let response = fixture.send_to((0, 9093), 1, &request);
            assert_eq!(response.responses[0].error_code, 0);
        }
    };
    start_controller(fixture, "retention.ms", 1);
    fixture.run_for_secs(6);
    let lost = fixture.broker(3).image().position();

    fixture.disconnect(0, 3);
    fixture.cluster.crash(0, Crash::Process);
    fixture.disk(0).restore(&backup);
    start_controller(fixture, "retention.bytes", 20);
    assert!(fixture.image().position().offset > lost.offset);
    assert_eq!(fixture.image().position().epoch, lost.epoch);
    fixture.heal();
    fixture.wait_until("an exit", |it| it.exit_reason(3).is_some());
    let reason = fixture.cluster.reap_exited_node(3).unwrap();
    assert!(reason.contains("restored deliberately"), "{reason}");
    recover(fixture);
    assert!(has_unaccepted_rollback(fixture));
}

#[test]
fn numbers_do_not_repeat_when_one_backup_is_restored_twice() {
    for setup in setups().step_by(2) {
        let fixture = &mut start_ledger(1, setup, "");
        let backups = [0, 1, 2, 3].map(|member| fixture.disk(member).copy());
        let has_zookeeper = matches!(setup.layout, Layout::Zookeeper(_));
        let znodes = has_zookeeper.then(|| fixture.back_up_zookeeper());
        let numbers = |it: &mut Fixture| (new_producer_id(it), it.partition(TOPIC, 0).leader_epoch);
        for _ in 0..2 {
            let before = numbers(fixture);
            restore(fixture, &backups);
            if let Some(znodes) = &znodes {
                fixture.run_for_secs(30);
                fixture.restore_zookeeper(znodes);
            }
            for member in usize::from(!has_zookeeper)..4 {
                fixture.declare_restore(member);
            }
            assert_recovers_with(fixture, &[0]);
            let after = numbers(fixture);
            assert!(
                after.0 > before.0 && after.1 > before.1,
                "{before:?}, {after:?}"
            );
        }
    }
}

#[test]
fn new_producer_does_not_inherit_the_sequence_of_a_forgotten_one() {
    for forgotten_batches in [1, 3] {
        let fixture = &mut start_ledger(1, setups().next().unwrap(), "");
        let backup = back_up(fixture, 0);
        let write_as_new_producer = |fixture: &mut Fixture, number: u8, batches: i32| {
            let id = ProducerId(new_producer_id(fixture));
            for sequence in 0..batches {
                let builder = BatchBuilder::new(Offset::ZERO);
                let mut batch = builder.producer(id, ProducerEpoch(0), sequence);
                batch.append(Timestamp(START_TIME_MS), None, Some(&[number]), &[]);
                let request = produce_request(TOPIC, 0, batch.build());
                let response = fixture.produce_to(leader(fixture).unwrap(), &request);
                assert_eq!(response.error_code, 0);
            }
        };
        write_as_new_producer(fixture, 1, forgotten_batches);
        let mut expected = stored(fixture, 1);
        restore(fixture, &[backup]);
        recover(fixture);
        write_as_new_producer(fixture, 2, 1);
        expected.push(2);
        assert_recovers_with(fixture, &expected);
    }
}

#[test]
fn accepted_rollback_stays_accepted() {
    for setup in setups() {
        let fixture = &mut start_ledger(1, setup, "");
        restore(fixture, &[]);
        for member in REPLICAS {
            fixture.declare_restore(member);
        }
        recover(fixture);
        assert!(has_unaccepted_rollback(fixture));
        let change = [("highwater.unaccepted.rollback", None)];
        let request = alter_configs_request((BROKER_RESOURCE, ""), &change);
        assert_eq!(fixture.send_to(1, 1, &request).responses[0].error_code, 0);
        restore(fixture, &[]);
        assert_recovers_with(fixture, &[0]);
        assert!(!has_unaccepted_rollback(fixture));
    }
}

#[test]
fn log_of_lost_move_is_reported_and_never_expires() {
    let fixture = &mut start_ledger(1, setups().next().unwrap(), SHORT_RETENTION);
    fixture.reassign(TOPIC, &[2]);
    fixture.run_for_secs(70);
    let backup = fixture.disk(0).copy();
    fixture.reassign(TOPIC, &[3]);
    restore(fixture, &[backup]);
    assert_eq!(stored(fixture, 2), [0]);
    [0, 1, 3].into_iter().for_each(|it| fixture.start_node(it));
    fixture.run_for_secs(20);
    elect_uncleanly(fixture, 1);
    for _ in 0..2 {
        fixture.start_nodes();
        fixture.run_for_secs(70);
        assert!(has_unaccepted_rollback(fixture));
        let report = fixture.strays_report(2, TOPIC);
        assert!(report.starts_with("0 set_aside "), "{report}");
        restore(fixture, &[]);
    }
    fixture.start_nodes();
    fixture.run_for_secs(20);
    write(fixture, 1);
    assert_eq!(fixture.try_delete_records(TOPIC, 1), 0);
    for replica in [3, 2] {
        fixture.reassign(TOPIC, &[replica]);
        fixture.run_for_secs(70);
        assert_eq!(set_aside(fixture, 2), [0]);
    }
}

#[test]
fn moved_log_returns_when_rollback_is_undone() {
    let fixture = &mut start_ledger(1, setups().next().unwrap(), "");
    fixture.reassign(TOPIC, &[2]);
    fixture.run_for_secs(70);
    let outdated = fixture.disk(0).copy();
    fixture.reassign(TOPIC, &[3]);
    fixture.run_for_secs(70);
    let current = fixture.disk(0).copy();
    for (backup, expected) in [(outdated, &[][..]), (current, &[0])] {
        restore(fixture, &[backup]);
        fixture.start_nodes();
        fixture.run_for_secs(30);
        assert_eq!(stored(fixture, 2), expected);
    }
    write(fixture, 1);
    assert_eq!(stored(fixture, 2), [0, 1]);
}

#[test]
fn rollback_renews_transactional_producers_and_epochs_of_added_partitions() {
    let fixture = &mut start_ledger(1, setups().next().unwrap(), "");
    let init = |fixture: &mut Fixture| {
        fixture.send(1, &find_coordinator_request(TRANSACTION_KEY, "app"));
        fixture.run_for_secs(5);
        let request = InitProducerIdRequest {
            transactional_id: Some("app".into()),
            transaction_timeout_ms: 60_000,
            ..InitProducerIdRequest::default()
        };
        let responses = REPLICAS.map(|member| fixture.send_to(member, 1, &request));
        let accepted = responses.iter().find(|it| it.error_code == 0);
        accepted.expect("a coordinator").producer_id
    };
    let before = init(fixture);
    restore(fixture, &[]);
    for member in REPLICAS {
        fixture.declare_restore(member);
    }
    assert_recovers_with(fixture, &[0]);
    fixture.run_for_secs(15);
    let commit = end_txn_request("app", (before, 0), TxnResult::Commit);
    let codes = REPLICAS.map(|member| fixture.send_to(member, 3, &commit).error_code);
    assert!(
        codes.contains(&ErrorCode::ProducerFenced.code()),
        "{codes:?}"
    );
    let after = init(fixture);
    assert!(after > before);
    assert_eq!(init(fixture), after);

    add_partition(fixture, &[2, 3, 4]);
    let epoch = fixture.partition(TOPIC, 1).leader_epoch;
    assert_eq!(epoch, fixture.image().last_rollback());
}

#[test]
fn broker_rejects_new_metadata_until_it_is_declared() {
    let fixture = &mut start_ledger(1, setups().next().unwrap(), "");
    restore(fixture, &[]);
    let metadata_log = "/data/__cluster_metadata-0".as_ref();
    fixture.disk(0).remove_dir_all(metadata_log).unwrap();
    fixture.start_node(0);
    for _ in 0..2 {
        fixture.start_node(1);
        fixture.wait_until("the broker to exit", |it| it.exit_reason(1).is_some());
        let reason = fixture.cluster.reap_exited_node(1).unwrap();
        assert!(reason.contains("cluster declare-restore"), "{reason}");
        fixture.declare_restore(1);
    }
    fixture.declare_new_metadata(1);
    fixture.start_node(1);
    fixture.wait_until("an active broker", |it| it.image().is_active(broker_id(1)));
    assert!(has_unaccepted_rollback(fixture));
    assert_eq!(stored(fixture, 1), [0]);
}

#[test]
fn log_of_lost_partition_outlasts_its_addition_elsewhere() {
    let fixture = &mut start_ledger(1, setups().next().unwrap(), SHORT_RETENTION);
    let backup = fixture.disk(0).copy();
    add_partition(fixture, &[2, 3, 4]);
    let request = produce_request(TOPIC, 1, fixture.batch(None, Some(&[9])));
    assert_eq!(fixture.produce_to(1, &request).error_code, 0);
    restore(fixture, &[backup]);
    recover(fixture);
    fixture.reassign(TOPIC, &[2]);
    add_partition(fixture, &[2]);
    restore(fixture, &[]);
    recover(fixture);
    fixture.run_for_secs(70);
    assert_eq!(set_aside(fixture, 2), [9]);
}

#[test]
fn restored_retention_waits_until_rollback_is_accepted() {
    let fixture = &mut start_ledger(1, setups().next().unwrap(), SHORT_RETENTION);
    fixture.alter_config((TOPIC_RESOURCE, TOPIC), "retention.ms", "20000");
    let backup = fixture.disk(0).copy();
    fixture.alter_config((TOPIC_RESOURCE, TOPIC), "retention.ms", "-1");
    restore(fixture, &[backup]);
    recover(fixture);
    fixture.run_for_secs(70);
    let member = leader(fixture).unwrap();
    assert_eq!(read_all(fixture, member), [0]);
    fixture.accept_rollback();
    fixture.wait_until("the deletion", |it| stored(it, member).is_empty());
}

#[test]
fn topic_that_was_recreated_after_backup_gets_leader() {
    for directories in [
        "log.dirs=/data",
        "log.dirs=/data,/data2\ncordoned.log.dirs=/data",
    ] {
        let fixture = &mut start_ledger(1, setups().next().unwrap(), PROMPT_DELETION);
        let backup = fixture.disk(0).copy();
        fixture.delete_topic(TOPIC);
        // The restore would otherwise undo the deletion of the logs.
        fixture.wait_until("the removal of the logs", |it| {
            let files = REPLICAS.map(|member| it.disk(member).files_below("/data".as_ref()));
            !files.iter().flatten().any(|path| path.contains(TOPIC))
        });
        for member in REPLICAS {
            fixture.stop_node(member);
            fixture.cluster.configure(member, directories);
        }
        fixture.start();
        fixture.create_assigned_topic(TOPIC, &[&[2, 3, 4]], &[]);
        write(fixture, 1);
        restore(fixture, &[backup]);
        recover(fixture);
        // Every replica leads in turn, because its log may be in either directory.
        write(fixture, 2);
        fixture.run_for_secs(2);
        for _ in REPLICAS {
            fixture.wait_until("a leader", |it| leader(it).is_some());
            let member = leader(fixture).unwrap();
            assert_eq!(read_all(fixture, member), [2]);
            fixture.stop_node(member);
        }
        recover(fixture);
        if !directories.contains("/data2") {
            assert_eq!(set_aside(fixture, 1), [1]);
            assert!(fixture.strays_report(1, TOPIC).contains("another topic"));
        }
    }
}

#[test]
fn recreated_topic_gets_leader_if_its_replicas_restart_before_the_election() {
    let fixture = &mut start_ledger(1, setups().next().unwrap(), PROMPT_DELETION);
    let backup = fixture.disk(0).copy();
    fixture.delete_topic(TOPIC);
    fixture.create_assigned_topic(TOPIC, &[&[2, 3, 4]], &[]);
    write(fixture, 1);
    fixture.run_for_secs(10);
    restore(fixture, &[backup]);
    fixture.start_node(0);
    for member in REPLICAS {
        fixture.start_node(member);
        fixture.run_for_secs(20);
        assert_eq!(leader(fixture), None);
        fixture.stop_node(member);
    }
    recover(fixture);
    write(fixture, 2);
    assert_eq!(set_aside(fixture, 1), [1]);
}

#[test]
fn restored_setting_causes_no_unclean_election() {
    let fixture = &mut start_ledger(1, setups().next().unwrap(), "");
    let (topic, key) = ((TOPIC_RESOURCE, TOPIC), "unclean.leader.election.enable");
    fixture.alter_config(topic, key, "true");
    let backup = fixture.disk(0).copy();
    fixture.alter_config(topic, key, "false");
    fixture.stop_node(1);
    write(fixture, 1);
    restore(fixture, &[backup]);
    fixture.start_node(1);
    fixture.start_node(0);
    fixture.run_for_secs(60);
    assert_recovers_with(fixture, &[0, 1]);
}

#[test]
fn running_brokers_exit_when_controller_has_lower_epoch() {
    let fixture = &mut start_ledger(1, setups().next().unwrap(), "");
    let backup = fixture.disk(0).copy();
    for _ in 0..4 {
        back_up(fixture, 0);
    }
    fixture.stop_node(0);
    fixture.disk(0).restore(&backup);
    fixture.start_node(0);
    fixture.wait_until("the exits", |it| {
        REPLICAS
            .iter()
            .all(|member| it.exit_reason(*member).is_some())
    });
}

#[test]
fn topic_without_its_config_znode_keeps_its_records() {
    let properties = "log.retention.ms=20000\nlog.retention.check.interval.ms=1000\n";
    let fixture = &mut start_ledger(1, setups().last().unwrap(), properties);
    fixture.alter_config((TOPIC_RESOURCE, TOPIC), "cleanup.policy", "compact");
    // A running controller would repair the znode.
    fixture.stop_node(0);
    fixture.write_znode(Write::Delete {
        path: format!("/config/topics/{TOPIC}"),
        version: None,
    });
    fixture.run_for_secs(60);
    assert_recovers_with(fixture, &[0]);
    // The operator can set them again.
    fixture.alter_config((TOPIC_RESOURCE, TOPIC), "retention.ms", "1000");
    fixture.accept_rollback();
    fixture.run_for_secs(60);
    assert_eq!(stored(fixture, 1), [0; 0]);
}

#[test]
fn combined_node_starts_with_backup_of_its_metadata_log() {
    let properties = "metadata.log.max.record.bytes.between.snapshots=2000\nmetadata.log.segment.ms=1500\n\
                      metadata.max.retention.ms=1000\n";
    let fixture = &mut Fixture::with_seed(1, scenarios::Layout::Combined(1), properties);
    fixture.start();
    fixture.create_assigned_topic(TOPIC, &[&[1]], &[]);
    fixture.stop_node(0);
    let path = "/data/__cluster_metadata-0";
    copy_files(fixture, 0, path, "/backup");
    recover(fixture);
    for number in 0..60 {
        fixture.create_assigned_topic(&format!("t{number}"), &[&[1]], &[]);
        fixture.run_for_secs(1);
    }
    write(fixture, 1);
    fixture.stop_node(0);
    fixture.disk(0).remove_dir_all(path.as_ref()).unwrap();
    copy_files(fixture, 0, "/backup", path);
    fixture.declare_restore(0);
    recover(fixture);
    assert_eq!(stored(fixture, 0), [1]);
}
