//! Adapts requests to multi-broker clusters, where replicas are assigned explicitly and can be
//! reassigned.

use super::{Random, random_partition, random_partitions};
use crate::suites::differential::spec::RequestSpec;

const BROKERS: usize = 3;

/// Adds explicit replica assignments, because each controller would choose differently.
/// Occasionally replaces the request with a reassignment or election.
pub(super) fn adapt(random: &mut Random, spec: RequestSpec) -> RequestSpec {
    match spec {
        RequestSpec::CreateTopic {
            topic,
            settings,
            validate_only,
            ..
        } => RequestSpec::CreateTopic {
            topic,
            partitions: -1,
            replicas: -1,
            assignments: (0..=random.below(3))
                .map(|_| random_replicas(random))
                .collect(),
            settings,
            validate_only,
        },
        RequestSpec::CreatePartitions {
            topic,
            count,
            validate_only,
            ..
        } => RequestSpec::CreatePartitions {
            topic,
            count,
            assignments: (0..=random.below(2))
                .map(|_| random_replicas(random))
                .collect(),
            validate_only,
        },
        // Use `acks=-1`: replication is asynchronous, and consumers see records only once they are
        // replicated.
        RequestSpec::Produce { acks: 0 | 1, parts } => RequestSpec::Produce { acks: -1, parts },
        _ if random.chance_percent(10) => replica_request(random),
        other => other,
    }
}

/// Picks one to three brokers. Rarely, the list is empty or has a duplicate or unknown broker.
fn random_replicas(random: &mut Random) -> Vec<i32> {
    let first = random.below(BROKERS);
    let count = random.choose_mostly(&[1, 2, 3, 3], &[4, 0]);
    let brokers = (first..first + count).map(|broker| i32::try_from(broker % BROKERS).unwrap_or(0));
    let mut brokers: Vec<i32> = brokers.collect();
    if random.chance_percent(3) {
        brokers.push(77);
    }
    brokers
}

fn replica_request(random: &mut Random) -> RequestSpec {
    match random.below(6) {
        0..3 => {
            let brokers = (!random.chance_percent(10)).then(|| random_replicas(random));
            RequestSpec::Reassign(random_partition(random), brokers)
        }
        3 => RequestSpec::ListReassignments(
            random.chance_percent(50).then(|| random_partitions(random)),
        ),
        _ => RequestSpec::ElectLeaders {
            partitions: random.chance_percent(70).then(|| random_partitions(random)),
            unclean: random.chance_percent(20),
        },
    }
}
