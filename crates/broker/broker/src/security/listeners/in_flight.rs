//! Tracks changes of security settings between their validation and their commit.
//!
//! Two changes that are valid alone may be invalid together, so a change is also validated on top
//! of those in flight.

use std::sync::Arc;

use controller_core::NewValues;
use metadata::Config;
use replicas::locked;
use replicas::runtime::sync::Mutex;
use types::Instant;

/// The validated changes that are not in the metadata yet, oldest first, each with the time at
/// which its request expires. A leaf lock.
#[derive(Default)]
pub(crate) struct InFlightChanges(Mutex<Vec<(NewValues, Instant)>>);

impl InFlightChanges {
    /// Returns every configuration that the controller might apply a new change to: `committed`,
    /// and the configuration after each in-flight change.
    pub(crate) fn possible_settings(&self, committed: &Config, now: Instant) -> Vec<Config> {
        let mut changes = locked(&self.0);
        let is_committed =
            |(change, _): &(NewValues, _)| with_change(committed, change) == *committed;
        // The controller handles changes in order, so all changes before a committed one have been
        // either committed or rejected.
        if let Some(last) = changes.iter().rposition(is_committed) {
            changes.drain(..=last);
        }
        changes.retain(|(_, deadline)| now < *deadline);
        let mut possible = vec![committed.clone()];
        for (index, (change, _)) in changes.iter().enumerate() {
            possible.push(with_change(&possible[index], change));
        }
        possible
    }

    /// Records a change that is about to be forwarded, unless it leaves `committed` as it is.
    pub(crate) fn add(&self, committed: &Config, change: NewValues, deadline: Instant) {
        if with_change(committed, &change) != *committed {
            locked(&self.0).push((change, deadline));
        }
    }
}

/// Returns `config` with the values of `change` set or deleted.
pub(crate) fn with_change(config: &Config, change: &NewValues) -> Config {
    let mut changed = config.clone();
    for (key, value) in change {
        match value {
            Some(value) => changed.insert(Arc::from(key.as_str()), Arc::from(value.as_str())),
            None => changed.remove(key.as_str()),
        };
    }
    changed
}
