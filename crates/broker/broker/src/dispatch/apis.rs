//! The table of supported APIs. Each row names a handler and the broker components that it uses.
//!
//! To add an API, write its handler in the directory of its feature and add a row. A handler
//! validates and authorizes the request, and then either responds at once or parks the request,
//! which means storing it so that a later event can complete it.

use bytes::Bytes;
use environment::Reply;
use protocol::ApiKey;
use protocol::messages::alter_configs::AlterConfigsRequest;
use protocol::messages::incremental_alter_configs::IncrementalAlterConfigsRequest;
use replicas::runtime::context::Context;

use super::{api_versions, not_supported};
use crate::admin::{
    alter_configs, alter_replica_log_dirs, balancer_status, describe_configs, describe_log_dirs,
    diagnostics, topics,
};
use crate::api::request::{Body, Request};
use crate::broker::Broker;
use crate::discovery::{describe_cluster, describe_topic_partitions, find_coordinator, metadata};
use crate::groups::{
    consumer_group_describe, consumer_group_heartbeat, delete_groups, describe_groups, heartbeat,
    join_group, leave_group, list_groups, offset_commit, offset_delete, offset_fetch,
    share_group_describe, share_group_heartbeat, streams_group_describe, streams_group_heartbeat,
    sync_group,
};
use crate::lag;
use crate::records::fetch::FetchHandler;
use crate::records::{delete_records, list_offsets, offset_for_leader_epoch, produce};
use crate::security::{
    alter_user_scram_credentials, delegation_tokens, describe_acls, describe_client_quotas,
    describe_user_scram_credentials,
};
use crate::share::{delivery, offsets, state};
use crate::transactions::{
    add_offsets_to_txn, add_partitions_to_txn, describe_producers, describe_transactions, end_txn,
    init_producer_id, list_transactions, txn_offset_commit, write_txn_markers,
};

/// A supported API. All of its stable versions are served.
pub(crate) struct Api {
    pub(crate) key: ApiKey,
    pub(crate) route: Route,
}

/// Where a request is handled.
#[derive(Clone, Copy)]
pub(crate) enum Route {
    /// Handled by this broker.
    Here(Handler),
    /// Forwarded to the active controller. The response is held until this broker has applied the
    /// change.
    Controller(PrepareForwarding),
    /// Forwarded to the active controller as a read-only request.
    ControllerReads,
}

