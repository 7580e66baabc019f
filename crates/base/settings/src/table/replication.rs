//! Settings of topics, replicas and leadership.

use super::reasons;
use crate::setting::{Kind, Setting};

/// Consumers read from the leader.
const LEADER_SELECTOR: &str = "org.apache.kafka.common.replica.LeaderSelector";
/// Consumers read from a replica in their rack.
pub(crate) const RACK_AWARE_SELECTOR: &str =
    "org.apache.kafka.common.replica.RackAwareReplicaSelector";

pub(super) const SETTINGS: &[Setting] = &[
    Setting::broker("num.partitions", Kind::Int, Some("1"))
        .at_least(1)
        .doc("Default number of partitions of a new topic."),
    Setting::broker("default.replication.factor", Kind::Int, Some("1"))
        .doc("Default replication factor of a new topic."),
    Setting::broker("min.insync.replicas", Kind::Int, Some("1"))
        .at_least(1)
        .high()
        .cluster_wide()
        .doc(
            "Minimum number of in-sync replicas for a write with acks=all. If it is 1 and no \
             properties file says so, a new topic with three or more replicas gets a topic \
             override of 2.",
        ),
    Setting::broker("auto.create.topics.enable", Kind::Boolean, Some("true"))
        .high()
        .doc("Whether a metadata request for an unknown topic creates it."),
    Setting::broker("delete.topic.enable", Kind::Boolean, Some("true"))
        .high()
        .doc("Whether topics may be deleted."),
    Setting::broker("create.topic.policy.class.name", Kind::Class, None)
        .low()
        .rejected(reasons::CLASSES)
        .doc("Class that validates new topics."),
    Setting::broker("alter.config.policy.class.name", Kind::Class, None)
        .low()
        .rejected(reasons::CLASSES)
        .doc("Class that validates configuration changes."),
    Setting::broker(
        "unclean.leader.election.enable",
        Kind::Boolean,
        Some("false"),
    )
    .high()
    .cluster_wide()
    .doc(
        "Whether an out-of-sync replica may become leader as a last resort. This can lose \
         acknowledged records.",
    ),
    Setting::broker(
        "unclean.leader.election.interval.ms",
        Kind::Long,
        Some("300000"),
    )
    .at_least(1)
    .internal()
    .doc("How often the controller attempts unclean elections for leaderless partitions."),
    Setting::broker("auto.leader.rebalance.enable", Kind::Boolean, Some("true"))
        .high()
        .doc("Whether leadership is automatically moved back to the preferred replicas."),
    Setting::broker(
        "leader.imbalance.check.interval.seconds",
        Kind::Long,
        Some("300"),
    )
    .at_least(1)
    .high()
    .doc(
        "How often the controller checks for partitions that are not led by their preferred \
         replica.",
    ),
    Setting::broker("replica.lag.time.max.ms", Kind::Long, Some("30000"))
        .highwater_default("10000")
        .high()
        .doc(
            "How long a follower may lag before it is removed from the ISR. If not set, a \
             follower is removed after 7 s as long as min.insync.replicas other replicas are in \
             sync.",
        ),
    Setting::broker("replica.fetch.max.bytes", Kind::Int, Some("1048576"))
        .at_least(0)
        .doc("Maximum number of bytes that a follower fetches per partition."),
    Setting::broker("replica.fetch.min.bytes", Kind::Int, Some("1"))
        .high()
        .doc("Minimum number of bytes that a follower's fetch waits for."),
    Setting::broker("replica.fetch.wait.max.ms", Kind::Int, Some("500"))
        .high()
        .doc("Maximum time that a follower's fetch waits for data."),
    Setting::broker(
        "replica.fetch.response.max.bytes",
        Kind::Int,
        Some("10485760"),
    )
    .at_least(0)
    .doc("Maximum number of bytes that a follower fetches per request."),
    Setting::broker("replica.fetch.backoff.ms", Kind::Int, Some("1000"))
        .at_least(0)
        .doc("How long a follower waits after a fetch error."),
    Setting::broker(
        "replica.high.watermark.checkpoint.interval.ms",
        Kind::Long,
        Some("5000"),
    )
    .high()
    .doc("How often high watermarks are written to disk."),
    Setting::broker("replica.socket.timeout.ms", Kind::Int, Some("30000"))
        .high()
        .doc(
            "How long a follower's fetch may receive no data before the follower reconnects. If \
             not set, the timeout starts at 2 s or four times replica.fetch.wait.max.ms, and \
             doubles up to the default while the leader is slow.",
        ),
    Setting::broker(
        "replica.socket.receive.buffer.bytes",
        Kind::Int,
        Some("65536"),
    )
    .high()
    .ignored(reasons::BUFFERS)
    .doc("Receive buffer size of a follower's connection."),
    Setting::broker("num.replica.fetchers", Kind::Int, Some("1"))
        .at_least(1)
        .high()
        .cluster_wide()
        .ignored(reasons::FETCHERS)
        .doc("Number of fetcher threads per leader."),
    Setting::broker("replica.selector.class", Kind::Text, None)
        .one_of(&["", LEADER_SELECTOR, RACK_AWARE_SELECTOR])
        .doc(
            "Selects the replica that a consumer reads from: the leader, or with \
             RackAwareReplicaSelector an in-sync replica in the consumer's rack. Custom classes \
             are not supported.",
        ),
    Setting::broker(
        "follower.replication.throttled.rate",
        Kind::Long,
        Some("9223372036854775807"),
    )
    .at_least(0)
    .cluster_wide()
    .doc(
        "Maximum total rate, in bytes per second, at which this broker fetches the replicas in \
         follower.replication.throttled.replicas.",
    ),
    Setting::broker(
        "leader.replication.throttled.rate",
        Kind::Long,
        Some("9223372036854775807"),
    )
    .at_least(0)
    .cluster_wide()
    .doc(
        "Maximum total rate, in bytes per second, at which followers fetch the replicas in \
         leader.replication.throttled.replicas from this broker.",
    ),
    Setting::broker(
        "replica.alter.log.dirs.io.max.bytes.per.second",
        Kind::Long,
        Some("9223372036854775807"),
    )
    .at_least(0)
    .cluster_wide()
    .doc(
        "Maximum total rate, in bytes per second, of moves between the log directories of a \
         broker. If it is not set, highwater.balancer.bytes.per.second applies.",
    ),
    Setting::broker(
        "follower.fetch.last.tiered.offset.enable",
        Kind::Boolean,
        Some("false"),
    )
    .cluster_wide()
    .doc(
        "Whether an empty follower starts at the first offset that is not uploaded yet, instead \
         of at the leader's oldest local offset. It applies once some records are only remote.",
    ),
];
