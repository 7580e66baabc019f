//! After an import, ZooKeeper has no log end. That must neither look like a restore, nor hide one.

use super::*;
use crate::znodes::{export, import};

fn stop_cluster(fixture: &mut Fixture) {
    (0..4).rev().for_each(|member| fixture.stop_node(member));
    fixture.run_for_secs(30);
}

/// Returns the znodes of the topics and those of `/highwater`, parents first.
fn back_up_topics_and_extras(fixture: &mut Fixture) -> Backup {
    back_up_prefixes(fixture, &["/brokers/topics/".into(), "/highwater".into()])
}

#[test]
fn import_after_an_export_is_no_rollback() {
    let fixture = &mut start(1, zookeeper_setups().next().unwrap());
    for _ in 0..2 {
        stop_cluster(fixture);
        export(fixture);
        import(fixture);
        // As an earlier release leaves it.
        put(fixture, "/highwater", "");
        recover(fixture);
        assert!(!has_unaccepted_rollback(fixture));
    }
    assert_recovers_with(fixture, &[0]);
}

#[test]
fn import_without_an_export_is_a_rollback() {
    let fixture = &mut start(1, zookeeper_setups().next().unwrap());
    stop_cluster(fixture);
    for (path, _) in back_up_prefixes(fixture, &["/highwater".into()])
        .iter()
        .rev()
    {
        delete(fixture, path);
    }
    import(fixture);
    recover(fixture);
    assert!(has_unaccepted_rollback(fixture));
    assert_recovers_with(fixture, &[0]);
}

#[test]
fn restore_of_a_backup_from_before_the_first_start_is_a_rollback() {
    let fixture = &mut start(1, zookeeper_setups().next().unwrap());
    stop_cluster(fixture);
    export(fixture);
    import(fixture);
    let backup = back_up_topics_and_extras(fixture);
    recover(fixture);
    fixture.stop_node(1);
    write(fixture, 1);
    [2, 3, 0].into_iter().for_each(|it| fixture.stop_node(it));
    for (path, _) in back_up_topics_and_extras(fixture).iter().rev() {
        delete(fixture, path);
    }
    restore(fixture, &backup, false);
    fixture.start_node(0);
    fixture.run_for_secs(30);
    assert!(has_unaccepted_rollback(fixture));
    assert_recovers_with(fixture, &[0, 1]);
}
