//! A member of a consumer group (KIP-848) that sends heartbeats but does not fetch records.
//!
//! It follows the Java client: it sends a heartbeat at the interval that the coordinator specifies,
//! acknowledges a new assignment immediately, and omits unchanged fields except after an error.

use std::collections::BTreeMap;
use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use codec::Text;
use conformance::Failure;
use conformance::clients::wire::Connection;
use protocol::messages::consumer_group_heartbeat::request::TopicPartitions;
use protocol::messages::consumer_group_heartbeat::{
    ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse,
};
use protocol::messages::find_coordinator::FindCoordinatorRequest;
use protocol::{ErrorCode, Uuid};

const HEARTBEAT_VERSION: i16 = 1;
const FIND_COORDINATOR_VERSION: i16 = 3;
const JOIN_EPOCH: i32 = 0;
const LEAVE_EPOCH: i32 = -1;
/// The Java client's default `max.poll.interval.ms`.
const REBALANCE_TIMEOUT_MS: i32 = 300_000;
/// The Java client's default `retry.backoff.ms` and `retry.backoff.max.ms`.
const MIN_BACKOFF: Duration = Duration::from_millis(100);
const MAX_BACKOFF: Duration = Duration::from_secs(1);

/// The sorted partitions of each topic.
pub(super) type Assignment = BTreeMap<Uuid, Vec<i32>>;

/// The settings that all members of a group share.
pub(super) struct GroupConfig {
    pub(super) group_id: Text,
    pub(super) topics: Vec<Text>,
    pub(super) brokers: Vec<String>,
}

#[derive(Default)]
pub(super) struct MemberStatus {
    pub(super) epoch: i32,
    pub(super) assignment: Assignment,
    /// When the member last changed its epoch or finished acknowledging an assignment. `None` while
    /// it is joining or its acknowledgement is pending.
    pub(super) settled_at: Option<Instant>,
    /// Number of times that the epoch or the assignment changed.
    pub(super) changes: usize,
    /// Number of successful heartbeats.
    pub(super) heartbeats: usize,
}

/// A member's status, which its thread writes and the benchmark reads.
#[derive(Clone, Default)]
pub(super) struct SharedStatus(Arc<Mutex<MemberStatus>>);

impl SharedStatus {
    pub(super) fn lock(&self) -> MutexGuard<'_, MemberStatus> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

pub(super) struct Member {
    config: Arc<GroupConfig>,
    id: Text,
    status: SharedStatus,
    coordinator: Option<Connection>,
    /// Whether the next request must contain all fields.
    needs_full_request: bool,
    needs_acknowledgement: bool,
    backoff: Duration,
    /// Selects the broker for the next FindCoordinator request.
    next_broker: usize,
}

impl Member {
    pub(super) fn new(config: Arc<GroupConfig>, number: usize, coordinator: Connection) -> Self {
        // Clients use random IDs of this form, so the order of IDs is not the order of joining.
        let scrambled =
            (number as u128 + 1).wrapping_mul(0x9e37_79b9_7f4a_7c15_f39c_c060_5ced_c835);
        Self {
            config,
            id: Text::from(Uuid::from_u128(scrambled).to_string()),
            status: SharedStatus::default(),
            coordinator: Some(coordinator),
            needs_full_request: true,
            needs_acknowledgement: false,
            backoff: MIN_BACKOFF,
            next_broker: number,
        }
    }

    pub(super) fn status(&self) -> SharedStatus {
        self.status.clone()
    }

    /// Sends heartbeats until the sender of `stop` is dropped, and then leaves the group.
    pub(super) fn run(mut self, stop: &Receiver<()>) -> Result<(), Failure> {
        loop {
            let next_heartbeat = self.send_heartbeat()?;
            let delay = next_heartbeat.saturating_duration_since(Instant::now());
            if stop.recv_timeout(delay) != Err(RecvTimeoutError::Timeout) {
                return self
                    .call_coordinator(&self.base_request(LEAVE_EPOCH))
                    .map(drop);
            }
        }
    }

