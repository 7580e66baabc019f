//! Records the retention defaults on which the brokers agree.

use metadata::{Image, Record};
use settings::{RETENTION_DEFAULT_KEYS, RetentionDefaults};
use types::BrokerId;

/// Returns the record that updates the agreed defaults, if any has changed. `reported` returns the
/// defaults in a broker's configuration file, which are empty if unknown.
///
/// The first values are the safest of all reports, and are recorded once every registered broker
/// has reported. Until then the brokers ask each other, including those that do not report.
#[must_use]
pub fn decide_agreed_retention<'a>(
    image: &'a Image,
    reported: impl Fn(BrokerId) -> RetentionDefaults<'a>,
) -> Option<Record> {
    let reports = Vec::from_iter(image.brokers().keys().map(|id| reported(*id)));
    let recorded = RetentionDefaults(image.agreed_retention());
    let is_new_cluster = image.topics().is_empty();
    if (is_new_cluster || recorded.0.is_empty()) && reports.iter().any(|it| it.0.is_empty()) {
        return None;
    }
    let agreed = |key| match recorded.get(key) {
        // Without topics, a value can be lowered safely. Otherwise the defaults of the first broker
        // to register would stay in effect.
        _ if is_new_cluster => RetentionDefaults("").next_agreed_value(key, &reports),
        Some(_) => recorded.next_agreed_value(key, &reports),
        None => RetentionDefaults::safest_value(key, reports.iter().copied()),
    };
    let keys = RETENTION_DEFAULT_KEYS.into_iter();
    let values = keys.filter_map(|key| Some((key, agreed(key)?)));
    image.agreed_retention_record(RetentionDefaults::format(values))
}
