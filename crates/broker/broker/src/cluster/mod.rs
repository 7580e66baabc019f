//! Cluster membership: registration, heartbeats and controlled shutdown, and replication of the
//! metadata log.

pub(crate) mod lifecycle;
pub(crate) mod metadata_log;

use settings::BrokerConfig;

/// The setting that says where the controllers are.
fn finds_controllers_by(config: &BrokerConfig) -> &'static str {
    match config.zookeeper {
        Some(_) => "zookeeper.connect",
        None => "controller.quorum.voters",
    }
}
