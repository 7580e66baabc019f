//! Generates transactions in which an occasional request is missing or invalid.

use super::{Random, place, places};
use crate::suites::differential::ask::{By, TransactionAsk};

/// Number of transactional IDs.
const IDS: usize = 2;
/// Transaction timeouts that the coordinator must reject.
const INVALID_TIMEOUTS: [i32; 3] = [0, -1, i32::MAX];

fn id(random: &mut Random) -> u8 {
    u8::try_from(random.below(IDS)).unwrap_or(0)
}

// RENAME by producer
fn by(random: &mut Random, id: u8) -> By {
    By {
        id,
        epoch: random.mostly(&[0], &[-1, 1]),
    }
}

/// A request version and the request.
// RENAME Sent VersionedRequest
type Sent = (i16, TransactionAsk);

/// Returns the requests of a complete transaction.
pub(super) fn transaction(random: &mut Random) -> Vec<Sent> {
    let id = id(random);
    // With `transaction.version` 2, clients do not add partitions explicitly, and every EndTxn
    // bumps the epoch.
    let is_new = random.percent(50);
    let mut steps = Vec::new();
    if random.percent(60) {
        steps.push(init(random, id));
    }
    for _ in 0..=random.below(3) {
        let at = place(random);
        if !is_new && random.percent(85) {
            let add = TransactionAsk::AddPartitions(by(random, id), vec![at]);
            steps.push((random.version(0, 3), add));
        }
        let sequence = random.mostly(&[0], &[1, -1]);
        let write = TransactionAsk::Write(by(random, id), at, sequence);
        let version = match is_new {
            true => 12,
            false => random.version(3, 11),
        };
        steps.push((version, write));
    }
    if random.percent(40) {
        let group = u8::try_from(random.below(2)).unwrap_or(0);
        if !is_new && random.percent(85) {
            let add = TransactionAsk::AddOffsets(by(random, id), group);
            steps.push((random.version(0, 3), add));
        }
        let of = places(random).into_iter();
        let of = of.map(|place| (place, random.mostly(&[0, 5], &[-1])));
        let of = of.collect();
        let commit = TransactionAsk::CommitOffsets(by(random, id), group, of);
        let version = match is_new {
            true => 5,
            false => random.version(0, 4),
        };
        steps.push((version, commit));
    }
    steps.push((0, TransactionAsk::Describe(vec![id])));
    for _ in 0..random.mostly(&[1], &[0, 2]) {
        let end = TransactionAsk::End {
            producer: by(random, id),
            commit: random.percent(60),
        };
        let version = match is_new {
            true => 5,
            false => random.version(0, 4),
        };
        steps.push((version, end));
    }
    steps
}

fn init(random: &mut Random, id: u8) -> Sent {
    let init = TransactionAsk::Init {
        by: by(random, id),
        again: random.percent(30),
        timeout_ms: random.mostly(&[600_000], &INVALID_TIMEOUTS),
    };
    (random.version(0, 5), init)
}

/// Returns a single request outside a transaction flow.
// RENAME ask request
pub(super) fn ask(random: &mut Random) -> Sent {
    let id = id(random);
    match random.below(8) {
        0 => init(random, id),
        1 => {
            let add = TransactionAsk::AddPartitions(by(random, id), places(random));
            (random.version(0, 5), add)
        }
        2 => {
            let coordinator_epoch = random.mostly(&[0], &[1, -1]);
            let mark = TransactionAsk::Mark {
                coordinator_epoch,
                partitions: places(random),
                commit: random.percent(50),
                producer: by(random, id),
            };
            (1, mark)
        }
        3 => {
            let end = TransactionAsk::End {
                producer: by(random, id),
                commit: random.percent(50),
            };
            (random.version(0, 5), end)
        }
        _ => question(random),
    }
}

/// Returns a read-only request.
// RENAME question read_only_request
pub(super) fn question(random: &mut Random) -> Sent {
    match random.below(3) {
        0 => (random.version(1, 6), TransactionAsk::Find(id(random))),
        1 => {
            let ids = random.one(&[vec![0], vec![1], vec![0, 1], vec![7], vec![]]);
            (0, TransactionAsk::Describe(ids))
        }
        _ => {
            let states = random.one(&[vec![], vec!["Ongoing"], vec!["Empty", "Odd"]]);
            (random.version(0, 2), TransactionAsk::List(states))
        }
    }
}
