//! A restore removes a partition that was added after the backup, or the whole topic.

use protocol::ErrorCode;
use scenarios::{GROUP, offset_commit_request, produce_request};

use super::*;
use crate::ledger::PROMPT_DELETION;
use crate::restored_groups::{committed_offset, send_commit};
use crate::restored_transactions::{begin, commit};

/// Returns the offset of the first record.
fn write_to_second_partition(fixture: &mut Fixture, member: usize, count: i64) -> i64 {
    let mut offset = -1;
    for _ in 0..count {
        let request = produce_request(TOPIC, 1, fixture.batch(Some(&[1]), Some(&[1])));
        fixture.wait_until("a write", |it| {
            offset =
                it.send_to(member, 9, &request).responses[0].partition_responses[0].base_offset;
            offset >= 0
        });
    }
    offset + 1 - count
}

#[test]
fn group_skips_no_record_of_the_new_partition() {
    let additions: [fn(&mut Fixture); 3] = [
        |it| {
            recover(it);
            add_partition(it, &[3]);
        },
        |it| {
            recover(it);
            append_partition(it, r#""1":[3]"#);
        },
        |it| {
            append_partition(it, r#""1":[3]"#);
            recover(it);
        },
    ];
    // An offset with an unknown epoch has no log version, like one that Kafka has stored.
    for (add, epoch) in additions.into_iter().flat_map(|it| [(it, -1), (it, 5)]) {
        let fixture = &mut start(1, zookeeper_setups().next().unwrap());
        fixture.create_assigned_topic("__consumer_offsets", &[&[2]], &[]);
        fixture.reassign(TOPIC, &[3]);
        fixture.run_for_secs(5);
        let backup = back_up(fixture, &BOTH_ROOTS);
        add_partition(fixture, &[4]);
        write_to_second_partition(fixture, 3, 3);
        let mut request = offset_commit_request(GROUP, TOPIC, 3);
        let partition = &mut request.topics[0].partitions[0];
        (partition.partition_index, partition.committed_leader_epoch) = (1, epoch);
        send_commit(fixture, &request);
        fixture.stop_node(0);
        delete_all(fixture, &BOTH_ROOTS);
        restore(fixture, &backup, false);
        add(fixture);
        fixture.run_for_secs(10);
        let first = write_to_second_partition(fixture, 2, 5);
        assert_eq!(committed_offset(fixture).0, first);

        // A later restore of another topic skips further epochs.
        fixture.create_assigned_topic("other", &[&[1]], &[]);
        let path = "/brokers/topics/other";
        put(fixture, path, &read(fixture, path).unwrap());
        restart_controller(fixture);
        recover(fixture);
        assert_eq!(committed_offset(fixture).0, first);
    }
}

fn start_with_coordinator() -> Fixture {
    let setup = zookeeper_setups().next().expect("a setup");
    let mut fixture = start_ledger(1, setup, "transaction.state.log.min.isr=1\n");
    fixture.create_assigned_topic("__transaction_state", &[&[2]], &[]);
    fixture
}

/// Opens a transaction in the topic `other`, stops all nodes, and deletes the znodes of [`TOPIC`].
/// Returns a backup of them that lacks a partition, and the producer ID.
fn remove_topic_during_transaction(fixture: &mut Fixture) -> (Backup, i64) {
    fixture.create_assigned_topic("other", &[&[3]], &[]);
    let backup = back_up(fixture, &BOTH_ROOTS);
    add_partition(fixture, &REPLICAS.map(|it| broker_id(it).0));
    let producer = begin(fixture, "other");
    (0..4).for_each(|member| fixture.stop_node(member));
    delete_all(fixture, &BOTH_ROOTS);
    (backup, producer)
}

#[test]
fn transaction_cannot_commit_after_a_partition_may_have_been_lost() {
    let changes: [fn(&mut Fixture, &Backup); 4] = [
        |it, backup| restore(it, backup, false),
        |it, backup| {
            restore(it, backup, false);
            append_partition(it, r#""1":[3]"#);
        },
        |_, _| {},
        |it, _| delete(it, &format!("/config/topics/{TOPIC}")),
    ];
    for change in changes {
        let fixture = &mut start_with_coordinator();
        let (backup, producer) = remove_topic_during_transaction(fixture);
        change(fixture, &backup);
        fixture.start_nodes();
        fixture.run_for_secs(20);
        assert!(has_unaccepted_rollback(fixture));
        let fenced = ErrorCode::ProducerFenced.code();
        assert_eq!(commit(fixture, "other", producer), fenced);
    }
}

#[test]
fn transaction_cannot_commit_although_the_first_correction_has_failed() {
    let fixture = &mut start_with_coordinator();
    let (backup, producer) = remove_topic_during_transaction(fixture);
    restore(fixture, &backup, false);
    fixture.start_node(0);
    run_until(fixture, |it| it.find_image().is_some());
    // Raising the znode's version makes the first write fail. The same node is then reelected.
    let epoch = read(fixture, "/controller_epoch").unwrap();
    put(fixture, "/controller_epoch", &epoch);
    fixture.run_for_secs(20);
    (1..4).for_each(|member| fixture.start_node(member));
    fixture.run_for_secs(20);
    let fenced = ErrorCode::ProducerFenced.code();
    assert_eq!(commit(fixture, "other", producer), fenced);
}

#[test]
fn transaction_commits_after_a_rollback_of_only_settings() {
    let fixture = &mut start_with_coordinator();
    let producer = begin(fixture, TOPIC);
    delete(fixture, &format!("/config/topics/{TOPIC}"));
    restart_controller(fixture);
    fixture.run_for_secs(20);
    assert!(has_unaccepted_rollback(fixture));
    assert_eq!(commit(fixture, TOPIC, producer), 0);
}

#[test]
fn running_brokers_keep_the_logs_of_a_removed_topic() {
    let setup = zookeeper_setups().next().unwrap();
    let fixture = &mut start_ledger(1, setup, PROMPT_DELETION);
    let backup = back_up(fixture, &BOTH_ROOTS);
    delete_all(fixture, &BOTH_ROOTS);
    restart_controller(fixture);
    fixture.run_for_secs(120);
    assert!(has_unaccepted_rollback(fixture));
    restore(fixture, &backup, false);
    restart_controller(fixture);
    assert_recovers_with(fixture, &[0]);
}

#[test]
fn no_topic_takes_the_name_of_a_removed_one() {
    let fixture = &mut start(1, zookeeper_setups().next().unwrap());
    let backup = back_up(fixture, &BOTH_ROOTS);
    delete_all(fixture, &BOTH_ROOTS);
    for _ in 0..2 {
        restart_controller(fixture);
        fixture.run_for_secs(10);
        let rejected = ErrorCode::PolicyViolation.code();
        assert_eq!(fixture.try_create_topic(1, TOPIC), rejected);
    }
    restore(fixture, &backup, false);
    assert_recovers_with(fixture, &[0]);
    fixture.accept_rollback();
    assert_eq!(fixture.try_create_topic(1, "after-acceptance"), 0);

    delete(fixture, &format!("/config/topics/{TOPIC}"));
    restart_controller(fixture);
    fixture.run_for_secs(10);
    assert!(has_unaccepted_rollback(fixture));
    assert_eq!(fixture.try_create_topic(1, "after-another-rollback"), 0);
}

#[test]
fn returning_topic_does_not_inherit_the_settings_of_its_replacement() {
    let path = &format!("/config/topics/{TOPIC}");
    for (roots, has_topic_id) in [(&BOTH_ROOTS[..], true), (&BOTH_ROOTS[..1], false)] {
        let fixture = &mut start(1, zookeeper_setups().next().unwrap());
        let backup = back_up(fixture, roots);
        delete_all(fixture, roots);
        restart_controller(fixture);
        fixture.run_for_secs(10);
        fixture.accept_rollback();
        fixture.create_assigned_topic(TOPIC, &[&[1]], &[("cleanup.policy", "compact")]);
        if !has_topic_id {
            // As an earlier release writes it.
            put(
                fixture,
                path,
                r#"{"version":1,"config":{"cleanup.policy":"compact"}}"#,
            );
            fixture.create_assigned_topic("later", &[&[1]], &[]);
        }
        (0..4).rev().for_each(|member| fixture.stop_node(member));
        delete_all(fixture, roots);
        restore(fixture, &backup, false);
        assert_recovers_with(fixture, &[0]);
        let settings = read(fixture, path).unwrap();
        assert!(settings.contains(r#""retention.ms":"-1""#), "{settings}");
        assert!(!settings.contains("compact"), "{settings}");
    }
}
