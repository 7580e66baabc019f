//! Client quotas: records usage and computes throttle times.
//!
//! A client that exceeds a quota receives its response immediately. The response carries the
//! throttle time, and the connection is muted for that long.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use codec::Text;
use environment::Clock;
use lag_core::{ThrottleQuota, ThrottledClient};
use metadata::SecurityAndQuotas;
use metrics::{Exposition, Metric, metric};
use quota_core::{ClientLimits, ClientName, QuotaType, RateQuota, Windows};
use replicas::locked;
use replicas::runtime::sync::{AtomicBool, Mutex, Ordering};
use settings::QuotaWindows;
use types::{Instant, Principal, TopicName};

use super::throttled_consumers::{ThrottledConsumers, Throttling};

/// Maximum number of clients per quota type that appear in the metrics.
const METRIC_CLIENTS_MAX: usize = 1000;

/// Limits and usage for one quota type. Its mutex is a leaf lock.
#[derive(Debug)]
struct Quota {
    /// Whether any limit is configured. If not, requests skip the lock.
    has_limits: AtomicBool,
    usage: Mutex<RateQuota>,
}

impl Quota {
    fn new(windows: Windows) -> Self {
        Self {
            has_limits: AtomicBool::new(false),
            usage: Mutex::new(RateQuota::new(windows)),
        }
    }

    fn apply(&self, quotas: &SecurityAndQuotas, quota_type: QuotaType) {
        let limits = ClientLimits::from_metadata(quotas, quota_type);
        let is_set = !limits.is_empty();
        locked(&self.usage).set_limits(limits);
        self.has_limits.store(is_set, Ordering::Relaxed);
    }

    fn has_limits(&self) -> bool {
        self.has_limits.load(Ordering::Relaxed)
    }

    /// Runs `act` under the lock, or returns `T::default()` if no limit is configured.
    fn with_quota<T: Default>(&self, act: impl FnOnce(&mut RateQuota) -> T) -> T {
        match self.has_limits() {
            true => act(&mut locked(&self.usage)),
            false => T::default(),
        }
    }
}

/// Returns the user and client ID that quotas are matched against.
pub(crate) fn client_name<'a>(
    principal: &'a Principal,
    client_id: Option<&'a Text>,
) -> ClientName<'a> {
    ClientName {
        user: &principal.name,
        client_id: client_id.map_or("", Text::as_str),
    }
}

/// Produce, fetch and request time quotas, with each client's recent usage.
pub(crate) struct ClientQuotas {
    clock: Arc<dyn Clock>,
    window: Duration,
    produce: Quota,
    fetch: Quota,
    request_time: Quota,
    /// A leaf lock.
    throttled_consumers: Mutex<ThrottledConsumers>,
}

impl ClientQuotas {
    pub(crate) fn new(clock: Arc<dyn Clock>, windows: QuotaWindows) -> Self {
        let QuotaWindows { count, span } = windows;
        let quota = || Quota::new(Windows { count, span });
        Self {
            clock,
            window: span,
            produce: quota(),
            fetch: quota(),
            request_time: quota(),
            throttled_consumers: Mutex::default(),
        }
    }

    /// Updates the limits from new metadata.
    pub(crate) fn apply(&self, quotas: &SecurityAndQuotas) {
        self.produce.apply(quotas, QuotaType::Produce);
        self.fetch.apply(quotas, QuotaType::Fetch);
        self.request_time.apply(quotas, QuotaType::RequestTime);
    }

    /// Returns the throttle time under the request time quota. As in Kafka, it is capped at one
    /// window.
    pub(crate) fn request_time_throttle(&self, client: ClientName<'_>, now: Instant) -> Duration {
        let time = self
            .request_time
            .with_quota(|quota| quota.record(client, 0.0, now));
        time.min(self.window)
    }

    /// Records the time spent on a request since `received_at`.
    pub(crate) fn record_request_time(&self, client: ClientName<'_>, received_at: Instant) {
        self.request_time.with_quota(|quota| {
            let now = self.clock.now().instant;
            let percent = now.since(received_at).as_secs_f64() * 100.0;
            quota.record(client, percent, now);
        });
    }

