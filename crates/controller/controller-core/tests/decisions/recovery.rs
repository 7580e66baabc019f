//! Unclean recovery: elections for a partition whose ISR and ELR are both empty.

use controller_core::{
    Decision, DirectoryAssignment, ElectionType, FeatureUpdate, LogReport, PartitionsToElect,
    REPORT_TIMEOUT, Recoveries, RemovedLogList, UpgradeType, decide_assign_replicas_to_directories,
    decide_elect_leaders, decide_recoveries, decide_update_features,
};
use metadata::{ConfigResource, LeaderRecoveryState, UNACCEPTED_ROLLBACK};
use types::{Instant, LeaderEpoch, Offset, PartitionIndex, TopicId};

use crate::cluster::{RECOVERY_WAIT, Simulation, at, id};

const START: Instant = Instant(0);

struct Fixture {
    simulation: Simulation,
    recoveries: Recoveries,
}

impl Fixture {
    /// Sets up brokers 1 to 3 after unclean restarts. Broker 1 was the last leader, in epoch 0.
    fn new() -> Self {
        Self::with_topic(&[1, 2, 3], "false")
    }

    fn with_topic(replicas: &[i32], unclean: &str) -> Self {
        let mut simulation = Simulation::with_brokers(3);
        let configs = [("unclean.leader.election.enable", unclean)];
        simulation.create_topic_with("t", &[replicas], &configs);
        simulation.fence(&[1, 2, 3]);
        for broker in 1..=3 {
            simulation.start_broker(broker, None);
        }
        for broker in 1..=3 {
            simulation.unfence(broker);
        }
        let mut recoveries = Recoveries::default();
        recoveries.update(simulation.cluster(), START);
        Self {
            simulation,
            recoveries,
        }
    }

    fn partition_key(&self) -> (TopicId, PartitionIndex) {
        let topic = self.simulation.image.topic("t").expect("it exists");
        (topic.id, PartitionIndex(0))
    }

    fn log_report(&self, broker: i32, (last_epoch, end_offset): (i32, i64)) -> LogReport {
        LogReport {
            broker_epoch: self.simulation.epoch(broker),
            leader_epoch: self.simulation.partition("t").leader_epoch,
            last_epoch: LeaderEpoch(last_epoch),
            end_offset: Offset(end_offset),
            has_lost_files: false,
            is_old_duplicate: false,
            has_returned: false,
            is_being_copied: false,
        }
    }

    fn report(&mut self, broker: i32, log: (i32, i64)) {
        let report = self.log_report(broker, log);
        assert!(
            self.recoveries
                .add_report(self.partition_key(), id(broker), report, at(START))
        );
    }

    /// Runs the recoveries at `now`, and returns the leader.
    fn leader_at(&mut self, now: Instant) -> i32 {
        self.recoveries.update(self.simulation.cluster(), now);
        let decision = decide_recoveries(self.simulation.cluster(), &self.recoveries, at(now), 10);
        self.simulation.apply(decision);
        self.simulation.partition("t").leader.0
    }
}

#[test]
fn most_complete_log_is_elected_once_all_replicas_report() {
    for (case, logs, expected) in [
        ("longest", [(0, 100), (0, 300), (0, 200)], 2),
        ("epoch before offset", [(0, 300), (0, 200), (1, 100)], 3),
        ("tie with last leader", [(0, 100), (0, 100), (0, 100)], 1),
        ("tie between followers", [(0, 50), (0, 100), (0, 100)], 2),
        ("empty disk", [(-1, 0), (-1, 0), (0, 1)], 3),
        ("incomplete copy", [(-1, -1), (-1, 0), (-1, -1)], 2),
        ("emptied by retention", [(0, 100), (-1, 300), (0, 200)], 2),
        ("records before none", [(-1, 200), (0, 100), (0, 200)], 3),
        ("implausible epoch", [(0, 1), (i32::MAX, 9), (0, 2)], 3),
    ] {
        let mut fixture = Fixture::new();
        for (broker, log) in (1..).zip(logs) {
            assert_eq!(fixture.leader_at(START), -1, "{case}");
            fixture.report(broker, log);
        }
        assert_eq!(fixture.leader_at(START), expected, "{case}");
        let state = fixture.simulation.partition("t").leader_recovery_state;
        assert_eq!(state, LeaderRecoveryState::Recovering, "{case}");
    }
}

