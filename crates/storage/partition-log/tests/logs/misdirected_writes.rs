//! Tests misdirected writes, which leave batches with valid CRCs at the wrong position.

use partition_log::{LogError, ReadRequest, ScrubOutcome, ScrubPosition};
use types::Offset;

use crate::support::scrubbing::*;
use crate::support::*;

/// Returns the start position of each batch, followed by the end of the last one.
fn batch_positions(content: &[u8]) -> Vec<usize> {
    let mut positions = vec![0];
    while let Some(&last) = positions.last()
        && last < content.len()
    {
        let len = content[last + 8..last + 12].try_into().unwrap();
        positions.push(last + 12 + usize::try_from(u32::from_be_bytes(len)).unwrap());
    }
    positions
}

#[test]
fn scrub_detects_misplaced_batch() {
    // Overwrite one batch with a valid batch from the same log.
    let mut fixture = flushed_log(40);
    let path = segment_path(segment_bases(&fixture)[1], "log");
    let mut content = fixture.disk.content(&path);
    let batch = content[..145].to_vec();
    content[290..435].copy_from_slice(&batch);
    fixture.disk.set_content(&path, content);
    let (corrupt_ranges, _) = scrub(&mut fixture, 1 << 20);
    assert_eq!(corrupt_ranges.len(), 1);
    assert_eq!(corrupt_ranges[0].end - corrupt_ranges[0].start, 2);
}

#[test]
fn misdirected_write_of_several_batches_is_repaired() {
    let mut intact = flushed_log(40);
    let values = intact.values();
    let path = segment_path(0, "log");
    let content = intact.disk.content(&path);
    assert!(content.len() > 1500);
    for from in (0..content.len() - 700).step_by(61) {
        for to in (0..content.len() - 700).step_by(53) {
            let len: usize = 300 + (from + to) % 400;
            if from.abs_diff(to) < len {
                continue;
            }
            let mut corrupted = content.clone();
            corrupted[from..from + len].fill(0);
            corrupted[to..to + len].copy_from_slice(&content[from..from + len]);
            let mut fixture = flushed_log(40);
            fixture.disk.set_content(&path, corrupted);
            scrub(&mut fixture, 700);
            if to % 2 == 0 {
                fixture.restart_clean();
            }
            repair_with_widening(&mut fixture, &mut intact, (from, to, len));
            assert!(
                fixture.disk.content(&path) == content,
                "{len} bytes from {from} at {to}"
            );
            assert_eq!(fixture.values(), values);
        }
    }
}

/// The write is aligned with batch boundaries, so only the offsets reveal it.
#[test]
fn recovery_detects_misplaced_batches_by_their_offsets() {
    let mut intact = flushed_log(40);
    let values = intact.values();
    let path = segment_path(0, "log");
    let content = intact.disk.content(&path);
    let positions = batch_positions(&content);
    for from in 0..positions.len() - 3 {
        for to in 0..positions.len() - 3 {
            let range = positions[from]..positions[from + 3];
            if from.abs_diff(to) < 4 || positions[to] + range.len() > content.len() {
                continue;
            }
            let mut corrupted = content.clone();
            corrupted[range.clone()].fill(0);
            corrupted[positions[to]..][..range.len()].copy_from_slice(&content[range.clone()]);
            let mut fixture = flushed_log(40);
            fixture.disk.set_content(&path, corrupted);
            fixture.crash_process();
            fixture.open();
            scrub(&mut fixture, 700);
            repair_with_widening(&mut fixture, &mut intact, (from, to, range.len()));
            assert!(fixture.disk.content(&path) == content, "{from} at {to}");
            assert_eq!(fixture.values(), values);
        }
    }
}

/// The last flushed batches are written to an earlier position in the file, so recovery could
/// mistake that position for the end of the log.
#[test]
fn misdirected_write_of_last_batches_loses_no_flushed_records() {
    let mut intact = flushed_log(38);
    let values = intact.values();
    let path = segment_path(segment_bases(&intact).last().copied().unwrap(), "log");
    let content = intact.disk.content(&path);
    assert!(content.len() > 700, "{}", content.len());
    let mut rng = Rng::new(7);
    // The CRC does not cover the first 16 bytes of a batch, so never split them.
    let keeps_header_intact = |from: &usize| !(1..16).contains(&(from % 145));
    let starts = (content.len() / 2..content.len() - 145).step_by(11);
    for from in starts.filter(keeps_header_intact) {
        let len = content.len() - from;
        for to in (0..from - len).step_by(37) {
            // Skip cases that are indistinguishable from a write that never happened.
            if content[to + len..from].iter().all(|byte| *byte == 0) {
                continue;
            }
            for (unflushed, is_warm) in [(0, true), (0, false), (1, false), (9, false)] {
                let mut fixture = flushed_log(38);
                fixture.directory().write_checkpoints().unwrap();
                let mut corrupted = content.clone();
                corrupted[from..].fill(0);
                corrupted[to..to + len].copy_from_slice(&content[from..]);
                fixture.disk.set_content(&path, corrupted);
                for _ in 0..unflushed {
                    fixture.append(3, &["not flushed"]);
                }
                if is_warm {
                    fixture.crash_process();
                } else {
                    fixture.crash_machine(&mut rng);
                }
                fixture.open();
                assert!(
                    fixture.disk.content(&path).len() >= content.len(),
                    "{from} at {to}, {unflushed} {is_warm} {:?}",
                    fixture.log().corrupt_ranges()
                );
                scrub(&mut fixture, 700);
                repair_with_widening(&mut fixture, &mut intact, (from, to, len));
                assert_eq!(fixture.values()[..values.len()], values);
                assert!(fixture.disk.content(&path).starts_with(&content));
                fixture.append(3, &["after"]);
                fixture.restart_clean();
                assert_eq!(scrub(&mut fixture, 700).0, Vec::new());
            }
        }
    }
}

