//! `highwater consume`: prints the records of a topic.
//!
//! A group member commits an offset only after the record has been written to standard output.
//! Writes have a timeout, so a slow reader does not block heartbeats or signal handling.

mod format;
mod printer;

use std::collections::BTreeMap;
use std::io;
use std::thread;
use std::time::{Duration, Instant};

use client::{ClientError, Cluster, Fetcher, Membership, OffsetSpec};

use self::format::Format;
use super::Failure;
use super::arguments::ConsumeCommand;
use super::output::{self, Output};
use super::partition_names;
use super::progress::Progress;
use super::signals::StopSignal;
use printer::{Printer, StandardOutput};

/// Timeout for one fetch, and for one attempt to print.
const POLL_TIMEOUT: Duration = Duration::from_millis(250);
const COMMIT_INTERVAL: Duration = Duration::from_secs(1);

pub(crate) fn run(
    command: &ConsumeCommand,
    cluster: &mut Cluster,
    output: &Output,
) -> Result<(), Failure> {
    let format = match (&command.format, output.is_json()) {
        (Some(format), _) => Format::parse(format)?,
        (None, true) => Format::Json,
        (None, false) => Format::parse("%s\\n")?,
    };
    let start = match (&command.offset, command.from_beginning) {
        (Some(text), _) => parse_offset(text)?,
        (None, true) => OffsetSpec::Earliest,
        (None, false) => OffsetSpec::Latest,
    };
    let mut consumer = Consumer {
        command,
        start,
        printer: Printer::new(
            &command.topic,
            format,
            StandardOutput::open()?,
            command.max.unwrap_or(u64::MAX),
        ),
        has_reader: true,
        accepted_all: true,
        stop: StopSignal::listen(),
        progress: Progress::new("read"),
        last_record: Instant::now(),
        last_success: Instant::now(),
    };
    let outcome = match &command.group {
        Some(group) => consumer.run_in_group(cluster, group),
        None => consumer.run_standalone(cluster),
    };
    consumer
        .progress
        .finish(consumer.printer.records, consumer.printer.bytes);
    outcome
}

struct Consumer<'c> {
    command: &'c ConsumeCommand,
    start: OffsetSpec,
    printer: Printer<'c, StandardOutput>,
    /// `false` once standard output has been closed by its reader.
    has_reader: bool,
    /// Whether the printer accepted all records of the last fetch.
    accepted_all: bool,
    stop: StopSignal,
    progress: Progress,
    last_record: Instant,
    last_success: Instant,
}

