//! Settings of a controller that takes a cluster over from ZooKeeper.

use std::collections::BTreeMap;

use crate::broker::BrokerConfig;
use crate::error::ConfigError;
use crate::quorum::Roles;
use crate::read::SettingsReader;
use crate::zookeeper::{ZookeeperConfig, read_zookeeper_config};

const ENABLE_KEY: &str = "zookeeper.metadata.migration.enable";

/// Reads the ZooKeeper settings. Returns them first for a broker, and second for a controller that
/// takes a cluster over.
pub(crate) fn read_zookeeper(
    read: &SettingsReader<'_, '_>,
    roles: Roles,
    errors: &mut Vec<ConfigError>,
) -> (Option<ZookeeperConfig>, Option<ZookeeperConfig>) {
    let is_migrating = is_enabled(read, roles, errors);
    let config = read_zookeeper_config(read, is_migrating, errors);
    if is_migrating {
        (None, config)
    } else {
        (config, None)
    }
}

fn is_enabled(read: &SettingsReader<'_, '_>, roles: Roles, errors: &mut Vec<ConfigError>) -> bool {
    if !read.boolean(ENABLE_KEY) {
        return false;
    }
    let error = |reason: &str| ConfigError::new(ENABLE_KEY, Some("true"), reason);
    if roles.broker {
        let reason = "Only a node with process.roles=controller takes a cluster over";
        errors.push(error(reason).remedy("Remove it: brokers need no setting for a migration"));
    } else if read.static_text("zookeeper.connect").is_none() {
        let remedy = "Set zookeeper.connect as on the brokers, or remove this key";
        errors.push(error("zookeeper.connect is missing").remedy(remedy));
    }
    !roles.broker
}

impl BrokerConfig {
    /// Returns the settings that the active controller applies to the whole cluster. They must not
    /// change when a quorum takes over from the brokers.
    #[must_use]
    pub fn cluster_wide_settings(&self) -> BTreeMap<String, String> {
        let presence = |is_set: bool| if is_set { "set" } else { "not set" }.to_owned();
        let (authorizer, replica) = (self.authorizer.as_ref(), &self.replica);
        let allows_everyone = authorizer.is_some_and(|it| it.allow_everyone_if_no_acl_found);
        let is_unclean = self.static_value("unclean.leader.election.enable");
        let is_unclean = is_unclean.is_some_and(|it| it.eq_ignore_ascii_case("true"));
        let min_isr = self
            .static_value("min.insync.replicas")
            .unwrap_or("not set");
        let values = [
            ("authorizer.class.name", presence(authorizer.is_some())),
            (
                "allow.everyone.if.no.acl.found",
                allows_everyone.to_string(),
            ),
            (
                "delegation.token.secret.key",
                presence(self.delegation_tokens.is_some()),
            ),
            ("min.insync.replicas", min_isr.to_owned()),
            ("unclean.leader.election.enable", is_unclean.to_string()),
            ("delete.topic.enable", replica.delete_topics.to_string()),
            (
                "auto.leader.rebalance.enable",
                replica.auto_leader_rebalance.to_string(),
            ),
            (
                "default.replication.factor",
                replica.default_replication_factor.to_string(),
            ),
            ("num.partitions", replica.partitions.to_string()),
        ];
        let mut values = BTreeMap::from(values.map(|(key, value)| (key.to_owned(), value)));
        let audit_log = self
            .static_value("highwater.audit.log")
            .is_some_and(|it| !it.is_empty());
        values.insert("highwater.audit.log".to_owned(), presence(audit_log));
        if let Some(tokens) = &self.delegation_tokens {
            let times = [
                ("delegation.token.max.lifetime.ms", tokens.lifetime_ms_max),
                ("delegation.token.expiry.time.ms", tokens.expiry_time_ms),
            ];
            values.extend(times.map(|(key, ms)| (key.to_owned(), ms.to_string())));
        }
        // One entry for each, because the controllers may have more super users than a broker.
        let super_users = authorizer.iter().flat_map(|it| &it.super_users);
        values.extend(super_users.map(|it| (format!("{it} in super.users"), presence(true))));
        values
    }
}

#[cfg(test)]
mod tests {
    use crate::{BrokerConfig, Properties};

    const CONTROLLER: &str = "process.roles=controller\nnode.id=100\n\
        listeners=CONTROLLER://:9093\ncontroller.listener.names=CONTROLLER\n\
        zookeeper.metadata.migration.enable=true\n";

    fn parse(text: &str) -> Result<BrokerConfig, String> {
        let properties = Properties::parse(text).expect("well formed");
        let parsed = BrokerConfig::from_properties(&properties, "box");
        parsed
            .map(|(config, _)| config)
            .map_err(|errors| errors[0].to_string())
    }

    #[test]
    fn security_settings_are_compared_without_their_secrets() {
        let text = "highwater.audit.log=/audit\ndelegation.token.secret.key=hunter2\n\
                    delegation.token.max.lifetime.ms=5000";
        let settings = parse(text).expect("accepted").cluster_wide_settings();
        assert_eq!(settings["highwater.audit.log"], "set");
        assert_eq!(settings["delegation.token.max.lifetime.ms"], "5000");
        assert!(!format!("{settings:?}").contains("hunter2"));
    }

    #[test]
    fn only_a_dedicated_controller_can_take_a_cluster_over() {
        let config = parse(&format!("{CONTROLLER}zookeeper.connect=zk/a")).expect("accepted");
        assert_eq!(config.zookeeper, None);
        assert_eq!(config.migration_source.expect("a source").chroot, "/a");
        let error = parse(CONTROLLER).expect_err("no ZooKeeper");
        assert!(error.contains("zookeeper.connect is missing"), "{error}");
        let broker = "broker.id=1\nzookeeper.connect=zk\nzookeeper.metadata.migration.enable=true";
        let error = parse(broker).expect_err("a broker");
        assert!(error.contains("brokers need no setting"), "{error}");
    }
}
