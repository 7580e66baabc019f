//! How quotas measure what is used.

use std::time::Duration;

use crate::read::Read;

/// How far back a rate reaches.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct QuotaWindows {
    /// How many windows are kept.
    pub count: u32,
    /// How long each is.
    pub span: Duration,
}

/// How quotas measure what is used.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct QuotaConfig {
    /// `quota.window.…`: for clients and connections.
    pub clients: QuotaWindows,
    /// `controller.quota.window.…`: for partitions that clients create and delete.
    pub mutations: QuotaWindows,
    /// `replication.quota.window.…`: for replication.
    pub replication: QuotaWindows,
}

pub(crate) fn quotas(read: &Read<'_, '_>) -> QuotaConfig {
    let windows = |count: &str, seconds: &str| QuotaWindows {
        count: read.number(count),
        span: Duration::from_secs(read.number(seconds)),
    };
    QuotaConfig {
        clients: windows("quota.window.num", "quota.window.size.seconds"),
        mutations: windows(
            "controller.quota.window.num",
            "controller.quota.window.size.seconds",
        ),
        replication: windows(
            "replication.quota.window.num",
            "replication.quota.window.size.seconds",
        ),
    }
}
