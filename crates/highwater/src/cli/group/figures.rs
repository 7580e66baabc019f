//! Presents lag figures as table cells and as JSON fields.

use std::time::Duration;

use client::lag::{
    CatchUp, GroupLag, LagSummary, PartitionLag, RetentionLimit, format_duration, format_rate,
};
use serde_json::{Value, json};

/// The cell for a value that is unknown, as opposed to one that does not apply.
pub(super) const UNKNOWN: &str = "?";
const NOT_APPLICABLE: &str = "-";

/// The lag of a partition or a group. The default value has only unknown figures.
#[derive(Clone, Copy, Default)]
pub(super) struct Figures {
    summary: Option<LagSummary>,
    /// Known even for a partition without a committed offset.
    produce_rate: Option<f64>,
    is_partial: bool,
    is_retention_known: bool,
}

impl Figures {
    pub(super) fn of_partition(lag: &PartitionLag) -> Self {
        Self {
            summary: lag.summary(),
            produce_rate: lag.produce_rate(),
            is_partial: false,
            is_retention_known: lag.is_retention_known(),
        }
    }

    pub(super) fn of_group(lag: &GroupLag) -> Self {
        let summary = lag.summary();
        Self {
            summary,
            produce_rate: summary.and_then(|summary| summary.produce_rate),
            is_partial: lag.is_partial(),
            is_retention_known: summary.is_some() && lag.is_retention_known(),
        }
    }

    pub(super) fn has_lost_records(&self) -> bool {
        self.summary.is_some_and(|summary| summary.lost_records > 0)
    }

    /// Returns the headings for [`Figures::cells`].
    pub(super) fn columns(shows_lost: bool) -> Vec<&'static str> {
        let columns = ["lag", "age", "consume", "produce", "catch up", "expires"];
        columns
            .into_iter()
            .chain(shows_lost.then_some("lost"))
            .collect()
    }

    pub(super) fn cells(&self, shows_lost: bool) -> Vec<Value> {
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
                .or(self.is_retention_known.then(|| NOT_APPLICABLE.to_owned())),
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
    pub(super) fn describe(&self) -> String {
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

    /// Describes the time to catch up as a continuation of [`Figures::describe`].
    pub(super) fn describe_catch_up(&self) -> String {
        match self.summary.map(|summary| summary.catch_up) {
            Some(CatchUp::In(time)) => format!(", catches up in {}", format_duration(time)),
            Some(CatchUp::Never) => ", not catching up".to_owned(),
            Some(CatchUp::CaughtUp | CatchUp::Unknown) | None => String::new(),
        }
    }

    /// Returns the JSON object `fields` with the figures added. Unknown figures are null.
    pub(super) fn add_to_json(&self, mut fields: Value) -> Value {
        let summary = self.summary.as_ref();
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
            None => self.is_retention_known.then_some("none"),
        };
        let to_seconds = |time: Duration| round_for_json(time.as_secs_f64());
        fields["lag"] = json!(summary.map(|lag| lag.records));
        fields["lag_seconds"] = json!(summary.and_then(|lag| lag.age).map(to_seconds));
        fields["consume_rate"] =
            json!(summary.and_then(|lag| lag.consume_rate).map(round_for_json));
        fields["produce_rate"] = json!(self.produce_rate.map(round_for_json));
        fields["catch_up"] = json!(catch_up);
        fields["catch_up_seconds"] = json!(catch_up_time.map(to_seconds));
        fields["retention_limit"] = json!(retention_limit);
        fields["retention_seconds"] =
            json!(retention.map(|deadline| to_seconds(deadline.remaining)));
        fields["lost_records"] = json!(summary.map(|lag| lag.lost_records));
        fields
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

fn round_for_json(value: f64) -> f64 {
    (value * 1000.0).round() / 1000.0
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unknown_figures_are_never_zero() {
        let figures = Figures::default();
        assert_eq!(figures.cells(true), [UNKNOWN; 7]);
        let fields = figures.add_to_json(json!({}));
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
        let figures = Figures {
            summary: Some(summary),
            is_partial: true,
            ..Figures::default()
        };
        assert_eq!(
            figures.cells(false),
            [">=70", ">=1m05s", "0/s", "?", "never", "?"]
        );
        assert_eq!(figures.add_to_json(json!({}))["lag_seconds"], 65.5);
    }
}
