//! Where the answer to a request goes: kept by everything that waits.

use std::time::Duration;

use codec::Frame;
use environment::{Output, Reply, RequestId};
use protocol::{ApiKey, Message, encode_response, raise_throttle_time};

/// Where an answer goes: kept by everything that waits.
#[derive(Clone, Copy, Debug)]
pub struct ReturnAddress {
    /// The connection, and the place of the request on it.
    pub id: RequestId,
    /// What was asked.
    pub api: ApiKey,
    /// The version that the client speaks.
    pub version: i16,
    /// How the client names the request.
    pub correlation_id: i32,
    /// For how many milliseconds the client is throttled at least, because it is above a quota.
    pub throttle_time_ms: i32,
}

impl ReturnAddress {
    /// Encodes the answer. One that cannot be encoded is a bug of this broker: the connection is closed, so that the client asks
    /// again instead of waiting.
    pub fn reply<M: Message>(&self, response: &M) -> Reply {
        match encode_response(self.api, self.version, self.correlation_id, response) {
            Ok(frame) => self.pass_on(frame),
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

    /// An encoded answer. The client is throttled for as long as the answer says.
    pub fn pass_on(&self, mut frame: Frame) -> Reply {
        let (api, version) = (self.api, self.version);
        let time = raise_throttle_time(&mut frame, api, version, self.throttle_time_ms);
        match time {
            ..1 => Reply::Now(frame),
            time => Reply::Throttled(Some(frame), milliseconds(time)),
        }
    }

    /// What a client gets that wants no answer.
    pub fn without_answer(&self) -> Reply {
        match self.throttle_time_ms {
            ..1 => Reply::Never,
            time => Reply::Throttled(None, milliseconds(time)),
        }
    }

    /// Answers a request that was parked.
    pub fn send<M: Message>(&self, response: &M, out: &mut Vec<Output>) {
        out.push(Output::Reply(self.id, self.reply(response)));
    }
}

fn milliseconds(time: i32) -> Duration {
    Duration::from_millis(u64::try_from(time).unwrap_or(0))
}
