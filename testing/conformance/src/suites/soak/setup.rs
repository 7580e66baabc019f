//! Starts the cluster of the soak test: short background intervals, TLS, SASL and least-privilege
//! ACLs.

use std::sync::Arc;

use codec::Text;
use group_workload::{BROKER_SETTINGS, SHARE_BROKER_SETTINGS, STREAMS_BROKER_SETTINGS};
use protocol::messages::api_versions::ApiVersionsRequest;
use protocol::messages::create_acls::{AclCreation, CreateAclsRequest};
use rustls::ClientConfig;

use super::security::{self, CONSUMER_USER, PRODUCER_USER};
use super::topics::{
    INTERNAL_TOPICS, LEDGER, OFFSETS, Partition, QUEUE, TRACKED_TOPICS, TRANSACTIONS,
};
use super::{NODES, Store, TIMEOUT, audit};
use crate::Failure;
use crate::clients::transactor;
use crate::clients::wire::Connection;
use crate::harness::brokers::{BrokerKind, free_address};
use crate::harness::cluster::{Cluster, Layout, until};

/// Background intervals and delays that are set to 1, the smallest value that keeps them periodic.
const INTERVAL_SETTINGS: [&str; 13] = [
    "log.cleaner.backoff.ms",
    "log.initial.task.delay.ms",
    "log.retention.check.interval.ms",
    "log.segment.delete.delay.ms",
    "log.flush.scheduler.interval.ms",
    "replica.high.watermark.checkpoint.interval.ms",
    "highwater.scrub.interval.ms",
    "metadata.log.max.snapshot.interval.ms",
    "leader.imbalance.check.interval.seconds",
    "offsets.retention.check.interval.ms",
    "transaction.abort.timed.out.transaction.cleanup.interval.ms",
    "transaction.remove.expired.transaction.cleanup.interval.ms",
    "delegation.token.expiry.check.interval.ms",
];

const SETTINGS: [&str; 24] = [
    "min.insync.replicas=2",
    "auto.create.topics.enable=false",
    "log.cleaner.threads=2",
    "log.cleaner.min.cleanable.ratio=0",
    "log.cleaner.dedupe.buffer.size=4194304",
    "log.roll.ms=200",
    "log.flush.interval.ms=1000",
    "highwater.scrub.bytes.per.second=65536",
    "replica.alter.log.dirs.io.max.bytes.per.second=262144",
    "replica.fetch.backoff.ms=100",
    "initial.broker.registration.timeout.ms=600000",
    "highwater.balancer.mode=full",
    "highwater.balancer.interval.ms=200",
    "highwater.balancer.settle.ms=1000",
    "highwater.balancer.repair.after.ms=3000",
    "share.coordinator.state.topic.num.partitions=2",
    "share.coordinator.state.topic.prune.interval.ms=500",
    "share.coordinator.snapshot.update.records.per.snapshot=3",
    "remote.log.storage.system.enable=true",
    "remote.log.manager.task.interval.ms=50",
    "remote.log.manager.task.retry.backoff.max.ms=1000",
    "rlmm.config.remote.log.metadata.topic.num.partitions=2",
    "highwater.remote.keep.deleted.ms=1000",
    "highwater.remote.orphan.scan.interval.ms=5000",
];

// Resource types, pattern types, operations and the permission type, as the protocol encodes them.
const TOPIC: i8 = 2;
const GROUP: i8 = 3;
const CLUSTER: i8 = 4;
const TRANSACTIONAL_ID: i8 = 5;
const LITERAL: i8 = 3;
const PREFIXED: i8 = 4;
const READ: i8 = 3;
const WRITE: i8 = 4;
const CLUSTER_ACTION: i8 = 9;
const ALLOW: i8 = 3;

/// All ACLs. Brokers are not super users, and have only the permissions that they need.
const ACLS: [(&str, i8, i8, i8, &str); 8] = [
    ("node", CLUSTER_ACTION, CLUSTER, LITERAL, "kafka-cluster"),
    (PRODUCER_USER, WRITE, TOPIC, PREFIXED, "soak-"),
    (PRODUCER_USER, WRITE, TRANSACTIONAL_ID, PREFIXED, "soak-"),
    // The next two ACLs are required to commit offsets in a transaction.
    (PRODUCER_USER, READ, GROUP, PREFIXED, "soak-"),
    (PRODUCER_USER, READ, TOPIC, LITERAL, LEDGER.name),
    (CONSUMER_USER, READ, TOPIC, PREFIXED, "soak-"),
    (CONSUMER_USER, READ, GROUP, PREFIXED, "soak-"),
    // The producers of the share group's topic use the same user as its members.
    (CONSUMER_USER, WRITE, TOPIC, LITERAL, QUEUE.name),
];

/// The addresses and partitions of a started cluster. Addresses are indexed by node id.
#[derive(Debug)]
pub(super) struct Deployment {
    /// The SASL_SSL listeners, for applications and replication.
    pub(super) sasl_addresses: Vec<String>,
    /// Client TLS configuration that trusts the certificate of the SASL_SSL listeners.
    pub(super) tls: Arc<ClientConfig>,
    /// The plaintext listeners, whose anonymous user is a super user.
    pub(super) admin_addresses: Vec<String>,
    /// The two log directories of each node.
    pub(super) log_directories: Vec<[String; 2]>,
    /// The partitions of the tracked topics, the internal topics and [`QUEUE`].
    pub(super) partitions: Vec<Partition>,
    /// Whether the cluster has finalized `transaction.version` 2.
    pub(super) has_transactions_v2: bool,
}

