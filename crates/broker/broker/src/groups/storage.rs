//! The group coordinator's settings and the record format of `__consumer_offsets`.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use codec::{DecodeError, EncodeError, Reader, Text};
use coordinator_core::Step;
use group_core::{
    CommittedOffset, Generation, GroupMetadata, GroupRecord, GroupSettings, Groups, InstanceId,
    MemberId, MemberMetadata,
};
use metadata::internal_topics::CONSUMER_OFFSETS;
use protocol::Message;
use protocol::records::group::group_metadata::{
    GroupMetadataKey, GroupMetadataValue, MemberMetadata as WireMember,
};
use protocol::records::group::legacy_offset_commit::LegacyOffsetCommitKey;
use protocol::records::group::offset_commit::{OffsetCommitKey, OffsetCommitValue};
use protocol::records::{CoordinatorKey, decode_value, encode_key, encode_value};
use records::Compression;
use settings::BrokerConfig;
use types::{LeaderEpoch, Offset, PartitionIndex, Timestamp, TopicName};

use crate::coordinator::{StorageConfig, StoredShard};

/// Version in which GroupMetadata values are written.
const GROUP_METADATA_VERSION: i16 = 3;
/// Version in which committed offsets are written.
const OFFSET_COMMIT_VERSION: i16 = 4;
/// Version for offsets with an explicit expiry timestamp. Later versions do not have that field.
const OFFSET_COMMIT_EXPIRING_VERSION: i16 = 1;

pub(crate) fn new(config: &BrokerConfig) -> Groups {
    let (group, offsets) = (&config.group, &config.offsets);
    let retention_ms = u64::try_from(offsets.retention_ms).unwrap_or(u64::MAX);
    Groups::new(GroupSettings {
        session_timeout_min: group.session_timeout_min,
        session_timeout_max: group.session_timeout_max,
        members_max: usize::try_from(group.members_max).unwrap_or(usize::MAX),
        initial_rebalance_delay: group.initial_rebalance_delay,
        offset_metadata_max: usize::try_from(offsets.metadata_bytes_max).unwrap_or(usize::MAX),
        offsets_retention: Duration::from_millis(retention_ms),
        offsets_retention_check_interval: offsets.retention_check_interval,
        ..GroupSettings::default()
    })
}

impl StoredShard for Groups {
    const TOPIC: &'static str = CONSUMER_OFFSETS;
    const CONTENT_DESCRIPTION: &'static str = "consumer groups";

    fn storage_config(config: &BrokerConfig) -> StorageConfig {
        let codec = config.offsets.topic_compression_codec;
        StorageConfig {
            compression: Compression::from_id(codec).unwrap_or(Compression::None),
            read_bytes_max: config.offsets.load_buffer_bytes as usize,
            commit_timeout: config.offsets.commit_timeout,
        }
    }

    fn encode(record: &GroupRecord) -> Result<(Bytes, Option<Bytes>), EncodeError> {
        encode(record)
    }

    fn decode(key: Bytes, value: Option<Bytes>) -> Result<Option<GroupRecord>, DecodeError> {
        decode(key, value)
    }

    fn topics_deleted(&mut self, topics: &[TopicName], step: &mut Step<'_, Self>) {
        Self::topics_deleted(self, topics, step);
    }
}

fn encode(record: &GroupRecord) -> Result<(Bytes, Option<Bytes>), EncodeError> {
    match record {
        GroupRecord::Offset {
            group,
            topic,
            partition,
            value,
        } => {
            let key = OffsetCommitKey {
                group: Text::from(group.as_str()),
                topic: Text::from(topic.as_str()),
                partition: partition.0,
            };
            let value = value.as_ref().map(encode_offset).transpose()?;
            Ok((encode_key(&key)?, value))
        }
        GroupRecord::Group { group, value } => {
            let key = GroupMetadataKey {
                group: Text::from(group.as_str()),
            };
            let value = value
                .as_ref()
                .map(|value| encode_value(&group_value(value), GROUP_METADATA_VERSION));
            Ok((encode_key(&key)?, value.transpose()?))
        }
    }
}

fn encode_offset(offset: &CommittedOffset) -> Result<Bytes, EncodeError> {
    let expires = offset.expire_timestamp.is_some();
    let mut value = OffsetCommitValue {
        offset: offset.offset.0,
        metadata: Text::from(&*offset.metadata),
        commit_timestamp: offset.commit_timestamp.0,
        ..OffsetCommitValue::default()
    };
    if let Some(expiry) = offset.expire_timestamp {
        value.expire_timestamp = expiry.0;
    } else {
        value.leader_epoch = offset.leader_epoch.0;
        value.topic_id = offset.topic_id;
    }
    encode_value(
        &value,
        if expires {
            OFFSET_COMMIT_EXPIRING_VERSION
        } else {
            OFFSET_COMMIT_VERSION
        },
    )
}

