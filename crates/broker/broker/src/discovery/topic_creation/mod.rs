//! Topics that are made on demand, and the requests that wait for them.
//!
//! Kafka answers "not there yet" and has the client ask again; here the request waits for the topic, which takes a few
//! milliseconds, and is answered with its leaders.

mod wanted;

use std::collections::BTreeMap;
use std::time::Duration;

use authorizer_core::{Change, Origin, Resource};
use environment::{CallError, ConnectionId};
use metadata::{Delta, Image};
use protocol::ErrorCode;
use protocol::messages::create_topics::{CreateTopicsRequest, CreateTopicsResponse};
use replicas::locked;
use replicas::runtime::calls::LANE_FORWARD;
use replicas::runtime::context::Context;
use replicas::runtime::deadlines::{Due, Task};
use replicas::runtime::sync::Mutex;
use types::{BrokerId, TopicName};

use super::Discovery;
use super::leader_queries::{LeaderQuery, WaitingRequest};
use crate::admin::topics::add_own_minimum;
use crate::api::request::Request;

/// How long a request waits for its topic before it is answered with what there is.
const PATIENCE: Duration = Duration::from_secs(2);
/// Errors that are remembered, so that the answer to a repeated request says why.
const REMEMBERED_MAX: usize = 100;

#[derive(Debug)]
struct Parked {
    request: WaitingRequest,
    origin: Origin,
    waits_for: Vec<TopicName>,
}

/// Topics that are being made. A leaf lock.
#[derive(Debug, Default)]
pub(crate) struct TopicCreation {
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    next: u64,
    parked: BTreeMap<u64, Parked>,
    /// Topics whose creation is in flight, with the request that caused it.
    under_way: BTreeMap<TopicName, Origin>,
    failed: BTreeMap<TopicName, ErrorCode>,
}

impl TopicCreation {
    /// A client hung up.
    pub(crate) fn forget(&self, connection: ConnectionId) {
        let mut state = locked(&self.state);
        state
            .parked
            .retain(|_, parked| !parked.request.is_of(connection));
    }
}

/// Has the controller make the topics that a request waits for, and answers it when they are there.
pub(crate) fn create_and_park(
    discovery: &Discovery,
    cx: &mut Context<'_>,
    request: &Request<'_>,
    query: LeaderQuery,
    waits_for: Vec<TopicName>,
) {
    let parked = Parked {
        request: WaitingRequest::new(request, query),
        origin: request.origin(),
        waits_for,
    };
    let (number, wanted) = {
        let mut state = locked(&discovery.topic_creation.state);
        let wanted: Vec<TopicName> = parked
            .waits_for
            .iter()
            .filter(|name| !state.under_way.contains_key(*name))
            .cloned()
            .collect();
        for name in &wanted {
            state.under_way.insert(name.clone(), parked.origin.clone());
            state.failed.remove(name);
        }
        state.next += 1;
        let number = state.next;
        state.parked.insert(number, parked);
        (number, wanted)
    };
    discovery
        .shared
        .deadlines
        .enter(cx.now.instant + PATIENCE, Due::Metadata(number), cx.out);
    if wanted.is_empty() {
        // They may have appeared between the look and the wait.
        return answer_parked(discovery, cx);
    }
    ask_for_topics(discovery, cx, &wanted);
}

fn ask_for_topics(discovery: &Discovery, cx: &mut Context<'_>, wanted: &[TopicName]) {
    let image = discovery.shared.image.load();
    // Fenced brokers count: the controller assigns replicas to them, and a replication factor that
    // was reduced during an outage would stay reduced.
    let registered = image.brokers().len();
    let mut topics: Vec<_> = wanted
        .iter()
        .map(|name| wanted::wanted(&discovery.shared.config, name.as_str(), registered))
        .collect();
    add_own_minimum(&discovery.shared, &mut topics);
    let timeout_ms = i32::try_from(PATIENCE.as_millis()).unwrap_or(i32::MAX);
    let request = CreateTopicsRequest {
        topics,
        timeout_ms,
        validate_only: false,
    };
    let to = discovery.shared.controllers.target(LANE_FORWARD, PATIENCE);
    let controller = to.node;
    discovery
        .calls
        .ask(cx, to, request, move |discovery, cx, answer| {
            on_topics_created(discovery, cx, controller, answer);
        });
}

