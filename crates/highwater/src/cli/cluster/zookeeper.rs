//! The ZooKeeper details that `highwater cluster describe` shows.

use std::fmt;
use std::time::Duration;

use client::{Cluster, Member, Resource};
use serde_json::{Value, json};
use settings::{BrokerConfig, Properties};

use crate::cli::zookeeper_client;

/// Timeout for connecting to ZooKeeper.
// RENAME LIMIT CONNECT_TIMEOUT
const LIMIT: Duration = Duration::from_secs(3);
const CONNECT: &str = "zookeeper.connect";
const SESSION_TIMEOUT: &str = "zookeeper.session.timeout.ms";

/// The ZooKeeper address and session timeouts of a cluster.
// RENAME Ensemble ZookeeperInfo
pub(super) struct Ensemble {
    connect: String,
    /// The session timeout that the brokers request, in milliseconds. ZooKeeper may grant a
    /// different one.
    // RENAME asked requested_timeout
    asked: String,
    /// The negotiated session timeout, or `None` if ZooKeeper is unreachable from this machine.
    // RENAME given negotiated_timeout
    given: Option<Duration>,
}

impl Ensemble {
    /// Reads the ZooKeeper settings of a live broker. Returns `None` in KRaft mode.
    pub(super) fn of(members: &[Member], cluster: &mut Cluster) -> Option<Self> {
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
        let (connect, asked) = (value(CONNECT)?, value(SESSION_TIMEOUT).unwrap_or_default());
        Some(Self {
            given: given(&connect, &asked),
            connect,
            asked,
        })
    }

    pub(super) fn as_json(&self) -> Value {
        let given = self.given.map(|given| given.as_millis());
        json!({
            "connect": self.connect,
            "session_timeout_ms_asked": self.asked.parse::<i64>().ok(),
            "session_timeout_ms": given.and_then(|given| i64::try_from(given).ok()),
        })
    }
}

/// Opens a session to find out which timeout ZooKeeper grants.
// RENAME given negotiate_timeout
fn given(connect: &str, asked: &str) -> Option<Duration> {
    let lines = format!("broker.id=0\n{CONNECT}={connect}\n{SESSION_TIMEOUT}={asked}\n");
    let properties = Properties::parse(&lines).ok()?;
    let (config, _) = BrokerConfig::from_properties(&properties, "localhost").ok()?;
    let ensemble = zookeeper_client::Ensemble::connect(config.zookeeper.as_ref()?, LIMIT).ok()?;
    let given = ensemble.session_timeout();
    ensemble.close();
    Some(given)
}

impl fmt::Display for Ensemble {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (connect, asked) = (&self.connect, &self.asked);
        write!(
            f,
            "ZooKeeper at {connect} (sessions of {asked} ms are asked for, "
        )?;
        match self.given {
            Some(given) => write!(f, "and of {} ms given)", given.as_millis()),
            None => f.write_str("and it is not reached from here)"),
        }
    }
}
