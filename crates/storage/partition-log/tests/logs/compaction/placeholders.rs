//! Tests the placeholders that replace corrupt ranges.

use std::ops::Range;

use environment::Disk as _;
use partition_log::{LogConfig, LogError, SegmentRewrite};
use records::{Batch, BatchBuilder};
use types::{LeaderEpoch, Offset, ProducerEpoch, ProducerId};

use super::returned_files::append_marker;
use super::{CompactionFixture, OPTIONS, Records, config, log_with_batches};
use crate::support::scrubbing::scrub_log;
use crate::support::{Rng, log_path, read_to_end, segment_path};

#[derive(Clone, Copy, Debug)]
enum Damage {
    /// The segment with this index is removed.
    Removed(usize),
    /// The first and the last batch of the segment with this index are corrupt.
    Flipped(usize),
}

const LAST: usize = usize::MAX;
const DAMAGES: [Damage; 6] = [
    Damage::Removed(0),
    Damage::Removed(1),
    Damage::Removed(LAST),
    Damage::Flipped(0),
    Damage::Flipped(1),
    Damage::Flipped(LAST),
];

/// Returns a damaged log, and the records that are left.
fn damaged_log(damage: Damage, is_cleaned: bool) -> (CompactionFixture, Records) {
    let mut fixture = CompactionFixture::new(config());
    for key in 0..19 {
        fixture.epoch = i32::from(key / 4);
        fixture.append(&[(Some(key), Some("x".repeat(70))), (Some(99), None)]);
    }
    fixture.flush();
    if is_cleaned {
        fixture.run_cleaning(i64::MAX, &OPTIONS).unwrap().unwrap();
    }
    let (mut records, bases) = (fixture.records(), Vec::from_iter(fixture.segment_bases()));
    fixture.restart_clean();
    let (Damage::Removed(index) | Damage::Flipped(index)) = damage;
    let path = segment_path(bases[index.min(bases.len() - 1)], "log");
    if let Damage::Flipped(_) = damage {
        let mut content = fixture.disk.disk.content(&path);
        content[70] ^= 1;
        *content.last_mut().unwrap() ^= 1;
        fixture.disk.disk.set_content(&path, content);
        scrub_log(fixture.log(), u64::MAX);
    } else {
        fixture.close_clean();
        fixture.disk.remove_file(&path).unwrap();
        fixture.open_corrupt();
    }
    fixture.disk.disk.flush_all();
    let lost = fixture.log().corrupt_ranges();
    let end = fixture.log().log_end_offset();
    records.retain(|it, _| *it < end.0 && !lost.iter().any(|lost| lost.contains(&Offset(*it))));
    (fixture, records)
}

fn replace(
    fixture: &mut CompactionFixture,
    lost: &Range<Offset>,
) -> Result<SegmentRewrite, LogError> {
    let now = fixture.now;
    let rewrite = fixture.log().begin_skipping(lost, 10, now)?.unwrap();
    assert!(fixture.log().finish_skipping(&rewrite, rewrite.run())?);
    Ok(rewrite)
}

fn replace_all(fixture: &mut CompactionFixture) -> Result<(), LogError> {
    let ranges = fixture.log().corrupt_ranges();
    (ranges.iter()).try_for_each(|it| replace(fixture, it).map(drop))
}

fn batches(fixture: &mut CompactionFixture) -> Vec<Batch> {
    let records = fixture.log().read(&read_to_end(0)).unwrap().records;
    let batches = Batch::split(records.into_bytes().unwrap());
    batches.map(Result::unwrap).collect()
}

fn placeholders(fixture: &mut CompactionFixture) -> Vec<(i64, LeaderEpoch)> {
    let headers = batches(fixture).into_iter().map(|it| *it.header());
    let placeholders = headers.filter(|it| it.lost_offsets().is_some());
    Vec::from_iter(placeholders.map(|it| (it.base_offset.0, it.leader_epoch)))
}

#[test]
fn placeholders_make_the_remaining_records_readable() {
    for (damage, is_cleaned) in DAMAGES.into_iter().flat_map(|it| [(it, false), (it, true)]) {
        println!("{damage:?}, cleaned: {is_cleaned}");
        let (mut fixture, records) = damaged_log(damage, is_cleaned);
        replace_all(&mut fixture).unwrap();
        assert_eq!(fixture.records(), records);
        assert_eq!(scrub_log(fixture.log(), u64::MAX).0, []);
        fixture.restart_clean();
        assert_eq!(fixture.records(), records);
        assert!(!fixture.log().has_older_segment());
    }
}

