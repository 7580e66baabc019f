//! The topics in which coordinators keep their state, as the file of a node wants them.

use std::str::FromStr;

use crate::broker::BrokerConfig;
use crate::table::broker_setting;

/// A topic in which coordinators keep their state, when it is created.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct StateTopicConfig {
    /// How many partitions it gets.
    pub partitions: i32,
    /// How many replicas each of them gets.
    pub replication_factor: i16,
    /// Its `min.insync.replicas`.
    pub min_insync_replicas: i16,
    /// Its `segment.bytes`.
    pub segment_bytes: u32,
}

impl BrokerConfig {
    /// `transaction.state.log.…`: the topic `__transaction_state`.
    pub fn transaction_topic(&self) -> StateTopicConfig {
        self.state_topic("transaction.state.log")
    }

    /// `share.coordinator.state.topic.…`: the topic `__share_group_state`.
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
        let text = self.set_value(&key).or_else(default);
        let number = text.and_then(|text| text.parse().ok());
        number.unwrap_or_else(|| panic!("{key} has no default"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Properties;

    #[test]
    fn state_topics_have_the_values_of_the_file_and_else_the_defaults() {
        let text = "transaction.state.log.num.partitions=7\nshare.coordinator.state.topic.min.isr=1\n\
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
        assert_eq!(config.transaction_topic(), topic(7, 2, 104_857_600));
        assert_eq!(config.share_topic(), topic(50, 1, 1_048_576));
    }
}
