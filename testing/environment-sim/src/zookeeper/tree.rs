//! The znode tree, and how transactions are validated and applied.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use environment::{Change, Stat, Write, ZookeeperError};

#[derive(Clone, Debug, Default)]
struct Znode {
    data: Bytes,
    stat: Stat,
    child_names: BTreeSet<String>,
    /// Number of children ever created, which is the next sequence number.
    children_created: i32,
}

/// A change that the leader has validated, so it succeeds on every server.
#[derive(Clone, Debug)]
pub(super) enum ValidatedChange {
    Create(String, Bytes, i64),
    Set(String, Bytes),
    Delete(String),
}

/// The znodes as of a given transaction.
#[derive(Clone, Debug)]
pub(super) struct Tree {
    nodes: BTreeMap<String, Znode>,
    /// The last transaction applied.
    pub(super) zxid: i64,
}

fn parent_and_name(path: &str) -> Option<(&str, &str)> {
    let (parent, name) = path.rsplit_once('/')?;
    Some((if parent.is_empty() { "/" } else { parent }, name))
}

impl Tree {
    pub(super) fn new() -> Self {
        let nodes = BTreeMap::from([("/".to_owned(), Znode::default())]);
        Self { nodes, zxid: 0 }
    }

    pub(super) fn get(&self, path: &str) -> Option<(Bytes, Stat)> {
        let node = self.nodes.get(path)?;
        let children = i32::try_from(node.child_names.len()).unwrap_or(i32::MAX);
        Some((
            node.data.clone(),
            Stat {
                child_count: children,
                next_sequence: node.children_created,
                ..node.stat
            },
        ))
    }

    pub(super) fn children(&self, path: &str) -> Option<Vec<String>> {
        Some(self.nodes.get(path)?.child_names.iter().cloned().collect())
    }

    pub(super) fn paths(&self) -> impl Iterator<Item = &String> {
        self.nodes.keys()
    }

    pub(super) fn ephemerals_owned_by(&self, session: i64) -> Vec<String> {
        let owned = self
            .nodes
            .iter()
            .filter(|(_, node)| node.stat.ephemeral_owner == session);
        owned.map(|(path, _)| path.clone()).collect()
    }

    /// Validates a write without applying it. Returns its changes and the znode's stat after each.
    pub(super) fn validate(
        &self,
        zxid: i64,
        session: i64,
        writes: &[Write],
    ) -> Result<(Vec<ValidatedChange>, Vec<Option<Stat>>), ZookeeperError> {
        let mut scratch = Overlay {
            tree: self,
            touched: BTreeMap::new(),
            children_created: BTreeMap::new(),
        };
        let mut changes = Vec::new();
        let mut stats = Vec::new();
        for (index, write) in writes.iter().enumerate() {
            let write_failed = |error| ZookeeperError::WriteFailed {
                index,
                error: Box::new(error),
            };
            let (change, stat) = scratch
                .validate_write(zxid, session, write)
                .map_err(write_failed)?;
            changes.extend(change);
            stats.push(stat);
        }
        Ok((changes, stats))
    }

    /// Applies a transaction and returns its watch events in order.
    pub(super) fn apply(
        &mut self,
        zxid: i64,
        changes: &[ValidatedChange],
    ) -> Vec<(String, Change)> {
        let mut events = Vec::new();
        for change in changes {
            match change {
                ValidatedChange::Create(path, data, owner) => {
                    let stat = Stat {
                        created_zxid: zxid,
                        modified_zxid: zxid,
                        ephemeral_owner: *owner,
                        ..Stat::default()
                    };
                    let node = Znode {
                        data: data.clone(),
                        stat,
                        ..Znode::default()
                    };
                    self.nodes.insert(path.clone(), node);
                    events.push((path.clone(), Change::Created));
                    if let Some((parent, name)) = parent_and_name(path) {
                        if let Some(parent) = self.nodes.get_mut(parent) {
                            parent.child_names.insert(name.to_owned());
                            parent.children_created += 1;
                        }
                        events.push((parent.to_owned(), Change::Children));
                    }
                }
                ValidatedChange::Set(path, data) => {
                    if let Some(node) = self.nodes.get_mut(path) {
                        node.data = data.clone();
                        node.stat.version += 1;
                        node.stat.modified_zxid = zxid;
                    }
                    events.push((path.clone(), Change::Data));
                }
                ValidatedChange::Delete(path) => {
                    self.nodes.remove(path);
                    events.push((path.clone(), Change::Deleted));
                    if let Some((parent, name)) = parent_and_name(path) {
                        if let Some(parent) = self.nodes.get_mut(parent) {
                            parent.child_names.remove(name);
                        }
                        events.push((parent.to_owned(), Change::Children));
                    }
                }
            }
        }
        self.zxid = zxid;
        events
    }
}

