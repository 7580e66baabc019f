//! Plans the import of a stopped Kafka 3 cluster.
//!
//! [`plan_import`] validates a copy of the znodes and returns the znodes that must be added before
//! Highwater can start. It does no I/O and never deletes a znode.

#[cfg(test)]
pub(super) mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use bytes::Bytes;
use environment::{Stat, Write};
use metadata::{Image, PartitionRegistration, Position, Topic};
use types::{BrokerId, ControllerEpoch, Offset, Uuid};

use super::znodes::content::MalformedZnode;
use super::znodes::log_end::LogEnd;
use super::znodes::migration::Migration;
use super::znodes::{ReadContext, ZnodeCache, content, paths, read_tree_lenient, registrations};

/// Znodes keyed by their path relative to the chroot.
pub type ZnodeTree = BTreeMap<String, (Bytes, Stat)>;

/// Exists in a cluster that has started to migrate to KRaft.
const MIGRATION_PATH: &str = "/migration";

/// Placeholder incarnation ID for a broker that last ran Kafka.
pub(super) const NO_INCARNATION_ID: Uuid = Uuid([0; 16]);

/// A problem that prevents the import.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ImportBlocker {
    /// Path of the znode, relative to the chroot.
    pub path: String,
    /// Description of the problem and its remedy.
    pub reason: String,
}

impl ImportBlocker {
    fn new(path: impl Into<String>, reason: impl Into<String>) -> Self {
        Self {
            path: path.into(),
            reason: reason.into(),
        }
    }
}

impl fmt::Display for ImportBlocker {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.path, self.reason)
    }
}

impl std::error::Error for ImportBlocker {}

impl From<MalformedZnode> for ImportBlocker {
    fn from(error: MalformedZnode) -> Self {
        let reason = format!("{}; repair it with ZooKeeper's shell", error.reason);
        Self::new(error.path, reason)
    }
}

/// Znodes that are not imported.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct SkippedZnodes {
    /// Path of the znode, or of the common parent of several.
    pub path: String,
    pub count: usize,
    pub reason: &'static str,
}

/// The contents of a Kafka cluster's znodes, and the writes needed to import them.
#[derive(Clone, Debug)]
pub struct ImportPlan {
    /// `/cluster/id`.
    pub cluster_id: String,
    /// `/controller_epoch`.
    pub controller_epoch: ControllerEpoch,
    /// The metadata that a Highwater controller will load.
    pub image: Image,
    pub is_imported: bool,
    /// Topics marked for deletion. Highwater completes the deletion.
    pub pending_deletions: Vec<String>,
    pub skipped: Vec<SkippedZnodes>,
    /// Writes that perform the import; each inner list is atomic. Empty if the cluster is already
    /// imported.
    pub writes: Vec<Vec<Write>>,
}

impl ImportPlan {
    /// Returns the brokers that host at least one replica.
    #[must_use]
    pub fn brokers(&self) -> BTreeSet<BrokerId> {
        let partitions = self
            .image
            .topics()
            .iter()
            .flat_map(|topic| topic.partitions.values());
        partitions
            .flat_map(|partition| partition.replicas.clone())
            .collect()
    }
}

/// Hides the deletion markers from [`plan_import`], for a cluster in which deletion is disabled.
/// The first controller then rejects them, as Kafka's would.
pub fn ignore_deletion_markers(tree: &mut ZnodeTree) {
    tree.retain(|path, _| paths::below(path, paths::DELETIONS).is_none());
}

