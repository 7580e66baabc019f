//! Tests with epochs and offsets that no correct leader sends.

use quorum_core::LogView;
use types::LeaderEpoch;

use super::*;

fn single_voter() -> (TestQuorum, ControllerEpoch) {
    let mut quorum = TestQuorum::new(1, 8);
    quorum.campaign(0);
    let (_, epoch) = wait_for_leader(&mut quorum);
    (quorum, epoch)
}

#[test]
fn fetched_batch_of_future_epoch_is_rejected() {
    let (mut quorum, epoch) = single_voter();
    let (now, log) = (quorum.now, &mut quorum.members[0].store.log);
    let end = log.end();
    let batch =
        crate::batch::encode_batch(end.offset, epoch.next(), now.wall, &records(Ticket(1), 1));
    assert!(log.append_fetched(batch, end.epoch, now).is_err());
    assert_eq!(log.end(), end);
}

#[test]
fn truncation_inside_batch_removes_whole_batch() {
    let (mut quorum, epoch) = single_voter();
    let (now, log) = (quorum.now, &mut quorum.members[0].store.log);
    let end = log.end();
    log.append(LeaderEpoch(epoch.0), records(Ticket(1), 3), now)
        .expect("appended");
    log.truncate(end.offset.next(), now).expect("truncated");
    assert_eq!(log.end(), end);
}
