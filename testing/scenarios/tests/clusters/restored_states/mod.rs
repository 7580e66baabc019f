//! An operator restores or edits only the znodes of one topic.

mod active_controller;
mod imports;
mod lost_partitions;
mod new_controller;

use std::time::Duration;

use environment_sim::Crash;
use scenarios::{Fixture, TOPIC, broker_id, seeds};

use crate::ledger::{
    REPLICAS, Setup, add_partition, assert_recovers_with, has_unaccepted_rollback, leader, recover,
    set_aside, start_ledger, stored, try_write, write, zookeeper_setups,
};
use crate::znodes::{delete, elect_again, put, read, restart_controller};

const BOTH_ROOTS: [&str; 2] = ["/brokers/topics", "/highwater/topics"];

type Backup = Vec<(String, String)>;

fn start(seed: u64, setup: Setup) -> Fixture {
    start_ledger(
        seed,
        setup,
        "auto.leader.rebalance.enable=false\nhighwater.recovery.wait.ms=4000\n",
    )
}

fn topic_path() -> String {
    format!("/brokers/topics/{TOPIC}")
}

fn state_path() -> String {
    format!("/brokers/topics/{TOPIC}/partitions/0/state")
}

/// Returns the topic's znodes below `roots`, parents first.
fn back_up(fixture: &mut Fixture, roots: &[&str]) -> Backup {
    let prefixes = Vec::from_iter(roots.iter().map(|root| format!("{root}/{TOPIC}")));
    back_up_prefixes(fixture, &prefixes)
}

fn back_up_prefixes(fixture: &mut Fixture, prefixes: &[String]) -> Backup {
    let znodes = fixture.back_up_zookeeper().into_iter();
    let own = znodes.filter(|(path, _)| prefixes.iter().any(|it| path.starts_with(it)));
    Vec::from_iter(own.map(|(path, data)| (path, String::from_utf8_lossy(&data).into_owned())))
}

fn delete_all(fixture: &mut Fixture, roots: &[&str]) {
    let znodes = back_up(fixture, roots);
    delete_znodes(fixture, &znodes);
}

fn delete_znodes(fixture: &mut Fixture, znodes: &Backup) {
    for (path, _) in znodes.iter().rev() {
        delete(fixture, path);
    }
}

fn restore(fixture: &mut Fixture, backup: &Backup, deletes_first: bool) {
    if deletes_first {
        delete_znodes(fixture, backup);
    }
    backup
        .iter()
        .for_each(|(path, data)| put(fixture, path, data));
}

/// Runs until `is_written`, in steps that are shorter than a round trip to ZooKeeper.
fn run_until(fixture: &mut Fixture, is_written: impl Fn(&Fixture) -> bool) {
    for _ in 0..10_000_000 {
        if is_written(fixture) {
            return;
        }
        fixture.run_for(Duration::from_micros(10));
    }
    panic!("the controller did not write");
}

fn edit_state(fixture: &mut Fixture, field: &str, value: i32) {
    let data = read(fixture, &state_path()).expect("a znode");
    let mut json: serde_json::Value = serde_json::from_str(&data).expect("JSON");
    json[field] = value.into();
    put(fixture, &state_path(), &json.to_string());
}

