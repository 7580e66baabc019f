//! Request handlers of the controller listener.

mod access;
mod acls;
mod api_versions;
mod balancer;
mod brokers;
mod configs;
mod delegation_tokens;
mod describe;
mod envelope;
mod external;
pub(crate) mod internal;
mod metadata_log;
mod partitions;
mod quorum;
mod quotas;
mod sasl;
mod scram;
mod topics;
pub(crate) mod voters;

use bytes::Bytes;
use codec::Reader;
use environment::{ConnectionInfo, Reply, RequestId};
use metadata_store::Effects;
use protocol::messages as m;
use protocol::messages::allocate_producer_ids::AllocateProducerIdsRequest;
use protocol::messages::alter_client_quotas::AlterClientQuotasRequest;
use protocol::messages::alter_configs::AlterConfigsRequest;
use protocol::messages::alter_partition::AlterPartitionRequest;
use protocol::messages::alter_user_scram_credentials::AlterUserScramCredentialsRequest;
use protocol::messages::assign_replicas_to_dirs::AssignReplicasToDirsRequest;
use protocol::messages::broker_registration::BrokerRegistrationRequest;
use protocol::messages::controller_registration::ControllerRegistrationRequest;
use protocol::messages::create_partitions::CreatePartitionsRequest;
use protocol::messages::incremental_alter_configs::IncrementalAlterConfigsRequest;
use protocol::messages::unregister_broker::UnregisterBrokerRequest;
use protocol::messages::unregister_controller::UnregisterControllerRequest;
use protocol::{ApiKey, HeaderError, RequestHeader, decode_request, decode_request_header};
use timeline::wire;
use types::Now;

use crate::job::{Decide, QuotaClient, RequestJob};
use crate::reply::ReplyTo;
use crate::state::State;

/// The APIs that `dispatch` handles.
pub(crate) const SUPPORTED_APIS: [ApiKey; 39] = [
    ApiKey::Fetch,
    ApiKey::SaslHandshake,
    ApiKey::ApiVersions,
    ApiKey::CreateTopics,
    ApiKey::DeleteTopics,
    ApiKey::AlterConfigs,
    ApiKey::DescribeAcls,
    ApiKey::CreateAcls,
    ApiKey::DeleteAcls,
    ApiKey::CreatePartitions,
    ApiKey::CreateDelegationToken,
    ApiKey::RenewDelegationToken,
    ApiKey::ExpireDelegationToken,
    ApiKey::ElectLeaders,
    ApiKey::SaslAuthenticate,
    ApiKey::IncrementalAlterConfigs,
    ApiKey::AlterPartitionReassignments,
    ApiKey::ListPartitionReassignments,
    ApiKey::AlterClientQuotas,
    ApiKey::AlterUserScramCredentials,
    ApiKey::Vote,
    ApiKey::BeginQuorumEpoch,
    ApiKey::EndQuorumEpoch,
    ApiKey::DescribeQuorum,
    ApiKey::AlterPartition,
    ApiKey::UpdateFeatures,
    ApiKey::Envelope,
    ApiKey::FetchSnapshot,
    ApiKey::DescribeCluster,
    ApiKey::BrokerRegistration,
    ApiKey::BrokerHeartbeat,
    ApiKey::UnregisterBroker,
    ApiKey::AllocateProducerIds,
    ApiKey::ControllerRegistration,
    ApiKey::AssignReplicasToDirs,
    ApiKey::AddRaftVoter,
    ApiKey::RemoveRaftVoter,
    ApiKey::UpdateRaftVoter,
    ApiKey::UnregisterController,
];

/// A request whose header is decoded but whose body is not.
pub(crate) struct IncomingRequest<'a> {
    pub(crate) now: Now,
    pub(crate) from: &'a ConnectionInfo,
    pub(crate) header: &'a RequestHeader,
    pub(crate) to: ReplyTo,
    pub(crate) reader: Reader,
}

