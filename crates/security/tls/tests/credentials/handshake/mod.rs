//! Runs TLS handshakes in memory with the files in `data/chains`, which `make.sh` there writes.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use tls::rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use tls::rustls::time_provider::TimeProvider;
use tls::rustls::{
    ClientConfig, ClientConnection, Connection, HandshakeKind, ServerConfig, ServerConnection,
};
use tls::{ClientTls, EnabledProtocols, Identity, ServerTls, client_config, server_config};

/// A time in 2065. By then, only the test certificates and lists with one day of validity have
/// expired.
pub(crate) const NOW: UnixTime = UnixTime::since_unix_epoch(Duration::from_secs(3_000_000_000));

#[derive(Debug)]
struct FixedTime;

impl TimeProvider for FixedTime {
    fn current_time(&self) -> Option<UnixTime> {
        Some(NOW)
    }
}

fn path(name: &str) -> std::path::PathBuf {
    format!("{}/tests/data/chains/{name}", env!("CARGO_MANIFEST_DIR")).into()
}

pub(crate) fn file(name: &str) -> Vec<u8> {
    std::fs::read(path(name)).expect(name)
}

/// Returns the certificate `name` followed by its chain.
pub(crate) fn chain(name: &str) -> Vec<CertificateDer<'static>> {
    tls::trusted(&file(&format!("{name}.crt")), None).expect(name)
}

pub(crate) fn identity(name: &str) -> Identity {
    let key_file = format!("{name}.key");
    let key = file(match path(&key_file).exists() {
        true => &key_file,
        false => "shared.key",
    });
    let store = [key, file(&format!("{name}.crt"))].concat();
    tls::identity(&store, None, None).expect(name)
}

/// Returns the settings of a listener that requires client certificates.
pub(crate) fn server(identity: Identity, trusted: Vec<CertificateDer<'static>>) -> ServerTls {
    ServerTls {
        identity,
        trusted,
        revocation_lists: None,
        requires_certificate: true,
        offered: EnabledProtocols::default(),
    }
}

/// Returns the settings of a client that accepts any host name.
pub(crate) fn client(identity: Identity, trusted: Vec<CertificateDer<'static>>) -> ClientTls {
    ClientTls {
        trusted,
        revocation_lists: None,
        identity: Some(identity),
        verifies_host: false,
        offered: EnabledProtocols::default(),
    }
}

/// Both ends of a connection.
pub(crate) struct Pair {
    pub(crate) client: ClientConfig,
    pub(crate) server: ServerConfig,
}

impl Pair {
    pub(crate) fn new(client: ClientTls, server: ServerTls) -> Self {
        let mut client = Arc::unwrap_or_clone(client_config(client).expect("a client"));
        let mut server = Arc::unwrap_or_clone(server_config(server).expect("a server"));
        client.time_provider = Arc::new(FixedTime);
        server.time_provider = Arc::new(FixedTime);
        Self { client, server }
    }

    /// Returns the kind of handshake, or the log message of the side that aborted it.
    pub(crate) fn connect(&self, host: &str) -> Result<HandshakeKind, String> {
        let host = ServerName::try_from(host.to_owned()).expect("a host name");
        let client = ClientConnection::new(Arc::new(self.client.clone()), host);
        let server = ServerConnection::new(Arc::new(self.server.clone()));
        let mut client = Connection::from(client.expect("a connection"));
        let mut server = Connection::from(server.expect("a connection"));
        while client.wants_write() || server.wants_write() {
            transfer(&mut client, &mut server)
                .map_err(|error| tls::explain_client_failure(&error))?;
            transfer(&mut server, &mut client)
                .map_err(|error| tls::explain_server_failure(&error))?;
        }
        assert!(!client.is_handshaking() && !server.is_handshaking());
        Ok(server.handshake_kind().expect("a handshake"))
    }
}

fn transfer(from: &mut Connection, to: &mut Connection) -> io::Result<()> {
    let mut bytes = Vec::new();
    while from.wants_write() {
        from.write_tls(&mut bytes)?;
    }
    let mut rest = bytes.as_slice();
    while !rest.is_empty() {
        to.read_tls(&mut rest)?;
        to.process_new_packets().map_err(io::Error::other)?;
    }
    Ok(())
}
