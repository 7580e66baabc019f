//! Handles ListOffsets, which looks up the start or end of a log or the offset for a timestamp.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use codec::Text;
use environment::Reply;
use partition_log::TimestampAndOffset;
use protocol::ErrorCode;
use protocol::messages::list_offsets::{
    ListOffsetsPartition, ListOffsetsPartitionResponse, ListOffsetsRequest, ListOffsetsResponse,
    ListOffsetsTopicResponse,
};
use protocol::offset_timestamps::{
    EARLIEST, EARLIEST_LOCAL, EARLIEST_PENDING_UPLOAD, LATEST, LATEST_TIERED, MAX_TIMESTAMP,
};
use replica_core::{Isolation, Role};
use replicas::partitions::{PartitionState, ReadFailure};
use replicas::runtime::context::Context;
use replicas::runtime::shared::Shared;
use replicas::runtime::sync::Mutex;
use replicas::tiering::{RemoteQuery, TimeQuery};
use replicas::waiting::Slot;
use replicas::{Replicas, locked};
use types::{BrokerId, LeaderEpoch, Offset, PartitionIndex, Timestamp};

use crate::api::access::{Operation, Resource, Topics};
use crate::api::error_map;
use crate::api::request::Request;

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

impl Visibility {
    fn of(body: &ListOffsetsRequest) -> Self {
        let allows_followers = body.replica_id == BrokerId::DEBUGGING.0;
        let isolation = if body.replica_id >= 0 || allows_followers {
            Isolation::Replica
        } else if body.isolation_level == 1 {
            Isolation::ReadCommitted
        } else {
            Isolation::ReadUncommitted
        };
        Self {
            isolation,
            allows_followers,
        }
    }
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

/// The result from the local segments, and the query that may replace it.
struct Lookup {
    found: Option<TimestampAndOffset>,
    remote: Option<RemoteQuery>,
}

fn partition_response(
    partition: i32,
    version: i16,
    result: Result<Option<TimestampAndOffset>, ErrorCode>,
) -> ListOffsetsPartitionResponse {
    let found = result.ok().flatten();
    let epoch = found.filter(|_| version >= 4).map(|it| it.leader_epoch);
    ListOffsetsPartitionResponse {
        partition_index: partition,
        error_code: result.err().unwrap_or(ErrorCode::None).code(),
        timestamp: found.map_or(Timestamp::NONE, |it| it.timestamp).0,
        offset: found.map_or(Offset::NONE, |it| it.offset).0,
        leader_epoch: epoch.unwrap_or(LeaderEpoch::NONE).0,
    }
}

pub(crate) fn list_offsets(
    shared: &Shared,
    replicas: &Replicas,
    cx: &mut Context<'_>,
    request: &Request<'_>,
    body: ListOffsetsRequest,
) -> Reply {
    let image = shared.image.load();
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
    let visibility = Visibility::of(&body);
    let version = request.version();
    let mut response = ListOffsetsResponse::default();
    let mut remote = Vec::new();
    for topic in &body.topics {
        let mut partitions = Vec::new();
        for requested in &topic.partitions {
            let lookup = match repeated.contains(&(&*topic.name, requested.partition_index)) {
                true => Err(ErrorCode::InvalidRequest),
                false => list_offset(
                    replicas,
                    visible,
                    version,
                    &topic.name,
                    requested,
                    visibility,
                ),
            };
            let found = lookup.map(|lookup| {
                let slot = Slot {
                    topic: response.topics.len(),
                    partition: partitions.len(),
                };
                remote.extend(lookup.remote.map(|query| (slot, query)));
                lookup.found
            });
            partitions.push(partition_response(
                requested.partition_index,
                version,
                found,
            ));
        }
        let name = topic.name.detached();
        response
            .topics
            .push(ListOffsetsTopicResponse { name, partitions });
    }
    if remote.is_empty() {
        return request.reply(&response);
    }
    let timeout = u64::try_from(body.timeout_ms).ok().filter(|it| *it > 0);
    let timeout = timeout.map(Duration::from_millis);
    query_remote(replicas, cx, request, response, remote, timeout);
    Reply::Later
}

/// Sends `response` once the remote queries have ended. A remote record precedes all local ones, so
/// it replaces the local result.
fn query_remote(
    replicas: &Replicas,
    cx: &mut Context<'_>,
    request: &Request<'_>,
    response: ListOffsetsResponse,
    queries: Vec<(Slot, RemoteQuery)>,
    timeout: Option<Duration>,
) {
    let (to, pending) = (request.to, Arc::new(Mutex::new((response, queries.len()))));
    for (slot, query) in queries {
        let pending = Arc::clone(&pending);
        replicas.query_remote(cx, query, timeout, move |cx, found| {
            let (response, outstanding) = &mut *locked(&pending);
            let entry = &mut response.topics[slot.topic].partitions[slot.partition];
            if found != Ok(None) {
                *entry = partition_response(entry.partition_index, to.version, found);
            }
            *outstanding -= 1;
            if *outstanding == 0 {
                to.send(response, cx.out);
            }
        });
    }
}

fn list_offset(
    replicas: &Replicas,
    topics: Topics<'_>,
    version: i16,
    topic: &Text,
    requested: &ListOffsetsPartition,
    visibility: Visibility,
) -> Result<Lookup, ErrorCode> {
    let index = PartitionIndex(requested.partition_index);
    if !is_timestamp_supported(version, requested.timestamp) {
        return Err(ErrorCode::UnsupportedVersion);
    }
    let resolved = topics.by_name_and_partition(topic, index, Operation::Describe)?;
    let hosted = replicas.partitions.get(resolved.id, index);
    let hosted = hosted.ok_or_else(|| replicas.not_hosted_error(resolved.id, index))?;
    let epoch = if version >= 4 {
        LeaderEpoch(requested.current_leader_epoch)
    } else {
        LeaderEpoch::NONE
    };
    let mut state = hosted.lock();
    let found = find_offset(&mut state, epoch, requested.timestamp, visibility);
    let found = found.map_err(|error| match error {
        LookupError::Read(failure) => error_map::read_error(&failure),
        LookupError::NotAvailable if version >= 5 => ErrorCode::OffsetNotAvailable,
        LookupError::NotAvailable => ErrorCode::LeaderNotAvailable,
        LookupError::Unsupported => ErrorCode::UnsupportedVersion,
    })?;
    let remote = match remote_query(&state, requested.timestamp, found) {
        Some(query) => Some(RemoteQuery {
            lineage: state.lineage().map_err(|it| error_map::log_error(&it))?,
            hosted: Arc::clone(&hosted),
            query,
        }),
        None => None,
    };
    Ok(Lookup { found, remote })
}

/// Returns what must be asked of remote storage, given the result from the local segments.
fn remote_query(
    hosted: &PartitionState,
    timestamp: i64,
    local: Option<TimestampAndOffset>,
) -> Option<TimeQuery> {
    let has_remote_part = hosted.log.log_start_offset() < hosted.log.local_start_offset();
    match timestamp {
        _ if !hosted.log.is_tiered() => None,
        LATEST_TIERED => Some(TimeQuery::LastCopied),
        EARLIEST_PENDING_UPLOAD => Some(TimeQuery::FirstUncopied),
        _ if !has_remote_part => None,
        MAX_TIMESTAMP => Some(TimeQuery::Largest(
            local.map_or(Timestamp(0), |it| it.timestamp),
        )),
        0.. => Some(TimeQuery::AtOrAfter(Timestamp(timestamp))),
        _ => None,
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
    if isolation != Isolation::Replica && hosted.awaits_remote_records() {
        return Err(LookupError::NotAvailable);
    }
    let first_unstable = hosted.first_unstable();
    let end = hosted.replica.readable_end(isolation, first_unstable);
    let at = |offset: Offset, leader_epoch: LeaderEpoch| TimestampAndOffset {
        timestamp: Timestamp::NONE,
        offset,
        leader_epoch,
    };
    match timestamp {
        EARLIEST | EARLIEST_LOCAL => {
            let mut start = hosted.replica.offsets().log_start;
            if timestamp == EARLIEST_LOCAL {
                start = start.max(hosted.log.local_start_offset());
            }
            let epochs = hosted.log.epochs().map_err(log_failed)?;
            let epoch = epochs.epoch_for_offset(start).unwrap_or(LeaderEpoch::NONE);
            Ok(Some(at(start, epoch)))
        }
        LATEST_TIERED | EARLIEST_PENDING_UPLOAD => Ok(None),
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
