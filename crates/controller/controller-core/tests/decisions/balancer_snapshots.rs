//! The plans that result from the metadata and from what the controller has observed.

use std::time::Duration;

use balancer_core::{Activity, ObstacleKind, Plan, REST_PERIOD, STALL_TIMEOUT, Status};
use controller_core::{
    BalancerHistory, BalancerSnapshot, Connectivity, PlannedSteps, ReplicaSize, SizeReport, Sizes,
    Suspicion, decide_balancer_steps,
};
use settings::{BalancerConfig, BalancerMode, BalancerRequest};
use types::{DirectoryId, Instant, PartitionIndex};

use crate::cluster::{Simulation, id, ids};
use crate::directories::assign_directory;

/// Returns the snapshot of a controller that has just been elected.
pub(crate) fn snapshot(simulation: &Simulation, mode: BalancerMode) -> BalancerSnapshot {
    BalancerSnapshot {
        image: simulation.image.clone(),
        config: BalancerConfig {
            mode,
            settle: Duration::ZERO,
            ..BalancerConfig::default()
        },
        history: BalancerHistory::new(Instant(0)),
        sizes: Sizes::default(),
        connectivity: Connectivity::default(),
        now: Instant(0),
    }
}

/// Plans, commits the steps, and updates the snapshot's image.
fn commit_plan(simulation: &mut Simulation, snapshot: &mut BalancerSnapshot) {
    let planned = PlannedSteps {
        image: snapshot.image.clone(),
        config: snapshot.config.clone(),
        steps: snapshot.plan().steps,
        ends_request: false,
    };
    let decision = decide_balancer_steps(simulation.cluster(), &snapshot.connectivity, &planned);
    simulation.apply(decision);
    snapshot.image = simulation.image.clone();
}

/// Adds a broker's report of the size of `t-0`, and records the progress.
fn report_size(snapshot: &mut BalancerSnapshot, broker: i32, bytes: u64) {
    let size = ReplicaSize {
        directory: 0,
        bytes,
    };
    let report = SizeReport {
        directories: Vec::new(),
        replicas: [("t".to_owned(), [(PartitionIndex(0), size)].into())].into(),
    };
    snapshot.sizes.insert(id(broker), report, snapshot.now);
    let progress = &mut snapshot.history.copy_progress;
    *progress = progress.updated(&snapshot.image, &snapshot.sizes, snapshot.now);
}

/// Returns the activity and the obstacles, apart from unknown sizes.
fn summarize(plan: &Plan) -> (Activity, Vec<ObstacleKind>) {
    let kinds = plan.obstacles.iter().map(|it| it.kind);
    let kinds = kinds.filter(|&kind| kind != ObstacleKind::SizesUnknown);
    (Status::new("", plan).activity, kinds.collect())
}

/// Starts to drain broker 1, which has the only replica of `t-0`, to broker 2.
fn start_drain() -> (Simulation, BalancerSnapshot) {
    let mut simulation = Simulation::with_brokers(2);
    simulation.create_topic("t", &[1], 1);
    let mut snapshot = snapshot(&simulation, BalancerMode::Advise);
    snapshot.config.drain_brokers = [id(1)].into();
    commit_plan(&mut simulation, &mut snapshot);
    (simulation, snapshot)
}

#[test]
fn repair_request_covers_only_its_brokers_after_failover() {
    let mut simulation = Simulation::with_brokers(5);
    simulation.create_topic_with("t", &[&[1, 3], &[1, 4]], &[]);
    simulation.fence(&[3, 4]);
    let mut snapshot = snapshot(&simulation, BalancerMode::Advise);
    snapshot.now = Instant(0) + REST_PERIOD;
    for covered in [&[3][..], &[3, 4]] {
        let brokers = ids(covered).into_iter().collect();
        snapshot.config.request = Some(BalancerRequest::Repair(brokers));
        let moves = snapshot.plan().moves;
        let removed: Vec<_> = moves.iter().flat_map(|it| it.removed()).collect();
        assert_eq!(removed, ids(covered));
    }
}

#[test]
fn remedy_promises_repair_only_if_the_mode_starts_one() {
    let mut simulation = Simulation::with_brokers(4);
    simulation.create_topic_with("t", &[&[1, 2]], &[]);
    simulation.fence(&[2]);
    for mode in [BalancerMode::Advise, BalancerMode::Repair] {
        let mut snapshot = snapshot(&simulation, mode);
        snapshot.config.request = Some(BalancerRequest::Balance);
        let is_promised = snapshot.plan().obstacles[0].remedy.contains("wait for");
        assert_eq!(is_promised, mode == BalancerMode::Repair);
    }
}

