//! Records the retention defaults on which all brokers agree.

use metadata::{Image, Record};
use settings::{RETENTION_DEFAULT_KEYS, RetentionDefaults};
use types::BrokerId;

/// Returns the record that updates the agreed defaults, if any has changed. `reported` returns the
/// defaults in a broker's file, which are empty if unknown.
///
/// A value changes once every registered broker reports it. A broker that is down may be the only
/// one whose file is correct.
#[must_use]
pub fn decide_agreed_retention<'a>(
    image: &'a Image,
    reported: impl Fn(BrokerId) -> RetentionDefaults<'a>,
) -> Option<Record> {
    let reports = Vec::from_iter(image.brokers().keys().map(|id| reported(*id)));
    let recorded = RetentionDefaults(image.agreed_retention());
    let agreed = |key| {
        let first = reports.first()?.get(key)?;
        reports.iter().try_fold(first, |value, report| {
            let is_equal = report.get(key)? == value;
            // In a new cluster, the broker that has started first must not decide alone.
            (is_equal || image.topics().is_empty())
                .then(|| report.safer_than(key, value).unwrap_or(value))
        })
    };
    let keys = RETENTION_DEFAULT_KEYS.into_iter();
    let values = keys.filter_map(|key| Some((key, agreed(key).or(recorded.get(key))?)));
    image.agreed_retention_record(RetentionDefaults::format(values))
}
