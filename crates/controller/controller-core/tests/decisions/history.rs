//! Registrations whose history stamps show that the metadata has lost changes.

use controller_core::{BrokerRegistrationRequest, Decision, replacing_values};
use metadata::{Config, HistoryStamp, Position, StampCheck, Term, UNACCEPTED_ROLLBACK};
use types::{BrokerEpoch, ControllerEpoch, LeaderEpoch, Timestamp, Uuid};

use crate::cluster::{Simulation, WALL, all_caught_up};

/// Starts a term. The fixture writes all records in epoch 1.
fn start_term(simulation: &mut Simulation, id: u128, log: u128) {
    let term = Term {
        id: Uuid::from_u128(id),
        log: Uuid::from_u128(log),
        start: Position {
            epoch: ControllerEpoch(2),
            offset: simulation.next_offset,
        },
        previous_end: None,
    };
    simulation.apply(Decision::atomic(simulation.image.term_records(term), ()));
}

fn cluster() -> Simulation {
    let mut simulation = Simulation::with_brokers(3);
    start_term(&mut simulation, 1, 0);
    simulation.create_topic("t", &[1, 2, 3], 2);
    simulation
}

/// Returns the stamp of a broker after `change`, which a new [`cluster`] lacks.
fn stamp_after(change: impl FnOnce(&mut Simulation)) -> HistoryStamp {
    let mut simulation = cluster();
    change(&mut simulation);
    let stamp = simulation.image.stamp().expect("a term");
    assert_eq!(HistoryStamp::parse(&stamp.to_string()), Some(stamp));
    stamp
}

fn restart_with(simulation: &mut Simulation, broker: i32, stamp: HistoryStamp) {
    let mut request = simulation.request(broker);
    request.previous_broker_epoch = Some(simulation.epoch(broker));
    request.stamp = Some(stamp);
    simulation.register(&request);
    simulation.unfence(broker);
}

#[test]
fn stamp_is_contained_unless_its_record_or_term_is_lost() {
    let mut restored = cluster();
    start_term(&mut restored, 2, 0);
    let check = |stamp| restored.image.check_stamp(stamp);
    assert_eq!(check(stamp_after(|_| ())), StampCheck::Contained);
    for lost in [
        stamp_after(|it| it.alter_isr("t", &[1, 2])),
        stamp_after(|it| start_term(it, 3, 0)),
        stamp_after(|it| (3..9).for_each(|id| start_term(it, id, 0))),
        HistoryStamp::declared_restore(None, WALL),
    ] {
        assert_eq!(check(lost), StampCheck::NewRollback, "{lost}");
    }
}

#[test]
fn stamp_of_another_log_or_forgotten_term_is_accepted() {
    let stamp = stamp_after(|it| it.alter_isr("t", &[1, 2]));
    for (terms, log) in [(1, 7), (150, 0)] {
        let mut simulation = cluster();
        (0..terms).for_each(|it| start_term(&mut simulation, 2 + it, log));
        assert_eq!(simulation.image.check_stamp(stamp), StampCheck::Contained);
    }
}

#[test]
fn malformed_stamp_is_ignored() {
    for text in [
        "",
        "0",
        "-1 restored 1 0 -1",
        "2147483647 restored 1 0 -1",
        "0 a b c d e f",
    ] {
        assert_eq!(HistoryStamp::parse(text), None, "{text}");
    }
}

#[test]
fn rollback_raises_epochs_once_and_requires_comparison() {
    let stamp = stamp_after(|it| start_term(it, 3, 0));
    let mut simulation = cluster();
    simulation.fence(&[1, 2, 3]);
    restart_with(&mut simulation, 1, stamp);
    let epoch = simulation.partition("t").leader_epoch;
    assert_eq!(epoch, LeaderEpoch(365 * 86_400));
    restart_with(&mut simulation, 2, stamp);
    simulation.restart_cleanly(3);
    assert!(simulation.partition("t").has_no_complete_replica());
    assert_eq!(simulation.partition("t").leader_epoch, epoch);
}

#[test]
fn running_leader_stays_after_late_rollback() {
    let mut simulation = cluster();
    restart_with(&mut simulation, 3, stamp_after(|it| start_term(it, 3, 0)));
    assert_eq!(
        simulation.partition_state("t"),
        "leader 1 in sync [1,2] eligible []"
    );
    assert_eq!(
        simulation.partition("t").leader_epoch,
        simulation.image.last_rollback()
    );
}

#[test]
fn second_restore_skips_epochs_of_first_even_if_clock_stands_still() {
    let declared = HistoryStamp::declared_restore(None, WALL);
    let first = stamp_after(|it| restart_with(it, 1, declared));
    let mut simulation = cluster();
    let check = simulation.image.check_stamp(first);
    assert_eq!(check, StampCheck::UnknownRestore);
    let second = HistoryStamp::declared_restore(Some(first), WALL);
    restart_with(&mut simulation, 1, second);
    assert!(simulation.partition("t").leader_epoch.0 >= first.rollback.0 + 1_000);
}

#[test]
fn rollback_follows_the_epochs_of_a_partial_one() {
    let mut simulation = cluster();
    let skipped = types::LeaderEpoch(1 << 29);
    let record = simulation.image.partial_rollback_record(skipped, WALL);
    simulation.apply(controller_core::Decision::atomic(vec![record], ()));
    restart_with(
        &mut simulation,
        1,
        HistoryStamp::declared_restore(None, WALL),
    );
    assert!(simulation.image.last_rollback() > skipped);
}

