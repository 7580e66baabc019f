//! Runs the paced producer programs, which are named `ride` in each client language. Each produces
//! sequence numbers to partition 0 at a fixed interval, and prints every acknowledgement, error and
//! consumed record.

use std::collections::BTreeSet;
use std::ops::Range;
use std::path::Path;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use super::Worker;
use crate::Failure;
use crate::harness::cluster::until;
use crate::harness::process::Run;

/// An acknowledged record. Times are Unix microseconds.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Ack {
    /// The record's position in send order, which is also its value.
    pub(crate) sequence: u64,
    sent_us: u64,
    acked_us: u64,
}

/// The parsed output of a [`PacedProducer`].
#[derive(Clone, Debug, Default)]
pub(crate) struct ProducerLog {
    pub(crate) acks: Vec<Ack>,
    /// The sequence numbers that the program's own consumer read, in order.
    pub(crate) reads: Vec<u64>,
    /// Errors that reached the application.
    pub(crate) errors: Vec<String>,
    /// Number of records sent, or `None` if the program has not finished.
    pub(crate) sent: Option<u64>,
}

impl ProducerLog {
    fn parse(output: &str) -> Self {
        let mut log = Self::default();
        for line in output.lines() {
            let (tag, rest) = line.split_once(' ').unwrap_or((line, ""));
            let field = |index| {
                rest.split(' ')
                    .nth(index)
                    .and_then(|text: &str| text.parse().ok())
                    .unwrap_or(0)
            };
            match tag {
                // Field 1 is the offset.
                "A" => log.acks.push(Ack {
                    sequence: field(0),
                    sent_us: field(2),
                    acked_us: field(3),
                }),
                "R" => log.reads.push(field(0)),
                "E" => log.errors.push(rest.to_owned()),
                "DONE" => log.sent = Some(field(0)),
                _ => {}
            }
        }
        log
    }

    /// Returns the longest gap between consecutive acknowledgements, ignoring gaps that end before
    /// `from_us`.
    pub(crate) fn longest_gap(&self, from_us: u64) -> Result<Duration, Failure> {
        let mut times: Vec<u64> = self.acks.iter().map(|ack| ack.acked_us).collect();
        times.sort_unstable();
        let gaps = times.windows(2).filter(|pair| pair[1] >= from_us);
        let longest = gaps
            .map(|pair| Duration::from_micros(pair[1] - pair[0]))
            .max();
        longest.ok_or_else(|| "no record was acknowledged after the fault".to_owned())
    }

    /// Returns the latency of each acknowledged record that was sent during a period.
    pub(crate) fn latencies(&self, period_us: &Range<u64>) -> impl Iterator<Item = Duration> {
        let acks = self.acks.iter();
        let acks = acks.filter(|ack| period_us.contains(&ack.sent_us));
        acks.map(|ack| Duration::from_micros(ack.acked_us.saturating_sub(ack.sent_us)))
    }

    /// Returns the acknowledged records that are not in `consumed`.
    pub(crate) fn missing_records(&self, consumed: &[u64]) -> Vec<u64> {
        let consumed: BTreeSet<&u64> = consumed.iter().collect();
        let acknowledged = self.acks.iter().map(|ack| ack.sequence);
        acknowledged
            .filter(|sequence| !consumed.contains(sequence))
            .collect()
    }

    /// Checks that `consumed` has every acknowledged record, no duplicates, and is in order.
    pub(crate) fn check_exactly_once(&self, consumed: &[u64]) -> Result<(), Failure> {
        let missing = self.missing_records(consumed);
        if let Some(first) = missing.first() {
            return Err(format!(
                "{} acknowledged records are missing, starting at {first}",
                missing.len()
            ));
        }
        let mut seen = BTreeSet::new();
        if let Some(duplicate) = consumed.iter().find(|sequence| !seen.insert(**sequence)) {
            return Err(format!("record {duplicate} is duplicated"));
        }
        match consumed.windows(2).find(|pair| pair[0] > pair[1]) {
            Some(pair) => Err(format!("record {} comes after {}", pair[1], pair[0])),
            None => Ok(()),
        }
    }

    pub(crate) fn check_no_errors(&self) -> Result<(), Failure> {
        match self.errors.first() {
            Some(first) => Err(format!(
                "{} client errors, the first: {first}",
                self.errors.len()
            )),
            None => Ok(()),
        }
    }
}

/// A running producer program that sends records at a fixed interval.
#[derive(Debug)]
pub(crate) struct PacedProducer(Worker);

impl PacedProducer {
    pub(crate) fn start(run: Run, log: &Path) -> Result<Self, Failure> {
        Worker::start(run, log).map(Self)
    }

    pub(crate) fn log(&self) -> ProducerLog {
        ProducerLog::parse(&self.0.output())
    }

    /// Waits for `count` more acknowledgements. Fails if the client reports an error or exits.
    pub(crate) fn wait_for_acks(&mut self, count: usize) -> Result<(), Failure> {
        let target = self.log().acks.len() + count;
        until(
            Duration::from_secs(60),
            "more records are acknowledged",
            || {
                if !self.0.is_alive() {
                    return Err(format!("the client exited: {:.300}", self.0.output()));
                }
                let log = self.log();
                log.check_no_errors()?;
                Ok((log.acks.len() >= target).then_some(()))
            },
        )
    }

    pub(crate) fn wait_for_ack_of_record_sent_after(
        &self,
        time_us: u64,
        timeout: Duration,
    ) -> Result<(), Failure> {
        until(timeout, "writes resume", || {
            Ok(self
                .log()
                .acks
                .iter()
                .any(|ack| ack.sent_us >= time_us)
                .then_some(()))
        })
    }

    /// Stops the program and returns its complete output.
    pub(crate) fn finish(mut self) -> Result<ProducerLog, Failure> {
        let log = ProducerLog::parse(&self.0.finish(Duration::from_secs(120))?);
        log.sent
            .ok_or("the client exited without reporting its count")?;
        Ok(log)
    }
}

/// Returns the Unix time in milliseconds.
pub(crate) fn now_ms() -> i64 {
    (now_us() / 1000).cast_signed()
}

/// Returns the Unix time in microseconds, which the client programs also print.
pub(crate) fn now_us() -> u64 {
    let elapsed = SystemTime::now()
        .duration_since(UNIX_EPOCH)
        .unwrap_or_default();
    u64::try_from(elapsed.as_micros()).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn producer_log_checks_detect_delivery_problems() {
        let log = ProducerLog::parse(
            "A 0 0 10 20\nA 1 1 20 30\nE producer: x y\nA 2 2 30 1030\nR 0\nDONE 4 3 1\n",
        );
        assert_eq!(log.longest_gap(25), Ok(Duration::from_millis(1)));
        assert_eq!(
            log.check_no_errors().unwrap_err(),
            "1 client errors, the first: producer: x y"
        );
        assert_eq!((log.sent, log.reads.as_slice()), (Some(4), [0].as_slice()));
        assert!(log.check_exactly_once(&[0, 1, 2, 3]).is_ok());
        let error = |consumed: &[u64]| log.check_exactly_once(consumed).unwrap_err();
        assert!(error(&[0, 1]).contains("missing"));
        assert!(error(&[0, 1, 1, 2]).contains("duplicated"));
        assert!(error(&[1, 0, 2]).contains("after"));
    }
}
