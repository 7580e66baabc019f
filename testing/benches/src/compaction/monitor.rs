//! Periodically samples the disk usage of a log and the resource usage of the cleaner threads.

use std::collections::BTreeMap;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::thread::JoinHandle;
use std::time::Duration;

const SAMPLE_INTERVAL: Duration = Duration::from_millis(50);
/// Names of the cleaner threads. The kernel truncates the name of Kafka's thread. Highwater's
/// threads also do other disk work.
const CLEANER_THREADS: [&str; 2] = ["kafka-log-clean", "disk"];

#[derive(Clone, Copy, Default, Debug)]
pub(super) struct CleanerStats {
    /// Peak disk usage of the log in bytes, including files that await deletion.
    pub(super) peak_disk_bytes: u64,
    pub(super) bytes_read: u64,
    /// CPU time of the cleaner threads.
    pub(super) cpu_seconds: f64,
}

struct ThreadUsage {
    bytes_read: u64,
    cpu_seconds: f64,
}

pub(super) struct Monitor {
    stats: Arc<Mutex<CleanerStats>>,
    is_stopped: Arc<AtomicBool>,
    thread: JoinHandle<()>,
}

impl Monitor {
    pub(super) fn start(process: u32, log: &Path) -> Self {
        let stats = Arc::new(Mutex::new(CleanerStats::default()));
        let is_stopped = Arc::new(AtomicBool::new(false));
        let (shared, stop_flag, log) =
            (Arc::clone(&stats), Arc::clone(&is_stopped), log.to_owned());
        let thread = std::thread::spawn(move || {
            // Threads may exit, so the last sample of each one is kept.
            let mut threads = BTreeMap::new();
            while !stop_flag.load(Ordering::Relaxed) {
                let disk = disk_usage(&log);
                sample_threads(process, &mut threads);
                let sum = threads.values().fold((0, 0.0), |sum, it: &ThreadUsage| {
                    (sum.0 + it.bytes_read, sum.1 + it.cpu_seconds)
                });
                {
                    let mut stats = shared.lock().unwrap_or_else(PoisonError::into_inner);
                    stats.peak_disk_bytes = stats.peak_disk_bytes.max(disk);
                    (stats.bytes_read, stats.cpu_seconds) = sum;
                }
                std::thread::sleep(SAMPLE_INTERVAL);
            }
        });
        Self {
            stats,
            is_stopped,
            thread,
        }
    }

    fn stats(&self) -> CleanerStats {
        *self.stats.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn bytes_read(&self) -> u64 {
        self.stats().bytes_read
    }

    pub(super) fn stop(self) -> CleanerStats {
        self.is_stopped.store(true, Ordering::Relaxed);
        let stats = Arc::clone(&self.stats);
        // The samples remain valid if the thread panicked.
        drop(self.thread.join());
        *stats.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn list_directory(directory: &Path) -> impl Iterator<Item = PathBuf> {
    let listed = std::fs::read_dir(directory).into_iter().flatten().flatten();
    listed.map(|entry| entry.path())
}

/// Returns the bytes allocated to the files in a directory.
fn disk_usage(log: &Path) -> u64 {
    let metadata = list_directory(log).filter_map(|path| path.metadata().ok());
    metadata.map(|metadata| metadata.blocks() * 512).sum()
}

fn sample_threads(process: u32, threads: &mut BTreeMap<PathBuf, ThreadUsage>) {
    let per_second = rustix::param::clock_ticks_per_second() as f64;
    for thread in list_directory(Path::new(&format!("/proc/{process}/task"))) {
        let read = |file: &str| std::fs::read_to_string(thread.join(file)).unwrap_or_default();
        if !CLEANER_THREADS.contains(&read("comm").trim()) {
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
