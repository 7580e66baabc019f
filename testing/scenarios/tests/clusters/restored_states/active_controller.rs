//! The active controller undoes the change from the metadata that it has served.

use super::*;

#[test]
fn restore_is_undone_before_a_failover_depends_on_it() {
    for (root, delay_ms) in BOTH_ROOTS
        .into_iter()
        .flat_map(|it| [(it, 100), (it, 20_000)])
    {
        let fixture = &mut start(1, zookeeper_setups().next().unwrap());
        fixture.run_for_secs(5);
        let backup = back_up(fixture, &[root]);
        restore(fixture, &backup, false);
        fixture.run_for_ms(delay_ms);
        let member = leader(fixture).unwrap();
        fixture.cluster.crash(member, Crash::Process);
        write(fixture, 1);
        fixture.run_for_secs(20);
        assert!(has_unaccepted_rollback(fixture));
        restart_controller(fixture);
        write(fixture, 2);
    }
}

#[test]
fn active_controller_undoes_edits_while_a_replica_is_down() {
    let edits: [fn(&mut Fixture); 10] = [
        |it| append_partition(it, r#""1":[2,2]"#),
        |it| append_partition(it, r#""2":[2]"#),
        |it| delete(it, &state_path()),
        |it| put(it, &topic_path(), "{"),
        |it| {
            put(
                it,
                &topic_path(),
                &read(it, &topic_path()).unwrap().replace("[2,", "[1,"),
            )
        },
        |it| delete_all(it, &["/brokers/topics"]),
        |it| put(it, &state_path(), "{\"leader\":"),
        |it| edit_state(it, "leader", 7),
        |it| edit_state(it, "controller_epoch", it.image().position().epoch.0 + 1),
        |it| put(it, &format!("/highwater/topics/{TOPIC}/0"), "[]"),
    ];
    for (setup, edit) in zookeeper_setups().flat_map(|it| edits.map(|edit| (it, edit))) {
        let fixture = &mut start(1, setup);
        fixture.stop_node(3);
        let before = fixture.partition(TOPIC, 0);
        edit(fixture);
        fixture.run_for_secs(10);
        let after = fixture.partition(TOPIC, 0);
        assert_eq!(
            (after.leader, &after.in_sync),
            (before.leader, &before.in_sync)
        );
        assert!(has_unaccepted_rollback(fixture));
        write(fixture, 1);
        restart_controller(fixture);
        write(fixture, 2);
        assert_recovers_with(fixture, &[0, 1, 2]);
    }
}

#[test]
fn active_controller_undoes_a_backup_from_before_a_reassignment() {
    for (roots, deletes_first) in [(1, false), (1, true), (2, true)] {
        let fixture = &mut start(1, zookeeper_setups().next().unwrap());
        let backup = back_up(fixture, &BOTH_ROOTS[..roots]);
        fixture.reassign(TOPIC, &[0, 2].map(|it| broker_id(it).0));
        fixture.run_for_secs(10);
        add_partition(fixture, &[0, 2].map(|it| broker_id(it).0));
        let layout = |it: &Fixture| [0, 1].map(|index| it.partition(TOPIC, index).in_sync.clone());
        let before = layout(fixture);
        if deletes_first {
            delete_all(fixture, &BOTH_ROOTS[..roots]);
        }
        restore(fixture, &backup, false);
        fixture.run_for_secs(10);
        restart_controller(fixture);
        write(fixture, 1);
        recover(fixture);
        fixture.run_for_secs(10);
        assert_eq!(
            layout(fixture).map(|it| it.len()),
            before.map(|it| it.len())
        );
        assert_eq!([0, 2].map(|it| stored(fixture, it)), [[0, 1]; 2]);
    }
}

#[test]
fn logs_of_a_deleted_topic_are_kept_if_its_restore_is_undone() {
    let fixture = &mut start(1, zookeeper_setups().next().unwrap());
    let backup = back_up(fixture, &BOTH_ROOTS);
    fixture.delete_topic(TOPIC);
    fixture.create_assigned_topic(TOPIC, &[&[1]], &[]);
    restore(fixture, &backup, false);
    fixture.run_for_secs(120);
    assert_eq!(set_aside(fixture, 1), [0]);
}

#[test]
fn tool_adds_a_partition_without_a_rollback() {
    let fixture = &mut start(1, zookeeper_setups().next().unwrap());
    append_partition(fixture, r#""1":[1]"#);
    fixture.run_for_secs(10);
    assert!(fixture.partition(TOPIC, 1).has_leader());
    assert!(!has_unaccepted_rollback(fixture));
}

#[test]
fn controller_forgets_its_metadata_once_another_has_been_active() {
    let fixture = &mut start(1, zookeeper_setups().next().unwrap());
    let epoch = fixture.image().position().epoch.0;
    fixture.stop_node(3);
    edit_state(fixture, "leader", broker_id(2).0);
    put(fixture, "/controller_epoch", &(epoch + 1).to_string());
    fixture.run_for_secs(20);
    assert_eq!(leader(fixture), None);
    assert_recovers_with(fixture, &[0]);
}

#[test]
fn restore_is_noticed_although_a_commit_overtakes_its_event() {
    let fixture = &mut start(1, zookeeper_setups().next().unwrap());
    fixture.run_for_secs(5);
    let backup = back_up(fixture, &BOTH_ROOTS);
    restore(fixture, &backup, false);
    // This raises the zxid of the log end, as such a commit does.
    put(fixture, "/highwater", &read(fixture, "/highwater").unwrap());
    fixture.run_for_secs(20);
    assert!(has_unaccepted_rollback(fixture));
}

#[test]
fn restore_is_undone_after_the_controller_reconnects() {
    for is_restored in [false, true] {
        let fixture = &mut start(1, zookeeper_setups().next().unwrap());
        let backup = back_up(fixture, &BOTH_ROOTS[..1]);
        fixture.create_assigned_topic("wide", &[&[1][..]; 250], &[]);
        fixture.stop_node(3);
        let process = fixture.cluster.process(fixture.active_controller());
        let until = fixture.now() + Duration::from_secs(2);
        (fixture.cluster.simulation).partition_from_zookeeper(process, until);
        if is_restored {
            restore(fixture, &backup, false);
        }
        fixture.run_for_secs(4);
        fixture.create_assigned_topic("later", &[&[1]], &[]);
        fixture.run_for_secs(10);
        restart_controller(fixture);
        assert_eq!(has_unaccepted_rollback(fixture), is_restored);
        write(fixture, 1);
        assert_recovers_with(fixture, &[0, 1]);
    }
}

#[test]
fn own_writes_cause_no_election() {
    let fixture = &mut start(1, zookeeper_setups().next().unwrap());
    let epoch = fixture.image().position().epoch;
    fixture.stop_node(1);
    recover(fixture);
    fixture.run_for_secs(20);
    assert_eq!(fixture.image().position().epoch, epoch);
}

#[test]
fn partition_fails_over_after_all_extra_znodes_are_deleted() {
    let fixture = &mut start(1, zookeeper_setups().next().unwrap());
    let paths = fixture.back_up_zookeeper().into_keys().rev();
    for path in paths.filter(|it| it.starts_with("/highwater/topics")) {
        delete(fixture, &path);
    }
    fixture.cluster.crash(1, Crash::Process);
    write(fixture, 1);
    add_partition(fixture, &REPLICAS.map(|it| broker_id(it).0));
    assert_recovers_with(fixture, &[0, 1]);
}

#[test]
fn controller_resigns_while_a_znode_for_its_commits_is_missing() {
    for path in ["/highwater/commit", "/controller_epoch"] {
        let fixture = &mut start(1, zookeeper_setups().next().unwrap());
        fixture.run_for_secs(20);
        let data = read(fixture, path).unwrap();
        delete(fixture, path);
        fixture.run_for_secs(10);
        assert_eq!(fixture.find_active_controller(), None, "{path}");
        put(fixture, path, &data);
        fixture.wait_until("a controller", |it| it.find_image().is_some());
        write(fixture, 1);
    }
}

#[test]
fn broker_keeps_kafka_out_of_a_cluster_of_an_earlier_release() {
    let fixture = &mut start(1, zookeeper_setups().next().unwrap());
    put(
        fixture,
        "/feature",
        r#"{"version":2,"status":1,"features":{}}"#,
    );
    restart_controller(fixture);
    assert!(
        read(fixture, "/feature")
            .unwrap()
            .contains("export-zookeeper")
    );
}
