//! Tests shutdown markers and the state that a log directory keeps across restarts.

use std::sync::Arc;

use partition_log::{FileCache, Restart};
use types::{BrokerEpoch, ControllerEpoch, Offset};

use crate::support::*;

#[test]
fn restart_kind_is_detected_from_shutdown_markers() {
    let mut fixture = Fixture::new(small_config());
    assert_eq!(fixture.directory().restart(), Restart::New);
    fixture
        .directory()
        .set_broker_epoch(BrokerEpoch(5))
        .unwrap();
    fill(&mut fixture, 1);
    fixture.crash_process();
    fixture.open();
    assert_eq!(
        fixture.directory().restart(),
        Restart::Warm {
            broker_epoch: BrokerEpoch(5)
        }
    );
    fixture.restart_clean();
    assert_eq!(
        fixture.directory().restart(),
        Restart::Clean {
            broker_epoch: BrokerEpoch(7)
        }
    );
    fixture.crash_machine(&mut Rng::new(1));
    fixture.open();
    assert_eq!(fixture.directory().restart(), Restart::Unclean);
}

/// A run that ends before the broker registers has not changed the logs.
#[test]
fn clean_shutdown_without_registration_keeps_previous_broker_epoch() {
    let mut fixture = Fixture::new(small_config());
    fixture.append(1, &["a"]);
    fixture.close_clean();
    for _ in 0..2 {
        let directory = fixture.open_directory();
        let clean = Restart::Clean {
            broker_epoch: BrokerEpoch(7),
        };
        assert_eq!(directory.restart(), clean);
        assert!(directory.close_clean(BrokerEpoch::NONE).unwrap());
    }
}

#[test]
fn restart_stays_unclean_until_logs_are_recovered() {
    let mut fixture = Fixture::new(small_config());
    fixture
        .directory()
        .set_broker_epoch(BrokerEpoch(5))
        .unwrap();
    fill(&mut fixture, 1);
    fixture.crash_machine(&mut Rng::new(1));
    let reopen = |fixture: &mut Fixture| {
        fixture.directory = Some(fixture.open_directory());
        fixture
            .directory()
            .set_broker_epoch(BrokerEpoch(6))
            .unwrap();
        let restart = fixture.directory().restart();
        fixture.crash_process();
        restart
    };
    assert_eq!(reopen(&mut fixture), Restart::Unclean);
    assert_eq!(reopen(&mut fixture), Restart::Unclean, "no log was opened");
    fixture.open();
    fixture
        .directory()
        .set_broker_epoch(BrokerEpoch(7))
        .unwrap();
    fixture.crash_process();
    fixture.open();
    let warm = Restart::Warm {
        broker_epoch: BrokerEpoch(7),
    };
    assert_eq!(fixture.directory().restart(), warm);
}

#[test]
fn append_after_clean_shutdown_is_rejected() {
    let mut fixture = Fixture::new(small_config());
    fill(&mut fixture, 1);
    fixture.log().close_clean().unwrap();
    let directory = fixture.directory.take().unwrap();
    assert!(directory.close_clean(BrokerEpoch(7)).unwrap());
    let end = fixture.log().log_end_offset();
    let late = fixture.try_append(0, &["late"]);
    assert!(
        matches!(late, Err(partition_log::LogError::Closed)),
        "{late:?}"
    );
    fixture.log = None;
    fixture.open();
    assert_eq!(fixture.log().log_end_offset(), end);
}

#[test]
fn shutdown_is_not_clean_if_a_log_is_still_open() {
    let mut fixture = Fixture::new(small_config());
    fill(&mut fixture, 1);
    fixture.log = None;
    assert!(
        !fixture
            .directory
            .take()
            .unwrap()
            .close_clean(BrokerEpoch(7))
            .unwrap()
    );
    fixture.open();
    assert!(matches!(
        fixture.directory().restart(),
        Restart::Warm { .. }
    ));
}

