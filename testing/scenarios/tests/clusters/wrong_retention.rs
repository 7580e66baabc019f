//! One broker's file has other retention defaults than the cluster's.

use metadata::{AGREED_RETENTION_KEY, RETENTION_PAUSED};
use scenarios::{
    ACL_CLUSTER, BROKER_RESOURCE, DESCRIBE_CONFIGS, Fixture, Layout, TOPIC, TOPIC_RESOURCE,
    allow_all_except, broker_id, member_index,
};

use crate::compacted::AUTHORIZER;
use crate::ledger::{REPLICAS, Setup, recover, setups, start_ledger, stored, write};

const FREQUENT_CLEANUP: &str = "log.initial.task.delay.ms=100\nlog.cleaner.backoff.ms=100\n\
    log.retention.check.interval.ms=1000\nlog.cleaner.min.cleanable.ratio=0\nlog.roll.ms=100\n\
    log.segment.delete.delay.ms=0\nauto.leader.rebalance.enable=false\n";
/// Longer than a broker waits for the retention defaults of a minority.
const GRACE_PERIOD_SECS: u64 = 16 * 60;
const COMPACT: &str = "log.cleanup.policy=compact\n";
/// Compaction would remove the first record with the key 1.
const RECORDS: [u8; 4] = [0, 1, 1, 2];

fn start(setup: Setup, properties: &str) -> Fixture {
    let mut fixture = start_ledger(1, setup, &format!("{FREQUENT_CLEANUP}{properties}"));
    for number in &RECORDS[1..] {
        fixture.run_for_ms(200);
        write(&mut fixture, *number);
    }
    fixture
}

fn restart_with(fixture: &mut Fixture, member: usize, properties: &str) {
    fixture.stop_node(member);
    fixture.cluster.configure(member, properties);
    fixture.start_node(member);
    fixture.run_for_secs(20);
}

/// Makes `member` the only replica, so that it leads.
fn move_to(fixture: &mut Fixture, member: usize) {
    fixture.reassign(TOPIC, &[broker_id(member).0]);
    fixture.run_for_secs(20);
}

fn replaced_values(fixture: &mut Fixture, member: usize) -> String {
    let value = fixture.broker_config(member, &[AGREED_RETENTION_KEY], AGREED_RETENTION_KEY);
    value.expect("a value")
}

#[test]
fn file_of_one_broker_deletes_no_records() {
    let long_lag = format!("{COMPACT}log.cleaner.min.compaction.lag.ms=900000");
    let old_compacted = format!("{long_lag}\nlog.retention.ms=1");
    for (cluster, wrong, replaced) in [
        ("", "log.retention.ms=1", "log.retention.ms=604800000"),
        ("", "log.retention.bytes=1", "log.retention.bytes=-1"),
        ("", COMPACT, "log.cleanup.policy="),
        (
            &old_compacted,
            "log.cleanup.policy=delete",
            "log.cleanup.policy=",
        ),
        (
            &long_lag,
            "log.cleaner.min.compaction.lag.ms=0",
            "log.cleaner.min.compaction.lag.ms=900000",
        ),
    ] {
        for setup in setups().filter(|it| it.has_elr) {
            let fixture = &mut start(setup, cluster);
            restart_with(fixture, 3, wrong);
            move_to(fixture, 3);
            assert_eq!(stored(fixture, 3), RECORDS, "{wrong}");
            assert_eq!(replaced_values(fixture, 3), replaced);
            assert_eq!(replaced_values(fixture, 2), "");
        }
    }
}

#[test]
fn lower_limit_applies_once_all_registered_brokers_have_it() {
    for setup in setups().filter(|it| it.has_elr) {
        let fixture = &mut start(setup, "");
        fixture.stop_node(3);
        for member in 0..3 {
            restart_with(fixture, member, "log.retention.ms=1");
        }
        assert_eq!(stored(fixture, 1), RECORDS);
        fixture.cluster.configure(3, "log.retention.ms=1");
        recover(fixture);
        fixture.run_for_secs(20);
        assert_eq!(REPLICAS.map(|it| stored(fixture, it).len()), [0; 3]);
    }
}

