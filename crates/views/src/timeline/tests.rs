//! Tests of the timeline's sentences, filters and paging.

use serde_json::{Value, json};
use timeline_core::{Cause, Election, Event, EventId, Kind, Line, PartitionState};

use super::*;

fn add(reader: &mut TimelineReader, event: Event) {
    let sequence = u32::try_from(reader.journal.lines().count()).unwrap();
    for line in Line::encode(event, || EventId {
        node: 1,
        start: 1,
        sequence,
    }) {
        reader.journal.insert(line);
    }
}

/// Broker 2 fails after one minute, and a disk of broker 3 fills up after two.
fn reader() -> TimelineReader {
    let state = |leader, isr: &[i32]| PartitionState {
        leader: Some(leader),
        isr: isr.to_vec(),
        replicas: vec![2, 1, 3],
        is_reassigning: false,
    };
    let change = |number| Change {
        before: state(2, &[1, 2, 3]),
        after: state(1, &[1, 3]),
        election: Some(Election::Isr),
        ..Change::of(&format!("t{number}"), 0)
    };
    let mut reader = TimelineReader::default();
    let refused = |at_ms, kind| Event::new(at_ms, kind, Cause::ConnectionRefused, vec![2]);
    add(&mut reader, refused(60_000, Kind::ControllerElected));
    let changes = (0..12).map(change).collect();
    add(
        &mut reader,
        Event {
            changes,
            ..refused(60_100, Kind::BrokerFenced)
        },
    );
    add(
        &mut reader,
        Event::new(120_000, Kind::Disk, Cause::DiskFull, vec![3]),
    );
    reader
}

fn select(reader: &mut TimelineReader, query: Value) -> Result<Timeline, Failure> {
    let query: TimelineQuery = serde_json::from_value(query).unwrap();
    reader.select(&query.validate()?, SyncStatus::Current)
}

fn causes(timeline: &Timeline) -> Vec<&str> {
    timeline.entries.iter().map(|it| it.cause).collect()
}

#[test]
fn failure_and_its_elections_form_one_entry() {
    let entry = &select(&mut reader(), json!({})).unwrap().entries[1];
    assert_eq!(entry.what, "Broker 2 was fenced");
    assert!(
        entry
            .why
            .starts_with("The port of broker 2 refused connections")
    );
    let effects = [
        "Node 1 became the active controller",
        "12 partitions got a new leader",
        "The ISR of 12 partitions shrank",
    ];
    assert_eq!(entry.effects, effects);
    assert_eq!(
        entry.changes[0].description,
        "leader 2 → 1; ISR 1,2,3 → 1,3"
    );
    assert_eq!((entry.changes.len(), entry.more_changes), (10, 2));
    let by_id = select(&mut reader(), json!({"id": entry.id})).unwrap();
    assert_eq!(by_id.entries[0].changes.len(), 12);
    let by_topic = select(&mut reader(), json!({"topic": "t9"})).unwrap();
    assert_eq!(by_topic.entries[0].counts.elections, 1);
}

#[test]
fn filters_and_pages_select_matching_entries() {
    let next = select(&mut reader(), json!({"limit": 1})).unwrap().next;
    for (query, expected) in [
        (json!({"before": next}), "connection_refused"),
        (json!({"broker": 1}), "connection_refused"),
        (json!({"broker": 3}), "disk_full"),
        (json!({"kind": "disk"}), "disk_full"),
        (json!({"since": "1970-01-01T00:01:30Z"}), "disk_full"),
        (
            json!({"until": "1970-01-01T00:01:30Z"}),
            "connection_refused",
        ),
    ] {
        let timeline = select(&mut reader(), query.clone()).unwrap();
        assert_eq!(causes(&timeline), [expected], "{query}");
        assert_eq!(timeline.next, None);
    }
}

#[test]
fn gaps_match_every_topic() {
    let mut reader = reader();
    add(
        &mut reader,
        Event::new(1, Kind::Gap, Cause::EventsLost, Vec::new()),
    );
    assert_eq!(
        causes(&select(&mut reader, json!({"topic": "x"})).unwrap()),
        ["events_lost"]
    );
}

#[test]
fn invalid_queries_are_usage_errors() {
    for query in [
        json!({"since": "15"}),
        json!({"limit": 1001}),
        json!({"before": "x"}),
        json!({"id": "x"}),
        json!({"since": "1s", "until": "1h"}),
    ] {
        assert_eq!(select(&mut reader(), query).unwrap_err().exit_code(), USAGE);
    }
}

#[test]
fn follower_returns_backlog_once_and_then_late_entries() {
    let query = TimelineQuery {
        limit: Some(1),
        ..TimelineQuery::default()
    };
    let (mut reader, mut follower) = (reader(), TimelineFollower::new(query.validate().unwrap()));
    let mut poll = |reader: &mut _| follower.retain_unseen(select(reader, json!({})).unwrap());
    assert_eq!(causes(&poll(&mut reader)), ["disk_full"]);
    assert_eq!(poll(&mut reader).entries, []);
    add(
        &mut reader,
        Event::new(1, Kind::Disk, Cause::DiskSlow, vec![1]),
    );
    assert_eq!(causes(&poll(&mut reader)), ["disk_slow"]);
}

#[test]
fn replication_problems_name_the_leader() {
    let state = |isr: &[i32]| PartitionState {
        leader: Some(2),
        isr: isr.to_vec(),
        replicas: vec![2, 1, 3],
        is_reassigning: false,
    };
    let why = |cause, isr: &[i32]| {
        let mut event = Event::new(1, Kind::Partitions, cause, vec![1]);
        event.changes.push(Change {
            before: state(&[1, 2, 3]),
            after: state(isr),
            ..Change::of("t", 0)
        });
        let mut reader = TimelineReader::default();
        add(&mut reader, event);
        let timeline = select(&mut reader, json!({"broker": 2})).unwrap();
        timeline.entries[0].why.clone()
    };
    assert_eq!(
        why(Cause::FollowerStoppedFetching, &[2, 3]),
        "Leader 2 processed no recent fetch from broker 1"
    );
    assert!(why(Cause::FollowerStoppedFetching, &[2]).ends_with("check the leader first"));
    assert_eq!(
        why(Cause::LeaderUnreachable, &[2, 3]),
        "Broker 1 could not reach leader 2, although both were running"
    );
}
