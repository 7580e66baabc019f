//! Checks with the transaction coordinator before a transaction's first batch is appended to a
//! partition (KIP-890).
//!
//! Verification is asynchronous: the rest of the request is stored as a callback, and no lock is
//! held. While a verification is in flight, later requests with the same transactional ID queue
//! behind it, which preserves the order of the producer's batches.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use codec::Text;
use environment::{CallError, Connections, Output, Reply, RequestId, Role};
use metadata::internal_topics::TRANSACTION_STATE;
use metadata::{Delta, Image};
use protocol::ErrorCode;
use protocol::messages::add_partitions_to_txn::{
    AddPartitionsToTxnRequest, AddPartitionsToTxnResponse, AddPartitionsToTxnTopic,
    AddPartitionsToTxnTransaction,
};
use replicas::runtime::calls::{CallNumbers, Calls, LANE_TRANSACTIONS, Target};
use replicas::runtime::context::Context;
use replicas::runtime::deadlines::Due;
use replicas::runtime::shared::Shared;
use replicas::runtime::sync::Mutex;
use replicas::{Replicas, locked};
use types::{Instant, PartitionIndex, ProducerEpoch, ProducerId, TopicName};

use crate::api::access::Topics;
use crate::coordinator::partition_of;

/// The setting that enables verification for producers that add partitions themselves.
// RENAME IS_ENABLED VERIFICATION_ENABLE_KEY
const IS_ENABLED: &str = "transaction.partition.verification.enable";

/// The transaction protocol that a client supports, derived from its request version.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum ClientSupport {
    /// The client adds partitions to the transaction itself.
    AddsPartitions,
    /// Like `AddsPartitions`, and the client also supports `TRANSACTION_ABORTABLE`.
    KnowsAbortable,
    /// The partition leader adds the partition, and each transaction has its own epoch
    /// (`transaction.version=2`).
    LeaderAdds,
}

/// A request to the transaction coordinator to verify or add partitions.
#[derive(Clone, Debug)]
// RENAME Question VerificationRequest
pub(crate) struct Question {
    pub(crate) transactional_id: Text,
    pub(crate) producer_id: ProducerId,
    pub(crate) producer_epoch: ProducerEpoch,
    /// The partitions that must be in the transaction.
    pub(crate) partitions: Vec<(TopicName, PartitionIndex)>,
    pub(crate) support: ClientSupport,
}

/// The result of running a queued request.
// RENAME Turn JobOutcome
pub(crate) enum Turn {
    /// The request needs no further verification and has this reply.
    Done(Reply),
    /// A verification is in flight, and its callback will produce the reply.
    // RENAME Asking Verifying
    Asking,
}

/// The partitions that failed verification, with their errors.
// RENAME Refused RejectedPartitions
pub(crate) type Refused = BTreeMap<(TopicName, PartitionIndex), ErrorCode>;

