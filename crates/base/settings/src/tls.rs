//! The TLS settings of a listener: `ssl.*`, overridden by `listener.name.NAME.ssl.*`.

use std::path::PathBuf;

use authentication::{NameRules, Secret};

use crate::error::{ConfigError, Warning};
use crate::jvm::{DEFAULT_TRUST_STORE, DEFAULT_TRUST_STORE_PASSWORD};
use crate::listener_reader::ListenerReader;
use crate::read::SettingsReader;
use crate::setting::list;
use crate::table::broker_setting;

const KEY_STORE: &str = "ssl.keystore.location";
const KEY: &str = "ssl.keystore.key";
const CHAIN: &str = "ssl.keystore.certificate.chain";
const TRUST_STORE: &str = "ssl.truststore.location";
const TRUST_CERTIFICATES: &str = "ssl.truststore.certificates";
const CLIENT_AUTH: &str = "ssl.client.auth";
const KEY_STORE_TYPE: &str = "ssl.keystore.type";
const TRUST_STORE_TYPE: &str = "ssl.truststore.type";
/// Supported store types. As in Java, the actual format is detected from the content.
pub(crate) const STORE_TYPES: [&str; 3] = ["PKCS12", "JKS", "PEM"];
const MAPPING_RULES_KEY: &str = "ssl.principal.mapping.rules";
const PROTOCOLS_KEY: &str = "ssl.enabled.protocols";

/// The source of a listener's private key and certificate chain.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum KeySource {
    /// `ssl.keystore.location`.
    File(PathBuf),
    /// `ssl.keystore.key` and `ssl.keystore.certificate.chain`, as PEM.
    Pem { key: Secret, chain: String },
}

/// The source of a listener's trusted CA certificates.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum TrustSource {
    /// `ssl.truststore.location`.
    File(PathBuf),
    /// `ssl.truststore.certificates`, as PEM.
    Text(String),
}

/// `ssl.client.auth`: whether clients must present a certificate.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ClientAuth {
    /// No certificate is requested.
    None,
    /// A certificate is optional.
    Requested,
    Required,
}

/// How a node uses a TLS listener name.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct TlsUses {
    /// Whether this node opens the listener.
    pub accepts: bool,
    /// Whether this node connects to the listener on other nodes.
    pub connects: bool,
    /// Whether clients authenticate with SASL. If so, `ssl.client.auth` applies only with this
    /// listener's prefix.
    pub has_sasl: bool,
}

/// Which names in the certificate of an inter-broker or controller listener may be changed
/// dynamically.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct AllowedChanges {
    /// `ssl.allow.dn.changes`.
    pub subject: bool,
    /// `ssl.allow.san.changes`.
    pub alternative_names: bool,
}

/// The TLS settings of one listener name.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TlsConfig {
    pub uses: TlsUses,
    /// `ssl.keystore.*`. Always set if this node opens the listener.
    pub keys: Option<KeySource>,
    pub key_store_password: Option<Secret>,
    pub key_password: Option<Secret>,
    /// `ssl.truststore.…` or `javax.net.ssl.trustStore`. `None` selects the machine's CAs, which
    /// never authenticate clients.
    pub trust: Option<TrustSource>,
    pub trust_store_password: Option<Secret>,
    /// `highwater.ssl.crl.location`.
    pub crl_location: Option<PathBuf>,
    pub client_auth: ClientAuth,
    /// Whether `ssl.enabled.protocols` includes TLSv1.2.
    pub allows_1_2: bool,
    /// Whether `ssl.enabled.protocols` includes TLSv1.3.
    pub allows_1_3: bool,
    /// `ssl.cipher.suites`. Empty means all supported suites.
    pub cipher_suites: Vec<String>,
    /// Whether host names are verified, which is the case unless
    /// `ssl.endpoint.identification.algorithm` is empty.
    pub verifies_host: bool,
    /// `ssl.allow.dn.changes` and `ssl.allow.san.changes`.
    pub allowed_changes: AllowedChanges,
    /// `ssl.principal.mapping.rules`: maps certificate subjects to principal names.
    pub names: NameRules,
}

