//! Settings of the internal topics in which coordinators store their state.

use std::str::FromStr;

use crate::broker::BrokerConfig;
use crate::table::broker_setting;

/// The settings with which a coordinator's state topic is created.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct StateTopicConfig {
    pub partitions: i32,
    pub replication_factor: i16,
    pub min_insync_replicas: i32,
    pub segment_bytes: u32,
}

impl BrokerConfig {
    /// Returns the settings of `__transaction_state` (`transaction.state.log.*`).
    pub fn transaction_topic(&self) -> StateTopicConfig {
        self.state_topic("transaction.state.log")
    }

    /// Returns the settings of `__share_group_state` (`share.coordinator.state.topic.*`).
    pub fn share_topic(&self) -> StateTopicConfig {
        self.state_topic("share.coordinator.state.topic")
    }

    fn state_topic(&self, prefix: &str) -> StateTopicConfig {
        StateTopicConfig {
            partitions: self.number(prefix, "num.partitions"),
            replication_factor: self.number(prefix, "replication.factor"),
            min_insync_replicas: self.number(prefix, "min.isr"),
            segment_bytes: self.number(prefix, "segment.bytes"),
        }
    }

    fn number<T: FromStr>(&self, prefix: &str, name: &str) -> T {
        let key = format!("{prefix}.{name}");
        let default = || broker_setting(&key).and_then(|setting| setting.default);
        let text = self.static_value(&key).or_else(default);
        let number = text.and_then(|text| text.parse().ok());
        number.unwrap_or_else(|| panic!("{key} has no default"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Properties;

    #[test]
    fn state_topic_settings_come_from_file_or_defaults() {
        let text = "transaction.state.log.num.partitions=7\n\
                    transaction.state.log.min.isr=40000\n\
                    share.coordinator.state.topic.min.isr=1\n\
                    share.coordinator.state.topic.segment.bytes=100";
        let properties = Properties::parse(text).expect("well formed");
        let config = BrokerConfig::from_properties(&properties, "box");
        let (config, _) = config.expect("accepted");
        let topic = |partitions, min_insync_replicas, segment_bytes| StateTopicConfig {
            partitions,
            replication_factor: 3,
            min_insync_replicas,
            segment_bytes,
        };
        assert_eq!(config.transaction_topic(), topic(7, 40_000, 104_857_600));
        assert_eq!(config.share_topic(), topic(50, 1, 1_048_576));
    }
}
