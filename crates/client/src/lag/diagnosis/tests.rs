//! Table tests of the diagnosis. Each case lists all causes, so any other cause fails it.

use lag_core::{
    FirstUnread, PartitionStatus, Rebalance, RebalanceCause, RebalanceMember, ThrottleQuota,
    ThrottledClient,
};
use types::Offset;

use super::Cause::*;
use super::*;
use crate::lag::{BlockingTransaction, CommitActivity, GroupLag, PartitionLog, Throttling};
use crate::{GroupMember, PartitionName};

const MAX_LAG: Duration = Duration::from_secs(15);
const COMMITTED: i64 = 1_000_000;

fn seconds(seconds: u64) -> Duration {
    Duration::from_secs(seconds)
}

/// Returns a partition whose consumer has just committed.
fn partition(records: i64, age_seconds: u64, consume_rate: f64, produce_rate: f64) -> PartitionLag {
    let end = Offset(COMMITTED + records);
    let status = PartitionStatus {
        log_start: Offset::ZERO,
        high_watermark: end,
        last_stable: end,
        first_unread: match records {
            ..=0 => FirstUnread::None,
            _ => FirstUnread::Age(seconds(age_seconds)),
        },
        first_unread_offset: None,
        produce_rate: Some(produce_rate),
        retention: None,
    };
    PartitionLag {
        name: PartitionName {
            topic: "orders".to_owned(),
            index: 0,
        },
        committed: Some(COMMITTED),
        log: Ok(PartitionLog {
            leader: 1,
            status,
            is_detailed: true,
        }),
        activity: Some(CommitActivity {
            consume_rate: Some(consume_rate),
            since_commit: seconds(1),
            since_advance: seconds(1),
            commit_interval: Some(seconds(5)),
            previous_interval: Some(seconds(5)),
        }),
        unread_for: None,
    }
}

fn current(rate: f64) -> PartitionLag {
    partition(rate as i64 * 3, 3, rate, rate)
}

fn behind(consume_rate: f64, produce_rate: f64) -> PartitionLag {
    partition(20_000, 200, consume_rate, produce_rate)
}

fn stalled(for_seconds: u64) -> PartitionLag {
    // The consume rate is an average, and stays positive for a while.
    let lag = partition(for_seconds as i64 * 100, for_seconds, 50.0, 100.0);
    with_activity(lag, |activity| {
        activity.since_commit = seconds(for_seconds);
        activity.since_advance = seconds(for_seconds);
    })
}

fn with_activity(mut lag: PartitionLag, change: impl FnOnce(&mut CommitActivity)) -> PartitionLag {
    change(lag.activity.as_mut().unwrap());
    lag
}

fn with_status(mut lag: PartitionLag, change: impl FnOnce(&mut PartitionStatus)) -> PartitionLag {
    change(&mut lag.log.as_mut().unwrap().status);
    lag
}

fn unavailable(reason: Unavailable) -> PartitionLag {
    PartitionLag {
        log: Err(reason),
        activity: None,
        ..current(100.0)
    }
}

fn uncommitted(produce_rate: f64) -> PartitionLag {
    PartitionLag {
        committed: None,
        activity: None,
        ..partition(0, 0, 0.0, produce_rate)
    }
}

/// Returns a stable group in which member `mN` owns the partitions of `assignments[N]`.
fn group(assignments: &[&[PartitionLag]]) -> GroupFacts {
    let mut partitions = Vec::new();
    let mut members = Vec::new();
    for (number, assignment) in assignments.iter().enumerate() {
        let mut member = GroupMember {
            id: format!("m{number}-id"),
            client_id: format!("m{number}"),
            host: "/10.0.0.1".to_owned(),
            ..GroupMember::default()
        };
        for mut lag in assignment.iter().cloned() {
            lag.name.index = partitions.len() as i32;
            member.assigned.push(lag.name.clone());
            partitions.push(lag);
        }
        members.push(member);
    }
    GroupFacts {
        name: "billing".to_owned(),
        group: Some(GroupState {
            state: "Stable".to_owned(),
            members,
            ..GroupState::default()
        }),
        lag: GroupLag {
            partitions,
            has_hidden_topics: false,
        },
        rebalances: Some(Vec::new()),
        throttling: Some(Vec::new()),
        ..GroupFacts::default()
    }
}

