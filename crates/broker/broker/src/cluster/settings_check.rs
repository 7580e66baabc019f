//! Compares the dynamic settings with those of the other brokers while no controller responds.
//!
//! A broker that was paused or cut off may have missed a change, and must not delete by the old
//! settings. If the controllers are down, however, nothing changes, and retention must go on
//! freeing space. Only the other brokers can tell the two cases apart.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use environment::Lane;
use protocol::messages::describe_configs::DescribeConfigsResponse;
use replicas::locked;
use replicas::runtime::calls::{CallIds, Calls};
use replicas::runtime::context::Context;
use replicas::runtime::shared::Shared;
use replicas::runtime::sync::Mutex;
use types::{BrokerId, Instant};

use super::broker_configs_request;
use crate::broker::Broker;

/// Pseudo broker config key that returns a [`SettingsReport`].
pub(crate) const SETTINGS_DIGEST_KEY: &str = "highwater.settings.digest";
/// A round must end well before the previous confirmation expires.
const REQUEST_TIMEOUT: Duration = Duration::from_millis(1500);

/// The state of a broker's dynamic settings.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct SettingsReport {
    digest: u64,
    /// Whether the controller has just confirmed them.
    is_current: bool,
}

impl SettingsReport {
    pub(crate) fn new(shared: &Shared, now: Instant) -> Self {
        Self {
            // Read this first, so that the image is at least as new as the confirmation.
            is_current: shared.metadata_age.is_current(now),
            digest: shared.settings_digest.of(&shared.image.load_full()),
        }
    }

    pub(crate) fn encode(self, shared: &Shared) -> String {
        format!(
            "{} {:x} {}",
            cluster_id(shared),
            self.digest,
            self.is_current
        )
    }

    /// Returns `None` if the report is from another cluster.
    fn decode(text: &str, cluster_id: &str) -> Option<Self> {
        let text = text.strip_prefix(cluster_id)?;
        let mut words = text.strip_prefix(' ')?.split(' ');
        Some(Self {
            digest: u64::from_str_radix(words.next()?, 16).ok()?,
            is_current: words.next()?.parse().ok()?,
        })
    }
}

/// Returns `None` for an error, and for a response from Kafka or an earlier release.
fn read_report(shared: &Shared, response: &DescribeConfigsResponse) -> Option<SettingsReport> {
    let entries = &response.results.first()?.configs;
    let entry = (entries.iter()).find(|it| it.name.as_str() == SETTINGS_DIGEST_KEY)?;
    SettingsReport::decode(entry.value.as_deref()?, cluster_id(shared))
}

fn cluster_id(shared: &Shared) -> &str {
    shared.cluster_id.get().map_or("", String::as_str)
}

/// All methods are background work.
pub(crate) struct SettingsCheck {
    shared: Arc<Shared>,
    pub(crate) calls: Calls<Broker>,
    /// A leaf lock.
    round: Mutex<Round>,
    /// Whether the settings were unconfirmed at the previous tick.
    was_suspended: AtomicBool,
}

#[derive(Default)]
struct Round {
    started_at: Instant,
    requests_in_flight: usize,
    reports: Vec<(BrokerId, SettingsReport)>,
}

impl SettingsCheck {
    pub(crate) fn new(shared: &Arc<Shared>, calls: &CallIds) -> Self {
        Self {
            shared: Arc::clone(shared),
            calls: Calls::new(calls.clone(), Arc::clone(shared)),
            round: Mutex::default(),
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
            || locked(&self.round).requests_in_flight > 0
        {
            return;
        }
        let image = self.shared.image.load();
        let others = image.brokers().keys().filter(|id| **id != self.shared.id);
        let targets = Vec::from_iter(others.filter_map(|id| {
            (self.shared).broker_target(&image, *id, Lane::Settings, REQUEST_TIMEOUT)
        }));
        *locked(&self.round) = Round {
            started_at: cx.now.instant,
            requests_in_flight: targets.len(),
            reports: Vec::new(),
        };
        if targets.is_empty() {
            self.finish(broker);
        }
        for to in targets {
            let id = to.node;
            let request = broker_configs_request(id, [SETTINGS_DIGEST_KEY]);
            self.calls
                .send(cx, to, request, move |broker, _, response| {
                    let report = response
                        .ok()
                        .and_then(|it| read_report(&broker.shared, &it));
                    broker.settings_check.on_response(broker, id, report);
                });
        }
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

    fn on_response(&self, broker: &Broker, from: BrokerId, report: Option<SettingsReport>) {
        let mut round = locked(&self.round);
        round.reports.extend(report.map(|it| (from, it)));
        round.requests_in_flight -= 1;
        if round.requests_in_flight == 0 {
            drop(round);
            self.finish(broker);
        }
    }

    /// Confirms the settings as of the start of the round, if the reports allow it. A broker that
    /// is nearly full needs no majority, because all others may have failed.
    fn finish(&self, broker: &Broker) {
        let round = std::mem::take(&mut *locked(&self.round));
        let image = self.shared.image.load_full();
        let own = self.shared.settings_digest.of(&image);
        let (equal, different): (Vec<_>, Vec<_>) =
            round.reports.iter().partition(|(_, it)| it.digest == own);
        let is_active_peer = |id: &BrokerId| *id != self.shared.id && image.is_active(*id);
        let active_peers = image.brokers().keys().filter(|id| is_active_peer(id));
        let equal_peers = equal.iter().filter(|(id, _)| is_active_peer(id));
        let has_majority = 2 * (equal_peers.count() + 1) > active_peers.count() + 1;
        if different.iter().any(|(_, it)| it.is_current) {
            self.shared.metadata_age.revoke_settings();
        } else if has_majority || broker.replicas.is_nearly_full() {
            self.shared.metadata_age.confirm_settings(round.started_at);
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
            is_current: true,
        };
        assert_eq!(SettingsReport::decode("one 1f true", "one"), Some(report));
        assert_eq!(SettingsReport::decode("other 1f true", "one"), None);
    }
}
