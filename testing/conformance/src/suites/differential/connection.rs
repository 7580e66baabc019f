//! A connection that reports disconnects and timeouts as outcomes to compare.

use std::io::{ErrorKind, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::time::Duration;

use bytes::Bytes;
use kafka_protocol::messages::{ApiKey, RequestKind, ResponseKind};

use super::requests::encode_frame;
use super::response::{RequestOutcome, decode};
use crate::Failure;

/// Response timeout. It exceeds the timeout field of every request.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(60);

pub(crate) struct RawConnection {
    stream: TcpStream,
    correlation_id: i32,
}

impl RawConnection {
    pub(crate) fn open(broker: SocketAddr) -> Result<Self, Failure> {
        let open = || {
            let stream = TcpStream::connect_timeout(&broker, RESPONSE_TIMEOUT)?;
            stream.set_read_timeout(Some(RESPONSE_TIMEOUT))?;
            stream.set_nodelay(true)?;
            Ok(Self {
                stream,
                correlation_id: 0,
            })
        };
        open().map_err(|error: std::io::Error| format!("{broker}: {error}"))
    }

    /// Encodes and sends a request. Fails only if encoding fails; connection errors surface in
    /// [`Self::receive`].
    pub(crate) fn send_request(
        &mut self,
        key: ApiKey,
        version: i16,
        request: &RequestKind,
    ) -> Result<(), Failure> {
        self.correlation_id += 1;
        let frame = encode_frame(key, version, self.correlation_id, request)?;
        self.send_frame(&frame);
        Ok(())
    }

    /// Sends an arbitrary frame. Connection errors surface in [`Self::receive`].
    pub(crate) fn send_frame(&mut self, frame: &[u8]) {
        drop(self.write_frame(frame));
    }

    /// Returns whether a response has arrived or the connection was closed.
    pub(crate) fn is_readable(&mut self) -> bool {
        let peek = || {
            self.stream.set_nonblocking(true)?;
            let peeked = self.stream.peek(&mut [0]);
            self.stream.set_nonblocking(false)?;
            peeked
        };
        !matches!(peek(), Err(error) if error.kind() == ErrorKind::WouldBlock)
    }

    fn write_frame(&mut self, frame: &[u8]) -> std::io::Result<()> {
        let length = i32::try_from(frame.len()).map_err(std::io::Error::other)?;
        self.stream
            .write_all(&[&length.to_be_bytes(), frame].concat())
    }

    /// Returns the next frame, or the reason why none arrived, such as a timeout or a disconnect.
    pub(crate) fn receive(&mut self) -> Result<Bytes, RequestOutcome> {
        let to_outcome = |error: std::io::Error| match error.kind() {
            ErrorKind::WouldBlock | ErrorKind::TimedOut => RequestOutcome::TimedOut,
            _ => RequestOutcome::Closed,
        };
        let mut length = [0; 4];
        self.stream.read_exact(&mut length).map_err(to_outcome)?;
        let length = usize::try_from(i32::from_be_bytes(length))
            .map_err(|_| RequestOutcome::Unreadable("a negative length".to_owned()))?;
        let mut frame = vec![0; length];
        self.stream.read_exact(&mut frame).map_err(to_outcome)?;
        Ok(frame.into())
    }

    /// Sends a request for the test harness itself, and fails unless a valid response arrives.
    pub(crate) fn call(
        &mut self,
        key: ApiKey,
        version: i16,
        request: &RequestKind,
    ) -> Result<ResponseKind, Failure> {
        self.send_request(key, version, request)?;
        let frame = self.receive();
        decode(
            key,
            version,
            frame.map_err(|outcome| format!("{key:?}: {outcome:?}"))?,
        )
    }
}
