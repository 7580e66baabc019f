//! The part of a plan that needs no feature: nodes, topics, producers and random transient faults.

use std::time::Duration;

use environment_sim::{Crash, NetworkSettings, Random};

use super::combination::random_fault_sequence;
use super::fault::{Fault, Target, TransientDiskFault, random_target};
use super::plan::{Durability, Plan, ProducerPlan, TopicPlan, random_choice, random_millis};

impl Plan {
    pub(super) fn base(seed: u64) -> Self {
        let random = &mut Random::named(seed, "base");
        let nodes = random_choice(random, &[3, 3, 3, 4, 5]);
        let controllers = random_choice(random, if nodes == 5 { &[1, 3, 5] } else { &[1, 3, 3] });
        let durability = random_choice(
            random,
            &[
                Durability::ProcessesOnly,
                Durability::PageCache,
                Durability::PageCache,
                Durability::Flushed,
            ],
        );
        let topics = random_topics(random, durability);
        let producers = random_producers(random, &topics);
        let properties = random_properties(random, durability);
        let network = NetworkSettings {
            delay_max: Duration::from_micros(random_choice(random, &[200, 500, 2_000])),
            slow_per_million: random_choice(random, &[0, 500, 5_000]),
            slow_max: random_millis(random, 5, 300),
            split_per_million: random_choice(random, &[0, 20_000]),
            ..NetworkSettings::default()
        };
        let flush = (Duration::from_micros(200), random_millis(random, 1, 20));
        let fault_duration = random_millis(random, 57_000, 64_000);
        Self {
            nodes,
            controllers,
            durability,
            properties,
            topics,
            producers,
            follower_reads: random.below(2) == 0,
            network,
            flush_latency: flush,
            fault_duration,
            faults: random_faults(random, fault_duration, (nodes, controllers), durability),
            ..Self::minimal(seed)
        }
    }
}

fn random_topics(random: &mut Random, durability: Durability) -> Vec<TopicPlan> {
    let count = 1 + random.below(2);
    (0..count)
        .map(|number| {
            let min_in_sync = match durability {
                Durability::ProcessesOnly => 1 + random.below(2),
                Durability::PageCache => 2,
                Durability::Flushed => 1 + random.below(2),
            };
            let mut configs = vec![("min.insync.replicas".to_owned(), min_in_sync.to_string())];
            if durability == Durability::Flushed {
                configs.push(("flush.messages".to_owned(), "1".to_owned()));
            }
            if random.below(3) == 0 {
                configs.push(("segment.bytes".to_owned(), "1048576".to_owned()));
            }
            TopicPlan {
                name: format!("t{number}"),
                partitions: 1 + i32::try_from(random.below(3)).unwrap_or(0),
                replication_factor: 3,
                configs,
            }
        })
        .collect()
}

fn random_producers(random: &mut Random, topics: &[TopicPlan]) -> Vec<ProducerPlan> {
    let mut producers = Vec::new();
    for (topic, plan) in topics.iter().enumerate() {
        for partition in 0..plan.partitions {
            for _ in 0..1 + random.below(2) {
                let (acks, idempotent) = random_choice(
                    random,
                    &[(-1, true), (-1, true), (-1, false), (1, false), (0, false)],
                );
                producers.push(ProducerPlan {
                    topic,
                    partition,
                    acks,
                    idempotent,
                    pause_max: random_millis(random, 200, 1_500),
                    padding_max: random_choice(random, &[0, 100, 100, 5_000]),
                });
            }
        }
    }
    producers[0].acks = -1;
    producers
}

fn random_properties(random: &mut Random, durability: Durability) -> Vec<String> {
    let mut lines = vec![
        format!(
            "broker.session.timeout.ms={}",
            random_choice(random, &[2_000, 3_000, 6_000])
        ),
        "broker.heartbeat.interval.ms=500".to_owned(),
        format!(
            "replica.lag.time.max.ms={}",
            random_choice(random, &[2_000, 5_000, 10_000])
        ),
        "offsets.topic.num.partitions=2".to_owned(),
        "default.replication.factor=3".to_owned(),
        "group.initial.rebalance.delay.ms=500".to_owned(),
        format!(
            "replica.fetch.wait.max.ms={}",
            random_choice(random, &[100, 500])
        ),
        format!(
            "replica.high.watermark.checkpoint.interval.ms={}",
            random_choice(random, &[5_000, 5_000, 60_000])
        ),
        "unclean.leader.election.enable=false".to_owned(),
        "replica.selector.class=org.apache.kafka.common.replica.RackAwareReplicaSelector"
            .to_owned(),
    ];
    if durability == Durability::Flushed {
        lines.push("log.flush.interval.messages=1".to_owned());
    }
    if random.below(3) == 0 {
        lines.push("metadata.log.max.record.bytes.between.snapshots=2000".to_owned());
    }
    if random.below(4) == 0 {
        lines.push("highwater.fence.on.refused=false".to_owned());
    }
    lines
}