type Handler = fn(&Broker, &mut Context<'_>, &Request<'_>, Body<'_>) -> Reply;
/// Rewrites a request before it is forwarded, or rejects it with a reply.
type PrepareForwarding = fn(&Broker, &Request<'_>, Bytes) -> Result<Bytes, Reply>;

fn unchanged(_: &Request<'_>, frame: Bytes) -> Result<Bytes, Reply> {
    Ok(frame)
}

/// Handles DescribeConfigs, which also carries the queries for consumer lag and the balancer.
fn route_describe_configs(
    broker: &Broker,
    cx: &mut Context<'_>,
    request: &Request<'_>,
    body: Body<'_>,
) -> Reply {
    let (shared, replicas) = (&broker.shared, &broker.replicas);
    match body.decode() {
        Ok(body) if balancer_status::is_status_query(&body) => {
            balancer_status::describe_status(&broker.forwarding, cx, request, &body)
        }
        Ok(body) if timeline::wire::is_timeline_request(&body) => {
            broker.timeline_sync.describe(request, &body)
        }
        Ok(body) if lag::is_lag_query(&body) => {
            let (leader, groups) = (&broker.leader_lag, &broker.group_coordinator);
            let groups = (&**groups, &*broker.offset_limits);
            lag::describe_lag(replicas, leader, groups, &broker.quotas, cx, request, &body)
        }
        Ok(body) => {
            let (security, process) = (&broker.security, &broker.diagnostics);
            describe_configs::describe_configs(
                shared, replicas, security, process, cx, request, body,
            )
        }
        Err(reply) => reply,
    }
}

/// Handles IncrementalAlterConfigs, which also changes log levels.
fn alter_configs_or_log_levels(
    broker: &Broker,
    cx: &mut Context<'_>,
    request: &Request<'_>,
    body: Body<'_>,
) -> Reply {
    match body.decode::<IncrementalAlterConfigsRequest>() {
        Ok(body) if diagnostics::changes_log_levels(&body) => {
            diagnostics::alter_log_levels(broker.shared.id, &broker.diagnostics, request, &body)
        }
        Ok(body) => {
            let (shared, security) = (&broker.shared, &broker.security);
            let (forwarding, background) = (&broker.forwarding, &broker.background);
            alter_configs::alter_configs(
                shared, security, forwarding, background, cx, request, body,
            )
        }
        Err(reply) => reply,
    }
}

/// Builds a table row. The fields of [`Broker`] in brackets become the handler's first arguments.
macro_rules! api {
    ($key:ident, here $handler:path $(, [$($part:ident),+])?) => {
        Api {
            key: ApiKey::$key,
            route: Route::Here(|_broker, cx, request, body| match body.decode() {
                Ok(body) => $handler($($(&_broker.$part,)+)? cx, request, body),
                Err(reply) => reply,
            }),
        }
    };
    ($key:ident, controller $prepare:path $(, [$($part:ident),+])?) => {
        Api {
            key: ApiKey::$key,
            route: Route::Controller(|_broker, request, frame| {
                $prepare($($(&_broker.$part,)+)? request, frame)
            }),
        }
    };
    ($key:ident, reads controller) => {
        Api {
            key: ApiKey::$key,
            route: Route::ControllerReads,
        }
    };
}

/// All supported APIs, in the order in which ApiVersions lists them.
pub(crate) const APIS: &[Api] = &[
    api!(Produce, here produce::produce, [shared, replicas, quotas, verifications]),
    api!(Fetch, here FetchHandler::fetch, [fetches]),
    api!(ListOffsets, here list_offsets::list_offsets, [shared, replicas]),
    api!(Metadata, here metadata::metadata, [discovery]),
    api!(OffsetCommit, here offset_commit::offset_commit, [shared, group_coordinator]),
    api!(
        OffsetFetch,
        here offset_fetch::offset_fetch,
        [shared, group_coordinator, offset_limits]
    ),
    api!(
        FindCoordinator,
        here find_coordinator::find_coordinator,
        [discovery, rejected_transactions]
    ),
    api!(JoinGroup, here join_group::join_group, [shared, group_coordinator]),
    api!(Heartbeat, here heartbeat::heartbeat, [group_coordinator]),
    api!(LeaveGroup, here leave_group::leave_group, [group_coordinator]),
    api!(SyncGroup, here sync_group::sync_group, [group_coordinator]),
    api!(DescribeGroups, here describe_groups::describe_groups, [shared, group_coordinator]),
    api!(ListGroups, here list_groups::list_groups, [shared, group_coordinator]),
    api!(SaslHandshake, here not_supported::sasl_handshake),
    api!(ApiVersions, here api_versions::api_versions, [shared]),
    api!(CreateTopics, here topics::create_topics, [shared, forwarding]),
    api!(DeleteTopics, controller topics::reject_deletion_if_disabled, [shared]),
    api!(DeleteRecords, here delete_records::delete_records, [shared, replicas]),
    api!(
        InitProducerId,
        here init_producer_id::init_producer_id,
        [shared, producer_ids, rejected_transactions]
    ),
    api!(
        OffsetForLeaderEpoch,
        here offset_for_leader_epoch::offset_for_leader_epoch,
        [shared, replicas]
    ),
    api!(
        AddPartitionsToTxn,
        here add_partitions_to_txn::add_partitions_to_txn,
        [shared, txn_coordinator]
    ),
    api!(
        AddOffsetsToTxn,
        here add_offsets_to_txn::add_offsets_to_txn,
        [shared, discovery, txn_coordinator]
    ),
    api!(EndTxn, here end_txn::end_txn, [shared, txn_coordinator]),
    api!(
        WriteTxnMarkers,
        here write_txn_markers::write_txn_markers,
        [shared, replicas, group_coordinator]
    ),
    api!(
        TxnOffsetCommit,
        here txn_offset_commit::txn_offset_commit,
        [shared, group_coordinator, verifications]
    ),
    api!(DescribeAcls, here describe_acls::describe_acls, [shared]),
    api!(CreateAcls, controller unchanged),
    api!(DeleteAcls, controller unchanged),
    Api {
        key: ApiKey::DescribeConfigs,
        route: Route::Here(route_describe_configs),
    },
    api!(
        AlterConfigs,
        here alter_configs::alter_configs::<AlterConfigsRequest, _>,
        [shared, security, forwarding, background]
    ),
    api!(
        AlterReplicaLogDirs,
        here alter_replica_log_dirs::alter_replica_log_dirs,
        [shared, replicas]
    ),
    api!(DescribeLogDirs, here describe_log_dirs::describe_log_dirs, [replicas]),
    api!(SaslAuthenticate, here not_supported::sasl_authenticate),
    api!(CreatePartitions, controller unchanged),
    api!(CreateDelegationToken, controller delegation_tokens::create),
    api!(RenewDelegationToken, controller delegation_tokens::renew),
    api!(ExpireDelegationToken, controller delegation_tokens::expire),
    api!(DescribeDelegationToken, here delegation_tokens::describe, [shared]),
    api!(DeleteGroups, here delete_groups::delete_groups, [group_coordinator]),
    api!(ElectLeaders, controller unchanged),
    Api {
        key: ApiKey::IncrementalAlterConfigs,
        route: Route::Here(alter_configs_or_log_levels),
    },
    api!(AlterPartitionReassignments, controller unchanged),
    api!(ListPartitionReassignments, reads controller),
    api!(OffsetDelete, here offset_delete::offset_delete, [shared, group_coordinator]),
    api!(DescribeClientQuotas, here describe_client_quotas::describe_client_quotas, [shared]),
    api!(AlterClientQuotas, controller unchanged),
    api!(
        DescribeUserScramCredentials,
        here describe_user_scram_credentials::describe_user_scram_credentials,
        [shared]
    ),
    api!(
        AlterUserScramCredentials,
        controller alter_user_scram_credentials::prepare,
        [shared, security]
    ),
    api!(DescribeQuorum, reads controller),
    api!(UpdateFeatures, controller unchanged),
    api!(DescribeCluster, here describe_cluster::describe_cluster, [shared]),
    api!(DescribeProducers, here describe_producers::describe_producers, [shared, replicas]),
    api!(UnregisterBroker, controller unchanged),
    api!(
        DescribeTransactions,
        here describe_transactions::describe_transactions,
        [shared, txn_coordinator]
    ),
    api!(ListTransactions, here list_transactions::list_transactions, [shared, txn_coordinator]),
    api!(
        ConsumerGroupHeartbeat,
        here consumer_group_heartbeat::consumer_group_heartbeat,
        [shared, group_coordinator]
    ),
    api!(
        ConsumerGroupDescribe,
        here consumer_group_describe::consumer_group_describe,
        [shared, group_coordinator]
    ),
    api!(ListConfigResources, here describe_configs::list_config_resources, [shared]),
    api!(
        DescribeTopicPartitions,
        here describe_topic_partitions::describe_topic_partitions,
        [shared]
    ),
    api!(
        ShareGroupHeartbeat,
        here share_group_heartbeat::share_group_heartbeat,
        [shared, group_coordinator]
    ),
    api!(
        ShareGroupDescribe,
        here share_group_describe::share_group_describe,
        [shared, group_coordinator]
    ),
    api!(ShareFetch, here delivery::handlers::share_fetch, [shares]),
    api!(ShareAcknowledge, here delivery::handlers::share_acknowledge, [shares]),
    api!(AddRaftVoter, controller unchanged),
    api!(RemoveRaftVoter, controller unchanged),
    api!(InitializeShareGroupState, here state::handlers::initialize_state, [share_coordinator]),
    api!(ReadShareGroupState, here state::handlers::read_state, [share_coordinator]),
    api!(WriteShareGroupState, here state::handlers::write_state, [share_coordinator]),
    api!(DeleteShareGroupState, here state::handlers::delete_state, [share_coordinator]),
    api!(ReadShareGroupStateSummary, here state::handlers::read_summary, [share_coordinator]),
    api!(
        StreamsGroupHeartbeat,
        here streams_group_heartbeat::streams_group_heartbeat,
        [shared, group_coordinator, discovery]
    ),
    api!(
        StreamsGroupDescribe,
        here streams_group_describe::streams_group_describe,
        [shared, group_coordinator]
    ),
    api!(DescribeShareGroupOffsets, here offsets::describe::describe_share_group_offsets, [shares]),
    api!(AlterShareGroupOffsets, here offsets::alter::alter_share_group_offsets, [shares]),
    api!(DeleteShareGroupOffsets, here offsets::delete::delete_share_group_offsets, [shares]),
    api!(StreamsGroupTopologyDescriptionUpdate, here not_supported::topology_description_update),
    api!(UnregisterController, controller unchanged),
];
