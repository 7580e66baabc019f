//! Inbound connection machine: bytes in, bytes and file ranges out; no sockets.
//!
//! A [`Connection`] cuts what arrives into requests, counts them, and lets replies leave in the order of the requests
//! whenever they become known. A request begins when those before it are answered, unless they cannot see each other
//! (`turns`). The connection stops reading where a client does not read its replies, sends too far ahead, or where the
//! memory for requests in flight (a [`Budget`] that all connections share) is used up. It knows no more of a request than
//! its API key. Drivers own the socket and the time.

mod budget;
mod connection;
mod foreign;
mod traffic;
mod turns;

pub use budget::{Budget, SMALL_BYTES_MAX};
pub use connection::{CloseReason, Connection, Limits};
pub use foreign::ForeignProtocol;
