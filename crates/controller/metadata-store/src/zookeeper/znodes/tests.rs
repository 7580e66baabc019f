//! Round-trip tests: records written to znodes must be read back unchanged.

#![allow(clippy::too_many_lines, reason = "tests")]

use std::collections::BTreeSet;

use environment::Write;
use environment_sim::{Random, SimZookeeper, SimZookeeperSettings};
use metadata::records::{
    AccessControlEntryRecord, BrokerRegistrationChangeRecord, ClientQuotaRecord, ConfigRecord,
    FeatureLevelRecord, PartitionChangeRecord, PartitionRecord, ProducerIdsRecord,
    RegisterBrokerRecord, RegisterControllerRecord, RemoveAccessControlEntryRecord,
    RemoveTopicRecord, TopicRecord, UnregisterBrokerRecord, UnregisterControllerRecord,
};
use metadata::{Image, Position, Record, replay};
use types::{ControllerEpoch, Instant, Offset, Uuid};

use super::shared::SharedZnodes;
use super::shared::tests::random_entity;
use super::*;

const EPOCH: ControllerEpoch = ControllerEpoch(3);

pub(super) fn read_tree(
    cache: &ZnodeCache,
    epoch: ControllerEpoch,
) -> Result<read::TreeContent, content::MalformedZnode> {
    read::read_tree(cache, &ReadContext::new(cache, epoch))
}

/// A simulated znode tree and the image that it should represent.
struct Fixture {
    tree: SimZookeeper,
    image: Image,
    existing_paths: ExistingPaths,
    shared: SharedZnodes,
    next_offset: Offset,
}

fn create_empty(path: &str) -> Write {
    Write::Create {
        path: path.to_owned(),
        data: bytes::Bytes::new(),
        ephemeral: false,
    }
}

impl Fixture {
    fn new() -> Self {
        let mut fixture = Self {
            tree: SimZookeeper::new(SimZookeeperSettings::default()),
            image: Image::empty(),
            existing_paths: ExistingPaths::new(),
            shared: SharedZnodes::default(),
            next_offset: Offset::ZERO,
        };
        for path in paths::INITIAL_ZNODES {
            fixture.write(&[create_empty(path)]);
            fixture.existing_paths.insert(path.to_owned());
        }
        fixture
    }

    fn write(&mut self, writes: &[Write]) {
        self.tree
            .write_as_operator(Instant(1), writes)
            .unwrap_or_else(|error| panic!("{error}: {writes:?}"));
    }

    fn commit(&mut self, records: &[Record]) -> WritePlan {
        let (after, delta) = replay(&self.image, self.next_offset, EPOCH, records)
            .unwrap_or_else(|error| panic!("{error}: {records:?}"));
        let change = ImageChange {
            before: &self.image,
            after: &after,
            delta: &delta,
            records,
            remaining: &[],
            incomplete_topic: None,
            epoch: EPOCH,
            shared: &self.shared,
        };
        let planned =
            plan_writes(&change, &self.existing_paths).expect("all records can be stored");
        for path in &planned.parents {
            // The parent may already exist.
            drop(
                self.tree
                    .write_as_operator(Instant(1), &[create_empty(path)]),
            );
        }
        self.write(&planned.writes);
        self.shared.apply(&planned.shared);
        self.existing_paths
            .retain(|path| !planned.removed.contains(path));
        self.existing_paths.extend(planned.created.iter().cloned());
        self.image = after;
        self.next_offset = self.next_offset + i64::try_from(records.len()).expect("few");
        planned
    }

    fn cache(&self) -> ZnodeCache {
        let paths = self.tree.paths().into_iter();
        let nodes = paths.map(|path| {
            let node = self.tree.get(&path).expect("it is there");
            (path, node)
        });
        nodes.collect()
    }

    /// Asserts that a new controller would read the same image from the znodes.
    fn assert_round_trip(&self) {
        let tree = read_tree(&self.cache(), EPOCH).expect("readable");
        let corrections = (tree.damage).corrections(&[].into(), &self.image, types::Timestamp(0));
        assert!(corrections.settings.is_empty() && corrections.states.is_empty());
        let records = tree.records;
        let position = Position {
            epoch: EPOCH,
            offset: Offset(1),
        };
        let image = Image::from_snapshot(position, records.clone()).expect("an image");
        let sorted = |image: &Image| {
            let records = image.records().map(|mut record| {
                if let Record::AccessControlEntry(entry) = &mut record {
                    // Znodes do not store ACL IDs.
                    entry.id = Uuid::default();
                }
                format!("{record:?}")
            });
            let mut records: Vec<_> = records.collect();
            records.sort();
            records
        };
        assert_eq!(sorted(&image), sorted(&self.image));
    }
}

