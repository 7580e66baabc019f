//! The table of all settings, with one module per subject.

mod balancer;
mod consumer_groups;
mod group_overrides;
mod groups;
mod highwater;
mod log;
mod network;
mod nodes;
mod object_store;
mod producers;
mod reasons;
mod removed;
mod replication;
mod security;
mod share_groups;
mod streams_groups;
mod tiered;
mod topic;
mod zookeeper;

use std::collections::BTreeMap;
use std::sync::LazyLock;

use authentication::Mechanism;

use crate::setting::Setting;

pub(crate) use reasons::REMOTE_METADATA_CLIENT;
pub(crate) use removed::{REMOVED, removal_reason};
pub(crate) use replication::RACK_AWARE_SELECTOR;
pub(crate) use tiered::METADATA_MANAGER;

pub(crate) const HOUR_MS: i64 = 3_600_000;
pub(crate) const MINUTE_MS: i64 = 60_000;

/// Returns all broker and controller settings, in the order of the manual.
pub fn broker_settings() -> impl Iterator<Item = &'static Setting> {
    sections().into_iter().flat_map(|(_, part)| part)
}

/// Returns the broker settings grouped by section of the manual.
pub(crate) fn sections() -> [(&'static str, &'static [Setting]); 15] {
    [
        ("Highwater-specific settings", highwater::SETTINGS),
        ("Balancer", balancer::SETTINGS),
        ("ZooKeeper", zookeeper::SETTINGS),
        ("Nodes, listeners, quorum and metadata", nodes::SETTINGS),
        ("Sockets, limits and metrics", network::SETTINGS),
        ("Logs", log::SETTINGS),
        ("Topics, replicas and leadership", replication::SETTINGS),
        ("Groups and offsets", groups::SETTINGS),
        ("Consumer group protocol", consumer_groups::SETTINGS),
        ("Share groups", share_groups::SETTINGS),
        ("Streams groups", streams_groups::SETTINGS),
        ("Producers and transactions", producers::SETTINGS),
        (
            "Encryption, authentication and authorization",
            security::SETTINGS,
        ),
        ("Tiered storage", tiered::SETTINGS),
        ("Object store", object_store::SETTINGS),
    ]
}

/// Returns all topic settings.
pub fn topic_settings() -> impl Iterator<Item = &'static Setting> {
    topic::SETTINGS.iter()
}

/// Returns all settings that a group can override.
pub fn group_settings() -> impl Iterator<Item = &'static Setting> {
    group_overrides::SETTINGS.iter()
}

pub fn group_setting(name: &str) -> Option<&'static Setting> {
    group_settings().find(|setting| setting.name == name)
}

pub fn broker_setting(name: &str) -> Option<&'static Setting> {
    static BY_NAME: LazyLock<BTreeMap<&str, &Setting>> =
        LazyLock::new(|| broker_settings().map(|it| (it.name, it)).collect());
    BY_NAME.get(name).copied()
}

/// Returns the setting that `listener.name.NAME.KEY` or `listener.name.NAME.MECHANISM.KEY`
/// overrides.
pub(crate) fn listener_setting(name: &str) -> Option<&'static Setting> {
    let (_, key) = name.strip_prefix("listener.name.")?.split_once('.')?;
    let mechanism_setting = || {
        let (mechanism, key) = key.split_once('.')?;
        let mechanism = mechanism.to_uppercase();
        let is_known = Mechanism::from_name(&mechanism).is_some() || mechanism == "GSSAPI";
        broker_setting(key).filter(|_| is_known)
    };
    broker_setting(key).or_else(mechanism_setting)
}

/// Returns the definition of a broker setting, whose key may have a listener prefix.
pub fn find_broker_setting(key: &str) -> Option<&'static Setting> {
    broker_setting(key)
        .or_else(|| listener_setting(key))
        .or_else(|| crate::security_setting(key))
}

pub fn topic_setting(name: &str) -> Option<&'static Setting> {
    topic_settings().find(|setting| setting.name == name)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn names_are_unique_and_defaults_are_valid() {
        for settings in [
            broker_settings().collect::<Vec<_>>(),
            topic_settings().collect(),
            group_settings().collect(),
        ] {
            let mut seen = BTreeSet::new();
            for setting in settings {
                assert!(seen.insert(setting.name), "{} twice", setting.name);
                assert!(
                    setting.doc.ends_with('.'),
                    "{}: {}",
                    setting.name,
                    setting.doc
                );
                for value in [setting.default, setting.kafka_default]
                    .into_iter()
                    .flatten()
                {
                    setting.validate(value).expect(setting.name);
                }
            }
        }
    }

    #[test]
    fn every_synonym_is_broker_setting() {
        for setting in topic_settings().chain(group_settings()) {
            for (name, _) in setting.synonyms {
                assert!(
                    broker_setting(name).is_some(),
                    "{} from {name}",
                    setting.name
                );
            }
        }
    }
}
