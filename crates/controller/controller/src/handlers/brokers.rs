//! BrokerRegistration (62), BrokerHeartbeat (63), UnregisterBroker (64), AllocateProducerIds (67),
//! ControllerRegistration (70), AssignReplicasToDirs (73), UnregisterController (94).

use std::sync::Arc;

use authorizer_core::Operation;
use controller_core::{
    BrokerRegistrationRequest as Registration, BrokerState,
    ControllerRegistrationRequest as OwnRegistration, DirectoryAssignment, Heartbeat, Liveness,
    RegisteredProcess, RegistrationContext, StoredRuns, compare_clocks,
    decide_allocate_producer_ids, decide_assign_replicas_to_directories, decide_heartbeat,
    decide_register_broker, decide_register_controller, decide_unregister_broker,
    decide_unregister_controller,
};
use environment::Reply;
use metadata::{Endpoint, FeatureRange, HistoryStamp, Image, Lineage, SecurityProtocol};
use metadata_store::{SessionEpoch, Store};
use protocol::ErrorCode;
use protocol::messages::allocate_producer_ids::{
    AllocateProducerIdsRequest, AllocateProducerIdsResponse,
};
use protocol::messages::assign_replicas_to_dirs::response::{
    DirectoryData, PartitionData, TopicData,
};
use protocol::messages::assign_replicas_to_dirs::{
    AssignReplicasToDirsRequest, AssignReplicasToDirsResponse,
};
use protocol::messages::broker_heartbeat::{BrokerHeartbeatRequest, BrokerHeartbeatResponse};
use protocol::messages::broker_registration::{
    BrokerRegistrationRequest, BrokerRegistrationResponse,
};
use protocol::messages::controller_registration::{
    ControllerRegistrationRequest, ControllerRegistrationResponse,
};
use protocol::messages::unregister_broker::{UnregisterBrokerRequest, UnregisterBrokerResponse};
use protocol::messages::unregister_controller::{
    UnregisterControllerRequest, UnregisterControllerResponse,
};
use timeline::Trigger;
use timeline_core::Cause;
use types::{BrokerEpoch, BrokerId, LeaderEpoch, LogBranch, Offset, PartitionIndex, Timestamp};

use super::{IncomingRequest, decode_body};
use crate::error_map::ToErrorCode;
use crate::job::{
    Decide, DecisionContext, FollowUp, Job, Outcome, QuotaClient, RequestJob, RequiredPermission,
};
use crate::state::State;
use crate::triggers;

impl Decide for BrokerRegistrationRequest {
    const REQUIRED_PERMISSION: RequiredPermission =
        RequiredPermission::Cluster(Operation::ClusterAction);

    fn decide(
        &self,
        version: i16,
        context: &DecisionContext<'_>,
    ) -> Outcome<BrokerRegistrationResponse> {
        let broker = BrokerId(self.broker_id);
        if broker < BrokerId(0) {
            return Outcome::without_records(self.error_response(ErrorCode::InvalidRequest));
        }
        let request = Registration {
            id: broker,
            cluster_id: self.cluster_id.as_str().to_owned(),
            incarnation_id: self.incarnation_id,
            rack: self.rack.as_ref().map(|rack| rack.as_str().into()),
            endpoints: self
                .listeners
                .iter()
                .map(|listener| Endpoint {
                    name: listener.name.as_str().into(),
                    host: listener.host.as_str().into(),
                    port: listener.port,
                    security_protocol: SecurityProtocol(listener.security_protocol),
                })
                .collect(),
            features: self
                .features
                .iter()
                .map(|feature| {
                    let range = FeatureRange {
                        min: feature.min_supported_version,
                        max: feature.max_supported_version,
                    };
                    (Arc::from(feature.name.as_str()), range)
                })
                .collect(),
            log_dirs: self.log_dirs.clone(),
            previous_broker_epoch: (version >= 3)
                .then_some(BrokerEpoch(self.previous_broker_epoch)),
            stored_runs: stored_runs(self),
            stamp: HistoryStamp::parse(&self.history_stamp),
        };
        let mut unconfirmed = context.sessions.unconfirmed_brokers(context.image);
        unconfirmed.retain(|id| *id != broker);
        let Some(registration_context) =
            build_registration_context(&request, &unconfirmed, context)
        else {
            tracing::debug!("broker {broker} is not registered: it has no ZooKeeper session yet");
            return Outcome::without_records(self.error_response(ErrorCode::BrokerNotAvailable));
        };
        match decide_register_broker(context.cluster(), &request, registration_context) {
            Ok(decision) => {
                let broker_epoch = decision.outcome.epoch.0;
                let response = BrokerRegistrationResponse {
                    broker_epoch,
                    ..BrokerRegistrationResponse::default()
                };
                let after = FollowUp::Registered(broker);
                Outcome {
                    records: decision.records,
                    response,
                    follow_up: after,
                }
            }
            Err(error) => Outcome {
                records: Vec::new(),
                response: self.error_response(error.error_code()),
                follow_up: FollowUp::RegistrationRejected(broker, error),
            },
        }
    }

