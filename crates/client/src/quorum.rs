//! The controller quorum, as reported by DescribeQuorum (KIP-595).

use std::collections::BTreeMap;

use metadata::internal_topics::CLUSTER_METADATA;
use protocol::messages::describe_quorum::{DescribeQuorumRequest, ReplicaState, request};

use crate::ClientError;
use crate::admin::{check_error_code, empty_response_error};
use crate::connection::Connection;

/// The state of the quorum according to its leader.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Quorum {
    /// The active controller.
    pub leader: i32,
    pub epoch: i32,
    pub high_watermark: i64,
    pub voters: Vec<QuorumReplica>,
    pub observers: Vec<QuorumReplica>,
    /// Controller addresses by node ID.
    pub addresses: BTreeMap<i32, String>,
}

/// One replica of the metadata log. Times are Unix milliseconds on the leader's clock.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct QuorumReplica {
    pub id: i32,
    /// -1 if unknown.
    pub log_end_offset: i64,
    /// Time of the replica's last fetch, or -1 if unknown.
    pub last_fetch: i64,
    /// Last time at which the replica had reached the leader's log end offset, or -1 if unknown.
    pub last_caught_up: i64,
}

impl Connection {
    /// Sends DescribeQuorum, which the broker forwards to the active controller.
    pub(crate) fn describe_quorum(&mut self) -> Result<Quorum, ClientError> {
        let request = DescribeQuorumRequest {
            topics: vec![request::TopicData {
                topic_name: CLUSTER_METADATA.into(),
                partitions: vec![request::PartitionData { partition_index: 0 }],
            }],
        };
        let context = || "describing the controller quorum".to_owned();
        let response = self.call(&request, i16::MAX)?;
        let message = response.error_message.as_deref();
        check_error_code(context(), response.error_code, message)?;
        let topic = response.topics.first();
        let partition = topic.and_then(|topic| topic.partitions.first());
        let partition = partition.ok_or_else(|| empty_response_error("DescribeQuorum"))?;
        let message = partition.error_message.as_deref();
        check_error_code(context(), partition.error_code, message)?;
        let replica = |state: &ReplicaState| QuorumReplica {
            id: state.replica_id,
            log_end_offset: state.log_end_offset,
            last_fetch: state.last_fetch_timestamp,
            last_caught_up: state.last_caught_up_timestamp,
        };
        let addresses = response.nodes.iter().filter_map(|node| {
            let listener = node.listeners.first()?;
            Some((node.node_id, format!("{}:{}", listener.host, listener.port)))
        });
        Ok(Quorum {
            leader: partition.leader_id,
            epoch: partition.leader_epoch,
            high_watermark: partition.high_watermark,
            voters: partition.current_voters.iter().map(replica).collect(),
            observers: partition.observers.iter().map(replica).collect(),
            addresses: addresses.collect(),
        })
    }
}
