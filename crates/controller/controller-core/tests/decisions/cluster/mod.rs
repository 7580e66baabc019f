//! Test fixture that replays each decision immediately and then checks the cluster's invariants.

#![allow(dead_code, reason = "every test file uses its own part of it")]

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use controller_core::{
    BrokerRegistrationRequest, Cluster, ClusterSettings, Decision, Heartbeat, HeartbeatOutcome,
    IsrProposal, Liveness, NewTopic, Recoveries, RegisteredProcess, RegistrationContext,
    RegistrationOutcome, decide_activation, decide_alter_partitions, decide_create_topics,
    decide_fence, decide_heartbeat, decide_recoveries, decide_register_broker, random_topic_id,
    supported_features,
};
use metadata::{Image, PartitionRegistration, Topic, replay};
use types::{
    BrokerEpoch, BrokerId, ControllerEpoch, Instant, Now, Offset, PartitionIndex, Timestamp, Uuid,
};

pub(crate) const CLUSTER_ID: &str = "MkU3OEVBNTcwNTJENDM2Qk";
pub(crate) const RECOVERY_WAIT: Duration = Duration::from_secs(300);
/// The start of 2026.
pub(crate) const WALL: Timestamp = Timestamp(1_767_225_600_000);
const EPOCH: ControllerEpoch = ControllerEpoch(1);

pub(crate) struct Simulation {
    pub(crate) image: Image,
    pub(crate) settings: ClusterSettings,
    pub(crate) next_offset: Offset,
    incarnations: u128,
    /// Whether to check the invariants, which assume that ELR is enabled, after every change.
    pub(crate) checks_invariants: bool,
}

pub(crate) fn at(instant: Instant) -> Now {
    Now {
        instant,
        wall: WALL,
    }
}

pub(crate) fn id(id: i32) -> BrokerId {
    BrokerId(id)
}

pub(crate) fn ids(ids: &[i32]) -> Vec<BrokerId> {
    ids.iter().copied().map(BrokerId).collect()
}

pub(crate) fn settings() -> ClusterSettings {
    ClusterSettings {
        node: BrokerId(100),
        topic_bytes_max: None,
        reassignment_waits_for_all: false,
        has_shared_configs: false,
        kraft_version: 0,
        voters: Default::default(),
        formatted_features: Default::default(),
        formatted_users: Default::default(),
        cluster_id: CLUSTER_ID.to_owned(),
        default_replication_factor: 1,
        default_partition_count: 1,
        min_in_sync_replicas: None,
        unclean_leader_election_enabled: false,
        recovery_wait: RECOVERY_WAIT,
        delete_topics: true,
        group_id_bytes_max: None,
        group_limits: Default::default(),
        node_config: None,
    }
}

impl Simulation {
    pub(crate) fn without_brokers() -> Self {
        Self::formatted(&[])
    }

    /// Creates a cluster that was formatted with these feature levels.
    pub(crate) fn formatted(features: &[(&str, i16)]) -> Self {
        let features = features.iter();
        let features = features.map(|(name, level)| ((*name).to_owned(), *level));
        Self::with_settings(ClusterSettings {
            formatted_features: features.collect(),
            ..settings()
        })
    }

    pub(crate) fn with_settings(settings: ClusterSettings) -> Self {
        let mut simulation = Self {
            image: Image::empty(),
            settings,
            next_offset: Offset(0),
            incarnations: 1_000,
            checks_invariants: true,
        };
        let activation = decide_activation(simulation.cluster());
        simulation.apply(activation);
        simulation
    }

    /// Creates a cluster with unfenced brokers `1..=count`.
    pub(crate) fn with_brokers(count: i32) -> Self {
        let mut simulation = Self::without_brokers();
        for broker in 1..=count {
            simulation.start_broker(broker, None);
            simulation.unfence(broker);
        }
        simulation
    }

