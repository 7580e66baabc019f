//! Handles ListOffsets, which looks up the start or end of a log or the offset for a timestamp.

use std::collections::BTreeSet;

use codec::Text;
use environment::Reply;
use partition_log::TimestampAndOffset;
use protocol::ErrorCode;
use protocol::messages::list_offsets::{
    ListOffsetsPartition, ListOffsetsPartitionResponse, ListOffsetsRequest, ListOffsetsResponse,
    ListOffsetsTopicResponse,
};
use replica_core::{Isolation, Role};
use replicas::Replicas;
use replicas::partitions::{PartitionState, ReadFailure};
use replicas::runtime::context::Context;
use replicas::runtime::shared::Shared;
use types::{BrokerId, LeaderEpoch, Offset, PartitionIndex, Timestamp};

use crate::api::access::{Operation, Resource, Topics};
use crate::api::error_map;
use crate::api::request::Request;

/// The end offset that is visible at the request's isolation level.
const LATEST: i64 = -1;
/// The log start offset.
const EARLIEST: i64 = -2;
/// The record with the largest timestamp (KIP-734).
const MAX_TIMESTAMP: i64 = -3;
/// The local log start offset (KIP-405). Without tiered storage, it equals the log start offset.
const EARLIEST_LOCAL: i64 = -4;
/// The last offset in tiered storage (KIP-1005), which Highwater does not have.
const LATEST_TIERED: i64 = -5;
/// The first offset that has not been uploaded to tiered storage (KIP-1023).
const EARLIEST_PENDING_UPLOAD: i64 = -6;

/// Returns whether `version` supports `timestamp`. Each special negative value is valid only from
/// the version that introduced it.
fn is_timestamp_supported(version: i16, timestamp: i64) -> bool {
    let min_version = match timestamp {
        MAX_TIMESTAMP => 7,
        EARLIEST_LOCAL => 8,
        LATEST_TIERED => 9,
        EARLIEST_PENDING_UPLOAD => 11,
        ..EARLIEST_PENDING_UPLOAD => return false,
        _ => 0,
    };
    version >= min_version
}

/// Which records and replicas a request may read.
#[derive(Clone, Copy)]
struct Visibility {
    isolation: Isolation,
    /// Whether a follower also responds, as it does for debugging tools.
    allows_followers: bool,
}

enum LookupError {
    Read(ReadFailure),
    NotAvailable,
    Unsupported,
}

/// Returns the partitions that occur more than once in the request, which makes their timestamps
/// ambiguous.
fn duplicate_partitions(body: &ListOffsetsRequest) -> BTreeSet<(&str, i32)> {
    let mut seen = BTreeSet::new();
    let all = body.topics.iter().flat_map(|topic| {
        let partitions = topic.partitions.iter();
        partitions.map(|requested| (&*topic.name, requested.partition_index))
    });
    all.filter(|partition| !seen.insert(*partition)).collect()
}

fn error_response(partition: i32, error: ErrorCode) -> ListOffsetsPartitionResponse {
    ListOffsetsPartitionResponse {
        partition_index: partition,
        error_code: error.code(),
        timestamp: Timestamp::NONE.0,
        offset: Offset::NONE.0,
        leader_epoch: LeaderEpoch::NONE.0,
    }
}

pub(crate) fn list_offsets(
    shared: &Shared,
    replicas: &Replicas,
    _: &mut Context<'_>,
    request: &Request<'_>,
    body: ListOffsetsRequest,
) -> Reply {
    let image = shared.image.load();
    let any_replica = body.replica_id == BrokerId::DEBUGGING.0;
    let isolation = if body.replica_id >= 0 || any_replica {
        Isolation::Replica
    } else if body.isolation_level == 1 {
        Isolation::ReadCommitted
    } else {
        Isolation::ReadUncommitted
    };
    // A follower sends this request when it has fallen behind the leader's log start offset. It may
    // have only the ClusterAction permission.
    let access = request.access(&image);
    let is_follower =
        body.replica_id >= 0 && access.is_allowed(Operation::ClusterAction, Resource::CLUSTER);
    let visible = if is_follower {
        Topics::new(&image)
    } else {
        access.topics()
    };
    let repeated = duplicate_partitions(&body);
    let topics = body.topics.iter().map(|topic| {
        let partitions = topic.partitions.iter().map(|requested| {
            if repeated.contains(&(&*topic.name, requested.partition_index)) {
                return error_response(requested.partition_index, ErrorCode::InvalidRequest);
            }
            let visibility = Visibility {
                isolation,
                allows_followers: any_replica,
            };
            list_offset(
                replicas,
                visible,
                request.version(),
                &topic.name,
                requested,
                visibility,
            )
        });
        ListOffsetsTopicResponse {
            name: topic.name.clone(),
            partitions: partitions.collect(),
        }
    });
    let topics = topics.collect();
    request.reply(&ListOffsetsResponse {
        topics,
        ..ListOffsetsResponse::default()
    })
}

