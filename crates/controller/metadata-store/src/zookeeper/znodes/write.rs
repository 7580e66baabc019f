//! Converts the delta between two images into znode writes.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bytes::Bytes;
use environment::Write;
use metadata::{
    ConfigResource, ConfigResourceType, Delta, Image, PartitionRegistration, Record, Topic,
    TopicChange,
};
use types::{ControllerEpoch, PartitionIndex, TopicId};

use super::shared::{SharedPlan, SharedZnode, SharedZnodes, affected_subjects, is_shared};
use super::{ZnodeCache, content, paths, registrations};

/// Maximum partition count for deleting a topic in one write. A larger topic is first marked for
/// deletion and then removed in several writes.
const ATOMIC_DELETION_PARTITIONS_MAX: usize = 500;

/// Number of new partitions that always fit into one write, even with the longest topic names.
const PARTITIONS_PER_WRITE: usize = 400;

/// Number of legacy user and ACL znodes migrated per write.
const MIGRATIONS_PER_WRITE: usize = 500;

/// Paths of existing znodes, except shared ones and those under `/brokers/topics`, whose existence
/// follows from the image.
pub(crate) type ExistingPaths = BTreeSet<String>;

/// A change from one image to the next.
pub(crate) struct ImageChange<'a> {
    pub(crate) before: &'a Image,
    pub(crate) after: &'a Image,
    pub(crate) delta: &'a Delta,
    /// Records that turn `before` into `after`.
    pub(crate) records: &'a [Record],
    /// Records of the same commit that go into later writes.
    pub(crate) remaining: &'a [Record],
    /// Topic whose full assignment was written by an earlier part of the commit.
    pub(crate) incomplete_topic: Option<TopicId>,
    /// Epoch of the controller that makes the change.
    pub(crate) epoch: ControllerEpoch,
    pub(crate) shared: &'a SharedZnodes,
}

struct PlanBuilder<'a> {
    existing_paths: &'a ExistingPaths,
    /// Paths that this plan has created.
    created: BTreeSet<String>,
    removed: BTreeSet<String>,
    writes: Vec<Write>,
    shared: SharedPlan<'a>,
    /// Topics that are only marked for deletion.
    marked_for_deletion: Vec<String>,
    incomplete_topic: Option<TopicId>,
}

impl PlanBuilder<'_> {
    fn exists(&self, path: &str) -> bool {
        self.created.contains(path)
            || self.existing_paths.contains(path) && !self.removed.contains(path)
    }

    fn create(&mut self, path: String, data: Bytes) {
        self.writes.push(Write::Create {
            path,
            data,
            ephemeral: false,
        });
    }

    fn set(&mut self, path: String, data: Bytes, version: Option<i32>) {
        self.writes.push(Write::Set {
            path,
            data,
            version,
        });
    }

    fn delete(&mut self, path: String) {
        self.writes.push(Write::Delete {
            path,
            version: None,
        });
    }

    /// Creates or overwrites a znode that is tracked in [`ExistingPaths`].
    fn create_or_set(&mut self, path: String, data: Bytes) {
        if self.exists(&path) {
            self.set(path, data, None);
        } else {
            self.removed.remove(&path);
            self.created.insert(path.clone());
            self.create(path, data);
        }
    }

    fn remove(&mut self, path: String) {
        if self.exists(&path) {
            self.created.remove(&path);
            self.removed.insert(path.clone());
            self.delete(path);
        }
    }
}

/// The znode operations for one change, and their effect on the tracked state.
#[derive(Debug, Default)]
pub(crate) struct WritePlan {
    pub(crate) writes: Vec<Write>,
    /// Parent znodes to create first if they do not exist, in creation order.
    pub(crate) parents: Vec<String>,
    /// Shared znodes after the write. `None` marks a deletion.
    pub(crate) shared: BTreeMap<String, Option<SharedZnode>>,
    /// Paths to add to [`ExistingPaths`].
    pub(crate) created: BTreeSet<String>,
    pub(crate) removed: BTreeSet<String>,
    /// Topics that are only marked for deletion. [`topic_cleanup`] deletes their znodes later.
    pub(crate) marked_for_deletion: Vec<String>,
    /// Topic whose full assignment is written although some partitions are not created yet. If this
    /// controller fails, the next one creates them.
    pub(crate) incomplete_topic: Option<TopicId>,
}

