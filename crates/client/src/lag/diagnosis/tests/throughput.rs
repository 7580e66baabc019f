//! Stuck and slow members, skew, and groups that are too small.

use super::*;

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
fn first_commit_between_samples_does_not_make_burst_a_skew() {
    // Both partitions received a burst, and the consumer has only just reached the second one.
    let unread = with_status(uncommitted(99.0), |status| {
        status.high_watermark = Offset(COMMITTED + 4000);
    });
    let earlier = group(&[&[partition(2000, 40, 40.0, 99.0), unread]]);
    let delay = earlier.second_sample_delay(MAX_LAG).unwrap();
    let mut later = group(&[&[
        partition(2010, 45, 40.0, 99.0),
        partition(4010, 45, 0.0, 99.0),
    ]]);
    later.compare_with(&earlier, delay);
    let diagnosis = diagnose(&later, MAX_LAG);
    assert_eq!(diagnosis.status, Status::CatchingUp, "{diagnosis:?}");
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
fn stall_is_confirmed_by_a_second_sample() {
    for facts in [group(&[&[stalled(60)]]), empty_group(&[stalled(60)])] {
        assert!(facts.second_sample_delay(MAX_LAG).is_some());
    }
    let departed = with_history(empty_group(&[stalled(60)]), "-a1", 30);
    assert_eq!(departed.second_sample_delay(MAX_LAG), None);
}

#[test]
fn share_group_needs_more_members_whatever_its_partition_count() {
    let facts = with_group(group(&[&[behind(10.0, 100.0)]]), |group| {
        group.group_type = crate::GroupType::Share
    });
    let causes = diagnose(&facts, MAX_LAG).causes;
    assert_eq!(list_causes(&causes), [InsufficientCapacity]);
    assert!(
        causes[0].remedy.starts_with("Start more consumers"),
        "{causes:?}"
    );
}
