//! One stop check.
//!
//! The check sends a request to every other broker, and then waits until the local metadata is
//! newer than their responses. A broker that has restarted in the meantime is then no longer in the
//! ISR. In parallel, it confirms the voters of a KRaft quorum. A voter also contacts the other
//! voters, because one that fetches but accepts no connections cannot take part in an election.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use broker::Broker;
use environment::{Call, CallError, CallId, Endpoint, Lane, Output, Response, Role};
use maintenance_core::{
    Assessment, Controllers, Partition, QuorumSample, StopCheck, VoterSample, VoterWatch,
};
use metadata::Image;
use metadata::internal_topics::CLUSTER_METADATA;
use protocol::messages::describe_quorum::{DescribeQuorumRequest, ReplicaState, request};
use protocol::messages::metadata::MetadataRequest;
use protocol::{ErrorCode, Request};
use types::{BrokerId, Instant};

use super::{LocalNode, StopCheckError, StopCheckResult};

const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// Time that another node has to respond.
const CALL_TIMEOUT: Duration = Duration::from_millis(1500);
/// Maximum duration of a check. It leaves two metadata long polls after [`CALL_TIMEOUT`].
const CHECK_TIMEOUT: Duration = Duration::from_secs(3);

#[derive(Debug)]
pub(super) struct Check {
    started_at: Instant,
    next_poll_at: Instant,
    /// The brokers that have not responded yet.
    probes: BTreeMap<CallId, BrokerId>,
    live_brokers: BTreeSet<BrokerId>,
    last_broker_response_at: Instant,
    /// The requests to other voters that are in flight.
    voter_probes: BTreeMap<CallId, BrokerId>,
    /// The other voters that have not responded.
    silent_voters: BTreeSet<BrokerId>,
    quorum_call: Option<CallId>,
    voters: Result<VoterWatch, StopCheckError>,
}

impl Check {
    pub(super) fn start(
        local: &LocalNode,
        now: Instant,
        call_count: &mut u64,
        out: &mut Vec<Output>,
    ) -> Self {
        let mut probes = BTreeMap::new();
        if let Some(broker) = &local.broker {
            let image = broker.image();
            let peers = image.brokers().keys().copied();
            for peer in peers.filter(|id| *id != local.id && image.is_active(*id)) {
                let Some(endpoint) = broker.peer_endpoint(&image, peer) else {
                    continue;
                };
                // Unlike ApiVersions, Metadata gets no response while a broker is starting.
                let request = MetadataRequest {
                    topics: Some(Vec::new()),
                    ..MetadataRequest::default()
                };
                let call = new_call(call_count, (peer, endpoint), Role::Broker, request, now);
                probes.insert(call.id, peer);
                out.push(Output::Call(call));
            }
        }
        let mut voter_probes = BTreeMap::new();
        let voters = local.controller.iter().flat_map(|it| it.voters());
        for voter in voters.filter(|(id, _)| *id != local.id) {
            let call = new_call(call_count, voter, Role::Controller, quorum_request(), now);
            voter_probes.insert(call.id, call.peer);
            out.push(Output::Call(call));
        }
        out.push(Output::WakeAt(now));
        Self {
            started_at: now,
            next_poll_at: now,
            probes,
            live_brokers: BTreeSet::new(),
            last_broker_response_at: now,
            silent_voters: voter_probes.values().copied().collect(),
            voter_probes,
            quorum_call: None,
            voters: Err(StopCheckError::NoController),
        }
    }

    pub(super) fn on_response(
        &mut self,
        now: Instant,
        call: CallId,
        response: Result<Response, CallError>,
    ) {
        if let Some(broker) = self.probes.remove(&call) {
            if response.is_ok() {
                self.live_brokers.insert(broker);
                self.last_broker_response_at = now;
            }
        } else if let Some(voter) = self.voter_probes.remove(&call) {
            if response.is_ok() {
                self.silent_voters.remove(&voter);
            }
        } else if self.quorum_call.take_if(|it| *it == call).is_some() {
            match (parse_quorum(response), &mut self.voters) {
                (Ok(sample), Ok(watch)) => watch.observe(&sample),
                (Ok(sample), Err(_)) => {
                    self.voters = VoterWatch::new(&sample).ok_or(StopCheckError::NoController);
                }
                (Err(error), _) => self.voters = Err(error),
            }
        }
    }

    /// Returns the result if all facts are known or the time is up. Otherwise continues the check.
    pub(super) fn poll(
        &mut self,
        local: &LocalNode,
        now: Instant,
        call_count: &mut u64,
        out: &mut Vec<Output>,
    ) -> Option<StopCheckResult> {
        if now >= self.next_poll_at {
            self.next_poll_at = now + POLL_INTERVAL;
            let uses_quorum = local.zookeeper_connection().is_none();
            let mut excluded = self.unavailable_nodes(local);
            excluded.insert(local.id);
            let needs_voters =
                uses_quorum && !(self.voters.as_ref()).is_ok_and(|it| it.is_conclusive(&excluded));
            let is_complete = !needs_voters
                && self.probes.is_empty()
                && self.voter_probes.is_empty()
                && self.is_metadata_current(local);
            if is_complete || now.since(self.started_at) >= CHECK_TIMEOUT {
                return Some(self.decide(local));
            }
            if uses_quorum
                && self.quorum_call.is_none()
                && let Some(active) = local.active_controller()
            {
                let call = new_call(call_count, active, Role::Controller, quorum_request(), now);
                self.quorum_call = Some(call.id);
                out.push(Output::Call(call));
            }
        }
        out.push(Output::WakeAt(self.next_poll_at));
        None
    }

