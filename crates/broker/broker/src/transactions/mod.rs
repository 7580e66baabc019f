//! Transactions and producer IDs: their request handlers, the records of `__transaction_state`, and
//! the requests that coordinators and partition leaders exchange. The transaction state machine is
//! in `transaction-core`.

pub(crate) mod add_offsets_to_txn;
pub(crate) mod add_partitions_to_txn;
pub(crate) mod availability;
mod convert;
pub(crate) mod describe_producers;
pub(crate) mod describe_transactions;
pub(crate) mod end_txn;
pub(crate) mod hanging;
pub(crate) mod init_producer_id;
pub(crate) mod list_transactions;
pub(crate) mod markers;
pub(crate) mod producer_ids;
pub(crate) mod producer_lookups;
pub(crate) mod storage;
mod stored_markers;
pub(crate) mod txn_offset_commit;
pub(crate) mod verification;
pub(crate) mod write_txn_markers;

use replicas::runtime::context::Context;
use transaction_core::Transactions;

use self::markers::MarkerSender;
use self::producer_lookups::ProducerLookups;
use crate::coordinator::CoordinatorRuntime;

/// The transaction coordinators of all `__transaction_state` partitions that this broker leads.
pub(crate) type TransactionCoordinator = CoordinatorRuntime<Transactions>;

/// Sends the requests to partition leaders that the coordinators have queued.
pub(crate) fn send_requests(
    coordinator: &TransactionCoordinator,
    sender: &MarkerSender,
    lookups: &ProducerLookups,
    cx: &mut Context<'_>,
) {
    let (mut markers, mut queries) = (Vec::new(), Vec::new());
    let now = cx.now.instant;
    coordinator.for_each_with_work(cx, |leadership, transactions| {
        markers.extend(
            transactions
                .take_markers()
                .into_iter()
                .map(|it| (leadership, it)),
        );
        queries.extend(transactions.take_lookup(now).map(|it| (leadership, it)));
    });
    sender.send(cx, markers);
    lookups.submit(cx, queries);
}
