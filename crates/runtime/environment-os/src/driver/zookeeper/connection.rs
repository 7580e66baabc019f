//! A connection to one ZooKeeper server: framing, the session handshake and SASL authentication.

use std::io;
use std::time::Duration;

use bytes::{Buf, Bytes, BytesMut};
use environment::{Entropy as _, ZookeeperCredentials};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio_rustls::TlsConnector;

use super::digest_md5::{Challenge, DigestError};
use super::tls::connect_tls;
use super::wire::{self, Credentials, ServerMessage};
use crate::OsEntropy;
use crate::driver::dialer::{AddressChange, DialedConnection};

/// Maximum response size. A server limits data to 1 MiB by default, but lists of children can be
/// longer.
const FRAME_BYTES_MAX: usize = 64 << 20;

pub(super) enum ConnectError {
    /// The server is unreachable or unhealthy.
    Unavailable(io::Error),
    /// Authentication or certificate verification failed, so retrying will not help.
    Rejected(String),
}

impl From<io::Error> for ConnectError {
    fn from(error: io::Error) -> Self {
        Self::Unavailable(error)
    }
}

pub(super) struct Connection {
    reader: Box<dyn AsyncRead + Send + Unpin>,
    writer: Box<dyn AsyncWrite + Send + Unpin>,
    received: BytesMut,
    address_change: AddressChange,
}

impl Connection {
    /// Wraps a socket, in TLS if `tls` is given. `host` must match the server's certificate.
    pub(super) async fn open(
        host: &str,
        dialed: DialedConnection,
        tls: Option<&TlsConnector>,
    ) -> Result<Self, ConnectError> {
        let DialedConnection {
            stream,
            address_change,
        } = dialed;
        Ok(match tls {
            Some(connector) => {
                let stream = connect_tls(connector, host, stream).await?;
                let (reader, writer) = tokio::io::split(stream);
                Self::from_parts(reader, writer, address_change)
            }
            None => {
                let (reader, writer) = stream.into_split();
                Self::from_parts(reader, writer, address_change)
            }
        })
    }

    fn from_parts(
        reader: impl AsyncRead + Send + Unpin + 'static,
        writer: impl AsyncWrite + Send + Unpin + 'static,
        address_change: AddressChange,
    ) -> Self {
        Self {
            reader: Box::new(reader),
            writer: Box::new(writer),
            received: BytesMut::new(),
            address_change,
        }
    }

    /// Returns the next frame if it has been received completely.
    pub(super) fn buffered_frame(&mut self) -> io::Result<Option<Bytes>> {
        let Some(head) = self.received.first_chunk::<4>() else {
            return Ok(None);
        };
        let length = usize::try_from(i32::from_be_bytes(*head)).unwrap_or(usize::MAX);
        if length > FRAME_BYTES_MAX {
            let reason = format!("a frame of {length} bytes: is this a ZooKeeper server?");
            return Err(io::Error::new(io::ErrorKind::InvalidData, reason));
        }
        if self.received.len() < 4 + length {
            return Ok(None);
        }
        self.received.advance(4);
        Ok(Some(self.received.split_to(length).freeze()))
    }

    pub(super) async fn read(&mut self) -> io::Result<()> {
        let read = tokio::select! {
            read = self.reader.read_buf(&mut self.received) => read?,
            error = &mut self.address_change => return Err(error),
        };
        match read {
            0 => Err(io::ErrorKind::UnexpectedEof.into()),
            _ => Ok(()),
        }
    }

    pub(super) async fn send(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.writer.write_all(bytes).await?;
        // TLS may have buffered the data.
        self.writer.flush().await
    }

    pub(super) async fn read_frame(&mut self) -> io::Result<Bytes> {
        loop {
            if let Some(frame) = self.buffered_frame()? {
                return Ok(frame);
            }
            self.read().await?;
        }
    }

    /// Starts or resumes a session. Returns its credentials and timeout in milliseconds, or `None`
    /// if it has expired.
    pub(super) async fn request_session(
        &mut self,
        credentials: &Credentials,
        timeout: Duration,
        last_zxid: i64,
    ) -> io::Result<Option<(Credentials, i32)>> {
        let timeout_ms = i32::try_from(timeout.as_millis()).unwrap_or(i32::MAX);
        self.send(&wire::encode_connect(credentials, timeout_ms, last_zxid))
            .await?;
        wire::read_connect(self.read_frame().await?).map_err(|error| invalid_data(&error))
    }

    /// Closes the session, which deletes its ephemeral znodes. Returns the id of that transaction.
    pub(super) async fn close_session(&mut self) -> io::Result<i64> {
        self.send(&wire::encode_close()).await?;
        loop {
            if let Ok(ServerMessage::Reply { xid: 0, zxid, .. }) =
                wire::decode_message(self.read_frame().await?)
            {
                return Ok(zxid);
            }
        }
    }

    /// Authenticates both the session and the server with SASL DIGEST-MD5. No other request may be
    /// in flight. `xid` is the ID of the next request.
    pub(super) async fn authenticate(
        &mut self,
        credentials: &ZookeeperCredentials,
        xid: &mut i32,
    ) -> Result<(), ConnectError> {
        let to_connect_error = |error: DigestError| {
            let user = &credentials.user;
            let reason = format!(
                "ZooKeeper does not accept this node as \"{user}\": {error}. Check \
                 highwater.zookeeper.sasl.username and highwater.zookeeper.sasl.password or the \
                 section Client of the JAAS file, and the section Server of the file that the \
                 servers' java.security.auth.login.config names"
            );
            ConnectError::Rejected(reason)
        };
        let token = self
            .exchange_token(&[], xid)
            .await?
            .map_err(to_connect_error)?;
        let challenge = Challenge::read(&token).map_err(to_connect_error)?;
        let mut nonce = [0; 16];
        OsEntropy.fill(&mut nonce);
        let proof = challenge.respond(credentials, &nonce);
        let token = self
            .exchange_token(&proof.token, xid)
            .await?
            .map_err(to_connect_error)?;
        proof.verify_server_token(&token).map_err(to_connect_error)
    }

    /// Sends a SASL token and waits for the server's token.
    async fn exchange_token(
        &mut self,
        token: &[u8],
        xid: &mut i32,
    ) -> io::Result<Result<Bytes, DigestError>> {
        self.send(&wire::encode_sasl(*xid, token)).await?;
        *xid = xid.checked_add(1).unwrap_or(1);
        loop {
            let received = wire::decode_message(self.read_frame().await?)
                .map_err(|error| invalid_data(&error))?;
            if let ServerMessage::Reply { code, body, .. } = received {
                return match code {
                    0 => Ok(Ok(
                        wire::read_sasl(body).map_err(|error| invalid_data(&error))?
                    )),
                    code => Ok(Err(DigestError::Rejected(code))),
                };
            }
        }
    }
}

pub(super) fn invalid_data(error: &dyn std::fmt::Display) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, error.to_string())
}
