//! Holds requests until the [deferred logs](replicas::partitions::DeferredLogs) that they need are
//! open.
//!
//! A retriable error is not enough. Producers with `acks=0` and many tools never retry. An
//! idempotent producer would have its next batch accepted before the retry, which is then out of
//! order. Fetches, transaction markers and epoch queries are always retried, and are not held.

use std::collections::{BTreeMap, VecDeque};

use bytes::Bytes;
use codec::Text;
use environment::{ConnectionId, ConnectionInfo, Output, Reply, RequestId};
use metadata::Image;
use protocol::messages::alter_replica_log_dirs::AlterReplicaLogDirsRequest;
use protocol::messages::delete_records::DeleteRecordsRequest;
use protocol::messages::describe_log_dirs::DescribeLogDirsRequest;
use protocol::messages::describe_producers::DescribeProducersRequest;
use protocol::messages::list_offsets::ListOffsetsRequest;
use protocol::messages::produce::ProduceRequest;
use protocol::{ApiKey, decode_request, decode_request_header};
use replicas::locked;
use replicas::partitions::DeferredLogs;
use replicas::runtime::context::Context;
use replicas::runtime::shared::Shared;
use replicas::runtime::sync::{AtomicBool, Mutex, Ordering};
use types::{Now, PartitionIndex, TopicId};

use crate::api::access::topic_without_acl_check;

/// Permanently open once no log is deferred and no request is held.
#[derive(Debug, Default)]
pub(crate) struct LogGate {
    is_open: AtomicBool,
    /// The held requests of each connection, in arrival order. A queue is empty while its last
    /// request is being served. Only [`DeferredLogs`] is locked under this lock.
    queues: Mutex<BTreeMap<ConnectionId, VecDeque<HeldRequest>>>,
}

#[derive(Debug)]
struct HeldRequest {
    from: ConnectionInfo,
    id: RequestId,
    frame: Bytes,
    needs: Needs,
}

/// The logs that a request needs.
#[derive(Debug, Default)]
struct Needs {
    partitions: Vec<(TopicId, PartitionIndex)>,
    all_logs: bool,
    /// Whether the client gets no response, and may therefore disconnect at once.
    is_one_way: bool,
}

impl LogGate {
    /// Hands the request back if it can be served now. Otherwise queues it, has its logs opened
    /// next, and returns `None`. Call this only after the logs to defer have been selected.
    pub(crate) fn hold_if_needed(
        &self,
        shared: &Shared,
        deferred: &DeferredLogs,
        from: &ConnectionInfo,
        id: RequestId,
        frame: Bytes,
    ) -> Option<Bytes> {
        if self.is_open.load(Ordering::Acquire) {
            return Some(frame);
        }
        // The handler rejects a malformed request.
        let needs = Needs::of_request(&shared.image.load(), frame.clone()).unwrap_or_default();
        let mut queues = locked(&self.queues);
        if queues.is_empty() && deferred.is_empty() {
            self.is_open.store(true, Ordering::Release);
        }
        if needs.are_met(deferred) && !queues.contains_key(&from.id) {
            return Some(frame);
        }
        deferred.request_all(&needs.partitions);
        queues.entry(from.id).or_default().push_back(HeldRequest {
            from: from.clone(),
            id,
            frame,
            needs,
        });
        None
    }

    /// Drops the held requests of a closed connection, except those that expect no response.
    pub(crate) fn remove_connection(&self, connection: ConnectionId) {
        if !self.is_open.load(Ordering::Acquire)
            && let Some(queue) = locked(&self.queues).get_mut(&connection)
        {
            queue.retain(|held| held.needs.is_one_way);
        }
    }

