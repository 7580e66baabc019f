//! Admin requests on their way to the active controller, in an envelope with the client's name (KIP-590).

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use codec::Text;
use environment::{CallError, ConnectionInfo, Output, Reply};
use metadata::ConfigResource;
use protocol::messages::create_topics::CreateTopicsRequest;
use protocol::messages::create_topics::request::{CreatableTopic, CreatableTopicConfig};
use protocol::messages::delete_topics::response::DeletableTopicResult;
use protocol::messages::delete_topics::{DeleteTopicsRequest, DeleteTopicsResponse};
use protocol::messages::envelope::{EnvelopeRequest, EnvelopeResponse};
use protocol::{
    ErrorCode, decode_request, decode_request_header, encode_principal, encode_request,
};
use replicas::locked;
use replicas::runtime::calls::LANE_FORWARD;
use replicas::runtime::context::Context;
use replicas::runtime::deadlines::{Due, Task};
use replicas::runtime::return_address::ReturnAddress;
use replicas::runtime::sync::Mutex;
use types::{BrokerId, Instant, Offset, Uuid};

use super::alter_configs::{Refused, complete};
use crate::api::request::Request;
use crate::broker::Broker;
use crate::cluster::metadata_log;

/// How long an answer waits for its change to be applied here.
const APPLY_PATIENCE: Duration = Duration::from_secs(1);

const MIN_IN_SYNC_REPLICAS: &str = "min.insync.replicas";

/// Requests that a controller has not answered yet, or whose change is not applied here yet. A leaf lock.
#[derive(Debug, Default)]
pub(crate) struct Forwarding {
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    next: u64,
    open: BTreeMap<u64, Forwarded>,
}

#[derive(Debug)]
struct Forwarded {
    to: ReturnAddress,
    /// It changes nothing.
    reads: bool,
    envelope: EnvelopeRequest,
    deadline: Instant,
    /// It found no controller and is sent again later.
    idle: bool,
    /// The controller's answer, and the end of the metadata log that this broker must have applied before the client gets it:
    /// a client that changes something through a broker sees the change when it asks that broker next.
    answer: Option<(Reply, Option<Offset>)>,
    /// What this broker has refused of it: the answer is completed with that.
    refused: Refused,
}

/// Sends a client's request on; the controller's answer goes back as it comes.
pub(crate) fn forward(
    broker: &Broker,
    cx: &mut Context<'_>,
    request: &Request<'_>,
    frame: Bytes,
    reads: bool,
) -> Reply {
    send(
        broker,
        cx,
        request.from,
        request.to,
        frame,
        (reads, Refused::new()),
    )
}

/// As [`forward`], where this broker has refused a part of a change.
pub(crate) fn forward_part(
    broker: &Broker,
    cx: &mut Context<'_>,
    from: &ConnectionInfo,
    to: ReturnAddress,
    frame: Bytes,
    refused: Refused,
) -> Reply {
    send(broker, cx, from, to, frame, (false, refused))
}

fn send(
    broker: &Broker,
    cx: &mut Context<'_>,
    from: &ConnectionInfo,
    to: ReturnAddress,
    frame: Bytes,
    (reads, refused): (bool, Refused),
) -> Reply {
    let principal = match encode_principal(&from.principal) {
        Ok(principal) => principal,
        Err(error) => return Reply::Close(format!("a request cannot be forwarded: {error}")),
    };
    let envelope = EnvelopeRequest {
        request_data: frame,
        request_principal: Some(principal),
        client_host_address: Bytes::from(address_bytes(&from.host)),
    };
    let deadline = cx.now.instant + broker.shared.config.request_timeout;
    let number = {
        let mut state = locked(&broker.forwarding.state);
        state.next += 1;
        let number = state.next;
        let forwarded = Forwarded {
            to,
            reads,
            envelope: envelope.clone(),
            deadline,
            idle: false,
            answer: None,
            refused,
        };
        state.open.insert(number, forwarded);
        number
    };
    send_envelope(broker, cx, number, &envelope, deadline);
    Reply::Later
}

/// A request for new topics, which get `min.insync.replicas` of this broker's file unless they have their own.
pub(crate) fn add_own_minimum_to_request(
    broker: &Broker,
    _: &Request<'_>,
    frame: Bytes,
) -> Result<Bytes, Reply> {
    let changed = || {
        own_minimum(broker)?;
        let (header, reader) = decode_request_header(frame.clone()).ok()?;
        let mut body = decode_request::<CreateTopicsRequest>(&header, reader).ok()?;
        add_own_minimum(broker, &mut body.topics);
        let client = header.client_id.as_ref().map(Text::as_str);
        let (version, correlation) = (header.api_version, header.correlation_id);
        let encoded = encode_request(version, correlation, client, &body).ok()?;
        encoded.into_bytes().ok()
    };
    Ok(changed().unwrap_or(frame))
}

