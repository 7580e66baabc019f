//! Defaults that depend on another setting.
//!
//! Some of Highwater's defaults are lower than Kafka's. If a file written for Kafka sets only one
//! of two related settings, its value can conflict with Highwater's default for the other. In that
//! case the default is adjusted, so that the file remains valid.

use std::time::Duration;

use crate::broker::BrokerConfig;
use crate::quorum::Roles;
use crate::read::SettingsReader;
use crate::table::broker_setting;

const HEARTBEAT_KEY: &str = "broker.heartbeat.interval.ms";
const SESSION_KEY: &str = "broker.session.timeout.ms";
const FETCH_WAIT: &str = "replica.fetch.wait.max.ms";
const LAG_TIME_KEY: &str = "replica.lag.time.max.ms";
/// Ratio of the default session timeout to the default heartbeat interval.
const HEARTBEATS_PER_SESSION: u32 = 6;

/// Returns the heartbeat interval and the session timeout.
pub(crate) fn heartbeat_timing(
    read: &SettingsReader<'_, '_>,
    roles: Roles,
) -> (Duration, Duration) {
    let (interval, session) = (read.duration(HEARTBEAT_KEY), read.duration(SESSION_KEY));
    let is_set = |key| read.static_text(key).is_some();
    match (is_set(HEARTBEAT_KEY), is_set(SESSION_KEY)) {
        (_, true) | (false, false) if interval * 2 <= session => (interval, session),
        (false, true) => (session / HEARTBEATS_PER_SESSION, session),
        // Lower the interval, because the controllers may enforce the default session timeout.
        (true, false) if !roles.controller => (interval.min(session / 2), session),
        (true, false) if interval * 2 > session => (interval, kafka_default(SESSION_KEY)),
        _ => (interval, session),
    }
}

/// Returns how long a lagging follower may delay commits: `replica.lag.time.max.ms` if it is set
/// explicitly, and otherwise about 70 % of its default. The remainder leaves time to remove the
/// follower from the ISR, so that writes resume within the lag time.
pub(crate) fn commit_delay_max(read: &SettingsReader<'_, '_>) -> Duration {
    let lag = lag_time_max(read);
    match read.static_text(LAG_TIME_KEY) {
        Some(_) => lag,
        None => (lag * 7 / 10).max(read.duration(FETCH_WAIT)).min(lag),
    }
}

/// Returns the effective `replica.lag.time.max.ms`.
pub(crate) fn lag_time_max(read: &SettingsReader<'_, '_>) -> Duration {
    let lag = read.duration(LAG_TIME_KEY);
    match read.static_text(LAG_TIME_KEY) {
        None if read.duration(FETCH_WAIT) > lag => kafka_default(LAG_TIME_KEY),
        _ => lag,
    }
}

fn kafka_default(key: &str) -> Duration {
    let text = broker_setting(key).and_then(|setting| setting.kafka_default);
    Duration::from_millis(text.and_then(|text| text.parse().ok()).unwrap_or_default())
}

/// Returns the default of `key` on this node, including adjusted defaults.
pub(crate) fn default_value(config: &BrokerConfig, key: &str) -> Option<String> {
    let milliseconds = |duration: Duration| Some(duration.as_millis().to_string());
    match key {
        "node.id" | "broker.id" => Some(config.node_id.0.to_string()),
        HEARTBEAT_KEY => milliseconds(config.heartbeat_interval),
        SESSION_KEY => milliseconds(config.session_timeout),
        LAG_TIME_KEY => milliseconds(config.replica.lag_time_max),
        _ => broker_setting(key)?.default.map(str::to_owned),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Properties, describe_broker};

    fn config(text: &str) -> BrokerConfig {
        let properties = Properties::parse(text).expect("well formed");
        let config = BrokerConfig::from_properties(&properties, "box");
        config.expect("accepted").0
    }

    #[test]
    fn unset_default_adapts_to_related_setting() {
        let cases = [
            ("", 500, 3000),
            ("broker.heartbeat.interval.ms=1000", 1000, 3000),
            ("broker.heartbeat.interval.ms=2000", 2000, 9000),
            ("broker.session.timeout.ms=9000", 500, 9000),
            ("broker.session.timeout.ms=600", 100, 600),
            (
                "broker.heartbeat.interval.ms=2000\nbroker.session.timeout.ms=9000",
                2000,
                9000,
            ),
            (
                "broker.heartbeat.interval.ms=2000\n\
                 process.roles=broker\n\
                 node.id=2\n\
                 controller.quorum.voters=1@a:1",
                1500,
                3000,
            ),
        ];
        for (text, interval, session) in cases {
            let config = config(text);
            let actual = (
                config.heartbeat_interval.as_millis(),
                config.session_timeout.as_millis(),
            );
            assert_eq!(actual, (interval, session), "{text}");
        }
        let lag = |text: &str| config(text).replica.lag_time_max.as_millis();
        assert_eq!(lag("replica.fetch.wait.max.ms=1000"), 10_000);
        assert_eq!(lag("replica.fetch.wait.max.ms=20000"), 30_000);
    }

    #[test]
    fn adjusted_default_is_reported_by_describe() {
        let config = config("broker.heartbeat.interval.ms=2000");
        let none = |_: &str| None;
        let all = describe_broker([].into_iter(), &none, &none, &config);
        let value = |name: &str| {
            let actual = all.iter().find(|setting| setting.name == name);
            actual.and_then(|setting| setting.value.clone())
        };
        assert_eq!(value(SESSION_KEY).as_deref(), Some("9000"));
        assert_eq!(value(HEARTBEAT_KEY).as_deref(), Some("2000"));
        assert_eq!(value("broker.id").as_deref(), Some("1"));
    }
}
