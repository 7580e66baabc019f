//! One member of a classic group.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use coordinator_core::Ticket;
use types::Instant;

use crate::settings::milliseconds;
use crate::{InstanceId, JoinProtocol, JoinedMember, MemberId, MemberMetadata};

/// A member's session deadline and the timer that checks it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Session {
    pub(crate) deadline: Instant,
    /// Expiry time of the active timer. Extending the session keeps this timer, so heartbeats do
    /// not touch the timer queue.
    pub(crate) timer_at: Instant,
}

/// State of a restarted static member whose new ID is not committed yet.
#[derive(Clone, Debug)]
pub(crate) struct MemberReplacement {
    pub(crate) old_id: MemberId,
    /// The member's pending JoinGroup request.
    pub(crate) ticket: Ticket,
    pub(crate) previous_leader: Option<MemberId>,
    pub(crate) supports_skipping_assignment: bool,
}

/// A group member with its join metadata, assignment and pending requests.
#[derive(Clone, Debug)]
pub(crate) struct Member {
    pub(crate) id: MemberId,
    pub(crate) instance: Option<InstanceId>,
    pub(crate) client_id: Arc<str>,
    pub(crate) client_host: Arc<str>,
    pub(crate) rebalance_timeout_ms: i32,
    pub(crate) session_timeout_ms: i32,
    /// Supported protocols in order of preference, without duplicates.
    pub(crate) protocols: Vec<JoinProtocol>,
    pub(crate) assignment: Bytes,
    /// Whether the member is still waiting for its first JoinGroup response.
    pub(crate) is_new: bool,
    /// The pending JoinGroup request. Only `Group` may change this field, because it keeps a count
    /// of the pending requests.
    pub(crate) awaiting_join: Option<Ticket>,
    /// The pending SyncGroup request.
    pub(crate) awaiting_sync: Option<Ticket>,
    pub(crate) session: Session,
    pub(crate) replacement: Option<MemberReplacement>,
}

impl Member {
    pub(crate) fn is_static(&self) -> bool {
        self.instance.is_some()
    }

    pub(crate) fn session_timeout(&self) -> Duration {
        milliseconds(self.session_timeout_ms)
    }

    pub(crate) fn rebalance_timeout(&self) -> Duration {
        milliseconds(self.rebalance_timeout_ms)
    }

    pub(crate) fn metadata(&self, protocol: &str) -> Bytes {
        let supported = self
            .protocols
            .iter()
            .find(|supported| &*supported.name == protocol);
        supported
            .map(|supported| supported.metadata.clone())
            .unwrap_or_default()
    }

    /// Returns whether a pending request keeps the session alive in place of heartbeats. New
    /// members are excluded, because a dead client could otherwise stay in the group forever.
    pub(crate) fn is_kept_alive_by_request(&self) -> bool {
        !self.is_new && (self.awaiting_join.is_some() || self.awaiting_sync.is_some())
    }

    /// Returns the member's preferred protocol among `candidates`.
    pub(crate) fn preferred_protocol<'a>(
        &self,
        candidates: &BTreeSet<&'a Arc<str>>,
    ) -> Option<&'a Arc<str>> {
        self.protocols
            .iter()
            .find_map(|protocol| candidates.get(&protocol.name).copied())
    }

    pub(crate) fn to_joined_member(&self, protocol: &str) -> JoinedMember {
        JoinedMember {
            member: self.id.clone(),
            instance_id: self.instance.clone(),
            metadata: self.metadata(protocol),
        }
    }

    pub(crate) fn to_metadata(&self, protocol: &str, assignment: Bytes) -> MemberMetadata {
        MemberMetadata {
            member: self.id.clone(),
            instance_id: self.instance.clone(),
            client_id: self.client_id.clone(),
            client_host: self.client_host.clone(),
            rebalance_timeout_ms: self.rebalance_timeout_ms,
            session_timeout_ms: self.session_timeout_ms,
            subscription: self.metadata(protocol),
            assignment,
        }
    }
}

/// Removes protocols with duplicate names, keeping the first of each.
pub(crate) fn distinct_protocols(protocols: Vec<JoinProtocol>) -> Vec<JoinProtocol> {
    let mut seen = BTreeSet::new();
    protocols
        .into_iter()
        .filter(|protocol| seen.insert(protocol.name.clone()))
        .collect()
}
