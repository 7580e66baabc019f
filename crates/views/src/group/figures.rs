//! Presents lag figures as table cells and as JSON fields.

use std::time::Duration;

use client::lag::{
    CatchUp, GroupLag, LagSummary, PartitionLag, RetentionLimit, format_duration, format_rate,
};
use schemars::JsonSchema;
use serde::{Serialize, Serializer};
use serde_json::Value;

/// The cell for a value that is unknown, as opposed to one that does not apply.
pub const UNKNOWN: &str = "?";
const NOT_APPLICABLE: &str = "-";

/// The lag of a partition or a group. Unknown figures are null.
#[derive(Clone, Copy, Debug, Default, Serialize, JsonSchema)]
pub struct LagFigures {
    /// Offsets between the committed offset and the end of the log.
    pub(super) lag: Option<u64>,
    /// Age of the oldest unread record.
    lag_seconds: Option<f64>,
    /// Records committed per second.
    consume_rate: Option<f64>,
    /// Records written per second. Known even for a partition without a committed offset.
    #[serde(serialize_with = "serialize_rounded")]
    produce_rate: Option<f64>,
    /// `caught_up`, `catching_up` or `never`.
    catch_up: Option<&'static str>,
    /// Estimated time until the lag is consumed.
    catch_up_seconds: Option<f64>,
    /// The limit that deletes unread records first: `time`, `size` or `none`.
    retention_limit: Option<&'static str>,
    /// Time until retention may delete unread records.
    retention_seconds: Option<f64>,
    /// Records that were deleted unread.
    lost_records: Option<u64>,
    #[serde(skip)]
    pub summary: Option<LagSummary>,
    /// Whether the figures omit partitions, which makes them lower bounds.
    #[serde(skip)]
    pub is_partial: bool,
}

impl LagFigures {
    pub fn of_partition(lag: &PartitionLag) -> Self {
        Self {
            produce_rate: lag.produce_rate(),
            ..Self::of_summary(lag.summary(), lag.is_retention_known())
        }
    }

    pub fn of_group(lag: &GroupLag) -> Self {
        let summary = lag.summary();
        Self {
            is_partial: lag.is_partial(),
            ..Self::of_summary(summary, summary.is_some() && lag.is_retention_known())
        }
    }

    fn of_summary(summary: Option<LagSummary>, is_retention_known: bool) -> Self {
        let (catch_up, catch_up_time) = match summary.map(|lag| lag.catch_up) {
            Some(CatchUp::CaughtUp) => (Some("caught_up"), Some(Duration::ZERO)),
            Some(CatchUp::In(time)) => (Some("catching_up"), Some(time)),
            Some(CatchUp::Never) => (Some("never"), None),
            Some(CatchUp::Unknown) | None => (None, None),
        };
        let retention = summary.and_then(|lag| lag.retention);
        let retention_limit = match retention.map(|deadline| deadline.limit) {
            Some(RetentionLimit::Time) => Some("time"),
            Some(RetentionLimit::Size) => Some("size"),
            None => is_retention_known.then_some("none"),
        };
        let to_seconds = |time: Duration| round_for_json(time.as_secs_f64());
        Self {
            lag: summary.map(|lag| lag.records),
            lag_seconds: summary.and_then(|lag| lag.age).map(to_seconds),
            consume_rate: summary.and_then(|lag| lag.consume_rate).map(round_for_json),
            produce_rate: summary.and_then(|lag| lag.produce_rate),
            catch_up,
            catch_up_seconds: catch_up_time.map(to_seconds),
            retention_limit,
            retention_seconds: retention.map(|deadline| to_seconds(deadline.remaining)),
            lost_records: summary.map(|lag| lag.lost_records),
            summary,
            is_partial: false,
        }
    }

    /// Returns whether a missing retention deadline means that there is none.
    pub fn is_retention_known(&self) -> bool {
        self.retention_limit.is_some()
    }

    pub fn has_lost_records(&self) -> bool {
        self.summary.is_some_and(|summary| summary.lost_records > 0)
    }

