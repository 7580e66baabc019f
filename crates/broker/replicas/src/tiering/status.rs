//! What operators can see of a partition's remote storage.

use std::ops::Range;

use metadata::internal_topics::REMOTE_LOG_METADATA;
use partition_log::UncopiedSegments;
use remote_format::status::{self, RestoreProgress, TierStatus};
use tier_core::{CorruptObject, Lineage, RemoteLog};
use types::{Instant, LeaderEpoch, Now, Offset, PartitionIndex, Timestamp, TopicId, Uuid};

use super::Tiering;
use super::catalogue_writer::Term;
use super::inventory::RemovalInventory;
use super::local_retention::Unconfirmed;
use super::maintenance::FAILURES_BEFORE_REPORT;
use super::rebuild::RebuildFailures;
use crate::Replicas;
use crate::locked;
use crate::partitions::{HostedPartition, PartitionState};

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum TierProblemKind {
    /// An object does not exist, or no catalogued segment has some offsets.
    MissingObject,
    CorruptObject,
    /// The catalogue lacks a segment that the replica has listed.
    LostEntry,
    /// The object store fails or denies requests, or this broker has none.
    Store,
    /// `__remote_log_metadata` cannot be read or written.
    Catalogue,
    /// A local segment cannot be copied or deleted, or the log cannot be rebuilt.
    Local,
    /// Objects that are due for deletion remain in the store.
    Deletion,
    /// The log has remote records, but its topic has lost `remote.storage.enable`.
    NotEnabled,
    /// The store is not the one that the catalogue describes.
    WrongStore,
    /// A copy of the cluster uses the same store.
    SharedStore,
}

impl TierProblemKind {
    fn name(self) -> &'static str {
        match self {
            Self::MissingObject => "remote_object_missing",
            Self::CorruptObject => "remote_object_corrupt",
            Self::LostEntry => "remote_catalogue_incomplete",
            Self::Store => "remote_store_failing",
            Self::Catalogue => "remote_catalogue_unavailable",
            Self::Local => "remote_task_failing",
            Self::Deletion => "remote_deletion_failing",
            Self::NotEnabled => "remote_storage_not_enabled",
            Self::WrongStore => "remote_store_mismatch",
            Self::SharedStore => "remote_store_shared",
        }
    }
}

/// The reason why a read or a task failed.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct TierProblem {
    pub(super) kind: TierProblemKind,
    pub(super) message: String,
}

impl TierProblem {
    pub(super) fn new(kind: TierProblemKind, message: impl ToString) -> Self {
        let message = message.to_string();
        Self { kind, message }
    }

    pub(super) fn local(message: impl ToString) -> Self {
        Self::new(TierProblemKind::Local, message)
    }

    pub(super) fn stalled() -> Self {
        Self::local("the replica's disk is stalled")
    }

    pub(super) fn corrupt(key: &str, reason: &CorruptObject) -> Self {
        let message = format!("the object {key} is corrupt: {reason}");
        Self::new(TierProblemKind::CorruptObject, message)
    }

    pub(super) fn missing(key: &str) -> Self {
        Self::new(
            TierProblemKind::MissingObject,
            format!("the object {key} does not exist"),
        )
    }

    pub(super) fn no_segment(offset: Offset) -> Self {
        let message = format!("no remote segment in the catalogue has offset {offset}");
        Self::new(TierProblemKind::MissingObject, message)
    }

    fn lost_entry(offset: Offset) -> Self {
        let message = format!(
            "the catalogue has lost entries from offset {offset} on, and this replica knows their \
             segments"
        );
        Self::new(TierProblemKind::LostEntry, message)
    }

    pub(super) fn disabled() -> Self {
        let message = "this broker has remote.log.storage.system.enable=false";
        Self::new(TierProblemKind::Store, message)
    }

    fn not_enabled(local_start: Offset) -> Self {
        let message = format!(
            "its records below offset {local_start} are only in remote storage, but the topic does \
             not have remote.storage.enable=true"
        );
        Self::new(TierProblemKind::NotEnabled, message)
    }

    fn into_report(self) -> status::TierProblem {
        status::TierProblem {
            kind: self.kind.name().to_owned(),
            message: self.message,
        }
    }

    /// Returns whether the cause affects all reads, and usually goes away by itself.
    pub(super) fn is_outage(&self) -> bool {
        matches!(
            self.kind,
            TierProblemKind::Store | TierProblemKind::Catalogue
        )
    }

    /// Returns whether the store may belong to another cluster.
    pub(super) fn is_ownership(&self) -> bool {
        matches!(
            self.kind,
            TierProblemKind::WrongStore | TierProblemKind::SharedStore
        )
    }

    /// Returns whether records are lost unless an operator restores objects.
    pub(super) fn is_loss(&self) -> bool {
        matches!(
            self.kind,
            TierProblemKind::MissingObject | TierProblemKind::CorruptObject
        )
    }
}