    /// Records produced bytes and returns the throttle time.
    pub(crate) fn record_produce(
        &self,
        client: ClientName<'_>,
        bytes: usize,
        now: Instant,
    ) -> Duration {
        self.produce
            .with_quota(|quota| quota.record(client, bytes_to_f64(bytes as u64), now))
    }

    /// Returns whether consumer fetches must call [`ClientQuotas::record_fetch`].
    pub(crate) fn has_fetch_quota(&self) -> bool {
        self.fetch.has_limits() || self.request_time.has_limits()
    }

    /// Records the size of a fetch response and returns the throttle time. A throttled consumer
    /// receives an empty response, so its bytes are not counted, and the topics whose records it
    /// has to wait for are remembered.
    pub(crate) fn record_fetch(
        &self,
        client: ClientName<'_>,
        host: &str,
        bytes: u64,
        list_topics: impl FnOnce() -> BTreeSet<TopicName>,
    ) -> Duration {
        let now = self.clock.now().instant;
        let by_time = self.request_time_throttle(client, now);
        let by_bytes = self.fetch.with_quota(|quota| {
            let time = quota.record(client, bytes_to_f64(bytes), now);
            if !time.max(by_time).is_zero() {
                quota.unrecord(client, bytes_to_f64(bytes), now);
            }
            time
        });
        let (quota, time) = if by_bytes >= by_time {
            (ThrottleQuota::FetchBytes, by_bytes)
        } else {
            (ThrottleQuota::RequestTime, by_time)
        };
        if !time.is_zero() {
            let throttling = Throttling {
                quota,
                since: now,
                time,
            };
            let topics = list_topics();
            locked(&self.throttled_consumers).record(client, host, topics, throttling);
        }
        time
    }

    /// Records the size of a ShareFetch response, which is sent in full, and returns the throttle
    /// time.
    pub(crate) fn record_share_fetch(
        &self,
        client: ClientName<'_>,
        bytes: u64,
        now: Instant,
    ) -> Duration {
        self.fetch
            .with_quota(|quota| quota.record(client, bytes_to_f64(bytes), now))
    }

    /// Returns the consumers whose fetches were throttled recently.
    pub(crate) fn throttled_consumers(&self, now: Instant) -> Vec<ThrottledClient> {
        locked(&self.throttled_consumers).recent(now)
    }

    /// Returns the largest response, in bytes, that a consumer can receive without being throttled.
    pub(crate) fn fetch_bytes_max(&self, client: ClientName<'_>) -> Option<u64> {
        let max_bytes = self.fetch.with_quota(|quota| quota.value_max(client))?;
        #[allow(
            clippy::cast_possible_truncation,
            clippy::cast_sign_loss,
            reason = "quotas are never negative, and saturating a huge quota is harmless"
        )]
        Some(max_bytes as u64)
    }

    /// Exports the usage of clients that have a quota.
    pub(crate) fn expose(&self, text: &mut Exposition) {
        let now = self.clock.now().instant;
        let types: [(&Quota, &'static Metric, &'static Metric); 3] = [
            (
                &self.produce,
                &metric::PRODUCE_RATE,
                &metric::PRODUCE_THROTTLE_TIME,
            ),
            (
                &self.fetch,
                &metric::FETCH_RATE,
                &metric::FETCH_THROTTLE_TIME,
            ),
            (
                &self.request_time,
                &metric::REQUEST_TIME_RATE,
                &metric::REQUEST_THROTTLE_TIME,
            ),
        ];
        for (quota, rate, throttle_time) in types {
            quota.with_quota(|quota| {
                for usage in quota.usage(now).take(METRIC_CLIENTS_MAX) {
                    let labels = [usage.shared_by.user, usage.shared_by.client_id];
                    text.labelled(rate, &labels, usage.rate);
                    let throttled = usage.throttle_time.as_secs_f64() * 1000.0;
                    text.labelled(throttle_time, &labels, throttled);
                }
            });
        }
    }
}

/// Converts a duration to the milliseconds of a response field, saturating on overflow.
pub(crate) fn milliseconds(time: Duration) -> i32 {
    i32::try_from(time.as_millis()).unwrap_or(i32::MAX)
}

#[allow(clippy::cast_precision_loss, reason = "a rate need not be exact")]
fn bytes_to_f64(bytes: u64) -> f64 {
    bytes as f64
}
