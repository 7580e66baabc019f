//! Generates a sequence of requests from a seed. Most requests are valid; a few contain invalid
//! values.

mod admin;
mod brokers;
mod groups;
mod security;
// RENAME several multi_broker
mod several;
mod transactions;

use std::collections::{BTreeMap, BTreeSet};

use kafka_protocol::messages::ApiKey;

use super::Shape;
use super::ask::{Ask, Damage, Part, Place, Sequence, Session, Step, TransactionAsk, Wanted, When};
use super::batch::{BatchShape, Codec, Flaw, LIBRARIES, RecordShape};
use super::known::{INVALID_TOPIC, MISSING_TOPIC, NAMELESS_TOPIC, TOPICS};
use super::random::Random;

/// Minimum number of steps in a sequence.
const STEPS: usize = 40;
const CLIENTS: usize = 3;

/// Returns the sequence for `seed`. Multi-broker topologies get explicit replica assignments and
/// requests about replicas.
pub(crate) fn sequence(seed: u64, topology: Shape) -> Vec<Step> {
    let mut random = Random::new(seed);
    let mut steps: Vec<Step> = (0..TOPICS)
        .map(|topic| {
            // RENAME ask spec
            let ask = admin::create_topic(&mut random, topic);
            send(&mut random, topology, ask)
        })
        .collect();
    while steps.len() < STEPS {
        match random.below(100) {
            0..6 => steps.push(Step::Join(groups::join(&mut random))),
            6..11 => steps.push(damaged(&mut random)),
            11..14 => steps.extend(at_once(&mut random, topology)),
            14..17 => steps.extend(transaction(&mut random)),
            17..20 => {
                let (version, ask) = transactions::ask(&mut random);
                steps.push(of_transaction(&mut random, version, ask));
            }
            _ => {
                // RENAME ask spec
                let ask = any(&mut random);
                steps.push(send(&mut random, topology, ask));
            }
        }
    }
    keep_session_versions(&mut steps);
    // Compaction is slow, so only a few sequences include it.
    if random.percent(10) {
        steps.push(Step::Compact(random.next()));
    }
    steps
}

/// Makes all fetches in a session use one version, as a real client does after version negotiation.
fn keep_session_versions(steps: &mut [Step]) {
    let mut versions: BTreeMap<u8, i16> = BTreeMap::new();
    for step in steps {
        if let Step::Send {
            client,
            version,
            ask: Ask::Fetch { session, .. },
            ..
        } = step
            && *session != Session::None
        {
            *version = *versions.entry(*client).or_insert(*version);
        }
    }
}

/// Returns the API keys that generated sequences cover.
pub(crate) fn keys() -> BTreeSet<i16> {
    let steps = (0..2000).flat_map(|seed| sequence(seed, alternating_topology(seed)));
    let asks = steps.filter_map(|step| step.ask().map(|ask| ask.key() as i16));
    let members = [ApiKey::JoinGroup, ApiKey::SyncGroup].map(|key| key as i16);
    asks.chain(members).collect()
}

fn alternating_topology(seed: u64) -> Shape {
    match seed % 2 {
        0 => Shape::Three,
        _ => Shape::One,
    }
}

/// Returns a step in which a random client sends the request to a random broker.
// RENAME ask spec
fn send(random: &mut Random, topology: Shape, ask: Ask) -> Step {
    let client = u8::try_from(random.below(CLIENTS)).unwrap_or(0);
    // RENAME ask spec
    let ask = spread(random, topology, ask);
    let broker = broker(random, std::slice::from_ref(&ask));
    send_by(random, ask, (client, broker))
}

// RENAME spread adapt_to_topology
// RENAME ask spec
fn spread(random: &mut Random, topology: Shape, ask: Ask) -> Ask {
    match topology {
        Shape::One => ask,
        Shape::Three | Shape::Separate => several::spread(random, ask),
    }
}

/// Returns the steps of one transaction.
fn transaction(random: &mut Random) -> Vec<Step> {
    let asks = transactions::transaction(random).into_iter();
    asks.map(|(version, ask)| of_transaction(random, version, ask))
        .collect()
}

// RENAME of_transaction transaction_step
// RENAME ask spec
fn of_transaction(random: &mut Random, version: i16, ask: TransactionAsk) -> Step {
    Step::Send {
        client: 0,
        broker: random.below(6),
        at_once: false,
        version,
        ask: Ask::Transaction(ask),
    }
}

/// Picks a random broker, or broker 0 if a request alters its configs.
// RENAME asks specs
fn broker(random: &mut Random, asks: &[Ask]) -> usize {
    match asks.iter().any(Ask::is_for_one_broker) {
        true => 0,
        false => random.below(6),
    }
}