    fn trigger(&self, image: &Image) -> Trigger {
        triggers::of_registration(self, image)
    }

    fn error_response(&self, error: ErrorCode) -> BrokerRegistrationResponse {
        BrokerRegistrationResponse {
            error_code: error.code(),
            broker_epoch: -1,
            ..BrokerRegistrationResponse::default()
        }
    }
}

/// Returns the broker epoch to assign and the state of the previously registered process. `None` if
/// the store tracks sessions and this broker has none.
fn build_registration_context<'a>(
    request: &Registration,
    unconfirmed_brokers: &'a [BrokerId],
    context: &DecisionContext<'_>,
) -> Option<RegistrationContext<'a>> {
    let existing = context.image.broker(request.id);
    match context.store.session_epoch(request.id) {
        SessionEpoch::Offset => {
            let sessions = context.sessions;
            // The broker on this node runs in the controller's process, so its previous incarnation
            // has exited. The log directories distinguish it from another process with its ID.
            let is_local = request.id == context.node_id
                && !sessions.has_heartbeat(request.id)
                && existing.is_some_and(|existing| {
                    let mut directories = request.log_dirs.iter();
                    directories.any(|directory| existing.log_dirs.contains(directory))
                });
            let registered = match is_local {
                true => RegisteredProcess::WithoutSession,
                false => sessions.registered_process(request.id, context.now.instant),
            };
            // After a migration, the previous epoch may be a much larger ZooKeeper transaction ID.
            let epoch_min = existing.map_or(0, |it| it.epoch.0 + 1);
            Some(RegistrationContext {
                epoch: BrokerEpoch(context.next_offset.0.max(epoch_min)),
                registered,
                renews_epoch: false,
                unconfirmed_brokers,
                now: context.now.wall,
            })
        }
        // Each incarnation has its own session, so an unchanged one means that the registered
        // process may still be running.
        SessionEpoch::Session(session) => Some(RegistrationContext {
            epoch: session.epoch(existing.map_or(BrokerEpoch::NONE, |it| it.epoch)),
            registered: match existing.is_some_and(|it| session.has_epoch(it.epoch)) {
                true => RegisteredProcess::PossiblyRunning,
                false => RegisteredProcess::WithoutSession,
            },
            renews_epoch: true,
            unconfirmed_brokers,
            now: context.now.wall,
        }),
        SessionEpoch::None => None,
    }
}

fn stored_runs(request: &BrokerRegistrationRequest) -> Option<StoredRuns> {
    let epochs = &request.directory_epochs;
    (!epochs.is_empty()).then(|| StoredRuns {
        epochs: epochs.iter().copied().map(BrokerEpoch).collect(),
        crashed_epoch: Some(BrokerEpoch(request.crashed_epoch))
            .filter(|it| *it != BrokerEpoch::NONE),
        lineage: Lineage::parse(&request.lineage),
    })
}

/// Returns whether `epoch` belongs to the broker's current store session, or `None` if it has no
/// session.
fn matches_store_session(broker: BrokerId, epoch: BrokerEpoch, store: &dyn Store) -> Option<bool> {
    match store.session_epoch(broker) {
        SessionEpoch::Offset => Some(true),
        SessionEpoch::Session(session) => Some(session.has_epoch(epoch)),
        SessionEpoch::None => None,
    }
}

