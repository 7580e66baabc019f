//! Who may do what: decides as Kafka's `StandardAuthorizer` does, and names the rule that decided.
//!
//! Pure: the access control entries come with the image of the cluster, super users and the default from the settings.
//! Denials and administrative changes are emitted as `tracing` events; the binary adds the time and writes them.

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
