//! Delays Metadata and FindCoordinator responses that would name an unreachable leader.
//!
//! A client that is given the address of a dead leader backs off for a long time before it
//! refreshes its metadata. Holding the response until the controller has elected a new leader takes
//! only tens of milliseconds.

mod fenced;

use std::sync::Arc;
use std::time::Duration;

use authorizer_core::Requester;
use environment::{ConnectionId, Output, Reply};
use metadata::{Image, Topic};
use protocol::messages::find_coordinator::FindCoordinatorRequest;
use protocol::messages::metadata::{MetadataRequest, MetadataRequestTopic};
use replicas::locked;
use replicas::runtime::context::Context;
use replicas::runtime::deadlines::{Task, TimerEvent};
use replicas::runtime::return_address::ReturnAddress;
use replicas::runtime::shared::Shared;
use replicas::runtime::sync::Mutex;
use types::{BrokerId, Instant, Now};

use super::Discovery;
use super::find_coordinator::{coordinator_response, internal_topic_for};
use super::metadata::metadata_response;
use crate::api::request::Request;

pub(crate) use fenced::RecentlyFenced;

/// Delay for a Metadata response about a partition that this broker follows. When a leader dies, a
/// client's request may arrive before this broker has noticed the closed connection, and many
/// clients wait a second before their next refresh.
const FAILURE_DETECTION_DELAY: Duration = Duration::from_millis(3);

/// The body of a request that looks up leaders.
#[derive(Debug)]
pub(crate) enum LeaderQuery {
    Metadata(MetadataRequest),
    FindCoordinator(FindCoordinatorRequest),
}

/// A request with everything needed to build its response later.
#[derive(Debug)]
pub(crate) struct WaitingRequest {
    to: ReturnAddress,
    listener: Arc<str>,
    requester: Requester,
    query: LeaderQuery,
}

impl WaitingRequest {
    pub(crate) fn new(request: &Request<'_>, query: LeaderQuery) -> Self {
        Self {
            to: request.to,
            listener: Arc::clone(&request.from.listener),
            requester: request.requester.clone(),
            query,
        }
    }

    pub(crate) fn is_from(&self, connection: ConnectionId) -> bool {
        self.to.id.connection == connection
    }

    /// Builds the reply from the current metadata image.
    fn reply(&self, discovery: &Discovery, now: Now) -> Reply {
        let (to, requester, listener) = (self.to, &self.requester, &self.listener);
        match &self.query {
            LeaderQuery::Metadata(body) => to.reply(&metadata_response(
                discovery, now, to, requester, listener, body,
            )),
            LeaderQuery::FindCoordinator(body) => to.reply(&coordinator_response(
                &discovery.shared,
                to,
                requester,
                listener,
                body,
            )),
        }
    }

    pub(crate) fn respond(&self, discovery: &Discovery, cx: &mut Context<'_>) {
        let reply = self.reply(discovery, cx.now);
        cx.out.push(Output::Reply(self.to.id, reply));
    }

    /// Returns whether a requested topic has a leader that matches `leaders`.
    fn involves_leader(&self, leaders: &dyn Fn(BrokerId) -> bool, image: &Image) -> bool {
        let has_matching_leader = |topic: &Topic| {
            let mut partitions = topic.partitions.values();
            partitions.any(|partition| leaders(partition.leader))
        };
        match &self.query {
            LeaderQuery::FindCoordinator(body) => {
                let topic = internal_topic_for(body.key_type);
                let topic = topic.and_then(|topic| image.topics().by_name(topic));
                topic.is_some_and(|topic| has_matching_leader(topic))
            }
            LeaderQuery::Metadata(body) => match &body.topics {
                None => image
                    .topics()
                    .iter()
                    .any(|topic| has_matching_leader(topic)),
                Some(requested) => requested
                    .iter()
                    .filter_map(|requested| requested_topic(image, requested))
                    .any(has_matching_leader),
            },
        }
    }

    /// Returns whether this is a Metadata request for a topic in which this broker follows a
    /// partition.
    fn involves_followed_partition(&self, shared: &Shared) -> bool {
        let LeaderQuery::Metadata(body) = &self.query else {
            return false;
        };
        let image = shared.image.load();
        let requested = body.topics.iter().flatten();
        let topics = requested.filter_map(|requested| requested_topic(&image, requested));
        let mut partitions = topics.flat_map(|topic| topic.partitions.values());
        let broker_id = shared.id;
        partitions.any(|partition| {
            partition.leader != broker_id && partition.replicas.contains(&broker_id)
        })
    }
}

fn requested_topic<'a>(image: &'a Image, requested: &MetadataRequestTopic) -> Option<&'a Topic> {
    let by_name = requested.name.as_ref();
    let by_name = by_name.and_then(|name| image.topics().by_name(name));
    by_name
        .or_else(|| image.topics().by_id(requested.topic_id))
        .map(|topic| &**topic)
}

