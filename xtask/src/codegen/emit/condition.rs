//! Generates version checks as Rust expressions.

use super::Versions;

/// The versions of a struct in which a condition holds.
#[derive(PartialEq, Eq)]
pub(super) enum Condition {
    Always,
    Never,
    When(String),
}

impl Condition {
    /// Returns the expression if the condition depends on the version.
    pub(super) fn into_expression(self) -> Option<String> {
        match self {
            Self::When(when) => Some(when),
            Self::Always | Self::Never => None,
        }
    }
}

/// Returns the condition under which a version in `possible` is also in `matching`.
pub(super) fn condition(matching: Versions, possible: Versions) -> Condition {
    let both = matching.intersect(possible);
    if both.is_empty() {
        return Condition::Never;
    }
    match (both.min > possible.min, both.max < possible.max) {
        (false, false) => Condition::Always,
        (true, false) => Condition::When(format!("version >= {}", both.min)),
        (false, true) => Condition::When(format!("version <= {}", both.max)),
        (true, true) if both.min == both.max => Condition::When(format!("version == {}", both.min)),
        (true, true) => {
            Condition::When(format!("({}..={}).contains(&version)", both.min, both.max))
        }
    }
}
