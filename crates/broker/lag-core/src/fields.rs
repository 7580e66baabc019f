//! The encoding of values: `name=value` fields that are separated by spaces.
//!
//! Readers ignore unknown fields, so a later release can add some. In text, a space is written as
//! `%20` and a percent sign as `%25`.

use std::fmt::{Display, Write as _};
use std::str::FromStr;
use std::time::Duration;

use types::Timestamp;

/// Maximum length of a name that a client chose, in bytes. It bounds the memory of histories, and
/// keeps a value below the protocol's limit for strings.
const NAME_BYTES_MAX: usize = 512;

/// Truncates a name that a client chose.
pub(crate) fn truncate_name(name: &str) -> &str {
    &name[..name.floor_char_boundary(NAME_BYTES_MAX)]
}

/// Returns the time from `earlier` to `later`, or zero if the clock went backwards.
pub(crate) fn time_between(earlier: Timestamp, later: Timestamp) -> Duration {
    Duration::from_millis(u64::try_from(later.0.saturating_sub(earlier.0)).unwrap_or(0))
}

#[derive(Default)]
pub(crate) struct FieldWriter(String);

impl FieldWriter {
    /// Adds a value that contains neither spaces nor percent signs.
    pub(crate) fn field(mut self, name: &str, value: impl Display) -> Self {
        let separator = if self.0.is_empty() { "" } else { " " };
        // Writing to a `String` cannot fail.
        let _ = write!(self.0, "{separator}{name}={value}");
        self
    }

    pub(crate) fn text(self, name: &str, value: &str) -> Self {
        self.field(name, value.replace('%', "%25").replace(' ', "%20"))
    }

    pub(crate) fn duration(self, name: &str, value: Duration) -> Self {
        self.field(name, u64::try_from(value.as_millis()).unwrap_or(u64::MAX))
    }

    pub(crate) fn optional_duration(self, name: &str, value: Option<Duration>) -> Self {
        match value {
            Some(duration) => self.duration(name, duration),
            None => self,
        }
    }

    pub(crate) fn rate(self, name: &str, value: Option<f64>) -> Self {
        match value {
            Some(rate) => self.field(name, rate),
            None => self,
        }
    }

    pub(crate) fn finish(self) -> String {
        self.0
    }
}

/// The fields of a value. Each accessor returns `None` if its field is missing or malformed.
pub(crate) struct Fields<'a>(Vec<(&'a str, &'a str)>);

impl<'a> Fields<'a> {
    pub(crate) fn parse(value: &'a str) -> Self {
        let fields = value.split(' ').filter_map(|field| field.split_once('='));
        Self(fields.collect())
    }

    pub(crate) fn get(&self, name: &str) -> Option<&'a str> {
        let field = self.0.iter().find(|(candidate, _)| *candidate == name);
        field.map(|(_, value)| *value)
    }

    pub(crate) fn number<T: FromStr>(&self, name: &str) -> Option<T> {
        self.get(name)?.parse().ok()
    }

    pub(crate) fn text(&self, name: &str) -> Option<String> {
        Some(self.get(name)?.replace("%20", " ").replace("%25", "%"))
    }

    pub(crate) fn duration(&self, name: &str) -> Option<Duration> {
        self.number(name).map(Duration::from_millis)
    }

    pub(crate) fn rate(&self, name: &str) -> Option<f64> {
        self.number(name)
            .filter(|rate: &f64| rate.is_finite() && *rate >= 0.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_cannot_forge_other_fields() {
        for text in ["", "a b=c", "x age.ms=1", "%20", "%2520 %", "line\nbreak é"] {
            let value = FieldWriter::default().text("id", text).finish();
            let fields = Fields::parse(&value);
            assert_eq!(fields.text("id").as_deref(), Some(text));
            assert_eq!(fields.0.len(), 1);
        }
    }

    #[test]
    fn invalid_rates_are_unknown() {
        let fields = Fields::parse("a=NaN b=-1 c=inf d=fast e=0.25");
        let rates = ["a", "b", "c", "d", "e"].map(|name| fields.rate(name));
        assert_eq!(rates, [None, None, None, None, Some(0.25)]);
    }

    #[test]
    fn long_name_is_truncated_between_characters() {
        assert_eq!(truncate_name(&"€".repeat(1000)), "€".repeat(170));
    }
}
