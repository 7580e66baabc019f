//! Jobs: units of work that need a controller decision, triggered by a request or a timer.

use std::fmt::Debug;
use std::sync::{Arc, LazyLock};

use authorizer_core::{Access, Authorizer, Operation, Origin, Requester, Resource};
use controller_core::{Cluster, ClusterSettings, Connectivity, Recoveries, RegistrationError};
use environment::{Entropy, Reply};
use metadata::{Image, Position, Record};
use metadata_store::Store;
use protocol::{ErrorCode, Request, Text};
use quota_core::{ClientName, Enforcement, MutationQuota};
use settings::BrokerConfig;
use timeline::Trigger;
use timeline_core::Cause;
use types::{BrokerId, Instant, Now, Offset, Principal};

use crate::balancer::Balancer;
use crate::handlers::IncomingRequest;
use crate::mutations::ThrottledTopics;
use crate::reply::ReplyTo;
use crate::sessions::BrokerSessions;

/// The principal of internal jobs.
static ANONYMOUS: LazyLock<Principal> = LazyLock::new(Principal::anonymous);

/// Inputs shared by all decisions of one batch.
#[derive(Clone, Copy)]
pub(crate) struct DecisionInputs<'a> {
    /// The committed metadata.
    pub(crate) image: &'a Image,
    pub(crate) settings: &'a ClusterSettings,
    pub(crate) node: Option<&'a BrokerConfig>,
    pub(crate) sessions: &'a BrokerSessions,
    pub(crate) recoveries: &'a Recoveries,
    /// See [`metadata::Term::start`].
    pub(crate) epoch_start: Position,
    pub(crate) balancer: &'a Balancer,
    pub(crate) authorizer: Option<Authorizer<'a>>,
    pub(crate) entropy: &'a dyn Entropy,
    pub(crate) now: Now,
    pub(crate) node_id: BrokerId,
}

/// Read-only state available to a decision.
#[derive(Clone, Copy)]
pub(crate) struct DecisionContext<'a> {
    /// The committed metadata plus all earlier decisions.
    pub(crate) image: &'a Image,
    pub(crate) settings: &'a ClusterSettings,
    pub(crate) node: Option<&'a BrokerConfig>,
    /// Offset that the decision's first record will get.
    pub(crate) next_offset: Offset,
    pub(crate) sessions: &'a BrokerSessions,
    pub(crate) recoveries: &'a Recoveries,
    /// See [`metadata::Term::start`].
    pub(crate) epoch_start: Position,
    pub(crate) balancer: &'a Balancer,
    /// `None` if authorization is disabled.
    pub(crate) authorizer: Option<Authorizer<'a>>,
    pub(crate) access: Access<'a>,
    /// The controller mutation quota. `None` if it does not apply.
    pub(crate) mutations: Option<&'a MutationQuota>,
    pub(crate) principal: &'a Principal,
    /// Whether a broker forwarded the request in an envelope.
    pub(crate) is_forwarded: bool,
    /// The metadata store. Decisions query it if it tracks broker sessions itself, as ZooKeeper
    /// does.
    pub(crate) store: &'a dyn Store,
    pub(crate) entropy: &'a dyn Entropy,
    pub(crate) now: Now,
    pub(crate) node_id: BrokerId,
}

/// Returns the brokers' current reports of unreachable peers.
pub(crate) fn current_connectivity(
    sessions: &BrokerSessions,
    node: Option<&BrokerConfig>,
    now: Instant,
) -> Connectivity {
    let session = sessions.timeout();
    let window = node.map_or(session, |node| session.min(node.replica.lag_time_max / 3));
    sessions.connectivity(window, now)
}

impl<'a> DecisionContext<'a> {
    /// Creates the context for a decision on `image` whose records start at `next_offset`.
    pub(crate) fn new<'g: 'a>(
        inputs: DecisionInputs<'g>,
        image: &'a Image,
        next_offset: Offset,
        store: &'a dyn Store,
    ) -> Self {
        Self {
            image,
            settings: inputs.settings,
            node: inputs.node,
            next_offset,
            sessions: inputs.sessions,
            recoveries: inputs.recoveries,
            epoch_start: inputs.epoch_start,
            balancer: inputs.balancer,
            authorizer: inputs.authorizer,
            access: Access::trusted(&image.security_and_quotas().access_control),
            mutations: None,
            principal: &ANONYMOUS,
            is_forwarded: false,
            store,
            entropy: inputs.entropy,
            now: inputs.now,
            node_id: inputs.node_id,
        }
    }
}

impl<'a> DecisionContext<'a> {
    /// Returns this context with the mutation quota enforced.
    pub(crate) fn with_quota(self, mutations: &'a MutationQuota) -> Self {
        let mutations = Some(mutations);
        Self { mutations, ..self }
    }

