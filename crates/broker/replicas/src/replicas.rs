//! The root type that owns all replica state on a broker.

use std::sync::Arc;

use environment::{BulkThresholds, map_in_parallel};
use partition_log::{DirectoryHandle, FileCache, LogDirectory, OfflineDirectory};

use crate::disks::compaction::LogCleaner;
use crate::disks::directories::{OfflineDirectories, RequestedDirectories};
use crate::disks::free_space::FreeSpace;
use crate::disks::hung_disks::HungDisks;
use crate::disks::jobs::DiskJobs;
use crate::disks::missing_files::FileCheckQueue;
use crate::disks::moves::DirectoryMoves;
use crate::disks::repair::Repairs;
use crate::disks::scrubbing::Scrubber;
use crate::disks::slow_appends::SlowAppends;
use crate::fetcher::ReplicaFetcher;
use crate::fetcher::throttles::ReplicationThrottles;
use crate::fetcher::unreachable_leaders::UnreachableLeaders;
use crate::monitoring::elr_ages::ElrAges;
use crate::monitoring::losses::Losses;
use crate::monitoring::unknown_logs::UnknownLogs;
use crate::partitions::leader_isolation::LeaderIsolation;
use crate::partitions::substitutes::Substitutes;
use crate::partitions::{DeferredLogs, PartitionTable, PostponedLogs, Proposals, RemovedLogs};
use crate::reports::branches::BranchReports;
use crate::reports::directory_assignments::DirectoryAssignments;
use crate::reports::leader_probes::LeaderProbes;
use crate::reports::log_reports::LogReports;
use crate::reports::withdrawals::ImpairedDirectories;
use crate::runtime::calls::{CallIds, Calls};
use crate::runtime::deadlines::Task;
use crate::runtime::offload::OffloadedTasks;
use crate::runtime::partition_queue::PartitionQueue;
use crate::runtime::shared::Shared;
use crate::runtime::sync::Mutex;
use crate::runtime::watched_lock::WatchedLock;
use crate::tiering::{Tiering, Waits};

/// The replica manager. It is unaware of request handlers, coordinators and the broker lifecycle,
/// and notifies them through [`crate::runtime::context::Effects`].
#[derive(Debug)]
pub struct Replicas {
    pub(crate) shared: Arc<Shared>,
    pub partitions: PartitionTable,
    pub deferred_logs: DeferredLogs,
    pub(crate) postponed_logs: PostponedLogs,
    pub removed_logs: RemovedLogs,
    pub(crate) unknown_logs: UnknownLogs,
    pub(crate) substitutes: Substitutes,
    /// The log directories in the order of `log.dirs`, with `None` for those that have failed or
    /// are closed. The lock is held during disk I/O, so requests and timers use
    /// [`Self::online_directories`] instead.
    pub directories: WatchedLock<Vec<Option<LogDirectory>>>,
    /// A handle for each entry of `directories`. A leaf lock, never held during I/O.
    pub(crate) directory_handles: Mutex<Vec<Option<DirectoryHandle>>>,
    file_cache: Option<Arc<FileCache>>,
    pub offline_directories: OfflineDirectories,
    /// Log directories requested for replicas that do not exist yet.
    pub requested_directories: RequestedDirectories,
    pub(crate) directory_assignments: DirectoryAssignments,
    pub(crate) directory_moves: DirectoryMoves,
    pub(crate) slow_disks: ImpairedDirectories,
    pub(crate) slow_appends: SlowAppends,
    /// Directories in which appends have failed for lack of a file descriptor.
    pub(crate) descriptor_shortages: ImpairedDirectories,
    /// Directories whose replicas should not lead because a listener rejects all connections. While
    /// any listener is closed, this includes every directory that holds replicas.
    pub(crate) closed_listener_impact: ImpairedDirectories,
    /// Whether a thread is blocked on a disk.
    pub hung_disks: HungDisks,
    /// Directories without free space.
    pub full_disks: ImpairedDirectories,
    pub(crate) free_space: FreeSpace,
    pub(crate) proposals: Proposals,
    pub fetcher: ReplicaFetcher,
    pub throttles: ReplicationThrottles,
    /// Leaders to which the connection has failed.
    pub unreachable_leaders: UnreachableLeaders,
    /// Leaders that respond to neither fetches nor probes.
    pub leader_probes: LeaderProbes,
    /// Whether this broker is still in contact with a controller or its followers.
    pub(crate) leader_isolation: LeaderIsolation,
    /// Committed records that replicas have had to truncate.
    pub losses: Losses,
    /// Log end offsets that the controller needs for unclean recovery.
    pub log_reports: LogReports,
    pub(crate) branch_reports: BranchReports,
    /// How long each partition has had a non-empty ELR.
    pub elr_ages: ElrAges,
    pub(crate) disk_jobs: DiskJobs,
    pub(crate) offloaded_tasks: OffloadedTasks,
    pub(crate) scrubber: Scrubber,
    pub(crate) log_cleaner: LogCleaner,
    pub(crate) repairs: Repairs,
    /// The logs whose skipped gaps the other ISR members may be able to fill.
    pub(crate) gap_searches: PartitionQueue,
    /// The logs whose sizes must be compared with the leader's.
    pub(crate) size_comparisons: PartitionQueue,
    pub file_checks: FileCheckQueue,
    pub(crate) tiering: Arc<Tiering>,
    pub(crate) tier_waits: Waits,
    /// In-flight requests to other brokers and to controllers.
    pub calls: Calls<Self>,
}