fn with_group(mut facts: GroupFacts, change: impl FnOnce(&mut GroupState)) -> GroupFacts {
    change(facts.group.as_mut().unwrap());
    facts
}

fn empty_group(partitions: &[PartitionLag]) -> GroupFacts {
    with_group(group(&[partitions]), |group| {
        group.state = "Empty".to_owned();
        group.members.clear();
    })
}

/// Adds events that are `interval_seconds` apart, the last one that long ago. `+a1` is a join of
/// member `a1` with client ID `a`, `-a1` its departure, and `=a1` a rejoin.
fn with_history(mut facts: GroupFacts, events: &str, interval_seconds: u64) -> GroupFacts {
    let events = events
        .split(' ')
        .rev()
        .zip(1..)
        .map(|(event, position)| Rebalance {
            age: seconds(position * interval_seconds),
            cause: match &event[..1] {
                "+" => RebalanceCause::MemberJoined,
                "-" => RebalanceCause::MemberLeft,
                _ => RebalanceCause::MemberRejoined,
            },
            member: Some(RebalanceMember::new(&event[1..], &event[1..2], "/10.0.0.1")),
        });
    let mut events: Vec<Rebalance> = events.collect();
    events.reverse();
    facts.rebalances = Some(events);
    facts
}

fn with_throttling(
    mut facts: GroupFacts,
    client_id: &str,
    broker: i32,
    age_seconds: u64,
) -> GroupFacts {
    let client = ThrottledClient {
        user: "alice".to_owned(),
        client_id: client_id.to_owned(),
        host: "10.0.0.1".to_owned(),
        topic: "orders".to_owned(),
        quota: ThrottleQuota::FetchBytes,
        age: seconds(age_seconds),
        throttle_time: seconds(2),
    };
    facts.throttling = Some(vec![Throttling {
        broker,
        client,
        quota: None,
    }]);
    facts
}

/// Opens a transaction in the first partition, `gap` offsets after the committed offset.
fn with_transaction(mut facts: GroupFacts, gap: i64, open_seconds: u64) -> GroupFacts {
    let lag = &mut facts.lag.partitions[0];
    lag.log.as_mut().unwrap().status.last_stable = Offset(COMMITTED + gap);
    let transaction = BlockingTransaction {
        id: "payments".to_owned(),
        open_for: seconds(open_seconds),
        timeout: seconds(900),
    };
    facts.transactions.insert(lag.name.clone(), transaction);
    facts
}

fn list_causes(findings: &[Finding]) -> Vec<Cause> {
    findings.iter().map(|finding| finding.cause).collect()
}

#[track_caller]
fn assert_causes(cases: Vec<(&str, GroupFacts, &[Cause])>) {
    for (description, facts, expected) in cases {
        let diagnosis = diagnose(&facts, MAX_LAG);
        assert_eq!(
            list_causes(&diagnosis.causes),
            expected,
            "{description}: {diagnosis:#?}"
        );
        assert_eq!(
            diagnosis.status == Status::Behind,
            !expected.is_empty(),
            "{description}"
        );
        for finding in diagnosis.causes {
            assert!(!finding.evidence.is_empty(), "{description}: {finding:#?}");
        }
    }
}

