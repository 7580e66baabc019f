//! Periodically reads the metadata log to detect disk corruption while it can still be repaired.
//!
//! Every voter holds the result of all committed records in memory. It repairs corruption by
//! immediately writing a snapshot, which replaces the log below it. This needs no truncation and no
//! help from other voters.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use environment::{JobId, Output};
use partition_log::{ScrubJob, ScrubPosition};
use quorum_core::SnapshotRequest;
use types::{Instant, Now};

use super::{Embedded, EmbeddedError};
use crate::Effects;

/// Number of bytes verified per job.
const SLICE_BYTES: u64 = 1 << 20;
/// Pause between two slices of a pass.
const SLICE_INTERVAL: Duration = Duration::from_secs(1);
/// Limits the reads of the snapshot while many brokers start.
const DOWNLOAD_CHECK_INTERVAL: Duration = Duration::from_secs(10);
/// Maximum delay between startup and the first pass.
const INITIAL_DELAY_MAX: Duration = Duration::from_secs(3600);

/// Progress of the current scrub pass.
#[derive(Debug)]
pub(crate) struct ScrubState {
    /// Pause between passes, or `None` if periodic scrubbing is disabled.
    pass_interval: Option<Duration>,
    pub(crate) next_slice_at: Instant,
    position: Option<ScrubPosition>,
    in_flight: Option<(JobId, Arc<ScrubJob>)>,
    /// Whether a read has hit corruption since the last pass. Repeated hits trigger only one pass.
    corruption_suspected: bool,
    next_download_check: Instant,
}

impl ScrubState {
    /// Schedules passes at half of `interval`, so that all data is verified within the interval.
    pub(crate) fn new(interval: Option<Duration>, now: Instant) -> Self {
        let pass_interval = interval.map(|interval| interval / 2);
        Self {
            pass_interval,
            next_slice_at: pass_interval.map_or(Instant::NEVER, |pass_interval| {
                now + pass_interval.min(INITIAL_DELAY_MAX)
            }),
            position: None,
            in_flight: None,
            corruption_suspected: false,
            next_download_check: now,
        }
    }

    /// Schedules an immediate pass because a read hit corruption, unless one was already requested.
    pub(crate) fn request_pass(&mut self) {
        if !self.corruption_suspected {
            self.corruption_suspected = true;
            self.next_slice_at = Instant(0);
        }
    }
}

impl Embedded {
    /// Starts scrubbing the next slice if it is due.
    pub(crate) fn maybe_scrub(&mut self, now: Now, effects: &mut Effects) {
        if self.scrubbing.next_slice_at > now.instant || self.scrubbing.in_flight.is_some() {
            return;
        }
        match self.log.begin_scrub(self.scrubbing.position, SLICE_BYTES) {
            Ok(Some(scrub)) => {
                let (job, scrub) = (self.next_job_id(), Arc::new(scrub));
                self.scrubbing.next_slice_at = Instant::NEVER;
                self.scrubbing.in_flight = Some((job, Arc::clone(&scrub)));
                effects.outputs.push(Output::Run(job, scrub));
            }
            Ok(None) => self.end_pass(now, effects),
            Err(error) => self.fail(&EmbeddedError::Log(error), effects),
        }
    }

    /// Verifies the snapshot, which is small enough to read in one step.
    fn verify_snapshot(&mut self) -> io::Result<()> {
        if let Some(reason) = self.log.check_snapshot()? {
            tracing::error!(
                name: "scrubbing finds a damaged snapshot",
                "the snapshot of the metadata log is corrupt: {reason}. Replacing it with a new one"
            );
        }
        Ok(())
    }

    /// Verifies the snapshot before a download begins, because its receiver cannot report
    /// corruption.
    pub fn prepare_download(&mut self, now: Instant, request: &SnapshotRequest) {
        if request.position == 0 && self.scrubbing.next_download_check <= now {
            self.scrubbing.next_download_check = now + DOWNLOAD_CHECK_INTERVAL;
            // The download itself reports an I/O error.
            let _ = self.verify_snapshot();
        }
    }

    fn end_pass(&mut self, now: Now, effects: &mut Effects) {
        if let Err(error) = self.verify_snapshot() {
            self.fail(&EmbeddedError::Io(error), effects);
        }
        self.scrubbing.position = None;
        let pass_interval = self.scrubbing.pass_interval;
        self.scrubbing.next_slice_at =
            pass_interval.map_or(Instant::NEVER, |pass_interval| now.instant + pass_interval);
        self.scrubbing.corruption_suspected = false;
    }

    /// Handles the completion of a job, and returns whether it was a scrub job.
    pub(crate) fn on_scrubbed(
        &mut self,
        now: Now,
        job: JobId,
        result: &io::Result<()>,
        effects: &mut Effects,
    ) -> bool {
        let in_flight = &mut self.scrubbing.in_flight;
        let Some((_, scrub)) = in_flight.take_if(|(pending, _)| *pending == job) else {
            return false;
        };
        if let Err(error) = result {
            let error = io::Error::new(error.kind(), format!("reading failed: {error}"));
            self.fail(&EmbeddedError::Io(error), effects);
            return true;
        }
        match self.log.finish_scrub(&scrub) {
            Ok(scrubbed) => {
                if let Some(corrupt_range) = scrubbed.new_corrupt_offsets {
                    tracing::error!(
                        name: "scrubbing finds damage in the metadata", from = %corrupt_range.start,
                        up_to = %corrupt_range.end,
                        "records of the metadata log are corrupt on disk: replacing them with a \
                         snapshot"
                    );
                }
                self.scrubbing.position = scrubbed.next;
                self.scrubbing.next_slice_at = now.instant + SLICE_INTERVAL;
                if scrubbed.next.is_none() {
                    self.end_pass(now, effects);
                }
            }
            Err(error) => self.fail(&EmbeddedError::Log(error), effects),
        }
        true
    }
}
