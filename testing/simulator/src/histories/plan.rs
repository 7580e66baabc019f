//! The plan of a history. A seed determines a base plan, which [`Feature`]s extend.

use std::time::Duration;

use clap::ValueEnum;
use environment_sim::{NetworkSettings, Random, SimZookeeperSettings};
use group_workload::{GroupPlan, ShareGroupPlan};
use metadata_store::MemoryFaults;

use super::availability::AvailabilityPlan;
use super::balancer::BalancerPlan;
use super::directories::DirectoryPlan;
use super::fault::Fault;
use super::feature::{Feature, Features};
use super::retention::RetainedTopic;
use super::table::TablePlan;
use super::tiering::TieringPlan;
use super::transactions::TransactionalProducerPlan;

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

/// The cluster, clients and faults of a history.
#[derive(Clone, PartialEq, Debug)]
pub struct Plan {
    /// The seed of the plan and of all randomness in the simulation.
    pub seed: u64,
    /// The features that the other fields were derived from.
    pub features: Features,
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
    /// The settings of the topic whose retention is shorter than its transactions, if any.
    pub expiring_topic_configs: Option<Vec<(String, String)>>,
    /// Whether `__consumer_offsets` rolls segments often enough to be compacted.
    pub compacts_offsets_topic: bool,
    pub transactional_producers: Vec<TransactionalProducerPlan>,
    /// Whether the plan grants and revokes a write permission through ACLs.
    pub uses_acls: bool,
    /// Whether brokers have only `ClusterAction`, instead of being super users.
    pub restricts_brokers: bool,
    /// Whether the permission is revoked by adding a deny ACL, instead of deleting the allow ACL.
    pub revokes_with_deny_acl: bool,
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

/// Sets a topic setting, replacing its earlier value.
pub(super) fn set_config(configs: &mut Vec<(String, String)>, key: &str, value: impl ToString) {
    configs.retain(|(existing, _)| existing != key);
    configs.push((key.to_owned(), value.to_string()));
}

impl Plan {
    /// Returns the default plan of a seed, which also selects the features.
    #[must_use]
    pub fn from_seed(seed: u64) -> Self {
        let all = Feature::value_variants().iter().copied();
        Self::new(seed, &all.filter(|it| it.is_selected_by(seed)).collect())
    }

    /// Returns the base plan of a seed, with those of `features` that fit it.
    #[must_use]
    pub fn new(seed: u64, features: &Features) -> Self {
        let mut plan = Self::base(seed);
        for feature in features {
            if feature.fits(&plan) {
                feature.add_to(&mut plan);
            }
        }
        plan.faults.sort_by_key(|(at, _)| *at);
        plan
    }

    /// Derives the plan from its seed again, without `features` and those that build on them.
    pub(crate) fn without(&self, features: &[Feature]) -> Self {
        let kept = self.features.iter().filter(|it| !features.contains(it));
        Self::new(self.seed, &kept.copied().collect())
    }

    /// Returns a plan with three voters and one partition, and without producers or faults.
    #[must_use]
    pub fn minimal(seed: u64) -> Self {
        Self {
            seed,
            features: Features::new(),
            nodes: 3,
            controllers: 3,
            zookeeper: None,
            memory_store_faults: None,
            durability: Durability::PageCache,
            allows_unclean_election: false,
            properties: Vec::new(),
            topics: vec![TopicPlan {
                name: "t0".to_owned(),
                partitions: 1,
                replication_factor: 3,
                configs: vec![("min.insync.replicas".to_owned(), "2".to_owned())],
            }],
            producers: Vec::new(),
            follower_reads: false,
            has_consumer_group: false,
            groups: Vec::new(),
            share_group: None,
            network: NetworkSettings::default(),
            flush_latency: (Duration::from_micros(200), Duration::from_millis(5)),
            fault_duration: Duration::ZERO,
            recreated_topic: None,
            compacted_topic_configs: None,
            retention_topic: None,
            expiring_topic_configs: None,
            compacts_offsets_topic: false,
            transactional_producers: Vec::new(),
            uses_acls: false,
            restricts_brokers: false,
            revokes_with_deny_acl: false,
            table: None,
            recreates_compacted: false,
            availability: None,
            balancer: None,
            directories: None,
            tiering: None,
            faults: Vec::new(),
        }
    }

    /// Sets a setting of all [`Self::topics`].
    pub fn set_topic_config(&mut self, key: &str, value: &str) {
        for topic in &mut self.topics {
            set_config(&mut topic.configs, key, value);
        }
    }

    pub fn allow_unclean_elections(&mut self) {
        self.allows_unclean_election = true;
        self.set_topic_config("unclean.leader.election.enable", "true");
    }

    /// Switches to [`Durability::Flushed`].
    pub fn flush_before_acknowledging(&mut self) {
        self.durability = Durability::Flushed;
        self.set_topic_config("flush.messages", "1");
    }

    /// Returns the random stream with this name, which is independent of all others.
    pub(super) fn stream(&self, name: &str) -> Random {
        Random::named(self.seed, name)
    }

    pub(super) fn random_node(&self, random: &mut Random) -> usize {
        usize::try_from(random.below(self.nodes as u64)).unwrap_or(0)
    }

    /// Adds a `server.properties` line that several features need.
    pub(super) fn ensure_property(&mut self, line: &str) {
        if !self.properties.iter().any(|it| it == line) {
            self.properties.push(line.to_owned());
        }
    }
}