impl Consumer<'_> {
    fn run_standalone(&mut self, cluster: &mut Cluster) -> Result<(), Failure> {
        let count = cluster.find_topic(&self.command.topic)?;
        let all: Vec<i32> = (0..).take(count).collect();
        let partitions = select_partitions(&self.command.topic, &all, &self.command.partition)?;
        let start_offsets = cluster.offsets(&self.command.topic, &partitions, self.start)?;
        let mut fetcher = Fetcher::new(&self.command.topic, start_offsets, self.reset_position());
        let mut printed = fetcher.positions();
        while !self.is_finished(&fetcher) {
            self.poll(cluster, &mut fetcher, &mut printed)?;
        }
        Ok(())
    }

    fn run_in_group(&mut self, cluster: &mut Cluster, group: &str) -> Result<(), Failure> {
        cluster.find_topic(&self.command.topic)?;
        let mut membership = Membership::join(cluster, group, &self.command.topic)?;
        let mut fetcher = self.resume_fetcher(cluster, group, &membership)?;
        let mut printed = fetcher.positions();
        let mut last_commit = Instant::now();
        let outcome = loop {
            if self.is_finished(&fetcher) {
                break Ok(());
            }
            if let Err(failure) = self.poll(cluster, &mut fetcher, &mut printed) {
                break Err(failure);
            }
            let mut is_member = membership.heartbeat(cluster)?;
            if is_member && last_commit.elapsed() >= COMMIT_INTERVAL {
                last_commit = Instant::now();
                is_member = membership.commit(cluster, &printed)?;
            }
            if !is_member {
                // Members may still commit with the old generation during the rebalance.
                let _ = membership.commit(cluster, &printed);
                self.printer.discard_pending();
                membership.rejoin(cluster)?;
                fetcher = self.resume_fetcher(cluster, group, &membership)?;
                printed = fetcher.positions();
            }
        };
        // Commit even after a failure, so that printed records are not redelivered. Report the
        // first error.
        let commit = membership.commit(cluster, &printed);
        let leave = membership.leave(cluster);
        outcome?;
        commit?;
        Ok(leave?)
    }

    /// Creates a fetcher for the assigned partitions, starting at the committed offsets.
    fn resume_fetcher(
        &self,
        cluster: &mut Cluster,
        group: &str,
        membership: &Membership,
    ) -> Result<Fetcher, Failure> {
        let topic = &self.command.topic;
        let mut committed = cluster
            .committed_offsets(group)?
            .remove(topic)
            .unwrap_or_default();
        committed.retain(|partition, _| membership.assigned().contains(partition));
        let mut start_offsets = committed;
        let uncommitted: Vec<i32> = membership
            .assigned()
            .iter()
            .copied()
            .filter(|index| !start_offsets.contains_key(index))
            .collect();
        if !uncommitted.is_empty() {
            cluster.refresh(topic)?;
            start_offsets.extend(cluster.offsets(topic, &uncommitted, self.start)?);
        }
        Ok(Fetcher::new(topic, start_offsets, self.reset_position()))
    }

    /// Returns the position to reset to after an out-of-range error. An absolute start offset is
    /// not reused, because it would be out of range again.
    fn reset_position(&self) -> OffsetSpec {
        match self.start {
            OffsetSpec::Latest | OffsetSpec::BeforeEnd(_) => OffsetSpec::Latest,
            OffsetSpec::Earliest | OffsetSpec::AtTime(_) | OffsetSpec::At(_) => {
                OffsetSpec::Earliest
            }
        }
    }

    fn is_finished(&self, fetcher: &Fetcher) -> bool {
        let timeout = self.command.timeout.map(Duration::from_secs_f64);
        let is_done = || {
            self.printer.is_limit_reached()
                || (self.command.exit_at_end && fetcher.is_at_end())
                || timeout.is_some_and(|timeout| self.last_record.elapsed() >= timeout)
        };
        self.stop.is_requested() || !self.has_reader || (!self.printer.has_pending() && is_done())
    }

    fn poll(
        &mut self,
        cluster: &mut Cluster,
        fetcher: &mut Fetcher,
        printed: &mut BTreeMap<i32, i64>,
    ) -> Result<(), Failure> {
        if self.printer.has_pending() {
            return self.print(fetcher, printed);
        }
        if fetcher.positions().is_empty() {
            thread::sleep(POLL_TIMEOUT);
            return Ok(());
        }
        let wait = self.command.timeout.map_or(POLL_TIMEOUT, |seconds| {
            POLL_TIMEOUT.min(Duration::from_secs_f64(seconds))
        });
        match fetcher.poll(cluster, wait) {
            Ok(fetched) => {
                self.last_success = Instant::now();
                if !fetched.is_empty() {
                    self.last_record = Instant::now();
                }
                self.accepted_all = self.printer.buffer(&fetched)?;
                self.print(fetcher, printed)
            }
            Err(error) if self.should_retry(&error, cluster) => {
                thread::sleep(Duration::from_millis(100));
                // If the metadata refresh fails, the next fetch error triggers another.
                let _ = cluster.refresh(&self.command.topic);
                Ok(())
            }
            Err(error) => Err(error.into()),
        }
    }

    /// Prints buffered records for up to `POLL_TIMEOUT`, and updates `printed` with the offset
    /// after the last record written.
    fn print(
        &mut self,
        fetcher: &Fetcher,
        printed: &mut BTreeMap<i32, i64>,
    ) -> Result<(), Failure> {
        match self.printer.print(printed, POLL_TIMEOUT) {
            Ok(()) => {}
            Err(error) if error.kind() == io::ErrorKind::BrokenPipe => self.has_reader = false,
            Err(error) => return Err(output::write_failure(&error)),
        }
        if self.printer.has_pending() {
            self.last_record = Instant::now();
            return Ok(());
        }
        self.has_reader &= self.printer.has_reader();
        if self.accepted_all {
            // Skip any trailing offsets without records, such as transaction markers.
            *printed = fetcher.positions();
        }
        self.progress.show(self.printer.records, self.printer.bytes);
        Ok(())
    }

    fn should_retry(&self, error: &ClientError, cluster: &Cluster) -> bool {
        error.is_retriable() && self.last_success.elapsed() < cluster.timeout()
    }
}

/// Parses the value of an offset option.
pub(crate) fn parse_offset(text: &str) -> Result<OffsetSpec, Failure> {
    let number = |text: &str| text.parse::<i64>().ok().filter(|&number| number >= 0);
    let spec = match text {
        "earliest" | "beginning" => Some(OffsetSpec::Earliest),
        "latest" | "end" => Some(OffsetSpec::Latest),
        _ => match (text.strip_prefix('-'), text.strip_prefix('@')) {
            (Some(count), _) => number(count).map(OffsetSpec::BeforeEnd),
            (None, Some(time)) => number(time).map(OffsetSpec::AtTime),
            (None, None) => number(text).map(OffsetSpec::At),
        },
    };
    spec.ok_or_else(|| {
        Failure::usage(format!(
            "invalid offset: {text}. Expected a number, earliest, latest, -N or @MILLISECONDS"
        ))
    })
}

/// Returns the requested partitions, or all partitions if none is requested. Fails if one does not
/// exist.
pub(crate) fn select_partitions(
    topic: &str,
    all: &[i32],
    requested: &[i32],
) -> Result<Vec<i32>, Failure> {
    match requested.iter().find(|index| !all.contains(index)) {
        Some(missing) => Err(partition_names::unknown_partition_error(
            topic,
            missing,
            all.len(),
        )),
        None if requested.is_empty() => Ok(all.to_vec()),
        None => Ok(requested.to_vec()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn absolute_relative_time_and_keyword_offsets_are_parsed() {
        assert_eq!(parse_offset("7").expect("number"), OffsetSpec::At(7));
        assert_eq!(
            parse_offset("-7").expect("distance"),
            OffsetSpec::BeforeEnd(7)
        );
        assert_eq!(parse_offset("@7").expect("time"), OffsetSpec::AtTime(7));
        assert_eq!(parse_offset("end").expect("word"), OffsetSpec::Latest);
        assert!(
            parse_offset("--7").is_err() && parse_offset("").is_err() && parse_offset("x").is_err()
        );
    }
}