/// Reads the TLS settings of a listener. Returns `None` if they are invalid.
pub(crate) fn read_listener(
    read: &SettingsReader<'_, '_>,
    name: &str,
    uses: TlsUses,
    errors: &mut Vec<ConfigError>,
) -> Option<TlsConfig> {
    let listener = ListenerReader::new(read, name);
    let error_count = errors.len();
    check_values(&listener, errors);
    let keys = read_key_source(&listener, errors);
    if uses.accepts && keys.is_none() && errors.len() == error_count {
        let reason = format!("Listener {name} needs a private key and a certificate");
        errors.push(ConfigError::new(KEY_STORE, None, reason).remedy(format!(
            "Set {KEY_STORE} to a PKCS12, JKS or PEM file, and ssl.keystore.password if it is \
             encrypted"
        )));
    }
    let (trust, trust_store_password) = read_trust_source(&listener, errors);
    let client_auth = match client_auth(&listener, uses) {
        configured if trust.is_some() || !uses.accepts => configured,
        configured => client_auth_without_trust_store(&listener, name, configured, errors),
    };
    let versions = listener.text(PROTOCOLS_KEY).unwrap_or("TLSv1.2,TLSv1.3");
    let allows = |version: &str| list(versions).any(|it| it == version);
    let (allows_1_2, allows_1_3) = (allows("TLSv1.2"), allows("TLSv1.3"));
    if !allows_1_2 && !allows_1_3 {
        let reason = "Only TLSv1.2 and TLSv1.3 are supported";
        let key = listener.effective_key(PROTOCOLS_KEY);
        let remedy = format!("Set {PROTOCOLS_KEY}=TLSv1.2,TLSv1.3");
        errors.push(ConfigError::new(&key, Some(versions), reason).remedy(remedy));
    }
    let names = NameRules::parse(listener.text(MAPPING_RULES_KEY).unwrap_or_default());
    let names = names.unwrap_or_else(|cause| {
        let key = listener.effective_key(MAPPING_RULES_KEY);
        errors.push(ConfigError::new(&key, None, cause.to_string()));
        NameRules::default()
    });
    let cipher_suites = listener.text("ssl.cipher.suites").unwrap_or_default();
    // An empty value disables verification, whereas an unset one enables it.
    let algorithm = listener.raw_value("ssl.endpoint.identification.algorithm");
    let is_true = |key| {
        listener
            .text(key)
            .is_some_and(|it| it.eq_ignore_ascii_case("true"))
    };
    let config = TlsConfig {
        uses,
        keys,
        key_store_password: listener.secret("ssl.keystore.password"),
        key_password: listener.secret("ssl.key.password"),
        trust,
        trust_store_password,
        crl_location: listener
            .text("highwater.ssl.crl.location")
            .map(PathBuf::from),
        client_auth,
        allows_1_2,
        allows_1_3,
        cipher_suites: list(cipher_suites).map(str::to_owned).collect(),
        verifies_host: algorithm.is_none_or(|name| !name.trim().is_empty()),
        allowed_changes: AllowedChanges {
            subject: is_true("ssl.allow.dn.changes"),
            alternative_names: is_true("ssl.allow.san.changes"),
        },
        names,
    };
    (errors.len() == error_count).then_some(config)
}

/// Returns the client authentication mode for a listener without a trust store: disabled if
/// certificates are optional, and an error if they are required. The system CAs must never
/// authenticate clients.
fn client_auth_without_trust_store(
    listener: &ListenerReader<'_, '_, '_>,
    name: &str,
    configured: ClientAuth,
    errors: &mut Vec<ConfigError>,
) -> ClientAuth {
    if configured != ClientAuth::Required {
        return ClientAuth::None;
    }
    let reason = format!("Listener {name} requires client certificates, but has no trust store");
    errors.push(ConfigError::new(TRUST_STORE, None, reason).remedy(trust_store_remedy(listener)));
    configured
}

/// Warns if `ssl.client.auth=requested` is ignored because the listener has no trust store.
pub(crate) fn client_auth_warning(
    read: &SettingsReader<'_, '_>,
    name: &str,
    config: &TlsConfig,
) -> Option<Warning> {
    let listener = ListenerReader::new(read, name);
    (client_auth(&listener, config.uses) != config.client_auth).then(|| Warning {
        key: listener.effective_key(CLIENT_AUTH),
        effect: format!(
            "is ignored on listener {name}, which has no trust store: client certificates are not \
             requested. {}",
            trust_store_remedy(&listener)
        ),
    })
}

