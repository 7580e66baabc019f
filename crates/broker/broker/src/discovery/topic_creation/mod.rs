//! Automatic topic creation.
//!
//! Kafka responds with a retriable error while the topic is being created. Highwater parks the
//! request until the topic has leaders, which takes a few milliseconds and saves the client a
//! retry.

mod topic_spec;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use authorizer_core::{Change, Origin, Resource};
use environment::{CallError, ConnectionId};
use metadata::{Delta, Image};
use protocol::ErrorCode;
use protocol::messages::create_topics::{
    CreatableTopic, CreateTopicsRequest, CreateTopicsResponse,
};
use replicas::locked;
use replicas::runtime::calls::LANE_FORWARD;
use replicas::runtime::context::Context;
use replicas::runtime::deadlines::{Task, TimerEvent};
use replicas::runtime::sync::Mutex;
use types::{BrokerId, TopicName};

use super::Discovery;
use super::leader_queries::{LeaderQuery, WaitingRequest};
use crate::admin::topics::add_local_min_isr;
use crate::api::request::Request;
use crate::groups::streams_group_heartbeat::TopicCreator;

/// Maximum time that a request waits for its topics before the broker responds without them.
const CREATION_TIMEOUT: Duration = Duration::from_secs(2);
/// Size limit of the error cache. Above it, errors that no request is waiting for are evicted.
const CACHED_ERRORS_MAX: usize = 100;

#[derive(Debug)]
struct ParkedRequest {
    request: WaitingRequest,
    origin: Origin,
    awaited_topics: Vec<TopicName>,
}

/// Topics that are being created and the requests waiting for them. Its mutex is a leaf lock.
#[derive(Debug, Default)]
pub(crate) struct TopicCreation {
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    last_request_number: u64,
    parked: BTreeMap<u64, ParkedRequest>,
    /// Topics whose creation is in flight, with the client's request that caused it, if any.
    in_flight: BTreeMap<TopicName, Option<Origin>>,
    errors: BTreeMap<TopicName, ErrorCode>,
}

impl TopicCreation {
    /// Drops the parked requests of a closed connection.
    pub(crate) fn remove_connection(&self, connection: ConnectionId) {
        let mut state = locked(&self.state);
        state
            .parked
            .retain(|_, parked| !parked.request.is_from(connection));
    }
}

/// Requests the creation of the topics in `waits_for`, and parks the request until they exist.
pub(crate) fn create_and_park(
    discovery: &Discovery,
    cx: &mut Context<'_>,
    request: &Request<'_>,
    query: LeaderQuery,
    waits_for: Vec<TopicName>,
) {
    let parked = ParkedRequest {
        request: WaitingRequest::new(request, query),
        origin: request.origin(),
        awaited_topics: waits_for,
    };
    let (number, to_create) = {
        let mut state = locked(&discovery.topic_creation.state);
        let to_create: Vec<TopicName> = parked
            .awaited_topics
            .iter()
            .filter(|name| !state.in_flight.contains_key(*name))
            .cloned()
            .collect();
        for name in &to_create {
            state
                .in_flight
                .insert(name.clone(), Some(parked.origin.clone()));
            state.errors.remove(name);
        }
        state.last_request_number += 1;
        let number = state.last_request_number;
        state.parked.insert(number, parked);
        (number, to_create)
    };
    discovery.shared.deadlines.schedule(
        cx.now.instant + CREATION_TIMEOUT,
        TimerEvent::Metadata(number),
        cx.out,
    );
    if to_create.is_empty() {
        // The topics may have appeared between the lookup and parking.
        return respond_to_ready(discovery, cx);
    }
    send_create_topics(discovery, cx, &to_create);
}

fn send_create_topics(discovery: &Discovery, cx: &mut Context<'_>, to_create: &[TopicName]) {
    let image = discovery.shared.image.load();
    // Include fenced brokers. The controller assigns replicas to them too, and excluding them
    // during an outage could permanently lower the topic's replication factor.
    let registered = image.brokers().len();
    let topics: Vec<_> = to_create
        .iter()
        .map(|name| {
            topic_spec::creatable_topic(&discovery.shared.config, name.as_str(), registered)
        })
        .collect();
    send_request(discovery, cx, topics);
}

/// Requests the creation of a coordinator's topic, without waiting for it.
pub(crate) fn create_internal_topic(discovery: &Discovery, cx: &mut Context<'_>, name: &str) {
    let name = TopicName::trusted(name);
    let is_new = locked(&discovery.topic_creation.state)
        .in_flight
        .insert(name.clone(), None)
        .is_none();
    if is_new {
        send_create_topics(discovery, cx, &[name]);
    }
}

