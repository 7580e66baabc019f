//! `highwater consume`: prints the records of one or more topics.
//!
//! A group member commits an offset only after the record has been written to standard output.
//! Writes have a timeout, so a slow reader does not block heartbeats or signal handling.

pub(super) mod format;
mod printer;
mod range;
mod share;

use std::io;
use std::thread;
use std::time::{Duration, Instant};

use client::{
    ClientError, Cluster, Fetcher, Membership, PositionReset, TopicOffsets, TopicPartitions,
};
use protocol::ErrorCode;

use self::format::Format;
use self::range::ReadRange;
use super::arguments::ConsumeCommand;
use super::failure::PARTIAL;
use super::output::{self, Output};
use super::progress::Progress;
use super::signals::StopSignal;
use super::{Failure, offsets};
use printer::{Printer, StandardOutput};

/// Timeout for one fetch, and for one attempt to print.
const POLL_TIMEOUT: Duration = Duration::from_millis(250);
const COMMIT_INTERVAL: Duration = Duration::from_secs(1);

pub(crate) fn run(
    command: &ConsumeCommand,
    cluster: &mut Cluster,
    output: &Output,
) -> Result<(), Failure> {
    let format = Format::select(command.format.as_deref(), output.is_json())?;
    let partitions = offsets::select_partitions(cluster, &command.topics, &command.partition)?;
    let mut consumer = Consumer {
        command,
        range: ReadRange::from_command(command, &partitions, cluster)?,
        topics: partitions.keys().cloned().collect(),
        printer: Printer::new(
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
        pending_error: None,
    };
    let outcome = match (&command.group, &command.share_group) {
        (Some(group), _) => consumer.run_in_group(cluster, group),
        (_, Some(group)) => consumer.run_in_share_group(cluster, group, &partitions),
        (None, None) => consumer.run_standalone(cluster, &partitions),
    };
    consumer
        .progress
        .finish(consumer.printer.records, consumer.printer.bytes);
    outcome
}

struct Consumer<'c> {
    command: &'c ConsumeCommand,
    range: ReadRange,
    /// The requested topics, without duplicates.
    topics: Vec<String>,
    printer: Printer<StandardOutput>,
    /// `false` once standard output has been closed by its reader.
    has_reader: bool,
    /// Whether the printer accepted all records of the last fetch.
    accepted_all: bool,
    stop: StopSignal,
    progress: Progress,
    last_record: Instant,
    last_success: Instant,
    /// The error of the last fetch, while it is being retried.
    pending_error: Option<ClientError>,
}

