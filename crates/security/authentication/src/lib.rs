//! The mechanisms of SASL, for both ends of a connection: state machines over bytes.
//!
//! [`Exchange`] is the end that asks who the other is, and [`Attempt`] the one that proves it. Neither has a clock, a socket
//! or randomness: the caller brings a nonce.

mod attempt;
mod client_text;
mod delegation;
mod exchange;
mod failure_limiter;
mod mechanism;
mod name_rules;
mod oauth;
mod plain;
mod scram;
mod secret;

pub use attempt::{Attempt, Credentials, Failed};
pub use client_text::ClientText;
pub use delegation::{DelegationToken, DelegationTokenKey};
pub use exchange::{Exchange, Proven, Refusal, Step, Users};
pub use failure_limiter::FailureLimiter;
pub use mechanism::Mechanism;
pub use name_rules::{JavaPattern, NameRules, NameRulesError};
pub use oauth::{Bearer, KeySet, KeySetError, TokenRules, token_expiry};
pub use scram::{Hash, ITERATIONS_MAX, ITERATIONS_MIN, ScramKeys};
pub use secret::Secret;

/// The text of a nonce. `random` has to be unpredictable.
#[must_use]
pub fn nonce(random: &[u8; 18]) -> String {
    random.iter().map(|byte| format!("{byte:02x}")).collect()
}
