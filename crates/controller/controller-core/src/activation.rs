//! The first records that a newly active controller writes.

use std::collections::BTreeMap;

use metadata::records::AbortTransactionRecord;
use metadata::{METADATA_VERSION, Record};

use crate::decision::Decision;
use crate::features::bootstrap_records;
use crate::partitions::min_isr::clear_satisfied_elrs;
use crate::policy::Cluster;

/// Aborts any metadata transaction that the previous controller left open, and bootstraps an empty
/// metadata log. Also clears the ELRs that are invalid because another program has lowered
/// `min.insync.replicas` in ZooKeeper.
pub fn decide_activation(cluster: Cluster<'_>) -> Decision<()> {
    let mut records: Vec<Record> = Vec::new();
    if cluster.image.open_transaction().is_some() {
        let reason = Some("Controller failover".into());
        records.push(AbortTransactionRecord { reason }.into());
    }
    if !cluster.image.features().contains_key(METADATA_VERSION) {
        records.extend(bootstrap_records(cluster));
    }
    if cluster.image.eligible_leader_replicas_enabled() {
        records.extend(clear_satisfied_elrs(cluster, &BTreeMap::new()));
    }
    Decision::atomic(records, ())
}
