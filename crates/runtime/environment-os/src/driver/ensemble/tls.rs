//! TLS to the servers of an ensemble: who is trusted, and who we are, out of files.

use std::io;
use std::path::Path;

use environment::EnsembleTls;
use tls::rustls::pki_types::{CertificateDer, ServerName};
use tls::{ClientTls, Offered, client_config};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;

use super::connection::NoConnection;
use crate::text_file::read_text;

const TRUST: &str = "zookeeper.ssl.truststore.location";
const IDENTITY: &str = "zookeeper.ssl.keystore.location";

/// Reads the files once, for all connections of a session.
///
/// # Errors
/// A file that cannot be used, with its setting and the remedy.
pub(super) fn connector(tls: &EnsembleTls) -> Result<TlsConnector, String> {
    let trusted = certificates(TRUST, &tls.trust)?;
    let identity = match &tls.identity {
        Some(path) => {
            let text = text(IDENTITY, path)?;
            let read = tls::identity(text.as_bytes(), None, None);
            Some(read.map_err(|why| unusable(IDENTITY, path, &why.to_string()))?)
        }
        None => None,
    };
    let config = client_config(ClientTls {
        trusted,
        revocation_lists: None,
        identity,
        verifies_host: tls.verifies_host,
        offered: Offered {
            tls_1_2: tls.allows_1_2,
            tls_1_3: tls.allows_1_3,
            cipher_suites: Vec::new(),
        },
    });
    config
        .map(TlsConnector::from)
        .map_err(|why| format!("{TRUST} and {IDENTITY} cannot be used: {why}"))
}

fn unusable(setting: &str, path: &Path, why: &str) -> String {
    format!(
        "{setting}={} cannot be used: {why}. Name a PEM file there: of the certificates that sign those of the servers for {TRUST}; of \
         this node's certificate, those that sign it and its private key, not encrypted, for {IDENTITY}",
        path.display()
    )
}

fn text(setting: &str, path: &Path) -> Result<String, String> {
    read_text(path).map_err(|error| unusable(setting, path, &error.to_string()))
}

fn certificates(setting: &str, path: &Path) -> Result<Vec<CertificateDer<'static>>, String> {
    let text = text(setting, path)?;
    tls::trusted(text.as_bytes(), None).map_err(|why| unusable(setting, path, &why.to_string()))
}

/// Makes a connection an encrypted one to the server of that name.
pub(super) async fn encrypt(
    connector: &TlsConnector,
    host: &str,
    stream: TcpStream,
) -> Result<TlsStream<TcpStream>, NoConnection> {
    let name = ServerName::try_from(host.to_owned())
        .map_err(|error| NoConnection::Refused(format!("TLS: \"{host}\": {error}")))?;
    connector.connect(name, stream).await.map_err(complain)
}

/// A certificate that is not trusted is so at the next try; all else may be over then.
fn complain(error: io::Error) -> NoConnection {
    let cause = error.get_ref().and_then(|cause| cause.downcast_ref());
    if let Some(tls::rustls::Error::InvalidCertificate(_)) = cause {
        return NoConnection::Refused(format!(
            "TLS: {error}. Check {TRUST}, and, for a server that is called otherwise in zookeeper.connect than in its certificate, \
             zookeeper.ssl.endpoint.identification.algorithm"
        ));
    }
    let why = format!("TLS: {error}; is this a secureClientPort of ZooKeeper?");
    NoConnection::Lost(io::Error::new(error.kind(), why))
}

#[cfg(test)]
mod tests {
    use super::*;

    const CERTIFICATE: &str = include_str!("../../../../../security/tls/tests/data/ca.pem");

    fn settings(trust: &Path, identity: Option<&Path>) -> EnsembleTls {
        EnsembleTls {
            trust: trust.to_owned(),
            identity: identity.map(Path::to_owned),
            verifies_host: true,
            allows_1_2: true,
            allows_1_3: true,
        }
    }

    #[test]
    fn a_file_that_cannot_be_used_is_named_with_its_setting_and_the_remedy() {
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
            let parts = [TRUST, path.to_str().expect("text"), "Name a PEM file"];
            assert!(parts.iter().all(|part| why.contains(part)), "{why}");
        }
        let why = connector(&settings(&empty, Some(&missing))).err();
        assert!(why.is_some());
    }

    #[test]
    fn no_encoding_of_a_file_hides_a_certificate() {
        let folder = tempfile::tempdir().expect("a folder");
        let path = folder.path().join("trust.pem");
        let text = format!("{CERTIFICATE}\n{CERTIFICATE}\n");
        let marked = format!("\u{feff}{text}");
        let utf16 = marked.encode_utf16().flat_map(u16::to_le_bytes).collect();
        for bytes in [text.into_bytes(), marked.into_bytes(), utf16] {
            std::fs::write(&path, &bytes).expect("a file");
            let found = certificates(TRUST, &path).map(|found| found.len());
            assert_eq!(found, Ok(2), "{:x?}", &bytes[..4]);
        }
    }
}
