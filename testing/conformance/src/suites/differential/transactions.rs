//! What clients learn of their transactions, and the wait until these have ended.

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

/// Longest wait for the end of a transaction.
const LIMIT: Duration = Duration::from_secs(180);

/// Remembers what later requests need.
pub(super) fn learn(known: &mut Known, ask: &TransactionAsk, response: &ResponseKind) {
    let (by, given) = match (ask, response) {
        (TransactionAsk::Init { by, .. }, ResponseKind::InitProducerId(response)) => {
            let epoch = response.producer_epoch;
            (by, (response.error_code, response.producer_id.0, epoch))
        }
        (TransactionAsk::End(by, _), ResponseKind::EndTxn(response)) => {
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
    // Without an epoch for each transaction, an end gives none.
    if let (0, id @ 0.., epoch) = given {
        known.transactors.insert(by.id, Producer { id, epoch });
        known
            .transaction_sequences
            .retain(|(id, ..), _| *id != by.id);
    }
}

/// The states of transactional ids, of those that a broker coordinates.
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

/// Whether some broker coordinates each transactional id, in all partitions of the topic of transactions.
pub(super) fn coordinators_serve(brokers: &[SocketAddr]) -> Result<Option<()>, Failure> {
    /// Still loading, not available, another one is.
    const NOT_HERE: [i16; 3] = [14, 15, 16];
    let first = *brokers.first().ok_or("no broker")?;
    // The topic is created for the first who asks.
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
    /// Waits until no transaction is ending.
    ///
    /// # Errors
    /// One does not come to its end.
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
