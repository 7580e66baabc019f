//! Collects the obstacles that the goals encounter, and describes them for operators.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::disk::{LIMIT_PERCENT, TARGET_PERCENT_MAX};
use crate::layout::Layout;
use crate::{Obstacle, ObstacleKind, Options, STALL_TIMEOUT};

const REPAIR_NOW: &str = "`highwater cluster balance --repair-now`";

/// An obstacle and the index of its broker, from the most to the least serious.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Finding {
    WideOutage,
    NoLeader(usize),
    TooFewBrokers(usize),
    TooFewRacks(usize),
    NoSpace(usize),
    CopyStalled(usize),
    DiskFull(usize),
    /// Some of the broker's directories are above the limit, but not all.
    DirectoryFull(usize),
    /// The broker should get more replicas, but has no room for them.
    TargetFull(usize),
    BrokerDown(usize),
    DirectoryFailed(usize),
    LeaderUnreachable(usize),
    /// The first of the live brokers without a rack.
    RackMissing(usize),
    OutOfSync,
    Settling,
    RecentDiskFailure(usize),
    /// The first of the brokers whose disk usage is unknown.
    SizesUnknown(usize),
    RecentlyReassigned,
}

#[derive(Default)]
pub(crate) struct Findings {
    tallies: BTreeMap<Finding, Tally>,
}

#[derive(Default)]
struct Tally {
    partitions: u64,
    last_partition: Option<usize>,
}

impl Findings {
    /// Records a finding that affects `partitions` more partitions.
    pub(crate) fn add(&mut self, finding: Finding, partitions: u64) {
        self.tallies.entry(finding).or_default().partitions += partitions;
    }

    /// Records a finding that affects a partition. Consecutive calls for one partition count once.
    pub(crate) fn add_partition(&mut self, finding: Finding, partition: usize) {
        let tally = self.tallies.entry(finding).or_default();
        if tally.last_partition.replace(partition) != Some(partition) {
            tally.partitions += 1;
        }
    }

    pub(crate) fn describe(&self, layout: &Layout<'_>, options: &Options) -> Vec<Obstacle> {
        let describe = |(&finding, tally): (&Finding, &Tally)| {
            let (kind, broker) = finding.classify();
            Obstacle {
                kind,
                broker: broker.map(|broker| layout.brokers[broker].id.0),
                partitions: tally.partitions,
                problem: finding.problem(layout, tally.partitions),
                remedy: finding.remedy(options),
            }
        };
        self.tallies.iter().map(describe).collect()
    }
}

impl Finding {
    fn classify(self) -> (ObstacleKind, Option<usize>) {
        match self {
            Self::WideOutage => (ObstacleKind::WideOutage, None),
            Self::NoLeader(broker) => (ObstacleKind::NoLeader, Some(broker)),
            Self::TooFewBrokers(broker) => (ObstacleKind::TooFewBrokers, Some(broker)),
            Self::TooFewRacks(broker) => (ObstacleKind::TooFewRacks, Some(broker)),
            Self::NoSpace(broker) => (ObstacleKind::NoSpace, Some(broker)),
            Self::DiskFull(broker) | Self::DirectoryFull(broker) | Self::TargetFull(broker) => {
                (ObstacleKind::DiskFull, Some(broker))
            }
            Self::BrokerDown(broker) => (ObstacleKind::BrokerDown, Some(broker)),
            Self::DirectoryFailed(broker) => (ObstacleKind::DirectoryFailed, Some(broker)),
            Self::CopyStalled(broker) => (ObstacleKind::CopyStalled, Some(broker)),
            Self::LeaderUnreachable(broker) => (ObstacleKind::LeaderUnreachable, Some(broker)),
            Self::RackMissing(broker) => (ObstacleKind::RackMissing, Some(broker)),
            Self::RecentDiskFailure(broker) => (ObstacleKind::RecentDiskFailure, Some(broker)),
            Self::OutOfSync => (ObstacleKind::OutOfSync, None),
            Self::Settling => (ObstacleKind::Settling, None),
            Self::SizesUnknown(_) => (ObstacleKind::SizesUnknown, None),
            Self::RecentlyReassigned => (ObstacleKind::RecentlyReassigned, None),
        }
    }

