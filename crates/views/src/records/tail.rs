//! Follows the end of a topic at a limited rate.
//!
//! Each poll lists the end offsets and scans the new records newest first. Offsets that the scan
//! does not reach are counted as skipped, so a tail never falls behind and its cost does not grow
//! with the topic's throughput.

use protocol::offset_timestamps::LATEST;
use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;
use std::sync::Mutex;
use std::time::{Duration, Instant};

use client::{Cluster, TopicReader};
use schemars::JsonSchema;
use serde::Serialize;

use super::filter::Filter;
use super::query::{RecordOrder, RecordQuery};
use super::record::RecordView;
use super::scan::{INLINE_BYTES_MAX, Limits, Scan, ScanStop, SkippedBatch, UnavailablePartitions};
use super::source::Source;
use crate::Failure;
use crate::failure::REJECTED;

const RECORDS_PER_SECOND_MAX: usize = 200;
const UPDATE_BYTES_MAX: usize = 128 << 10;
const SCANNED_BYTES_MAX: usize = 4 << 20;
const SCAN_TIME_LIMIT: Duration = Duration::from_secs(1);
const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// Additional time between polls for each partition, which limits the load of ListOffsets.
const POLL_INTERVAL_PER_PARTITION: Duration = Duration::from_micros(200);
/// Time between polls while the user's quota is exceeded.
const THROTTLED_INTERVAL: Duration = Duration::from_secs(2);
/// Interval at which a tail looks for new partitions.
const METADATA_INTERVAL: Duration = Duration::from_secs(5);

/// Lets one tail scan at a time, so that all tails together need the memory of one search.
static SCANNING: Mutex<()> = Mutex::new(());

/// The records that were appended since the previous update.
#[derive(Clone, Default, Debug, Serialize, JsonSchema)]
pub struct TailUpdate {
    /// The matching records, oldest first.
    pub records: Vec<RecordView<'static>>,
    /// The number of offsets that were not read because records arrive too quickly.
    pub skipped_offsets: i64,
    pub skipped: Vec<SkippedBatch>,
    /// Partitions that cannot be read now. The tail resumes them when they recover.
    pub unavailable: Vec<UnavailablePartitions>,
}

/// A live tail. It starts at the end offsets that its first poll finds.
pub struct Tail {
    reader: TopicReader<Cluster>,
    state: TailState,
}

impl Tail {
    /// Ignores the query's order, start position, limit and cursor.
    pub fn open(cluster: Cluster, query: &RecordQuery) -> Result<Self, Failure> {
        let reader = TopicReader::open(cluster, &query.topic, query.isolation.into())?;
        let state = TailState::new(&reader, query, Instant::now())?;
        Ok(Self { reader, state })
    }

    /// Returns the time that the caller should wait between polls.
    pub fn interval(&self) -> Duration {
        let base = if self.state.is_throttled {
            THROTTLED_INTERVAL
        } else {
            POLL_INTERVAL
        };
        base + POLL_INTERVAL_PER_PARTITION * self.state.positions.len() as u32
    }

    /// Fails only if the tail cannot continue, for example because the topic was deleted.
    pub fn poll(&mut self) -> Result<TailUpdate, Failure> {
        self.state.poll(&mut self.reader, Instant::now())
    }
}

pub(super) struct TailState {
    query: RecordQuery,
    filter: Filter,
    topic_id: String,
    /// The next offset of each partition, or `None` until its end offset is known.
    positions: BTreeMap<i32, Option<i64>>,
    /// The time and record count of each update in the last second.
    recent_updates: VecDeque<(Instant, usize)>,
    next_refresh: Instant,
    is_throttled: bool,
}

impl TailState {
    pub(super) fn new(
        source: &dyn Source,
        query: &RecordQuery,
        now: Instant,
    ) -> Result<Self, Failure> {
        let partitions = query.partitions(source.partition_count())?;
        Ok(Self {
            query: query.clone(),
            filter: Filter::new(query)?,
            topic_id: source.topic_id().to_owned(),
            positions: partitions.map(|partition| (partition, None)).collect(),
            recent_updates: VecDeque::new(),
            next_refresh: now + METADATA_INTERVAL,
            is_throttled: false,
        })
    }

