//! Rejects transactional producers while any registered broker runs a release without transaction
//! support. The producer fails immediately, and its transactional ID is logged.

use std::collections::BTreeSet;

use protocol::ErrorCode;
use replicas::locked;
use replicas::runtime::shared::Shared;
use replicas::runtime::sync::Mutex;
use types::BrokerId;

use crate::api::request::Request;

/// Returns the error message for clients and the log. `old_broker` is a broker that lacks
/// transaction support.
pub(crate) fn unavailable_message(old_broker: BrokerId) -> String {
    format!(
        "transactions are off while broker {old_broker} runs a release without them: upgrade it, \
         or unregister it if it is gone"
    )
}

/// Checks that every broker supports transactions. The error code is one that all clients treat as
/// fatal.
pub(crate) fn check_transaction_support(
    shared: &Shared,
    rejected_transactions: &RejectedTransactions,
    request: &Request<'_>,
    id: &str,
) -> Result<(), ErrorCode> {
    let image = shared.image.load();
    image.transaction_version().map(drop).map_err(|old_broker| {
        log_rejection(rejected_transactions, request, id, old_broker);
        ErrorCode::TransactionalIdAuthorizationFailed
    })
}

/// Maximum number of transactional IDs that are logged.
const LOGGED_IDS_MAX: usize = 1000;
/// Maximum number of characters logged per transactional ID.
const LOGGED_ID_CHARS_MAX: usize = 100;
/// First FindCoordinator version in which clients show the error message for any error code.
/// Clients on older versions, including librdkafka, retry forever unless they get an authorization
/// error.
const ERROR_MESSAGE_VERSION: i16 = 3;

/// Returns a FindCoordinator error code that makes a client of this version fail immediately.
pub(crate) fn fatal_find_coordinator_error(version: i16) -> ErrorCode {
    if version >= ERROR_MESSAGE_VERSION {
        ErrorCode::UnsupportedVersion
    } else {
        ErrorCode::TransactionalIdAuthorizationFailed
    }
}

/// The rejected transactional IDs that have been logged. Its mutex is a leaf lock.
#[derive(Debug, Default)]
pub(crate) struct RejectedTransactions {
    logged_ids: Mutex<BTreeSet<String>>,
}

/// The log entry to write for a rejected ID.
#[derive(Clone, PartialEq, Eq, Debug)]
enum LogEntry {
    /// An ID that has not been logged before.
    Id(String),
    /// A new ID that reaches the limit, so no further IDs are logged.
    LastId(String),
    None,
}

impl RejectedTransactions {
    fn record(&self, id: &str) -> LogEntry {
        let id: String = id.chars().take(LOGGED_ID_CHARS_MAX).collect();
        let mut logged = locked(&self.logged_ids);
        if logged.len() >= LOGGED_IDS_MAX || !logged.insert(id.clone()) {
            LogEntry::None
        } else if logged.len() == LOGGED_IDS_MAX {
            LogEntry::LastId(id)
        } else {
            LogEntry::Id(id)
        }
    }
}

/// Logs the first rejection of each transactional ID.
fn log_rejection(
    rejected_transactions: &RejectedTransactions,
    request: &Request<'_>,
    id: &str,
    old_broker: BrokerId,
) {
    let entry = rejected_transactions.record(id);
    let is_last = matches!(entry, LogEntry::LastId(_));
    if let LogEntry::Id(id) | LogEntry::LastId(id) = entry {
        let client = request.client_id.as_deref().unwrap_or_default();
        let host = &*request.from.host;
        tracing::warn!(
            transactional_id = id,
            client,
            host,
            api = request.to.api.name(),
            "rejected a transactional id: {}",
            unavailable_message(old_broker)
        );
    }
    if is_last {
        tracing::warn!("rejected {LOGGED_IDS_MAX} transactional ids; further ones are not logged");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_transactional_id_is_logged_once_up_to_limit() {
        let rejected = RejectedTransactions::default();
        assert_eq!(rejected.record("orders"), LogEntry::Id("orders".into()));
        assert_eq!(rejected.record("orders"), LogEntry::None);
        let long = "x".repeat(30_000);
        let truncated = "x".repeat(LOGGED_ID_CHARS_MAX);
        assert_eq!(rejected.record(&long), LogEntry::Id(truncated));
        for n in 2..LOGGED_IDS_MAX - 1 {
            assert_eq!(rejected.record(&n.to_string()), LogEntry::Id(n.to_string()));
        }
        assert_eq!(rejected.record("last"), LogEntry::LastId("last".into()));
        assert_eq!(rejected.record("one more"), LogEntry::None);
    }
}
