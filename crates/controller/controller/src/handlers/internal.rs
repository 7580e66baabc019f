//! Jobs that the controller starts itself, such as activation, fencing and election sweeps.

use std::collections::BTreeMap;
use std::sync::Arc;

use controller_core::{
    ControllerRegistrationRequest, PlannedSteps, decide_activation, decide_agreed_retention,
    decide_balancer_steps, decide_fence, decide_leaders_for_leaderless, decide_preferred_leaders,
    decide_recoveries, decide_register_controller, decide_remove_expired_delegation_tokens,
    decide_unreachable_leaders, initial_mode_record, supported_features,
};
use metadata::{BrokerRegistration, Endpoint, Image, Record, Term};
use metadata_store::{SessionEpoch, migration_id};
use timeline::Trigger;
use timeline_core::Cause;
use types::{BrokerId, Uuid};

use crate::job::{DecisionContext, FollowUp, Job, JobResult, Sweep};
use crate::sessions::BrokerSessions;
use crate::settings::ControllerSettings;

/// Maximum number of elections per sweep job.
const ELECTIONS_PER_SWEEP: usize = 1_000;

/// The first job of a newly active controller.
#[derive(Debug)]
pub(crate) struct Activation {
    pub(crate) records_term: bool,
}

impl Job for Activation {
    fn decide(&self, context: &DecisionContext<'_>) -> JobResult {
        let mut records = decide_activation(context.cluster()).records;
        let file_mode = context.node.map(|node| node.balancer.mode);
        records.extend(file_mode.and_then(|mode| initial_mode_record(context.image, mode)));
        if self.records_term {
            records.extend(context.image.term_records(new_term(context)));
        }
        JobResult::without_reply(records, FollowUp::Activated)
    }
}

fn new_term(context: &DecisionContext<'_>) -> Term {
    let mut id = Uuid::ZERO;
    context.entropy.fill(&mut id.0);
    let log = match context.store.session_epoch(context.node_id) {
        SessionEpoch::Offset => migration_id(context.image).unwrap_or_default(),
        // With ZooKeeper, each controller serves a log of its own.
        SessionEpoch::Session(_) | SessionEpoch::None => id,
    };
    Term {
        id,
        log,
        start: context.epoch_start,
        previous_end: context.store.previous_log_end(),
    }
}

/// Registers the active controller itself.
#[derive(Debug)]
pub(crate) struct SelfRegistration(ControllerRegistrationRequest);

impl SelfRegistration {
    pub(crate) fn of(
        settings: &ControllerSettings,
        local_endpoint: Option<environment::Endpoint>,
    ) -> Self {
        let endpoint = local_endpoint.map(|local_endpoint| Endpoint {
            name: Arc::clone(&settings.listener_name),
            host: local_endpoint.host.as_str().into(),
            port: local_endpoint.port,
            security_protocol: settings.listener_protocol,
        });
        let features: BTreeMap<_, _> = supported_features();
        Self(ControllerRegistrationRequest {
            id: settings.node_id,
            incarnation_id: settings.incarnation_id,
            endpoints: endpoint.into_iter().collect(),
            features,
        })
    }
}

impl Job for SelfRegistration {
    fn decide(&self, context: &DecisionContext<'_>) -> JobResult {
        let decision = decide_register_controller(context.cluster(), self.0.clone());
        JobResult::without_reply(decision.records, FollowUp::Nothing)
    }
}

/// Records the retention defaults on which the brokers agree.
#[derive(Debug)]
pub(crate) struct RetentionAgreement;

impl RetentionAgreement {
    pub(crate) fn record(image: &Image, sessions: &BrokerSessions) -> Option<Record> {
        decide_agreed_retention(image, |id| sessions.retention_defaults(id))
    }
}

impl Job for RetentionAgreement {
    fn decide(&self, context: &DecisionContext<'_>) -> JobResult {
        let record = Self::record(context.image, context.sessions);
        JobResult::without_reply(Vec::from_iter(record), FollowUp::Nothing)
    }
}

/// Fences brokers whose sessions have ended.
#[derive(Debug)]
pub(crate) struct Fencing(pub(crate) Vec<BrokerId>, pub(crate) Cause);

impl Job for Fencing {
    fn trigger(&self, _: &Image) -> Trigger {
        Trigger::new(self.1, &self.0)
    }

    fn decide(&self, context: &DecisionContext<'_>) -> JobResult {
        let decision = decide_fence(context.cluster(), &self.0);
        JobResult::without_reply(decision.records, FollowUp::Fenced(self.0.clone()))
    }
}

/// Fences brokers whose store sessions have ended, unless they have registered with new ones.
#[derive(Debug)]
pub(crate) struct SessionEnded(Vec<BrokerId>);

impl SessionEnded {
    /// Includes all other brokers without their session. One by one, they would leave the ISR to
    /// each other, and the partition would wait for the last.
    pub(crate) fn new(broker: BrokerId, context: &DecisionContext<'_>) -> Self {
        let unfenced = context.image.brokers().values().filter(|it| !it.fenced);
        let others = unfenced.filter(|it| it.id != broker && has_lost_session(it, context));
        Self([broker].into_iter().chain(others.map(|it| it.id)).collect())
    }
}

