//! Returns one page of a search, and the cursor for the next.
//!
//! A cursor needs an offset for each partition being merged, and merging needs a batch from each.
//! To keep URLs short and pages fast, at most [`MERGED_PARTITIONS_MAX`] non-empty partitions are
//! merged at a time. The search continues with the next set when it has finished one.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::{Duration, Instant};

use client::{Cluster, IsolationLevel, OffsetSpec, ResultsByPartition, TopicReader};
use schemars::JsonSchema;
use serde::Serialize;

use super::cursor::Cursor;
use super::decode::DECODED_BYTES_MAX;
use super::filter::Filter;
use super::query::{RecordOrder, RecordQuery};
use super::record::RecordView;
use super::scan::{
    INLINE_BYTES_MAX, Limits, PartitionScan, Scan, ScanStop, SkippedBatch, UnavailablePartitions,
    intersect, is_fatal,
};
use super::source::Source;
use crate::failure::{REJECTED, USAGE};
use crate::{Failure, position};

/// Maximum number of partitions that are merged by timestamp.
pub const MERGED_PARTITIONS_MAX: usize = 200;
/// Number of partitions whose offsets are listed together while looking for non-empty ones.
const LISTED_PARTITIONS_MAX: usize = 500;
const PAGE_RECORDS_MAX: usize = 100;
const PAGE_BYTES_MAX: usize = 1 << 20;
const SCANNED_BYTES_MAX: usize = 256 << 20;
const TIME_LIMIT: Duration = Duration::from_secs(5);

/// One page of a search.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct RecordPage {
    pub records: Vec<RecordView<'static>>,
    /// The offsets that this page covers. Every match in them is in `records` or `skipped`.
    pub scanned: Vec<ScannedRange>,
    /// The decompressed size of the batches that were read.
    pub scanned_bytes: usize,
    pub skipped: Vec<SkippedBatch>,
    /// Partitions whose records may be missing. Later pages retry them until the partitions merged
    /// with them are finished.
    pub unavailable: Vec<UnavailablePartitions>,
    pub stop: ScanStop,
    /// The cursor for the next page, or null after the last page.
    pub cursor: Option<String>,
    /// The cursor that repeats this page, even after more records have been appended.
    #[serde(skip)]
    pub start_cursor: Option<String>,
    /// The number of partitions of the topic.
    pub partition_count: i32,
    /// The first partition that the search has not reached, if any. At most 200 non-empty
    /// partitions are merged at a time.
    pub next_partition: Option<i32>,
}

impl RecordPage {
    /// Returns whether no batch was skipped and no partition was unavailable.
    pub fn is_complete(&self) -> bool {
        self.skipped.is_empty() && self.unavailable.is_empty()
    }
}

/// The offsets of one partition that a page covers.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, JsonSchema)]
pub struct ScannedRange {
    pub partition: i32,
    pub first_offset: i64,
    pub last_offset: i64,
    /// The number of offsets that later pages cover.
    pub remaining: i64,
}

/// Returns a page of matching records. Keys, values and headers above 64 KiB are omitted.
pub fn search(cluster: &mut Cluster, query: &RecordQuery) -> Result<RecordPage, Failure> {
    let mut reader = TopicReader::open(cluster, &query.topic, query.isolation.into())?;
    search_source(
        &mut reader,
        query,
        page_limits(query.limit, INLINE_BYTES_MAX)?,
    )
}

/// Returns the record at exactly this offset, if there is one, with its complete key and value.
pub fn read_record(
    cluster: &mut Cluster,
    topic: &str,
    partition: i32,
    offset: i64,
) -> Result<Option<RecordView<'static>>, Failure> {
    let mut reader = TopicReader::open(cluster, topic, IsolationLevel::ReadUncommitted)?;
    let query = RecordQuery {
        topic: topic.to_owned(),
        partition: Some(partition),
        ..RecordQuery::default()
    };
    query.partitions(reader.partition_count())?;
    let mut ranges = BTreeMap::new();
    for (partition, bounds) in reader.bounds(&[partition]) {
        ranges.insert(
            partition,
            intersect(&bounds?, &(offset..offset.saturating_add(1))),
        );
    }
    let (mut filter, limits) = (Filter::All, page_limits(None, DECODED_BYTES_MAX)?);
    let mut scan = Scan::new(topic, RecordOrder::Oldest, &mut filter, limits);
    if let Some(state) = scan.run(&mut reader, ranges)?.remove(&partition)
        && !state.unread.is_empty()
    {
        let timeout = || Failure::failed("reading the record timed out");
        return Err(state
            .error
            .or(scan.throttle_error)
            .map_or_else(timeout, Failure::from));
    }
    let (mut records, mut skipped) = scan.into_results();
    match skipped.pop() {
        Some(batch) => Err(Failure::new(
            REJECTED,
            batch.reason,
            "Read it with `highwater consume`.",
        )),
        None => Ok(records.pop()),
    }
}

