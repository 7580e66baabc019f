//! Authorization checks that run before a request is decoded, and DescribeAcls (29).
//!
//! Requests that run as jobs declare their permission in
//! [`crate::job::Decide::REQUIRED_PERMISSION`] instead.

use std::sync::Arc;

use authorizer_core::{AclFilter, Operation, Origin, Requester, Resource};
use environment::{AuthenticationState, Reply};
use protocol::messages::add_raft_voter::AddRaftVoterResponse;
use protocol::messages::begin_quorum_epoch::BeginQuorumEpochResponse;
use protocol::messages::broker_heartbeat::BrokerHeartbeatResponse;
use protocol::messages::describe_acls::response::{AclDescription, DescribeAclsResource};
use protocol::messages::describe_acls::{DescribeAclsRequest, DescribeAclsResponse};
use protocol::messages::describe_cluster::DescribeClusterResponse;
use protocol::messages::describe_quorum::DescribeQuorumResponse;
use protocol::messages::end_quorum_epoch::EndQuorumEpochResponse;
use protocol::messages::envelope::EnvelopeResponse;
use protocol::messages::fetch::FetchResponse;
use protocol::messages::fetch_snapshot::FetchSnapshotResponse;
use protocol::messages::remove_raft_voter::RemoveRaftVoterResponse;
use protocol::messages::update_raft_voter::UpdateRaftVoterResponse;
use protocol::messages::vote::VoteResponse;
use protocol::{ApiKey, ErrorCode, Text};
use types::Principal;

use super::{IncomingRequest, decode_body};
use crate::reply::ReplyTo;
use crate::settings::ControllerStore;
use crate::state::State;

impl State {
    /// Returns the sender of a request for authorization. A node needs no permission for requests
    /// to itself.
    pub(crate) fn requester(&self, incoming: &IncomingRequest<'_>) -> Requester {
        if self.authorizer().is_none()
            || incoming.from.authentication == AuthenticationState::OwnProcess
        {
            return Requester::Trusted;
        }
        Requester::client(self.origin(incoming))
    }

    /// Returns the sender of a request for the audit log. A node does not authenticate to itself,
    /// so it is named by its ID.
    pub(crate) fn origin(&self, incoming: &IncomingRequest<'_>) -> Origin {
        let from = incoming.from;
        let principal = match from.authentication {
            AuthenticationState::OwnProcess => &Arc::new(Principal {
                kind: "Node".into(),
                ..Principal::user(&self.settings.node_id.to_string())
            }),
            _ => &from.principal,
        };
        Origin::new(principal, &from.host, incoming.to.api.name())
    }
}

/// Returns the cluster operation that `api` requires, or `None` if it is not checked here. Requests
/// that run as jobs are authorized separately.
fn required_operation(api: ApiKey) -> Option<Operation> {
    match api {
        ApiKey::Fetch
        | ApiKey::FetchSnapshot
        | ApiKey::Vote
        | ApiKey::BeginQuorumEpoch
        | ApiKey::EndQuorumEpoch
        | ApiKey::UpdateRaftVoter
        | ApiKey::BrokerHeartbeat
        | ApiKey::Envelope => Some(Operation::ClusterAction),
        ApiKey::DescribeQuorum | ApiKey::DescribeAcls => Some(Operation::Describe),
        ApiKey::DescribeCluster | ApiKey::AddRaftVoter | ApiKey::RemoveRaftVoter => {
            Some(Operation::Alter)
        }
        _ => None,
    }
}

