//! Tests of SASL settings.

#![allow(clippy::too_many_lines, reason = "tests")]

use authentication::Hash;

use super::*;
use crate::broker::dynamic_security::tests::with_security;
use crate::{BrokerConfig, Properties, SigningKeys};

const BASE_PROPERTIES: &str = "listeners=CLIENTS://:9092,INSIDE://:9094\n\
                    listener.security.protocol.map=CLIENTS:SASL_PLAINTEXT,INSIDE:PLAINTEXT\n\
                    inter.broker.listener.name=INSIDE\n";
const PLAIN: &str = "sasl.enabled.mechanisms=PLAIN\n\
                     listener.name.clients.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule \
                     required user_alice=\"hunter2\";\n";
/// A broker whose inter-broker listener uses SASL.
const INTER_BROKER: &str = "broker.id=1\n\
                            zookeeper.connect=zk:2181\n\
                            listeners=SASL_PLAINTEXT://:9092\n\
                            security.inter.broker.protocol=SASL_PLAINTEXT\n";
const SCRAM: &str = "sasl.enabled.mechanisms=SCRAM-SHA-512\n\
                     sasl.mechanism.inter.broker.protocol=SCRAM-SHA-512\n\
                     listener.name.sasl_plaintext.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule \
                     required username=\"node\" password=\"hunter2\";\n";

fn parse_config(text: &str) -> Result<BrokerConfig, Vec<ConfigError>> {
    let properties = Properties::parse(text).expect("properties");
    BrokerConfig::from_properties(&properties, "box").map(|(config, _)| config)
}

#[test]
fn sasl_settings_apply_from_file_and_dynamically() {
    let config = parse_config(&format!("{BASE_PROPERTIES}{PLAIN}")).expect("accepted");
    let clients = &config.sasl["CLIENTS"];
    assert_eq!(clients.mechanisms, [Mechanism::Plain]);
    assert_eq!(clients.users["alice"].0, "hunter2");
    assert_eq!(clients.client_credentials, None);
    assert!(clients.session_lifetimes.is_empty());
    assert!(!config.sasl.contains_key("INSIDE"));
    assert!(!format!("{config:?}").contains("hunter2"));

    let limited = format!(
        "{BASE_PROPERTIES}{PLAIN}connections.max.reauth.ms=60000\n\
         listener.name.clients.plain.connections.max.reauth.ms=5000\n"
    );
    let config = parse_config(&limited).expect("accepted");
    let limit = Duration::from_secs(5);
    assert_eq!(
        config.sasl["CLIENTS"].session_lifetimes[&Mechanism::Plain],
        limit
    );

    let dynamic = [
        (
            "listener.name.clients.sasl.enabled.mechanisms",
            "SCRAM-SHA-256,PLAIN",
        ),
        (
            "listener.name.clients.plain.sasl.jaas.config",
            "org.apache.kafka.common.security.plain.PlainLoginModule required user_bob=\"x\";",
        ),
    ];
    let changed = with_security(&config, &dynamic).expect("valid");
    let clients = &changed.sasl["CLIENTS"];
    let scram = Mechanism::Scram(Hash::Sha256);
    assert_eq!(clients.mechanisms, [scram, Mechanism::Plain]);
    assert_eq!(clients.users.keys().collect::<Vec<_>>(), ["bob"]);
    assert!(with_security(&config, &[("sasl.enabled.mechanisms", "NTLM")]).is_err());
}

