//! The group coordinator's settings and the record format of `__consumer_offsets`.

mod classic;
mod consumer;
mod offsets;
mod share;
mod streams;

use std::sync::Arc;

use bytes::Bytes;
use codec::{DecodeError, EncodeError, Reader};
use coordinator_core::Step;
use group_core::{Assignor, GroupRecord, GroupSettings, Groups, MigrationPolicy};
use metadata::internal_topics::CONSUMER_OFFSETS;
use metadata::{Delta, Image};
use protocol::records::group::group_metadata::GroupMetadataKey;
use protocol::records::group::legacy_offset_commit::LegacyOffsetCommitKey;
use protocol::records::group::offset_commit::OffsetCommitKey;
use protocol::records::{CoordinatorKey, decode_value, encode_key, encode_value};
use records::Compression;
use replicas::runtime::shared::Shared;
use settings::BrokerConfig;
use types::{TopicId, TopicName};

use super::cluster_snapshot::ClusterSnapshot;
use crate::coordinator::{StorageConfig, StoredShard};

/// A record's key, and its value unless it is a tombstone.
type EncodedRecord = (Bytes, Option<Bytes>);

fn encode_pair<K: CoordinatorKey>(
    key: &K,
    value: Option<K::Value>,
) -> Result<EncodedRecord, EncodeError> {
    let value = value.map(|value| encode_value(&value, 0));
    Ok((encode_key(key)?, value.transpose()?))
}

fn decode_pair<K: CoordinatorKey>(
    key: &mut Reader,
    value: Option<Bytes>,
) -> Result<(K, Option<K::Value>), DecodeError> {
    Ok((K::decode(key, 0)?, value.map(decode_value).transpose()?))
}

pub(crate) fn new(config: &BrokerConfig) -> Groups {
    let (group, consumer, offsets) = (&config.group, &config.consumer_group, &config.offsets);
    Groups::new(GroupSettings {
        session_timeout_min: group.session_timeout_min,
        session_timeout_max: group.session_timeout_max,
        members_max: usize::try_from(group.members_max).unwrap_or(usize::MAX),
        initial_rebalance_delay: group.initial_rebalance_delay,
        offset_metadata_max: usize::try_from(offsets.metadata_bytes_max).unwrap_or(usize::MAX),
        offsets_retention_check_interval: offsets.retention_check_interval,
        consumer_members_max: usize::try_from(consumer.members_max).unwrap_or(usize::MAX),
        assignors: enabled_assignors(config),
        migration_policy: match consumer.migration_policy {
            settings::MigrationPolicy::Bidirectional => MigrationPolicy::Bidirectional,
            settings::MigrationPolicy::Upgrade => MigrationPolicy::Upgrade,
            settings::MigrationPolicy::Downgrade => MigrationPolicy::Downgrade,
            settings::MigrationPolicy::Disabled => MigrationPolicy::Disabled,
        },
        regex_refresh_interval: consumer.regex_refresh_interval,
        ..GroupSettings::default()
    })
}

/// Returns the value of `group.consumer.assignors`.
pub(super) fn enabled_assignors(config: &BrokerConfig) -> Vec<Assignor> {
    let names = config.consumer_group.assignors.iter();
    names.filter_map(|name| Assignor::from_name(name)).collect()
}

impl StoredShard for Groups {
    const TOPIC: &'static str = CONSUMER_OFFSETS;
    const CONTENT_DESCRIPTION: &'static str = "consumer groups";

    type Metadata = ClusterSnapshot;

    fn storage_config(config: &BrokerConfig) -> StorageConfig {
        let codec = config.offsets.topic_compression_codec;
        StorageConfig {
            compression: Compression::from_id(codec).unwrap_or(Compression::None),
            read_bytes_max: config.offsets.load_buffer_bytes as usize,
            commit_timeout: config.offsets.commit_timeout,
        }
    }

    fn encode(record: &GroupRecord) -> Result<EncodedRecord, EncodeError> {
        match record {
            GroupRecord::Offset {
                group,
                topic,
                partition,
                value,
            } => offsets::encode(group, topic, *partition, value.as_ref()),
            GroupRecord::Group { group, value } => classic::encode(group, value.as_ref()),
            GroupRecord::Consumer { group, record } => consumer::encode(group, record),
            GroupRecord::Share { group, record } => share::encode(group, record),
            GroupRecord::Streams { group, record } => streams::encode(group, record),
        }
    }

