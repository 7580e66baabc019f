//! An operator undoes a migration without the quorum's metadata. No acknowledged record is lost,
//! and no leader epoch or producer ID repeats.

use std::time::Duration;

use environment_sim::Crash;
use metadata_store::{MigrationCommand, MigrationPhase};
use scenarios::{Fixture, WORKLOAD_TOPIC, seeds};
use types::LeaderEpoch;

use super::steps::{
    BROKERS, CONTROLLERS, assert_healthy, controller_properties, reach, restart, start_brokers,
    start_quorum,
};
use crate::ledger::has_unaccepted_rollback;
use crate::restores::new_producer_id;
use crate::voters::steps::offline_node;

fn pause(fixture: &mut Fixture) {
    let pause_ms = [0, 300, 4_000][fixture.random_index(3)];
    fixture.run_for_ms(pause_ms);
}

#[test]
fn records_outlast_migration_that_is_undone_with_backup() {
    for seed in seeds(2) {
        println!("seed {seed}");
        let fixture = &mut start_brokers(seed, "");
        let backup = fixture.back_up_zookeeper();
        start_quorum(fixture, "");
        reach(fixture, MigrationCommand::Migrate, MigrationPhase::OnQuorum);
        for member in fixture.random_order(BROKERS.end) {
            if fixture.random_index(2) == 0 {
                restart(fixture, member);
            }
        }
        let leader_epoch = |it: &Fixture| it.partition(WORKLOAD_TOPIC, 0).leader_epoch;
        let lost_epoch = leader_epoch(fixture);
        for member in fixture.random_order(CONTROLLERS.end) {
            pause(fixture);
            let crash = [Crash::Process, Crash::Machine][fixture.random_index(2)];
            fixture.cluster.crash(member, crash);
        }

        // The migration's invariants assume that only the nodes write to ZooKeeper.
        fixture.set_invariant(Duration::from_secs(1), |_| {});
        fixture.restore_zookeeper(&backup);
        for member in fixture.random_order(BROKERS.end) {
            fixture.declare_restore(member);
            fixture.start_node(member);
            pause(fixture);
        }
        fixture.wait_until("the brokers", |it| {
            BROKERS.into_iter().all(|id| it.is_serving(id))
        });
        assert_healthy(fixture);
        assert!(has_unaccepted_rollback(fixture) && leader_epoch(fixture) > lost_epoch);
    }
}

#[test]
fn producer_ids_do_not_repeat_after_a_rollback_from_a_controller_without_the_copy() {
    let (fixture, survivor) = (&mut start_brokers(1, ""), CONTROLLERS.start);
    start_quorum(fixture, "");
    fixture.run_for_secs(10);
    fixture.stop_node(survivor);
    reach(fixture, MigrationCommand::Migrate, MigrationPhase::OnQuorum);
    fixture.run_for_secs(5);
    let lost_id = new_producer_id(fixture);
    for member in (0..CONTROLLERS.end).filter(|it| *it != survivor) {
        fixture.cluster.crash(member, Crash::Process);
    }

    // The recovery breaks the migration's invariants.
    fixture.set_invariant(Duration::from_secs(1), |_| {});
    let (config, environment) = offline_node(fixture, survivor, &controller_properties(survivor));
    let log = node::inspect_metadata_log(&config.metadata_log_dir, config.node_id, &environment);
    assert!(log.expect("a log").awaits_migration);
    node::make_sole_voter(&config, &environment, LeaderEpoch(9)).expect("recovered");
    fixture.start_node(survivor);
    reach(
        fixture,
        MigrationCommand::Rollback,
        MigrationPhase::RolledBack,
    );
    BROKERS.for_each(|member| fixture.start_node(member));
    fixture.wait_until("the brokers", |it| {
        BROKERS.into_iter().all(|id| it.is_serving(id))
    });
    assert_healthy(fixture);
    assert!(has_unaccepted_rollback(fixture) && new_producer_id(fixture) > lost_id);
}