/// Requests the creation of topics, without waiting for them. [`last_error`] reports failures.
pub(crate) fn create_topics(
    discovery: &Discovery,
    cx: &mut Context<'_>,
    mut topics: Vec<CreatableTopic>,
    origin: Option<&Origin>,
) {
    let mut state = locked(&discovery.topic_creation.state);
    topics.retain(|topic| {
        let name = TopicName::trusted(&topic.name);
        state.errors.remove(&name);
        state.in_flight.insert(name, origin.cloned()).is_none()
    });
    drop(state);
    if !topics.is_empty() {
        send_request(discovery, cx, topics);
    }
}

/// Returns the error of the last attempt to create a topic, unless another is in flight.
pub(crate) fn last_error(discovery: &Discovery, name: &str) -> Option<ErrorCode> {
    locked(&discovery.topic_creation.state)
        .errors
        .get(name)
        .copied()
}

impl TopicCreator for Discovery {
    fn last_error(&self, name: &str) -> Option<ErrorCode> {
        last_error(self, name)
    }

    fn create(&self, cx: &mut Context<'_>, request: &Request<'_>, topics: Vec<CreatableTopic>) {
        create_topics(self, cx, topics, Some(&request.origin()));
    }
}

fn send_request(discovery: &Discovery, cx: &mut Context<'_>, mut topics: Vec<CreatableTopic>) {
    add_local_min_isr(&discovery.shared, &mut topics);
    let timeout_ms = i32::try_from(CREATION_TIMEOUT.as_millis()).unwrap_or(i32::MAX);
    let request = CreateTopicsRequest {
        topics,
        timeout_ms,
        validate_only: false,
    };
    let to = discovery
        .shared
        .controllers
        .target(LANE_FORWARD, CREATION_TIMEOUT);
    let controller = to.node;
    discovery
        .calls
        .send(cx, to, request, move |discovery, cx, result| {
            on_topics_created(discovery, cx, controller, result);
        });
}

fn on_topics_created(
    discovery: &Discovery,
    cx: &mut Context<'_>,
    controller: BrokerId,
    call_result: Result<CreateTopicsResponse, CallError>,
) {
    let not_controller = ErrorCode::NotController.code();
    let accepted = call_result.ok().filter(|response| {
        let mut topics = response.topics.iter();
        topics.all(|topic| topic.error_code != not_controller)
    });
    let Some(response) = accepted else {
        // The outcome is unknown. Resend the topics that still have waiting requests to the active
        // controller.
        discovery
            .shared
            .controllers
            .note_not_active(controller, None);
        locked(&discovery.topic_creation.state).in_flight.clear();
        let at = cx.now.instant + discovery.shared.controllers.retry_delay();
        discovery
            .shared
            .deadlines
            .schedule(at, TimerEvent::Task(Task::Creation), cx.out);
        return;
    };
    let mut state = locked(&discovery.topic_creation.state);
    let mut errors = Vec::new();
    for topic in response.topics {
        let name = TopicName::trusted(&topic.name);
        let origin = state.in_flight.remove(&name).flatten();
        match ErrorCode::from_code(topic.error_code) {
            Some(ErrorCode::None) => {
                // Record the change here: the controller attributes it to this broker, and does not
                // know the client.
                if let Some(origin) = origin {
                    let created = Resource::topic(name.as_str());
                    origin.record_changes([Change::of("auto_create_topic", created)]);
                }
            }
            Some(ErrorCode::TopicAlreadyExists) => {}
            error => {
                let code = error.map_or("UNKNOWN", ErrorCode::name);
                let reason = topic.error_message.unwrap_or_default();
                tracing::warn!(topic = %name, "cannot create a topic on demand: {reason} ({code})");
                errors.push((name, error.unwrap_or(ErrorCode::UnknownServerError)));
            }
        }
    }
    let State {
        parked,
        errors: failed,
        ..
    } = &mut *state;
    let awaited = parked.values().flat_map(|parked| &parked.awaited_topics);
    cache_errors(failed, errors, awaited);
    drop(state);
    respond_to_ready(discovery, cx);
}

/// Adds `errors` to `cache`. If the cache would overflow, first evicts the topics that are not in
/// `awaited`. Awaited topics are kept because a parked request needs their errors to complete.
fn cache_errors<'a>(
    cache: &mut BTreeMap<TopicName, ErrorCode>,
    errors: Vec<(TopicName, ErrorCode)>,
    awaited: impl IntoIterator<Item = &'a TopicName>,
) {
    if cache.len() + errors.len() > CACHED_ERRORS_MAX {
        let awaited: BTreeSet<_> = awaited.into_iter().collect();
        cache.retain(|name, _| awaited.contains(name));
    }
    cache.extend(errors);
}

