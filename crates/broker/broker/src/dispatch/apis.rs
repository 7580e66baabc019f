//! One file for each API, and the table of all that are served: a new API is a row and its file.
//!
//! A handler validates, asks the part that knows, and answers or parks the request. It keeps no state.

use bytes::Bytes;
use environment::Reply;
use protocol::messages::alter_configs::AlterConfigsRequest;
use protocol::messages::incremental_alter_configs::IncrementalAlterConfigsRequest;
use protocol::{ApiKey, Reader, Request as WireRequest, RequestHeader, decode_request};
use replicas::runtime::context::Context;

use super::{api_versions, not_supported};
use crate::admin::{
    alter_configs, alter_replica_log_dirs, describe_configs, describe_log_dirs, forwarding,
};
use crate::api::request::Request;
use crate::broker::Broker;
use crate::discovery::{describe_cluster, describe_topic_partitions, find_coordinator, metadata};
use crate::groups::{
    delete_groups, describe_groups, heartbeat, join_group, leave_group, list_groups, offset_commit,
    offset_delete, offset_fetch, sync_group,
};
use crate::records::{delete_records, fetch, list_offsets, offset_for_leader_epoch, produce};
use crate::security::{
    alter_user_scram_credentials, delegation_tokens, describe_acls, describe_client_quotas,
    describe_user_scram_credentials,
};
use crate::transactions::{
    add_offsets_to_txn, add_partitions_to_txn, describe_producers, describe_transactions, end_txn,
    init_producer_id, list_transactions, txn_offset_commit, write_txn_markers,
};

/// One served API, with all its stable versions.
pub(crate) struct Api {
    pub(crate) key: ApiKey,
    pub(crate) route: Route,
}

/// Who answers.
#[derive(Clone, Copy)]
pub(crate) enum Route {
    /// This broker.
    Here(Handler),
    /// The active controller. Its answer leaves when this broker has applied the change.
    Controller(Prepare),
    /// The active controller, which changes nothing.
    ControllerReads,
}

type Handler = fn(&Broker, &mut Context<'_>, &Request<'_>, Body<'_>) -> Reply;
/// Changes a request before it goes to the controller, or answers it.
type Prepare = fn(&Broker, &Request<'_>, Bytes) -> Result<Bytes, Reply>;

/// The part of a request behind its header.
pub(crate) struct Body<'a> {
    pub(crate) header: &'a RequestHeader,
    pub(crate) reader: Reader,
}

impl Body<'_> {
    /// One that cannot be decoded ends the connection, as in Kafka: nothing after it can be trusted.
    pub(crate) fn decode<R: WireRequest>(self) -> Result<R, Reply> {
        decode_request(self.header, self.reader).map_err(|error| {
            Reply::Close(format!(
                "{} version {} cannot be decoded: {error}",
                R::KEY.name(),
                self.header.api_version
            ))
        })
    }
}

fn unchanged(_: &Broker, _: &Request<'_>, frame: Bytes) -> Result<Bytes, Reply> {
    Ok(frame)
}

macro_rules! api {
    ($key:ident, here $handler:path) => {
        Api {
            key: ApiKey::$key,
            route: Route::Here(|broker, cx, request, body| match body.decode() {
                Ok(body) => $handler(broker, cx, request, body),
                Err(reply) => reply,
            }),
        }
    };
    ($key:ident, controller $prepare:path) => {
        Api {
            key: ApiKey::$key,
            route: Route::Controller($prepare),
        }
    };
    ($key:ident, reads controller) => {
        Api {
            key: ApiKey::$key,
            route: Route::ControllerReads,
        }
    };
}

