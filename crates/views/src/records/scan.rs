//! Merges offset ranges of several partitions into one page of matches.
//!
//! Each partition has a range of unread offsets that shrinks from one end. The matches outside the
//! range are exactly those on this or an earlier page, so a scan can stop at any point without
//! missing or repeating a record.
//!
//! Matches are sorted by [`SortKey`], which increases along each partition even if its timestamps
//! are unordered. When the page overflows, its last match is evicted and becomes unread again. A
//! partition is read until its next record would sort after the page.
//!
//! Fetch only reads forward. To read backward, the scan fetches a window of offsets at the end of
//! the unread range. If the response does not reach that end, it retries with a smaller window.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Instant;

use client::{ClientError, PartitionFetch, READER_FETCH_BYTES_MAX};
use protocol::ErrorCode;
use records::BatchError;
use schemars::JsonSchema;
use serde::Serialize;

use super::decode::{DECODED_BYTES_MAX, DecodedBatch};
use super::filter::Filter;
use super::query::RecordOrder;
use super::record::RecordView;
use super::source::Source;
use super::span::{Content, Span, split_response};
use crate::Failure;

/// Maximum size of a key, a value or the headers of a record in a page, in bytes.
pub const INLINE_BYTES_MAX: usize = 64 << 10;
const PARTITION_BYTES_MIN: usize = 16 << 10;
const PARTITION_BYTES_MAX: usize = 1 << 20;
/// Factor by which a partition's fetch size and window grow with each request.
const GROWTH_FACTOR: usize = 4;
/// Number of failed fetches after which a partition is reported as unavailable.
const FAILURES_MAX: u8 = 3;

#[derive(Clone, Copy)]
pub(super) struct Limits {
    /// Maximum number of matches and skipped batches.
    pub(super) entries: usize,
    /// Maximum memory for matches, in bytes. The first match is always kept.
    pub(super) page_bytes: usize,
    /// Size above which a key, a value or the headers of a record are omitted, in bytes.
    pub(super) inline_bytes: usize,
    /// Number of decompressed bytes after which the scan stops.
    pub(super) scanned_bytes: usize,
    pub(super) deadline: Instant,
}

/// The reason why a search stopped.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum ScanStop {
    /// All available partitions were read to their end.
    End,
    /// The page has reached its maximum number of records or its maximum size.
    PageFull,
    /// 256 MiB were scanned.
    ByteLimit,
    /// The search took 5 seconds.
    TimeLimit,
    /// The user's quota is exceeded. The cursor continues the search once it has recovered.
    Throttled,
}

/// A batch that was not searched because it is too large or corrupt.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, JsonSchema)]
pub struct SkippedBatch {
    pub partition: i32,
    pub first_offset: i64,
    pub last_offset: i64,
    pub reason: String,
}

/// Partitions that could not be read for the same reason.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, JsonSchema)]
pub struct UnavailablePartitions {
    pub partitions: Vec<i32>,
    pub reason: String,
}

impl UnavailablePartitions {
    /// Adds a partition to the entry of `list` that has the same error.
    pub(super) fn add(list: &mut Vec<Self>, partition: i32, error: &ClientError) {
        let reason = error.to_string();
        match list.iter_mut().find(|it| it.reason == reason) {
            Some(entry) => entry.partitions.push(partition),
            None => list.push(Self {
                partitions: vec![partition],
                reason,
            }),
        }
    }
}

/// The position of a record in a page. Times and offsets are inverted for newest first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct SortKey {
    /// The number of the [`Scan::run`] call, so that a run never evicts matches of an earlier one.
    run: usize,
    /// The maximum time of this record and those scanned before it in its partition.
    time: i64,
    partition: i32,
    offset: i64,
}

enum Entry {
    Record(RecordView<'static>),
    Skipped(SkippedBatch),
}

impl Entry {
    fn offsets(&self) -> Range<i64> {
        match self {
            Self::Record(record) => record.offset..record.offset + 1,
            Self::Skipped(batch) => batch.first_offset..batch.last_offset + 1,
        }
    }

    fn memory_size(&self) -> usize {
        match self {
            Self::Record(record) => record.memory_size(),
            Self::Skipped(batch) => size_of::<Self>() + batch.reason.len(),
        }
    }
}

/// The state of a scan in one partition.
pub(super) struct PartitionScan {
    pub(super) initial: Range<i64>,
    pub(super) unread: Range<i64>,
    pub(super) error: Option<ClientError>,
    failures: u8,
    /// The current value of [`SortKey::time`].
    time: i64,
    /// Number of offsets to request when reading backward.
    window: i64,
    fetch_bytes: usize,
}

pub(super) struct Scan<'a> {
    topic: &'a str,
    order: RecordOrder,
    filter: &'a mut Filter,
    limits: Limits,
    run: usize,
    partitions: BTreeMap<i32, PartitionScan>,
    entries: BTreeMap<SortKey, Entry>,
    page_bytes: usize,
    /// Set once the page is full. No record at or after this key can enter it.
    cutoff: Option<SortKey>,
    /// Set once a broker has throttled a fetch.
    pub(super) throttle_error: Option<ClientError>,
    pub(super) scanned_bytes: usize,
}