impl Consumer<'_> {
    fn run_standalone(
        &mut self,
        cluster: &mut Cluster,
        partitions: &TopicPartitions,
    ) -> Result<(), Failure> {
        let mut fetcher = self
            .range
            .create_fetcher(cluster, partitions, &TopicOffsets::new())?;
        let mut printed = fetcher.positions();
        while !self.is_finished(&fetcher) {
            self.poll(cluster, &mut fetcher, &mut printed)?;
        }
        self.check_complete(&fetcher)
    }

    fn run_in_group(&mut self, cluster: &mut Cluster, group: &str) -> Result<(), Failure> {
        let lookup = cluster.describe_group(group);
        if lookup.is_err_and(|error| error.code() == Some(ErrorCode::GroupIdNotFound)) {
            output::print_warning(&format!(
                "group {group:?} does not exist and will be created"
            ));
        }
        let mut membership = Membership::join(cluster, group, &self.topics)?;
        let mut printed = TopicOffsets::new();
        let outcome = self.consume_assignments(cluster, group, &mut membership, &mut printed);
        // Commit even after a failure, so that printed records are not redelivered. Report the
        // first error.
        let commit = commit_last_offsets(cluster, &mut membership, &printed);
        let leave = membership.leave(cluster);
        outcome?;
        commit?;
        Ok(leave?)
    }

    /// Prints the assigned partitions until the command is finished, and rejoins after each
    /// rebalance. `printed` is left with the offsets to commit for the current assignment.
    fn consume_assignments(
        &mut self,
        cluster: &mut Cluster,
        group: &str,
        membership: &mut Membership,
        printed: &mut TopicOffsets,
    ) -> Result<(), Failure> {
        loop {
            self.refresh_topics(cluster)?;
            let committed = cluster.committed_offsets(group)?;
            let mut fetcher =
                self.range
                    .create_fetcher(cluster, membership.assigned(), &committed)?;
            *printed = fetcher.positions();
            // The time that it takes to join does not count toward --timeout.
            self.last_record = Instant::now();
            let mut last_commit = Instant::now();
            let mut is_member = true;
            while is_member {
                if self.is_finished(&fetcher) {
                    return self.check_complete(&fetcher);
                }
                self.poll(cluster, &mut fetcher, printed)?;
                is_member = membership.heartbeat(cluster)?;
                if is_member && last_commit.elapsed() >= COMMIT_INTERVAL {
                    last_commit = Instant::now();
                    is_member = membership.commit(cluster, printed)?;
                }
            }
            // Members may still commit with the old generation during the rebalance.
            let _ = commit_last_offsets(cluster, membership, &std::mem::take(printed));
            self.printer.discard_pending();
            membership.rejoin(cluster)?;
        }
    }

    fn refresh_topics(&self, cluster: &mut Cluster) -> Result<(), ClientError> {
        self.topics
            .iter()
            .try_for_each(|topic| cluster.refresh(topic))
    }

    fn is_finished(&self, fetcher: &Fetcher) -> bool {
        let timeout = self.command.timeout.map(Duration::from_secs_f64);
        let is_done = || {
            self.printer.is_limit_reached()
                || (self.command.exit_at_end && fetcher.is_at_end())
                || (self.command.until.is_some() && fetcher.has_stopped())
                || timeout.is_some_and(|timeout| self.last_record.elapsed() >= timeout)
        };
        self.stop.is_requested() || !self.has_reader || (!self.printer.has_pending() && is_done())
    }

    /// Fails if the command is about to exit without the records that it should have printed.
    fn check_complete(&mut self, fetcher: &Fetcher) -> Result<(), Failure> {
        let is_flushed = !self.printer.has_pending();
        if !self.has_reader || (is_flushed && self.printer.is_limit_reached()) {
            return Ok(());
        }
        let error = self.pending_error.take();
        let error = error.filter(|_| !self.stop.is_requested());
        if self.command.until.is_none() || (is_flushed && fetcher.has_stopped()) {
            return error.map_or(Ok(()), |error| Err(error.into()));
        }
        let cause = match error {
            Some(error) => error.into(),
            None => Failure::failed("stopped before reaching --until"),
        };
        Err(cause.with_progress(PARTIAL, "the output is incomplete"))
    }

    fn poll(
        &mut self,
        cluster: &mut Cluster,
        fetcher: &mut Fetcher,
        printed: &mut TopicOffsets,
    ) -> Result<(), Failure> {
        if self.printer.has_pending() {
            return self.print(fetcher, printed);
        }
        if fetcher.has_stopped() {
            thread::sleep(POLL_TIMEOUT);
            return Ok(());
        }
        let wait = self.command.timeout.map_or(POLL_TIMEOUT, |seconds| {
            POLL_TIMEOUT.min(Duration::from_secs_f64(seconds))
        });
        let outcome = fetcher.poll(cluster, wait);
        for PositionReset {
            partition,
            from,
            to,
        } in fetcher.take_resets()
        {
            output::print_warning(&format!(
                "offset {from} is out of range for {partition}; continuing at offset {to}"
            ));
        }
        match outcome {
            Ok(mut fetched) => {
                self.pending_error = None;
                self.last_success = Instant::now();
                if !fetched.is_empty() {
                    self.last_record = Instant::now();
                }
                self.range.filter_records(&mut fetched);
                self.accepted_all = self.printer.buffer(&fetched)?;
                self.print(fetcher, printed)
            }
            Err(error) if self.should_retry(&error, cluster) => {
                self.pending_error = Some(error);
                thread::sleep(Duration::from_millis(100));
                // If the metadata refresh fails, the next fetch error triggers another.
                let _ = self.refresh_topics(cluster);
                Ok(())
            }
            Err(error) => Err(error.into()),
        }
    }

    /// Prints buffered records for up to `POLL_TIMEOUT`, and updates `printed` with the offset
    /// after the last record written.
    fn print(&mut self, fetcher: &Fetcher, printed: &mut TopicOffsets) -> Result<(), Failure> {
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

/// Commits the final offsets of an assignment, and warns if the coordinator does not accept them.
fn commit_last_offsets(
    cluster: &mut Cluster,
    membership: &mut Membership,
    printed: &TopicOffsets,
) -> Result<(), ClientError> {
    let outcome = membership.commit(cluster, printed);
    if !matches!(outcome, Ok(true)) {
        output::print_warning(
            "the last offsets could not be committed, so the group may read some records again",
        );
    }
    outcome.map(drop)
}
