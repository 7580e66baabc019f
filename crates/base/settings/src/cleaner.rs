//! Settings of the log cleaner, which compacts logs.

use std::time::Duration;

use crate::read::SettingsReader;

#[derive(Clone, PartialEq, Debug)]
pub struct CleanerConfig {
    /// `log.cleaner.enable`.
    pub is_enabled: bool,
    /// `log.cleaner.threads`: maximum number of partitions compacted concurrently.
    pub concurrent_compactions_max: u32,
    /// `log.cleaner.backoff.ms`.
    pub backoff: Duration,
    /// `log.cleaner.dedupe.buffer.size`, shared by all concurrent compactions.
    pub dedupe_buffer_bytes: u64,
    /// `log.cleaner.io.buffer.load.factor`.
    pub load_factor: f64,
    /// `log.cleaner.io.max.bytes.per.second`.
    pub bytes_per_second_max: f64,
}

pub(crate) fn read_cleaner_config(read: &SettingsReader<'_, '_>) -> CleanerConfig {
    CleanerConfig {
        is_enabled: read.boolean("log.cleaner.enable"),
        concurrent_compactions_max: read.number("log.cleaner.threads"),
        backoff: read.duration("log.cleaner.backoff.ms"),
        dedupe_buffer_bytes: read.number("log.cleaner.dedupe.buffer.size"),
        load_factor: read.fraction("log.cleaner.io.buffer.load.factor"),
        bytes_per_second_max: read.fraction("log.cleaner.io.max.bytes.per.second"),
    }
}