// RENAME send_by send_step
// RENAME ask spec
fn send_by(random: &mut Random, ask: Ask, (client, broker): (u8, usize)) -> Step {
    let version = match (&ask, client) {
        _ if random.percent(5) => version(random, ask.key()),
        // A fetch session uses either topic names or topic IDs, depending on the version that
        // created it.
        (Ask::Fetch { .. }, 0) => random.version(4, 12),
        (Ask::Fetch { .. }, _) => random.version(13, 18),
        _ => version(random, ask.key()),
    };
    Step::Send {
        client,
        broker,
        at_once: false,
        version,
        ask,
    }
}

/// Returns requests that one client sends before it reads the first response.
// RENAME at_once pipelined
fn at_once(random: &mut Random, topology: Shape) -> Vec<Step> {
    let asks = (0..4).map(|_| {
        // RENAME ask spec
        let ask = any(random);
        spread(random, topology, ask)
    });
    let mut asks: Vec<Ask> = asks.collect();
    // A metadata change becomes visible some time after its response, so it must be the last
    // request.
    if let Some(change) = asks.iter().position(Ask::changes_metadata) {
        asks.truncate(change + 1);
    }
    let connection = (0, broker(random, &asks));
    let steps = asks.into_iter().enumerate().map(|(number, ask)| {
        let mut step = send_by(random, ask, connection);
        if let Step::Send { at_once, .. } = &mut step {
            *at_once = number > 0;
        }
        step
    });
    steps.collect()
}

/// Returns a read-only request with a corrupted frame.
// RENAME damaged corrupted
fn damaged(random: &mut Random) -> Step {
    // RENAME ask spec
    let ask = match random.below(7) {
        0 => list_offsets(random),
        1 => epoch_end(random),
        2 => Ask::DescribeProducers(places(random)),
        3 => Ask::Group(groups::question(random)),
        4 => Ask::Transaction(TransactionAsk::Describe(vec![0, 1])),
        _ => admin::question(random),
    };
    let version = version(random, ask.key());
    let damage = match random.below(8) {
        0 => Damage::Version(random.one(&[-1, 0, 1, 20, i16::MAX])),
        1 => Damage::Cut(1 + random.below(9)),
        2 => Damage::Longer(1 + random.below(9)),
        _ => Damage::Byte(random.below(1000), random.one(&[0, 1, 2, 3, 8, 0x7f])),
    };
    Step::Damaged {
        broker: random.below(6),
        version,
        ask,
        damage,
    }
}

/// Picks a version that both brokers and the encoder support.
fn version(random: &mut Random, key: ApiKey) -> i16 {
    let versions = key.valid_versions();
    // The encoder advertises some versions that it cannot write.
    let most = match key {
        ApiKey::OffsetCommit | ApiKey::OffsetFetch => 9,
        ApiKey::InitProducerId => 5,
        _ => versions.max,
    };
    random.version(versions.min, most)
}

// RENAME any any_request
fn any(random: &mut Random) -> Ask {
    match random.below(20) {
        0..6 => produce(random),
        6..11 => fetch(random),
        11..13 => list_offsets(random),
        13 => Ask::DeleteRecords(
            places(random)
                .into_iter()
                .map(|place| (place, random.mostly(&[-1, 1, 2, 5], &[0, -2, 100_000])))
                .collect(),
        ),
        14 => Ask::InitProducer {
            producer: u8::try_from(random.below(2)).unwrap_or(0),
            again: random.percent(50),
        },
        15 => match random.below(7) {
            0 => Ask::DescribeProducers(places(random)),
            1 => epoch_end(random),
            2..5 => Ask::Security(security::ask(random)),
            _ => Ask::Broker(brokers::ask(random)),
        },
        16 | 17 => Ask::Group(groups::ask(random)),
        _ => admin::ask(random),
    }
}

// RENAME epoch_end offset_for_leader_epoch
fn epoch_end(random: &mut Random) -> Ask {
    let of = places(random).into_iter().map(|place| {
        let current = random.mostly(&[-1, 0], &[1]);
        (place, current, random.mostly(&[0, 0, 1], &[-1, -2, 5]))
    });
    Ask::EpochEnd(of.collect())
}

fn topic(random: &mut Random) -> u8 {
    random.mostly(
        &[0, 0, 1, 2],
        &[MISSING_TOPIC, INVALID_TOPIC, NAMELESS_TOPIC],
    )
}

// RENAME place random_partition
fn place(random: &mut Random) -> Place {
    Place {
        topic: topic(random),
        partition: random.mostly(&[0, 0, 1], &[2, 99, -1]),
    }
}

/// Picks one to three distinct partitions.
// RENAME places random_partitions
fn places(random: &mut Random) -> Vec<Place> {
    let mut places: Vec<Place> = (0..=random.below(3)).map(|_| place(random)).collect();
    places.sort();
    places.dedup();
    places
}

