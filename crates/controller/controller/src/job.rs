//! Jobs: whatever needs a decision, whether a request asks for it or the passage of time.

use std::fmt::Debug;
use std::sync::{Arc, LazyLock};

use authorizer_core::{Access, Authorizer, Operation, Origin, Requester, Resource};
use controller_core::{Cluster, ClusterSettings, Connectivity, Recoveries, RegistrationError};
use environment::{Entropy, Reply};
use metadata::{Image, Record};
use metadata_store::Store;
use protocol::{ErrorCode, Request, Text};
use quota_core::{ClientName, MutationQuota};
use settings::BrokerConfig;
use types::{BrokerId, Instant, Now, Offset, Principal};

use crate::handlers::Incoming;
use crate::mutations::RefusedTopics;
use crate::reply::ReplyTo;
use crate::sessions::BrokerSessions;

/// Who wants what no request asks for.
static NOBODY: LazyLock<Principal> = LazyLock::new(Principal::anonymous);

/// What all decisions of one call have in common.
#[derive(Clone, Copy)]
pub(crate) struct DecisionInputs<'a> {
    /// Everything that is committed.
    pub(crate) image: &'a Image,
    pub(crate) settings: &'a ClusterSettings,
    pub(crate) node: Option<&'a BrokerConfig>,
    pub(crate) sessions: &'a BrokerSessions,
    pub(crate) recoveries: &'a Recoveries,
    pub(crate) authorizer: Option<Authorizer<'a>>,
    pub(crate) entropy: &'a dyn Entropy,
    pub(crate) now: Now,
    pub(crate) node_id: BrokerId,
}

/// What a decision may look at.
#[derive(Clone, Copy)]
pub(crate) struct DecisionContext<'a> {
    /// Everything that is committed or decided before.
    pub(crate) image: &'a Image,
    pub(crate) settings: &'a ClusterSettings,
    /// The settings of this node.
    pub(crate) node: Option<&'a BrokerConfig>,
    /// Where the first record of the decision will be.
    pub(crate) next_offset: Offset,
    pub(crate) sessions: &'a BrokerSessions,
    pub(crate) recoveries: &'a Recoveries,
    /// None where everybody may do everything.
    pub(crate) authorizer: Option<Authorizer<'a>>,
    /// What the requester may do.
    pub(crate) access: Access<'a>,
    /// What clients may change; none where that does not matter.
    pub(crate) mutations: Option<&'a MutationQuota>,
    /// Who the requester is.
    pub(crate) principal: &'a Principal,
    /// Whether a broker forwarded the request in an envelope.
    pub(crate) is_forwarded: bool,
    /// To be asked for its own sessions of brokers.
    pub(crate) store: &'a dyn Store,
    pub(crate) entropy: &'a dyn Entropy,
    pub(crate) now: Now,
    pub(crate) node_id: BrokerId,
}

impl<'a> DecisionContext<'a> {
    /// A decision on an image, whose first record will be at an offset.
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
            authorizer: inputs.authorizer,
            access: Access::trusted(&image.security_and_quotas().access_control),
            mutations: None,
            principal: &NOBODY,
            is_forwarded: false,
            store,
            entropy: inputs.entropy,
            now: inputs.now,
            node_id: inputs.node_id,
        }
    }
}

impl<'a> DecisionContext<'a> {
    /// The same, where clients may only change what their quotas allow.
    pub(crate) fn within(self, mutations: &'a MutationQuota) -> Self {
        let mutations = Some(mutations);
        Self { mutations, ..self }
    }

    pub(crate) fn cluster(&self) -> Cluster<'a> {
        Cluster {
            image: self.image,
            settings: self.settings,
        }
    }

    /// Which brokers cannot reach each other. Reports are confirmed after a session, or sooner if
    /// the leader would otherwise shrink the ISR first.
    pub(crate) fn connectivity(&self) -> Connectivity {
        let session = self.sessions.timeout();
        let window = self
            .node
            .map_or(session, |node| session.min(node.replica.lag_time_max / 3));
        self.sessions.connectivity(window, self.now.instant)
    }

    /// Eight unpredictable bytes.
    pub(crate) fn random(&self) -> u64 {
        let mut bytes = [0; 8];
        self.entropy.fill(&mut bytes);
        u64::from_be_bytes(bytes)
    }
}

