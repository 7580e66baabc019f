//! SASL authentication of a node's incoming connections.
//!
//! A [`SaslGuard`] wraps a broker or controller. It handles SaslHandshake and SaslAuthenticate
//! itself, and lets only ApiVersions through on unauthenticated connections. The wrapped node never
//! sees the SASL exchange, only the principal of each request.

mod authenticator;
mod credentials;
mod exchange;
mod failures;
mod guard;
mod node_user;
mod provisional;
mod report;

pub use guard::{CredentialSource, Readiness, SaslGuard};
pub use node_user::reject_node_user_deletion;
pub use report::LoginReport;

#[cfg(test)]
mod tests;
