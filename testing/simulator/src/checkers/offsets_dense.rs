//! Offsets are consecutive, and every record that is read was sent.

use crate::Observed;

/// Checks the final read of each partition.
#[must_use]
pub fn offsets_dense(observed: &Observed) -> Vec<String> {
    // RENAME found violations
    let mut found = Vec::new();
    let mut next = (-1, 0);
    for (&(partition, offset), value) in &observed.last_read {
        if partition != next.0 {
            next = (partition, 0);
        }
        if offset != next.1 {
            found.push(format!(
                "partition {partition}: offset {} is missing before {offset}",
                next.1
            ));
        }
        next.1 = offset + 1;
        if !observed.sent.contains(value) {
            found.push(format!(
                "partition {partition} offset {offset}: {value:?} was never sent"
            ));
        }
    }
    found
}