/// Plans the znode writes for a change. Each partition's `state` znode is written once per
/// increment of its partition epoch.
///
/// Fails if a record cannot be stored in a znode.
pub(crate) fn plan_writes(
    change: &ImageChange<'_>,
    existing: &ExistingPaths,
) -> Result<WritePlan, String> {
    let mut plan = PlanBuilder {
        existing_paths: existing,
        created: BTreeSet::new(),
        removed: BTreeSet::new(),
        writes: Vec::new(),
        shared: SharedPlan::new(change.shared),
        marked_for_deletion: Vec::new(),
        incomplete_topic: None,
    };
    for removal in change.delta.removed_topics.values() {
        let last = &removal.last_state;
        if let Some(topic) = change.before.topics().by_id(last.id) {
            plan.remove_topic(topic);
        }
    }
    for (id, diff) in &change.delta.topics {
        let before = change.before.topics().by_id(*id).map(|topic| &**topic);
        if let Some(topic) = change.after.topics().by_id(*id) {
            plan.write_topic(before, topic, diff, change);
        }
    }
    for (&broker, diff) in &change.delta.brokers {
        match &diff.after {
            Some(registration) => plan.create_or_set(
                paths::broker(broker),
                registrations::encode_broker(registration),
            ),
            None => plan.remove(paths::broker(broker)),
        }
    }
    for controller in &change.delta.controllers {
        let path = paths::controller(*controller);
        match change.after.controllers().get(controller) {
            Some(registration) => {
                plan.create_or_set(
                    path,
                    registrations::encode_controller_registration(registration),
                );
            }
            None => plan.remove(path),
        }
    }
    plan.write_configs(change)?;
    if change
        .after
        .config(&ConfigResource::all_brokers())
        .is_some()
        && !plan.exists(paths::HAS_DEFAULTS)
    {
        plan.create_or_set(paths::HAS_DEFAULTS.to_owned(), Bytes::new());
    }
    if !change.delta.features.is_empty() {
        plan.create_or_set(
            paths::FEATURES.to_owned(),
            content::encode_features(change.after.features()),
        );
    }
    plan.write_producer_ids(change);
    plan.write_tokens(change.records)?;
    for subject in affected_subjects(change.records, change.before)? {
        let security = change.after.security_and_quotas();
        plan.shared.update_znode(&subject, security)?;
    }
    Ok(plan.finish())
}

