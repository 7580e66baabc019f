//! Generates transactions in which an occasional request is missing or invalid.

use super::{Random, random_partition, random_partitions};
use crate::suites::differential::spec::{ProducerRef, TransactionRequest};

// RENAME IDS TRANSACTIONAL_ID_COUNT
const IDS: usize = 2;
/// Transaction timeouts that the coordinator must reject.
const INVALID_TIMEOUTS: [i32; 3] = [0, -1, i32::MAX];

// RENAME id random_id
fn id(random: &mut Random) -> u8 {
    u8::try_from(random.below(IDS)).unwrap_or(0)
}

// RENAME producer random_producer
fn producer(random: &mut Random, id: u8) -> ProducerRef {
    ProducerRef {
        id,
        epoch_delta: random.choose_mostly(&[0], &[-1, 1]),
    }
}

type VersionedRequest = (i16, TransactionRequest);

/// Returns the requests of a complete transaction.
pub(super) fn transaction(random: &mut Random) -> Vec<VersionedRequest> {
    let id = id(random);
    // With `transaction.version` 2, clients do not add partitions explicitly, and every EndTxn
    // bumps the epoch.
    let uses_v2 = random.percent(50);
    let mut steps = Vec::new();
    if random.percent(60) {
        steps.push(init(random, id));
    }
    for _ in 0..=random.below(3) {
        let at = random_partition(random);
        if !uses_v2 && random.percent(85) {
            let add = TransactionRequest::AddPartitions(producer(random, id), vec![at]);
            steps.push((random.version(0, 3), add));
        }
        let sequence = random.choose_mostly(&[0], &[1, -1]);
        let write = TransactionRequest::Write(producer(random, id), at, sequence);
        let version = match uses_v2 {
            true => 12,
            false => random.version(3, 11),
        };
        steps.push((version, write));
    }
    if random.percent(40) {
        let group = u8::try_from(random.below(2)).unwrap_or(0);
        if !uses_v2 && random.percent(85) {
            let add = TransactionRequest::AddOffsets(producer(random, id), group);
            steps.push((random.version(0, 3), add));
        }
        let offsets = random_partitions(random).into_iter();
        let offsets = offsets.map(|partition| (partition, random.choose_mostly(&[0, 5], &[-1])));
        let offsets = offsets.collect();
        let commit = TransactionRequest::CommitOffsets(producer(random, id), group, offsets);
        let version = match uses_v2 {
            true => 5,
            false => random.version(0, 4),
        };
        steps.push((version, commit));
    }
    steps.push((0, TransactionRequest::Describe(vec![id])));
    for _ in 0..random.choose_mostly(&[1], &[0, 2]) {
        let end = TransactionRequest::End {
            producer: producer(random, id),
            commit: random.percent(60),
        };
        let version = match uses_v2 {
            true => 5,
            false => random.version(0, 4),
        };
        steps.push((version, end));
    }
    steps
}

// RENAME init init_request
fn init(random: &mut Random, id: u8) -> VersionedRequest {
    let init = TransactionRequest::Init {
        producer: producer(random, id),
        bump_epoch: random.percent(30),
        timeout_ms: random.choose_mostly(&[600_000], &INVALID_TIMEOUTS),
    };
    (random.version(0, 5), init)
}

/// Returns a single request outside a transaction flow.
pub(super) fn request(random: &mut Random) -> VersionedRequest {
    let id = id(random);
    match random.below(8) {
        0 => init(random, id),
        1 => {
            let add =
                TransactionRequest::AddPartitions(producer(random, id), random_partitions(random));
            (random.version(0, 5), add)
        }
        2 => {
            let coordinator_epoch = random.choose_mostly(&[0], &[1, -1]);
            let mark = TransactionRequest::WriteMarkers {
                coordinator_epoch,
                partitions: random_partitions(random),
                commit: random.percent(50),
                producer: producer(random, id),
            };
            (1, mark)
        }
        3 => {
            let end = TransactionRequest::End {
                producer: producer(random, id),
                commit: random.percent(50),
            };
            (random.version(0, 5), end)
        }
        _ => read_only_request(random),
    }
}

pub(super) fn read_only_request(random: &mut Random) -> VersionedRequest {
    match random.below(3) {
        0 => (
            random.version(1, 6),
            TransactionRequest::FindCoordinator(id(random)),
        ),
        1 => {
            let ids = random.choose(&[vec![0], vec![1], vec![0, 1], vec![7], vec![]]);
            (0, TransactionRequest::Describe(ids))
        }
        _ => {
            let states = random.choose(&[vec![], vec!["Ongoing"], vec!["Empty", "Odd"]]);
            (random.version(0, 2), TransactionRequest::List(states))
        }
    }
}
