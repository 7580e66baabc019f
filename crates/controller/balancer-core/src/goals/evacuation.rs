//! Repair and drain: moves replicas off dead brokers, failed directories and draining brokers.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::time::Duration;

use crate::findings::{Finding, Findings};
use crate::layout::Layout;
use crate::{Goals, Options, Reason};

/// A replica that must leave its broker. The most urgent one sorts first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Departure {
    /// Whether the replica is in service. Lost replicas are replaced first.
    is_available: bool,
    isr_size: usize,
    /// Large replicas are placed first, while there is the most room.
    size_class: Reverse<u32>,
    partition: usize,
    broker: usize,
    reason: Reason,
}

/// Plans to move leadership off the live draining brokers, ahead of their replicas. Returns the
/// new preferred leader of each partition concerned.
pub(crate) fn move_leadership(layout: &mut Layout<'_>) -> BTreeMap<usize, usize> {
    let mut successors = BTreeMap::new();
    let mut leaderships = vec![0_usize; layout.brokers.len()];
    for partition in 0..layout.partitions.len() {
        leaderships[layout.planned(partition)[0]] += 1;
    }
    for partition in 0..layout.partitions.len() {
        let state = &layout.partitions[partition];
        let Some(leader) = state.input.leader.filter(|_| !state.cancelled) else {
            continue;
        };
        let replicas = layout.planned(partition);
        let preferred = replicas[0];
        let is_leaving = |b: usize| layout.brokers[b].draining && layout.brokers[b].is_alive();
        if !is_leaving(preferred) && !is_leaving(layout.index_of(leader)) {
            continue;
        }
        let candidates = replicas.iter().copied().filter(|&broker| {
            layout.brokers[broker].may_lead()
                && state.input.isr.contains(&layout.brokers[broker].id)
                && (broker == preferred || !state.input.is_reassigning())
        });
        let successor = candidates.min_by_key(|&broker| (broker != preferred, leaderships[broker]));
        if let Some(successor) = successor {
            leaderships[preferred] -= 1;
            leaderships[successor] += 1;
            layout.prefer(partition, successor, Reason::Drain);
            successors.insert(partition, successor);
        }
    }
    successors
}

/// Plans a new broker for every replica that is lost or on a draining broker.
pub(crate) fn move_replicas(layout: &mut Layout<'_>, options: &Options, findings: &mut Findings) {
    let departures = find_departures(layout, options, findings);
    let mut leaving: BTreeMap<usize, Vec<usize>> = BTreeMap::new();
    for departure in &departures {
        let brokers = leaving.entry(departure.partition).or_default();
        brokers.push(departure.broker);
    }
    for departure in departures {
        let (partition, from) = (departure.partition, departure.broker);
        match choose_target(layout, &departure, &leaving[&partition]) {
            Ok(to) => layout.relocate(partition, from, to, departure.reason),
            Err(finding) => findings.add(finding, 1),
        }
    }
}

fn find_departures(
    layout: &Layout<'_>,
    options: &Options,
    findings: &mut Findings,
) -> Vec<Departure> {
    let is_held_back = is_wide_outage(layout);
    let is_due = |lost_for: Duration| lost_for >= options.repair_after;
    let mut departures = Vec::new();
    for (partition, state) in layout.partitions.iter().enumerate() {
        let input = state.input;
        for &broker in layout.initial(partition) {
            let host = &layout.brokers[broker];
            let failed = input.failed.iter().find(|each| each.broker == host.id);
            let lost_for = host.down_for.or(failed.map(|each| each.failed_for));
            if lost_for.is_none() && !host.draining {
                continue;
            }
            // A drain must finish even if repairs are disabled and the target of a move dies.
            let is_draining = |&id| layout.brokers[layout.index_of(id)].draining;
            let is_enabled = options.goals >= Goals::Repair
                || (input.adding.contains(&host.id) && input.removing.iter().any(is_draining));
            let reason = if host.draining {
                Reason::Drain
            } else if host.repair_now
                || (is_enabled && !is_held_back && lost_for.is_some_and(is_due))
            {
                Reason::Repair
            } else {
                let finding = match host.down_for {
                    Some(_) if is_enabled && is_held_back => Finding::WideOutage,
                    Some(_) => Finding::BrokerDown(broker),
                    None => Finding::DirectoryFailed(broker),
                };
                findings.add_partition(finding, partition);
                continue;
            };
            departures.push(Departure {
                is_available: lost_for.is_none(),
                isr_size: input.isr.len(),
                size_class: Reverse(state.size_class()),
                partition,
                broker,
                reason,
            });
        }
    }
    departures.sort_unstable();
    departures
}

