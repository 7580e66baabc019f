//! A repair must not mix two states of compaction in one log.

use partition_log::{LogError, ReadRequest};
use records::Batch;
use types::Offset;

use super::{Bench, TERMS, filled};
use crate::support::segment_path;

/// Cuts the end off the first segment, and returns the offset at which the lost range begins.
fn lose_tail(bench: &mut Bench, bytes: usize) -> Offset {
    let path = segment_path(0, "log");
    let content = bench.disk.disk.content(&path);
    let short = content[..content.len() - bytes].to_vec();
    bench.disk.disk.set_content(&path, short);
    let scrub = bench.log().begin_scrub(None, u64::MAX).unwrap().unwrap();
    environment::Job::run(&scrub).unwrap();
    let scrubbed = bench.log().finish_scrub(&scrub).unwrap();
    scrubbed.found.unwrap().start
}

fn read(bench: &mut Bench, from: Offset) -> Vec<Batch> {
    let request = ReadRequest {
        from,
        up_to: Offset::MAX,
        bytes_max: 1 << 20,
        at_least_one: true,
    };
    let records = bench.log().read(&request).unwrap().records;
    let batches = Batch::split_stored(records.into_bytes().unwrap());
    batches.map(Result::unwrap).collect()
}

fn assert_rejected(bench: &mut Bench, batches: impl Fn(Offset) -> Vec<Batch>) {
    let before = bench.log().damaged();
    let from = before[0].start;
    let repair = bench.log().repair(from, &batches(from));
    assert!(
        matches!(repair, Err(LogError::InvalidBatch(_))),
        "{repair:?}"
    );
    assert_eq!(
        bench.log().damaged(),
        before,
        "intact records stay readable"
    );
}

#[test]
fn emptied_batch_does_not_replace_records_that_were_not_compacted_here() {
    let mut bench = filled();
    let lost = lose_tail(&mut bench, 1);
    assert_rejected(&mut bench, |from| {
        let mut batches = read(&mut filled(), from);
        for batch in &mut batches {
            if batch.header().base_offset == lost {
                *batch = batch.emptied().unwrap();
            }
        }
        batches
    });
}

#[test]
fn original_batches_do_not_replace_compacted_ones() {
    let mut bench = filled();
    bench.clean(i64::MAX, &TERMS).unwrap();
    lose_tail(&mut bench, 1);
    assert_rejected(&mut bench, |from| read(&mut filled(), from));
}
