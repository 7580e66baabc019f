//! TLS for ZooKeeper connections, configured from PEM files.

use std::io;
use std::path::Path;

use environment::ZookeeperClientTls;
use tls::rustls::pki_types::{CertificateDer, ServerName};
use tls::{ClientTls, EnabledProtocols, client_config};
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
    let trusted = load_certificates(TRUSTSTORE_SETTING, &tls.truststore_path)?;
    let identity = match &tls.keystore_path {
        Some(path) => {
            let text = read_pem(KEYSTORE_SETTING, path)?;
            let read = tls::identity(text.as_bytes(), None, None);
            Some(read.map_err(|reason| {
                describe_unusable_file(KEYSTORE_SETTING, path, &reason.to_string())
            })?)
        }
        None => None,
    };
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

fn describe_unusable_file(setting: &str, path: &Path, reason: &str) -> String {
    format!(
        "{setting}={} cannot be used: {reason}. Name a PEM file: {TRUSTSTORE_SETTING} needs the CA \
         certificates of the servers, and {KEYSTORE_SETTING} needs this node's certificate chain \
         and its unencrypted private key",
        path.display()
    )
}

fn read_pem(setting: &str, path: &Path) -> Result<String, String> {
    read_text(path).map_err(|error| describe_unusable_file(setting, path, &error.to_string()))
}

fn load_certificates(setting: &str, path: &Path) -> Result<Vec<CertificateDer<'static>>, String> {
    let text = read_pem(setting, path)?;
    tls::trusted(text.as_bytes(), None)
        .map_err(|reason| describe_unusable_file(setting, path, &reason.to_string()))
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
    use super::*;

    const CERTIFICATE: &str = include_str!("../../../../../security/tls/tests/data/ca.pem");

    fn settings(trust: &Path, identity: Option<&Path>) -> ZookeeperClientTls {
        ZookeeperClientTls {
            truststore_path: trust.to_owned(),
            keystore_path: identity.map(Path::to_owned),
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
                "Name a PEM file",
            ];
            assert!(parts.iter().all(|part| reason.contains(part)), "{reason}");
        }
        let reason = build_connector(&settings(&empty, Some(&missing))).err();
        assert!(reason.is_some());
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
            let loaded = load_certificates(TRUSTSTORE_SETTING, &path).map(|loaded| loaded.len());
            assert_eq!(loaded, Ok(2), "{:x?}", &bytes[..4]);
        }
    }
}