/// Validates `tree` and plans its import. On failure, returns all problems found.
pub fn plan_import(tree: &ZnodeTree) -> Result<ImportPlan, Vec<ImportBlocker>> {
    let mut cache: ZnodeCache = tree.clone();
    let pending_deletions = child_names(tree, paths::DELETIONS);
    // Kafka may already have deleted some of their logs.
    for topic in &pending_deletions {
        cache.entry(paths::deletion(topic)).or_default().0 = content::COMMITTED_DELETION;
    }
    let cluster = read_stopped_cluster(&cache)?;
    let mut plan = ImportPlan {
        cluster_id: cluster.cluster_id,
        controller_epoch: cluster.controller_epoch,
        is_imported: tree.contains_key(paths::COMMIT),
        pending_deletions,
        skipped: skipped_znodes(tree),
        image: cluster.image,
        writes: Vec::new(),
    };
    plan.writes = import_writes(tree, &plan);
    Ok(plan)
}

/// What the next controller of a stopped cluster would find.
pub(super) struct StoppedCluster {
    pub(super) cluster_id: String,
    pub(super) controller_epoch: ControllerEpoch,
    pub(super) image: Image,
    pub(super) log_end: Option<Position>,
    /// Whether another program has replaced or deleted znodes.
    pub(super) has_damage: bool,
}

/// Validates and reads `tree`. On failure, returns all problems found.
pub(super) fn read_stopped_cluster(tree: &ZnodeTree) -> Result<StoppedCluster, Vec<ImportBlocker>> {
    let mut blockers = Vec::new();
    let cluster_id = ok_or_collect(&mut blockers, cluster_id(tree));
    let controller_epoch = ok_or_collect(&mut blockers, controller_epoch(tree));
    check_cluster_stopped(tree, &mut blockers);
    let epoch = controller_epoch.unwrap_or(ControllerEpoch(i32::MAX - 1));
    // The next controller has not written a state yet, so its epoch is not valid in one.
    let context = ReadContext {
        epoch,
        ..ReadContext::new(tree, epoch.next())
    };
    let (content, malformed) = read_tree_lenient(tree, &context);
    blockers.extend(malformed.into_iter().map(ImportBlocker::from));
    let position = Position {
        epoch,
        offset: Offset::ZERO,
    };
    let image = Image::from_snapshot(position, content.records).map_err(|error| {
        ImportBlocker::new("/", format!("the znodes contradict each other: {error}"))
    });
    let image = ok_or_collect(&mut blockers, image);
    if let Some(image) = &image {
        for topic in image.topics().iter() {
            check_topic(topic, &mut blockers);
        }
    }
    let (Some(cluster_id), Some(controller_epoch), Some(image), []) =
        (cluster_id, controller_epoch, image, blockers.as_slice())
    else {
        return Err(blockers);
    };
    Ok(StoppedCluster {
        cluster_id,
        controller_epoch,
        image,
        log_end: context.log_end.as_ref().and_then(LogEnd::position),
        has_damage: !content.damage.is_empty() || content.damage.has_outdated_topics(),
    })
}

fn ok_or_collect<T>(
    blockers: &mut Vec<ImportBlocker>,
    read: Result<T, ImportBlocker>,
) -> Option<T> {
    read.map_err(|blocker| blockers.push(blocker)).ok()
}

fn missing_znode(path: &str) -> ImportBlocker {
    let reason = "it is missing, so this is not a Kafka cluster: correct zookeeper.connect (with \
         its chroot)";
    ImportBlocker::new(path, reason)
}

fn parse_znode<T>(
    tree: &ZnodeTree,
    path: &str,
    read: impl FnOnce(&[u8]) -> Result<T, String>,
) -> Result<T, ImportBlocker> {
    let (data, _) = tree.get(path).ok_or_else(|| missing_znode(path))?;
    content::with_path(path, read(data)).map_err(ImportBlocker::from)
}

fn cluster_id(tree: &ZnodeTree) -> Result<String, ImportBlocker> {
    parse_znode(tree, paths::CLUSTER_ID, content::read_cluster_id)
}

fn controller_epoch(tree: &ZnodeTree) -> Result<ControllerEpoch, ImportBlocker> {
    parse_znode(
        tree,
        paths::CONTROLLER_EPOCH,
        content::read_controller_epoch,
    )
}

