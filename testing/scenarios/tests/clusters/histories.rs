//! Determinism of seeded histories, and regression tests with short plans and explicit faults.

use std::time::Duration;

use environment_sim::{Crash, DiskOperation, SimZookeeperSettings, SimulationSettings};
use simulator::histories::Target::{Behind, Controller, Follower, Leader, Node};
use simulator::histories::TransientDiskFault::{
    BitFlip, Fails, Full, Gone, KeepsNoPace, LostWrite, Misdirected, Stale,
};
use simulator::histories::{
    Fault, Feature, Outcome, Plan, ProducerPlan, RecreatedTopicPlan, RetainedTopic, Retention,
    Target, ZookeeperFault, run,
};
use simulator::{Cluster, ClusterSettings, branches, logging};

/// Number of seeds within which a plan must reach its subject.
const SEEDS_MAX: u64 = 40;
const SKIPPED: &str = "a fault is skipped";
const NO_LEADER: &str = "a partition has no leader";
const REPAIRED: &str = "damage is repaired";

/// Runs the plans of successive seeds until one history reaches all `counters`, and returns its
/// outcome. No history may violate an invariant.
///
/// Whether faults hit a narrow window depends on timing, which changes with the product. A fixed
/// seed would therefore stop reaching its subject.
#[track_caller]
pub(crate) fn assert_reaches(counters: &[&str], plan_of: impl Fn(u64) -> Plan) -> Outcome {
    for plan in (0..SEEDS_MAX).map(plan_of) {
        let outcome = run(&plan, false);
        assert_eq!(outcome.violations, [""; 0], "{plan}");
        if counters.iter().all(|it| outcome.counters.contains_key(it)) {
            return outcome;
        }
        println!("seed {}: {:?}", plan.seed, outcome.counters);
    }
    panic!("none of {SEEDS_MAX} histories reached {counters:?}");
}

fn ms(millis: u64) -> Duration {
    Duration::from_millis(millis)
}

fn kill(target: Target, down_ms: u64) -> Fault {
    Fault::Crash(target, Crash::Process, ms(down_ms))
}

fn power_off(target: Target, down_ms: u64) -> Fault {
    Fault::Crash(target, Crash::Machine, ms(down_ms))
}

/// Returns a plan with one producer and these faults, which last until `end_ms` at most.
fn scripted(seed: u64, end_ms: u64, faults: &[(u64, Fault)]) -> Plan {
    Plan {
        producers: vec![ProducerPlan {
            topic: 0,
            partition: 0,
            acks: -1,
            idempotent: true,
            pause_max: ms(200),
            padding_max: 300,
        }],
        properties: vec!["replica.lag.time.max.ms=2000".into()],
        faults: Vec::from_iter(faults.iter().map(|(at, it)| (ms(*at), it.clone()))),
        fault_duration: ms(end_ms),
        ..Plan::minimal(seed)
    }
}

/// With five voters, the quorum survives the failure of two replicas.
fn with_five_nodes(mut plan: Plan) -> Plan {
    (plan.nodes, plan.controllers) = (5, 5);
    plan
}

pub(crate) fn on_zookeeper(mut plan: Plan) -> Plan {
    plan.controllers = plan.nodes;
    plan.zookeeper = Some(SimZookeeperSettings {
        seed: plan.seed,
        ..SimZookeeperSettings::default()
    });
    plan
}

/// Flushes and scrubs often, so that corruption can be injected early and is found soon.
fn with_scrubbing(mut plan: Plan) -> Plan {
    let lines = [
        "highwater.scrub.interval.ms=1000",
        "log.flush.interval.ms=500",
        "log.flush.offset.checkpoint.interval.ms=1000",
        "replica.high.watermark.checkpoint.interval.ms=1000",
    ];
    plan.properties.extend(lines.map(String::from));
    plan
}

/// Returns a plan with unclean elections and two replicas, of which one can commit alone.
fn with_unclean_elections(plan: Plan) -> Plan {
    let mut plan = with_five_nodes(plan);
    plan.topics[0].replication_factor = 2;
    plan.set_topic_config("min.insync.replicas", "1");
    plan.allow_unclean_elections();
    plan
}

#[test]
#[ignore = "slow"]
fn same_seed_produces_same_trace() {
    for plan in [1, 2].map(Plan::from_seed) {
        let (traced, untraced) = (run(&plan, true), run(&plan, false));
        assert_eq!(traced.violations, [""; 0], "{plan}");
        assert!(!traced.trace.is_empty());
        let repeated = run(&plan, true);
        for (number, (line, other)) in traced.trace.iter().zip(&repeated.trace).enumerate() {
            assert_eq!(line, other, "seed {}, line {number}", plan.seed);
        }
        assert_eq!(traced.trace.len(), repeated.trace.len(), "{plan}");
        assert_eq!(traced.digest, repeated.digest, "{plan}");
        assert_eq!(traced.history, repeated.history, "{plan}");
        // The digest covers every line, whether or not the lines are kept.
        assert_eq!(traced.digest, untraced.digest, "{plan}");
        assert_eq!(traced.history, untraced.history, "{plan}");
    }
}