impl<'a> Scan<'a> {
    pub(super) fn new(
        topic: &'a str,
        order: RecordOrder,
        filter: &'a mut Filter,
        limits: Limits,
    ) -> Self {
        Self {
            topic,
            order,
            filter,
            limits,
            run: 0,
            partitions: BTreeMap::new(),
            entries: BTreeMap::new(),
            page_bytes: 0,
            cutoff: None,
            throttle_error: None,
            scanned_bytes: 0,
        }
    }

    /// Appends the matches in `ranges` to the page, and returns the state of each partition.
    pub(super) fn run(
        &mut self,
        source: &mut dyn Source,
        ranges: BTreeMap<i32, Range<i64>>,
    ) -> Result<BTreeMap<i32, PartitionScan>, Failure> {
        self.run += 1;
        let count = ranges.len();
        for (partition, range) in ranges {
            let state = PartitionScan {
                initial: range.clone(),
                unread: range,
                error: None,
                failures: 0,
                time: i64::MIN,
                window: (self.limits.entries / count + 1) as i64,
                fetch_bytes: (PARTITION_BYTES_MAX / GROWTH_FACTOR / count).max(PARTITION_BYTES_MIN),
            };
            self.partitions.insert(partition, state);
        }
        while self.exhausted_budget().is_none()
            && let Some((leader, fetches)) = self.plan_request(source)
        {
            let errors = self.fetch(source, leader, &fetches)?;
            self.recover(source, errors)?;
        }
        Ok(std::mem::take(&mut self.partitions))
    }

    /// Returns the limit that has been reached, if any.
    pub(super) fn stop_reason(&self) -> Option<ScanStop> {
        self.exhausted_budget()
            .or(self.cutoff.map(|_| ScanStop::PageFull))
    }

    pub(super) fn into_results(self) -> (Vec<RecordView<'static>>, Vec<SkippedBatch>) {
        let (mut records, mut skipped) = (Vec::new(), Vec::new());
        for entry in self.entries.into_values() {
            match entry {
                Entry::Record(record) => records.push(record),
                Entry::Skipped(batch) => skipped.push(batch),
            }
        }
        (records, skipped)
    }

    fn exhausted_budget(&self) -> Option<ScanStop> {
        if self.throttle_error.is_some() {
            return Some(ScanStop::Throttled);
        }
        if self.scanned_bytes >= self.limits.scanned_bytes {
            return Some(ScanStop::ByteLimit);
        }
        (Instant::now() >= self.limits.deadline).then_some(ScanStop::TimeLimit)
    }

    fn state(&mut self, partition: i32) -> &mut PartitionScan {
        self.partitions
            .get_mut(&partition)
            .expect("the partition is being scanned")
    }

    /// Returns a lower bound for the key of the partition's next record, or `None` if the partition
    /// cannot contribute to the page.
    fn next_key(&self, partition: i32) -> Option<SortKey> {
        let state = &self.partitions[&partition];
        let offset = match self.order {
            RecordOrder::Oldest => state.unread.start,
            RecordOrder::Newest => -state.unread.end,
        };
        let key = SortKey {
            run: self.run,
            time: state.time,
            partition,
            offset,
        };
        let is_readable = !state.unread.is_empty() && state.error.is_none();
        (is_readable && self.cutoff.is_none_or(|cutoff| key < cutoff)).then_some(key)
    }

    /// Plans a request to the leader of the partition that is furthest behind.
    fn plan_request(&self, source: &dyn Source) -> Option<(i32, Vec<PartitionFetch>)> {
        let mut keys: Vec<_> = self
            .partitions
            .keys()
            .filter_map(|&it| self.next_key(it))
            .collect();
        keys.sort_unstable();
        let leader = source.leader(keys.first()?.partition);
        let mut available = READER_FETCH_BYTES_MAX;
        let partitions = keys.iter().map(|key| key.partition);
        let fetches = partitions
            .filter(|&it| source.leader(it) == leader)
            .map_while(|partition| {
                let state = &self.partitions[&partition];
                available = available.checked_sub(state.fetch_bytes)?;
                let offset = match self.order {
                    RecordOrder::Oldest => state.unread.start,
                    RecordOrder::Newest => state.unread.start.max(state.unread.end - state.window),
                };
                Some(PartitionFetch {
                    partition,
                    offset,
                    bytes_max: state.fetch_bytes,
                })
            });
        Some((leader, fetches.collect()))
    }

