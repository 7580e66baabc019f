//! The outcome of a login, for the audit log.

use environment::ConnectionInfo;
use types::Principal;

/// The outcome of a login. It never contains a secret, and text from a rejected client is escaped and truncated.
#[derive(Clone, Copy, Debug)]
pub struct LoginReport<'a> {
    /// The connection before the login.
    pub from: &'a ConnectionInfo,
    /// The authenticated principal. For a rejected login, the name that the client gave, or anonymous.
    pub principal: &'a Principal,
    /// The mechanism as the client named it; empty if it named none.
    pub mechanism: &'a str,
    /// The id of the delegation token, if the client used one.
    pub token_id: Option<&'a str>,
    /// Why the login was rejected; `None` if it succeeded.
    pub refused: Option<&'a str>,
    /// The number of rejected logins before this one that were not reported because of the rate limit.
    pub suppressed: u64,
}
