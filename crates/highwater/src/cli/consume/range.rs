//! Determines where `consume` starts and stops in each partition.

use client::{Cluster, Fetcher, IsolationLevel, OffsetSpec, TopicOffsets, TopicPartitions};

use crate::cli::arguments::ConsumeCommand;
use crate::cli::{Failure, offsets, position};

/// The part of each partition that the command reads.
pub(super) struct ReadRange {
    start: OffsetSpec,
    /// The exclusive end offsets. They are resolved only once, so a rebalance does not move them.
    stop: Option<TopicOffsets>,
    isolation: IsolationLevel,
}

impl ReadRange {
    pub(super) fn from_command(
        command: &ConsumeCommand,
        partitions: &TopicPartitions,
        cluster: &mut Cluster,
    ) -> Result<Self, Failure> {
        let now_ms = position::now_ms();
        let parse = |option, text: Option<&str>| {
            text.map(|text| position::parse_position(option, text, now_ms))
                .transpose()
        };
        let until = parse("--until", command.until.as_deref())?;
        let start = match parse("--offset", command.offset.as_deref())? {
            Some(start) => start,
            None if command.from_beginning || until.is_some() => OffsetSpec::Earliest,
            None => OffsetSpec::Latest,
        };
        if until.is_some_and(|until| is_reversed(start, until)) {
            return Err(Failure::usage(
                "--until is before --offset, so the range is empty",
            ));
        }
        let isolation = match command.read_committed {
            true => IsolationLevel::ReadCommitted,
            false => IsolationLevel::ReadUncommitted,
        };
        let stop = until.map(|until| resolve_stop(cluster, partitions, until, isolation));
        Ok(Self {
            start,
            stop: stop.transpose()?,
            isolation,
        })
    }

    /// Creates a fetcher for `partitions`. A committed offset takes precedence over the start of
    /// the range.
    pub(super) fn create_fetcher(
        &self,
        cluster: &mut Cluster,
        partitions: &TopicPartitions,
        committed: &TopicOffsets,
    ) -> Result<Fetcher, Failure> {
        let find_committed = |topic: &str, index: i32| committed.get(topic)?.get(&index).copied();
        let mut uncommitted = partitions.clone();
        for (topic, indexes) in &mut uncommitted {
            indexes.retain(|&index| find_committed(topic, index).is_none());
        }
        let mut start =
            offsets::resolve_position(cluster, &uncommitted, self.start, self.isolation)?;
        for (topic, indexes) in partitions {
            let resumed = indexes.iter();
            let resumed = resumed.filter_map(|&index| Some((index, find_committed(topic, index)?)));
            start.entry(topic.clone()).or_default().extend(resumed);
        }
        let mut fetcher = Fetcher::new(start, self.reset_position(), self.isolation);
        if let Some(stop) = &self.stop {
            fetcher.stop_before(stop);
        }
        Ok(fetcher)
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
}

/// Returns whether `until` precedes `start`. Positions of different kinds are not compared, because
/// their order can differ between partitions.
fn is_reversed(start: OffsetSpec, until: OffsetSpec) -> bool {
    match (start, until) {
        (OffsetSpec::At(start), OffsetSpec::At(until))
        | (OffsetSpec::AtTime(start), OffsetSpec::AtTime(until)) => until < start,
        (OffsetSpec::BeforeEnd(start), OffsetSpec::BeforeEnd(until)) => until > start,
        _ => false,
    }
}

/// Resolves `until`, but to no more than the readable end, so that the command does not wait for an
/// open transaction.
fn resolve_stop(
    cluster: &mut Cluster,
    partitions: &TopicPartitions,
    until: OffsetSpec,
    isolation: IsolationLevel,
) -> Result<TopicOffsets, Failure> {
    let mut stop = offsets::resolve_position(cluster, partitions, until, isolation)?;
    let ends = offsets::resolve_position(cluster, partitions, OffsetSpec::Latest, isolation)?;
    for (topic, offsets) in &mut stop {
        for (index, offset) in offsets {
            if let Some(&end) = ends.get(topic).and_then(|ends| ends.get(index)) {
                *offset = end.min(*offset);
            }
        }
    }
    Ok(stop)
}