#[test]
fn inter_broker_credentials_come_from_listener_login_module() {
    let config = parse_config(&format!("{INTER_BROKER}{SCRAM}")).expect("accepted");
    let credentials = config.sasl["SASL_PLAINTEXT"]
        .client_credentials
        .as_ref()
        .expect("a login");
    assert_eq!(
        (&*credentials.user, &*credentials.password.0),
        ("node", "hunter2")
    );
    assert_eq!(credentials.mechanism, Mechanism::Scram(Hash::Sha512));

    // Switching the mechanism requires a login module for the new one.
    let dynamic = [
        ("sasl.enabled.mechanisms", "SCRAM-SHA-256"),
        ("sasl.mechanism.inter.broker.protocol", "SCRAM-SHA-256"),
        (
            "listener.name.sasl_plaintext.scram-sha-256.sasl.jaas.config",
            "org.apache.kafka.common.security.scram.ScramLoginModule required username=\"other\" \
             password=\"x\";",
        ),
    ];
    let changed = with_security(&config, &dynamic).expect("valid");
    let credentials = changed.sasl["SASL_PLAINTEXT"].client_credentials.as_ref();
    assert_eq!(
        credentials.map(|credentials| &*credentials.user),
        Some("other")
    );
}

#[test]
fn oauthbearer_requires_keys_audience_and_issuer() {
    let tokens = "sasl.enabled.mechanisms=OAUTHBEARER\n\
        sasl.oauthbearer.jwks.endpoint.url=file:///etc/keys.json\n\
        listener.name.clients.oauthbearer.sasl.oauthbearer.expected.audience=kafka, other\n\
        listener.name.clients.sasl.oauthbearer.expected.issuer=https://login\n\
        listener.name.clients.oauthbearer.sasl.server.callback.handler.class=org.apache.kafka.common.security.oauthbearer.OAuthBearerValidatorCallbackHandler\n\
        sasl.oauthbearer.clock.skew.seconds=5\n\
        sasl.oauthbearer.sub.claim.name=client\n";
    let config = parse_config(&format!("{BASE_PROPERTIES}{tokens}")).expect("accepted");
    let token_config = config.sasl["CLIENTS"].tokens.as_ref().expect("tokens");
    assert_eq!(
        token_config.keys,
        SigningKeys::File("/etc/keys.json".into())
    );
    assert_eq!(token_config.rules.audiences, ["kafka", "other"]);
    assert_eq!(token_config.rules.issuer.as_deref(), Some("https://login"));
    assert_eq!(token_config.rules.clock_skew, Duration::from_secs(5));
    assert_eq!(token_config.rules.name_claim, "client");

    let any = tokens
        .replace(
            "sasl.oauthbearer.expected.audience=kafka, other",
            "sasl.oauthbearer.allow.unverified.audience=true",
        )
        .replace(
            "sasl.oauthbearer.expected.issuer=https://login",
            "sasl.oauthbearer.allow.unverified.issuer=true",
        );
    let config = parse_config(&format!("{BASE_PROPERTIES}{any}")).expect("accepted");
    let token_config = config.sasl["CLIENTS"].tokens.as_ref().expect("tokens");
    assert!(token_config.rules.audiences.is_empty() && token_config.rules.issuer.is_none());

    for (original, replacement, expected) in [
        ("file:///etc/keys.json", "", "url is missing"),
        (
            "file:///etc/keys.json",
            "https://login/keys",
            "does not allow this URL",
        ),
        (
            "file:///etc/keys.json",
            "ftp://login/keys",
            "begins with https://",
        ),
        ("=kafka, other", "=", "expected.audience is missing"),
        ("=https://login", "=", "expected.issuer is missing"),
        (
            "=5\n",
            "=5\nsasl.oauthbearer.jwt.validator.class=com.example.Any\n",
            "Java class",
        ),
        (
            "OAuthBearerValidatorCallbackHandler",
            "OAuthBearerUnsecuredValidatorCallbackHandler",
            "Java class",
        ),
    ] {
        let errors = parse_config(&format!(
            "{BASE_PROPERTIES}{}",
            tokens.replace(original, replacement)
        ))
        .expect_err(expected);
        let is_reported = errors
            .iter()
            .any(|error| error.to_string().contains(expected));
        assert!(is_reported, "{expected}: {errors:?}");
    }
    let inter_broker =
        format!("{INTER_BROKER}{tokens}sasl.mechanism.inter.broker.protocol=OAUTHBEARER\n");
    let inter_broker = inter_broker.replace("clients", "sasl_plaintext");
    let module = "listener.name.sasl_plaintext.oauthbearer.sasl.jaas.config=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule \
                  required clientId=\"node\" clientSecret=\"hunter2\";\n";
    let tokens = "org.apache.kafka.sasl.oauthbearer.allowed.urls=https://login/token\n\
        sasl.oauthbearer.token.endpoint.url=https://login/token\n";
    for (more, expected) in [
        (String::new(), "sasl.jaas.config is missing"),
        (module.to_owned(), "token.endpoint.url is missing"),
        (
            format!("{tokens}{}", module.replace("clientSecret", "x")),
            "clientSecret",
        ),
        (
            format!("{tokens}{module}sasl.oauthbearer.jwt.retriever.class=com.example.Any\n"),
            "a client id and its secret only",
        ),
    ] {
        let errors = parse_config(&format!("{inter_broker}{more}")).expect_err(expected);
        assert!(errors[0].to_string().contains(expected), "{errors:?}");
    }
    let config = parse_config(&format!("{inter_broker}{module}{tokens}")).expect("accepted");
    let endpoint = config.sasl["SASL_PLAINTEXT"].token_endpoint.as_ref();
    assert_eq!(endpoint.map(|endpoint| &*endpoint.client_id), Some("node"));
    assert!(!format!("{config:?}").contains("hunter2"));
}

