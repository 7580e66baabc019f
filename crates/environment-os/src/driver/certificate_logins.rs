//! Logins by certificate, for the audit log: those by SASL are written down where they are decided.

use std::fmt::Display;
use std::sync::Arc;

use authorizer_core::{AUDIT, AuditLine, Client};
use types::Principal;

use super::listen::ListenerInfo;

/// Writes down that a client came in with its certificate, or why it did not.
pub(super) fn audit(
    listener: &ListenerInfo,
    host: &Arc<str>,
    principal: &Principal,
    refused: Option<&str>,
) {
    let client = Client {
        principal: Arc::new(principal.clone()),
        host: Arc::clone(host),
    };
    let reason = refused.unwrap_or_default();
    let more: [(_, &dyn Display); 3] = [
        ("listener", &listener.name),
        ("mechanism", &"certificate"),
        ("reason", &reason),
    ];
    let (event, shown) = match refused {
        Some(_) => ("login_refused", 3),
        None => ("login", 2),
    };
    let line = AuditLine {
        event,
        client: &client,
        more: more.get(..shown).unwrap_or(&more),
    };
    tracing::info!(target: AUDIT, "{line}");
}
