//! The table of all fault cases.
//!
//! In plan names, `leader` and `follower` refer to the test topic, and the suffix `controller`
//! means that the affected node is also the active controller.

use super::plan::Fault::*;
use super::plan::Role::{Follower, Leader, Other};
use super::plan::Setup::{FakeClocks, Flushed, HostNames, SmallDisks, SmallSegments, TwoDisks};
use super::plan::{Plan, at, now, plan};
use super::write_gap::{self, Failover, Library, Tuning};
use super::{
    CaseGroup, Context, FaultCase, Summary, bulk, chaos, endurance, overload, scenarios, transfers,
};
use crate::Failure;
use crate::harness::cluster::Store::{self, Quorum, Zookeeper};

#[rustfmt::skip]
const CHAOS_PLANS: &[Plan] = &[
    plan("kill-leader", Other, &[now(Leader, Kill)]),
    plan("kill-leader-controller", Leader, &[now(Leader, Kill)]),
    plan("kill-follower", Other, &[now(Follower, Kill)]),
    plan("kill-follower-controller", Follower, &[now(Follower, Kill)]),
    plan("kill-two", Other, &[now(Leader, Kill), now(Follower, Kill)]).allow_outage(),
    plan("kill-followers", Leader, &[now(Follower, Kill), now(Other, Kill)]).allow_outage(),
    plan("kill-all", Other, &[now(Leader, Kill), now(Follower, Kill), now(Other, Kill)])
        .allow_outage(),
    plan("kill-all-flushed", Other, &[
        now(Leader, Kill), now(Follower, Kill), now(Other, Kill),
    ]).with_setup(Flushed).allow_outage(),
    plan("kill-leader-flushed", Leader, &[now(Leader, Kill)]).with_setup(Flushed),
    plan("restart-leader-thrice", Other, &[
        now(Leader, KillAndRestart), at(2500, Leader, KillAndRestart),
        at(5000, Leader, KillAndRestart),
    ]).allow_outage(),
    plan("restart-all-in-a-row", Other, &[
        now(Leader, KillAndRestart), at(2500, Follower, KillAndRestart),
        at(5000, Other, KillAndRestart),
    ]).allow_outage(),
    plan("stop-leader", Other, &[now(Leader, Stop)]),
    plan("stop-leader-controller", Leader, &[now(Leader, Stop)]),
    plan("stop-follower", Other, &[now(Follower, Stop)]),
    plan("pause-leader", Other, &[now(Leader, Pause)]),
    plan("pause-leader-controller", Leader, &[now(Leader, Pause)]),
    plan("pause-follower", Other, &[now(Follower, Pause)]),
    plan("pause-follower-controller", Follower, &[now(Follower, Pause)]),
    plan("pause-two", Other, &[now(Leader, Pause), now(Follower, Pause)]).allow_outage(),
    plan("pause-all", Other, &[
        now(Leader, Pause), now(Follower, Pause), now(Other, Pause),
    ]).allow_outage(),
    plan("isolate-leader", Other, &[now(Leader, Isolate)]),
    plan("isolate-leader-controller", Leader, &[now(Leader, Isolate)]),
    plan("isolate-follower", Other, &[now(Follower, Isolate)]),
    plan("isolate-follower-controller", Follower, &[now(Follower, Isolate)]),
    plan("isolate-all", Other, &[
        now(Leader, Isolate), now(Follower, Isolate), now(Other, Isolate),
    ]).allow_outage(),
    plan("bridge-controller", Other, &[now(Leader, PartitionFrom(Follower))]),
    plan("bridge-follower", Leader, &[now(Leader, PartitionFrom(Other))]),
    plan("bridge-leader", Leader, &[now(Follower, PartitionFrom(Other))]),
    plan("cut-leader-from-controller", Other, &[now(Leader, PartitionFrom(Other))]),
    plan("cut-leader-off", Other, &[
        now(Leader, PartitionFrom(Follower)), now(Leader, PartitionFrom(Other)),
    ]),
    plan("cut-leader-controller-off", Leader, &[
        now(Leader, PartitionFrom(Follower)), now(Leader, PartitionFrom(Other)),
    ]),
    plan("mute-leader", Other, &[now(Leader, DropOutgoing)]),
    plan("mute-leader-controller", Leader, &[now(Leader, DropOutgoing)]),
    plan("deafen-leader", Other, &[now(Leader, DropIncoming)]),
    plan("mute-follower", Other, &[now(Follower, DropOutgoing)]),
    plan("deafen-follower-controller", Follower, &[now(Follower, DropIncoming)]),
    plan("leader-unheard-by-follower", Other, &[now(Leader, DropPacketsTo(Follower))]),
    plan("leader-unheard-by-controller", Other, &[now(Leader, DropPacketsTo(Other))]),
    plan("controller-unheard-by-leader", Other, &[now(Other, DropPacketsTo(Leader))]),
    plan("full-disk-leader", Other, &[now(Leader, FillDisk)]).with_setup(SmallDisks),
    plan("full-disk-follower", Other, &[now(Follower, FillDisk)]).with_setup(SmallDisks),
    plan("flush-fails-leader", Other, &[now(Leader, FailFlushes)]).with_setup(Flushed),
    plan("flush-fails-follower", Other, &[now(Follower, FailFlushes)]).with_setup(Flushed),
    plan("flush-fails-leader-two-disks", Other, &[now(Leader, FailFlushes)]).with_setup(TwoDisks),
    plan("slow-flushes-leader", Other, &[now(Leader, SlowFlushes(100))])
        .with_setup(Flushed).allow_outage(),
    plan("slow-flushes-follower", Other, &[now(Follower, SlowFlushes(100))])
        .with_setup(Flushed).allow_outage(),
    plan("slow-flushes-controller", Other, &[now(Other, SlowFlushes(1000))]),
    plan("corrupt-follower", Other, &[now(Follower, CorruptLog)]).with_setup(SmallSegments),
    plan("corrupt-leader", Other, &[now(Leader, CorruptLog)]).with_setup(SmallSegments),
    plan("clock-ahead-leader", Other, &[now(Leader, ShiftClock("+2d"))]).with_setup(FakeClocks),
    plan("clock-back-leader", Other, &[now(Leader, ShiftClock("-2d"))]).with_setup(FakeClocks),
    plan("clock-ahead-follower-controller", Follower, &[
        now(Follower, ShiftClock("+2d")),
    ]).with_setup(FakeClocks),
    plan("clocks-apart", Other, &[
        now(Leader, ShiftClock("+2d")), now(Follower, ShiftClock("-2d")),
    ]).with_setup(FakeClocks),
    plan("kill-leader-follower-paused", Other, &[
        now(Follower, Pause), at(2000, Leader, Kill),
    ]).allow_outage(),
    plan("kill-leader-after-isolated", Other, &[now(Leader, Isolate), at(4000, Leader, Kill)]),
    plan("kill-leader-full-follower", Other, &[
        now(Follower, FillDisk), at(2000, Leader, Kill),
    ]).with_setup(SmallDisks).allow_outage(),
    plan("kill-follower-slow-leader", Other, &[
        now(Leader, SlowFlushes(50)), at(2000, Follower, Kill),
    ]).with_setup(Flushed).allow_outage(),
];

