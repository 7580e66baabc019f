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

fn create_write(path: &str, data: String) -> Write {
    Write::Create {
        path: format!("/a/chroot{path}"),
        data: data.into(),
        ephemeral: false,
    }
}

fn acl_json(principals: &[&str]) -> String {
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
fn allowed_principals(cluster: &ZookeeperCluster, instance: usize) -> Vec<String> {
    let mut entries = Vec::new();
    for record in reported_records(&cluster.events[instance]) {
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
            data: acl_json(principals).into(),
            version: None,
        };
        self.write_externally(&[set]);
    }

    /// Starts a controller and creates the ACLs of one topic, as Kafka's tools would.
    fn with_acls(seed: u64) -> (Self, ControllerEpoch) {
        let mut cluster = Self::without_faults(1, seed);
        campaign_all(&mut cluster);
        let (_, epoch) = wait_for_controller(&mut cluster, ControllerEpoch(0));
        cluster.write_externally(&[
            create_write("/kafka-acl", String::new()),
            create_write("/kafka-acl/Topic", String::new()),
            create_write(ORDERS, acl_json(&["User:a", "User:b"])),
        ]);
        cluster.advance(Duration::from_secs(1));
        (cluster, epoch)
    }

    fn has_lost_leadership(&self) -> bool {
        let mut events = self.events[0].iter();
        events.any(|event| matches!(event, StoreEvent::LeadershipLost { .. }))
    }
}

#[test]
fn external_acl_change_is_not_overwritten_by_later_commit() {
    let (mut cluster, epoch) = ZookeeperCluster::with_acls(1);
    assert_eq!(allowed_principals(&cluster, 0), ["User:a", "User:b"]);
    cluster.set_orders_acls(&["User:b"]);
    cluster.advance(Duration::from_secs(1));
    assert_eq!(allowed_principals(&cluster, 0), ["User:b"]);
    cluster.commit(0, epoch, Ticket(1), vec![acl("User:new")]);
    cluster.advance(Duration::from_secs(1));
    let (data, stat) = cluster.znode(ORDERS).expect("it is there");
    let data = String::from_utf8_lossy(&data).into_owned();
    assert!(!data.contains("User:a") && data.contains("User:b") && data.contains("User:new"));
    assert_eq!(stat.version, 2);
    let path = format!("/a/chroot{ORDERS}");
    let version = None;
    cluster.write_externally(&[Write::Delete { path, version }]);
    cluster.advance(Duration::from_secs(1));
    assert_eq!(allowed_principals(&cluster, 0), [""; 0]);
    assert!(!cluster.has_lost_leadership(), "there was no failover");
}

#[test]
fn commit_that_conflicts_with_external_change_can_be_retried() {
    let (mut cluster, epoch) = ZookeeperCluster::with_acls(2);
    cluster.commit(0, epoch, Ticket(1), vec![acl("User:new")]);
    cluster.set_orders_acls(&["User:b"]);
    let (_, newer) = wait_for_controller(&mut cluster, epoch);
    let rejected = StoreEvent::PartiallyCommitted {
        ticket: Ticket(1),
        records: 0,
    };
    assert_eq!(outcome_of(&cluster.events[0], Ticket(1)), Some(rejected));
    assert_eq!(allowed_principals(&cluster, 0), ["User:b"]);
    cluster.commit(0, newer, Ticket(2), vec![acl("User:new")]);
    cluster.advance(Duration::from_secs(1));
    assert_eq!(allowed_principals(&cluster, 0), ["User:b", "User:new"]);
}

#[test]
fn changes_made_while_disconnected_are_found_on_reconnect() {
    let (mut cluster, _) = ZookeeperCluster::with_acls(3);
    let (now, client) = (cluster.now.instant, cluster.client(0));
    cluster
        .zookeeper
        .partition(now, client, now + Duration::from_secs(2));
    cluster.set_orders_acls(&["User:c"]);
    cluster.write_externally(&[create_write("/kafka-acl/Topic/*", acl_json(&["User:d"]))]);
    cluster.advance(Duration::from_secs(5));
    assert_eq!(allowed_principals(&cluster, 0), ["User:c", "User:d"]);
    let (now, client) = (cluster.now.instant, cluster.client(0));
    cluster
        .zookeeper
        .partition(now, client, now + Duration::from_secs(2));
    let path = format!("/a/chroot{ORDERS}");
    cluster.write_externally(&[Write::Delete {
        path,
        version: None,
    }]);
    cluster.advance(Duration::from_secs(5));
    assert_eq!(allowed_principals(&cluster, 0), ["User:d"]);
    assert!(!cluster.has_lost_leadership(), "the session survived");
}

#[test]
fn previous_acls_stay_in_effect_when_acl_znode_is_corrupt() {
    let (mut cluster, _) = ZookeeperCluster::with_acls(4);
    cluster.set_znode(ORDERS, r#"{"version":1,"acls":[{"principal":"User:a"}]}"#);
    cluster.advance(Duration::from_secs(1));
    assert_eq!(allowed_principals(&cluster, 0), ["User:a", "User:b"]);
    let reason = cluster.instances[0].rejection_reason(&[acl("User:new")]);
    let reason = reason.expect("refused");
    assert!(reason.contains(ORDERS), "{reason}");
    cluster.set_orders_acls(&["User:b"]);
    cluster.advance(Duration::from_secs(1));
    assert_eq!(allowed_principals(&cluster, 0), ["User:b"]);
    assert_eq!(
        cluster.instances[0].rejection_reason(&[acl("User:new")]),
        None
    );
}

#[test]
fn notifications_are_retained_for_15_minutes_then_deleted() {
    let (mut cluster, epoch) = ZookeeperCluster::with_acls(5);
    cluster.commit(0, epoch, Ticket(1), vec![acl("User:new")]);
    cluster.advance(Duration::from_secs(15 * 60));
    let path = "/kafka-acl-changes/acl_changes_0000000000";
    let (data, _) = cluster.znode(path).expect("notification is retained");
    assert_eq!(data, Bytes::from_static(b"TOPIC:orders"));
    cluster.advance(Duration::from_secs(30 * 60));
    assert_eq!(cluster.znode(path), None);
}
