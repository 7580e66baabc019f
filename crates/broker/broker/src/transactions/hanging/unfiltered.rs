//! Unfiltered `ListTransactions` and `DescribeTransactions` requests between brokers.
//!
//! Both APIs silently omit what the requester may not describe, so an ordinary response cannot
//! prove that a transaction does not exist. A broker therefore adds [`UNFILTERED`] to the state
//! filters or transactional ids. If it has `ClusterAction`, which already lets it replicate
//! `__transaction_state`, the coordinator omits nothing and confirms that in the response:
//!
//! - `ListTransactions` returns a [`coverage`] entry in `unknown_state_filters` for each
//!   `__transaction_state` partition that it searched. It also returns the outcomes of the
//!   transactions that are in doubt.
//! - `DescribeTransactions` returns [`UNFILTERED`] as the state of that id, and
//!   [`COMMITTED_WITH_EPOCH_BUMP`] or [`UNRECONCILED`] as the state of others where they apply.
//!
//! Kafka and earlier releases treat the name as an unknown state or id and confirm nothing.

use std::collections::BTreeSet;

use codec::Text;
use protocol::messages::list_transactions::ListTransactionsRequest;
use transaction_core::{State, Transaction, Transactions};
use types::ProducerId;

use crate::api::access::{Access, Operation, Resource};
use crate::coordinator::Leadership;

/// The state filter or transactional id that requests an unfiltered response.
pub(crate) const UNFILTERED: &str = "__highwater_unfiltered";

/// `CompleteCommit` after a commit that bumped the producer epoch (`transaction.version=2`).
pub(super) const COMMITTED_WITH_EPOCH_BUMP: &str = "CompleteCommitWithEpochBump";

/// The coordinator may have lost records, and has not consulted the leaders yet.
pub(super) const UNRECONCILED: &str = "Unreconciled";

/// Returns the state name for an unfiltered description.
pub(crate) fn state_name(transactions: &Transactions, transaction: &Transaction) -> &'static str {
    match transaction.state {
        _ if transactions.needs_reconciliation(transaction) => UNRECONCILED,
        State::CompleteCommit if transaction.client_version.bumps_epoch() => {
            COMMITTED_WITH_EPOCH_BUMP
        }
        state => state.name(),
    }
}

/// Returns whether `names` requests an unfiltered response and the requester may have one.
pub(crate) fn grants_unfiltered(access: Access<'_>, names: &[Text]) -> bool {
    names.iter().any(|name| *name == UNFILTERED)
        && access.is_allowed(Operation::ClusterAction, Resource::CLUSTER)
}

/// Returns the response entry that confirms that the coordinator searched the given partition in
/// the given leader epoch.
pub(crate) fn coverage(leadership: Leadership) -> Text {
    let Leadership { partition, epoch } = leadership;
    Text::from(format!("{UNFILTERED}:{}:{}", partition.0, epoch.0))
}

/// Returns a request for the transactional IDs of `producers`.
pub(super) fn list_request(producers: impl Iterator<Item = ProducerId>) -> ListTransactionsRequest {
    // Include all real states, because on a Kafka broker `UNFILTERED` alone is an unknown state and
    // matches nothing.
    let states = State::names().chain([UNFILTERED]);
    ListTransactionsRequest {
        state_filters: states.map(Text::from).collect(),
        producer_id_filters: BTreeSet::from_iter(producers.map(|it| it.0))
            .into_iter()
            .collect(),
        ..ListTransactionsRequest::default()
    }
}
