//! Offsets are consecutive, and every record that is read was sent.

use crate::WorkloadSummary;

/// Checks the final read of each partition.
#[must_use]
pub fn offsets_dense(observed: &WorkloadSummary) -> Vec<String> {
    let mut violations = Vec::new();
    let mut next = (-1, 0);
    for (&(partition, offset), value) in &observed.final_read {
        if partition != next.0 {
            next = (partition, 0);
        }
        if offset != next.1 {
            violations.push(format!(
                "partition {partition}: offset {} is missing before {offset}",
                next.1
            ));
        }
        next.1 = offset + 1;
        if !observed.sent.contains(value) {
            violations.push(format!(
                "partition {partition} offset {offset}: {value:?} was never sent"
            ));
        }
    }
    violations
}
