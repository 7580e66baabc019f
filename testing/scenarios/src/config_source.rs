//! The ways in which a setting can be applied to a cluster.

use settings::{UpdateMode, broker_setting, group_setting, topic_setting};

use crate::{BROKER_RESOURCE, Fixture, GROUP, GROUP_RESOURCE, Layout, TOPIC, TOPIC_RESOURCE};

/// A setting and where it is configured.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ConfigSource {
    /// The setting keeps its default.
    Unset,
    /// A line of `server.properties`.
    File(String),
    /// A dynamic default for all brokers.
    AllBrokers(String, String),
    /// A dynamic setting for the node [`Fixture::configured_node`].
    OneBroker(String, String),
    /// A setting of the topic [`TOPIC`].
    Topic(String, String),
    /// A setting of the group [`GROUP`].
    Group(String, String),
}

impl ConfigSource {
    pub fn properties_line(&self) -> &str {
        match self {
            Self::File(line) => line,
            _ => "",
        }
    }

    /// Returns every way in which a broker setting can be configured.
    pub fn for_broker_setting(key: &str, value: &str) -> Vec<Self> {
        let setting = broker_setting(key).expect("a broker setting");
        let (name, value) = (|| key.to_owned(), || value.to_owned());
        let mut sources = vec![Self::File(format!("{key}={}\n", value()))];
        if matches!(
            setting.update,
            UpdateMode::PerBroker | UpdateMode::ClusterWide
        ) {
            sources.push(Self::OneBroker(name(), value()));
        }
        if matches!(
            setting.update,
            UpdateMode::ClusterWide | UpdateMode::ClusterOnly
        ) {
            sources.push(Self::AllBrokers(name(), value()));
        }
        sources
    }

    /// Returns every way in which a topic setting can be configured: on the topic, or through a
    /// broker synonym.
    pub fn for_topic_setting(key: &str, value: &str) -> Vec<Self> {
        let setting = topic_setting(key).expect("a topic setting");
        let mut sources = vec![Self::Topic(key.to_owned(), value.to_owned())];
        for (synonym, units) in setting.synonyms {
            let value = match value.parse::<i64>() {
                Ok(number) if *units > 1 => (number / units).to_string(),
                _ => value.to_owned(),
            };
            sources.extend(Self::for_broker_setting(synonym, &value));
        }
        sources
    }

    /// Returns every way in which a group setting can be configured: on the group, or through its
    /// broker synonym.
    pub fn for_group_setting(key: &str, value: &str) -> Vec<Self> {
        let setting = group_setting(key).expect("a group setting");
        let mut sources = vec![Self::Group(key.to_owned(), value.to_owned())];
        for (synonym, _) in setting.synonyms {
            sources.extend(Self::for_broker_setting(synonym, value));
        }
        sources
    }
}

impl Fixture {
    /// Starts one combined node with [`TOPIC`], and applies a setting.
    pub fn single_node(properties: &str, source: &ConfigSource) -> Self {
        Self::with_replicas(Layout::Combined(1), 1, properties, source)
    }

    /// Starts a cluster with one partition of [`TOPIC`], and applies a setting.
    pub fn with_replicas(
        layout: Layout,
        replicas: i16,
        properties: &str,
        source: &ConfigSource,
    ) -> Self {
        let properties = format!("{properties}{}", source.properties_line());
        let mut fixture = Self::start_new(layout, &properties);
        fixture.create_topic(TOPIC, replicas, &[]);
        fixture.apply(source);
        fixture
    }

    /// Applies a setting if it is dynamic, and waits for the change to reach the brokers.
    pub fn apply(&mut self, source: &ConfigSource) {
        use ConfigSource::{AllBrokers, File, Group, OneBroker, Topic, Unset};
        let broker = (self.configured_node + 1).to_string();
        match source {
            Unset | File(_) => {}
            AllBrokers(key, value) => self.set_cluster_default(key, value),
            OneBroker(key, value) => self.alter_config((BROKER_RESOURCE, &broker), key, value),
            Topic(key, value) => self.alter_config((TOPIC_RESOURCE, TOPIC), key, value),
            Group(key, value) => self.alter_config((GROUP_RESOURCE, GROUP), key, value),
        }
        self.run_for_ms(1000);
    }
}