/// Recovery could mistake the misplaced batches for the end of the flushed data, and drop the
/// records that were appended after the misdirected write.
#[test]
fn records_after_misdirected_write_survive_process_crash() {
    let mut intact = flushed_log(38);
    let path = segment_path(segment_bases(&intact).last().copied().unwrap(), "log");
    let content = intact.disk.content(&path);
    let flushed = intact.values().len();
    let keeps_header_intact = |from: &usize| !(1..16).contains(&(from % 145));
    for from in (0..content.len() - 145)
        .step_by(29)
        .filter(keeps_header_intact)
    {
        for to in (0..content.len()).step_by(37) {
            let len = (content.len() - from).min(content.len() - to);
            // Skip writes that cover all of a batch except its final zero byte, because a zero that
            // follows could complete the batch and make it valid.
            if from.abs_diff(to) < len || (from + len) % 145 == 144 {
                continue;
            }
            for unflushed in [1, 2, 9] {
                let mut corrupted = content.clone();
                corrupted[from..from + len].fill(0);
                corrupted[to..to + len].copy_from_slice(&content[from..from + len]);
                let (mut fixture, mut intact) = (flushed_log(38), flushed_log(38));
                fixture.directory().write_checkpoints().unwrap();
                fixture.disk.set_content(&path, corrupted);
                for fixture in [&mut fixture, &mut intact] {
                    for number in 0..unflushed {
                        fixture.append(3, &[&format!("not flushed {number}")]);
                    }
                }
                let values = intact.values();
                let end = fixture.log().log_end_offset();
                fixture.crash_process();
                fixture.open();
                let case = format!("{len} bytes from {from} at {to}, {unflushed}");
                assert_eq!(fixture.log().log_end_offset(), end, "{case}");
                let unflushed_values = fixture.values_in(values[flushed].0, end.0);
                assert_eq!(unflushed_values, values[flushed..], "{case}");
                scrub(&mut fixture, 700);
                repair_with_widening(&mut fixture, &mut intact, (from, to, len));
                assert_eq!(fixture.values(), values, "{case}");
            }
        }
    }
}

/// The CRC does not cover the base offset. A batch therefore still looks valid if everything after
/// that field is overwritten by another batch with the same record count.
#[test]
fn batch_overwritten_except_for_base_offset_is_repaired() {
    let filled = || {
        let mut fixture = Fixture::new(small_config());
        for number in 0..24 {
            let value = "x".repeat(40 + number * 7 % 60);
            fixture.append(3, &[&format!("{number}-{value}"), "second"]);
        }
        fixture.flush();
        fixture
    };
    let mut intact = filled();
    let values = intact.values();
    let path = segment_path(0, "log");
    let content = intact.disk.content(&path);
    let positions = batch_positions(&content);
    let size = |at: usize| positions[at + 1] - positions[at];
    let mut reported = 0;
    for (from, to) in (0..8).flat_map(|from| (0..8).map(move |to| (from, to))) {
        // Batches of equal size cannot be told apart.
        if size(from) == size(to) {
            continue;
        }
        for (kept, len) in [(8, size(from) - 8), (10, 300), (10, 700)] {
            let (source, target) = (positions[from] + kept, positions[to] + kept);
            let mut corrupted = content.clone();
            corrupted[target..target + len].copy_from_slice(&content[source..source + len]);
            let mut fixture = filled();
            fixture.disk.set_content(&path, corrupted);
            scrub(&mut fixture, 700);
            repair_with_widening(&mut fixture, &mut intact, (source, target, len));
            assert!(
                fixture.disk.content(&path) == content,
                "{len} bytes from {source} at {target}"
            );
            assert_eq!(fixture.values(), values);
            reported += 1;
        }
    }
    assert!(reported > 150, "{reported}");
}

