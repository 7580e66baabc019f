//! Envelope (58): an admin request that a broker forwards with the client's principal (KIP-590).

use std::net::IpAddr;
use std::sync::Arc;

use bytes::Bytes;
use environment::{AuthenticationState, ConnectionInfo, Reply};
use metadata_store::Effects;
use protocol::messages::envelope::{EnvelopeRequest, EnvelopeResponse};
use protocol::{ApiKey, ErrorCode, decode_principal, decode_request_header};

use super::{IncomingRequest, decode_body, route};
use crate::reply::{EnvelopeHeader, ReplyTo};
use crate::state::State;

/// Returns whether brokers may forward this API for their clients.
fn is_forwardable(api: ApiKey) -> bool {
    matches!(
        api,
        ApiKey::CreateTopics
            | ApiKey::DeleteTopics
            | ApiKey::CreatePartitions
            | ApiKey::IncrementalAlterConfigs
            | ApiKey::AlterConfigs
            | ApiKey::DescribeConfigs
            | ApiKey::CreateAcls
            | ApiKey::DeleteAcls
            | ApiKey::CreateDelegationToken
            | ApiKey::RenewDelegationToken
            | ApiKey::ExpireDelegationToken
            | ApiKey::ElectLeaders
            | ApiKey::AlterPartitionReassignments
            | ApiKey::ListPartitionReassignments
            | ApiKey::AlterClientQuotas
            | ApiKey::AlterUserScramCredentials
            | ApiKey::UnregisterBroker
            | ApiKey::UnregisterController
            | ApiKey::UpdateFeatures
            | ApiKey::DescribeQuorum
            | ApiKey::AddRaftVoter
            | ApiKey::RemoveRaftVoter
    )
}

pub(super) fn handle(
    state: &mut State,
    incoming: IncomingRequest<'_>,
    effects: &mut Effects,
) -> Reply {
    let (now, from, to) = (incoming.now, incoming.from, incoming.to);
    let envelope = EnvelopeHeader {
        version: to.version,
        correlation_id: to.correlation_id,
    };
    let request = match decode_body::<EnvelopeRequest>(incoming) {
        Ok(request) => request,
        Err(reply) => return reply,
    };
    let reject = |error: ErrorCode| {
        envelope.reply(&EnvelopeResponse {
            response_data: None,
            error_code: error.code(),
        })
    };
    if !from.privileged || to.envelope.is_some() {
        return reject(ErrorCode::ClusterAuthorizationFailed);
    }
    let client = match request.request_principal.map(decode_principal) {
        // An envelope without a client's principal and address carries the broker's own request.
        None if request.client_host_address.is_empty() => from.clone(),
        None | Some(Err(_)) => return reject(ErrorCode::PrincipalDeserializationFailure),
        Some(Ok(principal)) => {
            let Some(host) = parse_ip_address(&request.client_host_address) else {
                return reject(ErrorCode::InvalidRequest);
            };
            // The inner request runs with the client's identity, not the forwarding broker's.
            ConnectionInfo {
                privileged: false,
                host: host.to_string().into(),
                principal: Arc::new(principal),
                authentication: AuthenticationState::NotNeeded,
                ..from.clone()
            }
        }
    };
    let Ok((header, reader)) = decode_request_header(request.request_data) else {
        return reject(ErrorCode::InvalidRequest);
    };
    let api = ApiKey::from_code(header.api_key).filter(|api| is_forwardable(*api));
    let Some(api) = api else {
        return reject(ErrorCode::InvalidRequest);
    };
    let to = ReplyTo {
        envelope: Some(envelope),
        ..ReplyTo::new(to.request, api, &header)
    };
    let inner = IncomingRequest {
        now,
        from: &client,
        header: &header,
        to,
        reader,
    };
    match route(state, inner, effects) {
        // A malformed inner request is the client's fault, so keep the broker's connection open.
        Reply::Close(reason) => {
            tracing::debug!("rejected a forwarded request: {reason}");
            reject(ErrorCode::InvalidRequest)
        }
        other => other,
    }
}

fn parse_ip_address(bytes: &Bytes) -> Option<IpAddr> {
    let ipv4 = <[u8; 4]>::try_from(&bytes[..]).map(IpAddr::from);
    ipv4.or_else(|_| <[u8; 16]>::try_from(&bytes[..]).map(IpAddr::from))
        .ok()
}
