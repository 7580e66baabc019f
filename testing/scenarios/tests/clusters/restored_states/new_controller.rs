//! A controller that is elected after the change has only the znodes and the replicas' logs.

use super::*;

const ELECTIONS: [fn(&mut Fixture); 2] = [elect_again, restart_controller];

/// Writes what a controller does in its election, and in each of its `commits`.
fn imitate_term(fixture: &mut Fixture, epoch: i32, commits: usize) {
    put(fixture, "/controller_epoch", &epoch.to_string());
    for sequence in 0..=commits {
        let data = format!(r#"{{"version":1,"controller_epoch":{epoch},"sequence":{sequence}}}"#);
        put(fixture, "/highwater/commit", &data);
    }
}

/// Leaves the znodes without a log end and without a sign of its loss, as an earlier release does.
fn remove_log_end(fixture: &mut Fixture) {
    let history = read(fixture, "/config/brokers/-1").expect("a znode");
    let handover = r#""config":{"highwater.history.handover":"100","#;
    put(
        fixture,
        "/config/brokers/-1",
        &history.replace(r#""config":{"#, handover),
    );
    put(fixture, "/highwater", "");
}

/// Leaves the markers of `count` deleted topics, each of which a new controller removes separately.
fn leave_cleanups(fixture: &mut Fixture, count: usize) -> Vec<String> {
    let markers = Vec::from_iter((0..count).map(|it| format!("/admin/delete_topics/gone{it:03}")));
    markers.iter().for_each(|path| put(fixture, path, ""));
    markers
}

#[test]
fn restored_state_waits_for_the_only_complete_replica() {
    for setup in zookeeper_setups() {
        for case in 0..16 {
            let elect = ELECTIONS[case / 8];
            let (roots, deletes_first, commits_later) = (1 + case % 2, case & 2 > 0, case & 4 > 0);
            let fixture = &mut start(1, setup);
            let backup = back_up(fixture, &BOTH_ROOTS[..roots]);
            fixture.stop_node(1);
            write(fixture, 1);
            fixture.stop_node(2);
            write(fixture, 2);
            fixture.stop_node(3);
            restore(fixture, &backup, deletes_first);
            if commits_later {
                fixture.run_for_ms(100);
                fixture.create_assigned_topic("later", &[&[1]], &[]);
            }
            elect(fixture);
            // The next controller must not undo the correction.
            fixture.run_for_secs(1);
            elect(fixture);
            (1..3).for_each(|member| fixture.start_node(member));
            fixture.run_for_secs(30);
            assert_eq!(leader(fixture), None);
            assert!(has_unaccepted_rollback(fixture));
            recover(fixture);
            write(fixture, 3);
            assert_recovers_with(fixture, &[0, 1, 2, 3]);
        }
    }
}

#[test]
fn restored_assignment_of_one_replica_is_compared_with_the_later_ones() {
    for case in 0..4 {
        let fixture = &mut start(1, zookeeper_setups().next().unwrap());
        fixture.reassign(TOPIC, &[broker_id(1).0]);
        fixture.run_for_secs(10);
        let mut backup = back_up(fixture, &BOTH_ROOTS);
        fixture.reassign(TOPIC, &REPLICAS.map(|it| broker_id(it).0));
        recover(fixture);
        fixture.stop_node(1);
        write(fixture, 1);
        [2, 3].into_iter().for_each(|it| fixture.stop_node(it));
        let epoch = fixture.image().position().epoch.0;
        if case > 0 {
            backup.truncate(1);
        }
        // The controller's shutdown commits after this restore.
        if case == 3 {
            restore(fixture, &backup, false);
            fixture.run_for_ms(100);
        }
        fixture.stop_node(0);
        if case < 3 {
            restore(fixture, &backup, false);
        }
        if case == 2 {
            imitate_term(fixture, epoch + 1, 0);
        }
        fixture.start_nodes();
        fixture.run_for_secs(60);
        write(fixture, 2);
        assert_eq!(stored(fixture, 1), [0, 1, 2], "case {case}");
    }
}

#[test]
fn writes_of_an_earlier_release_are_no_rollback() {
    let fixture = &mut start(1, zookeeper_setups().next().unwrap());
    let epoch = fixture.image().position().epoch.0;
    (0..4).for_each(|member| fixture.cluster.crash(member, Crash::Process));
    fixture.run_for_secs(30);
    imitate_term(fixture, epoch + 1, 1);
    for path in [&topic_path(), &format!("/config/topics/{TOPIC}")] {
        put(fixture, path, &read(fixture, path).unwrap());
    }
    recover(fixture);
    assert!(!has_unaccepted_rollback(fixture));
}

#[test]
fn writes_of_an_earlier_release_skip_no_epochs_before_a_rollback_is_accepted() {
    let fixture = &mut start(1, zookeeper_setups().next().unwrap());
    delete(fixture, &format!("/config/topics/{TOPIC}"));
    restart_controller(fixture);
    fixture.run_for_secs(10);
    assert!(has_unaccepted_rollback(fixture));
    let epoch = fixture.image().position().epoch.0;
    (0..4).for_each(|member| fixture.cluster.crash(member, Crash::Process));
    fixture.run_for_secs(30);
    imitate_term(fixture, epoch + 1, 1);
    put(
        fixture,
        &topic_path(),
        &read(fixture, &topic_path()).unwrap(),
    );
    recover(fixture);
    assert!(fixture.partition(TOPIC, 0).leader_epoch.0 < 1_000);
}

#[test]
fn backup_that_is_restored_again_gets_higher_epochs() {
    let fixture = &mut start(1, zookeeper_setups().next().unwrap());
    let backup = back_up(fixture, &BOTH_ROOTS);
    for _ in 0..2 {
        let before = fixture.partition(TOPIC, 0).leader_epoch;
        restore(fixture, &backup, false);
        restart_controller(fixture);
        assert!(fixture.partition(TOPIC, 0).leader_epoch.0 >= before.0 + 900);
        recover(fixture);
    }
}

#[test]
fn deleted_partition_znode_does_not_pass_for_a_new_partition() {
    let fixture = &mut start(1, zookeeper_setups().next().unwrap());
    fixture.stop_node(1);
    write(fixture, 1);
    (2..4).for_each(|member| fixture.stop_node(member));
    delete(fixture, &state_path());
    delete(fixture, state_path().trim_end_matches("/state"));
    restart_controller(fixture);
    fixture.start_node(1);
    fixture.run_for_secs(30);
    assert_eq!(leader(fixture), None);
    assert!(has_unaccepted_rollback(fixture));
    assert_recovers_with(fixture, &[0, 1]);
}

#[test]
fn state_is_trusted_only_if_it_names_a_controller_of_an_earlier_release() {
    for (skipped, written) in [(0, 0), (1, 1), (0, 1)] {
        let is_earlier_release = skipped > 0;
        let fixture = &mut start(1, zookeeper_setups().next().unwrap());
        let before = fixture.partition(TOPIC, 0).leader_epoch;
        elect_again(fixture);
        fixture.run_for_secs(1);
        // An earlier release leaves an epoch without a log end.
        let epoch = fixture.image().position().epoch.0;
        (0..4).for_each(|member| fixture.cluster.crash(member, Crash::Process));
        fixture.run_for_secs(30);
        put(fixture, "/controller_epoch", &(epoch + skipped).to_string());
        edit_state(fixture, "controller_epoch", epoch + written);
        recover(fixture);
        let after = fixture.partition(TOPIC, 0).leader_epoch;
        assert_eq!(after.0 < before.0 + 1_000, is_earlier_release);
        assert_eq!(has_unaccepted_rollback(fixture), !is_earlier_release);
    }
}

#[test]
fn running_replica_reveals_the_restored_state_of_an_earlier_release() {
    for is_former_leader_down in [false, true] {
        let fixture = &mut start(1, zookeeper_setups().next().unwrap());
        let backup = read(fixture, &state_path()).unwrap();
        fixture.stop_node(1);
        write(fixture, 1);
        if !is_former_leader_down {
            recover(fixture);
        }
        put(fixture, &state_path(), &backup);
        remove_log_end(fixture);
        elect_again(fixture);
        fixture.run_for_secs(5);
        recover(fixture);
        write(fixture, 2);
        assert_recovers_with(fixture, &[0, 1, 2]);
    }
}

#[test]
fn partition_that_a_tool_adds_before_a_failover_is_no_rollback() {
    for (delay_ms, has_later_commit) in [(100, false), (100, true), (10_000, false)] {
        let fixture = &mut start(1, zookeeper_setups().next().unwrap());
        fixture.stop_node(3);
        append_partition(fixture, r#""1":[1]"#);
        fixture.run_for_ms(delay_ms);
        if has_later_commit {
            fixture.create_assigned_topic("later", &[&[1]], &[]);
        }
        for number in 1..3 {
            restart_controller(fixture);
            write(fixture, number);
            fixture.wait_until("a second leader", |it| it.partition(TOPIC, 1).has_leader());
            assert!(!has_unaccepted_rollback(fixture));
        }
    }
}

/// The tools of Kafka before 2.8 do this (KAFKA-14190).
#[test]
fn topic_keeps_its_id_if_a_tool_drops_it_before_a_failover() {
    let fixture = &mut start(1, zookeeper_setups().next().unwrap());
    fixture.stop_node(3);
    let path = format!("/brokers/topics/{TOPIC}");
    let id = fixture.image().topic(TOPIC).unwrap().id.to_string();
    append_partition(fixture, r#""1":[1]"#);
    let znode = read(fixture, &path).unwrap().replace("topic_id", "unused");
    put(fixture, &path, &znode);
    restart_controller(fixture);
    write(fixture, 1);
    fixture.wait_until("a second leader", |it| it.partition(TOPIC, 1).has_leader());
    let field = format!(r#""topic_id":"{id}""#);
    assert!(read(fixture, &path).unwrap().contains(&field));
    assert!(!has_unaccepted_rollback(fixture));
}

#[test]
fn deleted_topic_that_returns_with_some_of_its_znodes_keeps_its_records() {
    for (has_states, elect) in [false, true]
        .into_iter()
        .flat_map(|it| ELECTIONS.map(|elect| (it, elect)))
    {
        let fixture = &mut start(1, zookeeper_setups().next().unwrap());
        fixture.stop_node(1);
        write(fixture, 1);
        let mut backup = back_up(fixture, &BOTH_ROOTS[..1]);
        put(fixture, &format!("/admin/delete_topics/{TOPIC}"), "");
        fixture.run_for_secs(10);
        fixture.start_node(1);
        if !has_states {
            backup.truncate(1);
        }
        restore(fixture, &backup, false);
        fixture.run_for_ms(100);
        fixture.create_assigned_topic("later", &[&[1]], &[]);
        elect(fixture);
        assert!(has_unaccepted_rollback(fixture));
        write(fixture, 2);
        let settings = read(fixture, &format!("/config/topics/{TOPIC}")).unwrap();
        assert!(settings.contains(r#""retention.ms":"-1""#), "{settings}");
        assert_recovers_with(fixture, &[0, 1, 2]);
    }
}

#[test]
fn controller_that_fails_during_its_corrections_hides_no_restore() {
    for seed in 1..10 {
        let fixture = &mut start(seed, zookeeper_setups().next().unwrap());
        let backup = read(fixture, &topic_path()).unwrap();
        (0..4).rev().for_each(|member| fixture.stop_node(member));
        delete_all(fixture, &BOTH_ROOTS);
        delete(fixture, &format!("/config/topics/{TOPIC}"));
        put(fixture, &topic_path(), &backup);
        fixture.start_node(0);
        run_until(fixture, |it| read(it, &state_path()).is_some());
        fixture.cluster.crash(0, Crash::Machine);
        recover(fixture);
        assert!(has_unaccepted_rollback(fixture));
        assert!(fixture.partition(TOPIC, 0).leader_epoch.0 >= 1_000);
        assert_recovers_with(fixture, &[0]);
    }
}

#[test]
fn controller_that_fails_during_its_cleanup_hides_no_restore() {
    for is_restored_before in [false, true] {
        let fixture = &mut start(1, zookeeper_setups().next().unwrap());
        let backup = read(fixture, &topic_path()).unwrap();
        fixture.create_assigned_topic("other", &[&[1]], &[]);
        (0..4).rev().for_each(|member| fixture.stop_node(member));
        let markers = leave_cleanups(fixture, 100);
        if is_restored_before {
            put(fixture, &topic_path(), &backup);
        }
        fixture.start_node(0);
        run_until(fixture, |it| read(it, &markers[0]).is_none());
        // The restore is still under way.
        if is_restored_before {
            let path = "/brokers/topics/other";
            put(fixture, path, &read(fixture, path).unwrap());
        }
        run_until(fixture, |it| read(it, &markers[50]).is_none());
        fixture.cluster.crash(0, Crash::Machine);
        fixture.run_for_secs(30);
        if !is_restored_before {
            put(fixture, &topic_path(), &backup);
        }
        recover(fixture);
        let epoch = fixture.partition(TOPIC, 0).leader_epoch;
        assert!(epoch.0 >= 1_000, "restored before: {is_restored_before}");
    }
}

#[test]
fn restore_is_noticed_however_it_leaves_the_log_end() {
    for is_emptied in [false, true] {
        let fixture = &mut start(1, zookeeper_setups().next().unwrap());
        let state = read(fixture, &state_path()).unwrap();
        fixture.stop_node(1);
        write(fixture, 1);
        [2, 3, 0].into_iter().for_each(|it| fixture.stop_node(it));
        if is_emptied {
            put(fixture, "/highwater", "");
        } else {
            let commit = read(fixture, "/highwater/commit").unwrap();
            delete(fixture, "/highwater/commit");
            put(fixture, "/highwater/commit", &commit);
            let migration = r#"{"version":1,"phase":"rolled-back","id":"AAAAAAAAAAAAAAAAAAAACA",
                "controllers":[{"id":7,"host":"n7","port":9093}]}"#;
            put(fixture, "/highwater/migration", migration);
        }
        put(fixture, &state_path(), &state);
        (0..2).for_each(|member| fixture.start_node(member));
        fixture.run_for_secs(30);
        assert!(has_unaccepted_rollback(fixture), "emptied: {is_emptied}");
        assert_recovers_with(fixture, &[0, 1]);
    }
}
