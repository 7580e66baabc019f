//! Converts a tree of znodes into metadata records.

use std::collections::BTreeSet;

use metadata::records::{FeatureLevelRecord, PartitionRecord, ProducerIdsRecord, TopicRecord};
use metadata::{
    ConfigResource, ConfigResourceType, METADATA_VERSION, MetadataVersion, Record,
    SecurityAndQuotas, UNASSIGNED_DIRECTORY,
};
use settings::RestoreSource;
use types::{BrokerId, ControllerEpoch, LeaderEpoch, PartitionIndex, TopicId};

use super::cache::{ZnodeCache, children, config, has_topic, history};
use super::content::{self, Assignment, Assignments, MalformedZnode, PartitionExtras, with_path};
use super::damage::Damage;
use super::log_end::{CommitSummary, LogEnd};
use super::shared::{self, AclIdGenerator, SharedZnodes};
use super::{paths, registrations};

fn parse_broker_id(path: &str, name: &str) -> Result<BrokerId, MalformedZnode> {
    let id = name
        .parse::<i32>()
        .map_err(|_| format!("\"{}\" is not a broker id", name.escape_debug()));
    with_path(path, id.map(BrokerId))
}

/// The metadata in a tree of znodes.
#[derive(Debug)]
pub(crate) struct TreeContent {
    pub(crate) records: Vec<Record>,
    pub(crate) damage: Damage,
}

/// What a controller derives from the cached znodes before it reads the metadata in them.
#[derive(Debug)]
pub(crate) struct ReadContext {
    /// The epoch of that controller.
    pub(crate) epoch: ControllerEpoch,
    pub(crate) log_end: Option<LogEnd>,
    pub(crate) shared: SharedZnodes,
}

impl ReadContext {
    pub(crate) fn new(cache: &ZnodeCache, epoch: ControllerEpoch) -> Self {
        Self {
            epoch,
            log_end: LogEnd::read(cache, epoch),
            shared: SharedZnodes::from_cache(cache),
        }
    }
}

/// Returns the records that rebuild the image from the cached znodes, restricted to what their
/// `metadata.version` allows.
///
/// Fails with the first malformed znode.
pub(crate) fn read_tree(
    cache: &ZnodeCache,
    context: &ReadContext,
) -> Result<TreeContent, MalformedZnode> {
    let (TreeContent { records, damage }, malformed) = read_tree_lenient(cache, context);
    if let Some(first) = malformed.into_iter().next() {
        return Err(first);
    }
    let records = MetadataVersion::LATEST.restrict_all(records);
    Ok(TreeContent { records, damage })
}

/// Like [`read_tree`], but skips malformed znodes and returns all of them alongside the content.
pub(crate) fn read_tree_lenient(
    cache: &ZnodeCache,
    context: &ReadContext,
) -> (TreeContent, Vec<MalformedZnode>) {
    let mut reader = TreeReader {
        cache,
        epoch: context.epoch,
        log_end: context.log_end.as_ref(),
        first_epoch: history(cache).map_or(LeaderEpoch(0), |it| it.highest_skipped_epoch()),
        unfenced_brokers: BTreeSet::new(),
        records: Vec::new(),
        damage: Damage::default(),
        malformed: Vec::new(),
    };
    reader.damage.has_foreign_settings = reader.summary().is_some_and(|it| it.has_foreign_settings);
    let read = reader.read_features();
    reader.ok_or_collect(read);
    for (path, name, (data, _)) in children(cache, paths::BROKERS) {
        let read = parse_broker_id(path, name)
            .and_then(|broker| with_path(path, registrations::read_broker(broker, data)));
        if let Some(registration) = reader.ok_or_collect(read) {
            if !registration.fenced {
                reader.unfenced_brokers.insert(registration.id);
            }
            reader.push(path, registration.to_record().into());
        }
    }
    for (path, name, (data, _)) in children(cache, paths::CONTROLLERS) {
        let read = parse_broker_id(path, name).and_then(|controller| {
            let read = registrations::read_controller_registration(controller, data);
            with_path(path, read)
        });
        if let Some(registration) = reader.ok_or_collect(read) {
            reader.push(path, registration.to_record().into());
        }
    }
    reader.read_topics();
    reader.read_configs();
    let read = reader.read_producer_ids();
    reader.ok_or_collect(read);
    reader.read_shared(&context.shared);
    // An earlier release also stored ACLs, users and quotas here. These entries are newer than
    // those in Kafka's znodes.
    for (path, _, (data, _)) in children(cache, paths::SECURITY) {
        let read = reader.ok_or_collect(with_path(path, content::read_record(data)));
        reader.records.extend(read);
    }
    let (records, damage) = (reader.records, reader.damage);
    (TreeContent { records, damage }, reader.malformed)
}

