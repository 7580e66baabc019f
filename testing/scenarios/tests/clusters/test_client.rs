//! A simulated client that sends its requests once, and builders for common requests.

#![allow(dead_code, reason = "each test binary uses only some helpers")]

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use bytes::Bytes;
use environment::{Call, CallError, CallId, Endpoint, Event, Node, Output};
use environment_sim::{Crash, NodeSpec, ProcessId};
use protocol::messages::create_topics::{CreatableTopic, CreateTopicsRequest};
use protocol::messages::delete_topics::{DeleteTopicState, DeleteTopicsRequest};
use protocol::messages::fetch::{FetchPartition, FetchRequest, FetchTopic};
use protocol::{Request, decode_response, encode_request};
use simulator::Cluster;
use types::{BrokerId, Now};

const LIMIT: Duration = Duration::from_secs(30);

#[derive(Debug)]
struct OneShotClient {
    calls: Mutex<Vec<Call>>,
    responses: Mutex<BTreeMap<CallId, Result<Bytes, CallError>>>,
}

impl OneShotClient {
    fn responses(&self) -> MutexGuard<'_, BTreeMap<CallId, Result<Bytes, CallError>>> {
        self.responses
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
    }
}

impl Node for OneShotClient {
    fn on(&self, _: Now, event: Event, _: &mut Vec<Output>) {
        if let Event::CallCompleted(id, result) = event {
            self.responses().insert(id, result.map(|it| it.frame));
        }
    }

    fn tick(&self, now: Now, out: &mut Vec<Output>) {
        let mut calls = self.calls.lock().unwrap_or_else(PoisonError::into_inner);
        for mut call in calls.drain(..) {
            call.deadline = now.instant + LIMIT;
            out.push(Output::Call(call));
        }
    }
}

/// A request in flight.
pub(crate) struct PendingRequest {
    client: Arc<OneShotClient>,
    process: ProcessId,
    id: CallId,
    version: i16,
}

impl PendingRequest {
    /// Returns whether the request has completed or failed.
    pub(crate) fn is_finished(&self) -> bool {
        self.client.responses().contains_key(&self.id)
    }

    /// Ends the client, which closes its connection.
    pub(crate) fn disconnect(self, cluster: &mut Cluster) {
        cluster.simulation.crash(self.process, Crash::Process);
    }

    /// Returns the response, or `None` if the request has failed or is still in flight.
    pub(crate) fn response<R: Request>(&self) -> Option<R::Response> {
        let bytes = self.client.responses().remove(&self.id)?.ok()?;
        Some(
            decode_response::<R>(self.version, bytes)
                .expect("a valid response")
                .1,
        )
    }

    /// Runs the simulation until the response arrives.
    pub(crate) fn wait<R: Request>(self, cluster: &mut Cluster) -> R::Response {
        cluster.simulation.run_until(LIMIT, |_| self.is_finished());
        let result = self.client.responses().remove(&self.id);
        let bytes = result.expect("a response").expect("the node is reachable");
        let (_, response) = decode_response::<R>(self.version, bytes).expect("a valid response");
        response
    }
}

/// Sends a request to a node and waits for the response.
pub(crate) fn send_request<R: Request>(
    cluster: &mut Cluster,
    member: usize,
    version: i16,
    request: &R,
) -> R::Response {
    start_request(cluster, (member, 9092), version, request).wait::<R>(cluster)
}

/// Sends a request to a port of a node without waiting for the response.
pub(crate) fn start_request<R: Request>(
    cluster: &mut Cluster,
    to: (usize, u16),
    version: i16,
    request: &R,
) -> PendingRequest {
    let [pending] = start_requests(cluster, to, version, [request]);
    pending
}

/// Sends several requests on one connection without waiting for their responses.
pub(crate) fn start_requests<R: Request, const N: usize>(
    cluster: &mut Cluster,
    (member, port): (usize, u16),
    version: i16,
    requests: [&R; N],
) -> [PendingRequest; N] {
    let calls = (0..).zip(requests).map(|(id, request)| {
        let frame = encode_request(version, 1, Some("asker"), request).expect("a valid request");
        Call {
            id: CallId(id),
            peer: BrokerId(1),
            endpoint: Endpoint {
                host: format!("n{}", member + 1),
                port,
            },
            role: environment::Role::Broker,
            lane: environment::Lane::Client(0),
            request: Arc::new(frame),
            deadline: types::Instant(0),
        }
    });
    let client = Arc::new(OneShotClient {
        calls: Mutex::new(calls.collect()),
        responses: Mutex::default(),
    });
    let process = cluster.simulation.add_process("asker");
    let node = NodeSpec {
        name: "asker",
        node: client.clone() as Arc<dyn Node>,
        initial_outputs: Vec::new(),
        listeners: Vec::new(),
    };
    cluster.simulation.start(process, vec![node]);
    std::array::from_fn(|id| PendingRequest {
        client: Arc::clone(&client),
        process,
        id: CallId(id as u64),
        version,
    })
}

/// Creates a topic with one partition and one replica. Returns the error code.
pub(crate) fn try_create_topic(cluster: &mut Cluster, member: usize, name: &str) -> i16 {
    let request = CreateTopicsRequest {
        topics: vec![CreatableTopic {
            name: name.into(),
            num_partitions: 1,
            replication_factor: 1,
            ..CreatableTopic::default()
        }],
        timeout_ms: 2000,
        ..CreateTopicsRequest::default()
    };
    send_request(cluster, member, 7, &request).topics[0].error_code
}

pub(crate) fn delete_topic_request(topic: &str) -> DeleteTopicsRequest {
    DeleteTopicsRequest {
        topics: vec![DeleteTopicState {
            name: Some(topic.into()),
            ..DeleteTopicState::default()
        }],
        timeout_ms: 2000,
        ..DeleteTopicsRequest::default()
    }
}

/// Returns a Fetch request for the single batch that contains `offset`.
pub(crate) fn single_batch_fetch(topic: &str, partition: i32, offset: i64) -> FetchRequest {
    let partition = FetchPartition {
        partition,
        fetch_offset: offset,
        current_leader_epoch: -1,
        last_fetched_epoch: -1,
        partition_max_bytes: 1,
        ..FetchPartition::default()
    };
    FetchRequest {
        replica_id: -1,
        max_bytes: 1,
        session_epoch: -1,
        topics: vec![FetchTopic {
            topic: topic.into(),
            partitions: vec![partition],
            ..FetchTopic::default()
        }],
        ..FetchRequest::default()
    }
}
