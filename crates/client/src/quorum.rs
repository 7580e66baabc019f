//! The controller quorum, as reported by DescribeQuorum (KIP-595), and changes of its voters
//! (KIP-853).

use std::collections::BTreeMap;

use metadata::internal_topics::CLUSTER_METADATA;
use protocol::messages::add_raft_voter::{AddRaftVoterRequest, Listener};
use protocol::messages::describe_quorum::{
    DescribeQuorumRequest, DescribeQuorumResponse, ReplicaState, request,
};
use protocol::messages::remove_raft_voter::RemoveRaftVoterRequest;
use protocol::messages::unregister_controller::UnregisterControllerRequest;
use types::DirectoryId;

use crate::admin::{check_error_code, empty_response_error};
use crate::connection::Connection;
use crate::{ClientError, Cluster};

/// The state of the quorum according to its leader.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Quorum {
    /// The active controller.
    pub leader: i32,
    pub epoch: i32,
    pub high_watermark: i64,
    pub voters: Vec<QuorumReplica>,
    pub observers: Vec<QuorumReplica>,
    /// Controllers whose metadata log belongs to a second quorum. Only Highwater reports them.
    pub conflicting: Vec<i32>,
    /// Voters to which the leader cannot connect. Only Highwater reports them.
    pub unreachable: Vec<i32>,
    /// Node IDs that two running controllers use. Only Highwater reports them.
    pub duplicates: Vec<i32>,
    /// Controller addresses by node ID.
    pub addresses: BTreeMap<i32, String>,
    /// The name of the active controller's first listener, if reported.
    pub listener_name: Option<String>,
}

/// One replica of the metadata log. Times are Unix milliseconds on the leader's clock.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct QuorumReplica {
    pub id: i32,
    /// Zero for the voters of a static quorum, and if the cluster does not report it.
    pub directory: DirectoryId,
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
        read_quorum(&self.call(&quorum_request(), i16::MAX)?)
    }
}

fn quorum_request() -> DescribeQuorumRequest {
    DescribeQuorumRequest {
        topics: vec![request::TopicData {
            topic_name: CLUSTER_METADATA.into(),
            partitions: vec![request::PartitionData { partition_index: 0 }],
        }],
    }
}

fn read_quorum(response: &DescribeQuorumResponse) -> Result<Quorum, ClientError> {
    let context = || "describing the controller quorum".to_owned();
    let message = response.error_message.as_deref();
    check_error_code(context(), response.error_code, message)?;
    let topic = response.topics.first();
    let partition = topic.and_then(|topic| topic.partitions.first());
    let partition = partition.ok_or_else(|| empty_response_error("DescribeQuorum"))?;
    let message = partition.error_message.as_deref();
    check_error_code(context(), partition.error_code, message)?;
    let replica = |state: &ReplicaState| QuorumReplica {
        id: state.replica_id,
        directory: state.replica_directory_id,
        log_end_offset: state.log_end_offset,
        last_fetch: state.last_fetch_timestamp,
        last_caught_up: state.last_caught_up_timestamp,
    };
    let addresses = response.nodes.iter().filter_map(|node| {
        let listener = node.listeners.first()?;
        Some((node.node_id, format!("{}:{}", listener.host, listener.port)))
    });
    let leader = response
        .nodes
        .iter()
        .find(|it| it.node_id == partition.leader_id);
    Ok(Quorum {
        listener_name: leader.and_then(|it| Some(it.listeners.first()?.name.to_string())),
        leader: partition.leader_id,
        epoch: partition.leader_epoch,
        high_watermark: partition.high_watermark,
        voters: partition.current_voters.iter().map(replica).collect(),
        observers: partition.observers.iter().map(replica).collect(),
        conflicting: response.conflicting_controllers.clone(),
        unreachable: response.unreachable_voters.clone(),
        duplicates: response.duplicate_controllers.clone(),
        addresses: addresses.collect(),
    })
}

impl Cluster {
    /// Describes the quorum, retrying while there is no active controller.
    pub fn quorum(&mut self) -> Result<Quorum, ClientError> {
        self.with_retries(|cluster| read_quorum(&cluster.call_any(&quorum_request(), i16::MAX)?))
    }

    /// Makes an observer a voter. `listener` is the name, host and port of its controller listener.
    pub fn add_voter(
        &mut self,
        observer: &QuorumReplica,
        (name, host, port): (&str, &str, u16),
    ) -> Result<(), ClientError> {
        let (name, host) = (name.into(), host.into());
        let request = AddRaftVoterRequest {
            cluster_id: Some(self.cluster_id().into()),
            timeout_ms: i32::try_from(self.timeout().as_millis()).unwrap_or(i32::MAX),
            voter_id: observer.id,
            voter_directory_id: observer.directory,
            listeners: vec![Listener { name, host, port }],
            ack_when_committed: true,
        };
        let response = self.call_any(&request, i16::MAX)?;
        let context = format!("adding controller {}", observer.id);
        check_error_code(
            context,
            response.error_code,
            response.error_message.as_deref(),
        )
    }

    pub fn remove_voter(&mut self, voter: &QuorumReplica) -> Result<(), ClientError> {
        let request = RemoveRaftVoterRequest {
            cluster_id: Some(self.cluster_id().into()),
            voter_id: voter.id,
            voter_directory_id: voter.directory,
        };
        let response = self.call_any(&request, i16::MAX)?;
        let context = format!("removing controller {}", voter.id);
        check_error_code(
            context,
            response.error_code,
            response.error_message.as_deref(),
        )
    }

    /// Removes a controller's registration, so that it no longer limits the feature levels.
    pub fn unregister_controller(&mut self, controller_id: i32) -> Result<(), ClientError> {
        let response = self.call_any(&UnregisterControllerRequest { controller_id }, i16::MAX)?;
        let context = format!("unregistering controller {controller_id}");
        check_error_code(
            context,
            response.error_code,
            response.error_message.as_deref(),
        )
    }
}
