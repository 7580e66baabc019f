//! Broker settings of the consumer group protocol (KIP-848).

use super::reasons;
use crate::setting::{Kind, Setting};

pub(super) const SETTINGS: &[Setting] = &[
    Setting::broker(
        "group.coordinator.rebalance.protocols",
        Kind::List,
        Some("classic,consumer,streams"),
    )
    .each_of(&["consumer", "classic", "share", "streams"])
    .doc(
        "Enabled group protocols. Omit `consumer` or `streams` to reject clients with that \
         `group.protocol`. `classic` is always enabled, and `share` has no effect.",
    ),
    Setting::broker(
        "group.consumer.session.timeout.ms",
        Kind::Int,
        Some("45000"),
    )
    .at_least(1)
    .doc("How long a member may go without a heartbeat before it is removed from its group."),
    Setting::broker(
        "group.consumer.min.session.timeout.ms",
        Kind::Int,
        Some("45000"),
    )
    .at_least(1)
    .doc("Minimum session timeout of a group."),
    Setting::broker(
        "group.consumer.max.session.timeout.ms",
        Kind::Int,
        Some("60000"),
    )
    .at_least(1)
    .doc("Maximum session timeout of a group."),
    Setting::broker(
        "group.consumer.heartbeat.interval.ms",
        Kind::Int,
        Some("5000"),
    )
    .at_least(1)
    .doc("How often members send heartbeats. Must be less than the session timeout."),
    Setting::broker(
        "group.consumer.min.heartbeat.interval.ms",
        Kind::Int,
        Some("5000"),
    )
    .at_least(1)
    .doc("Minimum heartbeat interval of a group."),
    Setting::broker(
        "group.consumer.max.heartbeat.interval.ms",
        Kind::Int,
        Some("15000"),
    )
    .at_least(1)
    .doc("Maximum heartbeat interval of a group."),
    Setting::broker(
        "group.consumer.assignment.interval.ms",
        Kind::Int,
        Some("1000"),
    )
    .at_least(0)
    .cluster_wide()
    .doc(
        "Minimum time between two assignments of a group, so that a burst of joins causes a \
         single rebalance.",
    ),
    Setting::broker(
        "group.consumer.min.assignment.interval.ms",
        Kind::Int,
        Some("0"),
    )
    .at_least(0)
    .doc("Minimum assignment interval of a group."),
    Setting::broker(
        "group.consumer.max.assignment.interval.ms",
        Kind::Int,
        Some("15000"),
    )
    .at_least(0)
    .doc("Maximum assignment interval of a group."),
    Setting::broker("group.consumer.max.size", Kind::Int, Some("2147483647"))
        .at_least(1)
        .doc("Maximum number of members in a group that uses the consumer protocol."),
    Setting::broker(
        "group.consumer.assignors",
        Kind::List,
        Some("uniform,range"),
    )
    .doc(
        "Assignors that members may select with `group.remote.assignor`: `uniform`, `range` or \
         both. The first is the default.",
    ),
    Setting::broker(
        "group.consumer.migration.policy",
        Kind::Text,
        Some("bidirectional"),
    )
    .doc(
        "Whether a group with members may change its protocol: `upgrade` (from classic to \
         consumer), `downgrade`, `bidirectional` or `disabled`. An empty group always may.",
    ),
    Setting::broker(
        "group.consumer.regex.refresh.interval.ms",
        Kind::Int,
        Some("600000"),
    )
    .at_least(10000)
    .internal()
    .doc("How often subscription patterns are resolved again if no topic or ACL has changed."),
    Setting::broker(
        "group.consumer.assignor.offload.enable",
        Kind::Boolean,
        Some("true"),
    )
    .cluster_wide()
    .internal()
    .ignored(reasons::ASSIGNOR_OFFLOAD)
    .doc("Whether assignments are computed on a background thread."),
];
