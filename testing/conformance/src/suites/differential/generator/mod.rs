//! Generates a sequence of requests from a seed. Most requests are valid; a few contain invalid
//! values.

mod admin;
mod brokers;
mod consumer_groups;
mod groups;
mod multi_broker;
mod security;
mod transactions;

use std::collections::{BTreeMap, BTreeSet};

use kafka_protocol::messages::ApiKey;

use super::Topology;
use super::batch::{BatchSpec, Codec, Defect, LIBRARIES, RecordSpec};
use super::context::{EMPTY_NAME_TOPIC, INVALID_TOPIC, MISSING_TOPIC, TOPIC_COUNT};
use super::random::Random;
use super::spec::{
    Corruption, FetchSpec, PartitionRef, ProduceSpec, RequestSpec, Sequence, Session, Step,
    TimestampSpec, TransactionRequest,
};

const MIN_STEPS: usize = 40;
const CLIENTS: usize = 3;

/// Returns the sequence for `seed`. Multi-broker topologies get explicit replica assignments and
/// requests about replicas.
pub(crate) fn generate_sequence(seed: u64, topology: Topology) -> Vec<Step> {
    let mut random = Random::new(seed);
    if is_consumer_group_seed(seed) {
        return consumer_groups::generate_sequence(&mut random, topology);
    }
    let mut steps: Vec<Step> = (0..TOPIC_COUNT)
        .map(|topic| {
            let spec = admin::create_topic(&mut random, topic);
            random_send_step(&mut random, topology, spec)
        })
        .collect();
    while steps.len() < MIN_STEPS {
        match random.below(100) {
            0..6 => steps.push(Step::Join(groups::join(&mut random))),
            6..11 => steps.push(corrupted_step(&mut random)),
            11..14 => steps.extend(pipelined_steps(&mut random, topology)),
            14..17 => steps.extend(transaction(&mut random)),
            17..20 => {
                let (version, request_spec) = transactions::request(&mut random);
                steps.push(transaction_step(&mut random, version, request_spec));
            }
            _ => {
                let spec = any_request(&mut random);
                steps.push(random_send_step(&mut random, topology, spec));
            }
        }
    }
    keep_session_versions(&mut steps);
    // Compaction is slow, so only a few sequences include it.
    if random.chance_percent(10) {
        steps.push(Step::Compact(random.next()));
    }
    steps
}

/// Returns whether the sequence for `seed` exercises consumer groups. They get their own sequences,
/// because a rebalance takes many consecutive heartbeats.
pub(crate) fn is_consumer_group_seed(seed: u64) -> bool {
    seed.is_multiple_of(5)
}

/// Makes all fetches in a session use one version, as a real client does after version negotiation.
fn keep_session_versions(steps: &mut [Step]) {
    let mut versions: BTreeMap<u8, i16> = BTreeMap::new();
    for step in steps {
        if let Step::Send {
            client,
            version,
            spec: RequestSpec::Fetch { session, .. },
            ..
        } = step
            && *session != Session::None
        {
            *version = *versions.entry(*client).or_insert(*version);
        }
    }
}

/// Returns the API keys that generated sequences cover.
pub(crate) fn covered_api_keys() -> BTreeSet<i16> {
    let steps = (0..2000).flat_map(|seed| generate_sequence(seed, alternating_topology(seed)));
    let specs = steps.filter_map(|step| step.spec().map(|request_spec| request_spec.key() as i16));
    let members = [
        ApiKey::JoinGroup,
        ApiKey::SyncGroup,
        ApiKey::ConsumerGroupHeartbeat,
    ]
    .map(|key| key as i16);
    specs.chain(members).collect()
}

fn alternating_topology(seed: u64) -> Topology {
    match seed % 2 {
        0 => Topology::Three,
        _ => Topology::One,
    }
}

/// Returns a step in which a random client sends the request to a random broker.
fn random_send_step(random: &mut Random, topology: Topology, spec: RequestSpec) -> Step {
    let client = u8::try_from(random.below(CLIENTS)).unwrap_or(0);
    let spec = adapt_to_topology(random, topology, spec);
    let broker = random_broker(random, std::slice::from_ref(&spec));
    send_step(random, spec, (client, broker))
}