#[test]
fn status_without_a_cause_matches_the_backlog() {
    let only_marker = with_status(stalled(600), |log| log.first_unread = FirstUnread::None);
    let rare_commits = with_activity(stalled(50), |commits| {
        commits.commit_interval = Some(seconds(60))
    });
    let one_commit = with_activity(behind(0.0, 100.0), |commits| commits.consume_rate = None);
    let rebalancing = with_group(group(&[&[stalled(20)], &[]]), |group| {
        group.state = "PreparingRebalance".to_owned();
        group.members[0].assigned.clear();
    });
    let hidden = with_group(empty_group(&[stalled(60)]), |group| {
        group.are_members_hidden = true
    });
    let cases = [
        (
            "uncommitted records",
            group(&[&[current(100.0), current(100.0)]]),
            Status::Healthy,
        ),
        (
            "a transaction marker",
            group(&[&[only_marker]]),
            Status::Healthy,
        ),
        (
            "old timestamps",
            group(&[&[partition(300, 86_400, 100.0, 100.0)]]),
            Status::Healthy,
        ),
        (
            "a commit every minute",
            group(&[&[rare_commits]]),
            Status::Healthy,
        ),
        (
            "no members and no lag",
            empty_group(&[current(0.0)]),
            Status::Healthy,
        ),
        (
            "a deleted topic",
            group(&[&[current(9.0), unavailable(Unavailable::Deleted)]]),
            Status::Healthy,
        ),
        (
            "a shrinking backlog",
            group(&[&[behind(300.0, 100.0), behind(0.0, 100.0)]]),
            Status::CatchingUp,
        ),
        (
            "manual assignment",
            empty_group(&[behind(300.0, 100.0)]),
            Status::CatchingUp,
        ),
        ("one rebalance", rebalancing, Status::Rebalancing),
        ("no consume rate", group(&[&[one_commit]]), Status::Unknown),
        (
            "a new owner",
            with_history(group(&[&[stalled(60)]]), "+a1", 2),
            Status::Unknown,
        ),
        (
            "no commits",
            with_history(group(&[&[uncommitted(100.0)]]), "+a1", 60),
            Status::Unknown,
        ),
        (
            "a denied topic",
            group(&[&[current(9.0), unavailable(Unavailable::Denied)]]),
            Status::Unknown,
        ),
        (
            "one partition without a commit",
            group(&[&[uncommitted(0.0), current(9.0)]]),
            Status::Unknown,
        ),
        ("hidden members", hidden, Status::Unknown),
    ];
    for (description, facts, expected) in cases {
        let diagnosis = diagnose(&facts, MAX_LAG);
        assert_eq!(diagnosis.status, expected, "{description}: {diagnosis:#?}");
    }
}

#[test]
fn offline_partitions_and_missing_members_are_named() {
    let offline = || unavailable(Unavailable::Offline);
    let just_left = with_history(empty_group(&[current(100.0)]), "-a1", 1);
    let reset = with_activity(behind(0.0, 0.0), |commits| commits.consume_rate = None);
    assert_causes(vec![
        (
            "no leader",
            group(&[&[offline(), current(100.0)]]),
            &[OfflinePartition],
        ),
        ("no coordinator", GroupFacts::default(), &[OfflinePartition]),
        ("no members", empty_group(&[stalled(60)]), &[NoMembers]),
        ("the last member has just left", just_left, &[NoMembers]),
        (
            "offsets were just reset",
            empty_group(&[reset]),
            &[NoMembers],
        ),
        (
            "both",
            empty_group(&[offline(), stalled(60)]),
            &[OfflinePartition, NoMembers],
        ),
    ]);
}

#[test]
fn open_transaction_is_named_only_if_the_group_waits_for_it() {
    let waiting = || group(&[&[stalled(60)]]);
    let mut unidentified = with_transaction(waiting(), 0, 60);
    unidentified.transactions.clear();
    let after_aborted = |count| {
        with_status(stalled(60), |log| {
            log.first_unread_offset = Some(Offset(COMMITTED + count))
        })
    };
    assert_causes(vec![
        (
            "at the transaction",
            with_transaction(waiting(), 0, 60),
            &[OpenTransaction],
        ),
        (
            "before a marker",
            with_transaction(waiting(), 1, 60),
            &[OpenTransaction],
        ),
        ("transactions are denied", unidentified, &[OpenTransaction]),
        (
            "far before it",
            with_transaction(waiting(), 5000, 60),
            &[StuckMember],
        ),
        (
            "read_uncommitted",
            with_transaction(waiting(), -5, 60),
            &[StuckMember],
        ),
        (
            "a short transaction",
            with_transaction(group(&[&[current(100.0)]]), 0, 2),
            &[],
        ),
        (
            "after aborted records",
            with_transaction(group(&[&[after_aborted(22)]]), 22, 60),
            &[OpenTransaction],
        ),
        (
            "a record before it",
            with_transaction(group(&[&[after_aborted(0)]]), 3, 60),
            &[StuckMember],
        ),
        (
            "manual assignment",
            with_transaction(empty_group(&[stalled(60)]), 0, 60),
            &[OpenTransaction],
        ),
        (
            "the members have left",
            with_history(
                with_transaction(empty_group(&[stalled(60)]), 0, 60),
                "-a1",
                30,
            ),
            &[OpenTransaction, NoMembers],
        ),
    ]);
}

