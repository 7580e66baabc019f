//! Tests of ACL changes and authorization decisions.

mod change;
mod model;
