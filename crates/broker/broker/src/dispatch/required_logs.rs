//! The logs that must be open before a request is served.
//!
//! A retriable error is not enough. Producers with `acks=0` and many tools never retry. An
//! idempotent producer would have its next batch accepted before the retry, which is then out of
//! order. Fetches, transaction markers and epoch queries are always retried, and require no log.

use bytes::Bytes;
use codec::Text;
use metadata::Image;
use protocol::messages::alter_replica_log_dirs::AlterReplicaLogDirsRequest;
use protocol::messages::delete_records::DeleteRecordsRequest;
use protocol::messages::describe_log_dirs::DescribeLogDirsRequest;
use protocol::messages::describe_producers::DescribeProducersRequest;
use protocol::messages::list_offsets::ListOffsetsRequest;
use protocol::messages::produce::ProduceRequest;
use protocol::{ApiKey, decode_request, decode_request_header};
use replicas::partitions::DeferredLogs;
use types::{PartitionIndex, TopicId};

use crate::api::access::topic_without_acl_check;

#[derive(Debug, Default)]
pub(super) struct RequiredLogs {
    partitions: Vec<(TopicId, PartitionIndex)>,
    all_logs: bool,
    /// Whether the client gets no response, and may therefore disconnect at once.
    pub(super) is_one_way: bool,
}

impl RequiredLogs {
    /// A malformed request requires no log. Its handler rejects it.
    pub(super) fn of_request(image: &Image, frame: &Bytes) -> Self {
        Self::decode(image, frame.clone()).unwrap_or_default()
    }

    fn decode(image: &Image, frame: Bytes) -> Option<Self> {
        let (header, body) = decode_request_header(frame).ok()?;
        let mut logs = Self::default();
        match ApiKey::from_code(header.api_key)? {
            ApiKey::Produce => {
                let request: ProduceRequest = decode_request(&header, body).ok()?;
                logs.is_one_way = request.acks == 0;
                for topic in request.topic_data {
                    let indexes = topic.partition_data.iter().map(|it| it.index);
                    match topic.name.is_empty() {
                        true => logs.add_by_id(topic.topic_id, indexes),
                        false => logs.add(image, &topic.name, indexes),
                    }
                }
            }
            ApiKey::ListOffsets => {
                let request: ListOffsetsRequest = decode_request(&header, body).ok()?;
                for topic in request.topics {
                    let indexes = topic.partitions.iter().map(|it| it.partition_index);
                    logs.add(image, &topic.name, indexes);
                }
            }
            ApiKey::DeleteRecords => {
                let request: DeleteRecordsRequest = decode_request(&header, body).ok()?;
                for topic in request.topics {
                    let indexes = topic.partitions.iter().map(|it| it.partition_index);
                    logs.add(image, &topic.name, indexes);
                }
            }
            ApiKey::DescribeProducers => {
                let request: DescribeProducersRequest = decode_request(&header, body).ok()?;
                for topic in request.topics {
                    logs.add(image, &topic.name, topic.partition_indexes);
                }
            }
            ApiKey::AlterReplicaLogDirs => {
                let request: AlterReplicaLogDirsRequest = decode_request(&header, body).ok()?;
                for topic in request.dirs.into_iter().flat_map(|it| it.topics) {
                    logs.add(image, &topic.name, topic.partitions);
                }
            }
            ApiKey::DescribeLogDirs => {
                let request: DescribeLogDirsRequest = decode_request(&header, body).ok()?;
                logs.all_logs = request.topics.is_none();
                for topic in request.topics.into_iter().flatten() {
                    logs.add(image, &topic.topic, topic.partitions);
                }
            }
            _ => {}
        }
        Some(logs)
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

    /// Moves the logs to the front of the queue of logs to open.
    pub(super) fn prioritize(&self, deferred: &DeferredLogs) {
        deferred.request_all(&self.partitions);
    }

    pub(super) fn are_open(&self, deferred: &DeferredLogs) -> bool {
        match self.all_logs {
            true => deferred.is_empty(),
            false => !self.partitions.iter().any(|key| deferred.contains(*key)),
        }
    }
}
