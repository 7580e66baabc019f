//! A group with members of both protocols, which is upgraded and downgraded repeatedly.

use std::sync::Mutex;
use std::time::{Duration, Instant};

use group_workload::{
    Destination, Group, GroupPlan, MemberPlan, Protocol, ProtocolSchedule, Step, Subscription,
};

use super::client::Client;
use super::security::CONSUMER_USER;
use super::topics::{LEDGER, LONG_TRANSACTIONS, Partition, TABLE};
use super::{Context, NODES, Random, TIMEOUT, lock};

pub(super) const MEMBER_COUNT: usize = 4;
/// How long a member uses each protocol.
const PROTOCOL_PERIOD: Duration = Duration::from_secs(20);
const CONVERGENCE_CHECK_INTERVAL: Duration = Duration::from_millis(200);

pub(super) struct MixedGroup {
    group: Mutex<Group>,
    started_at: Instant,
}

fn member_plan(member: usize) -> MemberPlan {
    MemberPlan {
        // The other members switch a few seconds apart, so the group is usually mixed.
        protocol: match member {
            0 => ProtocolSchedule::Fixed(Protocol::Classic),
            _ => ProtocolSchedule::Alternating {
                period: PROTOCOL_PERIOD,
                offset: PROTOCOL_PERIOD / 4 * member as u32,
            },
        },
        is_static: member == 1,
        is_cooperative: member.is_multiple_of(2),
        assignor: (member == 2).then_some("range"),
        subscriptions: vec![
            Subscription::Topics(&[LEDGER.name, TABLE.name]),
            // This matches `LEDGER` and `LONG_TRANSACTIONS`.
            Subscription::Prefix("soak-l"),
        ],
    }
}

impl MixedGroup {
    pub(super) fn new(partitions: &[Partition]) -> Self {
        let mut group = Group::new(GroupPlan {
            name: "soak-mixed",
            members: (0..MEMBER_COUNT).map(member_plan).collect(),
            fault_percent: 2,
            recreated_topic: None,
        });
        for Partition {
            topic, topic_id, ..
        } in partitions
        {
            if [LEDGER, LONG_TRANSACTIONS, TABLE].contains(topic) {
                group.set_topic(topic.name, *topic_id, topic.partitions);
            }
        }
        Self {
            group: Mutex::new(group),
            started_at: Instant::now(),
        }
    }

    /// Calls `action` with the time, which is read under the lock so that it never decreases.
    fn with_group<T>(&self, action: impl FnOnce(&mut Group, Duration) -> T) -> T {
        let mut group = lock(&self.group);
        action(&mut group, self.started_at.elapsed())
    }

    /// Runs a member until the run ends.
    pub(super) fn run_member(&self, context: &Context, member: usize, mut random: Random) {
        let mut client = Client::new(context, Some(CONSUMER_USER));
        let below = &mut |end: u64| random.next() % end;
        let mut pause = Duration::ZERO;
        while context.sleep_unless_stopping(pause) {
            pause = match self.with_group(|group, now| group.next_step(member, now, below)) {
                Step::Wait(pause) => pause,
                Step::Send(destination, request) => {
                    let node = match destination {
                        Destination::AnyBroker => NODES[below(NODES.len() as u64) as usize],
                        Destination::Broker(node) => node,
                    };
                    let response = client.send_encoded(node, request);
                    self.with_group(|group, now| group.on_response(member, response, now, below));
                    Duration::ZERO
                }
            };
        }
    }

    /// Waits until the group has converged, and reports the results of its checkers.
    pub(super) fn settle_and_check(&self, context: &Context) {
        self.with_group(Group::settle);
        let deadline = Instant::now() + TIMEOUT;
        while context.sleep_unless_stopping(CONVERGENCE_CHECK_INTERVAL) {
            let problems = lock(&self.group).convergence_problems();
            if problems.is_empty() {
                break;
            }
            if Instant::now() > deadline {
                let problems = problems.join("\n");
                context.fail(format!("the group does not converge:\n{problems}"));
            }
        }
        let group = lock(&self.group);
        for violation in group.violations() {
            context.fail(violation);
        }
        for (check, count) in group.check_counts() {
            lock(&context.counters).insert(check.name().to_owned(), count as usize);
        }
    }
}
