//! Describes the metadata records of an administrative request for the audit log.

use authentication::{Hash, Mechanism};
use authorizer_core::{Change, Operation, Origin, PatternType, Permission, Resource, ResourceType};
use metadata::records::{
    AccessControlEntryRecord, ClientQuotaRecord, ConfigRecord, DelegationTokenRecord,
    PartitionChangeRecord, PartitionRecord,
};
use metadata::{ConfigResourceType, Image, Record};
use types::PartitionIndex;

const UNKNOWN: &str = "UNKNOWN";

/// The changes of one request while their records are being committed.
#[derive(Debug)]
pub(crate) struct PendingChanges {
    origin: Origin,
    /// Each change with the index of its record.
    changes: Vec<(usize, Change)>,
}

impl PendingChanges {
    /// Describes `records`, which turn the image `before` into `after`.
    pub(crate) fn new(origin: &Origin, records: &[Record], before: &Image, after: &Image) -> Self {
        let records = records.iter().enumerate();
        let changes = records
            .filter_map(|(index, record)| Some((index, describe_record(record, before, after)?)));
        Self {
            origin: origin.clone(),
            changes: changes.collect(),
        }
    }

    /// Writes the changes made by the first `records` metadata records to the audit log.
    pub(crate) fn record_committed(self, records: usize) {
        let changes = self.changes.into_iter();
        let committed = changes.filter_map(|(index, change)| (index < records).then_some(change));
        self.origin.record_changes(committed);
    }

    /// Writes all changes to the audit log as unconfirmed, because the commit's outcome is unknown.
    pub(crate) fn record_unconfirmed(self) {
        let changes = self.changes.into_iter().map(|(_, change)| change);
        self.origin.record_unconfirmed_changes(changes);
    }
}

/// Returns `None` for bookkeeping records. The match has no wildcard, so a new record type must be
/// classified here.
fn describe_record(record: &Record, before: &Image, after: &Image) -> Option<Change> {
    let security = before.security_and_quotas();
    Some(match record {
        Record::Topic(record) => {
            let topic = after.topics().by_id(record.topic_id)?;
            Change::of("create_topic", Resource::topic(&record.name))
                .with("topic_id", record.topic_id)
                .with("partitions", topic.partition_count())
        }
        Record::RemoveTopic(record) => {
            let topic = before.topics().by_id(record.topic_id)?;
            Change::of("delete_topic", Resource::topic(topic.name.as_str()))
                .with("topic_id", record.topic_id)
        }
        Record::Partition(record) => added_partitions(record, before, after)?,
        Record::PartitionChange(record) => partition_change(record, before, after)?,
        Record::Config(record) => describe_config_change(record),
        Record::ClientQuota(record) => describe_quota_change(record),
        Record::AccessControlEntry(record) => describe_acl_change("create_acl", record),
        Record::RemoveAccessControlEntry(record) => describe_acl_change(
            "delete_acl",
            security.access_control_entries.get(&record.id)?,
        ),
        Record::UserScramCredential(record) => {
            describe_credential_change("set_credential", &record.name, record.mechanism)
        }
        Record::RemoveUserScramCredential(record) => {
            describe_credential_change("delete_credential", &record.name, record.mechanism)
        }
        Record::DelegationToken(record) => {
            let action = match security.delegation_tokens.get(record.token_id.as_str()) {
                Some(_) => "set_token_expiry",
                None => "create_token",
            };
            describe_token_change(action, record).with("expiry_ms", record.expiration_timestamp)
        }
        Record::RemoveDelegationToken(record) => describe_token_change(
            "delete_token",
            security.delegation_tokens.get(record.token_id.as_str())?,
        ),
        Record::FeatureLevel(record) => {
            Change::new("set_feature", "FEATURE", &record.name).with("level", record.feature_level)
        }
        Record::UnregisterBroker(record) => Change::new("unregister", "BROKER", record.broker_id),
        Record::UnregisterController(record) => {
            Change::new("unregister", "CONTROLLER", record.controller_id)
        }
        Record::RegisterBroker(_)
        | Record::RegisterController(_)
        | Record::BrokerRegistrationChange(_)
        | Record::FenceBroker(_)
        | Record::UnfenceBroker(_)
        | Record::ProducerIds(_)
        | Record::ClearElr(_)
        | Record::NoOp(_)
        | Record::ZkMigrationState(_)
        | Record::BeginTransaction(_)
        | Record::EndTransaction(_)
        | Record::AbortTransaction(_) => return None,
    })
}

