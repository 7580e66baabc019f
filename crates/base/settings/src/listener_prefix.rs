//! Security settings whose `listener.name.NAME.` prefix matches no listener of the node.

use std::collections::BTreeSet;

use crate::broker::BrokerConfig;
use crate::broker::dynamic_security::{applies_to_listener, security_setting};
use crate::error::{ConfigError, Warning};
use crate::jvm::CRL;
use crate::listeners::protocol_of;
use crate::read::SettingsReader;

const PREFIX: &str = "listener.name.";

/// Reports per-listener security settings in the properties file that apply to no listener.
///
/// Most cause only a warning, because nodes with different listeners often share a file. It is an
/// error if ignoring the setting would make the node accept certificates that it should reject.
pub(crate) fn check_listener_prefixes(
    config: &BrokerConfig,
    read: &SettingsReader<'_, '_>,
    warnings: &mut Vec<Warning>,
    errors: &mut Vec<ConfigError>,
) {
    let names = config.listeners.iter().map(|listener| &listener.name);
    let names = names.chain(&config.controller_listener_names);
    let names = names.chain([&config.inter_broker_listener_name]);
    let names: BTreeSet<String> = names.map(|name| name.to_lowercase()).collect();
    for (key, value) in read.static_settings {
        let lower_case = key.to_lowercase();
        let Some(setting) = security_setting(&lower_case) else {
            continue;
        };
        // The listener name, followed by the mechanism for some SASL settings.
        let scope = lower_case.strip_prefix(PREFIX);
        let Some(scope) = scope.and_then(|it| it.strip_suffix(setting.name)?.strip_suffix('.'))
        else {
            continue;
        };
        let is_known = match setting.name {
            CRL => names.contains(scope),
            _ => names.iter().any(|it| applies_to_listener(&lower_case, it)),
        };
        let reason = match is_known {
            true if *key == lower_case => continue,
            true => format!("the key must be in lower case. Rename it to {lower_case}"),
            false => format!(
                "its prefix matches no listener of this node ({})",
                Vec::from_iter(names.iter().map(String::as_str)).join(", ")
            ),
        };
        let is_error = match setting.name {
            _ if value.is_empty() => false,
            CRL => *key != lower_case || !may_be_broker_listener(config, read, scope),
            "ssl.truststore.location" | "ssl.truststore.certificates" => {
                let tls = config.tls.get(&scope.to_uppercase());
                tls.is_some_and(|tls| tls.uses.connects && tls.trust.is_none())
            }
            _ => false,
        };
        if is_error {
            errors.push(ConfigError::new(
                key,
                None,
                format!("{key} would be ignored: {reason}"),
            ));
        } else if warnings.iter().all(|warning| warning.key != *key) {
            warnings.push(Warning::no_effect(key, &reason));
        }
    }
}

/// Returns whether `name` may be a broker's listener: this is a controller-only node, and the
/// protocol map contains the name. The brokers validate the settings of such a listener.
fn may_be_broker_listener(
    config: &BrokerConfig,
    read: &SettingsReader<'_, '_>,
    name: &str,
) -> bool {
    let map = read.required("listener.security.protocol.map");
    !config.roles.broker && matches!(protocol_of(name, &map), Ok(Some(_)))
}

#[cfg(test)]
mod tests {
    use crate::{BrokerConfig, ConfigReport, Properties};

    const CRL: &str = "highwater.ssl.crl.location";
    const SHARED_PROPERTIES: &str = "node.id=1\n\
                          controller.listener.names=CONTROLLER\n\
                          inter.broker.listener.name=INSIDE\n\
                          ssl.keystore.location=a\n\
                          listener.security.protocol.map=CLIENT:SSL,INSIDE:SSL,CONTROLLER:SSL,SSL:SSL\n";
    const BROKER: &str =
        "process.roles=broker\ncontroller.quorum.voters=2@a:3\nlisteners=CLIENT://:1,INSIDE://:2";
    const CONTROLLER: &str =
        "process.roles=controller\ncontroller.quorum.voters=1@a:3\nlisteners=CONTROLLER://:3";

    fn check_with_key(node: &str, key: &str) -> ConfigReport {
        let text = format!("{SHARED_PROPERTIES}{node}\nlistener.name.{key}=required");
        BrokerConfig::check(&Properties::parse(&text).expect("properties"), "box")
    }

    #[test]
    fn security_setting_with_wrong_listener_prefix_causes_warning() {
        for (key, expected) in [
            (
                "CLIENT.ssl.client.auth",
                "listener.name.client.ssl.client.auth",
            ),
            (
                "client.PLAIN.sasl.jaas.config",
                "listener.name.client.plain.sasl.jaas.config",
            ),
            (
                "clients.ssl.truststore.location",
                "client, controller, inside",
            ),
            (
                "clients.plain.sasl.jaas.config",
                "client, controller, inside",
            ),
            ("clients.ssl.provider", "has no effect"),
        ] {
            let report = check_with_key(BROKER, key);
            assert_eq!(report.errors, [], "{key}");
            let [warning] = &report.warnings[..] else {
                panic!("{key}: {:?}", report.warnings);
            };
            assert!(warning.ignored_reason().is_some(), "{warning}");
            assert!(warning.to_string().contains(expected), "{warning}");
        }
    }

    #[test]
    fn settings_of_listeners_in_use_cause_no_warning() {
        for (node, name) in [
            (BROKER, "client"),
            (BROKER, "controller"),
            (CONTROLLER, "inside"),
        ] {
            for key in [CRL, "ssl.truststore.location", "plain.sasl.jaas.config"] {
                let report = check_with_key(node, &format!("{name}.{key}"));
                assert_eq!((report.errors, report.warnings), (vec![], vec![]));
            }
        }
    }

    #[test]
    fn crl_setting_with_wrong_listener_prefix_is_rejected() {
        for (node, name) in [
            (BROKER, "CLIENT"),
            (BROKER, "clients"),
            (BROKER, "ssl"),
            (BROKER, "client.plain"),
            (CONTROLLER, "CLIENT"),
            (CONTROLLER, "clients"),
        ] {
            let errors = check_with_key(node, &format!("{name}.{CRL}")).errors;
            let key = format!("listener.name.{name}.{CRL}");
            assert!(
                matches!(&errors[..], [only] if only.to_string().contains(&key)),
                "{key}"
            );
        }
    }

    #[test]
    fn controller_accepts_crl_of_broker_listener() {
        let report = check_with_key(CONTROLLER, &format!("client.{CRL}"));
        assert_eq!((report.errors, report.warnings.len()), (vec![], 1));
    }

    #[test]
    fn upper_case_listener_prefix_is_rejected_if_it_leaves_no_trust_store() {
        let key = "INSIDE.ssl.truststore.location";
        assert_eq!(check_with_key(BROKER, key).errors.len(), 1);
        let report = check_with_key(&format!("{BROKER}\nssl.truststore.location=b"), key);
        assert_eq!((report.errors, report.warnings.len()), (vec![], 1));
    }
}
