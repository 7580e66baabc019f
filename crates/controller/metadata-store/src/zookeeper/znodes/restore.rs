//! Plans the writes that make an outdated tree of znodes match an image.
//!
//! The plan depends only on the current znodes, so it can be repeated after any of its writes.

use std::collections::BTreeMap;

use bytes::Bytes;
use environment::Write;
use metadata::{Delta, Image, Record};
use types::ControllerEpoch;

use super::super::TOPIC_BYTES_MAX;
use super::shared::SharedZnodes;
use super::{
    ExistingPaths, ImageChange, ReadScope, ZnodeCache, content, paths, plan_writes, read_scope,
};

/// The znodes that store an image.
#[derive(Debug)]
pub(crate) struct TargetTree {
    data: BTreeMap<String, Bytes>,
    /// The version that each partition's `state` znode must have, which is its partition epoch.
    versions: BTreeMap<String, i32>,
}

impl TargetTree {
    /// Fails if ZooKeeper cannot store a part of `image`.
    pub(crate) fn new(image: &Image, epoch: ControllerEpoch) -> Result<Self, String> {
        let records = image.records().chain([image.handover_record()]);
        // With their real epochs, partitions would be planned with one write per epoch.
        let records = Vec::from_iter(records.filter_map(|record| match record {
            Record::Partition(mut partition) => {
                partition.partition_epoch = 0;
                Some(partition.into())
            }
            Record::RegisterController(_) => None,
            other => Some(other),
        }));
        let before = Image::empty();
        let after = Image::from_snapshot(image.position(), records.iter().cloned());
        let after = after.map_err(|error| error.to_string())?;
        let change = ImageChange {
            before: &before,
            after: &after,
            delta: &Delta::between(&before, &after),
            records: &records,
            remaining: &[],
            incomplete_topic: None,
            epoch,
            shared: &SharedZnodes::default(),
        };
        let plan = plan_writes(&change, &ExistingPaths::new())?;
        // No notifications are written, so their parents are not needed.
        let parents = plan.parents.into_iter();
        let parents = parents.filter(|path| read_scope(path) != ReadScope::Nothing);
        let mut tree = BTreeMap::from_iter(parents.map(|path| (path, Bytes::new())));
        for write in plan.writes {
            if let Write::Create { path, data, .. } | Write::Set { path, data, .. } = write {
                if data.len() > TOPIC_BYTES_MAX {
                    return Err(format!(
                        "the znode {path} would have {} bytes, but the limit is {TOPIC_BYTES_MAX}",
                        data.len()
                    ));
                }
                tree.insert(path, data);
            }
        }
        // The old zxid would make the next controller take these writes for another program's.
        tree.insert(paths::HIGHWATER_ROOT.to_owned(), Bytes::new());
        let versions = image.topics().iter().flat_map(|topic| {
            let partitions = topic.partitions.iter();
            partitions.map(|(index, partition)| {
                (
                    paths::state(topic.name.as_str(), *index),
                    partition.partition_epoch.0,
                )
            })
        });
        Ok(Self {
            data: tree,
            versions: versions.collect(),
        })
    }

    /// Returns the writes that turn `current` into this tree, in order.
    pub(crate) fn writes_from(&self, current: &ZnodeCache) -> Vec<Write> {
        // A child sorts after its parent.
        let obsolete = current.keys().rev();
        let obsolete = obsolete.filter(|path| !self.data.contains_key(*path) && !is_kept(path));
        let mut writes = Vec::from_iter(obsolete.map(|path| delete(path)));
        for (path, data) in &self.data {
            match (current.get(path), self.versions.get(path)) {
                (existing, Some(&target)) => {
                    let existing = existing.map(|(data, stat)| (&**data, stat.version));
                    write_state(path, data, target, existing, &mut writes);
                }
                (None, None) => writes.push(create(path, data)),
                (Some((existing, _)), None) if existing != data => writes.push(set(path, data)),
                (Some(_), None) => {}
            }
        }
        writes
    }
}

/// Returns whether a znode stays even if the image has nothing to store in it.
fn is_kept(path: &str) -> bool {
    let is_acl_parent = path.starts_with(paths::ACLS) && read_scope(path) == ReadScope::Children;
    is_acl_parent || paths::INITIAL_ZNODES.contains(&path) || path.starts_with(paths::CONTROLLERS)
}

/// Gives a partition's `state` znode its data and the version `target`.
fn write_state(
    path: &str,
    data: &Bytes,
    target: i32,
    existing: Option<(&[u8], i32)>,
    writes: &mut Vec<Write>,
) {
    let parse = |data: &[u8]| {
        let state = content::read_state(data).ok()?;
        Some(content::PartitionState {
            controller_epoch: ControllerEpoch(0),
            ..state
        })
    };
    let version = match existing {
        Some((_, version)) if version < target => version,
        Some((existing, version)) if version == target && parse(existing) == parse(data) => version,
        // A version cannot decrease. The topic was deleted and created again.
        _ => {
            writes.extend(existing.map(|_| delete(path)));
            writes.push(create(path, data));
            0
        }
    };
    writes.extend((version..target).map(|version| Write::Set {
        path: path.to_owned(),
        data: data.clone(),
        version: Some(version),
    }));
}

fn create(path: &str, data: &Bytes) -> Write {
    Write::Create {
        path: path.to_owned(),
        data: data.clone(),
        ephemeral: false,
    }
}

fn set(path: &str, data: &Bytes) -> Write {
    Write::Set {
        path: path.to_owned(),
        data: data.clone(),
        version: None,
    }
}

fn delete(path: &str) -> Write {
    Write::Delete {
        path: path.to_owned(),
        version: None,
    }
}
