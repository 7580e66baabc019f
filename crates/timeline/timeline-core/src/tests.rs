//! Tests of the encoding, the journal and the grouping.

use crate::*;

fn shrink(topic: &str, partition: i32) -> Change {
    let state = |isr: &[i32]| PartitionState {
        leader: Some(1),
        isr: isr.to_vec(),
        replicas: vec![1, 2, 3],
        is_reassigning: false,
    };
    Change {
        epoch: 4,
        before: state(&[1, 2, 3]),
        after: state(&[1, 3]),
        ..Change::of(topic, partition)
    }
}

fn event(at_ms: i64, kind: Kind, cause: Cause, changes: Vec<Change>) -> Event {
    Event {
        changes,
        ..Event::new(at_ms, kind, cause, vec![2])
    }
}

fn fencing(at_ms: i64, changes: Vec<Change>) -> Event {
    event(at_ms, Kind::BrokerFenced, Cause::ConnectionRefused, changes)
}

fn encode(start: u64, events: impl IntoIterator<Item = Event>) -> Vec<Line> {
    let mut ids = (0..).map(|sequence| EventId {
        node: 1,
        start,
        sequence,
    });
    let lines = events
        .into_iter()
        .flat_map(|it| Line::encode(it, || ids.next().unwrap()));
    lines.collect()
}

fn journal(lines: impl IntoIterator<Item = Line>) -> Journal {
    let mut journal = Journal::default();
    for line in lines {
        journal.insert(line);
    }
    journal
}

fn incidents(events: impl IntoIterator<Item = Event>) -> Vec<Incident> {
    group_events(journal(encode(0, events)).events())
}

fn causes(events: impl IntoIterator<Item = Event>) -> Vec<Cause> {
    incidents(events).iter().map(|it| it.cause).collect()
}

fn copy_missing(from: &Journal, to: &mut Journal) {
    loop {
        let (lines, has_more) = from.missing_from(to.cursor());
        let sent = Message {
            cursor: from.cursor().clone(),
            lines,
            has_more,
            status: SyncStatus::Current,
        };
        let strings = sent.encode();
        assert!(strings.iter().all(|it| i16::try_from(it.len()).is_ok()));
        assert_eq!(
            Message::decode(strings.iter().map(String::as_str)).as_ref(),
            Some(&sent)
        );
        assert!(sent.lines.into_iter().all(|line| to.insert(line)));
        if !has_more {
            return;
        }
    }
}

#[test]
fn line_format_is_stable() {
    let text = "1.ab.0 7 broker_fenced session_expired 2 3/9/3/12  0 a b\tt 0,5 4 2/2/2,1/r \
                1/1/2,1/ elr c d";
    let event = Line::parse(text).unwrap().decode().unwrap();
    assert_eq!(event.changes[0].election, Some(Election::Elr));
    assert_eq!(encode(0xab, [event])[0].text(), text);
}

#[test]
fn separators_in_details_cannot_add_changes() {
    let detail = "x\tt 0 0 /// ///  \ny".to_owned();
    let lines = encode(
        0,
        [Event {
            detail,
            ..fencing(1, Vec::new())
        }],
    );
    assert_eq!(lines[0].decode().unwrap().changes, []);
}

#[test]
fn huge_failover_is_one_bounded_incident_with_exact_count() {
    let changes = (0..30_000).map(|it| shrink(&format!("topic-{it}"), 0));
    let incidents = incidents([fencing(1, changes.collect())]);
    assert_eq!(incidents.len(), 1);
    let listed = incidents[0].changes.len();
    assert!((10_000..30_000).contains(&listed), "{listed}");
    assert_eq!(listed + incidents[0].omitted_partitions, 30_000);
}

#[test]
fn full_journal_evicts_oldest_events_and_does_not_fetch_them_again() {
    let lines = encode(0, (0..20_000).map(|at_ms| fencing(at_ms, Vec::new())));
    let full = journal(lines.clone());
    assert!(full.lines().count() < 20_000);
    assert_eq!(full.lines().last(), lines.last());
    let old = journal(lines[..10].to_vec());
    assert_eq!(old.missing_from(full.cursor()), (Vec::new(), false));
    let mut copy = Journal::default();
    copy_missing(&full, &mut copy);
    assert!(copy.lines().eq(full.lines()));
}

#[test]
fn cursor_stays_bounded_after_many_restarts() {
    let start = |it: u32| encode(u64::MAX - u64::from(it), [fencing(it.into(), Vec::new())]);
    let mut copy = Journal::default();
    copy_missing(&journal((0..2_000).flat_map(start)), &mut copy);
    assert_eq!(copy.lines().count(), 512);
}

#[test]
fn corrupt_line_is_gap_until_another_journal_supplies_it() {
    let lines = encode(0, [1_111, 2_222, 3_333].map(|it| fencing(it, Vec::new())));
    let content = Line::encode_file(&lines).replace(" 2222 ", " 2223 ");
    let mut loaded = journal(Line::decode_file(content.as_bytes()));
    assert_eq!(group_events(loaded.events())[1].cause, Cause::EventsLost);
    copy_missing(&journal(lines.clone()), &mut loaded);
    assert!(loaded.lines().eq(&lines));
}