fn produce(random: &mut Random) -> Ask {
    let parts = places(random).into_iter().map(|place| Part {
        place,
        batch: batch(random),
        producer: random.percent(40).then(|| {
            let sequence = random.mostly(
                &[Sequence::Next],
                &[Sequence::Off(1), Sequence::Off(-1), Sequence::Off(-2)],
            );
            (u8::try_from(random.below(2)).unwrap_or(0), sequence)
        }),
    });
    Ask::Produce {
        parts: parts.collect(),
        acks: random.mostly(&[-1, -1, 1, 0], &[2, -2]),
    }
}

fn batch(random: &mut Random) -> BatchShape {
    let codec = match random.percent(15) {
        true => Codec::WrittenBy(
            random.one(&LIBRARIES),
            random.one(&["none", "gzip", "snappy", "lz4", "zstd"]),
        ),
        false => random.one(&[
            Codec::None,
            Codec::None,
            Codec::Gzip,
            Codec::Snappy,
            Codec::Lz4,
            Codec::Zstd,
        ]),
    };
    let records = (0..=random.below(4)).map(|_| RecordShape {
        age_ms: random.mostly(
            &[0, 1000, 60_000, 60_001, 3_600_000],
            &[-60_000, -7_200_000],
        ),
        key: random.percent(50).then_some(7),
        bytes: random.mostly(&[0, 1, 100, 5000], &[-1, 300_000, 1_100_000]),
    });
    BatchShape {
        records: records.collect(),
        codec,
        flaw: random
            .percent(4)
            .then(|| random.one(&[Flaw::Checksum, Flaw::CutShort, Flaw::Twice, Flaw::Nothing])),
    }
}

fn fetch(random: &mut Random) -> Ask {
    let session = random.mostly(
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
    let from = places(random).into_iter().map(|place| Wanted {
        place,
        offset: random.mostly(&[0, 0, 1, 2, 5, 200], &[-1, -2, 100_000]),
        bytes_max: random.mostly(&[1 << 20, 1 << 20, 3000, 1], &[0]),
        epoch: random.mostly(&[-1, -1, 0], &[1]),
    });
    let from: Vec<Wanted> = from.collect();
    let from = match is_next && random.percent(60) {
        true => Vec::new(),
        false => from,
    };
    let mut forget = match is_next && random.percent(20) {
        true => places(random),
        false => Vec::new(),
    };
    // Real clients never fetch and forget a partition in one request. Kafka forgets it, whereas
    // Highwater keeps it for compatibility with followers of earlier releases.
    forget.retain(|place| from.iter().all(|wanted| wanted.place != *place));
    Ask::Fetch {
        from,
        forget,
        session,
        bytes_max: random.mostly(&[10 << 20, 10 << 20, 3000], &[0, 1]),
        bytes_min: random.mostly(&[0, 1], &[-1, 1 << 20]),
        committed: random.percent(50),
    }
}

fn list_offsets(random: &mut Random) -> Ask {
    let of = places(random).into_iter().map(|place| {
        let when = random.mostly(
            &[
                When::Special(-1),
                When::Special(-2),
                When::Special(-3),
                When::Ago(0),
                When::Ago(60_000),
                When::Ago(60_001),
                When::Ago(3_600_000),
                When::Ago(1 << 40),
            ],
            &[
                When::Special(-4),
                When::Special(-5),
                When::Special(-6),
                When::Special(-7),
                When::Ago(-3_600_000),
            ],
        );
        (place, when)
    });
    Ask::ListOffsets {
        of: of.collect(),
        committed: random.percent(50),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::suites::differential::known::Known;
    use crate::suites::differential::requests::{frame, request};

    #[test]
    fn seed_determines_sequence() {
        assert_eq!(sequence(7, Shape::One), sequence(7, Shape::One));
        assert_ne!(sequence(7, Shape::One), sequence(8, Shape::One));
    }

    #[test]
    fn fetch_session_keeps_its_version() {
        for seed in 0..100 {
            let mut versions: BTreeMap<u8, BTreeSet<i16>> = BTreeMap::new();
            for step in sequence(seed, Shape::One) {
                if let Step::Send {
                    client,
                    version,
                    ask: Ask::Fetch { session, .. },
                    ..
                } = step
                    && session != Session::None
                {
                    versions.entry(client).or_default().insert(version);
                }
            }
            assert!(versions.values().all(|of| of.len() == 1), "seed {seed}");
        }
    }

    #[test]
    fn every_generated_request_can_be_encoded() {
        // RENAME known context
        let known = Known::new("run1.", 0, Vec::new());
        for seed in 0..300 {
            for step in sequence(seed, alternating_topology(seed)) {
                let Step::Send {
                    client,
                    version,
                    ask,
                    ..
                } = step
                else {
                    continue;
                };
                let request = request(&ask, version, client, &known).expect("a request");
                frame(ask.key(), version, 1, &request).expect("a frame");
            }
        }
    }
}