/// A request that runs when no verification is in flight for its transactional ID.
type Job = Box<dyn FnOnce(&Verifications, &mut Context<'_>) -> Turn + Send>;
// RENAME Then VerificationCallback
type Then = Box<dyn FnOnce(&Verifications, &mut Context<'_>, Refused) -> Reply + Send>;

/// Verifications in flight, and the requests that wait for them. A waiting request resumes with a
/// reference to this struct, through which it reaches the replicas.
pub(crate) struct Verifications {
    pub(crate) shared: Arc<Shared>,
    pub(crate) replicas: Arc<Replicas>,
    pub(crate) calls: Calls<Self>,
    /// A leaf lock.
    waiting: Mutex<Waiting>,
}

#[derive(Default)]
// RENAME Waiting Queues
struct Waiting {
    /// Queued requests in arrival order, for each transactional ID with a verification in flight.
    // RENAME turns by_transactional_id
    turns: BTreeMap<Text, VecDeque<(RequestId, Job)>>,
    /// Verifications that are waiting for their retry backoff.
    // RENAME again retries
    again: BTreeMap<u64, Asked>,
    last_number: u64,
}

/// A verification in flight, with its callback.
// RENAME Asked PendingVerification
struct Asked {
    // RENAME question verification
    question: Question,
    request: RequestId,
    /// Deadline for retrying while the previous transaction is still completing.
    // RENAME until retry_deadline
    until: Instant,
    // RENAME then callback
    then: Then,
}

impl Verifications {
    pub(crate) fn new(shared: &Arc<Shared>, replicas: &Arc<Replicas>, calls: &CallNumbers) -> Self {
        Self {
            shared: Arc::clone(shared),
            replicas: Arc::clone(replicas),
            calls: Calls::new(calls.clone(), Arc::clone(shared)),
            waiting: Mutex::default(),
        }
    }

    /// Runs `job` now, or queues it if a verification is in flight for the transactional ID.
    // RENAME take_turn run_or_queue
    pub(crate) fn take_turn(
        &self,
        cx: &mut Context<'_>,
        transactional_id: &Text,
        request: RequestId,
        job: impl FnOnce(&Verifications, &mut Context<'_>) -> Turn + Send + 'static,
    ) -> Reply {
        if let Some(waiting) = locked(&self.waiting).turns.get_mut(transactional_id) {
            waiting.push_back((request, Box::new(job)));
            return Reply::Later;
        }
        match job(self, cx) {
            Turn::Done(reply) => reply,
            Turn::Asking => Reply::Later,
        }
    }

    /// Starts a verification. `then` builds the reply to `request` from its result.
    // RENAME ask verify
    pub(crate) fn ask(
        &self,
        cx: &mut Context<'_>,
        // RENAME question verification
        question: Question,
        request: RequestId,
        then: impl FnOnce(&Verifications, &mut Context<'_>, Refused) -> Reply + Send + 'static,
    ) -> Turn {
        let Some(coordinator) = coordinator_of(&self.shared, &question.transactional_id) else {
            let refused = all(&question, ErrorCode::CoordinatorNotAvailable);
            return Turn::Done(then(self, cx, refused));
        };
        let id = question.transactional_id.detached();
        locked(&self.waiting).turns.entry(id).or_default();
        let config = &self.shared.config;
        let longest = config.transactions.add_partitions_retry_backoff_max;
        let patience = longest.min(config.request_timeout);
        let asked = Asked {
            question,
            request,
            until: cx.now.instant + patience,
            then: Box::new(then),
        };
        self.send(cx, coordinator, asked);
        Turn::Asking
    }

    // RENAME asked requested
    fn send(&self, cx: &mut Context<'_>, coordinator: Target, asked: Asked) {
        let body = request(&asked.question);
        self.calls
            .ask(cx, coordinator, body, move |this, cx, answer| {
                let refused = refused(&asked.question, answer);
                let is_ending = refused
                    .values()
                    .any(|error| *error == ErrorCode::ConcurrentTransactions);
                let may_wait = asked.question.support == ClientSupport::LeaderAdds;
                if is_ending && may_wait && cx.now.instant < asked.until {
                    this.ask_later(cx, asked);
                } else {
                    this.finish(cx, asked, refused);
                }
            });
    }

    // RENAME ask_later schedule_retry
    // RENAME asked requested
    fn ask_later(&self, cx: &mut Context<'_>, asked: Asked) {
        let number = {
            let mut waiting = locked(&self.waiting);
            waiting.last_number += 1;
            let number = waiting.last_number;
            waiting.again.insert(number, asked);
            number
        };
        let due = Due::Verification(number);
        let transactions = &self.shared.config.transactions;
        let at = cx.now.instant + transactions.add_partitions_retry_backoff;
        self.shared.deadlines.enter(at, due, cx.out);
    }

    /// Retries a verification after its backoff.
    pub(crate) fn resume(&self, cx: &mut Context<'_>, number: u64) {
        let asked = locked(&self.waiting).again.remove(&number);
        let Some(asked) = asked else {
            return;
        };
        match coordinator_of(&self.shared, &asked.question.transactional_id) {
            Some(coordinator) => self.send(cx, coordinator, asked),
            None => {
                let refused = all(&asked.question, ErrorCode::CoordinatorNotAvailable);
                self.finish(cx, asked, refused);
            }
        }
    }

    /// Completes the verified request, and then runs the queued ones until one starts another
    /// verification.
    // RENAME refused rejected
    // RENAME asked requested
    fn finish(&self, cx: &mut Context<'_>, asked: Asked, refused: Refused) {
        let id = asked.question.transactional_id.clone();
        let reply = (asked.then)(self, cx, refused);
        answer(cx, asked.request, reply);
        while let Some((request, job)) = self.next_turn(&id) {
            match job(self, cx) {
                Turn::Done(reply) => answer(cx, request, reply),
                Turn::Asking => return,
            }
        }
    }

    // RENAME next_turn next_job
    fn next_turn(&self, id: &Text) -> Option<(RequestId, Job)> {
        let mut waiting = locked(&self.waiting);
        let next = waiting.turns.get_mut(id)?.pop_front();
        if next.is_none() {
            waiting.turns.remove(id);
        }
        next
    }

    /// Returns whether producers that add partitions themselves are verified.
    pub(crate) fn is_enabled(&self, image: &Image) -> bool {
        let shared = &self.shared;
        match shared.dynamic_settings(image)(IS_ENABLED) {
            Some(value) => value.eq_ignore_ascii_case("true"),
            None => shared.config.transactions.partition_verification_enable,
        }
    }
}

/// Returns the coordinator of a transactional ID as a request target.
fn coordinator_of(shared: &Shared, transactional_id: &str) -> Option<Target> {
    let image = shared.image.load();
    let topic = Topics::new(&image).internal(TRANSACTION_STATE)?;
    let index = partition_of(transactional_id, topic.partition_count());
    let leader = topic.partition(index)?.leader;
    let patience = shared.config.request_timeout;
    shared.broker_target(&image, leader, LANE_TRANSACTIONS, patience)
}

/// Disconnects from brokers that have lost a transaction coordinator partition. Requests to them
/// may be stuck on a broken link, and the producers can retry with the new coordinators.
pub(crate) fn disconnect_former_coordinators(delta: &Delta, out: &mut Vec<Output>) {
    let topics = delta
        .topics
        .values()
        .filter(|it| it.name.as_str() == TRANSACTION_STATE);
    let changes = topics.flat_map(|topic| topic.partitions.values());
    let former = changes.filter_map(|change| {
        let before = change.before.as_ref().filter(|it| it.has_leader())?;
        (before.leader != change.after.leader).then_some(before.leader)
    });
    for peer in former.collect::<BTreeSet<_>>() {
        let (role, lane) = (Role::Broker, Some(LANE_TRANSACTIONS));
        out.push(Output::Disconnect(Connections { peer, role, lane }));
    }
}

// RENAME answer send_reply
fn answer(cx: &mut Context<'_>, request: RequestId, reply: Reply) {
    if !matches!(reply, Reply::Later) {
        cx.out.push(Output::Reply(request, reply));
    }
}

// RENAME request build_request
// RENAME question verification
fn request(question: &Question) -> AddPartitionsToTxnRequest {
    let mut topics: BTreeMap<&TopicName, Vec<i32>> = BTreeMap::new();
    for (topic, partition) in &question.partitions {
        topics.entry(topic).or_default().push(partition.0);
    }
    let topics = topics.into_iter();
    let topics = topics.map(|(topic, partitions)| AddPartitionsToTxnTopic {
        name: Text::from(topic.as_str()),
        partitions,
    });
    AddPartitionsToTxnRequest {
        transactions: vec![AddPartitionsToTxnTransaction {
            transactional_id: question.transactional_id.clone(),
            producer_id: question.producer_id.0,
            producer_epoch: question.producer_epoch.0,
            verify_only: question.support != ClientSupport::LeaderAdds,
            topics: topics.collect(),
        }],
        ..AddPartitionsToTxnRequest::default()
    }
}

// RENAME all reject_all
// RENAME question verification
fn all(question: &Question, error: ErrorCode) -> Refused {
    let partitions = question.partitions.iter().cloned();
    partitions.map(|partition| (partition, error)).collect()
}

/// Extracts the rejected partitions from the coordinator's response, with errors that producers
/// understand.
// RENAME refused rejected_partitions
// RENAME question verification
// RENAME answer call_result
fn refused(question: &Question, answer: Result<AddPartitionsToTxnResponse, CallError>) -> Refused {
    let response = match answer {
        Ok(response) if response.error_code == 0 => response,
        Ok(response) if response.error_code == ErrorCode::ClusterAuthorizationFailed.code() => {
            return all(question, ErrorCode::InvalidTxnState);
        }
        Ok(response) => return all(question, known(response.error_code)),
        Err(_) => return all(question, ErrorCode::NetworkException),
    };
    // A partition that is missing from the response counts as unverified.
    let mut refused = all(question, ErrorCode::NetworkException);
    let results = response.results_by_transaction.iter();
    for topic in results.flat_map(|result| &result.topic_results) {
        let name = TopicName::trusted(&topic.name);
        for partition in &topic.results_by_partition {
            let key = (name.clone(), PartitionIndex(partition.partition_index));
            match known(partition.partition_error_code) {
                ErrorCode::None => refused.remove(&key),
                error => refused.insert(key, for_producer(error, question.support)),
            };
        }
    }
    refused
}

// RENAME known parse_error_code
fn known(code: i16) -> ErrorCode {
    ErrorCode::from_code(code).unwrap_or(ErrorCode::UnknownServerError)
}

fn for_producer(error: ErrorCode, support: ClientSupport) -> ErrorCode {
    match error {
        // Producers expect INVALID_PRODUCER_EPOCH here, and abort the transaction on it.
        ErrorCode::ProducerFenced => ErrorCode::InvalidProducerEpoch,
        ErrorCode::TransactionAbortable if support == ClientSupport::AddsPartitions => {
            ErrorCode::InvalidTxnState
        }
        other => other,
    }
}