#[test]
fn missing_empty_or_conflicting_sasl_settings_are_rejected() {
    let jaas = "listener.name.clients.plain.sasl.jaas.config=";
    let module = "org.apache.kafka.common.security.plain.PlainLoginModule required";
    let clients = |more: &str| format!("{BASE_PROPERTIES}{more}");
    let cases = [
        (clients(""), "its default is GSSAPI"),
        (clients("sasl.enabled.mechanisms=GSSAPI"), "Kerberos"),
        (clients("sasl.enabled.mechanisms="), "GSSAPI"),
        (clients("sasl.enabled.mechanisms=,"), "needs a mechanism"),
        (
            clients("sasl.enabled.mechanisms=PLAIN,NTLM"),
            "no such mechanism",
        ),
        (
            clients("sasl.enabled.mechanisms=PLAIN"),
            "plain.sasl.jaas.config is missing",
        ),
        (
            clients(&format!(
                "sasl.enabled.mechanisms=PLAIN\nsasl.jaas.config={module} user_a=\"hunter2\";"
            )),
            "plain.sasl.jaas.config is missing",
        ),
        (
            clients(&format!(
                "sasl.enabled.mechanisms=PLAIN\n{jaas}{module} user_a=\"\";"
            )),
            "empty password",
        ),
        (
            clients(&format!(
                "sasl.enabled.mechanisms=PLAIN\n{jaas}{module} user_a=\"hunter2"
            )),
            "quotation mark",
        ),
        (
            clients(&format!(
                "sasl.enabled.mechanisms=PLAIN\n{jaas}com.example.Ldap required \
                 user_a=\"hunter2\";"
            )),
            "names com.example.Ldap",
        ),
        (
            clients(&format!(
                "{PLAIN}listener.name.clients.plain.sasl.server.callback.handler.class=com.\
                 example.Ldap"
            )),
            "Java class",
        ),
        (
            clients(&format!(
                "{PLAIN}listener.name.clients.connections.max.reauth.ms=soon"
            )),
            "milliseconds",
        ),
        (INTER_BROKER.to_owned(), "GSSAPI"),
        (
            format!(
                "{INTER_BROKER}{}",
                SCRAM.replace(
                    "inter.broker.protocol=SCRAM-SHA-512",
                    "inter.broker.protocol=SCRAM-SHA-256"
                )
            ),
            "scram-sha-256.sasl.jaas.config is missing",
        ),
        (
            format!(
                "{INTER_BROKER}{}",
                SCRAM.replace("password=\"hunter2\"", "")
            ),
            "has no password",
        ),
        (
            format!(
                "{INTER_BROKER}{}",
                SCRAM.replace("mechanisms=SCRAM-SHA-512", "mechanisms=SCRAM-SHA-256")
            ),
            "does not have it",
        ),
    ];
    for (file, expected) in cases {
        let errors = parse_config(&file).expect_err(expected);
        let messages: Vec<String> = errors.iter().map(ToString::to_string).collect();
        let messages = messages.join("\n");
        assert!(messages.contains(expected), "{file}: {messages}");
        assert!(!messages.contains("hunter2"), "{messages}");
    }
}

