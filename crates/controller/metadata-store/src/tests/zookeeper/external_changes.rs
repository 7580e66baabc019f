//! Tests for ACL changes that external tools make while a controller is active.

use std::time::Duration;

use bytes::Bytes;
use environment::Write;
use metadata::Record;
use metadata::records::AccessControlEntryRecord;
use types::{ControllerEpoch, Uuid};

use super::{ZookeeperCluster, outcome_of, reported_records, wait_for_controller};
use crate::tests::{TestCluster, campaign_all};
use crate::{Store as _, StoreEvent, Ticket};

const ORDERS: &str = "/kafka-acl/Topic/orders";

fn create(path: &str, data: String) -> Write {
    Write::Create {
        path: format!("/a/chroot{path}"),
        data: data.into(),
        ephemeral: false,
    }
}

fn entries(principals: &[&str]) -> String {
    let entries = principals.iter().map(|principal| {
        format!(r#"{{"principal":"{principal}","permissionType":"Allow","operation":"Read","host":"*"}}"#)
    });
    let entries: Vec<_> = entries.collect();
    format!(r#"{{"version":1,"acls":[{}]}}"#, entries.join(","))
}

fn acl(principal: &str) -> Record {
    AccessControlEntryRecord {
        id: Uuid::from_u128(u128::from(principal.len() as u64) + 500),
        resource_type: 2,
        resource_name: "orders".into(),
        pattern_type: 3,
        principal: principal.into(),
        host: "*".into(),
        operation: 3,
        permission_type: 3,
    }
    .into()
}

/// Returns the principals of the ACLs that an instance has reported.
fn allowed_principals(instances: &ZookeeperCluster, instance: usize) -> Vec<String> {
    let mut entries = Vec::new();
    for record in reported_records(&instances.events[instance]) {
        match record {
            Record::AccessControlEntry(entry) => entries.push(entry),
            Record::RemoveAccessControlEntry(removal) => {
                entries.retain(|entry| entry.id != removal.id);
            }
            _ => {}
        }
    }
    let mut principals: Vec<_> = entries.iter().map(|it| it.principal.to_string()).collect();
    principals.sort();
    principals
}

impl ZookeeperCluster {
    fn write_externally(&mut self, writes: &[Write]) {
        let now = self.now.instant;
        let written = self.zookeeper.write_as_operator(now, writes);
        written.unwrap_or_else(|error| panic!("{error}: {writes:?}"));
    }

    fn set_orders_acls(&mut self, principals: &[&str]) {
        let set = Write::Set {
            path: format!("/a/chroot{ORDERS}"),
            data: entries(principals).into(),
            version: None,
        };
        self.write_externally(&[set]);
    }

    /// Starts a controller and creates the ACLs of one topic, as Kafka's tools would.
    fn with_acls(seed: u64) -> (Self, ControllerEpoch) {
        let mut instances = Self::without_faults(1, seed);
        campaign_all(&mut instances);
        let (_, epoch) = wait_for_controller(&mut instances, ControllerEpoch(0));
        instances.write_externally(&[
            create("/kafka-acl", String::new()),
            create("/kafka-acl/Topic", String::new()),
            create(ORDERS, entries(&["User:a", "User:b"])),
        ]);
        instances.advance(Duration::from_secs(1));
        (instances, epoch)
    }

    fn has_lost_leadership(&self) -> bool {
        let mut events = self.events[0].iter();
        events.any(|event| matches!(event, StoreEvent::LeadershipLost { .. }))
    }
}

#[test]
fn external_change_is_reported_and_not_overwritten() {
    let (mut instances, epoch) = ZookeeperCluster::with_acls(1);
    assert_eq!(allowed_principals(&instances, 0), ["User:a", "User:b"]);
    instances.set_orders_acls(&["User:b"]);
    instances.advance(Duration::from_secs(1));
    assert_eq!(allowed_principals(&instances, 0), ["User:b"]);
    instances.commit(0, epoch, Ticket(1), vec![acl("User:new")]);
    instances.advance(Duration::from_secs(1));
    let (data, stat) = instances.znode(ORDERS).expect("it is there");
    let data = String::from_utf8_lossy(&data).into_owned();
    assert!(!data.contains("User:a") && data.contains("User:b") && data.contains("User:new"));
    assert_eq!(stat.version, 2);
    let path = format!("/a/chroot{ORDERS}");
    let version = None;
    instances.write_externally(&[Write::Delete { path, version }]);
    instances.advance(Duration::from_secs(1));
    assert_eq!(allowed_principals(&instances, 0), [""; 0]);
    assert!(!instances.has_lost_leadership(), "there was no failover");
}

#[test]
fn concurrent_external_change_wins_and_commit_can_be_retried() {
    let (mut instances, epoch) = ZookeeperCluster::with_acls(2);
    instances.commit(0, epoch, Ticket(1), vec![acl("User:new")]);
    instances.set_orders_acls(&["User:b"]);
    let (_, newer) = wait_for_controller(&mut instances, epoch);
    let cut = StoreEvent::PartiallyCommitted {
        ticket: Ticket(1),
        records: 0,
    };
    assert_eq!(outcome_of(&instances.events[0], Ticket(1)), Some(cut));
    assert_eq!(allowed_principals(&instances, 0), ["User:b"]);
    instances.commit(0, newer, Ticket(2), vec![acl("User:new")]);
    instances.advance(Duration::from_secs(1));
    assert_eq!(allowed_principals(&instances, 0), ["User:b", "User:new"]);
}

#[test]
fn changes_made_while_disconnected_are_found_on_reconnect() {
    let (mut instances, _) = ZookeeperCluster::with_acls(3);
    let (now, client) = (instances.now.instant, instances.client(0));
    instances
        .zookeeper
        .partition(now, client, now + Duration::from_secs(2));
    instances.set_orders_acls(&["User:c"]);
    instances.write_externally(&[create("/kafka-acl/Topic/*", entries(&["User:d"]))]);
    instances.advance(Duration::from_secs(5));
    assert_eq!(allowed_principals(&instances, 0), ["User:c", "User:d"]);
    let (now, client) = (instances.now.instant, instances.client(0));
    instances
        .zookeeper
        .partition(now, client, now + Duration::from_secs(2));
    let path = format!("/a/chroot{ORDERS}");
    instances.write_externally(&[Write::Delete {
        path,
        version: None,
    }]);
    instances.advance(Duration::from_secs(5));
    assert_eq!(allowed_principals(&instances, 0), ["User:d"]);
    assert!(!instances.has_lost_leadership(), "the session survived");
}

#[test]
fn corrupt_acl_znode_keeps_previous_acls_and_rejects_updates() {
    let (mut instances, _) = ZookeeperCluster::with_acls(4);
    instances.set_znode(ORDERS, r#"{"version":1,"acls":[{"principal":"User:a"}]}"#);
    instances.advance(Duration::from_secs(1));
    assert_eq!(allowed_principals(&instances, 0), ["User:a", "User:b"]);
    let reason = instances.instances[0].rejection_reason(&[acl("User:new")]);
    let reason = reason.expect("refused");
    assert!(reason.contains(ORDERS), "{reason}");
    instances.set_orders_acls(&["User:b"]);
    instances.advance(Duration::from_secs(1));
    assert_eq!(allowed_principals(&instances, 0), ["User:b"]);
    assert_eq!(
        instances.instances[0].rejection_reason(&[acl("User:new")]),
        None
    );
}

#[test]
fn notifications_are_retained_for_15_minutes_then_deleted() {
    let (mut instances, epoch) = ZookeeperCluster::with_acls(5);
    instances.commit(0, epoch, Ticket(1), vec![acl("User:new")]);
    instances.advance(Duration::from_secs(15 * 60));
    let path = "/kafka-acl-changes/acl_changes_0000000000";
    let (data, _) = instances.znode(path).expect("notification is retained");
    assert_eq!(data, Bytes::from_static(b"TOPIC:orders"));
    instances.advance(Duration::from_secs(30 * 60));
    assert_eq!(instances.znode(path), None);
}
// RENAME all instances cluster
// RENAME all cut rejected
