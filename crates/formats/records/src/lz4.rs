//! Restricts LZ4 frames to the subset that Kafka's Java clients can read.
//!
//! Any other frame would block every Java consumer of the partition, so producers may not store
//! one.

use std::io;

/// The little-endian magic number of a frame. Legacy and skippable frames have different ones.
const MAGIC: u32 = 0x184d_2204;
/// Bits of the flags byte. The top two are the version, and the lowest indicates a dictionary.
const VERSION_MASK: u8 = 0xc0;
const VERSION: u8 = 0x40;
const INDEPENDENT_BLOCKS: u8 = 0x20;
const BLOCK_CHECKSUMS: u8 = 0x10;
const CONTENT_SIZE: u8 = 0x08;
const RESERVED_OR_DICTIONARY: u8 = 0x03;
/// The bit in a block's length that marks the block as uncompressed.
const UNCOMPRESSED: u32 = 1 << 31;
/// A compressed block that decompresses to zero bytes.
const EMPTY_BLOCK: &[u8] = &[0];

/// Checks the structure of the frame at the start of `bytes`, up to its end mark. Block contents
/// and checksums are left to the decoder. As in Kafka, trailing bytes are ignored.
pub(crate) fn check_frame(bytes: &[u8]) -> io::Result<()> {
    let mut rest = bytes;
    if read_u32(&mut rest)? != MAGIC {
        return reject("it does not begin with an LZ4 frame of version 1");
    }
    let &[flags, _block_size] = take(&mut rest, 2)? else {
        return Err(truncated_error());
    };
    if flags & VERSION_MASK != VERSION || flags & RESERVED_OR_DICTIONARY != 0 {
        return reject("the frame has a dictionary, or is of an unknown version");
    }
    if flags & INDEPENDENT_BLOCKS == 0 {
        return reject(
            "the frame has linked blocks, which Kafka's Java clients cannot read; have the \
             producer write independent blocks",
        );
    }
    let content_size = if flags & CONTENT_SIZE == 0 { 0 } else { 8 };
    let header_checksum = 1;
    take(&mut rest, content_size + header_checksum)?;
    let block_checksum = if flags & BLOCK_CHECKSUMS == 0 { 0 } else { 4 };
    loop {
        let length = read_u32(&mut rest)?;
        if length == 0 {
            return Ok(());
        }
        let block = take(&mut rest, (length & !UNCOMPRESSED) as usize)?;
        if block.is_empty() || length & UNCOMPRESSED == 0 && block == EMPTY_BLOCK {
            return reject("the frame has an empty block");
        }
        take(&mut rest, block_checksum)?;
    }
}

fn read_u32(rest: &mut &[u8]) -> io::Result<u32> {
    let bytes = take(rest, 4)?.first_chunk().ok_or_else(truncated_error)?;
    Ok(u32::from_le_bytes(*bytes))
}

fn take<'a>(rest: &mut &'a [u8], len: usize) -> io::Result<&'a [u8]> {
    let (taken, left) = rest.split_at_checked(len).ok_or_else(truncated_error)?;
    *rest = left;
    Ok(taken)
}

fn truncated_error() -> io::Error {
    io::Error::new(
        io::ErrorKind::UnexpectedEof,
        "the frame ends before its end mark",
    )
}

fn reject(reason: &str) -> io::Result<()> {
    Err(io::Error::new(io::ErrorKind::InvalidData, reason))
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use lz4_flex::frame::{BlockMode, BlockSize, FrameEncoder, FrameInfo};

    use super::*;

    fn frame(info: FrameInfo) -> Vec<u8> {
        let mut encoder = FrameEncoder::with_frame_info(info, Vec::new());
        for n in 0..40_000_u32 {
            encoder
                .write_all(&(n * 7919).to_le_bytes())
                .expect("memory");
        }
        encoder.finish().expect("memory")
    }

    #[test]
    fn frames_with_independent_blocks_are_accepted() {
        let sizes = [BlockSize::Max64KB, BlockSize::Max4MB];
        for (size, checksums) in sizes.into_iter().flat_map(|s| [(s, false), (s, true)]) {
            let info = FrameInfo::new()
                .block_size(size)
                .block_checksums(checksums)
                .content_checksum(checksums)
                .content_size(checksums.then_some(160_000));
            let mut bytes = frame(info);
            assert!(check_frame(&bytes).is_ok());
            bytes.extend(b"whatever follows");
            assert!(check_frame(&bytes).is_ok());
        }
    }

    #[test]
    fn frames_unreadable_by_java_clients_are_rejected() {
        let good = frame(FrameInfo::new().block_size(BlockSize::Max64KB));
        let linked = FrameInfo::new()
            .block_size(BlockSize::Max64KB)
            .block_mode(BlockMode::Linked);
        let mut legacy = good.clone();
        legacy[..4].copy_from_slice(&0x184c_2102_u32.to_le_bytes());
        let mut dictionary = good.clone();
        dictionary[4] |= 1;
        let end = good.len() - 4;
        let with_block = |block: &[u8]| [&good[..end], block, &[0; 4]].concat();
        let cases = [
            ("linked blocks", frame(linked)),
            ("legacy format", legacy),
            ("dictionary", dictionary),
            ("no end mark", good[..end].to_vec()),
            ("an empty stored block", with_block(&[0, 0, 0, 0x80])),
            ("an empty compressed block", with_block(&[1, 0, 0, 0, 0])),
            ("nothing", Vec::new()),
        ];
        for (name, bytes) in cases {
            assert!(check_frame(&bytes).is_err(), "{name}");
        }
    }
}
