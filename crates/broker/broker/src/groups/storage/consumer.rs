//! The format of consumer groups: record types 3 to 8 and 16. All keys and values have version 0.

use std::sync::Arc;

use bytes::Bytes;
use codec::{DecodeError, EncodeError, Reader, Text};
use group_core::{
    Assignment, ClassicMetadata, ConsumerMetadata, ConsumerRecord, CurrentAssignment,
    EpochMetadata, GroupEpoch, GroupId, GroupRecord, JoinProtocol, MemberId, MemberState,
    PartitionEpochs, ResolvedRegex, TargetMetadata,
};
use protocol::records::CoordinatorKey;
use protocol::records::group::consumer_group_current_member_assignment::{
    ConsumerGroupCurrentMemberAssignmentKey as CurrentKey,
    ConsumerGroupCurrentMemberAssignmentValue as CurrentValue, TopicPartitions,
};
use protocol::records::group::consumer_group_member_metadata::{
    ClassicMemberMetadata, ClassicProtocol, ConsumerGroupMemberMetadataKey as MemberKey,
    ConsumerGroupMemberMetadataValue as MemberValue,
};
use protocol::records::group::consumer_group_metadata::{
    ConsumerGroupMetadataKey as EpochKey, ConsumerGroupMetadataValue as EpochValue,
};
use protocol::records::group::consumer_group_partition_metadata::{
    ConsumerGroupPartitionMetadataKey as PartitionMetadataKey,
    ConsumerGroupPartitionMetadataValue as PartitionMetadataValue,
};
use protocol::records::group::consumer_group_regular_expression::{
    ConsumerGroupRegularExpressionKey as RegexKey,
    ConsumerGroupRegularExpressionValue as RegexValue,
};
use protocol::records::group::consumer_group_target_assignment_member::{
    ConsumerGroupTargetAssignmentMemberKey as TargetKey,
    ConsumerGroupTargetAssignmentMemberValue as TargetValue, TopicPartition,
};
use protocol::records::group::consumer_group_target_assignment_metadata::{
    ConsumerGroupTargetAssignmentMetadataKey as TargetEpochKey,
    ConsumerGroupTargetAssignmentMetadataValue as TargetEpochValue,
};
use types::{PartitionIndex, Timestamp};

use super::{EncodedRecord, decode_pair, encode_pair};
use crate::groups::convert::{
    copy_bytes, instance_text, partition_numbers, shared_str, to_assignment, to_instance_id,
    to_topic_names, topic_texts,
};

