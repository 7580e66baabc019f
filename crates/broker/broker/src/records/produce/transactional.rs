//! Batches of transactions: before the first one in a partition, the transaction's coordinator is asked (KIP-890).

use std::cell::Cell;
use std::collections::BTreeMap;

use authorizer_core::Requester;
use codec::Text;
use environment::{ConnectionInfo, Reply};
use log_state::{FirstBatch, Verification};
use protocol::ErrorCode;
use protocol::messages::produce::{PartitionProduceData, ProduceRequest};
use records::BatchHeader;
use replica_core::Acks;
use replicas::runtime::context::Context;
use replicas::runtime::return_address::ReturnAddress;
use replicas::waiting::Slot;
use types::{PartitionIndex, ProducerEpoch, ProducerId, TopicName};

use super::wire::record_bytes;
use super::{append_all, find_topic};
use crate::api::access::{Access, authorizer};
use crate::api::error_map;
use crate::api::request::Request;
use crate::transactions::verification::{ClientSupport, Question, Refused, Turn, Verifications};

/// From here on the leader adds the partitions to the transaction.
const LEADER_ADDS_VERSION: i16 = 12;
/// From here on clients know `TRANSACTION_ABORTABLE`.
const KNOWS_ABORTABLE_VERSION: i16 = 11;

/// The transaction that a request writes in.
#[derive(Clone, Debug)]
pub(super) struct Transaction {
    id: Text,
    producer_id: ProducerId,
    producer_epoch: ProducerEpoch,
    support: ClientSupport,
}

/// What the coordinator has said of the partitions of a request.
#[derive(Debug, Default)]
pub(super) struct Verified(BTreeMap<Slot, Result<Verification, (ErrorCode, String)>>);

impl Transaction {
    pub(super) fn id(&self) -> &str {
        &self.id
    }
}

impl Verified {
    pub(super) fn of(&self, slot: Slot) -> Result<Verification, (ErrorCode, String)> {
        let said = self.0.get(&slot).cloned();
        said.unwrap_or(Ok(Verification::NotAsked))
    }
}

/// The transaction of a request; none where no batch belongs to one. As in Kafka, one batch decides for all.
pub(super) fn find(body: &ProduceRequest, version: i16) -> Result<Option<Transaction>, ErrorCode> {
    let partitions = body.topic_data.iter().flat_map(|it| &it.partition_data);
    let mut headers = partitions.filter_map(transactional_header).peekable();
    if headers.peek().is_none() {
        return Ok(None);
    }
    let Some(id) = &body.transactional_id else {
        return Err(ErrorCode::TransactionalIdAuthorizationFailed);
    };
    // A batch without a producer is in no transaction, whatever it says.
    let mut headers = headers.filter(BatchHeader::has_producer);
    let Some(first) = headers.next() else {
        return Ok(None);
    };
    let producer = (first.producer_id, first.producer_epoch);
    if headers.any(|other| (other.producer_id, other.producer_epoch) != producer) {
        return Err(ErrorCode::InvalidProducerIdMapping);
    }
    Ok(Some(Transaction {
        id: id.clone(),
        producer_id: first.producer_id,
        producer_epoch: first.producer_epoch,
        support: match version {
            LEADER_ADDS_VERSION.. => ClientSupport::LeaderAdds,
            KNOWS_ABORTABLE_VERSION => ClientSupport::KnowsAbortable,
            _ => ClientSupport::AddsPartitions,
        },
    }))
}

/// The header of a partition's batch, if it belongs to a transaction.
fn transactional_header(data: &PartitionProduceData) -> Option<BatchHeader> {
    let header = BatchHeader::parse(record_bytes(data)?).ok();
    header.filter(BatchHeader::is_transactional)
}

/// A request that may have to wait for a coordinator.
struct Held {
    from: ConnectionInfo,
    requester: Requester,
    to: ReturnAddress,
    client_id: Option<Text>,
    acks: Acks,
    body: ProduceRequest,
    transaction: Transaction,
}

/// Appends the batches of a request as soon as their transaction's coordinator has the partitions.
pub(super) fn produce(
    verifications: &Verifications,
    cx: &mut Context<'_>,
    request: &Request<'_>,
    acks: Acks,
    body: ProduceRequest,
    transaction: Transaction,
) -> Reply {
    let id = transaction.id.clone();
    let held = Held {
        from: request.from.clone(),
        requester: request.requester.clone(),
        to: request.to,
        client_id: request.client_id.clone(),
        acks,
        body,
        transaction,
    };
    verifications.take_turn(cx, &id, request.to.id, move |verifications, cx| {
        held.verify(verifications, cx)
    })
}

