//! `meta.properties`: which cluster and node a log directory belongs to.

use std::path::Path;

use environment::{Disk, Entropy};
use types::{BrokerId, DirectoryId, Uuid};

use super::{LogDirectory, create_dir_durably, read_if_present};
use crate::error::{IoContext, LogError};
use crate::text_files::{find_property, write_properties};

pub(crate) const META_PROPERTIES_FILE: &str = "meta.properties";

/// The cluster and node that a log directory must belong to.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ClusterIdentity {
    /// `None` if the cluster ID is not known yet.
    pub cluster_id: Option<String>,
    pub node_id: BrokerId,
}

/// The content of `meta.properties`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Identity {
    pub(crate) cluster_id: Option<String>,
    pub(crate) node_id: BrokerId,
    pub(crate) directory_id: DirectoryId,
    /// Whether the directory was formatted just now.
    pub(crate) is_new: bool,
}

impl Identity {
    /// Reads and validates `meta.properties`, or creates it if the directory has no partitions.
    pub(crate) fn load_or_create(
        disk: &dyn Disk,
        entropy: &dyn Entropy,
        path: &Path,
        expected: &ClusterIdentity,
        has_partitions: bool,
    ) -> Result<Self, LogError> {
        let Some(stored) = MetaProperties::load(disk, path, expected)? else {
            if has_partitions {
                return Err(LogError::Inconsistent(format!(
                    "{} holds logs but no {META_PROPERTIES_FILE}, so their cluster and node are \
                     unknown: restore the file, or correct log.dirs. If they belong to this node, \
                     you can also create it with the lines `version=1`, `node.id={}` and \
                     `cluster.id=ID`. Other nodes have the ID in that file, and controllers in \
                     `voter-state`",
                    path.display(),
                    expected.node_id
                )));
            }
            let identity = Self {
                cluster_id: expected.cluster_id.clone(),
                node_id: expected.node_id,
                directory_id: new_directory_id(entropy),
                is_new: true,
            };
            identity.write(disk, path)?;
            return Ok(identity);
        };
        let complete = stored.directory_id.is_some()
            && stored.version == 1
            && (stored.cluster_id.is_some() || expected.cluster_id.is_none());
        let identity = Self {
            cluster_id: stored.cluster_id.or_else(|| expected.cluster_id.clone()),
            node_id: stored.node_id,
            directory_id: stored
                .directory_id
                .unwrap_or_else(|| new_directory_id(entropy)),
            is_new: false,
        };
        if !complete {
            identity.write(disk, path)?;
        }
        Ok(identity)
    }

    /// Returns whether the ID is new, and must be written. Fails if the directory at `path` belongs
    /// to another cluster.
    pub(crate) fn set_cluster_id(
        &mut self,
        path: &Path,
        cluster_id: &str,
    ) -> Result<bool, LogError> {
        check_property(
            IdentityProperty::ClusterId,
            path,
            self.cluster_id.as_deref(),
            cluster_id,
        )?;
        Ok(self.cluster_id.replace(cluster_id.to_owned()).is_none())
    }

    pub(crate) fn write(&self, disk: &dyn Disk, path: &Path) -> Result<(), LogError> {
        let (node, directory) = (self.node_id.0.to_string(), self.directory_id.to_string());
        let mut properties = Vec::new();
        if let Some(cluster) = &self.cluster_id {
            properties.push(("cluster.id", cluster.as_str()));
        }
        properties.extend([
            ("directory.id", directory.as_str()),
            ("node.id", &node),
            ("version", "1"),
        ]);
        let path = path.join(META_PROPERTIES_FILE);
        disk.write_atomically(&path, &write_properties(&properties))
            .context(|| format!("writing {}", path.display()))
    }
}

impl LogDirectory {
    /// Returns a new directory ID.
    #[must_use]
    pub fn random_id(entropy: &dyn Entropy) -> DirectoryId {
        new_directory_id(entropy)
    }

    /// Creates a directory if necessary, and writes its `meta.properties`.
    pub fn format(
        disk: &dyn Disk,
        path: &Path,
        identity: &ClusterIdentity,
        directory_id: DirectoryId,
    ) -> Result<(), LogError> {
        create_dir_durably(disk, path).context(|| format!("creating {}", path.display()))?;
        let identity = Identity {
            cluster_id: identity.cluster_id.clone(),
            node_id: identity.node_id,
            directory_id,
            is_new: true,
        };
        identity.write(disk, path)
    }

