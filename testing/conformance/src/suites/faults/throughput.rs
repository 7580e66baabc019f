//! Checks that a cluster sustains the offered load in every second that is not close to a fault.

use std::collections::BTreeMap;
use std::fmt;
use std::ops::RangeInclusive;

use history::{ClientEvent, Entry, Operation};

use crate::Failure;
use crate::clients::load::is_acknowledged;
use crate::clients::stream::Sample;

pub(super) const NANOS_PER_SECOND: u64 = 1_000_000_000;
/// Number of seconds for which throughput may drop after a fault starts or ends.
const GRACE_SECONDS: u64 = 5;
/// Number of seconds that a producer's buffers take to fill after its first acknowledgement.
pub(super) const WARM_UP_SECONDS: usize = 2;
/// Minimum percentage of the offered load that must be acknowledged in each measured second.
const MIN_PERCENT: u64 = 95;

/// Returns the seconds in which throughput may drop for a fault that lasts from second `from` to
/// second `to`.
pub(super) fn grace_period(from: u64, to: u64) -> RangeInclusive<u64> {
    // Records offered at the end of the previous second may be affected too.
    from.saturating_sub(1)..=to + GRACE_SECONDS
}

fn acknowledged_percent(sample: &Sample) -> u64 {
    sample.acknowledged * 100 / sample.offered.max(1)
}

/// The acknowledged percentage of the offered load for each second outside the grace periods.
#[derive(Debug)]
pub(super) struct Throughput(BTreeMap<u64, u64>);

impl Throughput {
    pub(super) fn new(
        samples: impl Iterator<Item = Sample>,
        grace: &[RangeInclusive<u64>],
    ) -> Self {
        let is_measured =
            |sample: &Sample| !grace.iter().any(|period| period.contains(&sample.second));
        Self(
            samples
                .filter(is_measured)
                .map(|sample| (sample.second, acknowledged_percent(&sample)))
                .collect(),
        )
    }

    /// Computes the throughput of all producers in a history, once all of them have warmed up.
    pub(super) fn from_history(entries: &[Entry], grace: &[RangeInclusive<u64>]) -> Self {
        let mut by_producer: BTreeMap<&str, BTreeMap<u64, Sample>> = BTreeMap::new();
        let mut total = BTreeMap::new();
        let mut end = 0;
        for entry in entries
            .iter()
            .filter(|entry| is_send(entry) || is_acknowledged(entry))
        {
            let second = entry.at / NANOS_PER_SECOND;
            for samples in [by_producer.entry(&entry.client).or_default(), &mut total] {
                let sample = samples.entry(second).or_default();
                sample.second = second;
                sample.offered += u64::from(is_send(entry));
                sample.acknowledged += u64::from(is_acknowledged(entry));
            }
            if is_send(entry) {
                end = second;
            }
        }
        let starts = by_producer
            .values()
            .map(|samples| first_warm_second(samples).unwrap_or(end));
        let start = starts.max().unwrap_or(0);
        Self::new(
            total
                .range(start..end.max(start))
                .map(|(_, sample)| *sample),
            grace,
        )
    }

    fn slow_seconds(&self) -> Vec<u64> {
        let slow = self.0.iter().filter(|(_, percent)| **percent < MIN_PERCENT);
        slow.map(|(second, _)| *second).collect()
    }

    /// Fails if throughput was too low in any second, or if no second was measured.
    pub(super) fn check(&self) -> Result<(), Failure> {
        let Some(first) = self.0.keys().next() else {
            return Err("no second is outside the warm-up and the grace periods".to_owned());
        };
        let slow: Vec<u64> = self
            .slow_seconds()
            .iter()
            .map(|second| second - first)
            .collect();
        if slow.is_empty() {
            Ok(())
        } else {
            Err(format!(
                "throughput is below {MIN_PERCENT} % in seconds {slow:?}"
            ))
        }
    }
}

impl fmt::Display for Throughput {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (slow, worst) = (
            self.slow_seconds().len(),
            self.0.values().min().unwrap_or(&0),
        );
        write!(
            f,
            "{slow} of {} seconds slow, worst {worst} %",
            self.0.len()
        )
    }
}

