//! Typed settings of the balancer. They apply to the whole cluster and can be changed dynamically.

use std::collections::BTreeSet;
use std::fmt;
use std::time::Duration;

use types::BrokerId;

use crate::broker::BrokerConfig;
use crate::error::Warning;
use crate::read::SettingsReader;
use crate::setting::list;
use crate::table::broker_setting;

/// The goals that the balancer pursues without a request. Each mode includes those before it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum BalancerMode {
    /// Never plans or moves replicas.
    Off,
    /// Drains brokers and serves requests, but starts nothing else.
    Advise,
    /// Also replaces lost replicas, and enforces rack placement and disk limits.
    Repair,
    /// Also evens out replicas, leaders and disk usage.
    Full,
}

impl BalancerMode {
    pub(crate) const NAMES: [&str; 4] = ["off", "advise", "repair", "full"];
    const ALL: [Self; 4] = [Self::Off, Self::Advise, Self::Repair, Self::Full];

    /// Returns the value of `highwater.balancer.mode` that selects this mode.
    pub fn name(self) -> &'static str {
        Self::NAMES[self as usize]
    }

    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|mode| mode.name() == name)
    }
}

/// A one-time request to the balancer. It is displayed as a value of `highwater.balancer.request`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum BalancerRequest {
    /// Run all goals once.
    Balance,
    /// Replace the lost replicas of these brokers without delay, even during a wide outage.
    Repair(BTreeSet<BrokerId>),
}

impl BalancerRequest {
    /// Returns the kind of request, without its brokers.
    pub fn name(&self) -> &'static str {
        match self {
            Self::Balance => "balance",
            Self::Repair(_) => "repair",
        }
    }

    /// Parses `balance`, or `repair:` followed by at least one broker ID.
    pub(crate) fn parse(value: &str) -> Option<Self> {
        if value == "balance" {
            return Some(Self::Balance);
        }
        let ids = list(value.strip_prefix("repair:")?).map(parse_broker_id);
        let brokers: BTreeSet<BrokerId> = ids.collect::<Option<_>>()?;
        (!brokers.is_empty()).then_some(Self::Repair(brokers))
    }
}

impl fmt::Display for BalancerRequest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())?;
        if let Self::Repair(brokers) = self {
            let ids: Vec<String> = brokers.iter().map(ToString::to_string).collect();
            write!(f, ":{}", ids.join(","))?;
        }
        Ok(())
    }
}

/// The `highwater.balancer.*` settings.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct BalancerConfig {
    pub mode: BalancerMode,
    pub repair_after: Duration,
    pub bytes_per_second: u64,
    pub exclude_topics: BTreeSet<String>,
    pub interval: Duration,
    pub settle: Duration,
    pub drain_brokers: BTreeSet<BrokerId>,
    pub request: Option<BalancerRequest>,
}

impl BalancerConfig {
    /// The prefix of all keys below.
    pub const PREFIX: &str = "highwater.balancer.";
    pub const MODE: &str = "highwater.balancer.mode";
    pub const REPAIR_AFTER_MS: &str = "highwater.balancer.repair.after.ms";
    pub const BYTES_PER_SECOND: &str = "highwater.balancer.bytes.per.second";
    pub const EXCLUDE_TOPICS: &str = "highwater.balancer.exclude.topics";
    pub const INTERVAL_MS: &str = "highwater.balancer.interval.ms";
    pub const SETTLE_MS: &str = "highwater.balancer.settle.ms";
    pub const DRAIN_BROKERS: &str = "highwater.balancer.drain.brokers";
    pub const REQUEST: &str = "highwater.balancer.request";

