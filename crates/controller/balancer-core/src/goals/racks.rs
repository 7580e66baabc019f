//! Spreads each partition's replicas as evenly as possible over the racks.

use crate::findings::{Finding, Findings};
use crate::layout::Layout;
use crate::{Options, Reason};

pub(crate) fn spread(layout: &mut Layout<'_>, options: &Options, findings: &mut Findings) {
    let pause = find_pause(layout, options);
    for partition in 0..layout.partitions.len() {
        let state = &layout.partitions[partition];
        if state.topic.excluded || !state.is_healthy() {
            continue;
        }
        while let Some((from, to)) = find_move(layout, partition, findings) {
            if let Some(finding) = pause {
                return findings.add(finding, 0);
            }
            layout.relocate(partition, from, to, Reason::Racks);
        }
    }
}

/// Returns why the racks cannot be trusted yet, as while a rolling restart sets `broker.rack`.
fn find_pause(layout: &Layout<'_>, options: &Options) -> Option<Finding> {
    if options.settling {
        return Some(Finding::Settling);
    }
    let mut brokers = layout.brokers.iter();
    let unlabelled = brokers.position(|each| each.may_lead() && each.rack_name.is_none());
    unlabelled.map(Finding::RackMissing)
}

/// Finds a move from the partition's most crowded rack to a less crowded one.
fn find_move(
    layout: &Layout<'_>,
    partition: usize,
    findings: &mut Findings,
) -> Option<(usize, usize)> {
    let group = layout.partitions[partition].group;
    let replicas = layout.planned(partition).iter().copied();
    let sources = replicas.filter_map(|broker| {
        let peers = layout.rack_peers(partition, broker, layout.brokers[broker].rack);
        (peers > 0 && layout.is_settled(partition, broker))
            .then(|| (peers, layout.counts.load(group, broker), broker))
    });
    let (crowding, _, from) = sources.max()?;
    let rack_cost = |rack| Some(layout.rack_peers(partition, from, rack)).filter(|&n| n < crowding);
    let to = layout.best_target(partition, rack_cost, |to| layout.has_room(partition, to));
    if to.is_none()
        && let Some(full) = layout.best_target(partition, rack_cost, |_| true)
    {
        findings.add(Finding::TargetFull(full), 0);
    }
    Some((from, to?))
}
