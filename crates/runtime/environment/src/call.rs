//! Requests that a node makes of other nodes.

use std::fmt;
use std::sync::Arc;

use bytes::Bytes;
use codec::{EncodeError, Frame, Piece};
use types::{BrokerId, Instant};

use crate::Lane;

/// Where to dial.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Endpoint {
    /// Host name or address.
    pub host: String,
    /// TCP port.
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

/// As what another node is asked. Brokers and controllers have listeners of their own, with their own encryption.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Role {
    /// A broker, at its inter-broker listener.
    Broker,
    /// A controller, at its controller listener.
    Controller,
}

/// One request that the node makes, counted by the node.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct CallId(pub u64);

/// The versions in which a request can be sent.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Versions {
    /// In this one, whatever the other node has.
    Exactly(i16),
    /// In the highest that both nodes have.
    Between {
        /// The lowest that this node has.
        lowest: i16,
        /// The highest that this node has.
        highest: i16,
        /// A version that the other node has for certain: the request does not wait until it has said which it has.
        guaranteed: Option<i16>,
        /// The version where the other node has the API and does not list it.
        unlisted: Option<i16>,
    },
}

impl Versions {
    /// The version in which a request is sent to a node of the same release.
    #[must_use]
    pub fn highest(self) -> i16 {
        match self {
            Self::Exactly(version) => version,
            Self::Between { highest, .. } => highest,
        }
    }
}

/// A request that is encoded when its connection knows the versions of the other node.
pub trait Question: Send + Sync + fmt::Debug {
    /// The number of its API.
    fn api(&self) -> i16;

    /// The versions in which it can be sent.
    fn versions(&self) -> Versions;

    /// Header and body. The correlation id in the header may be another one that is unique on the lane.
    ///
    /// # Errors
    /// When it says something that the version has no field for.
    fn encode(&self, version: i16, correlation_id: i32) -> Result<Frame, EncodeError>;
}

/// A request that is encoded already.
impl Question for Frame {
    fn api(&self) -> i16 {
        number_at(self, 0)
    }

    fn versions(&self) -> Versions {
        Versions::Exactly(number_at(self, 2))
    }

    fn encode(&self, _: i16, _: i32) -> Result<Frame, EncodeError> {
        Ok(self.clone())
    }
}

/// The number in the two bytes from a place on, which may lie in several pieces; 0 where there are none.
fn number_at(frame: &Frame, place: usize) -> i16 {
    let bytes = frame.pieces.iter().flat_map(|piece| match piece {
        Piece::Bytes(bytes) => &bytes[..],
        Piece::File(_) => &[],
    });
    let mut bytes = bytes.skip(place).copied();
    let mut next = || bytes.next().unwrap_or(0);
    i16::from_be_bytes([next(), next()])
}

/// The response to a request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Response {
    /// The version of the request, which is that of the response too.
    pub version: i16,
    /// Header and body.
    pub frame: Bytes,
}

/// A request to another node (or to the other half of this process).
///
/// Calls of one `lane` to one peer share a connection and arrive in order; a lane whose answer is waited for holds up no other.
#[derive(Clone, Debug)]
pub struct Call {
    /// Comes back with the answer.
    pub id: CallId,
    /// Whom to ask.
    pub peer: BrokerId,
    /// Where it listens.
    pub endpoint: Endpoint,
    /// As what it is asked.
    pub role: Role,
    /// Keeps long polls apart from short requests.
    pub lane: Lane,
    /// What to ask.
    pub question: Arc<dyn Question>,
    /// When to report [`CallError::TimedOut`] if the call makes no progress.
    ///
    /// The time until the deadline is granted again when the connection is established, when the request is sent and, except on
    /// control lanes, while a large request or response is being transferred. A request that times out closes its connection.
    pub deadline: Instant,
}

/// Why a call has no answer. Whether the other side acted on it is unknown, except after `Refused` and `Unsupported`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum CallError {
    /// Nobody listens there.
    Refused,
    /// The connection could not be made, or ended before the answer.
    Disconnected,
    /// The deadline passed.
    TimedOut,
    /// The other node has no version of the API in which this can be asked.
    Unsupported,
}
