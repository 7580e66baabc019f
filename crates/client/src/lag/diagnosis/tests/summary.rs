//! The overall status, totals, warnings and wording.

#![allow(clippy::too_many_lines, reason = "tests")]

use super::*;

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
fn records_without_a_commit_make_the_lag_partial() {
    assert!(
        empty_group(&[current(0.0), uncommitted(0.0)])
            .lag
            .is_partial()
    );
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
