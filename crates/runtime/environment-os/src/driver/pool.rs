//! Bounded per-disk thread pools, which keep blocking disk I/O off the request threads.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::thread;
use std::time::Duration;

use fail_stop::{Condvar, Mutex};

/// Time after which an idle thread exits.
const IDLE_TIMEOUT: Duration = Duration::from_secs(10);

type Job = Box<dyn FnOnce() + Send>;

#[derive(Default)]
struct Queue {
    jobs: VecDeque<Job>,
    thread_count: usize,
    idle_threads: usize,
    stopped: bool,
}

/// The threads of one disk.
#[derive(Default)]
struct Pool {
    queue: Mutex<Queue>,
    job_available: Condvar,
}

/// One pool per disk, for one kind of work.
pub(super) struct DiskPools {
    name: &'static str,
    parallelism: usize,
    pools: Mutex<BTreeMap<u64, Arc<Pool>>>,
}

impl DiskPools {
    pub(super) fn new(name: &'static str, parallelism: usize) -> Self {
        Self {
            name,
            parallelism: parallelism.max(1),
            pools: Mutex::default(),
        }
    }

    /// Queues a job in the pool of `device`.
    pub(super) fn run(&self, device: u64, job: impl FnOnce() + Send + 'static) {
        let pool = self.pools.lock().entry(device).or_default().clone();
        let mut queue = pool.queue.lock();
        queue.jobs.push_back(Box::new(job));
        if queue.idle_threads >= queue.jobs.len() {
            pool.job_available.notify_one();
        } else if queue.thread_count < self.parallelism {
            queue.thread_count += 1;
            let (running, name) = (pool.clone(), self.name);
            let started = thread::Builder::new()
                .name(self.name.into())
                .spawn(move || running.run_worker(name));
            if started.is_err() {
                queue.thread_count -= 1;
                if queue.thread_count == 0 {
                    // No thread could be spawned, so run the job on the calling thread.
                    let job = queue.jobs.pop_front();
                    drop(queue);
                    job.into_iter().for_each(|job| job());
                }
            }
        }
    }

    pub(super) fn stop(&self) {
        for pool in self.pools.lock().values() {
            pool.queue.lock().stopped = true;
            pool.job_available.notify_all();
        }
    }
}

impl Pool {
    fn run_worker(&self, name: &str) {
        while let Some(job) = self.next_job() {
            fail_stop::injection_point(name);
            job();
        }
    }

    fn next_job(&self) -> Option<Job> {
        let mut queue = self.queue.lock();
        loop {
            if let Some(job) = queue.jobs.pop_front() {
                return Some(job);
            }
            if queue.stopped {
                queue.thread_count -= 1;
                return None;
            }
            queue.idle_threads += 1;
            let (relocked, wait_result) = self.job_available.wait_timeout(queue, IDLE_TIMEOUT);
            queue = relocked;
            queue.idle_threads -= 1;
            if wait_result.timed_out() && queue.jobs.is_empty() {
                queue.thread_count -= 1;
                return None;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc::channel;

    use super::*;

    #[test]
    fn concurrent_jobs_are_limited_to_parallelism() {
        let pools = DiskPools::new("test", 2);
        let (started, starts) = channel();
        let (release, released) = channel::<()>();
        let released = Arc::new(Mutex::new(released));
        for _ in 0..3 {
            let (started, released) = (started.clone(), Arc::clone(&released));
            pools.run(7, move || {
                started.send(()).expect("awaited");
                // The wait ends with an error when the test finishes and drops the sender.
                released.lock().recv().ok();
            });
        }
        for _ in 0..2 {
            starts.recv().expect("two jobs start");
        }
        {
            let pools = pools.pools.lock();
            let queue = pools[&7].queue.lock();
            assert_eq!((queue.thread_count, queue.jobs.len()), (2, 1));
        }
        release.send(()).expect("awaited");
        starts.recv().expect("the third follows the first");
        drop(release);
        pools.stop();
    }
}
