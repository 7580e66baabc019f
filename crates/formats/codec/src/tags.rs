//! Tagged fields, which end each struct in flexible versions (KIP-482).

use crate::{DecodeError, Problem, Reader};

type Result<T> = std::result::Result<T, DecodeError>;

/// A cursor over the tagged fields of one struct.
#[derive(Debug)]
pub struct Tags {
    field: &'static str,
    // RENAME left fields_left
    left: u32,
    next_tag_min: u64,
    // RENAME current current_tag
    current: u32,
    // RENAME announced declared_size
    announced: u32,
    start: usize,
}

impl Tags {
    /// Creates a cursor over the given number of tagged fields. The reader must be positioned at
    /// the first tag.
    pub(crate) fn new(field: &'static str, left: u32, position: usize) -> Self {
        Self {
            field,
            left,
            next_tag_min: 0,
            current: 0,
            announced: 0,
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
        if taken != self.announced as usize {
            let (tag, announced) = (self.current, self.announced);
            return Err(reader.error(
                self.field,
                Problem::TagSize {
                    tag,
                    announced,
                    taken,
                },
            ));
        }
        if self.left == 0 {
            return Ok(None);
        }
        self.left -= 1;
        self.current = reader.uvarint(self.field)?;
        if u64::from(self.current) < self.next_tag_min {
            return Err(reader.error(self.field, Problem::TagOrder(self.current)));
        }
        self.next_tag_min = u64::from(self.current) + 1;
        self.announced = reader.uvarint(self.field)?;
        if self.announced as usize > reader.remaining() {
            return Err(reader.truncated(self.field, u64::from(self.announced)));
        }
        self.start = reader.position();
        Ok(Some(self.current))
    }

    /// Skips the content of the current field. Used for unknown tags.
    pub fn skip(&mut self, reader: &mut Reader) -> Result<()> {
        reader.take(self.field, self.announced as usize).map(drop)
    }
}