fn warnings_of(text: &str) -> Vec<String> {
    let properties = Properties::parse(text).expect("properties");
    let (_, warnings) = BrokerConfig::from_properties(&properties, "box").expect("accepted");
    warnings.iter().map(ToString::to_string).collect()
}

#[test]
fn plain_without_users_causes_warning() {
    let file = format!(
        "{BASE_PROPERTIES}{}",
        PLAIN.replace("user_alice=\"hunter2\"", "")
    );
    assert!(
        parse_config(&file).expect("accepted").sasl["CLIENTS"]
            .users
            .is_empty()
    );
    let warnings = warnings_of(&file);
    assert!(
        matches!(&warnings[..], [only] if only.contains("no client can log in with PLAIN")),
        "{warnings:?}"
    );
}

#[test]
fn inter_broker_listener_error_is_reported_once() {
    let plain = "sasl.enabled.mechanisms=PLAIN\nsasl.mechanism.inter.broker.protocol=PLAIN";
    let errors = parse_config(&format!("{INTER_BROKER}{plain}")).expect_err("no login module");
    assert_eq!(errors.len(), 1, "{errors:?}");
    assert!(errors[0].remedy.contains("java.security.auth.login.config"));
}

#[test]
fn kerberos_settings_are_ignored_unless_gssapi_is_enabled() {
    let kerberos = "sasl.kerberos.service.name=kafka\n\
                    sasl.mechanism.inter.broker.protocol=GSSAPI\n\
                    listener.name.clients.gssapi.sasl.jaas.config=com.sun.security.auth.module.Krb5LoginModule \
                    required useKeyTab=true;\n";
    // GSSAPI is the default for all listeners.
    for global_setting in ["", "sasl.enabled.mechanisms=GSSAPI\n"] {
        let file =
            format!("{BASE_PROPERTIES}{kerberos}{global_setting}listener.name.clients.{PLAIN}");
        let warnings = warnings_of(&file);
        assert_eq!(warnings.len(), 2, "{warnings:?}");
        assert!(
            warnings
                .iter()
                .all(|it| it.contains("has no effect") && it.contains("Kerberos"))
        );
        let errors = parse_config(&format!("{BASE_PROPERTIES}{kerberos}{global_setting}"))
            .expect_err("GSSAPI is enabled");
        assert!(errors[0].reason.contains("Kerberos"), "{errors:?}");
    }
}

#[test]
fn built_in_oauth_classes_cause_no_warning() {
    let tokens = "sasl.enabled.mechanisms=OAUTHBEARER\n\
         sasl.oauthbearer.jwks.endpoint.url=file:///keys.json\n\
         sasl.oauthbearer.expected.audience=kafka\n\
         sasl.oauthbearer.expected.issuer=login\n";
    for prefix in ["", "listener.name.clients.oauthbearer."] {
        for (validator, login) in TOKEN_HANDLERS.into_iter().zip(LOGIN_HANDLERS) {
            let file = format!(
                "{BASE_PROPERTIES}{tokens}{prefix}{SERVER_HANDLER}={validator}\n{prefix}{LOGIN_HANDLER}={login}"
            );
            assert_eq!(warnings_of(&file), [""; 0]);
        }
        let custom = format!("{BASE_PROPERTIES}{tokens}{prefix}{LOGIN_HANDLER}=com.example.Login");
        assert_eq!(warnings_of(&custom).len(), 1);
    }
}