/// Accumulates records and errors while the cached znodes are read.
struct TreeReader<'a> {
    cache: &'a ZnodeCache,
    epoch: ControllerEpoch,
    log_end: Option<&'a LogEnd>,
    /// The leader epoch of new partitions.
    first_epoch: LeaderEpoch,
    unfenced_brokers: BTreeSet<BrokerId>,
    records: Vec<Record>,
    damage: Damage,
    malformed: Vec<MalformedZnode>,
}

impl TreeReader<'_> {
    fn summary(&self) -> Option<&CommitSummary> {
        self.log_end?.current_summary()
    }

    /// Adds a record that contains strings from the znode at `path`.
    fn push(&mut self, path: &str, record: Record) {
        let record = self.ok_or_collect(with_path(path, content::check_encodable(record)));
        self.records.extend(record);
    }

    fn ok_or_collect<T>(&mut self, read: Result<T, MalformedZnode>) -> Option<T> {
        read.map_err(|error| self.malformed.push(error)).ok()
    }

    fn read_producer_ids(&mut self) -> Result<(), MalformedZnode> {
        let path = paths::PRODUCER_IDS;
        let kafka_next_id = match self.cache.get(path) {
            Some((data, _)) => with_path(path, content::read_producer_ids(data))?,
            None => None,
        };
        let backup_path = paths::NEXT_PRODUCER_ID;
        let backup_next_id = match self.cache.get(backup_path) {
            Some((data, _)) => Some(with_path(
                backup_path,
                content::read_next_producer_id(data),
            )?),
            None => None,
        };
        // Use the higher of the two values, so that no ID is allocated twice.
        if let Some(next_producer_id) = kafka_next_id.max(backup_next_id) {
            let record = ProducerIdsRecord {
                broker_id: -1,
                broker_epoch: -1,
                next_producer_id,
            };
            self.records.push(record.into());
        }
        Ok(())
    }

    fn read_features(&mut self) -> Result<(), MalformedZnode> {
        let Some((data, _)) = self.cache.get(paths::FEATURES) else {
            return Ok(());
        };
        let mut levels = with_path(paths::FEATURES, content::read_features(data))?;
        let first = levels.remove_entry(METADATA_VERSION);
        for (name, feature_level) in first.into_iter().chain(levels) {
            let name = name.as_str().into();
            let record = FeatureLevelRecord {
                name,
                feature_level,
            };
            self.push(paths::FEATURES, record.into());
        }
        Ok(())
    }

    fn read_topics(&mut self) {
        let mut count = 0;
        for (path, name, (data, _)) in children(self.cache, paths::TOPICS) {
            if has_topic(self.cache, name) {
                count += 1;
                let read = self.read_topic(path, name, data);
                self.ok_or_collect(read);
            }
        }
        let expected = self.summary().map_or(0, |it| it.topic_count);
        self.damage.missing_topics = expected.saturating_sub(count);
    }

    fn read_topic(&mut self, path: &str, name: &str, data: &[u8]) -> Result<(), MalformedZnode> {
        let extras_path = paths::topic_extras(name);
        let extras = self.cache.get(&extras_path);
        let extras = extras.map(|(data, _)| content::read_topic_extras(data));
        let known_id = with_path(&extras_path, extras.transpose())?;
        let (stored_id, mut assignments) = with_path(path, content::read_topic(data))?;
        let topic_id = stored_id.or(known_id);
        let topic_id = with_path(
            path,
            topic_id.ok_or_else(|| content::MISSING_TOPIC_ID.to_owned()),
        )?;
        let record = TopicRecord {
            name: name.into(),
            topic_id,
        };
        self.push(path, record.into());
        let ids_match = known_id.map(|it| it == topic_id);
        let extras_match_topic = ids_match == Some(true);
        let omits_partitions =
            extras_match_topic && self.add_omitted_partitions(name, &mut assignments);
        if omits_partitions || self.is_restored(name, &assignments, ids_match) {
            self.damage.outdated_topics.push(topic_id);
            let keys = assignments.keys().map(|it| (topic_id, PartitionIndex(*it)));
            self.damage.replaced_states.extend(keys);
        } else if stored_id.is_none() {
            self.damage.outdated_topics.push(topic_id);
        }
        for (index, assignment) in assignments {
            let index = PartitionIndex(index);
            let read = self.read_partition(name, topic_id, index, assignment, extras_match_topic);
            if let Some(record) = self.ok_or_collect(read) {
                self.records.push(record.into());
            }
        }
        let (config_path, resource) = (paths::topic_config(name), ConfigResource::topic(name));
        let is_replaced = self.damage.has_replaced_partition(topic_id);
        if is_replaced && self.is_config_of_other_topic(&config_path, topic_id, ids_match) {
            self.damage.lost_configs.push(resource);
        } else if extras_match_topic || is_replaced {
            self.expect_config(&config_path, resource);
        }
        Ok(())
    }

    /// Returns whether a znode has the settings of another topic that has had the same name. If it
    /// names no topic and was not restored, it belongs to the one under `/highwater`.
    fn is_config_of_other_topic(&self, path: &str, id: TopicId, ids_match: Option<bool>) -> bool {
        let data = self.cache.get(path).map(|(data, _)| data);
        match data.and_then(|it| content::read_config_topic(it)) {
            Some(other) => other != id,
            None => ids_match == Some(false) && !self.is_foreign(path),
        }
    }

    /// Returns whether the znode of a topic may be from a backup. `ids_match` compares its topic ID
    /// with the one under `/highwater`, and is `None` if there is none, as for a topic of Kafka's.
    fn is_restored(&self, topic: &str, assignments: &Assignments, ids_match: Option<bool>) -> bool {
        if self.log_end.is_none() {
            return false;
        }
        let is_created = |index: &i32| {
            let paths = [paths::state, paths::partition_extras];
            (paths.iter()).any(|it| self.cache.contains_key(&it(topic, PartitionIndex(*index))))
        };
        let adds_partition = !assignments.keys().last().is_none_or(is_created);
        match (ids_match, is_created(&0)) {
            // Only controllers assign topic IDs, so this topic has existed before.
            (None | Some(false), false) => true,
            // A backup cannot have more partitions than its topic.
            (None | Some(true), true) if adds_partition => false,
            _ => {
                self.summary().is_some_and(|it| it.lists(topic))
                    || self.is_foreign(&paths::topic(topic))
            }
        }
    }

    /// Assigns the further partitions that have a state to their ISR, filled up with the replicas
    /// of the first partition. Returns whether there were any.
    fn add_omitted_partitions(&self, topic: &str, assignments: &mut Assignments) -> bool {
        let first_omitted = assignments
            .keys()
            .last()
            .map_or(0, |it| it.saturating_add(1));
        let first = assignments.values().next().cloned().unwrap_or_default();
        let omitted = (first_omitted..i32::MAX).map_while(|index| {
            let (state, _) = self
                .cache
                .get(&paths::state(topic, PartitionIndex(index)))?;
            let mut replicas = content::read_state(state).ok()?.in_sync;
            for id in &first.replicas {
                if replicas.len() < first.replicas.len() && !replicas.contains(id) {
                    replicas.push(*id);
                }
            }
            let assignment = Assignment {
                replicas,
                ..Assignment::default()
            };
            Some((index, assignment))
        });
        assignments.extend(omitted);
        assignments.contains_key(&first_omitted)
    }

    fn is_foreign(&self, path: &str) -> bool {
        let znode = self.log_end.zip(self.cache.get(path));
        znode.is_some_and(|(end, (_, stat))| end.precedes(stat))
    }

    fn expect_config(&mut self, path: &str, resource: ConfigResource) {
        let data = self.cache.get(path).map(|(data, _)| data);
        if content::unless_lost(data).is_none() {
            self.damage.lost_configs.push(resource);
        } else if self.is_foreign(path) {
            self.damage.has_foreign_settings = true;
        }
    }

    fn read_partition(
        &mut self,
        name: &str,
        topic_id: TopicId,
        index: PartitionIndex,
        assignment: Assignment,
        extras_match_topic: bool,
    ) -> Result<PartitionRecord, MalformedZnode> {
        if let Some(reason) = assignment_error(&assignment.replicas) {
            let path = paths::topic(name);
            let reason = format!("partition {index}: {reason}");
            return Err(MalformedZnode { path, reason });
        }
        let extras_path = paths::partition_extras(name, index);
        let cached = self.cache.get(&extras_path).filter(|_| extras_match_topic);
        let extras = match cached {
            Some((data, _)) => with_path(&extras_path, content::read_partition_extras(data))?,
            None => PartitionExtras::default(),
        };
        let path = paths::state(name, index);
        let Some((data, stat)) = self.cache.get(&path) else {
            if !self.cache.contains_key(&paths::partition(name, index)) {
                // The partition was once created, or a restore of its topic may have dropped it.
                if cached.is_some() || self.damage.has_replaced_partition(topic_id) {
                    self.damage.replaced_states.insert((topic_id, index));
                }
                let mut state = self.initial_state(name, &assignment.replicas);
                // This state is stored before its correction.
                if self.damage.replaced_states.contains(&(topic_id, index)) {
                    (state.leader, state.in_sync) = (BrokerId::NONE, Vec::new());
                }
                return Ok(partition_record(
                    topic_id, index, assignment, state, extras, 0,
                ));
            }
            let reason = "it is missing, although the topic has the partition".to_owned();
            return Err(MalformedZnode { path, reason });
        };
        let state = with_path(&path, content::read_state(data))?;
        if state.controller_epoch > self.epoch {
            let (newer, epoch) = (state.controller_epoch, self.epoch);
            let reason =
                format!("a controller of epoch {newer} wrote it, and /controller_epoch is {epoch}");
            return Err(MalformedZnode { path, reason });
        }
        if let Some(reason) = non_replica_error(&state, &assignment.replicas) {
            return Err(MalformedZnode { path, reason });
        }
        if let Some(end) = self.log_end
            && end.reveals_replacement(self.cache, name, index)
        {
            self.damage.replaced_states.insert((topic_id, index));
        }
        Ok(partition_record(
            topic_id,
            index,
            assignment,
            state,
            extras,
            stat.version,
        ))
    }

    /// Returns the state for a partition that was assigned but never created. No broker has any
    /// records for it.
    fn initial_state(&self, topic: &str, replicas: &[BrokerId]) -> content::PartitionState {
        let is_running = |id: &&BrokerId| self.unfenced_brokers.contains(id);
        let mut in_sync: Vec<_> = replicas.iter().filter(is_running).copied().collect();
        let leader = in_sync.first().copied().unwrap_or(BrokerId(-1));
        if in_sync.is_empty() {
            in_sync = replicas.to_vec();
        }
        content::PartitionState {
            leader,
            leader_epoch: (self.restore_source(topic))
                .map_or(self.first_epoch, |it| it.leader_epoch.max(self.first_epoch)),
            controller_epoch: self.epoch,
            in_sync,
            leader_recovery_state: 0,
        }
    }

    fn restore_source(&self, topic: &str) -> Option<RestoreSource> {
        let config = config(self.cache, &ConfigResource::topic(topic))?;
        RestoreSource::parse(config.get(RestoreSource::KEY)?)
    }

    /// Reads ACLs, users and quotas.
    fn read_shared(&mut self, shared: &SharedZnodes) {
        let empty = SecurityAndQuotas::default();
        let mut ids = AclIdGenerator::new(self.epoch);
        for (path, node) in shared.iter() {
            let read = shared::reconcile_znode(path, &node.data, &empty, &mut ids);
            let records = self.ok_or_collect(read).unwrap_or_default();
            self.records.extend(records);
        }
    }

    fn read_configs(&mut self) {
        let mut seen = BTreeSet::new();
        for parent in paths::config_parents() {
            for (path, _, (data, _)) in children(self.cache, parent) {
                let resource = paths::parse_config_path(path).filter(|it| {
                    it.resource_type != ConfigResourceType::TOPIC || has_topic(self.cache, &it.name)
                });
                // Earlier releases write changes of the topic `.a` to `%2Ea`, which sorts first.
                if let Some(resource) = resource.filter(|it| seen.insert(it.clone())) {
                    self.read_config(path, &resource, data);
                }
            }
        }
        if self.cache.contains_key(paths::HAS_DEFAULTS) {
            self.expect_config(paths::BROKER_DEFAULTS, ConfigResource::all_brokers());
        }
    }

    fn read_config(&mut self, path: &str, resource: &ConfigResource, data: &[u8]) {
        let config = self.ok_or_collect(with_path(path, content::read_config(data)));
        for (name, value) in &config.unwrap_or_default() {
            let setting = match resource.resource_type {
                ConfigResourceType::TOPIC => settings::topic_setting(name),
                _ => settings::broker_setting(name),
            };
            if let Some(Err(error)) = setting.map(|it| it.validate(value)) {
                tracing::warn!(path, "a znode has an invalid setting: {error}");
            }
            self.push(path, resource.record(name, Some(value.to_string())));
        }
    }
}

