//! Derives the plan of a history from its seed.
//!
//! The plan generator is versioned, and a version is called an *edition*. A new feature applies
//! only from the edition that introduced it. A seed and an edition therefore always produce the
//! same plan, and failing seeds can serve as regression tests.

use std::time::Duration;

use environment_sim::{Crash, DiskOperation, NetworkSettings, Random, SimZookeeperSettings};
use group_workload::{GroupPlan, ShareGroupPlan};
use metadata_store::MemoryFaults;

use super::availability::{self, AvailabilityPlan};
use super::balancer::{self, BalancerPlan};
use super::combination::{
    random_deletion_sequence, random_fault_sequence, random_rare_fault_sequence,
};
use super::directories::DirectoryPlan;
use super::fault::{Fault, Target, TransientDiskFault, random_target};
use super::lasting_fault::LastingFault;
use super::retention::RetainedTopic;
use super::table::TablePlan;
use super::tiering::TieringPlan;
use super::transactions::TransactionalProducerPlan;
use super::{groups, memory, share_and_streams, zookeeper};

/// The durability model, which determines the faults that a plan may inject.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Durability {
    /// Records are acknowledged from the page cache, as in Kafka. Only processes crash, never
    /// machines.
    ProcessesOnly,
    /// Records are acknowledged from the page caches of two in-sync replicas. One machine at a time
    /// may lose its unflushed data or its disk.
    PageCache,
    /// Records are flushed before they are acknowledged. Any number of machines may crash, but they
    /// keep their disks.
    Flushed,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TopicPlan {
    pub name: String,
    pub partitions: i32,
    pub replication_factor: i16,
    pub configs: Vec<(String, String)>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ProducerPlan {
    /// Index into [`Plan::topics`].
    pub topic: usize,
    pub partition: i32,
    /// 0, 1 or -1.
    pub acks: i16,
    pub idempotent: bool,
    /// Maximum time between a response and the next batch.
    pub pause_max: Duration,
    /// Maximum padding per record, in bytes.
    pub padding_max: u64,
}

/// A topic that is written to, deleted and recreated. The deletion waits until all delayed requests
/// for the topic have arrived; a network partition can delay them by up to 20 seconds.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct RecreatedTopicPlan {
    /// How long the producers write to the topic.
    pub write_duration: Duration,
    /// When the topic is deleted and recreated. The new topic has no producers.
    pub recreated_after: Duration,
}

/// The latest version of the plan generator, which is used by default.
pub const LATEST_EDITION: u32 = 21;

/// The cluster, clients and faults of a history.
#[derive(Clone, PartialEq, Debug)]
pub struct Plan {
    /// The seed of the plan and of all randomness in the simulation.
    pub seed: u64,
    pub nodes: usize,
    /// Number of controller quorum voters. The first nodes are the voters.
    pub controllers: usize,
    /// The ZooKeeper model, if the cluster uses ZooKeeper instead of a quorum. Every node is then a
    /// controller.
    pub zookeeper: Option<SimZookeeperSettings>,
    /// The faults of the in-memory store, if the cluster uses it instead of a quorum.
    pub memory_store_faults: Option<MemoryFaults>,
    pub durability: Durability,
    /// Whether unclean leader election is enabled. Acknowledged records may then be lost, but all
    /// other invariants hold.
    pub allows_unclean_election: bool,
    /// `server.properties` lines for all nodes.
    pub properties: Vec<String>,
    pub topics: Vec<TopicPlan>,
    pub producers: Vec<ProducerPlan>,
    /// Whether consumers set `client.rack` and fetch from followers.
    pub follower_reads: bool,
    /// Whether the workload of a classic group with opaque assignments runs.
    pub has_consumer_group: bool,
    /// The groups whose members use the classic, consumer or streams protocol.
    pub groups: Vec<GroupPlan>,
    pub share_group: Option<ShareGroupPlan>,
    /// The network settings in the absence of faults.
    pub network: NetworkSettings,
    /// The minimum and maximum duration of a flush.
    pub flush_latency: (Duration, Duration),
    /// The duration of the fault phase.
    pub fault_duration: Duration,
    /// The topic that is deleted and recreated, if any.
    pub recreated_topic: Option<RecreatedTopicPlan>,
    /// The settings of the compacted topic, if any.
    pub compacted_topic_configs: Option<Vec<(String, String)>>,
    /// The topic that exercises retention, if any.
    pub retention_topic: Option<RetainedTopic>,
    /// Whether `__consumer_offsets` rolls segments often enough to be compacted.
    pub compacts_offsets_topic: bool,
    pub transactional_producers: Vec<TransactionalProducerPlan>,
    /// Whether the plan grants and revokes a write permission through ACLs.
    pub uses_acls: bool,
    /// Whether brokers have only `ClusterAction`, instead of being super users.
    pub restricts_brokers: bool,
    /// Whether the permission is revoked by adding a deny ACL, instead of deleting the allow ACL.
    pub revokes_with_deny_acl: bool,
    /// Whether each permission change is accompanied by unauthorized topic changes and a SCRAM
    /// credential update, to exercise the audit log.
    pub sends_audited_requests: bool,
    /// The compacted topic that transactions write to, if any.
    pub table: Option<TablePlan>,
    /// Whether a compacted topic is deleted and recreated while the log cleaner is working on it.
    pub recreates_compacted: bool,
    /// The lasting faults during which writes must resume, if any.
    pub availability: Option<AvailabilityPlan>,
    /// The balancer's settings and racks, if it moves replicas without a request.
    pub balancer: Option<BalancerPlan>,
    /// The use of the second log directory, if the nodes have one.
    pub directories: Option<DirectoryPlan>,
    pub tiering: Option<TieringPlan>,
    /// The faults, each with its injection time relative to the start of the clients.
    pub faults: Vec<(Duration, Fault)>,
}

