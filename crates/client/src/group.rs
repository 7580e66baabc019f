//! Consumer group membership with the classic protocol: joining, range assignment, heartbeats and
//! offset commits.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use bytes::Bytes;
use protocol::messages::heartbeat::HeartbeatRequest;
use protocol::messages::join_group::{
    JoinGroupRequest, JoinGroupRequestProtocol, JoinGroupResponse,
};
use protocol::messages::leave_group::{LeaveGroupRequest, MemberIdentity};
use protocol::messages::offset_commit::{
    OffsetCommitRequest, OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use protocol::messages::sync_group::{SyncGroupRequest, SyncGroupRequestAssignment};
use protocol::records::consumer::consumer_protocol_assignment::TopicPartition;
use protocol::records::consumer::{ConsumerProtocolAssignment, ConsumerProtocolSubscription};

use protocol::records::encode_value;
use protocol::{ErrorCode, Message, Reader, Request};

use crate::{ClientError, Cluster, TopicOffsets, TopicPartitions};

const ASSIGNOR_NAME: &str = "range";
/// The last OffsetCommit version that identifies topics by name.
pub(crate) const COMMIT_VERSION: i16 = 9;
const SESSION_TIMEOUT: Duration = Duration::from_secs(45);
const REBALANCE_TIMEOUT: Duration = Duration::from_secs(60);
const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(3);

/// A consumer group member that subscribes to a fixed set of topics.
#[derive(Debug)]
pub struct Membership {
    group: String,
    topics: Vec<String>,
    coordinator: i32,
    member_id: String,
    generation: i32,
    assigned: TopicPartitions,
    next_heartbeat: Instant,
}

impl Membership {
    /// Joins the group and waits for its assignment.
    pub fn join(
        cluster: &mut Cluster,
        group: &str,
        topics: &[String],
    ) -> Result<Self, ClientError> {
        let mut membership = Self {
            group: group.to_owned(),
            topics: topics.to_vec(),
            coordinator: -1,
            member_id: String::new(),
            generation: -1,
            assigned: TopicPartitions::new(),
            next_heartbeat: Instant::now(),
        };
        membership.rejoin(cluster)?;
        Ok(membership)
    }

    /// Returns the partitions assigned to this member.
    pub fn assigned(&self) -> &TopicPartitions {
        &self.assigned
    }

    /// Rejoins the group, and retries until this member has an assignment.
    pub fn rejoin(&mut self, cluster: &mut Cluster) -> Result<(), ClientError> {
        let deadline = Instant::now() + cluster.timeout() + REBALANCE_TIMEOUT;
        loop {
            match self.try_join(cluster) {
                Err(error) if self.can_rejoin_after(&error) && Instant::now() < deadline => {
                    if !error.code().is_some_and(is_rebalance) {
                        std::thread::sleep(Duration::from_millis(100));
                    }
                }
                Err(error) => {
                    // The other members may be waiting for this member's assignment. If leaving
                    // fails too, the session timeout releases them.
                    if !self.member_id.is_empty() {
                        let _ = self.leave(cluster);
                    }
                    return Err(error);
                }
                Ok(()) => return Ok(()),
            }
        }
    }

    /// Returns whether rejoining can resolve the error. Clears the member ID if the coordinator
    /// does not know it.
    fn can_rejoin_after(&mut self, error: &ClientError) -> bool {
        match error.code() {
            Some(ErrorCode::UnknownMemberId) => {
                self.member_id.clear();
                true
            }
            Some(ErrorCode::IllegalGeneration | ErrorCode::RebalanceInProgress) => true,
            _ => error.is_retriable(),
        }
    }

    fn try_join(&mut self, cluster: &mut Cluster) -> Result<(), ClientError> {
        self.coordinator = cluster.coordinator(&self.group)?;
        let mut joined = self.send_join(cluster)?;
        if joined.error_code == ErrorCode::MemberIdRequired.code() {
            self.member_id = joined.member_id.to_string();
            joined = self.send_join(cluster)?;
        }
        self.check_error("joining", joined.error_code)?;
        self.member_id = joined.member_id.to_string();
        self.generation = joined.generation_id;
        let is_leader = joined.leader == joined.member_id.as_str();
        let assignments = match is_leader && !joined.skip_assignment {
            true => self.assign(cluster, &joined)?,
            false => Vec::new(),
        };
        let request = SyncGroupRequest {
            group_id: self.group.as_str().into(),
            generation_id: self.generation,
            member_id: self.member_id.as_str().into(),
            protocol_type: Some("consumer".into()),
            protocol_name: Some(ASSIGNOR_NAME.into()),
            assignments,
            ..Default::default()
        };
        let synced = self.call_with_rebalance_timeout(cluster, &request)?;
        self.check_error("joining", synced.error_code)?;
        self.assigned = decode_own_partitions(synced.assignment)?;
        self.next_heartbeat = Instant::now() + HEARTBEAT_INTERVAL;
        Ok(())
    }

    fn send_join(&self, cluster: &mut Cluster) -> Result<JoinGroupResponse, ClientError> {
        let subscription = ConsumerProtocolSubscription {
            topics: self.topics.iter().map(Into::into).collect(),
            ..Default::default()
        };
        let millis = |duration: Duration| i32::try_from(duration.as_millis()).unwrap_or(i32::MAX);
        let request = JoinGroupRequest {
            group_id: self.group.as_str().into(),
            session_timeout_ms: millis(SESSION_TIMEOUT),
            rebalance_timeout_ms: millis(REBALANCE_TIMEOUT),
            member_id: self.member_id.as_str().into(),
            protocol_type: "consumer".into(),
            protocols: vec![JoinGroupRequestProtocol {
                name: ASSIGNOR_NAME.into(),
                metadata: encode_value(&subscription, 1).map_err(|error| protocol_error(&error))?,
            }],
            ..Default::default()
        };
        self.call_with_rebalance_timeout(cluster, &request)
    }

    fn call_with_rebalance_timeout<R: Request>(
        &self,
        cluster: &mut Cluster,
        request: &R,
    ) -> Result<R::Response, ClientError> {
        let limit = REBALANCE_TIMEOUT + cluster.timeout();
        let node = self.coordinator;
        let response = cluster
            .connection(node)
            .and_then(|connection| connection.call_within(request, i16::MAX, limit));
        if response.is_err() {
            cluster.drop_connection(node);
        }
        response
    }

    /// Computes the range assignment for all topics that the members subscribe to.
    fn assign(
        &self,
        cluster: &mut Cluster,
        joined: &JoinGroupResponse,
    ) -> Result<Vec<SyncGroupRequestAssignment>, ClientError> {
        let mut by_topic: BTreeMap<String, Vec<&str>> = BTreeMap::new();
        for member in &joined.members {
            let subscription: ConsumerProtocolSubscription = decode(member.metadata.clone())?;
            for topic in &subscription.topics {
                by_topic
                    .entry(topic.to_string())
                    .or_default()
                    .push(member.member_id.as_str());
            }
        }
        let mut assignments: BTreeMap<&str, Vec<TopicPartition>> = joined
            .members
            .iter()
            .map(|member| (member.member_id.as_str(), Vec::new()))
            .collect();
        for (topic, mut members) in by_topic {
            members.sort_unstable();
            let partitions = count_assignable_partitions(cluster.find_topic(&topic))?;
            for (member, range) in members
                .iter()
                .zip(assignment_ranges(partitions, members.len()))
            {
                if range.is_empty() {
                    continue;
                }
                let partitions = range
                    .filter_map(|index| i32::try_from(index).ok())
                    .collect();
                let topic = topic.as_str().into();
                let part = TopicPartition { topic, partitions };
                assignments.entry(member).or_default().push(part);
            }
        }
        let assignment = |(member, assigned_partitions): (&str, Vec<TopicPartition>)| {
            let assignment = ConsumerProtocolAssignment {
                assigned_partitions,
                ..Default::default()
            };
            Ok(SyncGroupRequestAssignment {
                member_id: member.into(),
                assignment: encode_value(&assignment, 1).map_err(|error| protocol_error(&error))?,
            })
        };
        assignments.into_iter().map(assignment).collect()
    }

    /// Sends a heartbeat if one is due. Returns `false` if this member must rejoin the group.
    pub fn heartbeat(&mut self, cluster: &mut Cluster) -> Result<bool, ClientError> {
        if Instant::now() < self.next_heartbeat {
            return Ok(true);
        }
        self.next_heartbeat = Instant::now() + HEARTBEAT_INTERVAL;
        let request = HeartbeatRequest {
            group_id: self.group.as_str().into(),
            generation_id: self.generation,
            member_id: self.member_id.as_str().into(),
            ..Default::default()
        };
        self.call_as_member(cluster, "heartbeat", |cluster, coordinator| {
            Ok(cluster.call(coordinator, &request, i16::MAX)?.error_code)
        })
    }

    /// Commits the given offsets. Returns `false` if this member must rejoin the group.
    pub fn commit(
        &mut self,
        cluster: &mut Cluster,
        offsets: &TopicOffsets,
    ) -> Result<bool, ClientError> {
        if offsets.values().all(BTreeMap::is_empty) {
            return Ok(true);
        }
        let request = OffsetCommitRequest {
            generation_id_or_member_epoch: self.generation,
            member_id: self.member_id.as_str().into(),
            ..commit_request(&self.group, offsets)
        };
        self.call_as_member(cluster, "committing offsets", |cluster, coordinator| {
            let response = cluster.call(coordinator, &request, COMMIT_VERSION)?;
            let partitions = response.topics.iter().flat_map(|topic| &topic.partitions);
            let mut codes = partitions.map(|partition| partition.error_code);
            Ok(codes.find(|&code| code != 0).unwrap_or(0))
        })
    }

    /// Calls `send`, which returns the error code of a request to the given coordinator. Returns
    /// `false` if this member must rejoin the group.
    ///
    /// The generation remains valid if the coordinator restarts or moves, so the request is retried
    /// with the new coordinator.
    fn call_as_member(
        &mut self,
        cluster: &mut Cluster,
        context: &str,
        send: impl Fn(&mut Cluster, i32) -> Result<i16, ClientError>,
    ) -> Result<bool, ClientError> {
        let mut needs_lookup = !cluster.brokers().any(|it| it.id == self.coordinator);
        let code = cluster.with_retries(|cluster| {
            if std::mem::replace(&mut needs_lookup, true) {
                self.coordinator = cluster.coordinator(&self.group)?;
            }
            let code = send(cluster, self.coordinator)?;
            // Only a new assignment resolves the error for a deleted topic.
            if code != ErrorCode::UnknownTopicOrPartition.code() {
                self.check_error(context, code)?;
            }
            Ok(code)
        });
        match code.and_then(|code| self.check_error(context, code)) {
            Ok(()) => Ok(true),
            Err(error) if self.can_rejoin_after(&error) => Ok(false),
            Err(error) => Err(error),
        }
    }

    /// Leaves the group, so that it can rebalance without waiting for the session timeout.
    pub fn leave(&self, cluster: &mut Cluster) -> Result<(), ClientError> {
        let request = LeaveGroupRequest {
            group_id: self.group.as_str().into(),
            members: vec![MemberIdentity {
                member_id: self.member_id.as_str().into(),
                ..Default::default()
            }],
            ..Default::default()
        };
        let response = cluster.call(self.coordinator, &request, i16::MAX)?;
        self.check_error("leaving", response.error_code)
    }

    fn check_error(&self, context: &str, code: i16) -> Result<(), ClientError> {
        super::admin::check_error_code(format!("{context}, group {}", self.group), code, None)
    }
}

/// Returns the number of partitions to assign, given the result of a topic lookup.
///
/// Members may subscribe to topics that do not exist. Any other failure must fail the assignment,
/// because the topic would otherwise stay unassigned until the next rebalance.
fn count_assignable_partitions(lookup: Result<usize, ClientError>) -> Result<usize, ClientError> {
    match lookup.as_ref().err().and_then(ClientError::code) {
        Some(ErrorCode::UnknownTopicOrPartition | ErrorCode::InvalidTopicException) => Ok(0),
        _ => lookup,
    }
}

fn decode_own_partitions(assignment: Bytes) -> Result<TopicPartitions, ClientError> {
    let mut assigned = TopicPartitions::new();
    if !assignment.is_empty() {
        for entry in decode::<ConsumerProtocolAssignment>(assignment)?.assigned_partitions {
            let partitions = assigned.entry(entry.topic.to_string()).or_default();
            partitions.extend(entry.partitions);
        }
    }
    Ok(assigned)
}

fn is_rebalance(code: ErrorCode) -> bool {
    matches!(
        code,
        ErrorCode::RebalanceInProgress | ErrorCode::UnknownMemberId
    )
}

/// Splits `partitions` into one range per member. If they do not divide evenly, the first members
/// get one extra partition each.
fn assignment_ranges(
    partitions: usize,
    members: usize,
) -> impl Iterator<Item = std::ops::Range<usize>> {
    let (per_member, remainder) = (partitions / members.max(1), partitions % members.max(1));
    (0..members).scan(0, move |start, index| {
        let end = *start + per_member + usize::from(index < remainder);
        Some(std::mem::replace(start, end)..end)
    })
}

/// Builds an OffsetCommit request without a generation or member ID.
pub(crate) fn commit_request(group: &str, offsets: &TopicOffsets) -> OffsetCommitRequest {
    let partition = |(&partition_index, &committed_offset)| OffsetCommitRequestPartition {
        partition_index,
        committed_offset,
        committed_leader_epoch: -1,
        committed_metadata: Some("".into()),
    };
    let topics = offsets
        .iter()
        .map(|(topic, offsets)| OffsetCommitRequestTopic {
            name: topic.into(),
            partitions: offsets.iter().map(partition).collect(),
            ..Default::default()
        });
    OffsetCommitRequest {
        group_id: group.into(),
        generation_id_or_member_epoch: -1,
        topics: topics.collect(),
        ..Default::default()
    }
}

/// Decodes a consumer protocol message. Newer versions only append fields, so, as in Kafka, they
/// are decoded as the highest known version.
pub(crate) fn decode<M: Message>(bytes: Bytes) -> Result<M, ClientError> {
    let mut reader = Reader::trusting(bytes);
    let version = reader
        .i16(M::NAME)
        .map_err(|error| protocol_error(&error))?;
    M::decode(&mut reader, version.min(M::HIGHEST_VERSION)).map_err(|error| protocol_error(&error))
}

fn protocol_error(error: &dyn std::fmt::Display) -> ClientError {
    ClientError::Protocol {
        context: "consumer protocol".to_owned(),
        reason: error.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn assignment_with_newer_version_is_decoded() {
        // Faust's assignor sends version 4.
        let bytes = b"\0\x04\0\0\0\x01\0\x01t\0\0\0\x01\0\0\0\x07\0\0\0\0";
        let read: ConsumerProtocolAssignment =
            decode(Bytes::from_static(bytes)).expect("known fields");
        assert_eq!(read.assigned_partitions[0].partitions, [7]);
    }

    #[test]
    fn failed_topic_lookup_fails_assignment_unless_topic_is_missing() {
        let count = |code: ErrorCode| {
            count_assignable_partitions(Err(ClientError::rejected("topic t", code.code(), None)))
        };
        assert_eq!(count(ErrorCode::UnknownTopicOrPartition).ok(), Some(0));
        assert!(count(ErrorCode::LeaderNotAvailable).is_err());
        assert!(count(ErrorCode::TopicAuthorizationFailed).is_err());
    }

    #[test]
    fn ranges_cover_all_partitions_once() {
        for partitions in 0..20 {
            for members in 1..7 {
                let all: Vec<usize> = assignment_ranges(partitions, members).flatten().collect();
                assert_eq!(all, (0..partitions).collect::<Vec<_>>());
                let lengths: Vec<usize> = assignment_ranges(partitions, members)
                    .map(|r| r.len())
                    .collect();
                assert!(
                    lengths.is_sorted_by(|a, b| a >= b) && lengths[0] - lengths[members - 1] <= 1
                );
            }
        }
    }
}