#[rustfmt::skip]
const CHAOS_ON_ZOOKEEPER: &[Plan] = &[
    plan("zk-kill-leader", Other, &[now(Leader, Kill)]),
    plan("zk-kill-leader-controller", Leader, &[now(Leader, Kill)]),
    plan("zk-kill-all", Other, &[
        now(Leader, Kill), now(Follower, Kill), now(Other, Kill),
    ]).allow_outage(),
    plan("zk-pause-leader", Other, &[now(Leader, Pause)]),
    plan("zk-isolate-leader-controller", Leader, &[now(Leader, Isolate)]),
    plan("zk-kill-ensemble-leader", Other, &[now(Leader, KillZookeeperLeader)]),
    plan("zk-kill-ensemble", Other, &[now(Leader, KillAllZookeepers)]),
    plan("zk-kill-ensemble-and-leader", Other, &[
        now(Leader, KillAllZookeepers), at(2000, Leader, Kill),
    ]).allow_outage(),
];

/// The chaos cases that run by default. They take about ten minutes.
pub(super) const DEFAULT_CHAOS_CASES: [&str; 16] = [
    "kill-leader-controller",
    "kill-follower",
    "kill-all",
    "pause-leader",
    "isolate-leader-controller",
    "isolate-follower",
    "cut-leader-off",
    "mute-leader",
    "full-disk-follower",
    "flush-fails-leader",
    "slow-flushes-controller",
    "corrupt-leader",
    "clock-ahead-leader",
    "zk-kill-ensemble-and-leader",
    "detects-lost-writes",
    "detects-diverged-replica",
];

