//! Tests that shared znodes are read and written in the format of Kafka 3.9.

use environment::{Stat, Write};
use environment_sim::Random;
use metadata::records::{AccessControlEntryRecord, EntityData, UserScramCredentialRecord};
use metadata::{Image, Record, replay};
use serde_json::{Value, json};
use types::Offset;

use super::super::tests::read_tree;
use super::super::{ExistingPaths, ImageChange, plan_writes};
use super::*;

const EPOCH: ControllerEpoch = ControllerEpoch(3);
/// A SCRAM credential as `kafka-configs.sh` writes it.
const CREDENTIAL: &str = "salt=MWx2NHBmbnBsZ2VnbXpsZGU5NGZ4dWJyaw==,\
                          stored_key=dGhlIHN0b3JlZCBrZXk=,server_key=dGhlIHNlcnZlciBrZXk=,\
                          iterations=4096";

fn cache_of(nodes: &[(&str, &str)]) -> ZnodeCache {
    let stat = Stat {
        version: 4,
        ..Stat::default()
    };
    let nodes = nodes.iter();
    nodes
        .map(|(path, data)| ((*path).to_owned(), ((*data).to_owned().into(), stat)))
        .collect()
}

fn image(records: &[Record]) -> Image {
    let (image, _) = replay(&Image::empty(), Offset::ZERO, EPOCH, records).expect("consistent");
    image
}

/// Returns the path and data of each write that `records` cause in the tree `before`.
fn planned_writes(before: &ZnodeCache, records: &[Record]) -> Result<Vec<(String, Value)>, String> {
    let existing = read_tree(before, EPOCH).expect("readable").records;
    let before_image = image(&existing);
    let at = before_image.position().offset.next();
    let (after, delta) = replay(&before_image, at, EPOCH, records).expect("consistent");
    let change = ImageChange {
        before: &before_image,
        after: &after,
        delta: &delta,
        records,
        remaining: &[],
        incomplete_topic: None,
        epoch: EPOCH,
        shared: &SharedZnodes::from_cache(before),
    };
    let planned = plan_writes(&change, &ExistingPaths::new())?;
    let json = |data: &[u8]| match serde_json::from_slice(data) {
        Ok(json) => json,
        Err(_) => Value::from(String::from_utf8_lossy(data).into_owned()),
    };
    let writes = planned.writes.iter().map(|write| match write {
        Write::Create { path, data, .. } | Write::CreateSequential { path, data } => {
            (path.clone(), json(data))
        }
        Write::Set {
            path,
            data,
            version,
        } => {
            assert_eq!(*version, Some(4), "the version that was read");
            (path.clone(), json(data))
        }
        Write::Delete { path, .. } | Write::Check { path, .. } => (path.clone(), Value::Null),
    });
    Ok(writes.collect())
}

fn acl(name: &str, pattern_type: i8, principal: &str) -> AccessControlEntryRecord {
    AccessControlEntryRecord {
        id: Uuid::from_u128(500),
        resource_type: 5,
        resource_name: name.into(),
        pattern_type,
        principal: principal.into(),
        host: "10.0.0.1".into(),
        operation: 8,
        permission_type: 3,
    }
}

#[test]
fn acls_written_by_kafka_are_read() {
    let kafka_cache = cache_of(&[
        ("/kafka-acl/TransactionalId", ""),
        (
            "/kafka-acl/Topic/orders",
            r#"{"version":1,"acls":[{"principal":"User:CN=a","permissionType":"Deny","operation":"DescribeConfigs","host":"*"},
                {"principal":"User:b","permissionType":"Allow","operation":"ALL","host":"10.0.0.1"}]}"#,
        ),
        (
            "/kafka-acl-extended/prefixed/TransactionalId/bill",
            r#"{"version":1,"acls":[{"principal":"User:*","permissionType":"Allow","operation":"Describe","host":"10.0.0.1"}]}"#,
        ),
    ]);
    let records = read_tree(&kafka_cache, EPOCH).expect("readable").records;
    let numbers = records.iter().map(|record| match record {
        Record::AccessControlEntry(it) => (
            (it.resource_type, it.pattern_type, it.resource_name.as_str()),
            (it.principal.as_str(), it.host.as_str()),
            (it.operation, it.permission_type),
        ),
        other => panic!("unexpected record: {other:?}"),
    });
    let numbers: Vec<_> = numbers.collect();
    assert_eq!(
        numbers,
        [
            ((5, 4, "bill"), ("User:*", "10.0.0.1"), (8, 3)),
            ((2, 3, "orders"), ("User:CN=a", "*"), (10, 2)),
            ((2, 3, "orders"), ("User:b", "10.0.0.1"), (2, 3)),
        ]
    );
    assert_eq!(
        image(&records)
            .security_and_quotas()
            .access_control_entries
            .len(),
        3,
        "each ACL has a unique ID"
    );
}

