//! Feature levels (KIP-584): the supported ranges, the initial levels of a new cluster, and updates
//! to the finalized levels.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use metadata::records::{
    BeginTransactionRecord, ConfigRecord, EndTransactionRecord, FeatureLevelRecord,
};
use metadata::{
    ConfigResource, ConfigResourceType, ELIGIBLE_LEADER_REPLICAS_VERSION, FeatureRange,
    GROUP_VERSION, KRAFT_VERSION, METADATA_VERSION, MetadataVersion, NodeRole, Record,
    SHARE_VERSION, STREAMS_VERSION, TRANSACTION_VERSION,
};

use crate::decision::Decision;
use crate::partitions::min_isr::changes_for_enabling_elr;
use crate::policy::{Cluster, ClusterSettings, MIN_IN_SYNC_REPLICAS, MIN_IN_SYNC_REPLICAS_DEFAULT};

/// The `metadata.version` (3.9-IV0) from which all nodes send directory IDs.
const DYNAMIC_QUORUM_METADATA_VERSION: MetadataVersion = MetadataVersion(21);

/// Returns the feature ranges that this controller supports.
#[must_use]
pub fn supported_features() -> BTreeMap<Arc<str>, FeatureRange> {
    let features = metadata::supported_features();
    features.map(|(name, range)| (name.into(), range)).collect()
}

/// Returns a new cluster's feature levels, starting with `metadata.version`. Uses the levels from
/// `kafka-storage.sh format`, clamped to the supported ranges, or the latest if there are none.
fn initial_levels(settings: &ClusterSettings) -> Vec<(&str, i16)> {
    let formatted = &settings.formatted_features;
    let Some(&metadata_version) = formatted.get(METADATA_VERSION) else {
        return vec![
            (METADATA_VERSION, MetadataVersion::LATEST.0),
            (ELIGIBLE_LEADER_REPLICAS_VERSION, 1),
            (GROUP_VERSION, 1),
            (SHARE_VERSION, 2),
            (STREAMS_VERSION, 1),
            (TRANSACTION_VERSION, 2),
        ];
    };
    let supported = supported_features();
    let others = formatted
        .iter()
        .filter(|(name, _)| *name != METADATA_VERSION && *name != KRAFT_VERSION);
    let others = others.filter_map(|(name, level)| {
        let highest = supported.get(name.as_str())?.max;
        Some((name.as_str(), (*level).min(highest))).filter(|(_, level)| *level > 0)
    });
    let metadata_version =
        metadata_version.clamp(MetadataVersion::OLDEST.0, MetadataVersion::LATEST.0);
    std::iter::once((METADATA_VERSION, metadata_version))
        .chain(others)
        .collect()
}

/// Returns the first records of a new cluster: its feature levels, a cluster-wide
/// `min.insync.replicas` if ELR is enabled, and any SCRAM users from formatting. They form one
/// transaction if the `metadata.version` supports that.
///
/// An existing `min.insync.replicas`, such as one in ZooKeeper data taken over from Kafka, is kept.
pub(crate) fn bootstrap_records(cluster: Cluster<'_>) -> Vec<Record> {
    let levels = initial_levels(cluster.settings);
    let level_of = |feature: &str| {
        let found = levels.iter().find(|(name, _)| *name == feature);
        found.map_or(0, |(_, level)| *level)
    };
    let configured = cluster.image.config(&ConfigResource::all_brokers());
    let is_set = configured.is_some_and(|config| config.contains_key(MIN_IN_SYNC_REPLICAS));
    let needs_min_isr = level_of(ELIGIBLE_LEADER_REPLICAS_VERSION) > 0 && !is_set;
    let in_transaction =
        MetadataVersion(level_of(METADATA_VERSION)) >= MetadataVersion::TRANSACTIONS;
    let mut records: Vec<Record> = Vec::new();
    if in_transaction {
        let name = Some("Bootstrap records".into());
        records.push(BeginTransactionRecord { name }.into());
    }
    records.extend(levels.into_iter().map(|(name, feature_level)| {
        let name = name.into();
        Record::from(FeatureLevelRecord {
            name,
            feature_level,
        })
    }));
    records.extend(needs_min_isr.then(|| min_isr_record(cluster.settings)));
    let users = cluster.settings.formatted_users.iter();
    records.extend(users.cloned().map(Record::from));
    if in_transaction {
        records.push(EndTransactionRecord::default().into());
    }
    records
}

