//! Transactions that were open at the start of a gap in an imported log.

use environment::Disk;
use records::{Batch, BatchBuilder};
use scenarios::{
    Fixture, Layout, TxnResult, fetch_request, member_index, produce_request, txn_marker_request,
};
use types::{Offset, ProducerEpoch, ProducerId};

use crate::imported_gaps::{leave_to_kafka, start_members};
use crate::one_partition::{TOPIC, partition_dir, put, segment_path, start_partition_in};
use crate::skipped_gaps::Backup;

const PRODUCER: (i64, i16) = (7, 0);

#[derive(Clone, Copy)]
enum Step {
    Plain,
    Transactional,
    End(TxnResult),
}

use Step::{Plain, Transactional};

const COMMIT: Step = Step::End(TxnResult::Commit);
const ABORT: Step = Step::End(TxnResult::Abort);

/// Writes one segment for each step, and two more.
fn write_log(replicas: &[i32], steps: &[Step]) -> Fixture {
    let properties = "transaction.partition.verification.enable=false\n";
    let configs = [("cleanup.policy", "delete")];
    let mut fixture = start_partition_in(Layout::Combined(3), properties, replicas, &configs);
    let mut sequence = 0;
    for step in steps.iter().chain(&[Plain, Plain]) {
        match *step {
            Plain => put(&mut fixture, "key", Some("value")),
            Transactional => {
                let (id, epoch) = (ProducerId(PRODUCER.0), ProducerEpoch(PRODUCER.1));
                let batch = BatchBuilder::new(Offset::ZERO).producer(id, epoch, sequence);
                let mut batch = batch.transactional();
                batch.append(fixture.cluster.simulation.wall(), None, Some(b"value"), &[]);
                let mut request = produce_request(TOPIC, 0, batch.build());
                request.transactional_id = Some("writer".into());
                assert_eq!(fixture.produce_to(0, &request).error_code, 0);
                sequence += 1;
            }
            Step::End(result) => {
                let response = fixture.send_to(0, 1, &txn_marker_request(TOPIC, PRODUCER, result));
                assert_eq!(response.markers[0].topics[0].partitions[0].error_code, 0);
            }
        }
        fixture.run_for_ms(300);
    }
    fixture
}

/// Returns the offsets of the transactional records that `read_committed` gets from `member`.
fn committed_offsets(fixture: &mut Fixture, member: usize) -> Vec<i64> {
    let (mut offsets, mut next, mut is_aborted) = (Vec::new(), 0, false);
    loop {
        let mut request = fetch_request(TOPIC, 0, next);
        request.isolation_level = 1;
        let fetched = fixture.fetch_from(member, &request);
        assert_eq!(fetched.error_code, 0, "node {member}");
        assert_eq!(fetched.last_stable_offset, fetched.high_watermark);
        let bytes = fetched.records.unwrap_or_default().into_bytes();
        let Some(batch) = Batch::split_stored(bytes.expect("readable records")).next() else {
            return offsets;
        };
        let header = *batch.expect("a valid batch").header();
        let mut aborted = fetched.aborted_transactions.iter().flatten();
        is_aborted |= aborted.any(|it| it.first_offset <= header.base_offset.0);
        is_aborted &= !header.is_control();
        if header.is_transactional() && !header.is_control() && !is_aborted {
            offsets.push(header.base_offset.0);
        }
        next = header.next_offset().0;
    }
}

/// Imports the log on the first two brokers, and lets the third one copy it and lead.
#[track_caller]
fn assert_committed_after_import(steps: &[Step], lost: [&[i64]; 2], expected: &[i64]) {
    let fixture = &mut write_log(&[1, 2], steps);
    leave_to_kafka(fixture, [lost[0], lost[1], &[]]);
    assert_committed_after_start(fixture, expected);
}