/// Renews the session on arrival. A heartbeat that changes no metadata gets an immediate response,
/// even while a commit is in flight.
pub(super) fn heartbeat(state: &mut State, incoming: IncomingRequest<'_>) -> Reply {
    let (now, to, connection) = (incoming.now, incoming.to, incoming.from.id);
    let (requester, origin) = (state.requester(&incoming), state.origin(&incoming));
    let client = QuotaClient::of(&incoming);
    let request = match decode_body::<BrokerHeartbeatRequest>(incoming) {
        Ok(request) => request,
        Err(reply) => return reply,
    };
    let broker = BrokerId(request.broker_id);
    let epoch = BrokerEpoch(request.broker_epoch);
    state.note_reachable_from(broker);
    let is_registered = state
        .image()
        .broker(broker)
        .is_some_and(|is_registered| is_registered.epoch == epoch)
        && matches_store_session(broker, epoch, state.store.as_store()) != Some(false);
    let job = RequestJob {
        request,
        to,
        requester,
        origin,
        client,
    };
    if state.is_active() && is_registered {
        let offset = Offset(job.request.current_metadata_offset);
        state.on_heartbeat(now, broker);
        state.store_log_reports(now, &job.request);
        let sessions = &mut state.sessions;
        sessions.renew(broker, epoch, offset, connection, now.instant);
        state.store_broker_report(now, &job.request);
        let decided = job.decide(&state.context(now));
        if decided.records.is_empty() {
            let applied_offset = state.image().position().offset;
            state.apply_follow_ups(now, vec![(decided.follow_up, applied_offset)]);
            return decided.reply.unwrap_or(Reply::Never);
        }
    }
    state.submit(now, Box::new(job))
}

fn to_heartbeat(request: &BrokerHeartbeatRequest) -> Heartbeat {
    let rewound_logs = request.rewound_logs.iter().map(|it| {
        let key = (it.topic_id, PartitionIndex(it.partition_index));
        (key, LeaderEpoch(it.leader_epoch))
    });
    let branches = request.branches.iter().map(|it| {
        let branch = LogBranch::from_raw(it.epoch, it.parent_epoch, it.start_offset);
        (
            (it.topic_id, PartitionIndex(it.partition_index)),
            (branch, Timestamp(it.timestamp)),
        )
    });
    Heartbeat {
        broker: BrokerId(request.broker_id),
        broker_epoch: BrokerEpoch(request.broker_epoch),
        metadata_offset: Offset(request.current_metadata_offset),
        wants_fence: request.want_fence,
        wants_shutdown: request.want_shut_down,
        has_stored_run: request.has_stored_run,
        run_progress: Some(request.run_progress).filter(|it| *it >= 0),
        rewound_logs: rewound_logs.collect(),
        branches: branches.collect(),
        offline_log_dirs: request.offline_log_dirs.clone(),
        cordoned_log_dirs: request.cordoned_log_dirs.clone(),
    }
}

impl Decide for BrokerHeartbeatRequest {
    const REQUIRED_PERMISSION: RequiredPermission =
        RequiredPermission::Cluster(Operation::ClusterAction);

    fn decide(
        &self,
        _version: i16,
        context: &DecisionContext<'_>,
    ) -> Outcome<BrokerHeartbeatResponse> {
        let (broker, broker_epoch) = (BrokerId(self.broker_id), BrokerEpoch(self.broker_epoch));
        let matches_session = matches_store_session(broker, broker_epoch, context.store);
        if matches_session == Some(false) {
            tracing::debug!(
                "rejected a heartbeat of broker {broker}: it belongs to another session"
            );
            return Outcome::without_records(self.error_response(ErrorCode::StaleBrokerEpoch));
        }
        let mut heartbeat = to_heartbeat(self);
        heartbeat.wants_fence |= context.sessions.has_stale_metadata(broker, context.image);
        let liveness = Liveness {
            may_unfence: matches_session == Some(true) && !self.metadata_stalled,
            shutdown_offset: context.sessions.shutdown_offset(broker),
            lowest_active_offset: context.sessions.lowest_active_offset(context.image),
        };
        match decide_heartbeat(context.cluster(), &heartbeat, liveness, context.now.wall) {
            Ok(decision) => {
                let outcome = decision.outcome;
                let clocks = context.sessions.clocks(context.image, context.now.instant);
                let is_dedicated = context.image.broker(context.node_id).is_none();
                let time = compare_clocks(&clocks, is_dedicated.then_some(context.now.wall));
                let response = BrokerHeartbeatResponse {
                    is_caught_up: outcome.is_caught_up,
                    is_fenced: outcome.is_fenced(),
                    should_shut_down: outcome.should_shut_down(),
                    earliest_clock_ms: time.map_or(-1, |it| it.range.earliest.0),
                    latest_clock_ms: time.map_or(-1, |it| it.range.latest.0),
                    clock_weight: time.map_or(0, |it| it.weight),
                    ..BrokerHeartbeatResponse::default()
                };
                let starts_shutdown = outcome.state == BrokerState::ControlledShutdown
                    && (outcome.before != outcome.state
                        || context.sessions.shutdown_offset(broker).is_none());
                let after = match outcome.state {
                    _ if starts_shutdown => FollowUp::LeadershipTransferred(broker),
                    BrokerState::ShutdownNow => FollowUp::ShutdownApproved(broker),
                    _ => FollowUp::Nothing,
                };
                Outcome {
                    records: decision.records,
                    response,
                    follow_up: after,
                }
            }
            Err(error) => {
                tracing::debug!("rejected a heartbeat of broker {broker}: {error}");
                Outcome::without_records(self.error_response(ErrorCode::StaleBrokerEpoch))
            }
        }
    }