    /// Serves the held requests whose logs are now open. Call this after each round of opening.
    pub(crate) fn release(
        &self,
        cx: &mut Context<'_>,
        deferred: &DeferredLogs,
        serve: impl Fn(Now, &ConnectionInfo, RequestId, Bytes, &mut Vec<Output>) -> Reply,
    ) {
        assert!(cx.owns_background, "only one thread serves held requests");
        let connections: Vec<ConnectionId> = locked(&self.queues).keys().copied().collect();
        for connection in connections {
            while let Some(held) = self.take_ready(connection, deferred) {
                let reply = serve(cx.now, &held.from, held.id, held.frame, cx.out);
                if !matches!(reply, Reply::Later) {
                    cx.out.push(Output::Reply(held.id, reply));
                }
            }
        }
    }

    /// Takes a connection's oldest request if it is ready. Removes the queue if it is empty.
    fn take_ready(&self, connection: ConnectionId, deferred: &DeferredLogs) -> Option<HeldRequest> {
        let mut queues = locked(&self.queues);
        let queue = queues.get_mut(&connection)?;
        if queue.is_empty() {
            queues.remove(&connection);
            return None;
        }
        queue.pop_front_if(|held| held.needs.are_met(deferred))
    }
}

impl Needs {
    /// Returns `None` if the request is malformed.
    fn of_request(image: &Image, frame: Bytes) -> Option<Self> {
        let (header, body) = decode_request_header(frame).ok()?;
        let mut needs = Self::default();
        match ApiKey::from_code(header.api_key)? {
            ApiKey::Produce => {
                let request: ProduceRequest = decode_request(&header, body).ok()?;
                needs.is_one_way = request.acks == 0;
                for topic in request.topic_data {
                    let indexes = topic.partition_data.iter().map(|it| it.index);
                    match topic.name.is_empty() {
                        true => needs.add_by_id(topic.topic_id, indexes),
                        false => needs.add(image, &topic.name, indexes),
                    }
                }
            }
            ApiKey::ListOffsets => {
                let request: ListOffsetsRequest = decode_request(&header, body).ok()?;
                for topic in request.topics {
                    let indexes = topic.partitions.iter().map(|it| it.partition_index);
                    needs.add(image, &topic.name, indexes);
                }
            }
            ApiKey::DeleteRecords => {
                let request: DeleteRecordsRequest = decode_request(&header, body).ok()?;
                for topic in request.topics {
                    let indexes = topic.partitions.iter().map(|it| it.partition_index);
                    needs.add(image, &topic.name, indexes);
                }
            }
            ApiKey::DescribeProducers => {
                let request: DescribeProducersRequest = decode_request(&header, body).ok()?;
                for topic in request.topics {
                    needs.add(image, &topic.name, topic.partition_indexes);
                }
            }
            ApiKey::AlterReplicaLogDirs => {
                let request: AlterReplicaLogDirsRequest = decode_request(&header, body).ok()?;
                for topic in request.dirs.into_iter().flat_map(|it| it.topics) {
                    needs.add(image, &topic.name, topic.partitions);
                }
            }
            ApiKey::DescribeLogDirs => {
                let request: DescribeLogDirsRequest = decode_request(&header, body).ok()?;
                needs.all_logs = request.topics.is_none();
                for topic in request.topics.into_iter().flatten() {
                    needs.add(image, &topic.topic, topic.partitions);
                }
            }
            _ => {}
        }
        Some(needs)
    }

    /// The request is authorized later, when it is served.
    fn add(&mut self, image: &Image, name: &Text, indexes: impl IntoIterator<Item = i32>) {
        if let Some(topic) = topic_without_acl_check(image, name) {
            self.add_by_id(topic.id, indexes);
        }
    }

    fn add_by_id(&mut self, topic: TopicId, indexes: impl IntoIterator<Item = i32>) {
        let keys = indexes.into_iter().map(|it| (topic, PartitionIndex(it)));
        self.partitions.extend(keys);
    }

    fn are_met(&self, deferred: &DeferredLogs) -> bool {
        match self.all_logs {
            true => deferred.is_empty(),
            false => !self.partitions.iter().any(|key| deferred.contains(*key)),
        }
    }
}
