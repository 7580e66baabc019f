//! AddRaftVoter (80), RemoveRaftVoter (81), UpdateRaftVoter (82), and the update of `kraft.version`
//! through UpdateFeatures (57).

use authorizer_core::{Change, Operation, Origin, Resource};
use codec::Text;
use environment::Reply;
use metadata::KRAFT_VERSION;
use metadata_store::{
    ChangeRejection, DYNAMIC_KRAFT_VERSION, Effects, Voter, VoterListener, VoterRequest,
};
use protocol::messages::add_raft_voter::{AddRaftVoterRequest, AddRaftVoterResponse};
use protocol::messages::remove_raft_voter::{RemoveRaftVoterRequest, RemoveRaftVoterResponse};
use protocol::messages::update_features::{UpdateFeaturesRequest, UpdateFeaturesResponse};
use protocol::messages::update_raft_voter::{
    CurrentLeader, UpdateRaftVoterRequest, UpdateRaftVoterResponse,
};
use protocol::{ApiKey, ErrorCode};
use quorum_core::ReplicaKey;
use types::{BrokerId, LeaderEpoch, Now};

use super::{IncomingRequest, decode_body, request_job};
use crate::job::{Decide as _, Job, RequestJob};
use crate::reply::ReplyTo;
use crate::state::State;

/// The request whose change of the voters is in progress.
#[derive(Debug)]
pub(crate) struct PendingVoterRequest {
    to: ReplyTo,
    origin: Origin,
    /// The entry for the audit log, or `None` if the request only validates.
    change: Option<Change>,
    /// The UpdateFeatures request, whose other updates are decided after `kraft.version`.
    job: Option<Box<RequestJob<UpdateFeaturesRequest>>>,
}

pub(super) fn add(
    state: &mut State,
    incoming: IncomingRequest<'_>,
    effects: &mut Effects,
) -> Reply {
    let (now, to, origin) = (incoming.now, incoming.to, state.origin(&incoming));
    let request = match decode_body::<AddRaftVoterRequest>(incoming) {
        Ok(request) => request,
        Err(reply) => return reply,
    };
    let key = ReplicaKey {
        id: BrokerId(request.voter_id),
        directory: request.voter_directory_id,
    };
    let listeners = request.listeners.iter();
    let listeners = listeners.map(|it| VoterListener::new(&it.name, &it.host, it.port));
    let add = VoterRequest::Add {
        voter: Voter::new(key, listeners.collect()),
        waits_for_commit: request.ack_when_committed,
    };
    let pending = PendingVoterRequest::new(to, origin, "add_voter", key);
    state.begin_voter_change(now, request.cluster_id.as_ref(), add, pending, effects)
}

pub(super) fn remove(
    state: &mut State,
    incoming: IncomingRequest<'_>,
    effects: &mut Effects,
) -> Reply {
    let (now, to, origin) = (incoming.now, incoming.to, state.origin(&incoming));
    let request = match decode_body::<RemoveRaftVoterRequest>(incoming) {
        Ok(request) => request,
        Err(reply) => return reply,
    };
    let key = ReplicaKey {
        id: BrokerId(request.voter_id),
        directory: request.voter_directory_id,
    };
    let pending = PendingVoterRequest::new(to, origin, "remove_voter", key);
    let cluster_id = request.cluster_id.as_ref();
    state.begin_voter_change(now, cluster_id, VoterRequest::Remove(key), pending, effects)
}

pub(super) fn update(
    state: &mut State,
    incoming: IncomingRequest<'_>,
    effects: &mut Effects,
) -> Reply {
    let (now, to) = (incoming.now, incoming.to);
    let request = match decode_body::<UpdateRaftVoterRequest>(incoming) {
        Ok(request) => request,
        Err(reply) => return reply,
    };
    let (listeners, versions) = (request.listeners.iter(), &request.kraft_version_feature);
    let voter = Voter {
        key: ReplicaKey {
            id: BrokerId(request.voter_id),
            directory: request.voter_directory_id,
        },
        listeners: (listeners.map(|it| VoterListener::new(&it.name, &it.host, it.port))).collect(),
        kraft_versions: (
            versions.min_supported_version,
            versions.max_supported_version,
        ),
    };
    let epoch = LeaderEpoch(request.current_leader_epoch);
    let checked = state.check_cluster_id(request.cluster_id.as_ref());
    let result = checked.map_err(|it| it.code).and_then(|()| {
        let store = state
            .store
            .embedded()
            .ok_or(ErrorCode::UnsupportedVersion)?;
        store.update_voter(now, epoch, voter, effects)
    });
    let (epoch, leader) = state.active_endpoint();
    let current_leader = leader.map(|(id, endpoint)| CurrentLeader {
        leader_id: id.0,
        leader_epoch: epoch.0,
        host: endpoint.host.into(),
        port: i32::from(endpoint.port),
    });
    to.reply(&UpdateRaftVoterResponse {
        throttle_time_ms: 0,
        error_code: result.err().unwrap_or(ErrorCode::None).code(),
        current_leader: current_leader.unwrap_or_default(),
    })
}