#[test]
fn higher_limit_applies_to_a_broker_that_has_missed_the_change() {
    for setup in setups().filter(|it| it.has_elr) {
        let fixture = &mut start(setup, "log.retention.ms=120000");
        fixture.stop_node(3);
        for member in 0..3 {
            restart_with(fixture, member, "log.retention.ms=-1");
        }
        fixture.run_for_secs(120);
        recover(fixture);
        move_to(fixture, 3);
        assert_eq!(stored(fixture, 3), RECORDS);
    }
}

/// Starts a cluster whose controller records no defaults. Member 1 has the only replica.
fn start_before_upgrade() -> Fixture {
    let mut fixture = Fixture::new(
        Layout::Separate(3),
        &format!("{FREQUENT_CLEANUP}{AUTHORIZER}"),
    );
    fixture.cluster.set_previous_release(0, true);
    fixture.start();
    fixture.create_assigned_topic(TOPIC, &[&[broker_id(1).0]], &[]);
    for number in RECORDS {
        write(&mut fixture, number);
        fixture.run_for_ms(200);
    }
    assert_eq!(fixture.image().agreed_retention(), "");
    fixture
}

#[test]
fn first_value_is_recorded_although_the_files_differ_at_the_upgrade() {
    let fixture = &mut start_before_upgrade();
    restart_with(fixture, 3, "log.retention.ms=1");
    fixture.cluster.set_previous_release(0, false);
    restart_with(fixture, 0, "");
    assert!((fixture.image().agreed_retention()).contains("log.retention.ms=604800000"));
    move_to(fixture, 3);
    assert_eq!(stored(fixture, 3), RECORDS);
}

#[test]
fn wrong_file_deletes_no_records_before_the_controller_is_upgraded() {
    for (wrong, replaced) in [
        ("log.retention.ms=1", "log.retention.ms=604800000"),
        ("log.retention.bytes=1", "log.retention.bytes=-1"),
        (COMPACT, "log.cleanup.policy="),
    ] {
        let fixture = &mut start_before_upgrade();
        restart_with(fixture, 1, wrong);
        assert_eq!(stored(fixture, 1), RECORDS, "{wrong}");
        assert_eq!(replaced_values(fixture, 1), replaced);
        // Neither policy includes the other, so the other brokers stop deleting too.
        let of_others = if wrong == COMPACT { replaced } else { "" };
        assert_eq!(replaced_values(fixture, 2), of_others);
    }
}

#[test]
fn wrong_file_deletes_no_records_while_no_other_broker_responds() {
    let fixture = &mut start_before_upgrade();
    fixture.stop_node(2);
    fixture.stop_node(3);
    restart_with(fixture, 1, "log.retention.ms=1");
    fixture.run_for_secs(GRACE_PERIOD_SECS);
    assert_eq!(stored(fixture, 1), RECORDS);
    assert_eq!(replaced_values(fixture, 1), RETENTION_PAUSED);
    fixture.start_nodes();
    fixture.run_for_secs(20);
    assert_eq!(stored(fixture, 1), RECORDS);
    assert_eq!(replaced_values(fixture, 1), "log.retention.ms=604800000");
}

/// Restarts members 1 and 2 with a lower limit, while only member 3 has the original one.
fn start_wrong_majority() -> Fixture {
    let mut fixture = start_before_upgrade();
    fixture.stop_node(2);
    fixture.stop_node(3);
    restart_with(&mut fixture, 1, "log.retention.ms=1");
    // The grace period must not begin before most brokers have responded.
    fixture.run_for_secs(GRACE_PERIOD_SECS);
    fixture.cluster.configure(2, "log.retention.ms=1");
    fixture.start_node(2);
    fixture.run_for_secs(60);
    fixture
}