/// What the controller remembers once a decision is committed.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum After {
    Nothing,
    /// A broker registered.
    Registered(BrokerId),
    /// A broker was not registered.
    RegistrationRefused(BrokerId, RegistrationError),
    /// A broker was answered that it may stop.
    MayStop(BrokerId),
    /// A broker's leaderships were moved away.
    HandedOver(BrokerId),
    /// Brokers were fenced.
    Fenced(Vec<BrokerId>),
    /// There is more of the same to decide.
    Again(Sweep),
    /// The controller's own first records are there.
    Activated,
}

/// What is done for all partitions, a part at a time.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Sweep {
    Leaderless,
    Preferred,
    Recoveries,
}

/// A decision, with the answer that leaves when it is committed.
pub(crate) struct Decided {
    pub(crate) records: Vec<Record>,
    pub(crate) reply: Option<Reply>,
    pub(crate) after: After,
    /// What it takes of the quota of a client.
    pub(crate) taken: Option<Taken>,
}

/// Partitions that a client created or deleted.
pub(crate) struct Taken {
    pub(crate) client: QuotaClient,
    pub(crate) count: f64,
}

impl Taken {
    /// What is decided again after a cut commit counts twice: that is rare, and only slows the client.
    pub(crate) fn take_from(quota: &mut MutationQuota, taken: Option<Self>, now: Instant) {
        if let Some(Self { client, count }) = taken {
            quota.take(client.name(), count, now);
        }
    }
}

/// A client as quotas distinguish it: its principal and its client id.
#[derive(Clone, Debug)]
pub(crate) struct QuotaClient(pub(crate) Arc<Principal>, pub(crate) Option<Text>);

