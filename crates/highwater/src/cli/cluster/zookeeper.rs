//! The ZooKeeper details that `highwater cluster describe` shows.

use std::fmt;
use std::time::Duration;

use client::{Cluster, RegisteredBroker, Resource};
use serde_json::{Value, json};
use settings::{BrokerConfig, Properties};

use crate::cli::zookeeper_client;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(3);
const CONNECT_KEY: &str = "zookeeper.connect";
const SESSION_TIMEOUT_KEY: &str = "zookeeper.session.timeout.ms";

/// The ZooKeeper address and session timeouts of a cluster.
pub(super) struct ZookeeperInfo {
    connect: String,
    /// The session timeout that the brokers request, in milliseconds. ZooKeeper may grant a
    /// different one.
    requested_timeout: String,
    /// The negotiated session timeout, or `None` if ZooKeeper is unreachable from this machine.
    negotiated_timeout: Option<Duration>,
}

impl ZookeeperInfo {
    /// Reads the ZooKeeper settings of a live broker. Returns `None` in KRaft mode.
    pub(super) fn query(members: &[RegisteredBroker], cluster: &mut Cluster) -> Option<Self> {
        let live = members.iter().find(|member| !member.fenced);
        let configs = live.and_then(|member| {
            let resource = Resource::Broker(member.broker.id);
            cluster.describe_configs(&resource).ok()
        });
        let configs = configs.unwrap_or_default();
        let value = |name: &str| {
            let entry = configs.iter().find(|entry| entry.name == name);
            let value = entry.and_then(|entry| entry.value.clone());
            value.filter(|value| !value.is_empty())
        };
        let (connect, requested) = (
            value(CONNECT_KEY)?,
            value(SESSION_TIMEOUT_KEY).unwrap_or_default(),
        );
        Some(Self {
            negotiated_timeout: negotiate_timeout(&connect, &requested),
            connect,
            requested_timeout: requested,
        })
    }

    pub(super) fn as_json(&self) -> Value {
        let negotiated = self
            .negotiated_timeout
            .map(|negotiated| negotiated.as_millis());
        json!({
            "connect": self.connect,
            "session_timeout_ms_asked": self.requested_timeout.parse::<i64>().ok(),
            "session_timeout_ms": negotiated.and_then(|negotiated| i64::try_from(negotiated).ok()),
        })
    }
}

/// Opens a session to find out which timeout ZooKeeper grants.
fn negotiate_timeout(connect: &str, requested: &str) -> Option<Duration> {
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

impl fmt::Display for ZookeeperInfo {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (connect, requested) = (&self.connect, &self.requested_timeout);
        write!(
            f,
            "ZooKeeper at {connect} (sessions of {requested} ms are asked for, "
        )?;
        match self.negotiated_timeout {
            Some(negotiated) => write!(f, "and of {} ms given)", negotiated.as_millis()),
            None => f.write_str("and it is not reached from here)"),
        }
    }
}
