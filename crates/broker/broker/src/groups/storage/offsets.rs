//! The format of committed offsets: record types 0 and 1.

use std::sync::Arc;

use bytes::Bytes;
use codec::{DecodeError, EncodeError, Reader, Text};
use group_core::{CommittedOffset, GroupId, GroupRecord, OffsetHistory};
use protocol::Message;
use protocol::records::group::offset_commit::{BranchOffset, OffsetCommitKey, OffsetCommitValue};
use protocol::records::{encode_key, encode_value, read_value};
use types::{LeaderEpoch, LogBranch, LogVersion, Offset, PartitionIndex, Timestamp, TopicName};

use super::EncodedRecord;

/// Version in which committed offsets are written.
const OFFSET_COMMIT_VERSION: i16 = 4;
/// Version for offsets with an explicit expiry timestamp. Later versions do not have that field.
const OFFSET_COMMIT_EXPIRING_VERSION: i16 = 1;

pub(super) fn encode(
    group: &GroupId,
    topic: &TopicName,
    partition: PartitionIndex,
    value: Option<&CommittedOffset>,
) -> Result<EncodedRecord, EncodeError> {
    let key = OffsetCommitKey {
        group: Text::from(group.as_str()),
        topic: Text::from(topic.as_str()),
        partition: partition.0,
    };
    Ok((encode_key(&key)?, value.map(encode_offset).transpose()?))
}

/// Decodes either record type. They have the same key format, and the value has its own version.
pub(super) fn decode(key: &mut Reader, value: Option<Bytes>) -> Result<GroupRecord, DecodeError> {
    let key = OffsetCommitKey::decode(key, 0)?;
    Ok(GroupRecord::Offset {
        group: (&*key.group).into(),
        topic: TopicName::trusted(&key.topic),
        partition: PartitionIndex(key.partition),
        value: value.map(decode_offset).transpose()?,
    })
}

fn encode_offset(offset: &CommittedOffset) -> Result<Bytes, EncodeError> {
    let mut value = OffsetCommitValue {
        offset: offset.offset.0,
        leader_epoch: offset.leader_epoch.0,
        metadata: Text::from(&*offset.metadata),
        commit_timestamp: offset.commit_timestamp.0,
        topic_id: offset.topic_id,
        ..OffsetCommitValue::default()
    };
    write_history(offset, &mut value);
    let Some(expiry) = offset.expire_timestamp else {
        return encode_value(&value, OFFSET_COMMIT_VERSION);
    };
    value.expire_timestamp = expiry.0;
    let expiring = encode_value(&value, OFFSET_COMMIT_EXPIRING_VERSION)?;
    // A very large commit has no history, so that it fits into one batch.
    if offset.history.log.is_none() && !offset.is_of_deleted_topic() {
        return Ok(expiring);
    }
    // That version has no tagged fields, so they follow in a second value, which Kafka ignores.
    value.metadata = Text::default();
    Ok([expiring, encode_value(&value, OFFSET_COMMIT_VERSION)?]
        .concat()
        .into())
}

fn decode_offset(bytes: Bytes) -> Result<CommittedOffset, DecodeError> {
    let mut reader = Reader::trusting(bytes);
    let mut read = || read_value::<OffsetCommitValue>(&mut reader);
    let mut value = read()?;
    if value.expire_timestamp >= 0
        && let Ok(second) = read()
    {
        value = OffsetCommitValue {
            metadata: value.metadata,
            expire_timestamp: value.expire_timestamp,
            ..second
        };
    }
    Ok(committed_offset(value))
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
        history: read_history(&value),
    }
}

fn write_history(committed: &CommittedOffset, value: &mut OffsetCommitValue) {
    let OffsetHistory {
        log: Some(log),
        earlier,
    } = &committed.history
    else {
        return;
    };
    value.partition_leader_epoch = log.leader_epoch.0;
    if log.branch != LogBranch::default() || !earlier.is_empty() {
        let all = [(committed.offset, *log)]
            .into_iter()
            .chain(earlier.iter().copied());
        value.branch_offsets = Vec::from_iter(all.map(|(offset, log)| BranchOffset {
            offset: offset.0,
            partition_leader_epoch: log.leader_epoch.0,
            branch_epoch: log.branch.epoch.0,
            parent_epoch: log.branch.parent_epoch.0,
            start_offset: log.branch.start_offset.0,
        }));
    }
}

fn read_history(value: &OffsetCommitValue) -> OffsetHistory {
    let version = |epoch, branch| LogVersion {
        leader_epoch: LeaderEpoch(epoch),
        branch,
    };
    let mut all = value.branch_offsets.iter().map(|it| {
        let branch = LogBranch::from_raw(it.branch_epoch, it.parent_epoch, it.start_offset);
        (
            Offset(it.offset),
            version(it.partition_leader_epoch, branch),
        )
    });
    let branch = all.next().map(|(_, it)| it.branch).unwrap_or_default();
    OffsetHistory {
        log: (value.partition_leader_epoch >= 0)
            .then(|| version(value.partition_leader_epoch, branch)),
        earlier: all.collect(),
    }
}
