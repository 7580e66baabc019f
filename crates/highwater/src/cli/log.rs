//! Writes the node's log to standard error.
//!
//! Lines are queued for a writer thread. If they cannot be written, for example to a closed pipe, a
//! full volume or a paused terminal, lines are dropped but the node never blocks.

use std::backtrace::{Backtrace, BacktraceStatus};
use std::collections::VecDeque;
use std::io::{self, IsTerminal as _, Write};
use std::panic::PanicHookInfo;
use std::sync::Arc;
use std::thread;
use std::time::Duration;

use authentication::ClientText;
use authorizer_core::AUDIT;
use fail_stop::{Condvar, Mutex, MutexGuard, Severity};
use tracing::{Level, Metadata};
use tracing_subscriber::filter::LevelFilter;
use tracing_subscriber::fmt::MakeWriter;
use tracing_subscriber::fmt::format::Writer;
use tracing_subscriber::fmt::time::{FormatTime as _, SystemTime};
use tracing_subscriber::layer::SubscriberExt as _;

use super::log_filter;
use super::log_format::{MESSAGE_BYTES_MAX, RawAudit, escaped_fields};
use crate::server::{audit, log_levels};

/// The variable with the log filter, such as `info` or `warn,broker=debug`.
const FILTER_VARIABLE: &str = "HIGHWATER_LOG";
/// Maximum number of queued lines. Further lines are dropped.
const QUEUED_LINES_MAX: usize = 10_000;
/// Maximum number of queued lines that are still written before a fatal panic's message.
const FINAL_LINES_MAX: usize = 100;
/// Timeout for flushing the queue on exit.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(1);

/// Starts logging at `level`, unless `HIGHWATER_LOG` sets a filter, and makes panics fatal.
/// Dropping the returned guard flushes the queued lines.
pub(crate) fn start(level: &str) -> FlushGuard {
    let env_filter = std::env::var(FILTER_VARIABLE).ok();
    let env_filter = env_filter.and_then(|filter| log_filter::parse(&filter));
    let targets = env_filter
        .or_else(|| level.parse().ok())
        .unwrap_or_default();
    let lines = Arc::new(LineQueue::default());
    let is_journal = is_journal();
    let subscriber = tracing_subscriber::fmt()
        .with_max_level(LevelFilter::TRACE)
        .with_writer(LineWriterFactory {
            lines: Arc::clone(&lines),
            is_journal,
        })
        .with_ansi(io::stderr().is_terminal())
        .log_internal_errors(false)
        .fmt_fields(escaped_fields());
    let limit = audit::DenialRateLimit::default();
    // Ignore a second call in the same process.
    let started = match is_journal {
        true => {
            let subscriber = subscriber.without_time().map_event_format(RawAudit);
            log_levels::install(subscriber.finish().with(limit), targets)
        }
        false => {
            let subscriber = subscriber.map_event_format(RawAudit);
            log_levels::install(subscriber.finish().with(limit), targets)
        }
    };
    if started.is_ok() {
        let writer_queue = Arc::clone(&lines);
        let builder = thread::Builder::new().name("log".to_owned());
        // If the thread cannot be started, the node runs without a log.
        let _ = builder.spawn(move || writer_queue.write_all(&mut io::stderr()));
        let panic_queue = Arc::clone(&lines);
        fail_stop::install_hook(move |panic, severity| {
            let line = format_panic(panic, severity, is_journal);
            match severity {
                Severity::Recoverable => panic_queue.push(line),
                Severity::Fatal => panic_queue.push_final(line),
            }
            // The message goes first, because the process may exit while symbols are resolved.
            let backtrace = Backtrace::capture();
            if backtrace.status() == BacktraceStatus::Captured {
                panic_queue.push(backtrace.to_string().into_bytes());
            }
            if severity == Severity::Fatal {
                panic_queue.flush(FLUSH_TIMEOUT);
            }
        });
    }
    FlushGuard(lines)
}

/// Returns whether standard error is connected to the systemd journal, which adds its own
/// timestamps and reads the level from a `<N>` prefix.
fn is_journal() -> bool {
    let Ok(stream) = std::env::var("JOURNAL_STREAM") else {
        return false;
    };
    rustix::fs::fstat(io::stderr())
        .is_ok_and(|file| stream == format!("{}:{}", file.st_dev, file.st_ino))
}

/// Flushes the queued lines on drop.
pub(crate) struct FlushGuard(Arc<LineQueue>);

impl Drop for FlushGuard {
    fn drop(&mut self) {
        self.0.flush(FLUSH_TIMEOUT);
        // The main thread must not exit with code 0 while another reports a fatal panic.
        fail_stop::block_if_exiting();
    }
}

/// Formats a panic as a log line. It bypasses `tracing`, so that no filter can suppress it.
fn format_panic(panic: &PanicHookInfo<'_>, severity: Severity, is_journal: bool) -> Vec<u8> {
    let mut prefix = String::new();
    if is_journal {
        prefix.push_str("<3>");
    } else if SystemTime
        .format_time(&mut Writer::new(&mut prefix))
        .is_ok()
    {
        prefix.push(' ');
    }
    let consequence = match severity {
        Severity::Recoverable => "a request failed",
        Severity::Fatal => "the node is exiting",
    };
    let thread = thread::current();
    let thread = thread.name().unwrap_or("<unnamed>");
    let panic = ClientText::with_limit(panic, MESSAGE_BYTES_MAX);
    format!(
        "{prefix}ERROR {consequence} because of a bug in Highwater. Please report it: \
         thread '{thread}' {panic}\n"
    )
    .into_bytes()
}