fn group_value(value: &GroupMetadata) -> GroupMetadataValue {
    let members = value.members.iter().map(|member| WireMember {
        member_id: Text::from(member.member.as_str()),
        group_instance_id: member
            .instance_id
            .as_ref()
            .map(|instance| Text::from(instance.as_str())),
        client_id: Text::from(&*member.client_id),
        client_host: Text::from(&*member.client_host),
        rebalance_timeout: member.rebalance_timeout_ms,
        session_timeout: member.session_timeout_ms,
        subscription: member.subscription.clone(),
        assignment: member.assignment.clone(),
    });
    GroupMetadataValue {
        protocol_type: Text::from(&*value.protocol_type),
        generation: value.generation.0,
        protocol: value.protocol.as_deref().map(Text::from),
        leader: value
            .leader
            .as_ref()
            .map(|leader| Text::from(leader.as_str())),
        current_state_timestamp: value.current_state_timestamp.0,
        members: members.collect(),
    }
}

fn decode(key: Bytes, value: Option<Bytes>) -> Result<Option<GroupRecord>, DecodeError> {
    let mut reader = Reader::trusting(key);
    let kind = reader.i16("key")?;
    match kind {
        LegacyOffsetCommitKey::TYPE | OffsetCommitKey::TYPE => {
            // Both record types have the same key format. The value carries its own version.
            let key = OffsetCommitKey::decode(&mut reader, 0)?;
            let value = value.map(decode_value::<OffsetCommitValue>).transpose()?;
            Ok(Some(GroupRecord::Offset {
                group: (&*key.group).into(),
                topic: TopicName::trusted(&key.topic),
                partition: PartitionIndex(key.partition),
                value: value.map(committed_offset),
            }))
        }
        GroupMetadataKey::TYPE => {
            let key = GroupMetadataKey::decode(&mut reader, 0)?;
            let value = value.map(decode_value::<GroupMetadataValue>).transpose()?;
            let value = value.map(group_metadata);
            Ok(Some(GroupRecord::Group {
                group: (&*key.group).into(),
                value,
            }))
        }
        _ => Ok(None),
    }
}

fn committed_offset(value: OffsetCommitValue) -> CommittedOffset {
    CommittedOffset {
        offset: Offset(value.offset),
        leader_epoch: LeaderEpoch(value.leader_epoch),
        metadata: Arc::from(&*value.metadata),
        commit_timestamp: Timestamp(value.commit_timestamp),
        expire_timestamp: (value.expire_timestamp >= 0)
            .then_some(Timestamp(value.expire_timestamp)),
        topic_id: value.topic_id,
    }
}

fn group_metadata(value: GroupMetadataValue) -> GroupMetadata {
    let members = value.members.into_iter().map(|member| MemberMetadata {
        member: MemberId::new(&member.member_id),
        instance_id: member
            .group_instance_id
            .map(|instance| InstanceId::new(&instance)),
        client_id: Arc::from(&*member.client_id),
        client_host: Arc::from(&*member.client_host),
        rebalance_timeout_ms: member.rebalance_timeout,
        session_timeout_ms: member.session_timeout,
        // Copy the bytes, because a slice would keep the whole batch in memory.
        subscription: Bytes::copy_from_slice(&member.subscription),
        assignment: Bytes::copy_from_slice(&member.assignment),
    });
    GroupMetadata {
        protocol_type: Arc::from(&*value.protocol_type),
        generation: Generation(value.generation),
        protocol: value.protocol.map(|protocol| Arc::from(&*protocol)),
        leader: value.leader.map(|leader| MemberId::new(&leader)),
        current_state_timestamp: Timestamp(value.current_state_timestamp),
        members: members.collect(),
    }
}

#[cfg(test)]
mod tests {
    use group_core::GroupId;
    use types::Uuid;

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
                topic_id: Uuid::ZERO,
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
            let (key, value) = encode(&record).expect("encodes");
            assert_eq!(decode(key, value).expect("decodes"), Some(record));
        }
    }

    #[test]
    fn unknown_record_type_is_skipped() {
        let key = Bytes::from_static(&[0, 16, 0, 1, b'g']);
        assert_eq!(
            decode(key, Some(Bytes::from_static(b"what"))).expect("skipped"),
            None
        );
    }
}
