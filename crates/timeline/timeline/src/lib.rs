//! The journal of one node, shared by its broker and its controller.
//!
//! Recording an event only changes memory. Two jobs run on offload threads: one turns the
//! controller's committed decisions into events, and the other writes the file. They are separate
//! so that a hung disk does not hold back events, and neither uses the disk's own job thread, where
//! it could delay a vote.

mod decision;
mod file;
pub mod wire;

use std::collections::VecDeque;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use std::{fmt, io, mem};

use environment::{Disk, File, Job, JobId, Output};
use fail_stop::Mutex;
use timeline_core::{Cursor, Event, EventId, Journal, Line, Message};
use types::{BrokerId, Instant, Uuid};

pub use decision::{CommittedDecision, Trigger, has_events, log_span};
use file::JournalFile;

/// The ID of all timeline jobs. Their completions need no handling.
pub const JOB_ID: JobId = JobId(1 << 60);
/// Further decisions are dropped, which brokers report as a gap.
const QUEUED_DECISIONS_MAX: usize = 1_024;
/// Beyond this backlog, the file is rewritten from the journal instead.
const UNWRITTEN_LINES_MAX: usize = 256;
/// Delay of the flush after a write, so that it does not compete with the failover itself.
const FLUSH_DELAY: Duration = Duration::from_secs(2);
const WRITE_RETRY_BACKOFF: Duration = Duration::from_secs(30);
/// Maximum time for which the shutdown of a broker or controller waits for the file.
const SAVE_TIMEOUT: Duration = Duration::from_millis(200);
const SAVE_POLL_INTERVAL: Duration = Duration::from_millis(2);

#[derive(Default)]
pub struct Timeline {
    /// A leaf lock, never held during I/O.
    state: Mutex<State>,
    /// Held while decisions are converted, which keeps them in order.
    conversion: Mutex<()>,
    /// Held during I/O.
    file: Mutex<Option<JournalFile>>,
}

#[derive(Default)]
struct State {
    journal: Journal,
    next_id: EventId,
    decisions: VecDeque<CommittedDecision>,
    is_converting: bool,
    /// The usable directories. The file is written to the first.
    directories: Vec<PathBuf>,
    unwritten: Vec<Line>,
    needs_rewrite: bool,
    /// The earliest time for the next write; `NEVER` while one is in flight.
    write_not_before: Instant,
    flush_at: Option<Instant>,
}

impl fmt::Debug for Timeline {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Timeline").finish_non_exhaustive()
    }
}

impl Timeline {
    /// Creates a timeline without a file. `start` must differ between the starts of a node.
    #[must_use]
    pub fn new(node: BrokerId, start: Uuid) -> Self {
        let [_, _, _, _, _, _, _, _, low @ ..] = start.0;
        let start = u64::from_be_bytes(low);
        let timeline = Self::default();
        timeline.state.lock().next_id = EventId {
            node: node.0,
            start,
            sequence: 0,
        };
        timeline
    }

    /// Loads the events stored in `directories`, and stores new ones in the first of them.
    #[must_use]
    pub fn with_file(self, disk: Arc<dyn Disk>, directories: Vec<PathBuf>) -> Self {
        let file = JournalFile::new(disk);
        let mut journal = Journal::default();
        for line in directories.iter().flat_map(|it| file.read(it)) {
            journal.insert(line);
        }
        *self.file.lock() = Some(file);
        let mut state = self.state.lock();
        (state.journal, state.directories) = (journal, directories);
        drop(state);
        self
    }

    /// Stops using a failed directory. The file moves to the next one.
    pub fn abandon_directory(&self, path: &Path) {
        let mut state = self.state.lock();
        state.needs_rewrite |= state.directories.first().is_some_and(|it| it == path);
        state.directories.retain(|it| it != path);
    }

    pub fn record(&self, event: Event) {
        self.merge(Line::encode(event, || {
            let mut state = self.state.lock();
            let id = state.next_id;
            state.next_id.sequence = id.sequence.wrapping_add(1);
            id
        }));
    }

    /// Queues a decision in constant time. A job compares its images later.
    pub fn record_decision(&self, decision: CommittedDecision) {
        let mut state = self.state.lock();
        if state.decisions.len() < QUEUED_DECISIONS_MAX {
            state.decisions.push_back(decision);
        }
    }

    /// Adds encoded events, ignoring duplicates.
    pub fn merge(&self, lines: Vec<Line>) {
        let mut state = self.state.lock();
        for line in lines {
            if state.journal.insert(line.clone()) {
                state.unwritten.push(line);
            }
        }
        if state.unwritten.len() > UNWRITTEN_LINES_MAX {
            state.unwritten.clear();
            state.needs_rewrite = true;
        }
    }

    /// Returns whether committed decisions have not become events yet.
    pub fn has_queued_decisions(&self) -> bool {
        let state = self.state.lock();
        state.is_converting || !state.decisions.is_empty()
    }

