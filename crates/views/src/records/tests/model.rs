//! An in-memory topic that responds to Fetch and ListOffsets as Kafka does.

use client::{ClientError, FetchedBatches, PartitionFetch, ResultsByPartition};
use protocol::ErrorCode;
use protocol::messages::fetch::AbortedTransaction;
use protocol::offset_timestamps::{EARLIEST, LATEST};
use records::{Batch, BatchBuilder};
use types::{Offset, Timestamp};

use crate::records::source::Source;

/// A linear congruential generator.
pub(super) struct Random(pub(super) u64);

impl Random {
    pub(super) fn below(&mut self, bound: i64) -> i64 {
        self.0 = self
            .0
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1);
        (self.0 >> 33).cast_signed() % bound
    }
}

#[derive(Default)]
pub(super) struct ModelLog {
    pub(super) batches: Vec<Batch>,
    pub(super) start: i64,
    pub(super) end: i64,
    /// The aborted transactions, each with the offset of its marker.
    pub(super) aborted: Vec<(AbortedTransaction, i64)>,
    pub(super) last_stable: Option<i64>,
    /// A start offset that takes effect at the next fetch, after the offsets were listed.
    pub(super) pending_start: i64,
    pub(super) is_offline: bool,
    /// The number of upcoming fetches that fail.
    pub(super) failing_fetches: usize,
}

impl ModelLog {
    pub(super) fn builder(&self) -> BatchBuilder {
        BatchBuilder::new(Offset(self.end))
    }

    pub(super) fn push(&mut self, builder: BatchBuilder) {
        self.end = builder.next_offset().0;
        self.batches
            .push(Batch::parse_first(&builder.build()).unwrap());
    }

    /// Appends a batch of `count` records whose timestamps equal their offsets.
    pub(super) fn append(&mut self, count: i64, value: &[u8]) {
        let mut builder = self.builder();
        for index in 0..count {
            builder.append(Timestamp(self.end + index), None, Some(value), &[]);
        }
        self.push(builder);
    }

    fn offset_for_time(&self, time: i64) -> i64 {
        let mut records = self
            .batches
            .iter()
            .flat_map(|it| it.records(u64::MAX).unwrap().flatten());
        let found = records.find(|it| it.offset.0 >= self.start && it.timestamp.0 >= time);
        found.map_or(-1, |record| record.offset.0)
    }
}

pub(super) struct ModelTopic {
    pub(super) id: &'static str,
    pub(super) logs: Vec<ModelLog>,
    /// Maximum number of batches per partition and response, as if each ended a segment.
    pub(super) segment_batches: usize,
    pub(super) fetch_count: usize,
}

impl ModelTopic {
    pub(super) fn new(partitions: usize) -> Self {
        Self {
            id: "id",
            logs: (0..partitions).map(|_| ModelLog::default()).collect(),
            segment_batches: usize::MAX,
            fetch_count: 0,
        }
    }

    fn read(
        &mut self,
        fetch: &PartitionFetch,
        is_first: &mut bool,
    ) -> Result<FetchedBatches, ClientError> {
        let log = &mut self.logs[fetch.partition as usize];
        log.start = log.start.max(log.pending_start);
        if log.failing_fetches > 0 {
            log.failing_fetches -= 1;
            return Err(error(ErrorCode::NotLeaderOrFollower));
        }
        if !(log.start..=log.end).contains(&fetch.offset) {
            return Err(error(ErrorCode::OffsetOutOfRange));
        }
        let (mut bytes, mut bytes_max) = (Vec::new(), fetch.bytes_max);
        let first = log
            .batches
            .partition_point(|it| it.header().last_offset().0 < fetch.offset);
        for batch in log.batches[first..].iter().take(self.segment_batches) {
            if std::mem::take(is_first) {
                bytes_max = bytes_max.max(batch.bytes().len());
            }
            bytes.extend_from_slice(
                &batch.bytes()[..batch.bytes().len().min(bytes_max - bytes.len())],
            );
        }
        let aborted = log
            .aborted
            .iter()
            .filter(|(_, marker)| *marker >= fetch.offset);
        Ok(FetchedBatches::Data {
            batches: bytes.into(),
            aborted: aborted.map(|(it, _)| it.clone()).collect(),
        })
    }
}

fn error(code: ErrorCode) -> ClientError {
    ClientError::rejected("model", code.code(), None)
}

impl Source for ModelTopic {
    fn topic_id(&self) -> &str {
        self.id
    }

    fn partition_count(&self) -> i32 {
        self.logs.len() as i32
    }

    fn leader(&self, partition: i32) -> i32 {
        partition % 3
    }

    fn refresh(&mut self) -> Result<(), ClientError> {
        Ok(())
    }

    fn list_offsets(&mut self, partitions: &[i32], timestamp: i64) -> ResultsByPartition<i64> {
        let list = |log: &ModelLog| match timestamp {
            _ if log.is_offline => Err(error(ErrorCode::LeaderNotAvailable)),
            EARLIEST => Ok(log.start),
            LATEST => Ok(log.last_stable.unwrap_or(log.end)),
            time => Ok(log.offset_for_time(time)),
        };
        partitions
            .iter()
            .map(|&it| (it, list(&self.logs[it as usize])))
            .collect()
    }

    fn fetch(
        &mut self,
        leader: i32,
        fetches: &[PartitionFetch],
    ) -> Result<ResultsByPartition<FetchedBatches>, ClientError> {
        assert!(fetches.iter().all(|it| self.leader(it.partition) == leader));
        self.fetch_count += 1;
        let mut is_first = true;
        Ok(fetches
            .iter()
            .map(|it| (it.partition, self.read(it, &mut is_first)))
            .collect())
    }
}