fn adapt_to_topology(random: &mut Random, topology: Topology, spec: RequestSpec) -> RequestSpec {
    match topology {
        Topology::One => spec,
        Topology::Three | Topology::Separate => multi_broker::adapt(random, spec),
    }
}

/// Returns the steps of one transaction.
fn transaction(random: &mut Random) -> Vec<Step> {
    let specs = transactions::transaction(random).into_iter();
    specs
        .map(|(version, request_spec)| transaction_step(random, version, request_spec))
        .collect()
}

fn transaction_step(random: &mut Random, version: i16, spec: TransactionRequest) -> Step {
    Step::Send {
        client: 0,
        broker: random.below(6),
        pipelined: false,
        version,
        spec: RequestSpec::Transaction(spec),
    }
}

/// Picks a random broker, or broker 0 if any request alters that broker's configs.
fn random_broker(random: &mut Random, specs: &[RequestSpec]) -> usize {
    match specs.iter().any(RequestSpec::is_for_one_broker) {
        true => 0,
        false => random.below(6),
    }
}

fn send_step(random: &mut Random, spec: RequestSpec, (client, broker): (u8, usize)) -> Step {
    let version = match (&spec, client) {
        _ if random.chance_percent(5) => random_version(random, spec.key()),
        // Only version 9 and later support member epochs.
        (RequestSpec::Group(request), _)
            if request.has_member_epoch() && random.chance_percent(70) =>
        {
            9
        }
        // A fetch session uses either topic names or topic IDs, depending on the version that
        // created it.
        (RequestSpec::Fetch { .. }, 0) => random.version(4, 12),
        (RequestSpec::Fetch { .. }, _) => random.version(13, 18),
        _ => random_version(random, spec.key()),
    };
    Step::Send {
        client,
        broker,
        pipelined: false,
        version,
        spec,
    }
}

/// Returns requests that one client sends before it reads the first response.
fn pipelined_steps(random: &mut Random, topology: Topology) -> Vec<Step> {
    let specs = (0..4).map(|_| {
        let spec = any_request(random);
        adapt_to_topology(random, topology, spec)
    });
    let mut specs: Vec<RequestSpec> = specs.collect();
    // A metadata change becomes visible some time after its response, so it must be the last
    // request.
    if let Some(change) = specs.iter().position(RequestSpec::changes_metadata) {
        specs.truncate(change + 1);
    }
    let connection = (0, random_broker(random, &specs));
    let steps = specs.into_iter().enumerate().map(|(number, request_spec)| {
        let mut step = send_step(random, request_spec, connection);
        if let Step::Send {
            pipelined: is_pipelined,
            ..
        } = &mut step
        {
            *is_pipelined = number > 0;
        }
        step
    });
    steps.collect()
}

/// Returns a read-only request with a corrupted frame.
fn corrupted_step(random: &mut Random) -> Step {
    let spec = match random.below(7) {
        0 => list_offsets(random),
        1 => offset_for_leader_epoch(random),
        2 => RequestSpec::DescribeProducers(random_partitions(random)),
        3 => RequestSpec::Group(groups::read_only_request(random)),
        4 => RequestSpec::Transaction(TransactionRequest::Describe(vec![0, 1])),
        _ => admin::read_only_request(random),
    };
    let version = random_version(random, spec.key());
    let corruption = match random.below(8) {
        0 => Corruption::Version(random.choose(&[-1, 0, 1, 20, i16::MAX])),
        1 => Corruption::Truncate(1 + random.below(9)),
        2 => Corruption::Append(1 + random.below(9)),
        _ => Corruption::Byte(random.below(1000), random.choose(&[0, 1, 2, 3, 8, 0x7f])),
    };
    Step::Corrupted {
        broker: random.below(6),
        version,
        spec,
        corruption,
    }
}

/// Picks a version that both brokers and the encoder support.
fn random_version(random: &mut Random, key: ApiKey) -> i16 {
    let versions = key.valid_versions();
    // The encoder advertises some versions that it cannot write.
    let max_version = match key {
        ApiKey::OffsetCommit | ApiKey::OffsetFetch => 9,
        ApiKey::InitProducerId => 5,
        _ => versions.max,
    };
    random.version(versions.min, max_version)
}