fn has_lost_session(broker: &BrokerRegistration, context: &DecisionContext<'_>) -> bool {
    let session = context.store.session_epoch(broker.id);
    !session.has_epoch(broker.epoch)
}

impl Job for SessionEnded {
    fn trigger(&self, _: &Image) -> Trigger {
        Trigger::new(Cause::ZookeeperSessionEnded, &self.0)
    }

    fn decide(&self, context: &DecisionContext<'_>) -> JobResult {
        let brokers = self.0.iter().filter_map(|id| context.image.broker(*id));
        let ended = brokers.filter(|it| has_lost_session(it, context));
        let ended = Vec::from_iter(ended.map(|it| it.id));
        if ended.is_empty() {
            return JobResult::without_reply(Vec::new(), FollowUp::Nothing);
        }
        Fencing(ended, Cause::ZookeeperSessionEnded).decide(context)
    }
}

/// Handles a broker's report of leaders that it cannot reach.
#[derive(Debug)]
pub(crate) struct UnreachableLeaders(pub(crate) BrokerId);

impl Job for UnreachableLeaders {
    fn trigger(&self, _: &Image) -> Trigger {
        Trigger::new(Cause::LeaderUnreachable, &[self.0])
    }

    fn decide(&self, context: &DecisionContext<'_>) -> JobResult {
        let (follower, connectivity) = (self.0, context.connectivity());
        let decision = decide_unreachable_leaders(context.cluster(), &connectivity, follower);
        if !decision.records.is_empty() {
            let reports = connectivity.reports.get(&follower).into_iter().flatten();
            let unreachable: Vec<String> = reports.map(|(id, _)| id.to_string()).collect();
            tracing::warn!(
                name: "followers cannot reach their leader", unreachable = %unreachable.join(","),
                "broker {follower} cannot reach brokers that are alive: shrinking the ISR of {} \
                 partitions, and transferring the leadership of {}. Check the links between these \
                 brokers",
                decision.outcome.shrunk, decision.outcome.transferred
            );
        }
        JobResult::without_reply(decision.records, FollowUp::Nothing)
    }
}

#[derive(Debug)]
pub(crate) struct RemoveExpiredTokens;

impl Job for RemoveExpiredTokens {
    fn decide(&self, context: &DecisionContext<'_>) -> JobResult {
        let now = context.now.wall;
        let decision = decide_remove_expired_delegation_tokens(context.cluster(), now);
        if decision.outcome > 0 {
            tracing::info!("removing {} expired delegation tokens", decision.outcome);
        }
        JobResult::without_reply(decision.records, FollowUp::Nothing)
    }
}

/// Commits those steps of a plan that are still valid.
pub(crate) struct BalancerSteps(pub(crate) PlannedSteps);

/// Omits the image, which can be very large.
impl std::fmt::Debug for BalancerSteps {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_tuple("BalancerSteps").field(&self.0.steps).finish()
    }
}

impl Job for BalancerSteps {
    fn trigger(&self, _: &Image) -> Trigger {
        Trigger::new(Cause::Balancer, &[])
    }

    fn decide(&self, context: &DecisionContext<'_>) -> JobResult {
        let decision = decide_balancer_steps(context.cluster(), &context.connectivity(), &self.0);
        JobResult::without_reply(decision.records, FollowUp::BalancerStepsDecided)
    }
}

/// Runs the next batch of a sweep's elections.
#[derive(Debug)]
pub(crate) struct SweepPartitions(pub(crate) Sweep);

impl Job for SweepPartitions {
    fn trigger(&self, _: &Image) -> Trigger {
        let cause = match self.0 {
            Sweep::Leaderless => Cause::LeaderlessCheck,
            Sweep::Preferred => Cause::PreferredLeader,
            Sweep::Recoveries => Cause::UncleanRecovery,
        };
        Trigger::new(cause, &[])
    }

    fn decide(&self, context: &DecisionContext<'_>) -> JobResult {
        let cluster = context.cluster();
        let decision = match self.0 {
            Sweep::Leaderless => decide_leaders_for_leaderless(cluster, ELECTIONS_PER_SWEEP),
            Sweep::Preferred => {
                decide_preferred_leaders(cluster, &context.connectivity(), ELECTIONS_PER_SWEEP)
            }
            Sweep::Recoveries => decide_recoveries(
                cluster,
                context.recoveries,
                context.now,
                ELECTIONS_PER_SWEEP,
            ),
        };
        if self.0 == Sweep::Recoveries && decision.outcome.elected > 0 {
            tracing::warn!(
                name: "unclean recovery elects leaders", partitions = decision.outcome.elected,
                "no live replica is known to be complete: electing the most complete logs that \
                 were reported"
            );
        }
        let after = if decision.outcome.has_more {
            FollowUp::ContinueSweep(self.0)
        } else {
            FollowUp::Nothing
        };
        JobResult::without_reply(decision.records, after)
    }
}
