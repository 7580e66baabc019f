//! Client and server sides of the SASL mechanisms PLAIN, SCRAM and OAUTHBEARER.
//!
//! [`SaslServer`] and [`SaslClient`] are state machines over byte messages. They use no clock,
//! socket or random number generator (the caller supplies the nonce), so they also run in the
//! simulator.

mod client;
mod client_text;
mod delegation;
mod failure_limiter;
mod mechanism;
mod name_rules;
mod oauth;
mod plain;
mod scram;
mod secret;
mod server;

pub use client::{Credentials, SaslClient, SaslClientError};
pub use client_text::ClientText;
pub use delegation::{DelegationToken, DelegationTokenKey};
pub use failure_limiter::FailureLimiter;
pub use mechanism::Mechanism;
pub use name_rules::{JavaPattern, NameRules, NameRulesError};
pub use oauth::{Bearer, KeySet, KeySetError, TokenRules, token_expiry};
pub use scram::{Hash, ITERATIONS_MAX, ITERATIONS_MIN, ScramKeys};
pub use secret::Secret;
pub use server::{Authenticated, AuthenticationFailure, CredentialStore, SaslServer, Step};

/// Formats a nonce. `random` must be cryptographically random.
#[must_use]
pub fn nonce(random: &[u8; 18]) -> String {
    random.iter().map(|byte| format!("{byte:02x}")).collect()
}
