//! What a node says while it runs, on standard error.
//!
//! A thread of its own writes the lines. Where they cannot be written, as to a closed pipe, a full volume or a paused
//! terminal, that costs log lines and nothing else.

use std::backtrace::{Backtrace, BacktraceStatus};
use std::collections::VecDeque;
use std::io::{self, IsTerminal as _, Write};
use std::panic::{self, PanicHookInfo};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::Duration;

use authentication::ClientText;
use authorizer_core::AUDIT;
use tracing::{Level, Metadata};
use tracing_subscriber::filter::{LevelFilter, Targets};
use tracing_subscriber::fmt::MakeWriter;
use tracing_subscriber::layer::SubscriberExt as _;
use tracing_subscriber::util::SubscriberInitExt as _;

use super::log_filter;
use super::log_format::{MESSAGE_BYTES_MAX, RawAudit, escaped_fields};
use crate::server::audit;

/// Which lines are wanted, such as `info` or `warn,broker=debug`.
const VARIABLE: &str = "HIGHWATER_LOG";
/// Lines that wait for a slow reader; further ones are lost.
const WAITING_MAX: usize = 10_000;
/// How long the end of a command waits for the last lines to be written.
const FINISH_MAX: Duration = Duration::from_secs(1);

/// Begins to write log lines: those of `level`, unless the environment variable names others. When the returned value is
/// dropped, all lines before are written, if they can be.
pub(crate) fn start(level: &str) -> Finish {
    let named = std::env::var(VARIABLE).ok();
    let named = named.and_then(|filter| log_filter::parse(&filter));
    let wanted = named.or_else(|| level.parse().ok()).unwrap_or_default();
    let wanted: Targets = wanted.with_target(AUDIT, LevelFilter::INFO);
    let lines = Arc::new(Lines::default());
    let is_journal = is_journal();
    let subscriber = tracing_subscriber::fmt()
        .with_max_level(LevelFilter::TRACE)
        .with_writer(Writer {
            lines: Arc::clone(&lines),
            is_journal,
        })
        .with_ansi(io::stderr().is_terminal())
        .log_internal_errors(false)
        .fmt_fields(escaped_fields());
    let limit = audit::DenialRateLimit::default();
    // A second start in one process changes nothing.
    let started = match is_journal {
        true => subscriber
            .without_time()
            .map_event_format(RawAudit)
            .finish()
            .with(limit)
            .with(wanted)
            .try_init(),
        false => subscriber
            .map_event_format(RawAudit)
            .finish()
            .with(limit)
            .with(wanted)
            .try_init(),
    };
    if started.is_ok() {
        let written = Arc::clone(&lines);
        let writing = thread::Builder::new().name("log".to_owned());
        // Without a thread no line is written, and the node works all the same.
        let _ = writing.spawn(move || written.write_all(&mut io::stderr()));
        let reported = Arc::clone(&lines);
        panic::set_hook(Box::new(move |panic| reported.push(describe(panic))));
    }
    Finish(lines)
}

/// Whether standard error goes to systemd's journal. It adds the time to each line, and reads the level from a number before it.
fn is_journal() -> bool {
    let Ok(stream) = std::env::var("JOURNAL_STREAM") else {
        return false;
    };
    rustix::fs::fstat(io::stderr())
        .is_ok_and(|file| stream == format!("{}:{}", file.st_dev, file.st_ino))
}

/// Waits for the last lines when it is dropped.
pub(crate) struct Finish(Arc<Lines>);

impl Drop for Finish {
    fn drop(&mut self) {
        self.0.finish(FINISH_MAX);
    }
}

/// A panic in the words of the standard library, whose own hook would wait for a slow reader.
fn describe(panic: &PanicHookInfo<'_>) -> Vec<u8> {
    let thread = thread::current();
    let thread = thread.name().unwrap_or("without a name");
    let backtrace = Backtrace::capture();
    let backtrace = match backtrace.status() {
        BacktraceStatus::Captured => format!("{backtrace}"),
        _ => String::new(),
    };
    let panic = ClientText::with_limit(panic, MESSAGE_BYTES_MAX);
    format!("thread '{thread}' {panic}\n{backtrace}").into_bytes()
}

/// Lines on their way from the threads that log to the one that writes.
#[derive(Default)]
struct Lines {
    state: Mutex<Waiting>,
    changed: Condvar,
}

#[derive(Default)]
struct Waiting {
    lines: VecDeque<Vec<u8>>,
    /// How many were dropped because too many waited.
    lost: u64,
    /// Whether a line is being written.
    busy: bool,
}

impl Lines {
    fn lock(&self) -> MutexGuard<'_, Waiting> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Never waits for the program that reads the log.
    fn push(&self, line: Vec<u8>) {
        let mut waiting = self.lock();
        if waiting.lines.len() < WAITING_MAX {
            waiting.lines.push_back(line);
        } else {
            waiting.lost += 1;
        }
        drop(waiting);
        self.changed.notify_all();
    }