pub(super) fn page_limits(records: Option<usize>, inline_bytes: usize) -> Result<Limits, Failure> {
    let entries = records.unwrap_or(PAGE_RECORDS_MAX);
    if !(1..=PAGE_RECORDS_MAX).contains(&entries) {
        let message = format!("limit is {entries}, but must be from 1 to {PAGE_RECORDS_MAX}");
        return Err(Failure::new(
            USAGE,
            message,
            "Use the cursor to read more records.",
        ));
    }
    Ok(Limits {
        entries,
        page_bytes: PAGE_BYTES_MAX,
        inline_bytes,
        scanned_bytes: SCANNED_BYTES_MAX,
        deadline: Instant::now() + TIME_LIMIT,
    })
}

pub(super) fn search_source(
    source: &mut dyn Source,
    query: &RecordQuery,
    limits: Limits,
) -> Result<RecordPage, Failure> {
    let mut filter = Filter::new(query)?;
    let scope = format!("{} {} {:?}", query.topic, source.topic_id(), query.order);
    let mut search = Search::new(query, &scope, source.partition_count())?;
    let mut scan = Scan::new(&query.topic, query.order, &mut filter, limits);
    let mut start_cursor = None;
    let stop = loop {
        let ranges = search.open_partitions(source, limits.deadline)?;
        start_cursor.get_or_insert_with(|| search.cursor.encode(&scope));
        let is_finished = search.record_progress(scan.run(source, ranges)?);
        if is_finished {
            // Any remaining positions belong to partitions that this page reports as unavailable.
            search.cursor.positions.clear();
            if search.cursor.upcoming.is_empty() {
                break ScanStop::End;
            }
        }
        if let Some(stop) = scan.stop_reason() {
            break stop;
        }
    };
    let scanned_bytes = scan.scanned_bytes;
    let (records, skipped) = scan.into_results();
    Ok(RecordPage {
        records,
        scanned: search.scanned,
        scanned_bytes,
        skipped,
        unavailable: search.unavailable,
        stop,
        cursor: (stop != ScanStop::End).then(|| search.cursor.encode(&scope)),
        start_cursor,
        partition_count: source.partition_count(),
        next_partition: search.cursor.upcoming.min(),
    })
}

struct Search {
    order: RecordOrder,
    start: Option<OffsetSpec>,
    cursor: Cursor,
    scanned: Vec<ScannedRange>,
    unavailable: Vec<UnavailablePartitions>,
}

impl Search {
    fn new(query: &RecordQuery, scope: &str, partition_count: i32) -> Result<Self, Failure> {
        let upcoming = query.partitions(partition_count)?;
        let cursor = match &query.cursor {
            None => Cursor {
                started_ms: position::now_ms(),
                upcoming,
                positions: BTreeMap::new(),
            },
            Some(text) => Cursor::decode(text, scope, upcoming).ok_or_else(|| {
                let message = "the cursor is not valid for this search, or the topic was recreated";
                Failure::new(USAGE, message, "Start the search again without a cursor.")
            })?,
        };
        let parse = |text| position::parse_position("the start position", text, cursor.started_ms);
        Ok(Self {
            order: query.order,
            start: query.from.as_deref().map(parse).transpose()?,
            cursor,
            scanned: Vec::new(),
            unavailable: Vec::new(),
        })
    }

