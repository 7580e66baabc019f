//! Continuously re-reads flushed records, to find corruption while other replicas are still intact.
//!
//! A pass reads all logs, one slice at a time. It is spread over half of
//! `highwater.scrub.interval.ms`, so that every record is verified within the full interval. It
//! takes longer only if `highwater.scrub.bytes.per.second` limits it. Logs in which a read has hit
//! corruption, called suspects, are scrubbed first and without delay.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use environment::Output;
use partition_log::{ScrubJob, ScrubPosition};
use types::Instant;

use crate::Replicas;
use crate::disks::jobs::DiskJob;
use crate::locked;
use crate::partitions::HostedPartition;
use crate::runtime::context::Context;
use crate::runtime::deadlines::{Task, TimerEvent};
use crate::runtime::sync::Mutex;

const SLICE_BYTES: u64 = 1 << 20;
/// Maximum delay between two slices.
const PAUSE_MAX: Duration = Duration::from_secs(3600);
/// Minimum interval between two priority scrubs of the same log.
const PRIORITY_SCRUB_INTERVAL: Duration = Duration::from_secs(600);
/// Maximum number of logs that one call skips because they have nothing to read.
const SKIPPED_LOGS_MAX: usize = 1000;

/// The progress of the current pass. A leaf lock.
#[derive(Debug, Default)]
pub(crate) struct Scrubber {
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    /// The logs that remain in this pass, each with the position to resume at.
    queue: VecDeque<(Arc<HostedPartition>, Option<ScrubPosition>)>,
    /// Number of remaining slices, as estimated at the start of the pass.
    slices_left: u64,
    pass_deadline: Instant,
    /// Logs in which a read has hit corruption. They are scrubbed first.
    suspects: VecDeque<(Arc<HostedPartition>, Option<ScrubPosition>)>,
    /// Time of the last priority scrub request for each log, by partition serial number. This
    /// limits the scrubs caused by a client that keeps retrying a failing read.
    suspected_at: BTreeMap<u64, Instant>,
    in_flight: bool,
    /// Start position of the slice in flight.
    position: Option<ScrubPosition>,
}

impl Scrubber {
    /// Returns whether a priority scrub of the log began recently, and has found nothing so far.
    pub(super) fn was_suspected(&self, hosted: &HostedPartition, now: Instant) -> bool {
        let since = locked(&self.state)
            .suspected_at
            .get(&hosted.serial)
            .copied();
        since.is_some_and(|at| now.since(at) < PRIORITY_SCRUB_INTERVAL)
    }
}

impl State {
    fn begin_pass(
        &mut self,
        ends: Instant,
        all: Vec<Arc<HostedPartition>>,
        slices: u64,
        first: u64,
    ) {
        self.pass_deadline = ends;
        self.slices_left = slices;
        self.queue = all.into_iter().map(|hosted| (hosted, None)).collect();
        // Start at a random log, so that a broker that restarts often still covers all of them.
        let count = self.queue.len().max(1) as u64;
        let first = usize::try_from(first % count).unwrap_or(0);
        self.queue.rotate_left(first);
    }

    /// Abandons the slice in flight because a slow disk operation holds the partition lock. A log
    /// with suspected corruption is scrubbed again after the next failed read. Any other log moves
    /// to the end of the queue, unless that would delay the next pass.
    fn postpone(&mut self, now: Instant, hosted: Arc<HostedPartition>, is_suspect: bool) {
        self.in_flight = false;
        if is_suspect {
            self.suspected_at.remove(&hosted.serial);
        } else if now < self.pass_deadline {
            self.slices_left += 1;
            self.queue.push_back((hosted, self.position));
        }
    }

    fn delay_until_next_slice(&self, now: Instant, rate: u64) -> Duration {
        let left = self.pass_deadline.since(now);
        let slices = u32::try_from(self.slices_left.max(1)).unwrap_or(u32::MAX);
        let fastest = Duration::from_millis(SLICE_BYTES * 1000 / rate.max(1)).min(PAUSE_MAX);
        (left / slices).clamp(fastest, PAUSE_MAX)
    }
}

impl Replicas {
    /// Schedules the first pass, unless scrubbing is disabled.
    pub(crate) fn begin_scrubbing(&self, cx: &mut Context<'_>) {
        if let Some(interval) = self.shared.config.log.scrub_interval {
            let at = cx.now.instant + (interval / 2).min(PAUSE_MAX);
            self.shared
                .deadlines
                .schedule(at, TimerEvent::Task(Task::Scrub), cx.out);
        }
    }

    /// Scrubs this log first because a read has hit corruption. Flushes it before, if necessary.
    pub(crate) fn scrub_with_priority(&self, cx: &mut Context<'_>, hosted: &Arc<HostedPartition>) {
        if self.scrubber.was_suspected(hosted, cx.now.instant) {
            return;
        }
        if !hosted.lock().log.prepare_scrub() {
            return hosted.flush_if_due(cx.now, &mut cx.effects);
        }
        {
            let mut state = locked(&self.scrubber.state);
            state
                .suspected_at
                .retain(|_, at| cx.now.instant.since(*at) < PRIORITY_SCRUB_INTERVAL);
            if state
                .suspected_at
                .insert(hosted.serial, cx.now.instant)
                .is_some()
            {
                return;
            }
            state.suspects.push_back((Arc::clone(hosted), None));
        }
        self.scrub_next(cx);
    }