#[test]
fn only_restore_that_is_declared_after_rollback_is_another_one() {
    let declared_at = |ms| HistoryStamp::declared_restore(None, Timestamp(WALL.0 + ms));
    let mut simulation = cluster();
    let rollbacks = [(1, 0), (2, 0), (3, 1), (3, 1)].map(|(broker, ms)| {
        restart_with(&mut simulation, broker, declared_at(ms));
        simulation.image.recent_rollbacks().len()
    });
    assert_eq!(rollbacks, [1, 1, 2, 2]);
}

#[test]
fn restore_of_broker_that_has_run_since_rollback_is_another_one_whatever_its_date() {
    let declared = HistoryStamp::declared_restore(None, WALL);
    let mut simulation = cluster();
    restart_with(&mut simulation, 1, declared);
    let mut heartbeat = simulation.heartbeat_request(2);
    heartbeat.has_stored_run = true;
    simulation.heartbeat(&heartbeat, all_caught_up());
    let mut repeated = simulation.request(2);
    repeated.incarnation_id = simulation.image.broker(repeated.id).unwrap().incarnation_id;
    repeated.stamp = Some(declared);
    simulation.register(&repeated);
    assert_eq!(simulation.image.recent_rollbacks().len(), 1);
    let rollbacks = [3, 2, 1].map(|broker| {
        restart_with(&mut simulation, broker, declared);
        simulation.image.recent_rollbacks().len()
    });
    assert_eq!(rollbacks, [1, 2, 2]);
}

#[test]
fn restart_before_the_first_checkpoint_repeats_no_restore() {
    let declared = HistoryStamp::declared_restore(None, WALL);
    let mut simulation = cluster();
    restart_with(&mut simulation, 1, declared);
    let mut heartbeat = simulation.heartbeat_request(1);
    heartbeat.has_stored_run = true;
    simulation.heartbeat(&heartbeat, all_caught_up());
    let mut request = simulation.request(1);
    request.stamp = Some(declared);
    request.stored_runs = Some(controller_core::StoredRuns {
        epochs: vec![simulation.epoch(1)],
        crashed_epoch: None,
        lineage: metadata::Lineage::default(),
    });
    simulation.register(&request);
    assert_eq!(simulation.image.recent_rollbacks().len(), 1);
}

#[test]
fn replacing_cluster_settings_accepts_no_rollback() {
    let mut current = Config::default();
    current.insert(UNACCEPTED_ROLLBACK.into(), "1".into());
    assert!(replacing_values(&current, &[]).expect("valid").is_empty());
}

#[test]
fn older_copy_is_detected_at_upgrade() {
    let stored_run = |epoch| {
        Some(controller_core::StoredRuns {
            epochs: vec![epoch],
            crashed_epoch: None,
            lineage: metadata::Lineage::default(),
        })
    };
    for is_older in [false, true] {
        let mut simulation = cluster();
        // An earlier upgrade was reverted.
        let mut request = simulation.request(3);
        request.stored_runs = stored_run(simulation.epoch(3));
        simulation.register(&request);
        simulation.restart_cleanly(3);
        let earlier = simulation.epoch(3);
        simulation.restart_cleanly(3);
        let epoch = if is_older {
            earlier
        } else {
            simulation.epoch(3)
        };
        // The first process dies before it has stored its epoch.
        for _ in 0..2 {
            let mut request = simulation.request(3);
            request.stored_runs = stored_run(epoch);
            simulation.register(&request);
            assert_eq!(
                simulation.image.directory_age(request.id).is_outdated(),
                is_older
            );
        }
    }
}

/// Returns a cluster that does not know the directories of broker 3, and its next registration.
fn without_recorded_directories() -> (Simulation, BrokerRegistrationRequest) {
    let mut simulation = cluster();
    let id = types::BrokerId(3);
    let mut registration = (**simulation.image.broker(id).expect("registered")).clone();
    registration.log_dirs.clear();
    simulation.apply(controller_core::Decision::atomic(
        vec![registration.to_record().into()],
        (),
    ));
    let request = simulation.request(3);
    (simulation, request)
}

#[test]
fn restart_without_recorded_directories_replaces_none() {
    let (mut simulation, request) = without_recorded_directories();
    simulation.restart_cleanly(3);
    assert!(simulation.image.directory_age(request.id).is_current());
}

#[test]
fn empty_disk_is_detected_without_recorded_directories() {
    let (mut simulation, mut request) = without_recorded_directories();
    request.previous_broker_epoch = Some(BrokerEpoch::NONE);
    request.stored_runs = Some(controller_core::StoredRuns {
        epochs: vec![BrokerEpoch::NONE],
        crashed_epoch: None,
        lineage: metadata::Lineage::default(),
    });
    simulation.register(&request);
    let history = simulation.image.directory_history(request.id);
    assert!(!history.missing_directories.is_empty() && history.age.newer_epoch().is_some());
}

#[test]
fn repeated_registration_records_directories() {
    let (mut simulation, mut request) = without_recorded_directories();
    request.incarnation_id = simulation.image.broker(request.id).unwrap().incarnation_id;
    request.stamp = simulation.image.stamp();
    simulation.register(&request);
    assert_eq!(
        simulation.image.directory_history(request.id).directories,
        request.log_dirs
    );
}