#[test]
fn copy_is_stalled_once_a_report_shows_no_progress_for_the_timeout() {
    let (_, mut snapshot) = start_drain();
    let moving = (Activity::Moving, vec![]);
    report_size(&mut snapshot, 2, 100);
    snapshot.now = snapshot.now + STALL_TIMEOUT;
    assert_eq!(summarize(&snapshot.plan()), moving);
    report_size(&mut snapshot, 2, 100);
    let blocked = (Activity::Blocked, vec![ObstacleKind::CopyStalled]);
    assert_eq!(summarize(&snapshot.plan()), blocked);
    report_size(&mut snapshot, 2, 101);
    assert_eq!(summarize(&snapshot.plan()), moving);
}

#[test]
fn replica_that_is_copied_again_counts_as_failed_only_if_it_stalls() {
    let mut simulation = Simulation::with_brokers(3);
    simulation.create_topic("t", &[1, 2], 1);
    let incomplete = DirectoryId::from_u128(u128::from_be_bytes(*b"incomplete-copy."));
    assign_directory(&mut simulation, 2, incomplete);
    let mut snapshot = snapshot(&simulation, BalancerMode::Repair);
    snapshot.config.repair_after = Duration::ZERO;
    for (bytes, is_repaired) in [(100, false), (200, false), (200, true)] {
        snapshot.now = snapshot.now + STALL_TIMEOUT;
        report_size(&mut snapshot, 2, bytes);
        assert_eq!(!snapshot.plan().moves.is_empty(), is_repaired);
        assert_eq!(!snapshot.failed_directories().is_empty(), is_repaired);
    }
}

#[test]
fn partial_copy_is_not_taken_for_the_size_of_the_partition() {
    let (_, mut snapshot) = start_drain();
    report_size(&mut snapshot, 2, 100);
    assert_eq!(snapshot.plan().brokers[0].before.bytes, 0);
    report_size(&mut snapshot, 1, 900);
    assert_eq!(snapshot.plan().brokers[0].before.bytes, 900);
}

#[test]
fn unreachable_preferred_leader_is_an_obstacle() {
    let mut simulation = Simulation::with_brokers(2);
    simulation.create_topic("t", &[1, 2], 1);
    simulation.fence(&[1]);
    simulation.unfence(1);
    simulation.alter_isr("t", &[1, 2]);
    let mut snapshot = snapshot(&simulation, BalancerMode::Full);
    for (suspicion, expected) in [
        (Suspicion::Recent, (Activity::Moving, vec![])),
        (
            Suspicion::Confirmed,
            (Activity::Blocked, vec![ObstacleKind::LeaderUnreachable]),
        ),
    ] {
        let connectivity = Connectivity {
            reports: [(id(2), [(id(1), suspicion)].into())].into(),
            ..Connectivity::default()
        };
        snapshot.connectivity = connectivity.without_recent_reports();
        assert_eq!(summarize(&snapshot.plan()), expected);
    }
}

#[test]
fn replicas_do_not_return_to_a_broker_whose_failed_replicas_were_repaired() {
    let mut simulation = Simulation::with_brokers(3);
    simulation.create_topic("t", &[1, 2], 1);
    simulation.create_topic("u", &[1, 3], 1);
    assign_directory(&mut simulation, 2, metadata::LOST_DIRECTORY);
    let mut snapshot = snapshot(&simulation, BalancerMode::Full);
    snapshot.config.repair_after = Duration::ZERO;
    let (history, failed) = (&mut snapshot.history, simulation.partition("t"));
    history.observe_repair(&simulation.image, &failed, Instant(0));
    commit_plan(&mut simulation, &mut snapshot);
    simulation.alter_isr("t", &[1, 3]);
    snapshot.image = simulation.image.clone();
    assert_eq!(simulation.partition("t").replicas, ids(&[1, 3]));

    let gets_replica = |snapshot: &BalancerSnapshot| snapshot.plan().brokers[1].after.replicas > 0;
    assert!(!gets_replica(&snapshot));
    assert_eq!(
        summarize(&snapshot.plan()).1,
        [ObstacleKind::RecentDiskFailure]
    );
    let (mut rested, mut requested) = (snapshot.clone(), snapshot.clone());
    rested.now = rested.now + REST_PERIOD;
    requested.config.request = Some(BalancerRequest::Balance);
    simulation.fence(&[2]);
    simulation.restart_cleanly(2);
    snapshot.image = simulation.image.clone();
    assert!([rested, requested, snapshot].iter().all(gets_replica));
}