/// The queue between the logging threads and the writer thread.
#[derive(Default)]
struct LineQueue {
    state: Mutex<QueueState>,
    changed: Condvar,
}

#[derive(Default)]
struct QueueState {
    lines: VecDeque<Vec<u8>>,
    /// Number of lines dropped because the queue was full.
    dropped_lines: u64,
    is_writing: bool,
}

impl LineQueue {
    fn lock(&self) -> MutexGuard<'_, QueueState> {
        self.state.lock()
    }

    /// Queues a line, or drops it if the queue is full. Never waits for the log's reader.
    fn push(&self, line: Vec<u8>) {
        let mut state = self.lock();
        if state.lines.len() < QUEUED_LINES_MAX {
            state.lines.push_back(line);
        } else {
            state.dropped_lines += 1;
        }
        drop(state);
        self.changed.notify_all();
    }

    /// Queues the message of a fatal panic, and drops a backlog that would delay it.
    fn push_final(&self, line: Vec<u8>) {
        let mut state = self.lock();
        let excess = state.lines.len().saturating_sub(FINAL_LINES_MAX);
        state.lines.drain(..excess);
        state.dropped_lines += excess as u64;
        state.lines.push_back(line);
        self.changed.notify_all();
    }

    /// Waits for the next line. Returns it with the number of lines dropped since the previous
    /// call.
    fn next(&self) -> (Vec<u8>, u64) {
        let mut state = self.lock();
        state.is_writing = false;
        self.changed.notify_all();
        loop {
            if let Some(line) = state.lines.pop_front() {
                state.is_writing = true;
                return (line, std::mem::take(&mut state.dropped_lines));
            }
            state = self.changed.wait(state);
        }
    }

    fn write_all(&self, out: &mut dyn Write) {
        let mut lost = 0;
        loop {
            let (line, newly_lost) = self.next();
            lost = write_line(out, &line, lost + newly_lost);
        }
    }

    fn flush(&self, timeout: Duration) {
        let unwritten = |state: &mut QueueState| state.is_writing || !state.lines.is_empty();
        // If the timeout expires, assume that nothing reads the log, and give up.
        let _ = self
            .changed
            .wait_timeout_while(self.lock(), timeout, unwritten);
    }
}

/// Writes a line, preceded by a notice if `lost` earlier lines were dropped. Returns the number of
/// dropped lines that still have to be reported.
fn write_line(out: &mut dyn Write, line: &[u8], lost: u64) -> u64 {
    if lost > 0 && writeln!(out, "({lost} log lines could not be written)").is_err() {
        return lost + 1;
    }
    match out.write_all(line) {
        Ok(()) => 0,
        Err(_) => 1,
    }
}

/// Creates a [`LineWriter`] for each log event.
struct LineWriterFactory {
    lines: Arc<LineQueue>,
    is_journal: bool,
}

/// Queues one formatted log line.
struct LineWriter<'a> {
    lines: &'a LineQueue,
    /// The journal's level prefix, or an empty string.
    prefix: &'static str,
    /// Whether the line goes only to the audit log.
    is_audit: bool,
}

impl<'a> MakeWriter<'a> for LineWriterFactory {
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
            // The formatter pads short level names with a space.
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

    /// A fake volume with `space` free bytes.
    struct FakeVolume {
        text: Vec<u8>,
        space: usize,
    }

    impl Write for FakeVolume {
        fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
            let accepted = bytes.len().min(self.space);
            if accepted == 0 {
                return Err(io::ErrorKind::StorageFull.into());
            }
            self.space -= accepted;
            self.text.extend_from_slice(&bytes[..accepted]);
            Ok(accepted)
        }

        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    #[test]
    fn lines_dropped_while_disk_is_full_are_reported_later() {
        let mut volume = FakeVolume {
            text: Vec::new(),
            space: 4,
        };
        let mut lost = write_line(&mut volume, b"one\n", 0);
        lost = write_line(&mut volume, b"two\n", lost);
        lost = write_line(&mut volume, b"three\n", lost);
        assert_eq!(lost, 2);
        volume.space = 1000;
        assert_eq!(write_line(&mut volume, b"four\n", lost), 0);
        assert_eq!(
            String::from_utf8_lossy(&volume.text),
            "one\n(2 log lines could not be written)\nfour\n"
        );
    }

    #[test]
    fn journal_lines_have_numeric_level_prefix() {
        let lines = LineQueue::default();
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
    fn full_queue_drops_lines_instead_of_blocking() {
        let lines = LineQueue::default();
        for number in 0..QUEUED_LINES_MAX + 5 {
            lines.push(number.to_string().into_bytes());
        }
        assert_eq!(lines.next(), (b"0".to_vec(), 5));
        assert_eq!(lines.next(), (b"1".to_vec(), 0));
    }

    #[test]
    fn final_line_replaces_backlog_of_full_queue() {
        let lines = LineQueue::default();
        (0..QUEUED_LINES_MAX).for_each(|_| lines.push(Vec::new()));
        lines.push_final(b"panic".to_vec());
        assert_eq!(lines.lock().lines[FINAL_LINES_MAX], b"panic");
        assert_eq!(lines.next().1, (QUEUED_LINES_MAX - FINAL_LINES_MAX) as u64);
    }
}