impl QuotaClient {
    pub(crate) fn of(incoming: &Incoming<'_>) -> Self {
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

impl Decided {
    /// Records that nobody waits for.
    pub(crate) fn silent(records: Vec<Record>, after: After) -> Self {
        Self {
            records,
            reply: None,
            after,
            taken: None,
        }
    }
}

/// Something to decide. It may be decided more than once: what a cut left out is decided again.
pub(crate) trait Job: Send + Debug {
    fn decide(&self, context: &DecisionContext<'_>) -> Decided;

    /// The administrative request that the job's records are attributed to. `None` for the cluster's own work.
    fn origin(&self) -> Option<&Origin> {
        None
    }

    /// Whom to answer.
    fn reply_to(&self) -> Option<ReplyTo>;

    /// The answer when nothing can be decided here.
    fn refuse(&self, error: ErrorCode) -> Option<Reply>;
}

/// What a decision on a request comes to.
pub(crate) struct Outcome<R> {
    pub(crate) records: Vec<Record>,
    pub(crate) response: R,
    pub(crate) after: After,
}

impl<R> Outcome<R> {
    pub(crate) fn new(records: Vec<Record>, response: R) -> Self {
        Self {
            records,
            response,
            after: After::Nothing,
        }
    }

    pub(crate) fn answer(response: R) -> Self {
        Self::new(Vec::new(), response)
    }
}

/// The permission that a request needs.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Needs {
    /// One for all of it: an operation on the cluster.
    Cluster(Operation),
    /// One for each resource that it names, which the decision looks after.
    EachResource,
}

/// A request that only the active controller answers, by a decision.
pub(crate) trait Decide: Request + Send + Debug {
    /// What the requester has to be allowed. Whatever does not say so changes the cluster.
    const NEEDS: Needs = Needs::Cluster(Operation::Alter);

    fn decide(&self, version: i16, context: &DecisionContext<'_>) -> Outcome<Self::Response>;

    /// Since which version clients know that a quota refuses a change. None for requests that no quota limits.
    const QUOTA_REFUSES_SINCE: Option<i16> = None;

    /// Answers that a quota has refused changes, and for how many milliseconds the client is throttled.
    fn note_quota(
        _response: &mut Self::Response,
        _refused: &RefusedTopics,
        _throttle_time_ms: i32,
    ) {
    }

    /// The same error for all that was asked.
    fn refuse(&self, error: ErrorCode) -> Self::Response;
}

/// A [`Decide`] on its way.
#[derive(Debug)]
pub(crate) struct Requested<R> {
    pub(crate) request: R,
    pub(crate) to: ReplyTo,
    pub(crate) requester: Requester,
    pub(crate) origin: Origin,
    pub(crate) client: QuotaClient,
}

impl<R: Decide> Requested<R> {
    /// Takes out of a decision what the client has no quota for.
    fn keep_to_quota(
        &self,
        context: &DecisionContext<'_>,
        outcome: &mut Outcome<R::Response>,
    ) -> Option<Taken> {
        let (since, quota) = (R::QUOTA_REFUSES_SINCE?, context.mutations?);
        let (refuses, client) = (self.to.version >= since, self.client.clone());
        let mut allowance = quota.allowance(client.name(), refuses, context.now.instant);
        let refused = RefusedTopics::take_out(context.image, &mut outcome.records, &mut allowance);
        let time = allowance.throttle_time().as_millis();
        let time = i32::try_from(time).unwrap_or(i32::MAX);
        R::note_quota(&mut outcome.response, &refused, time);
        let count = allowance.taken();
        Some(Taken { client, count })
    }

    /// Looks at the permissions that hold when the decision is made: one that was removed before does not count any more.
    fn is_allowed(&self, access: Access<'_>) -> bool {
        let Needs::Cluster(operation) = R::NEEDS else {
            return true;
        };
        access.check(operation, Resource::CLUSTER).is_ok()
    }
}

impl<R: Decide> Job for Requested<R> {
    fn decide(&self, context: &DecisionContext<'_>) -> Decided {
        let entries = &context.image.security_and_quotas().access_control;
        let access = Access::new(context.authorizer, &self.requester, entries);
        if !self.is_allowed(access) {
            let refusal = self.request.refuse(ErrorCode::ClusterAuthorizationFailed);
            return Decided {
                records: Vec::new(),
                reply: Some(self.to.reply(&refusal)),
                after: After::Nothing,
                taken: None,
            };
        }
        let context = DecisionContext {
            access,
            principal: &self.client.0,
            is_forwarded: self.to.envelope.is_some(),
            ..*context
        };
        let mut outcome = self.request.decide(self.to.version, &context);
        let taken = self.keep_to_quota(&context, &mut outcome);
        let Outcome {
            records,
            response,
            after,
        } = outcome;
        if let Some(why) = context.store.cannot_store(&records) {
            tracing::error!("{} cannot be carried out: {why}", R::KEY);
            let refusal = self.request.refuse(ErrorCode::UnknownServerError);
            return Decided {
                records: Vec::new(),
                reply: Some(self.to.reply(&refusal)),
                after: After::Nothing,
                taken: None,
            };
        }
        Decided {
            records,
            reply: Some(self.to.reply(&response)),
            after,
            taken,
        }
    }

    fn origin(&self) -> Option<&Origin> {
        (R::NEEDS != Needs::Cluster(Operation::ClusterAction)).then_some(&self.origin)
    }

    fn reply_to(&self) -> Option<ReplyTo> {
        Some(self.to)
    }

    fn refuse(&self, error: ErrorCode) -> Option<Reply> {
        let response = self.request.refuse(error);
        Some(match error {
            ErrorCode::NotController => self.to.not_controller(&response),
            _ => self.to.reply(&response),
        })
    }
}
