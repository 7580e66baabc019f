//! Lists, adds, removes and explains ACLs.

mod change;
mod explain;
mod list;
mod syntax;

pub use authorizer_core::{Operation, ResourceType};
pub use change::{
    AclRequest, AddedAcls, RemovedAcls, add, find_existing, preview_addition, preview_removal,
    remove,
};
pub use explain::{AclDecision, explain, find_open_resources};
pub use list::{Acl, list};
pub use syntax::{ResourceName, parse_operation, parse_resource, to_kebab_case};
