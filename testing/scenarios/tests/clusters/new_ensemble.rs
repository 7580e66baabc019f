//! The znodes are copied to another ensemble, whose zxids are lower than the broker epochs.

use scenarios::{Fixture, TOPIC, broker_id};

use crate::ledger::{assert_recovers_with, recover, start_ledger, write, zookeeper_setups};
use crate::restores::back_up;

fn start() -> Fixture {
    start_ledger(1, zookeeper_setups().next().expect("a setup"), "")
}

fn move_ensemble(fixture: &mut Fixture) {
    (0..4).rev().for_each(|member| fixture.stop_node(member));
    fixture.run_for_secs(30);
    fixture.copy_to_new_ensemble();
    recover(fixture);
    fixture.accept_rollback();
}

#[test]
fn broker_epochs_keep_rising() {
    let fixture = &mut start();
    let epoch = |it: &Fixture| it.image().broker(broker_id(1)).unwrap().epoch;
    let restart = |it: &mut Fixture| drop(back_up(it, 1));
    for step in [restart, move_ensemble, restart, restart] {
        let before = epoch(fixture);
        step(fixture);
        assert!(epoch(fixture) > before);
    }
    write(fixture, 1);
    assert_recovers_with(fixture, &[0, 1]);
}

#[test]
fn older_disk_from_before_the_copy_is_reported() {
    let fixture = &mut start();
    fixture.reassign(TOPIC, &[2]);
    // This restart raises the epoch in the backup above the zxids of the new ensemble.
    back_up(fixture, 1);
    let backup = back_up(fixture, 1);
    move_ensemble(fixture);
    write(fixture, 1);
    fixture.stop_node(1);
    fixture.disk(1).restore(&backup);
    fixture.start_node(1);
    fixture.run_for_secs(15);
    assert!(fixture.strays_report(1, TOPIC).contains("older copy"));
}