/// In the order in which ApiVersions lists them.
pub(crate) const APIS: &[Api] = &[
    api!(Produce, here produce::produce),
    api!(Fetch, here fetch::fetch),
    api!(ListOffsets, here list_offsets::list_offsets),
    api!(Metadata, here metadata::metadata),
    api!(OffsetCommit, here offset_commit::offset_commit),
    api!(OffsetFetch, here offset_fetch::offset_fetch),
    api!(FindCoordinator, here find_coordinator::find_coordinator),
    api!(JoinGroup, here join_group::join_group),
    api!(Heartbeat, here heartbeat::heartbeat),
    api!(LeaveGroup, here leave_group::leave_group),
    api!(SyncGroup, here sync_group::sync_group),
    api!(DescribeGroups, here describe_groups::describe_groups),
    api!(ListGroups, here list_groups::list_groups),
    api!(SaslHandshake, here not_supported::sasl_handshake),
    api!(ApiVersions, here api_versions::api_versions),
    api!(CreateTopics, controller forwarding::add_own_minimum_to_request),
    api!(DeleteTopics, controller forwarding::refuse_deletion_if_disabled),
    api!(DeleteRecords, here delete_records::delete_records),
    api!(InitProducerId, here init_producer_id::init_producer_id),
    api!(OffsetForLeaderEpoch, here offset_for_leader_epoch::offset_for_leader_epoch),
    api!(AddPartitionsToTxn, here add_partitions_to_txn::add_partitions_to_txn),
    api!(AddOffsetsToTxn, here add_offsets_to_txn::add_offsets_to_txn),
    api!(EndTxn, here end_txn::end_txn),
    api!(WriteTxnMarkers, here write_txn_markers::write_txn_markers),
    api!(TxnOffsetCommit, here txn_offset_commit::txn_offset_commit),
    api!(DescribeAcls, here describe_acls::describe_acls),
    api!(CreateAcls, controller unchanged),
    api!(DeleteAcls, controller unchanged),
    api!(DescribeConfigs, here describe_configs::describe_configs),
    api!(AlterConfigs, here alter_configs::alter_configs::<AlterConfigsRequest>),
    api!(AlterReplicaLogDirs, here alter_replica_log_dirs::alter_replica_log_dirs),
    api!(DescribeLogDirs, here describe_log_dirs::describe_log_dirs),
    api!(SaslAuthenticate, here not_supported::sasl_authenticate),
    api!(CreatePartitions, controller unchanged),
    api!(CreateDelegationToken, controller delegation_tokens::create),
    api!(RenewDelegationToken, controller delegation_tokens::renew),
    api!(ExpireDelegationToken, controller delegation_tokens::expire),
    api!(DescribeDelegationToken, here delegation_tokens::describe),
    api!(DeleteGroups, here delete_groups::delete_groups),
    api!(ElectLeaders, controller unchanged),
    api!(IncrementalAlterConfigs, here alter_configs::alter_configs::<IncrementalAlterConfigsRequest>),
    api!(AlterPartitionReassignments, controller unchanged),
    api!(ListPartitionReassignments, reads controller),
    api!(OffsetDelete, here offset_delete::offset_delete),
    api!(DescribeClientQuotas, here describe_client_quotas::describe_client_quotas),
    api!(AlterClientQuotas, controller unchanged),
    api!(DescribeUserScramCredentials, here describe_user_scram_credentials::describe_user_scram_credentials),
    api!(AlterUserScramCredentials, controller alter_user_scram_credentials::prepare),
    api!(DescribeQuorum, reads controller),
    api!(UpdateFeatures, controller unchanged),
    api!(DescribeCluster, here describe_cluster::describe_cluster),
    api!(DescribeProducers, here describe_producers::describe_producers),
    api!(UnregisterBroker, controller unchanged),
    api!(DescribeTransactions, here describe_transactions::describe_transactions),
    api!(ListTransactions, here list_transactions::list_transactions),
    api!(ConsumerGroupHeartbeat, here not_supported::consumer_group_heartbeat),
    api!(ListConfigResources, here describe_configs::list_config_resources),
    api!(DescribeTopicPartitions, here describe_topic_partitions::describe_topic_partitions),
    api!(ShareGroupHeartbeat, here not_supported::share_group_heartbeat),
    api!(StreamsGroupHeartbeat, here not_supported::streams_group_heartbeat),
    api!(UnregisterController, controller unchanged),
];
