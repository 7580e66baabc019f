//! Settings that Kafka 3 or 4 removed, and their replacements.

const ADDRESS_REASON: &str = "Kafka 3 removed it: set listeners instead";
const ADVERTISED_REASON: &str = "Kafka 3 removed it: set advertised.listeners instead";
const FORMAT_REASON: &str = "Kafka 4 removed it: records are always stored in message format v2";
const QUOTAS_REASON: &str = "Kafka 3 removed it: use quotas of users and client ids, which \
                      `kafka-configs` and `highwater quota` set";
const SHUTDOWN_REASON: &str = "Kafka 4 removed it: a broker that stops asks the controller \
    until it has answered, at most for one session";
const TIMESTAMPS_REASON: &str = "Kafka 4 removed it: set log.message.timestamp.before.max.ms and \
                          log.message.timestamp.after.max.ms instead";

/// Removed keys, each with the reason for its warning.
pub(crate) const REMOVED: &[(&str, &str)] = &[
    ("advertised.host.name", ADVERTISED_REASON),
    ("advertised.port", ADVERTISED_REASON),
    (
        "auto.include.jmx.reporter",
        "Kafka 4 removed it: set highwater.metrics.listener for metrics",
    ),
    (
        "control.plane.listener.name",
        "Kafka 4 removed it: set controller.listener.names instead",
    ),
    ("controlled.shutdown.max.retries", SHUTDOWN_REASON),
    ("controlled.shutdown.retry.backoff.ms", SHUTDOWN_REASON),
    (
        "delegation.token.master.key",
        "Kafka 4 removed it: set delegation.token.secret.key instead",
    ),
    (
        "eligible.leader.replicas.enable",
        "Kafka 4 removed it: the feature eligible.leader.replicas.version decides, which \
         kafka-features changes",
    ),
    (
        "group.coordinator.new.enable",
        "Kafka 4 removed it: there is one group coordinator",
    ),
    (
        "group.share.enable",
        "Kafka 4 removed it: the feature share.version enables share groups",
    ),
    (
        "group.share.max.groups",
        "Kafka 4 removed it: the number of share groups is not limited",
    ),
    ("host.name", ADDRESS_REASON),
    (
        "inter.broker.protocol.version",
        "Kafka 4 removed it: the feature metadata.version decides, which kafka-features changes",
    ),
    (
        "leader.imbalance.per.broker.percentage",
        "Kafka 4 removed it: leadership returns to preferred replicas whatever the share",
    ),
    ("log.message.downconversion.enable", FORMAT_REASON),
    ("log.message.format.version", FORMAT_REASON),
    ("log.message.timestamp.difference.max.ms", TIMESTAMPS_REASON),
    (
        "metadata.log.segment.min.bytes",
        "Kafka 4 removed it: set metadata.log.segment.bytes instead",
    ),
    (
        "offsets.commit.required.acks",
        "Kafka 4 removed it: a commit always waits for all in-sync replicas",
    ),
    ("port", ADDRESS_REASON),
    ("quota.consumer.default", QUOTAS_REASON),
    ("quota.producer.default", QUOTAS_REASON),
    (
        "zookeeper.metadata.migration.min.batch.size",
        "Kafka 4 removed it: a migration chooses its own batch size",
    ),
];

/// Returns the warning text for a removed setting, or `None` for any other key.
pub(crate) fn removal_reason(key: &str) -> Option<&'static str> {
    let removed = REMOVED.iter().find(|(name, _)| *name == key);
    removed.map(|(_, reason)| *reason)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::broker_setting;

    #[test]
    fn removed_settings_are_sorted_and_replacements_exist() {
        assert!(REMOVED.is_sorted());
        for (key, reason) in REMOVED {
            assert!(broker_setting(key).is_none(), "{key} is a setting");
            let words = reason.split([' ', ':', ',']);
            let keys = words.filter(|word| word.contains('.') && !word.ends_with(".version"));
            for replacement in keys {
                assert!(
                    broker_setting(replacement).is_some(),
                    "{key}: {replacement}"
                );
            }
        }
    }
}
