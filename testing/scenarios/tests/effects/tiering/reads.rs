//! Offset lookups in remote records, and reads of objects that are lost or corrupt.

use protocol::ErrorCode;

use super::*;

#[test]
fn offset_lookups_cover_remote_records() {
    let mut fixture = start(SHORT_LOCAL_LOG, &ConfigSource::Unset);
    for delay in [10, 20, 90, 30, 40, 50] {
        let batch = single_record_batch(START_TIME_MS + delay, &[b'.'; RECORD_BYTES]);
        assert_eq!(fixture.produce(TOPIC, batch).error_code, 0);
    }
    wait_for_uploads(&mut fixture, 4, 5);
    for (timestamp, offset) in [
        (-2, 0),
        (-3, 2),
        (-5, 4),
        (-6, 5),
        (START_TIME_MS + 15, 1),
        (START_TIME_MS + 50, 2),
        (START_TIME_MS + 91, -1),
    ] {
        assert_eq!(
            list_offset(&mut fixture, TOPIC, timestamp),
            (0, offset),
            "{timestamp}"
        );
    }
}

#[test]
fn lost_or_corrupt_object_is_storage_error_until_it_is_put_back() {
    for is_lost in [true, false] {
        let mut fixture = start_with_remote_records("", &ConfigSource::Unset);
        let key = log_object(&fixture, 1);
        let simulation = &mut fixture.cluster.simulation;
        let (original, finding) = match is_lost {
            true => (simulation.lose_object(&key), "0 remote_object_missing "),
            false => (simulation.corrupt_object(&key), "0 remote_object_corrupt "),
        };
        let error = fixture.fetch(TOPIC, 1).error_code;
        assert_eq!(error, ErrorCode::KafkaStorageError.code());
        assert!(fetches_records(&mut fixture, TOPIC, 2));
        fixture.run_for_ms(1000);
        let reported = problems(&mut fixture);
        assert!(reported.starts_with(finding), "{reported}");

        let original = original.expect("it existed");
        fixture.cluster.simulation.insert_object(&key, original);
        time_until(&mut fixture, |it| fetches_records(it, TOPIC, 1));
        assert_eq!(problems(&mut fixture), "");
    }
}
