//! Decodes wire primitives from a frame, with bounds checks and a memory budget.

use std::sync::Arc;

use bytes::Bytes;
use types::Uuid;

use crate::tags::Tags;
use crate::value::Value;
use crate::{DecodeError, Problem, Records, Struct, Text};

/// Maximum length of a string in any protocol version.
pub const STRING_BYTES_MAX: usize = 32_767;
/// Memory budget per byte of an untrusted frame.
pub const DECODED_BYTES_PER_FRAME_BYTE: usize = 4;
/// Additional memory budget that every untrusted frame gets.
pub const DECODED_BYTES_BASE: usize = 64 * 1024;

/// A cursor over a received frame. Strings, byte fields and records are returned as slices of the
/// frame, never copied.
///
/// Arrays are charged to a budget before they are allocated, so memory use is proportional to the
/// frame size. All read methods fail if the frame ends too early, and those for non-nullable types
/// fail on null.
#[derive(Clone, Debug)]
pub struct Reader {
    frame: Bytes,
    shared_frame: Option<Arc<Bytes>>,
    position: usize,
    budget: usize,
    charged: usize,
}

/// The type of a length prefix in non-flexible versions.
#[derive(Clone, Copy, PartialEq, Eq)]
enum FixedPrefix {
    Int16,
    Int32,
}

type Result<T> = std::result::Result<T, DecodeError>;

