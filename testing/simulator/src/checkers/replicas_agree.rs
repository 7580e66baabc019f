//! Below the high watermark, all replicas of a partition are byte-for-byte identical.

use std::collections::BTreeMap;

use bytes::Bytes;
use records::Batch;

/// The log contents on disk, by partition and node.
pub type Logs = BTreeMap<(i32, usize), Bytes>;

/// Compares the replicas' batches up to the high watermark of each partition.
#[must_use]
pub fn replicas_agree(logs: &Logs, high_watermarks: &BTreeMap<i32, i64>) -> Vec<String> {
    let mut violations = Vec::new();
    for (&partition, &high_watermark) in high_watermarks {
        let replicas = logs
            .iter()
            .filter(|((log_partition, _), _)| *log_partition == partition);
        let mut first: Option<(usize, Vec<Bytes>)> = None;
        for (&(_, node), log) in replicas {
            let (batches, end) = committed_batches(log.clone(), high_watermark);
            if end < high_watermark {
                violations.push(format!(
                    "partition {partition}: node {node} ends at {end}, below the high watermark \
                     {high_watermark}"
                ));
            }
            match &first {
                None => first = Some((node, batches)),
                Some((other, expected)) => {
                    if let Some(at) = first_difference(expected, &batches) {
                        violations.push(format!(
                            "partition {partition}: nodes {other} and {node} differ in batch {at} \
                             below {high_watermark}"
                        ));
                    }
                }
            }
        }
        if first.is_none() {
            violations.push(format!("partition {partition}: no replica exists"));
        }
    }
    violations
}

/// Returns the batches that start below the high watermark, and their end offset.
fn committed_batches(log: Bytes, high_watermark: i64) -> (Vec<Bytes>, i64) {
    let mut end = 0;
    let mut batches = Vec::new();
    for batch in Batch::split_lenient(log).map_while(Result::ok) {
        if batch.header().base_offset.0 >= high_watermark {
            break;
        }
        end = batch.header().next_offset().0;
        batches.push(batch.bytes().clone());
    }
    (batches, end)
}

fn first_difference(one: &[Bytes], other: &[Bytes]) -> Option<usize> {
    let differs = one.iter().zip(other).position(|(one, other)| one != other);
    differs.or_else(|| (one.len() != other.len()).then(|| one.len().min(other.len())))
}
