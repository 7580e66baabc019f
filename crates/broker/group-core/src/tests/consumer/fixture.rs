//! Test fixture: requests to consumer groups, and the encodings of classic consumers.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use bytes::{BufMut, Bytes};
use coordinator_core::Ticket;
use types::{PartitionIndex, TopicName, Uuid};

use crate::classic::ClassicAssignment;
use crate::tests::cluster::TestCluster;
use crate::tests::simulation::*;
use crate::*;

pub(super) type HeartbeatResult = Result<ConsumerHeartbeatSuccess, ConsumerHeartbeatError>;

/// Returns a coordinator without an assignment interval, and a topic `t` with these partitions.
pub(super) fn simulation_with_topic(partitions: usize) -> Simulation {
    simulation_with_settings(partitions, GroupSettings::default())
}

pub(super) fn simulation_with_settings(partitions: usize, settings: GroupSettings) -> Simulation {
    let mut simulation = Simulation::with_settings(settings);
    simulation.cluster.timing.assignment_interval = Duration::ZERO;
    simulation.set_topic("t", partitions);
    simulation
}

pub(super) fn topic_names(names: &[&str]) -> BTreeSet<TopicName> {
    names.iter().map(|name| TopicName::trusted(name)).collect()
}

/// Builds a heartbeat that changes nothing.
pub(super) fn heartbeat(member: &str, epoch: i32) -> ConsumerHeartbeat {
    ConsumerHeartbeat {
        group: GROUP.into(),
        member: member.into(),
        member_epoch: GroupEpoch(epoch),
        instance_id: None,
        rack: None,
        client_id: "client".into(),
        client_host: "/127.0.0.1".into(),
        rebalance_timeout_ms: None,
        topics: None,
        regex: None,
        regex_error: None,
        assignor: None,
        owned_partitions: None,
        requires_member_id: true,
        member_id_entropy: Uuid::from_u128(7),
        requester: None,
    }
}

/// Builds the first heartbeat of a member of topic `t`, with a 30 s rebalance timeout.
pub(super) fn join(member: &str) -> ConsumerHeartbeat {
    ConsumerHeartbeat {
        rebalance_timeout_ms: Some(30_000),
        topics: Some(topic_names(&["t"])),
        owned_partitions: Some(Assignment::new()),
        ..heartbeat(member, 0)
    }
}

pub(super) fn join_by_regex(member: &str, regex: &str) -> ConsumerHeartbeat {
    ConsumerHeartbeat {
        topics: None,
        regex: Some(regex.into()),
        ..join(member)
    }
}

pub(super) fn with_instance(instance: &str, request: ConsumerHeartbeat) -> ConsumerHeartbeat {
    ConsumerHeartbeat {
        instance_id: Some(instance.into()),
        ..request
    }
}

/// Builds the heartbeat with which a member reports that it has the assignment of a response.
pub(super) fn acknowledge(response: &ConsumerHeartbeatSuccess) -> ConsumerHeartbeat {
    ConsumerHeartbeat {
        owned_partitions: response.assignment.clone(),
        ..heartbeat(response.member.as_str(), response.member_epoch.0)
    }
}

/// Returns the member epoch of a response, and the size of its assignment if it has one.
pub(super) fn epoch_and_size(response: &ConsumerHeartbeatSuccess) -> (i32, Option<usize>) {
    let size = response.assignment.as_ref().map(Assignment::len);
    (response.member_epoch.0, size)
}

impl Simulation {
    pub(super) fn send_consumer_heartbeat(&mut self, request: ConsumerHeartbeat) -> Ticket {
        let ticket = self.new_ticket();
        self.run(|groups, step| groups.consumer_heartbeat(ticket, request, step));
        ticket
    }

    #[track_caller]
    pub(super) fn heartbeat_result(&self, ticket: Ticket) -> HeartbeatResult {
        match self.responses.get(&ticket) {
            Some(GroupResponse::ConsumerHeartbeat(result)) => result.clone(),
            other => panic!("expected a ConsumerGroupHeartbeat response, got {other:?}"),
        }
    }

