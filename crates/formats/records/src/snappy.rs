//! Snappy as Kafka clients send it: either blocks in snappy-java's stream framing, or a single raw
//! block.

use std::io::{self, Read, Write};

/// The stream header is these eight bytes followed by two version numbers.
const MAGIC: [u8; 8] = [0x82, b'S', b'N', b'A', b'P', b'P', b'Y', 0];
const STREAM_HEADER_LEN: usize = 16;
/// Uncompressed size of the blocks that are written. This is snappy-java's default.
const BLOCK_BYTES: usize = 32 * 1024;
/// Upper bound on Snappy's compression ratio. A block that declares more output is corrupt.
const RATIO_MAX: usize = 64;

/// Compresses `input` with snappy-java's framing.
pub(crate) fn compress(input: &mut dyn Read, out: &mut dyn Write) -> io::Result<()> {
    out.write_all(&MAGIC)?;
    out.write_all(&1_i32.to_be_bytes())?;
    out.write_all(&1_i32.to_be_bytes())?;
    let mut encoder = snap::raw::Encoder::new();
    let mut chunk = Vec::with_capacity(BLOCK_BYTES);
    let mut block = vec![0; snap::raw::max_compress_len(BLOCK_BYTES)];
    loop {
        chunk.clear();
        (&mut *input)
            .take(BLOCK_BYTES as u64)
            .read_to_end(&mut chunk)?;
        if chunk.is_empty() {
            return Ok(());
        }
        let len = encoder
            .compress(&chunk, &mut block)
            .map_err(io::Error::other)?;
        out.write_all(&u32::try_from(len).map_err(io::Error::other)?.to_be_bytes())?;
        out.write_all(block.get(..len).unwrap_or_default())?;
    }
}

/// Decompresses one block at a time.
pub(crate) struct Reader<'a> {
    rest: &'a [u8],
    framed: bool,
    block: Vec<u8>,
    position: usize,
    decoder: snap::raw::Decoder,
}

impl<'a> Reader<'a> {
    pub(crate) fn new(bytes: &'a [u8]) -> Self {
        let framed = bytes.starts_with(&MAGIC) && bytes.len() >= STREAM_HEADER_LEN;
        let rest = if framed {
            bytes.get(STREAM_HEADER_LEN..).unwrap_or_default()
        } else {
            bytes
        };
        Self {
            rest,
            framed,
            block: Vec::new(),
            position: 0,
            decoder: snap::raw::Decoder::new(),
        }
    }

    /// Returns the next compressed block, or `None` at the end.
    fn next_block(&mut self) -> io::Result<Option<&'a [u8]>> {
        // Concatenated streams repeat the header between blocks.
        while self.framed && self.rest.starts_with(&MAGIC) {
            self.rest = self
                .rest
                .get(STREAM_HEADER_LEN..)
                .ok_or_else(truncated_error)?;
        }
        if self.rest.is_empty() {
            return Ok(None);
        }
        if !self.framed {
            return Ok(Some(std::mem::take(&mut self.rest)));
        }
        let (len, rest) = self
            .rest
            .split_first_chunk::<4>()
            .ok_or_else(truncated_error)?;
        let len = usize::try_from(i32::from_be_bytes(*len))
            .map_err(|_| io::Error::other("a block has a negative length"))?;
        let (block, rest) = rest.split_at_checked(len).ok_or_else(truncated_error)?;
        self.rest = rest;
        Ok(Some(block))
    }

    fn inflate(&mut self, block: &[u8]) -> io::Result<()> {
        let len = snap::raw::decompress_len(block).map_err(io::Error::other)?;
        if len > block.len().saturating_mul(RATIO_MAX) {
            return Err(io::Error::other(
                "a block claims more bytes than it can hold",
            ));
        }
        self.block.resize(len, 0);
        self.position = 0;
        self.decoder
            .decompress(block, &mut self.block)
            .map_err(io::Error::other)?;
        Ok(())
    }
}

fn truncated_error() -> io::Error {
    io::Error::new(io::ErrorKind::UnexpectedEof, "the stream ends too early")
}

impl Read for Reader<'_> {
    fn read(&mut self, out: &mut [u8]) -> io::Result<usize> {
        loop {
            let ready = self.block.get(self.position..).unwrap_or_default();
            if !ready.is_empty() || out.is_empty() {
                let len = ready.len().min(out.len());
                out[..len].copy_from_slice(&ready[..len]);
                self.position += len;
                return Ok(len);
            }
            match self.next_block()? {
                Some(block) => self.inflate(block)?,
                None => return Ok(0),
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn many_empty_streams_do_not_overflow_the_stack() {
        let (mut empty, mut last) = (Vec::new(), Vec::new());
        compress(&mut &b""[..], &mut empty).unwrap();
        compress(&mut &b"record"[..], &mut last).unwrap();
        let input = [empty.repeat(1_000_000), last].concat();
        let mut output = Vec::new();
        Reader::new(&input).read_to_end(&mut output).unwrap();
        assert_eq!(output, b"record");
    }
}
