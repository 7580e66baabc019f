//! Generates admin requests for topics, brokers and their configs.

use super::{Random, place, places, topic};
use crate::suites::differential::ask::{Ask, Change, Target, Value};

/// A config name, its valid values and its invalid values.
// RENAME Values ConfigValues
type Values = (
    &'static str,
    &'static [&'static str],
    &'static [&'static str],
);

/// Topic configs. No value causes records to be deleted during a sequence.
// RENAME OF_TOPICS TOPIC_CONFIGS
const OF_TOPICS: [Values; 17] = [
    ("retention.ms", &["-1", "99999999999"], &["-2", "x", ""]),
    ("retention.bytes", &["-1", "99999999999"], &["1.5"]),
    (
        "segment.bytes",
        &["1048576", "2000000"],
        &["1", "99999999999"],
    ),
    ("segment.ms", &["3600000"], &["0"]),
    ("segment.jitter.ms", &["0", "100"], &["-1"]),
    (
        "max.message.bytes",
        &["1048588", "100000", "300"],
        &["-1", "x"],
    ),
    (
        "compression.type",
        &["producer", "uncompressed", "gzip", "lz4", "zstd", "snappy"],
        &["none", "GZIP", "brotli"],
    ),
    ("compression.gzip.level", &["1", "-1"], &["0", "10"]),
    (
        "message.timestamp.type",
        &["CreateTime", "LogAppendTime"],
        &["logappendtime", "never"],
    ),
    (
        "message.timestamp.after.max.ms",
        &["3600000", "9223372036854775807"],
        &["-1"],
    ),
    (
        "message.timestamp.before.max.ms",
        &["30000", "9223372036854775807"],
        &["x"],
    ),
    ("min.insync.replicas", &["1", "2"], &["0", "-1"]),
    (
        "cleanup.policy",
        &["delete", "compact", "compact,delete"],
        &["none", "compact,x"],
    ),
    (
        "unclean.leader.election.enable",
        &["true", "false"],
        &["yes", "TRUE"],
    ),
    // With a value of 1, `acks=0` records would become visible late, because Highwater flushes them
    // first.
    ("flush.messages", &["1000"], &["0"]),
    ("preallocate", &["false"], &["1"]),
    ("no.such.setting", &[], &["1"]),
];

/// Per-broker and cluster-wide configs.
// RENAME OF_BROKERS BROKER_CONFIGS
const OF_BROKERS: [Values; 24] = [
    ("log.retention.ms", &["-1", "99999999999"], &["x"]),
    ("log.retention.minutes", &["-1", "99999999"], &["0"]),
    ("log.retention.hours", &["-1", "99999"], &["x"]),
    ("log.roll.hours", &["100"], &["0"]),
    ("num.io.threads", &["8", "5", "16"], &["3", "17", "0", "x"]),
    ("num.network.threads", &["3", "2", "6"], &["7", "0"]),
    ("num.recovery.threads.per.data.dir", &["2", "4"], &["100"]),
    ("background.threads", &["10", "5", "20"], &["21", "4"]),
    ("max.connections", &["100000"], &["-1"]),
    (
        "max.connections.per.ip.overrides",
        &["", "10.0.0.1:7"],
        &["10.0.0.1"],
    ),
    ("producer.id.expiration.ms", &["86400000"], &["0"]),
    ("log.retention.bytes", &["-1"], &["x"]),
    ("log.segment.bytes", &["2000000"], &["1"]),
    ("log.roll.ms", &["3600000"], &["0"]),
    ("message.max.bytes", &["1048588", "100000", "300"], &["-1"]),
    (
        "compression.type",
        &["producer", "gzip", "zstd"],
        &["brotli"],
    ),
    (
        "log.message.timestamp.type",
        &["CreateTime", "LogAppendTime"],
        &["never"],
    ),
    ("log.message.timestamp.after.max.ms", &["3600000"], &["-1"]),
    ("log.cleanup.policy", &["delete", "compact"], &["x"]),
    ("min.insync.replicas", &["1", "2"], &["0"]),
    ("unclean.leader.election.enable", &["true", "false"], &["x"]),
    ("log.flush.interval.messages", &["1000"], &["0"]),
    ("node.id", &[], &["7"]),
    ("no.such.setting", &[], &["1"]),
];