#[test]
fn quota_is_named_only_if_it_throttles_a_member_that_is_behind() {
    let slow = || group(&[&[behind(10.0, 100.0)], &[current(100.0)]]);
    assert_causes(vec![
        (
            "the slow member",
            with_throttling(slow(), "m0", 1, 1),
            &[Quota],
        ),
        (
            "a stalled member",
            with_throttling(group(&[&[stalled(60)]]), "m0", 1, 1),
            &[Quota],
        ),
        (
            "a member that keeps up",
            with_throttling(slow(), "m1", 1, 1),
            &[SlowMember],
        ),
        (
            "another broker",
            with_throttling(slow(), "m0", 2, 1),
            &[SlowMember],
        ),
        (
            "long ago",
            with_throttling(slow(), "m0", 1, 50),
            &[SlowMember],
        ),
    ]);
}

#[test]
fn rebalances_are_named_only_if_they_repeat() {
    let history = |events, interval| {
        with_history(
            group(&[&[behind(10.0, 100.0), behind(10.0, 100.0)]]),
            events,
            interval,
        )
    };
    let repeated: &[Cause] = &[RepeatedRebalances];
    let normal: &[Cause] = &[FewerMembersThanPartitions];
    assert_causes(vec![
        (
            "a crash loop",
            history("+b1 -b1 +b2 -b2 +b3 -b3", 20),
            repeated,
        ),
        (
            "a poll timeout",
            history("+b1 -b1 +b1 -b1 +b1 -b1 +b1", 200),
            repeated,
        ),
        (
            "changing client IDs",
            history("+a1 -a1 +b1 -b1 +c1 -c1 +d1 -d1 +e1 -e1", 20),
            repeated,
        ),
        (
            "repeated rejoins",
            history("+b1 =b1 =b1 =b1 =b1", 20),
            repeated,
        ),
        ("a start", history("+a1 +a2 +a3 +a4 +a5 +a6", 20), normal),
        (
            "a cooperative start",
            history("+a1 +a2 =a1 +a3 =a1 +a4 =a1 +a5 =a1", 20),
            normal,
        ),
        (
            "a scale-down",
            history("+a1 +a2 +a3 +a4 -a4 -a3 -a2", 20),
            normal,
        ),
        (
            "a rolling restart",
            history("-a1 +a5 -a2 +a6 -a3 +a7 -a4 +a8", 20),
            normal,
        ),
        (
            "a rolling restart soon after the start",
            history(
                "+a1 +b1 +c1 +d1 +e1 -a1 +a2 -b1 +b2 -c1 +c2 -d1 +d2 -e1 +e2",
                20,
            ),
            normal,
        ),
        (
            "hours ago",
            history("+b1 -b1 +b2 -b2 +b3 -b3", 3600),
            normal,
        ),
    ]);
}

#[test]
fn rebalances_that_have_stopped_are_not_named() {
    let mut facts = with_history(group(&[&[current(9.0)]]), "+b1 -b1 +b2 -b2 +b3 -b3", 5);
    assert_eq!(
        list_causes(&diagnose(&facts, MAX_LAG).warnings),
        [RepeatedRebalances]
    );
    facts
        .rebalances
        .iter_mut()
        .flatten()
        .for_each(|event| event.age += seconds(300));
    assert_eq!(list_causes(&diagnose(&facts, MAX_LAG).warnings), []);
}

#[test]
fn cooperative_rejoins_do_not_shift_the_blame() {
    let events = "+b1 =a1 -b1 =a1 +b2 =a1 -b2 =a1 +b3 =a1 -b3 =a1";
    let diagnosis = diagnose(&with_history(group(&[&[stalled(60)]]), events, 5), MAX_LAG);
    assert_eq!(list_causes(&diagnosis.causes), [RepeatedRebalances]);
    assert_eq!(diagnosis.causes[0].client_ids, ["b"]);
}

#[test]
fn member_is_stuck_only_if_none_of_its_backlog_advances() {
    let never_committed =
        |rate| with_history(group(&[&[uncommitted(rate)], &[current(9.0)]]), "+a1", 60);
    let idle_before = with_activity(stalled(120), |commits| {
        commits.commit_interval = Some(seconds(7200))
    });
    let unsubscribed = with_group(group(&[&[current(9.0)], &[stalled(60)]]), |group| {
        group.members.pop();
    });
    assert_causes(vec![
        (
            "one member",
            group(&[&[stalled(60)], &[current(100.0)]]),
            &[StuckMember],
        ),
        (
            "one paused partition",
            group(&[&[stalled(60), current(100.0)]]),
            &[StuckMember],
        ),
        (
            "after a long idle period",
            group(&[&[idle_before]]),
            &[StuckMember],
        ),
        (
            "at the first record",
            never_committed(100.0),
            &[StuckMember],
        ),
        ("an idle partition", never_committed(0.0), &[]),
        ("between two commits", group(&[&[stalled(8)]]), &[]),
        (
            "busy elsewhere",
            group(&[&[stalled(60), behind(50.0, 100.0)]]),
            &[FewerMembersThanPartitions],
        ),
        ("no owner", unsubscribed, &[UnassignedPartitions]),
    ]);
}

