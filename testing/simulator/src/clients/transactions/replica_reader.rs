//! Reads whole partitions with `read_committed` from one broker, be it leader or follower.
//!
//! A follower serves consumers from the same log, indexes and producer state that it would use as
//! the leader, so replicas can be compared without moving leadership.

use std::time::Duration;

use bytes::Bytes;
use environment::CallError;
use environment_sim::SimDisk;
use types::{BrokerId, LeaderEpoch};

use super::consumer::{FetchedData, LogEntry};
use super::wire;
use crate::clients::{ClientRequest, Context, Failure, Task, TaskAction};

const TIMEOUT: Duration = Duration::from_secs(2);

/// A topic and a partition that a [`ReplicaReader`] reads.
pub type ScannedPartition = (&'static str, i32);

/// The content of one replica from offset 0 to its last stable offset.
#[derive(Clone, Debug)]
pub(crate) struct Scan {
    pub(crate) broker: BrokerId,
    pub(crate) partition: ScannedPartition,
    pub(crate) last_stable: i64,
    pub(crate) entries: Vec<LogEntry>,
}

/// The settings of a client that scans the replicas of one broker.
#[derive(Clone, Debug)]
pub struct ReplicaReaderSettings {
    pub broker: BrokerId,
    /// The broker's disk, used to detect segment replacements. A scan that overlaps one is
    /// discarded: like any slow consumer, the reader may have read a value but missed its expired
    /// tombstone.
    pub disk: SimDisk,
    /// The partitions, which are scanned in rotation.
    pub partitions: Vec<ScannedPartition>,
    /// The maximum pause between two scans.
    pub pause_max: Duration,
    /// Whether the reader keeps running after the producers have stopped.
    pub is_final: bool,
}

/// Scans a broker's replicas in rotation.
pub(crate) struct ReplicaReader {
    settings: ReplicaReaderSettings,
    position: i64,
    entries: Vec<LogEntry>,
    /// [`SimDisk::truncation_count`] at the start of the current scan.
    disk_version: u64,
}

impl ReplicaReader {
    pub(in crate::clients) fn new(settings: ReplicaReaderSettings) -> Self {
        Self {
            settings,
            position: 0,
            entries: Vec::new(),
            disk_version: 0,
        }
    }

    /// Adds a response to the current scan. Returns whether the scan needs another fetch.
    fn on_fetched(&mut self, context: &mut Context<'_>, fetched: FetchedData) -> bool {
        self.entries.extend(fetched.entries);
        self.position = fetched.end.unwrap_or(self.position);
        if self.position < fetched.last_stable {
            return fetched.end.is_some();
        }
        if self.settings.disk.truncation_count() == self.disk_version {
            context.shared.scans.push(Scan {
                broker: self.settings.broker,
                partition: self.settings.partitions[0],
                last_stable: self.position,
                entries: std::mem::take(&mut self.entries),
            });
        }
        false
    }
}

impl Task for ReplicaReader {
    fn next_action(&mut self, context: &mut Context<'_>) -> TaskAction {
        if context.shared.is_stopping && !self.settings.is_final {
            return TaskAction::Done;
        }
        if self.position == 0 {
            self.disk_version = self.settings.disk.truncation_count();
        }
        let (partition, any_epoch) = (self.settings.partitions[0], LeaderEpoch::NONE.0);
        TaskAction::Send(ClientRequest {
            to: self.settings.broker,
            frame: wire::fetch(partition, self.position, any_epoch, 0),
            timeout: TIMEOUT,
        })
    }

    fn on_response(
        &mut self,
        context: &mut Context<'_>,
        outcome: Result<Bytes, CallError>,
    ) -> Duration {
        let response = outcome.map_err(Failure::Call);
        // Errors are expected: the broker may be down, or not host the partition.
        let fetched = response.and_then(|response| wire::decode_fetch(response, self.position));
        match fetched.map(|fetched| self.on_fetched(context, fetched)) {
            Ok(true) => return Duration::ZERO,
            Ok(false) => {}
            Err(failure) => tracing::debug!(
                broker = %self.settings.broker, partition = ?self.settings.partitions[0],
                self.position, ?failure,
                "a scan failed"
            ),
        }
        self.position = 0;
        self.entries.clear();
        self.settings.partitions.rotate_left(1);
        let pause_max = self.settings.pause_max;
        context.random.between(pause_max / 2, pause_max)
    }
}
