//! Determines where `consume` starts and stops in each partition.

use std::ops::Range;

use client::{
    Cluster, FetchedRecord, Fetcher, IsolationLevel, OffsetSpec, TopicOffsets, TopicPartitions,
};

use crate::cli::arguments::ConsumeCommand;
use crate::cli::{Failure, offsets, output, position};

/// The part of each partition that the command reads.
pub(super) struct ReadRange {
    partitions: TopicPartitions,
    start: OffsetSpec,
    /// The exclusive end offsets. They are resolved only once, so a rebalance does not move them.
    stop: Option<TopicOffsets>,
    /// The timestamps to print, or `None` to print all records.
    timestamps: Option<Range<i64>>,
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
        // Timestamps can be out of order, so a time range extends to the end of the partition. A
        // group stops at the first later record instead, because a commit past it would lose it.
        let (until, timestamps) = match (start, until) {
            _ if command.group.is_some() => (until, None),
            (OffsetSpec::AtTime(from), Some(OffsetSpec::AtTime(to))) => {
                (Some(OffsetSpec::Latest), Some(from..to))
            }
            (_, Some(OffsetSpec::AtTime(to))) => (Some(OffsetSpec::Latest), Some(i64::MIN..to)),
            _ => (until, None),
        };
        let stop = until.map(|until| resolve_stop(cluster, partitions, until, isolation));
        Ok(Self {
            partitions: partitions.clone(),
            start,
            stop: stop.transpose()?,
            timestamps,
            isolation,
        })
    }

    /// Removes the records whose timestamps are outside the range.
    pub(super) fn filter_records(&self, fetched: &mut Vec<FetchedRecord>) {
        if let Some(timestamps) = &self.timestamps {
            fetched.retain(|it| timestamps.contains(&it.record.timestamp.0));
        }
    }

    /// Creates a fetcher for `partitions`. A committed offset takes precedence over the start of
    /// the range.
    pub(super) fn create_fetcher(
        &self,
        cluster: &mut Cluster,
        partitions: &TopicPartitions,
        committed: &TopicOffsets,
    ) -> Result<Fetcher, Failure> {
        let mut uncommitted = TopicPartitions::new();
        let mut resumed = TopicOffsets::new();
        for (topic, indexes) in partitions {
            let missing = uncommitted.entry(topic.clone()).or_default();
            let found = resumed.entry(topic.clone()).or_default();
            for &index in indexes {
                match committed.get(topic).and_then(|offsets| offsets.get(&index)) {
                    Some(&offset) => found.extend([(index, offset)]),
                    None => missing.push(index),
                }
            }
        }
        // The fetcher detects an invalid offset only if it is before the stop offset.
        if self.stop.is_some() {
            self.reset_offsets_beyond_end(cluster, &mut resumed)?;
        }
        let mut start = self.resolve_start(cluster, &uncommitted)?;
        for (topic, offsets) in resumed {
            start.entry(topic).or_default().extend(offsets);
        }
        let mut fetcher = Fetcher::new(start, self.reset_position(), self.isolation);
        if let Some(stop) = &self.stop {
            fetcher.stop_before(stop);
        }
        Ok(fetcher)
    }

    /// Resolves the start in `partitions`, and moves an absolute offset into the range of each.
    /// Fails if it is beyond the end of all selected partitions, unless all are empty.
    fn resolve_start(
        &self,
        cluster: &mut Cluster,
        partitions: &TopicPartitions,
    ) -> Result<TopicOffsets, Failure> {
        let mut start = offsets::resolve_position(cluster, partitions, self.start, self.isolation)?;
        if !matches!(self.start, OffsetSpec::At(_)) {
            return Ok(start);
        }
        let violations = offsets::find_out_of_range(cluster, &start)?;
        if violations.is_empty() {
            return Ok(start);
        }
        let beyond_end = violations.iter().filter(|it| it.offset > it.end).count();
        let selected: usize = self.partitions.values().map(Vec::len).sum();
        if beyond_end == selected && violations.iter().any(|it| it.start < it.end) {
            let remedy = offsets::POSITION_REMEDY;
            return Err(offsets::out_of_range_error(&violations, partitions, remedy));
        }
        output::print_warning(&format!(
            "{}; starting at the nearest valid offset",
            offsets::describe_violations(&violations)
        ));
        for violation in violations {
            let nearest = violation.offset.min(violation.end).max(violation.start);
            let offsets = start.entry(violation.topic).or_default();
            offsets.insert(violation.partition, nearest);
        }
        Ok(start)
    }

    fn reset_offsets_beyond_end(
        &self,
        cluster: &mut Cluster,
        committed: &mut TopicOffsets,
    ) -> Result<(), Failure> {
        let violations = offsets::find_out_of_range(cluster, committed)?;
        for violation in violations.iter().filter(|it| it.offset > it.end) {
            let offset = match self.reset_position() {
                OffsetSpec::Latest => violation.end,
                _ => violation.start,
            };
            output::print_warning(&format!("{violation}; continuing at offset {offset}"));
            let offsets = committed.entry(violation.topic.clone()).or_default();
            offsets.insert(violation.partition, offset);
        }
        Ok(())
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

/// Returns whether `until` precedes `start`. Returns `false` if their order can differ between
/// partitions.
fn is_reversed(start: OffsetSpec, until: OffsetSpec) -> bool {
    match (start, until) {
        (OffsetSpec::At(start), OffsetSpec::At(until))
        | (OffsetSpec::AtTime(start), OffsetSpec::AtTime(until)) => until < start,
        (OffsetSpec::BeforeEnd(start), OffsetSpec::BeforeEnd(until)) => until > start,
        (OffsetSpec::Latest | OffsetSpec::At(_), OffsetSpec::Earliest) => true,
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