#[test]
fn rates_tell_slow_members_skew_and_group_size_apart() {
    let slow = || behind(50.0, 100.0);
    assert_causes(vec![
        (
            "one slow member",
            group(&[&[slow()], &[current(100.0)], &[current(100.0)]]),
            &[SlowMember],
        ),
        (
            "slow and skewed",
            group(&[&[behind(5.0, 900.0)], &[current(100.0)]]),
            &[SlowMember],
        ),
        (
            "a hot partition",
            group(&[&[behind(200.0, 900.0)], &[current(100.0)]]),
            &[SkewedPartition],
        ),
        (
            "one busy partition",
            group(&[&[slow()], &[current(0.0)]]),
            &[SkewedPartition],
        ),
        (
            "one member",
            group(&[&[slow(), slow(), slow()]]),
            &[FewerMembersThanPartitions],
        ),
        (
            "a double share",
            group(&[&[slow(), slow()], &[current(100.0)]]),
            &[FewerMembersThanPartitions],
        ),
        (
            "days to catch up",
            group(&[&[behind(101.0, 100.0), behind(100.0, 100.0)]]),
            &[FewerMembersThanPartitions],
        ),
        (
            "idle members",
            group(&[&[slow()], &[slow()], &[]]),
            &[MoreMembersThanPartitions],
        ),
        (
            "one partition each",
            group(&[&[slow()], &[behind(70.0, 100.0)]]),
            &[InsufficientCapacity],
        ),
        (
            "a single partition",
            group(&[&[slow()]]),
            &[InsufficientCapacity],
        ),
        (
            "idle and stuck",
            group(&[&[stalled(60)], &[]]),
            &[StuckMember],
        ),
        (
            "harmless skew",
            group(&[&[current(900.0)], &[current(10.0)]]),
            &[],
        ),
    ]);
}

#[test]
fn record_counts_replace_rates_after_a_bulk_load() {
    let loaded =
        |consumed: i64, lag| with_status(lag, |log| log.log_start = Offset(COMMITTED - consumed));
    let working = || loaded(1000, behind(5.0, 0.0));
    let finished = |records| loaded(records, current(0.0));
    assert_causes(vec![
        (
            "equal partitions",
            group(&[&[working()], &[finished(20_000)]]),
            &[SlowMember],
        ),
        (
            "one large partition",
            group(&[&[working()], &[finished(2000)]]),
            &[SkewedPartition],
        ),
        (
            "a double share",
            group(&[&[working(), working()], &[finished(21_000)]]),
            &[FewerMembersThanPartitions],
        ),
        (
            "all are working",
            group(&[&[working()], &[working()]]),
            &[InsufficientCapacity],
        ),
    ]);
}

#[test]
fn many_slow_members_share_one_finding() {
    let (slow, fast) = ([behind(10.0, 100.0)], [current(100.0)]);
    let assignments = [vec![&slow[..]; 30], vec![&fast[..]; 70]].concat();
    let causes = diagnose(&group(&assignments), MAX_LAG).causes;
    assert_eq!(list_causes(&causes), [SlowMember]);
    assert_eq!(causes[0].client_ids.len(), 30);
    assert_eq!(causes[0].evidence.last().unwrap(), "and more");
}

#[test]
fn findings_identify_the_member_and_its_partitions() {
    let facts = group(&[
        &[current(100.0)],
        &[behind(10.0, 100.0)],
        &[stalled(60)],
        &[current(100.0)],
        &[current(100.0)],
    ]);
    let diagnosis = diagnose(&facts, MAX_LAG);
    assert_eq!(list_causes(&diagnosis.causes), [StuckMember, SlowMember]);
    for (finding, number) in diagnosis.causes.iter().zip([2, 1]) {
        assert_eq!(finding.client_ids, [format!("m{number}")]);
        assert_eq!(join_names(&finding.partitions), format!("orders-{number}"));
    }
}

