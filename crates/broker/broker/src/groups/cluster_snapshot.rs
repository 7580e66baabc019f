//! The view of topics, settings and features that groups work with.
//!
//! A group stores one hash of its subscribed topics, and rebalances when that hash changes. The
//! hash is Kafka's, so that a group can move between the two without a rebalance. Each topic is
//! hashed when it changes, and a group's hash only combines the results.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use group_core::share::ShareSettings;
use group_core::streams::StreamsSettings;
use group_core::{ClusterView, GroupId, GroupTiming, Loss, TopicSpec};
use metadata::internal_topics::SHARE_GROUP_STATE;
use metadata::{
    BrokerChange, BrokerRegistration, Delta, Image, PartitionRegistration, SortedMap, Topic,
    TopicChange,
};
use partition_log::ClusterClock;
use settings::{BrokerConfig, EffectiveGroupConfig};
use twox_hash::XxHash3_64;
use types::{
    LeaderEpoch, LogVersion, Now, Offset, PartitionIndex, TimeRange, Timestamp, TopicId, TopicName,
};

/// The first byte of a topic's hash input.
const TOPIC_HASH_VERSION: u8 = 0;

/// A metadata image with the hashes of its topics. Successive snapshots share most of their memory.
pub(crate) struct ClusterSnapshot {
    image: Arc<Image>,
    topic_hashes: SortedMap<TopicName, u64>,
    share_state_elections: (TopicId, i64),
    /// The broker's settings, including dynamic ones.
    config: Arc<BrokerConfig>,
    clock: ClusterClock,
}

impl fmt::Debug for ClusterSnapshot {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ClusterSnapshot")
            .field("version", &self.version())
            .finish_non_exhaustive()
    }
}

impl ClusterSnapshot {
    pub(super) fn empty(config: &Arc<BrokerConfig>, clock: ClusterClock) -> Self {
        Self {
            image: Arc::new(Image::empty()),
            topic_hashes: SortedMap::default(),
            share_state_elections: Default::default(),
            config: Arc::clone(config),
            clock,
        }
    }

    /// Returns the snapshot of `image`, which differs from this one by `delta`. Calls `load_config`
    /// only if a broker setting has changed.
    pub(super) fn apply(
        &self,
        image: &Arc<Image>,
        delta: &Delta,
        load_config: impl FnOnce() -> BrokerConfig,
    ) -> Self {
        let mut topic_hashes = self.topic_hashes.clone();
        for removal in delta.removed_topics.values() {
            topic_hashes.remove(&removal.last_state.name);
        }
        let mut update_hash = |topic: &Arc<Topic>| {
            topic_hashes.insert(topic.name.clone(), hash_topic(image, topic));
        };
        if delta.brokers.values().any(changes_rack) {
            image.topics().iter().for_each(update_hash);
        } else {
            let changed = delta.topics.values().filter(|it| changes_replicas(it));
            // A removed topic's name may already belong to a new topic.
            let removed = delta.removed_topics.values().map(|it| &it.last_state.name);
            let names = changed.map(|change| &change.name).chain(removed);
            for topic in names.filter_map(|name| image.topic(name.as_str())) {
                update_hash(topic);
            }
        }
        let config = if delta.changes_broker_settings() {
            Arc::new(load_config())
        } else {
            self.config.clone()
        };
        Self {
            image: Arc::clone(image),
            topic_hashes,
            share_state_elections: count_share_state_elections(image),
            config,
            clock: self.clock.clone(),
        }
    }

    /// Returns the topics that were created or deleted, or whose partitions or racks have changed.
    pub(super) fn topics_changed_since(&self, earlier: &Self) -> Vec<TopicName> {
        let changes = self
            .topic_hashes
            .differences(&earlier.topic_hashes, u64::eq);
        changes.into_iter().map(|(name, ..)| name.clone()).collect()
    }

    fn overrides<'a>(&'a self, group: &GroupId) -> impl Fn(&str) -> Option<&'a str> + use<'a> {
        let overrides = self.image.group_config(group.as_str());
        move |key| overrides?.get(key).map(|value| &**value)
    }

    pub(super) fn has_different_acls(&self, other: &Self) -> bool {
        let own = &self.image.security_and_quotas().access_control_entries;
        let other = &other.image.security_and_quotas().access_control_entries;
        !own.differences(other, Arc::eq).is_empty()
    }
}

