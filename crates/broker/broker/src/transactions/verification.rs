//! Asks the coordinator of a transaction before the first batch of the transaction is appended to a partition (KIP-890).
//!
//! No thread waits and no lock is held: what follows the answer is kept here. While a question about a transactional id is under
//! way, further requests of the same id wait behind it, so that batches stay in the order in which the producer sent them.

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

/// Whether producers that add partitions by themselves are checked.
const IS_ENABLED: &str = "transaction.partition.verification.enable";

/// What a client understands, as the version of its request tells.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum ClientSupport {
    /// It adds partitions by itself.
    AddsPartitions,
    /// So it does, and it knows the error `TRANSACTION_ABORTABLE`.
    KnowsAbortable,
    /// The leader of a partition adds it, and each transaction has an epoch of its own (`transaction.version=2`).
    LeaderAdds,
}

/// A question to the coordinator of a transaction.
#[derive(Clone, Debug)]
pub(crate) struct Question {
    pub(crate) transactional_id: Text,
    pub(crate) producer_id: ProducerId,
    pub(crate) producer_epoch: ProducerEpoch,
    /// The partitions that have to be in the transaction.
    pub(crate) partitions: Vec<(TopicName, PartitionIndex)>,
    pub(crate) support: ClientSupport,
}

/// What became of a request that took its turn.
pub(crate) enum Turn {
    /// It is answered, or waits for something else.
    Done(Reply),
    /// The coordinator is asked; the request is answered after that.
    Asking,
}

/// The partitions that may not be written to, and why.
pub(crate) type Refused = BTreeMap<(TopicName, PartitionIndex), ErrorCode>;

/// A request that takes its turn.
type Job = Box<dyn FnOnce(&Verifications, &mut Context<'_>) -> Turn + Send>;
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
struct Waiting {
    /// By the transactional id that is asked about: what is to be done afterwards, in its order.
    turns: BTreeMap<Text, VecDeque<(RequestId, Job)>>,
    /// Questions that are to be asked again.
    again: BTreeMap<u64, Asked>,
    last_number: u64,
}

/// A question that is under way.
struct Asked {
    question: Question,
    request: RequestId,
    /// Until then it is asked again while the transaction before is still ending.
    until: Instant,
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

    /// Does `job` when nothing is asked about the transactional id: at once, or after those that came before.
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

    /// Asks, and makes the reply to `request` of the answer.
    pub(crate) fn ask(
        &self,
        cx: &mut Context<'_>,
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

    /// Asks again after a pause.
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

    /// Answers the request that had to wait for the answer, and those that came after it.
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

    fn next_turn(&self, id: &Text) -> Option<(RequestId, Job)> {
        let mut waiting = locked(&self.waiting);
        let next = waiting.turns.get_mut(id)?.pop_front();
        if next.is_none() {
            waiting.turns.remove(id);
        }
        next
    }

    /// Whether the coordinator is asked about producers that add partitions by themselves.
    pub(crate) fn is_enabled(&self, image: &Image) -> bool {
        let shared = &self.shared;
        match shared.dynamic_settings(image)(IS_ENABLED) {
            Some(value) => value.eq_ignore_ascii_case("true"),
            None => shared.config.transactions.partition_verification_enable,
        }
    }
}

/// The leader of the partition that a transactional id belongs to.
fn coordinator_of(shared: &Shared, transactional_id: &str) -> Option<Target> {
    let image = shared.image.load();
    let topic = Topics::new(&image).internal(TRANSACTION_STATE)?;
    let index = partition_of(transactional_id, topic.partition_count());
    let leader = topic.partition(index)?.leader;
    let patience = shared.config.request_timeout;
    shared.broker_target(&image, leader, LANE_TRANSACTIONS, patience)
}

/// Ends the requests to brokers that no longer coordinate their transactions. They may wait on a
/// broken link, and the producers can retry with the new coordinators.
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

fn answer(cx: &mut Context<'_>, request: RequestId, reply: Reply) {
    if !matches!(reply, Reply::Later) {
        cx.out.push(Output::Reply(request, reply));
    }
}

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

fn all(question: &Question, error: ErrorCode) -> Refused {
    let partitions = question.partitions.iter().cloned();
    partitions.map(|partition| (partition, error)).collect()
}

/// What the coordinator has said, for a producer that does not know coordinators.
fn refused(question: &Question, answer: Result<AddPartitionsToTxnResponse, CallError>) -> Refused {
    let response = match answer {
        Ok(response) if response.error_code == 0 => response,
        Ok(response) if response.error_code == ErrorCode::ClusterAuthorizationFailed.code() => {
            return all(question, ErrorCode::InvalidTxnState);
        }
        Ok(response) => return all(question, known(response.error_code)),
        Err(_) => return all(question, ErrorCode::NetworkException),
    };
    // A partition that the coordinator does not mention is not in the transaction as far as it is known.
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

fn known(code: i16) -> ErrorCode {
    ErrorCode::from_code(code).unwrap_or(ErrorCode::UnknownServerError)
}

fn for_producer(error: ErrorCode, support: ClientSupport) -> ErrorCode {
    match error {
        // Producers look for this one, and abort the transaction.
        ErrorCode::ProducerFenced => ErrorCode::InvalidProducerEpoch,
        ErrorCode::TransactionAbortable if support == ClientSupport::AddsPartitions => {
            ErrorCode::InvalidTxnState
        }
        other => other,
    }
}