macro_rules! fixed {
    ($($(#[$doc:meta])* $name:ident -> $type:ty;)*) => {$(
        $(#[$doc])*
        #[inline]
        pub fn $name(&mut self, field: &'static str) -> Result<$type> {
            const LEN: usize = size_of::<$type>();
            match self.frame.get(self.position..).and_then(|rest| rest.first_chunk::<LEN>()) {
                Some(bytes) => {
                    let value = <$type>::from_be_bytes(*bytes);
                    self.position += LEN;
                    Ok(value)
                }
                None => Err(self.truncated_error(field, LEN as u64)),
            }
        }
    )*};
}

impl Reader {
    /// Creates a reader for untrusted input, with a budget of four times the frame size plus 64
    /// KiB.
    #[must_use]
    pub fn new(frame: Bytes) -> Self {
        let budget = frame
            .len()
            .saturating_mul(DECODED_BYTES_PER_FRAME_BYTE)
            .saturating_add(DECODED_BYTES_BASE);
        Self::with_budget(frame, budget)
    }

    /// Creates a reader for data from a peer or a local log, with a budget of 16 times the frame
    /// size plus 1 MiB.
    #[must_use]
    pub fn trusting(frame: Bytes) -> Self {
        let budget = frame.len().saturating_mul(16).saturating_add(1 << 20);
        Self::with_budget(frame, budget)
    }

    /// Creates a reader with a memory budget of `budget` bytes.
    #[must_use]
    pub fn with_budget(frame: Bytes, budget: usize) -> Self {
        Self {
            frame,
            shared_frame: None,
            position: 0,
            budget,
            charged: 0,
        }
    }

    #[must_use]
    pub fn remaining(&self) -> usize {
        self.frame.len() - self.position
    }

    #[must_use]
    pub fn position(&self) -> usize {
        self.position
    }

    /// Returns the bytes charged to the budget so far.
    #[must_use]
    pub fn charged(&self) -> usize {
        self.charged
    }

    /// Returns the unread bytes without consuming them.
    #[must_use]
    pub fn rest(&self) -> Bytes {
        self.frame.slice(self.position..)
    }

    /// Creates an error for `field` at the current position.
    #[cold]
    #[must_use]
    pub fn error(&self, field: &'static str, problem: Problem) -> DecodeError {
        DecodeError {
            field,
            position: self.position,
            problem,
        }
    }

    #[cold]
    pub(crate) fn truncated_error(&self, field: &'static str, needed: u64) -> DecodeError {
        self.error(
            field,
            Problem::Truncated {
                needed,
                remaining: self.remaining(),
            },
        )
    }

    fixed! {
        i8 -> i8;
        i16 -> i16;
        i32 -> i32;
        i64 -> i64;
        u16 -> u16;
        u32 -> u32;
        f64 -> f64;
    }

    /// Reads a `bool`. Any non-zero byte is true.
    pub fn bool(&mut self, field: &'static str) -> Result<bool> {
        Ok(self.i8(field)? != 0)
    }

    pub fn uuid(&mut self, field: &'static str) -> Result<Uuid> {
        match self
            .frame
            .get(self.position..)
            .and_then(|rest| rest.first_chunk::<16>())
        {
            Some(bytes) => {
                let value = Uuid(*bytes);
                self.position += 16;
                Ok(value)
            }
            None => Err(self.truncated_error(field, 16)),
        }
    }

    /// Reads an unsigned 32-bit varint of at most five bytes.
    pub fn uvarint(&mut self, field: &'static str) -> Result<u32> {
        let value = self.bounded_uvarlong(field, 5)?;
        u32::try_from(value).map_err(|_| self.error(field, Problem::Varint))
    }

    /// Reads a zigzag-encoded 32-bit varint.
    pub fn varint(&mut self, field: &'static str) -> Result<i32> {
        let value = self.uvarint(field)?;
        Ok((value >> 1).cast_signed() ^ -((value & 1).cast_signed()))
    }

    /// Reads an unsigned 64-bit varint of at most ten bytes.
    pub fn uvarlong(&mut self, field: &'static str) -> Result<u64> {
        self.bounded_uvarlong(field, 10)
    }

    /// Reads a zigzag-encoded 64-bit varint.
    pub fn varlong(&mut self, field: &'static str) -> Result<i64> {
        let value = self.uvarlong(field)?;
        Ok((value >> 1).cast_signed() ^ -((value & 1).cast_signed()))
    }

    fn bounded_uvarlong(&mut self, field: &'static str, bytes_max: u32) -> Result<u64> {
        let mut value = 0_u64;
        for index in 0..bytes_max {
            let byte = match self.frame.get(self.position) {
                Some(&byte) => byte,
                None => return Err(self.truncated_error(field, 1)),
            };
            self.position += 1;
            // Only one bit of the tenth byte fits into a `u64`.
            if index == 9 && byte > 1 {
                return Err(self.error(field, Problem::Varint));
            }
            value |= u64::from(byte & 0x7f) << (7 * index);
            if byte & 0x80 == 0 {
                return Ok(value);
            }
        }
        Err(self.error(field, Problem::Varint))
    }

    /// Consumes `len` bytes and returns them as a slice of the frame.
    pub fn take(&mut self, field: &'static str, len: usize) -> Result<Bytes> {
        if len > self.remaining() {
            return Err(self.truncated_error(field, len as u64));
        }
        let bytes = self.frame.slice(self.position..self.position + len);
        self.position += len;
        Ok(bytes)
    }

    /// Reads the length of a string, byte field or array. Returns `None` for null.
    fn length(
        &mut self,
        field: &'static str,
        flexible: bool,
        prefix: FixedPrefix,
    ) -> Result<Option<usize>> {
        let len = if flexible {
            i64::from(self.uvarint(field)?) - 1
        } else if prefix == FixedPrefix::Int16 {
            i64::from(self.i16(field)?)
        } else {
            i64::from(self.i32(field)?)
        };
        if len > i64::from(i32::MAX) {
            return Err(self.error(field, Problem::Varint));
        }
        match usize::try_from(len) {
            Ok(len) => Ok(Some(len)),
            Err(_) if len == -1 => Ok(None),
            Err(_) => Err(self.error(field, Problem::NegativeLength(len))),
        }
    }

    #[cold]
    fn null_error(&self, field: &'static str) -> DecodeError {
        self.error(field, Problem::Null)
    }

    /// Reads a nullable string. Fails if it is too long or not UTF-8.
    pub fn nullable_text(&mut self, field: &'static str, flexible: bool) -> Result<Option<Text>> {
        let Some(len) = self.length(field, flexible, FixedPrefix::Int16)? else {
            return Ok(None);
        };
        if len == 0 {
            return Ok(Some(Text::EMPTY));
        }
        if len > STRING_BYTES_MAX {
            return Err(self.error(field, Problem::StringTooLong(len as u64)));
        }
        if len > self.remaining() {
            return Err(self.truncated_error(field, len as u64));
        }
        let frame = &self.frame;
        let shared = self
            .shared_frame
            .get_or_insert_with(|| Arc::new(frame.clone()));
        match Text::slice(shared, self.position, self.position + len) {
            Some(text) => {
                self.position += len;
                Ok(Some(text))
            }
            None => Err(self.error(field, Problem::Utf8)),
        }
    }

    pub fn text(&mut self, field: &'static str, flexible: bool) -> Result<Text> {
        self.nullable_text(field, flexible)?
            .ok_or_else(|| self.null_error(field))
    }

    pub fn nullable_bytes(&mut self, field: &'static str, flexible: bool) -> Result<Option<Bytes>> {
        match self.length(field, flexible, FixedPrefix::Int32)? {
            Some(len) => self.take(field, len).map(Some),
            None => Ok(None),
        }
    }

    pub fn bytes(&mut self, field: &'static str, flexible: bool) -> Result<Bytes> {
        self.nullable_bytes(field, flexible)?
            .ok_or_else(|| self.null_error(field))
    }

    /// Reads a nullable record set as one slice of the frame.
    pub fn nullable_records(
        &mut self,
        field: &'static str,
        flexible: bool,
    ) -> Result<Option<Records>> {
        let Some(bytes) = self.nullable_bytes(field, flexible)? else {
            return Ok(None);
        };
        if !bytes.is_empty() {
            self.charge(field, size_of::<crate::Piece>())?;
        }
        Ok(Some(bytes.into()))
    }

    pub fn records(&mut self, field: &'static str, flexible: bool) -> Result<Records> {
        self.nullable_records(field, flexible)?
            .ok_or_else(|| self.null_error(field))
    }

    fn charge(&mut self, field: &'static str, needed: usize) -> Result<()> {
        if needed > self.budget {
            let problem = Problem::Budget {
                needed: needed as u64,
                remaining: self.budget,
            };
            return Err(self.error(field, problem));
        }
        self.budget -= needed;
        self.charged += needed;
        Ok(())
    }

    /// Reads the element count of a nullable array and charges its memory to the budget. Each
    /// element takes at least `wire_bytes_min` bytes in the frame and exactly `memory_bytes` in
    /// memory.
    ///
    /// Fails if the elements cannot fit in the rest of the frame or exceed the budget.
    pub fn nullable_array(
        &mut self,
        field: &'static str,
        flexible: bool,
        wire_bytes_min: usize,
        memory_bytes: usize,
    ) -> Result<Option<usize>> {
        let Some(count) = self.length(field, flexible, FixedPrefix::Int32)? else {
            return Ok(None);
        };
        if count.saturating_mul(wire_bytes_min.max(1)) > self.remaining() {
            let problem = Problem::Count {
                count: count as u64,
                remaining: self.remaining(),
            };
            return Err(self.error(field, problem));
        }
        self.charge(field, count.saturating_mul(memory_bytes))?;
        Ok(Some(count))
    }

    pub fn nullable_structs<T: Struct>(
        &mut self,
        field: &'static str,
        flexible: bool,
        wire_bytes_min: usize,
        version: i16,
    ) -> Result<Option<Vec<T>>> {
        let count = self.nullable_array(field, flexible, wire_bytes_min, size_of::<T>())?;
        let Some(count) = count else { return Ok(None) };
        let mut array = Vec::with_capacity(count);
        for _ in 0..count {
            array.push(T::read(self, version)?);
        }
        Ok(Some(array))
    }

    pub fn structs<T: Struct>(
        &mut self,
        field: &'static str,
        flexible: bool,
        wire_bytes_min: usize,
        version: i16,
    ) -> Result<Vec<T>> {
        self.nullable_structs(field, flexible, wire_bytes_min, version)?
            .ok_or_else(|| self.null_error(field))
    }

    /// Reads a nullable array of primitive values.
    pub fn nullable_values<T: Value>(
        &mut self,
        field: &'static str,
        flexible: bool,
    ) -> Result<Option<Vec<T>>> {
        let count = self.nullable_array(field, flexible, T::WIRE_BYTES_MIN, size_of::<T>())?;
        let Some(count) = count else { return Ok(None) };
        let mut array = Vec::with_capacity(count);
        for _ in 0..count {
            array.push(T::read(self, field, flexible)?);
        }
        Ok(Some(array))
    }

    pub fn values<T: Value>(&mut self, field: &'static str, flexible: bool) -> Result<Vec<T>> {
        self.nullable_values(field, flexible)?
            .ok_or_else(|| self.null_error(field))
    }

    /// Reads a nullable struct that is not a tagged field.
    pub fn nullable_struct<T: Struct>(
        &mut self,
        field: &'static str,
        version: i16,
    ) -> Result<Option<T>> {
        if self.i8(field)? < 0 {
            Ok(None)
        } else {
            T::read(self, version).map(Some)
        }
    }

    /// Reads a nullable struct that is a tagged field.
    pub fn nullable_tagged_struct<T: Struct>(
        &mut self,
        field: &'static str,
        version: i16,
    ) -> Result<Option<T>> {
        if self.uvarint(field)? == 0 {
            Ok(None)
        } else {
            T::read(self, version).map(Some)
        }
    }

    /// Starts reading the tagged fields at the end of a struct.
    pub fn tags(&mut self, field: &'static str) -> Result<Tags> {
        let left = self.uvarint(field)?;
        Ok(Tags::new(field, left, self.position))
    }

    /// Skips all tagged fields of a struct. Fails if the tags are out of order.
    pub fn skip_tags(&mut self, field: &'static str) -> Result<()> {
        let mut tags = self.tags(field)?;
        while tags.next(self)?.is_some() {
            tags.skip(self)?;
        }
        Ok(())
    }

    /// Like [`Reader::skip_tags`], but does nothing unless the version is flexible.
    #[inline]
    pub fn skip_tags_if(&mut self, flexible: bool, field: &'static str) -> Result<()> {
        if flexible {
            self.skip_tags(field)?;
        }
        Ok(())
    }
}
