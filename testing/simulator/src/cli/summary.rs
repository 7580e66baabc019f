//! Aggregates the outcomes of histories, and decides whether a run passes.

use std::collections::BTreeMap;
use std::time::Duration;

use super::coverage::required_counters;
use crate::histories::{Fault, LIVENESS_CHECKED, Outcome};

#[derive(Default)]
struct Counter {
    total: u64,
    /// Number of histories that reached the counter.
    histories: u64,
}

/// Aggregated results of all histories.
#[derive(Default)]
pub(super) struct Summary {
    pub(super) histories: u64,
    event_counts: Vec<u64>,
    acknowledged_counts: Vec<u64>,
    leader_epoch_counts: Vec<u64>,
    fault_counts: Vec<u64>,
    simulated: Duration,
    /// For each history with lasting faults: the longest write latency, and the seed.
    write_waits: Vec<(Duration, u64)>,
    counters: BTreeMap<&'static str, Counter>,
    pub(super) failures: u64,
}

impl Summary {
    pub(super) fn add(&mut self, seed: u64, outcome: Outcome) {
        self.histories += 1;
        self.event_counts.push(outcome.events);
        self.acknowledged_counts.push(outcome.acknowledged);
        self.leader_epoch_counts.push(outcome.leaderships);
        self.simulated += outcome.simulated;
        if outcome.counters.contains_key(LIVENESS_CHECKED) {
            self.write_waits.push((outcome.longest_write_wait, seed));
        }
        let classes = Fault::classes();
        let faults = outcome
            .counters
            .iter()
            .filter(|(name, _)| classes.contains(*name));
        self.fault_counts.push(faults.map(|(_, count)| count).sum());
        for (name, count) in outcome.counters.into_iter().filter(|(_, count)| *count > 0) {
            let counter = self.counters.entry(name).or_default();
            counter.total += count;
            counter.histories += 1;
        }
        self.failures += u64::from(!outcome.violations.is_empty());
    }

    pub(super) fn print(&mut self, elapsed: Duration) {
        let minutes = elapsed.as_secs_f64() / 60.0;
        println!(
            "{} histories in {:.1} s: {:.0} a minute, {:.1} simulated hours",
            self.histories,
            elapsed.as_secs_f64(),
            self.histories as f64 / minutes,
            self.simulated.as_secs_f64() / 3600.0
        );
        println!(
            "median history: {} events, {} acknowledged records, {} faults, {} leaderships",
            median(&mut self.event_counts),
            median(&mut self.acknowledged_counts),
            median(&mut self.fault_counts),
            median(&mut self.leader_epoch_counts)
        );
        self.write_waits.sort_unstable();
        for (wait, seed) in self.write_waits.iter().rev().take(3) {
            println!("a write waited {wait:.1?} despite a healthy majority: seed {seed}");
        }

        println!("     total histories");
        for (name, Counter { total, histories }) in &self.counters {
            println!("{total:>10} {histories:>9} {name}");
        }
    }

    /// Fails if a history has failed, or if the run did less than required.
    pub(super) fn check(&self, histories_min: u64, requires_coverage: bool) -> Result<(), String> {
        if self.failures > 0 {
            return Err(format!("{} histories violated an invariant", self.failures));
        }
        if self.histories < histories_min {
            return Err(format!(
                "only {} of {histories_min} histories ran",
                self.histories
            ));
        }
        let mut unreached = Vec::from_iter(required_counters());
        unreached.retain(|name| !self.counters.contains_key(name));
        if requires_coverage && !unreached.is_empty() {
            return Err(format!("no history reached: {}", unreached.join(", ")));
        }
        Ok(())
    }
}

fn median(numbers: &mut [u64]) -> u64 {
    numbers.sort_unstable();
    numbers.get(numbers.len() / 2).copied().unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn run_fails_without_enough_histories_or_coverage() {
        let mut summary = Summary::default();
        let mut outcome = Outcome::default();
        (outcome.counters).extend(required_counters().into_iter().map(|name| (name, 1)));
        outcome.counters.insert("pause", 0);
        summary.add(1, outcome.clone());
        assert_eq!(summary.check(1, false), Ok(()));
        assert_eq!(
            summary.check(2, false),
            Err("only 1 of 2 histories ran".into())
        );
        assert_eq!(
            summary.check(1, true),
            Err("no history reached: pause".into())
        );

        outcome.counters = [("pause", 1)].into();
        summary.add(2, outcome.clone());
        assert_eq!(summary.check(2, true), Ok(()));

        outcome.violations.push("a record is lost".into());
        summary.add(3, outcome);
        assert!(summary.check(3, false).is_err());
    }
}
