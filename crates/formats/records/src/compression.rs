//! Compression codecs. Decompression has an output limit.

use std::io::{self, Read, Write};

use bytes::Bytes;

use crate::error::BatchError;
use crate::snappy;

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Compression {
    #[default]
    None,
    /// One or more gzip members.
    Gzip,
    /// Snappy blocks in snappy-java framing. Unframed data is also accepted.
    Snappy,
    /// An LZ4 frame of independent blocks.
    Lz4,
    /// Zstandard frames.
    Zstd,
}

impl Compression {
    /// All codecs, indexed by ID.
    pub const ALL: [Self; 5] = [Self::None, Self::Gzip, Self::Snappy, Self::Lz4, Self::Zstd];

    /// Returns the codec with this ID in the batch attributes.
    #[must_use]
    pub fn from_id(id: u8) -> Option<Self> {
        Self::ALL.get(usize::from(id)).copied()
    }

    /// Returns the ID used in the batch attributes.
    #[must_use]
    pub fn id(self) -> u8 {
        match self {
            Self::None => 0,
            Self::Gzip => 1,
            Self::Snappy => 2,
            Self::Lz4 => 3,
            Self::Zstd => 4,
        }
    }

    /// Returns the name used in `compression.type`.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::None => "none",
            Self::Gzip => "gzip",
            Self::Snappy => "snappy",
            Self::Lz4 => "lz4",
            Self::Zstd => "zstd",
        }
    }

    /// Returns a decompressing reader. The caller must limit its output.
    pub(crate) fn reader<'a>(self, bytes: &'a [u8]) -> io::Result<Box<dyn Read + 'a>> {
        Ok(match self {
            Self::None => Box::new(bytes),
            Self::Gzip => Box::new(flate2::bufread::MultiGzDecoder::new(bytes)),
            Self::Snappy => Box::new(snappy::Reader::new(bytes)),
            Self::Lz4 => Box::new(lz4_flex::frame::FrameDecoder::new(bytes)),
            Self::Zstd => Box::new(zstd::stream::read::Decoder::with_buffer(bytes)?),
        })
    }

    /// Decompresses `bytes`, or returns them unchanged if there is no codec. Fails if the data is
    /// corrupt or the output exceeds `bytes_max`.
    pub fn inflate(self, bytes: &Bytes, bytes_max: u64) -> Result<Bytes, BatchError> {
        if self == Self::None {
            return Ok(bytes.clone());
        }
        let mut out = Vec::new();
        let cap = bytes_max.saturating_add(1);
        self.reader(bytes)
            .and_then(|reader| reader.take(cap).read_to_end(&mut out))
            .map_err(|error| self.inflate_error(&error))?;
        if out.len() as u64 > bytes_max {
            return Err(BatchError::InflatedTooLarge { bytes_max });
        }
        Ok(out.into())
    }

    pub(crate) fn inflate_error(self, error: &io::Error) -> BatchError {
        BatchError::Inflate {
            codec: self.name(),
            reason: error.to_string(),
        }
    }

    /// Compresses `bytes` with the default settings of Kafka's clients.
    #[must_use]
    pub(crate) fn deflate(self, mut bytes: &[u8]) -> Vec<u8> {
        let len = bytes.len();
        let mut out = Vec::new();
        // There is no I/O, so only a misconfigured encoder can fail.
        match self.compress(None, &mut bytes, Some(len as u64), &mut out) {
            Ok(()) => out,
            Err(error) => panic!("{} cannot compress {len} bytes: {error}", self.name()),
        }
    }

    /// Compresses `input` into `out`. `level` applies to gzip (0 to 9) and zstd. `size` is the
    /// input length, if known, which lets zstd use less memory.
    pub(crate) fn compress(
        self,
        level: Option<i32>,
        input: &mut dyn Read,
        size: Option<u64>,
        out: &mut dyn Write,
    ) -> io::Result<()> {
        match self {
            Self::None => io::copy(input, out).map(drop),
            Self::Gzip => {
                let level = level.and_then(|level| u32::try_from(level).ok());
                let level =
                    level.map_or_else(flate2::Compression::default, flate2::Compression::new);
                let mut encoder = flate2::write::GzEncoder::new(out, level);
                io::copy(input, &mut encoder)?;
                encoder.finish().map(drop)
            }
            Self::Snappy => snappy::compress(input, out),
            Self::Lz4 => {
                let info = lz4_flex::frame::FrameInfo::new()
                    .block_size(lz4_flex::frame::BlockSize::Max64KB)
                    .block_mode(lz4_flex::frame::BlockMode::Independent);
                let mut encoder = lz4_flex::frame::FrameEncoder::with_frame_info(info, out);
                io::copy(input, &mut encoder)?;
                encoder.finish().map(drop).map_err(io::Error::other)
            }
            Self::Zstd => {
                let level = level.unwrap_or(zstd::DEFAULT_COMPRESSION_LEVEL);
                let mut encoder = zstd::stream::write::Encoder::new(out, level)?;
                encoder.set_pledged_src_size(size)?;
                io::copy(input, &mut encoder)?;
                encoder.finish().map(drop)
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn compression_round_trips_for_every_codec() {
        let text: Vec<u8> = (0..200_000_u32)
            .flat_map(|n| (n % 977).to_le_bytes())
            .collect();
        for codec in Compression::ALL {
            for len in [0, 1, 100, 32 * 1024, 32 * 1024 + 1, text.len()] {
                let compressed: Bytes = codec.deflate(&text[..len]).into();
                let decompressed = codec.inflate(&compressed, len as u64);
                assert_eq!(
                    decompressed.as_deref(),
                    Ok(&text[..len]),
                    "{} of {len}",
                    codec.name()
                );
                assert_eq!(Compression::from_id(codec.id()), Some(codec));
            }
        }
    }

    #[test]
    fn decompression_stops_at_output_limit() {
        let zeros = vec![0; 10 << 20];
        for codec in [
            Compression::Gzip,
            Compression::Snappy,
            Compression::Lz4,
            Compression::Zstd,
        ] {
            let compressed: Bytes = codec.deflate(&zeros).into();
            let error = Err(BatchError::InflatedTooLarge { bytes_max: 1000 });
            assert_eq!(codec.inflate(&compressed, 1000), error, "{}", codec.name());
        }
    }

    #[test]
    fn corrupt_compressed_data_does_not_panic() {
        let text = b"the same words again and again, the same words again and again".repeat(50);
        for codec in [
            Compression::Gzip,
            Compression::Snappy,
            Compression::Lz4,
            Compression::Zstd,
        ] {
            let compressed = codec.deflate(&text);
            for at in 0..compressed.len() {
                let mut corrupt = compressed.clone();
                corrupt[at] ^= 0x5a;
                let _ = codec.inflate(&corrupt.into(), 1 << 20);
                // An LZ4 frame that is missing only its end mark still contains all the data.
                let has_all_blocks = codec == Compression::Lz4 && compressed.len() - at <= 4;
                let truncated = codec.inflate(&compressed[..at].to_vec().into(), 1 << 20);
                assert!(
                    has_all_blocks
                        || truncated.is_err()
                        || truncated.is_ok_and(|truncated| truncated.len() < text.len())
                );
            }
        }
    }
}
