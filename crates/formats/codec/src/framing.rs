//! Splits an incoming byte stream into length-prefixed frames, and queues outgoing frames.
//!
//! Neither side touches a socket. [`FrameReader`] sizes its buffer by the recent frames and returns
//! large frames as slices of it. [`FrameWriter`] tracks partial writes across buffers and file
//! ranges.

use std::collections::VecDeque;
use std::io::IoSlice;

use bytes::buf::Limit;
use bytes::{Buf, BufMut, Bytes, BytesMut};

use crate::{FileRange, Frame, Piece};

pub const PREFIX_BYTES: usize = 4;

/// Frames up to this size are copied, so that holding one does not keep the whole read buffer
/// alive.
const COPY_BYTES_MAX: usize = 4 << 10;
const READ_BYTES_MIN: usize = 16 << 10;
const READ_AHEAD_BYTES_MAX: usize = 256 << 10;
const READ_BYTES_MAX: usize = (1 << 20) + (64 << 10);
/// Number of small frames after which the read buffer is halved.
const SMALL_FRAMES_MAX: u32 = 64;

/// An invalid length prefix. The stream cannot be read any further.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum FrameError {
    #[error("the length {0} is below zero")]
    Negative(i32),
    /// The length is zero, which leaves no room for a header.
    #[error("the length is zero")]
    Empty,
    #[error("the length {len} is above the limit of {max} bytes")]
    TooLarge { len: usize, max: usize },
}

/// Splits a stream into frames, each contiguous in memory.
///
/// A declared length is not trusted: the buffer grows to about 1 MiB at first, and then to at most
/// twice the bytes received.
#[derive(Debug)]
pub struct FrameReader {
    buffer: BytesMut,
    frame_bytes_max: usize,
    read_bytes: usize,
    small_frame_count: u32,
}

impl FrameReader {
    /// Creates a reader for frames of up to `frame_bytes_max` bytes, excluding the prefix.
    #[must_use]
    pub fn new(frame_bytes_max: usize) -> Self {
        Self {
            buffer: BytesMut::new(),
            frame_bytes_max,
            read_bytes: READ_BYTES_MIN,
            small_frame_count: 0,
        }
    }

    pub fn set_max_frame_bytes(&mut self, frame_bytes_max: usize) {
        self.frame_bytes_max = frame_bytes_max;
    }

    /// Returns the number of bytes received but not yet returned as frames.
    #[must_use]
    pub fn buffered(&self) -> usize {
        self.buffer.len()
    }

    /// Returns the received part of the next frame, without its prefix, and the number of missing
    /// bytes. Returns `None` until a valid prefix has arrived.
    #[must_use]
    pub fn partial_frame(&self) -> Option<(&[u8], usize)> {
        let total = self.next_frame_len()?.ok()?;
        let received = self
            .buffer
            .get(PREFIX_BYTES..total.min(self.buffer.len()))?;
        Some((received, total.saturating_sub(self.buffer.len())))
    }

    /// Returns the preferred capacity for a new read buffer.
    #[must_use]
    pub fn preferred_buffer_bytes(&self) -> usize {
        self.read_bytes
    }

    /// Returns the length of the next frame including its prefix, or `None` if the prefix is
    /// incomplete.
    fn next_frame_len(&self) -> Option<Result<usize, FrameError>> {
        let prefix = self.buffer.first_chunk::<PREFIX_BYTES>()?;
        let declared = i32::from_be_bytes(*prefix);
        Some(match usize::try_from(declared) {
            Err(_) => Err(FrameError::Negative(declared)),
            Ok(0) => Err(FrameError::Empty),
            Ok(len) if len > self.frame_bytes_max => Err(FrameError::TooLarge {
                len,
                max: self.frame_bytes_max,
            }),
            Ok(len) => Ok(len + PREFIX_BYTES),
        })
    }

    /// Returns the next frame without its prefix, or `None` if it is incomplete. Fails if the
    /// length is invalid.
    pub fn next_frame(&mut self) -> Result<Option<Bytes>, FrameError> {
        let Some(total) = self.next_frame_len().transpose()? else {
            return Ok(None);
        };
        if self.buffer.len() < total {
            return Ok(None);
        }
        self.adapt_read_size(total);
        if total - PREFIX_BYTES <= COPY_BYTES_MAX {
            let frame =
                Bytes::copy_from_slice(self.buffer.get(PREFIX_BYTES..total).unwrap_or_default());
            self.buffer.advance(total);
            return Ok(Some(frame));
        }
        let mut frame = self.buffer.split_to(total);
        frame.advance(PREFIX_BYTES);
        Ok(Some(frame.freeze()))
    }