    fn decode(key: Bytes, value: Option<Bytes>) -> Result<Option<GroupRecord>, DecodeError> {
        let key = &mut Reader::trusting(key);
        match key.i16("key")? {
            LegacyOffsetCommitKey::TYPE | OffsetCommitKey::TYPE => {
                offsets::decode(key, value).map(Some)
            }
            GroupMetadataKey::TYPE => classic::decode(key, value).map(Some),
            record_type @ 10..=15 => share::decode(record_type, key, value),
            record_type @ 17..=23 => streams::decode(record_type, key, value),
            record_type => consumer::decode(record_type, key, value),
        }
    }

    fn initial_metadata(shared: &Shared) -> ClusterSnapshot {
        ClusterSnapshot::empty(&shared.config, shared.clock.clone())
    }

    fn next_metadata(
        previous: &ClusterSnapshot,
        shared: &Shared,
        image: &Arc<Image>,
        delta: &Delta,
    ) -> ClusterSnapshot {
        previous.apply(image, delta, || shared.live_config(image))
    }

    fn set_metadata(&mut self, previous: &ClusterSnapshot, current: &Arc<ClusterSnapshot>) {
        self.update_cluster(current.clone(), &current.topics_changed_since(previous));
        if current.has_different_acls(previous) {
            self.invalidate_regexes();
        }
    }

    fn has_work(&self) -> bool {
        Self::has_work(self)
    }

    fn topics_deleted(&mut self, topics: &[(TopicName, TopicId)], step: &mut Step<'_, Self>) {
        Self::topics_deleted(self, topics, step);
    }
}

#[cfg(test)]
mod tests {
    use group_core::{
        CommittedOffset, Generation, GroupId, GroupMetadata, InstanceId, MemberId, MemberMetadata,
        OffsetHistory,
    };
    use types::{LeaderEpoch, LogBranch, LogVersion, Offset, PartitionIndex, Timestamp, Uuid};

    use super::*;

    fn offset(expire_timestamp: Option<Timestamp>) -> GroupRecord {
        GroupRecord::Offset {
            group: GroupId::new("g"),
            topic: TopicName::trusted("t"),
            partition: PartitionIndex(3),
            value: Some(CommittedOffset {
                offset: Offset(42),
                leader_epoch: if expire_timestamp.is_some() {
                    LeaderEpoch::NONE
                } else {
                    LeaderEpoch(7)
                },
                metadata: "m".into(),
                commit_timestamp: Timestamp(1_000),
                expire_timestamp,
                topic_id: Uuid::from_u128(9),
                history: OffsetHistory {
                    log: Some(LogVersion {
                        leader_epoch: LeaderEpoch(8),
                        branch: LogBranch::default(),
                    }),
                    ..OffsetHistory::default()
                },
            }),
        }
    }

    #[test]
    fn group_and_offset_records_round_trip() {
        let member = MemberMetadata {
            member: MemberId::new("c-1"),
            instance_id: Some(InstanceId::new("i")),
            client_id: "c".into(),
            client_host: "/127.0.0.1".into(),
            rebalance_timeout_ms: 300_000,
            session_timeout_ms: 45_000,
            subscription: Bytes::from_static(b"\0\x01"),
            assignment: Bytes::from_static(b"\0\x02"),
        };
        let metadata = GroupMetadata {
            protocol_type: "consumer".into(),
            generation: Generation(5),
            protocol: Some("range".into()),
            leader: Some(MemberId::new("c-1")),
            current_state_timestamp: Timestamp(99),
            members: vec![member],
        };
        let group = GroupId::new("g");
        for record in [
            offset(None),
            offset(Some(Timestamp(5_000))),
            GroupRecord::Group {
                group: group.clone(),
                value: Some(metadata),
            },
            GroupRecord::Group { group, value: None },
        ] {
            let (key, value) = Groups::encode(&record).expect("encodes");
            assert_eq!(Groups::decode(key, value).expect("decodes"), Some(record));
        }
    }

    #[test]
    fn unknown_record_type_is_skipped() {
        let key = Bytes::from_static(&[0, 99, 0, 1, b'g']);
        assert_eq!(
            Groups::decode(key, Some(Bytes::from_static(b"what"))).expect("skipped"),
            None
        );
    }
}
