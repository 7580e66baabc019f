//! The outcome of an authentication, for the audit log.

use environment::ConnectionInfo;
use types::Principal;

/// The outcome of an authentication. It never contains a secret, and text from a rejected client is
/// escaped and truncated.
#[derive(Clone, Copy, Debug)]
pub struct LoginReport<'a> {
    /// The connection's state before authentication.
    pub from: &'a ConnectionInfo,
    /// The authenticated principal. On failure, the name that the client sent, or anonymous.
    pub principal: &'a Principal,
    /// The mechanism that the client requested. Empty if it sent no handshake.
    pub mechanism: &'a str,
    /// The ID of the delegation token, if the client used one.
    pub token_id: Option<&'a str>,
    /// The reason for the failure, or `None` on success.
    pub failure_reason: Option<&'a str>,
    /// Number of earlier failures that the rate limit suppressed.
    pub suppressed: u64,
}