    pub(super) fn poll(
        &mut self,
        source: &mut dyn Source,
        now: Instant,
    ) -> Result<TailUpdate, Failure> {
        if now >= self.next_refresh {
            self.refresh(source)?;
            self.next_refresh = now + METADATA_INTERVAL;
        }
        self.is_throttled = false;
        let mut update = TailUpdate::default();
        let ranges = self.new_ranges(source, &mut update);
        self.recent_updates
            .retain(|(time, _)| now - *time < Duration::from_secs(1));
        let sent: usize = self.recent_updates.iter().map(|(_, count)| count).sum();
        if !ranges.is_empty() && sent < RECORDS_PER_SECOND_MAX {
            self.scan(source, ranges, RECORDS_PER_SECOND_MAX - sent, &mut update)?;
            self.recent_updates.push_back((now, update.records.len()));
        }
        if !update.unavailable.is_empty() {
            self.next_refresh = now;
        }
        Ok(update)
    }

    fn refresh(&mut self, source: &mut dyn Source) -> Result<(), Failure> {
        if let Err(error) = source.refresh()
            && (error.is_rejection() || !error.is_transient())
        {
            return Err(error.into());
        }
        if source.topic_id() != self.topic_id {
            let message = format!("topic {} was deleted and recreated", self.query.topic);
            return Err(Failure::new(
                REJECTED,
                message,
                "Start the live tail again.",
            ));
        }
        for partition in self.query.partitions(source.partition_count())? {
            self.positions.entry(partition).or_insert(Some(0));
        }
        Ok(())
    }

    /// Returns the offsets that were appended since the last scan.
    fn new_ranges(
        &mut self,
        source: &mut dyn Source,
        update: &mut TailUpdate,
    ) -> BTreeMap<i32, Range<i64>> {
        let partitions: Vec<i32> = self.positions.keys().copied().collect();
        let mut ranges = BTreeMap::new();
        for (partition, end) in source.list_offsets(&partitions, LATEST) {
            let position = self.positions.entry(partition).or_default();
            match (end, *position) {
                (Ok(end), Some(next)) if next < end => drop(ranges.insert(partition, next..end)),
                // The end moves backward after an unclean election.
                (Ok(end), _) => *position = Some(end),
                (Err(error), _) => {
                    UnavailablePartitions::add(&mut update.unavailable, partition, &error)
                }
            }
        }
        ranges
    }

    fn scan(
        &mut self,
        source: &mut dyn Source,
        ranges: BTreeMap<i32, Range<i64>>,
        entries: usize,
        update: &mut TailUpdate,
    ) -> Result<(), Failure> {
        // The lock protects no state, so a panic in a scan affects only its own request.
        let _guard = SCANNING.lock();
        let limits = Limits {
            entries,
            page_bytes: UPDATE_BYTES_MAX,
            inline_bytes: INLINE_BYTES_MAX,
            scanned_bytes: SCANNED_BYTES_MAX,
            deadline: Instant::now() + SCAN_TIME_LIMIT,
        };
        let mut scan = Scan::new(
            &self.query.topic,
            RecordOrder::Newest,
            &mut self.filter,
            limits,
        );
        let partitions = scan.run(source, ranges)?;
        self.is_throttled = scan.throttle_error.is_some();
        let has_stalled = scan.stop_reason() == Some(ScanStop::TimeLimit)
            && partitions.values().any(|it| it.error.is_some());
        for (partition, state) in partitions {
            let throttle_error = scan
                .throttle_error
                .as_ref()
                .filter(|_| !state.unread.is_empty());
            if let Some(error) = state.error.as_ref().or(throttle_error) {
                UnavailablePartitions::add(&mut update.unavailable, partition, error);
            }
            // If a broker failure prevented all progress, the next poll reads these offsets.
            if state.unread != state.initial || state.error.is_none() && !has_stalled {
                update.skipped_offsets += state.unread.end - state.initial.start;
                self.positions.insert(partition, Some(state.initial.end));
            }
        }
        (update.records, update.skipped) = scan.into_results();
        update.records.reverse();
        Ok(())
    }
}