/// Picks a config and a value, which is usually valid.
fn setting(random: &mut Random, of: &[Values]) -> Value {
    let (name, good, bad) = random.one(of);
    let value = match good.is_empty() || random.percent(6) {
        true => random.one(bad),
        false => random.one(good),
    };
    (name, (!random.percent(2)).then_some(value))
}

pub(super) fn create_topic(random: &mut Random, topic: u8) -> Ask {
    let count = if random.percent(25) {
        1 + random.below(2)
    } else {
        0
    };
    let mut settings: Vec<_> = (0..count).map(|_| setting(random, &OF_TOPICS)).collect();
    settings.sort();
    settings.dedup_by_key(|(name, _)| *name);
    Ask::CreateTopic {
        topic,
        partitions: random.mostly(&[1, 2, 3], &[-1, 0]),
        replicas: random.mostly(&[1, -1], &[0, 9]),
        on: Vec::new(),
        settings,
        only_check: random.percent(3),
    }
}

// RENAME ask request
pub(super) fn ask(random: &mut Random) -> Ask {
    match random.below(20) {
        0 => {
            let topic = topic(random);
            create_topic(random, topic)
        }
        1 => Ask::DeleteTopics {
            topics: topics(random),
            by_id: random.percent(50),
        },
        2 | 3 => Ask::Grow {
            topic: topic(random),
            count: random.mostly(&[2, 3, 4], &[0, -1, 1]),
            on: Vec::new(),
            only_check: random.percent(10),
        },
        4..14 => question(random),
        14..19 => {
            let of = (0..resources(random)).map(|_| {
                let (of, settings) = target(random);
                let changes = (0..=random.below(2)).map(|_| change(random, settings));
                (of, changes.collect())
            });
            Ask::Configure {
                of: of.collect(),
                only_check: random.percent(10),
            }
        }
        _ => {
            let of = (0..resources(random)).map(|_| {
                let (of, settings) = target(random);
                let settings = (0..random.below(3)).map(|_| setting(random, settings));
                (of, settings.collect())
            });
            Ask::Replace {
                of: of.collect(),
                only_check: random.percent(10),
            }
        }
    }
}

/// Returns a read-only request.
// RENAME question read_only_request
pub(super) fn question(random: &mut Random) -> Ask {
    match random.below(10) {
        0..4 => Ask::Metadata {
            topics: (!random.percent(20)).then(|| topics(random)),
            by_id: random.percent(40),
            operations: random.percent(30),
        },
        4 => Ask::DescribePartitions {
            topics: topics(random),
            limit: random.mostly(&[2000, 1, 2], &[0, -1]),
            cursor: random.percent(30).then(|| place(random)),
        },
        5 if random.percent(20) => Ask::Versions,
        5 => Ask::DescribeCluster {
            operations: random.percent(50),
        },
        _ => describe_configs(random),
    }
}

fn topics(random: &mut Random) -> Vec<u8> {
    let mut topics: Vec<u8> = places(random).iter().map(|place| place.topic).collect();
    topics.dedup();
    topics
}

/// Picks the number of resources that one request alters.
// RENAME resources resource_count
fn resources(random: &mut Random) -> usize {
    random.one(&[1, 1, 1, 2])
}

fn target(random: &mut Random) -> (Target, &'static [Values]) {
    match random.below(20) {
        0..13 => (Target::Topic(topic(random)), &OF_TOPICS),
        13..16 => (Target::Cluster, &OF_BROKERS),
        16..19 => (Target::Broker(random.mostly(&[0], &[-1])), &OF_BROKERS),
        _ => (
            Target::Other(random.one(&[0, 1, 3, 16, 32, 99])),
            &OF_BROKERS,
        ),
    }
}

fn change(random: &mut Random, settings: &[Values]) -> Change {
    let (name, value) = setting(random, settings);
    let operation = random.mostly(&[0, 0, 0, 1], &[2, 3]);
    Change {
        name,
        operation,
        value: if operation == 1 { None } else { value },
    }
}

fn describe_configs(random: &mut Random) -> Ask {
    let (of, settings) = target(random);
    let names = random.percent(80).then(|| {
        let names = (0..=random.below(3)).map(|_| random.one(settings).0);
        names.collect()
    });
    Ask::DescribeConfigs {
        of,
        names,
        synonyms: random.percent(60),
        documentation: random.percent(10),
    }
}
