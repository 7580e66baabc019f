//! The ZooKeeper settings of a cluster.

use std::fmt;
use std::time::Duration;

use client::{Cluster, Resource};
use schemars::JsonSchema;
use serde::Serialize;

/// Returns the session timeout that ZooKeeper grants, given its connect string and the requested
/// timeout in milliseconds.
pub type SessionProbe = fn(&str, i64) -> Option<Duration>;

/// The ZooKeeper address and session timeouts of a cluster.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct ZookeeperInfo {
    pub connect: String,
    /// The session timeout that the brokers request.
    #[serde(rename = "session_timeout_ms_asked")]
    pub requested_timeout_ms: Option<i64>,
    /// The session timeout that ZooKeeper grants. Null if ZooKeeper is unreachable, and in the
    /// console, which connects only to brokers.
    #[serde(rename = "session_timeout_ms")]
    pub negotiated_timeout_ms: Option<i64>,
}

impl ZookeeperInfo {
    /// Reads the ZooKeeper settings of a broker. Returns `None` in KRaft mode.
    pub(super) fn query(broker: i32, cluster: &mut Cluster, probe: SessionProbe) -> Option<Self> {
        let configs = cluster.describe_configs(&Resource::Broker(broker)).ok()?;
        let value = |name: &str| {
            let entry = configs.iter().find(|entry| entry.name == name);
            let value = entry.and_then(|entry| entry.value.clone());
            value.filter(|value| !value.is_empty())
        };
        let connect = value("zookeeper.connect")?;
        let requested = value("zookeeper.session.timeout.ms").and_then(|it| it.parse().ok());
        let negotiated = requested.and_then(|requested| probe(&connect, requested));
        Some(Self {
            connect,
            requested_timeout_ms: requested,
            negotiated_timeout_ms: negotiated.and_then(|it| it.as_millis().try_into().ok()),
        })
    }
}

impl fmt::Display for ZookeeperInfo {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let requested = self.requested_timeout_ms.map(|it| it.to_string());
        let (connect, requested) = (&self.connect, requested.unwrap_or_default());
        write!(
            f,
            "ZooKeeper at {connect} (sessions of {requested} ms are asked for, "
        )?;
        match self.negotiated_timeout_ms {
            Some(negotiated) => write!(f, "and of {negotiated} ms given)"),
            None => f.write_str("and it is not reached from here)"),
        }
    }
}