#[test]
#[ignore = "slow"]
fn simulation_generates_enough_events_and_records() {
    let outcome = run(&Plan::from_seed(3), false);
    assert_eq!(outcome.violations, [""; 0]);
    assert!(outcome.events >= 5_000, "{} events", outcome.events);
    assert!(outcome.simulated.as_secs() >= 60);
    assert!(outcome.acknowledged >= 300);
    assert!(outcome.counters.len() >= 2, "{:?}", outcome.counters);
}

#[test]
fn open_transaction_stays_hidden_after_its_first_record_expires() {
    let features = [
        Feature::Retention,
        Feature::Transactions,
        Feature::TransactionRetention,
    ];
    assert_reaches(&["a partly deleted open transaction is checked"], |seed| {
        Plan {
            faults: Vec::new(),
            fault_duration: ms(15_000),
            ..Plan::new(seed, &features.into())
        }
    });
}

/// The node has not reported its first loss when it crashes again, so no other may lose data.
#[test]
fn repeated_machine_crash_without_controller_loses_no_records() {
    let faults = [
        (2_000, power_off(Node(1), 100)),
        (2_000, kill(Node(0), 4_000)),
        (3_000, power_off(Node(1), 100)),
        (4_000, power_off(Node(2), 100)),
    ];
    let plan_of = |seed| Plan {
        controllers: 1,
        ..scripted(seed, 6_000, &faults)
    };
    let outcome = assert_reaches(&["machine crash", SKIPPED], plan_of);
    assert_eq!(outcome.counters[SKIPPED], 2);
    // If all records are flushed, every crash is allowed.
    let outcome = assert_reaches(&["a log is recovered"], |seed| {
        let mut plan = plan_of(seed);
        plan.flush_before_acknowledging();
        plan
    });
    assert_eq!(outcome.counters["machine crash"], 3);
}

#[test]
fn simulator_does_not_crash_machine_after_unreported_disk_loss() {
    let faults = [
        (2_000, Fault::Disk(Follower, Gone(ms(1_000)))),
        (2_100, power_off(Leader, 100)),
    ];
    let outcome = assert_reaches(&["disk: lost"], |seed| scripted(seed, 3_000, &faults));
    assert_eq!(outcome.counters.get(SKIPPED), Some(&1));
}

/// While all nodes are down, none could tell that the restored metadata is outdated.
#[test]
fn simulator_does_not_restore_stale_disk_without_controller() {
    let faults = [
        (6_000, Fault::AllCrash(Crash::Process, ms(1_000))),
        (6_500, Fault::Disk(Node(0), Stale(ms(100)))),
    ];
    let outcome = assert_reaches(&["all processes crash"], |seed| {
        scripted(seed, 7_000, &faults)
    });
    assert_eq!(outcome.counters.get(SKIPPED), Some(&1));
}

/// Later flushes report success, although the pages of the failed one were never written.
#[test]
fn simulator_does_not_crash_machine_after_failed_flush() {
    let faults = [
        (2_000, Fault::Disk(Node(0), Fails(DiskOperation::Flush))),
        (2_900, power_off(Node(0), 100)),
    ];
    assert_reaches(&["a flush fails with EIO", SKIPPED], |seed| {
        with_scrubbing(scripted(seed, 4_000, &faults))
    });
}

/// The broker could not save its registration, and would appear to have lost data too.
#[test]
fn simulator_skips_full_disk_fault_on_unregistered_broker() {
    let faults = [
        (2_000, power_off(Node(0), 2_000)),
        (2_100, kill(Node(1), 500)),
        (2_200, Fault::Disk(Node(1), Full(ms(2_000)))),
    ];
    let outcome = assert_reaches(&["machine crash", "process crash"], |seed| {
        scripted(seed, 4_000, &faults)
    });
    assert_eq!(outcome.counters.get(SKIPPED), Some(&1));
}

#[test]
fn simulator_recreates_topic_only_after_producers_stop() {
    let counters = [
        "a topic recreation is postponed",
        "topic made again under its name",
    ];
    assert_reaches(&counters, |seed| Plan {
        recreated_topic: Some(RecreatedTopicPlan {
            write_duration: ms(3_000),
            recreated_after: ms(2_000),
        }),
        fault_duration: ms(26_000),
        ..Plan::minimal(seed)
    });
}

