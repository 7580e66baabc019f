//! Prints records without blocking, and tracks which of them have been written completely.

use std::collections::VecDeque;
use std::fs::File;
use std::io::{self, Write};
use std::os::fd::AsFd as _;
use std::sync::Arc;
use std::time::{Duration, Instant};

use client::{FetchedRecord, TopicOffsets};
use rustix::event::{PollFd, PollFlags, Timespec, poll};

use super::format::Format;

/// Maximum size of one write. A writable pipe accepts this much without blocking (`PIPE_BUF`).
const WRITE_BYTES_MAX: usize = 4096;

/// An output that can be polled.
pub(super) trait Sink: Write {
    /// Waits until the output is writable. Returns `false` on timeout.
    fn wait_until_writable(&mut self, timeout: Duration) -> io::Result<bool>;

    /// Returns `false` if the output is a pipe whose read end is closed.
    fn has_reader(&self) -> bool;
}

/// Unbuffered standard output, so that a completed write means that the bytes have left the
/// process.
pub(super) struct StandardOutput(File);

impl StandardOutput {
    pub(super) fn open() -> io::Result<Self> {
        let descriptor = io::stdout().as_fd().try_clone_to_owned()?;
        Ok(Self(descriptor.into()))
    }
}

impl Write for StandardOutput {
    fn write(&mut self, text: &[u8]) -> io::Result<usize> {
        self.0.write(text)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl Sink for StandardOutput {
    fn wait_until_writable(&mut self, timeout: Duration) -> io::Result<bool> {
        let timeout = Timespec::try_from(timeout).map_err(io::Error::other)?;
        let ready = poll(&mut [PollFd::new(&self.0, PollFlags::OUT)], Some(&timeout))?;
        Ok(ready > 0)
    }

    fn has_reader(&self) -> bool {
        let mut state = [PollFd::new(&self.0, PollFlags::empty())];
        // If polling fails, the next write reports the problem.
        let _ = poll(&mut state, Some(&Timespec::default()));
        state
            .iter()
            .all(|it| !it.revents().contains(PollFlags::ERR))
    }
}

/// A buffered record that has not been written completely.
struct PendingRecord {
    /// The end of the record's text in the buffer.
    end: usize,
    topic: Arc<str>,
    partition: i32,
    /// The offset that follows the record.
    next_offset: i64,
    bytes: u64,
}

/// Buffers, prints and counts records.
pub(super) struct Printer<S> {
    format: Format,
    out: S,
    text: Vec<u8>,
    /// Number of bytes of `text` that have been written.
    written: usize,
    /// The end of the last completely written record in `text`.
    complete_end: usize,
    pending: VecDeque<PendingRecord>,
    pub(super) records: u64,
    pub(super) bytes: u64,
    /// Number of records left until `--max` is reached.
    remaining: u64,
}

impl<S: Sink> Printer<S> {
    pub(super) fn new(format: Format, out: S, max: u64) -> Self {
        Self {
            format,
            out,
            text: Vec::new(),
            written: 0,
            complete_end: 0,
            pending: VecDeque::new(),
            records: 0,
            bytes: 0,
            remaining: max,
        }
    }

    pub(super) fn has_reader(&self) -> bool {
        self.out.has_reader()
    }

    pub(super) fn is_limit_reached(&self) -> bool {
        self.remaining == 0
    }

    /// Returns whether any buffered output has not been written yet.
    pub(super) fn has_pending(&self) -> bool {
        self.written < self.text.len() || !self.pending.is_empty()
    }

    /// Formats records into the buffer, up to the record limit, and returns whether all were
    /// accepted. The previous records must have been printed.
    pub(super) fn buffer(&mut self, fetched: &[FetchedRecord]) -> io::Result<bool> {
        self.text.clear();
        (self.written, self.complete_end) = (0, 0);
        for read in fetched {
            if self.is_limit_reached() {
                return Ok(false);
            }
            self.format.write(&mut self.text, read)?;
            self.remaining -= 1;
            self.pending.push_back(PendingRecord {
                end: self.text.len(),
                topic: Arc::clone(&read.topic),
                partition: read.partition,
                next_offset: read.record.offset.0 + 1,
                bytes: read.record.value.as_ref().map_or(0, |it| it.len() as u64),
            });
        }
        Ok(true)
    }

    /// Writes buffered output until `timeout`, and stores the offset after each printed record in
    /// `next`, which must have an entry for each topic.
    pub(super) fn print(&mut self, next: &mut TopicOffsets, timeout: Duration) -> io::Result<()> {
        let deadline = Instant::now() + timeout;
        self.advance_printed_offsets(next);
        while self.written < self.text.len() {
            let left = deadline.saturating_duration_since(Instant::now());
            if !ignore_transient(self.out.wait_until_writable(left), false)? {
                break;
            }
            let until = self.next_write_end();
            let text = self.text.get(self.written..until).unwrap_or_default();
            self.written += ignore_transient(self.out.write(text), 0)?;
            self.advance_printed_offsets(next);
        }
        Ok(())
    }

    /// Returns the end of the next write, which is a record boundary if one is within
    /// `WRITE_BYTES_MAX` bytes.
    fn next_write_end(&self) -> usize {
        let limit = self.text.len().min(self.written + WRITE_BYTES_MAX);
        let ends = self.pending.iter().map(|pending| pending.end);
        ends.take_while(|&end| end <= limit).last().unwrap_or(limit)
    }

    fn advance_printed_offsets(&mut self, next: &mut TopicOffsets) {
        let written = self.written;
        while let Some(pending) = self.pending.pop_front_if(|pending| pending.end <= written) {
            if let Some(offsets) = next.get_mut(&*pending.topic) {
                offsets.insert(pending.partition, pending.next_offset);
            }
            self.complete_end = pending.end;
            self.records += 1;
            self.bytes += pending.bytes;
        }
    }

    /// Discards the unprinted records. A partially written record is still completed.
    pub(super) fn discard_pending(&mut self) {
        let partial = self
            .pending
            .front()
            .filter(|_| self.written > self.complete_end);
        let end = partial.map_or(self.written, |pending| pending.end);
        self.text.truncate(end);
        self.remaining = self.remaining.saturating_add(self.pending.len() as u64);
        self.pending.clear();
    }
}

/// Maps `Interrupted` and `WouldBlock` errors to `fallback`, so that the caller retries.
fn ignore_transient<T>(outcome: io::Result<T>, fallback: T) -> io::Result<T> {
    match outcome {
        Err(error)
            if matches!(
                error.kind(),
                io::ErrorKind::Interrupted | io::ErrorKind::WouldBlock
            ) =>
        {
            Ok(fallback)
        }
        outcome => outcome,
    }
}

#[cfg(test)]
mod tests {
    use records::Record;
    use types::{Offset, Timestamp};

    use super::*;

    /// A fake pipe that accepts `space` more bytes, and has no reader once `closed` is set.
    #[derive(Default)]
    struct FakePipe {
        text: Vec<u8>,
        space: usize,
        closed: bool,
    }

    impl Write for &mut FakePipe {
        fn write(&mut self, text: &[u8]) -> io::Result<usize> {
            if self.closed {
                return Err(io::ErrorKind::BrokenPipe.into());
            }
            let accepted = text.len().min(self.space);
            self.space -= accepted;
            self.text.extend_from_slice(&text[..accepted]);
            Ok(accepted)
        }

        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    impl Sink for &mut FakePipe {
        fn wait_until_writable(&mut self, _: Duration) -> io::Result<bool> {
            Ok(self.space > 0 || self.closed)
        }

        fn has_reader(&self) -> bool {
            !self.closed
        }
    }

    fn fetched_records(values: &[&str]) -> Vec<FetchedRecord> {
        let records = (0..).zip(values).map(|(offset, value)| FetchedRecord {
            topic: "orders".into(),
            partition: 3,
            record: Record {
                offset: Offset(offset),
                timestamp: Timestamp(0),
                key: None,
                value: Some(value.to_string().into()),
                headers: Vec::new(),
            },
        });
        records.collect()
    }

    fn printer(pipe: &mut FakePipe, max: u64) -> Printer<&mut FakePipe> {
        let format = Format::parse("%s\\n").expect("a format");
        Printer::new(format, pipe, max)
    }

    fn print(printer: &mut Printer<&mut FakePipe>) -> (Option<i64>, bool) {
        let mut next = TopicOffsets::from([("orders".to_owned(), [].into())]);
        let outcome = printer.print(&mut next, Duration::ZERO);
        (next["orders"].get(&3).copied(), outcome.is_ok())
    }

    #[test]
    fn offset_advances_only_after_record_is_fully_written() {
        let mut pipe = FakePipe::default();
        let mut printer = printer(&mut pipe, u64::MAX);
        assert!(
            printer
                .buffer(&fetched_records(&["a", "b", "c"]))
                .expect("taken")
        );
        assert_eq!(print(&mut printer), (None, true));
        // Room for the first record and half of the second.
        printer.out.space = 3;
        assert_eq!(print(&mut printer), (Some(1), true));
        assert!(printer.has_pending());
        printer.out.closed = true;
        assert_eq!(print(&mut printer), (None, false));
        assert_eq!((printer.records, printer.bytes), (1, 1));
    }

    #[test]
    fn printing_stops_at_record_limit() {
        let mut pipe = FakePipe {
            space: 100,
            ..FakePipe::default()
        };
        let mut printer = printer(&mut pipe, 2);
        assert!(
            !printer
                .buffer(&fetched_records(&["a", "b", "c"]))
                .expect("taken")
        );
        assert_eq!(print(&mut printer), (Some(2), true));
        assert!(printer.is_limit_reached() && !printer.has_pending());
        assert_eq!(pipe.text, b"a\nb\n");
    }

    #[test]
    fn discarding_pending_output_finishes_partially_written_record() {
        let mut pipe = FakePipe {
            space: 3,
            ..FakePipe::default()
        };
        let mut printer = printer(&mut pipe, 3);
        assert!(
            printer
                .buffer(&fetched_records(&["a", "b", "c"]))
                .expect("taken")
        );
        assert_eq!(print(&mut printer), (Some(1), true));
        printer.discard_pending();
        printer.out.space = 100;
        // The record counts as unprinted, so it will be redelivered.
        assert_eq!(print(&mut printer), (None, true));
        assert!(!printer.has_pending() && !printer.is_limit_reached());
        assert_eq!(pipe.text, b"a\nb\n");
    }
}