    /// Sends one request and scans the response. Returns the partitions that failed.
    fn fetch(
        &mut self,
        source: &mut dyn Source,
        leader: i32,
        fetches: &[PartitionFetch],
    ) -> Result<BTreeMap<i32, ClientError>, Failure> {
        let fail_all = |error: ClientError| {
            fetches
                .iter()
                .map(|it| (it.partition, error.clone()))
                .collect()
        };
        let mut results = match source.fetch(leader, fetches) {
            Ok(results) => results,
            Err(error) if error.code() == Some(ErrorCode::ThrottlingQuotaExceeded) => {
                self.throttle_error = Some(error);
                return Ok(BTreeMap::new());
            }
            Err(error) => return Ok(fail_all(error)),
        };
        let (mut errors, mut has_batches) = (BTreeMap::new(), false);
        for fetch in fetches {
            let Some(result) = results.remove(&fetch.partition) else {
                continue;
            };
            let state = self.state(fetch.partition);
            state.fetch_bytes = (state.fetch_bytes * GROWTH_FACTOR).min(PARTITION_BYTES_MAX);
            let end = state.unread.end;
            match result.and_then(|it| split_response(it, fetch.offset..end).map_err(read_error)) {
                Ok(spans) => {
                    has_batches |= !spans.is_empty();
                    self.scan_spans(fetch, spans)?;
                }
                Err(error) => drop(errors.insert(fetch.partition, error)),
            }
        }
        if !has_batches && errors.is_empty() {
            return Ok(fail_all(read_error(
                "the leader returned no records before the end offset",
            )));
        }
        Ok(errors)
    }

    /// Reloads the leaders and offsets of failed partitions, because an election, retention or
    /// truncation may have changed them.
    fn recover(
        &mut self,
        source: &mut dyn Source,
        mut errors: BTreeMap<i32, ClientError>,
    ) -> Result<(), Failure> {
        if let Some(error) = errors.values().find(|it| is_fatal(it)) {
            return Err(error.clone().into());
        }
        if errors.is_empty() {
            return Ok(());
        }
        // If this fails, the cached leaders are tried again.
        let _ = source.refresh();
        let partitions: Vec<i32> = errors.keys().copied().collect();
        for (partition, bounds) in source.bounds(&partitions) {
            let state = self.state(partition);
            state.failures += 1;
            match bounds {
                Err(error) => state.error = Some(error),
                Ok(_) if state.failures >= FAILURES_MAX => state.error = errors.remove(&partition),
                Ok(bounds) => state.unread = intersect(&state.unread, &bounds),
            }
        }
        Ok(())
    }

    fn scan_spans(&mut self, fetch: &PartitionFetch, mut spans: Vec<Span>) -> Result<(), Failure> {
        let partition = fetch.partition;
        let Some(reached) = spans.last().map(|it| it.offsets.end) else {
            return Ok(());
        };
        if self.order == RecordOrder::Newest {
            let state = self.state(partition);
            let window = state.unread.end - fetch.offset;
            if reached < state.unread.end {
                state.window = (window / 2).clamp(1, state.unread.end - reached);
                return Ok(());
            }
            // Aim for a response that is three quarters full.
            let bytes: usize = spans.iter().map(|it| it.bytes).sum();
            let percent = (state.fetch_bytes * 75 / bytes.max(1)).min(GROWTH_FACTOR * 100);
            let covered = state.unread.end - spans[0].offsets.start;
            state.window = (covered.saturating_mul(percent as i64) / 100).max(1);
        }
        // Reading backward, a late timestamp would sort all earlier offsets of its partition after
        // the other partitions. A span therefore sorts no earlier than the batches before it.
        let mut time_floors = vec![i64::MIN; spans.len()];
        if self.order == RecordOrder::Newest {
            let mut maximum = i64::MIN;
            for (span, floor) in spans.iter().zip(time_floors.iter_mut().rev()) {
                *floor = maximum;
                if !matches!(span.content, Content::Invisible) {
                    maximum = maximum.max(span.timestamp);
                }
            }
            spans.reverse();
        }
        for (span, time_floor) in spans.into_iter().zip(time_floors) {
            // The first batch is scanned even after the deadline, to guarantee progress.
            if self.next_key(partition).is_none()
                || (self.scanned_bytes > 0 && self.exhausted_budget().is_some())
                || !self.scan_span(partition, &span, time_floor)?
            {
                break;
            }
            self.mark_read(partition, &span.offsets);
        }
        Ok(())
    }