#[test]
fn corruption_of_each_type_is_repaired() {
    for corruption in [BitFlip, Misdirected, LostWrite] {
        let fault = Fault::Disk(Follower, corruption).retried();
        let faults = [(2_000, kill(Leader, 100)), (6_000, fault.clone())];
        assert_reaches(&[fault.class(), REPAIRED], |seed| {
            with_scrubbing(scripted(seed, 9_000, &faults))
        });
    }
}

/// More corruption appears after the first has been detected.
#[test]
fn multiple_corrupt_ranges_in_one_segment_are_repaired() {
    let faults = [
        (5_000, Fault::Disk(Node(0), BitFlip)),
        (5_001, Fault::Pause(Node(1), ms(2_000))),
        (5_001, Fault::Pause(Node(2), ms(2_000))),
        (6_500, Fault::Disk(Node(0), Misdirected)),
    ];
    let counters = ["disk: bit flip", "disk: misdirected write", REPAIRED];
    assert_reaches(&counters, |seed| {
        with_scrubbing(scripted(seed, 8_000, &faults))
    });
}

/// The leader steps down because of its corrupt log, but both successors have already failed.
#[test]
fn corrupt_replica_is_reelected_if_no_other_replica_can_lead() {
    let faults = [
        (4_000, Fault::Disk(Leader, BitFlip)),
        (4_001, kill(Follower, 10_000)),
        (4_300, Fault::Pause(Follower, ms(10_000))),
    ];
    let counters = ["a damaged leader transfers leadership", NO_LEADER, REPAIRED];
    assert_reaches(&counters, |seed| {
        with_scrubbing(with_five_nodes(scripted(seed, 14_000, &faults)))
    });
}

/// The backoff that grows during the outage must not delay the repair afterwards.
#[test]
fn repair_resumes_soon_after_long_outage_of_other_replicas() {
    const END_MS: u64 = 70_000;
    let faults = [
        (4_000, Fault::Disk(Node(0), BitFlip)),
        (4_000, kill(Node(1), END_MS)),
        (4_000, kill(Node(2), END_MS)),
    ];
    let outcome = assert_reaches(&["scrubbing finds damage", REPAIRED], |seed| Plan {
        controllers: 1,
        ..with_scrubbing(scripted(seed, END_MS, &faults))
    });
    assert!(
        outcome.simulated < ms(END_MS + 40_000),
        "{:?}",
        outcome.simulated
    );
}

/// The follower catches up while the leader is not registered and cannot send the ISR change.
#[test]
fn isr_change_is_retried_after_leader_session_expires() {
    assert_reaches(&["an ISR change waits for registration"], |seed| {
        let expire = |target| Fault::Ensemble(ZookeeperFault::Expired(target));
        let faults = [
            (1_000, Fault::Pause(Follower, ms(5_000 + 25 * seed))),
            (
                5_900,
                Fault::Ensemble(ZookeeperFault::CutOff(Controller, ms(100))),
            ),
            (5_900, expire(Leader)),
            (5_900, expire(Controller)),
        ];
        let mut plan = on_zookeeper(scripted(seed, 8_000, &faults));
        plan.topics[0].partitions = 3;
        plan
    });
}

/// The partition is idle, so no write makes the leader notice the new registration.
#[test]
fn broker_rejoins_idle_partitions_after_zookeeper_session_expiry() {
    let faults = [(2_000, Fault::Ensemble(ZookeeperFault::Expired(Leader)))];
    assert_reaches(&["ensemble: session expired", "a session ends"], |seed| {
        Plan {
            producers: Vec::new(),
            ..on_zookeeper(scripted(seed, 6_000, &faults))
        }
    });
}

/// Stops a controller at each step of its election.
#[test]
fn shutdown_completes_when_controller_is_elected_meanwhile() {
    logging::install(None);
    let start = || {
        let settings = ClusterSettings {
            nodes: 1,
            properties: String::new(),
            simulation: SimulationSettings::default(),
        };
        let mut cluster = Cluster::on_zookeeper(&settings, SimZookeeperSettings::default());
        cluster.start(0).expect("the node starts");
        cluster
    };
    let mut cluster = start();
    let (started_at, controller) = (
        cluster.simulation.now(),
        cluster.controller(0).unwrap().clone(),
    );
    assert!(
        cluster
            .simulation
            .run_until(ms(5_000), |_| controller.is_active())
    );
    let election_time = cluster.simulation.now().since(started_at);
    let is_reached = (1..50).any(|step| {
        let mut cluster = start();
        let (process, simulation) = (cluster.process(0), &mut cluster.simulation);
        simulation.run_for(election_time.saturating_sub(Duration::from_micros(500) * step));
        simulation.stop(process, 0);
        assert!(
            simulation.run_until(ms(5_000), |it| it.has_stopped(process, 0)),
            "step {step}"
        );
        assert!(
            cluster.controller(0).is_some_and(|it| !it.is_active()),
            "step {step}"
        );
        branches::take_counts().contains_key("a stopping controller is elected")
    });
    assert!(is_reached, "no election overlapped the shutdown");
}

