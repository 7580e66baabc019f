//! TLS for ZooKeeper connections.

use std::io;

use environment::{ZookeeperClientTls, ZookeeperStoreFile};
use tls::rustls::pki_types::ServerName;
use tls::{ClientTls, EnabledProtocols, StoreError, client_config};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;

use super::connection::ConnectError;
use crate::text_file::read_text;

const TRUSTSTORE_SETTING: &str = "zookeeper.ssl.truststore.location";
const KEYSTORE_SETTING: &str = "zookeeper.ssl.keystore.location";

/// Loads the files once for all connections of a session. An error names the setting and the
/// remedy.
pub(super) fn build_connector(tls: &ZookeeperClientTls) -> Result<TlsConnector, String> {
    let trusted = load(TRUSTSTORE_SETTING, &tls.truststore, tls::trusted)?;
    let read_identity =
        |bytes: &[u8], password: Option<&str>| tls::identity(bytes, password, password);
    let identity = tls
        .keystore
        .as_ref()
        .map(|it| load(KEYSTORE_SETTING, it, read_identity));
    let identity = identity.transpose()?;
    let config = client_config(ClientTls {
        trusted,
        revocation_lists: None,
        identity,
        verifies_host: tls.verifies_host,
        offered: EnabledProtocols {
            tls_1_2: tls.allows_tls_1_2,
            tls_1_3: tls.allows_tls_1_3,
            cipher_suites: Vec::new(),
        },
    });
    config.map(TlsConnector::from).map_err(|reason| {
        format!("{TRUSTSTORE_SETTING} and {KEYSTORE_SETTING} cannot be used: {reason}")
    })
}

fn load<T>(
    setting: &str,
    file: &ZookeeperStoreFile,
    parse: impl Fn(&[u8], Option<&str>) -> Result<T, StoreError>,
) -> Result<T, String> {
    // An editor may have saved a PEM file in another encoding.
    let pem = read_text(&file.path)
        .ok()
        .filter(|it| it.contains("-----BEGIN "));
    let bytes = pem.map_or_else(|| std::fs::read(&file.path), |it| Ok(it.into_bytes()));
    let parsed = bytes.map_err(|error| error.to_string()).and_then(|bytes| {
        parse(&bytes, file.password.as_deref()).map_err(|error| error.to_string())
    });
    parsed.map_err(|reason| {
        format!(
            "{setting}={} cannot be used: {reason}. Name a PKCS12, JKS or PEM file, and set {} if \
             it has a password",
            file.path.display(),
            setting.replace(".location", ".password")
        )
    })
}

pub(super) async fn connect_tls(
    connector: &TlsConnector,
    host: &str,
    stream: TcpStream,
) -> Result<TlsStream<TcpStream>, ConnectError> {
    let name = ServerName::try_from(host.to_owned())
        .map_err(|error| ConnectError::Rejected(format!("TLS: \"{host}\": {error}")))?;
    connector
        .connect(name, stream)
        .await
        .map_err(classify_error)
}

/// An invalid certificate is a permanent error. Any other error may be transient.
fn classify_error(error: io::Error) -> ConnectError {
    let cause = error.get_ref().and_then(|cause| cause.downcast_ref());
    if let Some(tls::rustls::Error::InvalidCertificate(_)) = cause {
        return ConnectError::Rejected(format!(
            "TLS: {error}. Check {TRUSTSTORE_SETTING}. If the server's name in zookeeper.connect \
             differs from its certificate, also check \
             zookeeper.ssl.endpoint.identification.algorithm"
        ));
    }
    let reason = format!("TLS: {error}; is this a secureClientPort of ZooKeeper?");
    ConnectError::Unavailable(io::Error::new(error.kind(), reason))
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;

    const CERTIFICATE: &str = include_str!("../../../../../security/tls/tests/data/ca.pem");

    fn settings(trust: &Path, identity: Option<&Path>) -> ZookeeperClientTls {
        let store = |path: &Path| ZookeeperStoreFile {
            path: path.to_owned(),
            password: Some("secret".to_owned()),
        };
        ZookeeperClientTls {
            truststore: store(trust),
            keystore: identity.map(store),
            verifies_host: true,
            allows_tls_1_2: true,
            allows_tls_1_3: true,
        }
    }

    #[test]
    fn unusable_file_error_names_setting_and_remedy() {
        let dir = tempfile::tempdir().expect("a folder");
        let write = |name: &str, text: &str| {
            let path = dir.path().join(name);
            std::fs::write(&path, text).expect("a file");
            path
        };
        let missing = dir.path().join("missing.pem");
        let empty = write("empty.pem", "");
        let torn = write(
            "torn.pem",
            "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n",
        );
        for path in [&missing, &empty, &torn] {
            let reason = build_connector(&settings(path, None))
                .err()
                .expect("an error");
            let parts = [
                TRUSTSTORE_SETTING,
                path.to_str().expect("text"),
                "Name a PKCS12, JKS or PEM file",
            ];
            assert!(parts.iter().all(|part| reason.contains(part)), "{reason}");
        }
        let reason = build_connector(&settings(&empty, Some(&missing))).err();
        assert!(reason.is_some());
    }

    #[test]
    fn java_stores_are_read_with_their_password() {
        let data = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../security/tls/tests/data");
        for (trust, keys) in [
            ("java-trust.jks", "java.jks"),
            ("java-trust.p12", "java.p12"),
            ("ca.pem", "node-encrypted.pem"),
        ] {
            let mut settings = settings(&data.join(trust), Some(&data.join(keys)));
            assert_eq!(build_connector(&settings).err(), None);
            assert!(!format!("{settings:?}").contains("\"secret"));
            settings.keystore.as_mut().expect("a key store").password = Some("wrong".to_owned());
            let reason = build_connector(&settings).err().expect("an error");
            assert!(
                reason.contains("zookeeper.ssl.keystore.password"),
                "{reason}"
            );
        }
    }

    #[test]
    fn certificates_are_found_in_every_text_encoding() {
        let dir = tempfile::tempdir().expect("a folder");
        let path = dir.path().join("trust.pem");
        let text = format!("{CERTIFICATE}\n{CERTIFICATE}\n");
        let marked = format!("\u{feff}{text}");
        let utf16 = marked.encode_utf16().flat_map(u16::to_le_bytes).collect();
        for bytes in [text.into_bytes(), marked.into_bytes(), utf16] {
            std::fs::write(&path, &bytes).expect("a file");
            let loaded = load(
                TRUSTSTORE_SETTING,
                &settings(&path, None).truststore,
                tls::trusted,
            )
            .map(|loaded| loaded.len());
            assert_eq!(loaded, Ok(2), "{:x?}", &bytes[..4]);
        }
    }
}