    /// Returns whether a directory has a `meta.properties`. Fails if that names another cluster or
    /// node.
    pub fn is_formatted(
        disk: &dyn Disk,
        path: &Path,
        expected: &ClusterIdentity,
    ) -> Result<bool, LogError> {
        Ok(MetaProperties::load(disk, path, expected)?.is_some())
    }
}

/// Returns the cluster ID from the `meta.properties` in `path`, if it is readable.
pub(crate) fn stored_cluster_id(disk: &dyn Disk, path: &Path) -> Option<String> {
    let content = disk.read(&path.join(META_PROPERTIES_FILE)).ok()?;
    MetaProperties::parse(&String::from_utf8_lossy(&content))?.cluster_id
}

/// Fails with a disk failure unless `path` still leads to the directory with the ID `expected`.
pub(crate) fn verify_directory_id(
    disk: &dyn Disk,
    path: &Path,
    expected: DirectoryId,
) -> Result<(), LogError> {
    let content = super::read_if_present(disk, &path.join(META_PROPERTIES_FILE))?;
    let stored = content.and_then(|it| MetaProperties::parse(&String::from_utf8_lossy(&it)));
    let found = match stored.and_then(|it| it.directory_id) {
        Some(id) if id == expected => return Ok(()),
        Some(id) => format!("the directory.id {id}"),
        None => "no directory.id".to_owned(),
    };
    let reason = format!(
        "it has {found} instead of {expected}. If a volume was mounted there or its files were \
         replaced, the node only needs a restart"
    );
    Err(std::io::Error::other(reason)).context(|| format!("checking {}", path.display()))
}

struct MetaProperties {
    version: u8,
    cluster_id: Option<String>,
    node_id: BrokerId,
    directory_id: Option<DirectoryId>,
}

impl MetaProperties {
    /// Reads the file, if it exists, and checks that it names the expected cluster and node.
    fn load(
        disk: &dyn Disk,
        path: &Path,
        expected: &ClusterIdentity,
    ) -> Result<Option<Self>, LogError> {
        let Some(content) = read_if_present(disk, &path.join(META_PROPERTIES_FILE))? else {
            return Ok(None);
        };
        let text = String::from_utf8_lossy(&content);
        let stored = MetaProperties::parse(&text).ok_or_else(|| {
            LogError::Inconsistent(format!(
                "{} has no valid version or node ID: restore it from a backup",
                path.join(META_PROPERTIES_FILE).display()
            ))
        })?;
        check_property(
            IdentityProperty::NodeId,
            path,
            Some(&stored.node_id.0.to_string()),
            &expected.node_id.0.to_string(),
        )?;
        if let Some(cluster) = &expected.cluster_id {
            check_property(
                IdentityProperty::ClusterId,
                path,
                stored.cluster_id.as_deref(),
                cluster,
            )?;
        }
        Ok(Some(stored))
    }

    fn parse(text: &str) -> Option<Self> {
        let version = find_property(text, "version")?.parse().ok()?;
        let node = match version {
            0 => find_property(text, "broker.id")?,
            1 => find_property(text, "node.id")?,
            _ => return None,
        };
        Some(Self {
            version,
            cluster_id: find_property(text, "cluster.id").map(str::to_owned),
            node_id: BrokerId(node.parse().ok()?),
            directory_id: find_property(text, "directory.id").and_then(|id| id.parse().ok()),
        })
    }
}

#[derive(Clone, Copy)]
enum IdentityProperty {
    NodeId,
    ClusterId,
}

fn check_property(
    key: IdentityProperty,
    path: &Path,
    stored: Option<&str>,
    expected: &str,
) -> Result<(), LogError> {
    let Some(stored) = stored.filter(|stored| *stored != expected) else {
        return Ok(());
    };
    let path = path.display();
    Err(LogError::Inconsistent(match key {
        IdentityProperty::NodeId => format!(
            "{path} belongs to node.id={stored}, but node.id here is {expected}. Set log.dirs to \
             the directories of this node, or correct node.id"
        ),
        IdentityProperty::ClusterId => format!(
            "{path} belongs to cluster.id={stored}, but this node belongs to \
             cluster.id={expected}. Set log.dirs to directories of the same cluster"
        ),
    }))
}

/// Generates a random directory ID that is not reserved and does not start with a dash.
fn new_directory_id(entropy: &dyn Entropy) -> DirectoryId {
    Uuid::random(|id| {
        entropy.fill(id);
        // Set the version 4 UUID bits, as Kafka does.
        id[6] = id[6] & 0x0f | 0x40;
        id[8] = id[8] & 0x3f | 0x80;
    })
}
