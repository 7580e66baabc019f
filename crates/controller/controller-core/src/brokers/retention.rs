//! Records the retention defaults on which the brokers agree.

use metadata::{Image, Record};
use settings::{RETENTION_DEFAULT_KEYS, RetentionDefaults};
use types::BrokerId;

/// Returns the record that updates the agreed defaults, if any has changed. `reported` returns the
/// defaults in a broker's file, which are empty if unknown.
///
/// A value is lowered once every registered broker reports it, because one that is down may be the
/// only one whose file is correct. It is raised once half of them do, because one may have missed
/// the change.
#[must_use]
pub fn decide_agreed_retention<'a>(
    image: &'a Image,
    reported: impl Fn(BrokerId) -> RetentionDefaults<'a>,
) -> Option<Record> {
    let reports = Vec::from_iter(image.brokers().keys().map(|id| reported(*id)));
    let recorded = RetentionDefaults(image.agreed_retention());
    let agreed = |key| {
        let values = || reports.iter().filter_map(move |it| it.get(key));
        let first = values().next();
        if values().filter(|it| Some(*it) == first).count() == reports.len() {
            return first.or(recorded.get(key));
        }
        let supporters = |it: &RetentionDefaults<'_>| {
            let keeps_as_much = |value: &&str| it.safer_than(key, value).is_none();
            values().filter(keeps_as_much).count()
        };
        let supported = (reports.iter()).filter(|it| 2 * supporters(it) >= reports.len());
        supported.fold(recorded.get(key), |value, it| match value {
            Some(value) => it.safer_than(key, value).or(Some(value)),
            None => it.get(key),
        })
    };
    let keys = RETENTION_DEFAULT_KEYS.into_iter();
    let values = keys.filter_map(|key| Some((key, agreed(key)?)));
    image.agreed_retention_record(RetentionDefaults::format(values))
}