    fn problem(self, layout: &Layout<'_>, affected: u64) -> String {
        let broker = self.classify().1.map(|broker| layout.brokers[broker].id);
        let broker = broker.map_or_else(String::new, |id| format!("broker {id}"));
        let (replicas, partitions) = (count(affected, "replica"), count(affected, "partition"));
        let stuck = |cause: &str| format!("{replicas} cannot leave {broker}, because {cause}");
        match self {
            Self::WideOutage => format!(
                "repairs of {partitions} are on hold, because a whole rack or more than a third \
                 of the brokers is down"
            ),
            Self::NoLeader(_) => stuck("there is no leader to copy from"),
            Self::TooFewBrokers(_) => {
                stuck("every other broker already has a replica, or is down, draining or cordoned")
            }
            Self::TooFewRacks(_) => stuck("the remaining brokers would span fewer racks"),
            Self::NoSpace(_) => stuck(&format!(
                "the possible targets would be over {TARGET_PERCENT_MAX}% full"
            )),
            Self::CopyStalled(_) => format!(
                "{broker} has copied nothing for {} to {replicas} that a move is waiting for",
                duration(STALL_TIMEOUT)
            ),
            Self::DiskFull(_) => format!(
                "the disk of {broker} is over {LIMIT_PERCENT}% full, and moving replicas cannot \
                 free enough space"
            ),
            Self::DirectoryFull(_) => format!(
                "a log directory of {broker} is over {LIMIT_PERCENT}% full, while another has room"
            ),
            Self::TargetFull(_) => format!(
                "{broker} cannot take its share of the replicas, because its disk would be over \
                 {TARGET_PERCENT_MAX}% full"
            ),
            Self::BrokerDown(_) => format!("{broker} is down, and has {replicas}"),
            Self::DirectoryFailed(_) => {
                format!("{broker} has {replicas} in a failed log directory")
            }
            Self::LeaderUnreachable(_) => format!(
                "{broker} cannot take over the leadership of {partitions}, because a connection \
                 to or from another broker fails"
            ),
            Self::RackMissing(_) => {
                format!("rack placement is paused, because {broker} has no rack")
            }
            Self::OutOfSync => format!(
                "balancing is paused, because of replicas that are out of sync in {partitions}"
            ),
            Self::Settling => {
                "balancing is paused, because a broker or controller started recently".to_owned()
            }
            Self::RecentDiskFailure(_) => format!(
                "balancing moves no replicas to {broker}, because one of its disks recently \
                 failed or was too slow or full"
            ),
            Self::SizesUnknown(first) => describe_unknown_sizes(layout, first),
            Self::RecentlyReassigned => format!(
                "the cluster stays uneven, because balancing skips {partitions} that an operator \
                 reassigned"
            ),
        }
    }

    fn remedy(self, options: &Options) -> String {
        let or_repair = |remedy: &str| match options.repairs_automatically {
            true => format!(
                "{remedy}, wait for the repair that begins {} after the failure, or run \
                 {REPAIR_NOW}",
                duration(options.repair_after)
            ),
            false => format!("{remedy}, or replace its replicas with {REPAIR_NOW}"),
        };
        match self {
            Self::WideOutage => format!("start the brokers, or run {REPAIR_NOW} if they are lost"),
            Self::NoLeader(_) => "start a broker that has an in-sync replica".to_owned(),
            Self::TooFewBrokers(_) => "add a broker, or lower the replication factor".to_owned(),
            Self::TooFewRacks(_) => "add a broker to the same rack or to a new one, or move the \
                 replicas with `highwater topic reassign`"
                .to_owned(),
            Self::NoSpace(_) | Self::DiskFull(_) | Self::TargetFull(_) => {
                "add brokers or disk space, reduce the retention of large topics, or delete any \
                 `-stray` directories that are no longer needed"
                    .to_owned()
            }
            Self::DirectoryFull(_) => "move replicas between its log directories".to_owned(),
            Self::BrokerDown(_) => or_repair("start the broker"),
            Self::DirectoryFailed(_) => or_repair("replace the disk"),
            Self::CopyStalled(_) => "check its log, its free disk space, its connection to the \
                 leaders, and the throttles in `highwater cluster throttle`"
                .to_owned(),
            Self::LeaderUnreachable(_) => "check the network between the brokers".to_owned(),
            Self::RackMissing(_) => "set broker.rack on all brokers".to_owned(),
            Self::RecentDiskFailure(_) => "wait six hours, or fix the disk and then restart the \
                 broker or run `highwater cluster balance`"
                .to_owned(),
            Self::OutOfSync => "it resumes when they have caught up; `highwater cluster health` \
                 lists them"
                .to_owned(),
            Self::Settling => "it resumes after highwater.balancer.settle.ms".to_owned(),
            Self::SizesUnknown(_) => "if this persists, check that the active controller can \
                 connect to the inter-broker listener"
                .to_owned(),
            Self::RecentlyReassigned => {
                "they are included again six hours after their reassignment".to_owned()
            }
        }
    }
}

fn describe_unknown_sizes(layout: &Layout<'_>, first: usize) -> String {
    let later = layout.brokers[first + 1..].iter();
    let others = later.filter(|each| each.is_alive() && each.disk.is_none());
    let others = match others.count() as u64 {
        0 => String::new(),
        others => format!(" and {}", count(others, "other broker")),
    };
    let first = layout.brokers[first].id;
    format!("the disk usage of broker {first}{others} is unknown")
}

fn count(number: u64, noun: &str) -> String {
    let plural = if number == 1 { "" } else { "s" };
    format!("{number} {noun}{plural}")
}

fn duration(duration: Duration) -> String {
    match duration.as_secs() {
        0 => format!("{} ms", duration.as_millis()),
        seconds if seconds % 60 == 0 => count(seconds / 60, "minute"),
        seconds => count(seconds, "second"),
    }
}