fn trust_store_remedy(listener: &ListenerReader<'_, '_, '_>) -> String {
    format!(
        "Set {TRUST_STORE} or {}{TRUST_STORE} to a file with the CAs of the clients",
        listener.prefix
    )
}

fn check_values(listener: &ListenerReader<'_, '_, '_>, errors: &mut Vec<ConfigError>) {
    // Unprefixed values were validated when the file was read, but per-listener values were not.
    for (key, value) in listener.static_values() {
        let setting = key.strip_prefix(&listener.prefix).and_then(broker_setting);
        if let Some(Err(error)) = setting.map(|setting| setting.validate(value)) {
            errors.push(ConfigError::new(key, None, error.reason));
        }
    }
    for key in [KEY_STORE_TYPE, TRUST_STORE_TYPE] {
        let store_type = listener.text(key).unwrap_or("JKS");
        if !STORE_TYPES
            .iter()
            .any(|supported| supported.eq_ignore_ascii_case(store_type))
        {
            let reason = format!("Only {} are supported", STORE_TYPES.join(", "));
            errors.push(
                ConfigError::new(&listener.effective_key(key), Some(store_type), reason)
                    .remedy("Convert the store with keytool -importkeystore -deststoretype PKCS12"),
            );
        }
    }
}

fn client_auth(listener: &ListenerReader<'_, '_, '_>, uses: TlsUses) -> ClientAuth {
    let set = match uses.has_sasl {
        true => listener.prefixed_value(CLIENT_AUTH),
        false => listener.text(CLIENT_AUTH),
    };
    match set {
        None | Some("none") => ClientAuth::None,
        Some("requested") => ClientAuth::Requested,
        // Fail closed: treat any other value as `required`.
        Some(_) => ClientAuth::Required,
    }
}

fn read_key_source(
    listener: &ListenerReader<'_, '_, '_>,
    errors: &mut Vec<ConfigError>,
) -> Option<KeySource> {
    match (
        listener.text(KEY_STORE),
        listener.text(KEY),
        listener.text(CHAIN),
    ) {
        (Some(path), None, None) => Some(KeySource::File(path.into())),
        (None, Some(key), Some(chain)) => Some(KeySource::Pem {
            key: Secret(key.to_owned()),
            chain: chain.to_owned(),
        }),
        (None, None, None) => None,
        (Some(_), ..) => {
            let text = listener.text(KEY).map_or(CHAIN, |_| KEY);
            errors.push(conflict_error(listener, KEY_STORE, text));
            None
        }
        (None, ..) => {
            let reason = format!("{KEY} and {CHAIN} must be set together");
            errors
                .push(ConfigError::new(KEY, None, reason).remedy("Set both, each as text in PEM"));
            None
        }
    }
}

/// Returns the trust store and its password.
fn read_trust_source(
    listener: &ListenerReader<'_, '_, '_>,
    errors: &mut Vec<ConfigError>,
) -> (Option<TrustSource>, Option<Secret>) {
    let password = listener.secret("ssl.truststore.password");
    let file = |path: &str| Some(TrustSource::File(path.into()));
    match (
        listener.text(TRUST_STORE),
        listener.text(TRUST_CERTIFICATES),
    ) {
        (Some(path), text) => {
            errors.extend(text.map(|_| conflict_error(listener, TRUST_STORE, TRUST_CERTIFICATES)));
            (file(path), password)
        }
        (None, Some(text)) => (Some(TrustSource::Text(text.to_owned())), password),
        (None, None) => {
            let default = |key| {
                listener
                    .static_values()
                    .get(key)
                    .filter(|value| !value.is_empty())
            };
            let Some(path) = default(DEFAULT_TRUST_STORE) else {
                return (None, password);
            };
            let default_password = default(DEFAULT_TRUST_STORE_PASSWORD).cloned().map(Secret);
            (file(path), default_password.or(password))
        }
    }
}

