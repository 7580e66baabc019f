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

const TRUSTSTORE: &str = "zookeeper.ssl.truststore.location";
const KEYSTORE: &str = "zookeeper.ssl.keystore.location";

/// Loads the files once for all connections of a session. An error names the setting and the
/// remedy.
// RENAME connector build_connector
pub(super) fn connector(tls: &ZookeeperClientTls) -> Result<TlsConnector, String> {
    let trusted = certificates(TRUSTSTORE, &tls.trust)?;
    let identity = match &tls.identity {
        Some(path) => {
            let text = read_pem(KEYSTORE, path)?;
            let read = tls::identity(text.as_bytes(), None, None);
            Some(read.map_err(|why| describe_unusable_file(KEYSTORE, path, &why.to_string()))?)
        }
        None => None,
    };
    let config = client_config(ClientTls {
        trusted,
        revocation_lists: None,
        identity,
        verifies_host: tls.verifies_host,
        offered: EnabledProtocols {
            tls_1_2: tls.allows_1_2,
            tls_1_3: tls.allows_1_3,
            cipher_suites: Vec::new(),
        },
    });
    config
        .map(TlsConnector::from)
        .map_err(|why| format!("{TRUSTSTORE} and {KEYSTORE} cannot be used: {why}"))
}

fn describe_unusable_file(setting: &str, path: &Path, why: &str) -> String {
    format!(
        "{setting}={} cannot be used: {why}. Name a PEM file: {TRUSTSTORE} needs the CA \
         certificates of the servers, and {KEYSTORE} needs this node's certificate chain and its \
         unencrypted private key",
        path.display()
    )
}

fn read_pem(setting: &str, path: &Path) -> Result<String, String> {
    read_text(path).map_err(|error| describe_unusable_file(setting, path, &error.to_string()))
}

// RENAME certificates load_certificates
fn certificates(setting: &str, path: &Path) -> Result<Vec<CertificateDer<'static>>, String> {
    let text = read_pem(setting, path)?;
    tls::trusted(text.as_bytes(), None)
        .map_err(|why| describe_unusable_file(setting, path, &why.to_string()))
}

/// Performs the TLS handshake with the server `host`.
// RENAME encrypt connect_tls
pub(super) async fn encrypt(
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
            "TLS: {error}. Check {TRUSTSTORE}. If the server's name in zookeeper.connect differs \
             from its certificate, also check zookeeper.ssl.endpoint.identification.algorithm"
        ));
    }
    let why = format!("TLS: {error}; is this a secureClientPort of ZooKeeper?");
    ConnectError::Unavailable(io::Error::new(error.kind(), why))
}

#[cfg(test)]
mod tests {
    use super::*;

    const CERTIFICATE: &str = include_str!("../../../../../security/tls/tests/data/ca.pem");

    fn settings(trust: &Path, identity: Option<&Path>) -> ZookeeperClientTls {
        ZookeeperClientTls {
            trust: trust.to_owned(),
            identity: identity.map(Path::to_owned),
            verifies_host: true,
            allows_1_2: true,
            allows_1_3: true,
        }
    }

    #[test]
    fn unusable_file_error_names_setting_and_remedy() {
        let folder = tempfile::tempdir().expect("a folder");
        let write = |name: &str, text: &str| {
            let path = folder.path().join(name);
            std::fs::write(&path, text).expect("a file");
            path
        };
        let missing = folder.path().join("missing.pem");
        let empty = write("empty.pem", "");
        let torn = write(
            "torn.pem",
            "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n",
        );
        for path in [&missing, &empty, &torn] {
            let why = connector(&settings(path, None)).err().expect("an error");
            let parts = [TRUSTSTORE, path.to_str().expect("text"), "Name a PEM file"];
            assert!(parts.iter().all(|part| why.contains(part)), "{why}");
        }
        let why = connector(&settings(&empty, Some(&missing))).err();
        assert!(why.is_some());
    }

    #[test]
    fn certificates_are_found_in_every_text_encoding() {
        let folder = tempfile::tempdir().expect("a folder");
        let path = folder.path().join("trust.pem");
        let text = format!("{CERTIFICATE}\n{CERTIFICATE}\n");
        let marked = format!("\u{feff}{text}");
        let utf16 = marked.encode_utf16().flat_map(u16::to_le_bytes).collect();
        for bytes in [text.into_bytes(), marked.into_bytes(), utf16] {
            std::fs::write(&path, &bytes).expect("a file");
            let found = certificates(TRUSTSTORE, &path).map(|found| found.len());
            assert_eq!(found, Ok(2), "{:x?}", &bytes[..4]);
        }
    }
}
// RENAME all why reason
// RENAME all folder dir
// RENAME all found loaded