pub(super) const SMOKE_CASES: [&str; 2] = ["concurrent-clients", "zk-leader-killed"];

/// The chaos plans that leave a majority of the nodes healthy. They also run in the `partial`
/// group.
const HEALTHY_MAJORITY_PLANS: [&str; 21] = [
    "kill-leader",
    "kill-leader-controller",
    "kill-follower",
    "stop-leader",
    "pause-leader",
    "pause-leader-controller",
    "pause-follower",
    "isolate-leader",
    "isolate-leader-controller",
    "isolate-follower",
    "mute-leader",
    "deafen-leader",
    "bridge-controller",
    "cut-leader-from-controller",
    "cut-leader-off",
    "cut-leader-controller-off",
    "leader-unheard-by-follower",
    "full-disk-leader",
    "full-disk-follower",
    "flush-fails-leader",
    "slow-flushes-controller",
];

#[rustfmt::skip]
const PARTIAL_FAILURES: &[Plan] = &[
    plan("very-slow-flushes-leader", Other, &[now(Leader, SlowFlushes(1000))]),
    plan("hung-disk-leader", Other, &[now(Leader, HangFlushes)]),
    plan("hung-disk-leader-flushed", Other, &[now(Leader, HangFlushes)]).with_setup(Flushed),
    plan("hung-disk-follower-flushed", Other, &[now(Follower, HangFlushes)]).with_setup(Flushed),
    plan("hung-disk-leader-controller", Leader, &[now(Leader, HangFlushes)]).with_setup(Flushed),
    plan("leader-without-followers", Other, &[
        now(Leader, BlockFetchesOf(Follower)), now(Leader, BlockFetchesOf(Other)),
    ]),
    plan("slow-link-follower", Other, &[now(Follower, SlowLink(8))]),
    plan("replace-leader", Other, &[
        now(Leader, ReplaceHost), at(8000, Leader, ElectPreferred),
    ]).with_setup(HostNames),
    plan("dead-name-server-and-controller", Leader, &[
        now(Leader, SilenceNameServer), at(1000, Leader, Kill),
    ]).with_setup(HostNames),
    plan("slow-flushes-and-dead-controller", Leader, &[
        now(Follower, SlowFlushes(300)), now(Other, SlowFlushes(300)), at(1000, Leader, Kill),
    ]),
    plan("full-and-isolated-leader", Other, &[
        now(Leader, FillDisk), at(500, Leader, Isolate),
    ]).with_setup(SmallDisks),
];