fn count_share_state_elections(image: &Image) -> (TopicId, i64) {
    let Some(topic) = image.topic(SHARE_GROUP_STATE) else {
        return Default::default();
    };
    let epochs = topic
        .partitions
        .values()
        .map(|it| i64::from(it.leader_epoch.0));
    (topic.id, epochs.sum())
}

/// Returns whether a partition has a new branch that is about to be recorded. Kafka and earlier
/// releases neither report nor record branches, so theirs may be of any age.
fn has_just_branched(image: &Image, partition: &PartitionRegistration) -> bool {
    partition.awaits_branch()
        && image.is_in_recorded_term()
        && (partition.awaits_branch_of_rewind()
            || partition.leader_epoch == partition.branch_epoch()
                && image.has_recorded_run(partition.leader))
}

impl ClusterView for ClusterSnapshot {
    fn version(&self) -> i64 {
        self.image.position().offset.0
    }

    fn may_lack_topics(&self) -> bool {
        self.image.has_unaccepted_rollback()
    }

    fn log_version(&self, topic: &TopicName, index: PartitionIndex) -> Option<LogVersion> {
        let partition = self.image.topic(topic.as_str())?.partition(index)?;
        Some(LogVersion {
            leader_epoch: partition.leader_epoch,
            branch: partition.current_branch(),
        })
    }

    fn losses_since(
        &self,
        topic: &TopicName,
        index: PartitionIndex,
        epoch: LeaderEpoch,
    ) -> Vec<Loss> {
        let Some(partition) = self
            .image
            .topic(topic.as_str())
            .and_then(|it| it.partition(index))
        else {
            return Vec::new();
        };
        let later = partition.branches.iter().filter(|(it, _)| it.epoch > epoch);
        let mut losses = Vec::from_iter(later.map(|(branch, time)| Loss {
            epoch: branch.epoch,
            fork: partition.branches.fork(LogVersion::at(epoch)),
            time: Some(time),
        }));
        if partition.branch_epoch() > epoch && has_just_branched(&self.image, partition) {
            losses.push(Loss {
                epoch: partition.branch_epoch(),
                fork: Offset::ZERO,
                time: None,
            });
        }
        losses
    }

    fn time(&self, now: Now) -> TimeRange {
        self.clock.read(now)
    }

    fn offsets_retention(&self) -> Duration {
        Duration::from_millis(self.config.offsets.retention_ms.cast_unsigned())
    }

    fn retention_start_min(&self) -> Timestamp {
        match self.image.has_unaccepted_rollback() {
            true => Timestamp(i64::MAX),
            false => self.image.last_restore_time(),
        }
    }

    fn share_state_elections(&self) -> (TopicId, i64) {
        self.share_state_elections
    }

    fn last_rollback(&self) -> i32 {
        self.image.last_rollback().0
    }

    fn is_consumer_protocol_enabled(&self) -> bool {
        self.config.consumer_group.is_enabled && self.image.check_consumer_protocol().is_ok()
    }

    fn group_timing(&self, group: &GroupId) -> GroupTiming {
        to_timing(self.config.consumer_group.for_group(self.overrides(group)))
    }

    fn share_settings(&self, group: &GroupId) -> ShareSettings {
        let config = &self.config.share_group;
        ShareSettings {
            timing: to_timing(config.timing(self.overrides(group))),
            members_max: config.members_max,
        }
    }

    fn streams_settings(&self, group: &GroupId) -> StreamsSettings {
        let config = self.config.streams_group.for_group(self.overrides(group));
        StreamsSettings {
            timing: to_timing(config.timing),
            members_max: self.config.streams_group.members_max,
            initial_delay: config.initial_delay,
            standby_count: config.standby_count,
            warmup_count: config.warmup_count,
            acceptable_lag: config.acceptable_lag,
            task_offset_interval: config.task_offset_interval,
            rack_aware_tags: config.rack_aware_tags,
        }
    }

    fn topic_id(&self, name: &TopicName) -> Option<TopicId> {
        self.image.topics().id_of(name.as_str())
    }

    fn topic_name(&self, id: TopicId) -> Option<TopicName> {
        Some(self.image.topics().by_id(id)?.name.clone())
    }

    fn partition_count(&self, name: &TopicName) -> usize {
        let topic = self.image.topic(name.as_str());
        topic.map_or(0, |topic| topic.partition_count())
    }

