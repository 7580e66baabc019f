//! The empty objects with which a catalogue partition marks its store:
//! `.highwater/CLUSTER_ID/PARTITION/CLAIM_ID`.

use types::{PartitionIndex, Uuid};

/// The common prefix of all claims. No segment has it, because its directory ends with a topic ID.
pub const PREFIX: &str = ".highwater/";
/// The topic that a claim's catalogue records name. It cannot be tiered, so Kafka skips them.
pub const TOPIC: &str = "__remote_log_metadata";

/// Returns the common prefix of the claims of a cluster and its copies. It ends with `/`.
pub fn directory(cluster_id: &str) -> String {
    // Kafka accepts any text as a cluster ID.
    let name = cluster_id.replace(|it: char| !it.is_ascii_alphanumeric() && it != '-', "_");
    format!("{PREFIX}{name}/")
}

pub fn key(cluster_id: &str, partition: PartitionIndex, claim: Uuid) -> String {
    format!("{}{partition}/{claim}", directory(cluster_id))
}

/// Parses the result of [`key`] into the partition and the claim's ID.
pub fn parse_key(cluster_id: &str, key: &str) -> Option<(PartitionIndex, Uuid)> {
    let (partition, claim) = key.strip_prefix(&directory(cluster_id))?.split_once('/')?;
    Some((PartitionIndex(partition.parse().ok()?), claim.parse().ok()?))
}
