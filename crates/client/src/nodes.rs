//! The nodes of a cluster: registered brokers and their log directories.

use protocol::messages::describe_cluster::DescribeClusterRequest;
use protocol::messages::describe_log_dirs::{
    DescribableLogDirTopic, DescribeLogDirsRequest, DescribeLogDirsResponse, DescribeLogDirsResult,
};
use protocol::messages::unregister_broker::UnregisterBrokerRequest;

use crate::admin::check;
use crate::connection::Connection;
use crate::{Broker, ClientError, Cluster, PartitionName};

/// A broker, and whether it is fenced: registered, but not let in (KIP-1073).
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Member {
    pub broker: Broker,
    pub fenced: bool,
}

/// A replica on a broker's disk.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct StoredReplica {
    pub directory: String,
    pub size_bytes: i64,
}

/// A log directory of a broker.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct LogDirectoryState {
    pub broker: i32,
    pub path: String,
    /// Whether its disk failed.
    pub is_offline: bool,
    /// Whether its volume has no space for records.
    pub is_full: bool,
}

impl Cluster {
    /// All registered brokers, by id. Where the cluster does not tell of fenced ones, those that live.
    pub fn members(&mut self) -> Result<Vec<Member>, ClientError> {
        let request = DescribeClusterRequest {
            include_fenced_brokers: true,
            ..Default::default()
        };
        let without = DescribeClusterRequest::default();
        let answer = self.retrying(|cluster| match cluster.call_any(&request, i16::MAX) {
            // A version before 2 cannot say that fenced brokers are wanted.
            Err(ClientError::Protocol { .. }) => cluster.call_any(&without, i16::MAX),
            answer => answer,
        })?;
        let message = answer.error_message.as_deref();
        check(
            "describing the cluster".to_owned(),
            answer.error_code,
            message,
        )?;
        let member =
            |reported: &protocol::messages::describe_cluster::DescribeClusterBroker| Member {
                broker: Broker {
                    id: reported.broker_id,
                    host: reported.host.to_string(),
                    port: u16::try_from(reported.port).unwrap_or(0),
                    rack: reported.rack.as_ref().map(ToString::to_string),
                },
                fenced: reported.is_fenced,
            };
        let mut members: Vec<Member> = answer.brokers.iter().map(member).collect();
        members.sort_by_key(|member| member.broker.id);
        Ok(members)
    }

    /// Removes the registration of a broker.
    pub fn unregister(&mut self, broker_id: i32) -> Result<(), ClientError> {
        let answer = self.call_any(&UnregisterBrokerRequest { broker_id }, i16::MAX)?;
        check(
            format!("unregistering broker {broker_id}"),
            answer.error_code,
            answer.error_message.as_deref(),
        )
    }

    /// A partition's replica on one broker; none when its disks have none, an error when a directory that may have it failed.
    pub fn stored_replica(
        &mut self,
        broker: i32,
        partition: &PartitionName,
    ) -> Result<Option<StoredReplica>, ClientError> {
        let request = DescribeLogDirsRequest {
            topics: Some(vec![DescribableLogDirTopic {
                topic: partition.topic.as_str().into(),
                partitions: vec![partition.index],
            }]),
        };
        let answer = self.call(broker, &request, i16::MAX)?;
        stored(broker, &answer)
    }
}

impl Connection {
    /// Returns the log directories of `broker`, the peer of this connection.
    pub(crate) fn log_directories(
        &mut self,
        broker: i32,
    ) -> Result<Vec<LogDirectoryState>, ClientError> {
        // An empty list selects all directories and no partitions.
        let request = DescribeLogDirsRequest {
            topics: Some(Vec::new()),
        };
        let response = self.call(&request, i16::MAX)?;
        let what = "describing log directories".to_owned();
        check(what, response.error_code, None)?;
        let directory = |reported: &DescribeLogDirsResult| LogDirectoryState {
            broker,
            path: reported.log_dir.to_string(),
            is_offline: reported.error_code != 0,
            is_full: reported.total_bytes > 0 && reported.usable_bytes == 0,
        };
        Ok(response.results.iter().map(directory).collect())
    }
}

/// Finds the one replica that was asked for in the answer of its broker.
pub(crate) fn stored(
    broker: i32,
    answer: &DescribeLogDirsResponse,
) -> Result<Option<StoredReplica>, ClientError> {
    check(
        format!("log directories of broker {broker}"),
        answer.error_code,
        None,
    )?;
    let mut failed = None;
    for directory in &answer.results {
        let of_topic = directory.topics.iter();
        let mut stored = of_topic.flat_map(|topic| &topic.partitions);
        if let Some(stored) = stored.find(|stored| !stored.is_future_key) {
            return Ok(Some(StoredReplica {
                directory: directory.log_dir.to_string(),
                size_bytes: stored.partition_size,
            }));
        }
        if directory.error_code != 0 {
            let what = format!("log directory {} of broker {broker}", directory.log_dir);
            failed = Some(ClientError::refused(what, directory.error_code, None));
        }
    }
    match failed {
        Some(failure) => Err(failure),
        None => Ok(None),
    }
}