#[test]
fn log_that_is_being_copied_neither_wins_nor_loses_to_empty_logs() {
    for (end_of_third, expected) in [(0, -1), (100, 3)] {
        let mut fixture = Fixture::new();
        assert_eq!(fixture.leader_at(START), -1);
        for (broker, end) in [(1, 0), (2, 300), (3, end_of_third)] {
            let report = LogReport {
                has_lost_files: true,
                is_being_copied: broker == 2,
                ..fixture.log_report(broker, (if end > 0 { 0 } else { -1 }, end))
            };
            let key = fixture.partition_key();
            (fixture.recoveries).add_report(key, id(broker), report, at(START));
        }
        assert_eq!(fixture.leader_at(START + RECOVERY_WAIT * 2), expected);
    }
}

#[test]
fn best_reported_log_is_elected_after_timeout() {
    let mut fixture = Fixture::new();
    fixture.report(1, (0, 100));
    fixture.report(3, (0, 200));
    let deadline = fixture.recoveries.next_deadline(START + REPORT_TIMEOUT);
    assert_eq!(deadline, START + RECOVERY_WAIT);
    assert_eq!(fixture.leader_at(Instant(deadline.0 - 1)), -1);
    assert_eq!(fixture.leader_at(deadline), 3);
}

#[test]
fn no_timeout_applies_if_last_leader_may_have_lost_its_log() {
    for (log, has_lost_files) in [((-1, 0), false), ((0, 100), true)] {
        let mut fixture = Fixture::new();
        let report = LogReport {
            has_lost_files,
            ..fixture.log_report(1, log)
        };
        fixture
            .recoveries
            .add_report(fixture.partition_key(), id(1), report, at(START));
        fixture.simulation.fence(&[3]);
        fixture.report(2, (0, 50));
        assert_eq!(fixture.leader_at(START + RECOVERY_WAIT * 2), -1);
    }
}

#[test]
fn last_leader_without_report_is_elected_only_if_it_cannot_report() {
    let mut fixture = Fixture::new();
    fixture.report(2, (0, 200));
    assert_eq!(fixture.leader_at(START + RECOVERY_WAIT), -1);
    fixture
        .recoveries
        .add_silent_broker(id(1), fixture.simulation.epoch(1));
    assert_eq!(fixture.leader_at(START), -1);
    assert_eq!(fixture.leader_at(START + REPORT_TIMEOUT), 1);
}

#[test]
fn no_timeout_applies_while_last_leader_is_down() {
    let mut fixture = Fixture::new();
    for broker in 1..=2 {
        fixture.report(broker, (0, broker.into()));
    }
    fixture.simulation.fence(&[1, 3]);
    let later = START + RECOVERY_WAIT;
    assert_eq!(fixture.leader_at(later), -1);
    fixture.simulation.unfence(1);
    assert_eq!(fixture.leader_at(later), -1, "the wait starts again");
    assert_eq!(fixture.leader_at(later + RECOVERY_WAIT), 2);
}

#[test]
fn replica_in_offline_directory_is_not_elected() {
    let mut fixture = Fixture::new();
    for broker in 1..=3 {
        fixture.report(broker, (0, broker.into()));
    }
    let (topic, partition) = fixture.partition_key();
    let lost = DirectoryAssignment {
        directory: metadata::LOST_DIRECTORY,
        topic,
        partition,
    };
    let (cluster, epoch) = (fixture.simulation.cluster(), fixture.simulation.epoch(3));
    let decision = decide_assign_replicas_to_directories(cluster, id(3), epoch, &[lost]);
    fixture.simulation.apply(decision.expect("its epoch"));
    assert_eq!(fixture.leader_at(START), -1);
    assert_eq!(fixture.leader_at(START + RECOVERY_WAIT), 2);
}