    /// Returns the unread offsets of the cursor's partitions or, if it has none, of the next set.
    fn open_partitions(
        &mut self,
        source: &mut dyn Source,
        deadline: Instant,
    ) -> Result<BTreeMap<i32, Range<i64>>, Failure> {
        let resumed: Vec<i32> = self.cursor.positions.keys().copied().collect();
        let mut results = self.unread_ranges(source, &resumed);
        while resumed.is_empty()
            && results.len() < MERGED_PARTITIONS_MAX
            && !self.cursor.upcoming.is_empty()
            && Instant::now() < deadline
        {
            let listed: Vec<i32> = self
                .cursor
                .upcoming
                .by_ref()
                .take(LISTED_PARTITIONS_MAX)
                .collect();
            results.extend(self.unread_ranges(source, &listed));
            results.retain(|_, result| !result.as_ref().is_ok_and(Range::is_empty));
        }
        if let Some(&excess) = results.keys().nth(MERGED_PARTITIONS_MAX) {
            results.split_off(&excess);
            self.cursor.upcoming.start = excess;
        }
        let mut ranges = BTreeMap::new();
        for (partition, result) in results {
            let position = self.cursor.positions.entry(partition).or_default();
            match result {
                Ok(range) => {
                    *position = Some(match self.order {
                        RecordOrder::Oldest => range.start,
                        RecordOrder::Newest => range.end,
                    });
                    ranges.insert(partition, range);
                }
                Err(error) if is_fatal(&error) => return Err(error.into()),
                Err(error) => UnavailablePartitions::add(&mut self.unavailable, partition, &error),
            }
        }
        Ok(ranges)
    }

    fn unread_ranges(
        &self,
        source: &mut dyn Source,
        partitions: &[i32],
    ) -> ResultsByPartition<Range<i64>> {
        let saved = |partition: &i32| self.cursor.positions.get(partition).copied().flatten();
        let bounds = source.bounds(partitions);
        let mut by_time = BTreeMap::new();
        if let Some(OffsetSpec::AtTime(time)) = self.start {
            let new: Vec<i32> = partitions
                .iter()
                .copied()
                .filter(|it| saved(it).is_none())
                .collect();
            by_time = source.list_offsets(&new, time);
        }
        // The record at a start offset is included in both directions.
        let inclusive = i64::from(self.order == RecordOrder::Newest);
        let mut narrow = |partition: i32, bounds: Range<i64>| {
            let boundary = match (saved(&partition), self.start) {
                (Some(position), _) => position,
                (None, None) => return Ok(bounds),
                (None, Some(OffsetSpec::Earliest)) => bounds.start + inclusive,
                (None, Some(OffsetSpec::Latest)) => bounds.end,
                (None, Some(OffsetSpec::At(offset))) => offset.saturating_add(inclusive),
                (None, Some(OffsetSpec::BeforeEnd(count))) => bounds.end - count + inclusive,
                (None, Some(OffsetSpec::AtTime(_))) => {
                    let offset = by_time.remove(&partition).transpose()?;
                    offset.filter(|it| *it >= 0).unwrap_or(bounds.end)
                }
            };
            Ok(match self.order {
                RecordOrder::Oldest => intersect(&bounds, &(boundary..i64::MAX)),
                RecordOrder::Newest => intersect(&bounds, &(0..boundary)),
            })
        };
        let bounds = bounds.into_iter();
        bounds
            .map(|(partition, result)| (partition, result.and_then(|it| narrow(partition, it))))
            .collect()
    }

    /// Updates the cursor after a scan. Returns whether all available partitions are finished.
    fn record_progress(&mut self, partitions: BTreeMap<i32, PartitionScan>) -> bool {
        let mut is_finished = true;
        for (partition, state) in partitions {
            let (initial, unread) = (state.initial, state.unread);
            let (position, scanned) = match self.order {
                RecordOrder::Oldest => (unread.start, initial.start..unread.start),
                RecordOrder::Newest => (unread.end, unread.end..initial.end),
            };
            if !scanned.is_empty() {
                self.scanned.push(ScannedRange {
                    partition,
                    first_offset: scanned.start,
                    last_offset: scanned.end - 1,
                    remaining: unread.end - unread.start,
                });
            }
            match &state.error {
                Some(error) => UnavailablePartitions::add(&mut self.unavailable, partition, error),
                None => is_finished &= unread.is_empty(),
            }
            match unread.is_empty() {
                true => self.cursor.positions.remove(&partition),
                false => self.cursor.positions.insert(partition, Some(position)),
            };
        }
        is_finished
    }
}
