//! Segments that were removed by hand before this release first opened the log.

use std::ops::Range;
use std::path::Path;
use std::slice;
use std::sync::Arc;

use environment::{Disk as _, OpenMode};
use partition_log::PartitionLog;
use records::Batch;
use types::{Offset, TopicId};

use crate::missing_files::remove_files;
use crate::support::scrubbing::*;
use crate::support::*;

/// Removes the files that only this release writes.
fn leave_to_kafka(fixture: &Fixture) {
    open_as_kafka(&fixture.disk);
    remove_files(fixture, "owner.");
}

fn write_clean_shutdown_marker_of_kafka(fixture: &Fixture) {
    let path = Path::new(ROOT).join(".kafka_cleanshutdown");
    let content = br#"{"version":0,"brokerEpoch":7}"#;
    fixture.disk.write_atomically(&path, content).unwrap();
}

/// Imports a log without the segments at `indexes`, and returns the offsets of each.
pub(crate) fn import_without<const N: usize>(
    fixture: &mut Fixture,
    indexes: [usize; N],
) -> [Range<Offset>; N] {
    let bases = segment_bases(fixture);
    fixture.close_clean();
    leave_to_kafka(fixture);
    for index in indexes {
        remove_files(fixture, &format!("{:020}.", bases[index]));
    }
    fixture.open();
    indexes.map(|it| Offset(bases[it])..Offset(bases[it + 1]))
}

/// Imports a log without its second segment, and returns the missing offsets.
fn import_with_gap() -> (Fixture, Range<Offset>) {
    let mut fixture = flushed_log(40);
    let [gap] = import_without(&mut fixture, [1]);
    (fixture, gap)
}

pub(crate) fn fill_gap(fixture: &mut Fixture, intact: &mut Fixture, offsets: Range<Offset>) {
    let batches = read_batches(intact, offsets.start, offsets.end);
    let repair = fixture.log().repair(offsets.start, &batches).unwrap();
    assert!(fixture.log().finish_repair(&repair).unwrap());
}

fn accept(log: &mut PartitionLog, offsets: Range<Offset>) -> bool {
    log.accept_imported_gap(offsets, None).unwrap().is_some()
}

fn imported_gaps(fixture: &mut Fixture) -> Vec<Range<Offset>> {
    fixture.log().imported_gaps().map(|it| it.offsets).collect()
}

#[test]
fn gap_is_corrupt_until_it_is_accepted() {
    let (fixture, gap) = &mut import_with_gap();
    let rest = gap.start.next()..gap.end;
    for (open, accepted) in [(&*gap, gap.start..rest.start), (&rest, rest.clone())] {
        fixture.crash_process();
        fixture.open();
        assert_eq!(fixture.log().corrupt_ranges(), slice::from_ref(open));
        assert_eq!(imported_gaps(fixture), slice::from_ref(open));
        assert_eq!(fixture.log().end_of_imported_gap(open.start), Some(gap.end));
        assert!(accept(fixture.log(), accepted));
    }
    fixture.restart_clean();
    assert_eq!(fixture.log().corrupt_ranges(), []);
}

#[test]
fn accepted_rest_of_repaired_gap_is_not_lost_after_machine_crash() {
    for seed in 0..20 {
        let ((fixture, gap), intact) = (&mut import_with_gap(), &mut flushed_log(40));
        let batches = read_batches(intact, gap.start, gap.end);
        let log = fixture.log();
        // The repair then extends the preceding segment.
        let mut config = small_config();
        config.segment_bytes *= 2;
        log.set_config(Arc::new(config)).unwrap();
        let repair = log.repair(gap.start, &batches[..1]).unwrap();
        repair.file().sync_data().unwrap();
        assert!(log.finish_repair(&repair).unwrap());
        assert!(accept(log, repair.offsets().end..gap.end));
        fixture.disk.sync_dir(&log_path()).unwrap();
        fixture.crash_machine(&mut Rng::new(seed));
        // The list of skipped gaps is only a hint, so the segment list must explain the gap too.
        remove_files(fixture, "skipped-gaps");
        fixture.open();
        assert_eq!(
            fixture.log().confirmed_corrupt_ranges().next(),
            None,
            "seed {seed}"
        );
    }
}

#[test]
fn accepted_gap_is_not_corrupt_after_a_return_to_kafka() {
    let (mut fixture, gap) = import_with_gap();
    assert!(accept(fixture.log(), gap));
    fixture.close_clean();
    open_as_kafka(&fixture.disk);
    fixture.open();
    assert_eq!(fixture.log().corrupt_ranges(), []);
}

#[test]
fn gap_from_a_second_time_under_kafka_can_be_accepted() {
    let fixture = &mut flushed_log(40);
    let bases = segment_bases(fixture);
    fixture.close_clean();
    open_as_kafka(&fixture.disk);
    write_clean_shutdown_marker_of_kafka(fixture);
    remove_files(fixture, &format!("{:020}.", bases[1]));
    fixture.open();
    assert_eq!(imported_gaps(fixture), [Offset(bases[1])..Offset(bases[2])]);
}

