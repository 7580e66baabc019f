//! Tagged fields, which end each struct in flexible versions (KIP-482).

use crate::{DecodeError, Problem, Reader};

type Result<T> = std::result::Result<T, DecodeError>;

/// A cursor over the tagged fields of one struct.
#[derive(Debug)]
pub struct Tags {
    field: &'static str,
    fields_left: u32,
    next_tag_min: u64,
    current_tag: u32,
    declared_size: u32,
    start: usize,
}

impl Tags {
    /// Creates a cursor over the given number of tagged fields. The reader must be positioned at
    /// the first tag.
    pub(crate) fn new(field: &'static str, left: u32, position: usize) -> Self {
        Self {
            field,
            fields_left: left,
            next_tag_min: 0,
            current_tag: 0,
            declared_size: 0,
            start: position,
        }
    }

    /// Returns the next tag and leaves the reader at the field's content, or returns `None` after
    /// the last field.
    ///
    /// Fails if the frame ends, the tags are not ascending, or the previous field did not match its
    /// declared size.
    pub fn next(&mut self, reader: &mut Reader) -> Result<Option<u32>> {
        let taken = reader.position() - self.start;
        if taken != self.declared_size as usize {
            let (tag, announced) = (self.current_tag, self.declared_size);
            return Err(reader.error(
                self.field,
                Problem::TagSize {
                    tag,
                    announced,
                    taken,
                },
            ));
        }
        if self.fields_left == 0 {
            return Ok(None);
        }
        self.fields_left -= 1;
        self.current_tag = reader.uvarint(self.field)?;
        if u64::from(self.current_tag) < self.next_tag_min {
            return Err(reader.error(self.field, Problem::TagOrder(self.current_tag)));
        }
        self.next_tag_min = u64::from(self.current_tag) + 1;
        self.declared_size = reader.uvarint(self.field)?;
        if self.declared_size as usize > reader.remaining() {
            return Err(reader.truncated_error(self.field, u64::from(self.declared_size)));
        }
        self.start = reader.position();
        Ok(Some(self.current_tag))
    }

    /// Skips the content of the current field. Used for unknown tags.
    pub fn skip(&mut self, reader: &mut Reader) -> Result<()> {
        reader
            .take(self.field, self.declared_size as usize)
            .map(drop)
    }
}