#[test]
fn gap_disappears_when_its_events_arrive() {
    let with_span = |from, to, event| Event {
        span: Some(LogSpan {
            after: (1, from),
            through: (1, to),
        }),
        ..event
    };
    let gap = with_span(5, 9, event(2, Kind::Gap, Cause::EventsLost, Vec::new()));
    let earlier = with_span(3, 5, fencing(1, Vec::new()));
    assert!(causes([earlier, gap.clone()]).contains(&Cause::EventsLost));
    let late = with_span(5, 9, fencing(1, Vec::new()));
    assert_eq!(causes([late, gap]), [Cause::ConnectionRefused]);
}

#[test]
fn shrink_takes_only_explanation_of_same_partition_and_epoch() {
    let stale = Change {
        epoch: 3,
        ..shrink("t", 1)
    };
    let both = vec![shrink("t", 0), shrink("t", 1)];
    let incidents = incidents([
        event(
            1,
            Kind::Explanation,
            Cause::FollowerLagged,
            vec![shrink("t", 0), stale],
        ),
        event(2, Kind::Partitions, Cause::LeaderRequest, both),
    ]);
    let actual: Vec<_> = incidents
        .into_iter()
        .map(|it| (it.cause, it.changes))
        .collect();
    let unexplained = (Cause::LeaderRequest, vec![shrink("t", 1)]);
    assert_eq!(
        actual,
        [unexplained, (Cause::FollowerLagged, vec![shrink("t", 0)])]
    );
}

#[test]
fn hung_disk_and_requested_fencing_are_one_incident() {
    let hang = event(1, Kind::Disk, Cause::DiskHung, Vec::new());
    let fenced = event(2, Kind::BrokerFenced, Cause::FenceRequested, Vec::new());
    assert_eq!(causes([fenced.clone()]), [Cause::FenceRequested]);
    assert_eq!(causes([hang, fenced]), [Cause::DiskHung]);
}

#[test]
fn repeated_failures_are_separate_incidents() {
    assert_eq!(
        incidents([fencing(1, Vec::new()), fencing(9, Vec::new())]).len(),
        2
    );
}

#[test]
fn hidden_topics_leave_neither_names_nor_gaps() {
    let loss = event(
        2,
        Kind::DataLoss,
        Cause::UncleanElection,
        vec![shrink("secret", 0)],
    );
    let both = vec![shrink("secret", 0), shrink("t", 0)];
    let mut lines = encode(0, [fencing(1, both), loss, fencing(3, Vec::new())]);
    lines
        .iter_mut()
        .for_each(|it| it.retain_topics(|topic| topic == "t"));
    assert!(!Line::encode_file(&lines).contains("secret"));
    let incidents = group_events(journal(lines).events());
    assert_eq!(incidents.len(), 2);
    assert_eq!(incidents[0].changes, [shrink("t", 0)]);
}

#[test]
fn fencing_directly_after_new_session_has_that_cause() {
    let registered = event(1, Kind::BrokerRegistered, Cause::NewSession, Vec::new());
    let fenced = |at_ms| event(at_ms, Kind::BrokerFenced, Cause::FenceRequested, Vec::new());
    assert_eq!(
        causes([registered, fenced(50), fenced(30_000)]),
        [Cause::NewSession, Cause::FenceRequested]
    );
}

#[test]
fn grouping_keeps_changes_of_each_partition_in_order() {
    let (lagged, caught_up) = (Cause::FollowerLagged, Cause::FollowerCaughtUp);
    let change =
        |at_ms, cause, index| event(at_ms, Kind::Partitions, cause, vec![shrink("t", index)]);
    let ending_with = |index| {
        causes([
            change(1, lagged, 0),
            change(2, caught_up, 0),
            change(3, lagged, index),
        ])
    };
    assert_eq!(ending_with(0), [lagged, caught_up, lagged]);
    assert_eq!(ending_with(1), [lagged, caught_up]);
}

#[test]
fn unsupported_controller_is_one_gap_until_next_election() {
    let gap = |at_ms| Event::new(at_ms, Kind::Gap, Cause::ControllerUnsupported, Vec::new());
    let elected = event(900_000, Kind::ControllerElected, Cause::Startup, Vec::new());
    let incidents = incidents([gap(1), gap(500_000), elected, gap(901_000)]);
    let times = Vec::from_iter(incidents.iter().map(|it| (it.start_ms, it.end_ms)));
    assert_eq!(
        times,
        [(1, 900_000), (900_000, 900_000), (901_000, 901_000)]
    );
}

#[test]
fn lost_leadership_does_not_replace_cause_of_election() {
    let ending = |at_ms, kind, cause| Event {
        ended_epoch: Some(3),
        ..event(at_ms, kind, cause, Vec::new())
    };
    let elected = ending(1, Kind::ControllerElected, Cause::ControllerUnreachable);
    let resigned = ending(2, Kind::ControllerResigned, Cause::LeadershipLost);
    assert_eq!(
        causes([elected, resigned]),
        [Cause::ControllerUnreachable, Cause::LeadershipLost]
    );
}

#[test]
fn shrink_of_a_very_large_isr_is_one_incident() {
    let change = Change {
        partitions: vec![0],
        before: PartitionState {
            isr: (0..1000).collect(),
            ..PartitionState::default()
        },
        ..Change::default()
    };
    let event = Event {
        changes: vec![change],
        ..Event::new(0, Kind::Partitions, Cause::LeaderRequest, Vec::new())
    };
    let incidents = group_events(vec![event]);
    assert_eq!(incidents.len(), 1);
    assert_eq!(incidents[0].nodes.len(), 1000);
}
