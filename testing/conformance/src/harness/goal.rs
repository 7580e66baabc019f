//! A measurement and its target value, printed as `GOAL figure | goal | measured | met | reason`.

use std::fmt;

const LINE_PREFIX: &str = "GOAL ";
const FIELD_SEPARATOR: &str = " | ";

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Verdict {
    Met,
    /// Measured, but not met.
    Missed,
    /// Not measured.
    Missing,
}

impl Verdict {
    #[must_use]
    pub fn from_bool(is_met: bool) -> Self {
        if is_met { Self::Met } else { Self::Missed }
    }
}

impl fmt::Display for Verdict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Met => "met",
            Self::Missed => "missed",
            Self::Missing => "missing",
        })
    }
}

/// One line of a report: a measurement, its target value and the verdict.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Goal {
    /// Name of the metric or check.
    pub figure: String,
    pub goal: String,
    pub measured: String,
    pub verdict: Verdict,
    /// Explanation of a miss, or empty if there is none.
    pub reason: String,
}

impl Goal {
    #[must_use]
    pub fn new(
        figure: impl Into<String>,
        goal: impl Into<String>,
        measured: impl Into<String>,
        verdict: Verdict,
    ) -> Self {
        Self {
            figure: figure.into(),
            goal: goal.into(),
            measured: measured.into(),
            verdict,
            reason: String::new(),
        }
    }

    #[must_use]
    pub fn with_reason(mut self, reason: impl Into<String>) -> Self {
        self.reason = reason.into();
        self
    }
}

impl fmt::Display for Goal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // Replace the field and line separators, so that the output stays parseable.
        let plain = |text: &str| text.replace('|', "/").replace('\n', " ");
        let fields = [&self.figure, &self.goal, &self.measured].map(|text| plain(text));
        write!(
            f,
            "{LINE_PREFIX}{}{FIELD_SEPARATOR}{}",
            fields.join(FIELD_SEPARATOR),
            self.verdict
        )?;
        if self.reason.is_empty() {
            return Ok(());
        }
        write!(f, "{FIELD_SEPARATOR}{}", plain(&self.reason))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn goal_is_printed_with_its_reason() {
        let goal =
            Goal::new("cost", "≤ 0.5", "0.59", Verdict::Missed).with_reason("the floor is at 0.57");
        assert_eq!(
            goal.to_string(),
            "GOAL cost | ≤ 0.5 | 0.59 | missed | the floor is at 0.57"
        );
    }

    #[test]
    fn separators_in_fields_are_replaced() {
        let goal = Goal::new("a|b", "c", "two\nlines", Verdict::Missing);
        assert_eq!(goal.to_string(), "GOAL a/b | c | two lines | missing");
    }
}
