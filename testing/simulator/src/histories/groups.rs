//! Adds groups with members of both protocols to a plan, together with coordinator failovers and
//! changes to the subscribed topics.

use std::time::Duration;

use environment_sim::{Crash, Random};
use group_workload::{
    BROKER_SETTINGS, GroupPlan, MemberPlan, Protocol, ProtocolSchedule, Subscription,
};

use super::fault::{Fault, Target, TopicChange};
use super::plan::{Plan, random_choice, random_millis};

pub(super) const GROWING_TOPIC: &str = "orders-eu";
pub(super) const FIXED_TOPIC: &str = "orders-us";
/// The topic that is created, deleted and recreated. It does not exist at first.
pub(super) const TEMPORARY_TOPIC: &str = "orders-temporary";
pub(super) const SUBSCRIBED_TOPICS: [&str; 3] = [GROWING_TOPIC, FIXED_TOPIC, TEMPORARY_TOPIC];
/// The initial number of partitions of the two permanent topics.
pub(super) const INITIAL_PARTITIONS: i32 = 3;

const SUBSCRIPTIONS: [Subscription; 5] = [
    Subscription::Topics(&SUBSCRIBED_TOPICS),
    Subscription::Topics(&[GROWING_TOPIC, FIXED_TOPIC]),
    Subscription::Topics(&[GROWING_TOPIC]),
    Subscription::Prefix("orders-"),
    Subscription::Prefix("orders-u"),
];

impl Plan {
    /// Adds a group that uses only the consumer protocol, and one that uses both.
    pub(super) fn add_groups(&mut self, random: &mut Random) {
        let interval_ms = random_choice(random, &[0, 1_000, 1_000, 3_000]);
        self.properties.extend(BROKER_SETTINGS.map(str::to_owned));
        self.properties.push(format!(
            "group.consumer.assignment.interval.ms={interval_ms}"
        ));
        let consumer_only = vec![ProtocolSchedule::Fixed(Protocol::Consumer); 3];
        let mixed = random_mixed_schedules(random);
        self.groups = vec![
            random_group("modern", consumer_only, random),
            random_group("mixed", mixed, random),
        ];
        self.add_coordinator_faults(random);
        self.add_topic_changes(random);
    }

    fn add_coordinator_faults(&mut self, random: &mut Random) {
        for _ in 0..1 + random.below(3) {
            let at = random.between(Duration::from_secs(8), self.fault_duration);
            let target = Target::Coordinator(random_choice(random, &[0, 1]));
            let duration = random_millis(random, 500, 9_000);
            let crash = |target, down| Fault::Crash(target, Crash::Process, down);
            let fault = random_choice(random, &[crash, Fault::Stop, Fault::Isolate, Fault::Pause]);
            self.faults.push((at, fault(target, duration)));
        }
    }

    fn add_topic_changes(&mut self, random: &mut Random) {
        for added in 1..=random_choice(random, &[1, 2, 4]) {
            let change = match random.below(5) {
                0 | 1 => TopicChange::Grow(INITIAL_PARTITIONS + added),
                2 => TopicChange::Delete,
                _ => TopicChange::Recreate(random_choice(random, &[1, 2])),
            };
            let at = random.between(Duration::from_secs(2), self.fault_duration);
            self.faults.push((at, Fault::SubscribedTopic(change)));
        }
    }
}

fn random_mixed_schedules(random: &mut Random) -> Vec<ProtocolSchedule> {
    let classic = ProtocolSchedule::Fixed(Protocol::Classic);
    let consumer = ProtocolSchedule::Fixed(Protocol::Consumer);
    let alternating = |period, offset| ProtocolSchedule::Alternating { period, offset };
    match random.below(3) {
        0 => vec![classic, consumer, classic, consumer],
        // One member upgrades and downgrades the group every few seconds.
        1 => {
            let switching = alternating(random_millis(random, 2_000, 8_000), Duration::ZERO);
            vec![switching, classic, classic, classic]
        }
        // Rolling restarts move all members to the other protocol and back.
        _ => {
            let period = random_millis(random, 12_000, 20_000);
            let schedules = (0..4).map(|member| alternating(period, period / 6 * member));
            schedules.collect()
        }
    }
}

fn random_group(
    name: &'static str,
    schedules: Vec<ProtocolSchedule>,
    random: &mut Random,
) -> GroupPlan {
    // Assignors use another algorithm if all members have the same subscription.
    let shared_subscription = (random.below(2) == 0).then(|| random_choice(random, &SUBSCRIPTIONS));
    let members = schedules.into_iter().map(|protocol| MemberPlan {
        protocol,
        is_static: random.below(3) == 0,
        is_cooperative: random.below(2) == 0,
        assignor: random_choice(random, &[None, Some("uniform"), Some("range")]),
        subscriptions: match shared_subscription {
            Some(subscription) => vec![subscription],
            None => [(); 2]
                .map(|()| random_choice(random, &SUBSCRIPTIONS))
                .into(),
        },
    });
    GroupPlan {
        name,
        members: members.collect(),
        fault_percent: random_choice(random, &[1, 2, 4]),
        recreated_topic: Some(TEMPORARY_TOPIC),
    }
}