/// Returns the records that give all nodes the same default `min.insync.replicas`: they set a
/// cluster-wide value, which overrides the static ones, and delete the per-broker values.
fn uniform_min_isr_records(cluster: Cluster<'_>) -> Vec<Record> {
    let mut records = Vec::new();
    let defaults = cluster.image.config(&ConfigResource::all_brokers());
    if !defaults.is_some_and(|config| config.contains_key(MIN_IN_SYNC_REPLICAS)) {
        records.push(min_isr_record(cluster.settings));
    }
    for (resource, config) in cluster.image.configs().iter() {
        if resource.resource_type == ConfigResourceType::BROKER
            && !resource.name.is_empty()
            && config.contains_key(MIN_IN_SYNC_REPLICAS)
        {
            records.push(Record::from(ConfigRecord {
                resource_type: resource.resource_type.0,
                resource_name: (&*resource.name).into(),
                name: MIN_IN_SYNC_REPLICAS.into(),
                value: None,
            }));
        }
    }
    records
}

fn min_isr_record(settings: &ClusterSettings) -> Record {
    let minimum = match settings.min_in_sync_replicas {
        Some(minimum) => minimum.to_string(),
        None => MIN_IN_SYNC_REPLICAS_DEFAULT.to_string(),
    };
    ConfigRecord {
        resource_type: ConfigResourceType::BROKER.0,
        resource_name: "".into(),
        name: MIN_IN_SYNC_REPLICAS.into(),
        value: Some(minimum.into()),
    }
    .into()
}

/// The permitted direction of a feature update.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum UpgradeType {
    /// The level may only increase.
    Upgrade,
    /// The level may decrease if no metadata is lost.
    SafeDowngrade,
    /// The client accepts metadata loss. Lossy downgrades are nevertheless rejected.
    UnsafeDowngrade,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct FeatureUpdate {
    /// Feature name, not yet validated.
    pub feature: String,
    /// Target level. Zero disables the feature.
    pub level: i16,
    pub upgrade_type: UpgradeType,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum UpdateFeaturesError {
    /// A node does not support the level.
    Unsupported {
        feature: String,
        level: i16,
        /// Names the node that lacks support, and its supported range.
        reason: String,
    },
    /// The upgrade type does not allow a change in this direction.
    WrongDirection {
        feature: String,
        current: i16,
        level: i16,
    },
    /// The downgrade would lose metadata.
    LosesMetadata {
        current: MetadataVersion,
        level: MetadataVersion,
    },
    /// The feature requires a higher `metadata.version`.
    NeedsMetadataVersion {
        feature: String,
        level: i16,
        /// The lowest `metadata.version` that supports the level.
        needs: MetadataVersion,
    },
    Negative(String, i16),
    DuplicateFeature(String),
}

impl fmt::Display for UpdateFeaturesError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Unsupported {
                feature,
                level,
                reason,
            } => {
                write!(
                    f,
                    "Invalid update version {level} for feature {feature}. {reason}"
                )
            }
            Self::WrongDirection {
                feature,
                current,
                level,
            } if level < current => write!(
                f,
                "Invalid update version {level} for feature {feature}. Can't downgrade the \
                 version of this feature from {current} without setting the upgrade type to \
                 either safe or unsafe downgrade."
            ),
            Self::WrongDirection {
                feature,
                current,
                level,
            } => write!(
                f,
                "Invalid update version {level} for feature {feature}. Can't downgrade to a newer \
                 version than {current}."
            ),
            Self::LosesMetadata { current, level } => write!(
                f,
                "Unsupported metadata.version downgrade from {current} to {level}: it would \
                 delete metadata that only later levels can hold."
            ),
            Self::NeedsMetadataVersion {
                feature,
                level,
                needs,
            } => write!(
                f,
                "Invalid update version {level} for feature {feature}. {feature} could not be set \
                 to {level} because it depends on metadata.version level {needs}"
            ),
            Self::Negative(feature, level) => write!(
                f,
                "Invalid update version {level} for feature {feature}. A feature version cannot \
                 be less than 0."
            ),
            Self::DuplicateFeature(feature) => {
                write!(f, "Feature {feature} is in the request more than once.")
            }
        }
    }
}

impl std::error::Error for UpdateFeaturesError {}

/// Updates finalized feature levels atomically. Fails on the first invalid update.
///
/// `kraft.version` is only validated, because the quorum stores it in its own records.
pub fn decide_update_features(
    cluster: Cluster<'_>,
    updates: &[FeatureUpdate],
    validate_only: bool,
) -> Result<Decision<()>, UpdateFeaturesError> {
    let mut records: Vec<Record> = Vec::new();
    for (index, update) in updates.iter().enumerate() {
        if updates
            .iter()
            .take(index)
            .any(|earlier| earlier.feature == update.feature)
        {
            return Err(UpdateFeaturesError::DuplicateFeature(
                update.feature.clone(),
            ));
        }
        check_update(cluster, update)?;
        check_metadata_version(cluster, update, updates)?;
        if update.feature == KRAFT_VERSION
            || cluster.image.feature_level(&update.feature) == update.level
        {
            continue;
        }
        if update.feature == ELIGIBLE_LEADER_REPLICAS_VERSION && update.level > 0 {
            // These records come first, because ZooKeeper may commit only a prefix.
            records.extend(uniform_min_isr_records(cluster));
            records.extend(changes_for_enabling_elr(cluster));
        }
        let (name, feature_level) = (update.feature.as_str().into(), update.level);
        records.push(
            FeatureLevelRecord {
                name,
                feature_level,
            }
            .into(),
        );
    }
    if validate_only {
        records.clear();
    }
    Ok(Decision::atomic(records, ()))
}

