//! Distinguishes the requests that keep the cluster running from those of clients.

use environment::{AuthenticationState, ConnectionInfo};
use protocol::{ApiKey, Listener};

/// The class of a request, which determines the memory pool that it uses once the
/// [`Budget`](crate::Budget) is exhausted.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum TrafficClass {
    /// Requests of clients, including forwarded ones.
    Client,
    /// Replication and control requests. Client requests cannot complete without them.
    Cluster,
}

impl TrafficClass {
    /// Classifies a request by its listener and API key. The replica ID comes at the end of a Fetch
    /// request and is not available yet, so consumers on the inter-broker listener are treated as
    /// followers.
    pub(crate) fn of_request(from: &ConnectionInfo, request: &[u8]) -> Self {
        if !from.privileged || from.authentication == AuthenticationState::Pending {
            return Self::Client;
        }
        let key = request.first_chunk().map(|key| i16::from_be_bytes(*key));
        match key.and_then(ApiKey::from_code) {
            Some(ApiKey::Envelope) | None => Self::Client,
            Some(
                ApiKey::Fetch
                | ApiKey::ListOffsets
                | ApiKey::OffsetForLeaderEpoch
                | ApiKey::WriteTxnMarkers
                | ApiKey::AddPartitionsToTxn,
            ) => Self::Cluster,
            Some(api) if api.listeners().contains(&Listener::Broker) => Self::Client,
            Some(_) => Self::Cluster,
        }
    }
}
