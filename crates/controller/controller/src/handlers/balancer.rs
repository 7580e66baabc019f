//! The balancer's status query, which brokers forward as DescribeConfigs (32), and the validation
//! of changes to its settings.

use authorizer_core::{Operation, Resource};
use balancer_core::STATUS_KEY;
use controller_core::{
    AlterConfigError, AlterConfigResults, BalancerRejection, ConfigAlteration, Decision, NewValues,
};
use environment::Reply;
use metadata::{Config, ConfigResource, Image};
use protocol::ErrorCode;
use protocol::messages::describe_configs::{
    DescribeConfigsRequest, DescribeConfigsResourceResult, DescribeConfigsResponse,
    DescribeConfigsResult,
};
use settings::BalancerConfig;
use types::{BrokerId, Now};

use super::{IncomingRequest, request_job};
use crate::balancer::Balancer;
use crate::job::{Decide, DecisionContext, Outcome, RequestJob, RequiredPermission};
use crate::state::State;

/// `DEFAULT_CONFIG` in Kafka's `DescribeConfigsResponse.ConfigSource`.
const DEFAULT_SOURCE: i8 = 5;

/// The settings that start or stop moves. Like a reassignment, changing them requires `Alter`.
const KEYS_REQUIRING_ALTER: [&str; 3] = [
    BalancerConfig::MODE,
    BalancerConfig::DRAIN_BROKERS,
    BalancerConfig::REQUEST,
];

/// Returns whether a request asks for the balancer's status and nothing else.
fn is_status_query(request: &DescribeConfigsRequest) -> bool {
    let [resource] = request.resources.as_slice() else {
        return false;
    };
    matches!(resource.configuration_keys.as_deref(), Some([key]) if key.as_str() == STATUS_KEY)
}

pub(super) fn describe_status(
    state: &mut State,
    now: Now,
    job: Box<RequestJob<DescribeConfigsRequest>>,
) -> Reply {
    if !is_status_query(&job.request) {
        return Reply::Close("controllers describe only the balancer status".to_owned());
    }
    let access = state.access(&job.requester);
    if !state.is_active() || !access.may(Operation::DescribeConfigs, Resource::CLUSTER) {
        return state.submit(now, job);
    }
    let job = state.balancer.hold_query(job, now.instant);
    job.map_or(Reply::Later, |job| state.submit(now, job))
}

impl Decide for DescribeConfigsRequest {
    const REQUIRED_PERMISSION: RequiredPermission =
        RequiredPermission::Cluster(Operation::DescribeConfigs);

    fn decide(&self, _: i16, context: &DecisionContext<'_>) -> Outcome<DescribeConfigsResponse> {
        let mut status = context.balancer.status(context.image, context.now.instant);
        for drain in &mut status.drains {
            let broker = BrokerId(drain.broker);
            drain.is_voter = context.settings.voters.contains(&broker);
            drain.is_unregistered = context.image.broker(broker).is_none();
        }
        let mut response = self.error_response(ErrorCode::None);
        for result in &mut response.results {
            result.configs.push(DescribeConfigsResourceResult {
                name: STATUS_KEY.into(),
                value: Some(status.encode().into()),
                read_only: true,
                config_source: DEFAULT_SOURCE,
                ..DescribeConfigsResourceResult::default()
            });
        }
        Outcome::without_records(response)
    }

    fn error_response(&self, error: ErrorCode) -> DescribeConfigsResponse {
        let results = self.resources.iter().map(|it| DescribeConfigsResult {
            error_code: error.code(),
            error_message: None,
            resource_type: it.resource_type,
            resource_name: it.resource_name.clone(),
            configs: Vec::new(),
        });
        DescribeConfigsResponse {
            results: results.collect(),
            ..DescribeConfigsResponse::default()
        }
    }
}