/// Returns an error message if the replica list is invalid.
pub(super) fn assignment_error(replicas: &[BrokerId]) -> Option<String> {
    let distinct: BTreeSet<_> = replicas.iter().collect();
    match (replicas.is_empty(), distinct.len() == replicas.len()) {
        (true, _) => Some("it has no replicas".to_owned()),
        (false, false) => Some("it names a broker twice".to_owned()),
        (false, true) => distinct
            .into_iter()
            .find(|id| id.0 < 0)
            .map(|id| format!("{id} is not a broker id")),
    }
}

/// Returns an error message if the leader or an ISR member is not in the replica list. Such a
/// broker has none of the partition's records.
fn non_replica_error(state: &content::PartitionState, replicas: &[BrokerId]) -> Option<String> {
    let is_non_replica = |id: &BrokerId| !replicas.contains(id);
    let numbers = |ids: &[BrokerId]| {
        let ids: Vec<_> = ids.iter().map(BrokerId::to_string).collect();
        ids.join(", ")
    };
    let assigned = numbers(replicas);
    let leader = state.leader;
    if let Some(non_replica) = state.in_sync.iter().find(|id| is_non_replica(id)) {
        let in_sync = numbers(&state.in_sync);
        return Some(format!(
            "\"isr\" is [{in_sync}] and names broker {non_replica}, which is not a replica: write \
             only brokers of [{assigned}] there, the replicas in the topic's znode"
        ));
    }
    let is_invalid = leader.0 >= 0 && is_non_replica(&leader);
    is_invalid.then(|| {
        format!(
            "\"leader\" is broker {leader}, which is not a replica: write one of [{assigned}] \
             there, the replicas in the topic's znode, or -1"
        )
    })
}

