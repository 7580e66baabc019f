//! Cluster membership: registration, heartbeats and controlled shutdown, replication of the
//! metadata log, and the survey of the other brokers' retention defaults.

pub(crate) mod lifecycle;
pub(crate) mod metadata_log;
pub(crate) mod retention_survey;

use settings::BrokerConfig;

/// Returns the name of the setting through which this broker finds the controllers.
fn controller_address_setting(config: &BrokerConfig) -> &'static str {
    match config.zookeeper {
        Some(_) => "zookeeper.connect",
        None if config.quorum.voters.is_empty() => "controller.quorum.bootstrap.servers",
        None => "controller.quorum.voters",
    }
}