    fn topic_spec(&self, id: TopicId) -> Option<TopicSpec> {
        let topic = self.image.topics().by_id(id)?;
        let mut spec = TopicSpec::without_racks(topic.partition_count());
        if self.image.brokers().values().any(|it| it.rack.is_some()) {
            let partitions = topic.partitions.values();
            let racks = partitions.map(|it| replica_racks(&self.image, it).cloned().collect());
            spec.replica_racks = racks.collect();
        }
        Some(spec)
    }

    fn metadata_hash(&self, topics: &mut dyn Iterator<Item = &TopicName>) -> i64 {
        let hashes = topics.filter_map(|name| self.topic_hashes.get(name));
        let input: Vec<u8> = hashes.flat_map(|hash| hash.to_le_bytes()).collect();
        if input.is_empty() {
            return 0;
        }
        XxHash3_64::oneshot(&input).cast_signed()
    }
}

fn to_timing(config: EffectiveGroupConfig) -> GroupTiming {
    GroupTiming {
        session_timeout: config.session_timeout,
        heartbeat_interval: config.heartbeat_interval,
        assignment_interval: config.assignment_interval,
    }
}

fn changes_rack(change: &BrokerChange) -> bool {
    let rack = |broker: &Option<Arc<BrokerRegistration>>| broker.as_ref()?.rack.clone();
    rack(&change.before) != rack(&change.after)
}

/// Returns whether a change is more than an election or an ISR update, which are far more frequent.
fn changes_replicas(change: &TopicChange) -> bool {
    let mut partitions = change.partitions.values();
    change.created
        || !change.absent_partitions.is_empty()
        || partitions.any(|partition| {
            let before = partition.before.as_ref();
            before.is_none_or(|before| before.replicas != partition.after.replicas)
        })
}

/// Returns the rack of each replica that has one.
fn replica_racks<'a>(
    image: &'a Image,
    partition: &'a PartitionRegistration,
) -> impl Iterator<Item = &'a Arc<str>> {
    let replicas = partition.replicas.iter();
    replicas.filter_map(|replica| image.broker(*replica)?.rack.as_ref())
}

/// Hashes a topic's ID, name, partition count and racks. All numbers are little-endian.
fn hash_topic(image: &Image, topic: &Topic) -> u64 {
    let mut input = vec![TOPIC_HASH_VERSION];
    // Kafka writes the ID as two 64-bit numbers, the more significant one first.
    for half in topic.id.0.chunks(8) {
        input.extend(half.iter().rev());
    }
    append_string(&mut input, topic.name.as_str());
    append_count(&mut input, topic.partition_count());
    let mut racks = Vec::new();
    for (index, partition) in topic.partitions.iter() {
        input.extend(index.0.to_le_bytes());
        racks.extend(replica_racks(image, partition));
        racks.sort_by(|left, right| left.encode_utf16().cmp(right.encode_utf16()));
        for rack in racks.drain(..) {
            append_count(&mut input, rack.encode_utf16().count());
            append_string(&mut input, rack);
        }
    }
    XxHash3_64::oneshot(&input)
}

/// Appends UTF-16 code units followed by their number, as the hash4j library does.
fn append_string(input: &mut Vec<u8>, text: &str) {
    input.extend(text.encode_utf16().flat_map(u16::to_le_bytes));
    append_count(input, text.encode_utf16().count());
}

fn append_count(input: &mut Vec<u8>, count: usize) {
    input.extend(i32::try_from(count).unwrap_or(i32::MAX).to_le_bytes());
}

#[cfg(test)]
mod tests {
    use metadata::Record;
    use metadata::records::{
        PartitionChangeRecord, PartitionRecord, RegisterBrokerRecord, RemoveTopicRecord,
        TopicRecord,
    };
    use types::{ControllerEpoch, Uuid};

    use super::*;

    const ORDERS_ID: TopicId = Uuid::from_u128(7);

    fn replay(snapshot: &ClusterSnapshot, records: &[Record]) -> ClusterSnapshot {
        let offset = snapshot.image.position().offset + 1;
        let replayed = metadata::replay(&snapshot.image, offset, ControllerEpoch(1), records);
        let (image, delta) = replayed.unwrap();
        snapshot.apply(&Arc::new(image), &delta, || {
            BrokerConfig::clone(&snapshot.config)
        })
    }

    fn broker(broker_id: i32, rack: Option<&str>) -> Record {
        let rack = rack.map(Into::into);
        RegisterBrokerRecord {
            broker_id,
            rack,
            ..Default::default()
        }
        .into()
    }

