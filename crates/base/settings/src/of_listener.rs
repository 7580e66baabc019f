//! The settings of one listener: `listener.name.NAME.KEY` goes before `KEY`.

use std::collections::BTreeMap;

use authentication::Secret;

use crate::read::Read;

/// The settings of one listener.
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

    /// What the file sets for any listener.
    pub(crate) fn in_file(&self) -> &BTreeMap<String, String> {
        self.read.set
    }

    /// The listener's own value, or that of all listeners.
    pub(crate) fn text(&self, key: &str) -> Option<&str> {
        self.own(key).or_else(|| self.current(key))
    }

    pub(crate) fn own(&self, key: &str) -> Option<&str> {
        self.current(&format!("{}{key}", self.prefix))
    }

    /// What was set while the node runs, or what the file says.
    pub(crate) fn current(&self, key: &str) -> Option<&str> {
        let dynamic = (self.read.dynamic)(key).map(str::trim);
        dynamic
            .filter(|text| !text.is_empty())
            .or_else(|| self.read.set_text(key))
    }

    /// A value that may be empty.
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

    /// The key under which a value was set, for messages.
    pub(crate) fn named(&self, key: &str) -> String {
        match self.own(key) {
            Some(_) => format!("{}{key}", self.prefix),
            None => key.to_owned(),
        }
    }
}
