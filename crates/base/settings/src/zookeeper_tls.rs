//! TLS settings for connections to ZooKeeper.

use std::path::PathBuf;

use authentication::Secret;

use crate::error::ConfigError;
use crate::read::SettingsReader;
use crate::setting::list;
use crate::tls::STORE_TYPES;

const TLS_ENABLE: &str = "zookeeper.ssl.client.enable";
const TRUST_STORE: &str = "zookeeper.ssl.truststore.location";
const TRUST_STORE_TYPE: &str = "zookeeper.ssl.truststore.type";
pub(crate) const KEY_STORE: &str = "zookeeper.ssl.keystore.location";
const KEY_STORE_TYPE: &str = "zookeeper.ssl.keystore.type";
const HOST_VERIFICATION: &str = "zookeeper.ssl.endpoint.identification.algorithm";
const PROTOCOLS_KEY: &str = "zookeeper.ssl.enabled.protocols";

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ZookeeperTls {
    /// `zookeeper.ssl.truststore.location`.
    pub trust: PathBuf,
    /// `zookeeper.ssl.truststore.password`.
    pub trust_password: Option<Secret>,
    /// `zookeeper.ssl.keystore.location`.
    pub identity: Option<PathBuf>,
    /// `zookeeper.ssl.keystore.password`, which also protects the key, as in ZooKeeper's client.
    pub identity_password: Option<Secret>,
    /// Whether host names are verified, which is the case unless
    /// `zookeeper.ssl.endpoint.identification.algorithm` is empty.
    pub verifies_host: bool,
    /// Whether `zookeeper.ssl.enabled.protocols` is empty or includes TLSv1.2.
    pub allows_1_2: bool,
    /// Whether `zookeeper.ssl.enabled.protocols` is empty or includes TLSv1.3.
    pub allows_1_3: bool,
}

/// Reads the TLS settings. Returns `None` if TLS is disabled or the trust store is unusable.
pub(crate) fn read_zookeeper_tls(
    read: &SettingsReader<'_, '_>,
    errors: &mut Vec<ConfigError>,
) -> Option<ZookeeperTls> {
    if !read.boolean(TLS_ENABLE) {
        return None;
    }
    let trust = store_path(read, TRUST_STORE, TRUST_STORE_TYPE, errors);
    if read.static_text(TRUST_STORE).is_none() {
        let reason =
            format!("{TRUST_STORE} is missing: {TLS_ENABLE}=true trusts nobody without it");
        let error = ConfigError::new(TRUST_STORE, None, reason);
        errors.push(error.remedy(
            "Name a PKCS12, JKS or PEM file with the CA certificates of the ZooKeeper servers",
        ));
    }
    let identity = store_path(read, KEY_STORE, KEY_STORE_TYPE, errors);
    let versions = read.static_text(PROTOCOLS_KEY).unwrap_or_default();
    let allows = |version: &str| {
        let mut all = list(versions).peekable();
        all.peek().is_none() || all.any(|it| it == version)
    };
    let password = |key| read.static_text(key).map(|it| Secret(it.to_owned()));
    Some(ZookeeperTls {
        trust: trust?,
        trust_password: password("zookeeper.ssl.truststore.password"),
        identity,
        identity_password: password("zookeeper.ssl.keystore.password"),
        // An empty value disables verification, whereas an unset one enables it.
        verifies_host: read
            .static_settings
            .get(HOST_VERIFICATION)
            .is_none_or(|name| !name.trim().is_empty()),
        allows_1_2: allows("TLSv1.2"),
        allows_1_3: allows("TLSv1.3"),
    })
}

/// Returns the path of a store, unless its type is not supported. The content decides the format.
fn store_path(
    read: &SettingsReader<'_, '_>,
    location: &str,
    kind: &str,
    errors: &mut Vec<ConfigError>,
) -> Option<PathBuf> {
    let path = read.static_text(location)?;
    let is_supported = |name: &str| STORE_TYPES.iter().any(|it| it.eq_ignore_ascii_case(name));
    if let Some(name) = read.static_text(kind).filter(|it| !is_supported(it)) {
        let error = ConfigError::new(kind, Some(name), "Only PKCS12, JKS and PEM are supported");
        errors.push(error.remedy("Convert the store with keytool -importkeystore"));
        return None;
    }
    Some(path.into())
}