fn conflict_error(
    listener: &ListenerReader<'_, '_, '_>,
    location: &str,
    text: &str,
) -> ConfigError {
    let (location, text) = (
        listener.effective_key(location),
        listener.effective_key(text),
    );
    let reason = format!("{location} and {text} must not both be set");
    ConfigError::new(&location, None, reason).remedy("Remove one of them")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::broker::dynamic_security::tests::with_security;
    use crate::{BrokerConfig, Properties};

    const BASE_PROPERTIES: &str = "listeners=CLIENTS://:9092,INSIDE://:9094\n\
                        listener.security.protocol.map=CLIENTS:SSL,INSIDE:PLAINTEXT\n\
                        inter.broker.listener.name=INSIDE\n";

    fn parse_config(more: &str) -> Result<BrokerConfig, Vec<ConfigError>> {
        let properties =
            Properties::parse(&format!("{BASE_PROPERTIES}{more}")).expect("properties");
        BrokerConfig::from_properties(&properties, "box").map(|(config, _)| config)
    }

    fn tls_of(config: &BrokerConfig) -> TlsConfig {
        config
            .tls
            .get("CLIENTS")
            .expect("a listener with TLS")
            .clone()
    }

    /// Test cases as (key, new value, other properties needed for the value to take effect).
    const SETTING_CASES: [(&str, &str, &str); 14] = [
        (
            "highwater.ssl.crl.location",
            "all.crl",
            "ssl.keystore.location=node.p12",
        ),
        (
            "listener.name.clients.highwater.ssl.crl.location",
            "own.crl",
            "ssl.keystore.location=node.p12\nhighwater.ssl.crl.location=all.crl",
        ),
        (
            "ssl.keystore.location",
            "other.p12",
            "ssl.keystore.location=node.p12",
        ),
        (
            "ssl.keystore.password",
            "other",
            "ssl.keystore.location=node.p12",
        ),
        (
            "ssl.key.password",
            "other",
            "ssl.keystore.location=node.p12",
        ),
        (
            "ssl.keystore.key",
            "other",
            "ssl.keystore.key=a\nssl.keystore.certificate.chain=b",
        ),
        (
            "ssl.keystore.certificate.chain",
            "other",
            "ssl.keystore.key=a\nssl.keystore.certificate.chain=b",
        ),
        (
            "ssl.truststore.location",
            "other.p12",
            "ssl.keystore.location=node.p12",
        ),
        (
            "ssl.truststore.certificates",
            "other",
            "ssl.keystore.location=node.p12",
        ),
        (
            "ssl.truststore.password",
            "other",
            "ssl.keystore.location=node.p12",
        ),
        (
            "ssl.client.auth",
            "required",
            "ssl.keystore.location=node.p12\nssl.truststore.location=a.p12",
        ),
        (
            "ssl.enabled.protocols",
            "TLSv1.3",
            "ssl.keystore.location=node.p12",
        ),
        (
            "ssl.cipher.suites",
            "TLS_AES_256_GCM_SHA384",
            "ssl.keystore.location=node.p12",
        ),
        (
            "listener.name.clients.ssl.client.auth",
            "requested",
            "ssl.keystore.location=a\nssl.truststore.location=b",
        ),
    ];

    #[test]
    fn tls_settings_apply_from_file_and_dynamically() {
        for (key, value, file) in SETTING_CASES {
            let error_count = parse_config(file).expect(key);
            let changed = with_security(&error_count, &[(key, value)]).expect(key);
            let in_file = parse_config(&format!("{file}\n{key}={value}")).expect(key);
            assert_ne!(tls_of(&error_count), tls_of(&changed), "{key}");
            assert_eq!(tls_of(&in_file), tls_of(&changed), "{key}");
        }
    }

    #[test]
    fn invalid_tls_settings_are_rejected() {
        for (file, key) in [
            ("", "ssl.keystore.location"),
            ("ssl.keystore.key=a", "ssl.keystore.key"),
            (
                "ssl.keystore.location=a\nssl.keystore.key=a\nssl.keystore.certificate.chain=b",
                "ssl.keystore.location",
            ),
            (
                "ssl.keystore.location=a\nssl.principal.mapping.rules=RULE:x",
                "ssl.principal.mapping.rules",
            ),
            (
                "ssl.keystore.location=a\nssl.enabled.protocols=TLSv1.1",
                "ssl.enabled.protocols",
            ),
            (
                "ssl.keystore.location=a\nssl.keystore.type=BCFKS",
                "ssl.keystore.type",
            ),
            (
                "ssl.keystore.location=a\nssl.truststore.type=JCEKS",
                "ssl.truststore.type",
            ),
            (
                "ssl.keystore.location=a\nlistener.name.clients.ssl.client.auth=sometimes",
                "listener.name.clients.ssl.client.auth",
            ),
        ] {
            let errors = parse_config(file).expect_err(file);
            assert_eq!(
                errors.first().map(|error| error.key.as_str()),
                Some(key),
                "{file}: {errors:?}"
            );
        }
    }

    #[test]
    fn inter_node_tls_works_with_or_without_trust_store() {
        let file = "process.roles=broker\n\
                    node.id=2\n\
                    controller.quorum.voters=1@a:9093\n\
                    controller.listener.names=CONTROLLER\n\
                    listeners=INSIDE://:9092\n\
                    listener.security.protocol.map=INSIDE:SSL,CONTROLLER:SSL\n\
                    inter.broker.listener.name=INSIDE\n\
                    ssl.keystore.location=a\n";
        let check = |more: &str| {
            let properties = Properties::parse(&format!("{file}{more}")).expect("properties");
            BrokerConfig::from_properties(&properties, "box").map(|(config, _)| config)
        };
        let config = check("").expect("accepted");
        assert!(config.tls.values().all(|tls| tls.trust.is_none()));
        let config = check("ssl.truststore.location=b\nssl.endpoint.identification.algorithm=")
            .expect("accepted");
        let uses = config
            .tls
            .iter()
            .map(|(name, tls)| (name.as_str(), tls.uses.accepts, tls.uses.connects));
        assert_eq!(
            uses.collect::<Vec<_>>(),
            [("CONTROLLER", false, true), ("INSIDE", true, true)]
        );
        assert!(config.tls.values().all(|tls| !tls.verifies_host));
    }

    #[test]
    fn required_client_auth_needs_trust_store() {
        let file = "ssl.keystore.location=a\nssl.client.auth=required\n";
        for more in ["", "listener.name.CLIENTS.ssl.truststore.location=b"] {
            let errors = parse_config(&format!("{file}{more}")).expect_err(more);
            assert_eq!(errors[0].key, TRUST_STORE, "{errors:?}");
        }
        parse_config(&format!("{file}javax.net.ssl.trustStore=b")).expect("accepted");
        let config = parse_config("ssl.keystore.location=a").expect("accepted");
        with_security(&config, &[(CLIENT_AUTH, "required")]).expect_err("no trust store");
    }

    #[test]
    fn requested_client_auth_is_disabled_without_trust_store() {
        let file = format!("{BASE_PROPERTIES}ssl.keystore.location=a\nssl.client.auth=requested");
        let properties = Properties::parse(&file).expect("properties");
        let (config, warnings) = BrokerConfig::from_properties(&properties, "box").expect("valid");
        assert_eq!(tls_of(&config).client_auth, ClientAuth::None);
        assert!(matches!(&warnings[..], [only] if only.key == CLIENT_AUTH));
        let changed = with_security(&config, &[(TRUST_STORE, "b")]).expect("valid");
        assert_eq!(tls_of(&changed).client_auth, ClientAuth::Requested);
    }

    #[test]
    fn conflicting_stores_error_names_both_settings() {
        for (file, text) in [(TRUST_STORE, TRUST_CERTIFICATES), (KEY_STORE, KEY)] {
            let errors =
                parse_config(&format!("{KEY_STORE}=a\n{file}=b\n{text}=c")).expect_err(file);
            let error = errors[0].to_string();
            assert!(error.contains(file) && error.contains(text), "{error}");
        }
    }

    #[test]
    fn debug_output_hides_passwords() {
        let file =
            "ssl.keystore.location=a\nssl.keystore.password=hunter2\nssl.key.password=hunter2";
        let output = format!("{:?}", tls_of(&parse_config(file).expect("accepted")));
        assert!(!output.contains("hunter2"), "{output}");
    }
}