/// Decodes the request header and calls the handler.
pub(crate) fn dispatch(
    state: &mut State,
    now: Now,
    from: &ConnectionInfo,
    id: RequestId,
    request: Bytes,
    effects: &mut Effects,
) -> Reply {
    let (header, reader) = match decode_request_header(request) {
        Ok(decoded) => decoded,
        Err(HeaderError::UnsupportedVersion {
            api: ApiKey::ApiVersions,
            correlation_id,
            ..
        }) => {
            return api_versions::unsupported_version_reply(id, correlation_id);
        }
        Err(HeaderError::UnsupportedVersion { api, .. }) if !SUPPORTED_APIS.contains(&api) => {
            return not_supported(api);
        }
        Err(error) => return Reply::Close(error.to_string()),
    };
    let Some(api) = ApiKey::from_code(header.api_key) else {
        return Reply::Close(format!("unknown API key {}", header.api_key));
    };
    let to = ReplyTo::new(id, api, &header);
    let incoming = IncomingRequest {
        now,
        from,
        header: &header,
        to,
        reader,
    };
    route(state, incoming, effects)
}

/// Calls the handler for the request's API. Forwarded requests also pass through here once
/// unwrapped.
fn route(state: &mut State, incoming: IncomingRequest<'_>, effects: &mut Effects) -> Reply {
    let incoming = match access::authorize(state, incoming) {
        Ok(incoming) => incoming,
        Err(rejection) => return rejection,
    };
    let is_forwarded = incoming.to.envelope.is_some();
    match incoming.to.api {
        ApiKey::ApiVersions => api_versions::handle(state, incoming),
        ApiKey::Fetch => metadata_log::fetch(state, incoming, effects),
        ApiKey::FetchSnapshot => metadata_log::fetch_snapshot(state, incoming),
        ApiKey::Vote => quorum::vote(state, incoming, effects),
        ApiKey::BeginQuorumEpoch => quorum::begin_epoch(state, incoming, effects),
        ApiKey::EndQuorumEpoch => quorum::end_epoch(state, incoming, effects),
        ApiKey::DescribeQuorum => quorum::describe_quorum(state, incoming),
        ApiKey::AddRaftVoter => voters::add(state, incoming, effects),
        ApiKey::RemoveRaftVoter => voters::remove(state, incoming, effects),
        ApiKey::UpdateRaftVoter => voters::update(state, incoming, effects),
        ApiKey::DescribeCluster => describe::describe_cluster(state, incoming),
        ApiKey::Envelope => envelope::handle(state, incoming, effects),
        ApiKey::BrokerHeartbeat => brokers::heartbeat(state, incoming),
        ApiKey::BrokerRegistration => submit::<BrokerRegistrationRequest>(state, incoming),
        ApiKey::UnregisterBroker => submit::<UnregisterBrokerRequest>(state, incoming),
        ApiKey::UnregisterController => submit::<UnregisterControllerRequest>(state, incoming),
        ApiKey::AllocateProducerIds => submit::<AllocateProducerIdsRequest>(state, incoming),
        ApiKey::AssignReplicasToDirs => submit::<AssignReplicasToDirsRequest>(state, incoming),
        ApiKey::ControllerRegistration => submit::<ControllerRegistrationRequest>(state, incoming),
        ApiKey::AlterPartition => submit::<AlterPartitionRequest>(state, incoming),
        ApiKey::CreateTopics => submit::<m::create_topics::CreateTopicsRequest>(state, incoming),
        ApiKey::DeleteTopics => submit::<m::delete_topics::DeleteTopicsRequest>(state, incoming),
        ApiKey::DescribeAcls => access::describe_acls(state, incoming),
        ApiKey::CreateAcls => submit::<m::create_acls::CreateAclsRequest>(state, incoming),
        ApiKey::DeleteAcls => submit::<m::delete_acls::DeleteAclsRequest>(state, incoming),
        ApiKey::CreatePartitions => submit::<CreatePartitionsRequest>(state, incoming),
        ApiKey::IncrementalAlterConfigs => {
            balancer::submit_change::<IncrementalAlterConfigsRequest>(state, incoming)
        }
        ApiKey::AlterConfigs => balancer::submit_change::<AlterConfigsRequest>(state, incoming),
        ApiKey::DescribeConfigs if is_forwarded => describe_configs(state, incoming),
        ApiKey::ElectLeaders => partitions::elect_leaders(state, incoming),
        ApiKey::AlterPartitionReassignments => {
            type Request = m::alter_partition_reassignments::AlterPartitionReassignmentsRequest;
            submit::<Request>(state, incoming)
        }
        ApiKey::ListPartitionReassignments => {
            type Request = m::list_partition_reassignments::ListPartitionReassignmentsRequest;
            submit::<Request>(state, incoming)
        }
        ApiKey::UpdateFeatures => voters::update_features(state, incoming, effects),
        ApiKey::AlterClientQuotas => submit::<AlterClientQuotasRequest>(state, incoming),
        ApiKey::AlterUserScramCredentials => {
            submit::<AlterUserScramCredentialsRequest>(state, incoming)
        }
        ApiKey::CreateDelegationToken => {
            type Request = m::create_delegation_token::CreateDelegationTokenRequest;
            delegation_tokens::submit_if_authenticated::<Request>(state, incoming)
        }
        ApiKey::RenewDelegationToken => {
            type Request = m::renew_delegation_token::RenewDelegationTokenRequest;
            delegation_tokens::submit_if_authenticated::<Request>(state, incoming)
        }
        ApiKey::ExpireDelegationToken => {
            type Request = m::expire_delegation_token::ExpireDelegationTokenRequest;
            delegation_tokens::submit_if_authenticated::<Request>(state, incoming)
        }
        ApiKey::SaslHandshake => sasl::handshake(incoming),
        ApiKey::SaslAuthenticate => sasl::authenticate(incoming),
        other => not_supported(other),
    }
}