fn random_faults(
    random: &mut Random,
    fault_duration: Duration,
    (nodes, controllers): (usize, usize),
    durability: Durability,
) -> Vec<(Duration, Fault)> {
    let count = 4 + random.below(12);
    let mut faults: Vec<(Duration, Fault)> = (0..count)
        .map(|_| {
            let at = random.between(
                Duration::from_secs(1),
                fault_duration - Duration::from_secs(2),
            );
            (at, random_fault(random, nodes, controllers, durability))
        })
        .collect();
    for _ in 0..1 + random.below(3) {
        let last = fault_duration - Duration::from_secs(15);
        let at = random.between(Duration::from_secs(2), last);
        let sequence = random_fault_sequence(random, controllers, durability);
        faults.extend(
            sequence
                .into_iter()
                .map(|(after, fault)| (at + after, fault)),
        );
    }
    for _ in 0..random.below(8) {
        let at = random.between(
            Duration::from_secs(8),
            fault_duration - Duration::from_secs(1),
        );
        faults.push((at, Fault::LateProposals));
    }
    faults
}

fn random_fault(
    random: &mut Random,
    nodes: usize,
    controllers: usize,
    durability: Durability,
) -> Fault {
    let target = random_target(random, nodes);
    let down = random_millis(random, 100, 6_000);
    let node = |random: &mut Random| usize::try_from(random.below(nodes as u64)).unwrap_or(0);
    match random.below(100) {
        0..20 => Fault::Crash(target, Crash::Process, down),
        20..30 if durability != Durability::ProcessesOnly => {
            Fault::Crash(target, Crash::Machine, down)
        }
        30..34 => {
            let crash = match durability {
                Durability::Flushed => Crash::Machine,
                Durability::ProcessesOnly | Durability::PageCache => Crash::Process,
            };
            Fault::AllCrash(crash, down)
        }
        34..40 => Fault::Stop(target, down),
        40..42 => Fault::RollingRestart,
        42..49 => Fault::Pause(target, random_millis(random, 200, 9_000)),
        49..52 => Fault::Slow(target, random_millis(random, 1, 10), down),
        52..59 => Fault::Isolate(target, random_millis(random, 500, 9_000)),
        59..62 => Fault::Deaf(target, down),
        62..65 => Fault::Mute(target, down),
        65 | 66 => Fault::CutPair(node(random), node(random), down),
        67 => Fault::CutFollower(random_millis(random, 500, 14_000)),
        68..70 => Fault::Bridge(down),
        70..73 => Fault::Reset(target),
        73..78 => Fault::BadNetwork(down),
        78..80 => Fault::ClockStep(
            target,
            random_choice(random, &[-86_400_000, -5_000, 5_000, 3_600_000]),
        ),
        80..82 => Fault::Drift(target, random_choice(random, &[-50_000, -500, 500, 50_000])),
        82..90 => random_disk_fault(random, target, controllers, durability),
        90..93 => Fault::Reassign,
        93 => Fault::CancelReassignment,
        94..96 => Fault::ElectPreferred,
        96 => Fault::MinInSync(2),
        97 => Fault::ShortTopic(down),
        98 => Fault::Grow,
        _ => Fault::Crash(Target::Leader, Crash::Process, down),
    }
}

fn random_disk_fault(
    random: &mut Random,
    target: Target,
    controllers: usize,
    durability: Durability,
) -> Fault {
    let time = random_millis(random, 500, 6_000);
    let may_lose_data = durability == Durability::PageCache && controllers > 1;
    let disk_fault = match random.below(10) {
        0..3 => TransientDiskFault::Full(time),
        6 if may_lose_data => TransientDiskFault::Gone(time),
        7 if may_lose_data => TransientDiskFault::Stale(time),
        _ => TransientDiskFault::Slow(time),
    };
    Fault::Disk(target, disk_fault)
}