fn on_topics_created(
    discovery: &Discovery,
    cx: &mut Context<'_>,
    controller: BrokerId,
    answer: Result<CreateTopicsResponse, CallError>,
) {
    let not_controller = ErrorCode::NotController.code();
    let answer = answer.ok().filter(|response| {
        let mut topics = response.topics.iter();
        topics.all(|topic| topic.error_code != not_controller)
    });
    let Some(response) = answer else {
        // Nobody knows whether they are made: the controller that is there is asked again, for what is waited for.
        discovery.shared.controllers.not_active(controller, None);
        locked(&discovery.topic_creation.state).under_way.clear();
        let at = cx.now.instant + discovery.shared.controllers.pause();
        discovery
            .shared
            .deadlines
            .enter(at, Due::Task(Task::Creation), cx.out);
        return;
    };
    let mut state = locked(&discovery.topic_creation.state);
    for topic in response.topics {
        let name = TopicName::trusted(&topic.name);
        let origin = state.under_way.remove(&name);
        match ErrorCode::from_code(topic.error_code) {
            Some(ErrorCode::None) => {
                // The controller attributes the creation to this broker; only the broker knows the client.
                if let Some(origin) = origin {
                    let created = Resource::topic(name.as_str());
                    origin.record_changes([Change::of("auto_create_topic", created)]);
                }
            }
            Some(ErrorCode::TopicAlreadyExists) => {}
            error => {
                let code = error.map_or("UNKNOWN", ErrorCode::name);
                let why = topic.error_message.unwrap_or_default();
                tracing::warn!(topic = %name, "cannot create a topic on demand: {why} ({code})");
                if state.failed.len() < REMEMBERED_MAX {
                    state
                        .failed
                        .insert(name, error.unwrap_or(ErrorCode::UnknownServerError));
                }
            }
        }
    }
    drop(state);
    answer_parked(discovery, cx);
}

/// Asks again for the topics that are waited for and not under way.
pub(crate) fn resume(discovery: &Discovery, cx: &mut Context<'_>) {
    let image = discovery.shared.image.load();
    let wanted: Vec<TopicName> = {
        let mut state = locked(&discovery.topic_creation.state);
        let State {
            parked, under_way, ..
        } = &mut *state;
        let mut wanted = Vec::new();
        for parked in parked.values() {
            for name in &parked.waits_for {
                if image.topic(name.as_str()).is_none() && !under_way.contains_key(name) {
                    under_way.insert(name.clone(), parked.origin.clone());
                    wanted.push(name.clone());
                }
            }
        }
        wanted.sort();
        wanted
    };
    drop(image);
    if !wanted.is_empty() {
        ask_for_topics(discovery, cx, &wanted);
    }
}

/// Why a topic could not be made when it was last asked for; or that it is being made.
pub(crate) fn error_of(discovery: &Discovery, name: &str) -> Option<ErrorCode> {
    let state = locked(&discovery.topic_creation.state);
    let name = TopicName::trusted(name);
    if state.under_way.contains_key(&name) {
        return Some(ErrorCode::LeaderNotAvailable);
    }
    state.failed.get(&name).copied()
}

/// New metadata may contain what is waited for.
pub(crate) fn apply(discovery: &Discovery, cx: &mut Context<'_>, delta: &Delta) {
    if delta.topics.is_empty() || locked(&discovery.topic_creation.state).parked.is_empty() {
        return;
    }
    answer_parked(discovery, cx);
}

/// Answers every parked request whose topics are there, with leaders, or cannot be had.
fn answer_parked(discovery: &Discovery, cx: &mut Context<'_>) {
    let image = discovery.shared.image.load();
    let ready: Vec<Parked> = {
        let mut state = locked(&discovery.topic_creation.state);
        let State { parked, failed, .. } = &mut *state;
        let done = |name: &TopicName| failed.contains_key(name) || has_leaders(&image, name);
        let ready: Vec<u64> = parked
            .iter()
            .filter(|(_, parked)| parked.waits_for.iter().all(&done))
            .map(|(number, _)| *number)
            .collect();
        ready
            .into_iter()
            .filter_map(|number| parked.remove(&number))
            .collect()
    };
    for parked in ready {
        parked.request.answer(discovery, cx);
    }
}

/// The time of a parked request is over.
pub(crate) fn expire(discovery: &Discovery, cx: &mut Context<'_>, number: u64) {
    let parked = locked(&discovery.topic_creation.state)
        .parked
        .remove(&number);
    if let Some(parked) = parked {
        parked.request.answer(discovery, cx);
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
