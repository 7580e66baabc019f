//! Ends a transaction that is [in doubt](InDoubtTransaction) with the outcome that its coordinator
//! remembers. If there is none, the transaction may still be open, and its producer continues.

use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use metadata::Image;
use protocol::messages::list_transactions::{InDoubtQuery, ListTransactionsResponse};
use replicas::locked;
use replicas::partitions::{HostedPartition, InDoubtTransaction, OpenTransaction};
use replicas::runtime::context::Context;
use replicas::runtime::deadlines::{Task, TimerEvent};
use replicas::runtime::sync::Mutex;
use transaction_core::{LogPosition, Producer, Transactions};
use types::{
    BrokerId, LeaderEpoch, Offset, PartitionIndex, ProducerEpoch, ProducerId, TopicPartition,
};

use super::{
    CoordinatorLeaders, HangingTransactions, TransactionKey, coordinator_leaders, unfiltered,
};
use crate::api::access::topic_by_id_without_acl_check;
use crate::coordinator::Leadership;

const RETRY_INTERVAL: Duration = Duration::from_secs(1);

// The values of `ListTransactionsResponse::outcomes`.
pub(crate) const UNKNOWN: i8 = -1;
const ABORTED: i8 = 0;
pub(super) const COMMITTED: i8 = 1;

/// Sets the outcomes of those `queries` that one coordinator partition knows.
pub(crate) fn find_all(
    image: &Image,
    transactions: &Transactions,
    queries: &[InDoubtQuery],
    outcomes: &mut [i8],
) {
    let by_producer = LazyCell::new(|| {
        let wanted = BTreeSet::from_iter(queries.iter().map(|it| ProducerId(it.producer_id)));
        let all = transactions
            .iter()
            .flat_map(|(_, it)| it.producer_ids().map(move |id| (id, it)));
        BTreeMap::from_iter(all.filter(|(id, _)| wanted.contains(id)))
    });
    for (query, outcome) in queries.iter().zip(outcomes) {
        let producer = Producer {
            id: ProducerId(query.producer_id),
            epoch: ProducerEpoch(query.producer_epoch),
        };
        let start = LogPosition {
            leader_epoch: LeaderEpoch(query.leader_epoch),
            offset: Offset(query.first_offset),
        };
        let by_marker = transactions.outcome(
            producer,
            (query.topic_id, PartitionIndex(query.partition_index)),
            start,
        );
        let by_state = || {
            let transaction = by_producer.get(&producer.id)?;
            let topic = topic_by_id_without_acl_check(image, query.topic_id);
            let partition = topic.map(|it| TopicPartition {
                topic: it.name.clone(),
                partition: PartitionIndex(query.partition_index),
            });
            transaction.outcome_in(partition.as_ref(), producer)
        };
        if let Some(is_commit) = by_marker.or_else(by_state) {
            *outcome = if is_commit { COMMITTED } else { ABORTED };
        }
    }
}

fn to_query((hosted, transaction): &(Arc<HostedPartition>, InDoubtTransaction)) -> InDoubtQuery {
    InDoubtQuery {
        producer_id: transaction.open.producer_id.0,
        producer_epoch: transaction.open.producer_epoch.0,
        topic_id: hosted.topic_id(),
        partition_index: hosted.name.partition.0,
        leader_epoch: transaction.leader_epoch.0,
        first_offset: transaction.open.first_offset.0,
    }
}

/// Returns a query that no written marker follows, so that only the producer's epoch or a late
/// marker can answer it.
pub(super) fn epoch_query((key, transaction): &(TransactionKey, OpenTransaction)) -> InDoubtQuery {
    InDoubtQuery {
        producer_id: transaction.producer_id.0,
        producer_epoch: transaction.producer_epoch.0,
        topic_id: key.topic,
        partition_index: key.partition.0,
        leader_epoch: i32::MAX,
        ..InDoubtQuery::default()
    }
}

struct OutcomeLookup {
    /// In the order of the request. An entry is `None` once it has its answer.
    transactions: Vec<Option<(Arc<HostedPartition>, InDoubtTransaction)>>,
    /// The partitions of `__transaction_state` that have not been searched yet.
    unsearched: CoordinatorLeaders,
}

impl HangingTransactions {
    /// Asks all coordinators about the transactions in doubt, and repeats that while there are any.
    pub(crate) fn look_up_outcomes(&self, cx: &mut Context<'_>) {
        if cx.now.instant < locked(&self.state).next_outcome_lookup {
            return;
        }
        let mut transactions = Vec::new();
        for hosted in self.replicas.partitions.all() {
            let in_doubt = hosted.transactions_in_doubt().into_iter();
            transactions.extend(in_doubt.map(|it| (Arc::clone(&hosted), it)));
        }
        if transactions.is_empty() {
            return;
        }
        let at = cx.now.instant + RETRY_INTERVAL;
        locked(&self.state).next_outcome_lookup = at;
        let event = TimerEvent::Task(Task::TransactionOutcomes);
        self.shared.deadlines.schedule(at, event, cx.out);
        let mut request =
            unfiltered::list_request(transactions.iter().map(|(_, it)| it.open.producer_id));
        request.in_doubt = transactions.iter().map(to_query).collect();
        let unsearched = coordinator_leaders(&self.shared);
        let coordinators = BTreeSet::from_iter(unsearched.values().map(|(leader, _)| *leader));
        let lookup = Arc::new(Mutex::new(OutcomeLookup {
            transactions: transactions.into_iter().map(Some).collect(),
            unsearched,
        }));
        for coordinator in coordinators {
            let lookup = Arc::clone(&lookup);
            self.send(
                cx,
                coordinator,
                request.clone(),
                move |this, cx, response| {
                    let answers = locked(&lookup).take_answers(coordinator, &response);
                    for (hosted, transaction, outcome) in answers {
                        match outcome {
                            Some(committed) => {
                                hosted.note_repair(&transaction);
                                this.end_transaction(cx, &hosted, &transaction.open, committed);
                            }
                            None => hosted.release_producer(&transaction),
                        }
                    }
                },
            );
        }
    }
}

impl OutcomeLookup {
    /// Removes the transactions that need no further response, and returns their outcomes.
    fn take_answers(
        &mut self,
        coordinator: BrokerId,
        response: &ListTransactionsResponse,
    ) -> Vec<(Arc<HostedPartition>, InDoubtTransaction, Option<bool>)> {
        let mut answers = Vec::new();
        if response.error_code != 0 {
            return answers;
        }
        self.unsearched.retain(|&partition, &mut (leader, epoch)| {
            let coverage = unfiltered::coverage(Leadership { partition, epoch });
            // Kafka and releases before 0.4.0 know no outcomes.
            let is_searched =
                response.outcomes.is_empty() || response.unknown_state_filters.contains(&coverage);
            !(leader == coordinator && is_searched)
        });
        let listed =
            BTreeSet::from_iter(response.transaction_states.iter().map(|it| it.producer_id));
        for (index, entry) in self.transactions.iter_mut().enumerate() {
            let outcome = response
                .outcomes
                .get(index)
                .filter(|it| **it != UNKNOWN)
                .map(|it| *it == COMMITTED);
            let answered = entry.take_if(|(_, it)| {
                outcome.is_some()
                    || listed.contains(&it.open.producer_id.0)
                    || self.unsearched.is_empty()
            });
            answers.extend(answered.map(|(hosted, it)| (hosted, it, outcome)));
        }
        answers
    }
}
