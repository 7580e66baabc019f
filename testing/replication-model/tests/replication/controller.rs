//! The controller: a metadata image that the real decisions change.

use std::hash::{Hash, Hasher};
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use controller_core as decisions;
use controller_core::{AlterPartitionError, Cluster, ClusterSettings, Decision};
use metadata::{ConfigResource, Image, LeaderRecoveryState, PartitionRegistration, replay};
use replica_core::{Assignment, BrokerView, IsrProposal, LeaderRecovery, ProposalOutcome};
use types::{
    BrokerEpoch, BrokerId, ControllerEpoch, Instant, Now, Offset, PartitionIndex, Timestamp, Uuid,
};

const TOPIC: &str = "t";
const TOPIC_ID: Uuid = Uuid::from_u128(0x1000);
const PARTITION: PartitionIndex = PartitionIndex(0);
const MIN_ISR: &str = "min.insync.replicas";
const NOW: Now = Now {
    instant: Instant(0),
    wall: Timestamp(0),
};

static SETTINGS: LazyLock<ClusterSettings> = LazyLock::new(|| ClusterSettings {
    node: BrokerId(100),
    cluster_id: String::new(),
    default_replication_factor: 1,
    default_partition_count: 1,
    min_in_sync_replicas: None,
    unclean_leader_election_enabled: false,
    recovery_wait: Duration::from_secs(300),
    delete_topics: true,
    group_limits: Default::default(),
    node_config: None,
    group_id_bytes_max: None,
    topic_bytes_max: None,
    reassignment_waits_for_all: false,
    has_shared_configs: false,
    voters: Default::default(),
    kraft_version: 0,
    formatted_features: Default::default(),
    formatted_users: Vec::new(),
});

/// Everything in an image that can change, except offsets.
#[derive(PartialEq, Eq, Hash, Debug, Default)]
pub(crate) struct Metadata {
    pub(crate) assignment: Assignment,
    pub(crate) min_in_sync: usize,
    /// The epoch of each broker, and whether it is active.
    pub(crate) brokers: Vec<(BrokerEpoch, bool)>,
    last_leader: Option<BrokerId>,
}

impl BrokerView for Metadata {
    fn eligible_epoch(&self, broker: BrokerId) -> Option<BrokerEpoch> {
        let (epoch, is_active) = self.brokers[broker.0 as usize];
        is_active.then_some(epoch)
    }
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Controller {
    image: Arc<Image>,
    pub(crate) metadata: Arc<Metadata>,
    /// The result of each commit that has not been passed to the brokers.
    pub(crate) unpublished: Vec<Arc<Metadata>>,
}

impl PartialEq for Controller {
    fn eq(&self, other: &Self) -> bool {
        self.metadata == other.metadata
    }
}

impl Hash for Controller {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.metadata.hash(state);
    }
}

impl Controller {
    /// Creates a partition on the brokers 0, 1 and 2.
    pub(crate) fn new(brokers: usize, has_elr: bool, min_in_sync: usize) -> Self {
        let mut this = Self::default();
        this.commit(decisions::decide_activation(this.cluster()));
        for broker in (0..brokers as i32).map(BrokerId) {
            this.register(broker, true);
            this.unfence(broker);
        }
        if !has_elr {
            let update = decisions::FeatureUpdate {
                feature: metadata::ELIGIBLE_LEADER_REPLICAS_VERSION.into(),
                level: 0,
                upgrade_type: decisions::UpgradeType::SafeDowngrade,
            };
            let decision = decisions::decide_update_features(this.cluster(), &[update], false);
            this.commit(decision.expect("a supported level"));
        }
        let topic = decisions::NewTopic {
            name: TOPIC.to_owned(),
            id: TOPIC_ID,
            assignments: [(PARTITION, [0, 1, 2].map(BrokerId).into())].into(),
            configs: [(MIN_ISR.to_owned(), Some(min_in_sync.to_string()))].into(),
            ..Default::default()
        };
        this.commit(decisions::decide_create_topics(
            this.cluster(),
            &[topic],
            false,
        ));
        this
    }

    pub(crate) fn partition(&self) -> &PartitionRegistration {
        (self.image.partition(TOPIC_ID, PARTITION)).expect("the partition exists")
    }

    pub(crate) fn register(&mut self, id: BrokerId, has_lost_data: bool) -> BrokerEpoch {
        let previous = self.image.broker(id).map_or(0, |it| it.epoch.0);
        let request = decisions::BrokerRegistrationRequest {
            id,
            cluster_id: String::new(),
            incarnation_id: Uuid::from_u128(previous as u128),
            rack: None,
            endpoints: Vec::new(),
            features: decisions::supported_features(),
            log_dirs: vec![Uuid::from_u128(1_000 + id.0 as u128)],
            stored_runs: None,
            previous_broker_epoch: Some(BrokerEpoch(if has_lost_data { -1 } else { previous })),
            stamp: None,
        };
        let context = decisions::RegistrationContext {
            epoch: BrokerEpoch(previous + 1),
            registered: decisions::RegisteredProcess::WithoutSession,
            renews_epoch: false,
            unconfirmed_brokers: &[],
            now: NOW.wall,
        };
        let decision = decisions::decide_register_broker(self.cluster(), &request, context);
        self.commit(decision.expect("a valid registration")).epoch
    }