/// Returns whether more than a third of the brokers, or a whole rack of several brokers, is down.
/// Brokers that are down and either empty or draining have been given up, and do not count.
fn is_wide_outage(layout: &Layout<'_>) -> bool {
    let mut racks = vec![(0, 0); layout.racks.len()];
    for (index, broker) in layout.brokers.iter().enumerate() {
        let (alive, down) = &mut racks[broker.rack];
        if broker.is_alive() {
            *alive += 1;
        } else if !broker.draining && layout.counts.total(index) > 0 {
            *down += 1;
        }
    }
    let alive: usize = racks.iter().map(|rack| rack.0).sum();
    let down: usize = racks.iter().map(|rack| rack.1).sum();
    down * 3 > alive + down || racks.iter().any(|&(alive, down)| alive == 0 && down > 1)
}

/// Chooses the broker for a departing replica. `leaving` has all brokers that its partition leaves.
fn choose_target(
    layout: &Layout<'_>,
    departure: &Departure,
    leaving: &[usize],
) -> Result<usize, Finding> {
    let (partition, from) = (departure.partition, departure.broker);
    let input = layout.partitions[partition].input;
    if input.leader.is_none() {
        return Err(Finding::NoLeader(from));
    }
    let staying = layout.planned(partition).iter();
    let staying = staying.filter(|broker| !leaving.contains(broker));
    let used_racks: Vec<usize> = staying.map(|&each| layout.brokers[each].rack).collect();
    let peers = |rack| used_racks.iter().filter(|&&used| used == rack).count();
    // A lost replica is better replaced in any rack than not at all.
    let source = &layout.brokers[from];
    let needs_unused_rack = departure.is_available
        && source.rack_name.is_some()
        && !input.adding.contains(&source.id)
        && layout.rack_peers(partition, from, source.rack) == 0;
    let rack_cost = |rack| Some(peers(rack)).filter(|&peers| peers == 0 || !needs_unused_rack);
    // A replica that is being removed may be the one that failed. If it is in sync, it can stay
    // without needing any space.
    let is_usable = |broker: usize| {
        let id = layout.brokers[broker].id;
        !input.removing.contains(&id) || input.isr.contains(&id)
    };
    let fits = |broker: usize| {
        input.isr.contains(&layout.brokers[broker].id) || layout.has_room(partition, broker)
    };
    let target = find_target(layout, partition, rack_cost, |b| is_usable(b) && fits(b));
    target.ok_or_else(|| {
        if find_target(layout, partition, rack_cost, is_usable).is_some() {
            Finding::NoSpace(from)
        } else if find_target(layout, partition, |_| Some(0), is_usable).is_some() {
            Finding::TooFewRacks(from)
        } else {
            Finding::TooFewBrokers(from)
        }
    })
}

/// Like [`Layout::best_target`], but falls back to the brokers that have had a disk failure.
fn find_target(
    layout: &Layout<'_>,
    partition: usize,
    rack_cost: impl Fn(usize) -> Option<usize>,
    filter: impl Fn(usize) -> bool,
) -> Option<usize> {
    layout
        .best_target(partition, &rack_cost, &filter)
        .or_else(|| {
            let brokers = layout.last_resorts();
            let usable = brokers.filter(|&each| layout.is_vacant(partition, each) && filter(each));
            let keys = usable.filter_map(|each| {
                let cost = rack_cost(layout.brokers[each].rack)?;
                Some((cost, layout.counts.total(each), each))
            });
            keys.min().map(|(_, _, broker)| broker)
        })
}
