//! The final read contains every acknowledged record at its acknowledged offset.

use crate::WorkloadSummary;

/// Compares the acknowledgements with the final read of each partition.
#[must_use]
pub fn acknowledged_never_lost(observed: &WorkloadSummary) -> Vec<String> {
    let lost = observed.acknowledged.iter().filter_map(|(key, value)| {
        let (partition, offset) = key;
        match observed.final_read.get(key) {
            Some(read) if read == value => None,
            Some(read) => Some(format!(
                "partition {partition} offset {offset}: {value:?} was acknowledged, but {read:?} \
                 was read"
            )),
            None => Some(format!(
                "partition {partition} offset {offset}: {value:?} was acknowledged, but is missing"
            )),
        }
    });
    lost.collect()
}
