//! A simulated client that sends a single request, and builders for common requests.

#![allow(dead_code, reason = "each test binary uses only some helpers")]

use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use bytes::Bytes;
use environment::{Call, CallError, CallId, Endpoint, Event, Node, Output};
use environment_sim::NodeSpec;
use protocol::messages::create_topics::{CreatableTopic, CreateTopicsRequest};
use protocol::messages::delete_topics::{DeleteTopicState, DeleteTopicsRequest};
use protocol::messages::fetch::{FetchPartition, FetchRequest, FetchTopic};
use protocol::{Request, decode_response, encode_request};
use simulator::Cluster;
use types::{BrokerId, Now};

const LIMIT: Duration = Duration::from_secs(30);

#[derive(Debug)]
struct OneShotClient {
    call: Mutex<Option<Output>>,
    response: Mutex<Option<Result<Bytes, CallError>>>,
}

impl Node for OneShotClient {
    fn on(&self, _: Now, event: Event, _: &mut Vec<Output>) {
        if let Event::CallCompleted(_, result) = event {
            *self.response.lock().unwrap_or_else(PoisonError::into_inner) =
                Some(result.map(|response| response.frame));
        }
    }

    fn tick(&self, now: Now, out: &mut Vec<Output>) {
        let call = self
            .call
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .take();
        if let Some(Output::Call(mut call)) = call {
            call.deadline = now.instant + LIMIT;
            out.push(Output::Call(call));
        }
    }
}

/// A request in flight.
pub(crate) struct PendingRequest {
    client: Arc<OneShotClient>,
    version: i16,
}

impl PendingRequest {
    /// Returns whether the request has completed or failed.
    pub(crate) fn is_finished(&self) -> bool {
        let response = self.client.response.lock();
        response.unwrap_or_else(PoisonError::into_inner).is_some()
    }

    /// Runs the simulation until the response arrives.
    pub(crate) fn wait<R: Request>(self, cluster: &mut Cluster) -> R::Response {
        let take_result = || {
            let response = self.client.response.lock();
            response.unwrap_or_else(PoisonError::into_inner).take()
        };
        let mut result = None;
        cluster.simulation.run_until(LIMIT, |_| {
            result = result.take().or_else(take_result);
            result.is_some()
        });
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
    (member, port): (usize, u16),
    version: i16,
    request: &R,
) -> PendingRequest {
    let frame = encode_request(version, 1, Some("asker"), request).expect("a valid request");
    let endpoint = Endpoint {
        host: format!("n{}", member + 1),
        port,
    };
    let call = Call {
        id: CallId(1),
        peer: BrokerId(1),
        endpoint,
        role: environment::Role::Broker,
        lane: environment::Lane::Client(0),
        request: Arc::new(frame),
        deadline: types::Instant(0),
    };
    let client = Arc::new(OneShotClient {
        call: Mutex::new(Some(Output::Call(call))),
        response: Mutex::default(),
    });
    let process = cluster.simulation.add_process("asker");
    let node = NodeSpec {
        name: "asker",
        node: client.clone() as Arc<dyn Node>,
        initial_outputs: Vec::new(),
        listeners: Vec::new(),
    };
    cluster.simulation.start(process, vec![node]);
    PendingRequest { client, version }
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