#[test]
fn acls_are_written_in_kafka_format_with_notification() {
    let one = json!({"principal": "User:a", "permissionType": "Allow", "operation": "Describe",
        "host": "10.0.0.1"});
    let content = json!({"version": 1, "acls": [one]});
    let records = [
        acl("bill", 4, "User:a").into(),
        acl("x", 3, "User:a").into(),
    ];
    let records = records.map(|record: Record| vec![record]);
    let [prefixed, literal] = records.map(|records| planned_writes(&ZnodeCache::new(), &records));
    let event = json!({"version": 1, "resourceType": "TRANSACTIONAL_ID", "name": "bill",
        "patternType": "PREFIXED"});
    assert_eq!(
        prefixed.expect("records can be stored"),
        [
            (
                "/kafka-acl-extended/prefixed/TransactionalId/bill".to_owned(),
                content.clone()
            ),
            ("/kafka-acl-extended-changes/acl_changes_".to_owned(), event),
        ]
    );
    assert_eq!(
        literal.expect("records can be stored"),
        [
            ("/kafka-acl/TransactionalId/x".to_owned(), content),
            (
                "/kafka-acl-changes/acl_changes_".to_owned(),
                json!("TRANSACTIONAL_ID:x")
            ),
        ]
    );
    for name in ["a/b", "..", "", "a\u{7f}", "🦀"] {
        let rejected = planned_writes(&ZnodeCache::new(), &[acl(name, 3, "User:a").into()]);
        let reason = rejected.expect_err("invalid znode name");
        assert!(reason.contains("ZooKeeper cannot store an ACL"), "{reason}");
    }
}

