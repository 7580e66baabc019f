//! The Java system and security properties that affect security, and how each is handled.

use super::{DEFAULT_TRUST_STORE, DEFAULT_TRUST_STORE_PASSWORD};
use crate::authorization_server::ALLOWED_URLS;
use crate::jaas::{ALLOWED_MODULES, DISALLOWED_MODULES};
use crate::providers::ALLOWED_PROVIDERS;
use crate::setting::list;

use Action::{Allow, Kerberos, Revocation, Setting};
use Feature::{Any, Login, Tls, Zookeeper};

/// The feature that a property configures.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Feature {
    Any,
    Tls,
    /// SASL, on a listener or with ZooKeeper.
    Login,
    Zookeeper,
}

/// How a property is handled if its feature is in use.
#[derive(Clone, Copy, Debug)]
pub(super) enum Action {
    /// Provides the value of this setting.
    Setting(&'static str),
    /// The property is read elsewhere, or can be ignored without weakening security.
    Allow,
    /// The property is ignored with a warning. Enabling GSSAPI is a separate error.
    Kerberos,
    /// The property is an error unless all TLS listeners check a CRL.
    Revocation,
    /// The property is an error unless Highwater already satisfies its value.
    Reject {
        unless: fn(&str) -> bool,
        remedy: &'static str,
    },
}

const fn reject(unless: fn(&str) -> bool, remedy: &'static str) -> Action {
    Action::Reject { unless, remedy }
}

const REMOVE_REMEDY: &str = "Remove the option to run without it";
const UNSUPPORTED: Action = reject(str::is_empty, REMOVE_REMEDY);
const PROTOCOLS: Action = reject(
    allows_tls_1_2,
    "Remove the option, and choose the TLS versions with ssl.enabled.protocols",
);
const CIPHER_SUITES: Action = reject(
    str::is_empty,
    "Remove the option, and choose the cipher suites with ssl.cipher.suites",
);
const ALGORITHMS: Action = reject(
    str::is_empty,
    "Remove the option, and restrict TLS with ssl.enabled.protocols and ssl.cipher.suites",
);
const STORE_TYPE: Action = reject(
    is_supported_store_type,
    "Convert the trust store to PKCS12 or JKS",
);
const LOGIN_CONFIG: Action = reject(
    str::is_empty,
    "Remove the option, and name the JAAS file in java.security.auth.login.config",
);
const SECURITY_MANAGER: Action =
    reject(|value| matches!(value, "allow" | "disallow"), REMOVE_REMEDY);
const NON_CA_ANCHOR: Action = reject(
    is_off,
    "Only a CA can sign certificates. Reissue the signing certificates in the trust store with \
     CA:TRUE, and remove the option",
);
const FIPS: Action = reject(
    is_off,
    "Highwater has no FIPS mode. Remove the option to run without it",
);

/// The handling of each property. The first matching row applies; `*` at the end of a name matches
/// any suffix. Properties without a row are ignored.
#[rustfmt::skip]
const TABLE: &[(&str, Feature, Action)] = &[
    (ALLOWED_URLS, Any, Setting(ALLOWED_URLS)),
    (ALLOWED_PROVIDERS, Any, Setting(ALLOWED_PROVIDERS)),
    (ALLOWED_MODULES, Login, Setting(ALLOWED_MODULES)),
    (DISALLOWED_MODULES, Login, Setting(DISALLOWED_MODULES)),

    ("java.security.auth.login.config", Login, Allow),
    ("login.config.url.*", Login, LOGIN_CONFIG),
    ("login.configuration.provider", Login,
        reject(|class| class == "sun.security.provider.ConfigFile", REMOVE_REMEDY)),
    ("java.security.krb5.*", Any, Kerberos),
    ("sun.security.krb5.*", Any, Kerberos),
    ("sun.security.jgss.*", Any, Kerberos),
    ("jdk.sasl.disabledMechanisms", Login,
        reject(str::is_empty, "Remove the option, and set sasl.enabled.mechanisms")),

    (DEFAULT_TRUST_STORE, Any, Setting(DEFAULT_TRUST_STORE)),
    (DEFAULT_TRUST_STORE_PASSWORD, Any, Setting(DEFAULT_TRUST_STORE_PASSWORD)),
    ("javax.net.ssl.trustStoreType", Tls, STORE_TYPE),
    ("javax.net.ssl.trustStoreProvider", Tls, UNSUPPORTED),

    ("com.sun.net.ssl.checkRevocation", Tls, Revocation),
    ("com.sun.security.enableCRLDP", Tls, Revocation),
    ("ocsp.enable", Tls, Revocation),
    ("jdk.tls.client.enableStatusRequestExtension", Tls, Allow),
    ("jdk.tls.server.enableStatusRequestExtension", Tls,
        reject(is_off, "OCSP stapling is not supported. Remove the option")),

    ("jdk.tls.client.protocols", Tls, PROTOCOLS),
    ("jdk.tls.server.protocols", Tls, PROTOCOLS),
    ("https.protocols", Tls, PROTOCOLS),
    ("jdk.tls.client.cipherSuites", Tls, CIPHER_SUITES),
    ("jdk.tls.server.cipherSuites", Tls, CIPHER_SUITES),
    ("https.cipherSuites", Tls, CIPHER_SUITES),
    // Highwater has neither finite-field Diffie-Hellman nor renegotiation.
    ("jdk.tls.ephemeralDHKeySize", Tls, Allow),
    ("jdk.tls.rejectClientInitiatedRenegotiation", Tls, Allow),
    // Workarounds for limits and defects of Java's TLS implementation.
    ("jdk.tls.acknowledgeCloseNotify", Tls, Allow),
    ("jdk.tls.maxHandshakeMessageSize", Tls, Allow),
    ("jdk.tls.client.enableSessionTicketExtension", Tls, Allow),
    ("jdk.tls.server.enableSessionTicketExtension", Tls, Allow),
    ("jdk.tls.*", Tls, ALGORITHMS),
    ("jdk.certpath.*", Tls, ALGORITHMS),
    ("jdk.disabled.namedCurves", Tls, ALGORITHMS),
    ("jdk.security.caDistrustPolicies", Tls, UNSUPPORTED),
    ("jdk.security.allowNonCaAnchor", Tls, NON_CA_ANCHOR),
    ("security.provider.*", Tls, UNSUPPORTED),
    ("com.redhat.fips", Tls, FIPS),
    ("org.bouncycastle.fips.approved_only", Tls, FIPS),
    ("java.security.manager", Any, SECURITY_MANAGER),

    ("zookeeper.client.secure", Zookeeper, Setting("zookeeper.ssl.client.enable")),
    ("zookeeper.ssl.keyStore.location", Zookeeper, Setting("zookeeper.ssl.keystore.location")),
    ("zookeeper.ssl.keyStore.password", Zookeeper, Setting("zookeeper.ssl.keystore.password")),
    ("zookeeper.ssl.keyStore.type", Zookeeper, Setting("zookeeper.ssl.keystore.type")),
    ("zookeeper.ssl.trustStore.location", Zookeeper, Setting("zookeeper.ssl.truststore.location")),
    ("zookeeper.ssl.trustStore.password", Zookeeper, Setting("zookeeper.ssl.truststore.password")),
    ("zookeeper.ssl.trustStore.type", Zookeeper, Setting("zookeeper.ssl.truststore.type")),
    ("zookeeper.ssl.protocol", Zookeeper, Setting("zookeeper.ssl.protocol")),
    ("zookeeper.ssl.enabledProtocols", Zookeeper, Setting("zookeeper.ssl.enabled.protocols")),
    ("zookeeper.ssl.ciphersuites", Zookeeper, Setting("zookeeper.ssl.cipher.suites")),
    ("zookeeper.ssl.crl", Zookeeper, Setting("zookeeper.ssl.crl.enable")),
    ("zookeeper.ssl.ocsp", Zookeeper, Setting("zookeeper.ssl.ocsp.enable")),
    // Host names are verified unless zookeeper.ssl.endpoint.identification.algorithm is empty.
    ("zookeeper.ssl.hostnameVerification", Zookeeper, Allow),
    ("zookeeper.ssl.*", Zookeeper, UNSUPPORTED),
    ("zookeeper.sasl.client", Zookeeper, Allow),
    ("zookeeper.sasl.clientconfig", Zookeeper, Allow),
    ("zookeeper.sasl.client.*", Zookeeper, Kerberos),
    ("zookeeper.sasl.*", Zookeeper, UNSUPPORTED),
];

pub(super) fn lookup(name: &str) -> Option<(Feature, Action)> {
    let matches = |pattern: &str| match pattern.strip_suffix('*') {
        Some(prefix) => name.starts_with(prefix),
        None => name == pattern,
    };
    let row = TABLE.iter().find(|(pattern, ..)| matches(pattern));
    row.map(|&(_, feature, action)| (feature, action))
}

/// Returns whether a Boolean property is explicitly disabled. A typo counts as enabled.
pub(super) fn is_off(value: &str) -> bool {
    value.is_empty() || value.eq_ignore_ascii_case("false")
}

/// TLS 1.2 is the oldest version that Highwater supports.
fn allows_tls_1_2(protocols: &str) -> bool {
    protocols.is_empty() || list(protocols).any(|protocol| protocol == "TLSv1.2")
}

fn is_supported_store_type(name: &str) -> bool {
    let mut supported = ["", "JKS", "PKCS12"].into_iter();
    supported.any(|supported| supported.eq_ignore_ascii_case(name))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::table::broker_setting;

    #[test]
    fn no_row_is_shadowed_or_names_unknown_setting() {
        for (index, (name, _, action)) in TABLE.iter().enumerate() {
            let mut prefixes = TABLE[..index]
                .iter()
                .filter_map(|row| row.0.strip_suffix('*'));
            assert!(!prefixes.any(|prefix| name.starts_with(prefix)), "{name}");
            if let Setting(key) = action {
                assert!(broker_setting(key).is_some(), "{key}");
            }
        }
    }
}