/// Describes a CreatePartitions change. Returns `Some` only for the last partition that was added
/// to an existing topic, so that the change is logged once.
fn added_partitions(record: &PartitionRecord, before: &Image, after: &Image) -> Option<Change> {
    before.topics().by_id(record.topic_id)?;
    let topic = after.topics().by_id(record.topic_id)?;
    let count = topic.partition_count();
    (usize::try_from(record.partition_id + 1) == Ok(count)).then(|| {
        Change::of("create_partitions", Resource::topic(topic.name.as_str()))
            .with("partitions", count)
    })
}

/// Returns `None` if only the ISR or the ELR changed.
fn partition_change(
    record: &PartitionChangeRecord,
    before: &Image,
    after: &Image,
) -> Option<Change> {
    let index = PartitionIndex(record.partition_id);
    let topic = after.topics().by_id(record.topic_id)?;
    let (old, new) = (
        before.partition(record.topic_id, index)?,
        topic.partition(index)?,
    );
    let change = |action| {
        Change::of(action, Resource::topic(topic.name.as_str())).with("partition", index.0)
    };
    let assignment = [
        &record.replicas,
        &record.adding_replicas,
        &record.removing_replicas,
    ];
    if assignment.iter().any(|replicas| replicas.is_some()) {
        let replicas = new.replicas.iter();
        let target = replicas.filter(|id| !new.removing_replicas.contains(id));
        let target: Vec<_> = target.map(ToString::to_string).collect();
        return Some(change("reassign_partition").with("replicas", target.join(",")));
    }
    (old.leader != new.leader).then(|| change("change_leader").with("leader", new.leader))
}

fn describe_config_change(record: &ConfigRecord) -> Change {
    let resource_type = match ConfigResourceType(record.resource_type) {
        ConfigResourceType::TOPIC => ResourceType::Topic.name(),
        ConfigResourceType::GROUP => ResourceType::Group.name(),
        ConfigResourceType::BROKER => "BROKER",
        ConfigResourceType::CLIENT_METRICS => "CLIENT_METRICS",
        _ => UNKNOWN,
    };
    let action = match record.value {
        Some(_) => "set_config",
        None => "delete_config",
    };
    Change::new(action, resource_type, &record.resource_name).with("setting", &record.name)
}

fn describe_quota_change(record: &ClientQuotaRecord) -> Change {
    let parts = record.entity.iter().map(|part| {
        let name = part.entity_name.as_deref().unwrap_or("*");
        (part.entity_type.as_str(), name)
    });
    let (types, names): (Vec<_>, Vec<_>) = parts.unzip();
    let action = match record.remove {
        true => "delete_quota",
        false => "set_quota",
    };
    Change::new(action, "QUOTA", names.join(", "))
        .with("entity_types", types.join(", "))
        .with("setting", &record.key)
}

fn describe_acl_change(action: &'static str, entry: &AccessControlEntryRecord) -> Change {
    let resource_type =
        ResourceType::from_number(entry.resource_type).map_or(UNKNOWN, ResourceType::name);
    let pattern = PatternType::from_number(entry.pattern_type).map_or(UNKNOWN, PatternType::name);
    let operation = Operation::from_number(entry.operation).map_or(UNKNOWN, Operation::name);
    let permission =
        Permission::from_number(entry.permission_type).map_or(UNKNOWN, Permission::name);
    Change::new(action, resource_type, &entry.resource_name)
        .with("pattern", pattern)
        .with("permission", permission)
        .with("acl_principal", &entry.principal)
        .with("acl_host", &entry.host)
        .with("operation", operation)
}

fn describe_credential_change(action: &'static str, user: &str, mechanism: i8) -> Change {
    let mechanism =
        Hash::from_number(mechanism).map_or(UNKNOWN, |hash| Mechanism::Scram(hash).name());
    Change::of(action, Resource::user(user)).with("mechanism", mechanism)
}

/// Describes a delegation token change, with the token's owner as the resource.
fn describe_token_change(action: &'static str, token: &DelegationTokenRecord) -> Change {
    let owner = token.owner.as_str();
    let name = owner.strip_prefix("User:").unwrap_or(owner);
    Change::of(action, Resource::user(name)).with("token_id", &token.token_id)
}
