//! A share group (KIP-932) and the producer of its topic.

mod member;
mod producer;
mod session;

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use protocol::messages::metadata::{MetadataRequest, MetadataRequestTopic};
use protocol::{ErrorCode, Frame, Uuid};

use crate::checkers::{Check, DeliveryChecker, Report};
use crate::plan::ShareGroupPlan;
use crate::wire::{RequestFailure, Step, check_error_code, decode, encode};
use crate::workload::{RandomBelow, Workload};
use member::Member;
use producer::Producer;

const METADATA_VERSION: i16 = 12;

#[derive(Debug)]
struct SharedState {
    plan: ShareGroupPlan,
    checkers: BTreeMap<i32, DeliveryChecker>,
    report: Report,
    settling_since: Option<Duration>,
}

impl SharedState {
    fn checker(&mut self, partition: i32) -> &mut DeliveryChecker {
        self.checkers.entry(partition).or_default()
    }

    /// Returns whether every partition has had an acceptance confirmed since the faults ended.
    fn has_recovered(&self) -> bool {
        let since = self.settling_since.unwrap_or(Duration::MAX);
        (self.checkers.values()).all(|it| it.last_confirmed_at >= Some(since))
    }
}

/// The environment of a client during one step.
struct Context<'a> {
    now: Duration,
    shared: &'a mut SharedState,
    random_below: RandomBelow<'a>,
}

impl Context<'_> {
    fn one_in(&mut self, count: u64) -> bool {
        (self.random_below)(count) == 0
    }

    /// Returns a random number from 1 to `max`.
    fn random_count(&mut self, max: i32) -> i32 {
        1 + (self.random_below)(max.unsigned_abs().into()) as i32
    }

    fn random_deadline(&mut self, min_ms: u64, max_ms: u64) -> Duration {
        self.now + Duration::from_millis(min_ms + (self.random_below)(max_ms - min_ms + 1))
    }

    /// Returns true with `weight` times the plan's fault probability, unless the group is settling.
    fn should_inject_fault(&mut self, weight: u64) -> bool {
        self.shared.settling_since.is_none()
            && (self.random_below)(100) < weight * self.shared.plan.fault_percent
    }

    fn report_violation(&mut self, violation: &str) {
        let (now, name) = (self.now, self.shared.plan.name);
        let violation = format!("{violation} (at {now:?}, group {name})");
        self.shared.report.violations.push(violation);
    }

    fn metadata_request(&self) -> Frame {
        let topic = MetadataRequestTopic {
            name: Some(self.shared.plan.topic.into()),
            ..MetadataRequestTopic::default()
        };
        let request = MetadataRequest {
            topics: Some(vec![topic]),
            allow_auto_topic_creation: false,
            ..MetadataRequest::default()
        };
        encode(METADATA_VERSION, &request)
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct Leader {
    broker: i32,
    epoch: i32,
}

/// Returns the topic's ID, and the leader of each partition that has one.
fn decode_leaders(response: Bytes) -> Result<(Uuid, BTreeMap<i32, Leader>), ErrorCode> {
    let response = decode::<MetadataRequest>(METADATA_VERSION, response)?;
    let topic = response.topics.first().ok_or(ErrorCode::CorruptMessage)?;
    check_error_code(topic.error_code)?;
    let partitions = topic.partitions.iter().filter(|it| it.leader_id >= 0);
    let leaders = partitions.map(|it| {
        let (broker, epoch) = (it.leader_id, it.leader_epoch);
        (it.partition_index, Leader { broker, epoch })
    });
    Ok((topic.topic_id, leaders.collect()))
}

/// The members of a share group, followed by one producer for each partition.
#[derive(Debug)]
pub struct ShareGroup {
    members: Vec<Member>,
    producers: Vec<Producer>,
    shared: SharedState,
}

impl ShareGroup {
    #[must_use]
    pub fn new(plan: ShareGroupPlan) -> Self {
        let partitions = 0..plan.partition_count;
        let checkers = partitions
            .clone()
            .map(|it| (it, DeliveryChecker::default()));
        Self {
            members: (0..plan.member_count).map(Member::new).collect(),
            producers: partitions.map(Producer::new).collect(),
            shared: SharedState {
                plan,
                checkers: checkers.collect(),
                report: Report::default(),
                settling_since: None,
            },
        }
    }
}

impl Workload for ShareGroup {
    fn client_count(&self) -> usize {
        self.members.len() + self.producers.len()
    }

    fn next_step(&mut self, client: usize, now: Duration, random: RandomBelow<'_>) -> Step {
        let context = &mut Context {
            now,
            shared: &mut self.shared,
            random_below: random,
        };
        match client.checked_sub(self.members.len()) {
            None => self.members[client].next_step(context),
            Some(producer) => self.producers[producer].next_step(context),
        }
    }

    fn on_response(
        &mut self,
        client: usize,
        response: Result<Bytes, RequestFailure>,
        now: Duration,
        random: RandomBelow<'_>,
    ) {
        let context = &mut Context {
            now,
            shared: &mut self.shared,
            random_below: random,
        };
        match client.checked_sub(self.members.len()) {
            None => self.members[client].on_response(response, context),
            Some(producer) => self.producers[producer].on_response(response, context),
        }
    }

    fn settle(&mut self, now: Duration) {
        self.shared.settling_since = Some(now);
    }

    /// The group has converged if every partition has made progress since [`Self::settle`], the
    /// producers have stopped, and no record is outstanding.
    fn convergence_problems(&self) -> Vec<String> {
        let ShareGroupPlan { name, topic, .. } = self.shared.plan;
        if !self.shared.has_recovered() || self.producers.iter().any(Producer::is_sending) {
            let members = &self.members;
            return vec![format!("group {name} makes no progress: {members:?}")];
        }
        let problems = self.shared.checkers.iter().filter_map(|(index, checker)| {
            let offsets = checker.outstanding_offsets();
            (!offsets.is_empty()).then(|| {
                format!(
                    "no record is lost: no member has accepted offsets {offsets:?} of \
                     {topic}-{index} (group {name})"
                )
            })
        });
        problems.collect()
    }

    fn violations(&self) -> Vec<String> {
        self.shared.report.violations.clone()
    }

    fn check_counts(&self) -> BTreeMap<Check, u64> {
        let mut counts = self.shared.report.counts.clone();
        let checkers = self.shared.checkers.values();
        let record_count: usize = checkers.map(DeliveryChecker::checked_count).sum();
        counts.extend((record_count > 0).then_some((Check::SharedRecord, record_count as u64)));
        counts
    }
}
