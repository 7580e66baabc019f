//! Runs jobs on a fixed number of threads.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;

/// Starts the jobs in order, and returns when all have finished. `run` also receives the index of
/// its thread.
pub(crate) fn for_each<T: Sync>(jobs: &[T], threads: usize, run: impl Fn(&T, usize) + Sync) {
    let (next, run) = (&AtomicUsize::new(0), &run);
    thread::scope(|scope| {
        for index in 0..threads {
            scope.spawn(move || {
                while let Some(job) = jobs.get(next.fetch_add(1, Ordering::Relaxed)) {
                    run(job, index);
                }
            });
        }
    });
}
