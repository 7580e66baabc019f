//! Cluster membership: registration, heartbeats and controlled shutdown, replication of the
//! metadata log, and comparisons of the settings with those of the other brokers.

mod config_query;
pub(crate) mod lifecycle;
pub(crate) mod metadata_log;
pub(crate) mod retention_survey;
pub(crate) mod settings_check;

use settings::BrokerConfig;

/// Returns the name of the setting through which this broker finds the controllers.
fn controller_address_setting(config: &BrokerConfig) -> &'static str {
    match config.zookeeper {
        Some(_) => "zookeeper.connect",
        None if config.quorum.voters.is_empty() => "controller.quorum.bootstrap.servers",
        None => "controller.quorum.voters",
    }
}