#[track_caller]
fn assert_committed_after_start(fixture: &mut Fixture, expected: &[i64]) {
    start_members(fixture, &[0, 1, 2]);
    fixture.reassign(TOPIC, &[3, 1, 2]);
    fixture.run_for_secs(20);
    for member in [0, 1] {
        fixture.stop_node(member);
        start_members(fixture, &[member]);
    }
    assert_eq!(member_index(fixture.partition(TOPIC, 0).leader), 2);
    fixture.run_for_secs(80);
    for member in 0..3 {
        assert_eq!(committed_offsets(fixture, member), expected, "{member}");
    }
}

#[test]
fn transaction_that_ended_in_gap_is_committed_on_new_replica() {
    assert_committed_after_import(&[Transactional, COMMIT], [&[1], &[1]], &[0]);
}

#[test]
fn transaction_that_ended_in_gap_does_not_join_the_next_one() {
    let steps = [Transactional, COMMIT, Transactional, ABORT];
    for lost in [[&[1][..], &[1]], [&[1, 2, 3], &[1]], [&[1], &[1, 2, 3]]] {
        assert_committed_after_import(&steps, lost, &[0]);
    }
}

#[test]
fn transaction_that_is_aborted_after_gap_stays_aborted() {
    let steps = [Transactional, Plain, Transactional, ABORT];
    for lost in [[&[1][..], &[1]], [&[1, 2, 3], &[1]], [&[1], &[1, 2, 3]]] {
        assert_committed_after_import(&steps, lost, &[]);
    }
}

#[test]
fn replicas_agree_if_one_has_lost_its_snapshots() {
    let idle = &[Transactional, COMMIT][..];
    let next_aborted = &[Transactional, COMMIT, Transactional, ABORT][..];
    let aborted = &[Transactional, Plain, Transactional, ABORT][..];
    for (steps, last_lost, expected) in [
        (idle, 2, &[0][..]),
        (idle, 9, &[0]),
        (next_aborted, 4, &[0]),
        (next_aborted, 9, &[0]),
        (aborted, 4, &[]),
        (aborted, 9, &[]),
    ] {
        for member in [0, 1] {
            println!("{} steps, node {member}, up to {last_lost}", steps.len());
            let fixture = &mut write_log(&[1, 2], steps);
            leave_to_kafka(fixture, [&[1], &[1], &[]]);
            for base in 0..=last_lost {
                let snapshot = segment_path(base).with_extension("snapshot");
                let _ = fixture.disk(member).remove_file(&snapshot);
            }
            assert_committed_after_start(fixture, expected);
        }
    }
}

#[test]
fn marker_that_returns_on_one_replica_replaces_the_new_ones() {
    for member in 0..3 {
        let fixture = &mut write_log(&[1, 2], &[Transactional, Plain, ABORT, Plain]);
        let backup = Backup::take(fixture, 4);
        leave_to_kafka(fixture, [&[1, 2, 3], &[1, 2, 3], &[]]);
        assert_committed_after_start(fixture, &[0]);
        backup.restart_with(fixture, member, &[1, 2, 3]);
        for member in 0..3 {
            assert_eq!(committed_offsets(fixture, member), [0; 0], "{member}");
        }
    }
}

/// The leader has lost its list of gaps, so it keeps its new marker.
#[test]
fn new_marker_of_another_replica_does_not_fill_a_gap() {
    let fixture = &mut write_log(&[1, 2], &[Transactional, Plain, ABORT, Plain]);
    let backup = Backup::take(fixture, 4);
    leave_to_kafka(fixture, [&[1, 2, 3], &[1, 2, 3], &[]]);
    assert_committed_after_start(fixture, &[0]);
    fixture.stop_node(2);
    let list = partition_dir().join("skipped-gaps");
    fixture.disk(2).remove_file(&list).unwrap();
    start_members(fixture, &[2]);
    backup.restart_with(fixture, 0, &[1, 2, 3]);
    assert_eq!(member_index(fixture.partition(TOPIC, 0).leader), 2);
    assert_eq!(committed_offsets(fixture, 1), [0; 0]);
}
