//! Encodes wire primitives into a [`Frame`].

use bytes::{BufMut, Bytes, BytesMut};
use types::Uuid;

use crate::value::Written;
use crate::{EncodeError, Frame, Piece, Records, Struct, Text};

/// Builds a frame. Record sets become separate pieces and are not copied. All other fields are
/// written to a buffer.
///
/// Methods that write a length prefix fail if the value is too long for it.
#[derive(Debug, Default)]
pub struct Writer {
    buffer: BytesMut,
    pieces: Vec<Piece>,
}

type Result<T> = std::result::Result<T, EncodeError>;

const STRING_BYTES_MAX: usize = super::reader::STRING_BYTES_MAX;
/// Buffers up to this size are copied, which is cheaper than a separate piece.
const COPY_BYTES_MAX: usize = 256;

impl Writer {
    #[must_use]
    pub fn new() -> Self {
        Self::with_capacity(512)
    }

    #[must_use]
    pub fn with_capacity(bytes: usize) -> Self {
        Self {
            buffer: BytesMut::with_capacity(bytes),
            pieces: Vec::new(),
        }
    }

    #[must_use]
    pub fn finish(mut self) -> Frame {
        self.flush();
        Frame {
            pieces: self.pieces,
        }
    }

    fn flush(&mut self) {
        if !self.buffer.is_empty() {
            self.pieces.push(Piece::Bytes(self.buffer.split().freeze()));
        }
    }

    #[inline]
    pub fn i8(&mut self, value: i8) {
        self.buffer.put_i8(value);
    }

    #[inline]
    pub fn i16(&mut self, value: i16) {
        self.buffer.put_i16(value);
    }

    #[inline]
    pub fn i32(&mut self, value: i32) {
        self.buffer.put_i32(value);
    }

    #[inline]
    pub fn i64(&mut self, value: i64) {
        self.buffer.put_i64(value);
    }

    #[inline]
    pub fn u16(&mut self, value: u16) {
        self.buffer.put_u16(value);
    }

    #[inline]
    pub fn u32(&mut self, value: u32) {
        self.buffer.put_u32(value);
    }

    pub fn f64(&mut self, value: f64) {
        self.buffer.put_f64(value);
    }

    pub fn bool(&mut self, value: bool) {
        self.buffer.put_u8(u8::from(value));
    }

    pub fn uuid(&mut self, value: Uuid) {
        self.buffer.put_slice(&value.0);
    }

    /// Writes an unsigned 32-bit varint.
    pub fn uvarint(&mut self, value: u32) {
        self.uvarlong(u64::from(value));
    }

    /// Writes a zigzag-encoded 32-bit varint.
    pub fn varint(&mut self, value: i32) {
        self.uvarint(((value << 1) ^ (value >> 31)).cast_unsigned());
    }

    /// Writes an unsigned 64-bit varint.
    pub fn uvarlong(&mut self, mut value: u64) {
        while value >= 0x80 {
            self.buffer.put_u8((value & 0x7f) as u8 | 0x80);
            value >>= 7;
        }
        self.buffer.put_u8(value as u8);
    }

    /// Writes a zigzag-encoded 64-bit varint.
    pub fn varlong(&mut self, value: i64) {
        self.uvarlong(((value << 1) ^ (value >> 63)).cast_unsigned());
    }

    /// Writes bytes without a length prefix.
    pub fn raw(&mut self, bytes: &[u8]) {
        self.buffer.put_slice(bytes);
    }

    /// Writes the length prefix of a byte field, record set or array. Fails if `len` exceeds
    /// `i32::MAX`.
    pub fn length(&mut self, field: &'static str, flexible: bool, len: u64) -> Result<()> {
        let prefix = i32::try_from(len).map_err(|_| EncodeError::TooLong { field, len })?;
        if flexible {
            self.uvarint(prefix.cast_unsigned() + 1)
        } else {
            self.i32(prefix)
        }
        Ok(())
    }

    /// Writes the length prefix of a null byte field, record set or array.
    pub fn null_length(&mut self, flexible: bool) {
        if flexible {
            self.uvarint(0)
        } else {
            self.i32(-1)
        }
    }

    /// Writes a string. Fails if it is longer than 32,767 bytes.
    pub fn text(&mut self, field: &'static str, flexible: bool, value: &str) -> Result<()> {
        let len = value.len();
        let prefix = i16::try_from(len).map_err(|_| EncodeError::TooLong {
            field,
            len: len as u64,
        })?;
        debug_assert!(len <= STRING_BYTES_MAX);
        if flexible {
            self.uvarint(u32::from(prefix.cast_unsigned()) + 1)
        } else {
            self.i16(prefix)
        }
        self.raw(value.as_bytes());
        Ok(())
    }

    pub fn nullable_text(
        &mut self,
        field: &'static str,
        flexible: bool,
        value: Option<&Text>,
    ) -> Result<()> {
        match value {
            Some(value) => self.text(field, flexible, value)?,
            None if flexible => self.uvarint(0),
            None => self.i16(-1),
        }
        Ok(())
    }

