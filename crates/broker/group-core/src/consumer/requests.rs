//! The ConsumerGroupHeartbeat request and its stateless validation.

use std::any::Any;
use std::collections::BTreeSet;
use std::sync::Arc;

use assignor_core::{Assignment, Assignor};
use types::{TopicName, Uuid};

use crate::{ConsumerHeartbeatError, GroupEpoch, GroupId, InstanceId, MemberId};

/// The identity of a client, opaque to the coordinator. It is passed on in a
/// [`RegexJob`](crate::RegexJob), so that the broker can apply the client's ACLs.
pub type Requester = Arc<dyn Any + Send + Sync>;

/// A ConsumerGroupHeartbeat request. A field that is `None` is unchanged since the last heartbeat.
#[derive(Clone, Debug)]
pub struct ConsumerHeartbeat {
    pub group: GroupId,
    /// Empty if the member wants the coordinator to generate its ID.
    pub member: MemberId,
    pub member_epoch: GroupEpoch,
    pub instance_id: Option<InstanceId>,
    pub rack: Option<Arc<str>>,
    pub client_id: Arc<str>,
    pub client_host: Arc<str>,
    /// Maximum time that the member may take to revoke partitions.
    pub rebalance_timeout_ms: Option<i32>,
    pub topics: Option<BTreeSet<TopicName>>,
    /// An empty expression cancels the subscription by regular expression.
    pub regex: Option<Arc<str>>,
    /// The reason why `regex` is invalid. The broker checks the syntax, but the error is reported
    /// only after the member has been validated, as in Kafka.
    pub regex_error: Option<Arc<str>>,
    pub assignor: Option<Arc<str>>,
    pub owned_partitions: Option<Assignment>,
    /// Whether the client must generate its own member ID (KIP-1082, version 1 and later).
    pub requires_member_id: bool,
    pub member_id_entropy: Uuid,
    /// Must be set if the broker has an authorizer.
    pub requester: Option<Requester>,
}

impl ConsumerHeartbeat {
    /// Checks everything that does not depend on the state of the group. `assignors` is the value
    /// of `group.consumer.assignors`.
    pub fn validate(&self, assignors: &[Assignor]) -> Result<(), ConsumerHeartbeatError> {
        if let Some(reason) = self.find_invalid_field() {
            return Err(ConsumerHeartbeatError::InvalidRequest(reason));
        }
        match &self.assignor {
            Some(name) if !assignors.iter().any(|known| known.name() == &**name) => {
                let names: Vec<&str> = assignors.iter().map(|known| known.name()).collect();
                Err(ConsumerHeartbeatError::UnsupportedAssignor {
                    requested: Arc::clone(name),
                    supported: names.join(", "),
                })
            }
            _ => Ok(()),
        }
    }

    fn find_invalid_field(&self) -> Option<&'static str> {
        let epoch = self.member_epoch;
        let is_joining = epoch == GroupEpoch::JOIN;
        let needs_member_id =
            self.requires_member_id || epoch > GroupEpoch::JOIN || epoch == GroupEpoch::LEAVE;
        let instance_id = self.instance_id.as_ref().map(InstanceId::as_str);
        let owns_nothing = self
            .owned_partitions
            .as_ref()
            .is_some_and(Assignment::is_empty);
        let reason = if needs_member_id && is_blank(self.member.as_str()) {
            "The member ID is empty"
        } else if is_blank(self.group.as_str()) {
            "The group ID is empty; set group.id"
        } else if instance_id.is_some_and(is_blank) {
            "The instance ID is empty; set group.instance.id to a name or remove it"
        } else if self.rack.as_deref().is_some_and(is_blank) {
            "The rack ID is empty; set client.rack to a name or remove it"
        } else if is_joining && self.rebalance_timeout_ms.is_none() {
            "A joining member must send its rebalance timeout"
        } else if is_joining && !owns_nothing {
            "A joining member must send an empty list of owned partitions"
        } else if is_joining && self.topics.is_none() && self.regex.is_none() {
            "A joining member must subscribe to topic names or a regular expression"
        } else if epoch == GroupEpoch::LEAVE_TEMPORARILY && instance_id.is_none() {
            "Member epoch -2 is only for static members, but the request has no instance ID"
        } else if epoch < GroupEpoch::LEAVE_TEMPORARILY {
            "The member epoch is below the minimum of -2"
        } else {
            return None;
        };
        Some(reason)
    }

    /// Returns whether the request repeats the member's whole state, which a client does after an
    /// error or a lost response.
    pub(super) fn is_full(&self) -> bool {
        self.rebalance_timeout_ms.is_some()
            && (self.topics.is_some() || self.regex.is_some())
            && self.owned_partitions.is_some()
    }
}

/// Returns whether Java's `String.trim` would leave nothing of `text`.
fn is_blank(text: &str) -> bool {
    text.bytes().all(|byte| byte <= b' ')
}
