//! The sampling windows over which quota rates are measured.

use std::time::Duration;

use crate::read::SettingsReader;

/// The sampling windows of one type of quota.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct QuotaWindows {
    /// Number of windows retained.
    pub count: u32,
    /// Duration of each window.
    pub span: Duration,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct QuotaConfig {
    /// `quota.window.*`: client and connection quotas.
    pub clients: QuotaWindows,
    /// `controller.quota.window.*`: the partition mutation quota.
    pub mutations: QuotaWindows,
    /// `replication.quota.window.*`: replication throttles.
    pub replication: QuotaWindows,
}

pub(crate) fn read_quota_config(read: &SettingsReader<'_, '_>) -> QuotaConfig {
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
