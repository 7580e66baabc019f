//! Maintains a standby's znode cache: reads the tree once, then follows changes through watches.

use bytes::Bytes;
use environment::{Answer, Change, EnsembleError, Operation, Stat};
use types::Now;

use super::asking::{Asked, describe};
use super::znodes::{Needed, needed, paths};
use super::{Role, Zookeeper};
use crate::Effects;

/// Paths at which the recursive read of the tree starts.
// RENAME READ ROOT_PATHS
const READ: [&str; 11] = [
    paths::TOPICS,
    paths::TOPIC_CONFIGS,
    paths::BROKER_CONFIGS,
    paths::DELETIONS,
    paths::PRODUCER_IDS,
    paths::BROKERS,
    paths::CONTROLLERS,
    paths::FEATURES,
    paths::NEXT_PRODUCER_ID,
    paths::TOPIC_EXTRAS,
    paths::SECURITY,
];

impl Zookeeper {
    /// Sets the watches and then reads the tree, without waiting in between.
    // RENAME follow start_caching
    pub(super) fn follow(&mut self, effects: &mut Effects) {
        for path in paths::WATCHED {
            self.watch_subtree(path, effects);
        }
        self.watch_shared(effects);
        let read = READ.into_iter().chain(paths::SHARED);
        for path in read.chain(paths::config_folders()) {
            self.read(path, effects);
        }
    }

    /// Removes the watches on znodes that only the controller changes.
    // RENAME unfollow stop_caching
    pub(super) fn unfollow(&mut self, effects: &mut Effects) {
        for path in paths::WATCHED {
            let path = path.to_owned();
            let recursive = true;
            self.ask(
                Asked::Watch,
                Operation::Unwatch { path, recursive },
                effects,
            );
        }
    }

    // RENAME read load_into_cache
    fn read(&mut self, path: &str, effects: &mut Effects) {
        let needed = needed(path);
        if needed == Needed::Presence {
            self.picture.entry(path.to_owned()).or_default();
        }
        if matches!(needed, Needed::Data | Needed::All) {
            self.reading += 1;
            self.get(Asked::Data(path.to_owned()), path, effects);
        }
        if matches!(needed, Needed::Children | Needed::All) {
            self.reading += 1;
            let children = Operation::Children(path.to_owned());
            self.ask(Asked::Children(path.to_owned()), children, effects);
        }
    }

    pub(super) fn on_data(
        &mut self,
        now: Now,
        path: String,
        result: Result<Answer, EnsembleError>,
        effects: &mut Effects,
    ) {
        self.reading = self.reading.saturating_sub(1);
        match result {
            Ok(Answer::Node(data, stat)) => {
                self.picture.insert(path, (data, stat));
            }
            Err(EnsembleError::NoNode) => {
                self.picture.remove(&path);
            }
            other => {
                let reason = describe(&other);
                self.unreadable = Some(format!("the znode {path} cannot be read: {reason}"));
            }
        }
        self.take_over_when_complete(now, effects);
    }

    pub(super) fn on_children(
        &mut self,
        now: Now,
        path: String,
        result: Result<Answer, EnsembleError>,
        effects: &mut Effects,
    ) {
        self.reading = self.reading.saturating_sub(1);
        match result {
            Ok(Answer::Children(names)) => {
                if needed(&path) == Needed::Children {
                    self.picture
                        .insert(path.clone(), (Bytes::new(), Stat::default()));
                }
                for name in names {
                    let child = format!("{path}/{name}");
                    self.read(&child, effects);
                    if needed(&child) == Needed::Presence {
                        // A partition's only child is its `state` znode.
                        self.read(&format!("{child}/state"), effects);
                    }
                }
            }
            Err(EnsembleError::NoNode) => {}
            other => {
                let reason = describe(&other);
                self.unreadable = Some(format!(
                    "the children of the znode {path} cannot be listed: {reason}"
                ));
            }
        }
        self.take_over_when_complete(now, effects);
    }

    // RENAME on_watched on_cached_znode_changed
    pub(super) fn on_watched(&mut self, path: &str, change: Change, effects: &mut Effects) {
        match change {
            Change::Created => self.read(path, effects),
            Change::Data => {
                if matches!(needed(path), Needed::Data | Needed::All) {
                    self.reading += 1;
                    self.get(Asked::Data(path.to_owned()), path, effects);
                }
            }
            Change::Deleted => {
                self.picture.remove(path);
            }
            Change::Children => {}
        }
    }

    /// Returns whether the cache contains everything committed before the last election.
    // RENAME is_complete is_cache_complete
    pub(super) fn is_complete(&self) -> bool {
        self.synced && self.reading == 0 && matches!(self.role, Role::Winning(_))
    }
}
