//! A delivered record is never lost or changed.

use crate::Observed;

/// Compares all reads with the final read.
#[must_use]
pub fn reads_never_change(observed: &Observed) -> Vec<String> {
    // RENAME found violations
    let mut found = observed.contradictions.clone();
    for (place, value) in &observed.read {
        let (partition, offset) = place;
        if observed.last_read.get(place) != Some(value) {
            found.push(format!(
                "partition {partition} offset {offset}: {value:?} was delivered, but is missing from the final read"
            ));
        }
    }
    found
}
