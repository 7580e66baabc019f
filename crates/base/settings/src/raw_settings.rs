//! A map of raw settings that hides secrets in debug output.

use std::collections::BTreeMap;
use std::fmt;
use std::ops::{Deref, DerefMut};

use crate::secrets::may_hold_secret;
use crate::table::find_broker_setting;

#[derive(Clone, PartialEq, Eq, Default)]
pub(crate) struct RawSettings(pub(crate) BTreeMap<String, String>);

/// Returns whether the value of `key` may be shown. Unknown keys are hidden, because they may hold
/// a plug-in's password.
fn is_safe_to_show(key: &str, value: &str) -> bool {
    find_broker_setting(key).is_some() && !may_hold_secret(key, value)
}

impl fmt::Debug for RawSettings {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let output = self
            .0
            .iter()
            .map(|(key, value)| match is_safe_to_show(key, value) {
                true => (key, value.as_str()),
                false => (key, "[hidden]"),
            });
        f.debug_map().entries(output).finish()
    }
}

impl Deref for RawSettings {
    type Target = BTreeMap<String, String>;

    fn deref(&self) -> &Self::Target {
        &self.0
    }
}

impl DerefMut for RawSettings {
    fn deref_mut(&mut self) -> &mut Self::Target {
        &mut self.0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn debug_output_hides_secrets_and_unknown_keys() {
        let jaas = "listener.name.a.plain.sasl.jaas.config";
        let keys = ["ssl.key.password", jaas, "some.plugin.key"];
        let hidden = keys.map(|key| (key.to_owned(), "hunter2".to_owned()));
        let mut values = RawSettings(BTreeMap::from(hidden));
        values.insert("log.dirs".to_owned(), "/data".to_owned());
        let output = format!("{values:?}");
        assert!(!output.contains("hunter2"), "{output}");
        assert!(output.contains("/data"), "{output}");
    }
}
