//! The inputs of a decision: the metadata image and the controller's static settings.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use metadata::records::UserScramCredentialRecord;
use metadata::{ConfigResource, Image, Topic};
use settings::{BrokerConfig, GroupLimits};
use types::{BrokerId, DirectoryId};

pub(crate) const MIN_IN_SYNC_REPLICAS: &str = "min.insync.replicas";
pub(crate) const UNCLEAN_LEADER_ELECTION: &str = "unclean.leader.election.enable";
/// Kafka's default for `min.insync.replicas`.
pub(crate) const MIN_IN_SYNC_REPLICAS_DEFAULT: usize = 1;

/// The controller's static settings that affect decisions.
#[derive(Clone, PartialEq, Debug)]
pub struct ClusterSettings {
    /// The controller's own `node.id`, used to look up its dynamic per-node configuration.
    pub node: BrokerId,
    /// Brokers with a different cluster ID are rejected.
    pub cluster_id: String,
    /// `default.replication.factor`.
    pub default_replication_factor: i16,
    /// `num.partitions`.
    pub default_partition_count: i32,
    /// `min.insync.replicas`, if the controller's properties file sets it.
    pub min_in_sync_replicas: Option<i32>,
    /// `unclean.leader.election.enable`.
    pub unclean_leader_election_enabled: bool,
    /// `highwater.recovery.wait.ms`.
    pub recovery_wait: Duration,
    /// `delete.topic.enable`.
    pub delete_topics: bool,
    /// The limits that group configurations are validated against.
    pub group_limits: GroupLimits,
    /// The controller's configuration, which supplies the defaults that tiering settings are
    /// validated against. If `None`, tiered storage is disabled.
    pub node_config: Option<Arc<BrokerConfig>>,
    /// Maximum length of the ID of a group with a configuration, if the store limits it.
    pub group_id_bytes_max: Option<usize>,
    /// Maximum size of one topic's assignment as JSON, if the store writes it as a single value.
    pub topic_bytes_max: Option<usize>,
    /// Whether a reassignment completes only when all target replicas are in the ISR, as in
    /// ZooKeeper mode.
    pub reassignment_waits_for_all: bool,
    /// Whether other programs can change the stored configuration of a topic, as in ZooKeeper.
    pub has_shared_configs: bool,
    /// The quorum's voters. A feature can be upgraded only if all of them are known to support it.
    /// Empty if the metadata is not stored in a controller quorum.
    pub voters: BTreeSet<BrokerId>,
    /// The quorum's `kraft.version`, which is not part of the metadata image.
    pub kraft_version: i16,
    /// Feature levels chosen by `kafka-storage.sh format`, or empty if it was not used.
    pub formatted_features: BTreeMap<String, i16>,
    /// Initial SCRAM credentials added by `kafka-storage.sh format`.
    pub formatted_users: Vec<UserScramCredentialRecord>,
}

/// The cluster state on which a decision is based.
#[derive(Clone, Copy, Debug)]
pub struct Cluster<'a> {
    pub image: &'a Image,
    /// Static settings, which also supply the defaults for values missing from the image.
    pub settings: &'a ClusterSettings,
}

/// The topic settings that affect partition changes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct TopicPolicy {
    /// The configured `min.insync.replicas`, not yet capped at the replication factor.
    pub(crate) min_in_sync_replicas: usize,
    /// Whether a replica outside the ISR and ELR may be elected as a last resort.
    pub(crate) unclean_leader_election: bool,
}

impl<'a> Cluster<'a> {
    /// Looks up a dynamic value for a topic: first the topic's override, then this node's, then the
    /// cluster-wide default.
    fn dynamic_topic_config(&self, topic: &str, key: &str) -> Option<&'a str> {
        let configured = self
            .image
            .topic_config(topic)
            .and_then(|config| config.get(key));
        let configured = configured.map(|value| &**value);
        configured.or_else(|| self.dynamic_broker_config(key))
    }

    /// Looks up a dynamic broker setting: first this node's, then the cluster-wide default.
    pub(crate) fn dynamic_broker_config(&self, key: &str) -> Option<&'a str> {
        let levels = [
            ConfigResource::broker(self.settings.node),
            ConfigResource::all_brokers(),
        ];
        let value = levels.iter().find_map(|it| self.image.config(it)?.get(key));
        value.map(|value| &**value)
    }

    pub(crate) fn topic_policy(&self, topic: &Topic) -> TopicPolicy {
        let name = topic.name.as_str();
        let unclean = self.dynamic_topic_config(name, UNCLEAN_LEADER_ELECTION);
        TopicPolicy {
            min_in_sync_replicas: self.min_in_sync_replicas(topic, &BTreeMap::new()),
            unclean_leader_election: match unclean {
                _ if self.image.has_unaccepted_rollback() => false,
                Some(value) => value.trim().eq_ignore_ascii_case("true"),
                None => self.settings.unclean_leader_election_enabled,
            },
        }
    }

    /// Returns a topic's `min.insync.replicas`. The values in `altered` replace those in the image,
    /// and `None` deletes one.
    pub(crate) fn min_in_sync_replicas(
        &self,
        topic: &Topic,
        altered: &BTreeMap<ConfigResource, Option<&str>>,
    ) -> usize {
        let value_of = |resource: ConfigResource| match altered.get(&resource) {
            Some(value) => *value,
            None => Some(&**self.image.config(&resource)?.get(MIN_IN_SYNC_REPLICAS)?),
        };
        value_of(ConfigResource::topic(topic.name.as_str()))
            .or_else(|| value_of(ConfigResource::broker(self.settings.node)))
            .or_else(|| value_of(ConfigResource::all_brokers()))
            .and_then(|value| value.trim().parse().ok())
            .unwrap_or_else(|| self.static_min_in_sync_replicas())
    }

    /// Returns the `min.insync.replicas` that applies if there is no dynamic value.
    fn static_min_in_sync_replicas(&self) -> usize {
        let configured = self
            .settings
            .min_in_sync_replicas
            .and_then(|min| usize::try_from(min).ok());
        configured.unwrap_or(MIN_IN_SYNC_REPLICAS_DEFAULT)
    }

    /// Returns whether `replica` is available for leadership: its broker is registered, unfenced
    /// and not shutting down, and `directory` is online or unknown. The `returning` broker counts
    /// as unfenced, because the same decision unfences it.
    pub(crate) fn may_host_leader(
        &self,
        replica: BrokerId,
        directory: Option<DirectoryId>,
        returning: Option<BrokerId>,
    ) -> bool {
        let Some(broker) = self.image.broker(replica) else {
            return false;
        };
        let available = broker.is_active() || returning == Some(replica);
        available && directory.is_none_or(|directory| broker.has_online_directory(directory))
    }

    /// Returns the log directory to record for a new replica on `broker`.
    pub(crate) fn default_directory(&self, broker: BrokerId) -> DirectoryId {
        self.image
            .broker(broker)
            .map_or(metadata::UNASSIGNED_DIRECTORY, |broker| {
                broker.default_directory()
            })
    }
}
