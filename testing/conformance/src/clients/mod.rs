//! Test clients: Rust clients that speak the wire protocol, and wrappers of client programs.

pub mod partition;
pub mod ride;
pub(crate) mod stream;
pub mod transactor;
pub mod wire;