/// Queues an UpdateFeatures request. If it is valid and raises `kraft.version`, the quorum is made
/// dynamic first.
pub(super) fn update_features(
    state: &mut State,
    incoming: IncomingRequest<'_>,
    effects: &mut Effects,
) -> Reply {
    let now = incoming.now;
    let job = match request_job::<UpdateFeaturesRequest>(state, incoming) {
        Ok(job) => job,
        Err(reply) => return reply,
    };
    let mut updates = job.request.feature_updates.iter();
    let raises_kraft_version = updates
        .any(|it| &*it.feature == KRAFT_VERSION && it.max_version_level > state.kraft_version());
    if !raises_kraft_version {
        return state.submit(now, job);
    }
    let error_reply = |error| job.error_reply(error).unwrap_or(Reply::Never);
    if !state.is_active() {
        return error_reply(ErrorCode::NotController);
    }
    let access = state.access(&job.requester);
    if access.check(Operation::Alter, Resource::CLUSTER).is_err() {
        return error_reply(ErrorCode::ClusterAuthorizationFailed);
    }
    let validated = job.request.decide(job.to.version, &state.context(now));
    if validated.response.error_code != ErrorCode::None.code() {
        return job.to.reply(&validated.response);
    }
    let validate_only = job.request.validate_only;
    let change = Change::new("set_feature", "FEATURE", KRAFT_VERSION);
    let pending = PendingVoterRequest {
        to: job.to,
        origin: job.origin.clone(),
        change: (!validate_only).then(|| change.with("level", DYNAMIC_KRAFT_VERSION)),
        job: Some(job),
    };
    let request = VoterRequest::MakeDynamic { validate_only };
    state.begin_voter_change(now, None, request, pending, effects)
}

impl PendingVoterRequest {
    fn new(to: ReplyTo, origin: Origin, action: &'static str, voter: ReplicaKey) -> Self {
        let change = Change::new(action, "CONTROLLER", voter.id);
        Self {
            to,
            origin,
            change: Some(change.with("directory_id", voter.directory)),
            job: None,
        }
    }
}

/// Encodes the response to AddRaftVoter, RemoveRaftVoter or UpdateFeatures.
fn reply(to: ReplyTo, rejection: Option<&ChangeRejection>) -> Reply {
    let is_standby = rejection.is_some_and(|it| it.code == ErrorCode::NotLeaderOrFollower);
    let code = rejection.map_or(ErrorCode::None, |it| it.code);
    let error_message = rejection.map(|it| it.message.as_str().into());
    macro_rules! respond {
        ($response:ident, $code:expr) => {{
            let response = $response {
                error_code: $code.code(),
                error_message,
                ..$response::default()
            };
            match is_standby {
                true => to.not_controller(&response),
                false => to.reply(&response),
            }
        }};
    }
    match to.api {
        ApiKey::AddRaftVoter => respond!(AddRaftVoterResponse, code),
        ApiKey::RemoveRaftVoter => respond!(RemoveRaftVoterResponse, code),
        _ if is_standby => respond!(UpdateFeaturesResponse, ErrorCode::NotController),
        _ => respond!(UpdateFeaturesResponse, code),
    }
}

impl State {
    fn check_cluster_id(&self, requested: Option<&Text>) -> Result<(), ChangeRejection> {
        match requested.zip(self.cluster_id()) {
            Some((requested, own)) if **requested != *own => Err(ChangeRejection::new(
                ErrorCode::InconsistentClusterId,
                format!("The request is for another cluster. This cluster's ID is {own}."),
            )),
            _ => Ok(()),
        }
    }

    fn begin_voter_change(
        &mut self,
        now: Now,
        cluster_id: Option<&Text>,
        request: VoterRequest,
        pending: PendingVoterRequest,
        effects: &mut Effects,
    ) -> Reply {
        let begun = self.check_cluster_id(cluster_id).and_then(|()| {
            let store = self.store.embedded().ok_or_else(|| {
                let message = "A cluster on ZooKeeper has no controller quorum.";
                ChangeRejection::new(ErrorCode::UnsupportedVersion, message)
            })?;
            store.begin_voter_change(now, request, effects)
        });
        match begun {
            Ok(()) => {
                self.pending_voter_request = Some(pending);
                Reply::Later
            }
            Err(rejection) => reply(pending.to, Some(&rejection)),
        }
    }

    /// Responds to the pending request if its change has completed.
    pub(crate) fn finish_voter_change(&mut self, now: Now, effects: &mut Effects) {
        let Some(result) = self.store.embedded().and_then(|it| it.take_change_result()) else {
            return;
        };
        let pending = self.pending_voter_request.take();
        let pending = pending.expect("every change has a request");
        match &result {
            Ok(()) => pending.origin.record_changes(pending.change),
            // The next leader may still commit the change.
            Err(rejection) if rejection.code == ErrorCode::NotLeaderOrFollower => {
                pending.origin.record_unconfirmed_changes(pending.change);
            }
            Err(_) => {}
        }
        let reply = match pending.job.filter(|_| result.is_ok()) {
            Some(job) => self.submit(now, job),
            None => reply(pending.to, result.as_ref().err()),
        };
        if !matches!(reply, Reply::Later) {
            effects.outputs.push(pending.to.output(reply));
        }
    }
}
