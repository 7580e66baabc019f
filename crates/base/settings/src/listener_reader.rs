//! Per-listener lookup: `listener.name.NAME.KEY` takes precedence over `KEY`.

use std::collections::BTreeMap;

use authentication::Secret;

use crate::read::SettingsReader;

/// Reads the settings of one listener.
pub(crate) struct ListenerReader<'r, 'l, 'a> {
    read: &'r SettingsReader<'l, 'a>,
    /// `listener.name.NAME.`.
    pub(crate) prefix: String,
}

impl<'r, 'l, 'a> ListenerReader<'r, 'l, 'a> {
    pub(crate) fn new(read: &'r SettingsReader<'l, 'a>, name: &str) -> Self {
        Self {
            read,
            prefix: format!("listener.name.{}.", name.to_lowercase()),
        }
    }

    /// Returns all entries of the properties file.
    pub(crate) fn static_values(&self) -> &BTreeMap<String, String> {
        self.read.static_settings
    }

    /// Returns the listener's value, or else the value for all listeners.
    pub(crate) fn text(&self, key: &str) -> Option<&str> {
        self.prefixed_value(key).or_else(|| self.exact_value(key))
    }

    /// Returns the value with this listener's prefix, without a fallback.
    pub(crate) fn prefixed_value(&self, key: &str) -> Option<&str> {
        self.exact_value(&format!("{}{key}", self.prefix))
    }

    /// Returns the dynamic value of exactly this key, or else its static value. Empty values count
    /// as unset.
    pub(crate) fn exact_value(&self, key: &str) -> Option<&str> {
        let dynamic = (self.read.dynamic)(key).map(str::trim);
        dynamic
            .filter(|text| !text.is_empty())
            .or_else(|| self.read.static_text(key))
    }

    /// Like [`Self::text`], but keeps empty values.
    pub(crate) fn raw_value(&self, key: &str) -> Option<&str> {
        let lookup = |key: &str| {
            let dynamic = (self.read.dynamic)(key);
            dynamic.or_else(|| self.read.static_settings.get(key).map(String::as_str))
        };
        lookup(&format!("{}{key}", self.prefix)).or_else(|| lookup(key))
    }

    pub(crate) fn secret(&self, key: &str) -> Option<Secret> {
        self.text(key).map(|text| Secret(text.to_owned()))
    }

    /// Returns the key that supplied the value, for error messages.
    pub(crate) fn effective_key(&self, key: &str) -> String {
        match self.prefixed_value(key) {
            Some(_) => format!("{}{key}", self.prefix),
            None => key.to_owned(),
        }
    }
}
