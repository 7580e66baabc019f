//! Tiered storage (KIP-405). The rules are in `tier-core`; this module performs their I/O.
//!
//! Nothing else in the broker waits for the object store or for the catalogue. All work runs in
//! [`task`]s, which hold no lock while they wait:
//!
//! | Task | Runs on | Purpose |
//! |---|---|---|
//! | `maintenance` | every replica | Local retention; on the leader also total retention |
//! | `copies` | every replica | Compares new remote segments with its records |
//! | `gaps` | every replica | Reads the records that an imported log lacks |
//! | `upload` | a leader | Copies a segment |
//! | `inventory` | a leader | Finds missing objects and lost catalogue entries |
//! | `restore` | a new topic's leader | Takes over the objects of a deleted topic |
//! | `recovery` | an uncleanly elected leader | Continues the log after the uploaded records |
//! | `rebuild` | a follower | Continues the log after the records that are only remote |
//! | `ownership` | a catalogue partition's leader | Claims the store |
//! | `purge` | a catalogue partition's leader | Deletes objects |
//! | `catalogue` | any broker | Reads `__remote_log_metadata` when another task asks for it |
//! | `downloads` | any broker | Fills the cache for `read` and `time_lookup` |
//!
//! The catalogue's lock may be taken under a partition lock. Readers only take snapshots.

mod adoption;
mod catalogue;
mod catalogue_writer;
mod copies;
mod downloads;
mod gaps;
mod inventory;
mod local_retention;
mod lost_markers;
mod maintenance;
mod metrics;
mod ownership;
mod purge;
mod read;
mod rebuild;
mod recovery;
mod responses;
mod restore;
mod source;
mod status;
mod store;
mod task;
mod time_lookup;
mod uncopied;
mod upload;
mod verification;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use metadata::{Delta, Image};
use remote_format::RemotePartition;
use settings::TieringSettings;
use tier_core::ByteQuota;
use types::PartitionIndex;

use crate::Replicas;
use crate::locked;
use crate::partitions::HostedPartition;
use crate::runtime::context::Context;
use crate::runtime::deadlines::{Task, TimerEvent};
use crate::runtime::sync::{AtomicBool, Mutex, Swap};
pub use catalogue_writer::check_catalogue_batch;
pub use read::{RemoteRead, RemoteRecords};
pub(crate) use rebuild::MovedFetch;
pub(crate) use task::Waits;
pub use time_lookup::{RemoteQuery, TimeQuery};

/// The state that the tasks share. It never refers to a task, so that it forms no cycle with them.
pub(crate) struct Tiering {
    settings: Swap<TieringSettings>,
    catalogue: catalogue::FollowedCatalogue,
    downloads: downloads::Downloads,
    responses: responses::Responses,
    recent_reads: read::RecentReads,
    /// By the serial number of the hosted partition.
    partitions: Mutex<BTreeMap<u64, status::PartitionTier>>,
    removed_topics: purge::RemovedTopics,
    /// By catalogue partition.
    purges: Mutex<BTreeMap<PartitionIndex, purge::PurgeState>>,
    ownership: ownership::OwnershipChecks,
    confirmations: task::Slots,
    comparisons: task::Slots,
    uploads: task::Slots,
    copy_quota: Mutex<ByteQuota>,
    deletions: task::Slots,
    signals: task::Signals,
    counters: metrics::TierCounters,
    /// Set before the logs are closed. Tasks check it under the partition lock.
    pub(crate) is_stopped: AtomicBool,
}

impl std::fmt::Debug for Tiering {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Tiering").finish_non_exhaustive()
    }
}

impl Tiering {
    /// Gives half of `highwater.remote.memory.bytes` to the cache, and a quarter each to unsent
    /// responses and to uploads.
    pub(crate) fn new(settings: &TieringSettings) -> Self {
        Self {
            settings: Swap::from_pointee(settings.clone()),
            catalogue: catalogue::FollowedCatalogue::default(),
            downloads: downloads::Downloads::new(settings.memory_bytes / 2),
            responses: responses::Responses::new(settings.memory_bytes / 4),
            recent_reads: read::RecentReads::default(),
            partitions: Mutex::default(),
            removed_topics: purge::RemovedTopics::default(),
            purges: Mutex::default(),
            ownership: ownership::OwnershipChecks::default(),
            confirmations: task::Slots::default(),
            comparisons: task::Slots::default(),
            uploads: task::Slots::default(),
            copy_quota: Mutex::default(),
            deletions: task::Slots::default(),
            signals: task::Signals::default(),
            counters: metrics::TierCounters::default(),
            is_stopped: AtomicBool::new(false),
        }
    }

    fn settings(&self) -> Arc<TieringSettings> {
        self.settings.load_full()
    }
}

impl HostedPartition {
    fn remote_partition(&self) -> RemotePartition {
        RemotePartition {
            topic: self.name.topic.to_string(),
            topic_id: self.topic_id,
            partition: self.name.partition,
        }
    }
}

impl Replicas {
    /// Schedules the next round of tiering tasks, if this broker has tiered storage.
    pub(crate) fn schedule_tiering(&self, cx: &mut Context<'_>) {
        let settings = &self.shared.config.tiering;
        if settings.enabled {
            let at = cx.now.instant + settings.task_interval;
            let event = TimerEvent::Task(Task::Tiering);
            self.shared.deadlines.schedule(at, event, cx.out);
        }
    }

    /// Starts the periodic tasks that are not still running. Returns whether a tiered partition is
    /// waiting for the creation of `__remote_log_metadata`.
    pub fn on_tiering_timer(&self, cx: &mut Context<'_>) -> bool {
        let partitions = self
            .partitions
            .filter(HostedPartition::may_have_remote_segments);
        let serials: BTreeSet<u64> = partitions.iter().map(|it| it.serial).collect();
        locked(&self.tiering.partitions).retain(|serial, _| serials.contains(serial));
        for hosted in &partitions {
            self.start_tier_maintenance(cx, hosted);
        }
        self.check_ownership(cx);
        self.start_purges(cx);
        self.tiering.downloads.release_idle(cx.now.instant);
        self.schedule_tiering(cx);
        !partitions.is_empty() && catalogue::catalogue_topic(&self.shared.image.load()).is_none()
    }

    /// Applies dynamic settings, and remembers deleted topics. `previous` is the image before
    /// `delta`.
    pub fn apply_tiering_changes(&self, cx: &mut Context<'_>, previous: &Image, delta: &Delta) {
        if !self.shared.config.tiering.enabled {
            return;
        }
        if delta.changes_broker_settings() {
            let config = self.shared.live_config(&self.shared.image.load());
            self.tiering.settings.store(Arc::new(config.tiering));
            self.check_ownership(cx);
        }
        let removals = delta.removed_topics.values();
        for removal in removals.filter(|it| it.is_recorded()) {
            self.note_removed_topic(cx, previous, &removal.last_state);
        }
        if !delta.removed_topics.is_empty() {
            // Record the deletions now, because a restart may make this broker forget them.
            self.start_purges(cx);
        }
    }
}
