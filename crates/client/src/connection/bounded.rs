//! Requests whose response must fit a memory limit.

use std::io::{self, Read as _};
use std::time::Duration;

use bytes::Bytes;
use protocol::{Request, decode_response};

use super::Connection;
use crate::ClientError;

/// Number of bytes that are read of a response above the limit.
const PREFIX_BYTES: usize = 256 << 10;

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
        let mut frame = vec![
            0;
            if fits {
                length
            } else {
                PREFIX_BYTES.min(bytes_max)
            }
        ];
        self.stream.read_exact(&mut frame)?;
        Ok(match fits {
            true => BoundedResponse::Complete(frame.into()),
            false => BoundedResponse::Prefix(frame.into()),
        })
    }
}