pub(super) fn random_millis(random: &mut Random, min: u64, max: u64) -> Duration {
    Duration::from_millis(min + random.below(max - min + 1))
}

pub(super) fn random_choice<T: Copy>(random: &mut Random, choices: &[T]) -> T {
    choices[usize::try_from(random.below(choices.len() as u64)).unwrap_or(0)]
}

impl Plan {
    /// Returns the plan for a seed, using the latest version of the plan generator.
    #[must_use]
    pub fn from_seed(seed: u64) -> Self {
        Self::from_edition(LATEST_EDITION, seed)
    }

    /// Returns the plan for a seed, using version `edition` of the plan generator.
    #[must_use]
    pub fn from_edition(edition: u32, seed: u64) -> Self {
        let random = &mut Random::new(seed);
        let mut plan = Self::base_plan(seed, random);
        if edition >= LastingFault::FIRST_EDITION
            && seed.is_multiple_of(availability::SEED_INTERVAL)
        {
            plan = plan.with_lasting_faults(random);
            plan.add_tiering(edition, random);
            return plan;
        }
        if edition >= 2 {
            plan.add_rare_faults(random);
        }
        if edition >= 3 {
            plan.add_corruption(random);
        }
        if edition >= 4 && random.below(3) == 0 {
            plan.recreated_topic = Some(RecreatedTopicPlan {
                write_duration: random_millis(random, 4_000, 12_000),
                recreated_after: random_millis(random, 36_000, 55_000),
            });
        }
        if edition >= 5 {
            plan.add_deletions(random);
        }
        if edition >= 6 {
            plan.add_losses_during_expansion(random);
        }
        if edition >= 7 {
            plan.add_slow_disks(random);
        }
        if edition >= 8 && plan.zookeeper.is_none() {
            plan.memory_store_faults =
                memory::plan_memory_store(random, plan.fault_duration, &mut plan.faults);
        }
        if edition >= 9
            && let Some(memory) = &mut plan.memory_store_faults
        {
            memory.unknown_one_in = 10 + random.below(50);
        }
        if edition >= 11 || (edition == 10 && !plan.has_corruption()) {
            plan.add_compaction(random);
        }
        if edition >= 11 {
            plan.add_retention(random);
        }
        if edition >= 12 {
            plan.add_transactions(random);
        }
        if edition >= 13 {
            plan.add_permissions(random);
        }
        if edition >= 14 {
            plan.restrict_brokers(random);
            plan.add_table(random);
            plan.add_recreation();
        }
        if edition >= 15 {
            plan.add_stale_expansions(random);
        }
        if edition >= 17 {
            plan.add_audited_requests(random);
        }
        plan.add_groups_and_maintenance(edition, random);
        plan.add_tiering(edition, random);
        plan.faults.sort_by_key(|(at, _)| *at);
        plan
    }

    pub(super) fn random_node(&self, random: &mut Random) -> usize {
        usize::try_from(random.below(self.nodes as u64)).unwrap_or(0)
    }

    /// Returns the base plan, which later versions of the plan generator extend.
    fn base_plan(seed: u64, random: &mut Random) -> Self {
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
        let unclean = random.below(6) == 0;
        let topics = random_topics(random, durability, unclean);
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
        let mut faults = random_faults(random, fault_duration, (nodes, controllers), durability);
        let zookeeper_settings = zookeeper::plan_zookeeper(seed, fault_duration, &mut faults);
        faults.sort_by_key(|(at, _)| *at);
        Self {
            seed,
            nodes,
            controllers: if zookeeper_settings.is_some() {
                nodes
            } else {
                controllers
            },
            zookeeper: zookeeper_settings,
            memory_store_faults: None,
            durability,
            allows_unclean_election: unclean,
            properties,
            topics,
            producers,
            follower_reads: random.below(2) == 0,
            has_consumer_group: random.below(3) == 0 && !unclean,
            groups: Vec::new(),
            share_group: None,
            network,
            flush_latency: flush,
            fault_duration,
            recreated_topic: None,
            compacted_topic_configs: None,
            retention_topic: None,
            compacts_offsets_topic: false,
            transactional_producers: Vec::new(),
            uses_acls: false,
            restricts_brokers: false,
            revokes_with_deny_acl: false,
            sends_audited_requests: false,
            table: None,
            recreates_compacted: false,
            availability: None,
            balancer: None,
            directories: None,
            tiering: None,
            faults,
        }
    }
}

