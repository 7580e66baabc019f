//! Sample values for the unit tests of the views, the commands and the console.

use client::PartitionState;

/// Returns partition 0 with replicas 1, 2 and 3. The replicas outside the ISR are offline.
pub fn partition(leader: i32, in_sync: &[i32], eligible: &[i32]) -> PartitionState {
    let replicas = vec![1, 2, 3];
    let offline = replicas
        .iter()
        .copied()
        .filter(|id| !in_sync.contains(id))
        .collect();
    PartitionState {
        index: 0,
        leader,
        leader_epoch: 4,
        replicas,
        adding: Vec::new(),
        in_sync: in_sync.to_vec(),
        offline,
        eligible: eligible.to_vec(),
        last_known_eligible: Vec::new(),
    }
}
