//! Byte sources for scanning records: a slice, or a streaming decompressor with a size limit.

use std::io::{ErrorKind, Read};

use crate::compression::Compression;
use crate::error::BatchError;

/// A sequential source of bytes.
pub(crate) trait Source {
    /// Returns the next byte, or `None` at the end.
    fn byte(&mut self) -> Result<Option<u8>, BatchError>;

    /// Skips `count` bytes. Returns false if the source ends first.
    fn skip(&mut self, count: usize) -> Result<bool, BatchError>;

    /// Returns the buffered bytes without consuming them. The slice is empty only at the end.
    fn window(&mut self) -> Result<&[u8], BatchError>;

    /// Returns the number of bytes consumed.
    fn position(&self) -> u64;

    fn is_at_end(&mut self) -> Result<bool, BatchError>;
}

pub(crate) struct SliceSource<'a> {
    bytes: &'a [u8],
    position: usize,
}

impl<'a> SliceSource<'a> {
    pub(crate) fn new(bytes: &'a [u8]) -> Self {
        Self { bytes, position: 0 }
    }
}

impl Source for SliceSource<'_> {
    #[inline]
    fn byte(&mut self) -> Result<Option<u8>, BatchError> {
        let byte = self.bytes.get(self.position).copied();
        self.position += usize::from(byte.is_some());
        Ok(byte)
    }

    #[inline]
    fn skip(&mut self, count: usize) -> Result<bool, BatchError> {
        let is_available = count <= self.bytes.len() - self.position;
        if is_available {
            self.position += count;
        }
        Ok(is_available)
    }

    #[inline]
    fn window(&mut self) -> Result<&[u8], BatchError> {
        Ok(self.bytes.get(self.position..).unwrap_or_default())
    }

    #[inline]
    fn position(&self) -> u64 {
        self.position as u64
    }

    fn is_at_end(&mut self) -> Result<bool, BatchError> {
        Ok(self.position == self.bytes.len())
    }
}

/// Size of the reusable decompression buffer.
const WINDOW_BYTES: usize = 32 * 1024;

/// Decompresses into a fixed-size window, so memory use does not depend on the output size.
pub(crate) struct InflateSource<'a> {
    codec: Compression,
    reader: Box<dyn Read + 'a>,
    window: Vec<u8>,
    filled: usize,
    position: usize,
    /// Total size of all previous windows.
    previous_windows_bytes: u64,
    bytes_max: u64,
}

impl<'a> InflateSource<'a> {
    pub(crate) fn new(
        codec: Compression,
        bytes: &'a [u8],
        bytes_max: u64,
    ) -> Result<Self, BatchError> {
        let reader = codec
            .reader(bytes)
            .map_err(|error| codec.inflate_error(&error))?;
        let window = vec![0; WINDOW_BYTES];
        Ok(Self {
            codec,
            reader,
            window,
            filled: 0,
            position: 0,
            previous_windows_bytes: 0,
            bytes_max,
        })
    }

    /// Refills the window if it is exhausted. Returns false at the end of the data.
    #[inline]
    fn refill(&mut self) -> Result<bool, BatchError> {
        if self.position < self.filled {
            Ok(true)
        } else {
            self.inflate_more()
        }
    }

    #[cold]
    fn inflate_more(&mut self) -> Result<bool, BatchError> {
        self.previous_windows_bytes += self.filled as u64;
        self.position = 0;
        self.filled = 0;
        self.filled = loop {
            match self.reader.read(&mut self.window) {
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                other => break other.map_err(|error| self.codec.inflate_error(&error))?,
            }
        };
        if self.previous_windows_bytes + self.filled as u64 > self.bytes_max {
            return Err(BatchError::InflatedTooLarge {
                bytes_max: self.bytes_max,
            });
        }
        Ok(self.filled > 0)
    }
}

impl Source for InflateSource<'_> {
    #[inline]
    fn byte(&mut self) -> Result<Option<u8>, BatchError> {
        if self.position == self.filled && !self.refill()? {
            return Ok(None);
        }
        let byte = self.window.get(self.position).copied();
        self.position += 1;
        Ok(byte)
    }

    fn skip(&mut self, mut count: usize) -> Result<bool, BatchError> {
        loop {
            let step = count.min(self.filled - self.position);
            self.position += step;
            count -= step;
            if count == 0 {
                return Ok(true);
            }
            if !self.refill()? {
                return Ok(false);
            }
        }
    }

    #[inline]
    fn window(&mut self) -> Result<&[u8], BatchError> {
        self.refill()?;
        Ok(self
            .window
            .get(self.position..self.filled)
            .unwrap_or_default())
    }

    fn position(&self) -> u64 {
        self.previous_windows_bytes + self.position as u64
    }

    fn is_at_end(&mut self) -> Result<bool, BatchError> {
        Ok(!self.refill()?)
    }
}
