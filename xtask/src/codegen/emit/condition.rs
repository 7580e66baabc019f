//! Generates version checks as Rust expressions.

use super::Versions;

/// The versions of a struct in which a condition holds.
#[derive(PartialEq, Eq)]
pub(super) enum Condition {
    Always,
    Never,
    // RENAME Partly When
    Partly(String),
}

impl Condition {
    /// Returns the expression if the condition depends on the version.
    // RENAME partly into_expression
    pub(super) fn partly(self) -> Option<String> {
        match self {
            Self::Partly(when) => Some(when),
            Self::Always | Self::Never => None,
        }
    }
}

/// Returns the condition under which a version in `possible` is also in `matching`.
// RENAME wanted matching
pub(super) fn condition(wanted: Versions, possible: Versions) -> Condition {
    let both = wanted.intersect(possible);
    if both.is_empty() {
        return Condition::Never;
    }
    match (both.min > possible.min, both.max < possible.max) {
        (false, false) => Condition::Always,
        (true, false) => Condition::Partly(format!("version >= {}", both.min)),
        (false, true) => Condition::Partly(format!("version <= {}", both.max)),
        (true, true) if both.min == both.max => {
            Condition::Partly(format!("version == {}", both.min))
        }
        (true, true) => {
            Condition::Partly(format!("({}..={}).contains(&version)", both.min, both.max))
        }
    }
}