impl Replicas {
    /// Creates a replica manager without replicas. Logs are opened when metadata is applied.
    pub fn new(
        shared: Arc<Shared>,
        directories: Vec<LogDirectory>,
        offline: Vec<OfflineDirectory>,
        calls: CallIds,
    ) -> Self {
        let calls = Calls::new(calls, Arc::clone(&shared));
        for directory in &directories {
            directory.handle().set_clock(shared.clock.clone());
        }
        Self {
            tiering: Arc::new(Tiering::new(&shared.config.tiering)),
            tier_waits: Waits::default(),
            shared,
            partitions: PartitionTable::default(),
            deferred_logs: DeferredLogs::default(),
            postponed_logs: PostponedLogs::default(),
            removed_logs: RemovedLogs::default(),
            unknown_logs: UnknownLogs::default(),
            substitutes: Substitutes::load(&directories),
            file_cache: directories.first().map(LogDirectory::file_cache),
            directory_handles: Mutex::new(directories.iter().map(|it| Some(it.handle())).collect()),
            directories: WatchedLock::new(directories.into_iter().map(Some).collect()),
            offline_directories: OfflineDirectories::new(offline),
            requested_directories: RequestedDirectories::default(),
            directory_assignments: DirectoryAssignments::default(),
            directory_moves: DirectoryMoves::default(),
            slow_disks: ImpairedDirectories::default(),
            slow_appends: SlowAppends::default(),
            descriptor_shortages: ImpairedDirectories::default(),
            closed_listener_impact: ImpairedDirectories::default(),
            hung_disks: HungDisks::default(),
            full_disks: ImpairedDirectories::default(),
            free_space: FreeSpace::default(),
            proposals: Proposals::default(),
            fetcher: ReplicaFetcher::default(),
            throttles: ReplicationThrottles::default(),
            unreachable_leaders: UnreachableLeaders::default(),
            leader_probes: LeaderProbes::default(),
            leader_isolation: LeaderIsolation::default(),
            losses: Losses::default(),
            log_reports: LogReports::default(),
            branch_reports: BranchReports::default(),
            elr_ages: ElrAges::default(),
            disk_jobs: DiskJobs::default(),
            offloaded_tasks: OffloadedTasks::default(),
            scrubber: Scrubber::default(),
            log_cleaner: LogCleaner::default(),
            repairs: Repairs::default(),
            gap_searches: PartitionQueue::new(Task::SkippedGaps, 16),
            // The leader has a short queue for these requests, which removed replicas need too.
            size_comparisons: PartitionQueue::new(Task::SizeComparisons, 1),
            file_checks: FileCheckQueue::default(),
            calls,
        }
    }

    pub(crate) fn bulk_thresholds(&self) -> BulkThresholds {
        let cache = self.file_cache.as_deref();
        cache.map_or_else(BulkThresholds::default, |it| it.disk().bulk_thresholds())
    }

    /// Opens or closes a log for each item, on `num.recovery.threads.per.data.dir` threads per log
    /// directory. Returns the results in order.
    pub(crate) fn map_logs_in_parallel<T: Sync, R: Send + Sync>(
        &self,
        items: &[T],
        map: impl Fn(&T) -> R + Sync,
    ) -> Vec<R> {
        let Some(cache) = &self.file_cache else {
            return items.iter().map(map).collect();
        };
        let config = self.shared.live_config(&self.shared.image.load());
        let threads = config.log.recovery_threads as usize * self.online_directories().len();
        map_in_parallel(&**cache.disk(), threads, items, map)
    }

    /// Returns the number of files that readers keep open beyond `highwater.open.files.max`.
    pub fn evicted_files_in_use(&self) -> usize {
        let cache = self.file_cache.as_deref();
        cache.map_or(0, FileCache::evicted_in_use)
    }
}