/// Handles a forwarded DescribeConfigs: a timeline exchange or a query for the balancer's status.
fn describe_configs(state: &mut State, incoming: IncomingRequest<'_>) -> Reply {
    // Only a node's own requests are privileged, and their envelope required `ClusterAction`.
    let (now, is_from_node) = (incoming.now, incoming.from.privileged);
    match request_job(state, incoming) {
        Ok(job) if is_from_node && wire::is_timeline_request(&job.request) => {
            let response = wire::parse_request(&job.request).map(|it| state.exchange_events(it));
            job.to.reply(&wire::response(response))
        }
        Ok(job) => balancer::describe_status(state, now, job),
        Err(reply) => reply,
    }
}

fn not_supported(api: ApiKey) -> Reply {
    Reply::Close(format!(
        "controllers do not support {api}: connect to the listener of a broker"
    ))
}

/// Decodes the request body. On failure, returns a reply that closes the connection.
fn decode_body<R: protocol::Request>(incoming: IncomingRequest<'_>) -> Result<R, Reply> {
    decode_request::<R>(incoming.header, incoming.reader)
        .map_err(|error| Reply::Close(format!("{} cannot be decoded: {error}", R::KEY.name())))
}

/// Decodes a request and queues it as a job.
fn submit<R: Decide + 'static>(state: &mut State, incoming: IncomingRequest<'_>) -> Reply {
    let now = incoming.now;
    match request_job::<R>(state, incoming) {
        Ok(job) => state.submit(now, job),
        Err(reply) => reply,
    }
}

/// Decodes a request into a job. On failure, returns a reply that closes the connection.
fn request_job<R: Decide>(
    state: &State,
    incoming: IncomingRequest<'_>,
) -> Result<Box<RequestJob<R>>, Reply> {
    Ok(Box::new(RequestJob {
        to: incoming.to,
        requester: state.requester(&incoming),
        origin: state.origin(&incoming),
        client: QuotaClient::of(&incoming),
        request: decode_body::<R>(incoming)?,
    }))
}
