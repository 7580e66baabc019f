//! ACLs that leave the brokers' principal with `ClusterAction` and nothing else.

use codec::Frame;
use protocol::messages::create_acls::{AclCreation, CreateAclsRequest};

use super::wire::encode;

// Kafka's codes for resource types, pattern types, operations and permission types.
const TOPIC: i8 = 2;
const GROUP: i8 = 3;
const CLUSTER: i8 = 4;
const TRANSACTIONAL_ID: i8 = 5;
const LITERAL: i8 = 3;
const PREFIXED: i8 = 4;
const ALL: i8 = 2;
const CLUSTER_ACTION: i8 = 9;
const ALLOW: i8 = 3;

/// A wildcard would also cover the guarded topic, whose permission must be revocable.
const TOPIC_PREFIXES: [&str; 5] = ["t", "ledger", "compacted", "re", "__"];

/// Builds one request for all ACLs, so that they take effect together. A resource with an ACL for
/// the clients is closed to the brokers despite `allow.everyone.if.no.acl.found`.
pub(super) fn create_request() -> Frame {
    let for_clients = |resource_type, name: &str, resource_pattern_type| AclCreation {
        resource_type,
        resource_name: name.into(),
        resource_pattern_type,
        principal: "User:client".into(),
        host: "*".into(),
        operation: ALL,
        permission_type: ALLOW,
    };
    let cluster = for_clients(CLUSTER, "kafka-cluster", LITERAL);
    let mut creations = vec![
        AclCreation {
            principal: "User:broker".into(),
            operation: CLUSTER_ACTION,
            ..cluster.clone()
        },
        cluster,
        for_clients(GROUP, "*", LITERAL),
        for_clients(TRANSACTIONAL_ID, "*", LITERAL),
    ];
    creations.extend(TOPIC_PREFIXES.map(|prefix| for_clients(TOPIC, prefix, PREFIXED)));
    encode(&CreateAclsRequest { creations })
}
