//! Tracks the state of transactional producers, and waits for transactions to complete.

use std::net::SocketAddr;
use std::time::Duration;

use kafka_protocol::messages::{
    ApiKey, DescribeTransactionsRequest, FindCoordinatorRequest, RequestKind, ResponseKind,
    TransactionalId,
};
use kafka_protocol::protocol::StrBytes;

use super::clients::Clients;
use super::connection::RawConnection;
use super::context::{MARKER_TOPIC, Producer, RunContext, TRANSACTIONAL_IDS};
use super::spec::TransactionRequest;
use crate::Failure;
use crate::harness::cluster::until;

const TIMEOUT: Duration = Duration::from_secs(180);

/// Records the producer ID, epoch and sequence numbers that later requests need.
pub(super) fn update_context(
    context: &mut RunContext,
    spec: &TransactionRequest,
    response: &ResponseKind,
) {
    let (producer_ref, result) = match (spec, response) {
        (
            TransactionRequest::Init {
                producer: producer_ref,
                ..
            },
            ResponseKind::InitProducerId(response),
        ) => {
            let epoch = response.producer_epoch;
            (
                producer_ref,
                (response.error_code, response.producer_id.0, epoch),
            )
        }
        (
            TransactionRequest::End {
                producer: producer_ref,
                ..
            },
            ResponseKind::EndTxn(response),
        ) => {
            let epoch = response.producer_epoch;
            (
                producer_ref,
                (response.error_code, response.producer_id.0, epoch),
            )
        }
        (
            TransactionRequest::Write(producer_ref, partition_ref, 0),
            ResponseKind::Produce(response),
        ) => {
            let mut partitions = response
                .responses
                .iter()
                .flat_map(|topic| &topic.partition_responses);
            if partitions.all(|partition| partition.error_code == 0) {
                let key = (producer_ref.id, partition_ref.topic, partition_ref.index);
                *context.transaction_sequences.entry(key).or_insert(0) += 1;
            }
            return;
        }
        _ => return,
    };
    // EndTxn returns a producer ID and epoch only in versions that bump the epoch after each
    // transaction.
    if let (0, id @ 0.., epoch) = result {
        context
            .transactional_producers
            .insert(producer_ref.id, Producer { id, epoch });
        context
            .transaction_sequences
            .retain(|(id, ..), _| *id != producer_ref.id);
    }
}

/// Returns the error code and transaction state that `broker` reports for each transactional ID.
fn describe_states(broker: SocketAddr, ids: &[StrBytes]) -> Result<Vec<(i16, String)>, Failure> {
    let ids = ids.iter().cloned().map(TransactionalId).collect();
    let request = DescribeTransactionsRequest::default().with_transactional_ids(ids);
    let request = RequestKind::DescribeTransactions(request);
    let response = RawConnection::open(broker)?.call(ApiKey::DescribeTransactions, 0, &request)?;
    let ResponseKind::DescribeTransactions(response) = response else {
        return Err("no transactions".to_owned());
    };
    let states = response.transaction_states.into_iter();
    Ok(states
        .map(|state| (state.error_code, state.transaction_state.to_string()))
        .collect())
}

/// Returns `Some` once the coordinators of all transaction state partitions are loaded.
pub(super) fn coordinators_ready(brokers: &[SocketAddr]) -> Result<Option<()>, Failure> {
    /// `COORDINATOR_LOAD_IN_PROGRESS`, `COORDINATOR_NOT_AVAILABLE` and `NOT_COORDINATOR`.
    const COORDINATOR_ERRORS: [i16; 3] = [14, 15, 16];
    let first = *brokers.first().ok_or("no broker")?;
    // The first FindCoordinator request creates the transaction state topic.
    let find = FindCoordinatorRequest::default()
        .with_key(StrBytes::from_static_str(MARKER_TOPIC))
        .with_key_type(1);
    let find = RequestKind::FindCoordinator(find);
    RawConnection::open(first)?.call(ApiKey::FindCoordinator, 1, &find)?;
    let ids = (0..30).map(|number| StrBytes::from_string(format!("{MARKER_TOPIC}-{number}")));
    let ids: Vec<StrBytes> = ids.collect();
    let mut is_served = vec![false; ids.len()];
    for broker in brokers {
        for (served, (error, _)) in is_served.iter_mut().zip(describe_states(*broker, &ids)?) {
            *served |= !COORDINATOR_ERRORS.contains(&error);
        }
    }
    Ok(is_served.iter().all(|served| *served).then_some(()))
}

impl Clients {
    /// Waits until no transaction is in the `PrepareCommit` or `PrepareAbort` state.
    pub(super) fn wait_for_transactions(&self) -> Result<(), Failure> {
        let ids: Vec<StrBytes> = (0..TRANSACTIONAL_IDS)
            .map(|number| self.context.transactional_id(number))
            .collect();
        until(TIMEOUT, "transactions have ended", || {
            for broker in &self.brokers {
                let states = describe_states(*broker, &ids)?;
                if states.iter().any(|(_, state)| state.starts_with("Prepare")) {
                    return Ok(None);
                }
            }
            Ok(Some(()))
        })
    }
}
