//! Writes small batches to one partition until the share group has recovered from the faults.

use std::time::Duration;

use bytes::Bytes;
use protocol::messages::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
use records::BatchBuilder;
use types::{Offset, Timestamp};

use super::{Context, decode_leaders};
use crate::wire::{Destination, RequestFailure, Step, decode, encode};

const PRODUCE_VERSION: i16 = 12;
const BATCH_RECORDS_MAX: i32 = 5;

#[derive(Debug)]
pub(super) struct Producer {
    partition: i32,
    leader: Option<i32>,
    /// The record count and the send time of the batch in flight.
    in_flight: Option<(i32, Duration)>,
    resume_at: Duration,
}

impl Producer {
    pub(super) fn new(partition: i32) -> Self {
        Self {
            partition,
            leader: None,
            in_flight: None,
            resume_at: Duration::ZERO,
        }
    }

    pub(super) fn is_sending(&self) -> bool {
        self.in_flight.is_some()
    }

    pub(super) fn next_step(&mut self, context: &mut Context<'_>) -> Step {
        if context.shared.has_recovered() {
            return Step::Wait(Duration::from_secs(10));
        }
        if context.now < self.resume_at {
            return Step::Wait(self.resume_at - context.now);
        }
        let Some(leader) = self.leader else {
            return Step::Send(Destination::AnyBroker, context.metadata_request());
        };
        let record_count = context.random_count(BATCH_RECORDS_MAX);
        let mut batch = BatchBuilder::new(Offset::ZERO);
        for _ in 0..record_count {
            batch.append(Timestamp(1), None, Some(b"job"), &[]);
        }
        let topic = TopicProduceData {
            name: context.shared.plan.topic.into(),
            partition_data: vec![PartitionProduceData {
                index: self.partition,
                records: Some(batch.build().into()),
            }],
            ..TopicProduceData::default()
        };
        let request = ProduceRequest {
            acks: -1,
            timeout_ms: 3_000,
            topic_data: vec![topic],
            ..ProduceRequest::default()
        };
        self.in_flight = Some((record_count, context.now));
        let frame = encode(PRODUCE_VERSION, &request);
        Step::Send(Destination::Broker(leader), frame)
    }

    pub(super) fn on_response(
        &mut self,
        response: Result<Bytes, RequestFailure>,
        context: &mut Context<'_>,
    ) {
        self.resume_at = context.random_deadline(200, 1_000);
        let Some((record_count, sent_at)) = self.in_flight.take() else {
            let leaders = response.ok().and_then(|it| decode_leaders(it).ok());
            self.leader = leaders.and_then(|(_, it)| Some(it.get(&self.partition)?.broker));
            return;
        };
        match response.ok().and_then(decode_base_offset) {
            Some(base) => {
                let checker = context.shared.checker(self.partition);
                checker.on_produced(base..base + i64::from(record_count), sent_at);
            }
            None => self.leader = None,
        }
    }
}

fn decode_base_offset(response: Bytes) -> Option<i64> {
    let response = decode::<ProduceRequest>(PRODUCE_VERSION, response).ok()?;
    let partition = response.responses.first()?.partition_responses.first()?;
    (partition.error_code == 0).then_some(partition.base_offset)
}
