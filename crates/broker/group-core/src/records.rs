//! Decoded records of the `__consumer_offsets` topic.

use std::sync::Arc;

use bytes::Bytes;
use coordinator_core::Step;
use types::{LeaderEpoch, Offset, PartitionIndex, Timestamp, TopicId, TopicName};

use crate::share::{ShareProtocol, ShareRecord};
use crate::streams::{StreamsProtocol, StreamsRecord};
use crate::{
    ConsumerRecord, Generation, GroupId, GroupProtocol, Groups, InstanceId, MemberId, OffsetHistory,
};

/// Maximum size of a batch whose records can be split, well below any reasonable
/// `max.message.bytes`.
pub(crate) const BATCH_BYTES_MAX: usize = 256 * 1024;

/// A group's committed position in one partition.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct CommittedOffset {
    /// Offset of the next record to consume.
    pub offset: Offset,
    /// Leader epoch of the last consumed record, or [`LeaderEpoch::NONE`].
    pub leader_epoch: LeaderEpoch,
    /// Opaque client data stored with the offset.
    pub metadata: Arc<str>,
    pub commit_timestamp: Timestamp,
    /// Expiry time chosen by the client. If `None`, the broker's retention applies.
    pub expire_timestamp: Option<Timestamp>,
    /// Zero if the topic ID is unknown.
    pub topic_id: TopicId,
    pub history: OffsetHistory,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct MemberMetadata {
    pub member: MemberId,
    pub instance_id: Option<InstanceId>,
    pub client_id: Arc<str>,
    /// The address that the member joined from.
    pub client_host: Arc<str>,
    /// -1 in the oldest record version, where the session timeout applies instead.
    pub rebalance_timeout_ms: i32,
    pub session_timeout_ms: i32,
    /// The member's metadata for the selected protocol.
    pub subscription: Bytes,
    /// The assignment that the leader computed for this member.
    pub assignment: Bytes,
}

/// The stored state of one generation of a group, which may have no members.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct GroupMetadata {
    /// The protocol type, or empty if the group has never had members.
    pub protocol_type: Arc<str>,
    pub generation: Generation,
    /// The selected protocol, or `None` if the group is empty.
    pub protocol: Option<Arc<str>>,
    /// `None` if the group is empty.
    pub leader: Option<MemberId>,
    /// Time of the last state change, or [`Timestamp::NONE`].
    pub current_state_timestamp: Timestamp,
    pub members: Vec<MemberMetadata>,
}

/// One log record. A value of `None` is a tombstone.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum GroupRecord {
    /// An offset was committed or deleted.
    Offset {
        group: GroupId,
        topic: TopicName,
        partition: PartitionIndex,
        value: Option<CommittedOffset>,
    },
    /// A classic group has completed a generation or was deleted.
    Group {
        group: GroupId,
        value: Option<GroupMetadata>,
    },
    /// A part of a consumer group's state has changed.
    Consumer {
        group: GroupId,
        record: ConsumerRecord,
    },
    /// A part of a share group's state has changed.
    Share { group: GroupId, record: ShareRecord },
    /// A part of a streams group's state has changed.
    Streams {
        group: GroupId,
        record: StreamsRecord,
    },
}

impl GroupRecord {
    /// Returns the approximate encoded size in bytes.
    pub(crate) fn size_estimate(&self) -> usize {
        const OVERHEAD_BYTES: usize = 64;
        match self {
            Self::Offset {
                group,
                topic,
                value,
                ..
            } => {
                let metadata = value.as_ref().map_or(0, |value| value.metadata.len());
                // An expiry time needs a second value.
                let values = 1 + usize::from(
                    value
                        .as_ref()
                        .is_some_and(|it| it.expire_timestamp.is_some()),
                );
                values * OVERHEAD_BYTES + group.as_str().len() + topic.as_str().len() + metadata
            }
            Self::Group { group, value } => {
                let members = value.iter().flat_map(|value| &value.members);
                let members: usize = members
                    .map(|member| {
                        OVERHEAD_BYTES + member.subscription.len() + member.assignment.len()
                    })
                    .sum();
                OVERHEAD_BYTES + group.as_str().len() + members
            }
            Self::Consumer { group, record } => {
                OVERHEAD_BYTES + group.as_str().len() + record.size_estimate()
            }
            Self::Share { group, record } => {
                2 * OVERHEAD_BYTES + group.as_str().len() + ShareProtocol::size_estimate(record)
            }
            Self::Streams { group, record } => {
                2 * OVERHEAD_BYTES + group.as_str().len() + StreamsProtocol::size_estimate(record)
            }
        }
    }
}

/// Appends records, split into batches that stay below the log's size limit.
pub(crate) fn append_in_batches(records: Vec<GroupRecord>, step: &mut Step<'_, Groups>) {
    let mut batch = Vec::new();
    let mut bytes = 0;
    for record in records {
        let size = record.size_estimate();
        if bytes + size > BATCH_BYTES_MAX {
            step.append(std::mem::take(&mut batch));
            bytes = 0;
        }
        bytes += size;
        batch.push(record);
    }
    step.append(batch);
}
