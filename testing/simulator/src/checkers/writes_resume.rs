//! While a partition has a healthy majority, no `acks=all` write waits longer than [`WAIT_MAX`].
//!
//! A partition has a healthy majority if some set of nodes meets all of these conditions:
//!
//! - no injected fault impairs a member, a link between two members, or a member's link to the
//!   client or to ZooKeeper;
//! - it contains a majority of the quorum's voters, if the cluster has a quorum;
//! - it contains a majority of the partition's replicas, which is `min.insync.replicas`. One of
//!   them therefore has every committed record.
//!
//! Health is defined by the injected faults, not by what the nodes believe. DNS faults and silently
//! dropped connections do not count as impairments. Each injected fault restarts the time limit.

use std::collections::BTreeMap;
use std::time::Duration;

use types::Instant;

use crate::clients::{PartitionKey, WriteWait};

/// The longest time that a write may wait.
const WAIT_MAX: Duration = Duration::from_secs(10);

/// A part of the cluster that is not healthy. Nodes are identified by their index.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Impairment {
    /// A node's process or disk, or its link to the client or to ZooKeeper.
    Node(usize),
    /// The link between two nodes, in at least one direction.
    Link(usize, usize),
}

/// The roles of the nodes.
#[derive(Clone, Debug)]
pub(crate) struct Topology {
    pub(crate) nodes: usize,
    /// Number of voters, which are the first nodes. `None` with ZooKeeper.
    pub(crate) voters: Option<usize>,
    pub(crate) replicas: BTreeMap<PartitionKey, Vec<usize>>,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Impairments(pub(crate) Vec<Impairment>);

impl Impairments {
    /// Returns the partitions that have a healthy majority.
    pub(crate) fn available_partitions(&self, topology: &Topology) -> Vec<PartitionKey> {
        let has_majority = |replicas: &[usize]| {
            (0..1_u32 << topology.nodes).any(|set| {
                let contains = |node: usize| set & (1 << node) != 0;
                let is_impaired = self.0.iter().any(|impairment| match *impairment {
                    Impairment::Node(node) => contains(node),
                    Impairment::Link(one, other) => contains(one) && contains(other),
                });
                let has_quorum =
                    |voters| (0..voters).filter(|it| contains(*it)).count() > voters / 2;
                !is_impaired
                    && topology.voters.is_none_or(has_quorum)
                    && replicas.iter().filter(|it| contains(**it)).count() > replicas.len() / 2
            })
        };
        let partitions = topology.replicas.iter();
        let available = partitions.filter(|(_, replicas)| has_majority(replicas));
        available.map(|(partition, _)| partition.clone()).collect()
    }
}

/// Checks write latency over periods in which the set of active faults is constant.
#[derive(Debug, Default)]
pub(crate) struct WritesResume {
    /// The longest wait in all periods so far.
    pub(crate) longest_wait: Duration,
    /// Number of checks that covered a period longer than [`WAIT_MAX`]. A check of a shorter period
    /// cannot find a violation.
    pub(crate) conclusive_checks: u64,
}

impl WritesResume {
    /// Checks the partitions that had a healthy majority from `start` to `end`, and returns the
    /// violations.
    pub(crate) fn check(
        &mut self,
        (start, end): (Instant, Instant),
        available: &[PartitionKey],
        waits: &BTreeMap<PartitionKey, Vec<WriteWait>>,
    ) -> Vec<String> {
        let mut violations = Vec::new();
        for partition in available {
            let name = format!("writes resume: {}-{}", partition.0, partition.1);
            let overlap = |wait: &WriteWait| wait.until.min(end).since(wait.since.max(start));
            let waits = waits.get(partition).into_iter().flatten();
            let in_period = waits.filter(|wait| wait.until >= start && wait.since <= end);
            let longest = in_period.max_by_key(|wait| overlap(wait));
            let is_conclusive = end.since(start) > WAIT_MAX;
            self.conclusive_checks += u64::from(is_conclusive);
            let Some(longest) = longest else {
                violations.extend(
                    is_conclusive.then(|| format!("{name}: the client attempted no write")),
                );
                continue;
            };
            let wait = overlap(longest);
            self.longest_wait = self.longest_wait.max(wait);
            if wait > WAIT_MAX {
                let bound = if longest.until > end {
                    "more than "
                } else {
                    ""
                };
                violations.push(format!(
                    "{name}: a write waited {bound}{wait:.1?} despite a healthy majority"
                ));
            }
        }
        violations
    }
}

#[cfg(test)]
mod tests {
    use super::Impairment::{Link, Node};
    use super::*;

    fn test_partition() -> PartitionKey {
        ("t".into(), 0)
    }

    fn at(seconds: u64) -> Instant {
        Instant(0) + Duration::from_secs(seconds)
    }

    #[test]
    fn majority_is_healthy_only_if_voters_and_replicas_are_connected() {
        for (voters, impairments, expected) in [
            (Some(3), vec![Node(2)], true),
            (Some(3), vec![Link(2, 3), Link(2, 4)], true),
            (Some(3), vec![Node(2), Link(3, 4)], false),
            (Some(3), vec![Node(0), Node(1)], false),
            (Some(5), vec![Node(0), Node(1)], true),
            (None, vec![Node(0), Node(1)], true),
            (None, vec![Node(3), Node(4)], false),
            // Both majorities exist, but they do not reach each other.
            (Some(3), vec![Node(2), Link(0, 3)], false),
        ] {
            let topology = Topology {
                nodes: 5,
                voters,
                replicas: BTreeMap::from([(test_partition(), vec![2, 3, 4])]),
            };
            let impairments = Impairments(impairments);
            let available = impairments.available_partitions(&topology);
            assert_eq!(
                !available.is_empty(),
                expected,
                "{voters:?} {impairments:?}"
            );
        }
    }

    #[test]
    fn wait_time_outside_checked_period_is_ignored() {
        for (since, until, violations) in [
            (at(20), at(30), 0),
            (at(20), at(31), 1),
            (at(5), at(29), 0),
            (at(25), Instant::NEVER, 1),
            (at(35), Instant::NEVER, 0),
            // The client stopped before the period began.
            (at(5), at(6), 1),
        ] {
            let waits = BTreeMap::from([(test_partition(), vec![WriteWait { since, until }])]);
            let mut checker = WritesResume::default();
            let found = checker.check((at(20), at(40)), &[test_partition()], &waits);
            assert_eq!(
                (found.len(), checker.conclusive_checks),
                (violations, 1),
                "{found:?}"
            );
        }
    }
}
