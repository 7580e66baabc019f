//! Finding records by their time, on a disk in memory.

use crate::support::*;
use partition_log::LeaderBatch;
use records::{Batch, BatchBuilder};
use types::{LeaderEpoch, Offset, Timestamp};

/// Appends a batch with one record for each time.
fn append(stage: &mut Stage, times: &[i64]) {
    let mut batch = BatchBuilder::new(Offset(0));
    for time in times {
        batch.append(Timestamp(*time), None, Some(&[b'v'; 300]), &[]);
    }
    let (batch, now) = (Batch::first(&batch.build()).unwrap(), stage.now);
    let batches = [LeaderBatch::trusted(&batch)];
    stage
        .log()
        .append_as_leader(&batches, LeaderEpoch(0), now)
        .unwrap();
}

/// Offset and time of the record with the latest time.
fn latest(stage: &mut Stage) -> Option<(i64, i64)> {
    let found = stage.log().offset_of_max_timestamp().unwrap();
    found.map(|found| (found.offset.0, found.timestamp.0))
}

#[test]
fn the_latest_record_is_one_that_was_not_deleted() {
    let mut stage = Stage::new(small_config());
    append(&mut stage, &[10, 90, 20, 40]);
    append(&mut stage, &[30, 30]);
    append(&mut stage, &[15]);
    assert_eq!(stage.log().segment_count(), 2);
    let after = [
        (0, Some((1, 90))),
        (2, Some((3, 40))),
        (4, Some((4, 30))),
        (5, Some((5, 30))),
        (6, Some((6, 15))),
        (7, None),
    ];
    for (start, wanted) in after {
        let now = stage.now;
        stage.log().advance_log_start(Offset(start), now).unwrap();
        assert_eq!(latest(&mut stage), wanted, "from {start}");
    }
}
