//! Adds a share group and a streams group to a plan.

use std::time::Duration;

use environment_sim::{Crash, Random};
use group_workload::{
    GroupPlan, MemberPlan, Protocol, ProtocolSchedule, SHARE_BROKER_SETTINGS,
    STREAMS_BROKER_SETTINGS, ShareGroupPlan, Subscription,
};

use super::fault::{Fault, Target};
use super::groups::{FIXED_TOPIC, GROWING_TOPIC};
use super::plan::{Plan, random_choice, random_millis};

pub(super) const QUEUE_TOPIC: &str = "queue";
/// The number of partitions of [`QUEUE_TOPIC`] and of `__share_group_state`.
const PARTITION_COUNT: i32 = 2;

impl Plan {
    pub(super) fn add_share_group(&mut self, random: &mut Random) {
        let prune_ms = random_choice(random, &[2_000, 8_000, 20_000]);
        let update_count = random_choice(random, &[1, 5, 50]);
        (self.properties).extend(SHARE_BROKER_SETTINGS.map(str::to_owned));
        self.properties.extend([
            format!("share.coordinator.state.topic.num.partitions={PARTITION_COUNT}"),
            format!("share.coordinator.state.topic.prune.interval.ms={prune_ms}"),
            format!("share.coordinator.snapshot.update.records.per.snapshot={update_count}"),
        ]);
        self.share_group = Some(ShareGroupPlan {
            name: "workers",
            topic: QUEUE_TOPIC,
            partition_count: PARTITION_COUNT,
            member_count: 3,
            fault_percent: random_choice(random, &[1, 2, 4]),
        });
        for target in [Target::QueueLeader, Target::ShareCoordinator] {
            let at = random.between(Duration::from_secs(8), self.fault_duration);
            let target = target(random_choice(random, &[0, 1]));
            let duration = random_millis(random, 500, 9_000);
            let crash = |target, down| Fault::Crash(target, Crash::Process, down);
            let fault = random_choice(random, &[crash, Fault::Stop, Fault::Isolate, Fault::Pause]);
            self.faults.push((at, fault(target, duration)));
        }
    }

    pub(super) fn add_streams_group(&mut self, random: &mut Random) {
        let interval_ms = random_choice(random, &[0, 1_000]);
        (self.properties).extend(STREAMS_BROKER_SETTINGS.map(str::to_owned));
        (self.properties).push(format!(
            "group.streams.assignment.interval.ms={interval_ms}"
        ));
        let members = (0..3).map(|_| MemberPlan {
            protocol: ProtocolSchedule::Fixed(Protocol::Streams),
            is_static: random.below(3) == 0,
            is_cooperative: true,
            assignor: None,
            subscriptions: vec![Subscription::Topics(&[FIXED_TOPIC, GROWING_TOPIC])],
        });
        self.groups.push(GroupPlan {
            name: "streams",
            members: members.collect(),
            fault_percent: random_choice(random, &[2, 4]),
            recreated_topic: self.groups[0].recreated_topic,
        });
    }
}
