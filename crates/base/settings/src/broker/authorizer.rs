//! Settings of the ACL authorizer.

use std::collections::BTreeSet;

use types::Principal;

use crate::error::ConfigError;
use crate::read::SettingsReader;

const CLASS_KEY: &str = "authorizer.class.name";
const SUPER_USERS: &str = "super.users";
const ALLOW_IF_NO_ACL: &str = "allow.everyone.if.no.acl.found";
/// Kafka's KRaft authorizer, which stores ACLs in the cluster metadata.
const STANDARD_AUTHORIZER: &str = "org.apache.kafka.metadata.authorizer.StandardAuthorizer";
/// Kafka's ZooKeeper-mode authorizer, which stores ACLs in znodes.
const ACL_AUTHORIZER: &str = "kafka.security.authorizer.AclAuthorizer";
/// Makes Kafka's `AclAuthorizer` use a different ZooKeeper ensemble, which is not supported.
const AUTHORIZER_ZOOKEEPER_URL: &str = "authorizer.zookeeper.url";

const ZOOKEEPER_CONNECT: &str = "zookeeper.connect";

/// Selects a custom mapping from clients to principals.
const PRINCIPAL_BUILDER: &str = "principal.builder.class";
const DEFAULT_BUILDER: &str =
    "org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder";

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AuthorizerConfig {
    pub super_users: BTreeSet<Principal>,
    pub allow_everyone_if_no_acl_found: bool,
}

/// Reads the authorizer settings. An unsupported authorizer is an error, because ignoring it would
/// grant access to everyone.
pub(crate) fn read_authorizer(
    read: &SettingsReader<'_, '_>,
    is_zookeeper_mode: bool,
    errors: &mut Vec<ConfigError>,
) -> Option<AuthorizerConfig> {
    let class = read.static_text(CLASS_KEY)?;
    let (expected, reason) = match (is_zookeeper_mode, class) {
        (true, STANDARD_AUTHORIZER) => (
            ACL_AUTHORIZER,
            "It is for clusters in KRaft mode, and zookeeper.connect keeps this one in ZooKeeper",
        ),
        (true, _) => (ACL_AUTHORIZER, "Highwater has no such authorizer"),
        (false, ACL_AUTHORIZER) => (
            STANDARD_AUTHORIZER,
            "It is for clusters that are kept in ZooKeeper, and zookeeper.connect is missing",
        ),
        (false, _) => (STANDARD_AUTHORIZER, "Highwater has no such authorizer"),
    };
    if class != expected {
        let error = ConfigError::new(CLASS_KEY, Some(class), reason);
        errors.push(error.remedy(format!("Set {CLASS_KEY}={expected}")));
    }
    let url = read
        .static_settings
        .get(AUTHORIZER_ZOOKEEPER_URL)
        .map(String::as_str);
    if let Some(url) = url.filter(|it| Some(it.trim()) != read.static_text(ZOOKEEPER_CONNECT)) {
        let reason = "ACLs are kept where zookeeper.connect points";
        let error = ConfigError::new(AUTHORIZER_ZOOKEEPER_URL, Some(url), reason);
        errors.push(error.remedy(format!(
            "Remove {AUTHORIZER_ZOOKEEPER_URL}, and copy the ACLs"
        )));
    }
    // Ignoring a custom principal builder would make existing ACLs match the wrong clients.
    let builders = read.static_settings.iter().filter(|(name, value)| {
        name.ends_with(PRINCIPAL_BUILDER) && !value.is_empty() && *value != DEFAULT_BUILDER
    });
    errors.extend(builders.map(|(name, value)| {
        let reason = "Clients are named as Kafka does by default";
        ConfigError::new(name, Some(value.as_str()), reason).remedy(format!("Remove {name}"))
    }));
    Some(AuthorizerConfig {
        super_users: super_users(read, errors),
        allow_everyone_if_no_acl_found: read.boolean(ALLOW_IF_NO_ACL),
    })
}

fn super_users(
    read: &SettingsReader<'_, '_>,
    errors: &mut Vec<ConfigError>,
) -> BTreeSet<Principal> {
    let text = read.static_text(SUPER_USERS).unwrap_or_default();
    let names = text.split(';').map(str::trim);
    let mut users = BTreeSet::new();
    for name in names.filter(|name| !name.is_empty()) {
        match name.parse() {
            Ok(user) => {
                users.insert(user);
            }
            Err(_) => errors.push(
                ConfigError::new(SUPER_USERS, Some(name), "Expected TYPE:NAME")
                    .remedy(format!("Write {SUPER_USERS}=User:{name}")),
            ),
        }
    }
    users
}

#[cfg(test)]
mod tests {
    use crate::{BrokerConfig, Properties};

    fn parse_config(text: &str) -> Result<BrokerConfig, String> {
        let properties = Properties::parse(text).expect("well formed");
        let checked = BrokerConfig::from_properties(&properties, "box");
        checked
            .map(|(config, _)| config)
            .map_err(|errors| errors.iter().map(ToString::to_string).collect())
    }

    #[test]
    fn standard_authorizer_settings_are_read_only_if_enabled() {
        let class = super::STANDARD_AUTHORIZER;
        let text = format!("authorizer.class.name={class}\nsuper.users=User:a;User:CN=b,O=c");
        let config = parse_config(&text)
            .expect("accepted")
            .authorizer
            .expect("one");
        let users: Vec<_> = config.super_users.iter().map(ToString::to_string).collect();
        assert_eq!(users, ["User:CN=b,O=c", "User:a"]);
        assert!(!config.allow_everyone_if_no_acl_found);
        let text = format!("authorizer.class.name={class}\nallow.everyone.if.no.acl.found=true");
        let config = parse_config(&text)
            .expect("accepted")
            .authorizer
            .expect("one");
        assert!(config.allow_everyone_if_no_acl_found);
        assert_eq!(
            parse_config("super.users=User:a")
                .expect("accepted")
                .authorizer,
            None
        );
    }

    #[test]
    fn zookeeper_mode_accepts_acl_authorizer_on_same_ensemble() {
        let kafka_config = "broker.id=1\n\
                        zookeeper.connect=zk/a\n\
                        authorizer.class.name=kafka.security.authorizer.AclAuthorizer\n";
        for more in ["", "authorizer.zookeeper.url=zk/a"] {
            let config = parse_config(&format!("{kafka_config}{more}")).expect("accepted");
            assert!(config.authorizer.is_some());
        }
        let error = parse_config(&format!("{kafka_config}authorizer.zookeeper.url=other"));
        let error = error.expect_err("another ensemble");
        assert!(error.contains("where zookeeper.connect points"), "{error}");
    }

    #[test]
    fn unsupported_authorizer_settings_are_rejected() {
        let standard = format!("authorizer.class.name={}\n", super::STANDARD_AUTHORIZER);
        for (text, expected_message) in [
            ("authorizer.class.name=a.B", "has no such authorizer"),
            (
                "authorizer.class.name=kafka.security.authorizer.AclAuthorizer",
                "StandardAuthorizer",
            ),
            (&format!("{standard}super.users=alice"), "User:alice"),
            (
                &format!("{standard}principal.builder.class=a.B"),
                "Remove principal.builder.class",
            ),
            (
                &format!("{standard}broker.id=1\nzookeeper.connect=zk"),
                "Set authorizer.class.name=kafka.security.authorizer.AclAuthorizer",
            ),
        ] {
            let error = parse_config(text).expect_err(text);
            assert!(error.contains(expected_message), "{error}");
        }
    }
}
