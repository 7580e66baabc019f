//! Verdicts and findings for given broker responses.

use std::time::Duration;

use client::{BrokerReport, Quorum, QuorumReplica};
use protocol::ErrorCode;

use super::*;
use crate::fixtures::{registered_broker, topics};

const NOW: i64 = 1_000_000;

/// A quorum led by node 1, whose voters last fetched this many milliseconds ago.
fn quorum(fetch_ages: &[i64]) -> Quorum {
    let voter = |(id, age): (i32, &i64)| QuorumReplica {
        directory: types::DirectoryId::ZERO,
        id,
        log_end_offset: 90,
        last_fetch: NOW - age,
        last_caught_up: NOW - age,
    };
    Quorum {
        listener_name: None,
        conflicting: Vec::new(),
        duplicates: Vec::new(),
        unreachable: Vec::new(),
        leader: 1,
        epoch: 5,
        high_watermark: 90,
        voters: (1..).zip(fetch_ages).map(voter).collect(),
        observers: Vec::new(),
        addresses: BTreeMap::new(),
    }
}

fn report(quorum: Result<Quorum, ClientError>) -> BrokerReport {
    BrokerReport {
        problems: Ok(Some(Vec::new())),
        listener_problems: Ok(Vec::new()),
        unaccepted_rollback: None,
        clock_error_ms: 0,
        unknown_logs: Vec::new(),
        retention_settings: BTreeMap::new(),
        directories: Ok(Vec::new()),
        fenced: Vec::new(),
        quorum,
        certificate_expiry: None,
    }
}

fn healthy_report() -> BrokerReport {
    report(Ok(quorum(&[0, 500, 500])))
}

/// A cluster without topics, whose brokers have the ids 4 and above.
fn status<const N: usize>(reports: [Result<BrokerReport, ClientError>; N]) -> ClusterStatus {
    let reports: BrokerReports = (4..).zip(reports).collect();
    ClusterStatus {
        topics: Vec::new(),
        partition_counts: PartitionCounts::from_topics(&[], &BTreeMap::new()),
        members: reports
            .keys()
            .map(|id| registered_broker(*id, false))
            .collect(),
        quorum: QuorumStatus::from_reports(&reports, 4),
        reports,
        min_in_sync_error: None,
    }
}

fn rejection_error(code: ErrorCode) -> ClientError {
    ClientError::rejected("request", code.code(), None)
}

fn timeout_error() -> ClientError {
    ClientError::TimedOut {
        context: "request".to_owned(),
        limit: Duration::from_secs(3),
    }
}

#[track_caller]
fn assert_findings(status: &ClusterStatus, verdict: Verdict, prefixes: &[&str]) {
    let findings = status.findings();
    let lines = findings.blocking_findings();
    assert_eq!(findings.verdict(), verdict, "{lines:?}");
    assert_eq!(lines.len(), prefixes.len(), "{lines:?}");
    for (line, prefix) in lines.iter().zip(prefixes) {
        assert!(line.starts_with(prefix), "{line}");
    }
}

#[test]
fn each_unresponsive_voter_reduces_failure_tolerance() {
    let with = |ages: &[i64]| status([Ok(report(Ok(quorum(ages))))]);
    assert_findings(&with(&[0, 500, 3000]), Verdict::Healthy, &[]);
    let one = with(&[0, 500, 3001]);
    assert_findings(&one, Verdict::Unhealthy, &["silent: controller 3 "]);
    let tolerated = |ages: &[i64]| with(ages).quorum.failures_tolerated();
    assert_eq!(tolerated(&[0]), Some(0));
    assert_eq!(tolerated(&[0, 0, 0]), Some(1));
    assert_eq!(tolerated(&[0, 0, 0, 0]), Some(1));
    assert_eq!(tolerated(&[0, 0, 0, 0, 9000]), Some(1));
    assert_eq!(tolerated(&[0, 0, 9000]), Some(0));
    assert_eq!(tolerated(&[0, 9000, 9000]), None);
}

#[test]
fn voter_that_fetches_but_stays_behind_is_lagging() {
    let mut quorum = quorum(&[0, 0, 0]);
    quorum.voters[2].log_end_offset = 10;
    let briefly = status([Ok(report(Ok(quorum.clone())))]);
    assert_findings(&briefly, Verdict::Healthy, &[]);
    quorum.voters[2].last_caught_up = -1;
    let status = status([Ok(report(Ok(quorum)))]);
    assert_findings(&status, Verdict::Unhealthy, &["lagging: controller 3 "]);
    assert_eq!(status.quorum.failures_tolerated(), Some(0));
}

#[test]
fn cluster_without_active_controller_is_reported() {
    for error in [
        rejection_error(ErrorCode::NotLeaderOrFollower),
        timeout_error(),
    ] {
        let status = status([Ok(report(Err(error))), Ok(report(Err(timeout_error())))]);
        assert_findings(&status, Verdict::Unhealthy, &["no controller is active"]);
        assert_eq!(status.quorum.controller(), Some(-1));
    }
}

