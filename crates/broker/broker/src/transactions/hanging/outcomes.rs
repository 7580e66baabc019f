//! Ends a transaction that is [in doubt](InDoubtTransaction) with the outcome that its coordinator
//! remembers. If there is none, the transaction may still be open, and its producer continues.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use protocol::messages::list_transactions::ListTransactionsResponse;
use replicas::locked;
use replicas::partitions::{HostedPartition, InDoubtTransaction};
use replicas::runtime::context::Context;
use replicas::runtime::deadlines::{Task, TimerEvent};
use replicas::runtime::sync::Mutex;
use transaction_core::{Outcomes, Producer};
use types::BrokerId;

use super::{CoordinatorLeaders, HangingTransactions, coordinator_leaders, unfiltered};
use crate::coordinator::Leadership;

const RETRY_INTERVAL: Duration = Duration::from_secs(1);

struct OutcomeLookup {
    /// The transactions whose producers no coordinator has listed yet.
    transactions: Vec<(Arc<HostedPartition>, InDoubtTransaction)>,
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
        let request =
            unfiltered::list_request(transactions.iter().map(|(_, it)| it.open.producer_id));
        let unsearched = coordinator_leaders(&self.shared);
        let coordinators = BTreeSet::from_iter(unsearched.values().map(|(leader, _)| *leader));
        let lookup = Arc::new(Mutex::new(OutcomeLookup {
            transactions,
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
                                this.end_transaction(cx, &hosted, &transaction.open, committed)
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
        for listed in &response.transaction_states {
            let outcomes = Outcomes::parse(&listed.outcomes);
            let own = self.transactions.extract_if(.., |(_, it)| {
                let id = it.open.producer_id;
                listed.producer_id == id.0 || outcomes.producer_ids().any(|it| it == id)
            });
            answers.extend(own.map(|(hosted, it)| {
                let producer = Producer {
                    id: it.open.producer_id,
                    epoch: it.open.producer_epoch,
                };
                let outcome = outcomes.find(producer, &hosted.name, it.leader_epoch);
                (hosted, it, outcome)
            }));
        }
        self.unsearched.retain(|&partition, &mut (leader, epoch)| {
            leader != coordinator
                || unfiltered::has_skipped(response, Leadership { partition, epoch })
        });
        if self.unsearched.is_empty() {
            answers.extend(
                self.transactions
                    .drain(..)
                    .map(|(hosted, it)| (hosted, it, None)),
            );
        }
        answers
    }
}