#[test]
fn repaired_gap_that_is_lost_again_cannot_be_accepted() {
    let ((fixture, gap), intact) = (&mut import_with_gap(), &mut flushed_log(40));
    repair_all(fixture, intact, 1);
    assert!(!accept(fixture.log(), gap.clone()));
    remove_files(fixture, &format!("{:020}.", gap.start.0));
    let now = fixture.now;
    let lost = fixture.log().isolate_missing_files(now).unwrap();
    assert_eq!(lost, slice::from_ref(gap));
    assert_eq!(imported_gaps(fixture), []);
}

/// Rewrites a segment without the batches that compaction would have removed, by their index from
/// the segment's end. Kafka's followers record nothing when they copy such a log.
fn compact(fixture: &Fixture, base: i64, removed: &[usize]) {
    let path = segment_path(base, "log");
    let batches = Vec::from_iter(Batch::split_stored(fixture.disk.content(&path).into()));
    let mut content = Vec::new();
    for (index, batch) in batches.iter().rev().enumerate().rev() {
        if !removed.contains(&index) {
            content.extend_from_slice(batch.as_ref().unwrap().bytes());
        }
    }
    fixture.disk.set_content(&path, content);
    remove_files(fixture, &format!("{base:020}.index"));
    remove_files(fixture, &format!("{base:020}.timeindex"));
}

/// Returns the unflushed log that a crash of Kafka has left, and the base offsets of its segments.
fn crashed_log_of_kafka() -> (Fixture, Vec<i64>) {
    let mut fixture = Fixture::new(small_config());
    fill(&mut fixture, 60);
    let bases = segment_bases(&fixture);
    fixture.crash_process();
    leave_to_kafka(&fixture);
    for name in fixture.disk.file_names(Path::new(ROOT)) {
        if name.starts_with(".highwater") {
            let path = Path::new(ROOT).join(name);
            fixture.disk.remove_file(&path).unwrap();
        }
    }
    (fixture, bases)
}

#[test]
fn segments_that_kafka_has_copied_with_gaps_are_exported() {
    for removed in [&[2][..], &[2, 0]] {
        let fixture = &mut flushed_log(40);
        fixture.close_clean();
        leave_to_kafka(fixture);
        compact(fixture, 0, removed);
        fixture.open();
        let (now, log) = (fixture.now, fixture.log());
        let segment = log.sealed_segment_at(Offset::ZERO, now).unwrap().unwrap();
        let export = log.export_segment(&segment).unwrap();
        export.verify(|_| {}).unwrap();
    }
}

#[test]
fn recovery_keeps_last_batch_of_segment_after_gap_of_kafka() {
    for removed in [&[1][..], &[1, 3]] {
        for is_active in [false, true] {
            let (fixture, bases) = &mut crashed_log_of_kafka();
            compact(
                fixture,
                bases[if is_active { bases.len() - 1 } else { 0 }],
                removed,
            );
            fixture.open();
            assert_eq!(fixture.log().log_end_offset(), Offset(120));
            assert_eq!(fixture.log().corrupt_ranges(), []);
        }
    }
}

#[test]
fn later_recovery_keeps_last_batch_of_segment_after_gap_of_kafka() {
    let fixture = &mut flushed_log(60);
    let bases = segment_bases(fixture);
    fixture.close_clean();
    leave_to_kafka(fixture);
    compact(fixture, 0, &[1]);
    compact(fixture, bases[bases.len() - 1], &[1]);
    fixture.open();
    fixture.crash_process();
    fixture.open();
    assert_eq!(fixture.log().corrupt_ranges(), []);
    fixture.close_clean();
    let checkpoint = Path::new(ROOT).join("recovery-point-offset-checkpoint");
    fixture.disk.remove_file(&checkpoint).unwrap();
    fixture.open();
    assert_eq!(fixture.log().corrupt_ranges(), []);
    assert_eq!(fixture.log().log_end_offset(), Offset(120));
}

/// The later segment may lack the tombstones or markers of the records in the gap.
#[test]
fn gap_before_compacted_segment_is_not_filled() {
    let fixture = &mut flushed_log(60);
    let bases = segment_bases(fixture);
    fixture.close_clean();
    leave_to_kafka(fixture);
    remove_files(fixture, &format!("{:020}.", bases[1]));
    compact(fixture, bases[3], &[2]);
    fixture.open();
    assert_eq!(fixture.log().corrupt_ranges(), []);

    // After a crash, the gap may also be a lost tail.
    let (fixture, bases) = &mut crashed_log_of_kafka();
    let lost = fixture.disk.content(&segment_path(bases[1], "log"));
    let lost = Vec::from_iter(Batch::split_stored(lost.into()).map(Result::unwrap));
    remove_files(fixture, &format!("{:020}.", bases[1]));
    compact(fixture, bases[3], &[2]);
    fixture.open();
    fixture.restart_clean();
    assert_eq!(imported_gaps(fixture), [Offset(bases[1])..Offset(bases[2])]);
    assert!(fixture.log().repair(Offset(bases[1]), &lost).is_err());
}