fn any_request(random: &mut Random) -> RequestSpec {
    match random.below(20) {
        0..6 => produce(random),
        6..11 => fetch(random),
        11..13 => list_offsets(random),
        13 => RequestSpec::DeleteRecords(
            random_partitions(random)
                .into_iter()
                .map(|partition| {
                    (
                        partition,
                        random.choose_mostly(&[-1, 1, 2, 5], &[0, -2, 100_000]),
                    )
                })
                .collect(),
        ),
        14 => RequestSpec::InitProducer {
            producer: u8::try_from(random.below(2)).unwrap_or(0),
            bump_epoch: random.chance_percent(50),
        },
        15 => match random.below(7) {
            0 => RequestSpec::DescribeProducers(random_partitions(random)),
            1 => offset_for_leader_epoch(random),
            2..5 => RequestSpec::Security(security::request(random)),
            _ => RequestSpec::Broker(brokers::request(random)),
        },
        16 | 17 => RequestSpec::Group(groups::request(random)),
        _ => admin::request(random),
    }
}

fn offset_for_leader_epoch(random: &mut Random) -> RequestSpec {
    let entries = random_partitions(random).into_iter().map(|partition| {
        let current = random.choose_mostly(&[-1, 0], &[1]);
        (
            partition,
            current,
            random.choose_mostly(&[0, 0, 1], &[-1, -2, 5]),
        )
    });
    RequestSpec::OffsetForLeaderEpoch(entries.collect())
}

fn random_topic(random: &mut Random) -> u8 {
    random.choose_mostly(
        &[0, 0, 1, 2],
        &[MISSING_TOPIC, INVALID_TOPIC, EMPTY_NAME_TOPIC],
    )
}

fn random_partition(random: &mut Random) -> PartitionRef {
    PartitionRef {
        topic: random_topic(random),
        index: random.choose_mostly(&[0, 0, 1], &[2, 99, -1]),
    }
}

/// Picks one to three distinct partitions.
fn random_partitions(random: &mut Random) -> Vec<PartitionRef> {
    let mut partitions: Vec<PartitionRef> = (0..=random.below(3))
        .map(|_| random_partition(random))
        .collect();
    partitions.sort();
    partitions.dedup();
    partitions
}

fn produce(random: &mut Random) -> RequestSpec {
    let parts = random_partitions(random)
        .into_iter()
        .map(|partition| ProduceSpec {
            partition,
            batch: random_batch(random),
            producer: random.chance_percent(40).then(|| {
                let sequence = random.choose_mostly(
                    &[Sequence::Next],
                    &[Sequence::Delta(1), Sequence::Delta(-1), Sequence::Delta(-2)],
                );
                (u8::try_from(random.below(2)).unwrap_or(0), sequence)
            }),
        });
    RequestSpec::Produce {
        parts: parts.collect(),
        acks: random.choose_mostly(&[-1, -1, 1, 0], &[2, -2]),
    }
}

fn random_batch(random: &mut Random) -> BatchSpec {
    let codec = match random.chance_percent(15) {
        true => Codec::WrittenBy(
            random.choose(&LIBRARIES),
            random.choose(&["none", "gzip", "snappy", "lz4", "zstd"]),
        ),
        false => random.choose(&[
            Codec::None,
            Codec::None,
            Codec::Gzip,
            Codec::Snappy,
            Codec::Lz4,
            Codec::Zstd,
        ]),
    };
    let records = (0..=random.below(4)).map(|_| RecordSpec {
        age_ms: random.choose_mostly(
            &[0, 1000, 60_000, 60_001, 3_600_000],
            &[-60_000, -7_200_000],
        ),
        key: random.chance_percent(50).then_some(7),
        value_bytes: random.choose_mostly(&[0, 1, 100, 5000], &[-1, 300_000, 1_100_000]),
    });
    BatchSpec {
        records: records.collect(),
        codec,
        defect: random.chance_percent(4).then(|| {
            random.choose(&[
                Defect::WrongChecksum,
                Defect::Truncated,
                Defect::Duplicated,
                Defect::Empty,
            ])
        }),
    }
}

