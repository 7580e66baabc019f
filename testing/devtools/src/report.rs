//! Check outcomes and their totals.

use std::fmt;

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum CheckStatus {
    Passed,
    /// Failed, with the reason.
    Failed(String),
    /// Not run, with the reason.
    Skipped(String),
}

impl fmt::Display for CheckStatus {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Passed => f.write_str("pass"),
            Self::Failed(reason) => write!(f, "FAIL: {reason}"),
            Self::Skipped(reason) => write!(f, "skip: {reason}"),
        }
    }
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Outcome {
    /// The client and the behaviour under test.
    pub name: String,
    pub status: CheckStatus,
}

impl Outcome {
    /// Returns a pass for `Ok` and a failure for `Err`.
    #[must_use]
    pub fn of<T>(name: impl Into<String>, result: Result<T, String>) -> Self {
        let status = match result {
            Ok(_) => CheckStatus::Passed,
            Err(reason) => CheckStatus::Failed(reason),
        };
        Self {
            name: name.into(),
            status,
        }
    }

    /// Returns a skipped check, or a failure in CI, where checks must not be skipped.
    #[must_use]
    pub fn skipped(name: impl Into<String>, reason: impl fmt::Display) -> Self {
        let status = if is_ci() {
            CheckStatus::Failed(format!("{reason}, and CI is set"))
        } else {
            CheckStatus::Skipped(reason.to_string())
        };
        Self {
            name: name.into(),
            status,
        }
    }
}

impl Outcome {
    /// Returns the outcome for a check that this machine can never run, even with all tools
    /// installed. It counts as skipped even in CI.
    #[must_use]
    pub fn impossible(name: impl Into<String>, reason: impl fmt::Display) -> Self {
        Self {
            name: name.into(),
            status: CheckStatus::Skipped(reason.to_string()),
        }
    }
}

/// Returns whether `CI` is set, in which case skipped checks count as failures.
#[must_use]
pub fn is_ci() -> bool {
    std::env::var_os("CI").is_some_and(|value| !value.is_empty())
}

/// Parses the `PASS name`, `FAIL name: why` and `SKIP name: why` lines that the test clients print.
#[must_use]
pub fn parse(client: &str, output: &str) -> Vec<Outcome> {
    let outcome = |line: &str| {
        let (word, rest) = line.split_once(' ')?;
        let (name, reason) = rest.split_once(": ").unwrap_or((rest, ""));
        let status = match word {
            "PASS" => CheckStatus::Passed,
            "FAIL" => CheckStatus::Failed(reason.chars().take(300).collect()),
            "SKIP" => CheckStatus::Skipped(reason.to_owned()),
            _ => return None,
        };
        Some(Outcome {
            name: format!("{client}: {name}"),
            status,
        })
    };
    output.lines().filter_map(outcome).collect()
}

/// Numbers of passed, failed and skipped checks.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Tally {
    pub passed: usize,
    pub failed: usize,
    pub skipped: usize,
}

impl Tally {
    /// Parses `N passed, N failed, N skipped`. Returns `None` for any other line.
    #[must_use]
    pub fn parse(line: &str) -> Option<Self> {
        let number = |part: Option<&str>, word: &str| part?.strip_suffix(word)?.trim().parse().ok();
        let mut parts = line.split(',');
        Some(Self {
            passed: number(parts.next(), "passed")?,
            failed: number(parts.next(), "failed")?,
            skipped: number(parts.next(), "skipped")?,
        })
    }

    #[must_use]
    pub fn of(outcomes: &[Outcome]) -> Self {
        let mut tally = Self::default();
        for outcome in outcomes {
            match outcome.status {
                CheckStatus::Passed => tally.passed += 1,
                CheckStatus::Failed(_) => tally.failed += 1,
                CheckStatus::Skipped(_) => tally.skipped += 1,
            }
        }
        tally
    }
}

impl std::iter::Sum for Tally {
    fn sum<I: Iterator<Item = Self>>(tallies: I) -> Self {
        tallies.fold(Self::default(), |all, one| Self {
            passed: all.passed + one.passed,
            failed: all.failed + one.failed,
            skipped: all.skipped + one.skipped,
        })
    }
}

impl fmt::Display for Tally {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{} passed, {} failed, {} skipped",
            self.passed, self.failed, self.skipped
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tally_round_trips_through_text() {
        let tally = Tally {
            passed: 41,
            failed: 2,
            skipped: 0,
        };
        assert_eq!(Tally::parse(&tally.to_string()), Some(tally));
        assert_eq!(Tally::parse("nothing ran"), None);
    }

    #[test]
    fn client_output_is_parsed_into_outcomes() {
        let output =
            "noise\nPASS produce\nFAIL consume: 3 of 5\nSKIP share groups: not supported\n";
        let outcomes = parse("go", output);
        assert_eq!(outcomes[0], Outcome::of("go: produce", Ok(())));
        assert_eq!(outcomes[1].status, CheckStatus::Failed("3 of 5".into()));
        assert_eq!(
            Tally::of(&outcomes),
            Tally {
                passed: 1,
                failed: 1,
                skipped: 1
            }
        );
    }
}