#[test]
fn malformed_znode_is_not_overwritten() {
    let path = "/kafka-acl/TransactionalId/x";
    let corrupt = cache_of(&[(path, r#"{"version":2}"#)]);
    assert!(read_tree(&corrupt, EPOCH).is_err());
    let shared = SharedZnodes::from_cache(&corrupt);
    let records = [acl("x", 3, "User:a").into()];
    let reason = rejection_reason(&records, &Image::empty(), &shared).expect("refused");
    assert!(
        reason.contains(path) && reason.contains("only 1 to 1"),
        "{reason}"
    );
    let mut plan = SharedPlan::new(&shared);
    let after = image(&records);
    for subject in affected_subjects(&records, &after).expect("known") {
        let put = plan.update_znode(&subject, after.security_and_quotas());
        assert!(put.is_err() && plan.writes.is_empty());
    }
}

#[test]
fn updating_user_znode_preserves_unknown_config_keys() {
    let data = json!({"version": 1,
        "config": {"SCRAM-SHA-256": CREDENTIAL, "producer_byte_rate": "1024", "other": "x"}});
    let kafka_cache = cache_of(&[("/config/users/CN%3Da", &data.to_string())]);
    let records = read_tree(&kafka_cache, EPOCH).expect("readable").records;
    let [
        Record::UserScramCredential(credential),
        Record::ClientQuota(quota),
    ] = records.as_slice()
    else {
        panic!("{records:?}");
    };
    assert_eq!(
        (credential.name.as_str(), credential.iterations),
        ("CN=a", 4096)
    );
    assert_eq!(&*credential.stored_key, b"the stored key");
    assert_eq!(
        (quota.key.as_str(), quota.value),
        ("producer_byte_rate", 1024.0)
    );

    let removal = metadata::records::RemoveUserScramCredentialRecord {
        name: "CN=a".into(),
        mechanism: 1,
    };
    let changed = metadata::records::ClientQuotaRecord {
        key: "request_percentage".into(),
        value: 50.0,
        ..quota.clone()
    };
    let written = planned_writes(&kafka_cache, &[removal.into(), changed.into()])
        .expect("records can be stored");
    let config = json!({"producer_byte_rate": "1024", "request_percentage": "50.0", "other": "x"});
    assert_eq!(
        written,
        [
            (
                "/config/users/CN%3Da".to_owned(),
                json!({"version": 1, "config": config})
            ),
            (
                "/config/changes/config_change_".to_owned(),
                json!({"version": 2, "entity_path": "users/CN%3Da"})
            ),
        ]
    );
}

#[test]
fn parent_znodes_are_created_and_deleted_with_user_client_quota() {
    let quota = |remove| {
        let part = |kind: &str, name: Option<&str>| EntityData {
            entity_type: kind.into(),
            entity_name: name.map(Into::into),
        };
        Record::from(metadata::records::ClientQuotaRecord {
            entity: vec![part("user", Some("a")), part("client-id", None)],
            key: "consumer_byte_rate".into(),
            value: 5.0,
            remove,
        })
    };
    let paths = |written: Vec<(String, Value)>| -> Vec<String> {
        written.into_iter().map(|(path, _)| path).collect()
    };
    let created =
        paths(planned_writes(&ZnodeCache::new(), &[quota(false)]).expect("records can be stored"));
    let notification = "/config/changes/config_change_";
    let expected = [
        "/config/users/a",
        "/config/users/a/clients",
        "/config/users/a/clients/<default>",
        notification,
    ];
    assert_eq!(created, expected);
    let cache = cache_of(&[
        ("/config/users/a", ""),
        ("/config/users/a/clients", ""),
        (
            "/config/users/a/clients/<default>",
            r#"{"version":1,"config":{"consumer_byte_rate":"5"}}"#,
        ),
    ]);
    let deleted = paths(planned_writes(&cache, &[quota(true)]).expect("records can be stored"));
    let expected = [
        "/config/users/a/clients/<default>",
        "/config/users/a/clients",
        "/config/users/a",
        notification,
    ];
    assert_eq!(deleted, expected);
}

#[test]
fn legacy_user_znodes_are_migrated_to_kafka_paths() {
    let user = |salt: &'static str| UserScramCredentialRecord {
        name: "alice".into(),
        mechanism: 1,
        salt: salt.as_bytes().into(),
        stored_key: "the stored key".as_bytes().into(),
        server_key: "the server key".as_bytes().into(),
        iterations: 4096,
    };
    let newer = content::encode_record(&user("newer").into()).expect("encoded");
    let newer = String::from_utf8(newer.to_vec()).expect("text");
    let data = json!({"version": 1, "config": {"SCRAM-SHA-256": CREDENTIAL}}).to_string();
    let old = "/highwater/security/scram:1:alice";
    let before = cache_of(&[("/config/users/alice", &data), (old, &newer)]);
    let records = read_tree(&before, EPOCH).expect("readable").records;
    let image = image(&records);
    let credentials = &image.security_and_quotas().scram_credentials;
    let credential = credentials.get(&("alice".into(), 1)).expect("she is there");
    assert_eq!(
        &*credential.salt, b"newer",
        "the legacy znode takes precedence"
    );
    let mut shared = SharedZnodes::from_cache(&before);
    let parts = super::super::migrate_legacy_security_znodes(&before, &image, &shared);
    parts.iter().for_each(|part| shared.apply(&part.shared));
    let written: Vec<_> = parts.iter().flat_map(|part| &part.writes).collect();
    let paths: Vec<_> = written.iter().map(|write| write.path()).collect();
    let expected = ["/config/users/alice", "/config/changes/config_change_", old];
    assert_eq!(paths, expected);
    let moved = shared.get("/config/users/alice").expect("it is there");
    let again = reconcile_znode(
        "/config/users/alice",
        &moved.data,
        image.security_and_quotas(),
        &mut AclIdGenerator::new(EPOCH),
    );
    assert_eq!(again, Ok(Vec::new()));
}

pub(in crate::zookeeper::znodes) fn random_entity(random: &mut Random) -> Vec<EntityData> {
    let all = [
        &["user", "client-id"][..],
        &["client-id"],
        &["ip"],
        &["user"],
    ];
    let kinds = all[usize::try_from(random.below(4)).expect("small")];
    let part = |kind: &&str| EntityData {
        entity_type: (*kind).into(),
        entity_name: (random.below(2) == 0).then(|| "a/name".into()),
    };
    kinds.iter().map(part).collect()
}
