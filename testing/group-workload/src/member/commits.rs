//! The offset requests that a member sends after each heartbeat.
//!
//! A *round* ends with a regular commit. Before it, the member may fetch its committed offsets and
//! send commits with other epochs. An outdated coordinator can respond to those incorrectly, so
//! their results are checked only if the same broker accepts the regular commit.

use std::collections::{BTreeMap, VecDeque};

use bytes::Bytes;
use protocol::messages::offset_commit::{
    OffsetCommitRequest, OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use protocol::messages::offset_fetch::{
    OffsetFetchRequest, OffsetFetchRequestGroup, OffsetFetchRequestTopics,
};
use protocol::{ErrorCode, Frame, Text};

use super::session::{Exchange, Session};
use crate::checkers::{Check, CommitOutcome};
use crate::group::Context;
use crate::plan::Protocol;
use crate::topics::{Partition, Partitions, group_indexes};
use crate::wire::{check_error_code, decode, encode, is_coordinator_error};

const VERSION_WITH_TOPIC_NAMES: i16 = 9;
const VERSION_WITH_TOPIC_IDS: i16 = 10;

/// The errors with which a coordinator rejects the identity or epoch of a request.
const FENCING_ERRORS: [ErrorCode; 6] = [
    ErrorCode::StaleMemberEpoch,
    ErrorCode::IllegalGeneration,
    ErrorCode::UnknownMemberId,
    ErrorCode::FencedInstanceId,
    ErrorCode::RebalanceInProgress,
    ErrorCode::GroupIdNotFound,
];

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Purpose {
    Regular,
    /// The coordinator must accept the commit, because the member has owned the partition since
    /// that epoch (KIP-1251).
    EarlierEpoch,
    /// The coordinator must reject the commit, for the given reason.
    Stale(&'static str),
}

#[derive(Clone, Debug)]
pub(super) struct Commit {
    purpose: Purpose,
    member_id: Text,
    instance_id: Option<Text>,
    epoch: i32,
    partition: Partition,
}

impl Commit {
    fn new(purpose: Purpose, session: &Session, epoch: i32, partition: Partition) -> Self {
        Self {
            purpose,
            member_id: session.member_id.clone(),
            instance_id: session.instance_id.clone(),
            epoch,
            partition,
        }
    }

    /// Returns a commit that the coordinator must reject once it has acknowledged the member's
    /// leave request.
    pub(super) fn after_leaving(session: &Session) -> Option<Self> {
        let (partition, _) = session.checked_partitions().next()?;
        let purpose = Purpose::Stale("the member had left");
        let commit = Self::new(purpose, session, session.epoch, partition);
        (!session.has_unanswered_claims()).then_some(commit)
    }
}

#[derive(Debug)]
enum Operation {
    Commit(Commit),
    Fetch(Partitions),
}

#[derive(Debug)]
enum InFlight {
    Commit {
        commit: Commit,
        offset: i64,
    },
    /// Holds the highest committed offset of each partition when the fetch was sent.
    Fetch(BTreeMap<Partition, i64>),
}

#[derive(Debug)]
struct FetchedOffset {
    partition: Partition,
    fetched: i64,
    expected: i64,
}

#[derive(Debug, Default)]
pub(super) struct CommitRound {
    version: i16,
    operations: VecDeque<Operation>,
    in_flight: Option<InFlight>,
    fetched_offsets: Vec<FetchedOffset>,
    suspected_violation: Option<String>,
}

impl CommitRound {
    pub(super) fn new(
        session: &Session,
        must_fetch: bool,
        stale_commit: Option<Commit>,
        context: &mut Context<'_>,
    ) -> Self {
        let stale_commit = stale_commit.or_else(|| choose_stale_commit(session, context));
        let mut operations: VecDeque<_> = stale_commit.map(Operation::Commit).into_iter().collect();
        let mut owned = session.owned_partitions();
        // A commit for a deleted topic would fail and prove nothing.
        let is_permanent = |partition: &Partition| !context.shared.is_recreated(*partition);
        owned.retain(is_permanent);
        if let Some(partition) = context.choose(owned.iter().copied()) {
            if must_fetch || context.shared.settling_since.is_some() || context.one_in(4) {
                operations.push_back(Operation::Fetch(owned));
            }
            operations.extend(choose_earlier_epoch(session, context).map(Operation::Commit));
            let commit = Commit::new(Purpose::Regular, session, session.epoch, partition);
            operations.push_back(Operation::Commit(commit));
        }
        let uses_topic_ids = session.protocol != Protocol::Classic && context.one_in(2);
        Self {
            version: match uses_topic_ids {
                true => VERSION_WITH_TOPIC_IDS,
                false => VERSION_WITH_TOPIC_NAMES,
            },
            operations,
            ..Self::default()
        }
    }

    /// Returns the next request, or `None` if the round is complete.
    pub(super) fn build_request(
        &mut self,
        session: &Session,
        context: &mut Context<'_>,
    ) -> Option<Frame> {
        let group_id = Text::from(context.shared.plan.name);
        let offsets = &mut context.shared.offsets;
        let (in_flight, frame) = match self.operations.pop_front()? {
            Operation::Commit(commit) => {
                let offset = offsets.start_commit(commit.partition, context.now);
                let frame = encode(self.version, &commit_request(group_id, &commit, offset));
                (InFlight::Commit { commit, offset }, frame)
            }
            Operation::Fetch(partitions) => {
                let frame = encode(self.version, &fetch_request(group_id, session, &partitions));
                let partitions = partitions.into_iter();
                let expected = partitions.map(|it| (it, offsets.highest_committed(it)));
                (InFlight::Fetch(expected.collect()), frame)
            }
        };
        self.in_flight = Some(in_flight);
        Some(frame)
    }

    /// Handles a response, and returns whether the regular commit was accepted.
    pub(super) fn on_response(
        &mut self,
        response: Bytes,
        exchange: Exchange,
        session: &mut Session,
        context: &mut Context<'_>,
    ) -> Result<bool, ErrorCode> {
        let (commit, offset) = match self.in_flight.take() {
            Some(InFlight::Commit { commit, offset }) => (commit, offset),
            Some(InFlight::Fetch(expected)) => {
                return match self.on_fetch_response(response, &expected) {
                    Err(error) if !is_expected_rejection(error) => Err(error),
                    _ => Ok(false),
                };
            }
            None => return Ok(false),
        };
        let result = decode_commit(self.version, response);
        let outcome = match result {
            Ok(()) => CommitOutcome::Accepted,
            Err(error) if is_coordinator_error(error) => CommitOutcome::Unknown,
            Err(_) => CommitOutcome::Rejected,
        };
        (context.shared.offsets).complete_commit(offset, outcome, context.now);
        match (commit.purpose, result) {
            (_, Err(error)) if !is_expected_rejection(error) => return Err(error),
            (Purpose::Regular, Ok(())) => {
                session.confirm(exchange, context);
                self.check_confirmed_results(context);
                return Ok(true);
            }
            (Purpose::EarlierEpoch, Ok(())) => {
                context.shared.report.count(Check::CommitWithEarlierEpoch);
            }
            (Purpose::EarlierEpoch, Err(ErrorCode::StaleMemberEpoch)) => {
                self.suspected_violation = Some(format!(
                    "valid commits are accepted: {commit:?} was rejected at {:?}",
                    context.now
                ));
            }
            (Purpose::Stale(reason), Ok(())) => context.report_violation(format!(
                "stale commits are rejected: {commit:?} was accepted at {:?}, although {reason}",
                context.now
            )),
            (Purpose::Stale(_), Err(error)) if FENCING_ERRORS.contains(&error) => {
                context.shared.report.count(Check::StaleCommit);
            }
            (_, Err(_)) => {}
        }
        Ok(false)
    }

    fn on_fetch_response(
        &mut self,
        response: Bytes,
        expected_offsets: &BTreeMap<Partition, i64>,
    ) -> Result<(), ErrorCode> {
        let response = decode::<OffsetFetchRequest>(self.version, response)?;
        let group = response.groups.first().ok_or(ErrorCode::CorruptMessage)?;
        check_error_code(group.error_code)?;
        for (&partition, &expected) in expected_offsets {
            let topics = group.topics.iter();
            let result = topics
                .filter(|it| it.name == partition.topic || Some(it.topic_id) == partition.topic_id)
                .flat_map(|topic| &topic.partitions)
                .find(|it| it.partition_index == partition.index)
                .ok_or(ErrorCode::CorruptMessage)?;
            check_error_code(result.error_code)?;
            self.fetched_offsets.push(FetchedOffset {
                partition,
                fetched: result.committed_offset,
                expected,
            });
        }
        Ok(())
    }

    fn check_confirmed_results(&mut self, context: &mut Context<'_>) {
        let shared = &mut *context.shared;
        let report = &mut shared.report;
        report.violations.extend(self.suspected_violation.take());
        for it in self.fetched_offsets.drain(..) {
            let offsets = &mut shared.offsets;
            let result =
                offsets.check_fetched_offset(it.partition, it.fetched, it.expected, context.now);
            report.violations.extend(result.err());
            report.count(Check::CommittedOffset);
        }
    }

    /// Records that the request in flight can no longer take effect.
    pub(super) fn on_unsent_request(&self, context: &mut Context<'_>) {
        if let Some(InFlight::Commit { offset, .. }) = self.in_flight {
            let offsets = &mut context.shared.offsets;
            offsets.complete_commit(offset, CommitOutcome::Rejected, context.now);
        }
    }
}

/// Returns whether a member can ignore this error. If it is fenced, the next heartbeat reports it.
fn is_expected_rejection(error: ErrorCode) -> bool {
    FENCING_ERRORS.contains(&error)
        || matches!(
            error,
            ErrorCode::UnknownTopicOrPartition | ErrorCode::UnknownTopicId
        )
}

/// Sometimes returns a commit that Kafka rejects in every state that the group can reach.
///
/// Kafka accepts any partition with the current epoch. With an earlier epoch, the member must have
/// owned the partition ever since, which is false if it lacked the partition in a later epoch.
fn choose_stale_commit(session: &Session, context: &mut Context<'_>) -> Option<Commit> {
    if !context.one_in(3) || session.has_unanswered_claims() {
        return None;
    }
    let recent = session.past_assignments.iter().rev().take(3);
    let (&epoch, owned) = context.choose(recent.filter(|(epoch, _)| **epoch > 1))?;
    let partitions = context.shared.topics.partitions();
    let unowned: Vec<Partition> = partitions
        .filter(|it| !owned.contains(it) && !owned.contains(&it.without_id()))
        .filter(|it| !context.shared.is_recreated(*it))
        .collect();
    let partition = context.choose(unowned)?;
    let (reason, epoch) = match context.one_in(5) {
        true => ("no member has reached that epoch", i32::MAX),
        false => (
            "the member lacked the partition in the next epoch",
            epoch - 1,
        ),
    };
    let purpose = Purpose::Stale(reason);
    Some(Commit::new(purpose, session, epoch, partition))
}

/// Sometimes returns a commit with the epoch at which the member received one of its partitions.
fn choose_earlier_epoch(session: &Session, context: &mut Context<'_>) -> Option<Commit> {
    if session.protocol == Protocol::Classic || !context.one_in(4) {
        return None;
    }
    let (partition, epoch) = context.choose(session.checked_partitions())?;
    let is_useful = epoch < session.epoch && !context.shared.is_recreated(partition);
    is_useful.then(|| Commit::new(Purpose::EarlierEpoch, session, epoch, partition))
}

fn commit_request(group_id: Text, commit: &Commit, offset: i64) -> OffsetCommitRequest {
    let partition = OffsetCommitRequestPartition {
        partition_index: commit.partition.index,
        committed_offset: offset,
        // The offsets are counters, which a loss of records must not limit to the end of the log.
        committed_leader_epoch: i32::MAX,
        ..OffsetCommitRequestPartition::default()
    };
    OffsetCommitRequest {
        group_id,
        generation_id_or_member_epoch: commit.epoch,
        member_id: commit.member_id.clone(),
        group_instance_id: commit.instance_id.clone(),
        topics: vec![OffsetCommitRequestTopic {
            name: commit.partition.topic.into(),
            topic_id: commit.partition.topic_id.unwrap_or_default(),
            partitions: vec![partition],
        }],
        ..OffsetCommitRequest::default()
    }
}

fn decode_commit(version: i16, response: Bytes) -> Result<(), ErrorCode> {
    let response = decode::<OffsetCommitRequest>(version, response)?;
    let mut partitions = response.topics.iter().flat_map(|topic| &topic.partitions);
    let partition = partitions.next().ok_or(ErrorCode::CorruptMessage)?;
    check_error_code(partition.error_code)
}

fn fetch_request(group_id: Text, session: &Session, partitions: &Partitions) -> OffsetFetchRequest {
    let topics = group_indexes(partitions, |it| (it.topic, it.topic_id)).into_iter();
    let topics = topics.map(|((name, id), partition_indexes)| OffsetFetchRequestTopics {
        name: name.into(),
        topic_id: id.unwrap_or_default(),
        partition_indexes,
    });
    // As in the Java client, classic members do not identify themselves.
    let is_identified = session.protocol != Protocol::Classic;
    OffsetFetchRequest {
        groups: vec![OffsetFetchRequestGroup {
            group_id,
            member_id: is_identified.then(|| session.member_id.clone()),
            member_epoch: if is_identified { session.epoch } else { -1 },
            topics: Some(topics.collect()),
        }],
        require_stable: true,
        ..OffsetFetchRequest::default()
    }
}
