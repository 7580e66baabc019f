//! Periodically samples the disk usage of a log and the resource usage of the cleaner threads.

use std::collections::BTreeMap;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::thread::JoinHandle;
use std::time::Duration;

// RENAME LOOK_EVERY SAMPLE_INTERVAL
const LOOK_EVERY: Duration = Duration::from_millis(50);
/// Names of the cleaner threads. The kernel truncates Kafka's, and Highwater's threads also do
/// other disk work.
// RENAME CLEANERS CLEANER_THREADS
const CLEANERS: [&str; 2] = ["kafka-log-clean", "disk"];

#[derive(Clone, Copy, Default, Debug)]
// RENAME Watched CleanerStats
pub(super) struct Watched {
    /// Peak disk usage of the log in bytes, including files that await deletion.
    // RENAME disk_max peak_disk_bytes
    pub(super) disk_max: u64,
    // RENAME read bytes_read
    pub(super) read: u64,
    /// CPU time of the cleaner threads.
    // RENAME processor cpu_seconds
    pub(super) processor: f64,
}

struct ThreadUsage {
    bytes_read: u64,
    cpu_seconds: f64,
}

// RENAME Watch Monitor
pub(super) struct Watch {
    // RENAME seen stats
    seen: Arc<Mutex<Watched>>,
    // RENAME is_over is_stopped
    is_over: Arc<AtomicBool>,
    thread: JoinHandle<()>,
}

impl Watch {
    // RENAME begin start
    pub(super) fn begin(process: u32, log: &Path) -> Self {
        let seen = Arc::new(Mutex::new(Watched::default()));
        let is_over = Arc::new(AtomicBool::new(false));
        let (shared, over, log) = (Arc::clone(&seen), Arc::clone(&is_over), log.to_owned());
        let thread = std::thread::spawn(move || {
            // Threads may exit, so the last sample of each one is kept.
            let mut threads = BTreeMap::new();
            while !over.load(Ordering::Relaxed) {
                let disk = on_disk(&log);
                look_at_threads(process, &mut threads);
                let sum = threads.values().fold((0, 0.0), |sum, it: &ThreadUsage| {
                    (sum.0 + it.bytes_read, sum.1 + it.cpu_seconds)
                });
                {
                    let mut seen = shared.lock().unwrap_or_else(PoisonError::into_inner);
                    seen.disk_max = seen.disk_max.max(disk);
                    (seen.read, seen.processor) = sum;
                }
                std::thread::sleep(LOOK_EVERY);
            }
        });
        Self {
            seen,
            is_over,
            thread,
        }
    }

    // RENAME seen stats
    fn seen(&self) -> Watched {
        *self.seen.lock().unwrap_or_else(PoisonError::into_inner)
    }

    // RENAME read bytes_read
    pub(super) fn read(&self) -> u64 {
        self.seen().read
    }

    // RENAME end stop
    pub(super) fn end(self) -> Watched {
        self.is_over.store(true, Ordering::Relaxed);
        let seen = Arc::clone(&self.seen);
        // The samples remain valid if the thread panicked.
        drop(self.thread.join());
        *seen.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn entries(directory: &Path) -> impl Iterator<Item = PathBuf> {
    let listed = std::fs::read_dir(directory).into_iter().flatten().flatten();
    listed.map(|entry| entry.path())
}

/// Returns the bytes allocated to the files in a directory.
// RENAME on_disk disk_usage
fn on_disk(log: &Path) -> u64 {
    let found = entries(log).filter_map(|path| path.metadata().ok());
    found.map(|found| found.blocks() * 512).sum()
}

// RENAME look_at_threads sample_threads
fn look_at_threads(process: u32, threads: &mut BTreeMap<PathBuf, ThreadUsage>) {
    let per_second = rustix::param::clock_ticks_per_second() as f64;
    for thread in entries(Path::new(&format!("/proc/{process}/task"))) {
        let read = |file: &str| std::fs::read_to_string(thread.join(file)).unwrap_or_default();
        if !CLEANERS.contains(&read("comm").trim()) {
            continue;
        }
        let io = read("io");
        let bytes = io.lines().find_map(|line| line.strip_prefix("rchar: "));
        let bytes = bytes.and_then(|bytes| bytes.parse().ok());
        let stat = read("stat");
        let fields = stat.rsplit_once(')').map_or("", |(_, rest)| rest);
        let fields: Vec<&str> = fields.split_whitespace().collect();
        let ticks = |at: usize| fields.get(at).and_then(|field| field.parse::<f64>().ok());
        if let (Some(bytes), Some(user), Some(system)) = (bytes, ticks(11), ticks(12)) {
            threads.insert(
                thread,
                ThreadUsage {
                    bytes_read: bytes,
                    cpu_seconds: (user + system) / per_second,
                },
            );
        }
    }
}