#[test]
fn problems_that_cause_no_backlog_are_warnings() {
    let lost = with_status(behind(900.0, 0.0), |log| {
        log.log_start = Offset(COMMITTED + 10)
    });
    let cases = [
        (group(&[&[current(9.0)], &[]]), MoreMembersThanPartitions),
        (
            group(&[&[behind(900.0, 100.0)], &[current(9.0)]]),
            SkewedPartition,
        ),
        (group(&[&[lost]]), LostRecords),
        (group(&[&[partition(-5, 0, 0.0, 0.0)]]), OffsetBeyondEnd),
    ];
    for (facts, expected) in cases {
        let diagnosis = diagnose(&facts, MAX_LAG);
        assert_eq!(list_causes(&diagnosis.warnings), [expected]);
        assert_eq!(list_causes(&diagnosis.causes), []);
    }
}

#[test]
fn two_samples_replace_the_figures_that_kafka_lacks() {
    let sample = |committed: i64, end: i64| {
        let mut lag = with_status(partition(end - COMMITTED, 0, 0.0, 0.0), |log| {
            (log.first_unread, log.produce_rate) = (FirstUnread::Unknown, None);
        });
        (lag.committed, lag.activity) = (Some(committed), None);
        group(&[&[lag]])
    };
    let compare = |committed: [i64; 2], ends: [i64; 2]| {
        let earlier = sample(committed[0], ends[0]);
        assert_eq!(earlier.second_sample_delay(MAX_LAG), Some(MAX_LAG));
        let mut later = sample(committed[1], ends[1]);
        later.compare_with(&earlier, MAX_LAG);
        later
    };
    assert_causes(vec![
        ("keeping up", compare([100, 1100], [200, 1200]), &[]),
        ("a final marker", compare([100, 100], [101, 101]), &[]),
        ("catching up", compare([100, 1100], [5000, 5100]), &[]),
        ("stuck", compare([100, 100], [200, 1200]), &[StuckMember]),
        (
            "too slow",
            compare([100, 200], [5000, 6000]),
            &[InsufficientCapacity],
        ),
    ]);
}

#[test]
fn burst_that_has_ended_is_not_an_overload() {
    let resample = |age_seconds: u64, produced: i64| {
        let sample = |records| group(&[&[partition(records, age_seconds, 50.0, 300.0)]]);
        let (earlier, mut later) = (sample(5000), sample(5000 + produced));
        if let Some(delay) = earlier.second_sample_delay(MAX_LAG) {
            later.compare_with(&earlier, delay);
        }
        later
    };
    assert_causes(vec![
        ("the burst has ended", resample(20, 10), &[]),
        (
            "the load continues",
            resample(20, 1400),
            &[InsufficientCapacity],
        ),
        (
            "a pause in a long overload",
            resample(600, 0),
            &[InsufficientCapacity],
        ),
    ]);
    assert_eq!(group(&[&[current(9.0)]]).second_sample_delay(MAX_LAG), None);
}

#[test]
fn member_whose_commit_is_overdue_is_not_called_slow() {
    let overdue = with_activity(stalled(17), |commits| commits.since_advance = seconds(12));
    let diagnosis = diagnose(&group(&[&[overdue], &[current(100.0)]]), MAX_LAG);
    assert_eq!(diagnosis.status, Status::Unknown);
}

#[test]
fn member_that_joined_between_two_samples_is_not_stuck() {
    let mut facts = group(&[&[stalled(60)]]);
    facts.rebalances = None;
    facts.compare_with(&group(&[]), MAX_LAG);
    assert_eq!(diagnose(&facts, MAX_LAG).status, Status::Unknown);
}

#[test]
fn unavailable_partition_makes_the_summary_a_lower_bound() {
    let facts = group(&[&[current(0.0), unavailable(Unavailable::Offline)]]);
    let summary = facts.lag.summary().unwrap();
    assert!(facts.lag.is_partial());
    assert_eq!(
        (summary.age, summary.catch_up),
        (None, lag_core::CatchUp::Unknown)
    );
    assert!(
        group(&[&[unavailable(Unavailable::Offline)]])
            .lag
            .summary()
            .is_none()
    );
}