#[test]
fn conflicting_quorum_reports_are_resolved_by_highest_epoch() {
    let mut newer = quorum(&[9000, 0, 0]);
    (newer.leader, newer.epoch) = (2, 6);
    let status = status([
        Ok(report(Ok(newer))),
        Ok(healthy_report()),
        Ok(report(Err(timeout_error()))),
    ]);
    let expected = ["silent: controller 1 ", "disconnected: broker 6 "];
    assert_findings(&status, Verdict::Unhealthy, &expected);
}

#[test]
fn unresponsive_broker_makes_the_health_unknown() {
    let one = status([Ok(healthy_report()), Err(timeout_error())]);
    assert_findings(&one, Verdict::Unknown, &["unknown: the state of broker 5"]);
    let all = status([Err(timeout_error())]);
    let expected = ["unknown: the controllers", "unknown: the state of broker 4"];
    assert_findings(&all, Verdict::Unknown, &expected);
    assert_eq!(all.quorum.controller(), None);
}

#[test]
fn denied_queries_make_the_health_unknown() {
    let denied = || rejection_error(ErrorCode::ClusterAuthorizationFailed);
    let status = status([Ok(BrokerReport {
        directories: Err(denied()),
        ..report(Err(denied()))
    })]);
    let expected = ["unknown: the controllers", "unknown: the log directories"];
    assert_findings(&status, Verdict::Denied, &expected);
    assert!(status.quorum.tolerance_as_text().ends_with("unknown\n"));
}

#[test]
fn unsupported_checks_do_not_make_cluster_unhealthy() {
    let unsupported = ClientError::Unsupported {
        context: "DescribeQuorum".to_owned(),
        address: "h:9092".to_owned(),
    };
    let mut without_times = quorum(&[0, 0, 0]);
    for voter in &mut without_times.voters {
        (voter.last_fetch, voter.last_caught_up) = (-1, -1);
    }
    for quorum in [Err(unsupported.clone()), Ok(without_times)] {
        let status = status([Ok(BrokerReport {
            problems: Ok(None),
            ..report(quorum)
        })]);
        assert_findings(&status, Verdict::Healthy, &[]);
        assert_eq!(status.findings().not_checked.len(), 2);
        assert!(status.quorum.tolerance_as_text().ends_with("unknown\n"));
    }
    let reports = BrokerReports::from([(4, Ok(report(Err(unsupported))))]);
    let quorum = QuorumStatus::from_reports(&reports, -1);
    assert!(matches!(quorum, QuorumStatus::NoController));
}

#[test]
fn unreachable_voter_does_not_count() {
    let mut quorum = quorum(&[0, 0, 0]);
    quorum.unreachable = vec![3];
    let status = status([Ok(report(Ok(quorum)))]);
    assert_findings(
        &status,
        Verdict::Unhealthy,
        &["not reachable at its address: controller 3"],
    );
    assert_eq!(status.quorum.failures_tolerated(), Some(0));
}

#[test]
fn second_quorum_and_duplicate_controller_are_unhealthy() {
    let mut quorum = quorum(&[0]);
    quorum.conflicting = vec![2, 3];
    quorum.duplicates = vec![4];
    let expected = [
        "second quorum: the metadata of controllers 2 and 3 conflicts",
        "duplicate controller: two running processes have node.id=4",
    ];
    assert_findings(
        &status([Ok(report(Ok(quorum)))]),
        Verdict::Unhealthy,
        &expected,
    );
}

#[test]
fn fenced_brokers_and_degraded_partitions_are_reported() {
    let mut status = status([Ok(healthy_report())]);
    status.members.push(registered_broker(2, true));
    status.partition_counts = PartitionCounts::from_topics(&topics(), &BTreeMap::new());
    let expected = [
        "fenced: broker 2;",
        "1 partition without a leader (`highwater ",
        "1 partition under min ISR (`highwater ",
        "2 partitions under-replicated (`highwater ",
    ];
    assert_findings(&status, Verdict::Unhealthy, &expected);
}

#[test]
fn directory_and_replica_problems_are_listed_up_to_limit() {
    let directory = |path: &str, is_offline, is_full| LogDirectoryState {
        broker: 4,
        path: path.to_owned(),
        is_offline,
        is_full,
    };
    let corrupt = (0..5).map(|index| format!("{index} corrupt offsets 1 to 2 are corrupt"));
    let values = corrupt.chain(["0 disk_full its disk is full".to_owned()]);
    let problems = values.filter_map(|value| ReplicaProblem::parse("t", &value));
    let status = status([Ok(BrokerReport {
        directories: Ok(vec![
            directory("/a", false, false),
            directory("/b", false, true),
            directory("/c", true, false),
        ]),
        problems: Ok(Some(problems.collect())),
        ..healthy_report()
    })]);
    let expected = [
        "full: the volume of log directory /b of broker 4",
        "offline: log directory /c of broker 4",
        "corrupt: t-0 on broker 4; offsets 1 to 2 are corrupt (`highwater explain t-0`)",
        "corrupt: t-1 ",
        "corrupt: t-2 ",
        "corrupt: 2 more replicas on broker 4",
    ];
    assert_findings(&status, Verdict::Unhealthy, &expected);
}

