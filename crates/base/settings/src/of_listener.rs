//! Per-listener lookup: `listener.name.NAME.KEY` takes precedence over `KEY`.

use std::collections::BTreeMap;

use authentication::Secret;

use crate::read::Read;

/// Reads the settings of one listener.
// RENAME OfListener ListenerReader
pub(crate) struct OfListener<'r, 'l, 'a> {
    read: &'r Read<'l, 'a>,
    /// `listener.name.NAME.`.
    pub(crate) prefix: String,
}

impl<'r, 'l, 'a> OfListener<'r, 'l, 'a> {
    pub(crate) fn new(read: &'r Read<'l, 'a>, name: &str) -> Self {
        Self {
            read,
            prefix: format!("listener.name.{}.", name.to_lowercase()),
        }
    }

    /// Returns all entries of the properties file.
    // RENAME in_file static_values
    pub(crate) fn in_file(&self) -> &BTreeMap<String, String> {
        self.read.set
    }

    /// Returns the listener's value, or else the value for all listeners.
    pub(crate) fn text(&self, key: &str) -> Option<&str> {
        self.own(key).or_else(|| self.current(key))
    }

    /// Returns the value with this listener's prefix, without a fallback.
    // RENAME own prefixed_value
    pub(crate) fn own(&self, key: &str) -> Option<&str> {
        self.current(&format!("{}{key}", self.prefix))
    }

    /// Returns the dynamic value of exactly this key, or else its static value. Empty values count
    /// as unset.
    pub(crate) fn current(&self, key: &str) -> Option<&str> {
        let dynamic = (self.read.dynamic)(key).map(str::trim);
        dynamic
            .filter(|text| !text.is_empty())
            .or_else(|| self.read.set_text(key))
    }

    /// Like [`Self::text`], but keeps empty values.
    pub(crate) fn raw(&self, key: &str) -> Option<&str> {
        let of = |key: &str| {
            let dynamic = (self.read.dynamic)(key);
            dynamic.or_else(|| self.read.set.get(key).map(String::as_str))
        };
        of(&format!("{}{key}", self.prefix)).or_else(|| of(key))
    }

    pub(crate) fn secret(&self, key: &str) -> Option<Secret> {
        self.text(key).map(|text| Secret(text.to_owned()))
    }

    /// Returns the key that supplied the value, for error messages.
    // RENAME named effective_key
    pub(crate) fn named(&self, key: &str) -> String {
        match self.own(key) {
            Some(_) => format!("{}{key}", self.prefix),
            None => key.to_owned(),
        }
    }
}
