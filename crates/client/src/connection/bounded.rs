//! Requests whose response must fit a memory limit.

use std::io::{self, Read as _};
use std::time::Duration;

use bytes::Bytes;
use fail_stop::Mutex;
use protocol::{Request, decode_response};

use super::Connection;
use crate::ClientError;

/// Number of bytes that are read of a response above the limit.
const PREFIX_BYTES: usize = 256 << 10;

/// Unused buffers, at most one for each response that was held at the same time. The allocator
/// would instead retain one for each thread that has received a large response.
static FREE_BUFFERS: Mutex<Vec<Vec<u8>>> = Mutex::new(Vec::new());

/// A buffer that returns to [`FREE_BUFFERS`] when it is dropped.
struct PooledBuffer(Vec<u8>);

impl PooledBuffer {
    fn with_capacity(capacity: usize) -> Self {
        let mut free = FREE_BUFFERS.lock();
        Self(free.pop().unwrap_or_else(|| Vec::with_capacity(capacity)))
    }
}

impl AsRef<[u8]> for PooledBuffer {
    fn as_ref(&self) -> &[u8] {
        &self.0
    }
}

impl Drop for PooledBuffer {
    fn drop(&mut self) {
        self.0.clear();
        let mut free = FREE_BUFFERS.lock();
        free.push(std::mem::take(&mut self.0));
    }
}

pub(crate) enum BoundedResponse<T> {
    Complete(T),
    /// The start of the frame. The rest is unread, so the connection must be closed.
    Prefix(Bytes),
}

impl Connection {
    /// Sends a request with exactly this version, and decodes the response unless it is larger than
    /// `bytes_max`. No other request may be in flight.
    pub(crate) fn call_bounded<R: Request>(
        &mut self,
        request: &R,
        version: i16,
        bytes_max: usize,
        timeout: Duration,
    ) -> Result<BoundedResponse<R::Response>, ClientError> {
        assert!(self.in_flight.is_empty(), "another request is in flight");
        self.send_with_version(request, version)?;
        self.in_flight.clear();
        let frame = match self.read_bounded_frame(bytes_max, timeout) {
            Ok(BoundedResponse::Complete(frame)) => frame,
            Ok(BoundedResponse::Prefix(prefix)) => return Ok(BoundedResponse::Prefix(prefix)),
            Err(error) => return Err(self.read_error(R::KEY, &error, timeout)),
        };
        let reason = match decode_response::<R>(version, frame) {
            Ok((id, response)) if id == self.correlation_id => {
                self.is_idle = true;
                return Ok(BoundedResponse::Complete(response));
            }
            Ok((id, _)) => format!("unexpected correlation ID {id}"),
            Err(error) => error.to_string(),
        };
        let context = R::KEY.name().to_owned();
        Err(ClientError::Protocol { context, reason })
    }

    fn read_bounded_frame(
        &mut self,
        bytes_max: usize,
        timeout: Duration,
    ) -> io::Result<BoundedResponse<Bytes>> {
        self.stream.set_read_timeout(timeout)?;
        let mut length = [0; 4];
        self.stream.read_exact(&mut length)?;
        let length = u32::from_be_bytes(length) as usize;
        let fits = length <= bytes_max;
        let expected = if fits {
            length
        } else {
            PREFIX_BYTES.min(bytes_max)
        };
        let mut frame = PooledBuffer::with_capacity(bytes_max);
        if (&mut self.stream)
            .take(expected as u64)
            .read_to_end(&mut frame.0)?
            < expected
        {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        Ok(match fits {
            true => BoundedResponse::Complete(Bytes::from_owner(frame)),
            false => BoundedResponse::Prefix(Bytes::from_owner(frame)),
        })
    }
}
