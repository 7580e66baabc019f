//! Reads the znodes that store metadata, one level of the tree at a time.

use std::collections::BTreeSet;

use environment::{Operation, OperationResponse, ZookeeperError};

use super::super::operations::describe_failure;
use super::super::znodes::{ReadScope, ZnodeCache, read_scope};
use super::client::Results;

#[derive(Debug)]
pub(super) struct TreeLoader {
    cache: ZnodeCache,
    /// The reads whose results are expected next.
    pending: Vec<Operation>,
}

impl TreeLoader {
    /// Returns a loader for the subtrees at `roots`, and its first reads.
    pub(super) fn new<'a>(roots: impl Iterator<Item = &'a str>) -> (Self, Vec<Operation>) {
        let mut loader = Self {
            cache: ZnodeCache::new(),
            pending: Vec::new(),
        };
        BTreeSet::from_iter(roots)
            .into_iter()
            .for_each(|path| loader.visit(path));
        let reads = loader.pending.clone();
        (loader, reads)
    }

    fn visit(&mut self, path: &str) {
        let scope = read_scope(path);
        if matches!(scope, ReadScope::Data | ReadScope::All) {
            self.pending.push(Operation::Get(path.to_owned()));
        }
        if matches!(scope, ReadScope::Children | ReadScope::All) {
            self.pending.push(Operation::Children(path.to_owned()));
        }
        if scope == ReadScope::Presence {
            self.cache.entry(path.to_owned()).or_default();
            self.visit(&format!("{path}/state"));
        }
    }

    /// Stores the results of the previous reads, and returns the next ones. There are none once the
    /// tree is complete.
    pub(super) fn next_reads(&mut self, results: Results) -> Result<Vec<Operation>, String> {
        for (read, result) in std::mem::take(&mut self.pending).into_iter().zip(results) {
            let (Operation::Get(path) | Operation::Children(path)) = read else {
                continue;
            };
            match result {
                Ok(OperationResponse::Node(data, stat)) => {
                    self.cache.insert(path, (data, stat));
                }
                Ok(OperationResponse::Children(names)) => {
                    names
                        .iter()
                        .for_each(|name| self.visit(&format!("{path}/{name}")));
                    self.cache.entry(path).or_default();
                }
                Err(ZookeeperError::NoNode) => {}
                other => {
                    let reason = describe_failure(&other);
                    return Err(format!("the znode {path} cannot be read: {reason}"));
                }
            }
        }
        Ok(self.pending.clone())
    }

    pub(super) fn into_cache(self) -> ZnodeCache {
        self.cache
    }
}
