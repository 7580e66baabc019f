//! The state machine of an accepted connection. It turns bytes into requests and responses into
//! bytes and file ranges; the driver provides the socket and the time.
//!
//! A [`Connection`] splits its input into numbered requests and sends the responses in request
//! order, whenever they complete. A request starts only after the earlier ones have completed,
//! unless they are safe to overlap (see `pipelining`). The connection parses nothing but the API
//! key.
//!
//! Reading pauses if the client does not read its responses, if it pipelines too many requests, or
//! if the request memory that all connections share (the [`Budget`]) is exhausted.

mod budget;
mod connection;
mod foreign;
mod pipelining;
mod traffic;

pub use budget::{Budget, SMALL_REQUEST_BYTES_MAX};
pub use connection::{CloseReason, Connection, Limits};
pub use foreign::ForeignProtocol;
