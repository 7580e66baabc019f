//! The retention defaults on which the files of the registered brokers have agreed.

use crate::{ConfigResource, Image, Record};

/// The key in the settings of [`ConfigResource::internal`]. As a pseudo broker config key, it
/// returns only the values that replace those in the broker's file.
pub const AGREED_RETENTION_KEY: &str = "highwater.agreed.retention";
/// The value of that pseudo key while a broker waits for the defaults of other brokers.
pub const RETENTION_PAUSED: &str = "paused";

impl Image {
    /// Returns the text of the agreed defaults, which is empty if none are recorded.
    #[must_use]
    pub fn agreed_retention(&self) -> &str {
        self.internal_value(AGREED_RETENTION_KEY).unwrap_or("")
    }

    /// Returns the record that stores `defaults`, or `None` if they are unchanged.
    #[must_use]
    pub fn agreed_retention_record(&self, defaults: String) -> Option<Record> {
        (defaults != self.agreed_retention())
            .then(|| ConfigResource::internal().record(AGREED_RETENTION_KEY, Some(defaults)))
    }
}
