//! Tests that a repair rejects batches from a replica that was compacted differently.

use partition_log::{LogError, ReadRequest};
use records::Batch;
use types::Offset;

use super::{CompactionFixture, OPTIONS, filled_log};
use crate::support::segment_path;

/// Truncates the first segment's file, and returns the first lost offset.
fn lose_tail(fixture: &mut CompactionFixture, bytes: usize) -> Offset {
    let path = segment_path(0, "log");
    let content = fixture.disk.disk.content(&path);
    let short = content[..content.len() - bytes].to_vec();
    fixture.disk.disk.set_content(&path, short);
    let scrub = fixture.log().begin_scrub(None, u64::MAX).unwrap().unwrap();
    environment::Job::run(&scrub).unwrap();
    let scrubbed = fixture.log().finish_scrub(&scrub).unwrap();
    scrubbed.new_corrupt_offsets.unwrap().start
}

fn read(fixture: &mut CompactionFixture, from: Offset) -> Vec<Batch> {
    let request = ReadRequest {
        from,
        up_to: Offset::MAX,
        bytes_max: 1 << 20,
        at_least_one: true,
    };
    let records = fixture.log().read(&request).unwrap().records;
    let batches = Batch::split_stored(records.into_bytes().unwrap());
    batches.map(Result::unwrap).collect()
}

fn assert_rejected(fixture: &mut CompactionFixture, batches: impl Fn(Offset) -> Vec<Batch>) {
    let before = fixture.log().corrupt_ranges();
    let from = before[0].start;
    let repair = fixture.log().repair(from, &batches(from));
    assert!(
        matches!(repair, Err(LogError::InvalidBatch(_))),
        "{repair:?}"
    );
    assert_eq!(
        fixture.log().corrupt_ranges(),
        before,
        "intact records stay readable"
    );
}

#[test]
fn repair_of_uncompacted_log_rejects_compacted_batches() {
    let mut fixture = filled_log();
    let lost = lose_tail(&mut fixture, 1);
    assert_rejected(&mut fixture, |from| {
        let mut batches = read(&mut filled_log(), from);
        for batch in &mut batches {
            if batch.header().base_offset == lost {
                *batch = batch.without_records().unwrap();
            }
        }
        batches
    });
}

#[test]
fn repair_of_compacted_log_rejects_uncompacted_batches() {
    let mut fixture = filled_log();
    fixture.run_cleaning(i64::MAX, &OPTIONS).unwrap();
    lose_tail(&mut fixture, 1);
    assert_rejected(&mut fixture, |from| read(&mut filled_log(), from));
}
