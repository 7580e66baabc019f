//! Adapts requests to multi-broker clusters, where replicas are assigned explicitly and can be
//! reassigned.

use super::{Random, place, places};
use crate::suites::differential::ask::Ask;

const BROKERS: usize = 3;

/// Adds explicit replica assignments, because each controller would choose differently.
/// Occasionally replaces the request with a reassignment or election.
// RENAME spread adapt
// RENAME ask spec
pub(super) fn spread(random: &mut Random, ask: Ask) -> Ask {
    match ask {
        Ask::CreateTopic {
            topic,
            settings,
            only_check,
            ..
        } => Ask::CreateTopic {
            topic,
            partitions: -1,
            replicas: -1,
            on: (0..=random.below(3)).map(|_| replicas(random)).collect(),
            settings,
            only_check,
        },
        Ask::Grow {
            topic,
            count,
            only_check,
            ..
        } => Ask::Grow {
            topic,
            count,
            on: (0..=random.below(2)).map(|_| replicas(random)).collect(),
            only_check,
        },
        // Use `acks=-1`: replication is asynchronous, and consumers see records only once they are
        // replicated.
        Ask::Produce { acks: 0 | 1, parts } => Ask::Produce { acks: -1, parts },
        _ if random.percent(10) => about_replicas(random),
        other => other,
    }
}

/// Picks one to three brokers. Rarely, the list is empty or has a duplicate or unknown broker.
fn replicas(random: &mut Random) -> Vec<i32> {
    let first = random.below(BROKERS);
    let count = random.mostly(&[1, 2, 3, 3], &[4, 0]);
    let brokers = (first..first + count).map(|broker| i32::try_from(broker % BROKERS).unwrap_or(0));
    let mut brokers: Vec<i32> = brokers.collect();
    if random.percent(3) {
        brokers.push(77);
    }
    brokers
}

// RENAME about_replicas replica_request
fn about_replicas(random: &mut Random) -> Ask {
    match random.below(6) {
        0..3 => {
            let brokers = (!random.percent(10)).then(|| replicas(random));
            Ask::Reassign(place(random), brokers)
        }
        3 => Ask::ListMoves(random.percent(50).then(|| places(random))),
        _ => Ask::Elect {
            of: random.percent(70).then(|| places(random)),
            unclean: random.percent(20),
        },
    }
}