fn topic(name: &str, id: u128) -> Record {
    TopicRecord {
        name: name.into(),
        topic_id: Uuid::from_u128(id),
    }
    .into()
}

fn partition(id: u128, index: i32, replicas: &[i32]) -> Record {
    PartitionRecord {
        partition_id: index,
        topic_id: Uuid::from_u128(id),
        replicas: replicas.to_vec(),
        isr: replicas.to_vec(),
        leader: replicas[0],
        leader_epoch: 0,
        partition_epoch: 0,
        directories: replicas
            .iter()
            .map(|id| Uuid::from_u128(1_000 + u128::try_from(*id).expect("few")))
            .collect(),
        ..PartitionRecord::default()
    }
    .into()
}

fn partition_change(id: u128, index: i32) -> PartitionChangeRecord {
    PartitionChangeRecord {
        partition_id: index,
        topic_id: Uuid::from_u128(id),
        ..PartitionChangeRecord::default()
    }
}

#[test]
fn non_replicas_are_dropped_from_elr() {
    let mut fixture = Fixture::new();
    fixture.commit(&[topic("t", 1), partition(1, 0, &[1, 2])]);
    let mut cache = fixture.cache();
    let remaining = r#"{"version":1,"directories":[],"eligible_leaders":[7,2],"last_known_eligible_leaders":[7]}"#;
    let stat = environment::Stat::default();
    cache.insert("/highwater/topics/t/0".to_owned(), (remaining.into(), stat));
    let records = read_tree(&cache, EPOCH).expect("it is well formed").records;
    let partition = records.iter().find_map(|record| match record {
        Record::Partition(partition) => Some(partition),
        _ => None,
    });
    let partition = partition.expect("there is one");
    assert_eq!(partition.eligible_leader_replicas, Some(vec![2]));
    assert_eq!(partition.last_known_elr, None);
}

#[test]
fn imported_topic_without_settings_has_lost_none() {
    let mut fixture = Fixture::new();
    fixture.commit(&[topic("t", 1), partition(1, 0, &[1, 2])]);
    for path in [
        "/highwater/topics/t/0",
        "/highwater/topics/t",
        "/config/topics/t",
    ] {
        fixture.existing_paths.remove(path);
        fixture.shared.set(path.into(), None);
        let (path, version) = (path.into(), None);
        fixture.write(&[Write::Delete { path, version }]);
    }
    let change = PartitionChangeRecord {
        isr: Some(vec![1]),
        eligible_leader_replicas: Some(vec![2]),
        ..partition_change(1, 0)
    };
    fixture.commit(&[change.into()]);
    fixture.assert_round_trip();
}

#[test]
fn topic_znodes_use_kafka_json_format() {
    let mut fixture = Fixture::new();
    fixture.commit(&[topic("orders", 7), partition(7, 0, &[1, 2, 3])]);
    let json = |path: &str| {
        let (data, _) = fixture
            .tree
            .get(path)
            .unwrap_or_else(|| panic!("{path} is missing"));
        serde_json::from_slice::<serde_json::Value>(&data).expect("JSON")
    };
    assert_eq!(
        json("/brokers/topics/orders"),
        serde_json::json!({
            "version": 3, "topic_id": "AAAAAAAAAAAAAAAAAAAABw", "partitions": {"0": [1, 2, 3]},
            "adding_replicas": {}, "removing_replicas": {},
        })
    );
    assert_eq!(
        json("/brokers/topics/orders/partitions/0/state"),
        serde_json::json!({"version": 1, "leader": 1, "leader_epoch": 0, "controller_epoch": 3,
            "isr": [1, 2, 3]})
    );
    assert_eq!(
        json("/config/topics/orders"),
        serde_json::json!({"version": 1, "config": {}, "topic_id": "AAAAAAAAAAAAAAAAAAAABw"})
    );
}

#[test]
fn state_znode_version_equals_partition_epoch() {
    let mut fixture = Fixture::new();
    fixture.commit(&[topic("t", 1), partition(1, 0, &[1, 2])]);
    let shrink = PartitionChangeRecord {
        isr: Some(vec![2]),
        leader: 2,
        eligible_leader_replicas: Some(vec![1]),
        ..partition_change(1, 0)
    };
    let again = PartitionChangeRecord {
        leader: 2,
        ..partition_change(1, 0)
    };
    fixture.commit(&[shrink.into(), again.into()]);
    let (data, stat) = fixture
        .tree
        .get("/brokers/topics/t/partitions/0/state")
        .expect("a state");
    assert_eq!(stat.version, 2);
    let state = content::read_state(&data).expect("readable");
    assert_eq!((state.leader.0, state.leader_epoch.0), (2, 2));
    fixture.assert_round_trip();
}