    /// Returns space to read into: at least one byte, and at most `bytes_max` if that is given.
    pub fn read_buffer(&mut self, bytes_max: Option<usize>) -> Limit<&mut BytesMut> {
        let buffered = self.buffer.len();
        let target = match self.next_frame_len() {
            Some(Ok(total)) if total > self.read_bytes => {
                total.min(READ_BYTES_MAX.max(buffered.saturating_mul(2)))
            }
            _ => self.read_bytes,
        };
        let space = target.max(buffered + 1) - buffered;
        let space = bytes_max.map_or(space, |max| space.min(max.max(1)));
        if buffered == 0 {
            self.rewind();
        }
        if self.buffer.capacity() - buffered < space {
            self.buffer.reserve(space);
        }
        (&mut self.buffer).limit(space)
    }

    /// Moves an empty buffer back to the start of its allocation, which is likely still in the CPU
    /// cache. Does nothing while frames reference the allocation.
    fn rewind(&mut self) {
        let min_capacity = self.buffer.capacity() + 1;
        let _in_use = !self.buffer.try_reclaim(min_capacity);
    }

    /// Gives up the read buffer, if it is empty, so that another connection can use it.
    pub fn take_buffer(&mut self) -> Option<BytesMut> {
        if !self.buffer.is_empty() {
            return None;
        }
        self.rewind();
        let buffer = std::mem::take(&mut self.buffer);
        (buffer.capacity() >= READ_BYTES_MIN).then_some(buffer)
    }

    #[must_use]
    pub fn holds_buffer(&self) -> bool {
        self.buffer.capacity() > 0
    }

    /// Supplies a read buffer to a reader that has none.
    pub fn give_buffer(&mut self, buffer: BytesMut) {
        debug_assert!(buffer.is_empty());
        if self.buffer.is_empty() {
            self.buffer = buffer;
        }
    }

    /// Grows the read buffer to hold several frames of the current size, and shrinks it if frames
    /// stay small.
    fn adapt_read_size(&mut self, total: usize) {
        let target_size = total
            .max(total.saturating_mul(4).min(READ_AHEAD_BYTES_MAX))
            .next_multiple_of(4096);
        let target_size = target_size.clamp(READ_BYTES_MIN, READ_BYTES_MAX);
        if target_size >= self.read_bytes {
            self.read_bytes = target_size;
            self.small_frame_count = 0;
        } else if target_size <= self.read_bytes / 2 {
            self.small_frame_count += 1;
            if self.small_frame_count > SMALL_FRAMES_MAX {
                self.read_bytes = (self.read_bytes / 2).max(READ_BYTES_MIN);
                self.small_frame_count = 0;
            }
        }
    }
}

/// A frame is too long for its 4-byte length prefix.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
#[error(
    "a frame of {len} bytes is above the protocol's limit of {} bytes",
    i32::MAX
)]
pub struct FrameTooLong {
    pub len: u64,
}

#[derive(Debug)]
enum Part {
    Prefix([u8; PREFIX_BYTES]),
    Bytes(Bytes),
    File(FileRange),
}

impl Part {
    fn len(&self) -> u64 {
        match self {
            Self::Prefix(prefix) => prefix.len() as u64,
            Self::Bytes(bytes) => bytes.len() as u64,
            Self::File(range) => range.len,
        }
    }
}

/// A queue of outgoing length-prefixed frames that supports partial writes.
#[derive(Debug, Default)]
pub struct FrameWriter {
    parts: VecDeque<Part>,
    /// Bytes of the first part that have already been written.
    front_written: u64,
    len: u64,
}

/// The next data to write.
#[derive(Debug)]
pub enum Outgoing<'a> {
    Nothing,
    /// In-memory buffers. They have been stored in the slice array that the caller passed in.
    Memory {
        /// Number of slices filled.
        slices: usize,
        /// Whether more data follows, which should preferably go into the same packet.
        more: bool,
    },
    /// The unwritten part of a file range.
    File {
        range: &'a FileRange,
        /// Bytes of the range that have already been written.
        written: u64,
    },
}

impl FrameWriter {
    /// Queues a frame. Fails without queueing anything if it is too long for the length prefix.
    pub fn push(&mut self, frame: Frame) -> Result<(), FrameTooLong> {
        let len = frame.len();
        let prefix = i32::try_from(len).map_err(|_| FrameTooLong { len })?;
        self.parts.push_back(Part::Prefix(prefix.to_be_bytes()));
        for piece in frame.pieces {
            match piece {
                piece if piece.is_empty() => {}
                Piece::Bytes(bytes) => self.parts.push_back(Part::Bytes(bytes)),
                Piece::File(range) => self.parts.push_back(Part::File(range)),
            }
        }
        self.len += len + PREFIX_BYTES as u64;
        Ok(())
    }

