//! The format of share groups: record types 10 to 15. All keys and values have version 0.

use std::sync::Arc;

use bytes::Bytes;
use codec::{DecodeError, EncodeError, Reader, Text};
use group_core::share::{ShareAssignment, ShareMember, SharePartitions, ShareRecord};
use group_core::{
    Assignment, EpochMetadata, GroupEpoch, GroupId, GroupRecord, MemberId, MemberState,
    TargetMetadata,
};
use protocol::records::CoordinatorKey;
use protocol::records::group::share_group_current_member_assignment::{
    ShareGroupCurrentMemberAssignmentKey as CurrentKey,
    ShareGroupCurrentMemberAssignmentValue as CurrentValue, TopicPartitions,
};
use protocol::records::group::share_group_member_metadata::{
    ShareGroupMemberMetadataKey as MemberKey, ShareGroupMemberMetadataValue as MemberValue,
};
use protocol::records::group::share_group_metadata::{
    ShareGroupMetadataKey as EpochKey, ShareGroupMetadataValue as EpochValue,
};
use protocol::records::group::share_group_state_partition_metadata::{
    ShareGroupStatePartitionMetadataKey as PartitionsKey,
    ShareGroupStatePartitionMetadataValue as PartitionsValue, TopicInfo, TopicPartitionsInfo,
};
use protocol::records::group::share_group_target_assignment_member::{
    ShareGroupTargetAssignmentMemberKey as TargetKey,
    ShareGroupTargetAssignmentMemberValue as TargetValue, TopicPartition,
};
use protocol::records::group::share_group_target_assignment_metadata::{
    ShareGroupTargetAssignmentMetadataKey as TargetEpochKey,
    ShareGroupTargetAssignmentMetadataValue as TargetEpochValue,
};
use types::{Timestamp, TopicId, TopicName};

use super::{EncodedRecord, decode_pair, encode_pair};
use crate::groups::convert::{
    partition_numbers, shared_str, to_assignment, to_topic_names, topic_texts,
};

pub(super) fn encode(group: &GroupId, record: &ShareRecord) -> Result<EncodedRecord, EncodeError> {
    let group_id = Text::from(group.as_str());
    match record {
        ShareRecord::Epoch(value) => {
            let value = value.map(|it| EpochValue {
                epoch: it.epoch.0,
                metadata_hash: it.metadata_hash,
            });
            encode_pair(&EpochKey { group_id }, value)
        }
        ShareRecord::Member(member, value) => {
            let member_id = member.as_str().into();
            encode_pair(
                &MemberKey {
                    group_id,
                    member_id,
                },
                value.as_deref().map(member_value),
            )
        }
        ShareRecord::TargetEpoch(value) => {
            let value = value.map(|it| TargetEpochValue {
                assignment_epoch: it.epoch.0,
                assignment_timestamp: it.timestamp.0,
            });
            encode_pair(&TargetEpochKey { group_id }, value)
        }
        ShareRecord::Target(member, value) => {
            let member_id = member.as_str().into();
            encode_pair(
                &TargetKey {
                    group_id,
                    member_id,
                },
                value.as_deref().map(target_value),
            )
        }
        ShareRecord::Current(member, value) => {
            let member_id = member.as_str().into();
            encode_pair(
                &CurrentKey {
                    group_id,
                    member_id,
                },
                value.as_deref().map(current_value),
            )
        }
        ShareRecord::Inputs(value) => encode_pair(
            &PartitionsKey { group_id },
            value.as_deref().map(partitions_value),
        ),
    }
}

/// Decodes a record whose type has been read from `key`. Returns `None` for any other record type.
pub(super) fn decode(
    record_type: i16,
    key: &mut Reader,
    value: Option<Bytes>,
) -> Result<Option<GroupRecord>, DecodeError> {
    let (group_id, record) = match record_type {
        EpochKey::TYPE => {
            let (key, value) = decode_pair::<EpochKey>(key, value)?;
            let value = value.map(|it| EpochMetadata {
                epoch: GroupEpoch(it.epoch),
                metadata_hash: it.metadata_hash,
            });
            (key.group_id, ShareRecord::Epoch(value))
        }
        MemberKey::TYPE => {
            let (key, value) = decode_pair::<MemberKey>(key, value)?;
            (
                key.group_id,
                ShareRecord::Member(MemberId::new(&key.member_id), value.map(member)),
            )
        }
        TargetEpochKey::TYPE => {
            let (key, value) = decode_pair::<TargetEpochKey>(key, value)?;
            let value = value.map(|it| TargetMetadata {
                epoch: GroupEpoch(it.assignment_epoch),
                timestamp: Timestamp(it.assignment_timestamp),
            });
            (key.group_id, ShareRecord::TargetEpoch(value))
        }
        TargetKey::TYPE => {
            let (key, value) = decode_pair::<TargetKey>(key, value)?;
            (
                key.group_id,
                ShareRecord::Target(MemberId::new(&key.member_id), value.map(target)),
            )
        }
        CurrentKey::TYPE => {
            let (key, value) = decode_pair::<CurrentKey>(key, value)?;
            (
                key.group_id,
                ShareRecord::Current(MemberId::new(&key.member_id), value.map(current)),
            )
        }
        PartitionsKey::TYPE => {
            let (key, value) = decode_pair::<PartitionsKey>(key, value)?;
            (key.group_id, ShareRecord::Inputs(value.map(partitions)))
        }
        _ => return Ok(None),
    };
    let group = GroupId::new(&group_id);
    Ok(Some(GroupRecord::Share { group, record }))
}