    #[track_caller]
    pub(super) fn expect_success(
        &mut self,
        request: ConsumerHeartbeat,
    ) -> ConsumerHeartbeatSuccess {
        let ticket = self.send_consumer_heartbeat(request);
        self.heartbeat_result(ticket)
            .expect("a successful response")
    }

    #[track_caller]
    pub(super) fn expect_error(&mut self, request: ConsumerHeartbeat) -> GroupError {
        let ticket = self.send_consumer_heartbeat(request);
        match self.heartbeat_result(ticket) {
            Err(ConsumerHeartbeatError::Group(error)) => error,
            other => panic!("expected a group error, got {other:?}"),
        }
    }

    #[track_caller]
    pub(super) fn consumer_group(&self) -> DescribedConsumerGroup {
        let group = self.groups().describe_consumer_group(&GROUP.into());
        group.expect("a consumer group")
    }

    pub(super) fn consumer_ids(&self) -> Vec<String> {
        let members = self.consumer_group().members.into_iter();
        members.map(|member| member.member.to_string()).collect()
    }

    pub(super) fn listed_states(&self) -> Vec<ListedState> {
        self.groups().list().map(|group| group.state).collect()
    }

    /// Returns these partitions of topic `t`.
    pub(super) fn partitions(&self, indexes: &[i32]) -> Assignment {
        let topic = self.cluster.topics["t"].0;
        let indexes = indexes.iter();
        indexes
            .map(|index| (topic, PartitionIndex(*index)))
            .collect()
    }

    /// Forms a stable group in which `a` and `b` share topic `t` at epoch 3.
    pub(super) fn form_pair(&mut self) -> [ConsumerHeartbeatSuccess; 2] {
        self.expect_success(join("a"));
        self.expect_success(join("b"));
        let revoking = self.expect_success(heartbeat("a", 2));
        let a = ConsumerHeartbeatSuccess {
            member_epoch: self.expect_success(acknowledge(&revoking)).member_epoch,
            ..revoking
        };
        let b = self.expect_success(heartbeat("b", 3));
        assert_eq!(self.consumer_group().state, ConsumerGroupState::Stable);
        [a, b]
    }

    /// Takes the queued jobs and computes their results. An expression is a name prefix here.
    pub(super) fn compute_jobs(&mut self) -> Vec<JobResult> {
        let mut jobs = Vec::new();
        self.run(|groups, _| jobs = groups.take_jobs());
        let results = jobs.into_iter().map(|job| match job {
            GroupJob::Assignment(job) => job.run(),
            GroupJob::Regex(job) => {
                let regexes = job.regexes.iter();
                let matches: BTreeMap<_, _> = regexes
                    .map(|regex| (regex.clone(), topics_with_prefix(&self.cluster, regex)))
                    .collect();
                job.finish(matches)
            }
        });
        results.collect()
    }

    pub(super) fn complete_jobs(&mut self, results: Vec<JobResult>) {
        self.run(|groups, step| {
            for result in results {
                groups.complete_job(result, step);
            }
        });
    }

    /// Runs the queued jobs to completion and returns their number.
    pub(super) fn run_jobs(&mut self) -> usize {
        let results = self.compute_jobs();
        let count = results.len();
        self.complete_jobs(results);
        count
    }

    /// Compacts the first `end` records, which must be committed, and restarts the coordinator.
    pub(super) fn restart_compacted(&mut self, end: usize, keeps_tombstones: bool) {
        let committed = &self.log.records[..self.high_watermark];
        self.log.records = compact(committed, end, keeps_tombstones);
        self.high_watermark = self.log.records.len();
        self.log.batch_ends = vec![self.high_watermark];
        self.restart();
    }
}

pub(super) fn topics_with_prefix(cluster: &TestCluster, prefix: &str) -> BTreeSet<TopicName> {
    let topics = cluster.topics.keys();
    let matching = topics.filter(|topic| topic.as_str().starts_with(prefix));
    matching.cloned().collect()
}

