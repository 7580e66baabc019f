//! The topic configuration that applies to a log.

use std::time::Duration;

/// The settings of one log. Names and defaults match Kafka's topic configuration.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct LogConfig {
    /// `segment.bytes`: maximum segment size. Only a single larger batch can exceed it.
    pub segment_bytes: u64,
    /// `segment.ms`: maximum time span of a segment's record timestamps before a new segment is
    /// rolled.
    pub segment_ms: Duration,
    /// `segment.jitter.ms`: maximum per-segment jitter subtracted from `segment_ms`.
    pub segment_jitter_ms: Duration,
    /// `segment.index.bytes`: maximum size of a segment's offset index and of its time index.
    pub segment_index_bytes: u64,
    /// `index.interval.bytes`: bytes appended between two index entries.
    pub index_interval_bytes: u64,
    /// Whether `cleanup.policy` includes `compact`.
    pub compacted: bool,
    /// Whether `cleanup.policy` is exactly `compact`. Also set if the brokers' default policies
    /// conflict, so that the log is neither compacted nor subject to retention.
    pub only_compacted: bool,
    /// Whether `cleanup.policy` includes `delete`, and all brokers have agreed on that.
    pub is_delete_policy_shared: bool,
    /// `min.compaction.lag.ms`: minimum age of a record before it is compacted.
    pub min_compaction_lag_ms: Duration,
    /// `max.compaction.lag.ms`: record age that forces compaction. `None` for no limit.
    pub max_compaction_lag_ms: Option<Duration>,
    /// `delete.retention.ms`: how long a tombstone is retained after it is first cleaned.
    pub delete_retention_ms: Duration,
    /// `retention.ms`, or `None` for no time limit.
    pub retention_ms: Option<Duration>,
    /// `retention.bytes`, or `None` for no size limit.
    pub retention_bytes: Option<u64>,
    /// `remote.storage.enable`: whether the oldest records may be only in remote storage.
    pub tiered: bool,
    /// Whether tiering was disabled with `remote.log.delete.on.disable`. Without that consent, a
    /// log that is not `tiered` keeps the remote records that it has.
    pub discards_remote: bool,
    /// Whether later records replace the deleted ones. A new log start offset then becomes durable
    /// only after they are flushed.
    pub flushes_before_deletion: bool,
    /// `file.delete.delay.ms`: delay before the files of a deleted segment are removed.
    pub file_delete_delay_ms: Duration,
    /// `preallocate`: whether to reserve disk space for the whole segment at once instead of in
    /// steps.
    pub preallocate: bool,
    /// `flush.messages`: number of unflushed records that triggers a flush. `None` for no limit.
    pub flush_messages: Option<u64>,
    /// `flush.ms`: maximum time that a record stays unflushed. `None` for no limit.
    pub flush_ms: Option<Duration>,
}

impl Default for LogConfig {
    fn default() -> Self {
        const WEEK: Duration = Duration::from_secs(7 * 24 * 3600);
        Self {
            segment_bytes: 1 << 30,
            segment_ms: WEEK,
            segment_jitter_ms: Duration::ZERO,
            segment_index_bytes: 10 << 20,
            index_interval_bytes: 4096,
            compacted: false,
            only_compacted: false,
            is_delete_policy_shared: false,
            min_compaction_lag_ms: Duration::ZERO,
            max_compaction_lag_ms: None,
            delete_retention_ms: Duration::from_secs(24 * 3600),
            retention_ms: Some(WEEK),
            retention_bytes: None,
            tiered: false,
            discards_remote: false,
            flushes_before_deletion: false,
            file_delete_delay_ms: Duration::from_secs(60),
            preallocate: false,
            flush_messages: None,
            flush_ms: None,
        }
    }
}