/// Otherwise the controller would assume that the broker has lost data.
#[test]
fn broker_resends_same_registration_after_lost_response() {
    let faults = [
        (2_000, kill(Node(1), 500)),
        (2_400, Fault::Pause(Node(0), ms(700))),
        (3_000, kill(Node(1), 500)),
    ];
    assert_reaches(&["a registration is repeated"], |seed| Plan {
        controllers: 1,
        ..scripted(seed, 4_000, &faults)
    });
}

#[test]
fn checker_handles_unclean_leader_that_fails_immediately() {
    let faults = [
        (1_000, Fault::CutFollower(ms(6_000))),
        (6_000, Fault::Pause(Behind, ms(8_000))),
        (6_001, kill(Leader, 8_000)),
    ];
    assert_reaches(&["an unclean leader fails during recovery"], |seed| {
        with_unclean_elections(scripted(seed, 14_000, &faults))
    });
}

/// The elected replica has recovered records that it has not flushed.
#[test]
fn unclean_leader_may_lose_unflushed_records() {
    let faults = [
        (2_000, kill(Follower, 2_000)),
        (3_900, kill(Leader, 6_000)),
        (5_000, power_off(Leader, 100)),
    ];
    let counters = [
        "a committed record lost to an unclean election",
        "machine crash",
    ];
    assert_reaches(&counters, |seed| {
        let mut plan = with_unclean_elections(scripted(seed, 9_000, &faults));
        plan.flush_before_acknowledging();
        plan
    });
}

/// The paused controller does not know that its broker has left the ISR, and its successor dies.
#[test]
fn checker_ignores_metadata_of_deposed_controller() {
    let faults = [
        (1_000, Fault::Pause(Controller, ms(9_000))),
        (8_000, kill(Node(1), 1_000)),
    ];
    let counters = ["the only active controller has outdated metadata"];
    assert_reaches(&counters, |seed| scripted(seed, 10_000, &faults));
}

#[test]
fn last_isr_member_is_reelected_when_slow_disk_recovers() {
    let faults = [
        (2_000, Fault::Disk(Leader, KeepsNoPace(ms(6_000)))),
        (3_500, Fault::Pause(Follower, ms(14_000))),
    ];
    assert_reaches(
        &["a leader on a slow disk transfers leadership", NO_LEADER],
        |seed| {
            let mut plan = with_five_nodes(scripted(seed, 17_000, &faults));
            plan.topics[0].replication_factor = 2;
            plan.set_topic_config("min.insync.replicas", "1");
            plan.flush_before_acknowledging();
            plan
        },
    );
}

/// The follower has reset its log to a start offset that the next leader never saw.
#[test]
fn empty_follower_adopts_log_start_offset_of_leader() {
    let faults = [
        (2_000, kill(Follower, 5_000)),
        (4_000, Fault::DeleteRecords(Some(100))),
        (6_900, kill(Leader, 3_000)),
    ];
    let counters = [
        "records deleted",
        "an unclean election",
        "a follower is truncated",
    ];
    assert_reaches(&counters, |seed| {
        with_unclean_elections(scripted(seed, 10_000, &faults))
    });
}

/// The election makes the next flush write the leader epoch checkpoint. With ZooKeeper, no
/// metadata log shares the disk.
#[test]
fn full_disk_during_flush_does_not_stop_node() {
    let faults = [
        (2_000, Fault::Stop(Leader, ms(500))),
        (2_100, Fault::Disk(Leader, Full(ms(5_000)))),
    ];
    let outcome = assert_reaches(&["a volume is full"], |seed| {
        let mut plan = on_zookeeper(scripted(seed, 7_000, &faults));
        plan.properties.push("log.flush.interval.ms=3000".into());
        plan
    });
    assert_eq!(outcome.counters.get("a process that ends itself"), None);
}

/// The checker must allow for a clock that is ahead by more than the retention time.
#[test]
fn retention_deletes_new_records_if_clock_is_far_ahead() {
    let steps = [0, 1, 2].map(|node| (2_000, Fault::ClockStep(Node(node), 500_000)));
    assert_reaches(&["segments are deleted"], |seed| {
        let mut plan = scripted(seed, 6_000, &steps);
        plan.retention_topic = Some(RetainedTopic {
            limits: Retention {
                age_max: ms(300_000),
                bytes_max: u64::MAX,
                applies_to_compacted: false,
            },
            configs: vec![("retention.ms".into(), "300000".into())],
        });
        let lines = [
            "log.initial.task.delay.ms=1000",
            "log.retention.check.interval.ms=100",
        ];
        plan.properties.extend(lines.map(String::from));
        plan
    });
}
