//! Settings of share groups and the share coordinator (KIP-932).

use super::reasons;
use crate::setting::{Kind, Setting};

pub(super) const SETTINGS: &[Setting] = &[
    Setting::broker(
        "errors.deadletterqueue.auto.create.topics.enable",
        Kind::Boolean,
        Some("false"),
    )
    .cluster_wide()
    .doc("Whether a missing dead-letter topic is created."),
    Setting::broker(
        "errors.deadletterqueue.topic.name.prefix",
        Kind::Text,
        Some("dlq."),
    )
    .cluster_wide()
    .doc("The prefix that the name of a dead-letter topic must have."),
    Setting::broker(
        "group.share.assignment.interval.ms",
        Kind::Int,
        Some("1000"),
    )
    .at_least(0)
    .cluster_wide()
    .doc("Minimum time between two assignments of a share group."),
    Setting::broker(
        "group.share.assignor.offload.enable",
        Kind::Boolean,
        Some("true"),
    )
    .cluster_wide()
    .internal()
    .ignored(reasons::INLINE_ASSIGNOR)
    .doc("Whether assignments are computed on a background thread."),
    Setting::broker("group.share.assignors", Kind::List, Some("simple"))
        .ignored(reasons::ONE_ASSIGNOR)
        .doc("The assignors that groups may use."),
    Setting::broker("group.share.delivery.count.limit", Kind::Int, Some("5"))
        .between(2, 10)
        .doc("Maximum number of times that a record is delivered."),
    Setting::broker(
        "group.share.dlq.manager.class.name",
        Kind::Text,
        Some("org.apache.kafka.server.share.dlq.DefaultShareGroupDLQManager"),
    )
    .internal()
    .ignored(reasons::CLASSES)
    .doc("The class that implements a part of share groups."),
    Setting::broker("group.share.heartbeat.interval.ms", Kind::Int, Some("5000"))
        .at_least(1)
        .doc("How often members of a share group send heartbeats."),
    Setting::broker(
        "group.share.initialize.retry.interval.ms",
        Kind::Int,
        Some("30000"),
    )
    .at_least(1)
    .low()
    .internal()
    .ignored("a failed initialization is retried after one second")
    .doc("How long to wait before initializing a share partition again."),
    Setting::broker(
        "group.share.max.assignment.interval.ms",
        Kind::Int,
        Some("15000"),
    )
    .at_least(0)
    .doc("Maximum `share.assignment.interval.ms` of a group."),
    Setting::broker(
        "group.share.max.delivery.count.limit",
        Kind::Int,
        Some("10"),
    )
    .between(5, 25)
    .doc("Maximum `share.delivery.count.limit` of a group."),
    Setting::broker(
        "group.share.max.heartbeat.interval.ms",
        Kind::Int,
        Some("15000"),
    )
    .at_least(1)
    .doc("Maximum `share.heartbeat.interval.ms` of a group."),
    Setting::broker(
        "group.share.max.partition.max.record.locks",
        Kind::Int,
        Some("4000"),
    )
    .between(2000, 10000)
    .doc("Maximum `share.partition.max.record.locks` of a group."),
    Setting::broker(
        "group.share.max.record.lock.duration.ms",
        Kind::Int,
        Some("60000"),
    )
    .between(30000, 3600000)
    .doc("Maximum `share.record.lock.duration.ms` of a group."),
    Setting::broker(
        "group.share.max.session.timeout.ms",
        Kind::Int,
        Some("60000"),
    )
    .at_least(1)
    .doc("Maximum `share.session.timeout.ms` of a group."),
    Setting::broker("group.share.max.share.sessions", Kind::Int, Some("2000"))
        .at_least(1)
        .doc("Maximum number of share sessions on this broker."),
    Setting::broker("group.share.max.size", Kind::Int, Some("200"))
        .between(1, 1000)
        .doc("Maximum number of members in a share group."),
    Setting::broker(
        "group.share.min.assignment.interval.ms",
        Kind::Int,
        Some("0"),
    )
    .at_least(0)
    .doc("Minimum `share.assignment.interval.ms` of a group."),
    Setting::broker("group.share.min.delivery.count.limit", Kind::Int, Some("2"))
        .between(2, 5)
        .doc("Minimum `share.delivery.count.limit` of a group."),
    Setting::broker(
        "group.share.min.heartbeat.interval.ms",
        Kind::Int,
        Some("5000"),
    )
    .at_least(1)
    .doc("Minimum `share.heartbeat.interval.ms` of a group."),
    Setting::broker(
        "group.share.min.partition.max.record.locks",
        Kind::Int,
        Some("100"),
    )
    .between(100, 2000)
    .doc("Minimum `share.partition.max.record.locks` of a group."),
    Setting::broker(
        "group.share.min.record.lock.duration.ms",
        Kind::Int,
        Some("15000"),
    )
    .between(1000, 30000)
    .doc("Minimum `share.record.lock.duration.ms` of a group."),
    Setting::broker(
        "group.share.min.session.timeout.ms",
        Kind::Int,
        Some("45000"),
    )
    .at_least(1)
    .doc("Minimum `share.session.timeout.ms` of a group."),
    Setting::broker(
        "group.share.partition.max.record.locks",
        Kind::Int,
        Some("2000"),
    )
    .between(100, 10000)
    .doc(
        "Maximum number of offsets per partition from the oldest unfinished record to \
         the newest delivered one.",
    ),
    Setting::broker(
        "group.share.persister.class.name",
        Kind::Text,
        Some("org.apache.kafka.server.share.persister.DefaultStatePersister"),
    )
    .internal()
    .ignored(reasons::CLASSES)
    .doc("The class that implements a part of share groups."),
    Setting::broker(
        "group.share.record.lock.duration.ms",
        Kind::Int,
        Some("30000"),
    )
    .between(1000, 3600000)
    .doc("How long a member may hold a record before it is delivered again."),
    Setting::broker("group.share.session.timeout.ms", Kind::Int, Some("45000"))
        .at_least(1)
        .doc(
            "How long a member of a share group may go without a heartbeat before it is \
         removed.",
        ),
    Setting::broker("share.coordinator.append.linger.ms", Kind::Int, Some("-1"))
        .at_least(-1)
        .ignored(reasons::COORDINATOR)
        .doc("How long a share coordinator accumulates records before appending them."),
    Setting::broker(
        "share.coordinator.cached.buffer.max.bytes",
        Kind::Int,
        Some("1048588"),
    )
    .at_least(524288)
    .cluster_wide()
    .ignored(reasons::COORDINATOR)
    .doc("Maximum size of a buffer that a share coordinator keeps for reuse."),
    Setting::broker(
        "share.coordinator.cold.partition.snapshot.interval.ms",
        Kind::Int,
        Some("300000"),
    )
    .at_least(1)
    .low()
    .internal()
    .ignored("all share partitions are written again before records are pruned")
    .doc("How often the state of idle share partitions is written again."),
    Setting::broker(
        "share.coordinator.load.buffer.size",
        Kind::Int,
        Some("5242880"),
    )
    .at_least(1)
    .high()
    .doc("Number of bytes read at a time when a share coordinator loads its state."),
    Setting::broker(
        "share.coordinator.snapshot.update.records.per.snapshot",
        Kind::Int,
        Some("500"),
    )
    .between(0, 500)
    .doc(
        "Number of updates of a share partition after which its whole state is written \
         again.",
    ),
    Setting::broker(
        "share.coordinator.state.topic.compression.codec",
        Kind::Int,
        Some("0"),
    )
    .high()
    .doc("Compression codec of __share_group_state: 0 none, 1 gzip, 2 snappy, 3 lz4, 4 zstd."),
    Setting::broker(
        "share.coordinator.state.topic.min.isr",
        Kind::Short,
        Some("2"),
    )
    .at_least(1)
    .high()
    .doc("min.insync.replicas of __share_group_state when it is created."),
    Setting::broker(
        "share.coordinator.state.topic.num.partitions",
        Kind::Int,
        Some("50"),
    )
    .at_least(1)
    .high()
    .doc("Number of partitions of __share_group_state. Applies only when the topic is created."),
    Setting::broker(
        "share.coordinator.state.topic.prune.interval.ms",
        Kind::Int,
        Some("300000"),
    )
    .at_least(1)
    .low()
    .internal()
    .doc("How often obsolete records are deleted from __share_group_state."),
    Setting::broker(
        "share.coordinator.state.topic.replication.factor",
        Kind::Short,
        Some("3"),
    )
    .at_least(1)
    .high()
    .doc(
        "Replication factor of __share_group_state, capped at the number of brokers registered \
         when the topic is created.",
    ),
    Setting::broker(
        "share.coordinator.state.topic.segment.bytes",
        Kind::Int,
        Some("104857600"),
    )
    .at_least(1048576)
    .legacy_minimum(1)
    .high()
    .doc("Segment size of __share_group_state."),
    Setting::broker("share.coordinator.threads", Kind::Int, Some("1"))
        .at_least(1)
        .ignored(reasons::THREADS)
        .doc("Number of share coordinator threads."),
    Setting::broker(
        "share.coordinator.write.timeout.ms",
        Kind::Int,
        Some("5000"),
    )
    .at_least(1)
    .high()
    .doc("How long a write to __share_group_state waits for its replicas."),
];
