//! Tests for taking and fetching snapshots.

use super::*;

#[test]
fn restarted_member_recovers_from_snapshot_and_log() {
    let mut quorum = TestQuorum::new(1, 8);
    quorum.campaign(0);
    let (_, epoch) = wait_for_leader(&mut quorum);
    for ticket in 1..=40 {
        quorum.commit(0, epoch, Ticket(ticket), records(Ticket(ticket), 2));
        quorum.advance(Duration::from_millis(3));
    }
    let before = view_of(&quorum, 0).log;
    let (at, _, _) = before[49].clone();
    let snapshot: Vec<Record> = (0..3).flat_map(|it| records(Ticket(900 + it), 1)).collect();
    let last = LogPosition {
        epoch: types::LeaderEpoch(epoch.0),
        offset: at,
    };
    quorum.save_snapshot(0, last, &snapshot);
    quorum.restart(0);
    let StoreEvent::Snapshot {
        last_offset,
        records: restored,
        ..
    } = &quorum.events(0)[0]
    else {
        panic!("the snapshot comes first");
    };
    assert_eq!((*last_offset, restored), (at, &snapshot));
    quorum.members[0].events.remove(0);
    quorum.campaign(0);
    wait_for(&mut quorum, "the member is re-elected", |quorum| {
        quorum
            .events(0)
            .iter()
            .any(|event| matches!(event, StoreEvent::Elected { .. }))
    });
    let names: Vec<_> = quorum
        .events(0)
        .iter()
        .filter_map(|event| match event {
            StoreEvent::Batch(batch) => Some(batch.records.iter().map(crate::tests::topic_name)),
            _ => None,
        })
        .flatten()
        .collect();
    let expected: Vec<_> = before[50..]
        .iter()
        .map(|(_, _, name)| name.clone())
        .collect();
    assert_eq!(names, expected);
}

#[test]
fn lagging_member_fetches_snapshot() {
    let mut quorum = TestQuorum::new(3, 9);
    campaign_all(&mut quorum);
    let (leader, epoch) = wait_for_leader(&mut quorum);
    quorum.advance(Duration::from_millis(50));
    let lagging = (leader + 1) % 3;
    quorum
        .isolated_until
        .insert(lagging, quorum.now.instant + Duration::from_secs(2));
    for ticket in 1..=60 {
        quorum.commit(leader, epoch, Ticket(ticket), records(Ticket(ticket), 2));
        quorum.advance(Duration::from_millis(4));
    }
    let log = view_of(&quorum, leader).log;
    let (at, epoch, _) = log[109].clone();
    let last = LogPosition {
        epoch: types::LeaderEpoch(epoch.0),
        offset: at,
    };
    let content = records(Ticket(77), 30);
    quorum.save_snapshot(leader, last, &content);
    wait_for(&mut quorum, "the snapshot arrives", |quorum| {
        quorum
            .events(lagging)
            .iter()
            .any(|event| matches!(event, StoreEvent::Snapshot { .. }))
    });
    let snapshot = quorum.events(lagging).iter().find_map(|event| match event {
        StoreEvent::Snapshot {
            last_offset,
            records,
            ..
        } => Some((*last_offset, records.clone())),
        _ => None,
    });
    assert_eq!(snapshot, Some((at, content)));
    wait_for(
        &mut quorum,
        "the batches after the snapshot arrive",
        |quorum| {
            let last = log.last().map(|(at, _, _)| *at);
            quorum.events(lagging).iter().any(|event| match event {
                StoreEvent::Batch(batch) => Some(batch.last_offset) == last,
                _ => false,
            })
        },
    );
}
