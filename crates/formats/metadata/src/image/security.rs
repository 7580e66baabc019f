//! ACLs, SCRAM credentials, delegation tokens and client quotas.

use std::sync::Arc;

use types::Uuid;

use super::access::AccessControl;
use crate::records::{AccessControlEntryRecord, DelegationTokenRecord, UserScramCredentialRecord};
use crate::sorted_map::SortedMap;

/// The entity that a quota applies to: pairs of entity type (`user`, `client-id` or `ip`) and name,
/// sorted by type. A name of `None` denotes the type's default.
pub type QuotaEntity = Vec<(Arc<str>, Option<Arc<str>>)>;

/// Security and quota metadata, keyed by the fields that later records use to update or remove it.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct SecurityAndQuotas {
    pub access_control_entries: SortedMap<Uuid, Arc<AccessControlEntryRecord>>,
    /// The same ACLs, indexed for authorization.
    pub access_control: AccessControl,
    /// SCRAM credentials by user name and mechanism code.
    pub scram_credentials: SortedMap<(Arc<str>, i8), Arc<UserScramCredentialRecord>>,
    /// Delegation tokens by token ID.
    pub delegation_tokens: SortedMap<Arc<str>, Arc<DelegationTokenRecord>>,
    /// Client quotas by entity and key.
    pub client_quotas: SortedMap<(QuotaEntity, Arc<str>), f64>,
}
