//! Records the retention defaults on which the brokers agree.

use metadata::{Image, Record};
use settings::{RETENTION_DEFAULT_KEYS, RetentionDefaults};
use types::BrokerId;

/// Returns the record that updates the agreed defaults, if any has changed. `reported` returns the
/// defaults in a broker's file, which are empty if unknown.
///
/// The first values are recorded once every registered broker has reported. Until then the brokers
/// ask each other, which also covers those that do not report.
#[must_use]
pub fn decide_agreed_retention<'a>(
    image: &'a Image,
    reported: impl Fn(BrokerId) -> RetentionDefaults<'a>,
) -> Option<Record> {
    let reports = Vec::from_iter(image.brokers().keys().map(|id| reported(*id)));
    // Without topics there is nothing to protect, so the first broker does not decide for all.
    let recorded = match image.topics().is_empty() {
        true => RetentionDefaults(""),
        false => RetentionDefaults(image.agreed_retention()),
    };
    if recorded.0.is_empty() && reports.iter().any(|it| it.0.is_empty()) {
        return None;
    }
    let keys = RETENTION_DEFAULT_KEYS.into_iter();
    let values = keys.filter_map(|key| Some((key, recorded.next_agreed_value(key, &reports)?)));
    image.agreed_retention_record(RetentionDefaults::format(values))
}