    pub(crate) fn cluster(&self) -> Cluster<'a> {
        Cluster {
            image: self.image,
            settings: self.settings,
        }
    }

    /// Returns which brokers cannot reach each other. A report is confirmed after one session
    /// timeout or a third of `replica.lag.time.max.ms`, whichever is shorter, so that the
    /// controller acts before the leader shrinks the ISR.
    pub(crate) fn connectivity(&self) -> Connectivity {
        current_connectivity(self.sessions, self.node, self.now.instant)
    }

    pub(crate) fn random(&self) -> u64 {
        let mut bytes = [0; 8];
        self.entropy.fill(&mut bytes);
        u64::from_be_bytes(bytes)
    }
}

/// An update of the controller's in-memory state, applied once a decision is committed.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum FollowUp {
    Nothing,
    Registered(BrokerId),
    RegistrationRejected(BrokerId, RegistrationError),
    /// The broker was told that it may shut down.
    ShutdownApproved(BrokerId),
    /// The broker's leaderships were transferred for a controlled shutdown.
    LeadershipTransferred(BrokerId),
    Fenced(Vec<BrokerId>),
    /// The sweep has more partitions to process.
    ContinueSweep(Sweep),
    /// The controller's activation records are committed.
    Activated,
    /// The balancer's steps are committed, or were dropped as stale.
    BalancerStepsDecided,
    /// Another program's change of a znode is committed, or was rejected with `error`.
    ExternalRequestDecided {
        path: String,
        error: Option<Text>,
    },
}

/// A pass over all partitions that elects leaders in batches.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Sweep {
    Leaderless,
    Preferred,
    Recoveries,
}

/// The records of a job, and the response to send once they are committed.
pub(crate) struct JobResult {
    pub(crate) records: Vec<Record>,
    pub(crate) reply: Option<Reply>,
    pub(crate) follow_up: FollowUp,
    /// The charge against the client's mutation quota.
    pub(crate) quota_charge: Option<QuotaCharge>,
}

/// The number of partitions that a client created or deleted.
pub(crate) struct QuotaCharge {
    pub(crate) client: QuotaClient,
    pub(crate) count: f64,
}

impl QuotaCharge {
    /// Charges the quota. A job that is decided again after a partial commit is charged twice,
    /// which is rare and only slows the client down.
    pub(crate) fn apply(quota: &mut MutationQuota, charge: Option<Self>, now: Instant) {
        if let Some(Self { client, count }) = charge {
            quota.take(client.name(), count, now);
        }
    }
}

/// The principal and client ID that identify a client for quotas.
#[derive(Clone, Debug)]
pub(crate) struct QuotaClient(pub(crate) Arc<Principal>, pub(crate) Option<Text>);

impl QuotaClient {
    pub(crate) fn of(incoming: &IncomingRequest<'_>) -> Self {
        let principal = incoming.from.principal.clone();
        Self(principal, incoming.header.client_id.clone())
    }

    pub(crate) fn name(&self) -> ClientName<'_> {
        ClientName {
            user: &self.0.name,
            client_id: self.1.as_deref().unwrap_or_default(),
        }
    }
}

impl JobResult {
    pub(crate) fn without_reply(records: Vec<Record>, after: FollowUp) -> Self {
        Self {
            records,
            reply: None,
            follow_up: after,
            quota_charge: None,
        }
    }
}

/// Work that needs a decision. A job may be decided more than once, such as after a partial commit.
pub(crate) trait Job: Send + Debug {
    fn decide(&self, context: &DecisionContext<'_>) -> JobResult;

    /// Returns the sender of the administrative request, for the audit log. `None` if the cluster
    /// itself started the job.
    fn origin(&self) -> Option<&Origin> {
        None
    }

    /// Returns why the job changes brokers or partitions. `image` is the metadata before the
    /// change.
    fn trigger(&self, _image: &Image) -> Trigger {
        Trigger::new(Cause::Unknown, &[])
    }

    /// Returns where to send the response. `None` for internal jobs.
    fn reply_to(&self) -> Option<ReplyTo> {
        None
    }

    /// Returns the error response for a job that cannot be decided.
    fn error_reply(&self, _error: ErrorCode) -> Option<Reply> {
        None
    }
}

pub(crate) struct Outcome<R> {
    pub(crate) records: Vec<Record>,
    pub(crate) response: R,
    pub(crate) follow_up: FollowUp,
}

impl<R> Outcome<R> {
    pub(crate) fn new(records: Vec<Record>, response: R) -> Self {
        Self {
            records,
            response,
            follow_up: FollowUp::Nothing,
        }
    }

