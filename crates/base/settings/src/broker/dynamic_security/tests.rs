//! Tests of dynamic TLS and SASL settings.

use std::path::Path;

use super::*;

const JAAS: &str = "listener.name.clients.plain.sasl.jaas.config";
const PLAIN: &str = "org.apache.kafka.common.security.plain.PlainLoginModule required";

struct FakeHost;

impl HostEnvironment for FakeHost {
    fn file(&self, _: &Path) -> Result<String, String> {
        Err("no such file".to_owned())
    }

    fn variable(&self, name: &str) -> Option<String> {
        match name {
            "SECRET" => Some("hunter2".to_owned()),
            "EMPTY" => Some(String::new()),
            _ => None,
        }
    }
}

/// Returns `config` with dynamic security settings applied to all listeners.
pub(crate) fn with_security(
    config: &BrokerConfig,
    dynamic: &[(&str, &str)],
) -> Result<BrokerConfig, String> {
    let dynamic = dynamic.iter().map(|it| (it.0.to_owned(), it.1.to_owned()));
    let dynamic = dynamic.collect();
    let mut changed = config.clone();
    for listener in config.secured_listeners() {
        let settings = config.listener_settings(&listener, &dynamic, &FakeHost);
        changed.set_listener_settings(&listener, settings.map_err(|it| format!("{it:?}"))?);
    }
    Ok(changed)
}

fn config(more: &str) -> BrokerConfig {
    let text = format!(
        "listeners=CLIENTS://:9092,INSIDE://:9094\n\
         listener.security.protocol.map=CLIENTS:SASL_SSL,INSIDE:PLAINTEXT\n\
         inter.broker.listener.name=INSIDE\n\
         ssl.keystore.location=a\n\
         sasl.enabled.mechanisms=PLAIN\n\
         {JAAS}={PLAIN} user_a=\"x\";\n\
         config.providers=env\n\
         config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider\n\
         {more}"
    );
    let properties = Properties::parse(&text).expect("properties");
    let config = BrokerConfig::from_properties(&properties, "box");
    config.expect("valid").0
}

#[test]
fn security_keys_are_recognized_with_and_without_prefix() {
    for (key, is_security, is_password) in [
        ("ssl.client.auth", true, false),
        ("listener.name.a.ssl.key.password", true, true),
        ("listener.name.a.b.ssl.keystore.key", true, true),
        (JAAS, true, true),
        ("listener.name.a.connections.max.reauth.ms", true, false),
        ("listener.name.ssl.max.connections", false, false),
        ("zookeeper.ssl.keystore.password", false, false),
    ] {
        assert_eq!(security_setting(key).is_some(), is_security, "{key}");
        assert_eq!(is_security_password(key), is_password, "{key}");
    }
    assert!(applies_to_listener(JAAS, "CLIENTS"));
    assert!(!applies_to_listener(JAAS, "CLIENT"));
    assert!(applies_to_listener("ssl.client.auth", "CLIENT"));
}

#[test]
fn references_in_passwords_are_resolved() {
    let jaas = format!("{PLAIN} user_b=\"${{env:SECRET}}\";");
    let dynamic = [(JAAS, &*jaas), ("ssl.key.password", "${env:SECRET}")];
    let changed = with_security(&config(""), &dynamic).expect("valid");
    assert!(changed.sasl["CLIENTS"].users["b"].matches("hunter2"));
    let password = changed.tls["CLIENTS"].key_password.as_ref();
    assert!(password.is_some_and(|it| it.matches("hunter2")));
}

#[test]
fn unresolved_dynamic_reference_is_rejected() {
    for (value, reason) in [
        ("${env:MISSING}", "cannot be resolved"),
        ("${env:EMPTY}", "cannot be resolved"),
        ("${vault:a:b}", "not defined"),
        ("${env:SECRET}${vault:a}", "not defined"),
    ] {
        let error = with_security(&config(""), &[("ssl.key.password", value)]).expect_err(value);
        assert!(error.contains(reason), "{error}");
    }
    assert!(with_security(&config(""), &[("ssl.key.password", "a${b}:${")]).is_ok());
}

#[test]
fn provider_restrictions_apply_to_dynamic_values() {
    for restriction in [
        "org.apache.kafka.automatic.config.providers=none",
        "config.providers.env.param.allowlist.pattern=KAFKA_.*",
    ] {
        let dynamic = [("ssl.key.password", "${env:SECRET}")];
        assert!(
            with_security(&config(restriction), &dynamic).is_err(),
            "{restriction}"
        );
    }
}

#[test]
fn errors_do_not_quote_resolved_values() {
    for (key, value) in [
        (JAAS, "${env:SECRET}".to_owned()),
        (JAAS, "${env:SECRET} required;".to_owned()),
        (JAAS, format!("{PLAIN} ${{env:SECRET}};")),
        (JAAS, format!("{PLAIN} user_${{env:SECRET}}=\"\";")),
        ("sasl.enabled.mechanisms", "${env:SECRET}".to_owned()),
        ("ssl.keystore.location", "${env:SECRET}".to_owned()),
    ] {
        let error = with_security(&config(""), &[(key, &value)]).expect_err(&value);
        assert!(error.contains(key) && !error.contains("hunter2"), "{error}");
    }
}