impl Held {
    fn verify(self, verifications: &Verifications, cx: &mut Context<'_>) -> Turn {
        let mut verified = Verified::default();
        let mut asked = BTreeMap::new();
        self.begin(verifications, cx, &mut verified, &mut asked);
        if asked.is_empty() {
            return Turn::Done(self.append(verifications, cx, &verified));
        }
        let question = Question {
            transactional_id: self.transaction.id.clone(),
            producer_id: self.transaction.producer_id,
            producer_epoch: self.transaction.producer_epoch,
            partitions: asked.values().cloned().collect(),
            support: self.transaction.support,
        };
        let request = self.to.id;
        verifications.ask(cx, question, request, move |verifications, cx, refused| {
            note_refused(&mut verified, &asked, &refused, self.transaction.support);
            self.append(verifications, cx, &verified)
        })
    }

    /// Notes what needs no question, and the partitions that the coordinator has to be asked about.
    fn begin(
        &self,
        verifications: &Verifications,
        cx: &Context<'_>,
        verified: &mut Verified,
        asked: &mut BTreeMap<Slot, (TopicName, PartitionIndex)>,
    ) {
        let image = verifications.shared.image.load();
        let topics = Access::of(&verifications.shared.config, &self.requester, &image).topics();
        let has_epoch_for_each = self.transaction.support == ClientSupport::LeaderAdds;
        let is_off = !has_epoch_for_each && !verifications.is_enabled(&image);
        for (topic_at, topic) in self.body.topic_data.iter().enumerate() {
            let Ok((topic_id, name)) = find_topic(topics, self.to.version, topic) else {
                continue;
            };
            for (partition_at, data) in topic.partition_data.iter().enumerate() {
                let index = PartitionIndex(data.index);
                let header = transactional_header(data);
                let Some(header) = header.filter(BatchHeader::has_producer) else {
                    continue;
                };
                let Some(hosted) = verifications.replicas.partitions.get(topic_id, index) else {
                    continue;
                };
                let place = Slot {
                    topic: topic_at,
                    partition: partition_at,
                };
                if is_off {
                    verified.0.insert(place, Ok(Verification::Off));
                    continue;
                }
                let batch = FirstBatch {
                    producer_id: header.producer_id,
                    producer_epoch: header.producer_epoch,
                    base_sequence: header.base_sequence,
                };
                match hosted.begin_verification(cx.now, &batch, has_epoch_for_each) {
                    Ok(None) => {}
                    Ok(Some(guard)) => {
                        verified.0.insert(place, Ok(Verification::Verified(guard)));
                        asked.insert(place, (name.clone(), index));
                    }
                    Err(failure) => {
                        let why = error_map::append_failure(&hosted.name, &failure);
                        verified.0.insert(place, Err(why));
                    }
                }
            }
        }
    }

    fn append(
        &self,
        verifications: &Verifications,
        cx: &mut Context<'_>,
        verified: &Verified,
    ) -> Reply {
        let request = Request {
            from: &self.from,
            to: self.to,
            // Its quota was looked after when it came.
            bytes: 0,
            takes_time: Cell::new(false),
            client_id: self.client_id.clone(),
            metadata: &verifications.shared.image,
            authorizer: authorizer(&verifications.shared.config),
            requester: self.requester.clone(),
        };
        append_all(
            &verifications.shared,
            &verifications.replicas,
            cx,
            &request,
            self.acks,
            &self.body,
            verified,
        )
    }
}

fn note_refused(
    verified: &mut Verified,
    asked: &BTreeMap<Slot, (TopicName, PartitionIndex)>,
    refused: &Refused,
    support: ClientSupport,
) {
    for (place, partition) in asked {
        if let Some(error) = refused.get(partition) {
            verified
                .0
                .insert(*place, Err(for_producer(*error, support)));
        }
    }
}

/// The error that a producer gets. Those that only clients of coordinators know become one after which it sends the batch again
/// without looking for another leader.
fn for_producer(error: ErrorCode, support: ClientSupport) -> (ErrorCode, String) {
    let may_pass = match error {
        ErrorCode::ConcurrentTransactions => support != ClientSupport::LeaderAdds,
        ErrorCode::NetworkException
        | ErrorCode::CoordinatorLoadInProgress
        | ErrorCode::CoordinatorNotAvailable
        | ErrorCode::NotCoordinator => true,
        _ => false,
    };
    let name = error.name();
    match error {
        _ if may_pass => (
            ErrorCode::NotEnoughReplicas,
            format!(
                "the coordinator of the transaction could not say whether the partition belongs to it ({name}): send the batch again"
            ),
        ),
        ErrorCode::InvalidTxnState => (
            error,
            "the partition was not added to the transaction, or the transaction is over".into(),
        ),
        _ => (
            error,
            format!("the coordinator of the transaction refuses the partition: {name}"),
        ),
    }
}