fn member_value(member: &ShareMember) -> MemberValue {
    MemberValue {
        rack_id: member.rack.as_deref().map(Text::from),
        client_id: (*member.client_id).into(),
        client_host: (*member.client_host).into(),
        subscribed_topic_names: topic_texts(&member.topics),
    }
}

fn member(value: MemberValue) -> Arc<ShareMember> {
    Arc::new(ShareMember {
        rack: value.rack_id.as_ref().map(shared_str),
        client_id: shared_str(&value.client_id),
        client_host: shared_str(&value.client_host),
        topics: to_topic_names(&value.subscribed_topic_names),
    })
}

fn target_value(target: &Assignment) -> TargetValue {
    let topics = target.topics().map(|(topic_id, it)| TopicPartition {
        topic_id,
        partitions: partition_numbers(it),
    });
    TargetValue {
        topic_partitions: topics.collect(),
    }
}

fn target(value: TargetValue) -> Arc<Assignment> {
    let topics = value.topic_partitions.iter();
    Arc::new(to_assignment(
        topics.map(|it| (it.topic_id, &*it.partitions)),
    ))
}

fn current_value(current: &ShareAssignment) -> CurrentValue {
    let topics = current
        .partitions
        .topics()
        .map(|(topic_id, it)| TopicPartitions {
            topic_id,
            partitions: partition_numbers(it),
        });
    CurrentValue {
        member_epoch: current.epoch.0,
        previous_member_epoch: current.previous_epoch.0,
        state: MemberState::Stable.code(),
        assigned_partitions: topics.collect(),
    }
}

fn current(value: CurrentValue) -> Arc<ShareAssignment> {
    let topics = value.assigned_partitions.iter();
    Arc::new(ShareAssignment {
        epoch: GroupEpoch(value.member_epoch),
        previous_epoch: GroupEpoch(value.previous_member_epoch),
        partitions: to_assignment(topics.map(|it| (it.topic_id, &*it.partitions))),
    })
}

fn partitions_value(state: &SharePartitions) -> PartitionsValue {
    let name = |id: TopicId| {
        state
            .names
            .get(&id)
            .map_or(Text::EMPTY, |it| it.as_str().into())
    };
    let topics = |partitions: &Assignment| {
        let topics = partitions
            .topics()
            .map(|(topic_id, it)| TopicPartitionsInfo {
                topic_id,
                topic_name: name(topic_id),
                partitions: partition_numbers(it),
            });
        topics.collect()
    };
    let deleting = state.deleting.iter().map(|it| TopicInfo {
        topic_id: *it,
        topic_name: name(*it),
    });
    PartitionsValue {
        initializing_topics: topics(&state.initializing),
        initialized_topics: topics(&state.initialized),
        deleting_topics: deleting.collect(),
    }
}

fn partitions(value: PartitionsValue) -> Arc<SharePartitions> {
    let set = |topics: &[TopicPartitionsInfo]| {
        to_assignment(topics.iter().map(|it| (it.topic_id, &*it.partitions)))
    };
    let names = value
        .initializing_topics
        .iter()
        .chain(&value.initialized_topics)
        .map(|it| (it.topic_id, &it.topic_name));
    let names = names.chain(
        value
            .deleting_topics
            .iter()
            .map(|it| (it.topic_id, &it.topic_name)),
    );
    Arc::new(SharePartitions {
        initializing: set(&value.initializing_topics),
        initialized: set(&value.initialized_topics),
        deleting: value.deleting_topics.iter().map(|it| it.topic_id).collect(),
        names: names
            .map(|(id, name)| (id, TopicName::trusted(name)))
            .collect(),
    })
}
