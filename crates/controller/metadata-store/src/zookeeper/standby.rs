//! Maintains a standby's znode cache: reads the tree once, then follows changes through watches.

use bytes::Bytes;
use environment::{Change, Operation, OperationResponse, Stat, ZookeeperError};
use types::Now;

use super::operations::{OperationPurpose, describe_failure};
use super::znodes::{ReadScope, paths, read_scope};
use super::{Role, Zookeeper};
use crate::Effects;

impl Zookeeper {
    /// Sets the watches and then reads the tree, without waiting in between.
    pub(super) fn start_caching(&mut self, effects: &mut Effects) {
        self.watch_metadata(effects);
        for path in paths::metadata_roots() {
            self.load_into_cache(path, effects);
        }
    }

    pub(super) fn read_into_cache(&mut self, path: &str, effects: &mut Effects) {
        self.pending_reads += 1;
        self.read_znode(OperationPurpose::Data(path.to_owned()), path, effects);
    }

    fn load_into_cache(&mut self, path: &str, effects: &mut Effects) {
        let scope = read_scope(path);
        if scope == ReadScope::Presence {
            self.cache.entry(path.to_owned()).or_default();
        }
        if matches!(scope, ReadScope::Data | ReadScope::All) {
            self.read_into_cache(path, effects);
        }
        if matches!(scope, ReadScope::Children | ReadScope::All) {
            self.pending_reads += 1;
            let children = Operation::Children(path.to_owned());
            self.submit(
                OperationPurpose::Children(path.to_owned()),
                children,
                effects,
            );
        }
    }

    pub(super) fn on_znode_data(
        &mut self,
        now: Now,
        path: String,
        result: Result<OperationResponse, ZookeeperError>,
        effects: &mut Effects,
    ) {
        self.pending_reads = self.pending_reads.saturating_sub(1);
        match result {
            Ok(OperationResponse::Node(data, stat)) => {
                self.cache.insert(path, (data, stat));
            }
            Err(ZookeeperError::NoNode) => {
                self.cache.remove(&path);
            }
            other => {
                let reason = describe_failure(&other);
                self.read_error = Some(format!("the znode {path} cannot be read: {reason}"));
            }
        }
        self.maybe_become_active(now, effects);
    }

    pub(super) fn on_children(
        &mut self,
        now: Now,
        path: String,
        result: Result<OperationResponse, ZookeeperError>,
        effects: &mut Effects,
    ) {
        self.pending_reads = self.pending_reads.saturating_sub(1);
        match result {
            Ok(OperationResponse::Children(names)) => {
                if read_scope(&path) == ReadScope::Children {
                    self.cache
                        .insert(path.clone(), (Bytes::new(), Stat::default()));
                }
                for name in names {
                    let child = format!("{path}/{name}");
                    self.load_into_cache(&child, effects);
                    if read_scope(&child) == ReadScope::Presence {
                        // A partition's only child is its `state` znode.
                        self.load_into_cache(&format!("{child}/state"), effects);
                    }
                }
            }
            Err(ZookeeperError::NoNode) => {}
            other => {
                let reason = describe_failure(&other);
                self.read_error = Some(format!(
                    "the children of the znode {path} cannot be listed: {reason}"
                ));
            }
        }
        self.maybe_become_active(now, effects);
    }

    pub(super) fn on_cached_znode_changed(
        &mut self,
        path: &str,
        change: Change,
        effects: &mut Effects,
    ) {
        match change {
            Change::Created => self.load_into_cache(path, effects),
            Change::Data if paths::WRITTEN_BY_COMMITS.contains(&path) => {}
            Change::Data => {
                if matches!(read_scope(path), ReadScope::Data | ReadScope::All) {
                    self.read_into_cache(path, effects);
                }
            }
            Change::Deleted => {
                self.cache.remove(path);
            }
            Change::Children => {}
        }
    }

    /// Returns whether the cache contains everything committed before the last election.
    pub(super) fn is_cache_complete(&self) -> bool {
        self.synced && self.pending_reads == 0 && matches!(self.role, Role::Loading(_))
    }
}