/// Features added by later editions.
impl Plan {
    /// Adds fault sequences for rare scenarios, together with their prerequisites: an `acks=1`
    /// producer and, in some plans, single-batch fetches.
    fn add_rare_faults(&mut self, random: &mut Random) {
        if random.below(2) == 0 {
            return;
        }
        if random.below(2) == 0 {
            self.properties.push("replica.fetch.max.bytes=1".to_owned());
        }
        self.producers.push(ProducerPlan {
            topic: 0,
            partition: 0,
            acks: 1,
            idempotent: false,
            pause_max: random_millis(random, 100, 400),
            padding_max: 100,
        });
        for _ in 0..1 + random.below(2) {
            let last = self.fault_duration - Duration::from_secs(15);
            let at = random.between(Duration::from_secs(2), last);
            let sequence = random_rare_fault_sequence(random, self.controllers, self.durability);
            self.faults.extend(
                sequence
                    .into_iter()
                    .map(|(after, fault)| (at + after, fault)),
            );
        }
    }

    /// Adds `DeleteRecords` requests, and rolls segments often enough for files to be deleted.
    /// Skips plans with corruption: corrupt data below the log start offset is never read or
    /// repaired, so the run would wait for the repair forever.
    fn add_deletions(&mut self, random: &mut Random) {
        if self.has_corruption() || random.below(2) == 0 {
            return;
        }
        let topic = &mut self.topics[0];
        for (key, min, max) in [
            ("segment.ms", 1_000, 8_000),
            ("file.delete.delay.ms", 100, 3_000),
        ] {
            let value = random_millis(random, min, max).as_millis().to_string();
            topic.configs.push((key.to_owned(), value));
        }
        for _ in 0..1 + random.below(5) {
            let last = self.fault_duration - Duration::from_secs(1);
            let at = random.between(Duration::from_secs(5), last);
            let percent = random_choice(random, &[None, None, Some(100)]);
            self.faults.push((at, Fault::DeleteRecords(percent)));
        }
        for _ in 0..1 + random.below(2) {
            let last = self.fault_duration - Duration::from_secs(18);
            let at = random.between(Duration::from_secs(5), last);
            let sequence = random_deletion_sequence(random, self.durability);
            let sequence = sequence.into_iter();
            self.faults
                .extend(sequence.map(|(after, fault)| (at + after, fault)));
        }
    }
}

impl Plan {
    /// Adds the groups, the balancer, moves between log directories and stop checks, each to some
    /// plans.
    fn add_groups_and_maintenance(&mut self, edition: u32, random: &mut Random) {
        if edition >= groups::FIRST_EDITION {
            self.add_groups(random);
        }
        if edition >= balancer::FIRST_EDITION {
            self.add_balancer();
            self.add_log_directories(random);
            self.add_stop_checks(random);
        }
        if edition >= share_and_streams::FIRST_EDITION {
            self.add_share_and_streams_groups(random);
        }
    }

    /// Adds very slow disks to plans in which acknowledgements wait for flushes.
    fn add_slow_disks(&mut self, random: &mut Random) {
        if self.durability != Durability::Flushed || random.below(2) == 0 {
            return;
        }
        for _ in 0..1 + random.below(2) {
            let last = self.fault_duration - Duration::from_secs(5);
            let at = random.between(Duration::from_secs(2), last);
            let disk_fault = TransientDiskFault::KeepsNoPace(random_millis(random, 1_000, 16_000));
            let target = match random.below(2) {
                0 => Target::Leader,
                _ => random_target(random, self.nodes),
            };
            self.faults.push((at, Fault::Disk(target, disk_fault)));
        }
    }
}

fn random_topics(random: &mut Random, durability: Durability, unclean: bool) -> Vec<TopicPlan> {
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
            if unclean {
                configs.push((
                    "unclean.leader.election.enable".to_owned(),
                    "true".to_owned(),
                ));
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
        0 | 1 => TransientDiskFault::Slow(time),
        2 => TransientDiskFault::Full(time),
        3 if may_lose_data => TransientDiskFault::Fails(DiskOperation::Read),
        4 if may_lose_data => TransientDiskFault::Fails(DiskOperation::Write),
        5 if may_lose_data => TransientDiskFault::Fails(DiskOperation::Flush),
        6 if may_lose_data => TransientDiskFault::Gone(time),
        7 if may_lose_data => TransientDiskFault::Stale(time),
        _ => TransientDiskFault::Slow(time),
    };
    Fault::Disk(target, disk_fault)
}