#[test]
fn random_records_round_trip_through_znodes() {
    for seed in 0..150 {
        let mut fixture = Fixture::new();
        let mut random = Random::new(seed);
        let mut ids = 100;
        for _ in 0..40 {
            let mut records = Vec::new();
            let mut image = fixture.image.clone();
            for _ in 0..=random.below(4) {
                let more = random_records(&mut random, &image, &mut ids);
                let at = image.position().offset.next();
                if let Ok((after, _)) = replay(&image, at, EPOCH, &more) {
                    image = after;
                    records.extend(more);
                }
            }
            if !records.is_empty() {
                fixture.commit(&records);
                fixture.assert_round_trip();
            }
        }
    }
}

fn random_records(random: &mut Random, image: &Image, ids: &mut u128) -> Vec<Record> {
    let number =
        |random: &mut Random, below: u64| i32::try_from(random.below(below)).expect("small");
    let topics: Vec<_> = image.topics().iter().cloned().collect();
    let some_topic = (!topics.is_empty()).then(|| {
        let position = random.below(topics.len() as u64);
        topics[usize::try_from(position).expect("small")].clone()
    });
    let broker = number(random, 4);
    match (random.below(12), some_topic) {
        (0 | 1, _) => {
            *ids += 1;
            let mut records = vec![topic(&format!("t.{}", random.below(5)), *ids)];
            records.extend(
                (0..number(random, 4)).map(|index| partition(*ids, index, &[broker, broker + 1])),
            );
            records
        }
        (2, Some(topic)) => vec![
            RemoveTopicRecord {
                topic_id: topic.id,
                sets_logs_aside: false,
            }
            .into(),
        ],
        (3..=5, Some(topic)) if topic.partition_count() > 0 => {
            let index = number(random, topic.partition_count() as u64);
            let partition = topic
                .partition(types::PartitionIndex(index))
                .expect("it is there");
            let mut replicas = [0, 1].map(|position| partition.replicas[position].0);
            if random.below(2) == 0 {
                replicas.reverse();
            }
            let [replica, other] = replicas;
            let record = PartitionChangeRecord {
                partition_id: index,
                topic_id: topic.id,
                leader: [-2, -1, replica][usize::try_from(random.below(3)).expect("small")],
                isr: (random.below(2) == 0).then(|| vec![replica]),
                leader_recovery_state: i8::try_from(random.below(3)).expect("small") - 1,
                eligible_leader_replicas: (random.below(2) == 0).then(|| vec![other]),
                last_known_elr: (random.below(3) == 0).then(|| vec![replica]),
                adding_replicas: (random.below(4) == 0).then(|| vec![broker]),
                removing_replicas: (random.below(4) == 0).then(Vec::new),
                ..PartitionChangeRecord::default()
            };
            vec![record.into()]
        }
        (6, _) => {
            let value = (random.below(3) > 0).then(|| "a \"value\"".into());
            let (resource_type, resource_name) = match (random.below(4), topics.first()) {
                (0, Some(topic)) => (2, topic.name.as_str().into()),
                (1, _) => (4, broker.to_string().as_str().into()),
                (2, _) => (4, "".into()),
                _ => (32, "a/group".into()),
            };
            let name = if random.below(2) == 0 {
                "one.key"
            } else {
                "other.key"
            };
            let name = name.into();
            vec![
                ConfigRecord {
                    resource_type,
                    resource_name,
                    name,
                    value,
                }
                .into(),
            ]
        }
        (7, _) => {
            let record = RegisterBrokerRecord {
                broker_id: broker,
                incarnation_id: Uuid::from_u128(u128::from(random.next_u64())),
                broker_epoch: i64::from(number(random, 1_000)),
                rack: (random.below(2) == 0).then(|| "a".into()),
                fenced: random.below(2) == 0,
                log_dirs: vec![Uuid::from_u128(500)],
                cordoned_log_dirs: (random.below(2) == 0).then(Vec::new),
                ..RegisterBrokerRecord::default()
            };
            vec![record.into()]
        }
        (8, _) => {
            let epoch = image
                .broker(types::BrokerId(broker))
                .map_or(0, |broker| broker.epoch.0);
            if random.below(4) == 0 {
                let (broker_id, broker_epoch) = (broker, epoch);
                return vec![
                    UnregisterBrokerRecord {
                        broker_id,
                        broker_epoch,
                    }
                    .into(),
                ];
            }
            let record = BrokerRegistrationChangeRecord {
                broker_id: broker,
                broker_epoch: epoch,
                fenced: 1,
                ..BrokerRegistrationChangeRecord::default()
            };
            vec![record.into()]
        }
        (9, _) => {
            let feature_level = i16::try_from(random.below(3)).expect("small");
            let name =
                ["metadata.version", "group.version"][usize::from(random.below(2) == 0)].into();
            let controller: Record = if random.below(4) == 0 {
                let controller_id = broker;
                UnregisterControllerRecord { controller_id }.into()
            } else {
                RegisterControllerRecord {
                    controller_id: broker,
                    incarnation_id: Uuid::from_u128(9),
                    ..RegisterControllerRecord::default()
                }
                .into()
            };
            vec![
                FeatureLevelRecord {
                    name,
                    feature_level,
                }
                .into(),
                controller,
            ]
        }
        (10, _) => {
            let next_producer_id = image.next_producer_id().0 + 1_000;
            let (broker_id, broker_epoch) = (broker, 4);
            vec![
                ProducerIdsRecord {
                    broker_id,
                    broker_epoch,
                    next_producer_id,
                }
                .into(),
            ]
        }
        _ => {
            let id = random.below(6);
            let quota = ClientQuotaRecord {
                entity: random_entity(random),
                key: "request_percentage".into(),
                value: 12.5,
                remove: random.below(3) == 0,
            };
            let record = AccessControlEntryRecord {
                id: Uuid::from_u128(u128::from(id)),
                resource_type: 2,
                resource_name: ["orders", "*"][usize::from(id.is_multiple_of(2))].into(),
                pattern_type: if id < 3 { 3 } else { 4 },
                principal: format!("User:{id}").into(),
                host: "*".into(),
                operation: 10,
                permission_type: 2,
            };
            let entry = match random.below(2) {
                0 => RemoveAccessControlEntryRecord { id: record.id }.into(),
                _ => record.into(),
            };
            vec![quota.into(), entry]
        }
    }
}

