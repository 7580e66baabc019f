//! The groups of `group-workload`: a consumer group that is upgraded and downgraded repeatedly, a
//! streams group and a share group.

use std::sync::Mutex;
use std::time::{Duration, Instant};

use group_workload::{
    Destination, Group, GroupPlan, MemberPlan, Protocol, ProtocolSchedule, ShareGroup,
    ShareGroupPlan, Step, Subscription, Workload,
};

use super::client::Client;
use super::security::CONSUMER_USER;
use super::topics::{LEDGER, LONG_TRANSACTIONS, Partition, QUEUE, TABLE};
use super::{Context, NODES, Random, TIMEOUT, lock};

const MEMBER_COUNT: usize = 4;
/// How long a member uses each protocol.
const PROTOCOL_PERIOD: Duration = Duration::from_secs(20);
const CONVERGENCE_CHECK_INTERVAL: Duration = Duration::from_millis(200);

pub(super) struct CheckedGroup {
    group: Mutex<Box<dyn Workload>>,
    started_at: Instant,
}

fn mixed_member(member: usize) -> MemberPlan {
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

fn streams_member(member: usize) -> MemberPlan {
    MemberPlan {
        protocol: ProtocolSchedule::Fixed(Protocol::Streams),
        is_static: member == 1,
        is_cooperative: true,
        assignor: None,
        subscriptions: vec![Subscription::Topics(&[LEDGER.name, TABLE.name])],
    }
}

fn new_group(
    name: &'static str,
    member_plan: fn(usize) -> MemberPlan,
    partitions: &[Partition],
) -> Group {
    let mut group = Group::new(GroupPlan {
        name,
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
    group
}

impl CheckedGroup {
    pub(super) fn all(partitions: &[Partition]) -> [Self; 3] {
        let groups: [Box<dyn Workload>; 3] = [
            Box::new(new_group("soak-mixed", mixed_member, partitions)),
            Box::new(new_group("soak-streams", streams_member, partitions)),
            Box::new(ShareGroup::new(ShareGroupPlan {
                name: "soak-share",
                topic: QUEUE.name,
                partition_count: QUEUE.partitions,
                member_count: MEMBER_COUNT,
                fault_percent: 2,
            })),
        ];
        groups.map(|group| Self {
            group: Mutex::new(group),
            started_at: Instant::now(),
        })
    }

    pub(super) fn client_count(&self) -> usize {
        lock(&self.group).client_count()
    }

    /// Calls `action` with the time, which is read under the lock so that it never decreases.
    fn with_group<T>(&self, action: impl FnOnce(&mut dyn Workload, Duration) -> T) -> T {
        let mut group = lock(&self.group);
        action(&mut **group, self.started_at.elapsed())
    }

    /// Runs a client of the group until the run ends.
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

    pub(super) fn settle(&self) {
        self.with_group(|group, now| group.settle(now));
    }

    /// Waits until the group has converged, and reports the results of its checkers.
    pub(super) fn check(&self, context: &Context) {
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
            *lock(&context.counters)
                .entry(check.name().to_owned())
                .or_default() += count as usize;
        }
    }
}