/// The uncommitted effects of a write during validation. `None` in `touched` marks a deleted znode.
struct Overlay<'a> {
    tree: &'a Tree,
    touched: BTreeMap<String, Option<(Stat, usize)>>,
    /// The updated sequence counters, by parent.
    children_created: BTreeMap<String, i32>,
}

impl Overlay<'_> {
    fn lookup(&self, path: &str) -> Option<(Stat, usize)> {
        if let Some(touched) = self.touched.get(path) {
            return *touched;
        }
        self.tree
            .nodes
            .get(path)
            .map(|node| (node.stat, node.child_names.len()))
    }

    /// Adds `delta` to the child count of the parent of `path`.
    fn adjust_child_count(&mut self, path: &str, delta: isize) -> Result<(), ZookeeperError> {
        let Some((parent, _)) = parent_and_name(path) else {
            return Err(ZookeeperError::Other(-8));
        };
        let (stat, count) = self.lookup(parent).ok_or(ZookeeperError::NoNode)?;
        if delta > 0 && stat.ephemeral_owner != 0 {
            // NoChildrenForEphemerals.
            return Err(ZookeeperError::Other(-108));
        }
        let count = count.saturating_add_signed(delta);
        self.touched.insert(parent.to_owned(), Some((stat, count)));
        Ok(())
    }

    fn next_sequence_number(&self, path: &str) -> i32 {
        let before = self
            .tree
            .nodes
            .get(path)
            .map_or(0, |parent| parent.children_created);
        self.children_created.get(path).copied().unwrap_or(before)
    }

    fn create(
        &mut self,
        zxid: i64,
        owner: i64,
        path: &str,
        data: &Bytes,
    ) -> Result<(Option<ValidatedChange>, Option<Stat>), ZookeeperError> {
        if self.lookup(path).is_some() {
            return Err(ZookeeperError::NodeExists);
        }
        self.adjust_child_count(path, 1)?;
        if let Some((parent, _)) = parent_and_name(path) {
            self.children_created
                .insert(parent.to_owned(), self.next_sequence_number(parent) + 1);
        }
        self.children_created.insert(path.to_owned(), 0);
        let stat = Stat {
            created_zxid: zxid,
            modified_zxid: zxid,
            ephemeral_owner: owner,
            ..Stat::default()
        };
        self.touched.insert(path.to_owned(), Some((stat, 0)));
        let change = ValidatedChange::Create(path.to_owned(), data.clone(), owner);
        Ok((Some(change), Some(stat)))
    }

    fn check_version(
        &self,
        path: &str,
        version: Option<i32>,
    ) -> Result<(Stat, usize), ZookeeperError> {
        let (stat, count) = self.lookup(path).ok_or(ZookeeperError::NoNode)?;
        match version {
            Some(version) if version != stat.version => Err(ZookeeperError::BadVersion),
            _ => Ok((stat, count)),
        }
    }

    fn validate_write(
        &mut self,
        zxid: i64,
        session: i64,
        write: &Write,
    ) -> Result<(Option<ValidatedChange>, Option<Stat>), ZookeeperError> {
        match write {
            Write::Create {
                path,
                data,
                ephemeral,
            } => {
                let owner = if *ephemeral { session } else { 0 };
                self.create(zxid, owner, path, data)
            }
            Write::CreateSequential { path, data } => {
                let (parent, _) = parent_and_name(path).ok_or(ZookeeperError::Other(-8))?;
                let path = format!("{path}{:010}", self.next_sequence_number(parent));
                self.create(zxid, 0, &path, data)
            }
            Write::Set {
                path,
                data,
                version,
            } => {
                let (mut stat, count) = self.check_version(path, *version)?;
                stat.version += 1;
                stat.modified_zxid = zxid;
                self.touched.insert(path.clone(), Some((stat, count)));
                let children = i32::try_from(count).unwrap_or(i32::MAX);
                let new_stat = Stat {
                    child_count: children,
                    next_sequence: self.next_sequence_number(path),
                    ..stat
                };
                Ok((
                    Some(ValidatedChange::Set(path.clone(), data.clone())),
                    Some(new_stat),
                ))
            }
            Write::Delete { path, version } => {
                let (_, count) = self.check_version(path, *version)?;
                if count > 0 {
                    return Err(ZookeeperError::NotEmpty);
                }
                self.adjust_child_count(path, -1)?;
                self.touched.insert(path.clone(), None);
                Ok((Some(ValidatedChange::Delete(path.clone())), None))
            }
            Write::Check { path, version } => {
                self.check_version(path, Some(*version))?;
                Ok((None, None))
            }
        }
    }
}
