//! Broker registrations and log directories.

use protocol::messages::describe_cluster::DescribeClusterRequest;
use protocol::messages::describe_log_dirs::{
    DescribeLogDirsRequest, DescribeLogDirsResponse, DescribeLogDirsResult,
};
use protocol::messages::unregister_broker::UnregisterBrokerRequest;

use crate::admin::check_error_code;
use crate::connection::Connection;
use crate::{Broker, ClientError, Cluster};

/// A registered broker, which may be fenced (KIP-1073).
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RegisteredBroker {
    pub broker: Broker,
    pub fenced: bool,
}

/// The location and size of a replica on a broker's disk.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct StoredReplica {
    pub directory: String,
    pub size_bytes: i64,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct LogDirectoryState {
    pub broker: i32,
    pub path: String,
    /// Whether the directory has failed.
    pub is_offline: bool,
    /// Whether the volume has no usable space left.
    pub is_full: bool,
}

impl Cluster {
    /// Returns all registered brokers, ordered by ID. A cluster that does not report fenced brokers
    /// returns only the live ones.
    pub fn registered_brokers(&mut self) -> Result<Vec<RegisteredBroker>, ClientError> {
        let request = DescribeClusterRequest {
            include_fenced_brokers: true,
            ..Default::default()
        };
        let fallback_request = DescribeClusterRequest::default();
        let response = self.with_retries(|cluster| match cluster.call_any(&request, i16::MAX) {
            // Versions before 2 cannot encode `include_fenced_brokers`.
            Err(ClientError::Protocol { .. }) => cluster.call_any(&fallback_request, i16::MAX),
            response => response,
        })?;
        let message = response.error_message.as_deref();
        check_error_code(
            "describing the cluster".to_owned(),
            response.error_code,
            message,
        )?;
        let member = |result: &protocol::messages::describe_cluster::DescribeClusterBroker| {
            RegisteredBroker {
                broker: Broker {
                    id: result.broker_id,
                    host: result.host.to_string(),
                    port: u16::try_from(result.port).unwrap_or(0),
                    rack: result.rack.as_ref().map(ToString::to_string),
                },
                fenced: result.is_fenced,
            }
        };
        let mut members: Vec<RegisteredBroker> = response.brokers.iter().map(member).collect();
        members.sort_by_key(|member| member.broker.id);
        Ok(members)
    }

    pub fn unregister(&mut self, broker_id: i32) -> Result<(), ClientError> {
        let response = self.call_any(&UnregisterBrokerRequest { broker_id }, i16::MAX)?;
        check_error_code(
            format!("unregistering broker {broker_id}"),
            response.error_code,
            response.error_message.as_deref(),
        )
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
        let context = "describing log directories".to_owned();
        check_error_code(context, response.error_code, None)?;
        let directory = |result: &DescribeLogDirsResult| LogDirectoryState {
            broker,
            path: result.log_dir.to_string(),
            is_offline: result.error_code != 0,
            is_full: result.total_bytes > 0 && result.usable_bytes == 0,
        };
        Ok(response.results.iter().map(directory).collect())
    }
}

/// Extracts the requested replica from a DescribeLogDirs response.
pub(crate) fn find_stored_replica(
    broker: i32,
    response: &DescribeLogDirsResponse,
) -> Result<Option<StoredReplica>, ClientError> {
    check_error_code(
        format!("log directories of broker {broker}"),
        response.error_code,
        None,
    )?;
    let mut failed = None;
    for directory in &response.results {
        let topics = directory.topics.iter();
        let mut stored = topics.flat_map(|topic| &topic.partitions);
        if let Some(stored) = stored.find(|stored| !stored.is_future_key) {
            return Ok(Some(StoredReplica {
                directory: directory.log_dir.to_string(),
                size_bytes: stored.partition_size,
            }));
        }
        if directory.error_code != 0 {
            let context = format!("log directory {} of broker {broker}", directory.log_dir);
            failed = Some(ClientError::rejected(context, directory.error_code, None));
        }
    }
    match failed {
        Some(failure) => Err(failure),
        None => Ok(None),
    }
}
