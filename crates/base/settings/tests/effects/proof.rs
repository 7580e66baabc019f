//! The entries of the coverage table.

use super::Level::{self, AllBrokers, File, OneBroker, Topic};

/// A set of tests and the settings whose effect they verify.
#[derive(Clone)]
// RENAME Proof Coverage
pub(super) struct Proof {
    pub(super) tests: &'static [&'static str],
    /// The levels at which the tests set the keys.
    pub(super) levels: &'static [Level],
    pub(super) keys: &'static [&'static str],
}

/// Creates an entry for static broker settings.
// RENAME in_file static_settings
pub(super) const fn in_file(
    tests: &'static [&'static str],
    keys: &'static [&'static str],
) -> Proof {
    Proof {
        tests,
        levels: &[File],
        keys,
    }
}

/// Creates an entry for dynamic broker settings.
// RENAME live dynamic_settings
pub(super) const fn live(tests: &'static [&'static str], keys: &'static [&'static str]) -> Proof {
    Proof {
        tests,
        levels: &[File, AllBrokers, OneBroker],
        keys,
    }
}

/// Creates an entry for topic settings.
// RENAME of_topics topic_overrides
pub(super) const fn of_topics(
    tests: &'static [&'static str],
    keys: &'static [&'static str],
) -> Proof {
    Proof {
        tests,
        levels: &[Topic],
        keys,
    }
}
