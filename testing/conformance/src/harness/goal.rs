//! A measured figure and its goal, printed as `GOAL figure | goal | measured | met | reason`.

use std::fmt;

/// What a line of a goal begins with.
const MARK: &str = "GOAL ";
/// Between the fields of a line.
const BETWEEN: &str = " | ";

/// Whether a goal was reached.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Verdict {
    /// It was.
    Met,
    /// It was measured, and it was not.
    Missed,
    /// It was not measured.
    Missing,
}

impl Verdict {
    /// Met where `held`, else missed.
    #[must_use]
    pub fn of(held: bool) -> Self {
        if held { Self::Met } else { Self::Missed }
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

/// One goal, and what came of it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Goal {
    /// What is measured or checked.
    pub figure: String,
    /// What it must reach.
    pub goal: String,
    /// What it reached.
    pub measured: String,
    /// Whether that is enough.
    pub verdict: Verdict,
    /// Why not, where that is known; else empty.
    pub reason: String,
}

impl Goal {
    /// A goal that needs no reason.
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

    /// The same, with the reason why it is missed.
    #[must_use]
    pub fn because(mut self, reason: impl Into<String>) -> Self {
        self.reason = reason.into();
        self
    }
}

impl fmt::Display for Goal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // A field must not look like two, nor a goal like two lines.
        let plain = |text: &str| text.replace('|', "/").replace('\n', " ");
        let fields = [&self.figure, &self.goal, &self.measured].map(|text| plain(text));
        write!(f, "{MARK}{}{BETWEEN}{}", fields.join(BETWEEN), self.verdict)?;
        if self.reason.is_empty() {
            return Ok(());
        }
        write!(f, "{BETWEEN}{}", plain(&self.reason))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn goal_is_printed_with_its_reason() {
        let goal =
            Goal::new("cost", "≤ 0.5", "0.59", Verdict::Missed).because("the floor is at 0.57");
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
