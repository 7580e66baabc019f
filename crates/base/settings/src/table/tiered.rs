//! Settings of tiered storage.

use super::reasons;
use crate::setting::{Kind, Setting};

pub(crate) const METADATA_MANAGER: &str =
    "org.apache.kafka.server.log.remote.metadata.storage.TopicBasedRemoteLogMetadataManager";

pub(super) const SETTINGS: &[Setting] = &[
    Setting::broker(
        "remote.log.storage.system.enable",
        Kind::Boolean,
        Some("false"),
    )
    .doc("Whether topics can use tiered storage. Set it on all brokers and controllers."),
    Setting::broker("remote.fetch.max.wait.ms", Kind::Int, Some("500"))
        .at_least(1)
        .cluster_wide()
        .doc(
            "Maximum time that a fetch waits for data from remote storage. The download continues \
             for the next fetch.",
        ),
    Setting::broker(
        "remote.list.offsets.request.timeout.ms",
        Kind::Long,
        Some("30000"),
    )
    .at_least(1)
    .cluster_wide()
    .doc("Timeout of an offset lookup in remote storage, if the request does not specify one."),
    Setting::broker(
        "remote.log.index.file.cache.total.size.bytes",
        Kind::Long,
        Some("1073741824"),
    )
    .at_least(1)
    .low()
    .cluster_wide()
    .ignored(reasons::REMOTE_INDEX_CACHE)
    .doc("Size of the disk cache for remote indexes."),
    Setting::broker(
        "remote.log.index.file.cache.ttl.ms",
        Kind::Long,
        Some("900000"),
    )
    .at_least(-1)
    .low()
    .internal()
    .ignored(reasons::REMOTE_INDEX_CACHE)
    .doc("How long an unused remote index stays in the disk cache."),
    Setting::broker(
        "remote.log.manager.copier.thread.pool.size",
        Kind::Int,
        Some("10"),
    )
    .at_least(1)
    .cluster_wide()
    .doc(
        "Maximum number of segments that a broker uploads concurrently. Each also needs 64 MiB of \
         highwater.remote.memory.bytes, and with an upload quota there is only one.",
    ),
    Setting::broker(
        "remote.log.manager.copy.max.bytes.per.second",
        Kind::Long,
        Some("9223372036854775807"),
    )
    .at_least(1)
    .cluster_wide()
    .doc("Maximum rate at which a broker uploads to remote storage."),
    Setting::broker(
        "remote.log.manager.copy.quota.window.num",
        Kind::Int,
        Some("11"),
    )
    .at_least(1)
    .ignored(reasons::REMOTE_QUOTA_WINDOWS)
    .doc("Number of samples for the upload quota."),
    Setting::broker(
        "remote.log.manager.copy.quota.window.size.seconds",
        Kind::Int,
        Some("1"),
    )
    .at_least(1)
    .ignored(reasons::REMOTE_QUOTA_WINDOWS)
    .doc("Length of a sample for the upload quota."),
    Setting::broker(
        "remote.log.manager.expiration.thread.pool.size",
        Kind::Int,
        Some("10"),
    )
    .at_least(1)
    .cluster_wide()
    .doc("Maximum number of remote segments that a broker deletes concurrently."),
    Setting::broker(
        "remote.log.manager.fetch.max.bytes.per.second",
        Kind::Long,
        Some("9223372036854775807"),
    )
    .at_least(1)
    .cluster_wide()
    .doc("Maximum rate at which a broker reads from remote storage."),
    Setting::broker(
        "remote.log.manager.fetch.quota.window.num",
        Kind::Int,
        Some("11"),
    )
    .at_least(1)
    .ignored(reasons::REMOTE_QUOTA_WINDOWS)
    .doc("Number of samples for the remote read quota."),
    Setting::broker(
        "remote.log.manager.fetch.quota.window.size.seconds",
        Kind::Int,
        Some("1"),
    )
    .at_least(1)
    .ignored(reasons::REMOTE_QUOTA_WINDOWS)
    .doc("Length of a sample for the remote read quota."),
    Setting::broker(
        "remote.log.manager.follower.thread.pool.size",
        Kind::Int,
        Some("2"),
    )
    .at_least(1)
    .cluster_wide()
    .ignored(reasons::REMOTE_THREADS)
    .doc("Number of threads that track uploads for followers."),
    Setting::broker(
        "remote.log.manager.task.interval.ms",
        Kind::Long,
        Some("30000"),
    )
    .at_least(1)
    .low()
    .doc("How often a leader checks for segments to upload and for expired remote segments."),
    Setting::broker(
        "remote.log.manager.task.retry.backoff.max.ms",
        Kind::Long,
        Some("30000"),
    )
    .at_least(1)
    .low()
    .internal()
    .doc("Maximum delay before a failed request to remote storage is retried."),
    Setting::broker(
        "remote.log.manager.task.retry.backoff.ms",
        Kind::Long,
        Some("500"),
    )
    .at_least(1)
    .low()
    .internal()
    .doc("Initial delay before a failed request to remote storage is retried."),
    Setting::broker(
        "remote.log.manager.task.retry.jitter",
        Kind::Double,
        Some("0.2"),
    )
    .low()
    .internal()
    .ignored(reasons::REMOTE_JITTER)
    .doc("Random fraction that is added to the retry delay."),
    Setting::broker("remote.log.manager.thread.pool.size", Kind::Int, Some("2"))
        .at_least(1)
        .ignored(reasons::REMOTE_THREADS)
        .doc("Former name of remote.log.manager.follower.thread.pool.size."),
    Setting::broker(
        "remote.log.metadata.custom.metadata.max.bytes",
        Kind::Int,
        Some("128"),
    )
    .at_least(0)
    .low()
    .ignored(reasons::REMOTE_CUSTOM_METADATA)
    .doc("Maximum size of the metadata that a storage plug-in attaches to a segment."),
    Setting::broker(
        "remote.log.metadata.manager.class.name",
        Kind::Text,
        Some(METADATA_MANAGER),
    )
    .ignored(reasons::REMOTE_METADATA_MANAGER)
    .doc("Class that stores the metadata of remote segments."),
    Setting::broker("remote.log.metadata.manager.class.path", Kind::Text, None)
        .ignored(reasons::CLASSES)
        .doc("Class path of the remote log metadata manager."),
    Setting::broker(
        "remote.log.metadata.manager.impl.prefix",
        Kind::Text,
        Some("rlmm.config."),
    )
    .ignored(reasons::REMOTE_METADATA_PREFIX)
    .doc("Prefix of the remote log metadata manager's settings."),
    Setting::broker(
        "remote.log.metadata.manager.listener.name",
        Kind::Text,
        None,
    )
    .ignored(reasons::REMOTE_METADATA_CLIENT)
    .doc("Listener that the remote log metadata manager connects to."),
    Setting::broker(
        "remote.log.reader.max.pending.tasks",
        Kind::Int,
        Some("100"),
    )
    .at_least(1)
    .ignored(reasons::REMOTE_READ_QUEUE)
    .doc("Maximum number of queued remote reads."),
    Setting::broker("remote.log.reader.threads", Kind::Int, Some("10"))
        .at_least(1)
        .cluster_wide()
        .doc("Maximum number of concurrent reads from remote storage per broker."),
    Setting::broker("remote.log.storage.manager.class.name", Kind::Text, None).doc(
        "Highwater loads no plugins. With io.aiven.kafka.tieredstorage.RemoteStorageManager, it \
         takes the S3 bucket or the directory from that plugin's settings.",
    ),
    Setting::broker("remote.log.storage.manager.class.path", Kind::Text, None)
        .ignored("the object store clients are built in")
        .doc("Class path of Kafka's tiered storage plugin."),
    Setting::broker(
        "remote.log.storage.manager.impl.prefix",
        Kind::Text,
        Some("rsm.config."),
    )
    .doc("Prefix of the settings of Aiven's tiered storage plugin."),
    Setting::broker("log.remote.copy.lag.ms", Kind::Long, Some("0"))
        .at_least(-1)
        .cluster_wide()
        .doc(
            "Delays a segment's upload until its newest record is this old, or until \
             log.remote.copy.lag.bytes is reached; 0 means no delay, and -1 means the local \
             retention time.",
        ),
    Setting::broker("log.remote.copy.lag.bytes", Kind::Long, Some("-1"))
        .at_least(-1)
        .cluster_wide()
        .doc(
            "Delays a segment's upload until this many newer bytes follow it, or until \
             log.remote.copy.lag.ms has passed; 0 means no delay, and -1 means the local \
             retention size.",
        ),
    Setting::broker(
        "rlmm.config.remote.log.metadata.topic.num.partitions",
        Kind::Int,
        Some("50"),
    )
    .at_least(1)
    .doc(
        "Number of partitions with which __remote_log_metadata is created. It cannot be \
             changed afterwards.",
    ),
    Setting::broker(
        "rlmm.config.remote.log.metadata.topic.replication.factor",
        Kind::Short,
        Some("3"),
    )
    .at_least(1)
    .doc("Replication factor with which __remote_log_metadata is created."),
    Setting::broker(
        "rlmm.config.remote.log.metadata.topic.min.isr",
        Kind::Short,
        Some("2"),
    )
    .at_least(1)
    .doc("The min.insync.replicas with which __remote_log_metadata is created."),
    Setting::broker(
        "rlmm.config.remote.log.metadata.topic.retention.ms",
        Kind::Long,
        Some("-1"),
    )
    .ignored(reasons::REMOTE_METADATA_RETENTION)
    .doc("Retention time of __remote_log_metadata."),
    Setting::highwater_only("highwater.remote.keep.deleted.ms", Kind::Long, "86400000")
        .at_least(0)
        .doc(
            "How long the objects of expired segments and deleted topics stay in remote storage. \
             A deleted topic can be restored during this time.",
        ),
    Setting::highwater_only("highwater.remote.memory.bytes", Kind::Long, "134217728")
        .at_least(67_108_864)
        .doc("Memory limit for uploads, downloads and cached data of remote storage."),
    Setting::highwater_only(
        "highwater.remote.orphan.scan.interval.ms",
        Kind::Long,
        "86400000",
    )
    .at_least(1)
    .doc(
        "How often a leader scans remote storage for objects that belong to no segment. This \
             is also the minimum age at which such an object is deleted.",
    ),
    Setting::broker("highwater.remote.takeover", Kind::Long, None)
        .dynamic_only()
        .doc(
            "When `highwater cluster take-store` was run, in Unix milliseconds. Within an hour of \
             that time, the brokers claim the object store once, whoever has used it before.",
        ),
    Setting::broker(
        "highwater.remote.takeover.accepts.loss",
        Kind::Boolean,
        None,
    )
    .dynamic_only()
    .doc(
        "Whether `highwater cluster take-store` was run with `--accept-loss`. Otherwise the \
         brokers claim only a store that has the cluster's objects.",
    ),
];
