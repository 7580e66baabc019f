//! When a log is cleaned: beside retention, without new records, and with wrong timestamps.

use std::time::Duration;

use partition_log::{CleaningProgress, LogConfig};
use records::BatchBuilder;
use types::{Offset, Timestamp};

use super::ownership::{begin, finish, step};
use super::{Bench, DAY, TERMS, config, filled, newest};

const HOUR: Duration = Duration::from_secs(3600);

#[test]
fn retention_waits_for_a_cleaning() {
    let mut bench = filled();
    let config = LogConfig {
        retention_bytes: Some(0),
        ..config()
    };
    bench.log().set_config(config.into());
    let (now, end) = (bench.now, bench.log().log_end_offset());
    let cleaning = begin(&mut bench);
    step(&mut bench, &cleaning);
    bench.log().enforce_retention(end, now).unwrap();
    let progress = finish(&mut bench, &cleaning);
    assert!(
        matches!(progress, CleaningProgress::Done(_)),
        "{progress:?}"
    );
    bench.log().enforce_retention(end, now).unwrap();
    assert_eq!(bench.log().log_start_offset(), end);
}

#[test]
fn cleaning_completes_while_the_log_start_advances() {
    let mut bench = filled();
    let (now, before) = (bench.now, bench.records());
    let cleaning = begin(&mut bench);
    step(&mut bench, &cleaning);
    bench.log().advance_log_start(Offset(150), now).unwrap();
    assert_eq!(bench.log().log_start_offset(), Offset(150));
    let progress = finish(&mut bench, &cleaning);
    assert!(
        matches!(progress, CleaningProgress::Done(_)),
        "{progress:?}"
    );
    assert_eq!(bench.bases().range(..=150).count(), 1);
    assert!(newest(&bench.records()) == newest(&before));
}

#[test]
fn future_timestamp_stops_neither_rolling_nor_cleaning() {
    let mut bench = Bench::new(LogConfig {
        segment_bytes: 1 << 20,
        segment_ms: HOUR,
        min_compaction_lag_ms: HOUR,
        ..config()
    });
    let mut batch = BatchBuilder::new(Offset(0));
    batch.append(Timestamp(4000 * DAY), Some(&[1]), Some(b"future"), &[]);
    bench.append_batch(&batch);
    for value in ["old", "new"] {
        bench.append(&[(Some(1), Some(value.into()))]);
        bench.pass(2 * HOUR);
    }
    bench.flush();
    assert_eq!(bench.log().segment_count(), 2);
    bench.clean(i64::MAX, &TERMS).unwrap().unwrap();
    assert_eq!(bench.records().into_keys().collect::<Vec<_>>(), [1, 2]);
}