    /// Returns when the next heartbeat is due. Fails if the coordinator returns a fatal error.
    fn send_heartbeat(&mut self) -> Result<Instant, Failure> {
        let sent_at = Instant::now();
        let Ok(response) = self.call_coordinator(&self.next_request()) else {
            return Ok(self.schedule_retry());
        };
        match ErrorCode::from_code(response.error_code) {
            Some(ErrorCode::None) => {
                let interval_ms = u64::try_from(response.heartbeat_interval_ms).unwrap_or(0);
                self.apply_response(response);
                if self.needs_acknowledgement {
                    return Ok(sent_at);
                }
                return Ok(sent_at + Duration::from_millis(interval_ms));
            }
            Some(ErrorCode::NotCoordinator | ErrorCode::CoordinatorNotAvailable) => {
                self.coordinator = None;
            }
            Some(ErrorCode::CoordinatorLoadInProgress) => {}
            Some(ErrorCode::FencedMemberEpoch | ErrorCode::UnknownMemberId) => {
                let mut status = self.status.lock();
                status.epoch = JOIN_EPOCH;
                status.assignment.clear();
                status.settled_at = None;
                status.changes += 1;
            }
            _ => return Err(format!("a heartbeat failed: {response:?}")),
        }
        Ok(self.schedule_retry())
    }

    fn schedule_retry(&mut self) -> Instant {
        self.needs_full_request = true;
        let retry_at = Instant::now() + self.backoff;
        self.backoff = MAX_BACKOFF.min(self.backoff * 2);
        retry_at
    }

    fn base_request(&self, member_epoch: i32) -> ConsumerGroupHeartbeatRequest {
        ConsumerGroupHeartbeatRequest {
            group_id: self.config.group_id.clone(),
            member_id: self.id.clone(),
            member_epoch,
            ..ConsumerGroupHeartbeatRequest::default()
        }
    }

    fn next_request(&self) -> ConsumerGroupHeartbeatRequest {
        let status = self.status.lock();
        let mut request = self.base_request(status.epoch);
        if self.needs_full_request {
            request.rebalance_timeout_ms = REBALANCE_TIMEOUT_MS;
            request.subscribed_topic_names = Some(self.config.topics.clone());
        }
        if self.needs_full_request || self.needs_acknowledgement {
            let owned = status
                .assignment
                .iter()
                .map(|(&topic_id, partitions)| TopicPartitions {
                    topic_id,
                    partitions: partitions.clone(),
                });
            request.topic_partitions = Some(owned.collect());
        }
        request
    }

    fn apply_response(&mut self, response: ConsumerGroupHeartbeatResponse) {
        self.needs_full_request = false;
        self.needs_acknowledgement = false;
        self.backoff = MIN_BACKOFF;
        let mut status = self.status.lock();
        status.heartbeats += 1;
        if let Some(received) = response.assignment {
            let mut assignment = Assignment::new();
            for mut topic in received.topic_partitions {
                topic.partitions.sort_unstable();
                assignment.insert(topic.topic_id, topic.partitions);
            }
            // The first assignment is acknowledged even if it is empty.
            self.needs_acknowledgement =
                assignment != status.assignment || status.epoch == JOIN_EPOCH;
            status.assignment = assignment;
        }
        if self.needs_acknowledgement || response.member_epoch != status.epoch {
            status.epoch = response.member_epoch;
            status.changes += 1;
            status.settled_at = None;
        }
        if !self.needs_acknowledgement {
            status.settled_at.get_or_insert_with(Instant::now);
        }
    }

    /// Sends `request`, connecting first if necessary. A connection that fails is discarded.
    fn call_coordinator(
        &mut self,
        request: &ConsumerGroupHeartbeatRequest,
    ) -> Result<ConsumerGroupHeartbeatResponse, Failure> {
        let mut connection = match self.coordinator.take() {
            Some(connection) => connection,
            None => {
                self.next_broker += 1;
                Connection::open(&self.config.find_coordinator(self.next_broker)?)?
            }
        };
        let response = connection.call(HEARTBEAT_VERSION, request)?;
        self.coordinator = Some(connection);
        Ok(response)
    }
}

impl GroupConfig {
    /// Returns the coordinator's address. Consecutive attempts query different brokers.
    pub(super) fn find_coordinator(&self, attempt: usize) -> Result<String, Failure> {
        let request = FindCoordinatorRequest {
            key: self.group_id.clone(),
            ..FindCoordinatorRequest::default()
        };
        let broker = &self.brokers[attempt % self.brokers.len()];
        let response = Connection::open(broker)?.call(FIND_COORDINATOR_VERSION, &request)?;
        match response.error_code {
            0 => Ok(format!("{}:{}", response.host, response.port)),
            code => Err(format!("FindCoordinator failed with error {code}")),
        }
    }
}
