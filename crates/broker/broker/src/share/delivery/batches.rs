//! Finds the batches in the file ranges of a read, so that a response can include only some of them
//! and still be sent without copying.

use std::io;

use bytes::Bytes;
use codec::{FileRange, Piece, Records};
use records::{Batch, BatchHeader, HEADER_LEN};

/// Number of bytes that are read to find the headers of small batches.
const CHUNK_BYTES: u64 = 8192;
/// Batches of this size and above are not worth reading ahead for.
const LARGE_BATCH_BYTES: u64 = 2048;

pub(super) type LocatedBatch = (BatchHeader, Piece);

pub(super) fn locate(records: Records) -> io::Result<Vec<LocatedBatch>> {
    let mut batches = Vec::new();
    for piece in records.pieces {
        match piece {
            Piece::File(range) => locate_in_file(&range, &mut batches)?,
            Piece::Bytes(bytes) => locate_in_memory(bytes, &mut batches)?,
        }
    }
    Ok(batches)
}

fn locate_in_file(range: &FileRange, batches: &mut Vec<LocatedBatch>) -> io::Result<()> {
    let slice = |start: u64, len: u64| FileRange {
        source: range.source.clone(),
        position: range.position + start,
        len: len.min(range.len - start),
    };
    let (mut position, mut previous_size) = (0, LARGE_BATCH_BYTES);
    // The bytes from `position` on that have been read already.
    let mut chunk = Bytes::new();
    while position < range.len {
        if chunk.len() < HEADER_LEN {
            let is_large = previous_size >= LARGE_BATCH_BYTES;
            chunk = slice(
                position,
                if is_large {
                    HEADER_LEN as u64
                } else {
                    CHUNK_BYTES
                },
            )
            .read()?;
        }
        let Ok(header) = BatchHeader::parse(&chunk) else {
            // The offsets of an old message set are inside it.
            return locate_in_memory(slice(position, u64::MAX).read()?, batches);
        };
        let size = header.size_in_bytes();
        if size as u64 > range.len - position {
            return Err(io::Error::other(
                "a batch extends beyond the end of the read",
            ));
        }
        batches.push((header, Piece::File(slice(position, size as u64))));
        chunk = chunk.slice(size.min(chunk.len())..);
        previous_size = size as u64;
        position += previous_size;
    }
    Ok(())
}

fn locate_in_memory(bytes: Bytes, batches: &mut Vec<LocatedBatch>) -> io::Result<()> {
    for batch in Batch::split_stored(bytes) {
        let batch = batch.map_err(io::Error::other)?;
        batches.push((*batch.header(), Piece::Bytes(batch.bytes().clone())));
    }
    Ok(())
}

/// Appends a batch, and merges it with the previous one if they are adjacent in a file.
pub(super) fn append(records: &mut Records, piece: Piece) {
    match (records.pieces.last_mut(), piece) {
        (Some(Piece::File(last)), Piece::File(next))
            if std::sync::Arc::ptr_eq(&last.source, &next.source)
                && last.position + last.len == next.position =>
        {
            last.len += next.len;
        }
        (_, piece) => records.pieces.push(piece),
    }
}
