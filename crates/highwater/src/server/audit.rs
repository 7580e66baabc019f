//! The audit log: JSON lines in a separate file.
//!
//! Lines are queued for a writer thread, so logging never waits for the disk. While the file cannot
//! be written they stay in the queue. If the queue is full they are dropped, and the file later
//! reports how many.

mod denials;
mod file;

use std::io;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::sync::mpsc::{Receiver, Sender, channel};
use std::thread;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

pub(crate) use denials::DenialRateLimit;
use file::AuditFile;

const QUEUED_BYTES_MAX: usize = 32 << 20;
/// Maximum queue size at which authentication and denial events are still accepted. Any client can
/// cause these events, so the rest of the queue is reserved for events that record changes.
const UNRESERVED_BYTES_MAX: usize = 8 << 20;
/// The prefix of `changed` and `change_unconfirmed` lines, without the opening brace.
const CHANGE_PREFIX: &[u8] = b"\"event\":\"change";
const RETRY_INTERVAL: Duration = Duration::from_secs(1);
/// How long a stopping node waits for queued lines.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(1);
const FLUSH_POLL_INTERVAL: Duration = Duration::from_millis(5);

static QUEUE: OnceLock<Queue> = OnceLock::new();

/// Starts the thread that appends to the file at `path`.
pub(crate) fn start(path: &str) {
    let (queue, lines) = Queue::new();
    // Ignore a second call in the same process.
    let (Ok(()), Some(queue)) = (QUEUE.set(queue), QUEUE.get()) else {
        return;
    };
    let mut file = AuditFile::new(path.into());
    let started = thread::Builder::new()
        .name("audit".to_owned())
        .spawn(move || {
            // Open the file now, so that a bad path is reported at startup.
            retry(&mut file, AuditFile::open);
            for line in lines {
                queue.deliver(&line, |line| retry(&mut file, |file| file.append(line)));
            }
        });
    if let Err(error) = started {
        tracing::error!("cannot start the thread that writes the audit log: {error}");
    }
}

/// Queues a log line whose message is a JSON object. Never blocks.
pub(crate) fn write(line: &[u8]) {
    let object = line.iter().position(|byte| *byte == b'{');
    let (Some(queue), Some(start)) = (QUEUE.get(), object) else {
        return;
    };
    let end = line.iter().rposition(|byte| *byte == b'}').unwrap_or(start);
    queue.push(line.get(start + 1..end).unwrap_or_default());
}

/// Waits until the queued lines are written, for at most [`FLUSH_TIMEOUT`].
pub(crate) fn flush() {
    let Some(queue) = QUEUE.get() else { return };
    let start = Instant::now();
    while queue.bytes.load(Ordering::Relaxed) > 0 && start.elapsed() < FLUSH_TIMEOUT {
        thread::sleep(FLUSH_POLL_INTERVAL);
    }
    let bytes = queue.bytes.load(Ordering::Relaxed);
    if bytes > 0 {
        tracing::error!(
            "stopping with {bytes} bytes of audit lines that could not be written; they are lost"
        );
    }
}

/// Returns a line with the current time and the given JSON fields.
fn timestamped_line(fields: &[u8]) -> Vec<u8> {
    let time = SystemTime::now().duration_since(UNIX_EPOCH);
    let time = format!("{{\"time_ms\":{},", time.map_or(0, |time| time.as_millis()));
    [time.as_bytes(), fields, b"}\n"].concat()
}

/// Lines waiting for the writer thread, bounded by their size.
struct Queue {
    lines: Sender<Vec<u8>>,
    bytes: AtomicUsize,
    /// Number of dropped lines that have not been reported in the file yet.
    lost: AtomicU64,
}

impl Queue {
    fn new() -> (Self, Receiver<Vec<u8>>) {
        let (lines, receiver) = channel();
        let (bytes, lost) = Default::default();
        (Self { lines, bytes, lost }, receiver)
    }

    fn push(&self, fields: &[u8]) {
        let limit = match fields.starts_with(CHANGE_PREFIX) {
            true => QUEUED_BYTES_MAX,
            false => UNRESERVED_BYTES_MAX,
        };
        let line = timestamped_line(fields);
        let size = line.len();
        let queued = self.bytes.fetch_add(size, Ordering::Relaxed) + size;
        if queued > limit || self.lines.send(line).is_err() {
            self.bytes.fetch_sub(size, Ordering::Relaxed);
            self.lost.fetch_add(1, Ordering::Relaxed);
        }
    }

    /// Passes a received line to `append`, followed by the number of dropped lines if there are
    /// any.
    fn deliver(&self, line: &[u8], mut append: impl FnMut(&[u8])) {
        append(line);
        let lost = self.lost.swap(0, Ordering::Relaxed);
        if lost > 0 {
            let fields = format!("\"event\":\"lost\",\"lines\":{lost}");
            append(&timestamped_line(fields.as_bytes()));
        }
        self.bytes.fetch_sub(line.len(), Ordering::Relaxed);
    }
}

/// Repeats `attempt` until it succeeds. Logs the start and the end of an outage.
fn retry(file: &mut AuditFile, attempt: impl Fn(&mut AuditFile) -> io::Result<()>) {
    let Err(error) = attempt(file) else { return };
    let path = file.path().display().to_string();
    tracing::error!(
        "cannot write the audit log {path}: {error}. Retrying every second; check \
         highwater.audit.log and its volume"
    );
    while attempt(file).is_err() {
        thread::sleep(RETRY_INTERVAL);
    }
    tracing::info!("the audit log {path} is writable again");
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn queue_overflow_drops_denials_before_change_events() {
        let (queue, lines) = Queue::new();
        let name = "a".repeat(1 << 20);
        let fields = |event| format!("\"event\":\"{event}\",\"resource\":\"{name}\"");
        for _ in 0..10 {
            queue.push(fields("denied").as_bytes());
        }
        queue.push(fields("changed").as_bytes());
        let mut written = Vec::new();
        for line in lines.try_iter() {
            queue.deliver(&line, |line| {
                written.push(serde_json::from_slice::<serde_json::Value>(line).unwrap());
            });
        }
        let count = |event: &str| written.iter().filter(|it| it["event"] == event).count();
        assert_eq!(
            [count("denied"), count("lost"), count("changed")],
            [7, 1, 1]
        );
        assert_eq!(written[1]["lines"], 3);
        assert_eq!(queue.bytes.load(Ordering::Relaxed), 0);
    }
}
