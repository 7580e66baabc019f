//! Queries ZooKeeper for the session timeout that `highwater cluster describe` shows.

use std::time::Duration;

use settings::{BrokerConfig, Properties};

use crate::cli::zookeeper_client;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(3);
const CONNECT_KEY: &str = "zookeeper.connect";
const SESSION_TIMEOUT_KEY: &str = "zookeeper.session.timeout.ms";

/// Opens a session to find out which timeout ZooKeeper grants.
pub(super) fn negotiate_timeout(connect: &str, requested: i64) -> Option<Duration> {
    let lines =
        format!("broker.id=0\n{CONNECT_KEY}={connect}\n{SESSION_TIMEOUT_KEY}={requested}\n");
    let properties = Properties::parse(&lines).ok()?;
    let (config, _) = BrokerConfig::from_properties(&properties, "localhost").ok()?;
    let client =
        zookeeper_client::ZookeeperClient::connect(config.zookeeper.as_ref()?, CONNECT_TIMEOUT)
            .ok()?;
    let negotiated = client.session_timeout();
    client.close();
    Some(negotiated)
}
