//! Maps positions in a segment to the chunks of its `.log` object.

use std::ops::Range;

use base64ct::{Base64, Encoding};

use super::ManifestError;
use super::json::ChunkIndex;

/// Limits the memory that a parsed manifest uses.
const CHUNKS_MAX: u64 = 1 << 20;

/// A part of a segment that can be decoded on its own.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Chunk {
    /// The chunk's bytes in the segment.
    pub original: Range<u64>,
    /// The chunk's bytes in the `.log` object.
    pub stored: Range<u64>,
}

/// A validated chunk index.
#[derive(Clone, Debug)]
pub(super) struct Chunks {
    pub(super) chunk_size: u64,
    pub(super) file_size: u64,
    stored: StoredSizes,
}

#[derive(Clone, Debug)]
enum StoredSizes {
    Fixed {
        size: u64,
        last: u64,
    },
    /// The end position of each chunk.
    Variable(Vec<u64>),
}

impl Chunks {
    pub(super) fn new(index: &ChunkIndex) -> Result<Self, ManifestError> {
        let (ChunkIndex::Fixed {
            original_chunk_size,
            original_file_size,
            ..
        }
        | ChunkIndex::Variable {
            original_chunk_size,
            original_file_size,
            ..
        }) = *index;
        let (chunk_size, file_size) = (original_chunk_size.into(), original_file_size.into());
        if chunk_size == 0 {
            return Err(ManifestError::Invalid("the chunk size is zero"));
        }
        let stored = match index {
            ChunkIndex::Fixed {
                transformed_chunk_size,
                final_transformed_chunk_size,
                ..
            } => StoredSizes::Fixed {
                size: (*transformed_chunk_size).into(),
                last: (*final_transformed_chunk_size).into(),
            },
            ChunkIndex::Variable {
                transformed_chunks, ..
            } => {
                let ends = decode_ends(transformed_chunks, u64::div_ceil(file_size, chunk_size));
                StoredSizes::Variable(ends.ok_or(ManifestError::Invalid(
                    "the list of chunk sizes is corrupt or has more than 1048576 entries",
                ))?)
            }
        };
        Ok(Self {
            chunk_size,
            file_size,
            stored,
        })
    }

    fn count(&self) -> u64 {
        self.file_size.div_ceil(self.chunk_size)
    }

    /// Returns the total stored size of the first `chunks` chunks.
    fn stored_end(&self, chunks: u64) -> u64 {
        let Some(last_index) = chunks.checked_sub(1) else {
            return 0;
        };
        match &self.stored {
            StoredSizes::Fixed { size, last } if chunks == self.count() => last_index * size + last,
            StoredSizes::Fixed { size, .. } => chunks * size,
            StoredSizes::Variable(ends) => ends[last_index as usize],
        }
    }

    pub(super) fn stored_size(&self) -> u64 {
        self.stored_end(self.count())
    }

    /// Returns the stored size of the largest chunk.
    pub(super) fn largest_stored(&self) -> u64 {
        match &self.stored {
            StoredSizes::Fixed { size, last } => *size.max(last),
            StoredSizes::Variable(ends) => {
                let sizes = ends.iter().zip([0].iter().chain(ends));
                sizes.map(|(end, start)| end - start).max().unwrap_or(0)
            }
        }
    }

    pub(super) fn at(&self, position: u64) -> Chunk {
        if position >= self.file_size {
            return Chunk {
                original: self.file_size..self.file_size,
                stored: self.stored_size()..self.stored_size(),
            };
        }
        let index = position / self.chunk_size;
        let start = index * self.chunk_size;
        Chunk {
            original: start..self.file_size.min(start + self.chunk_size),
            stored: self.stored_end(index)..self.stored_end(index + 1),
        }
    }
}

/// Decodes `transformedChunks` into the end position of each of the `count` chunks.
///
/// The packed form holds the count, a base, a width of 1 to 4 bytes, each size but the last as its
/// distance from the base, and then the last size. With one chunk, base and width are omitted. All
/// integers are big-endian, and four bytes wide unless stated otherwise.
fn decode_ends(text: &str, count: u64) -> Option<Vec<u64>> {
    let count = usize::try_from(count)
        .ok()
        .filter(|_| count <= CHUNKS_MAX)?;
    let compressed = Base64::decode_vec(text).ok()?;
    let packed = zstd::bulk::decompress(&compressed, 13 + 4 * count).ok()?;
    let mut rest = packed.as_slice();
    let mut read = |width: usize| {
        let bytes = rest.split_off(..width)?.iter();
        Some(bytes.fold(0, |value, &byte| value << 8 | u64::from(byte)))
    };
    if read(4)? != count as u64 {
        return None;
    }
    let mut ends = Vec::with_capacity(count);
    let mut end = 0;
    if count > 1 {
        let base = read(4)?;
        let width = read(1).filter(|width| (1..=4).contains(width))? as usize;
        for _ in 1..count {
            end += base + read(width)?;
            ends.push(end);
        }
    }
    if count > 0 {
        ends.push(end + read(4)?);
    }
    Some(ends)
}