fn partition_record(
    topic_id: TopicId,
    index: PartitionIndex,
    assignment: Assignment,
    state: content::PartitionState,
    extras: PartitionExtras,
    version: i32,
) -> PartitionRecord {
    let numbers = |ids: Vec<BrokerId>| -> Vec<i32> { ids.into_iter().map(|id| id.0).collect() };
    let unless_empty = |ids: Vec<BrokerId>| (!ids.is_empty()).then(|| numbers(ids));
    // A tool may have changed only the assignment. Brokers that are no longer replicas have no
    // records and must not be eligible.
    let retain_replicas = |mut ids: Vec<BrokerId>| {
        ids.retain(|id| assignment.replicas.contains(id));
        ids
    };
    let eligible_leaders = retain_replicas(extras.eligible_leaders);
    let last_known = retain_replicas(extras.last_known_eligible_leaders);
    let directories = if extras.directories.len() == assignment.replicas.len() {
        extras.directories
    } else {
        vec![UNASSIGNED_DIRECTORY; assignment.replicas.len()]
    };
    PartitionRecord {
        partition_id: index.0,
        topic_id,
        replicas: numbers(assignment.replicas),
        isr: numbers(state.in_sync),
        removing_replicas: numbers(assignment.removing),
        adding_replicas: numbers(assignment.adding),
        leader: state.leader.0,
        leader_recovery_state: state.leader_recovery_state,
        leader_epoch: state.leader_epoch.0,
        partition_epoch: version,
        directories,
        eligible_leader_replicas: unless_empty(eligible_leaders),
        last_known_elr: unless_empty(last_known),
        last_unclean_epoch: extras.last_unclean_epoch.unwrap_or(-1),
        rewind_epoch: extras.last_rewind.epoch.0,
        rewind_timestamp: extras.last_rewind.time.0,
        branches: extras.branches,
    }
}