pub(super) fn child_names(tree: &ZnodeTree, parent: &str) -> Vec<String> {
    let prefix = format!("{parent}/");
    let below = tree.range(prefix.clone()..);
    let below = below.map_while(|(path, _)| path.strip_prefix(&prefix));
    below
        .filter(|name| !name.is_empty() && !name.contains('/'))
        .map(str::to_owned)
        .collect()
}

/// Checks that no broker is running, that no KRaft migration has started, and that the required
/// znodes exist.
fn check_cluster_stopped(tree: &ZnodeTree, blockers: &mut Vec<ImportBlocker>) {
    for broker in child_names(tree, paths::BROKER_IDS) {
        let reason = format!(
            "broker {broker} is running: stop every broker first. The znode of a killed broker \
             disappears when its session ends (zookeeper.session.timeout.ms)"
        );
        blockers.push(ImportBlocker::new(
            format!("{}/{broker}", paths::BROKER_IDS),
            reason,
        ));
    }
    if Migration::find(tree).is_ok_and(|it| it.is_some_and(|it| it.phase.is_claimed_by_quorum())) {
        let reason = "the cluster's metadata has moved to a controller quorum";
        blockers.push(ImportBlocker::new(paths::MIGRATION, reason));
    } else if let Some((data, _)) = tree.get(paths::CONTROLLER) {
        let description = match content::read_controller(data) {
            Ok(broker) => format!("broker {broker} is the controller"),
            Err(reason) => format!("a controller is active, but {reason}"),
        };
        let reason = format!("{description}: stop every broker first");
        blockers.push(ImportBlocker::new(paths::CONTROLLER, reason));
    }
    if tree.contains_key(MIGRATION_PATH) {
        let reason = "the cluster has begun to migrate to KRaft: finish or revert that with \
             Kafka's tools first";
        blockers.push(ImportBlocker::new(MIGRATION_PATH, reason));
    }
    for path in [paths::BROKER_IDS, paths::TOPICS] {
        if !tree.contains_key(path) {
            blockers.push(missing_znode(path));
        }
    }
}

/// Checks for inconsistencies that Kafka never writes, even though each znode is well-formed.
fn check_topic(topic: &Topic, blockers: &mut Vec<ImportBlocker>) {
    let name = topic.name.as_str();
    let path = paths::topic(name);
    let below = format!("{path}/");
    if blockers
        .iter()
        .any(|it| it.path == path || it.path.starts_with(&below))
    {
        // An unreadable partition is absent from the image and has already been reported.
        return;
    }
    for (expected, (index, partition)) in topic.partitions.iter().enumerate() {
        if i32::try_from(expected) != Ok(index.0) {
            let reason = format!("partition {expected} is missing, but partition {index} exists");
            blockers.push(ImportBlocker::new(&path, reason));
            return;
        }
        let error = partition_state_error(partition);
        blockers.extend(error.map(|reason| ImportBlocker::new(paths::state(name, *index), reason)));
    }
}

fn partition_state_error(partition: &PartitionRegistration) -> Option<String> {
    let has_no_candidate = partition.in_sync.is_empty() && partition.eligible_leaders.is_empty();
    // Highwater leaves an empty ISR without a leader. The logs are then compared.
    if has_no_candidate
        && partition.has_leader()
        && partition.last_known_eligible_leaders.is_empty()
    {
        return Some("\"isr\" is empty, so no replica is known to have all records".to_owned());
    }
    let leader = partition.leader;
    if partition.has_leader() && !partition.in_sync.contains(&leader) {
        return Some(format!("the leader, broker {leader}, is not in \"isr\""));
    }
    (partition.leader_epoch.0 < 0).then(|| "\"leader_epoch\" is negative".to_owned())
}

