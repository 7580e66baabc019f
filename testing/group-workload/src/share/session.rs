//! A share session, in which a member acquires and acknowledges records at one broker.
//!
//! A leader that was replaced may not know it yet, and can then deliver records whose acceptance
//! its successor has confirmed. For a second, such a delivery is only *suspect*. It is a violation
//! if the broker goes on to confirm an acceptance of the record, which a replaced leader cannot
//! store. The broker must also still report the same leader epoch: after another election, it would
//! ignore the acceptance of a record below the start offset and report success.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use bytes::Bytes;
use protocol::messages::share_acknowledge::{self as acknowledge, ShareAcknowledgeRequest};
use protocol::messages::share_fetch::{
    AcknowledgementBatch, FetchPartition, FetchTopic, PartitionData, ShareFetchRequest,
};
use protocol::{ErrorCode, Frame, Text, Uuid};
use records::Batch;

use super::{Context, Leader, decode_leaders};
use crate::checkers::{Check, Confirmation};
use crate::wire::{RequestFailure, check_error_code, decode, encode};

/// Time after which a replaced leader must have stopped delivering.
const STALE_DELIVERY_MAX: Duration = Duration::from_secs(1);

const VERSION: i16 = 2;
const FINAL_EPOCH: i32 = -1;
/// The delivery count from which records are always accepted, so that few reach the limit.
const FINAL_DELIVERY_COUNT: i16 = 3;

/// The errors after which none of a partition's acknowledgements has been applied.
const REJECTIONS: [ErrorCode; 3] = [
    ErrorCode::InvalidRecordState,
    ErrorCode::ShareSessionNotFound,
    ErrorCode::InvalidShareSessionEpoch,
];

