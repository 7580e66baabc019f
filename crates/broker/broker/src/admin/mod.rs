//! Administrative requests for configurations, topics and log directories, and forwarding to the
//! active controller.

pub(crate) mod alter_configs;
pub(crate) mod alter_replica_log_dirs;
mod alter_security;
pub(crate) mod balancer_status;
pub(crate) mod describe_configs;
pub(crate) mod describe_log_dirs;
pub(crate) mod diagnostics;
pub(crate) mod forwarding;
mod tiering_status;
pub(crate) mod topics;
