//! Settings that can be overridden for one group.

use super::reasons;
use crate::setting::{Kind, Setting};

pub(super) const SETTINGS: &[Setting] = &[
    Setting::group("consumer.session.timeout.ms", Kind::Int, Some("45000"))
        .at_least(1)
        .synonyms(&[("group.consumer.session.timeout.ms", 1)])
        .doc("How long a member may go without a heartbeat before it is removed from the group."),
    Setting::group("consumer.heartbeat.interval.ms", Kind::Int, Some("5000"))
        .at_least(1)
        .synonyms(&[("group.consumer.heartbeat.interval.ms", 1)])
        .doc("How often members send heartbeats. Must be less than the session timeout."),
    Setting::group("consumer.assignment.interval.ms", Kind::Int, Some("1000"))
        .at_least(0)
        .synonyms(&[("group.consumer.assignment.interval.ms", 1)])
        .doc("Minimum time between two assignments of the group."),
    Setting::group(
        "consumer.assignor.offload.enable",
        Kind::Boolean,
        Some("true"),
    )
    .internal()
    .synonyms(&[("group.consumer.assignor.offload.enable", 1)])
    .ignored(reasons::ASSIGNOR_OFFLOAD)
    .doc("Whether assignments are computed on a background thread."),
    Setting::group("share.session.timeout.ms", Kind::Int, Some("45000"))
        .at_least(1)
        .synonyms(&[("group.share.session.timeout.ms", 1)])
        .doc(
            "How long a member of a share group may go without a heartbeat before it is \
         removed.",
        ),
    Setting::group("share.heartbeat.interval.ms", Kind::Int, Some("5000"))
        .at_least(1)
        .synonyms(&[("group.share.heartbeat.interval.ms", 1)])
        .doc("How often members of a share group send heartbeats."),
    Setting::group("share.record.lock.duration.ms", Kind::Int, Some("30000"))
        .at_least(1000)
        .synonyms(&[("group.share.record.lock.duration.ms", 1)])
        .doc("How long a member may hold a record before it is delivered again."),
    Setting::group("share.delivery.count.limit", Kind::Int, Some("5"))
        .at_least(2)
        .synonyms(&[("group.share.delivery.count.limit", 1)])
        .doc("Maximum number of times that a record is delivered."),
    Setting::group("share.partition.max.record.locks", Kind::Int, Some("2000"))
        .at_least(100)
        .synonyms(&[("group.share.partition.max.record.locks", 1)])
        .doc(
            "Maximum number of offsets per partition from the oldest unfinished record to \
         the newest delivered one.",
        ),
    Setting::group("share.auto.offset.reset", Kind::Text, Some("latest")).doc(
        "Where a share group starts in a partition: `earliest`, `latest`, or \
         `by_duration:` and an ISO 8601 duration.",
    ),
    Setting::group(
        "share.isolation.level",
        Kind::Text,
        Some("read_uncommitted"),
    )
    .one_of(&["read_committed", "read_uncommitted"])
    .doc("Whether a share group receives the records of open and aborted transactions."),
    Setting::group(
        "share.renew.acknowledge.enable",
        Kind::Boolean,
        Some("true"),
    )
    .doc("Whether members may renew their locks."),
    Setting::group("share.assignment.interval.ms", Kind::Int, Some("1000"))
        .at_least(0)
        .synonyms(&[("group.share.assignment.interval.ms", 1)])
        .doc("Minimum time between two assignments of a share group."),
    Setting::group("share.assignor.offload.enable", Kind::Boolean, Some("true"))
        .internal()
        .synonyms(&[("group.share.assignor.offload.enable", 1)])
        .ignored(reasons::INLINE_ASSIGNOR)
        .doc("Whether assignments are computed on a background thread."),
    Setting::group("errors.deadletterqueue.topic.name", Kind::Text, Some(""))
        .doc("The topic that receives rejected records and those that reach the delivery limit."),
    Setting::group(
        "errors.deadletterqueue.copy.record.enable",
        Kind::Boolean,
        Some("false"),
    )
    .doc("Whether dead letters include the key and value of the original record."),
    Setting::group("streams.session.timeout.ms", Kind::Int, Some("45000"))
        .at_least(1)
        .synonyms(&[("group.streams.session.timeout.ms", 1)])
        .doc(
            "How long a member of a streams group may go without a heartbeat before it is \
         removed.",
        ),
    Setting::group("streams.heartbeat.interval.ms", Kind::Int, Some("5000"))
        .at_least(1)
        .synonyms(&[("group.streams.heartbeat.interval.ms", 1)])
        .doc("How often members of a streams group send heartbeats."),
    Setting::group("streams.num.standby.replicas", Kind::Int, Some("0"))
        .at_least(0)
        .synonyms(&[("group.streams.num.standby.replicas", 1)])
        .doc("Number of standby copies of each stateful task."),
    Setting::group(
        "streams.initial.rebalance.delay.ms",
        Kind::Int,
        Some("3000"),
    )
    .at_least(0)
    .synonyms(&[("group.streams.initial.rebalance.delay.ms", 1)])
    .doc("How long an empty streams group waits for more members before it assigns tasks."),
    Setting::group("streams.assignment.interval.ms", Kind::Int, Some("1000"))
        .at_least(0)
        .synonyms(&[("group.streams.assignment.interval.ms", 1)])
        .doc("Minimum time between two assignments of a streams group."),
    Setting::group(
        "streams.assignor.offload.enable",
        Kind::Boolean,
        Some("true"),
    )
    .internal()
    .synonyms(&[("group.streams.assignor.offload.enable", 1)])
    .ignored(reasons::INLINE_ASSIGNOR)
    .doc("Whether assignments are computed on a background thread."),
    Setting::group("streams.task.offset.interval.ms", Kind::Int, Some("60000"))
        .at_least(1)
        .internal()
        .synonyms(&[("group.streams.task.offset.interval.ms", 1)])
        .doc("How often members report the changelog offsets of their tasks."),
    Setting::group("streams.num.warmup.replicas", Kind::Int, Some("2"))
        .at_least(0)
        .internal()
        .synonyms(&[("group.streams.num.warmup.replicas", 1)])
        .doc("Maximum number of warm-up tasks in a group. With 0, tasks move without warming up."),
    Setting::group("streams.rack.aware.assignment.tags", Kind::List, Some(""))
        .low()
        .synonyms(&[("group.streams.rack.aware.assignment.tags", 1)])
        .doc("Client tags in which the copies of a task should differ."),
    Setting::group("streams.acceptable.recovery.lag", Kind::Long, Some("10000"))
        .at_least(0)
        .internal()
        .synonyms(&[("group.streams.acceptable.recovery.lag", 1)])
        .doc("Maximum lag in records at which a warm-up task becomes active."),
    Setting::group("streams.assignor.name", Kind::Text, None)
        .synonyms(&[("group.streams.assignors", 1)])
        .ignored(reasons::ONE_ASSIGNOR)
        .doc("The assignor of the group."),
];
