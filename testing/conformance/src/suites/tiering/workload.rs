//! Records whose value is a function of their offset, so that gigabytes can be verified exactly
//! without being kept.

use std::ops::Range;
use std::sync::LazyLock;

use records::BatchBuilder;
use types::{Offset, ProducerEpoch, ProducerId, Timestamp};

use super::client::{Client, Fetched};
use crate::Failure;
use crate::clients::producer::now_ms;
use crate::harness::cluster::Cluster;
use crate::suites::differential::random::Random;

pub(super) const RECORD_BYTES: u64 = 10_000;
const BATCH_RECORDS: i64 = 25;
/// The number of distinct values, which is prime. Keys make all records distinct.
const VALUE_COUNT: i64 = 100_003;

static VALUES: LazyLock<Vec<u8>> = LazyLock::new(|| {
    let mut random = Random::new(1);
    let len = VALUE_COUNT as u64 + RECORD_BYTES;
    (0..len).map(|_| random.next() as u8).collect()
});

fn value(offset: i64) -> &'static [u8] {
    &VALUES[(offset % VALUE_COUNT) as usize..][..RECORD_BYTES as usize]
}

/// Returns the number of records that hold `bytes`.
pub(super) fn record_count(bytes: u64) -> i64 {
    (bytes / RECORD_BYTES).cast_signed()
}

/// The only producer of a partition. It is idempotent, so its sequence numbers equal the offsets.
pub(super) struct Writer {
    pub(super) client: Client,
    producer_id: ProducerId,
    pub(super) end_offset: i64,
}

impl Writer {
    pub(super) fn new(cluster: &mut Cluster, topic: &str) -> Result<Self, Failure> {
        Ok(Self {
            client: Client::new(cluster, topic)?,
            producer_id: ProducerId(cluster.admin().allocate_producer_id()?),
            end_offset: 0,
        })
    }

    pub(super) fn write_until(&mut self, end_offset: i64) -> Result<(), Failure> {
        while self.end_offset < end_offset {
            let sequence = i32::try_from(self.end_offset).map_err(|error| error.to_string())?;
            let batch = BatchBuilder::new(Offset(0));
            let mut batch = batch.producer(self.producer_id, ProducerEpoch(0), sequence);
            let (now, end) = (
                Timestamp(now_ms()),
                end_offset.min(self.end_offset + BATCH_RECORDS),
            );
            for offset in self.end_offset..end {
                batch.append(now, Some(&offset.to_be_bytes()), Some(value(offset)), &[]);
            }
            self.client.produce(&batch.build())?;
            self.end_offset = end;
        }
        Ok(())
    }
}

/// Checks that a fetch from `offset` returned consecutive records with the written contents.
pub(super) fn verify(fetched: &Fetched, offset: i64) -> Result<(), Failure> {
    let mut records = fetched.records.iter();
    for offset in offset..fetched.next_offset {
        let is_intact = records.next().is_some_and(|record| {
            record.offset.0 == offset
                && record.key.as_deref() == Some(&offset.to_be_bytes())
                && record.value.as_deref() == Some(value(offset))
        });
        if !is_intact {
            return Err(format!("the record at offset {offset} is missing or wrong"));
        }
    }
    match records.next() {
        Some(record) => Err(format!("offset {} was returned twice", record.offset)),
        None => Ok(()),
    }
}

/// Reads and verifies at least the given offsets, and returns the next offset.
pub(super) fn read(client: &mut Client, offsets: Range<i64>) -> Result<i64, Failure> {
    let mut offset = offsets.start;
    while offset < offsets.end {
        let fetched = client.fetch(offset)?;
        verify(&fetched, offset)?;
        offset = fetched.next_offset;
    }
    Ok(offset)
}
