//! How logins end, for who writes that down.

use environment::ConnectionInfo;
use types::Principal;

/// How a login ended. It never holds a secret.
#[derive(Clone, Copy, Debug)]
pub struct LoginReport<'a> {
    /// The connection, as it was before.
    pub from: &'a ConnectionInfo,
    /// Who logged in. Of a refused login it is the name that the client gave, or anonymous.
    pub principal: &'a Principal,
    /// The mechanism by the name that the client gave; empty if it gave none.
    pub mechanism: &'a str,
    /// Why the login was refused; none if it was not.
    pub refused: Option<&'a str>,
}