pub(super) fn encode(
    group: &GroupId,
    record: &ConsumerRecord,
) -> Result<EncodedRecord, EncodeError> {
    let group_id = Text::from(group.as_str());
    match record {
        ConsumerRecord::Epoch(value) => {
            let value = value.map(|value| EpochValue {
                epoch: value.epoch.0,
                metadata_hash: value.metadata_hash,
            });
            encode_pair(&EpochKey { group_id }, value)
        }
        ConsumerRecord::PartitionMetadata(value) => {
            let value = value.map(|()| PartitionMetadataValue::default());
            encode_pair(&PartitionMetadataKey { group_id }, value)
        }
        ConsumerRecord::Member(member, value) => {
            let member_id = Text::from(member.as_str());
            let key = MemberKey {
                group_id,
                member_id,
            };
            encode_pair(&key, value.as_deref().map(member_value))
        }
        ConsumerRecord::TargetEpoch(value) => {
            let value = value.map(|value| TargetEpochValue {
                assignment_epoch: value.epoch.0,
                assignment_timestamp: value.timestamp.0,
            });
            encode_pair(&TargetEpochKey { group_id }, value)
        }
        ConsumerRecord::Target(member, value) => {
            let member_id = Text::from(member.as_str());
            let key = TargetKey {
                group_id,
                member_id,
            };
            encode_pair(&key, value.as_ref().map(target_value))
        }
        ConsumerRecord::Current(member, value) => {
            let member_id = Text::from(member.as_str());
            let key = CurrentKey {
                group_id,
                member_id,
            };
            encode_pair(&key, value.as_deref().map(current_value))
        }
        ConsumerRecord::Regex(regex, value) => {
            let regular_expression = Text::from(&**regex);
            let key = RegexKey {
                group_id,
                regular_expression,
            };
            encode_pair(&key, value.as_deref().map(regex_value))
        }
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
            let value = value.map(|value| EpochMetadata {
                epoch: GroupEpoch(value.epoch),
                metadata_hash: value.metadata_hash,
            });
            (key.group_id, ConsumerRecord::Epoch(value))
        }
        PartitionMetadataKey::TYPE => {
            let (key, value) = decode_pair::<PartitionMetadataKey>(key, value)?;
            (
                key.group_id,
                ConsumerRecord::PartitionMetadata(value.map(drop)),
            )
        }
        MemberKey::TYPE => {
            let (key, value) = decode_pair::<MemberKey>(key, value)?;
            let member = MemberId::new(&key.member_id);
            (
                key.group_id,
                ConsumerRecord::Member(member, value.map(consumer_metadata)),
            )
        }
        TargetEpochKey::TYPE => {
            let (key, value) = decode_pair::<TargetEpochKey>(key, value)?;
            let value = value.map(|value| TargetMetadata {
                epoch: GroupEpoch(value.assignment_epoch),
                timestamp: Timestamp(value.assignment_timestamp),
            });
            (key.group_id, ConsumerRecord::TargetEpoch(value))
        }
        TargetKey::TYPE => {
            let (key, value) = decode_pair::<TargetKey>(key, value)?;
            let member = MemberId::new(&key.member_id);
            (
                key.group_id,
                ConsumerRecord::Target(member, value.map(target_assignment)),
            )
        }
        CurrentKey::TYPE => {
            let (key, value) = decode_pair::<CurrentKey>(key, value)?;
            let member = MemberId::new(&key.member_id);
            (
                key.group_id,
                ConsumerRecord::Current(member, value.map(current_assignment)),
            )
        }
        RegexKey::TYPE => {
            let (key, value) = decode_pair::<RegexKey>(key, value)?;
            let regex = shared_str(&key.regular_expression);
            (
                key.group_id,
                ConsumerRecord::Regex(regex, value.map(resolved_regex)),
            )
        }
        _ => return Ok(None),
    };
    let group = GroupId::new(&group_id);
    Ok(Some(GroupRecord::Consumer { group, record }))
}

fn member_value(member: &ConsumerMetadata) -> MemberValue {
    let classic_member_metadata = member.classic.as_ref().map(|classic| {
        let protocols = classic.protocols.iter().map(|protocol| ClassicProtocol {
            name: Text::from(&*protocol.name),
            metadata: protocol.metadata.clone(),
        });
        ClassicMemberMetadata {
            session_timeout_ms: classic.session_timeout_ms,
            supported_protocols: protocols.collect(),
        }
    });
    MemberValue {
        instance_id: instance_text(member.instance_id.as_ref()),
        rack_id: member.rack.as_deref().map(Text::from),
        client_id: Text::from(&*member.client_id),
        client_host: Text::from(&*member.client_host),
        subscribed_topic_names: topic_texts(&member.topics),
        subscribed_topic_regex: Some(Text::from(member.regex.as_deref().unwrap_or_default())),
        rebalance_timeout_ms: member.rebalance_timeout_ms,
        server_assignor: member.assignor.as_deref().map(Text::from),
        classic_member_metadata,
    }
}

