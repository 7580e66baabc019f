//! Typed settings of share groups (KIP-932), and their per-group overrides.

use std::time::Duration;

use crate::consumer_groups::EffectiveGroupConfig;
use crate::group_values::{GroupNumbers, valid_override};
use crate::read::SettingsReader;

/// Broker settings of share groups.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ShareGroupConfig {
    /// `group.share.max.size`.
    pub members_max: usize,
    /// `group.share.max.share.sessions`.
    pub sessions_max: usize,
    /// `errors.deadletterqueue.topic.name.prefix`.
    pub dead_letter_prefix: String,
    /// `errors.deadletterqueue.auto.create.topics.enable`.
    pub creates_dead_letter_topics: bool,
    /// `share.coordinator.load.buffer.size`.
    pub load_buffer_bytes: usize,
    /// `share.coordinator.snapshot.update.records.per.snapshot`.
    pub updates_per_snapshot: u32,
    /// `share.coordinator.state.topic.compression.codec`.
    pub compression_codec: u8,
    /// `share.coordinator.state.topic.prune.interval.ms`.
    pub prune_interval: Duration,
    /// `share.coordinator.write.timeout.ms`.
    pub write_timeout: Duration,
    numbers: GroupNumbers,
}

/// Where a share group starts in a partition for which it has no start offset.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum OffsetReset {
    Earliest,
    Latest,
    /// At the first record that is at most this old.
    ByDuration(Duration),
}

/// The settings with which records are delivered to one group.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DeliveryConfig {
    pub lock_duration: Duration,
    pub delivery_count_max: i16,
    pub in_flight_max: i64,
    pub offset_reset: OffsetReset,
    pub reads_committed: bool,
    pub allows_renewal: bool,
    pub dead_letter_topic: Option<String>,
    /// Whether dead letters include the original key and value.
    pub copies_dead_letters: bool,
}

impl ShareGroupConfig {
    pub(crate) fn read(read: &SettingsReader<'_, '_>) -> Self {
        Self {
            members_max: read.number::<u32>("group.share.max.size") as usize,
            sessions_max: read.number::<u32>("group.share.max.share.sessions") as usize,
            dead_letter_prefix: read.required("errors.deadletterqueue.topic.name.prefix"),
            creates_dead_letter_topics: read
                .boolean("errors.deadletterqueue.auto.create.topics.enable"),
            load_buffer_bytes: read.number::<u32>("share.coordinator.load.buffer.size") as usize,
            updates_per_snapshot: read
                .number("share.coordinator.snapshot.update.records.per.snapshot"),
            compression_codec: read.number("share.coordinator.state.topic.compression.codec"),
            prune_interval: read.duration("share.coordinator.state.topic.prune.interval.ms"),
            write_timeout: read.duration("share.coordinator.write.timeout.ms"),
            numbers: GroupNumbers::read(read, "share"),
        }
    }

    /// Returns the timeouts of a group. `overrides` looks up a key in its dynamic configuration.
    pub fn timing<'a>(&self, overrides: impl Fn(&str) -> Option<&'a str>) -> EffectiveGroupConfig {
        self.numbers.timing(&overrides)
    }

    /// Like [`Self::timing`], for the settings that partition leaders use.
    pub fn delivery<'a>(&self, overrides: impl Fn(&str) -> Option<&'a str>) -> DeliveryConfig {
        let text = |key| valid_override(&overrides, key);
        let flag = |key, default| text(key).map_or(default, |it| it.eq_ignore_ascii_case("true"));
        let count_max = self
            .numbers
            .number(&overrides, "share.delivery.count.limit");
        let offset_reset = text("share.auto.offset.reset").and_then(OffsetReset::parse);
        let dead_letter_topic = text("errors.deadletterqueue.topic.name");
        DeliveryConfig {
            lock_duration: self
                .numbers
                .duration(&overrides, "share.record.lock.duration.ms"),
            delivery_count_max: i16::try_from(count_max).unwrap_or(i16::MAX),
            in_flight_max: self
                .numbers
                .number(&overrides, "share.partition.max.record.locks"),
            offset_reset: offset_reset.unwrap_or(OffsetReset::Latest),
            reads_committed: text("share.isolation.level") == Some("read_committed"),
            allows_renewal: flag("share.renew.acknowledge.enable", true),
            dead_letter_topic: dead_letter_topic
                .filter(|it| !it.is_empty())
                .map(str::to_owned),
            copies_dead_letters: flag("errors.deadletterqueue.copy.record.enable", false),
        }
    }
}

impl OffsetReset {
    pub(crate) fn parse(value: &str) -> Option<Self> {
        match value {
            "earliest" => Some(Self::Earliest),
            "latest" => Some(Self::Latest),
            _ => {
                let duration = value.strip_prefix("by_duration:")?.to_ascii_uppercase();
                parse_iso_duration(&duration).map(Self::ByDuration)
            }
        }
    }
}

/// Parses the form `PnDTnHnMn.nS`, with at least one of the components.
fn parse_iso_duration(text: &str) -> Option<Duration> {
    let number = |digits: &str| digits.parse::<u32>().ok().map(u64::from);
    let components = text
        .strip_prefix('P')
        .filter(|_| !text.ends_with(['P', 'T']))?;
    let (days, mut time) = components.split_once('T').unwrap_or((components, ""));
    let mut seconds = match days {
        "" => 0,
        days => number(days.strip_suffix('D')?)? * 86_400,
    };
    for (unit, length) in [('H', 3600), ('M', 60)] {
        if let Some((count, rest)) = time.split_once(unit) {
            seconds += number(count)? * length;
            time = rest;
        }
    }
    let mut nanoseconds = 0;
    if !time.is_empty() {
        let time = time.strip_suffix('S')?;
        let (whole, fraction) = time.split_once('.').unwrap_or((time, "0"));
        let missing_digits = 9_u32.checked_sub(u32::try_from(fraction.len()).ok()?)?;
        seconds += number(whole)?;
        nanoseconds = number(fraction)? * 10_u64.pow(missing_digits);
    }
    Some(Duration::from_secs(seconds) + Duration::from_nanos(nanoseconds))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn iso_durations_are_parsed() {
        for (text, millis) in [
            ("P2D", 172_800_000),
            ("PT1H", 3_600_000),
            ("PT5M", 300_000),
            ("PT0.5S", 500),
            ("P1DT2H3M4.5S", 93_784_500),
        ] {
            assert_eq!(
                parse_iso_duration(text),
                Some(Duration::from_millis(millis)),
                "{text}"
            );
        }
        for invalid in [
            "", "P", "PT", "P1DT", "1D", "P1H", "PT-1H", "PT1M1H", "PT.S",
        ] {
            assert_eq!(parse_iso_duration(invalid), None, "{invalid}");
        }
    }
}
