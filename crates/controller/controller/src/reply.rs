//! Addresses and encodes responses.

use std::time::Duration;

use codec::Frame;
use codec::Message;
use environment::{Output, Reply, RequestId};
use protocol::messages::envelope::EnvelopeResponse;
use protocol::{ApiKey, ErrorCode, RequestHeader, encode_response, raise_throttle_time};

/// The header fields of the Envelope request that carried a forwarded request.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct EnvelopeHeader {
    pub(crate) version: i16,
    pub(crate) correlation_id: i32,
}

/// The destination of a response.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct ReplyTo {
    pub(crate) request: RequestId,
    pub(crate) api: ApiKey,
    pub(crate) version: i16,
    pub(crate) correlation_id: i32,
    pub(crate) envelope: Option<EnvelopeHeader>,
}

impl ReplyTo {
    pub(crate) fn new(request: RequestId, api: ApiKey, header: &RequestHeader) -> Self {
        Self {
            request,
            api,
            version: header.api_version,
            correlation_id: header.correlation_id,
            envelope: None,
        }
    }

    /// Encodes `message`, inside an Envelope response if the request was forwarded.
    pub(crate) fn reply<M: Message>(&self, message: &M) -> Reply {
        match encode_response(self.api, self.version, self.correlation_id, message) {
            Ok(frame) => self.wrap_in_envelope(frame, ErrorCode::None),
            Err(error) => {
                tracing::error!(
                    "the response to {} cannot be encoded: {error}. Closing the connection",
                    self.api.name()
                );
                Reply::Close(format!(
                    "the response to {} cannot be encoded: {error}",
                    self.api.name()
                ))
            }
        }
    }

    /// Throttles the client by the response's throttle time. For forwarded requests the broker does
    /// this instead.
    fn throttled_reply(&self, mut frame: Frame) -> Reply {
        match raise_throttle_time(&mut frame, self.api, self.version, 0) {
            ..1 => Reply::Now(frame),
            time => {
                let time = Duration::from_millis(u64::from(time.unsigned_abs()));
                Reply::Throttled(Some(frame), time)
            }
        }
    }

    fn wrap_in_envelope(&self, frame: Frame, error: ErrorCode) -> Reply {
        let Some(envelope) = self.envelope else {
            return self.throttled_reply(frame);
        };
        let Ok(response_data) = frame.into_bytes() else {
            return Reply::Close("the response to a forwarded request cannot be read".to_owned());
        };
        let response = EnvelopeResponse {
            response_data: Some(response_data),
            error_code: error.code(),
        };
        envelope.reply(&response)
    }

    /// Encodes a `NOT_CONTROLLER` response. For a forwarded request the Envelope carries the error.
    pub(crate) fn not_controller<M: Message>(&self, message: &M) -> Reply {
        match self.envelope {
            Some(envelope) => envelope.reply(&EnvelopeResponse {
                response_data: None,
                error_code: ErrorCode::NotController.code(),
            }),
            None => self.reply(message),
        }
    }

    /// Wraps a delayed response in an output.
    pub(crate) fn output(&self, reply: Reply) -> Output {
        Output::Reply(self.request, reply)
    }
}

impl EnvelopeHeader {
    pub(crate) fn reply(self, response: &EnvelopeResponse) -> Reply {
        match encode_response(
            ApiKey::Envelope,
            self.version,
            self.correlation_id,
            response,
        ) {
            Ok(frame) => Reply::Now(frame),
            Err(error) => Reply::Close(format!(
                "the response to Envelope cannot be encoded: {error}"
            )),
        }
    }
}