fn append_partition(fixture: &mut Fixture, entry: &str) {
    let data = read(fixture, &topic_path()).expect("a znode");
    put(
        fixture,
        &topic_path(),
        &data.replace(r#""0":["#, &format!(r#"{entry},"0":["#)),
    );
}

#[test]
fn partition_survives_a_lost_follower_after_its_znodes_are_recreated() {
    let elections = [|it: &mut Fixture| it.run_for_secs(10), restart_controller];
    for (setup, elect) in zookeeper_setups().flat_map(|it| elections.map(|elect| (it, elect))) {
        let fixture = &mut start(1, setup);
        for _ in 0..2 {
            fixture.stop_node(3);
            recover(fixture);
        }
        let backup = back_up(fixture, &BOTH_ROOTS[..1]);
        restore(fixture, &backup, true);
        elect(fixture);
        recover(fixture);
        fixture.stop_node(3);
        write(fixture, 1);
        assert_recovers_with(fixture, &[0, 1]);
    }
}

#[test]
fn restored_topic_znode_drops_no_partition() {
    let elections = [|it: &mut Fixture| it.run_for_secs(10), restart_controller];
    for elect in elections {
        let fixture = &mut start(1, zookeeper_setups().next().unwrap());
        let backup = read(fixture, &topic_path()).unwrap();
        add_partition(fixture, &[0, 2, 1].map(|it| broker_id(it).0));
        let replicas = fixture.partition(TOPIC, 1).replicas.clone();
        put(fixture, &topic_path(), &backup);
        elect(fixture);
        assert!(has_unaccepted_rollback(fixture));
        fixture.run_for_secs(30);
        assert_ne!(read(fixture, &topic_path()), Some(backup));
        let partition = fixture.partition(TOPIC, 1);
        assert_eq!(
            (&partition.replicas, partition.in_sync.len()),
            (&replicas, 3)
        );
    }
}

#[test]
fn earlier_topic_of_the_same_name_does_not_silently_replace_the_current_one() {
    for has_controller in [true, false] {
        let fixture = &mut start(1, zookeeper_setups().next().unwrap());
        add_partition(fixture, &REPLICAS.map(|it| broker_id(it).0));
        let backup = back_up(fixture, &BOTH_ROOTS);
        fixture.delete_topic(TOPIC);
        fixture.create_assigned_topic(TOPIC, &[&REPLICAS.map(|it| broker_id(it).0)], &[]);
        write(fixture, 1);
        if has_controller {
            restore(fixture, &backup, false);
            fixture.run_for_secs(10);
            assert_recovers_with(fixture, &[1]);
            add_partition(fixture, &REPLICAS.map(|it| broker_id(it).0));
        } else {
            put(fixture, &backup[0].0, &backup[0].1);
            restart_controller(fixture);
        }
        assert!(has_unaccepted_rollback(fixture));
    }
}

#[test]
fn deleted_topic_returns_with_its_znodes() {
    for (setup, case) in zookeeper_setups().flat_map(|it| (0..3).map(move |case| (it, case))) {
        let fixture = &mut start(1, setup);
        let backup = back_up(fixture, &["/config/topics", "/brokers/topics"]);
        match case {
            0 => put(fixture, &format!("/admin/delete_topics/{TOPIC}"), ""),
            _ => fixture.delete_topic(TOPIC),
        }
        fixture.run_for_secs(10);
        assert_eq!(stored(fixture, 1), [0; 0]);
        if case == 2 {
            REPLICAS.into_iter().for_each(|it| fixture.stop_node(it));
        }
        restore(fixture, &backup, false);
        elect_again(fixture);
        fixture.start_nodes();
        write(fixture, 1);
        assert_recovers_with(fixture, &[0, 1]);
    }
}

#[test]
fn careless_restores_of_a_topic_lose_no_record() {
    for (seed, setup) in seeds(3).flat_map(|seed| zookeeper_setups().map(move |it| (seed, it))) {
        let fixture = &mut start(seed, setup);
        let mut backups = vec![back_up(fixture, &BOTH_ROOTS)];
        let mut acknowledged = vec![0];
        for number in 1..30 {
            let member = REPLICAS[fixture.random_index(3)];
            let choice = fixture.random_index(8);
            println!("step {number}: choice {choice}, member {member}");
            match choice {
                0 | 1 if fixture.is_serving(member) => fixture.stop_node(member),
                2 => fixture.cluster.crash(member, Crash::Process),
                3 => {
                    let all = [&BOTH_ROOTS[..1], &BOTH_ROOTS[1..], &["/config/topics"]];
                    let roots = all[fixture.random_index(3)];
                    backups.push(back_up(fixture, roots));
                }
                4 => {
                    let backup = &backups[fixture.random_index(backups.len())];
                    let deletes_first = fixture.random_index(2) == 0;
                    restore(fixture, backup, deletes_first);
                }
                5 => edit_state(fixture, "leader", broker_id(member).0),
                _ => fixture.start_nodes(),
            }
            if fixture.random_index(4) == 0 {
                fixture.cluster.crash(0, Crash::Process);
                fixture.start_node(0);
            }
            fixture.run_for_secs(3);
            if try_write(fixture, number) {
                acknowledged.push(number);
            }
        }
        recover(fixture);
        write(fixture, 30);
        let log = stored(fixture, 1);
        assert!(acknowledged.iter().all(|it| log.contains(it)), "{log:?}");
        assert_recovers_with(fixture, &log);
    }
}
