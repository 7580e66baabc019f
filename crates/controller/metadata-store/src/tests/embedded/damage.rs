//! Tests for recovery from a corrupt log or snapshot.

use super::*;

#[test]
fn corrupt_log_is_replaced_by_snapshot_and_survives_restart() {
    for (is_last, at) in [
        (false, 14),
        (false, 1_000),
        (true, 3),
        (true, 14),
        (true, 40),
    ] {
        let mut quorum = Quorum::new(1, 8);
        quorum.contest(0);
        let (_, epoch) = winner(&mut quorum);
        for ticket in 1..=40 {
            quorum.commit(0, epoch, Ticket(ticket), records(Ticket(ticket), 2));
            quorum.pass(Duration::from_millis(3));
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
        quorum.pass(SCRUBBED_WITHIN);
        assert!(quorum.members[0].store.wants_snapshot());
        let (offset, ..) = *account(&quorum, 0).log.last().expect("records");
        let last = LogPosition {
            epoch: types::LeaderEpoch(epoch.0),
            offset,
        };
        let content = records(Ticket(77), 3);
        quorum.keep_snapshot(0, last, &content);
        assert!(!quorum.members[0].store.wants_snapshot(), "byte {at}");
        quorum.commit(0, epoch, Ticket(41), records(Ticket(41), 2));
        quorum.pass(SCRUBBED_WITHIN);
        assert!(!quorum.members[0].store.wants_snapshot());
        quorum.restart(0);
        let StoreEvent::Snapshot { records: kept, .. } = &quorum.reported(0)[0] else {
            panic!("the snapshot comes first");
        };
        assert_eq!(kept, &content, "byte {at}");
    }
}

#[test]
fn corrupt_or_missing_snapshot_is_rewritten() {
    for is_gone in [false, true] {
        let mut quorum = Quorum::new(1, 8);
        quorum.contest(0);
        let (_, epoch) = winner(&mut quorum);
        quorum.commit(0, epoch, Ticket(1), records(Ticket(1), 2));
        quorum.pass(Duration::from_millis(3));
        let (offset, ..) = *account(&quorum, 0).log.last().expect("records");
        let last = LogPosition {
            epoch: types::LeaderEpoch(epoch.0),
            offset,
        };
        let content = records(Ticket(77), 3);
        let keep = |quorum: &mut Quorum| {
            quorum.keep_snapshot(0, last, &content);
            quorum.members[0].store.wants_snapshot()
        };
        assert!(!keep(&mut quorum));
        let disk = quorum.members[0].disk.clone();
        let mut files = disk.files_below(&directory());
        files.retain(|path| path.ends_with(".checkpoint"));
        let path = Path::new(files.first().expect("one"));
        match is_gone {
            true => disk.remove_file(path).expect("removed"),
            false => disk
                .flip_bit(path, 150, 2)
                .expect("offset is within the file"),
        }
        quorum.pass(SCRUBBED_WITHIN);
        assert!(quorum.members[0].store.wants_snapshot());
        assert!(!keep(&mut quorum));
        quorum.pass(SCRUBBED_WITHIN);
        assert!(!quorum.members[0].store.wants_snapshot());
        quorum.restart(0);
        let StoreEvent::Snapshot { records: kept, .. } = &quorum.reported(0)[0] else {
            panic!("the snapshot comes first");
        };
        assert_eq!(kept, &content);
    }
}
