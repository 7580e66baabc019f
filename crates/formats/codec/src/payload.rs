//! Outgoing data as a sequence of buffers and file ranges, which are sent without being
//! concatenated.

use std::any::Any;
use std::fmt;
use std::io;
use std::sync::Arc;

use bytes::Bytes;

/// A source of bytes outside memory, such as an open segment file.
pub trait External: Send + Sync + fmt::Debug {
    /// Fills `buffer` starting at `position`. Fails with `UnexpectedEof` if the range does not
    /// exist.
    fn read_exact_at(&self, buffer: &mut [u8], position: u64) -> io::Result<()>;

    /// Returns the first parts of a range if they are in memory, so that they can be sent without a
    /// copy. The caller must not keep them.
    fn parts_in_memory(&self, _position: u64, _len: u64) -> Vec<Bytes> {
        Vec::new()
    }

    /// Allows downcasting, so that the OS environment can get the file descriptor for a zero-copy
    /// send.
    fn as_any(&self) -> &dyn Any;
}

/// A range of a file that is sent unmodified.
#[derive(Clone, Debug)]
pub struct FileRange {
    /// The file, which stays open as long as the range exists.
    pub source: Arc<dyn External>,
    pub position: u64,
    pub len: u64,
}

impl FileRange {
    /// Reads the whole range into memory.
    pub fn read(&self) -> io::Result<Bytes> {
        let len = usize::try_from(self.len).map_err(io::Error::other)?;
        let mut buffer = vec![0; len];
        self.source.read_exact_at(&mut buffer, self.position)?;
        Ok(buffer.into())
    }
}

/// A buffer or file range within an outgoing message.
#[derive(Clone, Debug)]
pub enum Piece {
    Bytes(Bytes),
    File(FileRange),
}

impl Piece {
    #[must_use]
    pub fn len(&self) -> u64 {
        match self {
            Self::Bytes(bytes) => bytes.len() as u64,
            Self::File(range) => range.len,
        }
    }

    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }
}

/// The header and body of an outgoing message, without the length prefix.
#[derive(Clone, Debug, Default)]
pub struct Frame {
    pub pieces: Vec<Piece>,
}

impl Frame {
    #[must_use]
    pub fn len(&self) -> u64 {
        self.pieces.iter().map(Piece::len).sum()
    }

    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Concatenates the pieces into one buffer, for tests, simulated networks and in-process calls.
    pub fn into_bytes(self) -> io::Result<Bytes> {
        if let [Piece::Bytes(bytes)] = self.pieces.as_slice() {
            return Ok(bytes.clone());
        }
        let mut joined = Vec::new();
        for piece in self.pieces {
            match piece {
                Piece::Bytes(bytes) => joined.extend_from_slice(&bytes),
                Piece::File(range) => joined.extend_from_slice(&range.read()?),
            }
        }
        Ok(joined.into())
    }
}

impl From<Bytes> for Frame {
    fn from(bytes: Bytes) -> Self {
        Self {
            pieces: vec![Piece::Bytes(bytes)],
        }
    }
}

/// The records field of a message: either received bytes, or log ranges that are sent without being
/// read.
#[derive(Clone, Debug, Default)]
pub struct Records {
    /// Empty for an empty record set.
    pub pieces: Vec<Piece>,
}

impl Records {
    #[must_use]
    pub fn len(&self) -> u64 {
        self.pieces.iter().map(Piece::len).sum()
    }

    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Returns the records as one buffer. Does not copy if they already are one.
    pub fn into_bytes(self) -> io::Result<Bytes> {
        Frame {
            pieces: self.pieces,
        }
        .into_bytes()
    }
}

impl From<Bytes> for Records {
    fn from(bytes: Bytes) -> Self {
        Self {
            pieces: if bytes.is_empty() {
                Vec::new()
            } else {
                vec![Piece::Bytes(bytes)]
            },
        }
    }
}

impl PartialEq for Records {
    /// Compares the bytes in memory. Records that contain a file range are never equal.
    fn eq(&self, other: &Self) -> bool {
        let memory = |records: &Self| {
            let mut joined = Vec::new();
            for piece in &records.pieces {
                match piece {
                    Piece::Bytes(bytes) => joined.extend_from_slice(bytes),
                    Piece::File(_) => return None,
                }
            }
            Some(joined)
        };
        matches!((memory(self), memory(other)), (Some(a), Some(b)) if a == b)
    }
}
