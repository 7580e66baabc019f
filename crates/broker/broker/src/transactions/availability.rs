//! Whether there are transactions: every registered broker has to know them. A producer that asks for them too early learns it at
//! once, and the log names its id.

use std::collections::BTreeSet;

use protocol::ErrorCode;
use replicas::locked;
use replicas::runtime::shared::Shared;
use replicas::runtime::sync::Mutex;
use types::BrokerId;

use crate::api::request::Request;

/// What clients show to their users, and the log says.
pub(crate) fn refusal(without: BrokerId) -> String {
    format!(
        "transactions are off while broker {without} runs a release without them: upgrade it, or unregister it if it is gone"
    )
}

/// Whether producers may begin transactions.
///
/// # Errors
/// Some broker has none. Every client gives up at this code.
pub(crate) fn check(
    shared: &Shared,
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

/// So many transactional ids are logged.
const LOGGED_MAX: usize = 1000;
/// So many characters of each.
const ID_CHARS_MAX: usize = 100;
/// From this version of `FindCoordinator` on, clients show the message of any error. Those that ask in older versions,
/// librdkafka among them, ask again for ever unless permission is missing.
const SHOWS_MESSAGES_VERSION: i16 = 3;

/// The code for a client that looks for the coordinator of a transactional id: one at which it gives up at once.
pub(crate) fn no_coordinator(version: i16) -> ErrorCode {
    if version >= SHOWS_MESSAGES_VERSION {
        ErrorCode::UnsupportedVersion
    } else {
        ErrorCode::TransactionalIdAuthorizationFailed
    }
}

/// The transactional ids that were logged. A leaf lock.
#[derive(Debug, Default)]
pub(crate) struct RefusedTransactions {
    logged: Mutex<BTreeSet<String>>,
}

/// What there is to log.
#[derive(Clone, PartialEq, Eq, Debug)]
enum News {
    /// A new id.
    Id(String),
    /// A new id, after which no more are logged.
    LastId(String),
    None,
}

impl RefusedTransactions {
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

/// Logs that a transactional id is refused, once for each.
fn log_refused(
    refused_transactions: &RefusedTransactions,
    request: &Request<'_>,
    id: &str,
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
    fn each_transactional_id_is_logged_once_up_to_a_limit() {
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