#[test]
fn wrong_majority_deletes_no_records_before_the_last_broker_starts() {
    let fixture = &mut start_wrong_majority();
    fixture.start_node(3);
    fixture.run_for_secs(20);
    assert_eq!(stored(fixture, 1), RECORDS);
    assert_eq!(replaced_values(fixture, 1), "log.retention.ms=604800000");
}

#[test]
fn former_broker_pauses_retention_only_for_the_grace_period() {
    let fixture = &mut start_wrong_majority();
    assert_eq!(replaced_values(fixture, 1), RETENTION_PAUSED);
    fixture.run_for_secs(GRACE_PERIOD_SECS);
    assert!(stored(fixture, 1).is_empty());
}

#[test]
fn wrong_value_is_not_recorded_while_a_broker_has_not_reported() {
    let fixture = &mut start_wrong_majority();
    fixture.cluster.set_previous_release(0, false);
    restart_with(fixture, 0, "");
    assert_eq!(fixture.image().agreed_retention(), "");
    assert_eq!(stored(fixture, 1), RECORDS);
}

#[test]
fn lower_limit_needs_all_files_before_the_controller_is_upgraded() {
    let fixture = &mut start_before_upgrade();
    restart_with(fixture, 1, "log.retention.ms=1");
    restart_with(fixture, 2, "log.retention.ms=1");
    assert_eq!(stored(fixture, 1), RECORDS);
    restart_with(fixture, 3, "log.retention.ms=1");
    assert!(stored(fixture, 1).is_empty());
}

#[test]
fn rejected_request_does_not_count_as_a_known_file() {
    let fixture = &mut start_before_upgrade();
    fixture.create_acls(allow_all_except(ACL_CLUSTER, DESCRIBE_CONFIGS));
    restart_with(fixture, 1, "log.retention.ms=1");
    assert_eq!(stored(fixture, 1), RECORDS);
}

#[test]
fn first_recorded_value_is_the_safest() {
    let fixture = &mut start_before_upgrade();
    restart_with(fixture, 1, "log.retention.ms=1");
    restart_with(fixture, 2, "log.retention.ms=1");
    fixture.cluster.set_previous_release(0, false);
    restart_with(fixture, 0, "");
    assert_eq!(stored(fixture, 1), RECORDS);
}

/// Restarts member 1 with `properties` while no other broker runs, and changes the topic.
fn restart_alone(fixture: &mut Fixture, properties: &str, changes: &[(&str, Option<&str>)]) {
    fixture.stop_node(2);
    fixture.stop_node(3);
    restart_with(fixture, 1, properties);
    fixture.alter_configs_through(1, (TOPIC_RESOURCE, TOPIC), changes);
    fixture.run_for_secs(20);
}

#[test]
fn unconfirmed_policy_does_not_compact() {
    let fixture = &mut start_before_upgrade();
    restart_alone(fixture, COMPACT, &[("min.compaction.lag.ms", Some("0"))]);
    assert_eq!(stored(fixture, 1), RECORDS);
}

#[test]
fn unconfirmed_policy_applies_the_limits_of_a_topic_unless_it_was_compacted() {
    for (policy, expected) in [("compact", &[0, 1, 2][..]), ("delete", &[])] {
        let fixture = &mut start_before_upgrade();
        fixture.alter_config((TOPIC_RESOURCE, TOPIC), "cleanup.policy", policy);
        fixture.run_for_secs(20);
        let changes = [("cleanup.policy", None), ("retention.ms", Some("1"))];
        restart_alone(fixture, "", &changes);
        assert_eq!(stored(fixture, 1), expected);
    }
}