    pub(crate) fn cluster(&self) -> Cluster<'_> {
        Cluster {
            image: &self.image,
            settings: &self.settings,
        }
    }

    /// Commits and replays a decision.
    #[track_caller]
    pub(crate) fn apply<T>(&mut self, decision: Decision<T>) -> T {
        if decision.records.is_empty() {
            return decision.outcome;
        }
        let before = self.image.clone();
        let (image, delta) = replay(&self.image, self.next_offset, EPOCH, &decision.records)
            .expect("a decision can be replayed");
        self.next_offset =
            self.next_offset + i64::try_from(decision.records.len()).expect("few records");
        self.image = image;
        for (topic, change) in &delta.topics {
            for (index, change) in &change.partitions {
                let name = format!("{topic}-{index}");
                if let Some(before) = &change.before {
                    let (old, new) = (before.partition_epoch, change.after.partition_epoch);
                    assert!(old < new, "{name}: partition epoch {old} -> {new}");
                    let (old, new) = (before.leader_epoch, change.after.leader_epoch);
                    assert!(old <= new, "{name}: leader epoch {old} -> {new}");
                    assert!(
                        old < new || before.leader == change.after.leader,
                        "{name}: another leader in the same leader epoch"
                    );
                }
            }
        }
        if self.checks_invariants {
            self.check_invariants();
        }
        assert!(before.position() < self.image.position());
        decision.outcome
    }

    /// Asserts the invariants that must hold after every decision.
    #[track_caller]
    pub(crate) fn check_invariants(&self) {
        for topic in self.image.topics().iter() {
            let minimum = self.min_isr(topic);
            for (index, partition) in topic.partitions.iter() {
                let name = format!("{}-{index}: {partition:?}", topic.name);
                let no_duplicates = |ids: &[BrokerId]| {
                    let mut sorted = ids.to_vec();
                    sorted.sort_unstable();
                    sorted.dedup();
                    sorted.len() == ids.len()
                };
                let PartitionRegistration {
                    replicas,
                    in_sync,
                    eligible_leaders,
                    ..
                } = &**partition;
                assert!(
                    no_duplicates(replicas)
                        && no_duplicates(in_sync)
                        && no_duplicates(eligible_leaders),
                    "{name}"
                );
                assert_eq!(replicas.len(), partition.directories.len(), "{name}");
                let assigned =
                    |ids: &[BrokerId]| ids.iter().all(|member| replicas.contains(member));
                assert!(
                    assigned(in_sync) && assigned(eligible_leaders),
                    "ISR or ELR member is not a replica: {name}"
                );
                assert!(
                    assigned(&partition.adding_replicas) && assigned(&partition.removing_replicas),
                    "{name}"
                );
                assert!(
                    !in_sync
                        .iter()
                        .any(|member| eligible_leaders.contains(member)),
                    "replica in both ISR and ELR: {name}"
                );
                let min_isr = minimum.min(replicas.len());
                assert!(
                    in_sync.len() < min_isr || eligible_leaders.is_empty(),
                    "eligible with {min_isr} in sync: {name}"
                );
                if partition.has_leader() {
                    assert!(
                        in_sync.contains(&partition.leader),
                        "leader is not in the ISR: {name}"
                    );
                    assert!(
                        self.image.is_active(partition.leader),
                        "leader is not active: {name}"
                    );
                }
                if self.image.eligible_leader_replicas_enabled() {
                    assert!(
                        in_sync.iter().all(|&member| self.image.is_active(member)),
                        "ISR member is not active: {name}"
                    );
                    assert_eq!(
                        partition.has_leader(),
                        !in_sync.is_empty(),
                        "in sync without a leader: {name}"
                    );
                    assert!(
                        partition.last_known_eligible_leaders.is_empty() || !partition.has_leader(),
                        "{name}"
                    );
                }
            }
        }
    }

    pub(crate) fn min_isr(&self, topic: &Topic) -> usize {
        let key = "min.insync.replicas";
        let topic_value = self
            .image
            .topic_config(topic.name.as_str())
            .and_then(|config| config.get(key));
        let cluster_value = self
            .image
            .config(&metadata::ConfigResource::all_brokers())
            .and_then(|config| config.get(key));
        topic_value
            .or(cluster_value)
            .map_or(1, |value| value.parse().expect("a number"))
    }

    fn registration_request(&mut self, broker: i32) -> BrokerRegistrationRequest {
        self.incarnations += 1;
        BrokerRegistrationRequest {
            id: id(broker),
            cluster_id: CLUSTER_ID.to_owned(),
            incarnation_id: Uuid::from_u128(self.incarnations),
            rack: None,
            endpoints: Vec::new(),
            features: supported_features(),
            log_dirs: vec![Uuid::from_u128(
                1_000_000 + u128::from(broker.unsigned_abs()),
            )],
            stored_runs: None,
            previous_broker_epoch: Some(BrokerEpoch::NONE),
            stamp: None,
        }
    }

    pub(crate) fn registration_context(&self) -> RegistrationContext<'static> {
        RegistrationContext {
            epoch: BrokerEpoch(self.next_offset.0),
            registered: RegisteredProcess::WithoutSession,
            renews_epoch: false,
            unconfirmed_brokers: &[],
            now: WALL,
        }
    }

    /// Registers a new incarnation of a broker, with `previous` as its previous broker epoch.
    #[track_caller]
    pub(crate) fn start_broker(
        &mut self,
        broker: i32,
        previous: Option<BrokerEpoch>,
    ) -> RegistrationOutcome {
        let mut request = self.registration_request(broker);
        request.previous_broker_epoch = Some(previous.unwrap_or(BrokerEpoch::NONE));
        self.register(&request)
    }

    pub(crate) fn start_in_rack(&mut self, broker: i32, rack: &str) {
        let mut request = self.registration_request(broker);
        request.rack = Some(rack.into());
        self.register(&request);
        self.unfence(broker);
    }

    #[track_caller]
    pub(crate) fn register(&mut self, request: &BrokerRegistrationRequest) -> RegistrationOutcome {
        let decision = decide_register_broker(self.cluster(), request, self.registration_context());
        self.apply(decision.expect("it may register"))
    }

    pub(crate) fn request(&mut self, broker: i32) -> BrokerRegistrationRequest {
        self.registration_request(broker)
    }

    /// Restarts a broker after a clean shutdown.
    #[track_caller]
    pub(crate) fn restart_cleanly(&mut self, broker: i32) {
        let epoch = self.epoch(broker);
        self.start_broker(broker, Some(epoch));
        self.unfence(broker);
    }

    /// Restarts a broker that may have lost unflushed data.
    #[track_caller]
    pub(crate) fn restart_uncleanly(&mut self, broker: i32) {
        self.start_broker(broker, None);
        self.unfence(broker);
    }

    pub(crate) fn epoch(&self, broker: i32) -> BrokerEpoch {
        self.image.broker(id(broker)).expect("registered").epoch
    }

    pub(crate) fn heartbeat_request(&self, broker: i32) -> Heartbeat {
        Heartbeat {
            broker: id(broker),
            broker_epoch: self.epoch(broker),
            metadata_offset: self.next_offset,
            wants_fence: false,
            wants_shutdown: false,
            has_stored_run: false,
            run_progress: None,
            rewound_logs: Default::default(),
            branches: Default::default(),
            offline_log_dirs: Vec::new(),
            cordoned_log_dirs: None,
        }
    }

    #[track_caller]
    pub(crate) fn heartbeat(
        &mut self,
        heartbeat: &Heartbeat,
        liveness: Liveness,
    ) -> HeartbeatOutcome {
        let decision = decide_heartbeat(self.cluster(), heartbeat, liveness, types::Timestamp(0));
        self.apply(decision.expect("its epoch"))
    }

    #[track_caller]
    pub(crate) fn unfence(&mut self, broker: i32) -> HeartbeatOutcome {
        let heartbeat = self.heartbeat_request(broker);
        self.heartbeat(&heartbeat, all_caught_up())
    }

    #[track_caller]
    pub(crate) fn fence(&mut self, brokers: &[i32]) {
        let decision = decide_fence(self.cluster(), &ids(brokers));
        self.apply(decision);
    }

    /// Lets all unclean recoveries time out without reports, as with Kafka's brokers.
    #[track_caller]
    pub(crate) fn time_out_recoveries(&mut self) {
        let mut recoveries = Recoveries::default();
        recoveries.update(self.cluster(), Instant(0));
        for broker in self.image.brokers().values() {
            recoveries.add_silent_broker(broker.id, broker.epoch);
        }
        let deadline = at(recoveries.next_deadline(Instant(0)));
        let decision = decide_recoveries(self.cluster(), &recoveries, deadline, usize::MAX);
        self.apply(decision);
    }

    /// Creates a single-partition topic with these replicas and its own `min.insync.replicas`.
    #[track_caller]
    pub(crate) fn create_topic(&mut self, name: &str, replicas: &[i32], minimum: usize) {
        self.create_topic_with(
            name,
            &[replicas],
            &[("min.insync.replicas", &minimum.to_string())],
        );
    }

    #[track_caller]
    pub(crate) fn create_topic_with(
        &mut self,
        name: &str,
        assignments: &[&[i32]],
        configs: &[(&str, &str)],
    ) {
        let topic = NewTopic {
            name: name.to_owned(),
            id: self.topic_id(),
            assignments: (0..)
                .map(PartitionIndex)
                .zip(assignments.iter().map(|replicas| ids(replicas)))
                .collect(),
            configs: configs
                .iter()
                .map(|(key, value)| ((*key).to_owned(), Some((*value).to_owned())))
                .collect(),
            ..NewTopic::default()
        };
        let decision = decide_create_topics(self.cluster(), &[topic], false);
        for result in self.apply(decision) {
            result.expect("it can be created");
        }
    }

    pub(crate) fn topic_id(&mut self) -> Uuid {
        self.incarnations += 1;
        let mixed = self
            .incarnations
            .wrapping_mul(0x2d35_8dcc_aa6c_78a5_8bb8_4b93_962e_acc9);
        random_topic_id(mixed.to_be_bytes())
    }

    pub(crate) fn partition(&self, topic: &str) -> Arc<PartitionRegistration> {
        self.partition_of(topic, 0)
    }

    pub(crate) fn partition_of(&self, topic: &str, index: i32) -> Arc<PartitionRegistration> {
        let topic = self.image.topic(topic).expect("the topic exists");
        Arc::clone(
            topic
                .partition(PartitionIndex(index))
                .expect("the partition exists"),
        )
    }

    /// Builds an ISR proposal for partition 0 with the current epochs.
    pub(crate) fn proposal(&self, topic: &str, in_sync: &[i32]) -> IsrProposal {
        let topic = self.image.topic(topic).expect("the topic exists");
        let partition = topic
            .partition(PartitionIndex(0))
            .expect("it has a partition");
        let epoch = |broker: i32| {
            self.image
                .broker(id(broker))
                .map_or(BrokerEpoch::NONE, |broker| broker.epoch)
        };
        IsrProposal {
            topic: topic.id,
            partition: PartitionIndex(0),
            leader_epoch: partition.leader_epoch,
            partition_epoch: partition.partition_epoch,
            in_sync: in_sync
                .iter()
                .map(|&member| (id(member), epoch(member)))
                .collect(),
            leader_recovery_state: metadata::LeaderRecoveryState::Recovered,
            waits_for_elr: true,
        }
    }

    /// Proposes this ISR for partition 0 and asserts that it is accepted.
    #[track_caller]
    pub(crate) fn alter_isr(&mut self, topic: &str, in_sync: &[i32]) {
        let proposal = self.proposal(topic, in_sync);
        let result = self.propose(topic, proposal);
        result.expect("it is accepted");
    }

    #[track_caller]
    pub(crate) fn propose(
        &mut self,
        topic: &str,
        proposal: IsrProposal,
    ) -> Result<PartitionRegistration, controller_core::AlterPartitionError> {
        let leader = self.partition(topic).leader;
        let epoch = self.epoch(leader.0);
        let decision =
            decide_alter_partitions(self.cluster(), leader, epoch, &[proposal]).expect("its epoch");
        self.apply(decision).pop().expect("one result")
    }

    /// Formats the leader, ISR and ELR of partition 0.
    pub(crate) fn partition_state(&self, topic: &str) -> String {
        let partition = self.partition(topic);
        let list = |ids: &[BrokerId]| {
            ids.iter()
                .map(ToString::to_string)
                .collect::<Vec<_>>()
                .join(",")
        };
        format!(
            "leader {} in sync [{}] eligible [{}]",
            partition.leader,
            list(&partition.in_sync),
            list(&partition.eligible_leaders)
        )
    }

    /// Returns the number of partitions that each broker leads.
    pub(crate) fn leaderships(&self) -> BTreeMap<i32, usize> {
        let mut counts = BTreeMap::new();
        for partition in self
            .image
            .topics()
            .iter()
            .flat_map(|topic| topic.partitions.values())
        {
            *counts.entry(partition.leader.0).or_default() += 1;
        }
        counts
    }
}

/// Returns liveness data that allows unfencing, with all brokers fully caught up.
pub(crate) fn all_caught_up() -> Liveness {
    Liveness {
        may_unfence: true,
        shutdown_offset: None,
        lowest_active_offset: Offset::MAX,
    }
}

/// A seeded SplitMix64 generator.
pub(crate) struct Random(pub(crate) u64);

impl Random {
    pub(crate) fn next(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut mixed = self.0;
        mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        mixed ^ (mixed >> 31)
    }

    pub(crate) fn next_below(&mut self, bound: usize) -> usize {
        usize::try_from(self.next() % bound as u64).expect("small")
    }

    pub(crate) fn one_in(&mut self, odds: usize) -> bool {
        self.next_below(odds) == 0
    }

    pub(crate) fn pick<'a, T>(&mut self, items: &'a [T]) -> Option<&'a T> {
        if items.is_empty() {
            None
        } else {
            items.get(self.next_below(items.len()))
        }
    }

    pub(crate) fn shuffle<T>(&mut self, items: &mut [T]) {
        for last in (1..items.len()).rev() {
            items.swap(last, self.next_below(last + 1));
        }
    }
}
