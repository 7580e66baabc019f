//! A replica that copies a compacted log learns where its leader epochs end.

use partition_log::ReadRequest;
use records::Batch;
use types::{LeaderEpoch, Offset};

use super::{CompactionFixture, OPTIONS, config};

/// Returns a log with 20 updates of one key in each of the epochs 2, 5 and 7.
fn log_with_three_epochs() -> CompactionFixture {
    let mut fixture = CompactionFixture::new(config());
    for epoch in [2, 5, 7] {
        fixture.epoch = epoch;
        for update in 0..20 {
            fixture.append(&[(Some(1), Some(update.to_string()))]);
        }
    }
    fixture.flush();
    fixture
}

fn compacted(mut fixture: CompactionFixture) -> CompactionFixture {
    fixture.run_cleaning(i64::MAX, &OPTIONS).unwrap().unwrap();
    assert!(fixture.records().keys().all(|offset| *offset > 40));
    fixture
}

fn copy_of(leader: &mut CompactionFixture, start: Offset) -> CompactionFixture {
    let mut copy = CompactionFixture::new(config());
    let now = copy.now;
    copy.log().truncate_fully_and_start_at(start, now).unwrap();
    replicate_from(copy, leader)
}

fn replicate_from(
    mut copy: CompactionFixture,
    leader: &mut CompactionFixture,
) -> CompactionFixture {
    let (now, up_to) = (copy.now, leader.log().log_end_offset());
    while copy.log().log_end_offset() < up_to {
        let request = ReadRequest {
            from: copy.log().log_end_offset(),
            up_to,
            bytes_max: 1 << 20,
            at_least_one: true,
        };
        let read = leader.log().read(&request).unwrap().records;
        let batches = Batch::split(read.into_bytes().unwrap());
        let batches: Vec<_> = batches.map(Result::unwrap).collect();
        copy.log().append_as_follower(&batches, now).unwrap();
    }
    copy
}

#[test]
fn copy_of_compacted_log_has_correct_epoch_end_offsets() {
    let mut leader = compacted(log_with_three_epochs());
    for start in 0..60 {
        let mut copy = copy_of(&mut leader, Offset(start));
        for (epoch, end) in [(1, 0), (2, 20), (4, 20), (5, 40), (7, 60)] {
            let epoch_end = copy.log().end_of_epoch(LeaderEpoch(epoch)).unwrap();
            assert_eq!(
                epoch_end.unwrap().end_offset,
                Offset(start.max(end)),
                "epoch {epoch} in a copy from offset {start}"
            );
        }
    }
}

#[test]
fn follower_detects_epoch_change_at_log_start_offset_of_leader() {
    let mut leader = log_with_three_epochs();
    let now = leader.now;
    leader.log().advance_log_start(Offset(20), now).unwrap();
    let mut follower = CompactionFixture::new(config());
    follower.epoch = 2;
    for update in 0..20 {
        follower.append(&[(Some(1), Some(update.to_string()))]);
    }
    let mut follower = replicate_from(follower, &mut compacted(leader));
    let epoch_end = follower.log().end_of_epoch(LeaderEpoch(2)).unwrap();
    assert_eq!(epoch_end.unwrap().end_offset, Offset(20));
}
