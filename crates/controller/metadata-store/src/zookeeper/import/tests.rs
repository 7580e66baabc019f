//! Tests the import with the znodes of a real three-broker Kafka 3.9.1 cluster after a clean
//! shutdown. `kafka-3.9.1.txt` lists the path, version and data of each znode, as printed by the
//! ZooKeeper shell.

use environment_sim::Random;
use types::TopicId;

use super::*;

pub(in crate::zookeeper) fn kafka_tree() -> ZnodeTree {
    let line = |line: &str| {
        let mut words = line.splitn(3, ' ');
        let path = words.next().unwrap_or_default().to_owned();
        let version = words.next().and_then(|word| word.parse().ok());
        let data = words.next().filter(|data| *data != "-").unwrap_or_default();
        let stat = Stat {
            version: version.expect("a version"),
            ..Stat::default()
        };
        (path, (Bytes::from(data.to_owned()), stat))
    };
    include_str!("kafka-3.9.1.txt").lines().map(line).collect()
}

pub(in crate::zookeeper) fn put_znode(tree: &mut ZnodeTree, path: &str, data: &str) {
    let data = Bytes::from(data.to_owned());
    tree.entry(path.to_owned()).or_default().0 = data;
}

fn import_blockers(tree: &ZnodeTree) -> Vec<ImportBlocker> {
    plan_import(tree).expect_err("the import is blocked")
}

#[test]
fn all_metadata_of_real_kafka_cluster_is_imported() {
    let tree = kafka_tree();
    let plan = plan_import(&tree).expect("no import blockers");
    assert_eq!(plan.cluster_id, "hQgOW922Qku8vVDq8NDs5w");
    assert_eq!(plan.controller_epoch, ControllerEpoch(1));
    assert_eq!(plan.skipped, []);
    assert!(!plan.is_imported);
    assert_eq!(plan.brokers(), [0, 1, 2].map(BrokerId).into());
    let orders = plan.image.topic("orders").expect("a topic");
    let id: TopicId = "eWv0zwh2S7ONK7bADjR8rg".parse().expect("an id");
    assert_eq!((orders.id, orders.partition_count()), (id, 3));
    let first = orders.partitions.iter().next().expect("a partition").1;
    assert_eq!(first.replicas, [0, 2, 1].map(BrokerId));
    assert_eq!(first.in_sync, [BrokerId(2)]);
    assert_eq!((first.leader_epoch.0, first.partition_epoch.0), (2, 2));
    assert_eq!(plan.image.next_producer_id().0, 1_000);
    let offsets = plan.image.topic("__consumer_offsets");
    assert_eq!(offsets.map(|topic| topic.partition_count()), Some(4));
}

#[test]
fn import_changes_only_the_features_and_ends_with_highwater_marker() {
    let mut tree = kafka_tree();
    let before = tree.clone();
    for write in plan_import(&tree).expect("an import plan").writes.concat() {
        if matches!(&write, Write::Set { path, .. } if path == paths::KAFKA_FEATURES) {
            continue;
        }
        let Write::Create {
            path,
            data,
            ephemeral: false,
        } = write
        else {
            panic!("{write:?}");
        };
        let parent = path.rsplit_once('/').map_or("", |(parent, _)| parent);
        let is_below = parent.is_empty() || tree.contains_key(parent);
        assert!(is_below, "{path} has no parent");
        assert!(!tree.contains_key(&path), "{path} was there");
        assert!(!plan_import(&tree).expect("an import plan").is_imported);
        tree.insert(path, (data, Stat::default()));
    }
    for (path, node) in &before {
        assert_eq!(tree.get(path), Some(node));
    }
    let after = plan_import(&tree).expect("an import plan");
    assert!(after.is_imported && after.writes.is_empty());
    let brokers = after.image.brokers();
    assert_eq!(brokers.len(), 3);
    assert!(brokers.values().all(|broker| broker.fenced));
}

#[test]
fn running_or_migrating_cluster_is_rejected() {
    let mut tree = kafka_tree();
    put_znode(&mut tree, "/brokers/ids/2", "{}");
    put_znode(
        &mut tree,
        "/controller",
        r#"{"version":2,"brokerid":2,"timestamp":"1","kraftControllerEpoch":-1}"#,
    );
    put_znode(&mut tree, "/migration", "{}");
    let blockers = import_blockers(&tree);
    let paths: Vec<_> = blockers.iter().map(|it| it.path.as_str()).collect();
    assert_eq!(paths, ["/brokers/ids/2", "/controller", "/migration"]);
    assert!(
        blockers[0]
            .reason
            .contains("broker 2 is running: stop every broker")
    );
    assert!(blockers[1].reason.contains("broker 2 is the controller"));
}