/// Checks that the resulting `metadata.version` can represent the existing metadata and the
/// feature.
fn check_metadata_version(
    cluster: Cluster<'_>,
    update: &FeatureUpdate,
    updates: &[FeatureUpdate],
) -> Result<(), UpdateFeaturesError> {
    let current = cluster.image.level();
    if update.feature == METADATA_VERSION {
        let level = MetadataVersion(update.level);
        return match current.is_lossy_downgrade_to(level) {
            true => Err(UpdateFeaturesError::LosesMetadata { current, level }),
            false => Ok(()),
        };
    }
    let mut version_update = updates.iter();
    let version_update = version_update.find(|it| it.feature == METADATA_VERSION);
    let metadata_version = version_update.map_or(current, |it| MetadataVersion(it.level));
    let is_eligible_leaders = update.feature == ELIGIBLE_LEADER_REPLICAS_VERSION;
    if is_eligible_leaders
        && update.level > 0
        && metadata_version < MetadataVersion::ELIGIBLE_LEADERS
    {
        return Err(UpdateFeaturesError::NeedsMetadataVersion {
            feature: update.feature.clone(),
            level: update.level,
            needs: MetadataVersion::ELIGIBLE_LEADERS,
        });
    }
    Ok(())
}

fn kraft_version_obstacle(cluster: Cluster<'_>, update: &FeatureUpdate) -> Option<&'static str> {
    let current = cluster.settings.kraft_version;
    if update.feature != KRAFT_VERSION {
        None
    } else if update.level < current {
        Some("A dynamic quorum cannot become static again")
    } else if update.level > current && cluster.settings.voters.is_empty() {
        Some("A cluster on ZooKeeper has no controller quorum")
    } else if update.level > current && cluster.image.level() < DYNAMIC_QUORUM_METADATA_VERSION {
        Some("It depends on metadata.version level 21")
    } else {
        None
    }
}

fn check_update(cluster: Cluster<'_>, update: &FeatureUpdate) -> Result<(), UpdateFeaturesError> {
    let (feature, level) = (update.feature.clone(), update.level);
    if level < 0 {
        return Err(UpdateFeaturesError::Negative(feature, level));
    }
    let current = match feature == KRAFT_VERSION {
        true => cluster.settings.kraft_version,
        false => cluster.image.feature_level(&feature),
    };
    let allowed = match update.upgrade_type {
        UpgradeType::Upgrade => level >= current,
        UpgradeType::SafeDowngrade | UpgradeType::UnsafeDowngrade => level <= current,
    };
    if !allowed {
        return Err(UpdateFeaturesError::WrongDirection {
            feature,
            current,
            level,
        });
    }
    if let Some(reason) = kraft_version_obstacle(cluster, update) {
        let reason = reason.to_owned();
        return Err(UpdateFeaturesError::Unsupported {
            feature,
            level,
            reason,
        });
    }
    let local_range = supported_features().get(feature.as_str()).copied();
    let local_range = local_range.unwrap_or(FeatureRange { min: 0, max: 0 });
    let has_quorum = !cluster.settings.voters.is_empty();
    let mut ranges = vec![("This controller".to_owned(), local_range)];
    for node in cluster.image.node_features(has_quorum) {
        let node_name = match node.role {
            NodeRole::Broker => format!("Broker {}", node.id),
            NodeRole::Controller => format!("Controller {}", node.id),
        };
        ranges.push((node_name, node.range(&feature)));
    }
    for (node_name, range) in ranges {
        if !range.contains(level) {
            let reason = format!(
                "{node_name} only supports versions {}-{}",
                range.min, range.max
            );
            return Err(UpdateFeaturesError::Unsupported {
                feature,
                level,
                reason,
            });
        }
    }
    let registered = cluster.image.controllers();
    let mut voters = cluster.settings.voters.iter();
    let unknown = voters.find(|id| **id != cluster.settings.node && !registered.contains_key(id));
    match unknown.filter(|_| level > current) {
        Some(id) => Err(UpdateFeaturesError::Unsupported {
            feature,
            level,
            reason: format!("Controller {id} has not registered, and may not support this feature"),
        }),
        None => Ok(()),
    }
}