#[test]
fn consumer_with_manual_assignment_is_not_missing() {
    let quiet = with_status(stalled(30), |log| {
        log.first_unread = FirstUnread::Age(seconds(0))
    });
    assert_eq!(
        diagnose(&empty_group(&[quiet]), MAX_LAG).status,
        Status::Healthy
    );

    let repeating = with_activity(stalled(600), |commits| {
        (commits.since_commit, commits.consume_rate) = (seconds(1), Some(0.0));
    });
    let diagnosis = diagnose(&empty_group(&[repeating]), MAX_LAG);
    assert_eq!(diagnosis.status, Status::Unknown);
    assert!(diagnosis.summary.contains("manually"), "{diagnosis:#?}");
}

#[test]
fn offset_reset_is_not_a_commit_interval() {
    let committed_after = |previous_interval| {
        let lag = with_activity(partition(400, 57, 15.0, 0.0), |commits| {
            (commits.since_commit, commits.since_advance) = (seconds(17), seconds(17));
            commits.commit_interval = Some(seconds(40));
            commits.previous_interval = previous_interval;
        });
        empty_group(&[lag])
    };
    assert_causes(vec![
        ("one commit", committed_after(None), &[NoMembers]),
        (
            "frequent commits",
            committed_after(Some(seconds(5))),
            &[NoMembers],
        ),
        (
            "regular checkpoints",
            committed_after(Some(seconds(40))),
            &[],
        ),
    ]);
}

#[test]
fn records_without_a_commit_make_the_lag_partial() {
    assert!(
        empty_group(&[current(0.0), uncommitted(0.0)])
            .lag
            .is_partial()
    );
}

#[test]
fn throttling_of_another_application_with_the_same_client_id_is_ignored() {
    let throttled = |change: fn(&mut ThrottledClient)| {
        let mut facts = with_throttling(group(&[&[stalled(60)]]), "m0", 1, 1);
        change(&mut facts.throttling.as_mut().unwrap()[0].client);
        facts
    };
    assert_causes(vec![
        (
            "another host",
            throttled(|client| client.host = "10.0.0.2".to_owned()),
            &[StuckMember],
        ),
        (
            "another topic",
            throttled(|client| client.topic = "other".to_owned()),
            &[StuckMember],
        ),
    ]);
}

#[test]
fn quotas_that_the_user_cannot_see_are_listed_as_not_checked() {
    let mut facts = group(&[&[behind(10.0, 100.0)]]);
    assert_eq!(diagnose(&facts, MAX_LAG).not_checked, [""; 0]);
    facts.is_throttling_partial = true;
    assert!(
        diagnose(&facts, MAX_LAG)
            .not_checked
            .concat()
            .starts_with("quotas")
    );
}

#[test]
fn stall_is_confirmed_by_a_second_sample() {
    for facts in [group(&[&[stalled(60)]]), empty_group(&[stalled(60)])] {
        assert!(facts.second_sample_delay(MAX_LAG).is_some());
    }
    let departed = with_history(empty_group(&[stalled(60)]), "-a1", 30);
    assert_eq!(departed.second_sample_delay(MAX_LAG), None);
}

#[test]
fn suggested_command_never_names_a_different_group() {
    for (name, operand) in [
        ("billing", "billing"),
        ("-rf", "-- -rf"),
        ("a\nd", "<name>"),
        ("a\u{202e}d", "<name>"),
        ("a`d", "<name>"),
    ] {
        let mut facts = empty_group(&[stalled(60)]);
        facts.name = name.to_owned();
        let remedy = diagnose(&facts, MAX_LAG).causes.remove(0).remedy;
        assert!(
            remedy.contains(&format!("`highwater group delete {operand}`")),
            "{remedy}"
        );
    }
}

#[test]
fn evidence_counts_offsets_instead_of_records() {
    let causes = diagnose(&empty_group(&[stalled(60)]), MAX_LAG).causes;
    let expected =
        "orders-0 is 6000 offsets behind, and its oldest unread record is from 1m00s ago";
    assert_eq!(causes[0].evidence, [expected]);
}

#[test]
fn leader_that_reports_only_offsets_makes_the_totals_unknown() {
    let offsets_only = with_status(current(9.0), |log| {
        (log.first_unread, log.produce_rate) = (FirstUnread::Unknown, None);
    });
    let summary = group(&[&[current(9.0), offsets_only]])
        .lag
        .summary()
        .unwrap();
    assert_eq!((summary.age, summary.produce_rate), (None, None));
}