    /// Scrubs the next slice, starting a new pass if necessary, and schedules the following one.
    pub fn on_scrub_timer(&self, cx: &mut Context<'_>) {
        let Some(interval) = self.shared.config.log.scrub_interval else {
            return;
        };
        let is_pass_complete = {
            let state = locked(&self.scrubber.state);
            state.queue.is_empty() && !state.in_flight && cx.now.instant >= state.pass_deadline
        };
        if is_pass_complete {
            let all = self.partitions.all();
            let sizes = all
                .iter()
                .filter_map(|hosted| Some(hosted.lock_unless_stalled()?.log.size_bytes()));
            let slices = sizes.map(|size| size.div_ceil(SLICE_BYTES).max(1)).sum();
            let mut random = [0; 8];
            self.shared.entropy.fill(&mut random);
            let (ends, first) = (cx.now.instant + interval / 2, u64::from_be_bytes(random));
            locked(&self.scrubber.state).begin_pass(ends, all, slices, first);
        }
        self.scrub_next(cx);
        let rate = self.shared.config.log.scrub_bytes_per_second;
        let pause = locked(&self.scrubber.state).delay_until_next_slice(cx.now.instant, rate);
        self.shared.deadlines.schedule(
            cx.now.instant + pause,
            TimerEvent::Task(Task::Scrub),
            cx.out,
        );
    }

    fn scrub_next(&self, cx: &mut Context<'_>) {
        for _ in 0..SKIPPED_LOGS_MAX {
            let next = {
                let mut state = locked(&self.scrubber.state);
                if state.in_flight {
                    return;
                }
                let suspect = state.suspects.pop_front();
                let is_suspect = suspect.is_some();
                let Some((hosted, position)) = suspect.or_else(|| {
                    state.slices_left = state.slices_left.saturating_sub(1);
                    state.queue.pop_front()
                }) else {
                    return;
                };
                state.in_flight = true;
                state.position = position;
                (hosted, position, is_suspect)
            };
            let (hosted, position, is_suspect) = next;
            // Use a separate statement to release the partition lock before the scrubber's lock is
            // acquired.
            let started = hosted
                .lock_unless_stalled()
                .map(|mut state| state.log.begin_scrub(position, SLICE_BYTES));
            let Some(started) = started else {
                return locked(&self.scrubber.state).postpone(cx.now.instant, hosted, is_suspect);
            };
            match started {
                Ok(Some(scrub)) => {
                    if position.is_none() {
                        // Reads do not notice the removal of a file that is still open.
                        cx.effects.check_files(&hosted);
                    }
                    let scrub = Arc::new(scrub);
                    let disk_job = DiskJob::Scrub(hosted, Arc::clone(&scrub), is_suspect);
                    let job = self.disk_jobs.begin(cx.now.instant, disk_job);
                    cx.out.push(Output::Run(job, scrub));
                    return;
                }
                Ok(None) => {}
                Err(error) if error.is_missing_file() => cx.effects.check_files(&hosted),
                // Only log the error. The next access to the log hits it too, and handles it.
                Err(error) => {
                    tracing::warn!(partition = %hosted.name, %error, at = cx.now.wall.0,
                        "cannot check the partition's log for corruption");
                }
            }
            locked(&self.scrubber.state).in_flight = false;
        }
    }

    pub(crate) fn on_scrubbed(
        &self,
        cx: &mut Context<'_>,
        hosted: Arc<HostedPartition>,
        scrub: &ScrubJob,
        is_suspect: bool,
    ) {
        let finished = hosted
            .lock_unless_stalled()
            .map(|mut state| state.log.finish_scrub(scrub));
        let Some(finished) = finished else {
            return locked(&self.scrubber.state).postpone(cx.now.instant, hosted, is_suspect);
        };
        let next = match finished {
            Ok(scrubbed) => {
                if let Some(corrupt) = scrubbed.new_corrupt_offsets {
                    tracing::error!(
                        name: "scrubbing finds damage", partition = %hosted.name,
                        from = %corrupt.start, up_to = %corrupt.end,
                        "records are corrupt on disk: this broker does not return them, and \
                         fetches them from another replica"
                    );
                    cx.effects.repairs.push(Arc::clone(&hosted));
                    locked(&self.scrubber.state)
                        .suspected_at
                        .remove(&hosted.serial);
                }
                scrubbed.next
            }
            Err(error) => {
                cx.effects.note_disk_failure(&hosted, &error);
                None
            }
        };
        let has_suspects = {
            let mut state = locked(&self.scrubber.state);
            state.in_flight = false;
            match next {
                Some(_) if is_suspect => state.suspects.push_front((hosted, next)),
                Some(_) => state.queue.push_front((hosted, next)),
                None => {}
            }
            !state.suspects.is_empty()
        };
        if has_suspects {
            self.scrub_next(cx);
        }
    }
}
