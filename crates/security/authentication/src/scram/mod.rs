//! SASL/SCRAM (RFC 5802): client and server prove knowledge of a password without sending it.

mod client;
mod keys;
mod messages;
mod server;

pub(crate) use client::ScramClient;
pub use keys::{Hash, ITERATIONS_MAX, ITERATIONS_MIN, ScramKeys};
pub(crate) use server::ScramServer;

#[cfg(test)]
mod tests;
