//! Settings of logs and their directories.

use super::reasons;
use crate::setting::{Check, Kind, Setting};

pub(super) const SETTINGS: &[Setting] = &[
    Setting::broker("log.dir", Kind::List, Some("/tmp/kafka-logs"))
        .check(Check::NotEmpty)
        .high()
        .doc("Log directories to use if log.dirs is not set."),
    Setting::broker("log.dirs", Kind::List, None)
        .check(Check::NotEmpty)
        .high()
        .doc("Comma-separated list of log directories."),
    Setting::broker("cordoned.log.dirs", Kind::List, Some(""))
        .per_broker()
        .doc("Entries of log.dirs that accept no new replicas, or * for all of them."),
    Setting::broker("log.dir.failure.timeout.ms", Kind::Long, Some("30000"))
        .at_least(1)
        .low()
        .doc(
            "The broker shuts down if it cannot report a failed log directory to the controller \
             within this time.",
        ),
    Setting::broker("num.recovery.threads.per.data.dir", Kind::Int, Some("2"))
        .at_least(1)
        .high()
        .cluster_wide()
        .doc("Threads per log directory that open logs at startup and close them at shutdown."),
    Setting::broker("log.segment.bytes", Kind::Int, Some("1073741824"))
        .at_least(1048576)
        .legacy_minimum(14)
        .high()
        .cluster_wide()
        .doc("Segment size at which a new segment is rolled."),
    Setting::broker("log.roll.ms", Kind::Long, None)
        .at_least(1)
        .high()
        .cluster_wide()
        .doc("Segment age at which a new segment is rolled. If not set, log.roll.hours applies."),
    Setting::broker("log.roll.hours", Kind::Int, Some("168"))
        .at_least(1)
        .high()
        .doc("Segment age in hours at which a new segment is rolled."),
    Setting::broker("log.roll.jitter.ms", Kind::Long, None)
        .at_least(0)
        .high()
        .cluster_wide()
        .doc(
            "Maximum random jitter subtracted from log.roll.ms, so that segments do not all roll \
             at once.",
        ),
    Setting::broker("log.roll.jitter.hours", Kind::Int, Some("0"))
        .at_least(0)
        .high()
        .doc("Maximum roll jitter in hours. Applies if log.roll.jitter.ms is not set."),
    Setting::broker("log.retention.ms", Kind::Long, None)
        .check(Check::LimitOrNone)
        .high()
        .cluster_wide()
        .doc(
            "How long records are kept; -1 means forever. If not set, log.retention.minutes \
             applies.",
        ),
    Setting::broker("log.retention.minutes", Kind::Int, None)
        .check(Check::LimitOrNone)
        .high()
        .doc("How long records are kept, in minutes. If not set, log.retention.hours applies."),
    Setting::broker("log.retention.hours", Kind::Int, Some("168"))
        .check(Check::LimitOrNone)
        .high()
        .doc("How long records are kept, in hours."),
    Setting::broker("log.retention.bytes", Kind::Long, Some("-1"))
        .high()
        .cluster_wide()
        .doc("Partition size above which the oldest segments are deleted; -1 means no limit."),
    Setting::broker(
        "log.retention.check.interval.ms",
        Kind::Long,
        Some("300000"),
    )
    .at_least(1)
    .doc("How often the broker checks for expired segments."),
    Setting::broker("log.cleanup.policy", Kind::List, Some("delete"))
        .each_of(&["compact", "delete"])
        .cluster_wide()
        .doc(
            "How old records are removed: delete drops old segments, and compact keeps the latest \
             record of each key.",
        ),
    Setting::broker(
        "log.flush.interval.messages",
        Kind::Long,
        Some("9223372036854775807"),
    )
    .at_least(1)
    .high()
    .cluster_wide()
    .doc(
        "Number of records after which a log is flushed to disk. With 1, every write is flushed \
         before it is acknowledged.",
    ),
    Setting::broker("log.flush.interval.ms", Kind::Long, None)
        .at_least(0)
        .high()
        .cluster_wide()
        .doc(
            "Maximum time that a record stays unflushed. If not set, \
             log.flush.scheduler.interval.ms applies.",
        ),
    Setting::broker(
        "log.flush.scheduler.interval.ms",
        Kind::Long,
        Some("9223372036854775807"),
    )
    .at_least(0)
    .high()
    .doc(
        "How often the broker checks whether logs need to be flushed. At the default value, it \
         checks twice a second.",
    ),
    Setting::broker(
        "log.flush.offset.checkpoint.interval.ms",
        Kind::Int,
        Some("60000"),
    )
    .at_least(0)
    .high()
    .ignored(reasons::CHECKPOINTS)
    .doc("How often recovery points are written."),
    Setting::broker(
        "log.flush.start.offset.checkpoint.interval.ms",
        Kind::Int,
        Some("60000"),
    )
    .at_least(0)
    .high()
    .ignored(reasons::CHECKPOINTS)
    .doc("How often log start offsets are written."),
    Setting::broker("log.index.interval.bytes", Kind::Int, Some("4096"))
        .at_least(0)
        .cluster_wide()
        .doc("Number of log bytes between entries in the offset index."),
    Setting::broker("log.index.size.max.bytes", Kind::Int, Some("10485760"))
        .at_least(4)
        .cluster_wide()
        .doc("Maximum size of a segment's index."),
    Setting::broker("log.segment.delete.delay.ms", Kind::Long, Some("60000"))
        .at_least(0)
        .high()
        .cluster_wide()
        .doc(
            "Delay before a deleted file is removed from disk. Segments replaced by compaction \
             are removed immediately.",
        ),
    Setting::broker("log.preallocate", Kind::Boolean, Some("false"))
        .cluster_wide()
        .doc("Whether new segment files are preallocated to their full size."),
    Setting::broker("log.message.timestamp.type", Kind::Text, Some("CreateTime"))
        .one_of(&["CreateTime", "LogAppendTime"])
        .cluster_wide()
        .doc(
            "Whether records keep the producer's timestamp or get the time at which the broker \
             appends them.",
        ),
    Setting::broker(
        "log.message.timestamp.before.max.ms",
        Kind::Long,
        Some("9223372036854775807"),
    )
    .at_least(0)
    .cluster_wide()
    .doc("How far a record's timestamp may be behind the broker's clock."),
    Setting::broker(
        "log.message.timestamp.after.max.ms",
        Kind::Long,
        Some("3600000"),
    )
    .at_least(0)
    .cluster_wide()
    .doc("How far a record's timestamp may be ahead of the broker's clock."),
    Setting::broker("log.initial.task.delay.ms", Kind::Long, Some("30000"))
        .at_least(0)
        .low()
        .internal()
        .doc("Delay after startup before background log tasks begin."),
    Setting::broker("log.local.retention.bytes", Kind::Long, Some("-2"))
        .at_least(-2)
        .cluster_wide()
        .doc(
            "Size of a tiered partition's local log above which uploaded segments are deleted \
             from the local disk; -1 means no limit, and -2 means the total retention size.",
        ),
    Setting::broker("log.local.retention.ms", Kind::Long, Some("-2"))
        .at_least(-2)
        .cluster_wide()
        .doc(
            "How long uploaded segments of a tiered topic stay on the local disk; -1 means \
             forever, and -2 means the total retention time.",
        ),
    Setting::broker("log.cleaner.enable", Kind::Boolean, Some("true"))
        .doc("Whether log compaction is enabled."),
    Setting::broker("log.cleaner.threads", Kind::Int, Some("1"))
        .at_least(0)
        .cluster_wide()
        .doc("Number of partitions that are compacted concurrently."),
    Setting::broker("log.cleaner.backoff.ms", Kind::Long, Some("15000"))
        .at_least(0)
        .cluster_wide()
        .doc("How often the broker checks for partitions to compact."),
    Setting::broker(
        "log.cleaner.dedupe.buffer.size",
        Kind::Long,
        Some("134217728"),
    )
    .cluster_wide()
    .doc("Total memory for deduplicating keys during compaction. Each key takes 24 bytes."),
    Setting::broker("log.cleaner.io.buffer.size", Kind::Int, Some("524288"))
        .at_least(0)
        .cluster_wide()
        .ignored(reasons::COMPACTION)
        .doc("Total memory for I/O buffers during compaction."),
    Setting::broker(
        "log.cleaner.io.buffer.load.factor",
        Kind::Double,
        Some("0.9"),
    )
    .cluster_wide()
    .doc("Fraction of the deduplication buffer that may be filled."),
    Setting::broker(
        "log.cleaner.io.max.bytes.per.second",
        Kind::Double,
        Some("1.7976931348623157E308"),
    )
    .cluster_wide()
    .doc("Maximum combined read and write rate of compaction."),
    Setting::broker(
        "log.cleaner.delete.retention.ms",
        Kind::Long,
        Some("86400000"),
    )
    .at_least(0)
    .cluster_wide()
    .doc("How long a compacted log keeps tombstones."),
    Setting::broker("log.cleaner.min.cleanable.ratio", Kind::Double, Some("0.5"))
        .between(0, 1)
        .cluster_wide()
        .doc("Minimum fraction of a log that must be uncompacted before the log is compacted."),
    Setting::broker("log.cleaner.min.compaction.lag.ms", Kind::Long, Some("0"))
        .at_least(0)
        .cluster_wide()
        .doc("Minimum age of a record before it can be compacted."),
    Setting::broker(
        "log.cleaner.max.compaction.lag.ms",
        Kind::Long,
        Some("9223372036854775807"),
    )
    .at_least(1)
    .cluster_wide()
    .doc("Maximum time before a record becomes eligible for compaction."),
    Setting::broker("compression.type", Kind::Text, Some("producer"))
        .one_of(&["uncompressed", "zstd", "lz4", "snappy", "gzip", "producer"])
        .high()
        .cluster_wide()
        .doc(
            "Compression codec for stored batches. The value producer keeps the producer's codec.",
        ),
    Setting::broker("compression.gzip.level", Kind::Int, Some("-1"))
        .check(Check::GzipLevel)
        .cluster_wide()
        .doc("Compression level if compression.type is gzip."),
    Setting::broker("compression.lz4.level", Kind::Int, Some("9"))
        .between(1, 17)
        .cluster_wide()
        .ignored(reasons::LZ4_LEVEL)
        .doc("Level of lz4."),
    Setting::broker("compression.zstd.level", Kind::Int, Some("3"))
        .between(-131072, 22)
        .cluster_wide()
        .doc("Compression level if compression.type is zstd."),
    Setting::broker("message.max.bytes", Kind::Int, Some("1048588"))
        .at_least(0)
        .high()
        .cluster_wide()
        .doc("Maximum size of a record batch, after compression."),
    Setting::broker(
        "max.decompressed.message.bytes",
        Kind::Int,
        Some("2147483639"),
    )
    .between(1, 2147483639)
    .cluster_wide()
    .doc("Maximum decompressed size of a record in a compressed batch."),
    Setting::broker("num.replica.alter.log.dirs.threads", Kind::Int, None)
        .high()
        .ignored(reasons::THREADS)
        .doc("Number of threads that move replicas between log directories."),
];