    pub fn bytes(&mut self, field: &'static str, flexible: bool, value: &Bytes) -> Result<()> {
        self.length(field, flexible, value.len() as u64)?;
        self.raw(value);
        Ok(())
    }

    pub fn nullable_bytes(
        &mut self,
        field: &'static str,
        flexible: bool,
        value: Option<&Bytes>,
    ) -> Result<()> {
        match value {
            Some(value) => self.bytes(field, flexible, value)?,
            None => self.null_length(flexible),
        }
        Ok(())
    }

    /// Writes a record set. Only small buffers are copied.
    pub fn records(&mut self, field: &'static str, flexible: bool, value: &Records) -> Result<()> {
        self.length(field, flexible, value.len())?;
        for piece in &value.pieces {
            match piece {
                Piece::Bytes(bytes) if bytes.len() <= COPY_BYTES_MAX => self.raw(bytes),
                piece => {
                    self.flush();
                    self.pieces.push(piece.clone());
                }
            }
        }
        Ok(())
    }

    pub fn nullable_records(
        &mut self,
        field: &'static str,
        flexible: bool,
        value: Option<&Records>,
    ) -> Result<()> {
        match value {
            Some(value) => self.records(field, flexible, value)?,
            None => self.null_length(flexible),
        }
        Ok(())
    }

    pub fn structs<T: Struct>(
        &mut self,
        field: &'static str,
        flexible: bool,
        array: &[T],
        version: i16,
    ) -> Result<()> {
        self.length(field, flexible, array.len() as u64)?;
        for element in array {
            element.write(self, version)?;
        }
        Ok(())
    }

    pub fn nullable_structs<T: Struct>(
        &mut self,
        field: &'static str,
        flexible: bool,
        array: Option<&Vec<T>>,
        version: i16,
    ) -> Result<()> {
        match array {
            Some(array) => self.structs(field, flexible, array, version)?,
            None => self.null_length(flexible),
        }
        Ok(())
    }

    /// Writes an array of primitive values.
    pub fn values<T: Written>(
        &mut self,
        field: &'static str,
        flexible: bool,
        array: &[T],
    ) -> Result<()> {
        self.length(field, flexible, array.len() as u64)?;
        for element in array {
            element.write(self, field, flexible)?;
        }
        Ok(())
    }

    pub fn nullable_values<T: Written>(
        &mut self,
        field: &'static str,
        flexible: bool,
        array: Option<&Vec<T>>,
    ) -> Result<()> {
        match array {
            Some(array) => self.values(field, flexible, array)?,
            None => self.null_length(flexible),
        }
        Ok(())
    }

    /// Writes a nullable struct that is not a tagged field.
    pub fn nullable_struct<T: Struct>(&mut self, value: Option<&T>, version: i16) -> Result<()> {
        match value {
            Some(value) => {
                self.i8(1);
                value.write(self, version)
            }
            None => {
                self.i8(-1);
                Ok(())
            }
        }
    }

    /// Writes a nullable struct as the content of a tagged field.
    pub fn nullable_tagged_struct<T: Struct>(
        &mut self,
        value: Option<&T>,
        version: i16,
    ) -> Result<()> {
        self.uvarint(value.is_some().into());
        match value {
            Some(value) => value.write(self, version),
            None => Ok(()),
        }
    }

    /// Ends a struct that has no tagged fields.
    #[inline]
    pub fn empty_tags(&mut self) {
        self.uvarint(0);
    }

    /// Like [`Writer::empty_tags`], but does nothing unless the version is flexible.
    #[inline]
    pub fn empty_tags_if(&mut self, flexible: bool) {
        if flexible {
            self.empty_tags();
        }
    }

    /// Starts the tagged fields of a struct. Writes a field count of zero, which
    /// [`Writer::begin_tag`] increments.
    pub fn begin_tags(&mut self) -> TagCount {
        self.buffer.put_u8(0);
        TagCount(self.buffer.len() - 1)
    }

    /// Starts a tagged field. The caller writes its content next.
    ///
    /// # Panics
    /// If the struct has more than 127 tagged fields.
    pub fn begin_tag(&mut self, count: &TagCount, tag: u32) -> TagStart {
        let tag_count = &mut self.buffer[count.0];
        assert!(*tag_count < 0x7f, "the count of tagged fields is one byte");
        *tag_count += 1;
        self.uvarint(tag);
        TagStart(self.buffer.len())
    }

    /// Finishes a tagged field by inserting its length before its content.
    pub fn end_tag(&mut self, start: TagStart) {
        let len = self.buffer.len() - start.0;
        self.uvarlong(len as u64);
        let prefix_bytes = self.buffer.len() - start.0 - len;
        self.buffer[start.0..].rotate_right(prefix_bytes);
    }
}

/// Unwraps a field that is not nullable in `version`. Fails if it is null.
pub fn required<'a, T>(field: &'static str, version: i16, value: Option<&'a T>) -> Result<&'a T> {
    value.ok_or(EncodeError::Null { field, version })
}

/// Buffer position of a struct's tagged field count.
#[derive(Debug)]
pub struct TagCount(usize);

/// Buffer position of a tagged field's content.
#[derive(Debug)]
pub struct TagStart(usize);