/// A partition index and an offset.
type RecordId = (i32, i64);

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum AcknowledgeType {
    Accept = 1,
    Release = 2,
    Reject = 3,
    Renew = 4,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum InFlight {
    Fetch { records_max: i32 },
    Acknowledge,
    Close,
    LeaderEpochs,
}

#[derive(Debug)]
struct Suspect {
    description: String,
    is_confirmed: bool,
}

#[derive(Debug)]
pub(super) struct Session {
    member_id: Text,
    pub(super) broker: i32,
    topic_id: Uuid,
    /// The partitions to fetch, as the broker described them before the first fetch.
    leaders: BTreeMap<i32, Leader>,
    /// Whether the acquire mode is `record_limit` instead of `batch_optimized`.
    has_record_limit: bool,
    epoch: i32,
    /// The acquired records and their delivery counts.
    held: BTreeMap<RecordId, i16>,
    suspects: BTreeMap<RecordId, Suspect>,
    in_flight: InFlight,
    sent_at: Duration,
    sent_acknowledgements: BTreeMap<RecordId, AcknowledgeType>,
}

impl Session {
    pub(super) fn new(
        member_id: Text,
        broker: i32,
        topic_id: Uuid,
        leaders: BTreeMap<i32, Leader>,
        context: &mut Context<'_>,
    ) -> Self {
        Self {
            member_id,
            broker,
            topic_id,
            leaders,
            has_record_limit: context.one_in(2),
            epoch: 0,
            held: BTreeMap::new(),
            suspects: BTreeMap::new(),
            in_flight: InFlight::Close,
            sent_at: context.now,
            sent_acknowledgements: BTreeMap::new(),
        }
    }

    pub(super) fn has_suspects(&self) -> bool {
        !self.suspects.is_empty()
    }

    pub(super) fn build_request(&mut self, context: &mut Context<'_>) -> Frame {
        self.sent_at = context.now;
        if self.suspects.values().any(|it| it.is_confirmed) {
            self.in_flight = InFlight::LeaderEpochs;
            return context.metadata_request();
        }
        let may_renew = self.choose_acknowledgements(context);
        self.in_flight = if self.epoch > 0 && !self.has_suspects() && context.one_in(10) {
            InFlight::Close
        } else if may_renew || (!self.sent_acknowledgements.is_empty() && context.one_in(4)) {
            InFlight::Acknowledge
        } else {
            let records_max = context.random_count(12);
            InFlight::Fetch { records_max }
        };
        let mut request = ShareFetchRequest {
            group_id: Some(context.shared.plan.name.into()),
            member_id: Some(self.member_id.clone()),
            share_session_epoch: self.epoch,
            max_wait_ms: 200,
            min_bytes: 1,
            max_bytes: 1 << 20,
            share_acquire_mode: self.has_record_limit.into(),
            is_renew_ack: may_renew,
            topics: vec![FetchTopic {
                topic_id: self.topic_id,
                partitions: self.build_partitions(),
            }],
            ..ShareFetchRequest::default()
        };
        self.epoch += 1;
        if let InFlight::Fetch { records_max } = self.in_flight {
            (request.max_records, request.batch_size) = (records_max, records_max);
            return encode(VERSION, &request);
        }
        if self.in_flight == InFlight::Close {
            request.share_session_epoch = FINAL_EPOCH;
        }
        encode(VERSION, &to_acknowledge_request(request))
    }

    /// Decides what happens to the held records. Returns whether locks may be renewed.
    fn choose_acknowledgements(&mut self, context: &mut Context<'_>) -> bool {
        let may_renew = !self.held.is_empty() && context.should_inject_fault(4);
        for (record, delivery_count) in std::mem::take(&mut self.held) {
            let must_accept =
                delivery_count >= FINAL_DELIVERY_COUNT || self.suspects.contains_key(&record);
            let kind = if must_accept {
                AcknowledgeType::Accept
            } else if may_renew && context.one_in(2) {
                self.held.insert(record, delivery_count);
                AcknowledgeType::Renew
            } else if context.should_inject_fault(2) {
                // The lock expires, and holds back the start offset until then.
                continue;
            } else if context.should_inject_fault(4) {
                AcknowledgeType::Release
            } else if context.should_inject_fault(1) {
                AcknowledgeType::Reject
            } else {
                AcknowledgeType::Accept
            };
            self.sent_acknowledgements.insert(record, kind);
        }
        may_renew
    }

    fn build_partitions(&self) -> Vec<FetchPartition> {
        let partitions = self.leaders.keys().map(|&partition_index| {
            let mut batches: Vec<AcknowledgementBatch> = Vec::new();
            let records = (partition_index, 0)..=(partition_index, i64::MAX);
            for (&(_, offset), &kind) in self.sent_acknowledgements.range(records) {
                match batches.last_mut().filter(|it| it.last_offset + 1 == offset) {
                    Some(batch) => {
                        batch.last_offset = offset;
                        batch.acknowledge_types.push(kind as i8);
                    }
                    None => batches.push(AcknowledgementBatch {
                        first_offset: offset,
                        last_offset: offset,
                        acknowledge_types: vec![kind as i8],
                    }),
                }
            }
            FetchPartition {
                partition_index,
                acknowledgement_batches: batches,
                ..FetchPartition::default()
            }
        });
        partitions.collect()
    }

    /// Handles a response, and returns whether the session continues.
    pub(super) fn on_response(
        &mut self,
        response: Result<Bytes, RequestFailure>,
        context: &mut Context<'_>,
    ) -> bool {
        if self.in_flight == InFlight::LeaderEpochs {
            self.check_suspects(response.ok(), context);
            return true;
        }
        let result = match response {
            Ok(response) => self.decode_partitions(response),
            Err(RequestFailure::NotSent) => return false,
            Err(RequestFailure::Unanswered) => Err(ErrorCode::RequestTimedOut),
        };
        tracing::debug!("{:?}: {self:?} received {result:?}", context.now);
        self.complete_acknowledgements(&result, context);
        self.suspects.retain(|_, it| it.is_confirmed);
        let Ok(partitions) = result else {
            let was_fetch = matches!(self.in_flight, InFlight::Fetch { .. });
            if was_fetch && result == Err(ErrorCode::RequestTimedOut) {
                for &partition in self.leaders.keys() {
                    let checker = context.shared.checker(partition);
                    checker.on_unanswered_fetch(self.sent_at, context.now);
                }
            }
            return false;
        };
        let has_error = partitions.iter().any(|it| it.error_code != 0);
        let record_count: i64 = (partitions.into_iter())
            .map(|it| self.receive_records(it, context))
            .sum();
        if let InFlight::Fetch { records_max } = self.in_flight
            && self.has_record_limit
            && record_count > records_max.into()
        {
            context.report_violation(&format!(
                "the record limit is exact: {record_count} records were acquired in {self:?}"
            ));
        }
        self.in_flight != InFlight::Close && (!has_error || self.has_suspects())
    }

    fn decode_partitions(&self, response: Bytes) -> Result<Vec<PartitionData>, ErrorCode> {
        if matches!(self.in_flight, InFlight::Fetch { .. }) {
            let response = decode::<ShareFetchRequest>(VERSION, response)?;
            check_error_code(response.error_code)?;
            let topics = response.responses.into_iter();
            return Ok(topics.flat_map(|it| it.partitions).collect());
        }
        let response = decode::<ShareAcknowledgeRequest>(VERSION, response)?;
        check_error_code(response.error_code)?;
        let partitions = response.responses.iter().flat_map(|it| &it.partitions);
        let partitions = partitions.map(|it| PartitionData {
            partition_index: it.partition_index,
            acknowledge_error_code: it.error_code,
            ..PartitionData::default()
        });
        Ok(partitions.collect())
    }

    fn complete_acknowledgements(
        &mut self,
        response: &Result<Vec<PartitionData>, ErrorCode>,
        context: &mut Context<'_>,
    ) {
        for (record, kind) in std::mem::take(&mut self.sent_acknowledgements) {
            let (partition, offset) = record;
            let result = response.as_ref().map_err(|it| *it).and_then(|partitions| {
                let data = partitions.iter().find(|it| it.partition_index == partition);
                let data = data.ok_or(ErrorCode::CorruptMessage)?;
                check_error_code(data.acknowledge_error_code)
            });
            if result.is_err() {
                self.held.remove(&record);
            }
            let is_final = matches!(kind, AcknowledgeType::Accept | AcknowledgeType::Reject);
            if !is_final || result.is_err_and(|it| REJECTIONS.contains(&it)) {
                continue;
            }
            let (broker, at) = (self.broker, context.now);
            let confirmation = result.ok().map(|()| Confirmation { broker, at });
            (context.shared.checker(partition)).on_completed(offset, confirmation);
            if result.is_ok() {
                context.shared.report.count(Check::Acceptance);
                (self.suspects.entry(record)).and_modify(|it| it.is_confirmed = true);
            }
        }
    }

    /// Takes the acquired records of a partition, and returns their number.
    fn receive_records(&mut self, data: PartitionData, context: &mut Context<'_>) -> i64 {
        let (partition, topic) = (data.partition_index, context.shared.plan.topic);
        let batches = Batch::split_stored(data.records.into_bytes().unwrap_or_default());
        let batches = batches.map_while(Result::ok);
        let included: BTreeSet<i64> = batches
            .flat_map(|it| it.header().base_offset.0..it.header().next_offset().0)
            .collect();
        let acquired = data.acquired_records.iter();
        let acquired = acquired.flat_map(|it| {
            (it.first_offset..=it.last_offset).map(|offset| (offset, it.delivery_count))
        });
        let mut record_count = 0;
        for (offset, delivery_count) in acquired {
            record_count += 1;
            if !included.contains(&offset) {
                context.report_violation(&format!(
                    "acquired records are in the response: offset {offset} of {topic}-{partition} \
                     is missing"
                ));
            }
            if delivery_count > 1 {
                context.shared.report.count(Check::Redelivery);
            }
            self.held.insert((partition, offset), delivery_count);
            let checker = context.shared.checker(partition);
            let fetch = self.sent_at..context.now;
            let Some(earlier) = checker.on_delivered(offset, delivery_count, fetch) else {
                continue;
            };
            let description = format!(
                "no record is delivered after its acceptance: broker {} confirmed offset {offset} \
                 of {topic}-{partition} at {:?}, but broker {} delivered it to a fetch from {:?}",
                earlier.broker, earlier.at, self.broker, self.sent_at
            );
            // A broker cannot be behind its own confirmation.
            if earlier.broker == self.broker || self.sent_at > earlier.at + STALE_DELIVERY_MAX {
                context.report_violation(&description);
            }
            let suspect = Suspect {
                description,
                is_confirmed: false,
            };
            self.suspects.insert((partition, offset), suspect);
        }
        record_count
    }

    /// Reports the confirmed suspects whose leader epoch has not changed during the session.
    fn check_suspects(&mut self, metadata: Option<Bytes>, context: &mut Context<'_>) {
        let leaders = metadata.and_then(|it| decode_leaders(it).ok());
        let (_, leaders) = leaders.unwrap_or_default();
        self.suspects.retain(|(partition, _), suspect| {
            if suspect.is_confirmed && leaders.get(partition) == self.leaders.get(partition) {
                context.report_violation(&suspect.description);
            }
            !suspect.is_confirmed
        });
    }
}

fn to_acknowledge_request(request: ShareFetchRequest) -> ShareAcknowledgeRequest {
    let to_batch = |it: AcknowledgementBatch| acknowledge::AcknowledgementBatch {
        first_offset: it.first_offset,
        last_offset: it.last_offset,
        acknowledge_types: it.acknowledge_types,
    };
    let to_partition = |it: FetchPartition| acknowledge::AcknowledgePartition {
        partition_index: it.partition_index,
        acknowledgement_batches: it
            .acknowledgement_batches
            .into_iter()
            .map(to_batch)
            .collect(),
    };
    let to_topic = |it: FetchTopic| acknowledge::AcknowledgeTopic {
        topic_id: it.topic_id,
        partitions: it.partitions.into_iter().map(to_partition).collect(),
    };
    ShareAcknowledgeRequest {
        group_id: request.group_id,
        member_id: request.member_id,
        share_session_epoch: request.share_session_epoch,
        is_renew_ack: request.is_renew_ack,
        topics: request.topics.into_iter().map(to_topic).collect(),
    }
}