#[test]
fn gap_can_be_accepted_without_a_recovery_point() {
    let (fixture, bases) = &mut crashed_log_of_kafka();
    let checkpoint = Path::new(ROOT).join("recovery-point-offset-checkpoint");
    let _ = fixture.disk.remove_file(&checkpoint);
    remove_files(fixture, &format!("{:020}.", bases[1]));
    fixture.open();
    assert_eq!(imported_gaps(fixture), [Offset(bases[1])..Offset(bases[2])]);
}

#[test]
fn renamed_segment_explains_only_its_own_offsets() {
    for (is_epoch_trimmed, is_second_removed) in
        [(true, false), (true, true), (false, false), (false, true)]
    {
        let fixture = &mut flushed_log(40);
        let bases = segment_bases(fixture);
        let (second, now) = (Offset(bases[1]), fixture.now);
        let content = fixture.disk.content(&segment_path(0, "log"));
        if is_epoch_trimmed {
            fixture.log().advance_log_start(second, now).unwrap();
        }
        fixture.append(3, &["last"]);
        fixture.flush();
        fixture.crash_process();
        leave_to_kafka(fixture);
        remove_files(fixture, ".start");
        remove_files(fixture, &format!("{:020}.", 0));
        let file = fixture
            .disk
            .open(&segment_path(0, "log.deleted"), OpenMode::Create);
        file.unwrap().write_all_at(&[&content], 0).unwrap();
        if is_second_removed {
            remove_files(fixture, &format!("{:020}.", second.0));
        }
        fixture.open();
        let log = fixture.log();
        let lost = is_second_removed.then_some(second..Offset(bases[2]));
        assert_eq!(log.corrupt_ranges(), Vec::from_iter(lost));
        assert_eq!(log.log_start_offset(), second);
        assert_eq!(
            log.has_unconfirmed_start(),
            is_second_removed || !is_epoch_trimmed
        );
    }
}

/// Kafka's cleaner leaves all renamed files of the earlier segment beside the new one.
#[test]
fn completely_renamed_segment_does_not_explain_an_orphaned_index() {
    let fixture = &mut flushed_log(40);
    let bases = segment_bases(fixture);
    fixture.crash_process();
    leave_to_kafka(fixture);
    let [log, renamed_log, renamed_index] =
        ["log", "log.deleted", "timeindex.deleted"].map(|it| segment_path(bases[1], it));
    fixture.disk.rename(&log, &renamed_log).unwrap();
    fixture.disk.open(&renamed_index, OpenMode::Create).unwrap();
    Arc::make_mut(&mut fixture.config).compacted = true;
    fixture.open();
    let lost = Offset(bases[1])..Offset(bases[2]);
    assert_eq!(fixture.log().corrupt_ranges(), [lost]);
}

#[test]
fn gap_with_an_orphaned_index_cannot_be_accepted() {
    let fixture = &mut flushed_log(40);
    let bases = segment_bases(fixture);
    fixture.close_clean();
    leave_to_kafka(fixture);
    remove_files(fixture, &format!("{:020}.log", bases[1]));
    fixture.open();
    let gap = Offset(bases[1])..Offset(bases[2]);
    assert!(!accept(fixture.log(), gap.clone()));
    assert_eq!(fixture.log().corrupt_ranges(), [gap]);
}

/// A Kafka follower can roll a segment at a compaction gap in its leader's log.
#[test]
fn gap_above_the_recovery_point_is_compared_instead_of_truncated() {
    for is_compacted in [false, true] {
        let (fixture, bases) = &mut crashed_log_of_kafka();
        remove_files(fixture, &format!("{:020}.", bases[1]));
        Arc::make_mut(&mut fixture.config).compacted = is_compacted;
        fixture.open();
        fixture.restart_clean();
        assert_eq!(fixture.log().log_end_offset(), Offset(120));
        assert_eq!(imported_gaps(fixture), [Offset(bases[1])..Offset(bases[2])]);
    }
}

/// A log that is put back has lost its checkpoints, so it is recovered even after a clean shutdown.
#[test]
fn reinstated_log_is_not_truncated_at_gap_of_kafka() {
    let (fixture, bases) = &mut crashed_log_of_kafka();
    remove_files(fixture, &format!("{:020}.", bases[1]));
    write_clean_shutdown_marker_of_kafka(fixture);
    Arc::make_mut(&mut fixture.config).compacted = true;
    let (directory, now) = (fixture.open_directory(), fixture.now);
    let open = |id| {
        let (id, config) = (Some(TopicId::from_u128(id)), fixture.config.clone());
        directory.open_log(&partition(), id, config, now).unwrap()
    };
    drop(open(1));
    let (log, recovery) = open(4711);
    assert!(recovery.reinstated.is_some());
    assert_eq!(log.log_end_offset(), Offset(120));
}