    /// Returns the number of bytes still to be written.
    #[must_use]
    pub fn len(&self) -> u64 {
        self.len
    }

    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// Returns the next data to write. Fills `slices` with buffers until it is full or a file range
    /// is reached.
    pub fn front<'a>(&'a self, slices: &mut [IoSlice<'a>]) -> Outgoing<'a> {
        if let Some(Part::File(range)) = self.parts.front() {
            return Outgoing::File {
                range,
                written: self.front_written,
            };
        }
        let mut filled = 0;
        let mut more = false;
        let mut skip = usize::try_from(self.front_written).unwrap_or(usize::MAX);
        for part in &self.parts {
            let bytes: &[u8] = match part {
                Part::Prefix(prefix) => prefix,
                Part::Bytes(bytes) => bytes,
                Part::File(_) => {
                    more = true;
                    break;
                }
            };
            let Some(slot) = slices.get_mut(filled) else {
                more = true;
                break;
            };
            *slot = IoSlice::new(bytes.get(skip..).unwrap_or_default());
            skip = 0;
            filled += 1;
        }
        if filled == 0 {
            Outgoing::Nothing
        } else {
            Outgoing::Memory {
                slices: filled,
                more,
            }
        }
    }

    /// Returns the file range at the front of the queue, if none of it has been written yet.
    #[must_use]
    pub fn front_file(&self) -> Option<&FileRange> {
        match self.parts.front() {
            Some(Part::File(range)) if self.front_written == 0 => Some(range),
            _ => None,
        }
    }

    /// Returns the first file range that has not been completely written.
    #[must_use]
    pub fn next_file(&self) -> Option<&FileRange> {
        self.parts.iter().find_map(|part| match part {
            Part::File(range) => Some(range),
            Part::Prefix(_) | Part::Bytes(_) => None,
        })
    }

    /// Copies the next unwritten bytes into `buffer` and returns their count. Copying stops at a
    /// file range for which `is_copied` returns false, unless that range is at the front of the
    /// queue. Fails if a file cannot be read.
    pub fn copy_front(
        &self,
        buffer: &mut [u8],
        is_copied: impl Fn(&FileRange) -> bool,
    ) -> std::io::Result<usize> {
        let (mut filled, mut skip) = (0, self.front_written as usize);
        for part in &self.parts {
            let len = (part.len() as usize - skip).min(buffer.len() - filled);
            let into = &mut buffer[filled..][..len];
            match part {
                _ if len == 0 => break,
                Part::Prefix(prefix) => into.copy_from_slice(&prefix[skip..][..len]),
                Part::Bytes(bytes) => into.copy_from_slice(&bytes[skip..][..len]),
                Part::File(range) if filled > 0 && !is_copied(range) => break,
                Part::File(range) => range
                    .source
                    .read_exact_at(into, range.position + skip as u64)?,
            }
            (filled, skip) = (filled + len, 0);
        }
        Ok(filled)
    }

    /// Marks `written` more bytes as written.
    ///
    /// # Panics
    /// If that is more than was queued, which would desynchronize the stream.
    pub fn advance(&mut self, mut written: u64) {
        assert!(
            written <= self.len,
            "{written} bytes were written, but only {} were queued",
            self.len
        );
        self.len -= written;
        while let Some(front) = self.parts.front() {
            let rest = front.len() - self.front_written;
            if written < rest {
                self.front_written += written;
                return;
            }
            written -= rest;
            self.front_written = 0;
            self.parts.pop_front();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn feed_in_chunks(reader: &mut FrameReader, mut bytes: &[u8], step: usize) -> Vec<Bytes> {
        let mut frames = Vec::new();
        while !bytes.is_empty() {
            let mut space = reader.read_buffer(None);
            let n = space.remaining_mut().min(bytes.len()).min(step);
            space.put_slice(&bytes[..n]);
            bytes = &bytes[n..];
            while let Some(frame) = reader.next_frame().expect("well-formed") {
                frames.push(frame);
            }
        }
        frames
    }

    #[test]
    fn frames_are_reassembled_for_any_read_size() {
        let sizes = [1, 5, 4096, 4097, 70_000, 3, 3_000_000, 200_000, 1];
        let mut stream = Vec::new();
        for (number, &size) in sizes.iter().enumerate() {
            stream.extend_from_slice(&u32::try_from(size).expect("small").to_be_bytes());
            stream.extend(std::iter::repeat_n(
                u8::try_from(number).expect("few"),
                size,
            ));
        }
        for step in [1 << 30, 100_000, 4097, 1013] {
            let frames = feed_in_chunks(&mut FrameReader::new(3_000_000), &stream, step);
            assert_eq!(frames.iter().map(Bytes::len).collect::<Vec<_>>(), sizes);
            for (number, frame) in frames.iter().enumerate() {
                assert!(frame.iter().all(|&b| usize::from(b) == number));
            }
        }
    }

    /// A file in which each byte equals its position.
    #[derive(Debug)]
    struct SequentialFile;

    impl crate::External for SequentialFile {
        fn read_exact_at(&self, buffer: &mut [u8], position: u64) -> std::io::Result<()> {
            buffer
                .iter_mut()
                .zip(position..)
                .for_each(|(byte, at)| *byte = at as u8);
            Ok(())
        }

        fn as_any(&self) -> &dyn std::any::Any {
            self
        }
    }

    #[test]
    fn copy_front_copies_unwritten_bytes_up_to_excluded_file_range() {
        let file = |position, len| {
            Piece::File(FileRange {
                source: std::sync::Arc::new(SequentialFile),
                position,
                len,
            })
        };
        let pieces = vec![
            file(10, 2),
            Piece::Bytes(Bytes::from_static(&[1, 2])),
            file(20, 3),
        ];
        let mut writer = FrameWriter::default();
        writer.push(Frame { pieces }).expect("short");
        let all = [0, 0, 0, 7, 10, 11, 1, 2, 20, 21, 22];
        for written in 0..all.len() {
            let mut buffer = [0; 5];
            let len = writer
                .copy_front(&mut buffer, |range| range.len < 3)
                .expect("read");
            let end = if written < 8 { 8 } else { all.len() };
            assert_eq!(buffer[..len], all[written..end.min(written + 5)]);
            writer.advance(1);
        }
    }

    #[test]
    fn invalid_length_prefix_is_rejected() {
        for (length, error) in [
            (-1_i32, FrameError::Negative(-1)),
            (0, FrameError::Empty),
            (101, FrameError::TooLarge { len: 101, max: 100 }),
            (
                i32::MAX,
                FrameError::TooLarge {
                    len: 0x7fff_ffff,
                    max: 100,
                },
            ),
        ] {
            let mut reader = FrameReader::new(100);
            reader.read_buffer(None).put_slice(&length.to_be_bytes());
            assert_eq!(reader.next_frame(), Err(error));
        }
    }

    #[test]
    fn huge_declared_length_allocates_little_memory() {
        let mut reader = FrameReader::new(i32::MAX as usize);
        reader.read_buffer(None).put_slice(&i32::MAX.to_be_bytes());
        assert_eq!(reader.next_frame(), Ok(None));
        assert!(reader.read_buffer(None).remaining_mut() <= READ_BYTES_MAX);
        assert!(reader.buffer.capacity() <= 2 * READ_BYTES_MAX);
    }

    #[test]
    fn buffer_is_reused_after_its_frames_are_dropped() {
        let mut reader = FrameReader::new(1 << 20);
        let mut stream = 60_000_u32.to_be_bytes().to_vec();
        stream.resize(60_004, 7);
        drop(feed_in_chunks(&mut reader, &stream, usize::MAX));
        drop(feed_in_chunks(&mut reader, &stream, usize::MAX));
        let address = reader.read_buffer(None).get_mut().as_ptr() as usize;
        for _ in 0..10 {
            drop(feed_in_chunks(&mut reader, &stream, usize::MAX));
            let buffer = reader.take_buffer().expect("the buffer is unused");
            assert_eq!(buffer.as_ptr() as usize, address);
            reader.give_buffer(buffer);
        }
        let kept = feed_in_chunks(&mut reader, &stream, usize::MAX);
        assert_ne!(
            reader.take_buffer().map(|buffer| buffer.as_ptr() as usize),
            Some(address)
        );
        assert!(kept[0].iter().all(|&b| b == 7));
    }

    #[test]
    fn partial_writes_preserve_byte_stream() {
        let mut writer = FrameWriter::default();
        let mut expected = Vec::new();
        for frame in [vec![&b"abc"[..], b"", b"defgh"], vec![b"i"], vec![]] {
            let joined = frame.concat();
            expected.extend_from_slice(&u32::try_from(joined.len()).expect("small").to_be_bytes());
            expected.extend_from_slice(&joined);
            let pieces = frame
                .into_iter()
                .map(|b| Piece::Bytes(Bytes::from_static(b)))
                .collect();
            writer.push(Frame { pieces }).expect("short");
        }
        let mut written = Vec::new();
        for step in [1, 2, 3, 5].into_iter().cycle() {
            let mut slices = [IoSlice::new(&[]); 2];
            match writer.front(&mut slices) {
                Outgoing::Nothing => break,
                Outgoing::File { .. } => unreachable!("no file was queued"),
                Outgoing::Memory { slices: filled, .. } => {
                    let joined: Vec<u8> = slices[..filled]
                        .iter()
                        .flat_map(|s| s.iter().copied())
                        .take(step)
                        .collect();
                    writer.advance(joined.len() as u64);
                    written.extend(joined);
                }
            }
        }
        assert_eq!(written, expected);
        assert!(writer.is_empty());
    }
}
