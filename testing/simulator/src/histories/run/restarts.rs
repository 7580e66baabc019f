//! Faults that change a disk while its broker is down: remounts, lost indexes and corrupt markers.

use std::ops::Range;
use std::path::{Path, PathBuf};
use std::time::Duration;

use environment::Disk;
use environment_sim::{Crash, DiskCorruption, SimDisk};
use records::{BatchHeader, HEADER_LEN};

use super::corruption::batch_ranges_below;
use super::table::transactional_partitions;
use super::{Action, Run};
use crate::log_dirs;

fn partition_directory(disk: &SimDisk, (topic, partition): (&str, i32)) -> PathBuf {
    log_dirs::partition_path(disk, &format!("{topic}-{partition}"))
}

/// Returns the byte ranges of the committed transaction markers that are safe to corrupt.
///
/// Excludes the last batch, which recovery would mistake for a torn write. Also excludes the first
/// batch of each leader epoch: the epoch's start offset could be wrong until the repair, and the
/// epoch checker would report that.
fn committed_markers(segment: &[u8], high_watermark: i64) -> Vec<Range<u64>> {
    let header = |batch: &Range<u64>| {
        let bytes = segment.get(usize::try_from(batch.start).ok()?..)?;
        BatchHeader::parse(bytes).ok()
    };
    let batches = batch_ranges_below(segment, high_watermark);
    let markers = batches.windows(3).filter_map(|neighbours| {
        let (previous, batch) = (header(&neighbours[0])?, header(&neighbours[1])?);
        let is_marker = batch.is_control() && batch.record_count > 0;
        (is_marker && batch.leader_epoch == previous.leader_epoch).then(|| neighbours[1].clone())
    });
    markers.collect()
}

impl Run {
    /// Kills the broker and remounts its volume.
    pub(super) fn remount(&mut self, member: usize, down: Duration) -> bool {
        if !self.try_record_page_cache_loss(member) {
            return false;
        }
        self.shutdowns.remove(&member);
        self.cluster.crash(member, Crash::Process);
        let process = self.cluster.process(member);
        self.cluster.simulation.remount(process);
        self.schedule(down, Action::Start(member));
        true
    }

    /// Stops or kills the broker, and schedules the deletion of its indexes for its next start.
    pub(super) fn lose_indexes(&mut self, member: usize, down: Duration) -> bool {
        let is_stopping = match self.random.below(3) {
            0 => self.crash(member, Crash::Process, down),
            _ => self.stop(member, down),
        };
        self.pending_index_losses
            .extend(is_stopping.then_some(member));
        is_stopping
    }

    /// Deletes the `*index` files of the transactional partitions if [`Self::lose_indexes`]
    /// scheduled it.
    pub(super) fn delete_lost_indexes(&mut self, member: usize) {
        if !self.pending_index_losses.remove(&member) {
            return;
        }
        let process = self.cluster.process(member);
        let disk = self.cluster.simulation.disk(process).clone();
        for partition in transactional_partitions() {
            let directory = partition_directory(&disk, partition);
            let files = disk.files_below(&directory).into_iter();
            for path in files.filter(|path| path.ends_with("index")) {
                if let Err(error) = self.cluster.simulation.lose_file(process, Path::new(&path)) {
                    self.report_violation(format!("cannot delete {path}: {error}"));
                }
            }
        }
    }

    /// Kills the broker and flips one bit of a marker in an active segment, where recovery will
    /// find it. The fault is skipped unless all other replicas are intact and in sync.
    pub(super) fn corrupt_marker(&mut self, member: usize, down: Duration) -> bool {
        // The broker must be registered. Otherwise it would not trust its unflushed data
        // after the crash, and would truncate the marker.
        let broker = self.cluster.broker(member);
        let is_registered = broker.is_some_and(|broker| broker.is_registered());
        if !is_registered || !self.may_corrupt(member) {
            return false;
        }
        let mut segments = self.segments_with_markers(member);
        let Some(index) = self.random_index(segments.len()) else {
            return false;
        };
        let (path, markers) = segments.swap_remove(index);
        let Some(marker) = self
            .random_index(markers.len())
            .map(|index| &markers[index])
        else {
            return false;
        };
        let records = marker.start + HEADER_LEN as u64..marker.end;
        let corruption = DiskCorruption::BitFlip {
            position: records.start + self.random.below(records.end - records.start),
            bit: u8::try_from(self.random.below(8)).unwrap_or(0),
        };
        let process = self.cluster.process(member);
        if !self.crash(member, Crash::Process, down) {
            return false;
        }
        let result = self
            .cluster
            .simulation
            .corrupt_file(process, &path, &corruption);
        result.is_ok()
    }

    fn segments_with_markers(&self, member: usize) -> Vec<(PathBuf, Vec<Range<u64>>)> {
        let disk = self.cluster.simulation.disk(self.cluster.process(member));
        let broker = self.cluster.broker(member);
        let replicas = broker.map(|it| it.replica_views()).unwrap_or_default();
        let partitions = transactional_partitions().into_iter();
        let segments = partitions.filter_map(|partition| {
            let replica = replicas
                .iter()
                .find(|it| (it.name.topic.as_str(), it.name.partition.0) == partition)?;
            let directory = partition_directory(disk, partition);
            let names = disk.list(&directory).ok()?.into_iter();
            let names = names.map(|entry| entry.name);
            let active = names.filter(|name| name.ends_with(".log")).max()?;
            let path = directory.join(active);
            let end = replica.high_watermark.0;
            let markers = disk.inspect(&path, |bytes| committed_markers(bytes, end))?;
            (!markers.is_empty()).then_some((path, markers))
        });
        segments.collect()
    }
}
