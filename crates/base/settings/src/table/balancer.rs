//! Settings of the balancer, which Kafka does not have.

use crate::balancer::{BalancerConfig, BalancerMode};
use crate::setting::{Check, Kind, Setting};

pub(super) const SETTINGS: &[Setting] = &[
    Setting::highwater_only(BalancerConfig::BYTES_PER_SECOND, Kind::Long, "52428800")
        .at_least(1)
        .cluster_only()
        .doc("Maximum rate at which each broker sends or receives replicas that are being moved."),
    Setting::highwater_only(BalancerConfig::DRAIN_BROKERS, Kind::List, "")
        .check(Check::BrokerIds)
        .dynamic_only()
        .doc(
            "Brokers whose replicas are moved to other brokers, and which get no new replicas. Set \
             by `highwater cluster drain`. Unregistering a broker removes it from the list.",
        ),
    Setting::highwater_only(BalancerConfig::EXCLUDE_TOPICS, Kind::List, "")
        .check(Check::TopicNames)
        .cluster_only()
        .doc("Topics whose replicas are moved only to repair them or to drain a broker."),
    Setting::highwater_only(BalancerConfig::INTERVAL_MS, Kind::Long, "30000")
        .between(100, 86_400_000)
        .cluster_only()
        .doc("How often the balancer plans. It also plans when a move ends or a broker joins."),
    Setting::highwater_only(BalancerConfig::MODE, Kind::Text, "advise")
        .one_of(&BalancerMode::NAMES)
        .cluster_only()
        .doc(
            "`off` disables the balancer. `advise` moves replicas only on request. `repair` also \
             replaces lost replicas, and enforces rack placement and disk limits. `full` also \
             evens out replicas and leaders. In a properties file, `repair` and `full` apply only \
             to a new cluster, which stores the value as its cluster-wide setting.",
        ),
    Setting::highwater_only(BalancerConfig::REPAIR_AFTER_MS, Kind::Long, "900000")
        .at_least(0)
        .cluster_only()
        .doc("How long a broker or log directory must be down before its replicas are replaced."),
    Setting::broker(BalancerConfig::REQUEST, Kind::Text, None)
        .check(Check::BalancerRequest)
        .dynamic_only()
        .doc(
            "A one-time request, which the controller removes when it is done. `balance` runs all \
             goals, and `repair:4,5` replaces the lost replicas of brokers 4 and 5 without delay. \
             Set by `highwater cluster balance`.",
        ),
    Setting::highwater_only(BalancerConfig::SETTLE_MS, Kind::Long, "300000")
        .at_least(0)
        .cluster_only()
        .doc("How long optional moves are paused after a broker or the active controller starts."),
];