#[test]
fn reports_with_stale_broker_or_leader_epoch_are_ignored() {
    let mut fixture = Fixture::new();
    fixture.report(1, (0, 100));
    fixture.report(2, (0, 200));
    fixture.simulation.restart_uncleanly(2);
    let stale = LogReport {
        leader_epoch: LeaderEpoch(0),
        ..fixture.log_report(3, (0, 300))
    };
    assert!(
        !fixture
            .recoveries
            .add_report(fixture.partition_key(), id(3), stale, at(START))
    );
    assert_eq!(fixture.leader_at(START + RECOVERY_WAIT), 1);
}

#[test]
fn new_leader_epoch_exceeds_last_epoch_of_elected_log() {
    let mut fixture = Fixture::new();
    // The first decision raises the epoch, and the brokers then report again.
    for leader in [-1, 2] {
        fixture.leader_at(START);
        fixture.report(1, (0, 100));
        fixture.report(2, (7, 200));
        fixture.report(3, (0, 100));
        assert_eq!(fixture.leader_at(START), leader);
    }
    assert!(fixture.simulation.partition("t").leader_epoch > LeaderEpoch(7));
}

#[test]
fn recovery_is_skipped_for_single_replica_or_single_unclean_candidate() {
    for fixture in [
        Fixture::with_topic(&[1], "false"),
        Fixture::with_topic(&[1, 2], "true"),
    ] {
        assert_eq!(fixture.simulation.partition("t").leader, id(1));
        assert!(fixture.recoveries.is_empty());
    }
}

#[test]
fn recovery_completes_after_elr_is_disabled() {
    let mut fixture = Fixture::new();
    let disable = FeatureUpdate {
        feature: "eligible.leader.replicas.version".into(),
        level: 0,
        upgrade_type: UpgradeType::SafeDowngrade,
    };
    let decision = decide_update_features(fixture.simulation.cluster(), &[disable], false);
    fixture.simulation.apply(decision.expect("allowed"));
    for (broker, end) in [(1, 100), (2, 300), (3, 200)] {
        fixture.report(broker, (0, end));
    }
    assert_eq!(fixture.leader_at(START), 2);
}

#[test]
fn unclean_election_waits_for_recalled_log() {
    let mut fixture = Fixture::with_topic(&[1, 2], "false");
    let rollback = ConfigResource::all_brokers().record(UNACCEPTED_ROLLBACK, Some("1".into()));
    fixture
        .simulation
        .apply(Decision::atomic(vec![rollback], ()));
    (1..=2).for_each(|broker| fixture.report(broker, (0, 100)));
    let list = RemovedLogList {
        broker_epoch: fixture.simulation.epoch(3),
        partitions: [fixture.partition_key()].into(),
        is_complete: true,
    };
    fixture.recoveries.set_removed_logs(id(3), list);
    for replicas in [2, 3] {
        assert_eq!(fixture.simulation.partition("t").replicas.len(), replicas);
        let (cluster, kind) = (
            fixture.simulation.cluster(),
            ElectionType::Unclean(&fixture.recoveries),
        );
        assert!(
            decide_elect_leaders(cluster, kind, &PartitionsToElect::All)
                .records
                .is_empty()
        );
        assert_eq!(fixture.leader_at(START), -1);
    }
    fixture.report(3, (0, 200));
    // Brokers that are newer than the metadata get time to register.
    assert_eq!(fixture.leader_at(START), -1);
    assert_eq!(fixture.leader_at(START + REPORT_TIMEOUT), 3);
}

#[test]
fn unclean_election_fails_while_reports_are_due() {
    let mut fixture = Fixture::with_topic(&[1, 2], "false");
    for (broker, elections) in [(1, 0), (2, 1)] {
        fixture.report(broker, (0, 100));
        let kind = ElectionType::Unclean(&fixture.recoveries);
        let decision =
            decide_elect_leaders(fixture.simulation.cluster(), kind, &PartitionsToElect::All);
        assert_eq!(decision.records.len(), elections);
    }
}
