//! The changes between two metadata images.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use types::{BrokerId, PartitionIndex, TopicId, TopicName};

use crate::AGREED_RETENTION_KEY;
use crate::image::Image;
use crate::image::brokers::BrokerRegistration;
use crate::image::configs::{ConfigResource, ConfigResourceType};
use crate::image::topics::{PartitionRegistration, Topic};

/// The reason why a topic is missing from the new image.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum RemovalCause {
    /// A record deleted the topic. Only in this case may a broker delete its data.
    ByRecord {
        /// Whether the logs become strays instead of being deleted at once.
        sets_logs_aside: bool,
    },
    /// The topic is missing from a loaded snapshot. The snapshot could be stale or corrupt, so no
    /// data is deleted.
    AbsentFromSnapshot,
}

/// A new or changed partition.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct PartitionChange {
    /// `None` for a new partition.
    pub before: Option<Arc<PartitionRegistration>>,
    pub after: Arc<PartitionRegistration>,
}

impl PartitionChange {
    /// Returns whether the partition is new or its leader epoch has changed.
    #[must_use]
    pub fn has_new_leader_epoch(&self) -> bool {
        self.before
            .as_ref()
            .is_none_or(|before| before.leader_epoch != self.after.leader_epoch)
    }
}

/// A topic that is new or has changed partitions.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TopicChange {
    pub name: TopicName,
    pub created: bool,
    /// New and changed partitions.
    pub partitions: BTreeMap<PartitionIndex, PartitionChange>,
    /// Partitions that exist in the old image but are missing from a loaded snapshot. This cannot
    /// result from replay, because no record removes a single partition.
    pub absent_partitions: BTreeMap<PartitionIndex, Arc<PartitionRegistration>>,
}

/// A topic that no longer exists.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TopicRemoval {
    pub cause: RemovalCause,
    /// The topic's state before its removal.
    pub last_state: Arc<Topic>,
}

impl TopicRemoval {
    /// Returns whether the cause is [`RemovalCause::ByRecord`].
    #[must_use]
    pub fn is_recorded(&self) -> bool {
        self.cause != RemovalCause::AbsentFromSnapshot
    }

    /// Returns whether the logs may be deleted at once.
    #[must_use]
    pub fn deletes_logs(&self) -> bool {
        matches!(self.cause, RemovalCause::ByRecord { sets_logs_aside } if !sets_logs_aside)
    }
}

/// A change to a broker's registration.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct BrokerChange {
    /// `None` if the broker was not registered.
    pub before: Option<Arc<BrokerRegistration>>,
    /// `None` if the broker is no longer registered.
    pub after: Option<Arc<BrokerRegistration>>,
}

/// All changes between an image and its successor.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Delta {
    /// New and changed topics.
    pub topics: BTreeMap<TopicId, TopicChange>,
    /// Removed topics, including any that were created and removed within this delta.
    pub removed_topics: BTreeMap<TopicId, TopicRemoval>,
    pub brokers: BTreeMap<BrokerId, BrokerChange>,
    pub controllers: BTreeSet<BrokerId>,
    /// Changed configuration keys per resource. A broker key is included even if it was set to the
    /// same value, because that makes the broker reload the file that the value names.
    pub configs: BTreeMap<ConfigResource, BTreeSet<Arc<str>>>,
    /// Features whose finalized level has changed.
    pub features: BTreeSet<Arc<str>>,
    /// Whether the next producer ID has changed.
    pub producer_ids: bool,
    /// Whether any ACL, credential, delegation token or quota has changed.
    pub security_or_quotas: bool,
}

impl Delta {
    /// Returns a delta in which only the agreed retention defaults have changed.
    #[must_use]
    pub fn of_agreed_retention() -> Self {
        let keys = BTreeSet::from([AGREED_RETENTION_KEY.into()]);
        Self {
            configs: BTreeMap::from([(ConfigResource::internal(), keys)]),
            ..Self::default()
        }
    }

    /// Returns whether the cluster-wide default `key` has got a new value in `image`.
    #[must_use]
    pub fn sets_cluster_default(&self, image: &Image, key: &str) -> bool {
        let cluster = ConfigResource::all_brokers();
        (self.configs.get(&cluster)).is_some_and(|it| it.contains(key))
            && (image.config(&cluster)).is_some_and(|it| it.contains_key(key))
    }