/// The remote part of a log, as of the last maintenance.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(super) struct RemoteSummary {
    pub(super) offsets: Option<Range<Offset>>,
    pub(super) bytes: u64,
    pub(super) segments: usize,
    /// Includes unfinished copies and segments that are being deleted.
    pub(super) entries: usize,
    /// The first offset at or above the local start offset that has no copy.
    pub(super) copied_end: Offset,
    /// The first offset below the local start offset that has no copy.
    pub(super) first_missing: Option<Offset>,
}

impl RemoteSummary {
    pub(super) fn new(log: &RemoteLog, lineage: &Lineage) -> Self {
        let mut summary = Self {
            entries: log.segment_count(),
            copied_end: log.copied_end(lineage.local_start, lineage),
            ..Self::default()
        };
        let mut expected = log.start_after_deletions(lineage);
        for slice in log.slices(expected, lineage) {
            if slice.offsets.start > expected {
                summary.first_missing.get_or_insert(expected);
            }
            expected = slice.offsets.end;
            summary.bytes += slice.segment.size;
            summary.segments += 1;
            summary.offsets.get_or_insert(slice.offsets).end = expected;
        }
        let first_missing = summary.first_missing.unwrap_or(expected);
        summary.first_missing = (first_missing < lineage.local_start).then_some(first_missing);
        summary
    }
}

/// The tasks and findings of one hosted partition.
#[derive(Debug, Default)]
pub(super) struct PartitionTier {
    pub(super) is_maintaining: bool,
    pub(super) is_rebuilding: bool,
    pub(super) summary: Option<RemoteSummary>,
    pub(super) restore: RestoreProgress,
    /// Since when the leader has had segments to copy without a break.
    pub(super) copying_since: Option<Instant>,
    /// The last copy, if the store rejected its first object. A retry may use its ID again.
    pub(super) rejected_copy: Option<(Term, Uuid)>,
    /// When the store is next compared with the catalogue.
    pub(super) next_inventory: Instant,
    /// The latest epoch in which the catalogue may have lost entries, as of the last comparison.
    pub(super) known_loss: Option<LeaderEpoch>,
    /// The latest takeover of the store, as of the last comparison.
    pub(super) known_takeover: Option<Uuid>,
    pub(super) removal_inventory: RemovalInventory,
    /// The end offset of a segment that the last comparison found incomplete, and the reason.
    pub(super) missing_object: Option<(Offset, TierProblem)>,
    /// The start of the first gap in the catalogue, if no listed segment in the store can fill it.
    pub(super) remaining_gap: Option<Offset>,
    /// The local start offset at which the last comparison found the preceding segment incomplete.
    pub(super) lost_source_at: Option<Offset>,
    /// Why the maintenance keeps failing.
    pub(super) task_problem: Option<TierProblem>,
    pub(super) unconfirmed: Option<Unconfirmed>,
    pub(super) rebuild_failures: Option<RebuildFailures>,
    /// Why a read at this offset failed. It is kept until the offset is read or deleted.
    pub(super) read_problem: Option<(Offset, TierProblem)>,
}

/// The state of one replica of a tiered partition.
pub(super) struct TierState {
    pub(super) summary: RemoteSummary,
    /// Zero while the catalogue has not been read, or copying is disabled.
    pub(super) upload_lag: UncopiedSegments,
    pub(super) problem: Option<TierProblem>,
    local_start: Offset,
    local_bytes: u64,
    copying_since: Option<Instant>,
    restore: Option<RestoreProgress>,
}

impl Tiering {
    pub(super) fn with_partition<T>(
        &self,
        hosted: &HostedPartition,
        change: impl FnOnce(&mut PartitionTier) -> T,
    ) -> T {
        change(locked(&self.partitions).entry(hosted.serial).or_default())
    }
}

impl PartitionTier {
    /// Reports a loss only if the segment cannot be catalogued again.
    fn gap_problem(&self, offset: Offset, state: &PartitionState) -> TierProblem {
        match state.log.has_listed_copy_of(offset) && self.remaining_gap != Some(offset) {
            true => TierProblem::lost_entry(offset),
            false => TierProblem::no_segment(offset),
        }
    }