/// Adds `min.insync.replicas` of this broker's file to topics that do not name it.
pub(crate) fn add_own_minimum(broker: &Broker, topics: &mut [CreatableTopic]) {
    let Some(minimum) = own_minimum(broker) else {
        return;
    };
    for topic in topics {
        let mut configs = topic.configs.iter();
        if !configs.any(|config| config.name.as_str() == MIN_IN_SYNC_REPLICAS) {
            topic.configs.push(CreatableTopicConfig {
                name: MIN_IN_SYNC_REPLICAS.into(),
                value: Some(minimum.into()),
            });
        }
    }
}

/// `min.insync.replicas` of this broker's file, where the controllers are other nodes, whose files may not have it, and
/// nobody has set another value for all brokers. Leader and controller need the same value, so it becomes the topic's own.
fn own_minimum(broker: &Broker) -> Option<&str> {
    let minimum = broker.shared.config.set_value(MIN_IN_SYNC_REPLICAS)?;
    if broker.shared.config.roles.controller || broker.shared.config.zookeeper.is_some() {
        return None;
    }
    let image = broker.shared.image.load();
    let all_brokers = image.config(&ConfigResource::all_brokers());
    let at_run_time = all_brokers.and_then(|config| config.get(MIN_IN_SYNC_REPLICAS));
    // A new cluster records the default.
    let is_default = |value: &str| {
        let setting = settings::broker_setting(MIN_IN_SYNC_REPLICAS);
        setting.is_some_and(|setting| setting.is_default(value))
    };
    at_run_time
        .is_none_or(|value| is_default(value))
        .then_some(minimum)
}

fn send_envelope(
    broker: &Broker,
    cx: &mut Context<'_>,
    number: u64,
    envelope: &EnvelopeRequest,
    deadline: Instant,
) {
    let left = deadline.since(cx.now.instant).max(Duration::from_millis(1));
    let to = broker.shared.controllers.target(LANE_FORWARD, left);
    let controller = to.node;
    broker
        .calls
        .ask(cx, to, envelope.clone(), move |broker, cx, answer| {
            on_forwarded(broker, cx, (controller, number), answer);
        });
}

fn on_forwarded(
    broker: &Broker,
    cx: &mut Context<'_>,
    (controller, number): (BrokerId, u64),
    answer: Result<EnvelopeResponse, CallError>,
) {
    let answered = match answer {
        Ok(response) if response.error_code == ErrorCode::None.code() => response.response_data,
        Ok(response) if response.error_code != ErrorCode::NotController.code() => {
            let error = ErrorCode::from_code(response.error_code);
            let error = error.map_or("an unknown error", ErrorCode::name);
            let forwarded = locked(&broker.forwarding.state).open.remove(&number);
            if let Some(forwarded) = forwarded {
                let why = format!("the controller rejected the forwarded request: {error}");
                cx.out
                    .push(Output::Reply(forwarded.to.id, Reply::Close(why)));
            }
            return;
        }
        Ok(_) | Err(_) => None,
    };
    match answered {
        Some(frame) => on_controller_answer(broker, cx, number, frame),
        None => {
            broker.shared.controllers.not_active(controller, None);
            keep_for_later(broker, cx, number);
        }
    }
}

/// Sends the controller's answer on: what only reads at once, what changes something when the change is applied here.
fn on_controller_answer(broker: &Broker, cx: &mut Context<'_>, number: u64, frame: Bytes) {
    let mut state = locked(&broker.forwarding.state);
    let Some(forwarded) = state.open.get_mut(&number) else {
        return;
    };
    let reply = complete(forwarded.to, frame, &forwarded.refused);
    if forwarded.reads {
        let id = forwarded.to.id;
        state.open.remove(&number);
        cx.out.push(Output::Reply(id, reply));
        return;
    }
    forwarded.answer = Some((reply, None));
    forwarded.deadline = forwarded.deadline.min(cx.now.instant + APPLY_PATIENCE);
    let deadline = forwarded.deadline;
    drop(state);
    broker
        .shared
        .deadlines
        .enter(deadline, Due::Task(Task::Forward), cx.out);
    metadata_log::ask_metadata_end(broker, cx, number);
}

/// The controller has said where the metadata log ends, at the earliest after the change of request `number`.
pub(crate) fn on_metadata_end(
    broker: &Broker,
    cx: &mut Context<'_>,
    number: u64,
    end: Option<Offset>,
) {
    let mut state = locked(&broker.forwarding.state);
    let Some(forwarded) = state.open.get_mut(&number) else {
        return;
    };
    if let Some((_, until)) = &mut forwarded.answer {
        *until = Some(end.unwrap_or(Offset::ZERO));
    }
    drop(state);
    release(broker, cx);
}