    /// Returns whether a cluster-wide default or a setting of any broker has changed.
    #[must_use]
    pub fn changes_broker_settings(&self) -> bool {
        self.configs.iter().any(|(resource, keys)| {
            resource.resource_type == ConfigResourceType::BROKER
                && (*resource != ConfigResource::internal() || keys.contains(AGREED_RETENTION_KEY))
        })
    }

    /// Returns whether nothing has changed. The log position may still have advanced.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// Computes the delta by comparing two images, for when `new` was loaded from a snapshot.
    /// Topics that exist only in `old` are reported as [`RemovalCause::AbsentFromSnapshot`].
    ///
    /// Parts that the images share in memory are skipped; everything else is compared.
    #[must_use]
    pub fn between(old: &Image, new: &Image) -> Self {
        let mut delta = Self::default();
        delta.compare_topics(old, new);
        delta.compare_nodes(old, new);
        for (resource, old_value, new_value) in new
            .configs
            .differences(&old.configs, |old_value, new_value| {
                Arc::ptr_eq(old_value, new_value) || old_value == new_value
            })
        {
            let keys = old_value
                .into_iter()
                .chain(new_value)
                .flat_map(|config| config.keys());
            let differing = keys.filter(|key| {
                old_value.and_then(|old_value| old_value.get(*key))
                    != new_value.and_then(|new_value| new_value.get(*key))
            });
            delta
                .configs
                .insert(resource.clone(), differing.cloned().collect());
        }
        let features = old.features.keys().chain(new.features.keys());
        delta.features = features
            .filter(|name| old.feature_level(name) != new.feature_level(name))
            .cloned()
            .collect();
        delta.producer_ids = old.next_producer_id != new.next_producer_id;
        delta.security_or_quotas = old.security_and_quotas != new.security_and_quotas;
        delta
    }

    fn compare_topics(&mut self, old: &Image, new: &Image) {
        let (old, new) = (old.topics.id_map(), new.topics.id_map());
        for (&id, old_value, new_value) in new.differences(old, |old_value, new_value| {
            Arc::ptr_eq(old_value, new_value) || old_value == new_value
        }) {
            let Some(new_value) = new_value else {
                if let Some(old_value) = old_value {
                    let removal = RemovalCause::AbsentFromSnapshot;
                    self.removed_topics.insert(
                        id,
                        TopicRemoval {
                            cause: removal,
                            last_state: Arc::clone(old_value),
                        },
                    );
                }
                continue;
            };
            let mut change = TopicChange {
                name: new_value.name.clone(),
                created: old_value.is_none(),
                partitions: BTreeMap::new(),
                absent_partitions: BTreeMap::new(),
            };
            let none = crate::SortedMap::default();
            let before = old_value.map_or(&none, |old_value| &old_value.partitions);
            for (&index, old_value, new_value) in new_value
                .partitions
                .differences(before, |old_value, new_value| {
                    Arc::ptr_eq(old_value, new_value) || old_value == new_value
                })
            {
                match (old_value, new_value) {
                    (old_value, Some(new_value)) => {
                        let partition_change = PartitionChange {
                            before: old_value.cloned(),
                            after: Arc::clone(new_value),
                        };
                        change.partitions.insert(index, partition_change);
                    }
                    (Some(old_value), None) => {
                        change
                            .absent_partitions
                            .insert(index, Arc::clone(old_value));
                    }
                    (None, None) => {}
                }
            }
            self.topics.insert(id, change);
        }
    }

    fn compare_nodes(&mut self, old: &Image, new: &Image) {
        for &id in old.brokers.keys().chain(new.brokers.keys()) {
            let (before, after) = (old.broker(id).cloned(), new.broker(id).cloned());
            if before != after {
                self.brokers.insert(id, BrokerChange { before, after });
            }
        }
        let controllers = old.controllers.keys().chain(new.controllers.keys());
        self.controllers = controllers
            .filter(|id| old.controllers.get(id) != new.controllers.get(id))
            .copied()
            .collect();
    }
}
