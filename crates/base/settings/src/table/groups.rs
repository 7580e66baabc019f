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
];