    fn topic(name: &str, topic_id: TopicId, partitions: i32, replicas: &[i32]) -> Vec<Record> {
        let partitions = (0..partitions).map(|partition_id| {
            Record::from(PartitionRecord {
                partition_id,
                topic_id,
                replicas: replicas.to_vec(),
                isr: replicas.to_vec(),
                ..Default::default()
            })
        });
        let topic = TopicRecord {
            name: name.into(),
            topic_id,
        };
        [topic.into()].into_iter().chain(partitions).collect()
    }

    /// Returns a cluster with the topic `t` on a broker without a rack, and `orders` on all four.
    fn example_cluster() -> ClusterSnapshot {
        let racks = [Some("zürich"), Some("east"), Some("east"), None];
        let records = [
            (1..)
                .zip(racks)
                .map(|(id, rack)| broker(id, rack))
                .collect(),
            topic("t", "KZ41Ok8kTCG5Q8nyU4zIJA".parse().unwrap(), 1, &[4]),
            topic("orders", ORDERS_ID, 40, &[1, 2, 3, 4]),
        ];
        let properties = settings::Properties::parse("").unwrap();
        let (config, _) = BrokerConfig::from_properties(&properties, "localhost").unwrap();
        let empty = ClusterSnapshot::empty(&Arc::new(config), ClusterClock::default());
        replay(&empty, &records.concat())
    }

    #[test]
    fn unclean_election_of_an_earlier_release_is_not_new() {
        let cluster = example_cluster();
        let term = metadata::Term {
            id: ORDERS_ID,
            log: ORDERS_ID,
            start: cluster.image.position(),
            previous_end: None,
        };
        let mut records = cluster.image.term_records(term);
        // The controller has no directory history of this process.
        records.push(
            RegisterBrokerRecord {
                broker_id: 5,
                incarnation_id: Uuid::from_u128(5),
                ..Default::default()
            }
            .into(),
        );
        let image = replay(&cluster, &records).image;
        for (leader, epoch, is_new) in [(1, 3, true), (1, 4, false), (5, 3, false)] {
            let partition = PartitionRegistration {
                leader: types::BrokerId(leader),
                leader_epoch: LeaderEpoch(epoch),
                last_unclean_epoch: Some(LeaderEpoch(3)),
                ..Default::default()
            };
            assert_eq!(has_just_branched(&image, &partition), is_new);
        }
    }

    #[test]
    fn metadata_hash_matches_kafka() {
        let cluster = example_cluster();
        for (topics, expected) in [
            (&["t"][..], 21_476_908_783_724_164),
            (&["orders"], -4_028_874_859_241_421_241),
            (&["missing", "orders", "t"], 861_074_295_246_738_660),
            (&["missing"], 0),
        ] {
            let names: Vec<_> = topics.iter().map(|name| TopicName::trusted(name)).collect();
            assert_eq!(
                cluster.metadata_hash(&mut names.iter()),
                expected,
                "{topics:?}"
            );
        }
    }

    #[test]
    fn only_changes_that_affect_assignments_are_reported() {
        let cluster = example_cluster();
        let change = |replicas: Option<Vec<i32>>| {
            vec![Record::from(PartitionChangeRecord {
                topic_id: ORDERS_ID,
                partition_id: 0,
                isr: Some(vec![1]),
                replicas,
                ..Default::default()
            })]
        };
        let removal = vec![
            RemoveTopicRecord {
                topic_id: ORDERS_ID,
                sets_logs_aside: false,
            }
            .into(),
        ];
        let recreation = topic("orders", Uuid::from_u128(8), 40, &[1, 2, 3, 4]);
        for (records, expected) in [
            (change(None), &[][..]),
            (change(Some(vec![1, 2])), &["orders"]),
            (vec![broker(5, Some("west"))], &[]),
            (vec![broker(4, Some("west"))], &["orders", "t"]),
            (topic("new", Uuid::from_u128(9), 1, &[1]), &["new"]),
            (removal.clone(), &["orders"]),
            ([removal, recreation].concat(), &["orders"]),
        ] {
            let next = replay(&cluster, &records);
            let changed = next.topics_changed_since(&cluster);
            let changed: Vec<_> = changed.iter().map(TopicName::as_str).collect();
            assert_eq!(changed, expected, "{records:?}");
            assert_eq!(next.topic_hashes.len(), next.image.topics().len());
        }
    }
}