#[test]
fn large_topic_is_marked_for_deletion_then_cleaned_up() {
    let mut fixture = Fixture::new();
    let mut records = vec![topic("large", 1)];
    records.extend((0..700).map(|index| partition(1, index, &[1, 2])));
    fixture.commit(&records);
    let planned = fixture.commit(&[RemoveTopicRecord {
        topic_id: Uuid::from_u128(1),
        sets_logs_aside: false,
    }
    .into()]);
    assert_eq!(planned.marked_for_deletion, ["large"]);
    fixture.assert_round_trip();
    let remaining: BTreeSet<_> = fixture.tree.paths().into_iter().collect();
    for writes in topic_cleanup("large", &remaining).chunks(100) {
        fixture.write(writes);
        fixture.assert_round_trip();
    }
    let remaining: Vec<_> = fixture
        .tree
        .paths()
        .into_iter()
        .filter(|path| path.contains("large"))
        .collect();
    assert_eq!(remaining, Vec::<String>::new());
}

#[test]
fn malformed_znode_error_names_its_path() {
    let cases: [(&str, &str, &str); 15] = [
        ("/brokers/topics/t", "", "valid JSON"),
        ("/brokers/topics/t", "[]", "not a JSON object"),
        (
            "/brokers/topics/unknown",
            r#"{"version":2,"partitions":{"0":[1]}}"#,
            "2.8",
        ),
        (
            "/brokers/topics/t",
            r#"{"version":3,"topic_id":"x","partitions":{}}"#,
            "id",
        ),
        (
            "/brokers/topics/t",
            r#"{"version":3,"topic_id":"AAAAAAAAAAAAAAAAAAAAAQ","partitions":{"0":[]}}"#,
            "partition 0: it has no replicas",
        ),
        (
            "/brokers/topics/t",
            r#"{"version":3,"topic_id":"AAAAAAAAAAAAAAAAAAAAAQ","partitions":{"0":[1,1]}}"#,
            "partition 0: it names a broker twice",
        ),
        (
            "/brokers/topics/t/partitions/0/state",
            r#"{"version":1,"leader":"1"}"#,
            "leader",
        ),
        (
            "/brokers/topics/t/partitions/0/state",
            r#"{"version":1,"leader":1,"leader_epoch":0,"controller_epoch":9,"isr":[1]}"#,
            "/controller_epoch is 3",
        ),
        (
            "/config/topics/t",
            r#"{"version":1,"config":{"a":1}}"#,
            "not a string",
        ),
        (
            "/latest_producer_id_block",
            r#"{"version":1,"block_end":"-5"}"#,
            "block_end",
        ),
        (
            "/brokers/topics/t/partitions/0/state",
            r#"{"version":1,"leader":1,"leader_epoch":0,"controller_epoch":3,"isr":[1,7]}"#,
            "is [1, 7] and names broker 7, which is not a replica: write only brokers of [1] there",
        ),
        (
            "/brokers/topics/t/partitions/0/state",
            r#"{"version":1,"leader":7,"leader_epoch":0,"controller_epoch":3,"isr":[1]}"#,
            "\"leader\" is broker 7, which is not a replica: write one of [1] there",
        ),
        (
            "/highwater/producer_ids",
            r#"{"version":1,"next_producer_id":"5"}"#,
            "next_producer_id",
        ),
        ("/highwater/producer_ids", "", "valid JSON"),
        ("/highwater/brokers/x", "{}", "not a broker id"),
    ];
    for (path, data, reason) in cases {
        let mut fixture = Fixture::new();
        fixture.commit(&[topic("t", 1), partition(1, 0, &[1])]);
        let mut cache = fixture.cache();
        cache.insert(
            path.to_owned(),
            (data.to_owned().into(), environment::Stat::default()),
        );
        let error = read_tree(&cache, EPOCH).expect_err(path);
        assert_eq!(error.path, path);
        assert!(error.to_string().contains(reason), "{error}");
    }
    let mut fixture = Fixture::new();
    fixture.commit(&[topic("t", 1), partition(1, 0, &[1])]);
    let mut cache = fixture.cache();
    cache.remove("/brokers/topics/t/partitions/0/state");
    assert!(
        read_tree(&cache, EPOCH)
            .expect_err("incomplete")
            .reason
            .contains("missing")
    );
}