fn fetch(random: &mut Random) -> RequestSpec {
    let session = random.choose_mostly(
        &[
            Session::None,
            Session::None,
            Session::New,
            Session::Next,
            Session::Next,
            Session::Next,
        ],
        &[
            Session::Skip(1),
            Session::Skip(-1),
            Session::Unknown,
            Session::End,
        ],
    );
    let is_next = session == Session::Next;
    let from = random_partitions(random)
        .into_iter()
        .map(|partition| FetchSpec {
            partition,
            offset: random.choose_mostly(&[0, 0, 1, 2, 5, 200], &[-1, -2, 100_000]),
            max_bytes: random.choose_mostly(&[1 << 20, 1 << 20, 3000, 1], &[0]),
            leader_epoch: random.choose_mostly(&[-1, -1, 0], &[1]),
        });
    let from: Vec<FetchSpec> = from.collect();
    let from = match is_next && random.chance_percent(60) {
        true => Vec::new(),
        false => from,
    };
    let mut forget = match is_next && random.chance_percent(20) {
        true => random_partitions(random),
        false => Vec::new(),
    };
    // Real clients never fetch and forget a partition in one request. Kafka forgets it, whereas
    // Highwater keeps it for compatibility with followers of earlier releases.
    forget.retain(|partition| from.iter().all(|fetched| fetched.partition != *partition));
    RequestSpec::Fetch {
        partitions: from,
        forget,
        session,
        max_bytes: random.choose_mostly(&[10 << 20, 10 << 20, 3000], &[0, 1]),
        min_bytes: random.choose_mostly(&[0, 1], &[-1, 1 << 20]),
        read_committed: random.chance_percent(50),
    }
}

fn list_offsets(random: &mut Random) -> RequestSpec {
    let entries = random_partitions(random).into_iter().map(|partition| {
        let when = random.choose_mostly(
            &[
                TimestampSpec::Special(-1),
                TimestampSpec::Special(-2),
                TimestampSpec::Special(-3),
                TimestampSpec::Ago(0),
                TimestampSpec::Ago(60_000),
                TimestampSpec::Ago(60_001),
                TimestampSpec::Ago(3_600_000),
                TimestampSpec::Ago(1 << 40),
            ],
            &[
                TimestampSpec::Special(-4),
                TimestampSpec::Special(-5),
                TimestampSpec::Special(-6),
                TimestampSpec::Special(-7),
                TimestampSpec::Ago(-3_600_000),
            ],
        );
        (partition, when)
    });
    RequestSpec::ListOffsets {
        partitions: entries.collect(),
        read_committed: random.chance_percent(50),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::suites::differential::context::RunContext;
    use crate::suites::differential::requests::{encode_frame, request};

    #[test]
    fn same_seed_generates_same_sequence() {
        assert_eq!(
            generate_sequence(7, Topology::One),
            generate_sequence(7, Topology::One)
        );
        assert_ne!(
            generate_sequence(7, Topology::One),
            generate_sequence(8, Topology::One)
        );
    }

    #[test]
    fn fetch_session_keeps_its_version() {
        for seed in 0..100 {
            let mut versions: BTreeMap<u8, BTreeSet<i16>> = BTreeMap::new();
            for step in generate_sequence(seed, Topology::One) {
                if let Step::Send {
                    client,
                    version,
                    spec: RequestSpec::Fetch { session, .. },
                    ..
                } = step
                    && session != Session::None
                {
                    versions.entry(client).or_default().insert(version);
                }
            }
            assert!(
                versions.values().all(|entries| entries.len() == 1),
                "seed {seed}"
            );
        }
    }

    #[test]
    fn every_generated_request_can_be_encoded() {
        let context = RunContext::new("run1.", 0, Vec::new());
        for seed in 0..300 {
            for step in generate_sequence(seed, alternating_topology(seed)) {
                let Step::Send {
                    client,
                    version,
                    spec: request_spec,
                    ..
                } = step
                else {
                    continue;
                };
                let request = request(&request_spec, version, client, &context).expect("a request");
                encode_frame(request_spec.key(), version, 1, &request).expect("a frame");
            }
        }
    }
}