fn list_offset(
    replicas: &Replicas,
    topics: Topics<'_>,
    version: i16,
    topic: &Text,
    requested: &ListOffsetsPartition,
    visibility: Visibility,
) -> ListOffsetsPartitionResponse {
    let index = PartitionIndex(requested.partition_index);
    let failed = |error: ErrorCode| error_response(requested.partition_index, error);
    let empty_response = failed(ErrorCode::None);
    if !is_timestamp_supported(version, requested.timestamp) {
        return failed(ErrorCode::UnsupportedVersion);
    }
    let resolved = match topics.by_name_and_partition(topic, index, Operation::Describe) {
        Ok(resolved) => resolved,
        Err(error) => return failed(error),
    };
    let Some(hosted) = replicas.partitions.get(resolved.id, index) else {
        return failed(replicas.not_hosted_error(resolved.id, index));
    };
    let epoch = if version >= 4 {
        LeaderEpoch(requested.current_leader_epoch)
    } else {
        LeaderEpoch::NONE
    };
    let mut hosted = hosted.lock();
    let found = find_offset(&mut hosted, epoch, requested.timestamp, visibility);
    match found {
        Ok(Some(found)) => ListOffsetsPartitionResponse {
            timestamp: found.timestamp.0,
            offset: found.offset.0,
            leader_epoch: if version >= 4 {
                found.leader_epoch.0
            } else {
                LeaderEpoch::NONE.0
            },
            ..empty_response
        },
        Ok(None) => empty_response,
        Err(LookupError::Read(failure)) => failed(error_map::read_error(&failure)),
        Err(LookupError::NotAvailable) if version >= 5 => failed(ErrorCode::OffsetNotAvailable),
        Err(LookupError::NotAvailable) => failed(ErrorCode::LeaderNotAvailable),
        Err(LookupError::Unsupported) => failed(ErrorCode::UnsupportedVersion),
    }
}

fn find_offset(
    hosted: &mut PartitionState,
    epoch: LeaderEpoch,
    timestamp: i64,
    visibility: Visibility,
) -> Result<Option<TimestampAndOffset>, LookupError> {
    hosted.check_epoch(epoch).map_err(LookupError::Read)?;
    if !visibility.allows_followers && !matches!(hosted.replica.role(), Role::Leader(_)) {
        return Err(LookupError::Read(ReadFailure::NotLeader));
    }
    let log_failed = |error| LookupError::Read(ReadFailure::Log(error));
    let isolation = visibility.isolation;
    let first_unstable = hosted.first_unstable();
    let end = hosted.replica.readable_end(isolation, first_unstable);
    let at = |offset: Offset, leader_epoch: LeaderEpoch| TimestampAndOffset {
        timestamp: Timestamp::NONE,
        offset,
        leader_epoch,
    };
    match timestamp {
        EARLIEST | EARLIEST_LOCAL | EARLIEST_PENDING_UPLOAD => {
            let start = hosted.replica.offsets().log_start;
            let epochs = hosted.log.epochs().map_err(log_failed)?;
            let epoch = epochs.epoch_for_offset(start).unwrap_or(LeaderEpoch::NONE);
            Ok(Some(at(start, epoch)))
        }
        LATEST_TIERED => Ok(None),
        LATEST => {
            if isolation != Isolation::Replica && !hosted.replica.may_report_latest_offset() {
                return Err(LookupError::NotAvailable);
            }
            Ok(Some(at(end, hosted.replica.leader_epoch())))
        }
        MAX_TIMESTAMP => {
            let found = hosted.log.offset_of_max_timestamp().map_err(log_failed)?;
            filter_visible(hosted, found, end, isolation)
        }
        time if time >= 0 => {
            let found = hosted
                .log
                .offset_for_timestamp(Timestamp(time))
                .map_err(log_failed)?;
            filter_visible(hosted, found, end, isolation)
        }
        _ => Err(LookupError::Unsupported),
    }
}

/// Returns `found` if it is visible to the reader. Fails with a retriable error if a new leader
/// cannot tell yet whether the previous leader had already exposed the record.
fn filter_visible(
    hosted: &PartitionState,
    found: Option<TimestampAndOffset>,
    end: Offset,
    isolation: Isolation,
) -> Result<Option<TimestampAndOffset>, LookupError> {
    let hidden = found.is_some_and(|found| found.offset >= end);
    if hidden && isolation != Isolation::Replica && !hosted.replica.may_report_latest_offset() {
        return Err(LookupError::NotAvailable);
    }
    Ok(found.filter(|_| !hidden))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn special_timestamp_requires_version_that_introduced_it() {
        for (timestamp, min_version) in [
            (MAX_TIMESTAMP, 7),
            (EARLIEST_LOCAL, 8),
            (LATEST_TIERED, 9),
            (EARLIEST_PENDING_UPLOAD, 11),
        ] {
            assert!(
                !is_timestamp_supported(min_version - 1, timestamp),
                "{timestamp}"
            );
            assert!(
                is_timestamp_supported(min_version, timestamp),
                "{timestamp}"
            );
        }
        assert!(!is_timestamp_supported(11, EARLIEST_PENDING_UPLOAD - 1));
        assert!(
            is_timestamp_supported(1, LATEST)
                && is_timestamp_supported(1, EARLIEST)
                && is_timestamp_supported(1, 0)
        );
    }
}
