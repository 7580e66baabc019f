//! One checkpoint file: an offset per partition, readable while the file is being replaced.

use std::collections::BTreeMap;
use std::sync::Arc;

use fail_stop::Mutex;
use types::{Offset, TopicPartition};

use super::DirectoryState;
use crate::directory::canary;
use crate::error::LogError;
use crate::text_files;

/// The content of a checkpoint file.
pub(crate) type Offsets = BTreeMap<TopicPartition, Offset>;

/// A checkpoint file and its content. `write_lock` is taken before `versions`.
#[derive(Debug)]
pub(crate) struct CheckpointFile {
    name: &'static str,
    /// Held from choosing the new content until it is durable.
    write_lock: Mutex<()>,
    /// This lock is never held during I/O.
    versions: Mutex<ContentVersions>,
}

#[derive(Debug)]
struct ContentVersions {
    durable: Arc<Offsets>,
    /// The content that is being written. After a crash, the file has either this or the durable
    /// content.
    in_flight: Option<Arc<Offsets>>,
}

impl CheckpointFile {
    pub(crate) fn new(name: &'static str, offsets: Vec<(TopicPartition, Offset)>) -> Self {
        let versions = ContentVersions {
            durable: Arc::new(offsets.into_iter().collect()),
            in_flight: None,
        };
        Self {
            name,
            write_lock: Mutex::default(),
            versions: Mutex::new(versions),
        }
    }

    /// Returns the durable entry of a partition. Never waits for a write.
    pub(crate) fn get(&self, partition: &TopicPartition) -> Option<Offset> {
        self.versions.lock().durable.get(partition).copied()
    }

    /// Returns whether a partition's entry satisfies `condition` both in the durable file and in
    /// any write in flight. Never waits for that write.
    pub(super) fn guarantees(
        &self,
        partition: &TopicPartition,
        condition: impl Fn(Option<Offset>) -> bool,
    ) -> bool {
        let versions = self.versions.lock();
        let mut possible = versions.in_flight.iter().chain([&versions.durable]);
        possible.all(|offsets| condition(offsets.get(partition).copied()))
    }

    /// Durably replaces the file. `choose` receives the current content and returns the new
    /// content, or `None` to skip the write. After an error the old content remains current, so
    /// that the next attempt writes again.
    ///
    /// `choose` runs under the same lock as [`Self::guarantees`]. If a thread changes an input of
    /// `choose` and then calls `guarantees`, either `choose` sees the change or `guarantees` sees
    /// the chosen content.
    pub(super) fn replace(
        &self,
        environment: &DirectoryState,
        choose: impl FnOnce(&Offsets) -> Option<Offsets>,
    ) -> Result<(), LogError> {
        let _writer = self.write_lock.lock();
        let offsets = {
            let mut versions = self.versions.lock();
            let Some(offsets) = choose(&versions.durable) else {
                return Ok(());
            };
            Arc::clone(versions.in_flight.insert(Arc::new(offsets)))
        };
        let content = text_files::write_offsets(offsets.iter());
        let disk = &**environment.file_cache.disk();
        let written = environment
            .verify_path()
            .and_then(|()| canary::write_checkpoint(disk, &environment.path, self.name, &content));
        let mut versions = self.versions.lock();
        versions.in_flight = None;
        if written.is_ok() {
            versions.durable = offsets;
        }
        written
    }

    /// Durably applies `change` to a partition's entry. Returns without I/O if `change` affects
    /// neither the durable entry nor the one being written.
    pub(crate) fn update(
        &self,
        environment: &DirectoryState,
        partition: &TopicPartition,
        change: impl Fn(Option<Offset>) -> Option<Offset>,
    ) -> Result<(), LogError> {
        if self.guarantees(partition, |entry| change(entry) == entry) {
            return Ok(());
        }
        self.replace(environment, |offsets| {
            let before = offsets.get(partition).copied();
            let after = change(before);
            (after != before).then(|| {
                let mut offsets = offsets.clone();
                match after {
                    Some(offset) => offsets.insert(partition.clone(), offset),
                    None => offsets.remove(partition),
                };
                offsets
            })
        })
    }

    /// Lowers each entry to its `limit` in memory only, and returns whether any has changed.
    pub(super) fn lower_in_memory(&self, limit: impl Fn(&TopicPartition) -> Offset) -> bool {
        let mut versions = self.versions.lock();
        let mut is_lowered = false;
        for (partition, offset) in Arc::make_mut(&mut versions.durable) {
            let limit = limit(partition);
            is_lowered |= limit < *offset;
            *offset = limit.min(*offset);
        }
        is_lowered
    }

    /// Blocks until the write in flight, if any, has ended.
    pub(super) fn wait_for_writer(&self) {
        drop(self.write_lock.lock());
    }
}
