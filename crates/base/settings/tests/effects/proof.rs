//! The entries of the coverage table.

use super::Level::{self, AllBrokers, File, Group, OneBroker, Topic};

/// A set of tests and the settings whose effect they verify.
#[derive(Clone)]
pub(super) struct Coverage {
    pub(super) tests: &'static [&'static str],
    /// The levels at which the tests set the keys.
    pub(super) levels: &'static [Level],
    pub(super) keys: &'static [&'static str],
}

/// Creates an entry for static broker settings.
pub(super) const fn static_settings(
    tests: &'static [&'static str],
    keys: &'static [&'static str],
) -> Coverage {
    Coverage {
        tests,
        levels: &[File],
        keys,
    }
}

/// Creates an entry for dynamic broker settings.
pub(super) const fn dynamic_settings(
    tests: &'static [&'static str],
    keys: &'static [&'static str],
) -> Coverage {
    Coverage {
        tests,
        levels: &[File, AllBrokers, OneBroker],
        keys,
    }
}

/// Creates an entry for topic settings.
pub(super) const fn topic_overrides(
    tests: &'static [&'static str],
    keys: &'static [&'static str],
) -> Coverage {
    Coverage {
        tests,
        levels: &[Topic],
        keys,
    }
}

/// Creates an entry for group settings and their broker synonyms, tested on all of their levels.
pub(super) const fn group_overrides(
    tests: &'static [&'static str],
    keys: &'static [&'static str],
) -> Coverage {
    Coverage {
        tests,
        levels: &[File, AllBrokers, OneBroker, Group],
        keys,
    }
}