    /// Returns the most serious of the current problems.
    fn problem(&self, state: &PartitionState) -> Option<TierProblem> {
        let log_start = state.log.log_start_offset();
        let missing = self.summary.as_ref().and_then(|it| it.first_missing);
        let unread = self.read_problem.as_ref().filter(|it| it.0 >= log_start);
        let absent = self
            .missing_object
            .as_ref()
            .filter(|it| it.0 > log_start && state.replica.leader().is_some());
        let rebuild = self.rebuild_failures.as_ref();
        let rebuild =
            rebuild.filter(|it| it.count >= FAILURES_BEFORE_REPORT && it.fetch.is_current(state));
        let unconfirmed = self.unconfirmed.as_ref().filter(|it| it.is_persistent);
        (missing
            .filter(|it| *it >= log_start)
            .map(|it| self.gap_problem(it, state)))
        .or_else(|| unread.map(|(_, problem)| problem.clone()))
        .or_else(|| absent.map(|(_, problem)| problem.clone()))
        .or_else(|| self.task_problem.clone())
        .or_else(|| unconfirmed.map(|it| it.problem.clone()))
        .or_else(|| rebuild.map(|it| it.last.clone()))
        .or_else(|| {
            let local_start = state.log.local_start_offset();
            (!state.log.config().tiered).then(|| TierProblem::not_enabled(local_start))
        })
    }
}

impl Replicas {
    /// Returns the status of a tiered partition that this broker leads, unless its disk is stalled.
    pub fn tier_status(
        &self,
        topic: TopicId,
        partition: PartitionIndex,
        now: Now,
    ) -> Option<TierStatus> {
        let image = self.shared.image.load();
        image
            .partition(topic, partition)
            .filter(|it| it.leader == self.shared.id)?;
        let state = self.tier_state(&*self.partitions.get(topic, partition)?)?;
        let overdue = state
            .copying_since
            .map(|since| now.instant.since(since).as_millis());
        let age = |since: Timestamp| u64::try_from(now.wall.0.saturating_sub(since.0)).unwrap_or(0);
        Some(TierStatus {
            local_start: state.local_start.0,
            local_bytes: state.local_bytes,
            remote_offsets: state.summary.offsets.map(|it| it.start.0..it.end.0),
            remote_bytes: state.summary.bytes,
            remote_segments: state.summary.segments as u64,
            lag_bytes: state.upload_lag.bytes,
            lag_segments: state.upload_lag.count as u64,
            oldest_pending_age_ms: state.upload_lag.since.map(age),
            overdue_ms: overdue.map_or(0, |it| u64::try_from(it).unwrap_or(u64::MAX)),
            restore: state.restore,
            problem: state.problem.map(TierProblem::into_report),
        })
    }

    /// Returns the most serious tiering problem of a local replica, which may be a follower. A
    /// partition of the catalogue reports the deletions that fail, because their topic may be gone.
    pub fn tier_problem(
        &self,
        topic: TopicId,
        partition: PartitionIndex,
    ) -> Option<status::TierProblem> {
        let hosted = self.partitions.get(topic, partition)?;
        let problem = match hosted.name.topic.as_str() {
            REMOTE_LOG_METADATA => self.purge_problem(partition),
            _ => self.tier_state(&hosted)?.problem,
        };
        problem.map(TierProblem::into_report)
    }

    /// Returns whether a replica has found that remote records are missing or corrupt.
    pub(crate) fn lacks_remote_records(&self, hosted: &HostedPartition) -> bool {
        let problem = self.tier_state(hosted).and_then(|it| it.problem);
        problem.is_some_and(|it| it.is_loss() || it.kind == TierProblemKind::LostEntry)
    }

    /// Returns `None` if the partition is not tiered, or its disk is stalled. Does no I/O.
    pub(super) fn tier_state(&self, hosted: &HostedPartition) -> Option<TierState> {
        let mut state = hosted
            .may_have_remote_segments()
            .then(|| hosted.lock_unless_stalled())??;
        let has_remote_transaction = state.has_remote_transaction();
        let remote = (state.log.is_tiered()).then_some(&state.settings.topic.remote)?;
        let local_start = state.log.local_start_offset();
        // Once the restored records are committed, every ISR member has rebuilt its log.
        let is_finished = state.replica.leader().is_some()
            && !state.is_restoring()
            && !has_remote_transaction
            && state.replica.offsets().high_watermark >= local_start;
        let mismatch = self.tiering.ownership.mismatch();
        Some(self.tiering.with_partition(hosted, |tier| {
            let copied_end = tier
                .summary
                .as_ref()
                .filter(|_| remote.enabled && !remote.copy_disabled)
                .map(|it| it.copied_end);
            TierState {
                summary: tier.summary.clone().unwrap_or_default(),
                upload_lag: copied_end
                    .map(|it| state.log.uncopied_segments(it))
                    .unwrap_or_default(),
                problem: match self.shared.config.tiering.enabled {
                    true => mismatch.or_else(|| tier.problem(&state)),
                    false => Some(TierProblem::disabled()),
                },
                local_start,
                local_bytes: state.log.size_bytes(),
                copying_since: tier.copying_since,
                restore: (remote.restore_from.as_ref()).map(|_| RestoreProgress {
                    is_finished,
                    ..tier.restore
                }),
            }
        }))
    }
}
