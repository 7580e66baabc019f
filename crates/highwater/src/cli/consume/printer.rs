//! Prints records, and knows of each whether its reader has taken it.

use std::collections::{BTreeMap, VecDeque};
use std::fs::File;
use std::io::{self, Write};
use std::os::fd::AsFd as _;
use std::time::{Duration, Instant};

use client::Fetched;
use rustix::event::{PollFd, PollFlags, Timespec, poll};

use super::format::Format;

/// A pipe that has space takes as much without waiting.
const WRITE_MAX: usize = 4096;

/// Where records are printed to.
pub(super) trait Sink: Write {
    /// Waits until a write of a few bytes does not wait. False when the time is over first.
    fn wait(&mut self, most: Duration) -> io::Result<bool>;

    /// Whether somebody may still read what is written: false for a pipe whose other end is closed.
    fn has_reader(&self) -> bool;
}

/// Standard output without a buffer: what it takes has been printed.
pub(super) struct StandardOutput(File);

impl StandardOutput {
    pub(super) fn open() -> io::Result<Self> {
        let own = io::stdout().as_fd().try_clone_to_owned()?;
        Ok(Self(own.into()))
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
    fn wait(&mut self, most: Duration) -> io::Result<bool> {
        let most = Timespec::try_from(most).map_err(io::Error::other)?;
        let ready = poll(&mut [PollFd::new(&self.0, PollFlags::OUT)], Some(&most))?;
        Ok(ready > 0)
    }

    fn has_reader(&self) -> bool {
        let mut state = [PollFd::new(&self.0, PollFlags::empty())];
        // What cannot be asked shows when it is written to.
        let _ = poll(&mut state, Some(&Timespec::default()));
        state
            .iter()
            .all(|it| !it.revents().contains(PollFlags::ERR))
    }
}

/// A record that was taken and is not printed yet.
struct Mark {
    /// Where its text ends.
    end: usize,
    partition: i32,
    /// The offset after it.
    next: i64,
    bytes: u64,
}

/// Prints records and counts them.
pub(super) struct Printer<'c, S> {
    topic: &'c str,
    format: Format,
    out: S,
    text: Vec<u8>,
    /// How much of the text is written.
    written: usize,
    /// How much of it is that of whole records that are written.
    whole: usize,
    marks: VecDeque<Mark>,
    pub(super) records: u64,
    pub(super) bytes: u64,
    /// How many more records are wanted.
    wanted: u64,
}

impl<'c, S: Sink> Printer<'c, S> {
    pub(super) fn new(topic: &'c str, format: Format, out: S, max: u64) -> Self {
        Self {
            topic,
            format,
            out,
            text: Vec::new(),
            written: 0,
            whole: 0,
            marks: VecDeque::new(),
            records: 0,
            bytes: 0,
            wanted: max,
        }
    }

    /// Whether somebody may still read what is printed.
    pub(super) fn has_reader(&self) -> bool {
        self.out.has_reader()
    }

    /// Whether as many records were taken as are wanted.
    pub(super) fn is_full(&self) -> bool {
        self.wanted == 0
    }

    /// Whether something that was taken is not printed yet.
    pub(super) fn is_behind(&self) -> bool {
        self.written < self.text.len() || !self.marks.is_empty()
    }

    /// Takes records, up to the most that is wanted, after all before were printed. Returns whether it took all.
    pub(super) fn take(&mut self, fetched: &[Fetched]) -> io::Result<bool> {
        self.text.clear();
        (self.written, self.whole) = (0, 0);
        for read in fetched {
            if self.is_full() {
                return Ok(false);
            }
            self.format.write(&mut self.text, self.topic, read)?;
            self.wanted -= 1;
            self.marks.push_back(Mark {
                end: self.text.len(),
                partition: read.partition,
                next: read.record.offset.0 + 1,
                bytes: read.record.value.as_ref().map_or(0, |it| it.len() as u64),
            });
        }
        Ok(true)
    }

    /// Prints what it can in the given time, and notes in `next` which offset follows what was printed.
    pub(super) fn print(
        &mut self,
        next: &mut BTreeMap<i32, i64>,
        most: Duration,
    ) -> io::Result<()> {
        let deadline = Instant::now() + most;
        self.note_printed(next);
        while self.written < self.text.len() {
            let left = deadline.saturating_duration_since(Instant::now());
            if !passing(self.out.wait(left), false)? {
                break;
            }
            let until = self.next_end();
            let text = self.text.get(self.written..until).unwrap_or_default();
            self.written += passing(self.out.write(text), 0)?;
            self.note_printed(next);
        }
        Ok(())
    }