#[derive(Debug)]
struct ParkedQuery {
    request: WaitingRequest,
    /// Earliest time at which to respond.
    respond_at: Instant,
}

/// Requests whose responses are being delayed. The mutex is a leaf lock.
#[derive(Debug, Default)]
pub(crate) struct LeaderQueries {
    parked: Mutex<Vec<ParkedQuery>>,
    pub(crate) fenced: RecentlyFenced,
}

impl LeaderQueries {
    /// Drops the parked requests of a closed connection.
    pub(crate) fn remove_connection(&self, connection: ConnectionId) {
        locked(&self.parked).retain(|parked| !parked.request.is_from(connection));
    }
}

/// Responds to a request, or parks it if the response might name an unreachable leader.
pub(crate) fn respond_or_park(
    discovery: &Discovery,
    cx: &mut Context<'_>,
    request: WaitingRequest,
) -> Reply {
    let involves_followed = request.involves_followed_partition(&discovery.shared);
    let unreachable = &discovery.replicas.unreachable_leaders;
    if !involves_followed && !unreachable.has_recent() {
        return request.reply(discovery, cx.now);
    }
    let mut parked = locked(&discovery.leader_queries.parked);
    if !involves_followed {
        let recent = unreachable.recent(cx.now.instant);
        if !request.involves_leader(&|id| recent.contains(&id), &discovery.shared.image.load()) {
            drop(parked);
            return request.reply(discovery, cx.now);
        }
    }
    let until = match involves_followed {
        true => cx.now.instant + FAILURE_DETECTION_DELAY,
        false => cx.now.instant,
    };
    // Park at most one request per connection. A newer request releases the earlier one.
    let connection = request.to.id.connection;
    let is_same_connection = |parked: &ParkedQuery| parked.request.is_from(connection);
    let earlier = parked.iter().position(is_same_connection);
    let earlier = earlier.map(|index| parked.swap_remove(index));
    parked.push(ParkedQuery {
        request,
        respond_at: until,
    });
    drop(parked);
    if involves_followed {
        let event = TimerEvent::Task(Task::LeaderQueries);
        discovery.shared.deadlines.schedule(until, event, cx.out);
    }
    if let Some(earlier) = earlier {
        earlier.request.respond(discovery, cx);
    }
    // A new leader may have been elected between the check and parking.
    respond_to_ready(discovery, cx);
    Reply::Later
}

/// Rechecks the parked requests after a timer has fired or a leader has become reachable again.
pub(crate) fn recheck(discovery: &Discovery, cx: &mut Context<'_>) {
    discovery
        .replicas
        .unreachable_leaders
        .refresh_recent(cx.now.instant);
    respond_to_ready(discovery, cx);
}

/// Responds to the requests whose delay has passed and that no longer involve an unreachable
/// leader.
pub(crate) fn respond_to_ready(discovery: &Discovery, cx: &mut Context<'_>) {
    let waiting = &discovery.leader_queries.parked;
    if locked(waiting).is_empty() {
        return;
    }
    let ready = {
        let image = discovery.shared.image.load();
        let mut parked = locked(waiting);
        let recent = discovery
            .replicas
            .unreachable_leaders
            .recent(cx.now.instant);
        let is_unreachable = |id| recent.contains(&id);
        let (rest, ready): (Vec<_>, Vec<_>) =
            std::mem::take(&mut *parked).into_iter().partition(|it| {
                cx.now.instant < it.respond_at
                    || it.request.involves_leader(&is_unreachable, &image)
            });
        *parked = rest;
        ready
    };
    for parked in ready {
        parked.request.respond(discovery, cx);
    }
}

#[cfg(test)]
mod tests {
    use environment::RequestId;
    use protocol::ApiKey;

    use super::*;

    #[test]
    fn disconnect_drops_parked_requests() {
        let queries = LeaderQueries::default();
        for connection in [1, 2, 1] {
            let id = RequestId {
                connection: ConnectionId(connection),
                sequence: 0,
            };
            let to = ReturnAddress {
                id,
                api: ApiKey::Metadata,
                version: 12,
                correlation_id: 0,
                throttle_time_ms: 0,
            };
            let request = WaitingRequest {
                to,
                listener: "PLAINTEXT".into(),
                requester: Requester::Trusted,
                query: LeaderQuery::Metadata(MetadataRequest::default()),
            };
            let until = Instant(1);
            locked(&queries.parked).push(ParkedQuery {
                request,
                respond_at: until,
            });
        }
        queries.remove_connection(ConnectionId(1));
        let left = locked(&queries.parked);
        assert_eq!(left.len(), 1);
        assert!(left[0].request.is_from(ConnectionId(2)));
    }
}
