//! Outbound connection machine: calls in, bytes out; no sockets.
//!
//! A [`Peer`] is one connection to one other node on one lane: made when the first call wants it, kept while it is used. It
//! asks the other node which versions it has, and sends each request in the highest version that both have. It
//! gives every call exactly one outcome: the response, or why there is none. It repeats only calls that the other node has
//! refused to read; the code that made a call knows whether repeating it is safe.

mod credentials;
mod guaranteed;
mod login;
mod lookup;
mod peer;
mod request;
mod versions;

pub use credentials::NodeLogins;
pub use lookup::lookup_grace;
pub use peer::{CONNECT_RETRY_INTERVAL, Limits, Peer, PeerKey, Want};
pub use request::{question, read_answer};
pub use versions::KnownVersions;