    /// Up to where the next write goes: to the end of a record, where records are short.
    fn next_end(&self) -> usize {
        let most = self.text.len().min(self.written + WRITE_MAX);
        let ends = self.marks.iter().map(|mark| mark.end);
        ends.take_while(|&end| end <= most).last().unwrap_or(most)
    }

    fn note_printed(&mut self, next: &mut BTreeMap<i32, i64>) {
        let written = self.written;
        while let Some(mark) = self.marks.pop_front_if(|mark| mark.end <= written) {
            next.insert(mark.partition, mark.next);
            self.whole = mark.end;
            self.records += 1;
            self.bytes += mark.bytes;
        }
    }

    /// Gives up what was taken and not printed. Of a record whose text was begun the rest is still printed.
    pub(super) fn give_up(&mut self) {
        let begun = self.marks.front().filter(|_| self.written > self.whole);
        let end = begun.map_or(self.written, |mark| mark.end);
        self.text.truncate(end);
        self.wanted = self.wanted.saturating_add(self.marks.len() as u64);
        self.marks.clear();
    }
}

/// A write that was only interrupted, or would have waited, has done nothing yet.
fn passing<T>(outcome: io::Result<T>, nothing: T) -> io::Result<T> {
    match outcome {
        Err(error)
            if matches!(
                error.kind(),
                io::ErrorKind::Interrupted | io::ErrorKind::WouldBlock
            ) =>
        {
            Ok(nothing)
        }
        outcome => outcome,
    }
}

#[cfg(test)]
mod tests {
    use records::Record;
    use types::{Offset, Timestamp};

    use super::*;

    /// A pipe with so many bytes of space; without a reader once that is said.
    #[derive(Default)]
    struct Pipe {
        text: Vec<u8>,
        space: usize,
        closed: bool,
    }

    impl Write for &mut Pipe {
        fn write(&mut self, text: &[u8]) -> io::Result<usize> {
            if self.closed {
                return Err(io::ErrorKind::BrokenPipe.into());
            }
            let taken = text.len().min(self.space);
            self.space -= taken;
            self.text.extend_from_slice(&text[..taken]);
            Ok(taken)
        }

        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    impl Sink for &mut Pipe {
        fn wait(&mut self, _: Duration) -> io::Result<bool> {
            Ok(self.space > 0 || self.closed)
        }

        fn has_reader(&self) -> bool {
            !self.closed
        }
    }

    fn fetched(values: &[&str]) -> Vec<Fetched> {
        let records = (0..).zip(values).map(|(offset, value)| Fetched {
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

    fn printer(pipe: &mut Pipe, max: u64) -> Printer<'static, &mut Pipe> {
        let format = Format::parse("%s\\n").expect("a format");
        Printer::new("orders", format, pipe, max)
    }

    fn print(printer: &mut Printer<'_, &mut Pipe>) -> (Option<i64>, bool) {
        let mut next = BTreeMap::new();
        let outcome = printer.print(&mut next, Duration::ZERO);
        (next.get(&3).copied(), outcome.is_ok())
    }

    #[test]
    fn only_what_the_reader_took_is_followed_by_an_offset() {
        let mut pipe = Pipe::default();
        let mut printer = printer(&mut pipe, u64::MAX);
        assert!(printer.take(&fetched(&["a", "b", "c"])).expect("taken"));
        assert_eq!(print(&mut printer), (None, true));
        // All of the first and half of the second.
        printer.out.space = 3;
        assert_eq!(print(&mut printer), (Some(1), true));
        assert!(printer.is_behind());
        printer.out.closed = true;
        assert_eq!(print(&mut printer), (None, false));
        assert_eq!((printer.records, printer.bytes), (1, 1));
    }

    #[test]
    fn no_more_is_printed_than_is_wanted() {
        let mut pipe = Pipe {
            space: 100,
            ..Pipe::default()
        };
        let mut printer = printer(&mut pipe, 2);
        assert!(!printer.take(&fetched(&["a", "b", "c"])).expect("taken"));
        assert_eq!(print(&mut printer), (Some(2), true));
        assert!(printer.is_full() && !printer.is_behind());
        assert_eq!(pipe.text, b"a\nb\n");
    }

    #[test]
    fn a_record_that_was_begun_is_printed_to_its_end() {
        let mut pipe = Pipe {
            space: 3,
            ..Pipe::default()
        };
        let mut printer = printer(&mut pipe, 3);
        assert!(printer.take(&fetched(&["a", "b", "c"])).expect("taken"));
        assert_eq!(print(&mut printer), (Some(1), true));
        printer.give_up();
        printer.out.space = 100;
        // It counts as not printed, and comes again.
        assert_eq!(print(&mut printer), (None, true));
        assert!(!printer.is_behind() && !printer.is_full());
        assert_eq!(pipe.text, b"a\nb\n");
    }
}
