//! Dynamic configuration, set at runtime per resource.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use crate::records::{ConfigRecord, Record};

/// The type of a configurable resource, as Kafka's numeric ID.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct ConfigResourceType(pub i8);

impl ConfigResourceType {
    pub const TOPIC: Self = Self(2);
    /// Named by the broker ID in decimal. The empty name denotes the cluster-wide default.
    pub const BROKER: Self = Self(4);
    /// A client metrics subscription (KIP-714).
    pub const CLIENT_METRICS: Self = Self(16);
    pub const GROUP: Self = Self(32);
}

impl fmt::Display for ConfigResourceType {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            Self::TOPIC => f.write_str("topic"),
            Self::BROKER => f.write_str("broker"),
            Self::CLIENT_METRICS => f.write_str("client-metrics"),
            Self::GROUP => f.write_str("group"),
            Self(other) => write!(f, "resource type {other}"),
        }
    }
}

/// A resource that can be configured, such as a topic or broker.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct ConfigResource {
    pub resource_type: ConfigResourceType,
    /// Empty for the default of the resource type.
    pub name: Arc<str>,
}

impl ConfigResource {
    #[must_use]
    pub fn new(resource_type: ConfigResourceType, name: &str) -> Self {
        Self {
            resource_type,
            name: name.into(),
        }
    }

    #[must_use]
    pub fn topic(name: &str) -> Self {
        Self::new(ConfigResourceType::TOPIC, name)
    }

    #[must_use]
    pub fn group(id: &str) -> Self {
        Self::new(ConfigResourceType::GROUP, id)
    }

    #[must_use]
    pub fn broker(id: types::BrokerId) -> Self {
        Self::new(ConfigResourceType::BROKER, &id.to_string())
    }

    /// Returns the resource for the cluster-wide broker defaults.
    #[must_use]
    pub fn all_brokers() -> Self {
        Self::new(ConfigResourceType::BROKER, "")
    }

    /// Returns the resource for state that Kafka has no record for: a broker that cannot exist.
    /// Kafka keeps its settings, and no client sees them.
    #[must_use]
    pub fn internal() -> Self {
        Self::broker(types::BrokerId::NONE)
    }

    /// Returns the record that sets a key, or deletes it if `value` is `None`.
    #[must_use]
    pub fn record(&self, key: &str, value: Option<String>) -> Record {
        Record::Config(ConfigRecord {
            resource_type: self.resource_type.0,
            resource_name: (&*self.name).into(),
            name: key.into(),
            value: value.map(Into::into),
        })
    }
}

impl fmt::Display for ConfigResource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} '{}'", self.resource_type, self.name)
    }
}

/// The configuration keys and values set on one resource.
pub type Config = BTreeMap<Arc<str>, Arc<str>>;
