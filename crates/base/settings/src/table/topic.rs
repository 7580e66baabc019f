//! Settings that a topic can override.

use super::reasons;
use super::{HOUR_MS, MINUTE_MS};
use crate::setting::{Check, Kind, Setting};

pub(super) const SETTINGS: &[Setting] = &[
    Setting::topic("cleanup.policy", Kind::List, Some("delete"))
        .each_of(&["compact", "delete"])
        .synonyms(&[("log.cleanup.policy", 1)])
        .doc(
            "How old records are removed: delete drops old segments, and compact keeps the latest \
             record of each key.",
        ),
    Setting::topic("compression.type", Kind::Text, Some("producer"))
        .one_of(&["uncompressed", "zstd", "lz4", "snappy", "gzip", "producer"])
        .synonyms(&[("compression.type", 1)])
        .doc(
            "Compression codec for stored batches. The value producer keeps the producer's codec.",
        ),
    Setting::topic("compression.gzip.level", Kind::Int, Some("-1"))
        .check(Check::GzipLevel)
        .synonyms(&[("compression.gzip.level", 1)])
        .doc("Compression level if compression.type is gzip."),
    Setting::topic("compression.lz4.level", Kind::Int, Some("9"))
        .between(1, 17)
        .synonyms(&[("compression.lz4.level", 1)])
        .ignored(reasons::LZ4_LEVEL)
        .doc("Level of lz4."),
    Setting::topic("compression.zstd.level", Kind::Int, Some("3"))
        .between(-131072, 22)
        .synonyms(&[("compression.zstd.level", 1)])
        .doc("Compression level if compression.type is zstd."),
    Setting::topic("delete.retention.ms", Kind::Long, Some("86400000"))
        .at_least(0)
        .synonyms(&[("log.cleaner.delete.retention.ms", 1)])
        .doc("How long a compacted log keeps tombstones."),
    Setting::topic(
        "errors.deadletterqueue.group.enable",
        Kind::Boolean,
        Some("false"),
    )
    .doc("Whether share groups may write their dead letters to this topic."),
    Setting::topic("file.delete.delay.ms", Kind::Long, Some("60000"))
        .at_least(0)
        .synonyms(&[("log.segment.delete.delay.ms", 1)])
        .doc(
            "Delay before a deleted file is removed from disk. Segments replaced by compaction \
             are removed immediately.",
        ),
    Setting::topic("flush.messages", Kind::Long, Some("9223372036854775807"))
        .at_least(1)
        .synonyms(&[("log.flush.interval.messages", 1)])
        .doc(
            "Number of records after which a log is flushed to disk. With 1, every write is \
             flushed before it is acknowledged.",
        ),
    Setting::topic("flush.ms", Kind::Long, Some("9223372036854775807"))
        .at_least(0)
        .synonyms(&[
            ("log.flush.interval.ms", 1),
            ("log.flush.scheduler.interval.ms", 1),
        ])
        .doc("Maximum time that a record stays unflushed."),
    Setting::topic(
        "follower.replication.throttled.replicas",
        Kind::List,
        Some(""),
    )
    .check(Check::Throttled)
    .doc(
        "Followers that follower.replication.throttled.rate applies to, each as partition:broker, \
         or * for all.",
    ),
    Setting::topic(
        "leader.replication.throttled.replicas",
        Kind::List,
        Some(""),
    )
    .check(Check::Throttled)
    .doc(
        "Leaders that leader.replication.throttled.rate applies to, each as partition:broker, or \
         * for all.",
    ),
    Setting::topic("highwater.remote.restore.from", Kind::Text, None)
        .check(Check::RestoreSource)
        .internal()
        .doc(
            "The deleted topic whose remote segments this topic is restored from. It is set and \
             removed by highwater topic restore.",
        ),
    Setting::topic("index.interval.bytes", Kind::Int, Some("4096"))
        .at_least(0)
        .synonyms(&[("log.index.interval.bytes", 1)])
        .doc("Number of log bytes between entries in the offset index."),
    Setting::topic("internal.segment.bytes", Kind::Int, None)
        .internal()
        .doc("Segment size in tests, without a lower limit."),
    Setting::topic("local.retention.bytes", Kind::Long, Some("-2"))
        .at_least(-2)
        .synonyms(&[("log.local.retention.bytes", 1)])
        .doc(
            "Size of a tiered partition's local log above which uploaded segments are deleted \
             from the local disk; -1 means no limit, and -2 means retention.bytes.",
        ),
    Setting::topic("local.retention.ms", Kind::Long, Some("-2"))
        .at_least(-2)
        .synonyms(&[("log.local.retention.ms", 1)])
        .doc(
            "How long uploaded segments of a tiered topic stay on the local disk; -1 means \
             forever, and -2 means retention.ms.",
        ),
    Setting::topic(
        "max.compaction.lag.ms",
        Kind::Long,
        Some("9223372036854775807"),
    )
    .at_least(1)
    .synonyms(&[("log.cleaner.max.compaction.lag.ms", 1)])
    .doc("Maximum time before a record becomes eligible for compaction."),
    Setting::topic(
        "max.decompressed.message.bytes",
        Kind::Int,
        Some("2147483639"),
    )
    .between(1, 2147483639)
    .synonyms(&[("max.decompressed.message.bytes", 1)])
    .doc("Maximum decompressed size of a record in a compressed batch."),
    Setting::topic("max.message.bytes", Kind::Int, Some("1048588"))
        .at_least(0)
        .synonyms(&[("message.max.bytes", 1)])
        .doc("Maximum size of a record batch, after compression."),
    Setting::topic(
        "message.timestamp.after.max.ms",
        Kind::Long,
        Some("3600000"),
    )
    .at_least(0)
    .synonyms(&[("log.message.timestamp.after.max.ms", 1)])
    .doc("How far a record's timestamp may be ahead of the broker's clock."),
    Setting::topic(
        "message.timestamp.before.max.ms",
        Kind::Long,
        Some("9223372036854775807"),
    )
    .at_least(0)
    .synonyms(&[("log.message.timestamp.before.max.ms", 1)])
    .doc("How far a record's timestamp may be behind the broker's clock."),
    Setting::topic("message.timestamp.type", Kind::Text, Some("CreateTime"))
        .one_of(&["CreateTime", "LogAppendTime"])
        .synonyms(&[("log.message.timestamp.type", 1)])
        .doc(
            "Whether records keep the producer's timestamp or get the time at which the broker \
             appends them.",
        ),
    Setting::topic("min.cleanable.dirty.ratio", Kind::Double, Some("0.5"))
        .between(0, 1)
        .synonyms(&[("log.cleaner.min.cleanable.ratio", 1)])
        .doc("Minimum fraction of a log that must be uncompacted before the log is compacted."),
    Setting::topic("min.compaction.lag.ms", Kind::Long, Some("0"))
        .at_least(0)
        .synonyms(&[("log.cleaner.min.compaction.lag.ms", 1)])
        .doc("Minimum age of a record before it can be compacted."),
    Setting::topic("min.insync.replicas", Kind::Int, Some("1"))
        .at_least(1)
        .synonyms(&[("min.insync.replicas", 1)])
        .doc("Minimum number of in-sync replicas for a write with acks=all."),
    Setting::topic("preallocate", Kind::Boolean, Some("false"))
        .synonyms(&[("log.preallocate", 1)])
        .doc("Whether new segment files are preallocated to their full size."),
    Setting::topic("remote.copy.lag.bytes", Kind::Long, Some("-1"))
        .at_least(-1)
        .synonyms(&[("log.remote.copy.lag.bytes", 1)])
        .doc(
            "Delays a segment's upload until this many newer bytes follow it, or until \
             remote.copy.lag.ms has passed; 0 means no delay, and -1 means the local retention \
             size.",
        ),
    Setting::topic("remote.copy.lag.ms", Kind::Long, Some("0"))
        .at_least(-1)
        .synonyms(&[("log.remote.copy.lag.ms", 1)])
        .doc(
            "Delays a segment's upload until its newest record is this old, or until \
             remote.copy.lag.bytes is reached; 0 means no delay, and -1 means the local retention \
             time.",
        ),
    Setting::topic("remote.log.copy.disable", Kind::Boolean, Some("false"))
        .doc("Whether uploads stop. Segments that are already in remote storage stay readable."),
    Setting::topic("remote.log.delete.on.disable", Kind::Boolean, Some("false")).doc(
        "Confirms that setting remote.storage.enable to false deletes the topic's remote \
             segments. Without it, that change is rejected.",
    ),
    Setting::topic("remote.storage.enable", Kind::Boolean, Some("false")).doc(
        "Whether closed segments are uploaded to remote storage. Requires \
             remote.log.storage.system.enable, and a cleanup policy without compact.",
    ),
    Setting::topic("retention.bytes", Kind::Long, Some("-1"))
        .synonyms(&[("log.retention.bytes", 1)])
        .doc("Partition size above which the oldest segments are deleted; -1 means no limit."),
    Setting::topic("retention.ms", Kind::Long, Some("604800000"))
        .at_least(-1)
        .synonyms(&[
            ("log.retention.ms", 1),
            ("log.retention.minutes", MINUTE_MS),
            ("log.retention.hours", HOUR_MS),
        ])
        .doc("How long records are kept; -1 means forever."),
    Setting::topic("segment.bytes", Kind::Int, Some("1073741824"))
        .at_least(1048576)
        .synonyms(&[("log.segment.bytes", 1)])
        .doc("Segment size at which a new segment is rolled."),
    Setting::topic("segment.index.bytes", Kind::Int, Some("10485760"))
        .at_least(4)
        .synonyms(&[("log.index.size.max.bytes", 1)])
        .doc("Maximum size of a segment's index."),
    Setting::topic("segment.jitter.ms", Kind::Long, Some("0"))
        .at_least(0)
        .synonyms(&[
            ("log.roll.jitter.ms", 1),
            ("log.roll.jitter.hours", HOUR_MS),
        ])
        .doc(
            "Maximum random jitter subtracted from segment.ms, so that segments do not all roll \
             at once.",
        ),
    Setting::topic("segment.ms", Kind::Long, Some("604800000"))
        .at_least(1)
        .synonyms(&[("log.roll.ms", 1), ("log.roll.hours", HOUR_MS)])
        .doc("Segment age at which a new segment is rolled."),
    Setting::topic(
        "unclean.leader.election.enable",
        Kind::Boolean,
        Some("false"),
    )
    .synonyms(&[("unclean.leader.election.enable", 1)])
    .doc(
        "Whether an out-of-sync replica may become leader as a last resort. This can lose \
         acknowledged records.",
    ),
];