    pub(crate) fn without_records(response: R) -> Self {
        Self::new(Vec::new(), response)
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum RequiredPermission {
    /// A single operation on the cluster resource.
    Cluster(Operation),
    /// One permission per resource in the request, checked by the decision itself.
    EachResource,
}

/// A request that needs a decision by the active controller.
pub(crate) trait Decide: Request + Send + Debug {
    /// The permission that the requester must have. Defaults to `ALTER` on the cluster.
    const REQUIRED_PERMISSION: RequiredPermission = RequiredPermission::Cluster(Operation::Alter);

    fn decide(&self, version: i16, context: &DecisionContext<'_>) -> Outcome<Self::Response>;

    /// See [`Job::trigger`].
    fn trigger(&self, _image: &Image) -> Trigger {
        crate::triggers::of_api(Self::KEY)
    }

    /// First version that supports `THROTTLING_QUOTA_EXCEEDED`. `None` if the mutation quota does
    /// not apply to the API.
    const STRICT_QUOTA_VERSION: Option<i16> = None;

    /// Adds the topics rejected by the quota, and the throttle time, to the response.
    fn add_quota_result(
        _response: &mut Self::Response,
        _throttled: &ThrottledTopics,
        _throttle_time_ms: i32,
    ) {
    }

    /// Returns a response that reports `error` for every item of the request.
    fn error_response(&self, error: ErrorCode) -> Self::Response;
}

/// The job for a [`Decide`] request.
#[derive(Debug)]
pub(crate) struct RequestJob<R> {
    pub(crate) request: R,
    pub(crate) to: ReplyTo,
    pub(crate) requester: Requester,
    pub(crate) origin: Origin,
    pub(crate) client: QuotaClient,
}

impl<R: Decide> RequestJob<R> {
    /// Drops topics that exceed the client's mutation quota.
    fn enforce_quota(
        &self,
        context: &DecisionContext<'_>,
        outcome: &mut Outcome<R::Response>,
    ) -> Option<QuotaCharge> {
        let (strict_version, quota) = (R::STRICT_QUOTA_VERSION?, context.mutations?);
        let enforcement = if self.to.version >= strict_version {
            Enforcement::Strict
        } else {
            Enforcement::Permissive
        };
        let client = self.client.clone();
        let mut allowance = quota.allowance(client.name(), enforcement, context.now.instant);
        let throttled =
            ThrottledTopics::remove_over_quota(context.image, &mut outcome.records, &mut allowance);
        let time = allowance.throttle_time().as_millis();
        let time = i32::try_from(time).unwrap_or(i32::MAX);
        R::add_quota_result(&mut outcome.response, &throttled, time);
        let count = allowance.taken();
        Some(QuotaCharge { client, count })
    }

    /// Checks the ACLs when the job is decided, so an ACL deleted by an earlier job no longer
    /// applies.
    fn is_allowed(&self, access: Access<'_>) -> bool {
        let RequiredPermission::Cluster(operation) = R::REQUIRED_PERMISSION else {
            return true;
        };
        access.check(operation, Resource::CLUSTER).is_ok()
    }
}

impl<R: Decide> Job for RequestJob<R> {
    fn decide(&self, context: &DecisionContext<'_>) -> JobResult {
        let entries = &context.image.security_and_quotas().access_control;
        let access = Access::new(context.authorizer, &self.requester, entries);
        if !self.is_allowed(access) {
            let rejection = self
                .request
                .error_response(ErrorCode::ClusterAuthorizationFailed);
            return JobResult {
                records: Vec::new(),
                reply: Some(self.to.reply(&rejection)),
                follow_up: FollowUp::Nothing,
                quota_charge: None,
            };
        }
        let context = DecisionContext {
            access,
            principal: &self.client.0,
            is_forwarded: self.to.envelope.is_some(),
            ..*context
        };
        let mut outcome = self.request.decide(self.to.version, &context);
        let charge = self.enforce_quota(&context, &mut outcome);
        let Outcome {
            records,
            response,
            follow_up: after,
        } = outcome;
        if let Some(reason) = context.store.rejection_reason(&records) {
            tracing::error!("{} cannot be carried out: {reason}", R::KEY);
            let rejection = self.request.error_response(ErrorCode::UnknownServerError);
            return JobResult {
                records: Vec::new(),
                reply: Some(self.to.reply(&rejection)),
                follow_up: FollowUp::Nothing,
                quota_charge: None,
            };
        }
        JobResult {
            records,
            reply: Some(self.to.reply(&response)),
            follow_up: after,
            quota_charge: charge,
        }
    }

    fn origin(&self) -> Option<&Origin> {
        (R::REQUIRED_PERMISSION != RequiredPermission::Cluster(Operation::ClusterAction))
            .then_some(&self.origin)
    }

    fn trigger(&self, image: &Image) -> Trigger {
        self.request.trigger(image)
    }

    fn reply_to(&self) -> Option<ReplyTo> {
        Some(self.to)
    }

    fn error_reply(&self, error: ErrorCode) -> Option<Reply> {
        let response = self.request.error_response(error);
        Some(match error {
            ErrorCode::NotController => self.to.not_controller(&response),
            _ => self.to.reply(&response),
        })
    }
}