#[cfg(test)]
mod tests {
    use environment::Stat;

    use super::super::tests::read_tree;
    use super::*;

    #[test]
    fn uncreated_partition_of_restored_topic_gets_epoch_of_restore() {
        let znodes = [
            (
                "/brokers/topics/t",
                r#"{"version":3,"topic_id":"AAAAAAAAAAAAAAAAAAAACA","partitions":{"0":[1]}}"#,
            ),
            (
                "/config/topics/t",
                r#"{"version":1,"config":
                    {"highwater.remote.restore.from":"t:AAAAAAAAAAAAAAAAAAAABw:12"}}"#,
            ),
        ];
        let znodes = znodes.map(|(path, data)| (path.into(), (data.into(), Stat::default())));
        let tree = read_tree(&znodes.into(), ControllerEpoch(1)).expect("well formed");
        let epochs = tree.records.iter().filter_map(|record| match record {
            Record::Partition(partition) => Some(partition.leader_epoch),
            _ => None,
        });
        assert_eq!(epochs.collect::<Vec<_>>(), [12]);
    }

    #[test]
    fn znode_with_string_too_long_for_record_is_malformed() {
        let config = r#"{"version":1,"config":{"key":"LONG"}}"#;
        let acl = r#"{"version":1,"acls":
            [{"principal":"User:LONG","permissionType":"Allow","operation":"Read","host":"*"}]}"#;
        for (path, data) in [("/config/brokers/1", config), ("/kafka-acl/Topic/t", acl)] {
            let read = |length| {
                let data = data.replace("LONG", &"x".repeat(length));
                let cache = [(path.into(), (data.into(), Stat::default()))].into();
                let tree = read_tree(&cache, ControllerEpoch(1));
                tree.map(|it| it.records.len()).map_err(|it| it.path)
            };
            assert_eq!([read(30_000), read(40_000)], [Ok(1), Err(path.to_owned())]);
        }
    }

    #[test]
    fn controller_epoch_without_successor_is_malformed() {
        assert!(content::read_controller_epoch(b"2147483646").is_ok());
        assert!(content::read_controller_epoch(b"2147483647").is_err());
    }
}
