//! A delivered record is never lost or changed.

use crate::WorkloadSummary;

/// Compares all reads with the final read.
#[must_use]
pub fn reads_never_change(observed: &WorkloadSummary) -> Vec<String> {
    let mut violations = observed.contradictions.clone();
    for (key, value) in &observed.read {
        let (partition, offset) = key;
        if observed.final_read.get(key) != Some(value) {
            violations.push(format!(
                "partition {partition} offset {offset}: {value:?} was delivered, but is missing \
                 from the final read"
            ));
        }
    }
    violations
}