    fn is_metadata_current(&self, local: &LocalNode) -> bool {
        let broker = local.broker.as_ref();
        broker.is_none_or(|it| it.metadata_current_at() >= self.last_broker_response_at)
    }

    /// Returns the brokers that are fenced or shutting down, and the nodes that have not responded.
    fn unavailable_nodes(&self, local: &LocalNode) -> BTreeSet<BrokerId> {
        let image = match (&local.broker, &local.controller) {
            (Some(broker), _) => broker.image(),
            (None, controller) => controller
                .as_ref()
                .map_or_else(Image::empty, |it| it.image()),
        };
        // A dedicated controller does not contact the brokers.
        let is_silent = |id: &BrokerId| local.broker.is_some() && !self.live_brokers.contains(id);
        let brokers = image.brokers().keys();
        let brokers = brokers.filter(|id| !image.is_active(**id) || is_silent(id));
        brokers.chain(&self.silent_voters).copied().collect()
    }

    fn decide(&self, local: &LocalNode) -> StopCheckResult {
        // The freshness must be read before the image that it describes.
        let is_metadata_current = self.is_metadata_current(local);
        let image = (local.broker.as_ref()).map_or_else(Image::empty, |it| it.image());
        let controllers = match local.zookeeper_connection() {
            Some(false) => return Err(StopCheckError::NoZookeeper),
            Some(true) => Controllers::Zookeeper {
                brokers: image.brokers().keys().copied().collect(),
            },
            None => self.voters.as_ref().map_err(|error| *error)?.controllers(),
        };
        if !is_metadata_current {
            return Err(StopCheckError::StaleMetadata);
        }
        let live_brokers = self.live_brokers.iter().copied();
        let check = StopCheck {
            stopping: BTreeSet::from([local.id]),
            live_brokers: live_brokers.filter(|id| image.is_active(*id)).collect(),
            unavailable: self.unavailable_nodes(local),
            controllers,
        };
        Ok(match &local.broker {
            Some(broker) => assess_partitions(&check, broker, &image),
            None => check.assess([]),
        })
    }
}

impl LocalNode {
    /// Returns whether the node is connected to ZooKeeper, or `None` in KRaft mode.
    fn zookeeper_connection(&self) -> Option<bool> {
        self.controller.as_ref()?.is_connected_to_zookeeper()
    }

    fn active_controller(&self) -> Option<(BrokerId, Endpoint)> {
        match &self.broker {
            Some(broker) => Some(broker.active_controller()),
            None => self.controller.as_ref()?.active().1,
        }
    }
}

fn assess_partitions(check: &StopCheck, broker: &Broker, image: &Image) -> Assessment<()> {
    check.assess(image.topics().iter().flat_map(|topic| {
        let min_in_sync = broker.min_in_sync(image, topic.name.as_str());
        topic.partitions.values().map(move |partition| {
            let partition = Partition {
                has_leader: partition.has_leader(),
                replicas: &partition.replicas,
                adding: &partition.adding_replicas,
                in_sync: &partition.in_sync,
                min_in_sync,
            };
            ((), partition)
        })
    }))
}

fn new_call<R: Request + std::fmt::Debug + Send + Sync + 'static>(
    call_count: &mut u64,
    (peer, endpoint): (BrokerId, Endpoint),
    role: Role,
    request: R,
    now: Instant,
) -> Call {
    *call_count += 1;
    Call {
        id: CallId(*call_count),
        peer,
        endpoint,
        role,
        lane: Lane::Client(0),
        request: peers::negotiated_request(request, "highwater-can-stop", None),
        deadline: now + CALL_TIMEOUT,
    }
}

fn quorum_request() -> DescribeQuorumRequest {
    DescribeQuorumRequest {
        topics: vec![request::TopicData {
            topic_name: CLUSTER_METADATA.into(),
            partitions: vec![request::PartitionData { partition_index: 0 }],
        }],
    }
}

fn parse_quorum(response: Result<Response, CallError>) -> Result<QuorumSample, StopCheckError> {
    let response = response.ok();
    let response = response.and_then(|it| peers::parse_response::<DescribeQuorumRequest>(it).ok());
    let response = response.ok_or(StopCheckError::NoController)?;
    if response.error_code == ErrorCode::ClusterAuthorizationFailed.code() {
        return Err(StopCheckError::Denied);
    }
    let mut partitions = response.topics.iter().flat_map(|topic| &topic.partitions);
    let partition = partitions.find(|partition| partition.error_code == 0);
    let partition = partition.ok_or(StopCheckError::NoController)?;
    let voter = |voter: &ReplicaState| VoterSample {
        id: BrokerId(voter.replica_id),
        log_end_offset: voter.log_end_offset,
        last_fetch_ms: voter.last_fetch_timestamp,
    };
    Ok(QuorumSample {
        leader: BrokerId(partition.leader_id),
        epoch: partition.leader_epoch,
        high_watermark: partition.high_watermark,
        voters: partition.current_voters.iter().map(voter).collect(),
    })
}
