//! Keys, certificates and rules of TLS connections, for both ends. Nothing here reads files or owns sockets.

mod client;
mod failure;
mod names;
mod server;
mod stores;
mod suites;
mod verify;

pub use client::{ClientTls, client_config};
pub use failure::{is_refusal, is_untrusted_client, why_client_failed, why_server_failed};
pub use names::{expires_at, subject};
pub use rustls;
pub use server::{ServerTls, server_config};
pub use stores::{Identity, StoreError, identity, identity_of_texts, trusted};
pub use suites::Offered;
