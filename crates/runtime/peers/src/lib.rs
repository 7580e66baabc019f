//! The state machine of an outgoing connection. It turns calls into bytes and does no I/O itself.
//!
//! A [`Peer`] is one connection to one node for one class of requests (a *lane*). It is opened by
//! the first call and closed when idle. It fetches the peer's API versions and sends each request
//! in the highest version that both sides support.
//!
//! Every call gets exactly one outcome: a response or an error. A call is retried only if it was
//! sent in a version that the peer cannot parse. In all other cases, only the caller knows whether
//! a retry is safe.

mod credentials;
mod guaranteed;
mod lookup;
mod peer;
mod request;
mod sasl;
mod versions;

pub use credentials::NodeCredentials;
pub use lookup::lookup_grace;
pub use peer::{CONNECT_RETRY_INTERVAL, Limits, Peer, PeerAction, PeerKey};
pub use request::{negotiated_request, parse_response};
pub use versions::VersionCache;
