//! Decides when the controller writes its image to the store.

use environment::Output;
use metadata_store::Effects;
use quorum_core::LogPosition;
use types::{LeaderEpoch, Now};

use super::State;
use crate::settings::ControllerStore;

impl State {
    pub(super) fn write_snapshot_if_due(&mut self, now: Now, effects: &mut Effects) {
        let store = self.store.as_store_mut();
        let bytes = store.bytes_since_snapshot();
        let due = store.needs_snapshot()
            || bytes >= self.settings.snapshot_after_bytes
            || bytes > 0 && self.next_snapshot <= now.instant;
        if !due || self.image.open_transaction().is_some() {
            return;
        }
        self.next_snapshot = now.instant + self.settings.snapshot_after;
        let last = self.last_replayed();
        let mut records = self.image.records();
        let result = self.store.as_store_mut().save_snapshot(
            now,
            last,
            self.written_at,
            &mut records,
            effects,
        );
        if let Err(error) = result {
            tracing::error!(
                "cannot write a snapshot of the cluster's metadata: {error}. The metadata log \
                 keeps its records until a later attempt succeeds"
            );
        }
    }

    /// Writes the metadata log again if an operator has removed its files.
    pub(super) fn rewrite_lost_files(&mut self, now: Now, is_urgent: bool, effects: &mut Effects) {
        let last = self.last_replayed();
        if let ControllerStore::Embedded(store) = &mut self.store
            && store.has_lost_files(now.instant, is_urgent)
        {
            store.rewrite_files(now, last, self.written_at, &self.image, effects);
        }
    }

    /// Returns `false` if the metadata is only in memory and cannot be written yet.
    pub(super) fn prepare_exit(&mut self, now: Now, effects: &mut Effects) -> bool {
        self.rewrite_lost_files(now, true, effects);
        match &mut self.store {
            ControllerStore::Embedded(store) => !store.defer_exit(),
            ControllerStore::Zookeeper(_) | ControllerStore::Memory(_) => true,
        }
    }

    /// Withholds an exit in `effects` until the metadata is on disk.
    pub(super) fn exit_when_saved(&mut self, now: Now, effects: &mut Effects) {
        let is_exit = |it: &Output| matches!(it, Output::Exit(_));
        effects.outputs.append(&mut self.deferred_exits);
        if effects.outputs.iter().any(is_exit) && !self.prepare_exit(now, effects) {
            self.deferred_exits
                .extend(effects.outputs.extract_if(.., |it| is_exit(it)));
        }
    }

    fn last_replayed(&self) -> LogPosition {
        let position = self.image.position();
        LogPosition {
            epoch: LeaderEpoch(position.epoch.0),
            offset: position.offset,
        }
    }
}
