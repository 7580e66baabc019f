//! `highwater consume --share-group`: a record is accepted only after it has been printed.

use std::io;
use std::thread;
use std::time::{Duration, Instant};

use client::{
    ClientError, Cluster, IsolationLevel, OffsetSpec, ShareConsumer, TopicOffsets, TopicPartitions,
};
use protocol::ErrorCode;

use super::{Consumer, POLL_TIMEOUT};
use crate::cli::{Failure, offsets, output};

/// Maximum number of records that the command holds at a time.
const RECORDS_PER_FETCH_MAX: i32 = 500;

impl Consumer<'_> {
    pub(super) fn run_in_share_group(
        &mut self,
        cluster: &mut Cluster,
        group: &str,
        partitions: &TopicPartitions,
    ) -> Result<(), Failure> {
        if self.command.from_beginning {
            start_at_beginning(cluster, group, partitions)?;
        }
        let mut consumer = ShareConsumer::new(group, self.topics.clone());
        let mut printed = TopicOffsets::new();
        let outcome = self.consume_shared(cluster, &mut consumer, &mut printed);
        warn_if_failed(consumer.accept(cluster, Some(&printed)));
        let closed = consumer.close(cluster);
        outcome?;
        Ok(closed?)
    }

    /// `printed` is left with the offsets after the printed records of the last fetch.
    fn consume_shared(
        &mut self,
        cluster: &mut Cluster,
        consumer: &mut ShareConsumer,
        printed: &mut TopicOffsets,
    ) -> Result<(), Failure> {
        let timeout = self.command.timeout.map(Duration::from_secs_f64);
        let mut is_joining = true;
        while !self.stop.is_requested() && self.has_reader {
            consumer.heartbeat(cluster)?;
            // The time that it takes to get partitions does not count toward --timeout.
            is_joining &=
                !consumer.has_partitions() && self.last_success.elapsed() < cluster.timeout();
            if is_joining {
                self.last_record = Instant::now();
            }
            if !self.printer.has_pending() {
                if self.printer.is_limit_reached() {
                    break;
                }
                if timeout.is_some_and(|timeout| self.last_record.elapsed() >= timeout) {
                    return self
                        .pending_error
                        .take()
                        .map_or(Ok(()), |error| Err(error.into()));
                }
                *printed = self
                    .topics
                    .iter()
                    .map(|it| (it.clone(), [].into()))
                    .collect();
                self.fetch_shared(cluster, consumer)?;
            }
            match self.printer.print(printed, POLL_TIMEOUT) {
                Ok(()) => {}
                Err(error) if error.kind() == io::ErrorKind::BrokenPipe => self.has_reader = false,
                Err(error) => return Err(output::write_failure(&error)),
            }
            if self.printer.has_pending() {
                self.last_record = Instant::now();
                continue;
            }
            if self.accepted_all {
                warn_if_failed(consumer.accept(cluster, None));
            }
            self.has_reader &= self.printer.has_reader();
            self.progress.show(self.printer.records, self.printer.bytes);
        }
        Ok(())
    }

    fn fetch_shared(
        &mut self,
        cluster: &mut Cluster,
        consumer: &mut ShareConsumer,
    ) -> Result<(), Failure> {
        let remaining = self
            .command
            .max
            .map_or(u64::MAX, |max| max - self.printer.records);
        let records_max = i32::try_from(remaining)
            .unwrap_or(i32::MAX)
            .min(RECORDS_PER_FETCH_MAX);
        match consumer.poll(cluster, records_max, POLL_TIMEOUT) {
            Ok(fetched) => {
                self.pending_error = None;
                if consumer.has_partitions() {
                    self.last_success = Instant::now();
                }
                if !fetched.is_empty() {
                    self.last_record = Instant::now();
                }
                self.accepted_all = self.printer.buffer(&fetched)?;
            }
            Err(error) if self.should_retry(&error, cluster) => {
                self.pending_error = Some(error);
                thread::sleep(Duration::from_millis(100));
                // If the metadata refresh fails, the next fetch error triggers another.
                let _ = consumer.refresh(cluster);
            }
            Err(error) => return Err(error.into()),
        }
        Ok(())
    }
}

/// Sets the start offsets that the group does not have yet.
fn start_at_beginning(
    cluster: &mut Cluster,
    group: &str,
    partitions: &TopicPartitions,
) -> Result<(), Failure> {
    let started = cluster.share_offsets(group)?;
    let earliest = offsets::resolve_position(
        cluster,
        partitions,
        OffsetSpec::Earliest,
        IsolationLevel::ReadUncommitted,
    )?;
    for (topic, mut offsets) in earliest {
        offsets.retain(|partition, _| {
            !started
                .get(&topic)
                .is_some_and(|it| it.contains_key(partition))
        });
        if offsets.is_empty() {
            continue;
        }
        match cluster.reset_share_offsets(group, &topic, &offsets) {
            Err(error) if error.code() == Some(ErrorCode::NonEmptyGroup) => {
                output::print_warning(&format!(
                    "--from-beginning has no effect on {topic}, because the group has other members"
                ))
            }
            result => result?,
        }
    }
    Ok(())
}

fn warn_if_failed(accepted: Result<(), ClientError>) {
    if let Err(error) = accepted {
        output::print_warning(&format!(
            "the group may receive the last records again: {error}"
        ));
    }
}
