//! Helpers for scrubbing and repairing logs.

use std::ops::Range;

use environment::Job as _;
use partition_log::{LogError, ReadRequest, ScrubPosition};
use records::Batch;
use types::Offset;

use super::{Fixture, log_path, small_config};

/// Returns a flushed log of two-record batches that spans two leader epochs.
pub fn flushed_log(batches: usize) -> Fixture {
    let mut fixture = Fixture::new(small_config());
    for number in 0..batches {
        let epoch = if number < batches / 2 { 0 } else { 3 };
        fixture.append(epoch, &[&format!("{number}-{}", "x".repeat(60)), "second"]);
    }
    fixture.flush();
    fixture
}

/// Scrubs the whole log in slices of `bytes`. Returns the corrupt ranges found and the number of
/// bytes read.
pub fn scrub(fixture: &mut Fixture, bytes: u64) -> (Vec<Range<Offset>>, u64) {
    scrub_log(fixture.log(), bytes)
}

pub fn scrub_log(log: &mut partition_log::PartitionLog, bytes: u64) -> (Vec<Range<Offset>>, u64) {
    let mut found = Vec::new();
    let mut read = 0;
    let mut position: Option<ScrubPosition> = None;
    for _ in 0..10_000 {
        let Some(slice) = log.begin_scrub(position, bytes).unwrap() else {
            return (found, read);
        };
        slice.run().unwrap();
        let scrubbed = log.finish_scrub(&slice).unwrap();
        found.extend(scrubbed.new_corrupt_offsets);
        read += scrubbed.bytes;
        position = scrubbed.next;
    }
    panic!("the scrub pass did not finish");
}

pub fn segment_bases(fixture: &Fixture) -> Vec<i64> {
    let names = fixture.disk.file_names(&log_path());
    let bases = names.iter().filter_map(|name| name.strip_suffix(".log"));
    bases.map(|base| base.parse().unwrap()).collect()
}

/// Reads the batches in `from..up_to` from an intact replica.
pub fn read_batches(intact: &mut Fixture, from: Offset, up_to: Offset) -> Vec<Batch> {
    let request = ReadRequest {
        from,
        up_to,
        bytes_max: 1 << 20,
        at_least_one: true,
    };
    let records = intact.log().read(&request).unwrap().records;
    Batch::split(records.into_bytes().unwrap())
        .map(Result::unwrap)
        .collect()
}

pub fn repair_all(fixture: &mut Fixture, intact: &mut Fixture, batches_at_once: usize) {
    for _ in 0..100 {
        let Some(range) = fixture.log().corrupt_ranges().first().cloned() else {
            return;
        };
        let mut batches = read_batches(intact, range.start, range.end);
        batches.truncate(batches_at_once);
        let repair = fixture.log().repair(range.start, &batches).unwrap();
        assert!(
            fixture.log().corrupt_ranges().contains(&range),
            "the range stays corrupt until the repair is flushed"
        );
        repair.file().sync_data().unwrap();
        assert!(fixture.log().finish_repair(&repair).unwrap());
    }
    panic!("never repaired");
}

/// Repairs all corrupt ranges, retrying when a rejected repair has widened one.
pub fn repair_with_widening(
    fixture: &mut Fixture,
    intact: &mut Fixture,
    case: (usize, usize, usize),
) {
    for _ in 0..100 {
        let Some(range) = fixture.log().corrupt_ranges().first().cloned() else {
            return;
        };
        let batches = read_batches(intact, range.start, range.end);
        match fixture.log().repair(range.start, &batches) {
            Ok(repair) => {
                repair.file().sync_data().unwrap();
                assert!(fixture.log().finish_repair(&repair).unwrap());
            }
            Err(error) => assert!(matches!(error, LogError::InvalidBatch(_)), "{error}"),
        }
    }
    panic!(
        "{case:?}: {:?} is never repaired",
        fixture.log().corrupt_ranges()
    );
}