impl PlanBuilder<'_> {
    fn write_configs(&mut self, change: &ImageChange<'_>) -> Result<(), String> {
        for (resource, keys) in &change.delta.configs {
            let is_topic = resource.resource_type == ConfigResourceType::TOPIC;
            let id = change.after.topic_of(resource);
            if is_topic && (id.is_none() || id != change.before.topic_of(resource)) {
                // The configuration was written or deleted together with the topic.
                continue;
            }
            let path = paths::config(resource).ok_or_else(|| {
                format!("the configuration of {resource} cannot be stored in ZooKeeper")
            })?;
            let is_group = resource.resource_type == ConfigResourceType::GROUP;
            match change.after.config(resource) {
                // Group IDs are often short-lived, so empty znodes would accumulate.
                None if is_group => self.remove(path),
                config if !is_shared(&path) => {
                    self.create_or_set(path, content::encode_config(config, None));
                }
                _ => self.write_config_keys(&path, resource, keys, change),
            }
        }
        Ok(())
    }

    /// Changes only `keys`, because the others may have values on which the controller has yet to
    /// decide.
    fn write_config_keys(
        &mut self,
        path: &str,
        resource: &ConfigResource,
        keys: &BTreeSet<Arc<str>>,
        change: &ImageChange<'_>,
    ) {
        let after = change.after.config(resource).cloned().unwrap_or_default();
        let mut config = self.shared.config(path).unwrap_or_else(|| after.clone());
        config.retain(|key, _| !keys.contains(key));
        config.extend(after.into_iter().filter(|(key, _)| keys.contains(key)));
        self.shared.require_ancestors(path);
        let topic = change.after.topic_of(resource);
        self.shared.write_config(path, &config, topic);
    }

    fn finish(mut self) -> WritePlan {
        let mut shared = WritePlan::from(self.shared);
        self.writes.append(&mut shared.writes);
        WritePlan {
            writes: self.writes,
            created: self.created,
            removed: self.removed,
            marked_for_deletion: self.marked_for_deletion,
            incomplete_topic: self.incomplete_topic,
            ..shared
        }
    }

    fn write_topic(
        &mut self,
        before: Option<&Topic>,
        topic: &Topic,
        diff: &TopicChange,
        change: &ImageChange<'_>,
    ) {
        let name = topic.name.as_str();
        let later: Vec<_> = change
            .remaining
            .iter()
            .map_while(|record| match record {
                Record::Partition(partition) if partition.topic_id == topic.id => Some(partition),
                _ => None,
            })
            // A rollback replaces partitions that exist.
            .filter(|it| topic.partition(PartitionIndex(it.partition_id)).is_none())
            .collect();
        if !later.is_empty() {
            self.incomplete_topic = Some(topic.id);
        }
        if before.is_none() {
            self.create(paths::topic(name), content::encode_topic(topic, &later));
            self.create(paths::partitions(name), Bytes::new());
            self.create_or_set(
                paths::topic_extras(name),
                content::encode_topic_extras(topic.id),
            );
            let config = change.after.topic_config(name).cloned().unwrap_or_default();
            self.shared
                .write_config(&paths::topic_config(name), &config, Some(topic.id));
        } else if change.incomplete_topic != Some(topic.id)
            && diff
                .partitions
                .values()
                .any(|it| assignment_differs(it.before.as_deref(), &it.after))
        {
            self.set(
                paths::topic(name),
                content::encode_topic(topic, &later),
                None,
            );
        }
        for (&index, diff) in &diff.partitions {
            let before = before
                .and_then(|topic| topic.partition(index))
                .map(|it| &**it);
            self.write_partition(name, index, before, &diff.after, change.epoch);
            let extras = content::encode_partition_extras(&diff.after);
            if before.is_none_or(|before| content::encode_partition_extras(before) != extras) {
                if !self.exists(&paths::topic_extras(name)) {
                    self.adopt_topic(topic, change.after);
                }
                self.create_or_set(paths::partition_extras(name, index), extras);
            }
        }
    }

    /// Adds the znodes that a topic of Kafka's may lack. From now on, its settings count as lost if
    /// they have no znode.
    fn adopt_topic(&mut self, topic: &Topic, image: &Image) {
        let name = topic.name.as_str();
        let extras = content::encode_topic_extras(topic.id);
        self.create_or_set(paths::topic_extras(name), extras);
        let path = paths::topic_config(name);
        if self.shared.config(&path).is_none() {
            let config = image.topic_config(name).cloned().unwrap_or_default();
            self.shared.write_config(&path, &config, Some(topic.id));
        }
    }

    fn write_partition(
        &mut self,
        topic: &str,
        index: PartitionIndex,
        before: Option<&PartitionRegistration>,
        after: &PartitionRegistration,
        epoch: ControllerEpoch,
    ) {
        let (path, state) = (
            paths::state(topic, index),
            content::encode_state(after, epoch),
        );
        let mut version = match before {
            Some(before) => before.partition_epoch.0,
            None => {
                self.create(paths::partition(topic, index), Bytes::new());
                self.create(path.clone(), state.clone());
                0
            }
        };
        // The znode version is the partition epoch, so each change needs its own write.
        while version < after.partition_epoch.0 {
            self.set(path.clone(), state.clone(), Some(version));
            version += 1;
        }
    }

    fn remove_topic(&mut self, topic: &Topic) {
        let name = topic.name.as_str();
        let indexes: Vec<_> = topic.partitions.keys().copied().collect();
        let marker = paths::deletion(name);
        self.shared.delete(&paths::topic_config(name));
        if indexes.len() > ATOMIC_DELETION_PARTITIONS_MAX {
            self.shared.write(&marker, content::COMMITTED_DELETION);
            self.marked_for_deletion.push(name.to_owned());
            return;
        }
        for index in indexes {
            self.remove_partition(name, index);
        }
        self.delete(paths::partitions(name));
        self.delete(paths::topic(name));
        self.remove(paths::topic_extras(name));
        self.shared.delete(&marker);
    }

    fn remove_partition(&mut self, topic: &str, index: PartitionIndex) {
        self.delete(paths::state(topic, index));
        self.delete(paths::partition(topic, index));
        self.remove(paths::partition_extras(topic, index));
    }

    fn write_producer_ids(&mut self, change: &ImageChange<'_>) {
        if !change.delta.producer_ids {
            return;
        }
        let last = change.records.iter().rev().find_map(|record| match record {
            Record::ProducerIds(record) => Some(record.broker_id),
            _ => None,
        });
        let next = change.after.next_producer_id().0;
        let data = content::encode_producer_ids(last.unwrap_or(-1), next);
        self.create_or_set(paths::PRODUCER_IDS.to_owned(), data);
        let backup = content::encode_next_producer_id(next);
        self.create_or_set(paths::NEXT_PRODUCER_ID.to_owned(), backup);
    }

    /// Writes delegation tokens, which are stored under `/highwater/security`.
    fn write_tokens(&mut self, records: &[Record]) -> Result<(), String> {
        for record in records {
            match (paths::token(record), record) {
                (Some(path), Record::RemoveDelegationToken(_)) => self.remove(path),
                (Some(path), _) => self.create_or_set(path, content::encode_record(record)?),
                (None, _) => {}
            }
        }
        Ok(())
    }
}

