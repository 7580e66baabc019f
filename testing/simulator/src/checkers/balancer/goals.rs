//! The placement that each mode must reach in a healthy cluster.

use std::collections::BTreeMap;

use settings::BalancerMode;
use types::{BrokerId, TopicPartition};

use super::Snapshot;

/// Describes the goals that are not met. The balancer leaves the `manual` partition where the
/// operator has put it, unless that is on a draining broker.
pub(super) fn unmet_goals(snapshot: &Snapshot, manual: Option<&TopicPartition>) -> Vec<String> {
    let mode = snapshot.config.mode;
    if mode == BalancerMode::Off {
        return Vec::new();
    }
    let mut problems = Vec::new();
    if let Some(request) = &snapshot.config.request {
        problems.push(format!("the request `{}` is pending", request.name()));
    }
    let brokers = snapshot.image.brokers().keys().copied();
    let brokers: Vec<_> = brokers.filter(|id| !snapshot.is_draining(*id)).collect();
    let racks = snapshot.count_racks(&brokers);
    for (name, partition) in snapshot.partitions() {
        let replicas = &partition.replicas;
        if replicas.iter().any(|id| snapshot.is_draining(*id)) {
            problems.push(format!("{name} is on a draining broker: {replicas:?}"));
        }
        if mode != BalancerMode::Advise
            && manual != Some(&name)
            && snapshot.count_racks(replicas) < racks.min(replicas.len())
        {
            problems.push(format!("{name} could span more racks: {replicas:?}"));
        }
    }
    if mode == BalancerMode::Full {
        let tolerance = 1 + usize::from(manual.is_some());
        problems.extend(uneven_counts(snapshot, &brokers, tolerance));
    }
    problems
}

/// Compares the replica counts within each rack, or across the cluster if no brokers share a rack.
/// Compares the counts of preferred leaders in the same way.
fn uneven_counts(snapshot: &Snapshot, brokers: &[BrokerId], tolerance: usize) -> Vec<String> {
    let has_shared_racks = snapshot.count_racks(brokers) < brokers.len();
    let mut groups: BTreeMap<_, Vec<BrokerId>> = BTreeMap::new();
    for &id in brokers {
        let rack = snapshot.rack(id).filter(|_| has_shared_racks);
        groups.entry(rack).or_default().push(id);
    }
    let mut problems = Vec::new();
    for (kind, positions) in [("replicas", usize::MAX), ("preferred leaders", 1)] {
        let count = |id: &BrokerId| {
            let partitions = snapshot.partitions();
            let replicas = partitions.flat_map(|(_, it)| it.replicas.iter().take(positions));
            replicas.filter(|replica| *replica == id).count()
        };
        for group in groups.values() {
            let counts: Vec<_> = group.iter().map(count).collect();
            let range = counts.iter().min().zip(counts.iter().max());
            if range.is_some_and(|(min, max)| max - min > tolerance) {
                problems.push(format!("brokers {group:?} have {counts:?} {kind}"));
            }
        }
    }
    problems
}
