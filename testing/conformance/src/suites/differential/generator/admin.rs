//! Generates admin requests for topics, brokers and their configs.

use super::{Random, random_partition, random_partitions, random_topic};
use crate::suites::differential::spec::{ConfigChange, ConfigEntry, ConfigResource, RequestSpec};

/// A config name, its valid values and its invalid values.
type ConfigValues = (
    &'static str,
    &'static [&'static str],
    &'static [&'static str],
);

/// Topic configs. No value causes records to be deleted during a sequence.
const TOPIC_CONFIGS: [ConfigValues; 17] = [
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
const BROKER_CONFIGS: [ConfigValues; 24] = [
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
fn random_config(random: &mut Random, configs: &[ConfigValues]) -> ConfigEntry {
    let (name, good, bad) = random.choose(configs);
    let value = match good.is_empty() || random.chance_percent(6) {
        true => random.choose(bad),
        false => random.choose(good),
    };
    (name, (!random.chance_percent(2)).then_some(value))
}

pub(super) fn create_topic(random: &mut Random, topic: u8) -> RequestSpec {
    let count = if random.chance_percent(25) {
        1 + random.below(2)
    } else {
        0
    };
    let mut settings: Vec<_> = (0..count)
        .map(|_| random_config(random, &TOPIC_CONFIGS))
        .collect();
    settings.sort();
    settings.dedup_by_key(|(name, _)| *name);
    RequestSpec::CreateTopic {
        topic,
        partitions: random.choose_mostly(&[1, 2, 3], &[-1, 0]),
        replicas: random.choose_mostly(&[1, -1], &[0, 9]),
        assignments: Vec::new(),
        settings,
        validate_only: random.chance_percent(3),
    }
}

pub(super) fn request(random: &mut Random) -> RequestSpec {
    match random.below(20) {
        0 => {
            let topic = random_topic(random);
            create_topic(random, topic)
        }
        1 => RequestSpec::DeleteTopics {
            topics: random_topics(random),
            by_id: random.chance_percent(50),
        },
        2 | 3 => RequestSpec::CreatePartitions {
            topic: random_topic(random),
            count: random.choose_mostly(&[2, 3, 4], &[0, -1, 1]),
            assignments: Vec::new(),
            validate_only: random.chance_percent(10),
        },
        4..14 => read_only_request(random),
        14..19 => {
            let resource = (0..resource_count(random)).map(|_| {
                let (resource, settings) = random_resource(random);
                let changes = (0..=random.below(2)).map(|_| random_change(random, settings));
                (resource, changes.collect())
            });
            RequestSpec::IncrementalAlterConfigs {
                resources: resource.collect(),
                validate_only: random.chance_percent(10),
            }
        }
        _ => {
            let resource = (0..resource_count(random)).map(|_| {
                let (resource, settings) = random_resource(random);
                let settings = (0..random.below(3)).map(|_| random_config(random, settings));
                (resource, settings.collect())
            });
            RequestSpec::AlterConfigs {
                resources: resource.collect(),
                validate_only: random.chance_percent(10),
            }
        }
    }
}

pub(super) fn read_only_request(random: &mut Random) -> RequestSpec {
    match random.below(10) {
        0..4 => RequestSpec::Metadata {
            topics: (!random.chance_percent(20)).then(|| random_topics(random)),
            by_id: random.chance_percent(40),
            operations: random.chance_percent(30),
        },
        4 => RequestSpec::DescribePartitions {
            topics: random_topics(random),
            limit: random.choose_mostly(&[2000, 1, 2], &[0, -1]),
            cursor: random.chance_percent(30).then(|| random_partition(random)),
        },
        5 if random.chance_percent(20) => RequestSpec::ApiVersions,
        5 => RequestSpec::DescribeCluster {
            operations: random.chance_percent(50),
        },
        _ => describe_configs(random),
    }
}

fn random_topics(random: &mut Random) -> Vec<u8> {
    let mut topics: Vec<u8> = random_partitions(random)
        .iter()
        .map(|partition| partition.topic)
        .collect();
    topics.dedup();
    topics
}

/// Picks the number of resources that one request alters.
fn resource_count(random: &mut Random) -> usize {
    random.choose(&[1, 1, 1, 2])
}

fn random_resource(random: &mut Random) -> (ConfigResource, &'static [ConfigValues]) {
    match random.below(20) {
        0..13 => (ConfigResource::Topic(random_topic(random)), &TOPIC_CONFIGS),
        13..16 => (ConfigResource::Cluster, &BROKER_CONFIGS),
        16..19 => (
            ConfigResource::Broker(random.choose_mostly(&[0], &[-1])),
            &BROKER_CONFIGS,
        ),
        _ => (
            ConfigResource::Other(random.choose(&[0, 1, 3, 16, 32, 99])),
            &BROKER_CONFIGS,
        ),
    }
}

fn random_change(random: &mut Random, settings: &[ConfigValues]) -> ConfigChange {
    let (name, value) = random_config(random, settings);
    let operation = random.choose_mostly(&[0, 0, 0, 1], &[2, 3]);
    ConfigChange {
        name,
        operation,
        value: if operation == 1 { None } else { value },
    }
}

fn describe_configs(random: &mut Random) -> RequestSpec {
    let (resource, settings) = random_resource(random);
    let names = random.chance_percent(80).then(|| {
        let names = (0..=random.below(3)).map(|_| random.choose(settings).0);
        names.collect()
    });
    RequestSpec::DescribeConfigs {
        resource,
        names,
        synonyms: random.chance_percent(60),
        documentation: random.chance_percent(10),
    }
}
