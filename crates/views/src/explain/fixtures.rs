//! Sample partition states for the unit tests of this module and of the command.

use std::collections::BTreeMap;

use client::{EpochEnd, PartitionName, PartitionState, ReplicaLog, ReplicaProblem};

use super::facts::{BrokerStatus, PartitionSnapshot, ProbeError, ReplicaSnapshot};

/// Returns a log that starts at offset 0 and has one record for each entry of `epochs`.
pub fn log(epochs: &[i32]) -> ReplicaLog {
    let mut ends: Vec<EpochEnd> = Vec::new();
    for (index, &epoch) in epochs.iter().enumerate() {
        let end = i64::try_from(index + 1).expect("small");
        match ends.last_mut() {
            Some(last) if last.epoch == epoch => last.end = end,
            _ => ends.push(EpochEnd { epoch, end }),
        }
    }
    ends.reverse();
    ReplicaLog {
        start: 0,
        end: i64::try_from(epochs.len()).expect("small"),
        high_watermark: Some(0),
        epochs: ends,
        max_timestamp: Some(0),
        size_bytes: Some(100 * epochs.len() as u64),
        directory: None,
        losses: Vec::new(),
    }
}

/// Returns a partition with replicas on brokers 1, 2 and 3. A broker without a log is fenced and
/// unreachable.
pub fn snapshot_with_logs(
    leader: i32,
    in_sync: &[i32],
    logs: [Option<ReplicaLog>; 3],
) -> PartitionSnapshot {
    let mut replicas = BTreeMap::new();
    let mut offline = Vec::new();
    for (id, log) in (1..).zip(logs) {
        let status = match &log {
            Some(_) => BrokerStatus::Live,
            None => BrokerStatus::Fenced,
        };
        if log.is_none() {
            offline.push(id);
        }
        let log = log.ok_or_else(|| ProbeError::Unreachable("nobody listens there".to_owned()));
        let problems = Vec::new();
        replicas.insert(
            id,
            ReplicaSnapshot {
                status,
                log,
                problems,
                set_aside: Vec::new(),
                conditions: Some(client::ElectionConditions {
                    compares_logs: true,
                    has_unaccepted_rollback: false,
                }),
            },
        );
    }
    PartitionSnapshot {
        partition: PartitionName {
            topic: "orders".to_owned(),
            index: 3,
        },
        state: PartitionState {
            index: 3,
            leader,
            leader_epoch: 7,
            replicas: vec![1, 2, 3],
            adding: Vec::new(),
            in_sync: in_sync.to_vec(),
            offline,
            eligible: Vec::new(),
            last_known_eligible: Vec::new(),
        },
        min_in_sync: 2,
        unclean_enabled: false,
        removing: Vec::new(),
        replicas,
        is_tiered: false,
        storage: None,
    }
}

/// Returns a partition with three identical replicas, where broker 1 reports `problem` (in wire
/// format).
pub fn with_problem(leader: i32, in_sync: &[i32], problem: &str) -> PartitionSnapshot {
    let mut facts = snapshot_with_logs(leader, in_sync, [1, 2, 3].map(|_| Some(log(&[5, 7]))));
    let replica = facts.replicas.get_mut(&1).expect("a replica");
    let problem = ReplicaProblem::parse("orders", problem);
    replica.problems.extend(problem);
    facts
}