/// Paths that Highwater does not import, each with the explanation shown to the user.
const SKIPPED_PATHS: [(&str, &str); 4] = [
    (
        "/delegation_token/tokens",
        "clients have to ask for new delegation tokens",
    ),
    (
        "/consumers",
        "consumers that keep their offsets in ZooKeeper are older than Kafka 0.9 and are not \
         supported",
    ),
    (
        "/admin/reassign_partitions",
        "it is the request of an old tool; what it began is in the topics, and goes on",
    ),
    (
        "/admin/preferred_replica_election",
        "it is the request of an old tool; ask again with `highwater cluster elect-leaders`",
    ),
];

fn skipped_znodes(tree: &ZnodeTree) -> Vec<SkippedZnodes> {
    let mut skipped = Vec::new();
    let mut add = |path: &str, count: usize, reason| {
        if count > 0 {
            let path = path.to_owned();
            skipped.push(SkippedZnodes {
                path,
                count,
                reason,
            });
        }
    };
    for (path, reason) in SKIPPED_PATHS {
        let below = format!("{path}/");
        let leaves = tree
            .iter()
            .filter(|(node, (data, stat))| {
                let is_match = node.starts_with(&below) || **node == path && !data.is_empty();
                is_match && stat.child_count == 0
            })
            .count();
        add(path, leaves, reason);
    }
    for name in child_names(tree, "") {
        let path = format!("/{name}");
        if !is_known_root(&path) {
            add(&path, 1, "it is nothing of Kafka's");
        }
    }
    skipped
}

/// Returns whether a top-level znode belongs to Kafka, Highwater or ZooKeeper.
fn is_known_root(path: &str) -> bool {
    let acl_roots = [
        paths::ACLS,
        paths::ACL_CHANGES,
        paths::EXTENDED_ACLS,
        paths::EXTENDED_ACL_CHANGES,
    ];
    let others = [
        "/controller",
        "/controller_epoch",
        paths::KAFKA_FEATURES,
        "/delegation_token",
        "/zookeeper",
    ];
    paths::INITIAL_ZNODES.contains(&path) || acl_roots.contains(&path) || others.contains(&path)
}

/// Returns the writes that create the missing initial znodes and a placeholder registration for
/// each broker. The placeholder records that the broker last ran Kafka, and has lost no data if it
/// shut down cleanly. The last write also keeps Kafka from starting.
fn import_writes(tree: &ZnodeTree, plan: &ImportPlan) -> Vec<Vec<Write>> {
    if plan.is_imported {
        return Vec::new();
    }
    let create = |path: String, data: Bytes| Write::Create {
        path,
        data,
        ephemeral: false,
    };
    // The Highwater marker is written last, so an interrupted import can be repeated.
    let initial_znodes = paths::INITIAL_ZNODES
        .into_iter()
        .filter(|path| *path != paths::COMMIT && !tree.contains_key(*path))
        .map(|path| create(path.to_owned(), Bytes::new()));
    let brokers = plan.brokers().into_iter().filter_map(|broker| {
        let path = paths::broker(broker);
        let registration = registrations::kafka_placeholder(broker);
        (!tree.contains_key(&path)).then(|| create(path, registration))
    });
    let deletions = plan.pending_deletions.iter().map(|topic| Write::Set {
        path: paths::deletion(topic),
        data: content::COMMITTED_DELETION,
        version: None,
    });
    let all: Vec<Write> = initial_znodes.chain(brokers).chain(deletions).collect();
    let mut writes: Vec<Vec<Write>> = all
        .chunks(CREATIONS_PER_WRITE_MAX)
        .map(<[Write]>::to_vec)
        .collect();
    let (path, data) = (
        paths::KAFKA_FEATURES.to_owned(),
        content::encode_kafka_fence(),
    );
    let fence = match tree.contains_key(&path) {
        true => Write::Set {
            path,
            data,
            version: None,
        },
        false => create(path, data),
    };
    writes.push(vec![fence, create(paths::COMMIT.to_owned(), Bytes::new())]);
    writes
}

/// Maximum number of znodes created per write. Each takes about 100 bytes of ZooKeeper's default
/// limit of 1 MB.
const CREATIONS_PER_WRITE_MAX: usize = 1_000;