/// Removes the records before `end` that a later record supersedes, and optionally the tombstones.
pub(super) fn compact(
    records: &[GroupRecord],
    end: usize,
    keeps_tombstones: bool,
) -> Vec<GroupRecord> {
    let keys: Vec<(String, bool)> = records.iter().map(key_and_is_tombstone).collect();
    let last: BTreeMap<&String, usize> = keys.iter().map(|(key, _)| key).zip(0..).collect();
    let kept = keys
        .iter()
        .enumerate()
        .filter(|(index, (key, is_tombstone))| {
            *index >= end || (last[key] == *index && (keeps_tombstones || !is_tombstone))
        });
    kept.map(|(index, _)| records[index].clone()).collect()
}

/// Returns the key of a record, starting with its type in Kafka. All records have the same group.
pub(super) fn key_and_is_tombstone(record: &GroupRecord) -> (String, bool) {
    match record {
        GroupRecord::Offset {
            topic,
            partition,
            value,
            ..
        } => (format!("1 {topic} {partition}"), value.is_none()),
        GroupRecord::Group { value, .. } => ("2".into(), value.is_none()),
        GroupRecord::Consumer { record, .. } => {
            let key = match record {
                ConsumerRecord::Epoch(_) => "3".into(),
                ConsumerRecord::PartitionMetadata(_) => "4".into(),
                ConsumerRecord::Member(member, _) => format!("5 {member}"),
                ConsumerRecord::TargetEpoch(_) => "6".into(),
                ConsumerRecord::Target(member, _) => format!("7 {member}"),
                ConsumerRecord::Current(member, _) => format!("8 {member}"),
                ConsumerRecord::Regex(regex, _) => format!("16 {regex}"),
            };
            (key, record.is_tombstone())
        }
        other => panic!("not a record of a consumer group: {other:?}"),
    }
}

fn put_topic(bytes: &mut Vec<u8>, topic: &TopicName) {
    bytes.put_u16(u16::try_from(topic.as_str().len()).expect("short"));
    bytes.put_slice(topic.as_str().as_bytes());
}

fn put_partitions(bytes: &mut Vec<u8>, partitions: &Assignment, cluster: &TestCluster) {
    bytes.put_u32(u32::try_from(partitions.topics().len()).expect("few"));
    for (topic, indexes) in partitions.topics() {
        put_topic(bytes, &cluster.topic_name(topic).expect("a known topic"));
        bytes.put_u32(u32::try_from(indexes.len()).expect("few"));
        for index in indexes {
            bytes.put_i32(index.0);
        }
    }
}

/// Builds the JoinGroup request of a classic consumer, with a subscription in version 1.
pub(super) fn classic_join(
    member: &str,
    topics: &BTreeSet<TopicName>,
    owned: &Assignment,
    cluster: &TestCluster,
) -> Join {
    let mut bytes = vec![0, 1];
    bytes.put_u32(u32::try_from(topics.len()).expect("few"));
    for topic in topics {
        put_topic(&mut bytes, topic);
    }
    bytes.put_i32(-1);
    put_partitions(&mut bytes, owned, cluster);
    let mut request = join_request("classic", member);
    request.protocols[0].metadata = bytes.into();
    request
}

pub(super) fn encode_classic_assignment(partitions: &Assignment, cluster: &TestCluster) -> Bytes {
    let mut bytes = vec![0, 1];
    put_partitions(&mut bytes, partitions, cluster);
    bytes.put_i32(-1);
    bytes.into()
}

pub(super) fn decode_classic_assignment(bytes: &Bytes, cluster: &TestCluster) -> Assignment {
    if bytes.is_empty() {
        return Assignment::new();
    }
    let assignment = ClassicAssignment::parse(bytes).expect("a valid assignment");
    assignment.partitions.resolve(cluster)
}

pub(super) fn sync_request(joined: &JoinSuccess, assignments: Vec<(MemberId, Bytes)>) -> Sync {
    Sync {
        group: GROUP.into(),
        member: joined.member.clone(),
        instance_id: None,
        generation: joined.generation,
        protocol_type: joined.protocol_type.clone(),
        protocol: joined.protocol.clone(),
        assignments,
    }
}
