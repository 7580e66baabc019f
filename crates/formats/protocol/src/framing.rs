//! Encodes and decodes requests and responses together with their headers. The length prefix is
//! handled by `codec::framing`.

use bytes::Bytes;
use codec::{DecodeError, EncodeError, Frame, Message, Problem, Reader, Text, Writer};

use crate::ApiKey;

/// A request type, linked to its API key and response type.
pub trait Request: Message {
    const KEY: ApiKey;
    type Response: Message;
}

#[derive(Clone, Debug, PartialEq)]
pub struct RequestHeader {
    /// Always a known API key if the header came from [`decode_request_header`].
    pub api_key: i16,
    /// The version of both the request and its response.
    pub api_version: i16,
    /// Echoed in the response.
    pub correlation_id: i32,
    pub client_id: Option<Text>,
}

/// An invalid request header.
#[derive(Clone, Debug, PartialEq, thiserror::Error)]
pub enum HeaderError {
    #[error("the request has no valid header: {0}")]
    Malformed(DecodeError),
    #[error("the request has the unknown API key {api_key} (version {api_version})")]
    UnknownApiKey {
        api_key: i16,
        api_version: i16,
        correlation_id: i32,
    },
    /// The API has no such version. For ApiVersions, the server must respond in version 0 with
    /// UNSUPPORTED_VERSION (KIP-511).
    #[error("{api} has no version {api_version}; versions {} to {} are known",
        .api.versions().lowest, .api.versions().highest)]
    UnsupportedVersion {
        api: ApiKey,
        api_version: i16,
        correlation_id: i32,
    },
}

impl From<DecodeError> for HeaderError {
    fn from(error: DecodeError) -> Self {
        Self::Malformed(error)
    }
}

/// Decodes a request header and returns it with a reader positioned at the body. Fails if the
/// header is malformed, or the API key or version is unknown.
pub fn decode_request_header(frame: Bytes) -> Result<(RequestHeader, Reader), HeaderError> {
    let mut reader = Reader::new(frame);
    let api_key = reader.i16("RequestHeader.RequestApiKey")?;
    let api_version = reader.i16("RequestHeader.RequestApiVersion")?;
    let correlation_id = reader.i32("RequestHeader.CorrelationId")?;
    let Some(api) = ApiKey::from_code(api_key) else {
        return Err(HeaderError::UnknownApiKey {
            api_key,
            api_version,
            correlation_id,
        });
    };
    if !api.versions().contains(api_version) {
        return Err(HeaderError::UnsupportedVersion {
            api,
            api_version,
            correlation_id,
        });
    }
    let client_id = reader.nullable_text("RequestHeader.ClientId", false)?;
    if api.request_header_version(api_version) >= 2 {
        reader.skip_tags("RequestHeader")?;
    }
    Ok((
        RequestHeader {
            api_key,
            api_version,
            correlation_id,
            client_id,
        },
        reader,
    ))
}

/// Encodes a response with its header. Fails if `version` cannot represent the message.
pub fn encode_response<M: Message>(
    api: ApiKey,
    version: i16,
    correlation_id: i32,
    message: &M,
) -> Result<Frame, EncodeError> {
    let mut writer = Writer::new();
    writer.i32(correlation_id);
    if api.response_header_version(version) >= 1 {
        writer.uvarint(0);
    }
    message.encode(&mut writer, version)?;
    Ok(writer.finish())
}

/// Encodes a request with its header. Fails if `version` cannot represent the message.
pub fn encode_request<R: Request>(
    version: i16,
    correlation_id: i32,
    client_id: Option<&str>,
    request: &R,
) -> Result<Frame, EncodeError> {
    let mut writer = Writer::new();
    writer.i16(R::KEY.code());
    writer.i16(version);
    writer.i32(correlation_id);
    match client_id {
        Some(client_id) => writer.text("RequestHeader.ClientId", false, client_id)?,
        None => writer.i16(-1),
    }
    if R::KEY.request_header_version(version) >= 2 {
        writer.uvarint(0);
    }
    request.encode(&mut writer, version)?;
    Ok(writer.finish())
}

/// Decodes a response and returns its correlation ID and body.
pub fn decode_response<R: Request>(
    version: i16,
    frame: Bytes,
) -> Result<(i32, R::Response), DecodeError> {
    let mut reader = Reader::trusting(frame);
    let correlation_id = reader.i32("ResponseHeader.CorrelationId")?;
    if R::KEY.response_header_version(version) >= 1 {
        reader.skip_tags("ResponseHeader")?;
    }
    let response = R::Response::decode(&mut reader, version)?;
    Ok((correlation_id, response))
}

/// Decodes the request body that follows `header`. Fails if it is malformed or belongs to another
/// API.
pub fn decode_request<R: Request>(
    header: &RequestHeader,
    mut reader: Reader,
) -> Result<R, DecodeError> {
    if header.api_key != R::KEY.code() {
        return Err(reader.error(R::NAME, Problem::Unknown(header.api_key.into())));
    }
    R::decode(&mut reader, header.api_version)
}