#[test]
fn corrupt_base_offset_of_last_batch_in_segment_is_repaired() {
    let mut intact = flushed_log(40);
    let ends = segment_bases(&intact).into_iter().skip(1).chain([80]);
    for (base, end) in segment_bases(&intact).into_iter().zip(ends) {
        for raised_by in [1, 2, 16, 1000] {
            let mut fixture = flushed_log(40);
            let path = segment_path(base, "log");
            let mut content = fixture.disk.content(&path);
            let positions = batch_positions(&content);
            let last = positions[positions.len() - 2];
            content[last..last + 8].copy_from_slice(&(end - 2 + raised_by).to_be_bytes());
            fixture.disk.set_content(&path, content);
            let request = ReadRequest {
                from: Offset(end - 2),
                up_to: Offset::MAX,
                bytes_max: 1,
                at_least_one: true,
            };
            let read = fixture.log().read(&request);
            assert!(
                matches!(read, Err(LogError::Corrupt { .. })),
                "{end}: {read:?}"
            );
            let (corrupt_ranges, _) = scrub(&mut fixture, 1 << 20);
            assert_eq!(
                corrupt_ranges,
                [Offset(end - 2)..Offset(end)],
                "{raised_by}"
            );
            repair_all(&mut fixture, &mut intact, 1);
            assert_eq!(fixture.values(), intact.values());
        }
    }
}

#[test]
fn truncation_inside_offset_gap_falls_back_to_previous_batch() {
    let mut fixture = flushed_log(2);
    let now = fixture.now;
    let later = read_batches(&mut flushed_log(40), Offset(40), Offset(42));
    fixture.log().append_as_follower(&later, now).unwrap();
    fixture.log().truncate_to(Offset(10), now).unwrap();
    assert_eq!(fixture.log().log_end_offset(), Offset(4));
}

#[test]
fn truncation_after_compaction_gap_leaves_no_gap_at_end() {
    let mut fixture = Fixture::new(partition_log::LogConfig {
        compacted: true,
        ..small_config()
    });
    fill_with_pairs(&mut fixture, 2);
    let (later, now) = (
        read_batches(&mut flushed_log(40), Offset(40), Offset(42)),
        fixture.now,
    );
    fixture.log().append_as_follower(&later, now).unwrap();
    fixture.log().truncate_to(Offset(40), now).unwrap();
    assert!(fixture.log().log_end_offset() <= Offset(4));
}

/// Writes two batches of the first segment over the preceding ones, unaligned. They are
/// followed by `following` batches.
fn log_with_misplaced_batches(following: usize) -> Fixture {
    let (fixture, path) = (flushed_log(40), segment_path(0, "log"));
    let mut content = fixture.disk.content(&path);
    let positions = batch_positions(&content);
    let last = positions.len() - 1 - following;
    let range = positions[last - 2]..positions[last];
    content.copy_within(range.clone(), range.start - range.len() - 70);
    content[range].fill(0);
    fixture.disk.set_content(&path, content);
    fixture
}

/// No offset is left for the bytes after the misplaced batches, so a scrub cannot record them.
#[test]
fn misplaced_last_batches_of_closed_segment_are_repaired() {
    let (mut fixture, mut intact) = (log_with_misplaced_batches(0), flushed_log(40));
    scrub(&mut fixture, 700);
    repair_with_widening(&mut fixture, &mut intact, (0, 0, 0));
    let path = segment_path(0, "log");
    assert!(fixture.disk.content(&path) == intact.disk.content(&path));
}

fn scrub_slice(fixture: &mut Fixture, from: Option<ScrubPosition>) -> ScrubOutcome {
    let slice = fixture.log().begin_scrub(from, 1 << 20).unwrap().unwrap();
    environment::Job::run(&slice).unwrap();
    fixture.log().finish_scrub(&slice).unwrap()
}

/// The end of a misplaced batch is in the middle of another batch after the repair.
#[test]
fn scrub_that_overlaps_repair_reports_no_intact_batch() {
    let (mut fixture, mut intact) = (log_with_misplaced_batches(3), flushed_log(40));
    let first = scrub_slice(&mut fixture, None);
    let second = scrub_slice(&mut fixture, first.next);
    assert!(second.new_corrupt_offsets.is_some());
    repair_with_widening(&mut fixture, &mut intact, (0, 0, 0));
    let third = scrub_slice(&mut fixture, second.next);
    assert_eq!(third.new_corrupt_offsets, None);
    assert!(
        third.bytes < scrub_slice(&mut fixture, None).bytes,
        "the scrub restarted its segment"
    );
}

#[test]
fn scrub_that_overlaps_truncation_reports_no_intact_batch() {
    let mut fixture = flushed_log(6);
    let slice = fixture.log().begin_scrub(None, 400).unwrap().unwrap();
    environment::Job::run(&slice).unwrap();
    let next = fixture.log().finish_scrub(&slice).unwrap().next;
    let now = fixture.now;
    fixture.log().truncate_to(Offset(2), now).unwrap();
    for _ in 0..12 {
        fixture.append(4, &["shorter"]);
    }
    fixture.flush();
    assert_eq!(scrub_slice(&mut fixture, next).new_corrupt_offsets, None);
}
