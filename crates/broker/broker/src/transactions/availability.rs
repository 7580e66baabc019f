//! Rejects transactional producers while any registered broker runs a release without transaction
//! support. The producer fails immediately, and its transactional ID is logged.

use std::collections::BTreeSet;

use protocol::ErrorCode;
use replicas::locked;
use replicas::runtime::shared::Shared;
use replicas::runtime::sync::Mutex;
use types::BrokerId;

use crate::api::request::Request;

/// Returns the explanation for clients and the log. `without` is a broker that lacks transaction
/// support.
// RENAME refusal unavailable_message
pub(crate) fn refusal(without: BrokerId) -> String {
    format!(
        "transactions are off while broker {without} runs a release without them: upgrade it, or unregister it if it is gone"
    )
}

/// Checks that every broker supports transactions. The error code is one that all clients treat as
/// fatal.
pub(crate) fn check(
    shared: &Shared,
    // RENAME refused_transactions rejected_transactions
    refused_transactions: &RefusedTransactions,
    request: &Request<'_>,
    id: &str,
) -> Result<(), ErrorCode> {
    let image = shared.image.load();
    image.transaction_version().map(drop).map_err(|without| {
        log_refused(refused_transactions, request, id, without);
        ErrorCode::TransactionalIdAuthorizationFailed
    })
}

/// Maximum number of transactional IDs that are logged.
const LOGGED_MAX: usize = 1000;
/// Maximum number of characters logged per transactional ID.
const ID_CHARS_MAX: usize = 100;
/// First FindCoordinator version whose clients report the message of any error. Clients that use
/// older versions, including librdkafka, retry forever unless they get an authorization error.
const SHOWS_MESSAGES_VERSION: i16 = 3;

/// Returns a FindCoordinator error code that makes a client of this version fail immediately.
// RENAME no_coordinator fatal_find_coordinator_error
pub(crate) fn no_coordinator(version: i16) -> ErrorCode {
    if version >= SHOWS_MESSAGES_VERSION {
        ErrorCode::UnsupportedVersion
    } else {
        ErrorCode::TransactionalIdAuthorizationFailed
    }
}

/// The rejected transactional IDs that have been logged. Its mutex is a leaf lock.
#[derive(Debug, Default)]
// RENAME RefusedTransactions RejectedTransactions
pub(crate) struct RefusedTransactions {
    logged: Mutex<BTreeSet<String>>,
}

/// The log entry to write for a rejected ID.
#[derive(Clone, PartialEq, Eq, Debug)]
// RENAME News LogEntry
enum News {
    /// An ID that has not been logged before.
    Id(String),
    /// A new ID that reaches the limit, so no further IDs are logged.
    LastId(String),
    None,
}

impl RefusedTransactions {
    // RENAME note record
    fn note(&self, id: &str) -> News {
        let id: String = id.chars().take(ID_CHARS_MAX).collect();
        let mut logged = locked(&self.logged);
        if logged.len() >= LOGGED_MAX || !logged.insert(id.clone()) {
            News::None
        } else if logged.len() == LOGGED_MAX {
            News::LastId(id)
        } else {
            News::Id(id)
        }
    }
}

/// Logs the first rejection of each transactional ID.
// RENAME log_refused log_rejection
fn log_refused(
    // RENAME refused_transactions rejected_transactions
    refused_transactions: &RefusedTransactions,
    request: &Request<'_>,
    id: &str,
    // RENAME without old_broker
    without: BrokerId,
) {
    let news = refused_transactions.note(id);
    let is_last = matches!(news, News::LastId(_));
    if let News::Id(id) | News::LastId(id) = news {
        let client = request.client_id.as_deref().unwrap_or_default();
        let host = &*request.from.host;
        tracing::warn!(
            transactional_id = id,
            client,
            host,
            api = request.to.api.name(),
            "rejected a transactional id: {}",
            refusal(without)
        );
    }
    if is_last {
        tracing::warn!("rejected {LOGGED_MAX} transactional ids; further ones are not logged");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_transactional_id_is_logged_once_up_to_limit() {
        let refused = RefusedTransactions::default();
        assert_eq!(refused.note("orders"), News::Id("orders".into()));
        assert_eq!(refused.note("orders"), News::None);
        let long = "x".repeat(30_000);
        let cut = "x".repeat(ID_CHARS_MAX);
        assert_eq!(refused.note(&long), News::Id(cut));
        for n in 2..LOGGED_MAX - 1 {
            assert_eq!(refused.note(&n.to_string()), News::Id(n.to_string()));
        }
        assert_eq!(refused.note("last"), News::LastId("last".into()));
        assert_eq!(refused.note("one more"), News::None);
    }
}
