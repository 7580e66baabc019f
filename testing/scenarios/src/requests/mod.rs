//! Builders for common requests. A test that needs other values changes the fields of the result.

mod acls;
mod configs;
mod coordinators;
mod partitions;
mod topics;

pub use acls::*;
pub use configs::*;
pub use coordinators::*;
pub use partitions::*;
pub use topics::*;

/// The type code and name of a configuration resource or an ACL resource.
pub type Resource<'a> = (i8, &'a str);

const TIMEOUT_MS: i32 = 2000;
