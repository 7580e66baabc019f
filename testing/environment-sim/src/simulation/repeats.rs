//! Delivers old requests again. This models a request that was delayed on an abandoned connection
//! and arrives after its retry.

use bytes::{Bytes, BytesMut};
use peers::PeerKey;

use super::Simulation;
use crate::ProcessId;
use crate::network::{Destination, Packet};
use crate::process::{LinkId, NodeId};

pub(super) struct RecordedRequest {
    client: ProcessId,
    key: PeerKey,
    bytes: Bytes,
}

const RECORDED_REQUESTS_MAX: usize = 32;
/// A process run number that is never assigned, so that the response to a repeated request is
/// discarded.
const NO_RUN: u64 = u64::MAX;

impl Simulation {
    /// Records a request if its API may be repeated. Returns the request's digest.
    pub(super) fn record_request(&mut self, id: LinkId, bytes: &Bytes) -> u64 {
        let digest = crate::trace::update_digest(0, bytes);
        let code = bytes.first_chunk().map(|code| i16::from_be_bytes(*code));
        let Some(link) = self.links.get(&id) else {
            return digest;
        };
        let is_late = link.client.run == NO_RUN;
        if is_late || !code.is_some_and(|code| self.settings.repeatable_apis.contains(&code)) {
            return digest;
        }
        let (client, key) = (link.client.process, link.key.clone());
        if self.recent_requests.len() == RECORDED_REQUESTS_MAX {
            self.recent_requests.pop_front();
        }
        let bytes = bytes.clone();
        self.recent_requests
            .push_back(RecordedRequest { client, key, bytes });
        digest
    }

    /// Sends each recorded request again on a new connection, if its listener is still up. Returns
    /// the number of requests sent.
    pub fn repeat_requests(&mut self) -> usize {
        let mut count = 0;
        let arrived = std::mem::take(&mut self.recent_requests);
        for RecordedRequest { client, key, bytes } in &arrived {
            let Some(server) = self.find_listening_node(key) else {
                continue;
            };
            let client = NodeId {
                process: *client,
                run: NO_RUN,
                node: 0,
            };
            let link = self.accept(client, key.clone(), server);
            let len = u32::try_from(bytes.len()).unwrap_or(0);
            let mut frame = BytesMut::with_capacity(bytes.len() + 4);
            frame.extend_from_slice(&len.to_be_bytes());
            frame.extend_from_slice(bytes);
            self.transmit_packet(link, Destination::Server, Packet::Bytes(frame.freeze()));
            count += 1;
        }
        self.recent_requests = arrived;
        self.trace
            .add_line(self.now, &format_args!("{count} requests come once more"));
        count
    }
}