    fn trigger(&self, image: &Image) -> Trigger {
        triggers::of_heartbeat(self, image)
    }

    fn error_response(&self, error: ErrorCode) -> BrokerHeartbeatResponse {
        BrokerHeartbeatResponse {
            error_code: error.code(),
            is_fenced: true,
            ..BrokerHeartbeatResponse::default()
        }
    }
}

impl Decide for UnregisterBrokerRequest {
    const REQUIRED_PERMISSION: RequiredPermission = RequiredPermission::Cluster(Operation::Alter);

    fn decide(
        &self,
        _version: i16,
        context: &DecisionContext<'_>,
    ) -> Outcome<UnregisterBrokerResponse> {
        match decide_unregister_broker(context.cluster(), BrokerId(self.broker_id)) {
            Ok(decision) => Outcome::new(decision.records, UnregisterBrokerResponse::default()),
            Err(error) => Outcome::without_records(UnregisterBrokerResponse {
                error_code: ErrorCode::BrokerIdNotRegistered.code(),
                error_message: Some(error.to_string().into()),
                ..UnregisterBrokerResponse::default()
            }),
        }
    }

    fn error_response(&self, error: ErrorCode) -> UnregisterBrokerResponse {
        UnregisterBrokerResponse {
            error_code: error.code(),
            ..UnregisterBrokerResponse::default()
        }
    }
}

impl Decide for UnregisterControllerRequest {
    const REQUIRED_PERMISSION: RequiredPermission = RequiredPermission::Cluster(Operation::Alter);

    fn decide(
        &self,
        _version: i16,
        context: &DecisionContext<'_>,
    ) -> Outcome<UnregisterControllerResponse> {
        let (controller, active) = (BrokerId(self.controller_id), context.node_id);
        match decide_unregister_controller(context.cluster(), controller, active) {
            Ok(decision) => Outcome::new(decision.records, UnregisterControllerResponse::default()),
            Err(error) => Outcome::without_records(UnregisterControllerResponse {
                error_code: error.error_code().code(),
                error_message: Some(error.to_string().into()),
                ..UnregisterControllerResponse::default()
            }),
        }
    }

    fn error_response(&self, error: ErrorCode) -> UnregisterControllerResponse {
        UnregisterControllerResponse {
            error_code: error.code(),
            ..UnregisterControllerResponse::default()
        }
    }
}

impl Decide for AllocateProducerIdsRequest {
    const REQUIRED_PERMISSION: RequiredPermission =
        RequiredPermission::Cluster(Operation::ClusterAction);

    fn decide(
        &self,
        _version: i16,
        context: &DecisionContext<'_>,
    ) -> Outcome<AllocateProducerIdsResponse> {
        let (broker, epoch) = (BrokerId(self.broker_id), BrokerEpoch(self.broker_epoch));
        match decide_allocate_producer_ids(context.cluster(), broker, epoch, context.now.wall) {
            Ok(decision) => {
                let response = AllocateProducerIdsResponse {
                    producer_id_start: decision.outcome.first.0,
                    producer_id_len: decision.outcome.count,
                    ..AllocateProducerIdsResponse::default()
                };
                Outcome::new(decision.records, response)
            }
            Err(error) => Outcome::without_records(self.error_response(error.error_code())),
        }
    }

