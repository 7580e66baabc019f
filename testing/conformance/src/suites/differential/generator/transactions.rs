//! Generates transactions in which an occasional request is missing or invalid.

use super::{Random, random_partition, random_partitions};
use crate::suites::differential::spec::{ProducerRef, TransactionRequest};

const TRANSACTIONAL_ID_COUNT: usize = 2;
/// Transaction timeouts that the coordinator must reject.
const INVALID_TIMEOUTS: [i32; 3] = [0, -1, i32::MAX];

fn random_id(random: &mut Random) -> u8 {
    u8::try_from(random.below(TRANSACTIONAL_ID_COUNT)).unwrap_or(0)
}

fn random_producer(random: &mut Random, id: u8) -> ProducerRef {
    ProducerRef {
        id,
        epoch_delta: random.choose_mostly(&[0], &[-1, 1]),
    }
}

type VersionedRequest = (i16, TransactionRequest);

/// Returns the requests of a complete transaction.
pub(super) fn transaction(random: &mut Random) -> Vec<VersionedRequest> {
    let id = random_id(random);
    // With `transaction.version` 2, clients do not add partitions explicitly, and every EndTxn
    // bumps the epoch.
    let uses_v2 = random.chance_percent(50);
    let mut steps = Vec::new();
    if random.chance_percent(60) {
        steps.push(init_request(random, id));
    }
    for _ in 0..=random.below(3) {
        let at = random_partition(random);
        if !uses_v2 && random.chance_percent(85) {
            let add = TransactionRequest::AddPartitions(random_producer(random, id), vec![at]);
            steps.push((random.version(0, 3), add));
        }
        let sequence = random.choose_mostly(&[0], &[1, -1]);
        let write = TransactionRequest::Write(random_producer(random, id), at, sequence);
        let version = match uses_v2 {
            true => 12,
            false => random.version(3, 11),
        };
        steps.push((version, write));
    }
    if random.chance_percent(40) {
        let group = u8::try_from(random.below(2)).unwrap_or(0);
        if !uses_v2 && random.chance_percent(85) {
            let add = TransactionRequest::AddOffsets(random_producer(random, id), group);
            steps.push((random.version(0, 3), add));
        }
        let offsets = random_partitions(random).into_iter();
        let offsets = offsets.map(|partition| (partition, random.choose_mostly(&[0, 5], &[-1])));
        let offsets = offsets.collect();
        let commit = TransactionRequest::CommitOffsets(random_producer(random, id), group, offsets);
        let version = match uses_v2 {
            true => 5,
            false => random.version(0, 4),
        };
        steps.push((version, commit));
    }
    steps.push((0, TransactionRequest::Describe(vec![id])));
    for _ in 0..random.choose_mostly(&[1], &[0, 2]) {
        let end = TransactionRequest::End {
            producer: random_producer(random, id),
            commit: random.chance_percent(60),
        };
        let version = match uses_v2 {
            true => 5,
            false => random.version(0, 4),
        };
        steps.push((version, end));
    }
    steps
}

fn init_request(random: &mut Random, id: u8) -> VersionedRequest {
    let init = TransactionRequest::Init {
        producer: random_producer(random, id),
        bump_epoch: random.chance_percent(30),
        timeout_ms: random.choose_mostly(&[600_000], &INVALID_TIMEOUTS),
    };
    (random.version(0, 5), init)
}

/// Returns a single request outside a transaction flow.
pub(super) fn request(random: &mut Random) -> VersionedRequest {
    let id = random_id(random);
    match random.below(8) {
        0 => init_request(random, id),
        1 => {
            let add = TransactionRequest::AddPartitions(
                random_producer(random, id),
                random_partitions(random),
            );
            (random.version(0, 5), add)
        }
        2 => {
            let coordinator_epoch = random.choose_mostly(&[0], &[1, -1]);
            let mark = TransactionRequest::WriteMarkers {
                coordinator_epoch,
                partitions: random_partitions(random),
                commit: random.chance_percent(50),
                producer: random_producer(random, id),
            };
            (1, mark)
        }
        3 => {
            let end = TransactionRequest::End {
                producer: random_producer(random, id),
                commit: random.chance_percent(50),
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
            TransactionRequest::FindCoordinator(random_id(random)),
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
