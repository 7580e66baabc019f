//! Tests for recovery from a corrupt log or snapshot.

use super::*;

#[test]
fn corrupt_log_is_durably_replaced_by_snapshot() {
    for (is_last, at) in [
        (false, 14),
        (false, 1_000),
        (true, 3),
        (true, 14),
        (true, 40),
    ] {
        let mut quorum = TestQuorum::new(1, 8);
        quorum.campaign(0);
        let (_, epoch) = wait_for_leader(&mut quorum);
        for ticket in 1..=40 {
            quorum.commit(0, epoch, Ticket(ticket), records(Ticket(ticket), 2));
            quorum.advance(Duration::from_millis(3));
        }
        let disk = quorum.members[0].disk.clone();
        let mut segments = disk.files_below(&directory());
        segments.retain(|path| path.ends_with(".log"));
        let segment = if is_last {
            segments.last()
        } else {
            segments.first()
        };
        let flipped = disk.flip_bit(Path::new(segment.expect("one")), at, 2);
        flipped.expect("offset is within the file");
        quorum.advance(SCRUB_INTERVAL);
        assert!(quorum.members[0].store.needs_snapshot());
        let (offset, ..) = *view_of(&quorum, 0).log.last().expect("records");
        let last = LogPosition {
            epoch: types::LeaderEpoch(epoch.0),
            offset,
        };
        let content = records(Ticket(77), 3);
        quorum.save_snapshot(0, last, &content);
        assert!(!quorum.members[0].store.needs_snapshot(), "byte {at}");
        quorum.commit(0, epoch, Ticket(41), records(Ticket(41), 2));
        quorum.advance(SCRUB_INTERVAL);
        assert!(!quorum.members[0].store.needs_snapshot());
        quorum.restart(0);
        let StoreEvent::Snapshot {
            records: restored, ..
        } = &quorum.events(0)[0]
        else {
            panic!("the snapshot comes first");
        };
        assert_eq!(restored, &content, "byte {at}");
    }
}

#[test]
fn corrupt_or_missing_snapshot_is_rewritten() {
    for is_missing in [false, true] {
        let mut quorum = TestQuorum::new(1, 8);
        quorum.campaign(0);
        let (_, epoch) = wait_for_leader(&mut quorum);
        quorum.commit(0, epoch, Ticket(1), records(Ticket(1), 2));
        quorum.advance(Duration::from_millis(3));
        let (offset, ..) = *view_of(&quorum, 0).log.last().expect("records");
        let last = LogPosition {
            epoch: types::LeaderEpoch(epoch.0),
            offset,
        };
        let content = records(Ticket(77), 3);
        let save_snapshot = |quorum: &mut TestQuorum| {
            quorum.save_snapshot(0, last, &content);
            quorum.members[0].store.needs_snapshot()
        };
        assert!(!save_snapshot(&mut quorum));
        let disk = quorum.members[0].disk.clone();
        let mut files = disk.files_below(&directory());
        files.retain(|path| path.ends_with(".checkpoint"));
        let path = Path::new(files.first().expect("one"));
        match is_missing {
            true => disk.remove_file(path).expect("removed"),
            false => disk
                .flip_bit(path, 150, 2)
                .expect("offset is within the file"),
        }
        quorum.advance(SCRUB_INTERVAL);
        assert!(quorum.members[0].store.needs_snapshot());
        assert!(!save_snapshot(&mut quorum));
        quorum.advance(SCRUB_INTERVAL);
        assert!(!quorum.members[0].store.needs_snapshot());
        quorum.restart(0);
        let StoreEvent::Snapshot {
            records: restored, ..
        } = &quorum.events(0)[0]
        else {
            panic!("the snapshot comes first");
        };
        assert_eq!(restored, &content);
    }
}