#[test]
fn placeholders_mark_each_epoch_and_survive_compaction() {
    let mut fixture = log_with_batches(2);
    for epoch in [0, 0, 1, 1, 1, 1, 1] {
        fixture.epoch = epoch;
        fixture.append(&[(Some(1), Some("x".repeat(250)))]);
    }
    fixture.flush();
    fixture.close_clean();
    (fixture.disk.remove_file(&segment_path(5, "log"))).unwrap();
    (fixture.disk.remove_file(&segment_path(7, "log"))).unwrap();
    fixture.open_corrupt();
    replace_all(&mut fixture).unwrap();
    let expected = [(5, 0), (6, 1), (8, 1)].map(|(it, epoch)| (it, LeaderEpoch(epoch)));
    assert_eq!(placeholders(&mut fixture), expected);
    fixture.run_cleaning(i64::MAX, &OPTIONS).unwrap().unwrap();
    assert_eq!(placeholders(&mut fixture), expected);
    fixture.restart_clean();
    assert_eq!(fixture.log().placeholders(), [5, 6, 8].map(Offset));
}

#[test]
fn rewrite_is_discarded_after_a_truncation() {
    let (mut fixture, _) = damaged_log(Damage::Flipped(0), false);
    let (now, lost) = (fixture.now, Offset(0)..Offset(2));
    let rewrite = fixture
        .log()
        .begin_skipping(&lost, 10, now)
        .unwrap()
        .unwrap();
    let result = rewrite.run();
    fixture.log().truncate_to(Offset(4), now).unwrap();
    assert!(!fixture.log().finish_skipping(&rewrite, result).unwrap());
    assert!(!fixture.file_names().iter().any(|it| it.ends_with(".tmp")));
}

#[test]
fn corrupt_bytes_are_set_aside_before_they_are_replaced() {
    let (mut fixture, _) = damaged_log(Damage::Flipped(0), false);
    let content = fixture.disk.disk.content(&segment_path(0, "log"));
    let replaced = replace(&mut fixture, &(Offset(0)..Offset(2))).unwrap();
    let path = replaced.set_aside().unwrap();
    let kept = (fixture.disk.disk).content(&path.join(format!("{:020}.log", 0)));
    assert!(kept.len() > 70 && content.starts_with(&kept));
}

#[test]
fn crash_while_placeholders_are_written_loses_no_other_record() {
    for (damage, is_cleaned) in DAMAGES.into_iter().flat_map(|it| [(it, false), (it, true)]) {
        for (changes, is_machine) in (0..).flat_map(|it| [(it, false), (it, true)]) {
            println!("{damage:?}, cleaned: {is_cleaned}, {changes} changes, machine: {is_machine}");
            let (mut fixture, records) = damaged_log(damage, is_cleaned);
            fixture.disk.crash_after(changes);
            let is_complete = replace_all(&mut fixture).is_ok();
            fixture.disk.crash_after(u64::MAX);
            (fixture.log, fixture.directory) = (None, None);
            match is_machine {
                true => fixture.disk.disk.crash_machine(&mut Rng::new(changes)),
                false => fixture.disk.disk.crash_process(),
            }
            fixture.open_corrupt();
            replace_all(&mut fixture).unwrap();
            assert_eq!(fixture.records(), records);
            assert_eq!(scrub_log(fixture.log(), u64::MAX).0, []);
            if is_complete && is_machine {
                break;
            }
        }
    }
}

fn append_to_transaction(fixture: &mut CompactionFixture, id: i64, epoch: i16, sequence: i32) {
    let builder =
        BatchBuilder::new(Offset(0)).producer(ProducerId(id), ProducerEpoch(epoch), sequence);
    let mut builder = builder.transactional();
    builder.append(fixture.now.wall, Some(&[0]), None, &[]);
    fixture.append_batch(&builder);
}

/// What producer 2 does after the transaction whose marker is lost.
#[derive(Clone, Copy, PartialEq, Debug)]
enum Next {
    Nothing,
    Aborts,
    BeginsInNextEpoch,
}