    /// Returns a copy in which the values that `lookup` returns replace the current ones.
    ///
    /// Invalid values are ignored. A controller that does not know these settings, such as Kafka's,
    /// stores any value.
    #[must_use]
    pub fn with_overrides<'a>(&self, lookup: impl Fn(&str) -> Option<&'a str>) -> Self {
        let text = |key: &str| {
            let value = lookup(key)?.trim();
            broker_setting(key)?.validate(value).ok().map(|()| value)
        };
        let number = |key: &str| text(key).and_then(|value| value.parse::<u64>().ok());
        let duration = |key: &str| number(key).map(Duration::from_millis);
        let topics = text(Self::EXCLUDE_TOPICS).map(|it| list(it).map(str::to_owned).collect());
        let brokers = text(Self::DRAIN_BROKERS).map(|it| list(it).filter_map(parse_broker_id));
        let mode = text(Self::MODE).and_then(BalancerMode::from_name);
        let request = text(Self::REQUEST).and_then(BalancerRequest::parse);
        Self {
            mode: mode.unwrap_or(self.mode),
            repair_after: duration(Self::REPAIR_AFTER_MS).unwrap_or(self.repair_after),
            bytes_per_second: number(Self::BYTES_PER_SECOND).unwrap_or(self.bytes_per_second),
            exclude_topics: topics.unwrap_or_else(|| self.exclude_topics.clone()),
            interval: duration(Self::INTERVAL_MS).unwrap_or(self.interval),
            settle: duration(Self::SETTLE_MS).unwrap_or(self.settle),
            drain_brokers: brokers.map_or_else(|| self.drain_brokers.clone(), Iterator::collect),
            request: request.or_else(|| self.request.clone()),
        }
    }
}

impl Default for BalancerConfig {
    /// Returns the defaults in the settings table.
    fn default() -> Self {
        let blank = Self {
            mode: BalancerMode::Off,
            repair_after: Duration::ZERO,
            bytes_per_second: 0,
            exclude_topics: BTreeSet::new(),
            interval: Duration::ZERO,
            settle: Duration::ZERO,
            drain_brokers: BTreeSet::new(),
            request: None,
        };
        blank.with_overrides(|key| broker_setting(key)?.default)
    }
}

/// Warns if a secured dedicated controller enables the balancer, but would connect to brokers
/// without TLS or SASL only because it does not name their listener.
pub(crate) fn dedicated_controller_warning(
    config: &BrokerConfig,
    read: &SettingsReader<'_, '_>,
) -> Option<Warning> {
    const LISTENER: &str = "inter.broker.listener.name";
    let is_set = |key| read.static_text(key).is_some();
    let is_enabled = is_set(BalancerConfig::MODE) && config.balancer.mode != BalancerMode::Off;
    let names_listener = is_set(LISTENER) || is_set("security.inter.broker.protocol");
    let is_secured = !config.secured_listeners().is_empty();
    (!config.roles.broker && is_enabled && is_secured && !names_listener).then(|| {
        let effect = "is not set, so the balancer can read disk usage only from brokers that use \
                      PLAINTEXT. Set it and that listener's TLS and SASL settings as on brokers";
        Warning::new(LISTENER, effect)
    })
}

