//! Compares the dynamic settings with those of the other brokers while no controller responds.
//!
//! A broker that was paused or cut off may have missed a change, and must not delete by the old
//! settings. If the controllers are down, however, nothing changes, and retention must go on
//! freeing space. Only the other brokers can tell the two cases apart.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use environment::Lane;
use metadata::Position;
use protocol::messages::describe_configs::DescribeConfigsResult;
use replicas::runtime::calls::{CallIds, Calls};
use replicas::runtime::context::Context;
use replicas::runtime::shared::Shared;
use types::{BrokerId, ControllerEpoch, Instant, Offset};

use super::config_query::{BrokerSettings, query_brokers};
use crate::broker::Broker;

/// Pseudo broker config key that returns a [`SettingsReport`].
pub(crate) const SETTINGS_DIGEST_KEY: &str = "highwater.settings.digest";
/// A round must end well before the previous confirmation expires.
const REQUEST_TIMEOUT: Duration = Duration::from_millis(1500);

/// The state of a broker's dynamic settings.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct SettingsReport {
    digest: u64,
    /// The position of the metadata that has these settings.
    position: Position,
    /// Whether the controller has just confirmed that metadata.
    is_current: bool,
}

impl SettingsReport {
    pub(crate) fn new(shared: &Shared, now: Instant) -> Self {
        // Read this first, so that the image is at least as new as the confirmation.
        let is_current = shared.metadata_age.is_current(now);
        let image = shared.image.load_full();
        Self {
            digest: shared.settings_digest.of(&image),
            position: image.position(),
            is_current,
        }
    }

    pub(crate) fn encode(self, cluster_id: &str) -> String {
        let Position { epoch, offset } = self.position;
        let (digest, is_current) = (self.digest, self.is_current);
        format!("{cluster_id} {digest:x} {is_current} {epoch} {offset}")
    }

    /// Returns `None` if the report is from another cluster.
    fn decode(text: &str, cluster_id: &str) -> Option<Self> {
        let text = text.strip_prefix(cluster_id)?;
        let mut words = text.strip_prefix(' ')?.split(' ');
        Some(Self {
            digest: u64::from_str_radix(words.next()?, 16).ok()?,
            is_current: words.next()?.parse().ok()?,
            position: Position {
                epoch: ControllerEpoch(words.next()?.parse().ok()?),
                offset: Offset(words.next()?.parse().ok()?),
            },
        })
    }

    /// Returns whether these settings have replaced those of `other`. After a restore of the
    /// metadata, the current position can be the lower one.
    fn supersedes(self, other: Self) -> bool {
        self.digest != other.digest && (self.is_current || self.position > other.position)
    }
}

/// Returns `None` for a result from Kafka or an earlier release.
fn read_report(shared: &Shared, result: &DescribeConfigsResult) -> Option<SettingsReport> {
    let entry = (result.configs.iter()).find(|it| it.name.as_str() == SETTINGS_DIGEST_KEY)?;
    SettingsReport::decode(entry.value.as_deref()?, cluster_id(shared))
}

pub(crate) fn cluster_id(shared: &Shared) -> &str {
    shared.cluster_id.get().map_or("", String::as_str)
}

/// Compares the settings once a second. It runs on the background thread.
pub(crate) struct SettingsCheck {
    shared: Arc<Shared>,
    pub(crate) calls: Calls<Broker>,
    is_round_active: AtomicBool,
    /// Whether the settings were unconfirmed at the previous tick.
    was_suspended: AtomicBool,
}

impl SettingsCheck {
    pub(crate) fn new(shared: &Arc<Shared>, calls: &CallIds) -> Self {
        Self {
            shared: Arc::clone(shared),
            calls: Calls::new(calls.clone(), Arc::clone(shared)),
            is_round_active: AtomicBool::new(false),
            was_suspended: AtomicBool::new(false),
        }
    }

    /// Asks all other brokers, unless the metadata is current or a round is in progress.
    pub(crate) fn tick(&self, broker: &Broker, cx: &mut Context<'_>) {
        if broker.lifecycle.has_stopped() {
            return;
        }
        self.warn_if_suspended(cx.now.instant);
        if self.shared.metadata_age.is_current(cx.now.instant)
            || self.is_round_active.swap(true, Ordering::Relaxed)
        {
            return;
        }
        let image = self.shared.image.load();
        let others = image.brokers().keys().filter(|id| **id != self.shared.id);
        let targets = Vec::from_iter(others.filter_map(|id| {
            (self.shared).broker_target(&image, *id, Lane::Settings, REQUEST_TIMEOUT)
        }));
        let started_at = cx.now.instant;
        let finish = move |broker: &Broker, _: &mut Context<'_>, results: BrokerSettings| {
            broker.settings_check.finish(broker, started_at, &results);
        };
        let keys = [SETTINGS_DIGEST_KEY];
        query_brokers((broker, &self.calls), cx, targets, &keys, finish);
    }

    fn warn_if_suspended(&self, now: Instant) {
        let is_suspended = !self.shared.metadata_age.has_current_settings(now);
        if !self.was_suspended.swap(is_suspended, Ordering::Relaxed) && is_suspended {
            tracing::warn!(
                "retention and compaction are suspended until the controller or most brokers \
                 confirm that the settings have not changed"
            );
        }
    }

    /// Confirms the settings as of the start of the round, if the reports allow it. A broker that
    /// is nearly full needs no majority, because all others may have failed.
    fn finish(&self, broker: &Broker, started_at: Instant, results: &BrokerSettings) {
        self.is_round_active.store(false, Ordering::Relaxed);
        let reports = Vec::from_iter(
            (results.iter()).filter_map(|(id, it)| Some((id, read_report(&self.shared, it)?))),
        );
        let (image, own) = (
            self.shared.image.load(),
            SettingsReport::new(&self.shared, started_at),
        );
        let is_active_peer = |id: &BrokerId| *id != self.shared.id && image.is_active(*id);
        let active_peers = image.brokers().keys().filter(|id| is_active_peer(id));
        let equal_peers =
            (reports.iter()).filter(|(id, it)| it.digest == own.digest && is_active_peer(id));
        let has_majority = 2 * (equal_peers.count() + 1) > active_peers.count() + 1;
        if reports.iter().any(|(_, it)| it.supersedes(own)) {
            self.shared.metadata_age.revoke_settings();
        } else if has_majority || broker.replicas.is_nearly_full() {
            self.shared.metadata_age.confirm_settings(started_at);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn report_of_another_cluster_is_ignored() {
        let report = SettingsReport {
            digest: 0x1f,
            position: Position::default(),
            is_current: true,
        };
        let text = report.encode("one");
        assert_eq!(SettingsReport::decode(&text, "one"), Some(report));
        assert_eq!(SettingsReport::decode(&text, "other"), None);
    }
}