    /// Returns whether the whole span was scanned.
    fn scan_span(&mut self, partition: i32, span: &Span, time_floor: i64) -> Result<bool, Failure> {
        let limit = DECODED_BYTES_MAX >> 20;
        let reason = match &span.content {
            Content::Invisible => {
                self.scanned_bytes += span.bytes;
                return Ok(true);
            }
            Content::Oversized => format!(
                "the batch has {} bytes, but the limit is {limit} MiB",
                span.bytes
            ),
            Content::Batch(batch) => match DecodedBatch::new(batch) {
                Ok(decoded) => {
                    return self.scan_records(partition, &decoded, span.timestamp, time_floor);
                }
                Err(BatchError::InflatedTooLarge { .. }) => {
                    format!("the batch decompresses to more than the limit of {limit} MiB")
                }
                Err(error) => error.to_string(),
            },
        };
        self.scanned_bytes += span.bytes.max(DECODED_BYTES_MAX);
        let offsets = intersect(&self.state(partition).unread, &span.offsets);
        if offsets.is_empty() {
            return Ok(true);
        }
        let Some(key) = self.visit(partition, &offsets, span.timestamp.max(time_floor)) else {
            return Ok(false);
        };
        let batch = SkippedBatch {
            partition,
            first_offset: offsets.start,
            last_offset: offsets.end - 1,
            reason,
        };
        Ok(self.insert(key, Entry::Skipped(batch)))
    }

    /// Returns whether all records were scanned. `time_max` is the batch's maximum timestamp.
    fn scan_records(
        &mut self,
        partition: i32,
        batch: &DecodedBatch,
        time_max: i64,
        time_floor: i64,
    ) -> Result<bool, Failure> {
        self.scanned_bytes += batch.size();
        let unread = self.state(partition).unread.clone();
        let records: &mut dyn Iterator<Item = _> = match self.order {
            RecordOrder::Oldest => &mut batch.records(),
            RecordOrder::Newest => &mut batch.records().rev(),
        };
        // Records that follow the batch's newest record are late, and sort with it.
        let mut is_late = self.order == RecordOrder::Newest;
        for record in records {
            is_late &= record.timestamp < time_max;
            if !unread.contains(&record.offset) {
                continue;
            }
            let time = if is_late { time_max } else { record.timestamp };
            let offsets = record.offset..record.offset + 1;
            let Some(key) = self.visit(partition, &offsets, time.max(time_floor)) else {
                return Ok(false);
            };
            if self.filter.matches(&record)? {
                let view = record.to_view(self.topic, partition, self.limits.inline_bytes);
                if !self.insert(key, Entry::Record(view)) {
                    return Ok(false);
                }
            }
            if Instant::now() >= self.limits.deadline {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Marks the next offsets of a partition as read and returns their key, unless they sort after
    /// the page.
    fn visit(&mut self, partition: i32, offsets: &Range<i64>, timestamp: i64) -> Option<SortKey> {
        let time = match self.order {
            RecordOrder::Oldest => timestamp,
            RecordOrder::Newest => !timestamp,
        };
        let state = self.state(partition);
        state.time = state.time.max(time);
        let key = self.next_key(partition)?;
        self.mark_read(partition, offsets);
        Some(key)
    }

    fn mark_read(&mut self, partition: i32, offsets: &Range<i64>) {
        let rest = match self.order {
            RecordOrder::Oldest => offsets.end..i64::MAX,
            RecordOrder::Newest => 0..offsets.start,
        };
        let state = self.state(partition);
        state.unread = intersect(&state.unread, &rest);
    }

    /// Adds an entry, and evicts entries until the page fits. Returns whether the new one remains.
    fn insert(&mut self, key: SortKey, entry: Entry) -> bool {
        self.page_bytes += entry.memory_size();
        self.entries.insert(key, entry);
        while (self.entries.len() > self.limits.entries
            || self.page_bytes > self.limits.page_bytes && self.entries.len() > 1)
            && let Some((last, evicted)) = self.entries.pop_last()
        {
            self.page_bytes -= evicted.memory_size();
            self.cutoff = Some(last);
            match self.order {
                RecordOrder::Oldest => {
                    self.state(last.partition).unread.start = evicted.offsets().start
                }
                RecordOrder::Newest => {
                    self.state(last.partition).unread.end = evicted.offsets().end
                }
            }
        }
        if self.entries.len() == self.limits.entries {
            self.cutoff = self.entries.keys().next_back().copied();
        }
        self.entries.contains_key(&key)
    }
}

/// Returns the part of `range` that is in `other`. Even an empty result lies within `range`.
pub(super) fn intersect(range: &Range<i64>, other: &Range<i64>) -> Range<i64> {
    let clamp = |offset: i64| offset.max(range.start).min(range.end);
    clamp(other.start)..clamp(other.end)
}

/// Returns whether an error concerns the user rather than one partition.
pub(super) fn is_fatal(error: &ClientError) -> bool {
    error.is_denied() || matches!(error, ClientError::AuthenticationFailed { .. })
}

fn read_error(reason: impl ToString) -> ClientError {
    ClientError::Protocol {
        context: "reading records".to_owned(),
        reason: reason.to_string(),
    }
}