/// A request that can change the balancer's settings.
pub(super) trait AltersConfigs: Decide + 'static {
    /// Returns the changes to the cluster defaults, whose values are `current`. Returns `None` if
    /// there are none, or they are malformed.
    fn new_cluster_defaults(&self, current: &Config) -> Option<NewValues>;

    /// Returns the balancer settings that would result from the request.
    fn proposed_config(&self, balancer: &Balancer, image: &Image) -> Option<BalancerConfig> {
        let empty = Config::new();
        let current = image
            .config(&ConfigResource::all_brokers())
            .unwrap_or(&empty);
        let values = self.new_cluster_defaults(current)?;
        Some(balancer.proposed_config(|key| match values.get(key) {
            Some(altered) => altered.as_deref(),
            None => current.get(key).map(|value| &**value),
        }))
    }

    /// Returns the first of [`KEYS_REQUIRING_ALTER`] whose stored value the request would change.
    fn key_requiring_alter(&self, image: &Image) -> Option<&'static str> {
        let empty = Config::new();
        let current = image.config(&ConfigResource::all_brokers());
        let current = current.unwrap_or(&empty);
        let values = self.new_cluster_defaults(current)?;
        KEYS_REQUIRING_ALTER.into_iter().find(|&key| {
            let stored = current.get(key).map(|value| &**value);
            values.get(key).is_some_and(|new| new.as_deref() != stored)
        })
    }
}

/// Queues a change of settings. If it adds work for the balancer, the planner checks it first.
pub(super) fn submit_change<R: AltersConfigs>(
    state: &mut State,
    incoming: IncomingRequest<'_>,
) -> Reply {
    let now = incoming.now;
    let job = match request_job::<R>(state, incoming) {
        Ok(job) => job,
        Err(reply) => return reply,
    };
    let access = state.access(&job.requester);
    let may_hold = state.is_active()
        && access.may(Operation::AlterConfigs, Resource::CLUSTER)
        && access.may(Operation::Alter, Resource::CLUSTER);
    let proposed = job.request.proposed_config(&state.balancer, state.image());
    let Some(proposed) = proposed.filter(|_| may_hold) else {
        return state.submit(now, job);
    };
    let job = state.balancer.hold_change(job, proposed, now.instant);
    job.map_or(Reply::Later, |job| state.submit(now, job))
}

/// Checks that the client may change the balancer's settings, and that the new work can be done.
fn check_change(
    request: &impl AltersConfigs,
    context: &DecisionContext<'_>,
) -> Result<(), BalancerRejection> {
    let (balancer, image) = (context.balancer, context.image);
    if let Some(key) = request.key_requiring_alter(image) {
        let checked = context.access.check(Operation::Alter, Resource::CLUSTER);
        checked.map_err(|_| BalancerRejection::NotAuthorized(key))?;
    }
    match request.proposed_config(balancer, image) {
        Some(proposed) => balancer.check_change(image, &proposed, context.now.instant),
        None => Ok(()),
    }
}

/// Calls `decide`, but rejects the change to the cluster defaults if it fails [`check_change`].
pub(super) fn decide_if_feasible<T: Clone>(
    request: &impl AltersConfigs,
    context: &DecisionContext<'_>,
    alterations: &[ConfigAlteration<T>],
    decide: impl Fn(&[ConfigAlteration<T>]) -> Decision<AlterConfigResults>,
) -> Decision<AlterConfigResults> {
    let decision = decide(alterations);
    let all_brokers = ConfigResource::all_brokers();
    let mut results = alterations.iter().zip(&decision.outcome);
    let accepted = results.position(|(it, result)| it.resource == all_brokers && result.is_ok());
    let Some(index) = accepted else {
        return decision;
    };
    let Err(rejection) = check_change(request, context) else {
        return decision;
    };
    let mut others = alterations.to_vec();
    others.remove(index);
    let mut decision = decide(&others);
    let error = AlterConfigError::Balancer(rejection);
    decision.outcome.insert(index, Err(error));
    decision
}
