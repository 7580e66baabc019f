//! The partition count, replication factor and configs of automatically created topics.

use codec::Text;
use metadata::internal_topics::{
    CONSUMER_OFFSETS, REMOTE_LOG_METADATA, SHARE_GROUP_STATE, TRANSACTION_STATE,
};
use protocol::messages::create_topics::{CreatableTopic, CreatableTopicConfig};
use settings::{BrokerConfig, StateTopicConfig, TieringSettings};

/// The specification of a coordinator's internal topic.
struct InternalTopicSpec {
    partitions: i32,
    replication_factor: i16,
    replication_factor_key: &'static str,
    configs: Vec<(&'static str, String)>,
}

/// Returns the topic to request from the controller in a cluster of `registered` brokers.
pub(super) fn creatable_topic(
    config: &BrokerConfig,
    name: &str,
    registered: usize,
) -> CreatableTopic {
    let topic = CreatableTopic {
        name: Text::from(name),
        ..CreatableTopic::default()
    };
    let replicas_max = i16::try_from(registered.max(1)).unwrap_or(i16::MAX);
    let Some(internal) = internal_topic_spec(config, name, replicas_max) else {
        // A value of -1 selects the controller's default if this broker's properties file has no
        // value.
        let is_set = |key| config.static_value(key).is_some();
        let replica = &config.replica;
        return CreatableTopic {
            num_partitions: match is_set("num.partitions") {
                true => replica.partitions,
                false => -1,
            },
            replication_factor: match is_set("default.replication.factor") {
                true => replica.default_replication_factor,
                false => -1,
            },
            ..topic
        };
    };
    let replication_factor = internal.replication_factor.min(replicas_max);
    if replication_factor < internal.replication_factor {
        tracing::warn!(
            "creating topic {name} with a replication factor of {replication_factor} instead of \
             {}={}, because no more brokers are registered: add replicas with `highwater topic \
             reassign` when more have joined",
            internal.replication_factor_key,
            internal.replication_factor
        );
    }
    let configs = internal.configs.into_iter();
    let configs = configs.map(|(name, value)| CreatableTopicConfig {
        name: Text::from(name),
        value: Some(Text::from(value)),
    });
    CreatableTopic {
        num_partitions: internal.partitions,
        replication_factor,
        configs: configs.collect(),
        ..topic
    }
}

/// Returns the specification of an internal topic, or `None` for any other name.
fn internal_topic_spec(
    config: &BrokerConfig,
    name: &str,
    replicas_max: i16,
) -> Option<InternalTopicSpec> {
    match name {
        CONSUMER_OFFSETS => {
            let offsets = &config.offsets;
            Some(InternalTopicSpec {
                partitions: offsets.topic_partitions,
                replication_factor: offsets.topic_replication_factor,
                replication_factor_key: "offsets.topic.replication.factor",
                configs: vec![
                    ("cleanup.policy", "compact".to_owned()),
                    ("compression.type", "producer".to_owned()),
                    ("segment.bytes", offsets.topic_segment_bytes.to_string()),
                ],
            })
        }
        TRANSACTION_STATE => Some(state_topic_spec(
            &config.transaction_topic(),
            replicas_max,
            "transaction.state.log.replication.factor",
            &[
                ("cleanup.policy", "compact"),
                ("compression.type", "uncompressed"),
                ("unclean.leader.election.enable", "false"),
            ],
        )),
        SHARE_GROUP_STATE => Some(state_topic_spec(
            &config.share_topic(),
            replicas_max,
            "share.coordinator.state.topic.replication.factor",
            &[
                ("cleanup.policy", "delete"),
                ("compression.type", "producer"),
                ("retention.ms", "-1"),
            ],
        )),
        REMOTE_LOG_METADATA => Some(catalogue_spec(&config.tiering, replicas_max)),
        _ => None,
    }
}

/// Returns the specification of `__remote_log_metadata`. Its records are flushed before they count,
/// because replicas delete their segments once a copy is catalogued.
fn catalogue_spec(tiering: &TieringSettings, replicas_max: i16) -> InternalTopicSpec {
    let replicas = tiering.metadata_replication_factor.min(replicas_max);
    let min_in_sync = tiering.metadata_min_isr.min(replicas);
    InternalTopicSpec {
        partitions: tiering.metadata_partitions,
        replication_factor: tiering.metadata_replication_factor,
        replication_factor_key: "rlmm.config.remote.log.metadata.topic.replication.factor",
        configs: vec![
            ("cleanup.policy", "delete".to_owned()),
            ("retention.ms", "-1".to_owned()),
            ("retention.bytes", "-1".to_owned()),
            ("flush.messages", "1".to_owned()),
            ("unclean.leader.election.enable", "false".to_owned()),
            ("min.insync.replicas", min_in_sync.to_string()),
        ],
    }
}

fn state_topic_spec(
    topic: &StateTopicConfig,
    replicas_max: i16,
    factor_key: &'static str,
    configs: &[(&'static str, &str)],
) -> InternalTopicSpec {
    let configs = configs.iter().map(|&(key, value)| (key, value.to_owned()));
    let min_in_sync = topic.min_insync_replicas.min(replicas_max.into());
    let configured = [
        ("segment.bytes", topic.segment_bytes.to_string()),
        ("min.insync.replicas", min_in_sync.to_string()),
    ];
    InternalTopicSpec {
        partitions: topic.partitions,
        replication_factor: topic.replication_factor,
        replication_factor_key: factor_key,
        configs: configs.chain(configured).collect(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn config(text: &str) -> BrokerConfig {
        let properties = settings::Properties::parse(text).expect("well formed");
        let config = BrokerConfig::from_properties(&properties, "localhost");
        config.expect("accepted").0
    }

    #[test]
    fn auto_created_topic_uses_defaults_from_properties_file() {
        for (text, expected) in [
            ("", (-1, -1)),
            ("num.partitions=3", (3, -1)),
            ("default.replication.factor=2", (-1, 2)),
            ("num.partitions=1\ndefault.replication.factor=1", (1, 1)),
        ] {
            let topic = creatable_topic(&config(text), "new", 1);
            assert_eq!(
                (topic.num_partitions, topic.replication_factor),
                expected,
                "{text}"
            );
            assert!(topic.configs.is_empty());
        }
    }

    #[test]
    fn internal_topic_uses_coordinator_settings() {
        let config = config(
            "offsets.topic.num.partitions=5\n\
             transaction.state.log.num.partitions=6\n\
             share.coordinator.state.topic.num.partitions=7\n\
             num.partitions=3",
        );
        for (name, partitions, policy) in [
            ("__consumer_offsets", 5, "compact"),
            ("__transaction_state", 6, "compact"),
            ("__share_group_state", 7, "delete"),
        ] {
            let topic = creatable_topic(&config, name, 2);
            assert_eq!(
                (topic.num_partitions, topic.replication_factor),
                (partitions, 2),
                "{name}"
            );
            let value = |key: &str| {
                let entry = topic.configs.iter().find(|config| &*config.name == key);
                entry.and_then(|config| config.value.as_deref())
            };
            assert_eq!(value("cleanup.policy"), Some(policy), "{name}");
            assert_eq!(value("segment.bytes"), Some("104857600"), "{name}");
        }
    }
}
