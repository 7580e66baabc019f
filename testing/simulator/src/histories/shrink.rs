//! Minimizes a failing plan.

use super::plan::Plan;
use super::run::run;

/// Removes features, faults, episodes and clients one at a time, keeping each removal after which
/// the plan still fails. Runs at most `runs_max` histories.
#[must_use]
pub fn shrink(plan: &Plan, runs_max: usize) -> Plan {
    let mut smallest = plan.clone();
    let mut runs = 0;
    let mut still_fails = |candidate: &Plan| {
        runs += 1;
        runs <= runs_max && !run(candidate, false).violations.is_empty()
    };
    for &feature in plan.features.iter().rev() {
        let candidate = smallest.without(&[feature]);
        if still_fails(&candidate) {
            smallest = candidate;
        }
    }
    // Find the shortest failing prefix of the faults first, then try removing each fault.
    for count in 0..smallest.faults.len() {
        let mut candidate = smallest.clone();
        candidate.faults.truncate(count);
        if still_fails(&candidate) {
            smallest = candidate;
            break;
        }
    }
    for index in (0..smallest.faults.len()).rev() {
        let mut candidate = smallest.clone();
        candidate.faults.remove(index);
        if still_fails(&candidate) {
            smallest = candidate;
        }
    }
    for index in (0..smallest.episodes().len()).rev() {
        let mut candidate = smallest.clone();
        if let Some(availability) = &mut candidate.availability {
            availability.episodes.remove(index);
        }
        if still_fails(&candidate) {
            smallest = candidate;
        }
    }
    for index in (0..smallest.producers.len()).rev() {
        let mut candidate = smallest.clone();
        candidate.producers.remove(index);
        if still_fails(&candidate) {
            smallest = candidate;
        }
    }
    for index in (0..smallest.transactional_producers.len()).rev() {
        let mut candidate = smallest.clone();
        candidate.transactional_producers.remove(index);
        if still_fails(&candidate) {
            smallest = candidate;
        }
    }
    for index in (0..smallest.groups.len()).rev() {
        let mut candidate = smallest.clone();
        candidate.groups.remove(index);
        if still_fails(&candidate) {
            smallest = candidate;
        }
    }
    smallest
}