    /// The next line, and how many were lost since the last one. Waits for it.
    fn next(&self) -> (Vec<u8>, u64) {
        let mut waiting = self.lock();
        waiting.busy = false;
        self.changed.notify_all();
        loop {
            if let Some(line) = waiting.lines.pop_front() {
                waiting.busy = true;
                return (line, std::mem::take(&mut waiting.lost));
            }
            let woken = self.changed.wait(waiting);
            waiting = woken.unwrap_or_else(PoisonError::into_inner);
        }
    }

    fn write_all(&self, out: &mut dyn Write) {
        let mut lost = 0;
        loop {
            let (line, more) = self.next();
            lost = write(out, &line, lost + more);
        }
    }

    fn finish(&self, most: Duration) {
        let unwritten = |waiting: &mut Waiting| waiting.busy || !waiting.lines.is_empty();
        // What is not written by then has no reader.
        let _ = self
            .changed
            .wait_timeout_while(self.lock(), most, unwritten);
    }
}

/// Writes one line, after saying how many were lost before it. Returns how many are lost now and not yet spoken of.
fn write(out: &mut dyn Write, line: &[u8], lost: u64) -> u64 {
    if lost > 0 && writeln!(out, "({lost} log lines could not be written)").is_err() {
        return lost + 1;
    }
    match out.write_all(line) {
        Ok(()) => 0,
        Err(_) => 1,
    }
}

/// Gives the log's lines to the thread that writes them.
struct Writer {
    lines: Arc<Lines>,
    is_journal: bool,
}

/// Takes one line.
struct LineWriter<'a> {
    lines: &'a Lines,
    /// The level for the journal.
    prefix: &'static str,
    /// Whether the line belongs into the audit log alone.
    is_audit: bool,
}

impl<'a> MakeWriter<'a> for Writer {
    type Writer = LineWriter<'a>;

    fn make_writer(&'a self) -> Self::Writer {
        LineWriter {
            lines: &self.lines,
            prefix: "",
            is_audit: false,
        }
    }

    fn make_writer_for(&'a self, line: &Metadata<'_>) -> Self::Writer {
        let prefix = match (self.is_journal, *line.level()) {
            (false, _) => "",
            (true, Level::ERROR) => "<3>",
            (true, Level::WARN) => "<4>",
            (true, Level::INFO) => "<6>",
            (true, _) => "<7>",
        };
        LineWriter {
            lines: &self.lines,
            prefix,
            is_audit: line.target() == AUDIT,
        }
    }
}

impl Write for LineWriter<'_> {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        if self.is_audit {
            audit::write(line);
            return Ok(line.len());
        }
        let text = match self.prefix {
            "" => line,
            // Levels are aligned with a space.
            _ => line.trim_ascii_start(),
        };
        self.lines.push([self.prefix.as_bytes(), text].concat());
        Ok(line.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A volume with so many bytes of space.
    struct Volume {
        text: Vec<u8>,
        space: usize,
    }

    impl Write for Volume {
        fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
            let taken = bytes.len().min(self.space);
            if taken == 0 {
                return Err(io::ErrorKind::StorageFull.into());
            }
            self.space -= taken;
            self.text.extend_from_slice(&bytes[..taken]);
            Ok(taken)
        }

        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    #[test]
    fn a_full_volume_costs_lines_which_are_counted_when_there_is_space_again() {
        let mut volume = Volume {
            text: Vec::new(),
            space: 4,
        };
        let mut lost = write(&mut volume, b"one\n", 0);
        lost = write(&mut volume, b"two\n", lost);
        lost = write(&mut volume, b"three\n", lost);
        assert_eq!(lost, 2);
        volume.space = 1000;
        assert_eq!(write(&mut volume, b"four\n", lost), 0);
        assert_eq!(
            String::from_utf8_lossy(&volume.text),
            "one\n(2 log lines could not be written)\nfour\n"
        );
    }

    #[test]
    fn the_journal_gets_the_level_of_a_line_as_a_number() {
        let lines = Lines::default();
        for prefix in ["<4>", ""] {
            let lines = &lines;
            let is_audit = false;
            let mut line = LineWriter {
                lines,
                prefix,
                is_audit,
            };
            line.write_all(b" WARN full\n").expect("a line");
        }
        assert_eq!(lines.next().0, b"<4>WARN full\n");
        assert_eq!(lines.next().0, b" WARN full\n");
    }

    #[test]
    fn who_logs_never_waits_for_who_reads() {
        let lines = Lines::default();
        for number in 0..WAITING_MAX + 5 {
            lines.push(number.to_string().into_bytes());
        }
        assert_eq!(lines.next(), (b"0".to_vec(), 5));
        assert_eq!(lines.next(), (b"1".to_vec(), 0));
    }
}