    pub(crate) fn unfence(&mut self, broker: BrokerId) {
        let heartbeat = decisions::Heartbeat {
            broker,
            broker_epoch: self.image.broker(broker).expect("registered").epoch,
            metadata_offset: Offset::MAX,
            wants_fence: false,
            wants_shutdown: false,
            has_stored_run: false,
            run_progress: None,
            rewound_logs: Default::default(),
            branches: Default::default(),
            offline_log_dirs: Vec::new(),
            cordoned_log_dirs: None,
        };
        let liveness = decisions::Liveness {
            may_unfence: true,
            shutdown_offset: None,
            lowest_active_offset: Offset::MAX,
        };
        let decision =
            decisions::decide_heartbeat(self.cluster(), &heartbeat, liveness, types::Timestamp(0));
        self.commit(decision.expect("the current epoch"));
    }

    pub(crate) fn fence(&mut self, brokers: &[BrokerId]) {
        self.commit(decisions::decide_fence(self.cluster(), brokers));
    }

    pub(crate) fn set_minimum(&mut self, minimum: usize) {
        let operation = decisions::ConfigOperation::Set(Some(minimum.to_string()));
        let changes = [decisions::ConfigAlteration {
            resource: ConfigResource::topic(TOPIC),
            keys: vec![(MIN_ISR.into(), operation)],
        }];
        let options = decisions::AlterOptions::default();
        let decision =
            decisions::decide_incremental_alter_configs(self.cluster(), &changes, options);
        assert_eq!(self.commit(decision), [Ok(())]);
    }

    /// Replaces broker 0 with broker 3.
    pub(crate) fn reassign(&mut self) {
        let target = decisions::ReassignmentTarget {
            topic: TOPIC.into(),
            partition: PARTITION,
            replicas: Some([3, 1, 2].map(BrokerId).into()),
        };
        let decision = decisions::decide_alter_reassignments(self.cluster(), &[target], true);
        assert_eq!(self.commit(decision), [Ok(())]);
    }

    pub(crate) fn compare_logs(&mut self, reports: Vec<(BrokerId, decisions::LogReport)>) {
        let mut recoveries = decisions::Recoveries::default();
        recoveries.update(self.cluster(), NOW.instant);
        for (broker, report) in reports {
            recoveries.add_report((TOPIC_ID, PARTITION), broker, report, NOW);
        }
        self.commit(decisions::decide_recoveries(
            self.cluster(),
            &recoveries,
            NOW,
            1,
        ));
    }

    /// Returns `None` if the sender has registered again.
    pub(crate) fn alter_partition(
        &mut self,
        sender: BrokerId,
        epoch: BrokerEpoch,
        proposal: &IsrProposal,
    ) -> Option<ProposalOutcome> {
        let proposal = decisions::IsrProposal {
            topic: TOPIC_ID,
            partition: PARTITION,
            leader_epoch: proposal.leader_epoch,
            partition_epoch: proposal.partition_epoch,
            in_sync: proposal.members.clone(),
            leader_recovery_state: LeaderRecoveryState::Recovered,
            waits_for_elr: true,
        };
        let decision =
            decisions::decide_alter_partitions(self.cluster(), sender, epoch, &[proposal]);
        Some(match self.commit(decision.ok()?).remove(0) {
            Ok(after) => ProposalOutcome::Committed {
                in_sync: after.in_sync,
                leader_epoch: after.leader_epoch,
                partition_epoch: after.partition_epoch,
            },
            Err(AlterPartitionError::IneligibleReplicas(_)) => ProposalOutcome::Rejected,
            Err(_) => ProposalOutcome::AwaitMetadata,
        })
    }

    fn cluster(&self) -> Cluster<'_> {
        Cluster {
            image: &self.image,
            settings: &SETTINGS,
        }
    }

    fn commit<T>(&mut self, decision: Decision<T>) -> T {
        if decision.records.is_empty() {
            return decision.outcome;
        }
        let offset = self.image.position().offset.next();
        let replayed = replay(&self.image, offset, ControllerEpoch(1), &decision.records);
        self.image = Arc::new(replayed.expect("a valid decision").0);
        if let Some(metadata) = read_metadata(&self.image) {
            self.metadata = Arc::new(metadata);
            self.unpublished.push(Arc::clone(&self.metadata));
        }
        decision.outcome
    }
}

fn read_metadata(image: &Image) -> Option<Metadata> {
    let partition = image.partition(TOPIC_ID, PARTITION)?;
    let brokers = image.brokers().values();
    Some(Metadata {
        assignment: Assignment {
            replicas: partition.replicas.clone(),
            adding_replicas: partition.adding_replicas.clone(),
            impaired: Vec::new(),
            in_sync: partition.in_sync.clone(),
            eligible_leaders: partition.eligible_leaders.clone(),
            leader: partition.has_leader().then_some(partition.leader),
            leader_epoch: partition.leader_epoch,
            partition_epoch: partition.partition_epoch,
            recovery: match partition.leader_recovery_state {
                LeaderRecoveryState::Recovered => LeaderRecovery::Recovered,
                LeaderRecoveryState::Recovering => LeaderRecovery::Recovering,
            },
        },
        min_in_sync: image.topic_config(TOPIC)?.get(MIN_ISR)?.parse().ok()?,
        brokers: brokers.map(|it| (it.epoch, it.is_active())).collect(),
        last_leader: partition.last_leader(),
    })
}
