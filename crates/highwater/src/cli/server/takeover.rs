//! `highwater config check --cluster`: finds what would prevent a node from joining a running
//! cluster.

use std::collections::BTreeMap;

use client::{ClientError, Cluster, Resource};
use metadata::internal_topics::REMOTE_LOG_METADATA;
use settings::{DynamicScope, RemoteTopicSettings};

/// Returns the reasons why a Highwater node could not take over from a node of the cluster.
/// `tiering_enabled` is the node's `remote.log.storage.system.enable`, if its file is valid.
pub(super) fn find_errors(
    cluster: &mut Cluster,
    tiering_enabled: Option<bool>,
) -> Result<Vec<String>, ClientError> {
    let mut errors = unsupported_levels(&cluster.describe_features()?.finalized);
    let topics = cluster.topics(None)?;
    let names: Vec<&str> = topics.iter().map(|topic| topic.name.as_str()).collect();
    let values = cluster.topic_setting(&names, RemoteTopicSettings::ENABLE_KEY)?;
    let tiered = values.iter().filter(|(_, value)| *value == "true");
    let tiered: Vec<&str> = tiered.map(|(topic, _)| topic.as_str()).collect();
    if tiering_enabled == Some(false) {
        errors.extend(tiered.iter().map(|topic| {
            format!(
                "Topic {topic:?} uses tiered storage, which this file does not enable. Set \
                 remote.log.storage.system.enable=true and configure the cluster's object store"
            )
        }));
    }
    if !tiered.is_empty() && !names.contains(&REMOTE_LOG_METADATA) {
        // Metadata responses omit topics that the client may not describe.
        errors.push(format!(
            "The cluster has tiered topics, but {REMOTE_LOG_METADATA} does not exist or you may \
             not describe it. Only Kafka's topic-based remote log metadata manager is supported"
        ));
    }
    Ok(errors)
}

/// Returns the dynamic broker settings that Highwater does not accept.
pub(super) fn find_warnings(cluster: &mut Cluster) -> Result<Vec<String>, ClientError> {
    let brokers: Vec<i32> = cluster.brokers().map(|broker| broker.id).collect();
    let brokers = brokers
        .into_iter()
        .map(|id| (Resource::Broker(id), format!("broker {id}")));
    let mut warnings = Vec::new();
    for (resource, owner) in brokers.chain([(Resource::AllBrokers, "all brokers".to_owned())]) {
        let entries = cluster.describe_configs(&resource)?;
        let dynamic = entries
            .iter()
            .filter(|it| resource == Resource::AllBrokers || it.is_set_on_broker());
        warnings.extend(dynamic.filter_map(|entry| {
            let value = entry.value.as_deref()?;
            let error =
                settings::validate_broker_dynamic(&entry.name, value, DynamicScope::OneBroker)
                    .err()?;
            Some(format!("Dynamic setting of {owner}: {error}"))
        }));
    }
    Ok(warnings)
}

fn unsupported_levels(finalized: &BTreeMap<String, i16>) -> Vec<String> {
    let supported: BTreeMap<_, _> = metadata::supported_features().collect();
    let errors = finalized.iter().filter_map(|(name, &level)| {
        let (min, max) = supported
            .get(name.as_str())
            .map_or((0, 0), |it| (it.min, it.max));
        let direction = if level > max { "downgrade" } else { "upgrade" };
        let nearest = level.clamp(min, max);
        let name = name.escape_debug();
        (nearest != level).then(|| {
            format!(
                "The cluster has {name}={level}, but Highwater supports levels {min} to {max}. \
                 Run `highwater cluster features {direction} {name}={nearest}`"
            )
        })
    });
    errors.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn levels_outside_the_supported_ranges_are_reported() {
        let levels = [
            ("future.version", 1),
            ("metadata.version", 1),
            ("share.version", 2),
            ("streams.version", 9),
        ];
        let errors = unsupported_levels(&levels.map(|(name, it)| (name.to_owned(), it)).into());
        let remedies = [
            "downgrade future.version=0",
            "upgrade metadata.version=",
            "downgrade streams.version=1",
        ];
        assert_eq!(errors.len(), remedies.len(), "{errors:?}");
        for (error, remedy) in errors.iter().zip(remedies) {
            assert!(error.contains(remedy), "{error}");
        }
    }
}
