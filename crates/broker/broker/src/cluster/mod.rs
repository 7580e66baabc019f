//! Cluster membership: registration, heartbeats and controlled shutdown, and replication of the
//! metadata log.

pub(crate) mod lifecycle;
pub(crate) mod metadata_log;
