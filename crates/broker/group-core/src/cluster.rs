//! The cluster metadata that consumer groups depend on.

use std::fmt::Debug;
use std::time::Duration;

use assignor_core::TopicSpec;
use types::{
    LeaderEpoch, LogVersion, Now, PartitionIndex, TimeRange, Timestamp, TopicId, TopicName,
};

use crate::share::ShareSettings;
use crate::streams::StreamsSettings;
use crate::{GroupId, GroupTiming, Loss};

/// An immutable snapshot of the cluster's topics, group settings and features. Every method except
/// [`ClusterView::topic_spec`] is called while the coordinator is locked, so it must be cheap.
pub trait ClusterView: Debug + Send + Sync {
    /// Returns the offset of the snapshot in the metadata log.
    fn version(&self) -> i64;

    /// Returns whether a topic may be absent only because the metadata was restored.
    fn may_lack_topics(&self) -> bool {
        false
    }

    /// Returns the number of the latest restore, or 0. It is above all epochs that were lost.
    fn last_rollback(&self) -> i32 {
        0
    }

    /// Returns `None` if the partition does not exist.
    fn log_version(&self, _topic: &TopicName, _index: PartitionIndex) -> Option<LogVersion> {
        None
    }

    /// Returns a partition's possible losses of records after `epoch`, oldest first.
    fn losses_since(
        &self,
        _topic: &TopicName,
        _index: PartitionIndex,
        _epoch: LeaderEpoch,
    ) -> Vec<Loss> {
        Vec::new()
    }

    /// Returns the bounds of the time by which offsets expire.
    fn time(&self, now: Now) -> TimeRange {
        TimeRange {
            earliest: now.wall,
            latest: now.wall,
        }
    }

    /// Returns how long offsets are kept: `offsets.retention.minutes`.
    fn offsets_retention(&self) -> Duration {
        Duration::from_secs(7 * 24 * 60 * 60)
    }

    /// Returns the earliest time at which the retention of an offset starts. After a restore, the
    /// stored commit times are too old, and the groups are stopped until the rollback is accepted.
    fn retention_start_min(&self) -> Timestamp {
        Timestamp::NONE
    }

    /// Returns the ID of `__share_group_state` and the sum of its leader epochs. It can lose
    /// records only when these change.
    fn share_state_elections(&self) -> (TopicId, i64) {
        Default::default()
    }

    /// Returns whether `group.version` enables the consumer group protocol.
    fn is_consumer_protocol_enabled(&self) -> bool;

    /// Returns the group's own settings, or else the broker's defaults.
    fn group_timing(&self, group: &GroupId) -> GroupTiming;

    fn share_settings(&self, group: &GroupId) -> ShareSettings;

    fn streams_settings(&self, group: &GroupId) -> StreamsSettings;

    fn topic_id(&self, name: &TopicName) -> Option<TopicId>;

    fn topic_name(&self, id: TopicId) -> Option<TopicName>;

    /// Returns zero if the topic does not exist.
    fn partition_count(&self, name: &TopicName) -> usize;

    /// Returns the partition count and replica racks of a topic, for an assignor.
    fn topic_spec(&self, id: TopicId) -> Option<TopicSpec>;

    /// Returns Kafka's hash of the IDs, names, partition counts and racks of `topics`, which are
    /// sorted. Topics that do not exist are skipped, and the hash of no topics is zero.
    fn metadata_hash(&self, topics: &mut dyn Iterator<Item = &TopicName>) -> i64;
}

/// The view of a shard that has not received any metadata yet.
#[derive(Debug)]
pub(crate) struct EmptyCluster;

impl ClusterView for EmptyCluster {
    fn version(&self) -> i64 {
        -1
    }

    fn is_consumer_protocol_enabled(&self) -> bool {
        false
    }

    fn group_timing(&self, _group: &GroupId) -> GroupTiming {
        GroupTiming::default()
    }

    fn share_settings(&self, _group: &GroupId) -> ShareSettings {
        ShareSettings::default()
    }

    fn streams_settings(&self, _group: &GroupId) -> StreamsSettings {
        StreamsSettings::default()
    }

    fn topic_id(&self, _name: &TopicName) -> Option<TopicId> {
        None
    }

    fn topic_name(&self, _id: TopicId) -> Option<TopicName> {
        None
    }

    fn partition_count(&self, _name: &TopicName) -> usize {
        0
    }

    fn topic_spec(&self, _id: TopicId) -> Option<TopicSpec> {
        None
    }

    fn metadata_hash(&self, _topics: &mut dyn Iterator<Item = &TopicName>) -> i64 {
        0
    }
}
