//! Picks up changes made by external tools.
//!
//! Kafka's tools can write ACLs, users and quotas directly to ZooKeeper. The active controller
//! watches these znodes and converts each change into metadata records for the brokers.

use environment::{Answer, EnsembleError, Operation};
use types::Now;

use super::asking::{Asked, describe};
use super::znodes::shared::SharedNode;
use super::znodes::{Needed, needed, paths};
use super::{Role, Zookeeper};
use crate::Effects;

type Result = std::result::Result<Answer, EnsembleError>;

impl Zookeeper {
    /// Watches the shared znodes for the lifetime of the connection.
    pub(super) fn watch_shared(&mut self, effects: &mut Effects) {
        for path in paths::SHARED {
            self.watch_subtree(path, effects);
        }
    }

    /// Re-reads all shared znodes to find changes made while the node was disconnected.
    // RENAME look_at_all_shared refresh_all_shared
    pub(super) fn look_at_all_shared(&mut self, effects: &mut Effects) {
        for root in paths::SHARED {
            self.list_shared(root, effects);
        }
    }

    // RENAME look_at_shared refresh_shared
    pub(super) fn look_at_shared(&mut self, path: &str, effects: &mut Effects) {
        self.get(Asked::Shared(path.to_owned()), path, effects);
    }

    fn list_shared(&mut self, path: &str, effects: &mut Effects) {
        let children = Operation::Children(path.to_owned());
        self.ask(Asked::SharedChildren(path.to_owned()), children, effects);
    }

    pub(super) fn on_shared(
        &mut self,
        now: Now,
        path: String,
        result: Result,
        effects: &mut Effects,
    ) {
        let found = match result {
            Ok(Answer::Node(data, stat)) => Some(SharedNode {
                data,
                version: stat.version,
            }),
            Err(EnsembleError::NoNode) => None,
            other => {
                let reason = describe(&other);
                tracing::error!(
                    "the znode {path} cannot be read: {reason}. Its previous content stays in effect"
                );
                return;
            }
        };
        if let Role::Active(lead) = &mut self.role {
            lead.see(path, found);
            self.pump(now, effects);
        }
    }

    pub(super) fn on_shared_children(&mut self, path: &str, result: Result, effects: &mut Effects) {
        let names = match result {
            Ok(Answer::Children(names)) => names,
            Err(EnsembleError::NoNode) => Vec::new(),
            other => {
                let reason = describe(&other);
                tracing::error!("the children of the znode {path} cannot be listed: {reason}");
                return;
            }
        };
        let Role::Active(lead) = &self.role else {
            return;
        };
        let is_gone = |known: &&str| {
            let below = known.get(path.len() + 1..).unwrap_or_default();
            let name = below.split('/').next().unwrap_or_default();
            !names.iter().any(|there| there == name)
        };
        let gone = lead.shared.below(path).filter(is_gone);
        let gone: Vec<_> = gone.map(str::to_owned).collect();
        for name in &names {
            let child = format!("{path}/{name}");
            let needed = needed(&child);
            if matches!(needed, Needed::Data | Needed::All) {
                self.look_at_shared(&child, effects);
            }
            if matches!(needed, Needed::Children | Needed::All) {
                self.list_shared(&child, effects);
            }
        }
        for path in gone {
            self.look_at_shared(&path, effects);
        }
    }
}
