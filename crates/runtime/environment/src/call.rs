//! Calls: the requests that a node sends to other nodes.

use std::fmt;
use std::sync::Arc;

use bytes::Bytes;
use codec::{EncodeError, Frame, Piece};
use types::{BrokerId, Instant};

use crate::Lane;

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Endpoint {
    /// Host name or IP address.
    pub host: String,
    pub port: u16,
}

impl fmt::Display for Endpoint {
    /// Formats the endpoint as `host:port`, with an IPv6 address in brackets.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { host, port } = self;
        if host.contains(':') {
            write!(f, "[{host}]:{port}")
        } else {
            write!(f, "{host}:{port}")
        }
    }
}

/// The role in which a peer is called. Brokers and controllers have separate listeners, each with
/// its own security settings.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Role {
    /// A broker, at its inter-broker listener.
    Broker,
    /// A controller, at its controller listener.
    Controller,
}

/// Identifies a call. Assigned by the calling node.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct CallId(pub u64);

/// The API versions in which a request can be sent.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Versions {
    /// This version, regardless of what the peer supports.
    Exactly(i16),
    /// The highest version that both nodes support.
    Between {
        lowest: i16,
        highest: i16,
        /// A version that the peer is known to support. It lets the request be sent before the
        /// ApiVersions response arrives.
        guaranteed: Option<i16>,
        /// The version to use if the peer supports the API but omits it from its ApiVersions
        /// response.
        unlisted: Option<i16>,
    },
}

impl Versions {
    /// Returns the version used with a peer of the same release.
    #[must_use]
    pub fn highest(self) -> i16 {
        match self {
            Self::Exactly(version) => version,
            Self::Between { highest, .. } => highest,
        }
    }
}

/// A request whose encoding is deferred until the peer's API versions are known.
pub trait OutgoingRequest: Send + Sync + fmt::Debug {
    fn api_key(&self) -> i16;

    fn versions(&self) -> Versions;

    /// Encodes the header and body. An implementation may replace `correlation_id` with another ID
    /// that is unique on the connection. Fails if the request sets a field that `version` does not
    /// have.
    fn encode(&self, version: i16, correlation_id: i32) -> Result<Frame, EncodeError>;
}

/// A request that is already encoded.
impl OutgoingRequest for Frame {
    fn api_key(&self) -> i16 {
        read_i16_at(self, 0)
    }

    fn versions(&self) -> Versions {
        Versions::Exactly(read_i16_at(self, 2))
    }

    fn encode(&self, _: i16, _: i32) -> Result<Frame, EncodeError> {
        Ok(self.clone())
    }
}

/// Reads the big-endian `i16` at byte offset `position`, which may span pieces. Missing bytes count
/// as zero.
fn read_i16_at(frame: &Frame, position: usize) -> i16 {
    let bytes = frame.pieces.iter().flat_map(|piece| match piece {
        Piece::Bytes(bytes) => &bytes[..],
        Piece::File(_) => &[],
    });
    let mut bytes = bytes.skip(position).copied();
    let mut next = || bytes.next().unwrap_or(0);
    i16::from_be_bytes([next(), next()])
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Response {
    /// The API version of the request and the response.
    pub version: i16,
    /// Header and body.
    pub frame: Bytes,
}

/// A request to another node, or to the other role in this process.
///
/// Calls on one lane to one peer share a connection and arrive in order. A slow response delays
/// only its own lane.
#[derive(Clone, Debug)]
pub struct Call {
    /// Identifies the call in [`Event::CallCompleted`](crate::Event::CallCompleted).
    pub id: CallId,
    pub peer: BrokerId,
    pub endpoint: Endpoint,
    pub role: Role,
    /// Selects the connection, so that long polls do not delay short requests.
    pub lane: Lane,
    pub request: Arc<dyn OutgoingRequest>,
    /// When to report [`CallError::TimedOut`] if the call makes no progress.
    ///
    /// The timeout restarts when the connection is established and when the request is sent. Except
    /// on control lanes, it also restarts while a large request or response is being transferred. A
    /// request that times out closes its connection.
    pub deadline: Instant,
}

/// The reason why a call got no response. The peer may still have processed the request, unless the
/// error is `Refused` or `Unsupported`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum CallError {
    Refused,
    /// The connection could not be established, or closed before the response arrived.
    Disconnected,
    TimedOut,
    /// The peer supports no API version that can express the request.
    Unsupported,
}
