//! Encoding and decoding of the primitive types of Kafka's wire protocol.
//!
//! [`Reader`] decodes without copying: strings and records are slices of the received frame. It
//! charges arrays to a memory budget, so a small malicious request cannot cause a large allocation.
//! [`Writer`] produces a [`Frame`] of buffers and file ranges, so log data can be sent without
//! being copied. The generated code in the `protocol` crate builds on both.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

mod error;
pub mod framing;
mod message;
mod payload;
pub mod prelude;
mod reader;
mod tags;
mod text;
mod value;
mod writer;

pub use error::{DecodeError, EncodeError, Problem};
pub use message::{Message, Struct};
pub use payload::{External, FileRange, Frame, Piece, Records};
pub use types::Uuid;

pub use reader::{DECODED_BYTES_BASE, DECODED_BYTES_PER_FRAME_BYTE, Reader, STRING_BYTES_MAX};
pub use tags::Tags;
pub use text::Text;
pub use value::{Value, Written};
pub use writer::{TagCount, TagStart, Writer, required};