/// Creates the directories of the cluster without starting its nodes.
pub(super) fn prepare(kind: &BrokerKind, store: Store) -> Result<Cluster, Failure> {
    let (mut layout, authorizer) = match store {
        Store::Quorum => (
            Layout::combined(NODES.len()),
            "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        ),
        Store::Zookeeper => (
            Layout::in_zookeeper(NODES.len(), 1),
            "kafka.security.authorizer.AclAuthorizer",
        ),
    };
    layout
        .settings
        .extend(INTERVAL_SETTINGS.map(|name| format!("{name}=1")));
    layout.settings.extend(SETTINGS.map(str::to_owned));
    let group_settings = [
        &BROKER_SETTINGS[..],
        &SHARE_BROKER_SETTINGS,
        &STREAMS_BROKER_SETTINGS,
    ]
    .concat();
    layout
        .settings
        .extend(group_settings.into_iter().map(str::to_owned));
    layout.settings.extend([
        format!("offsets.topic.num.partitions={}", OFFSETS.partitions),
        format!(
            "transaction.state.log.num.partitions={}",
            TRANSACTIONS.partitions
        ),
        format!("authorizer.class.name={authorizer}"),
        "super.users=User:ANONYMOUS;User:controller".to_owned(),
        // Until the brokers' own ACL exists, they need this setting to form a cluster.
        "allow.everyone.if.no.acl.found=true".to_owned(),
    ]);
    Cluster::prepare(kind, &layout)
}

/// Starts the nodes and creates the topics and ACLs. Then restarts the nodes so that they deny
/// everything that no ACL allows.
pub(super) fn start(cluster: &mut Cluster) -> Result<Deployment, Failure> {
    let (settings, tls) = security::prepare(cluster.dir())?;
    let mut deployment = Deployment {
        sasl_addresses: Vec::new(),
        tls,
        admin_addresses: Vec::new(),
        log_directories: Vec::new(),
        partitions: Vec::new(),
        has_transactions_v2: false,
    };
    let store = cluster.dir().join("tiered");
    std::fs::create_dir(&store).map_err(|error| error.to_string())?;
    for id in NODES {
        let (node, address) = (cluster.node(id)?, free_address()?.to_string());
        node.add_listener("SASL", &address)?;
        node.append_setting(&settings)?;
        node.append_setting(&format!("highwater.remote.url=file://{}", store.display()))?;
        let audit_log = node.dir().join(audit::AUDIT_FILE);
        node.append_setting(&format!("highwater.audit.log={}", audit_log.display()))?;
        let directories = [node.data_dir(), node.dir().join("data2")];
        let directories = directories.map(|path| path.display().to_string());
        node.append_setting(&format!("log.dirs={}", directories.join(",")))?;
        deployment.log_directories.push(directories);
        deployment.sasl_addresses.push(address);
        deployment.admin_addresses.push(node.bootstrap());
    }
    cluster.launch()?;
    deployment.partitions = create_topics(cluster, &deployment.admin_addresses[0])?;
    until(TIMEOUT, "the ACLs are created", || {
        create_acls(&deployment.admin_addresses[0]).map(Some)
    })?;
    for id in NODES {
        cluster.node(id)?.kill();
        cluster
            .node(id)?
            .append_setting("allow.everyone.if.no.acl.found=false")?;
    }
    cluster.launch()?;
    let versions = until(TIMEOUT, "a broker reports its features", || {
        let request = ApiVersionsRequest {
            client_software_name: Text::from("soak"),
            client_software_version: Text::from("1"),
            ..ApiVersionsRequest::default()
        };
        Connection::open(&deployment.admin_addresses[0])?
            .call(3, &request)
            .map(Some)
    })?;
    let mut features = versions.finalized_features.iter();
    deployment.has_transactions_v2 = features
        .any(|feature| &*feature.name == "transaction.version" && feature.max_version_level >= 2);
    Ok(deployment)
}

fn create_topics(cluster: &Cluster, address: &str) -> Result<Vec<Partition>, Failure> {
    let admin = cluster.admin();
    // Looking up a coordinator creates its internal topic.
    until(TIMEOUT, "both coordinators are available", || {
        admin.coordinator("soak")?;
        Ok(transactor::find_coordinator(address, "soak")?.ok())
    })?;
    let mut partitions = Vec::new();
    for topic in TRACKED_TOPICS
        .into_iter()
        .chain([QUEUE])
        .chain(INTERNAL_TOPICS)
    {
        let view = until(TIMEOUT, "a topic is created", || {
            if !INTERNAL_TOPICS.contains(&topic) && admin.topic(topic.name).is_err() {
                admin.create_topic(&topic.definition())?;
            }
            admin.topic(topic.name).map(Some)
        })?;
        partitions.extend(topic.partitions(view.id));
    }
    Ok(partitions)
}

fn create_acls(address: &str) -> Result<(), Failure> {
    let creations = ACLS.map(
        |(user, operation, resource_type, pattern, name)| AclCreation {
            resource_type,
            resource_name: Text::from(name),
            resource_pattern_type: pattern,
            principal: Text::from(&*format!("User:{user}")),
            host: Text::from("*"),
            operation,
            permission_type: ALLOW,
        },
    );
    let request = CreateAclsRequest {
        creations: creations.to_vec(),
    };
    let response = Connection::open(address)?.call(2, &request)?;
    match response
        .results
        .iter()
        .find(|result| result.error_code != 0)
    {
        Some(result) => Err(format!(
            "CreateAcls failed with error {}",
            result.error_code
        )),
        None => Ok(()),
    }
}
