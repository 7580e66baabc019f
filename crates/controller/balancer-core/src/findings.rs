//! Collects the obstacles that the goals encounter, and describes them for operators.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::disk::{LIMIT_PERCENT, TARGET_PERCENT_MAX};
use crate::layout::Layout;
use crate::{Obstacle, ObstacleKind, Options};

const REPAIR_NOW: &str = "`highwater cluster balance --repair-now`";

/// An obstacle and the index of its broker, from the most to the least serious.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Finding {
    WideOutage,
    NoLeader(usize),
    TooFewBrokers(usize),
    TooFewRacks(usize),
    NoSpace(usize),
    DiskFull(usize),
    /// Some of the broker's directories are above the limit, but not all.
    DirectoryFull(usize),
    /// The broker should get more replicas, but has no room for them.
    TargetFull(usize),
    BrokerDown(usize),
    DirectoryFailed(usize),
    OutOfSync,
    Settling,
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
                problem: finding.problem(layout, tally),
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
            Self::OutOfSync => (ObstacleKind::OutOfSync, None),
            Self::Settling => (ObstacleKind::Settling, None),
            Self::SizesUnknown(_) => (ObstacleKind::SizesUnknown, None),
            Self::RecentlyReassigned => (ObstacleKind::RecentlyReassigned, None),
        }
    }

    fn problem(self, layout: &Layout<'_>, tally: &Tally) -> String {
        let name = |broker: usize| format!("broker {}", layout.brokers[broker].id.0);
        let replicas = count(tally.partitions, "replica");
        let partitions = count(tally.partitions, "partition");
        let stuck =
            |broker, cause: &str| format!("{replicas} cannot leave {}, {cause}", name(broker));
        match self {
            Self::WideOutage => format!(
                "repairs of {partitions} are on hold, because a whole rack or more than a third \
                 of the brokers is down"
            ),
            Self::NoLeader(broker) => stuck(broker, "because there is no leader to copy from"),
            Self::TooFewBrokers(broker) => stuck(
                broker,
                "because every other broker already has a replica, or is down, draining or \
                 cordoned",
            ),
            Self::TooFewRacks(broker) => stuck(
                broker,
                "because the remaining brokers would span fewer racks",
            ),
            Self::NoSpace(broker) => stuck(
                broker,
                &format!("because the possible targets would be over {TARGET_PERCENT_MAX}% full"),
            ),
            Self::DiskFull(broker) => format!(
                "the disk of {} is over {LIMIT_PERCENT}% full, and moving replicas cannot free \
                 enough space",
                name(broker)
            ),
            Self::DirectoryFull(broker) => format!(
                "a log directory of {} is over {LIMIT_PERCENT}% full, while another has room",
                name(broker)
            ),
            Self::TargetFull(broker) => format!(
                "{} cannot take its share of the replicas, because its disk would be over \
                 {TARGET_PERCENT_MAX}% full",
                name(broker)
            ),
            Self::BrokerDown(broker) => format!("{} is down, and has {replicas}", name(broker)),
            Self::DirectoryFailed(broker) => {
                format!("{} has {replicas} in a failed log directory", name(broker))
            }
            Self::OutOfSync => format!(
                "balancing is paused, because of replicas that are out of sync in {partitions}"
            ),
            Self::Settling => {
                "balancing is paused, because a broker or controller started recently".to_owned()
            }
            Self::SizesUnknown(first) => {
                let later = layout.brokers[first + 1..].iter();
                let others = later.filter(|each| each.is_alive() && each.disk.is_none());
                let others = match others.count() as u64 {
                    0 => String::new(),
                    others => format!(" and {}", count(others, "other broker")),
                };
                format!("the disk usage of {}{others} is unknown", name(first))
            }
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
                "add brokers or disk space, or reduce the retention of large topics".to_owned()
            }
            Self::DirectoryFull(_) => "move replicas between its log directories".to_owned(),
            Self::BrokerDown(_) => or_repair("start the broker"),
            Self::DirectoryFailed(_) => or_repair("replace the disk"),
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
