//! Shares a blocking computation among concurrent requests.

use std::sync::Arc;
use std::time::{Duration, Instant};

use tokio::sync::Mutex;
use tokio::task::spawn_blocking;

/// A run is followed by a pause of this many times its duration, up to [`PAUSE_MAX`].
const PAUSE_FACTOR: u32 = 4;
const PAUSE_MAX: Duration = Duration::from_secs(1);

/// Runs a computation off the HTTP thread, one run at a time.
///
/// A caller always gets the result of a run that started after its call. All callers that arrive
/// during one run share the next.
pub(super) struct Coalesced<T> {
    compute: Arc<dyn Fn() -> T + Send + Sync>,
    last_run: Arc<Mutex<Option<Run<T>>>>,
}

struct Run<T> {
    started_at: Instant,
    next_at: Instant,
    result: T,
}

impl<T: Clone + Send + 'static> Coalesced<T> {
    pub(super) fn new(compute: impl Fn() -> T + Send + Sync + 'static) -> Self {
        Self {
            compute: Arc::new(compute),
            last_run: Arc::default(),
        }
    }

    /// Returns a fresh result, or `None` if the computation panicked or could not start.
    pub(super) async fn get(&self) -> Option<T> {
        let requested_at = Instant::now();
        let mut last_run = Arc::clone(&self.last_run).lock_owned().await;
        if let Some(run) = &*last_run {
            if run.started_at > requested_at {
                return Some(run.result.clone());
            }
            tokio::time::sleep_until(run.next_at.into()).await;
        }
        let compute = Arc::clone(&self.compute);
        // The task holds the lock, so a client that disconnects cannot cause a concurrent run.
        let task = fail_stop::run_blocking(spawn_blocking, move || {
            *last_run = None;
            let started_at = Instant::now();
            let result = fail_stop::catch(&*compute)?;
            *last_run = Some(Run {
                started_at,
                next_at: Instant::now() + (started_at.elapsed() * PAUSE_FACTOR).min(PAUSE_MAX),
                result: result.clone(),
            });
            Some(result)
        });
        task.await?
    }
}