/// The failover benchmarks. The two numbers in each row limit the median and the maximum write gap,
/// in milliseconds:
///
/// - 3,300 is the broker session timeout plus 300.
/// - 4,800 adds the quorum's fetch and election timeouts.
/// - 6,800 is the ZooKeeper session timeout, one tick, and 300.
///
/// Slow faults have fewer repetitions. Runs with Kafka or with untuned clients also have fewer, and
/// the limits do not apply to them.
#[rustfmt::skip]
const FAILOVER_BENCHMARKS: &[Failover] = &[
    Failover::new(plan("kill-leader", Other, &[now(Leader, Kill)]), 300, 1000)
        .with_repetitions([20, 5], [5, 1]),
    Failover::new(plan("kill-leader-controller", Leader, &[now(Leader, Kill)]), 300, 1000)
        .with_repetitions([20, 5], [5, 1]),
    Failover::new(plan("kill-follower", Other, &[now(Follower, Kill)]), 300, 1000)
        .with_repetitions([20, 5], [5, 1]),
    Failover::new(plan("pause-leader", Other, &[now(Leader, Pause)]), 3300, 3300)
        .with_zookeeper_limit(6800),
    Failover::new(plan("pause-follower", Other, &[now(Follower, Pause)]), 3300, 3300)
        .with_zookeeper_limit(6800),
    Failover::new(plan("pause-leader-controller", Leader, &[now(Leader, Pause)]), 4800, 4800)
        .with_zookeeper_limit(6800),
    Failover::new(plan("isolate-leader", Other, &[now(Leader, Isolate)]), 3300, 3300)
        .with_zookeeper_limit(6800),
    Failover::new(plan("isolate-leader-controller", Leader, &[now(Leader, Isolate)]), 4800, 4800)
        .with_zookeeper_limit(6800),
    Failover::new(plan("stop-leader", Other, &[now(Leader, Stop)]), 100, 100)
        .with_repetitions([20, 5], [3, 1]).without_errors(),
    Failover::new(plan("rolling-restart", Other, &[now(Leader, RollingRestart)]), 100, 100)
        .with_repetitions([5, 2], [1, 0]).without_errors(),
    Failover::new(plan("zk-kill-ensemble-leader", Other, &[now(Leader, KillZookeeperLeader)]), 100,
        100)
        .with_repetitions([5, 1], [1, 1]).without_errors(),
];

const MANY_PARTITIONS: Failover = Failover::new(
    plan("many-partitions", Other, &[now(Leader, Kill)]),
    1000,
    1000,
)
.with_zookeeper_limit(3000)
.with_repetitions([3, 0], [0, 0]);

/// The faults that every client library must survive.
#[rustfmt::skip]
const CLIENT_FAULTS: [Plan; 3] = [
    plan("kill-leader", Other, &[now(Leader, Kill)]),
    plan("kill-controller", Other, &[now(Other, Kill)]),
    plan("rolling-restart", Other, &[
        now(Leader, Restart), now(Follower, Restart), now(Other, Restart),
    ]),
];

