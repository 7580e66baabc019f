//! Transactions and producers whose batches were in a gap of an imported log.

use environment::Disk as _;
use partition_log::TransactionOutcomes;
use records::{BatchBuilder, EndTransactionMarker};
use types::{Offset, ProducerEpoch, ProducerId, Timestamp};

use crate::derived_state::{aborted_transactions, append, producers};
use crate::imported_logs::{fill_gap, import_without};
use crate::missing_files::remove_files;
use crate::support::scrubbing::{read_batches, segment_bases};
use crate::support::{Fixture, segment_path, small_config};

const NO_OTHER_REPLICA: TransactionOutcomes = TransactionOutcomes {
    have_ended: false,
    aborted: Vec::new(),
};

/// A flushed log with one transaction, which starts in the first segment and ends in the second.
fn log_with_marker_in_second_segment(committed: bool, expires_producer: bool) -> Fixture {
    let mut fixture = Fixture::new(small_config());
    let (id, epoch) = (ProducerId(5), ProducerEpoch(0));
    let builder = BatchBuilder::new(Offset(0)).producer(id, epoch, 0);
    let mut builder = builder.transactional();
    builder.append(Timestamp(1000), None, Some(b"x"), &[]);
    append(&mut fixture, &builder.build());
    while fixture.log().segment_count() < 2 {
        fixture.append(0, &["filler"]);
    }
    let marker = EndTransactionMarker {
        committed,
        coordinator_epoch: 1,
    };
    append(
        &mut fixture,
        &marker.to_batch(Offset(0), Timestamp(1000), id, epoch),
    );
    while expires_producer && !producers(&mut fixture).is_empty() {
        fixture.log().expire_producers(Timestamp(i64::MAX / 2), 0);
    }
    while fixture.log().segment_count() < 5 {
        fixture.append(0, &["filler"]);
    }
    fixture.flush();
    fixture
}

fn is_stable(fixture: &mut Fixture) -> bool {
    (producers(fixture).iter()).all(|it| it.transaction_first_offset.is_none())
}

#[test]
fn transaction_stays_closed_if_its_marker_was_in_an_accepted_gap() {
    for expires_producer in [false, true] {
        let fixture = &mut log_with_marker_in_second_segment(true, expires_producer);
        let intact = &mut log_with_marker_in_second_segment(true, expires_producer);
        let [lost, rest] = import_without(fixture, [1, 2]);
        let markers = fixture
            .log()
            .accept_imported_gap(lost, Some(&NO_OTHER_REPLICA));
        assert_eq!(markers.unwrap(), Some(1));
        fill_gap(fixture, intact, rest);
        assert!(is_stable(fixture));

        fixture.close_clean();
        remove_files(fixture, ".snapshot");
        fixture.open();
        assert!(is_stable(fixture));
        assert_eq!(fixture.log().corrupt_ranges(), []);
    }
}

#[test]
fn segments_that_are_put_back_supersede_the_new_markers() {
    for is_clean in [true, false] {
        let [fixture, intact] =
            &mut [(); 2].map(|()| log_with_marker_in_second_segment(false, false));
        let bases = segment_bases(fixture);
        let [second, third] = import_without(fixture, [1, 2]);
        let gap = second.start..third.end;
        let markers = fixture
            .log()
            .accept_imported_gap(gap, Some(&NO_OTHER_REPLICA));
        assert_eq!(markers.unwrap(), Some(1));
        match is_clean {
            true => fixture.close_clean(),
            false => fixture.crash_process(),
        }
        for &base in &bases[1..3] {
            let path = segment_path(base, "log");
            let content = intact.disk.content(&path);
            fixture.disk.write_atomically(&path, &content).unwrap();
        }
        fixture.open();
        assert_eq!(fixture.log().corrupt_ranges(), []);
        assert!(!fixture.log().has_older_segment() && !fixture.log().has_lost_files());
        let read = |it| read_batches(it, Offset::ZERO, third.end);
        assert_eq!(aborted_transactions(fixture), aborted_transactions(intact));
        assert!(read(fixture) == read(intact));
    }
}

#[test]
fn no_marker_is_written_if_the_rest_of_the_gap_may_abort_the_transaction() {
    let aborted = TransactionOutcomes {
        have_ended: true,
        aborted: vec![ProducerId(5)],
    };
    for outcomes in [None, Some(&aborted)] {
        let fixture = &mut log_with_marker_in_second_segment(true, false);
        let [lost, _] = import_without(fixture, [1, 2]);
        let markers = fixture.log().accept_imported_gap(lost, outcomes);
        assert_eq!(markers.unwrap(), Some(0));
    }
}

#[test]
fn acceptance_applies_the_marker_of_an_earlier_repair() {
    let fixture = &mut log_with_marker_in_second_segment(true, false);
    let intact = &mut log_with_marker_in_second_segment(true, false);
    let [repaired, lost] = import_without(fixture, [1, 2]);
    fixture.close_clean();
    remove_files(fixture, ".snapshot");
    fixture.open();
    assert!(!is_stable(fixture));
    fill_gap(fixture, intact, repaired);
    let markers = fixture
        .log()
        .accept_imported_gap(lost, Some(&NO_OTHER_REPLICA));
    assert_eq!(markers.unwrap(), Some(0));
    assert_eq!(producers(fixture), producers(intact));
}

#[test]
fn acceptance_keeps_the_sequences_of_batches_in_the_gap() {
    let fixture = &mut Fixture::new(small_config());
    let write = |fixture: &mut Fixture, batches: &[(i64, i16, i32)], segments| {
        for &(id, epoch, sequence) in batches {
            let builder = BatchBuilder::new(Offset(0));
            let mut builder = builder.producer(ProducerId(id), ProducerEpoch(epoch), sequence);
            builder.append(Timestamp(1000), None, Some(b"x"), &[]);
            append(fixture, &builder.build());
        }
        while fixture.log().segment_count() < segments {
            fixture.append(0, &["filler"]);
        }
    };
    write(fixture, &[(5, 0, 0), (6, 0, 0)], 2);
    write(fixture, &[(5, 0, 1), (6, 1, 0), (7, 0, 0)], 5);
    let expected = producers(fixture);
    for offsets in import_without(fixture, [1, 2]) {
        let markers = fixture
            .log()
            .accept_imported_gap(offsets, Some(&NO_OTHER_REPLICA));
        assert_eq!(markers.unwrap(), Some(0));
    }
    assert_eq!(producers(fixture), expected);
    fixture.restart_clean();
    assert_eq!(producers(fixture), expected);
}

#[test]
fn reopened_gap_includes_the_offsets_of_the_new_markers() {
    let [fixture, intact] = &mut [(); 2].map(|()| log_with_marker_in_second_segment(false, false));
    let [second, third] = import_without(fixture, [1, 2]);
    let (log, gap) = (fixture.log(), second.start..third.end);
    let markers = log.accept_imported_gap(gap.clone(), Some(&NO_OTHER_REPLICA));
    assert_eq!(markers.unwrap(), Some(1));
    let skipped = log.skipped_gaps().remove(0);
    assert_eq!(skipped, gap.start.next()..gap.end);
    assert!(log.reopen_skipped_gap(&skipped).unwrap());
    fixture.crash_process();
    fixture.open();
    assert!(
        fixture
            .log()
            .imported_gaps()
            .map(|it| it.offsets)
            .eq([gap.clone()])
    );
    fill_gap(fixture, intact, gap);
    assert_eq!(aborted_transactions(fixture), aborted_transactions(intact));
}
