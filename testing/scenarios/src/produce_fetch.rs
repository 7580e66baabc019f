//! Writing and reading single batches. By default, requests go to partition 0 on the first broker.

use bytes::Bytes;
use protocol::messages::fetch::{FetchRequest, PartitionData};
use protocol::messages::produce::{PartitionProduceResponse, ProduceRequest};
use records::BatchBuilder;
use types::{Offset, Timestamp};

use crate::{Fixture, PendingRequest, TOPIC, fetch_request, produce_request};

/// Unix time in milliseconds at the start of a simulation.
pub const START_TIME_MS: i64 = 1_767_225_600_000;
const HOUR_MS: i64 = 3_600_000;

pub fn single_record_batch(time_ms: i64, value: &[u8]) -> Bytes {
    let mut builder = BatchBuilder::new(Offset::ZERO);
    builder.append(Timestamp(time_ms), Some(b"key"), Some(value), &[]);
    builder.build()
}

impl Fixture {
    /// Returns a batch of one record with the current time.
    pub fn batch(&self, key: Option<&[u8]>, value: Option<&[u8]>) -> Bytes {
        let mut builder = BatchBuilder::new(Offset::ZERO);
        builder.append(self.cluster.simulation.wall(), key, value, &[]);
        builder.build()
    }

    pub fn produce(&mut self, topic: &str, batch: Bytes) -> PartitionProduceResponse {
        self.produce_to(self.first_broker, &produce_request(topic, 0, batch))
    }

    /// Sends a request, and returns the result of its first partition.
    pub fn produce_to(
        &mut self,
        member: usize,
        request: &ProduceRequest,
    ) -> PartitionProduceResponse {
        let mut response = self.send_to(member, 9, request);
        response.responses.remove(0).partition_responses.remove(0)
    }

    /// Produces a batch without waiting for the response.
    pub fn begin_produce(&mut self, topic: &str, batch: Bytes) -> PendingRequest<ProduceRequest> {
        self.begin_send(self.first_broker, 9, &produce_request(topic, 0, batch))
    }

    /// Writes a record of `bytes` bytes to [`TOPIC`], timestamped `hours` after the simulation
    /// start. Returns whether it was accepted.
    pub fn write(&mut self, hours: i64, bytes: usize) -> bool {
        let batch = single_record_batch(START_TIME_MS + hours * HOUR_MS, &vec![b'.'; bytes]);
        self.produce(TOPIC, batch).error_code == 0
    }

    /// Fetches the batch that contains `offset`.
    pub fn fetch(&mut self, topic: &str, offset: i64) -> PartitionData {
        self.fetch_from(self.first_broker, &fetch_request(topic, 0, offset))
    }

    /// Sends a request, and returns the result of its first partition.
    pub fn fetch_from(&mut self, member: usize, request: &FetchRequest) -> PartitionData {
        let mut response = self.send_to(member, 12, request);
        response.responses.remove(0).partitions.remove(0)
    }
}
