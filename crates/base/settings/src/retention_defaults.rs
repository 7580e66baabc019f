//! The settings in a broker's file by which it deletes records, offsets and transactional IDs.
//!
//! What one broker deletes is lost on all replicas. The cluster therefore records the last values
//! on which the brokers agreed, and a broker keeps what either those or its own would keep.

use std::fmt::Display;

use crate::broker::BrokerConfig;
use crate::setting::list;
use crate::table::topic_setting;
use crate::topic::TopicConfig;

/// The default of `cleanup.policy`.
pub const DEFAULT_POLICY_KEY: &str = "log.cleanup.policy";
const RETENTION_MS: &str = "log.retention.ms";

/// The names of the settings. All but the policy are limits, which are negative if unlimited.
pub const RETENTION_DEFAULT_KEYS: [&str; 8] = [
    DEFAULT_POLICY_KEY,
    RETENTION_MS,
    "log.retention.bytes",
    "log.cleaner.delete.retention.ms",
    "log.cleaner.min.compaction.lag.ms",
    "offsets.retention.minutes",
    "transactional.id.expiration.ms",
    "highwater.remote.keep.deleted.ms",
];

/// Values of [`RETENTION_DEFAULT_KEYS`], as `KEY=VALUE` pairs that are separated by spaces.
/// Equivalent settings have equal values.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct RetentionDefaults<'a>(pub &'a str);

impl<'a> RetentionDefaults<'a> {
    /// Limits under which nothing expires or is compacted. The policy and the retention of
    /// tombstones are absent, because they also determine how a replica checks its log.
    pub const UNLIMITED: RetentionDefaults<'static> = RetentionDefaults(
        "log.retention.ms=-1 log.retention.bytes=-1 \
         log.cleaner.min.compaction.lag.ms=9223372036854775807 \
         offsets.retention.minutes=2147483647 transactional.id.expiration.ms=2147483647 \
         highwater.remote.keep.deleted.ms=9223372036854775807",
    );

    /// Returns the names of the settings that [`Self::normalized_value`] looks up.
    pub fn source_keys() -> impl Iterator<Item = &'static str> {
        let units = ["log.retention.minutes", "log.retention.hours"];
        RETENTION_DEFAULT_KEYS.into_iter().chain(units)
    }

    /// Returns the value of `key` that results from a broker's `settings`.
    pub fn normalized_value<'s>(
        key: &str,
        settings: impl Fn(&str) -> Option<&'s str>,
    ) -> Option<String> {
        let limit = |key: &str, unit: i64| {
            let value: i64 = settings(key)?.trim().parse().ok()?;
            Some(value.saturating_mul(unit).max(-1).to_string())
        };
        match key {
            RETENTION_MS => {
                let mut units = topic_setting("retention.ms")?.synonyms.iter();
                units.find_map(|(key, unit)| limit(key, *unit))
            }
            DEFAULT_POLICY_KEY => {
                let policy = settings(key)?;
                let has = |word| list(policy).any(|it| it == word);
                Some(policy_text(has("compact"), has("delete")).to_owned())
            }
            _ => limit(key, 1),
        }
    }

    /// Returns the text that consists of `values`.
    pub fn format(values: impl IntoIterator<Item = (&'a str, impl Display)>) -> String {
        let pairs = values.into_iter().map(|(key, it)| format!("{key}={it}"));
        Vec::from_iter(pairs).join(" ")
    }

    #[must_use]
    pub fn get(self, key: &str) -> Option<&'a str> {
        let mut pairs = self.0.split(' ');
        pairs.find_map(|it| it.strip_prefix(key)?.strip_prefix('='))
    }

    /// Returns the value of `key` that replaces `own`, if that would delete anything that these
    /// defaults keep. The result also keeps everything that `own` does.
    #[must_use]
    pub fn safer_than(self, key: &str, own: &str) -> Option<&'a str> {
        let value = self.get(key)?;
        if key == DEFAULT_POLICY_KEY {
            let both = |word| [own, value].iter().all(|it| list(it).any(|it| it == word));
            return Some(policy_text(both("compact"), both("delete"))).filter(|it| *it != own);
        }
        let limit = |text: &str| text.parse().ok().map(i64::cast_unsigned);
        (limit(value)? > limit(own)?).then_some(value)
    }

    /// Returns the value of `key` that follows these agreed defaults, given the brokers' `files`.
    ///
    /// A value is lowered once every file has it, because one that is unknown may be the only
    /// correct one. It is raised once half of them do, because one may have missed the change.
    #[must_use]
    pub fn next_agreed_value(self, key: &str, files: &[Self]) -> Option<&'a str> {
        let values = || files.iter().filter_map(|it| it.get(key));
        let first = values().next();
        if values().filter(|it| Some(*it) == first).count() == files.len() {
            return first.or(self.get(key));
        }
        let supporters = |it: &Self| {
            let keeps_as_much = |value: &&str| it.safer_than(key, value).is_none();
            values().filter(keeps_as_much).count()
        };
        let supported = files.iter().filter(|it| 2 * supporters(it) >= files.len());
        Self::safest_value(key, [self].into_iter().chain(supported.copied()))
    }

    /// Returns the value of `key` that keeps what any of `all` would keep.
    pub fn safest_value(key: &str, all: impl IntoIterator<Item = Self>) -> Option<&'a str> {
        all.into_iter().fold(None, |value, it| match value {
            Some(value) => it.safer_than(key, value).or(Some(value)),
            None => it.get(key),
        })
    }

    /// Returns the value that replaces `key` in a broker's `file`, unless a `dynamic` setting does.
    pub fn replacement<'d>(
        self,
        key: &str,
        file: RetentionDefaults<'_>,
        dynamic: impl Fn(&str) -> Option<&'d str>,
    ) -> Option<&'a str> {
        let value = self.safer_than(key, file.get(key)?)?;
        // Earlier releases have stored dynamic values in the other units too.
        let units = topic_setting("retention.ms").filter(|_| key == RETENTION_MS);
        let units = units.into_iter().flat_map(|it| it.synonyms).map(|it| it.0);
        (units.chain([key]).all(|it| dynamic(it).is_none())).then_some(value)
    }
}

