//! A raw protocol connection, for checks of specific API versions and of response details that
//! clients hide.

use std::fmt;
use std::io::{self, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use protocol::{Frame, Request, decode_response, encode_request};
use rustls::{ClientConfig, ClientConnection, StreamOwned};

use crate::Failure;

/// Default timeout for connecting and for each response.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(20);
const RESPONSE_BYTES_MAX: usize = 16 << 20;

/// A TCP or TLS stream.
trait Stream: Read + Write + Send + fmt::Debug {}

impl<T: Read + Write + Send + fmt::Debug> Stream for T {}

/// A broker connection. Responses arrive in request order.
#[derive(Debug)]
pub struct Connection {
    stream: Box<dyn Stream>,
    correlation_id: i32,
}

impl Connection {
    pub fn open(bootstrap: &str) -> Result<Self, Failure> {
        Self::open_with_timeout(bootstrap, RESPONSE_TIMEOUT)
    }

    /// Connects with a custom timeout for connecting and for each response.
    pub fn open_with_timeout(bootstrap: &str, timeout: Duration) -> Result<Self, Failure> {
        let (stream, _) = connect(bootstrap, timeout)?;
        Ok(Self::from_stream(stream))
    }

    /// Like [`Connection::open_with_timeout`], but with TLS. The handshake happens with the first
    /// request.
    pub fn open_tls(
        bootstrap: &str,
        timeout: Duration,
        config: Arc<ClientConfig>,
    ) -> Result<Self, Failure> {
        let (stream, address) = connect(bootstrap, timeout)?;
        let session = ClientConnection::new(config, address.ip().into())
            .map_err(|error| format!("{bootstrap}: {error}"))?;
        Ok(Self::from_stream(StreamOwned::new(session, stream)))
    }

    fn from_stream(stream: impl Stream + 'static) -> Self {
        Self {
            stream: Box::new(stream),
            correlation_id: 0,
        }
    }

    /// Sends a request without waiting for the response.
    pub fn send<R: Request>(&mut self, version: i16, request: &R) -> Result<(), Failure> {
        self.correlation_id += 1;
        let with_context = |error: &dyn fmt::Display| format!("{} v{version}: {error}", R::NAME);
        let frame = encode_request(version, self.correlation_id, Some("wire"), request)
            .map_err(|e| with_context(&e))?;
        self.write_frame(frame).map_err(|e| with_context(&e))
    }

    /// Reads the next response and decodes it as the response to `R`.
    pub fn receive<R: Request>(&mut self, version: i16) -> Result<R::Response, Failure> {
        let with_context = |error: &dyn fmt::Display| format!("{} v{version}: {error}", R::NAME);
        let bytes = self.read_frame().map_err(|e| with_context(&e))?;
        let (_, response) = decode_response::<R>(version, bytes).map_err(|e| with_context(&e))?;
        Ok(response)
    }

    /// Sends an encoded request and returns the encoded response.
    pub fn call_encoded(&mut self, request: Frame) -> io::Result<Bytes> {
        self.write_frame(request)?;
        self.read_frame()
    }

    fn write_frame(&mut self, frame: Frame) -> io::Result<()> {
        let bytes = frame.into_bytes().map_err(io::Error::other)?;
        let length = i32::try_from(bytes.len()).map_err(io::Error::other)?;
        // Like real clients, use one write. Two could wake the broker twice.
        let framed = [&length.to_be_bytes(), &bytes[..]].concat();
        self.stream.write_all(&framed)
    }

    fn read_frame(&mut self) -> io::Result<Bytes> {
        let mut length = [0; 4];
        self.stream.read_exact(&mut length)?;
        let length = usize::try_from(i32::from_be_bytes(length)).map_err(io::Error::other)?;
        if length > RESPONSE_BYTES_MAX {
            return Err(io::Error::other(format!("a response of {length} bytes")));
        }
        let mut bytes = vec![0; length];
        self.stream.read_exact(&mut bytes)?;
        Ok(bytes.into())
    }

    pub fn call<R: Request>(&mut self, version: i16, request: &R) -> Result<R::Response, Failure> {
        self.send(version, request)?;
        self.receive::<R>(version)
    }
}

fn connect(bootstrap: &str, timeout: Duration) -> Result<(TcpStream, SocketAddr), Failure> {
    let open = || {
        let address: SocketAddr = bootstrap
            .parse()
            .map_err(|_| io::Error::other("not an address and a port"))?;
        let stream = TcpStream::connect_timeout(&address, timeout)?;
        stream.set_read_timeout(Some(timeout))?;
        stream.set_nodelay(true)?;
        Ok((stream, address))
    };
    open().map_err(|error: io::Error| format!("{bootstrap}: {error}"))
}

/// A log of broker responses that can be compared across runs. Random UUIDs are replaced with
/// numbers in order of first appearance.
#[derive(Debug, Default)]
pub struct Transcript {
    lines: Vec<String>,
    seen_uuids: Vec<String>,
}

impl Transcript {
    /// Appends `response` under `label`.
    pub fn record_response(&mut self, label: &str, response: &impl fmt::Debug) {
        let line = format!("{response:?}")
            .replace("throttle_time_ms: 0, ", "")
            .replace("throttle_time_ms: 0", "");
        let line = self.replace_uuids(&line);
        self.lines.push(format!("{label}: {line}"));
    }

    /// Returns the transcript, one line per response.
    #[must_use]
    pub fn text(&self) -> String {
        let mut text = self.lines.join("\n");
        text.push('\n');
        text
    }

    fn replace_uuids(&mut self, text: &str) -> String {
        let mut rest = text;
        let mut result = String::new();
        while let Some(at) = rest
            .char_indices()
            .map(|(at, _)| at)
            .find(|&at| is_uuid(&rest[at..]))
        {
            let (before, from) = rest.split_at(at);
            let (uuid, after) = from.split_at(UUID_LENGTH);
            let number = self
                .seen_uuids
                .iter()
                .position(|name| name == uuid)
                .unwrap_or_else(|| {
                    self.seen_uuids.push(uuid.to_owned());
                    self.seen_uuids.len() - 1
                });
            result.push_str(before);
            result.push_str(&format!("<{number}>"));
            rest = after;
        }
        result.push_str(rest);
        result
    }
}

/// Length of a hyphenated UUID.
const UUID_LENGTH: usize = 36;

fn is_uuid(text: &str) -> bool {
    let Some(text) = text.as_bytes().get(..UUID_LENGTH) else {
        return false;
    };
    text.iter().enumerate().all(|(at, byte)| match at {
        8 | 13 | 18 | 23 => *byte == b'-',
        _ => byte.is_ascii_hexdigit(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn uuids_are_numbered_in_order_of_appearance() {
        let mut transcript = Transcript::default();
        let (a, b) = (
            "a-01234567-89ab-4def-8123-456789abcdef",
            "b-11111111-2222-4333-8444-555555555555",
        );
        transcript.record_response("x", &[a, b, a]);
        assert_eq!(transcript.text(), "x: [\"a-<0>\", \"b-<1>\", \"a-<0>\"]\n");
    }
}
