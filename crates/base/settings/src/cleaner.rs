//! Settings of the log cleaner, which compacts logs.

use std::time::Duration;

use crate::read::SettingsReader;

#[derive(Clone, PartialEq, Debug)]
pub struct CleanerConfig {
    /// `log.cleaner.enable`.
    pub is_enabled: bool,
    /// `log.cleaner.threads`: maximum number of partitions compacted concurrently.
    // RENAME cleanings_max concurrent_compactions_max
    pub cleanings_max: u32,
    /// `log.cleaner.backoff.ms`.
    pub backoff: Duration,
    /// `log.cleaner.dedupe.buffer.size`, shared by all concurrent compactions.
    // RENAME keys_bytes_max dedupe_buffer_bytes
    pub keys_bytes_max: u64,
    /// `log.cleaner.io.buffer.load.factor`.
    pub load_factor: f64,
    /// `log.cleaner.io.max.bytes.per.second`.
    pub bytes_per_second_max: f64,
}

// RENAME cleaner read_cleaner_config
pub(crate) fn cleaner(read: &SettingsReader<'_, '_>) -> CleanerConfig {
    CleanerConfig {
        is_enabled: read.boolean("log.cleaner.enable"),
        cleanings_max: read.number("log.cleaner.threads"),
        backoff: read.duration("log.cleaner.backoff.ms"),
        keys_bytes_max: read.number("log.cleaner.dedupe.buffer.size"),
        load_factor: read.fraction("log.cleaner.io.buffer.load.factor"),
        bytes_per_second_max: read.fraction("log.cleaner.io.max.bytes.per.second"),
    }
}