impl BrokerConfig {
    /// Returns the text of the [`RetentionDefaults`] in this broker's file.
    #[must_use]
    pub fn retention_defaults(&self) -> String {
        let topic = TopicConfig::resolve(|_| None, |_| None, self);
        let values = [
            policy_text(topic.cleanup_policy.compact, topic.cleanup_policy.delete).to_owned(),
            topic.retention_ms.unwrap_or(-1).to_string(),
            (topic.retention_bytes.map_or(-1, u64::cast_signed)).to_string(),
            topic.delete_retention_ms.to_string(),
            topic.min_compaction_lag_ms.to_string(),
            (self.offsets.retention_ms / 60_000).to_string(),
            self.transactions.id_expiration.as_millis().to_string(),
            self.tiering.keep_deleted.as_millis().to_string(),
        ];
        RetentionDefaults::format(RETENTION_DEFAULT_KEYS.into_iter().zip(values))
    }
}

fn policy_text(compact: bool, delete: bool) -> &'static str {
    match (compact, delete) {
        (true, true) => "compact,delete",
        (true, false) => "compact",
        (false, true) => "delete",
        (false, false) => "",
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tests::expect_valid;

    /// Returns the defaults that are in effect on a broker with `file`.
    fn replacements(agreed: &str, file: &str, dynamic: &str) -> String {
        let [agreed, file] = [agreed, file].map(|it| expect_valid(it).0.retention_defaults());
        let values = RETENTION_DEFAULT_KEYS.into_iter().filter_map(|key| {
            let dynamic = |key: &str| RetentionDefaults(dynamic).get(key);
            let value =
                RetentionDefaults(&agreed).replacement(key, RetentionDefaults(&file), dynamic);
            Some((key, value?))
        });
        RetentionDefaults::format(values)
    }

    #[test]
    fn each_limit_can_only_be_raised() {
        for key in &RETENTION_DEFAULT_KEYS[1..] {
            let (low, high) = (format!("{key}=5"), format!("{key}=7"));
            assert_eq!(replacements(&high, &low, ""), high);
            assert_eq!(replacements(&low, &high, ""), "");
            assert_eq!(replacements(&low, &low, ""), "");
        }
    }

    #[test]
    fn unlimited_defaults_are_valid_and_replace_the_standard_ones() {
        let unlimited = RetentionDefaults::UNLIMITED.0;
        let file = unlimited.replace(' ', "\n");
        assert_eq!(
            replacements(&file, "", ""),
            unlimited.replace(" log.retention.bytes=-1", "")
        );
    }

    #[test]
    fn negative_limit_is_the_highest() {
        let (unlimited, hour) = ("log.retention.hours=-1", "log.retention.minutes=60");
        assert_eq!(replacements(unlimited, hour, ""), "log.retention.ms=-1");
        assert_eq!(replacements(hour, unlimited, ""), "");
        assert_eq!(replacements("log.retention.hours=1", hour, ""), "");
    }

    #[test]
    fn policy_is_limited_to_what_both_allow() {
        for (agreed, file, expected) in [
            ("delete", "compact", Some("")),
            ("compact", "delete", Some("")),
            ("compact", "delete, compact", Some("compact")),
            ("delete,compact", "delete", None),
        ] {
            let line = |policy| format!("{DEFAULT_POLICY_KEY}={policy}");
            let found = replacements(&line(agreed), &line(file), "");
            assert_eq!(found, expected.map(line).unwrap_or_default());
        }
    }

    #[test]
    fn dynamic_setting_takes_precedence_in_any_unit() {
        for dynamic in ["log.retention.ms=1", "log.retention.hours=1000"] {
            assert_eq!(replacements("", "log.retention.hours=1", dynamic), "");
        }
    }
}