/// Parses a broker ID. Forms such as `04` are rejected, because list operations compare text.
pub(crate) fn parse_broker_id(entry: &str) -> Option<BrokerId> {
    let id = entry.parse::<i32>().ok()?;
    (id >= 0 && id.to_string() == entry).then_some(BrokerId(id))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{BrokerConfig, DynamicScope, Properties, validate_broker_dynamic};

    fn from_file(text: &str) -> Result<BalancerConfig, String> {
        let properties = Properties::parse(text).expect("valid properties");
        match BrokerConfig::from_properties(&properties, "box") {
            Ok((config, _)) => Ok(config.balancer),
            Err(errors) => Err(errors[0].to_string()),
        }
    }

    #[test]
    fn dynamic_values_override_file_and_invalid_values_are_ignored() {
        let file = from_file("highwater.balancer.mode=full\nhighwater.balancer.settle.ms=7");
        let live = file
            .expect("valid settings")
            .with_overrides(|key| match key {
                BalancerConfig::MODE => Some("repair"),
                BalancerConfig::SETTLE_MS => Some("soon"),
                BalancerConfig::DRAIN_BROKERS => Some("4, 2"),
                BalancerConfig::REQUEST => Some("balance"),
                _ => None,
            });
        assert_eq!(live.mode, BalancerMode::Repair);
        assert_eq!(live.settle, Duration::from_millis(7));
        assert_eq!(live.drain_brokers, [BrokerId(2), BrokerId(4)].into());
        assert_eq!(live.request, Some(BalancerRequest::Balance));
        assert_eq!(live.repair_after, Duration::from_secs(900));
        assert_eq!(BalancerConfig::default().mode, BalancerMode::Advise);
    }

    #[test]
    fn repair_request_names_its_brokers() {
        let request = BalancerRequest::Repair([BrokerId(3), BrokerId(4)].into());
        assert_eq!(request.to_string(), "repair:3,4");
        assert_eq!(BalancerRequest::parse("repair:4, 3"), Some(request));
    }

    #[test]
    fn drain_list_and_request_are_rejected_in_file() {
        for line in ["drain.brokers=4", "request=balance"] {
            let error = from_file(&format!("highwater.balancer.{line}")).expect_err(line);
            assert!(error.contains("only be set dynamically"), "{error}");
        }
    }

    #[test]
    fn dedicated_controller_needs_broker_credentials_only_if_its_file_sets_the_mode() {
        let check = |lines: &str| {
            let text = format!(
                "node.id=1\nprocess.roles=controller\nlisteners=C://:9093\n\
                 controller.listener.names=C\ncontroller.quorum.voters=1@box:9093\n\
                 listener.security.protocol.map=C:SASL_PLAINTEXT,B:SASL_PLAINTEXT\n\
                 sasl.enabled.mechanisms=PLAIN\nsasl.mechanism.controller.protocol=PLAIN\n\
                 listener.name.c.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.\
                 PlainLoginModule required username=\"a\" password=\"b\" user_a=\"b\";\n{lines}"
            );
            let report = BrokerConfig::check(&Properties::parse(&text).expect("valid"), "box");
            let warnings = report.warnings.into_iter().map(|it| it.key);
            let errors = report.errors.into_iter().map(|it| it.key);
            warnings.chain(errors).collect::<Vec<_>>()
        };
        let (mode, listener) = ("highwater.balancer.mode=full", "inter.broker.listener.name");
        assert_eq!(check(&format!("{listener}=B")), [""; 0]);
        assert_eq!(check(mode), [listener]);
        let missing = check(&format!("{mode}\n{listener}=B"));
        assert_eq!(missing, ["sasl.mechanism.inter.broker.protocol"]);
    }

    #[test]
    fn invalid_and_per_broker_values_are_rejected() {
        for (key, value) in [
            (BalancerConfig::DRAIN_BROKERS, "1,-2"),
            (BalancerConfig::DRAIN_BROKERS, "04"),
            (BalancerConfig::EXCLUDE_TOPICS, "logs-*"),
            (BalancerConfig::MODE, "on"),
            (BalancerConfig::REQUEST, ""),
            (BalancerConfig::REQUEST, "repair"),
            (BalancerConfig::REQUEST, "repair:"),
            (BalancerConfig::REQUEST, "repair:3,x"),
        ] {
            let result = validate_broker_dynamic(key, value, DynamicScope::AllBrokers);
            assert!(result.is_err(), "{key}={value}");
        }
        let set_mode = |scope| validate_broker_dynamic(BalancerConfig::MODE, "full", scope);
        assert_eq!(set_mode(DynamicScope::AllBrokers), Ok(()));
        let error = set_mode(DynamicScope::OneBroker).expect_err("a cluster-wide setting");
        assert!(error.to_string().contains("for all brokers"), "{error}");
    }
}
