//! Handles DescribeTransactions, which returns the state and partitions of each transactional ID.

use codec::Text;
use environment::Reply;
use protocol::ErrorCode;
use protocol::messages::describe_transactions::{
    DescribeTransactionsRequest, DescribeTransactionsResponse, TopicData, TransactionState,
};
use replicas::runtime::context::Context;
use replicas::runtime::shared::Shared;
use transaction_core::{Transaction, Transactions};

use super::TransactionCoordinator;
use super::hanging::unfiltered::{self, UNFILTERED};
use crate::api::access::{Access, Operation, Resource};
use crate::api::request::Request;
use crate::coordinator::Unavailable;

pub(crate) fn describe_transactions(
    shared: &Shared,
    txn_coordinator: &TransactionCoordinator,
    _: &mut Context<'_>,
    request: &Request<'_>,
    body: DescribeTransactionsRequest,
) -> Reply {
    let image = shared.image.load();
    let access = request.access(&image);
    let is_unfiltered = unfiltered::grants_unfiltered(access, &body.transactional_ids);
    let filter = (!is_unfiltered).then_some(access);
    let ids = body.transactional_ids.iter();
    let transaction_states = ids.map(|id| {
        let result = match is_unfiltered && *id == UNFILTERED {
            true => Ok(TransactionState {
                transaction_state: Text::from(UNFILTERED),
                ..TransactionState::default()
            }),
            false => describe_by_id(txn_coordinator, filter, id),
        };
        TransactionState {
            transactional_id: id.clone(),
            ..result.unwrap_or_else(|error| TransactionState {
                error_code: error.code(),
                ..TransactionState::default()
            })
        }
    });
    request.reply(&DescribeTransactionsResponse {
        transaction_states: transaction_states.collect(),
        ..DescribeTransactionsResponse::default()
    })
}

/// Describes one transactional ID. `filter` is `None` for an unfiltered request.
fn describe_by_id(
    txn_coordinator: &TransactionCoordinator,
    filter: Option<Access<'_>>,
    id: &str,
) -> Result<TransactionState, ErrorCode> {
    if let Some(access) = filter {
        access.check(Operation::Describe, Resource::transactional_id(id))?;
    }
    if id.is_empty() {
        return Err(ErrorCode::InvalidRequest);
    }
    let result = txn_coordinator.read(id, |transactions| {
        let entry = transactions.get(id);
        entry.map(|transaction| describe(filter, transactions, transaction))
    });
    let entry = result.map_err(Unavailable::error_code)?;
    entry.ok_or(ErrorCode::TransactionalIdNotFound)
}

fn describe(
    filter: Option<Access<'_>>,
    transactions: &Transactions,
    transaction: &Transaction,
) -> TransactionState {
    let mut topics: Vec<TopicData> = Vec::new();
    // A leader must not take a forgotten partition's transaction for a hanging one.
    let partitions = match filter {
        Some(_) => transaction.partitions.clone(),
        None => transaction.possible_partitions(),
    };
    let visible = partitions.iter().filter(|partition| {
        let topic = Resource::topic(partition.topic.as_str());
        filter.is_none_or(|access| access.is_allowed(Operation::Describe, topic))
    });
    for partition in visible {
        match topics.last_mut() {
            Some(topic) if *topic.topic == *partition.topic.as_str() => {
                topic.partitions.push(partition.partition.0);
            }
            _ => topics.push(TopicData {
                topic: Text::from(partition.topic.as_str()),
                partitions: vec![partition.partition.0],
            }),
        }
    }
    let state_name = match filter {
        Some(_) => transaction.state.name(),
        None => unfiltered::state_name(transactions, transaction),
    };
    TransactionState {
        error_code: ErrorCode::None.code(),
        transactional_id: Text::default(),
        transaction_state: Text::from(state_name),
        transaction_timeout_ms: transaction.timeout_ms,
        transaction_start_time_ms: transaction.started_at.0,
        producer_id: transaction.producer.id.0,
        producer_epoch: transaction.producer.epoch.0,
        topics,
    }
}
