//! Runs flushes and other jobs in per-disk thread pools. A job that runs out of file descriptors is
//! retried instead of failed.

use std::collections::VecDeque;
use std::io;
use std::sync::Arc;
use std::time::{Duration, Instant};

use environment::{Event, File, Job, JobId, is_out_of_descriptors};
use fail_stop::Mutex;
use tracing::warn;

use super::shared::Shared;
use crate::{OsFile, descriptors};

/// Delay before retrying a job that ran out of file descriptors.
const RETRY_BACKOFF: Duration = Duration::from_millis(100);
/// Minimum time between two warnings about delayed jobs.
const WARNING_INTERVAL: Duration = Duration::from_secs(60);

/// When the last warning was logged. Global, because the open file limit applies to the whole
/// process.
static LAST_WARNING: Mutex<Option<Instant>> = Mutex::new(None);

/// The remaining work of a job.
pub(super) enum DiskWork {
    /// Files to flush, in order.
    Flush(VecDeque<Arc<dyn File>>),
    Job(Arc<dyn Job>),
}

impl DiskWork {
    fn device(&self) -> u64 {
        let device_of = |file: &Arc<dyn File>| file.as_any().downcast_ref().map(OsFile::device);
        match self {
            Self::Flush(files) => files.iter().find_map(device_of),
            Self::Job(job) => job.file().and_then(device_of),
        }
        .unwrap_or_default()
    }

    fn run(&mut self) -> io::Result<()> {
        match self {
            Self::Flush(files) => {
                while let Some(file) = files.front() {
                    file.sync_data()?;
                    // If this was the last reference, the file is closed and the next one can reuse
                    // its descriptor.
                    files.pop_front();
                }
                Ok(())
            }
            Self::Job(job) => job.run(),
        }
    }
}

impl Shared {
    /// Queues disk work and notifies the node when it completes. Flushes have their own threads,
    /// because client responses wait for them.
    pub(super) fn run_on_disk(self: &Arc<Self>, node: usize, id: JobId, work: DiskWork) {
        let (pools, key) = match &work {
            DiskWork::Flush(_) => (self.flush_pools(), work.device()),
            DiskWork::Job(job) if job.file().is_some() => (self.job_pools(), work.device()),
            DiskWork::Job(_) => (&self.offload_pools, node as u64),
        };
        let shared = self.clone();
        pools.run(key, move || shared.run_now(node, id, work));
    }

    fn run_now(self: &Arc<Self>, node: usize, id: JobId, mut work: DiskWork) {
        let result = work.run();
        if let Err(error) = &result
            && is_out_of_descriptors(error)
        {
            return self.run_later(node, id, work);
        }
        drop(work);
        self.deliver_event(node, Event::JobCompleted(id, result), None);
    }

    /// Retries the work after a backoff, during which other files may be closed. Does not block a
    /// thread.
    fn run_later(self: &Arc<Self>, node: usize, id: JobId, work: DiskWork) {
        warn_out_of_descriptors();
        let shared = self.clone();
        self.executor(node).spawn(async move {
            tokio::time::sleep(RETRY_BACKOFF).await;
            shared.run_on_disk(node, id, work);
        });
    }
}

fn warn_out_of_descriptors() {
    let mut last_warning = LAST_WARNING.lock();
    if last_warning.is_some_and(|at| at.elapsed() < WARNING_INTERVAL) {
        return;
    }
    *last_warning = Some(Instant::now());
    let limit = descriptors::open_files_limit();
    warn!(
        "flushes of log files wait: this process has too many open files, and may have {limit}. \
         Raise the limit (ulimit -n, LimitNOFILE of systemd), or close connections"
    );
}