/// Sends the answers whose changes are applied here, or whose time is over.
pub(crate) fn release(broker: &Broker, cx: &mut Context<'_>) {
    let applied = broker.shared.image.load().position().offset.next();
    let mut state = locked(&broker.forwarding.state);
    let ready: Vec<u64> = state
        .open
        .iter()
        .filter(|(_, forwarded)| match &forwarded.answer {
            Some((_, until)) => {
                until.is_some_and(|until| until <= applied) || cx.now.instant >= forwarded.deadline
            }
            None => false,
        })
        .map(|(number, _)| *number)
        .collect();
    for number in ready {
        if let Some(forwarded) = state.open.remove(&number)
            && let Some((reply, _)) = forwarded.answer
        {
            cx.out.push(Output::Reply(forwarded.to.id, reply));
        }
    }
}

/// No controller took it: again in a moment, until its time is over.
fn keep_for_later(broker: &Broker, cx: &mut Context<'_>, number: u64) {
    let mut state = locked(&broker.forwarding.state);
    let Some(forwarded) = state.open.get_mut(&number) else {
        return;
    };
    let at = cx.now.instant + broker.shared.controllers.pause();
    if at >= forwarded.deadline {
        let id = forwarded.to.id;
        state.open.remove(&number);
        let why = "no active controller answered the forwarded request in time: check that a majority of the controllers is running";
        cx.out.push(Output::Reply(id, Reply::Close(why.into())));
        return;
    }
    forwarded.idle = true;
    drop(state);
    broker
        .shared
        .deadlines
        .enter(at, Due::Task(Task::Forward), cx.out);
}

/// Sends everything again that found no controller.
pub(crate) fn resend(broker: &Broker, cx: &mut Context<'_>) {
    release(broker, cx);
    let again: Vec<(u64, EnvelopeRequest, Instant)> = {
        let mut state = locked(&broker.forwarding.state);
        let idle = state
            .open
            .iter_mut()
            .filter(|(_, forwarded)| forwarded.idle);
        idle.map(|(number, forwarded)| {
            forwarded.idle = false;
            (*number, forwarded.envelope.clone(), forwarded.deadline)
        })
        .collect()
    };
    for (number, envelope, deadline) in again {
        send_envelope(broker, cx, number, &envelope, deadline);
    }
}

/// A client hung up: nobody waits for the answers any more.
pub(crate) fn forget(broker: &Broker, connection: environment::ConnectionId) {
    locked(&broker.forwarding.state)
        .open
        .retain(|_, forwarded| forwarded.to.id.connection != connection);
}

/// Answers where `delete.topic.enable` is false in the file of this broker, which the controllers' files may not have. Clients of
/// versions below 3 do not know the error code.
pub(crate) fn refuse_deletion_if_disabled(
    broker: &Broker,
    request: &Request<'_>,
    frame: Bytes,
) -> Result<Bytes, Reply> {
    match broker.shared.config.replica.delete_topics {
        true => Ok(frame),
        false => Err(refuse_deletion(request, frame)),
    }
}

fn refuse_deletion(request: &Request<'_>, frame: Bytes) -> Reply {
    let body = decode_request_header(frame)
        .ok()
        .and_then(|(header, reader)| decode_request::<DeleteTopicsRequest>(&header, reader).ok());
    let Some(body) = body else {
        return Reply::Close("a DeleteTopics request cannot be decoded".to_owned());
    };
    let error = match request.version() {
        ..3 => ErrorCode::InvalidRequest,
        _ => ErrorCode::TopicDeletionDisabled,
    };
    let by_name = body
        .topic_names
        .into_iter()
        .map(|name| (Some(name), Uuid::ZERO));
    let topics = body
        .topics
        .into_iter()
        .map(|topic| (topic.name, topic.topic_id));
    let responses = by_name
        .chain(topics)
        .map(|(name, topic_id)| DeletableTopicResult {
            name,
            topic_id,
            error_code: error.code(),
            error_message: Some(
                "Topic deletion is disabled: this broker runs with delete.topic.enable=false."
                    .into(),
            ),
        });
    request.reply(&DeleteTopicsResponse {
        responses: responses.collect(),
        ..DeleteTopicsResponse::default()
    })
}

/// The client's address as bytes; all zero where it is not an address.
fn address_bytes(host: &str) -> Vec<u8> {
    match host.parse() {
        Ok(std::net::IpAddr::V4(address)) => address.octets().to_vec(),
        Ok(std::net::IpAddr::V6(address)) => address.octets().to_vec(),
        Err(_) => vec![0; 4],
    }
}
