//! Encodes responses and routes them to their connections.

use std::time::Duration;

use codec::Frame;
use environment::{Output, Reply, RequestId};
use protocol::{ApiKey, Message, encode_response, raise_throttle_time};

/// The information needed to respond to a request. Waiting requests keep a copy.
#[derive(Clone, Copy, Debug)]
pub struct ReturnAddress {
    /// The connection, and the request's sequence number on it.
    pub id: RequestId,
    pub api: ApiKey,
    pub version: i16,
    pub correlation_id: i32,
    /// Minimum throttle time for a client that has exceeded a quota.
    pub throttle_time_ms: i32,
}

impl ReturnAddress {
    /// Encodes a response. A failure is a bug in this broker, and closes the connection so that the
    /// client retries instead of waiting.
    pub fn reply<M: Message>(&self, response: &M) -> Reply {
        match encode_response(self.api, self.version, self.correlation_id, response) {
            Ok(frame) => self.reply_with_frame(frame),
            Err(error) => {
                tracing::error!(
                    api = self.api.name(), version = self.version, %error,
                    "cannot encode a response: closing the connection of the client"
                );
                Reply::Close(format!(
                    "the response to {} cannot be encoded: {error}",
                    self.api.name()
                ))
            }
        }
    }

    /// Wraps an encoded response. The client is throttled for the time that the response specifies,
    /// which is raised to at least `throttle_time_ms`.
    pub fn reply_with_frame(&self, mut frame: Frame) -> Reply {
        let (api, version) = (self.api, self.version);
        let time = raise_throttle_time(&mut frame, api, version, self.throttle_time_ms);
        match time {
            ..1 => Reply::Now(frame),
            time => Reply::Throttled(Some(frame), milliseconds(time)),
        }
    }

    /// Returns the reply for a request that expects no response. Throttling still applies.
    pub fn without_response(&self) -> Reply {
        match self.throttle_time_ms {
            ..1 => Reply::Never,
            time => Reply::Throttled(None, milliseconds(time)),
        }
    }

    /// Sends the response to a parked request.
    pub fn send<M: Message>(&self, response: &M, out: &mut Vec<Output>) {
        out.push(Output::Reply(self.id, self.reply(response)));
    }
}

fn milliseconds(time: i32) -> Duration {
    Duration::from_millis(u64::try_from(time).unwrap_or(0))
}