/// Test cases: a znode path, its invalid data, and a fragment of the expected message.
const MALFORMED_ZNODES: [(&str, &str, &str); 30] = [
    ("/cluster/id", "", "valid JSON"),
    ("/cluster/id", r#"{"version":"1"}"#, "\"id\" is missing"),
    ("/cluster/id", r#"{"version":"2","id":"x"}"#, "only 1 to 1"),
    ("/controller_epoch", "", "not an epoch"),
    ("/controller_epoch", "-3", "not an epoch"),
    ("/controller_epoch", "99999999999", "not an epoch"),
    ("/latest_producer_id_block", "{", "valid JSON"),
    (
        "/latest_producer_id_block",
        r#"{"version":1,"block_end":"9223372036854775807"}"#,
        "not a producer id",
    ),
    (
        "/latest_producer_id_block",
        r#"{"version":4,"block_end":"9"}"#,
        "only 1 to 1",
    ),
    ("/brokers/topics/orders", "\u{0}", "valid JSON"),
    (
        "/brokers/topics/orders",
        r#"{"version":2,"partitions":{"0":[1]}}"#,
        "2.8",
    ),
    ("/brokers/topics/orders", r#"{"version":9}"#, "only 1 to 3"),
    (
        "/brokers/topics/orders",
        r#"{"version":3,"topic_id":"eWv0zwh2S7ONK7bADjR8rg","partitions":[]}"#,
        "not an object",
    ),
    (
        "/brokers/topics/orders",
        r#"{"version":3,"topic_id":"eWv0zwh2S7ONK7bADjR8rg","partitions":{"-1":[]}}"#,
        "not a partition",
    ),
    (
        "/brokers/topics/orders",
        r#"{"version":3,"topic_id":"eWv0zwh2S7ONK7bADjR8rg","partitions":{"0":[2],"2":[2]}}"#,
        "partition 1 is missing",
    ),
    (
        "/brokers/topics/orders",
        r#"{"version":3,"topic_id":"eWv0zwh2S7ONK7bADjR8rg","partitions":{"0":[2,2]}}"#,
        "names a broker twice",
    ),
    (
        "/brokers/topics/orders",
        r#"{"version":3,"topic_id":"eWv0zwh2S7ONK7bADjR8rg","partitions":{"0":[]}}"#,
        "no replica",
    ),
    (
        "/brokers/topics/orders/partitions/1/state",
        "null",
        "null, not a JSON object",
    ),
    (
        "/brokers/topics/orders/partitions/1/state",
        r#"{"version":2}"#,
        "only 1 to 1",
    ),
    (
        "/brokers/topics/orders/partitions/1/state",
        r#"{"version":1,"leader":1,"leader_epoch":0,"controller_epoch":9,"isr":[1]}"#,
        "epoch 9",
    ),
    (
        "/brokers/topics/orders/partitions/1/state",
        r#"{"version":1,"leader":1,"leader_epoch":0,"controller_epoch":1,"isr":[7]}"#,
        "broker 7, which is not a replica",
    ),
    (
        "/brokers/topics/orders/partitions/1/state",
        r#"{"version":1,"leader":1,"leader_epoch":0,"controller_epoch":1,"isr":[]}"#,
        "is empty",
    ),
    (
        "/brokers/topics/orders/partitions/1/state",
        r#"{"version":1,"leader":1,"leader_epoch":0,"controller_epoch":1,"isr":[2]}"#,
        "not in \"isr\"",
    ),
    (
        "/brokers/topics/orders/partitions/1/state",
        r#"{"version":1,"leader":1e99,"leader_epoch":0,"controller_epoch":1,"isr":[2]}"#,
        "\"leader\" is",
    ),
    (
        "/config/topics/orders",
        r#"{"version":1,"config":{"retention.ms":5}}"#,
        "not a string",
    ),
    (
        "/config/brokers/<default>",
        r#"{"version":1}"#,
        "\"config\" is missing",
    ),
    (
        "/kafka-acl/Topic/orders",
        r#"{"version":1,"acls":[{"principal":"User:a","permissionType":"Deny","operation":"Fly","host":"*"}]}"#,
        "\"operation\" of an ACL is \"Fly\"",
    ),
    (
        "/kafka-acl-extended/prefixed/Moon/a",
        r#"{"version":1,"acls":[]}"#,
        "type of resources \"Moon\"",
    ),
    (
        "/config/users/alice",
        r#"{"version":1,"config":{"SCRAM-SHA-256":"salt=AAAA"}}"#,
        "no \"iterations\"",
    ),
    (
        "/config/clients/a",
        r#"{"version":1,"config":{"producer_byte_rate":"NaN"}}"#,
        "not a positive number",
    ),
];

#[test]
fn malformed_or_missing_znode_is_reported_with_path_and_reason() {
    for (path, data, reason) in MALFORMED_ZNODES {
        let mut tree = kafka_tree();
        put_znode(&mut tree, path, data);
        let blockers = import_blockers(&tree);
        assert!(
            blockers
                .iter()
                .any(|it| it.path == path && it.reason.contains(reason)),
            "{path} {data}: {blockers:?}"
        );
    }
    let required = [
        "/cluster/id",
        "/controller_epoch",
        "/brokers/ids",
        "/brokers/topics",
        "/brokers/topics/orders/partitions/1/state",
    ];
    for path in required {
        let mut tree = kafka_tree();
        tree.remove(path);
        let blockers = import_blockers(&tree);
        assert!(
            blockers
                .iter()
                .any(|it| it.path == path && it.reason.contains("missing")),
            "{path}: {blockers:?}"
        );
    }
    assert!(!import_blockers(&ZnodeTree::new()).is_empty());
}

#[test]
fn all_blockers_are_reported_together() {
    let mut tree = kafka_tree();
    put_znode(&mut tree, "/brokers/topics/orders", "{}");
    put_znode(
        &mut tree,
        "/brokers/topics/__consumer_offsets/partitions/0/state",
        "[]",
    );
    put_znode(
        &mut tree,
        "/brokers/topics/__consumer_offsets/partitions/3/state",
        "[]",
    );
    assert_eq!(import_blockers(&tree).len(), 3);
}

#[test]
fn skipped_znodes_are_counted() {
    let mut tree = kafka_tree();
    for path in [
        "/mine",
        "/delegation_token",
        "/delegation_token/tokens",
        "/delegation_token/tokens/a",
        "/delegation_token/tokens/b",
    ] {
        put_znode(&mut tree, path, "{}");
    }
    put_znode(&mut tree, "/admin/reassign_partitions", "{\"version\":1}");
    put_znode(&mut tree, "/admin/delete_topics/orders", "");
    let tokens = tree.get_mut("/delegation_token/tokens");
    tokens.expect("it is there").1.child_count = 2;
    let plan = plan_import(&tree).expect("no import blockers");
    let skipped: Vec<_> = plan
        .skipped
        .iter()
        .map(|it| (it.path.as_str(), it.count))
        .collect();
    assert_eq!(
        skipped,
        [
            ("/delegation_token/tokens", 2),
            ("/admin/reassign_partitions", 1),
            ("/mine", 1)
        ]
    );
    assert_eq!(plan.pending_deletions, ["orders"]);
    assert!(plan.image.topic("orders").is_none());
    ignore_deletion_markers(&mut tree);
    let plan = plan_import(&tree).expect("no import blockers");
    assert!(plan.pending_deletions.is_empty() && plan.image.topic("orders").is_some());
}

#[test]
fn random_corruption_never_panics() {
    let original = kafka_tree();
    let paths: Vec<String> = original.keys().cloned().collect();
    let mut random = Random::new(7);
    let mut below = |count: usize| {
        let index = random.below(u64::try_from(count.max(1)).expect("small"));
        usize::try_from(index).expect("small")
    };
    for _ in 0..4_000 {
        let mut tree = original.clone();
        let path = &paths[below(paths.len())];
        let node = tree.get_mut(path).expect("it is there");
        let mut data = node.0.to_vec();
        match below(4) {
            0 => data.truncate(below(data.len())),
            1 if !data.is_empty() => {
                let at = below(data.len());
                data[at] = u8::try_from(below(256)).expect("a byte");
            }
            2 => data.extend_from_slice(b"}"),
            _ => data = original[&paths[below(paths.len())]].0.to_vec(),
        }
        node.0 = data.into();
        if let Err(blockers) = plan_import(&tree) {
            assert!(
                blockers
                    .iter()
                    .all(|it| it.path.starts_with('/') && !it.reason.is_empty())
            );
        }
    }
}

#[test]
fn partition_without_leader_may_have_empty_isr() {
    let mut tree = kafka_tree();
    let state = r#"{"version":1,"leader":-1,"leader_epoch":0,"controller_epoch":1,"isr":[]}"#;
    put_znode(
        &mut tree,
        "/brokers/topics/orders/partitions/1/state",
        state,
    );
    assert!(plan_import(&tree).is_ok());
}
