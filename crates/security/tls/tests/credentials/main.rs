//! Tests of key stores, certificates and revocation lists.

mod certificates;
mod handshake;
mod revocation;
mod stores;