impl FaultCase {
    pub(super) fn new<S: Into<Summary>>(
        group: CaseGroup,
        name: &str,
        description: impl ToString,
        check: impl Fn(&Context<'_>) -> Result<S, Failure> + 'static,
    ) -> Self {
        Self {
            group,
            name: name.to_owned(),
            description: description.to_string(),
            store: None,
            sabotage: None,
            check: Box::new(move |context| check(context).map(Into::into)),
        }
    }

    pub(super) fn only_on(mut self, store: Store) -> Self {
        self.store = Some(store);
        self
    }

    pub(super) fn with_sabotage(mut self, description: &'static str) -> Self {
        self.sabotage = Some(description);
        self
    }
}

/// Returns every case, ordered by group.
pub(super) fn all() -> Vec<FaultCase> {
    let mut cases = scenarios::cases();
    cases.extend(chaos_cases());
    cases.extend(failover_cases());
    let shared = CHAOS_PLANS
        .iter()
        .filter(|plan| HEALTHY_MAJORITY_PLANS.contains(&plan.name));
    cases.extend(shared.chain(PARTIAL_FAILURES).map(|plan| {
        let check = |context: &Context<'_>| write_gap::partial_failure(context, plan);
        FaultCase::new(write_gap::PARTIAL_FAILURES, plan.name, plan, check)
    }));
    cases.extend(client_cases());

    cases.extend(bulk::cases());
    cases.extend([endurance::case(), transfers::case(), overload::case()]);
    cases
}

fn chaos_cases() -> Vec<FaultCase> {
    let mut cases = Vec::new();
    for (store, plans) in [(Quorum, CHAOS_PLANS), (Zookeeper, CHAOS_ON_ZOOKEEPER)] {
        cases.extend(plans.iter().map(|plan| {
            let check = |context: &Context<'_>| chaos::run(context, plan);
            FaultCase::new(chaos::GROUP, plan.name, plan, check).only_on(store)
        }));
    }
    cases.extend(chaos::custom_cases());
    cases
}

fn failover_cases() -> Vec<FaultCase> {
    let mut cases = vec![FaultCase::new(
        write_gap::FAILOVER,
        MANY_PARTITIONS.plan.name,
        "the leader of 10,000 partitions is killed; time until every live broker reports new \
         leaders and 200 partitions have accepted a record",
        |context| write_gap::many_partitions(context, &MANY_PARTITIONS),
    )];
    for (group, tuning) in [
        (write_gap::FAILOVER, Tuning::Tuned),
        (write_gap::FAILOVER_UNTUNED, Tuning::Untuned),
    ] {
        cases.extend(FAILOVER_BENCHMARKS.iter().map(|row| {
            let check = move |context: &Context<'_>| write_gap::failover(context, row, tuning);
            let mut case = FaultCase::new(group, row.plan.name, row.plan, check);
            case.store = row
                .plan
                .has_fault(|fault| fault == KillZookeeperLeader)
                .then_some(Zookeeper);
            case
        }));
    }
    cases
}

fn client_cases() -> Vec<FaultCase> {
    let mut cases = Vec::new();
    for (group, tuning) in [
        (write_gap::CLIENTS, Tuning::Tuned),
        (write_gap::CLIENTS_UNTUNED, Tuning::Untuned),
    ] {
        for (library_name, library) in Library::ALL {
            cases.extend(CLIENT_FAULTS.map(|plan| {
                let name = format!("{library_name}/{}", plan.name);
                let check = move |context: &Context<'_>| {
                    write_gap::client_library(context, &plan, library, tuning)
                };
                FaultCase::new(group, &name, plan, check).only_on(Quorum)
            }));
        }
    }
    cases
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn case_lists_have_no_duplicate_or_unknown_ids() {
        let cases = all();
        let ids: BTreeSet<String> = cases.iter().map(FaultCase::id).collect();
        assert_eq!(ids.len(), cases.len());
        assert!(CHAOS_PLANS.len() >= 40);
        for name in DEFAULT_CHAOS_CASES {
            assert!(ids.contains(&format!("chaos/{name}")), "{name}");
        }
        for name in HEALTHY_MAJORITY_PLANS {
            assert!(ids.contains(&format!("partial/{name}")), "{name}");
        }
        for name in SMOKE_CASES {
            assert_eq!(cases.iter().filter(|case| case.matches(name)).count(), 1);
        }
    }

    #[test]
    fn every_plan_has_the_setup_its_faults_require() {
        for plan in CHAOS_PLANS.iter().chain(PARTIAL_FAILURES) {
            let lacks_setup = |fault| match fault {
                FillDisk => plan.setup != SmallDisks,
                ShiftClock(_) => plan.setup != FakeClocks,
                CorruptLog => plan.setup != SmallSegments,
                FailFlushes => !plan.is_flushed(),
                KillAllZookeepers | KillZookeeperLeader => true,
                _ => false,
            };
            assert!(!plan.has_fault(lacks_setup), "{}", plan.name);
        }
    }
}
