//! ACL authorization, compatible with Kafka's `StandardAuthorizer`. Each decision also reports the
//! rule that caused it.
//!
//! The crate does no I/O. ACLs come from the metadata image; super users and the default come from
//! the settings. Denials and administrative changes are emitted as `tracing` events, which the
//! binary timestamps and writes.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

mod access;
mod audit;
mod authorizer;
mod change;
mod filter;
mod recording;
mod requester;
mod resource;

pub use access::{Access, Denied};
pub use audit::{AUDIT, AuditLine};
pub use authorizer::{Authorizer, Decision, Rule};
pub use change::{
    CreateAclError, DELETED_ACLS_MAX, Deletion, TooManyAcls, decide_create_acls, decide_delete_acls,
};
pub use filter::{AclFilter, PatternFilter, UnknownFilter};
pub use recording::{Change, DENIALS};
pub use requester::{CheckedRequest, Client, Origin, Requester};
pub use resource::{CLUSTER_NAME, Operation, PatternType, Permission, Resource, ResourceType};
