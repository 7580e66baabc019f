//! TLS settings for connections to ZooKeeper.

use std::path::{Path, PathBuf};

use crate::error::ConfigError;
use crate::read::SettingsReader;
use crate::setting::list;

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
    /// `zookeeper.ssl.keystore.location`.
    pub identity: Option<PathBuf>,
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
    let trust = pem_path(read, TRUST_STORE, TRUST_STORE_TYPE, errors);
    if read.static_text(TRUST_STORE).is_none() {
        let reason =
            format!("{TRUST_STORE} is missing: {TLS_ENABLE}=true trusts nobody without it");
        let error = ConfigError::new(TRUST_STORE, None, reason);
        errors.push(error.remedy(
            "Name a PEM file with the certificates that sign those of the ZooKeeper servers",
        ));
    }
    let identity = pem_path(read, KEY_STORE, KEY_STORE_TYPE, errors);
    let versions = read.static_text(PROTOCOLS_KEY).unwrap_or_default();
    let allows = |version: &str| {
        let mut all = list(versions).peekable();
        all.peek().is_none() || all.any(|it| it == version)
    };
    Some(ZookeeperTls {
        trust: trust?,
        identity,
        // An empty value disables verification, whereas an unset one enables it.
        verifies_host: read
            .static_settings
            .get(HOST_VERIFICATION)
            .is_none_or(|name| !name.trim().is_empty()),
        allows_1_2: allows("TLSv1.2"),
        allows_1_3: allows("TLSv1.3"),
    })
}

/// Returns the path of a store, which must be PEM. As in Kafka, the file extension decides if no
/// type is set.
fn pem_path(
    read: &SettingsReader<'_, '_>,
    location: &str,
    kind: &str,
    errors: &mut Vec<ConfigError>,
) -> Option<PathBuf> {
    let path = read.static_text(location)?;
    let extension = Path::new(path).extension().and_then(|it| it.to_str());
    let has_pem_extension = extension.is_some_and(|it| it.eq_ignore_ascii_case("pem"));
    let is_pem = match read.static_text(kind) {
        Some(kind) => kind.eq_ignore_ascii_case("PEM"),
        None => has_pem_extension,
    };
    if is_pem {
        return Some(path.into());
    }
    let (key, value, reason) = match read.static_text(kind) {
        Some(set) => (kind, set, "Only PEM files are served"),
        None => (
            location,
            path,
            "Only PEM files are served, and its name does not end in .pem",
        ),
    };
    errors.push(ConfigError::new(key, Some(value), reason).remedy(format!(
        "Export it (keytool -importkeystore to PKCS12, then openssl pkcs12 -nodes), name the PEM \
         file in {location} and set {kind}=PEM"
    )));
    None
}
