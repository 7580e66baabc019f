//! A group of members, and the state that they share.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use bytes::Bytes;
use protocol::Uuid;

use crate::checkers::{Check, OffsetChecker, OwnershipChecker, Report};
use crate::member::Member;
use crate::plan::{GroupPlan, Protocol};
use crate::topics::{Partition, Topic, Topics};
use crate::wire::{RequestFailure, Step};
use crate::workload::{RandomBelow, Workload};

/// A member's view of its membership.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Membership {
    pub member_id: String,
    /// The member epoch, or the generation of a classic member.
    pub epoch: i32,
    pub partitions: BTreeSet<(&'static str, i32)>,
}

#[derive(Debug)]
pub(crate) struct SharedState {
    pub(crate) plan: GroupPlan,
    pub(crate) topics: Topics,
    pub(crate) ownership: OwnershipChecker,
    pub(crate) offsets: OffsetChecker,
    pub(crate) report: Report,
    /// The time of the latest call to [`Group::settle`].
    pub(crate) settling_since: Option<Duration>,
}

/// The environment of a member during one step.
pub(crate) struct Context<'a> {
    pub(crate) now: Duration,
    pub(crate) shared: &'a mut SharedState,
    random_below: RandomBelow<'a>,
}

impl Context<'_> {
    pub(crate) fn one_in(&mut self, count: u64) -> bool {
        (self.random_below)(count) == 0
    }

    pub(crate) fn random_millis(&mut self, min: u64, max: u64) -> Duration {
        Duration::from_millis(min + (self.random_below)(max - min + 1))
    }

    pub(crate) fn choose<T>(&mut self, items: impl IntoIterator<Item = T>) -> Option<T> {
        let items: Vec<T> = items.into_iter().collect();
        let index = (self.random_below)(items.len().max(1) as u64);
        items.into_iter().nth(index as usize)
    }

    /// Returns true with `weight` times the plan's fault probability, unless the group is settling.
    pub(crate) fn should_inject_fault(&mut self, weight: u64) -> bool {
        self.shared.settling_since.is_none()
            && (self.random_below)(100) < weight * self.shared.plan.fault_percent
    }

    pub(crate) fn report_violation(&mut self, violation: String) {
        self.shared.report.violations.push(violation);
    }
}

impl SharedState {
    pub(crate) fn is_recreated(&self, partition: Partition) -> bool {
        self.plan.recreated_topic == Some(partition.topic)
    }

    /// Returns the protocol that a member must use. It no longer changes once the group settles.
    pub(crate) fn planned_protocol(&self, member: usize, now: Duration) -> Protocol {
        let schedule = self.plan.members[member].protocol;
        schedule.protocol_at(self.settling_since.unwrap_or(now))
    }
}

/// The members of one group and their checkers. Members are identified by their index in the plan.
#[derive(Debug)]
pub struct Group {
    members: Vec<Member>,
    shared: SharedState,
}

impl Group {
    #[must_use]
    pub fn new(plan: GroupPlan) -> Self {
        Self {
            members: (0..plan.members.len()).map(Member::new).collect(),
            shared: SharedState {
                plan,
                topics: Topics::default(),
                ownership: OwnershipChecker::default(),
                offsets: OffsetChecker::default(),
                report: Report::default(),
                settling_since: None,
            },
        }
    }

    #[must_use]
    pub fn plan(&self) -> &GroupPlan {
        &self.shared.plan
    }

    /// Adds a topic to the members' metadata, or updates it.
    pub fn set_topic(&mut self, name: &'static str, id: Uuid, partition_count: i32) {
        let topic = Topic {
            id,
            partition_count,
        };
        self.shared.topics.insert(name, topic);
    }

    pub fn remove_topic(&mut self, name: &str) {
        self.shared.topics.remove(name);
    }

    /// Returns the memberships of the running members.
    #[must_use]
    pub fn memberships(&self) -> Vec<Membership> {
        let sessions = self.members.iter().filter_map(Member::session);
        let memberships = sessions.map(|session| Membership {
            member_id: session.member_id.to_string(),
            epoch: session.epoch,
            partitions: (session.owned_partitions().iter())
                .map(|partition| (partition.topic, partition.index))
                .collect(),
        });
        memberships.collect()
    }

    fn complete_report(&self) -> Report {
        let mut report = self.shared.report.clone();
        self.shared.ownership.check(&mut report);
        report
    }

    fn add_group_name(&self, lines: Vec<String>) -> Vec<String> {
        let name = self.shared.plan.name;
        let lines = lines.into_iter();
        lines.map(|line| format!("{line} (group {name})")).collect()
    }
}

impl Workload for Group {
    fn client_count(&self) -> usize {
        self.members.len()
    }

    fn next_step(&mut self, member: usize, now: Duration, random: RandomBelow<'_>) -> Step {
        self.members[member].next_step(&mut Context {
            now,
            shared: &mut self.shared,
            random_below: random,
        })
    }

    fn on_response(
        &mut self,
        member: usize,
        response: Result<Bytes, RequestFailure>,
        now: Duration,
        random: RandomBelow<'_>,
    ) {
        let context = &mut Context {
            now,
            shared: &mut self.shared,
            random_below: random,
        };
        self.members[member].on_response(response, context);
    }

    fn settle(&mut self, now: Duration) {
        self.shared.settling_since = Some(now);
    }

    /// Returns what still prevents convergence. The group has converged if, since [`Self::settle`],
    /// every member has been stable, and each subscribed partition has exactly one owner, who has
    /// checked its committed offset.
    fn convergence_problems(&self) -> Vec<String> {
        let shared = &self.shared;
        let since = shared.settling_since.unwrap_or(Duration::MAX);
        let mut problems = Vec::new();
        let mut sessions = Vec::new();
        for (index, member) in self.members.iter().enumerate() {
            match member.stable_session(shared, since) {
                Some(session) => sessions.push(session),
                None => problems.push(format!("member {index} is not stable: {member:?}")),
            }
        }
        let mut owner_counts: BTreeMap<Partition, usize> = (shared.topics.partitions())
            .filter(|it| sessions.iter().any(|by| by.subscription.includes(it.topic)))
            .map(|partition| (partition, 0))
            .collect();
        for session in &sessions {
            for owned in session.owned_partitions() {
                let entry = owner_counts
                    .iter_mut()
                    .find(|(it, _)| **it == owned || it.without_id() == owned);
                match entry.filter(|_| session.subscription.includes(owned.topic)) {
                    Some((_, count)) => *count += 1,
                    None => problems.push(format!(
                        "{} owns {owned:?}, which is deleted or not in its subscription",
                        session.member_id
                    )),
                }
            }
        }
        for (partition, count) in owner_counts {
            let is_checked = shared.offsets.last_checked_at(partition) >= Some(since);
            if count != 1 {
                problems.push(format!("{partition:?} has {count} owners"));
            } else if !is_checked && !shared.is_recreated(partition) {
                problems.push(format!("the offset of {partition:?} is unchecked"));
            }
        }
        self.add_group_name(problems)
    }

    fn violations(&self) -> Vec<String> {
        self.add_group_name(self.complete_report().violations)
    }

    fn check_counts(&self) -> BTreeMap<Check, u64> {
        self.complete_report().counts
    }
}
