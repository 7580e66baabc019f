//! Handles ListTransactions, which lists the transactional IDs that this broker coordinates,
//! filtered by state, producer ID, duration and pattern.

use codec::Text;
use environment::Reply;
use protocol::ErrorCode;
use protocol::messages::list_transactions::{
    ListTransactionsRequest, ListTransactionsResponse, TransactionState,
};
use regex::{Regex, RegexBuilder};
use replicas::runtime::context::Context;
use replicas::runtime::shared::Shared;
use transaction_core::{State, Transaction, TransactionalId};
use types::Timestamp;

use super::TransactionCoordinator;
use super::hanging::{outcomes, unfiltered};
use crate::api::access::{Operation, Resource};
use crate::api::request::Request;

/// Maximum size of a compiled pattern.
const PATTERN_BYTES_MAX: usize = 1 << 20;

pub(crate) fn list_transactions(
    shared: &Shared,
    txn_coordinator: &TransactionCoordinator,
    cx: &mut Context<'_>,
    request: &Request<'_>,
    body: ListTransactionsRequest,
) -> Reply {
    let pattern = match body.transactional_id_pattern.as_deref() {
        None | Some("") => None,
        Some(pattern) => match compile_pattern(pattern) {
            Some(pattern) => Some(pattern),
            None => return request.reply(&error_response(ErrorCode::InvalidRegularExpression)),
        },
    };
    let matches = |id: &TransactionalId, transaction: &Transaction| {
        matches_filters(&body, transaction, cx.now.wall)
            && pattern
                .as_ref()
                .is_none_or(|pattern| pattern.is_match(id.as_str()))
    };
    let image = shared.image.load();
    let access = request.access(&image);
    let is_unfiltered = unfiltered::grants_unfiltered(access, &body.state_filters);
    let may_describe = |id: &TransactionalId| {
        let id = Resource::transactional_id(id.as_str());
        is_unfiltered || access.is_allowed(Operation::Describe, id)
    };
    let mut transaction_states = Vec::new();
    let mut coverage = Vec::new();
    let mut outcomes = vec![
        outcomes::UNKNOWN;
        if is_unfiltered {
            body.in_doubt.len()
        } else {
            0
        }
    ];
    let result = txn_coordinator.read_all_with_leadership(|leadership, transactions| {
        coverage.extend(is_unfiltered.then(|| unfiltered::coverage(leadership)));
        outcomes::find_all(&image, transactions, &body.in_doubt, &mut outcomes);
        let matching = transactions.iter();
        let matching = matching.filter(|(id, it)| matches(id, it) && may_describe(id));
        transaction_states.extend(matching.map(|(id, transaction)| TransactionState {
            transactional_id: Text::from(id.as_str()),
            producer_id: transaction.producer.id.0,
            transaction_state: Text::from(transaction.state.name()),
        }));
    });
    let unknown = body.state_filters.iter();
    let unknown = unknown.filter(|name| !State::is_known_name(name));
    request.reply(&match result {
        Ok(()) => ListTransactionsResponse {
            unknown_state_filters: unknown.cloned().chain(coverage).collect(),
            transaction_states,
            outcomes,
            ..ListTransactionsResponse::default()
        },
        Err(error) => error_response(error.error_code()),
    })
}

/// Compiles a pattern that must match the entire transactional ID.
fn compile_pattern(pattern: &str) -> Option<Regex> {
    let build = |pattern: &str| {
        let mut builder = RegexBuilder::new(pattern);
        builder.size_limit(PATTERN_BYTES_MAX).build().ok()
    };
    // Validate the pattern on its own, because the enclosing group would balance `a)|(b`.
    build(pattern)?;
    build(&format!("^(?:{pattern})$"))
}

fn matches_filters(
    filter: &ListTransactionsRequest,
    transaction: &Transaction,
    now: Timestamp,
) -> bool {
    let states = &filter.state_filters;
    let producers = &filter.producer_id_filters;
    let mut names = states.iter();
    let duration = now.0.saturating_sub(transaction.started_at.0);
    (states.is_empty() || names.any(|name| **name == *transaction.state.name()))
        && (producers.is_empty() || producers.contains(&transaction.producer.id.0))
        && (filter.duration_filter < 0 || duration > filter.duration_filter)
}

fn error_response(error: ErrorCode) -> ListTransactionsResponse {
    ListTransactionsResponse {
        error_code: error.code(),
        ..ListTransactionsResponse::default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pattern_matches_entire_transactional_id() {
        let pattern = compile_pattern("pay|orders-[0-9]+").expect("a pattern");
        assert!(pattern.is_match("pay"));
        assert!(pattern.is_match("orders-12"));
        assert!(!pattern.is_match("payments"));
        assert!(compile_pattern("(").is_none());
        assert!(
            compile_pattern("(a{1000}){1000}").is_none(),
            "the pattern exceeds the size limit"
        );
    }

    #[test]
    fn pattern_with_unbalanced_parentheses_is_rejected() {
        assert!(compile_pattern("a)|(b").is_none());
        assert!(compile_pattern("(a)|(b)").is_some());
    }
}
