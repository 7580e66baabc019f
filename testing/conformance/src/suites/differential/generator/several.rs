//! What is different where there are several brokers: replicas are placed by the request, and can move.

use super::{Random, place, places};
use crate::suites::differential::ask::Ask;

/// How many brokers there are then.
const BROKERS: usize = 3;

/// The same request with its replicas placed, for each controller places them as it likes; now and then one about replicas instead.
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
        // Followers copy in their own time, and readers see records only then.
        Ask::Produce { acks: 0 | 1, parts } => Ask::Produce { acks: -1, parts },
        _ if random.percent(10) => about_replicas(random),
        other => other,
    }
}

/// One to three brokers, rarely one that does not exist or the same twice.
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
