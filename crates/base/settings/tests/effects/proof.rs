//! A row of the table: tests, and the settings whose effect they see.

use super::Level::{self, AllBrokers, File, OneBroker, Topic};

/// Tests, and the settings whose effect they see.
#[derive(Clone)]
pub(super) struct Proof {
    pub(super) tests: &'static [&'static str],
    /// Where the tests set them.
    pub(super) levels: &'static [Level],
    pub(super) keys: &'static [&'static str],
}

/// Settings that need a restart.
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

/// Settings of brokers that change while they run.
pub(super) const fn live(tests: &'static [&'static str], keys: &'static [&'static str]) -> Proof {
    Proof {
        tests,
        levels: &[File, AllBrokers, OneBroker],
        keys,
    }
}

/// Settings of topics.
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