/// Retries topic creation for parked requests, skipping topics that exist or are already being
/// created.
pub(crate) fn retry_creation(discovery: &Discovery, cx: &mut Context<'_>) {
    let image = discovery.shared.image.load();
    let to_create: Vec<TopicName> = {
        let mut state = locked(&discovery.topic_creation.state);
        let State {
            parked,
            in_flight: pending_topics,
            ..
        } = &mut *state;
        let mut to_create = Vec::new();
        for parked in parked.values() {
            for name in &parked.awaited_topics {
                if image.topic(name.as_str()).is_none() && !pending_topics.contains_key(name) {
                    pending_topics.insert(name.clone(), Some(parked.origin.clone()));
                    to_create.push(name.clone());
                }
            }
        }
        to_create.sort();
        to_create
    };
    drop(image);
    if !to_create.is_empty() {
        send_create_topics(discovery, cx, &to_create);
    }
}

/// Returns LEADER_NOT_AVAILABLE while a topic is being created, or else the error of the last
/// failed attempt.
pub(crate) fn creation_error(discovery: &Discovery, name: &str) -> Option<ErrorCode> {
    let state = locked(&discovery.topic_creation.state);
    let name = TopicName::trusted(name);
    if state.in_flight.contains_key(&name) {
        return Some(ErrorCode::LeaderNotAvailable);
    }
    state.errors.get(&name).copied()
}

/// Completes the requests whose topics have appeared in new metadata.
pub(crate) fn apply(discovery: &Discovery, cx: &mut Context<'_>, delta: &Delta) {
    if delta.topics.is_empty() || locked(&discovery.topic_creation.state).parked.is_empty() {
        return;
    }
    respond_to_ready(discovery, cx);
}

/// Responds to each parked request whose topics all have leaders or could not be created.
fn respond_to_ready(discovery: &Discovery, cx: &mut Context<'_>) {
    let image = discovery.shared.image.load();
    let ready: Vec<ParkedRequest> = {
        let mut state = locked(&discovery.topic_creation.state);
        let State {
            parked,
            errors: failed,
            ..
        } = &mut *state;
        let done = |name: &TopicName| failed.contains_key(name) || has_leaders(&image, name);
        let ready: Vec<u64> = parked
            .iter()
            .filter(|(_, parked)| parked.awaited_topics.iter().all(&done))
            .map(|(number, _)| *number)
            .collect();
        ready
            .into_iter()
            .filter_map(|number| parked.remove(&number))
            .collect()
    };
    for parked in ready {
        parked.request.respond(discovery, cx);
    }
}

/// Responds to a parked request that has timed out.
pub(crate) fn expire(discovery: &Discovery, cx: &mut Context<'_>, number: u64) {
    let parked = locked(&discovery.topic_creation.state)
        .parked
        .remove(&number);
    if let Some(parked) = parked {
        parked.request.respond(discovery, cx);
    }
}

fn has_leaders(image: &Image, name: &TopicName) -> bool {
    image.topic(name.as_str()).is_some_and(|topic| {
        topic
            .partitions
            .values()
            .all(|partition| partition.has_leader())
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    const ERROR: ErrorCode = ErrorCode::InvalidReplicationFactor;

    fn topic_names(count: usize) -> Vec<TopicName> {
        (0..count)
            .map(|index| TopicName::trusted(&format!("topic-{index}")))
            .collect()
    }

    #[test]
    fn full_error_cache_evicts_only_topics_that_are_not_awaited() {
        let slow = TopicName::trusted("slow");
        let mut cache = BTreeMap::from([(slow.clone(), ERROR)]);
        for name in topic_names(3 * CACHED_ERRORS_MAX) {
            cache_errors(&mut cache, vec![(name.clone(), ERROR)], [&slow, &name]);
            assert_eq!(cache.get(&name), Some(&ERROR), "{name}");
            assert_eq!(cache.get(&slow), Some(&ERROR));
            assert!(cache.len() <= CACHED_ERRORS_MAX);
        }
    }

    #[test]
    fn error_cache_keeps_all_errors_of_large_request() {
        let names = topic_names(2 * CACHED_ERRORS_MAX);
        let errors = names.iter().map(|name| (name.clone(), ERROR)).collect();
        let mut cache = BTreeMap::new();
        cache_errors(&mut cache, errors, &names);
        assert_eq!(cache.len(), names.len());
    }
}
