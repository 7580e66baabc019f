//! Tracks the state of transactional producers, and waits for transactions to complete.

use std::net::SocketAddr;
use std::time::Duration;

use kafka_protocol::messages::{
    ApiKey, DescribeTransactionsRequest, FindCoordinatorRequest, RequestKind, ResponseKind,
    TransactionalId,
};
use kafka_protocol::protocol::StrBytes;

use super::ask::TransactionAsk;
use super::clients::Clients;
use super::known::{Known, MARKER, Producer, TRANSACTORS};
use super::link::Link;
use crate::Failure;
use crate::harness::cluster::until;

// RENAME LIMIT TIMEOUT
const LIMIT: Duration = Duration::from_secs(180);

/// Records the producer ID, epoch and sequence numbers that later requests need.
// RENAME learn update_context
// RENAME known context
// RENAME ask spec
pub(super) fn learn(known: &mut Known, ask: &TransactionAsk, response: &ResponseKind) {
    let (by, given) = match (ask, response) {
        (TransactionAsk::Init { by, .. }, ResponseKind::InitProducerId(response)) => {
            let epoch = response.producer_epoch;
            (by, (response.error_code, response.producer_id.0, epoch))
        }
        (TransactionAsk::End { producer: by, .. }, ResponseKind::EndTxn(response)) => {
            let epoch = response.producer_epoch;
            (by, (response.error_code, response.producer_id.0, epoch))
        }
        (TransactionAsk::Write(by, place, 0), ResponseKind::Produce(response)) => {
            let mut partitions = response
                .responses
                .iter()
                .flat_map(|topic| &topic.partition_responses);
            if partitions.all(|partition| partition.error_code == 0) {
                let key = (by.id, place.topic, place.partition);
                *known.transaction_sequences.entry(key).or_insert(0) += 1;
            }
            return;
        }
        _ => return,
    };
    // EndTxn returns a producer ID and epoch only in versions that bump the epoch after each
    // transaction.
    if let (0, id @ 0.., epoch) = given {
        known.transactors.insert(by.id, Producer { id, epoch });
        known
            .transaction_sequences
            .retain(|(id, ..), _| *id != by.id);
    }
}

/// Returns the error code and transaction state that `broker` reports for each transactional ID.
fn states(broker: SocketAddr, ids: &[StrBytes]) -> Result<Vec<(i16, String)>, Failure> {
    let ids = ids.iter().cloned().map(TransactionalId).collect();
    let request = DescribeTransactionsRequest::default().with_transactional_ids(ids);
    let request = RequestKind::DescribeTransactions(request);
    let answer = Link::open(broker)?.call(ApiKey::DescribeTransactions, 0, &request)?;
    let ResponseKind::DescribeTransactions(answer) = answer else {
        return Err("no transactions".to_owned());
    };
    let states = answer.transaction_states.into_iter();
    Ok(states
        .map(|state| (state.error_code, state.transaction_state.to_string()))
        .collect())
}

/// Returns `Some` once the coordinators of all transaction state partitions are loaded.
// RENAME coordinators_serve coordinators_ready
pub(super) fn coordinators_serve(brokers: &[SocketAddr]) -> Result<Option<()>, Failure> {
    /// `COORDINATOR_LOAD_IN_PROGRESS`, `COORDINATOR_NOT_AVAILABLE` and `NOT_COORDINATOR`.
    // RENAME NOT_HERE COORDINATOR_ERRORS
    const NOT_HERE: [i16; 3] = [14, 15, 16];
    let first = *brokers.first().ok_or("no broker")?;
    // The first FindCoordinator request creates the transaction state topic.
    let find = FindCoordinatorRequest::default()
        .with_key(StrBytes::from_static_str(MARKER))
        .with_key_type(1);
    let find = RequestKind::FindCoordinator(find);
    Link::open(first)?.call(ApiKey::FindCoordinator, 1, &find)?;
    let ids = (0..30).map(|number| StrBytes::from_string(format!("{MARKER}-{number}")));
    let ids: Vec<StrBytes> = ids.collect();
    let mut is_served = vec![false; ids.len()];
    for broker in brokers {
        for (known, (error, _)) in is_served.iter_mut().zip(states(*broker, &ids)?) {
            *known |= !NOT_HERE.contains(&error);
        }
    }
    Ok(is_served.iter().all(|known| *known).then_some(()))
}

impl Clients {
    /// Waits until no transaction is in the `PrepareCommit` or `PrepareAbort` state.
    pub(super) fn wait_for_transactions(&self) -> Result<(), Failure> {
        let ids: Vec<StrBytes> = (0..TRANSACTORS)
            .map(|number| self.known.transactional_id(number))
            .collect();
        until(LIMIT, "transactions have ended", || {
            for broker in &self.brokers {
                let states = states(*broker, &ids)?;
                if states.iter().any(|(_, state)| state.starts_with("Prepare")) {
                    return Ok(None);
                }
            }
            Ok(Some(()))
        })
    }
}
