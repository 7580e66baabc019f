//! Conversions for the requests that a controller sends about its own entry in the voter set:
//! AddRaftVoter (80), RemoveRaftVoter (81) and UpdateRaftVoter (82).

use std::sync::Arc;
use std::time::Duration;

use codec::DecodeError;
use environment::{OutgoingRequest, Response};
use peers::{negotiated_request, parse_response};
use protocol::ErrorCode;
use protocol::messages::add_raft_voter::{self, AddRaftVoterRequest};
use protocol::messages::remove_raft_voter::RemoveRaftVoterRequest;
use protocol::messages::update_raft_voter::{self, KRaftVersionFeature, UpdateRaftVoterRequest};
use quorum_core::ReplicaKey;
use types::LeaderEpoch;

use super::{CLIENT_ID, to_owned_string};
use crate::embedded::Voter;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum VoterApi {
    Add,
    Remove,
    Update,
}

pub(crate) fn add_voter_request(
    cluster_id: &str,
    voter: &Voter,
    timeout: Duration,
) -> Arc<dyn OutgoingRequest> {
    let listeners = voter.listeners.iter().map(|it| add_raft_voter::Listener {
        name: it.name.as_str().into(),
        host: it.endpoint.host.as_str().into(),
        port: it.endpoint.port,
    });
    let request = AddRaftVoterRequest {
        cluster_id: Some(cluster_id.into()),
        timeout_ms: i32::try_from(timeout.as_millis()).unwrap_or(i32::MAX),
        voter_id: voter.key.id.0,
        voter_directory_id: voter.key.directory,
        listeners: listeners.collect(),
        ack_when_committed: true,
    };
    negotiated_request(request, CLIENT_ID, None)
}

pub(crate) fn remove_voter_request(cluster_id: &str, key: ReplicaKey) -> Arc<dyn OutgoingRequest> {
    let request = RemoveRaftVoterRequest {
        cluster_id: Some(cluster_id.into()),
        voter_id: key.id.0,
        voter_directory_id: key.directory,
    };
    negotiated_request(request, CLIENT_ID, None)
}

pub(crate) fn update_voter_request(
    cluster_id: &str,
    epoch: LeaderEpoch,
    voter: &Voter,
) -> Arc<dyn OutgoingRequest> {
    let listeners = (voter.listeners.iter()).map(|it| update_raft_voter::Listener {
        name: it.name.as_str().into(),
        host: it.endpoint.host.as_str().into(),
        port: it.endpoint.port,
    });
    let request = UpdateRaftVoterRequest {
        cluster_id: Some(cluster_id.into()),
        current_leader_epoch: epoch.0,
        voter_id: voter.key.id.0,
        voter_directory_id: voter.key.directory,
        listeners: listeners.collect(),
        kraft_version_feature: KRaftVersionFeature {
            min_supported_version: voter.kraft_versions.0,
            max_supported_version: voter.kraft_versions.1,
        },
    };
    negotiated_request(request, CLIENT_ID, None)
}

/// Returns a response's error code and message.
pub(crate) fn read_voter_response(
    api: VoterApi,
    response: &Response,
) -> Result<(ErrorCode, Option<String>), DecodeError> {
    let response = response.clone();
    let (code, message) = match api {
        VoterApi::Add => {
            let response = parse_response::<AddRaftVoterRequest>(response)?;
            (response.error_code, response.error_message)
        }
        VoterApi::Remove => {
            let response = parse_response::<RemoveRaftVoterRequest>(response)?;
            (response.error_code, response.error_message)
        }
        VoterApi::Update => (
            parse_response::<UpdateRaftVoterRequest>(response)?.error_code,
            None,
        ),
    };
    let code = ErrorCode::from_code(code).unwrap_or(ErrorCode::UnknownServerError);
    Ok((code, to_owned_string(&message)))
}
