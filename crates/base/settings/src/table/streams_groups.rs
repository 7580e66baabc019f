//! Settings of streams groups (KIP-1071).

use super::reasons;
use crate::setting::{Kind, Setting};

pub(super) const SETTINGS: &[Setting] = &[
    Setting::broker(
        "group.streams.acceptable.recovery.lag",
        Kind::Long,
        Some("10000"),
    )
    .at_least(0)
    .internal()
    .doc("Maximum lag in records at which a warm-up task becomes active."),
    Setting::broker(
        "group.streams.assignment.interval.ms",
        Kind::Int,
        Some("1000"),
    )
    .at_least(0)
    .cluster_wide()
    .doc("Minimum time between two assignments of a streams group."),
    Setting::broker(
        "group.streams.assignor.offload.enable",
        Kind::Boolean,
        Some("true"),
    )
    .cluster_wide()
    .internal()
    .ignored(reasons::INLINE_ASSIGNOR)
    .doc("Whether assignments are computed on a background thread."),
    Setting::broker("group.streams.assignors", Kind::List, Some("sticky"))
        .ignored(reasons::ONE_ASSIGNOR)
        .doc("The assignors that groups may use."),
    Setting::broker(
        "group.streams.heartbeat.interval.ms",
        Kind::Int,
        Some("5000"),
    )
    .at_least(1)
    .doc("How often members of a streams group send heartbeats."),
    Setting::broker(
        "group.streams.initial.rebalance.delay.ms",
        Kind::Int,
        Some("3000"),
    )
    .at_least(0)
    .doc("How long an empty streams group waits for more members before it assigns tasks."),
    Setting::broker(
        "group.streams.max.assignment.interval.ms",
        Kind::Int,
        Some("15000"),
    )
    .at_least(0)
    .doc("Maximum `streams.assignment.interval.ms` of a group."),
    Setting::broker(
        "group.streams.max.heartbeat.interval.ms",
        Kind::Int,
        Some("15000"),
    )
    .at_least(1)
    .doc("Maximum `streams.heartbeat.interval.ms` of a group."),
    Setting::broker(
        "group.streams.max.session.timeout.ms",
        Kind::Int,
        Some("60000"),
    )
    .at_least(1)
    .doc("Maximum `streams.session.timeout.ms` of a group."),
    Setting::broker("group.streams.max.size", Kind::Int, Some("2147483647"))
        .at_least(1)
        .doc("Maximum number of members in a streams group."),
    Setting::broker("group.streams.max.standby.replicas", Kind::Int, Some("2"))
        .at_least(0)
        .doc("Maximum `streams.num.standby.replicas` of a group."),
    Setting::broker("group.streams.max.warmup.replicas", Kind::Int, Some("20"))
        .at_least(0)
        .internal()
        .doc("Maximum `streams.num.warmup.replicas` of a group."),
    Setting::broker(
        "group.streams.min.assignment.interval.ms",
        Kind::Int,
        Some("0"),
    )
    .at_least(0)
    .doc("Minimum `streams.assignment.interval.ms` of a group."),
    Setting::broker(
        "group.streams.min.heartbeat.interval.ms",
        Kind::Int,
        Some("5000"),
    )
    .at_least(1)
    .doc("Minimum `streams.heartbeat.interval.ms` of a group."),
    Setting::broker(
        "group.streams.min.session.timeout.ms",
        Kind::Int,
        Some("45000"),
    )
    .at_least(1)
    .doc("Minimum `streams.session.timeout.ms` of a group."),
    Setting::broker(
        "group.streams.min.task.offset.interval.ms",
        Kind::Int,
        Some("15000"),
    )
    .at_least(1)
    .internal()
    .doc("Minimum `streams.task.offset.interval.ms` of a group."),
    Setting::broker("group.streams.num.standby.replicas", Kind::Int, Some("0"))
        .at_least(0)
        .doc("Number of standby copies of each stateful task."),
    Setting::broker("group.streams.num.warmup.replicas", Kind::Int, Some("2"))
        .at_least(0)
        .internal()
        .doc("Maximum number of warm-up tasks in a group. With 0, tasks move without warming up."),
    Setting::broker(
        "group.streams.rack.aware.assignment.tags",
        Kind::List,
        Some(""),
    )
    .low()
    .doc("Client tags in which the copies of a task should differ."),
    Setting::broker("group.streams.session.timeout.ms", Kind::Int, Some("45000"))
        .at_least(1)
        .doc(
            "How long a member of a streams group may go without a heartbeat before it is \
         removed.",
        ),
    Setting::broker(
        "group.streams.task.offset.interval.ms",
        Kind::Int,
        Some("60000"),
    )
    .at_least(1)
    .internal()
    .doc("How often members report the changelog offsets of their tasks."),
    Setting::broker(
        "group.streams.topology.description.plugin.class",
        Kind::Class,
        None,
    )
    .ignored(reasons::CLASSES)
    .doc("The class that stores descriptions of topologies."),
];
