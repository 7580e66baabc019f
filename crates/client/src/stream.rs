//! A TCP stream with optional TLS.

use std::io::{self, Read, Write};
use std::net::TcpStream;
use std::sync::Arc;
use std::time::Duration;

use tls::rustls::pki_types::ServerName;
use tls::rustls::{ClientConfig, ClientConnection, StreamOwned};

#[derive(Debug)]
pub(crate) enum Stream {
    Plain(TcpStream),
    Encrypted(Box<StreamOwned<ClientConnection, TcpStream>>),
}

impl Stream {
    /// Wraps `stream`, and completes the TLS handshake if `encryption` is set.
    pub(crate) fn new(
        mut stream: TcpStream,
        host: &str,
        encryption: Option<&Arc<ClientConfig>>,
    ) -> io::Result<Self> {
        let Some(config) = encryption else {
            return Ok(Self::Plain(stream));
        };
        let name = ServerName::try_from(host.to_owned()).map_err(io::Error::other)?;
        let mut session =
            ClientConnection::new(Arc::clone(config), name).map_err(io::Error::other)?;
        while session.is_handshaking() {
            let done = session.complete_io(&mut stream);
            done.map_err(|error| io::Error::other(tls::explain_server_failure(&error)))?;
        }
        Ok(Self::Encrypted(Box::new(StreamOwned::new(session, stream))))
    }

    /// Returns the expiry of the server's certificate in Unix seconds, or `None` without TLS.
    pub(crate) fn certificate_expiry(&self) -> Option<u64> {
        match self {
            Self::Plain(_) => None,
            Self::Encrypted(stream) => {
                let chain = stream.conn.peer_certificates()?;
                tls::expires_at(chain.first()?)
            }
        }
    }

    pub(crate) fn set_read_timeout(&self, limit: Duration) -> io::Result<()> {
        self.socket().set_read_timeout(Some(limit))
    }

    pub(crate) fn set_write_timeout(&self, limit: Duration) -> io::Result<()> {
        self.socket().set_write_timeout(Some(limit))
    }

    /// Returns whether the socket is open and has no unread data. Does not block.
    pub(crate) fn is_open_and_empty(&self) -> bool {
        let socket = self.socket();
        let peeked = socket
            .set_nonblocking(true)
            .and_then(|()| socket.peek(&mut [0]));
        socket.set_nonblocking(false).is_ok()
            && peeked.is_err_and(|error| error.kind() == io::ErrorKind::WouldBlock)
    }

    fn socket(&self) -> &TcpStream {
        match self {
            Self::Plain(stream) => stream,
            Self::Encrypted(stream) => stream.get_ref(),
        }
    }
}

impl Read for Stream {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        match self {
            Self::Plain(stream) => stream.read(buffer),
            Self::Encrypted(stream) => stream.read(buffer),
        }
    }
}

impl Write for Stream {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        match self {
            Self::Plain(stream) => stream.write(bytes),
            Self::Encrypted(stream) => stream.write(bytes),
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        match self {
            Self::Plain(stream) => stream.flush(),
            Self::Encrypted(stream) => stream.flush(),
        }
    }
}