/// Returns whether the marker that replaces that of producer 2 is a commit, if it gets one. The
/// transaction of producer 1 ends after it.
fn replace_marker(
    is_committed: bool,
    next: Next,
    is_readable: bool,
    is_recovered: bool,
) -> Option<bool> {
    let mut fixture = CompactionFixture::new(LogConfig {
        segment_bytes: 4000,
        ..config()
    });
    let path = segment_path(0, "log");
    append_to_transaction(&mut fixture, 1, 0, 0);
    append_to_transaction(&mut fixture, 2, 0, 0);
    let start = fixture.disk.disk.content(&path).len();
    append_marker(&mut fixture, ProducerId(2), is_committed);
    let end = fixture.disk.disk.content(&path).len();
    append_marker(&mut fixture, ProducerId(1), true);
    match next {
        Next::Nothing => {}
        Next::Aborts => {
            append_to_transaction(&mut fixture, 2, 0, 1);
            append_marker(&mut fixture, ProducerId(2), false);
        }
        Next::BeginsInNextEpoch => append_to_transaction(&mut fixture, 2, 1, 0),
    }
    fixture.flush();
    fixture.restart_clean();
    let mut content = fixture.disk.disk.content(&path);
    match is_readable {
        true => content[end - 2] ^= 1,
        false => content[start + 21..end].fill(0),
    }
    fixture.disk.disk.set_content(&path, content);
    scrub_log(fixture.log(), u64::MAX);
    if is_recovered {
        (fixture.log, fixture.directory) = (None, None);
        for name in fixture.file_names() {
            if name.ends_with("snapshot") || name.ends_with("txnindex") && is_readable {
                fixture.disk.remove_file(&log_path().join(name)).unwrap();
            }
        }
        fixture.open_corrupt();
    }
    assert_eq!(fixture.log().corrupt_ranges(), [Offset(2)..Offset(3)]);
    replace_all(&mut fixture).unwrap();
    let header = *batches(&mut fixture)[2].header();
    assert_ne!(header.producer_id, ProducerId(1));
    assert_eq!(fixture.log().placeholders(), [Offset(2)]);
    let aborted = fixture.log().aborted_transactions_in(Offset(1)..Offset(2));
    header.is_control().then(|| aborted.unwrap().is_empty())
}

#[test]
fn corrupt_marker_is_replaced_with_its_outcome() {
    for next in [Next::Nothing, Next::Aborts, Next::BeginsInNextEpoch] {
        for is_committed in [true, false] {
            for (is_readable, is_recovered) in [(true, true), (true, false), (false, false)] {
                assert_eq!(
                    replace_marker(is_committed, next, is_readable, is_recovered),
                    Some(is_committed),
                    "{next:?}, readable: {is_readable}, recovered: {is_recovered}"
                );
            }
        }
    }
}

#[test]
fn unreadable_marker_is_replaced_after_a_recovery_if_the_index_or_a_later_epoch_shows_it() {
    assert_eq!(
        replace_marker(false, Next::Nothing, false, true),
        Some(false)
    );
    assert_eq!(replace_marker(true, Next::Aborts, false, true), Some(true));
    assert_eq!(
        replace_marker(true, Next::BeginsInNextEpoch, false, true),
        Some(true)
    );
    assert_eq!(replace_marker(true, Next::Nothing, false, true), None);
}

#[test]
fn abort_is_kept_if_only_the_index_of_its_segment_is_left() {
    let mut fixture = CompactionFixture::new(config());
    append_to_transaction(&mut fixture, 1, 0, 0);
    let append_large = |it: &mut CompactionFixture| it.append(&[(Some(1), Some("x".repeat(500)))]);
    (0..2).for_each(|_| append_large(&mut fixture));
    append_marker(&mut fixture, ProducerId(1), false);
    append_large(&mut fixture);
    fixture.flush();
    fixture.close_clean();
    (fixture.disk.remove_file(&segment_path(2, "log"))).unwrap();
    fixture.open_corrupt();
    fixture.close_clean();
    fixture.open_corrupt();
    replace_all(&mut fixture).unwrap();
    let aborted = fixture.log().aborted_transactions_in(Offset(0)..Offset(1));
    assert_eq!(aborted.unwrap().len(), 1);
    assert!(!fixture.file_names().contains(&"former-aborts".to_owned()));
}