fn consumer_metadata(value: MemberValue) -> Arc<ConsumerMetadata> {
    let classic = value.classic_member_metadata.map(|classic| {
        let protocols = classic.supported_protocols.iter();
        let protocols = protocols.map(|protocol| JoinProtocol {
            name: shared_str(&protocol.name),
            metadata: copy_bytes(&protocol.metadata),
        });
        ClassicMetadata {
            session_timeout_ms: classic.session_timeout_ms,
            protocols: protocols.collect(),
        }
    });
    let regex = value.subscribed_topic_regex.as_ref();
    Arc::new(ConsumerMetadata {
        instance_id: to_instance_id(value.instance_id.as_ref()),
        rack: value.rack_id.as_ref().map(shared_str),
        client_id: shared_str(&value.client_id),
        client_host: shared_str(&value.client_host),
        topics: to_topic_names(&value.subscribed_topic_names),
        regex: regex.filter(|regex| !regex.is_empty()).map(shared_str),
        rebalance_timeout_ms: value.rebalance_timeout_ms,
        assignor: value.server_assignor.as_ref().map(shared_str),
        classic,
    })
}

fn target_value(assignment: &Assignment) -> TargetValue {
    let topics = assignment.topics();
    let topics = topics.map(|(topic_id, partitions)| TopicPartition {
        topic_id,
        partitions: partition_numbers(partitions),
    });
    TargetValue {
        topic_partitions: topics.collect(),
    }
}

fn target_assignment(value: TargetValue) -> Assignment {
    let topics = value.topic_partitions.iter();
    to_assignment(topics.map(|topic| (topic.topic_id, &*topic.partitions)))
}

fn current_value(current: &CurrentAssignment) -> CurrentValue {
    CurrentValue {
        member_epoch: current.epoch.0,
        previous_member_epoch: current.previous_epoch.0,
        state: current.state.code(),
        assigned_partitions: group_by_topic(&current.assigned),
        partitions_pending_revocation: group_by_topic(&current.pending_revocation),
    }
}

fn group_by_topic(partitions: &PartitionEpochs) -> Vec<TopicPartitions> {
    let partitions: Vec<_> = partitions.iter().collect();
    let topics = partitions.chunk_by(|((left, _), _), ((right, _), _)| left == right);
    let topics = topics.map(|entries| {
        let ((topic_id, _), _) = entries[0];
        TopicPartitions {
            topic_id: *topic_id,
            partitions: entries.iter().map(|((_, index), _)| index.0).collect(),
            assignment_epochs: Some(entries.iter().map(|(_, epoch)| epoch.0).collect()),
        }
    });
    topics.collect()
}

fn current_assignment(value: CurrentValue) -> Arc<CurrentAssignment> {
    // The member epoch is negative while a static member is away.
    let default_epoch = value.member_epoch.max(0);
    Arc::new(CurrentAssignment {
        epoch: GroupEpoch(value.member_epoch),
        previous_epoch: GroupEpoch(value.previous_member_epoch),
        state: MemberState::from_code(value.state),
        assigned: partition_epochs(value.assigned_partitions, default_epoch),
        pending_revocation: partition_epochs(value.partitions_pending_revocation, default_epoch),
    })
}

/// Pairs partitions with their assignment epochs. Older Kafka releases do not store those, so their
/// partitions get `default_epoch`.
fn partition_epochs(topics: Vec<TopicPartitions>, default_epoch: i32) -> PartitionEpochs {
    let partitions = topics.into_iter().flat_map(|topic| {
        let count = topic.partitions.len();
        let epochs = topic
            .assignment_epochs
            .filter(|epochs| epochs.len() == count);
        let epochs = epochs.unwrap_or_else(|| vec![default_epoch; count]);
        let pairs = topic.partitions.into_iter().zip(epochs);
        pairs
            .map(move |(index, epoch)| ((topic.topic_id, PartitionIndex(index)), GroupEpoch(epoch)))
    });
    partitions.collect()
}

fn regex_value(resolved: &ResolvedRegex) -> RegexValue {
    RegexValue {
        topics: topic_texts(&resolved.topics),
        version: resolved.version,
        timestamp: resolved.timestamp.0,
    }
}

fn resolved_regex(value: RegexValue) -> Arc<ResolvedRegex> {
    Arc::new(ResolvedRegex {
        topics: to_topic_names(&value.topics),
        version: value.version,
        timestamp: Timestamp(value.timestamp),
    })
}

#[cfg(test)]
mod tests;
