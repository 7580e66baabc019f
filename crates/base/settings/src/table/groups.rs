//! Settings of groups and committed offsets.

use super::reasons;
use crate::setting::{Kind, Setting};

pub(super) const SETTINGS: &[Setting] = &[
    Setting::broker("group.initial.rebalance.delay.ms", Kind::Int, Some("3000")).doc(
        "How long the coordinator waits for more members to join a new group before the first \
         rebalance.",
    ),
    Setting::broker("group.min.session.timeout.ms", Kind::Int, Some("6000"))
        .doc("Minimum session timeout that a classic group member may request."),
    Setting::broker("group.max.session.timeout.ms", Kind::Int, Some("1800000"))
        .doc("Maximum session timeout that a classic group member may request."),
    Setting::broker("group.max.size", Kind::Int, Some("2147483647"))
        .at_least(1)
        .doc("Maximum number of members in a classic group."),
    Setting::broker("offset.metadata.max.bytes", Kind::Int, Some("4096"))
        .high()
        .doc("Maximum size of the metadata attached to a committed offset."),
    Setting::broker("offsets.commit.timeout.ms", Kind::Int, Some("5000"))
        .at_least(1)
        .high()
        .doc("How long an offset commit waits for the replicas of the offsets topic."),
    Setting::broker("offsets.load.buffer.size", Kind::Int, Some("5242880"))
        .at_least(1)
        .high()
        .doc("Number of bytes read at a time when a coordinator loads its groups."),
    Setting::broker("offsets.retention.minutes", Kind::Int, Some("10080"))
        .at_least(1)
        .high()
        .doc("How long committed offsets are kept after their group becomes empty."),
    Setting::broker(
        "offsets.retention.check.interval.ms",
        Kind::Long,
        Some("600000"),
    )
    .at_least(1)
    .high()
    .doc("How often the broker checks for expired offsets."),
    Setting::broker("offsets.topic.num.partitions", Kind::Int, Some("50"))
        .at_least(1)
        .high()
        .doc("Number of partitions of the offsets topic. Applies only when the topic is created."),
    Setting::broker("offsets.topic.replication.factor", Kind::Short, Some("3"))
        .at_least(1)
        .high()
        .doc(
            "Replication factor of the offsets topic, capped at the number of brokers registered \
             when the topic is created.",
        ),
    Setting::broker("offsets.topic.segment.bytes", Kind::Int, Some("104857600"))
        .at_least(1048576)
        .legacy_minimum(1)
        .high()
        .doc("Segment size of the offsets topic."),
    Setting::broker("offsets.topic.compression.codec", Kind::Int, Some("0"))
        .high()
        .doc("Compression codec of the offsets topic: 0 none, 1 gzip, 2 snappy, 3 lz4, 4 zstd."),
    Setting::broker("group.coordinator.append.linger.ms", Kind::Int, Some("-1"))
        .at_least(-1)
        .ignored(reasons::COORDINATOR)
        .doc("How long a coordinator accumulates records before appending them."),
    Setting::broker("group.coordinator.threads", Kind::Int, Some("4"))
        .at_least(1)
        .high()
        .ignored(reasons::THREADS)
        .doc("Number of group coordinator threads."),
    Setting::broker("group.coordinator.background.threads", Kind::Int, Some("2"))
        .at_least(1)
        .high()
        .ignored(reasons::THREADS)
        .doc("Number of group coordinator background threads."),
    Setting::broker(
        "group.coordinator.cached.buffer.max.bytes",
        Kind::Int,
        Some("1048588"),
    )
    .at_least(524288)
    .cluster_wide()
    .ignored(reasons::COORDINATOR)
    .doc("Maximum size of a buffer that a coordinator keeps for reuse."),
    Setting::broker(
        "group.share.assignment.interval.ms",
        Kind::Int,
        Some("1000"),
    )
    .at_least(0)
    .cluster_wide()
    .ignored(reasons::SHARE)
    .doc("Part of share groups."),
    Setting::broker("group.share.assignors", Kind::List, Some("simple"))
        .ignored(reasons::SHARE)
        .doc("Part of share groups."),
    Setting::broker("group.share.delivery.count.limit", Kind::Int, Some("5"))
        .between(2, 10)
        .ignored(reasons::SHARE)
        .doc("Part of share groups."),
    Setting::broker("group.share.heartbeat.interval.ms", Kind::Int, Some("5000"))
        .at_least(1)
        .ignored(reasons::SHARE)
        .doc("Part of share groups."),
    Setting::broker(
        "group.share.initialize.retry.interval.ms",
        Kind::Int,
        Some("30000"),
    )
    .at_least(1)
    .low()
    .internal()
    .ignored(reasons::SHARE)
    .doc("Part of share groups."),
    Setting::broker(
        "group.share.max.assignment.interval.ms",
        Kind::Int,
        Some("15000"),
    )
    .at_least(0)
    .ignored(reasons::SHARE)
    .doc("Part of share groups."),
    Setting::broker(
        "group.share.max.delivery.count.limit",
        Kind::Int,
        Some("10"),
    )
    .between(5, 25)
    .ignored(reasons::SHARE)
    .doc("Part of share groups."),
    Setting::broker(
        "group.share.max.heartbeat.interval.ms",
        Kind::Int,
        Some("15000"),
    )
    .at_least(1)
    .ignored(reasons::SHARE)
    .doc("Part of share groups."),
    Setting::broker(
        "group.share.max.partition.max.record.locks",
        Kind::Int,
        Some("4000"),
    )
    .between(2000, 10000)
    .ignored(reasons::SHARE)
    .doc("Part of share groups."),
    Setting::broker(
        "group.share.max.record.lock.duration.ms",
        Kind::Int,
        Some("60000"),
    )
    .between(30000, 3600000)
    .ignored(reasons::SHARE)
    .doc("Part of share groups."),
    Setting::broker(
        "group.share.max.session.timeout.ms",
        Kind::Int,
        Some("60000"),
    )
    .at_least(1)
    .ignored(reasons::SHARE)
    .doc("Part of share groups."),
    Setting::broker("group.share.max.share.sessions", Kind::Int, Some("2000"))
        .at_least(1)
        .ignored(reasons::SHARE)
        .doc("Part of share groups."),
    Setting::broker("group.share.max.size", Kind::Int, Some("200"))
        .between(1, 1000)
        .ignored(reasons::SHARE)
        .doc("Part of share groups."),
    Setting::broker(
        "group.share.min.assignment.interval.ms",
        Kind::Int,
        Some("0"),
    )
    .at_least(0)
    .ignored(reasons::SHARE)
    .doc("Part of share groups."),
    Setting::broker("group.share.min.delivery.count.limit", Kind::Int, Some("2"))
        .between(2, 5)
        .ignored(reasons::SHARE)
        .doc("Part of share groups."),
    Setting::broker(
        "group.share.min.heartbeat.interval.ms",
        Kind::Int,
        Some("5000"),
    )
    .at_least(1)
    .ignored(reasons::SHARE)
    .doc("Part of share groups."),
    Setting::broker(
        "group.share.min.partition.max.record.locks",
        Kind::Int,
        Some("100"),
    )
    .between(100, 2000)
    .ignored(reasons::SHARE)
    .doc("Part of share groups."),
    Setting::broker(
        "group.share.min.record.lock.duration.ms",
        Kind::Int,
        Some("15000"),
    )
    .between(1000, 30000)
    .ignored(reasons::SHARE)
    .doc("Part of share groups."),
    Setting::broker(
        "group.share.min.session.timeout.ms",
        Kind::Int,
        Some("45000"),
    )
    .at_least(1)
    .ignored(reasons::SHARE)
    .doc("Part of share groups."),
    Setting::broker(
        "group.share.partition.max.record.locks",
        Kind::Int,
        Some("2000"),
    )
    .between(100, 10000)
    .ignored(reasons::SHARE)
    .doc("Part of share groups."),
    Setting::broker(
        "group.share.persister.class.name",
        Kind::Text,
        Some("org.apache.kafka.server.share.persister.DefaultStatePersister"),
    )
    .internal()
    .ignored(reasons::SHARE)
    .doc("Part of share groups."),
    Setting::broker(
        "group.share.record.lock.duration.ms",
        Kind::Int,
        Some("30000"),
    )
    .between(1000, 3600000)
    .ignored(reasons::SHARE)
    .doc("Part of share groups."),
    Setting::broker("group.share.session.timeout.ms", Kind::Int, Some("45000"))
        .at_least(1)
        .ignored(reasons::SHARE)
        .doc("Part of share groups."),
    Setting::broker(
        "group.streams.assignment.interval.ms",
        Kind::Int,
        Some("1000"),
    )
    .at_least(0)
    .cluster_wide()
    .ignored(reasons::STREAMS)
    .doc("Part of streams groups."),
    Setting::broker(
        "group.streams.heartbeat.interval.ms",
        Kind::Int,
        Some("5000"),
    )
    .at_least(1)
    .ignored(reasons::STREAMS)
    .doc("Part of streams groups."),
    Setting::broker(
        "group.streams.initial.rebalance.delay.ms",
        Kind::Int,
        Some("3000"),
    )
    .at_least(0)
    .ignored(reasons::STREAMS)
    .doc("Part of streams groups."),
    Setting::broker(
        "group.streams.max.assignment.interval.ms",
        Kind::Int,
        Some("15000"),
    )
    .at_least(0)
    .ignored(reasons::STREAMS)
    .doc("Part of streams groups."),
    Setting::broker(
        "group.streams.max.heartbeat.interval.ms",
        Kind::Int,
        Some("15000"),
    )
    .at_least(1)
    .ignored(reasons::STREAMS)
    .doc("Part of streams groups."),
    Setting::broker(
        "group.streams.max.session.timeout.ms",
        Kind::Int,
        Some("60000"),
    )
    .at_least(1)
    .ignored(reasons::STREAMS)
    .doc("Part of streams groups."),
    Setting::broker("group.streams.max.size", Kind::Int, Some("2147483647"))
        .at_least(1)
        .ignored(reasons::STREAMS)
        .doc("Part of streams groups."),
    Setting::broker("group.streams.max.standby.replicas", Kind::Int, Some("2"))
        .at_least(0)
        .ignored(reasons::STREAMS)
        .doc("Part of streams groups."),
    Setting::broker(
        "group.streams.min.assignment.interval.ms",
        Kind::Int,
        Some("0"),
    )
    .at_least(0)
    .ignored(reasons::STREAMS)
    .doc("Part of streams groups."),
    Setting::broker(
        "group.streams.min.heartbeat.interval.ms",
        Kind::Int,
        Some("5000"),
    )
    .at_least(1)
    .ignored(reasons::STREAMS)
    .doc("Part of streams groups."),
    Setting::broker(
        "group.streams.min.session.timeout.ms",
        Kind::Int,
        Some("45000"),
    )
    .at_least(1)
    .ignored(reasons::STREAMS)
    .doc("Part of streams groups."),
    Setting::broker("group.streams.num.standby.replicas", Kind::Int, Some("0"))
        .at_least(0)
        .ignored(reasons::STREAMS)
        .doc("Part of streams groups."),
    Setting::broker("group.streams.session.timeout.ms", Kind::Int, Some("45000"))
        .at_least(1)
        .ignored(reasons::STREAMS)
        .doc("Part of streams groups."),
    Setting::broker(
        "group.share.assignor.offload.enable",
        Kind::Boolean,
        Some("true"),
    )
    .cluster_wide()
    .internal()
    .ignored(reasons::SHARE)
    .doc("Part of share groups."),
    Setting::broker(
        "group.share.dlq.manager.class.name",
        Kind::Text,
        Some("org.apache.kafka.server.share.dlq.DefaultShareGroupDLQManager"),
    )
    .internal()
    .ignored(reasons::SHARE)
    .doc("Part of share groups."),
    Setting::broker(
        "errors.deadletterqueue.auto.create.topics.enable",
        Kind::Boolean,
        Some("false"),
    )
    .cluster_wide()
    .ignored(reasons::SHARE)
    .doc("Part of share groups."),
    Setting::broker(
        "errors.deadletterqueue.topic.name.prefix",
        Kind::Text,
        Some("dlq."),
    )
    .cluster_wide()
    .ignored(reasons::SHARE)
    .doc("Part of share groups."),
    Setting::broker(
        "group.streams.assignor.offload.enable",
        Kind::Boolean,
        Some("true"),
    )
    .cluster_wide()
    .internal()
    .ignored(reasons::STREAMS)
    .doc("Part of streams groups."),
    Setting::broker("group.streams.assignors", Kind::List, Some("sticky"))
        .ignored(reasons::STREAMS)
        .doc("Part of streams groups."),
    Setting::broker(
        "group.streams.rack.aware.assignment.tags",
        Kind::List,
        Some(""),
    )
    .low()
    .ignored(reasons::STREAMS)
    .doc("Part of streams groups."),
    Setting::broker(
        "group.streams.topology.description.plugin.class",
        Kind::Class,
        None,
    )
    .ignored(reasons::STREAMS)
    .doc("Part of streams groups."),
    Setting::broker(
        "group.streams.acceptable.recovery.lag",
        Kind::Long,
        Some("10000"),
    )
    .at_least(0)
    .internal()
    .ignored(reasons::STREAMS)
    .doc("Part of streams groups."),
    Setting::broker("group.streams.num.warmup.replicas", Kind::Int, Some("2"))
        .at_least(0)
        .internal()
        .ignored(reasons::STREAMS)
        .doc("Part of streams groups."),
    Setting::broker("group.streams.max.warmup.replicas", Kind::Int, Some("20"))
        .at_least(0)
        .internal()
        .ignored(reasons::STREAMS)
        .doc("Part of streams groups."),
    Setting::broker(
        "group.streams.task.offset.interval.ms",
        Kind::Int,
        Some("60000"),
    )
    .at_least(1)
    .internal()
    .ignored(reasons::STREAMS)
    .doc("Part of streams groups."),
    Setting::broker(
        "group.streams.min.task.offset.interval.ms",
        Kind::Int,
        Some("15000"),
    )
    .at_least(1)
    .internal()
    .ignored(reasons::STREAMS)
    .doc("Part of streams groups."),
];