#[test]
fn policy_of_a_responding_broker_applies_while_another_is_down() {
    let fixture = &mut start_before_upgrade();
    restart_with(fixture, 2, COMPACT);
    fixture.stop_node(3);
    fixture.alter_config((TOPIC_RESOURCE, TOPIC), "retention.ms", "1");
    restart_with(fixture, 1, "");
    assert_eq!(replaced_values(fixture, 1), RETENTION_PAUSED);
    assert_eq!(stored(fixture, 1), RECORDS);
}

#[test]
fn follower_with_a_replaced_policy_keeps_its_records() {
    let fixture = &mut start(setups().next().expect("a setup"), "");
    let leader = fixture.partition(TOPIC, 0).leader;
    let follower = REPLICAS
        .into_iter()
        .find(|it| broker_id(*it) != leader)
        .expect("a follower");
    restart_with(fixture, follower, COMPACT);
    // Like Kafka, a leader with a policy of its own reports no purge.
    let id = leader.to_string();
    let policy = [("log.cleanup.policy", Some("delete"))];
    fixture.alter_configs_through(member_index(leader), (BROKER_RESOURCE, &id), &policy);
    fixture.alter_config((TOPIC_RESOURCE, TOPIC), "retention.ms", "1");
    fixture.run_for_secs(20);
    assert!(stored(fixture, member_index(leader)).is_empty());
    assert_eq!(stored(fixture, follower), RECORDS);
}

#[test]
fn former_dynamic_default_of_other_brokers_is_not_taken_for_their_files() {
    let fixture = &mut start_before_upgrade();
    fixture.set_cluster_default("log.retention.ms", "900000");
    restart_with(fixture, 1, "log.retention.ms=1");
    fixture.alter_configs_through(1, (BROKER_RESOURCE, ""), &[("log.retention.ms", None)]);
    fixture.run_for_secs(1);
    assert_eq!(replaced_values(fixture, 1), "log.retention.ms=604800000");
}

#[test]
fn cluster_wide_default_applies_although_a_broker_is_down() {
    let fixture = &mut start(setups().next().expect("a setup"), "");
    fixture.stop_node(3);
    restart_with(fixture, 1, "log.retention.ms=1");
    fixture.set_cluster_default("log.retention.ms", "1");
    fixture.run_for_secs(20);
    assert!(stored(fixture, 1).is_empty());
    assert_eq!(replaced_values(fixture, 1), "");
}

#[test]
fn higher_limit_of_one_broker_does_not_fill_the_other_disks() {
    let fixture = &mut start(setups().next().expect("a setup"), "log.retention.ms=120000");
    restart_with(fixture, 3, "log.retention.ms=-1");
    fixture.run_for_secs(120);
    assert!(stored(fixture, 1).is_empty());
}

#[test]
fn first_broker_of_new_cluster_does_not_decide_alone() {
    let fixture = &mut Fixture::new(Layout::Separate(3), FREQUENT_CLEANUP);
    fixture.cluster.configure(1, COMPACT);
    for member in 0..4 {
        fixture.start_node(member);
        fixture.run_for_secs(5);
    }
    fixture.create_assigned_topic(TOPIC, &[&[broker_id(1).0]], &[]);
    for number in RECORDS {
        write(fixture, number);
        fixture.run_for_ms(200);
    }
    fixture.run_for_secs(20);
    assert_eq!(stored(fixture, 1), RECORDS);
    fixture.alter_config((TOPIC_RESOURCE, TOPIC), "cleanup.policy", "compact");
    fixture.run_for_secs(20);
    assert_eq!(stored(fixture, 1), [0, 1, 2]);
}

#[test]
fn higher_limit_of_the_first_broker_is_not_kept_for_a_new_cluster() {
    let fixture = &mut Fixture::new(Layout::Separate(3), "");
    fixture.cluster.configure(1, "log.retention.ms=-1");
    for member in 0..4 {
        fixture.start_node(member);
        fixture.run_for_secs(5);
    }
    assert_eq!(replaced_values(fixture, 2), "");
}
