//! Handles DescribeLogDirs, which reports the replicas and free space of each log directory
//! (KIP-113, KIP-827).

use std::collections::{BTreeMap, BTreeSet};

use codec::Text;
use environment::Reply;
use protocol::ErrorCode;
use protocol::messages::describe_log_dirs::{
    DescribeLogDirsPartition, DescribeLogDirsRequest, DescribeLogDirsResponse,
    DescribeLogDirsResult, DescribeLogDirsTopic,
};
use replica_core::{Replica, Role};
use replicas::Replicas;
use replicas::runtime::context::Context;

use crate::api::access::{Operation, Resource};
use crate::api::request::Request;

const UNKNOWN_OFFSET_LAG: i64 = -1;

pub(crate) fn describe_log_dirs(
    replicas: &Replicas,
    _: &mut Context<'_>,
    request: &Request<'_>,
    body: DescribeLogDirsRequest,
) -> Reply {
    // The balancer polls as a node, and nodes need no permission other than `CLUSTER_ACTION`.
    let image = request.metadata.load();
    let access = request.access(&image);
    let is_node =
        request.from.privileged && access.is_allowed(Operation::ClusterAction, Resource::CLUSTER);
    if !is_node && let Err(error) = request.check(Operation::Describe, Resource::CLUSTER) {
        return request.reply(&DescribeLogDirsResponse {
            error_code: error.code(),
            ..DescribeLogDirsResponse::default()
        });
    }
    let requested: Option<BTreeSet<(Text, i32)>> = body.topics.map(|topics| {
        let pairs = topics.into_iter().flat_map(|topic| {
            let name = topic.topic;
            topic
                .partitions
                .into_iter()
                .map(move |partition| (name.clone(), partition))
        });
        pairs.collect()
    });
    let mut by_directory = sizes_by_directory(replicas, requested.as_ref());
    let directories = replicas.online_directories();
    let results = directories.into_iter().map(|(index, directory)| {
        let usage = directory.usage().unwrap_or_default();
        // A full disk still has space reserved for metadata, but records cannot use it.
        let usable = match replicas.full_disks.contains(index) {
            true => 0,
            false => usage.available,
        };
        let topics = by_directory.remove(&index).unwrap_or_default();
        let topics = topics
            .into_iter()
            .map(|(name, partitions)| DescribeLogDirsTopic {
                name: Text::from(name),
                partitions,
            });
        DescribeLogDirsResult {
            log_dir: Text::from(directory.path().display().to_string()),
            topics: topics.collect(),
            is_cordoned: replicas.is_cordoned(directory.path()),
            total_bytes: i64::try_from(usage.total).unwrap_or(i64::MAX),
            usable_bytes: i64::try_from(usable).unwrap_or(i64::MAX),
            ..DescribeLogDirsResult::default()
        }
    });
    // The contents of an offline directory are unknown.
    let offline = replicas.offline_directories.paths().into_iter();
    let offline = offline.map(|path| DescribeLogDirsResult {
        error_code: ErrorCode::KafkaStorageError.code(),
        log_dir: Text::from(path.display().to_string()),
        ..DescribeLogDirsResult::default()
    });
    let results = results.chain(offline).collect();
    request.reply(&DescribeLogDirsResponse {
        results,
        ..DescribeLogDirsResponse::default()
    })
}

pub(crate) fn sizes_by_directory(
    replicas: &Replicas,
    requested: Option<&BTreeSet<(Text, i32)>>,
) -> BTreeMap<usize, BTreeMap<String, Vec<DescribeLogDirsPartition>>> {
    let mut by_directory: BTreeMap<usize, BTreeMap<_, Vec<_>>> = BTreeMap::new();
    for hosted in replicas.partitions.all() {
        let name = Text::from(hosted.name.topic.as_str());
        let index = hosted.name.partition.0;
        if requested.is_some_and(|partitions| !partitions.contains(&(name, index))) {
            continue;
        }
        // A replica whose disk hangs is listed too, so that its directory does not seem empty.
        let state = hosted.lock_unless_hung();
        let (size, lag) = match &state {
            Some(state) => (state.log.size_bytes(), offset_lag(&state.replica)),
            None => (hosted.last_known_size(), UNKNOWN_OFFSET_LAG),
        };
        let partition = DescribeLogDirsPartition {
            partition_index: index,
            partition_size: i64::try_from(size).unwrap_or(i64::MAX),
            offset_lag: lag,
            is_future_key: false,
        };
        let future = replicas
            .future_replica(&hosted, state.as_deref())
            .map(|future| {
                let partition = DescribeLogDirsPartition {
                    partition_index: index,
                    partition_size: i64::try_from(future.size_bytes).unwrap_or(i64::MAX),
                    offset_lag: future.offset_lag.unwrap_or(UNKNOWN_OFFSET_LAG),
                    is_future_key: true,
                };
                (future.directory, partition)
            });
        for (directory, partition) in [(hosted.directory(), partition)].into_iter().chain(future) {
            let topics = by_directory.entry(directory).or_default();
            let partitions = topics.entry(hosted.name.topic.to_string()).or_default();
            partitions.push(partition);
        }
    }
    by_directory
}

fn offset_lag(replica: &Replica) -> i64 {
    let offsets = replica.offsets();
    match replica.role() {
        Role::Leader(_) => 0,
        Role::Follower(_) | Role::Leaderless => (offsets.high_watermark - offsets.log_end).max(0),
    }
}