/// Returns a log with an unreadable plain record at offset 2 and unreadable markers at 4 and 5.
/// Both producers then abort another transaction, and a last plain record at 10 is unreadable too.
fn log_with_three_ranges(is_committed: bool) -> CompactionFixture {
    let mut fixture = CompactionFixture::new(LogConfig {
        segment_bytes: 4000,
        ..config()
    });
    let path = segment_path(0, "log");
    let corrupt = |fixture: &mut CompactionFixture, append: &dyn Fn(&mut CompactionFixture)| {
        let start = fixture.disk.disk.content(&path).len();
        append(fixture);
        start + 21..fixture.disk.disk.content(&path).len()
    };
    let append_plain = |it: &mut CompactionFixture| it.append(&[(Some(1), None)]);
    (1..=2).for_each(|id| append_to_transaction(&mut fixture, id, 0, 0));
    let mut ranges = vec![corrupt(&mut fixture, &append_plain)];
    append_plain(&mut fixture);
    for id in [1, 2].map(ProducerId) {
        ranges.push(corrupt(&mut fixture, &|it| {
            append_marker(it, id, is_committed)
        }));
    }
    for id in 1..=2 {
        append_to_transaction(&mut fixture, id, 0, 1);
        append_marker(&mut fixture, ProducerId(id), false);
    }
    ranges.push(corrupt(&mut fixture, &append_plain));
    append_plain(&mut fixture);
    fixture.flush();
    let mut content = fixture.disk.disk.content(&path);
    ranges.into_iter().for_each(|it| content[it].fill(0));
    fixture.disk.disk.set_content(&path, content);
    scrub_log(fixture.log(), u64::MAX);
    fixture
}

#[test]
fn outcomes_do_not_depend_on_other_ranges_or_their_order() {
    for (is_committed, is_last_first) in
        [(true, false), (false, false), (true, true), (false, true)]
    {
        let mut fixture = log_with_three_ranges(is_committed);
        if is_last_first {
            replace(&mut fixture, &(Offset(10)..Offset(11))).unwrap();
        }
        replace_all(&mut fixture).unwrap();
        let aborted = fixture.log().aborted_transactions_in(Offset(0)..Offset(12));
        let starts = aborted.unwrap().into_iter().map(|it| it.first_offset.0);
        let expected = if is_committed {
            &[6, 8][..]
        } else {
            &[0, 1, 6, 8]
        };
        assert_eq!(
            Vec::from_iter(starts),
            expected,
            "last range first: {is_last_first}"
        );
    }
}

#[test]
fn segment_that_is_put_back_is_kept_during_a_copy() {
    let path = segment_path(0, "log");
    let intact = (damaged_log(Damage::Flipped(1), false).0.disk.disk).content(&path);
    let (mut fixture, _) = damaged_log(Damage::Removed(0), false);
    fixture.disk.write_atomically(&path, &intact).unwrap();
    let now = fixture.now;
    (fixture.log().begin_copy(LeaderEpoch(9), Offset::MAX, now)).unwrap();
    let lost = Offset(0)..Offset(1);
    assert!(fixture.log().may_have_previous_records_in(&lost).unwrap());
    assert_eq!(
        fixture
            .disk
            .disk
            .content(&path.with_extension("log.previous")),
        intact
    );
}

#[test]
fn segment_that_is_put_back_is_not_replaced() {
    for damage in [Damage::Removed(0), Damage::Flipped(0)] {
        let path = segment_path(0, "log");
        let intact = damaged_log(Damage::Flipped(1), false)
            .0
            .disk
            .disk
            .content(&path);
        let (mut fixture, _) = damaged_log(damage, false);
        fixture.disk.write_atomically(&path, &intact).unwrap();
        let error = replace_all(&mut fixture).unwrap_err().to_string();
        assert!(error.contains("restart this broker"), "{error}");
        assert_eq!(fixture.disk.disk.content(&path), intact);
    }
}

#[test]
fn skip_is_rejected_before_it_fills_the_volume() {
    let (mut fixture, _) = damaged_log(Damage::Flipped(0), false);
    fixture.disk.disk.limit_space(Some(300));
    let error = replace_all(&mut fixture).unwrap_err().to_string();
    assert!(error.starts_with("copying a segment of"), "{error}");
}