/// Returns the request if it is authorized, or else the error response.
pub(super) fn authorize<'a>(
    state: &mut State,
    incoming: IncomingRequest<'a>,
) -> Result<IncomingRequest<'a>, Reply> {
    let Some(operation) = required_operation(incoming.to.api) else {
        return Ok(incoming);
    };
    let requester = state.requester(&incoming);
    let access = state.access(&requester);
    // With ZooKeeper only the active controller has the current ACLs. A standby cannot authorize
    // the sender, so it redirects it to the active controller.
    let is_zookeeper_standby =
        matches!(state.store, ControllerStore::Zookeeper(_)) && !state.is_active();
    if is_zookeeper_standby && !access.may(operation, Resource::CLUSTER) {
        return Err(error_reply(incoming.to, ErrorCode::NotController));
    }
    // A node describes the quorum to check whether it can stop. It may read the whole metadata log,
    // so it needs no further permission.
    let is_stop_check = incoming.to.api == ApiKey::DescribeQuorum
        && incoming.to.envelope.is_none()
        && access.may(Operation::ClusterAction, Resource::CLUSTER);
    if is_stop_check || access.check(operation, Resource::CLUSTER).is_ok() {
        return Ok(incoming);
    }
    let client = incoming.from;
    let sender = (client.principal.clone(), client.host.clone());
    if state.denials.should_log(sender, &(), incoming.now.instant) {
        tracing::warn!(
            principal = %client.principal, host = &*client.host, api = incoming.to.api.name(),
            "rejected a request: {operation} on the cluster is not allowed. If another node sent \
             it, add its principal to super.users"
        );
    }
    Err(error_reply(
        incoming.to,
        ErrorCode::ClusterAuthorizationFailed,
    ))
}

fn error_reply(to: ReplyTo, error: ErrorCode) -> Reply {
    let error_code = error.code();
    macro_rules! answer {
        ($response:ident) => {
            to.reply(&$response {
                error_code,
                ..$response::default()
            })
        };
    }
    match to.api {
        ApiKey::Fetch => answer!(FetchResponse),
        ApiKey::FetchSnapshot => answer!(FetchSnapshotResponse),
        ApiKey::Vote => answer!(VoteResponse),
        ApiKey::BeginQuorumEpoch => answer!(BeginQuorumEpochResponse),
        ApiKey::EndQuorumEpoch => answer!(EndQuorumEpochResponse),
        ApiKey::AddRaftVoter => answer!(AddRaftVoterResponse),
        ApiKey::RemoveRaftVoter => answer!(RemoveRaftVoterResponse),
        ApiKey::UpdateRaftVoter => answer!(UpdateRaftVoterResponse),
        ApiKey::BrokerHeartbeat => answer!(BrokerHeartbeatResponse),
        ApiKey::Envelope => answer!(EnvelopeResponse),
        ApiKey::DescribeQuorum => answer!(DescribeQuorumResponse),
        ApiKey::DescribeAcls => answer!(DescribeAclsResponse),
        ApiKey::DescribeCluster => answer!(DescribeClusterResponse),
        other => Reply::Close(format!("{other} is not allowed")),
    }
}

pub(super) fn describe_acls(state: &State, incoming: IncomingRequest<'_>) -> Reply {
    let to = incoming.to;
    let request = match decode_body::<DescribeAclsRequest>(incoming) {
        Ok(asked) => asked,
        Err(reply) => return reply,
    };
    let error_response = |error: ErrorCode, message: String| DescribeAclsResponse {
        error_code: error.code(),
        error_message: Some(message.into()),
        ..DescribeAclsResponse::default()
    };
    if state.authorizer().is_none() {
        let message = "No authorizer is configured.".to_owned();
        return to.reply(&error_response(ErrorCode::SecurityDisabled, message));
    }
    let pattern = (request.resource_type_filter, request.pattern_type_filter);
    let filter =
        match AclFilter::from_numbers(pattern, (request.operation, request.permission_type)) {
            Ok(filter) => filter,
            Err(error) => {
                return to.reply(&error_response(
                    ErrorCode::InvalidRequest,
                    error.to_string(),
                ));
            }
        };
    let filter = AclFilter {
        name: request.resource_name_filter.as_deref(),
        principal: request.principal_filter.as_deref(),
        host: request.host_filter.as_deref(),
        ..filter
    };
    let acls = &state.image().security_and_quotas().access_control_entries;
    let patterns = filter.group_by_pattern(acls.values().map(|entry| &**entry));
    let resources = patterns
        .into_iter()
        .map(
            |((resource_type, pattern_type, name), entries)| DescribeAclsResource {
                resource_type,
                resource_name: Text::from(name),
                pattern_type,
                acls: entries
                    .into_iter()
                    .map(|entry| AclDescription {
                        principal: entry.principal.clone(),
                        host: entry.host.clone(),
                        operation: entry.operation,
                        permission_type: entry.permission_type,
                    })
                    .collect(),
            },
        );
    to.reply(&DescribeAclsResponse {
        error_message: None,
        resources: resources.collect(),
        ..DescribeAclsResponse::default()
    })
}