    fn error_response(&self, error: ErrorCode) -> AllocateProducerIdsResponse {
        AllocateProducerIdsResponse {
            error_code: error.code(),
            ..AllocateProducerIdsResponse::default()
        }
    }
}

impl Decide for ControllerRegistrationRequest {
    const REQUIRED_PERMISSION: RequiredPermission =
        RequiredPermission::Cluster(Operation::ClusterAction);

    fn decide(
        &self,
        _version: i16,
        context: &DecisionContext<'_>,
    ) -> Outcome<ControllerRegistrationResponse> {
        let request = OwnRegistration {
            id: BrokerId(self.controller_id),
            incarnation_id: self.incarnation_id,
            endpoints: self
                .listeners
                .iter()
                .map(|listener| Endpoint {
                    name: listener.name.as_str().into(),
                    host: listener.host.as_str().into(),
                    port: listener.port,
                    security_protocol: SecurityProtocol(listener.security_protocol),
                })
                .collect(),
            features: self
                .features
                .iter()
                .map(|feature| {
                    let range = FeatureRange {
                        min: feature.min_supported_version,
                        max: feature.max_supported_version,
                    };
                    (Arc::from(feature.name.as_str()), range)
                })
                .collect(),
        };
        let decision = decide_register_controller(context.cluster(), request);
        Outcome::new(decision.records, ControllerRegistrationResponse::default())
    }

    fn error_response(&self, error: ErrorCode) -> ControllerRegistrationResponse {
        ControllerRegistrationResponse {
            error_code: error.code(),
            ..ControllerRegistrationResponse::default()
        }
    }
}

impl Decide for AssignReplicasToDirsRequest {
    const REQUIRED_PERMISSION: RequiredPermission =
        RequiredPermission::Cluster(Operation::ClusterAction);

    fn decide(
        &self,
        _version: i16,
        context: &DecisionContext<'_>,
    ) -> Outcome<AssignReplicasToDirsResponse> {
        let mut assignments = Vec::new();
        for directory in &self.directories {
            for topic in &directory.topics {
                assignments.extend(
                    topic
                        .partitions
                        .iter()
                        .map(|partition| DirectoryAssignment {
                            directory: directory.id,
                            topic: topic.topic_id,
                            partition: PartitionIndex(partition.partition_index),
                        }),
                );
            }
        }
        let (broker, epoch) = (BrokerId(self.broker_id), BrokerEpoch(self.broker_epoch));
        let cluster = context.cluster();
        match decide_assign_replicas_to_directories(cluster, broker, epoch, &assignments) {
            Ok(decision) => {
                let mut results = decision.outcome.into_iter();
                let mut next = || match results.next() {
                    Some(Err(error)) => error.error_code(),
                    _ => ErrorCode::None,
                };
                let response = self.build_response(&mut next);
                Outcome::new(decision.records, response)
            }
            Err(_) => Outcome::without_records(self.error_response(ErrorCode::StaleBrokerEpoch)),
        }
    }

    fn trigger(&self, _: &Image) -> Trigger {
        Trigger::new(Cause::DirectoryReport, &[BrokerId(self.broker_id)])
    }

    fn error_response(&self, error: ErrorCode) -> AssignReplicasToDirsResponse {
        AssignReplicasToDirsResponse {
            error_code: error.code(),
            ..AssignReplicasToDirsResponse::default()
        }
    }
}

/// Builds a response with the same directories, topics and partitions as the request.
trait BuildResponse {
    fn build_response(&self, next: &mut dyn FnMut() -> ErrorCode) -> AssignReplicasToDirsResponse;
}

impl BuildResponse for AssignReplicasToDirsRequest {
    fn build_response(&self, next: &mut dyn FnMut() -> ErrorCode) -> AssignReplicasToDirsResponse {
        let mut directories = Vec::new();
        for directory in &self.directories {
            let mut topics = Vec::new();
            for topic in &directory.topics {
                let partitions = topic.partitions.iter().map(|partition| PartitionData {
                    partition_index: partition.partition_index,
                    error_code: next().code(),
                });
                let partitions = partitions.collect();
                topics.push(TopicData {
                    topic_id: topic.topic_id,
                    partitions,
                });
            }
            directories.push(DirectoryData {
                id: directory.id,
                topics,
            });
        }
        AssignReplicasToDirsResponse {
            directories,
            ..AssignReplicasToDirsResponse::default()
        }
    }
}