#[test]
fn clean_start_reads_no_segment() {
    let mut fixture = Fixture::new(small_config());
    fill(&mut fixture, 60);
    fixture.close_clean();
    fixture.directory = Some(fixture.open_directory());
    let before = fixture.disk.open_count();
    let id = Some(types::TopicId::from_u128(4711));
    let config = Arc::clone(&fixture.config);
    let (log, recovery) = fixture
        .directory()
        .open_log(&partition(), id, config, fixture.now)
        .unwrap();
    assert_eq!(
        fixture.disk.open_count() - before,
        2,
        "partition.metadata and the segment list only"
    );
    assert!(!recovery.scanned);
    assert_eq!(log.log_end_offset(), Offset(120));
    fixture.log = Some(log);
    assert_eq!(fixture.values().len(), 120);
    assert_eq!(fixture.append(0, &["next"]).first_offset, Offset(120));
}

/// The pending registration is discarded once it has completed, or if data may have been lost.
#[test]
fn pending_registration_survives_restart_without_data_loss() {
    let pending = |fixture: &mut Fixture| {
        fixture
            .directory()
            .pending_registration()
            .map(str::to_owned)
    };
    let mut fixture = Fixture::new(small_config());
    fixture
        .directory()
        .save_pending_registration("first")
        .unwrap();
    fixture.crash_process();
    fixture.open();
    assert_eq!(pending(&mut fixture), None, "no previous broker epoch");
    fixture
        .directory()
        .set_broker_epoch(BrokerEpoch(5))
        .unwrap();
    fill(&mut fixture, 1);
    fixture.crash_process();
    fixture.open();
    assert_eq!(pending(&mut fixture), None);
    fixture
        .directory()
        .save_pending_registration("second run=7")
        .unwrap();
    for restart in [
        Fixture::crash_process,
        Fixture::crash_process,
        |fixture: &mut Fixture| {
            fixture.log().close_clean().unwrap();
            fixture.log = None;
            let directory = fixture.directory.take().unwrap();
            assert!(directory.close_clean(BrokerEpoch::NONE).unwrap());
        },
    ] {
        restart(&mut fixture);
        fixture.open();
        assert_eq!(pending(&mut fixture).as_deref(), Some("second run=7"));
    }
    let before = fixture.disk.deep_copy();
    fixture
        .directory()
        .set_broker_epoch(BrokerEpoch(9))
        .unwrap();
    fixture.crash_process();
    fixture.open();
    assert_eq!(pending(&mut fixture), None, "the registration completed");

    fixture.crash_process();
    fixture.disk = before;
    fixture.crash_machine(&mut Rng::new(1));
    fixture.open();
    assert_eq!(pending(&mut fixture), None, "data may have been lost");
}

#[test]
fn highest_controller_epoch_survives_machine_crash() {
    let mut fixture = Fixture::new(small_config());
    assert_eq!(
        fixture.directory().controller_epoch(),
        ControllerEpoch::NONE
    );
    for epoch in [3, 12] {
        let epoch = ControllerEpoch(epoch);
        fixture.directory().set_controller_epoch(epoch).unwrap();
        fixture.crash_machine(&mut Rng::new(1));
        fixture.open();
        assert_eq!(fixture.directory().controller_epoch(), epoch);
    }
    // A request from an older controller is handled late.
    let older = ControllerEpoch(7);
    fixture.directory().set_controller_epoch(older).unwrap();
    assert_eq!(fixture.directory().controller_epoch(), ControllerEpoch(12));
}

#[test]
fn log_that_is_dropped_keeps_no_file_open() {
    let mut fixture = Fixture::new(small_config());
    fill(&mut fixture, 3);
    fixture.crash_process();
    let files = Arc::new(FileCache::new(Arc::new(fixture.disk.clone()), 100));
    fixture
        .try_open_log(Fixture::open_directory_with(Arc::clone(&files)))
        .unwrap();
    fixture.values();
    assert_ne!(files.open_count(), 0);
    fixture.log = None;
    assert_eq!(files.open_count(), 0);
}
