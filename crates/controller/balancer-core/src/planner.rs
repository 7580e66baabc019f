//! Runs the goals in order, and turns the result into a [`Plan`].

use std::collections::BTreeMap;

use crate::findings::{Finding, Findings};
use crate::goals::{
    disk_limit, disk_spread, evacuation, leaders, racks, replicas, shares, targets,
};
use crate::layout::{BrokerState, Layout};
use crate::steps::{self, LeaderChanges};
use crate::{BrokerOutcome, Cluster, Goals, Load, Move, Mover, Options, Plan};

/// Plans the moves that meet the goals in `options`, and selects the steps to take now.
///
/// Ongoing reassignments count as finished. The caller commits the steps and plans again when the
/// cluster has changed; nothing needs to be stored in between.
#[must_use]
pub fn plan(cluster: &Cluster, options: &Options) -> Plan {
    let mut layout = Layout::new(cluster);
    let mut findings = Findings::default();
    let mut changes = LeaderChanges {
        for_drains: evacuation::move_leadership(&mut layout),
        for_balance: BTreeMap::new(),
    };
    evacuation::move_replicas(&mut layout, options, &mut findings);
    if options.goals >= Goals::Repair {
        racks::spread(&mut layout, options, &mut findings);
    }
    targets::even_out(&mut layout);
    if options.goals >= Goals::Repair {
        disk_limit::enforce(&mut layout, &mut findings);
    }
    if options.goals == Goals::All && !is_paused(&layout, options, &mut findings) {
        changes.for_balance = balance(&mut layout, &mut findings);
    }
    let lacks_size = |broker: &BrokerState| broker.is_alive() && broker.disk.is_none();
    if (options.goals >= Goals::Repair || !layout.relocations.is_empty())
        && let Some(first) = layout.brokers.iter().position(lacks_size)
    {
        findings.add(Finding::SizesUnknown(first), 0);
    }
    let ongoing = layout.partitions.iter();
    let ongoing = ongoing.filter(|partition| partition.input.is_reassigning());
    let ongoing_bytes = ongoing.clone().map(|partition| {
        let copying = partition.copying().count() as u64;
        partition.bytes_to_copy().saturating_mul(copying)
    });
    let copying_moves = check_ongoing_moves(&layout, &mut findings);
    Plan {
        moves: list_moves(&layout),
        steps: steps::select(&layout, &changes, &mut findings),
        obstacles: findings.describe(&layout, options),
        brokers: list_outcomes(&layout),
        copying_moves,
        ongoing_moves: ongoing.count() as u64,
        ongoing_bytes: ongoing_bytes.fold(0, u64::saturating_add),
    }
}

/// Reports the ongoing reassignments that cannot progress. Returns the number that are copying.
fn check_ongoing_moves(layout: &Layout<'_>, findings: &mut Findings) -> u64 {
    let mut copying = 0;
    for (partition, state) in layout.partitions.iter().enumerate() {
        let input = state.input;
        if input.leader.is_none() {
            for &id in &input.removing {
                findings.add_partition(Finding::NoLeader(layout.index_of(id)), partition);
            }
            continue;
        }
        for &id in &input.stalled {
            findings.add_partition(Finding::CopyStalled(layout.index_of(id)), partition);
        }
        let is_progressing = |id| {
            layout.brokers[layout.index_of(id)].is_alive()
                && !input.stalled.contains(&id)
                && input.failed.iter().all(|each| each.broker != id)
        };
        copying += u64::from(state.copying().any(is_progressing));
    }
    copying
}

/// Returns whether the optional goals must wait for the cluster to become stable.
fn is_paused(layout: &Layout<'_>, options: &Options, findings: &mut Findings) -> bool {
    let is_down = |&broker: &usize| !layout.brokers[broker].is_alive();
    let mut is_paused = options.settling;
    if options.settling {
        findings.add(Finding::Settling, 0);
    }
    for (partition, state) in layout.partitions.iter().enumerate() {
        // Lost replicas are reported, or replaced, by the repair goal.
        if layout.initial(partition).iter().any(is_down) || !state.input.failed.is_empty() {
            is_paused = true;
        } else if !state.is_healthy() {
            findings.add(Finding::OutOfSync, 1);
            is_paused = true;
        }
    }
    is_paused
}

/// Runs the optional goals. Returns the preferred leaders to set first.
fn balance(layout: &mut Layout<'_>, findings: &mut Findings) -> BTreeMap<usize, usize> {
    for broker in layout.last_resorts() {
        findings.add(Finding::RecentDiskFailure(broker), 0);
    }
    let shares = shares::estimate(layout);
    replicas::even_out(layout, &shares, findings);
    let first_changes = leaders::even_out(layout);
    if layout.relocations.is_empty() && first_changes.is_empty() {
        disk_spread::even_out(layout);
    }
    let movers = layout.partitions.iter().map(|each| each.input.moved_by);
    let pinned = movers.filter(|&by| by == Some(Mover::Operator)).count();
    let is_below_share = |broker: usize| layout.counts.total(broker) < shares[broker].floor;
    if pinned > 0 && (0..layout.brokers.len()).any(is_below_share) {
        findings.add(Finding::RecentlyReassigned, pinned as u64);
    }
    first_changes
}

fn list_moves(layout: &Layout<'_>) -> Vec<Move> {
    let mut moves = Vec::new();
    let mut is_listed = vec![false; layout.partitions.len()];
    let relocated = layout.relocations.iter().map(|each| each.partition);
    for partition in relocated.chain(0..layout.partitions.len()) {
        let state = &layout.partitions[partition];
        let (from, to) = (layout.initial(partition), layout.planned(partition));
        let Some(reason) = state.reason.filter(|_| !is_listed[partition]) else {
            continue;
        };
        if from == to && state.input.is_reassigning() {
            continue;
        }
        is_listed[partition] = true;
        let added = to.iter().filter(|broker| !from.contains(broker)).count();
        moves.push(Move {
            partition: state.name(),
            from: layout.ids(from),
            to: layout.ids(to),
            reason,
            bytes: state.size.saturating_mul(added as u64),
        });
    }
    moves.sort_by_key(|planned| planned.reason);
    moves
}

fn list_outcomes(layout: &Layout<'_>) -> Vec<BrokerOutcome> {
    let outcomes = layout.brokers.iter().map(|broker| BrokerOutcome {
        id: broker.id,
        draining: broker.draining,
        before: Load::default(),
        after: Load::default(),
        bytes_in: 0,
        bytes_out: 0,
    });
    let mut outcomes: Vec<_> = outcomes.collect();
    let add = |bytes: &mut u64, size| *bytes = bytes.saturating_add(size);
    for (partition, state) in layout.partitions.iter().enumerate() {
        for &id in &state.input.replicas {
            let load = &mut outcomes[layout.index_of(id)].before;
            load.replicas += 1;
            add(&mut load.bytes, state.size);
        }
        let planned = layout.planned(partition);
        for &broker in planned {
            outcomes[broker].after.replicas += 1;
            add(&mut outcomes[broker].after.bytes, state.size);
        }
        let Some(leader) = state.input.leader.map(|id| layout.index_of(id)) else {
            continue;
        };
        let keeps_leader = state.reason.is_none() && planned.contains(&leader);
        outcomes[leader].before.leaders += 1;
        outcomes[if keeps_leader { leader } else { planned[0] }]
            .after
            .leaders += 1;
        for &broker in planned {
            if !layout.initial(partition).contains(&broker) {
                add(&mut outcomes[broker].bytes_in, state.size);
                add(&mut outcomes[leader].bytes_out, state.size);
            }
        }
    }
    outcomes
}