#[test]
fn producer_ids_are_not_reused_if_kafka_znode_is_lost_or_stale() {
    let block = |next| ProducerIdsRecord {
        broker_id: 1,
        broker_epoch: 4,
        next_producer_id: next,
    };
    let mut fixture = Fixture::new();
    fixture.commit(&[block(1_000).into()]);
    fixture.commit(&[block(2_000).into()]);
    let path = "/latest_producer_id_block";
    let (newest, _) = fixture.tree.get(path).expect("it is there");
    let older = content::encode_producer_ids(1, 1_000);
    let next = |data: Option<bytes::Bytes>| {
        let mut cache = fixture.cache();
        cache.remove(path);
        if let Some(data) = data {
            cache.insert(path.to_owned(), (data, environment::Stat::default()));
        }
        read_tree(&cache, EPOCH).expect("readable").records
    };
    let expected = ProducerIdsRecord {
        broker_id: -1,
        broker_epoch: -1,
        next_producer_id: 2_000,
    };
    for data in [None, Some(bytes::Bytes::new()), Some(older), Some(newest)] {
        assert_eq!(next(data), [expected.clone().into()]);
    }
    // Another process has allocated more IDs in the meantime.
    let more = next(Some(content::encode_producer_ids(2, 5_000)));
    let expected = ProducerIdsRecord {
        next_producer_id: 5_000,
        ..expected
    };
    assert_eq!(more, [expected.into()]);
}

#[test]
fn tree_without_highwater_znodes_is_readable() {
    let mut fixture = Fixture::new();
    fixture.commit(&[topic("t", 1), partition(1, 0, &[1, 2])]);
    let mut cache = fixture.cache();
    cache.retain(|path, _| !path.starts_with("/highwater"));
    let records = read_tree(&cache, EPOCH).expect("readable").records;
    assert_eq!(records.len(), 2);
}

#[test]
fn broker_address_round_trips() {
    let endpoint = |name: &str, host: &str, port, protocol| metadata::Endpoint {
        name: name.into(),
        host: host.into(),
        port,
        security_protocol: metadata::SecurityProtocol(protocol),
    };
    let address = registrations::BrokerAddress {
        endpoints: vec![
            endpoint("INTERNAL", "::1", 9092, 0),
            endpoint("OUT", "example.org", 9093, 1),
        ],
        rack: Some("r".to_owned()),
    };
    let written = registrations::encode_broker_address(&address, 5);
    assert_eq!(registrations::read_broker_address(&written), Ok(address));
}
