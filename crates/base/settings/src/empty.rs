//! Rejects empty values of the settings that identify the cluster. They typically come from an
//! unset template variable.
//!
//! If these settings are unset, the node starts a new cluster, so an empty value must not count as
//! unset. Settings that may never be empty have [`crate::Check::NotEmpty`] in the table. This
//! module covers the cases that depend on other settings.

use crate::error::ConfigError;
use crate::read::SettingsReader;
use crate::setting::list;

const ZOOKEEPER: &str = "zookeeper.connect";
const ROLES: &str = "process.roles";
const CONTROLLER_NAMES: &str = "controller.listener.names";
const VOTERS: &str = "controller.quorum.voters";
const BOOTSTRAP: &str = "controller.quorum.bootstrap.servers";

pub(crate) fn check_empty_values(read: &SettingsReader<'_, '_>, errors: &mut Vec<ConfigError>) {
    let has_entry = |key| {
        read.static_text(key)
            .is_some_and(|text| list(text).next().is_some())
    };
    let is_empty = |key| read.static_settings.contains_key(key) && !has_entry(key);
    let mut reject = |key: &str, consequence: &str, remedy: &str| {
        let reason = format!("{key} is empty: {consequence}");
        errors.push(ConfigError::new(key, None, reason).remedy(remedy));
    };
    if has_entry(ZOOKEEPER) {
        // Kafka 3 accepts empty roles and voters in ZooKeeper mode.
        return;
    }
    if is_empty(ZOOKEEPER) && !has_entry(ROLES) {
        reject(
            ZOOKEEPER,
            "the node would start a cluster of its own",
            "Name the servers of the ensemble, or remove the line to start a cluster without \
             ZooKeeper",
        );
    }
    if is_empty(ROLES) {
        reject(
            ROLES,
            "the node would be broker and controller",
            "Set it to broker, to controller or to broker,controller",
        );
    }
    if is_empty(CONTROLLER_NAMES) {
        reject(
            CONTROLLER_NAMES,
            "the controllers need a listener",
            "Set it to the name of a listener, such as CONTROLLER",
        );
    }
    if has_entry(VOTERS) || has_entry(BOOTSTRAP) {
        return;
    }
    for key in [VOTERS, BOOTSTRAP].into_iter().filter(|key| is_empty(key)) {
        reject(
            key,
            "the node would start a cluster of its own",
            "Name all controllers in controller.quorum.voters, each as id@host:port",
        );
    }
}

#[cfg(test)]
mod tests {
    use crate::{BrokerConfig, Properties};

    fn errors(text: &str) -> Vec<String> {
        let properties = Properties::parse(text).expect("well formed");
        let errors = BrokerConfig::from_properties(&properties, "box").err();
        let errors = errors.into_iter().flatten();
        errors.map(|error| error.to_string()).collect()
    }

    #[test]
    fn empty_cluster_setting_is_rejected() {
        let cases = [
            ("zookeeper.connect", ""),
            ("zookeeper.connect", "node.id=2"),
            ("process.roles", ""),
            (
                "controller.listener.names",
                "process.roles=broker,controller",
            ),
            (
                "controller.quorum.voters",
                "process.roles=broker,controller",
            ),
            ("controller.quorum.bootstrap.servers", "node.id=2"),
            ("listeners", ""),
            ("advertised.listeners", ""),
            ("listener.security.protocol.map", ""),
            ("inter.broker.listener.name", ""),
            ("log.dirs", ""),
            ("log.dir", ""),
            ("metadata.log.dir", ""),
        ];
        for (key, others) in cases {
            for value in ["", " ", ","] {
                let errors = errors(&format!("{key}={value}\n{others}"));
                assert!(
                    errors
                        .iter()
                        .any(|error| error.contains(&format!("{key} ")) && error.contains("empty")),
                    "{key}={value}: {errors:?}"
                );
            }
        }
    }

    #[test]
    fn empty_value_is_accepted_if_optional_or_redundant() {
        let quorum = "process.roles=broker,controller\n\
                      controller.listener.names=CONTROLLER\n\
                      listeners=PLAINTEXT://:9092,CONTROLLER://:9093\n";
        let accepted = [
            "controller.quorum.voters=\ncontroller.quorum.bootstrap.servers=localhost:9093",
            "controller.quorum.voters=1@localhost:9093\ncontroller.quorum.bootstrap.servers=",
            "zookeeper.connect=",
            "broker.rack=\n\
             replica.selector.class=\n\
             highwater.metrics.listener=\n\
             log.cleanup.policy=",
        ];
        for text in accepted {
            assert_eq!(errors(&format!("{quorum}{text}")), [""; 0], "{text}");
        }
        let zookeeper = "broker.id=1\n\
                         zookeeper.connect=localhost\n\
                         process.roles=\n\
                         controller.quorum.voters=\n\
                         controller.listener.names=";
        assert_eq!(errors(zookeeper), [""; 0]);
    }
}