impl From<Vec<Write>> for WritePlan {
    fn from(writes: Vec<Write>) -> Self {
        let deleted = writes.iter().filter_map(|write| match write {
            Write::Delete { path, .. } if is_shared(path) => Some((path.clone(), None)),
            _ => None,
        });
        Self {
            shared: deleted.collect(),
            writes,
            ..Self::default()
        }
    }
}

impl From<SharedPlan<'_>> for WritePlan {
    fn from(plan: SharedPlan<'_>) -> Self {
        Self {
            writes: plan.writes,
            parents: plan.parents,
            shared: plan.changed,
            ..Self::default()
        }
    }
}

/// Plans the migration of ACLs, users and quotas from `/highwater/security`, where an earlier
/// release stored them, to Kafka's znodes. `image` already contains them. Each returned plan is
/// written atomically.
pub(crate) fn migrate_legacy_security_znodes(
    cache: &ZnodeCache,
    image: &Image,
    shared: &SharedZnodes,
) -> Vec<WritePlan> {
    let below = format!("{}/", paths::SECURITY);
    let old = cache.range(below.clone()..);
    let old: Vec<_> = old
        .take_while(|(path, _)| path.starts_with(&below))
        .filter_map(|(path, (data, _))| Some((path, content::read_record(data).ok()?)))
        .filter(|(_, record)| paths::token(record).is_none())
        .collect();
    let (mut parts, mut shared) = (Vec::new(), Cow::Borrowed(shared));
    for part in old.chunks(MIGRATIONS_PER_WRITE) {
        let mut plan = SharedPlan::new(&shared);
        for (path, record) in part {
            let moved =
                affected_subjects(std::slice::from_ref(record), image).and_then(|subjects| {
                    let mut subjects = subjects.iter();
                    subjects.try_for_each(|subject| {
                        plan.update_znode(subject, image.security_and_quotas())
                    })
                });
            match moved {
                Ok(()) => plan.writes.push(Write::Delete {
                    path: (*path).clone(),
                    version: None,
                }),
                Err(reason) => tracing::warn!("the znode {path} stays where it is: {reason}"),
            }
        }
        let planned = WritePlan::from(plan);
        shared.to_mut().apply(&planned.shared);
        parts.push(planned);
    }
    parts
}

/// Returns the writes that create partitions which a previous controller assigned but did not
/// create. Each inner list is atomic.
pub(crate) fn missing_partitions(
    image: &Image,
    cache: &ZnodeCache,
    epoch: ControllerEpoch,
) -> Vec<Vec<Write>> {
    let create = |path: String, data: Bytes| Write::Create {
        path,
        data,
        ephemeral: false,
    };
    let (mut parents, mut partitions) = (Vec::new(), Vec::new());
    for topic in image.topics().iter() {
        let name = topic.name.as_str();
        if !cache.contains_key(&paths::partitions(name)) {
            parents.push(create(paths::partitions(name), Bytes::new()));
        }
        for (&index, partition) in topic.partitions.iter() {
            let state = paths::state(name, index);
            if !cache.contains_key(&state) {
                partitions.push([
                    create(paths::partition(name, index), Bytes::new()),
                    create(state, content::encode_state(partition, epoch)),
                ]);
            }
        }
    }
    let parents = parents.chunks(PARTITIONS_PER_WRITE);
    let partitions = partitions.chunks(PARTITIONS_PER_WRITE);
    parents
        .map(<[Write]>::to_vec)
        .chain(partitions.map(<[[Write; 2]]>::concat))
        .collect()
}

fn assignment_differs(
    before: Option<&PartitionRegistration>,
    after: &PartitionRegistration,
) -> bool {
    before.is_none_or(|before| {
        before.replicas != after.replicas
            || before.adding_replicas != after.adding_replicas
            || before.removing_replicas != after.removing_replicas
    })
}

/// Returns the deletions for a topic that is marked for deletion: children first, and the marker
/// last. `existing` must include all of the topic's znodes.
pub(crate) fn topic_cleanup(topic: &str, existing: &BTreeSet<String>) -> Vec<Write> {
    let roots = [
        paths::topic(topic),
        paths::topic_extras(topic),
        paths::topic_config(topic),
    ];
    let mut writes = Vec::new();
    for root in roots {
        let below = format!("{root}/");
        let is_part = |path: &&String| **path == root || path.starts_with(&below);
        // A child sorts after its parent, so reverse order deletes children first.
        let parts: Vec<_> = existing.iter().filter(is_part).collect();
        writes.extend(parts.into_iter().rev().map(|path| Write::Delete {
            path: path.clone(),
            version: None,
        }));
    }
    writes.push(Write::Delete {
        path: paths::deletion(topic),
        version: None,
    });
    writes
}
