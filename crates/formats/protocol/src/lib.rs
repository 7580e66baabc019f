//! Kafka's request, response and coordinator record types, generated from compact schemas.
//!
//! The files in `schemas/` describe Kafka 4.4.0. `cargo xtask codegen` turns them into
//! [`messages`], [`records`] and the table behind [`ApiKey`]. This crate covers the whole protocol;
//! each server decides which APIs and versions it supports.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

mod api_key;
mod api_versions;
mod coordinator;
mod error_code;
mod framing;
#[allow(
    unused_imports,
    unused_variables,
    unused_mut,
    clippy::all,
    reason = "all generated messages share one set of imports and arguments"
)]
#[allow(clippy::too_many_lines, reason = "generated code")]
mod generated;
pub mod offset_timestamps;
mod principal;
mod throttle_time;

pub use api_key::{ApiKey, Listener, VersionRange};
pub use codec::{DecodeError, EncodeError, Frame, Message, Reader, Records, Text, Writer};
pub use error_code::ErrorCode;
pub use framing::{
    HeaderError, Request, RequestHeader, decode_request, decode_request_header, decode_response,
    encode_request, encode_response,
};
pub use generated::{messages, records};
pub use principal::{decode_principal, encode_principal};
pub use throttle_time::raise_throttle_time;
pub use types::Uuid;
