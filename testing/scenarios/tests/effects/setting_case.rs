//! Table-driven tests of settings on a single node.

use scenarios::{ConfigSource, Fixture};

/// A non-default value of a setting, and a check for its effect.
pub(crate) struct SettingCase {
    pub(crate) key: &'static str,
    value: &'static str,
    /// Additional lines of `server.properties`.
    extra_properties: &'static str,
    has_effect: fn(&mut Fixture) -> bool,
}

pub(crate) const fn case(
    key: &'static str,
    value: &'static str,
    has_effect: fn(&mut Fixture) -> bool,
) -> SettingCase {
    SettingCase {
        key,
        value,
        extra_properties: "",
        has_effect,
    }
}

impl SettingCase {
    pub(crate) const fn with_properties(mut self, properties: &'static str) -> Self {
        self.extra_properties = properties;
        self
    }

    /// Asserts that the effect is absent by default, and present with each source of the setting.
    pub(crate) fn assert_takes_effect(
        &self,
        properties: &str,
        sources: fn(&str, &str) -> Vec<ConfigSource>,
    ) {
        let properties = format!("{properties}{}", self.extra_properties);
        let has_effect = |it: &_| (self.has_effect)(&mut Fixture::single_node(&properties, it));
        assert!(!has_effect(&ConfigSource::Unset), "{} by default", self.key);
        for source in sources(self.key, self.value) {
            assert!(has_effect(&source), "{}: {source:?}", self.key);
        }
    }
}