    /// Returns the headings for [`LagFigures::cells`].
    pub fn columns(shows_lost: bool) -> Vec<&'static str> {
        let columns = ["lag", "age", "consume", "produce", "catch up", "expires"];
        columns
            .into_iter()
            .chain(shows_lost.then_some("lost"))
            .collect()
    }

    pub fn cells(&self, shows_lost: bool) -> Vec<Value> {
        let summary = self.summary.as_ref();
        let mut cells = vec![
            self.format_records(),
            self.format_age(),
            summary.and_then(|lag| lag.consume_rate).map(format_rate),
            self.produce_rate.map(format_rate),
            summary.and_then(|lag| match lag.catch_up {
                CatchUp::CaughtUp => Some(NOT_APPLICABLE.to_owned()),
                CatchUp::In(time) => Some(format_duration(time)),
                CatchUp::Never => Some("never".to_owned()),
                CatchUp::Unknown => None,
            }),
            self.format_retention()
                .or(self.is_retention_known().then(|| NOT_APPLICABLE.to_owned())),
        ];
        if shows_lost {
            cells.push(summary.map(|lag| lag.lost_records.to_string()));
        }
        let cells = cells.into_iter();
        cells
            .map(|cell| cell.unwrap_or_else(|| UNKNOWN.to_owned()).into())
            .collect()
    }

    /// Describes the known figures in one line, such as `lag 100, age 5s, produce 20/s`.
    pub fn describe(&self) -> String {
        let Some(summary) = &self.summary else {
            return "lag unknown".to_owned();
        };
        let parts = [
            ("lag", self.format_records()),
            ("age", self.format_age()),
            ("consume", summary.consume_rate.map(format_rate)),
            ("produce", self.produce_rate.map(format_rate)),
            ("unread records expire in", self.format_retention()),
            (
                "lost",
                self.has_lost_records()
                    .then(|| summary.lost_records.to_string()),
            ),
        ];
        let known = parts
            .into_iter()
            .filter_map(|(label, value)| Some(format!("{label} {}", value?)));
        known.collect::<Vec<_>>().join(", ")
    }

    /// Describes the time to catch up as a continuation of [`LagFigures::describe`].
    pub fn describe_catch_up(&self) -> String {
        match self.summary.map(|summary| summary.catch_up) {
            Some(CatchUp::In(time)) => format!(", catches up in {}", format_duration(time)),
            Some(CatchUp::Never) => ", not catching up".to_owned(),
            Some(CatchUp::CaughtUp | CatchUp::Unknown) | None => String::new(),
        }
    }

    fn format_records(&self) -> Option<String> {
        Some(format!("{}{}", self.bound_prefix(), self.summary?.records))
    }

    fn format_age(&self) -> Option<String> {
        Some(format!(
            "{}{}",
            self.bound_prefix(),
            format_duration(self.summary?.age?)
        ))
    }

    fn format_retention(&self) -> Option<String> {
        Some(format_duration(self.summary?.retention?.remaining))
    }

    fn bound_prefix(&self) -> &'static str {
        if self.is_partial { ">=" } else { "" }
    }
}

fn serialize_rounded<S: Serializer>(value: &Option<f64>, serializer: S) -> Result<S::Ok, S::Error> {
    value.map(round_for_json).serialize(serializer)
}

fn round_for_json(value: f64) -> f64 {
    (value * 1000.0).round() / 1000.0
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unknown_figures_are_never_zero() {
        let figures = LagFigures::default();
        assert_eq!(figures.cells(true), [UNKNOWN; 7]);
        let fields = crate::to_json(&figures);
        assert!(
            fields.as_object().unwrap().values().all(Value::is_null),
            "{fields}"
        );
    }

    #[test]
    fn partial_figures_are_marked_as_lower_bounds() {
        let summary = LagSummary {
            records: 70,
            age: Some(Duration::from_millis(65_500)),
            consume_rate: Some(0.0),
            catch_up: CatchUp::Never,
            ..LagSummary::default()
        };
        let figures = LagFigures {
            is_partial: true,
            ..LagFigures::of_summary(Some(summary), false)
        };
        assert_eq!(
            figures.cells(false),
            [">=70", ">=1m05s", "0/s", "?", "never", "?"]
        );
        assert_eq!(crate::to_json(&figures)["lag_seconds"], 65.5);
    }
}
