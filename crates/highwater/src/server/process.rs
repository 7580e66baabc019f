//! Process metrics from `/proc`, under the standard Prometheus names.

use std::fs;
use std::time::{SystemTime, UNIX_EPOCH};

use metrics::{Exposition, metric};

/// Linux reports CPU time in hundredths of a second (`USER_HZ`), regardless of the kernel's tick
/// rate.
const TICKS_PER_SECOND: f64 = 100.0;

pub(crate) struct ProcessMetrics {
    /// The start time, in Unix seconds.
    start_time: f64,
}

impl ProcessMetrics {
    /// Uses the current time as an approximation of the process's start time.
    pub(crate) fn new() -> Self {
        let since = SystemTime::now().duration_since(UNIX_EPOCH);
        Self {
            start_time: since.map_or(0.0, |since| since.as_secs_f64()),
        }
    }

    /// Writes the metrics, omitting any that cannot be read.
    pub(crate) fn expose(&self, text: &mut Exposition) {
        text.value(&metric::START_TIME, self.start_time);
        let read = |name: &str| fs::read_to_string(format!("/proc/self/{name}")).ok();
        if let Some(seconds) = read("stat").as_deref().and_then(cpu_seconds) {
            text.value(&metric::CPU_SECONDS, seconds);
        }
        if let Some(bytes) = read("status").as_deref().and_then(resident_bytes) {
            text.value(&metric::RESIDENT_BYTES, bytes);
        }
        if let Ok(files) = fs::read_dir("/proc/self/fd") {
            text.value(&metric::OPEN_FILES, files.count());
        }
        let io = read("io").unwrap_or_default();
        for (metric, name) in [
            (&metric::DISK_READ_BYTES, "read_bytes:"),
            (&metric::DISK_WRITE_BYTES, "write_bytes:"),
        ] {
            if let Some(bytes) = io_bytes(&io, name) {
                text.value(metric, bytes);
            }
        }
        if let Some(files) = read("limits").as_deref().and_then(open_files_max) {
            text.value(&metric::OPEN_FILES_MAX, files);
        }
    }
}

/// Returns the sum of user and system time, fields 14 and 15 of `stat`. Field 2 is the command name
/// in parentheses, which may contain spaces.
fn cpu_seconds(stat: &str) -> Option<f64> {
    let (_, rest) = stat.rsplit_once(')')?;
    let mut words = rest.split_whitespace().skip(11);
    let user: f64 = words.next()?.parse().ok()?;
    let system: f64 = words.next()?.parse().ok()?;
    Some((user + system) / TICKS_PER_SECOND)
}

fn resident_bytes(status: &str) -> Option<u64> {
    let line = status
        .lines()
        .find_map(|line| line.strip_prefix("VmRSS:"))?;
    let kilobytes: u64 = line.split_whitespace().next()?.parse().ok()?;
    Some(kilobytes * 1024)
}

/// Parses a byte counter from `/proc/self/io`. The disk counters exclude page cache hits.
fn io_bytes(io: &str, name: &str) -> Option<u64> {
    let line = io.lines().find_map(|line| line.strip_prefix(name))?;
    line.trim().parse().ok()
}

fn open_files_max(limits: &str) -> Option<u64> {
    let line = limits
        .lines()
        .find_map(|line| line.strip_prefix("Max open files"))?;
    line.split_whitespace().next()?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn proc_files_are_parsed() {
        let stat = "7 (a ) b) S 1 7 7 0 -1 4194560 9 0 0 0 150 50 0 0 20 0 1 0 5 0 0";
        assert_eq!(cpu_seconds(stat), Some(2.0));
        assert_eq!(cpu_seconds("7"), None);
        let status = "Name:\thighwater\nVmRSS:\t  2048 kB\n";
        assert_eq!(resident_bytes(status), Some(2 << 20));
        let io = "rchar: 9\nread_bytes: 4096\nwrite_bytes: 8192\ncancelled_write_bytes: 7\n";
        assert_eq!(io_bytes(io, "read_bytes:"), Some(4096));
        assert_eq!(io_bytes(io, "write_bytes:"), Some(8192));
        let limits =
            "Limit  Soft Limit  Hard Limit  Units\nMax open files   20000   20000   files\n";
        assert_eq!(open_files_max(limits), Some(20_000));
    }

    #[test]
    fn all_process_metrics_are_exposed() {
        let mut text = Exposition::default();
        ProcessMetrics::new().expose(&mut text);
        let text = text.finish();
        assert_eq!(text.matches("# TYPE process_").count(), 5, "{text}");
        assert_eq!(text.matches("linux_disk_").count(), 6, "{text}");
    }
}