#[test]
fn records_that_were_set_aside_cause_only_a_warning() {
    let values = [
        "0 set_aside kept in /a",
        "1 set_aside_precaution kept in /b",
        "2 set_aside_backup empty",
        "3 set_aside_backup empty",
        "3 set_aside_moved moved",
    ];
    let problems = values
        .iter()
        .filter_map(|value| ReplicaProblem::parse("t", value));
    let status = status([Ok(BrokerReport {
        problems: Ok(Some(problems.collect())),
        ..healthy_report()
    })]);
    assert_eq!(status.findings().verdict(), Verdict::Healthy);
    assert_eq!(
        status.findings().warnings,
        [
            "set aside: t-0 on broker 4; kept in /a (`highwater explain t-0`)",
            "in no backup: t-3 on broker 4; empty (`highwater explain t-3`)"
        ]
    );
}

#[test]
fn broker_is_reported_as_fenced_if_any_broker_says_so() {
    let current = BrokerReport {
        fenced: vec![4],
        ..healthy_report()
    };
    let mut status = status([Ok(healthy_report()), Ok(current)]);
    mark_fenced(&mut status.members, &status.reports);
    assert_findings(&status, Verdict::Unhealthy, &["fenced: broker 4;"]);
}

#[test]
fn unregistered_observer_is_removed_once_it_stops_fetching() {
    let mut described = quorum(&[0, 0, 9000, 9000]);
    described.observers = described.voters.split_off(1);
    let mut status = QuorumStatus::Active(described);
    status.remove_departed_observers(&[registered_broker(3, true)]);
    let observers = &status.description().expect("active").observers;
    let ids: Vec<i32> = observers.iter().map(|observer| observer.id).collect();
    assert_eq!(ids, [2, 3]);
}

#[test]
fn in_sync_replica_that_cannot_lead_is_reported() {
    let mut status = status([Ok(healthy_report())]);
    status.topics = topics();
    status.topics.truncate(1);
    assert_findings(&status, Verdict::Healthy, &[]);
    let partition = &mut status.topics[0].partitions[0];
    partition.offline.push(partition.in_sync[0]);
    assert_findings(&status, Verdict::Unhealthy, &["withdrawn: 1 partition "]);
}

#[test]
fn different_default_retention_causes_a_warning() {
    let report = |settings: &[(&str, &str)]| {
        let settings = settings
            .iter()
            .map(|(key, value)| (format!("log.{key}"), (*value).to_owned()));
        Ok(BrokerReport {
            retention_settings: settings.collect(),
            ..healthy_report()
        })
    };
    let findings = status([
        report(&[
            ("retention.hours", "-1"),
            ("cleanup.policy", "delete, compact"),
        ]),
        report(&[("retention.hours", "1"), ("retention.ms", "-1")]),
        report(&[
            ("retention.hours", "1"),
            ("cleanup.policy", "compact,delete"),
        ]),
    ])
    .findings();
    assert_eq!(findings.verdict(), Verdict::Healthy);
    let [warning] = &findings.warnings[..] else {
        panic!("{findings:?}");
    };
    assert!(
        warning.contains("log.retention.ms is -1 on brokers 4 and 5, 3600000 on broker 6"),
        "{warning}"
    );
}

#[test]
fn retention_that_is_not_in_effect_causes_a_warning() {
    let settings = [
        ("offsets.retention.minutes", "1"),
        (
            metadata::AGREED_RETENTION_KEY,
            "offsets.retention.minutes=9",
        ),
    ];
    let report = BrokerReport {
        retention_settings: settings.map(|(key, it)| (key.into(), it.into())).into(),
        ..healthy_report()
    };
    assert_eq!(
        status([Ok(report)]).findings().warnings,
        [
            "different retention: offsets.retention.minutes is 1 on broker 4, but it is treated \
             as 9 on broker 4 until all registered brokers are running with the same value; \
             correct the brokers' settings"
        ]
    );
}

#[test]
fn paused_retention_causes_one_warning() {
    let paused = (metadata::AGREED_RETENTION_KEY, metadata::RETENTION_PAUSED);
    let report = BrokerReport {
        retention_settings: [(paused.0.into(), paused.1.into())].into(),
        ..healthy_report()
    };
    let warnings = status([Ok(healthy_report()), Ok(report)])
        .findings()
        .warnings;
    let [warning] = &warnings[..] else {
        panic!("{warnings:?}");
    };
    assert!(warning.contains("delete nothing on broker 5"), "{warning}");
}

#[test]
fn different_clock_is_a_warning() {
    let behind = BrokerReport {
        clock_error_ms: -3_599_990,
        ..healthy_report()
    };
    let findings = status([Ok(healthy_report()), Ok(behind)]).findings();
    assert_eq!(findings.problems, [""; 0]);
    let [warning] = &findings.warnings[..] else {
        panic!("{:?}", findings.warnings);
    };
    assert!(
        warning.contains("broker 5 is 60 minutes behind"),
        "{warning}"
    );
}
