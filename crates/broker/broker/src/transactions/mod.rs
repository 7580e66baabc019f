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
pub(crate) mod storage;
pub(crate) mod txn_offset_commit;
pub(crate) mod verification;
pub(crate) mod write_txn_markers;

use transaction_core::Transactions;

use crate::coordinator::CoordinatorRuntime;

/// The transaction coordinators of all `__transaction_state` partitions that this broker leads.
pub(crate) type TransactionCoordinator = CoordinatorRuntime<Transactions>;