    /// Calls `read` under the journal's lock.
    pub fn with_journal<T>(&self, read: impl FnOnce(&Journal) -> T) -> T {
        read(&self.state.lock().journal)
    }

    /// Returns this node's cursor and, if the receiver's is known, the events that it needs.
    pub fn message_for(&self, receiver: Option<&Cursor>) -> Message {
        self.with_journal(|journal| {
            let (lines, has_more) = receiver
                .map(|it| journal.missing_from(it))
                .unwrap_or_default();
            Message {
                cursor: journal.cursor().clone(),
                lines,
                has_more,
                ..Message::default()
            }
        })
    }

    /// Starts the jobs that are due. Call this after adding events, and about once a second.
    pub fn start_jobs(self: &Arc<Self>, now: Instant, out: &mut Vec<Output>) {
        let mut start = |task| {
            let timeline = Arc::clone(self);
            out.push(Output::Run(
                JOB_ID,
                Arc::new(TimelineJob { timeline, task }),
            ));
        };
        let mut state = self.state.lock();
        if !state.decisions.is_empty() && !mem::replace(&mut state.is_converting, true) {
            start(Task::ConvertDecisions);
        }
        let has_work = state.needs_rewrite
            || !state.unwritten.is_empty()
            || state.flush_at.is_some_and(|at| at <= now);
        if has_work && state.write_not_before <= now && !state.directories.is_empty() {
            state.write_not_before = Instant::NEVER;
            start(Task::Write(now));
        }
    }

    /// Turns the queued decisions into events. Only jobs and the shutdown call this.
    pub fn convert_decisions(&self) {
        let _order = self.conversion.lock();
        loop {
            let mut state = self.state.lock();
            let Some(decision) = state.decisions.pop_front() else {
                state.is_converting = false;
                return;
            };
            drop(state);
            if let Some(event) = decision.into_event() {
                self.record(event);
            }
        }
    }

    /// Starts writing the remaining events for a shutdown, without blocking. Returns when to call
    /// again, or `None` once they are written, the write has failed or the wait has timed out.
    pub fn poll_save(
        self: &Arc<Self>,
        started_at: Instant,
        now: Instant,
        out: &mut Vec<Output>,
    ) -> Option<Instant> {
        self.start_jobs(now, out);
        let state = self.state.lock();
        let is_pending = state.is_converting
            || state.write_not_before == Instant::NEVER
            || (state.write_not_before <= now && !state.unwritten.is_empty());
        let should_wait =
            is_pending && !state.directories.is_empty() && now < started_at + SAVE_TIMEOUT;
        should_wait.then(|| now + SAVE_POLL_INTERVAL)
    }

    fn write(&self, now: Instant) {
        let mut file = self.file.lock();
        let mut state = self.state.lock();
        let (Some(file), Some(directory)) = (&mut *file, state.directories.first().cloned()) else {
            return;
        };
        let should_flush = *state.flush_at.get_or_insert(now + FLUSH_DELAY) <= now;
        state.flush_at.take_if(|_| should_flush);
        let should_rewrite = mem::take(&mut state.needs_rewrite) || file.is_full();
        let mut lines = mem::take(&mut state.unwritten);
        if should_rewrite {
            lines = state.journal.lines().cloned().collect();
        }
        drop(state);
        let result = match should_rewrite {
            true => file.replace(&directory, &lines),
            false => file.append(&directory, &lines, should_flush),
        };
        if let Err(error) = &result {
            tracing::warn!(path = %directory.display(), %error,
                "cannot write the timeline file: keeping the events in memory and trying again");
        }
        let mut state = self.state.lock();
        state.needs_rewrite |= result.is_err();
        state.write_not_before = result.map_or(now + WRITE_RETRY_BACKOFF, |()| now);
    }
}

#[derive(Debug)]
enum Task {
    ConvertDecisions,
    Write(Instant),
}

#[derive(Debug)]
struct TimelineJob {
    timeline: Arc<Timeline>,
    task: Task,
}

impl Job for TimelineJob {
    fn file(&self) -> Option<&Arc<dyn File>> {
        None
    }

    fn run(&self) -> io::Result<()> {
        match self.task {
            Task::ConvertDecisions => self.timeline.convert_decisions(),
            Task::Write(now) => self.timeline.write(now),
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shutdown_stops_waiting_for_hung_write() {
        let timeline = Arc::new(Timeline::default());
        timeline.state.lock().directories.push("/data".into());
        let (start, mut out) = (Instant::default(), Vec::new());
        assert_eq!(timeline.poll_save(start, start, &mut out), None);

        timeline.record(Event::default());
        let _hung_write = timeline.file.lock();
        assert!(timeline.poll_save(start, start, &mut out).is_some());
        let deadline = start + SAVE_TIMEOUT;
        assert_eq!(timeline.poll_save(start, deadline, &mut out), None);
        assert!(matches!(out.as_slice(), [Output::Run(JOB_ID, _)]));
    }
}