/// Returns the first second in which a producer keeps up with its own rate. A JIT-compiled client
/// is slow at first, which says nothing about the cluster.
fn first_warm_second(samples: &BTreeMap<u64, Sample>) -> Option<u64> {
    let first = samples.values().find(|sample| sample.acknowledged > 0)?;
    let mut later = samples.range(first.second + WARM_UP_SECONDS as u64..);
    Some(
        *later
            .find(|(_, sample)| acknowledged_percent(sample) >= MIN_PERCENT)?
            .0,
    )
}

fn is_send(entry: &Entry) -> bool {
    matches!(entry.event, ClientEvent::Invoke(Operation::Send { .. }))
}

fn acknowledgements(entries: &[Entry]) -> impl Iterator<Item = &Entry> {
    entries.iter().filter(|entry| is_acknowledged(entry))
}

/// Counts the sends that failed or have an unknown outcome.
pub(super) fn count_unacknowledged(entries: &[Entry]) -> usize {
    entries.iter().filter(|entry| is_send(entry)).count() - acknowledgements(entries).count()
}

/// Returns the longest time without any acknowledgement.
pub(super) fn longest_gap_ms(entries: &[Entry]) -> u64 {
    let pairs = acknowledgements(entries).zip(acknowledgements(entries).skip(1));
    pairs
        .map(|(previous, next)| next.at - previous.at)
        .max()
        .unwrap_or(0)
        / 1_000_000
}

/// Returns the acknowledgements per second. The measurement starts `warm_up_seconds` after the last
/// client received its first acknowledgement.
pub(super) fn acks_per_second(entries: &[Entry], warm_up_seconds: u64) -> u64 {
    let mut first: BTreeMap<&str, u64> = BTreeMap::new();
    for entry in acknowledgements(entries) {
        first.entry(&entry.client).or_insert(entry.at);
    }
    let start = first.into_values().max().unwrap_or(0) + warm_up_seconds * NANOS_PER_SECOND;
    let sends = entries.iter().filter(|entry| is_send(entry));
    let end = sends.map(|entry| entry.at).max().unwrap_or(0);
    let count = acknowledgements(entries).filter(|entry| (start..end).contains(&entry.at));
    (count.count() as u64 * 1000)
        .checked_div(end.saturating_sub(start) / 1_000_000)
        .unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use history::Outcome;

    use super::*;

    /// Returns a history of 100 sends in each of the seconds 10 to 39.
    fn history(acknowledged_in: impl Fn(u64) -> u64) -> Vec<Entry> {
        let mut entries = Vec::new();
        for op in 1000..4000 {
            let (second, index) = (op / 100, op % 100);
            let entry = |delay, event| Entry {
                at: second * NANOS_PER_SECOND + index * 1000 + delay,
                client: "c".into(),
                op,
                event,
            };
            let send = Operation::Send {
                topic: "t".into(),
                partition: 0,
                acks: -1,
                idempotent: true,
                producer: 1,
                first: op,
                count: 1,
            };
            entries.push(entry(0, ClientEvent::Invoke(send)));
            if index < acknowledged_in(second) {
                entries.push(entry(
                    1,
                    ClientEvent::Ok(Outcome::Sent { base_offset: None }),
                ));
            }
        }
        entries
    }

    #[test]
    fn throughput_may_drop_only_in_grace_periods() {
        let entries = history(|second| if second == 20 { 50 } else { 100 });
        assert_eq!(count_unacknowledged(&entries), 50);
        let all = Throughput::from_history(&entries, &[]);
        assert_eq!(all.to_string(), "1 of 27 seconds slow, worst 50 %");
        let with_fault = |from, to| Throughput::from_history(&entries, &[grace_period(from, to)]);
        assert_eq!(
            with_fault(15, 15).to_string(),
            "0 of 20 seconds slow, worst 100 %"
        );
        assert!(with_fault(14, 14).check().is_err());
        assert!(with_fault(14, 30).check().is_ok());
    }

    #[test]
    fn measurement_starts_after_all_producers_warm_up() {
        let slow_start = history(|second| if second < 20 { 80 } else { 100 });
        let throughput = Throughput::from_history(&slow_start, &[]);
        assert_eq!(throughput.to_string(), "0 of 19 seconds slow, worst 100 %");
        let never_warm = Throughput::from_history(&history(|_| 80), &[]);
        assert!(never_warm.0.is_empty() && never_warm.check().is_err());
    }

    #[test]
    fn rate_counts_only_acknowledged_records() {
        assert_eq!(acks_per_second(&history(|_| 50), 2) / 10, 5);
    }
}
