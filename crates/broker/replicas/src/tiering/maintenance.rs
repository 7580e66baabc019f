//! The periodic task of a tiered replica. It deletes local segments that have remote copies, and on
//! the leader also applies the total retention and copies segments.

use std::io::ErrorKind;
use std::sync::Arc;

use environment::File;
use partition_log::{LogError, SealedSegment};
use remote_format::{RemotePartition, SegmentState};
use replica_core::ReplicaEffects;
use tier_core::{LeaderStamp, Lineage, RemoteLog, TotalRetention};
use types::{Now, Offset, Uuid};

use super::catalogue::Shard;
use super::catalogue_writer::{CatalogueWriter, Term};
use super::status::{PartitionTier, RemoteSummary, TierProblem};
use super::task::Task;
use crate::Replicas;
use crate::partitions::{HostedPartition, PartitionState};
use crate::runtime::context::Context;
use crate::runtime::sync::Ordering;

/// Fewer consecutive failures are normal during an election, and are not reported.
pub(super) const FAILURES_BEFORE_REPORT: u32 = 3;

/// A task's view of one replica and its catalogue partition.
pub(super) struct TieredReplica<'a> {
    pub(super) task: &'a Task,
    pub(super) hosted: &'a Arc<HostedPartition>,
    pub(super) partition: RemotePartition,
    pub(super) shard: Shard,
}

/// What the leader does next.
enum Step {
    Delete(Vec<Uuid>),
    /// Record the log start offset, by repeating the state of this finished copy.
    ReportStart(Uuid),
    Copy(SealedSegment),
    Rest,
}

/// The facts from under the partition lock on which a leader decides.
struct LeaderView {
    term: Term,
    lineage: Lineage,
    local_bytes: u64,
    retention: TotalRetention,
    may_delete: bool,
    is_tiered: bool,
    discards_remote: bool,
    is_restoring: bool,
    has_remote_transaction: bool,
}

impl Replicas {
    /// Starts the maintenance of a partition that may have remote segments, unless it is running.
    pub fn start_tier_maintenance(&self, cx: &mut Context<'_>, hosted: &Arc<HostedPartition>) {
        let claim = |tier: &mut PartitionTier| !std::mem::replace(&mut tier.is_maintaining, true);
        if self.shared.config.tiering.enabled
            && hosted.may_have_remote_segments()
            && self.tiering.with_partition(hosted, claim)
        {
            let hosted = Arc::clone(hosted);
            self.spawn(cx, |task| maintain(task, hosted));
        }
    }

    /// Writes the log start offset to the catalogue, so that a restore omits deleted records.
    pub fn report_log_start(&self, cx: &mut Context<'_>, hosted: &Arc<HostedPartition>) {
        if !hosted.may_have_remote_segments()
            || !self.tiering.with_partition(hosted, |it| it.is_maintaining)
        {
            return self.start_tier_maintenance(cx, hosted);
        }
        // The maintenance reports it too, but only after its upload, which may take minutes.
        let hosted = Arc::clone(hosted);
        self.spawn(cx, |task| async move {
            if let Err(problem) = report_log_start(&task, &hosted).await {
                tracing::debug!(partition = %hosted.name,
                    "cannot report the log start offset yet: {}", problem.message);
            }
        });
    }
}

async fn report_log_start(task: &Task, hosted: &Arc<HostedPartition>) -> Result<(), TierProblem> {
    let replica = TieredReplica::open_cached(task, hosted).await?;
    let read = replica.change(|state, _| Ok((state.term(), state.log.log_start_offset())));
    match read.await? {
        (Some(term), start) if start > replica.with_log(RemoteLog::reported_start)? => {
            replica.writer(term, start).write_no_op().await
        }
        _ => Ok(()),
    }
}

/// Repeats the maintenance until nothing is left to do, however long it keeps failing.
async fn maintain(task: Task, hosted: Arc<HostedPartition>) {
    let mut failures = 0;
    while is_hosted(&task, &hosted).await {
        match maintain_once(&task, &hosted).await {
            Ok(has_more) => {
                task.note_success(&hosted);
                failures = 0;
                if !has_more {
                    break;
                }
            }
            Err(problem) => {
                failures += 1;
                task.note_failure(&hosted, failures, problem);
                task.back_off(failures).await;
            }
        }
    }
    task.tiering.with_partition(&hosted, |tier| {
        (tier.is_maintaining, tier.copying_since) = (false, None)
    });
}

pub(super) async fn is_hosted(task: &Task, hosted: &HostedPartition) -> bool {
    let (topic, partition, serial) = (hosted.topic_id, hosted.name.partition, hosted.serial);
    let find =
        move |replicas: &Replicas, _: &mut Context<'_>| replicas.partitions.get(topic, partition);
    !task.tiering.is_stopped.load(Ordering::SeqCst)
        && task.with(find).await.is_some_and(|it| it.serial == serial)
}

/// Returns whether there may be more to do.
async fn maintain_once(task: &Task, hosted: &Arc<HostedPartition>) -> Result<bool, TierProblem> {
    let replica = TieredReplica::open(task, hosted).await?;
    replica.verify_remote_part().await?;
    replica.delete_local_segments().await?;
    let Some(view) = replica.change(|state, now| state.leader_view(now)).await? else {
        let lineage = replica.change(|state, _| state.lineage()).await?;
        return replica.check_gap(&lineage).await.map(|()| false);
    };
    if view.is_restoring {
        return replica.restore(view.term).await.map(|()| true);
    }
    if view.has_remote_transaction {
        replica.replace_lost_markers().await?;
    }
    if view.is_tiered && !view.discards_remote {
        replica
            .take_inventory_if_due(view.term, &view.lineage)
            .await?;
    }
    let view = replica.apply_retention(view).await?;
    replica.summarize(&view.lineage)?;

    let writer = replica.writer(view.term, view.lineage.log_start);
    match replica.next_step(&view).await? {
        Step::Delete(ids) => writer.update(&ids, SegmentState::DeleteStarted).await?,
        Step::ReportStart(id) => writer.update(&[id], SegmentState::CopyFinished).await?,
        Step::Copy(segment) => {
            let now = task.now().instant;
            task.tiering
                .with_partition(hosted, |tier| *tier.copying_since.get_or_insert(now));
            replica.upload(&writer, segment).await?;
        }
        Step::Rest => return Ok(false),
    }
    Ok(true)
}

impl Task {
    pub(super) fn note_failure(
        &self,
        hosted: &HostedPartition,
        failures: u32,
        problem: TierProblem,
    ) {
        let (partition, reason) = (&hosted.name, &problem.message);
        if failures < FAILURES_BEFORE_REPORT {
            return tracing::debug!(%partition, "tiered storage failed: {reason}");
        }
        if failures == FAILURES_BEFORE_REPORT {
            tracing::warn!(name: "tiered storage fails", %partition,
                "tiered storage keeps failing, and local segments are kept meanwhile: {reason}");
        }
        self.tiering
            .with_partition(hosted, |tier| tier.task_problem = Some(problem));
    }

    pub(super) fn note_success(&self, hosted: &HostedPartition) {
        let problem = self.tiering.with_partition(hosted, |tier| {
            // A failure of the store is not worth reporting after the readers have given up.
            tier.read_problem
                .take_if(|(_, problem)| problem.is_outage());
            tier.task_problem.take()
        });
        if problem.is_some() {
            tracing::info!(partition = %hosted.name, "tiered storage works again");
        }
    }
}

impl<'a> TieredReplica<'a> {
    pub(super) fn new(
        task: &'a Task,
        hosted: &'a Arc<HostedPartition>,
    ) -> Result<Self, TierProblem> {
        let partition = hosted.remote_partition();
        let shard = Shard::of(&task.shared.image.load(), &partition)?;
        Ok(Self {
            task,
            hosted,
            partition,
            shard,
        })
    }

    /// Brings the partition's catalogue up to date.
    pub(super) async fn open(
        task: &'a Task,
        hosted: &'a Arc<HostedPartition>,
    ) -> Result<Self, TierProblem> {
        let replica = Self::new(task, hosted)?;
        task.refresh_catalogue(replica.shard).await?;
        Ok(replica)
    }

    /// Reads the catalogue only if this broker has not yet. Any copy of it has the segments below
    /// the local start offset, so readers do not depend on the catalogue's leader.
    pub(super) async fn open_cached(
        task: &'a Task,
        hosted: &'a Arc<HostedPartition>,
    ) -> Result<Self, TierProblem> {
        let replica = Self::new(task, hosted)?;
        if replica.with_log(|_| ()).is_err() {
            task.refresh_catalogue(replica.shard).await?;
        }
        Ok(replica)
    }

    pub(super) fn with_log<T>(&self, read: impl FnOnce(&RemoteLog) -> T) -> Result<T, TierProblem> {
        let log = self.task.remote_log(self.shard, &self.partition)?;
        Ok(read(&log))
    }

    pub(super) fn writer(&self, term: Term, log_start: Offset) -> CatalogueWriter<'_> {
        let leader_epoch = term.epoch;
        CatalogueWriter {
            task: self.task,
            shard: self.shard,
            partition: &self.partition,
            term,
            stamp: Some(LeaderStamp {
                leader_epoch,
                log_start,
            }),
        }
    }

    /// Runs `change` under the partition lock, on a thread that may wait for the disk.
    pub(super) async fn change<T: Send + 'static>(
        &self,
        change: impl FnOnce(&mut PartitionState, Now) -> Result<T, LogError> + Send + 'static,
    ) -> Result<T, TierProblem> {
        let hosted = Arc::clone(self.hosted);
        self.task.offload().await;
        let changed = self.task.with(move |replicas, cx| {
            let now = cx.now;
            hosted.change_unless_stalled(now, &mut cx.effects, |state| {
                let is_stopped = replicas.tiering.is_stopped.load(Ordering::SeqCst);
                let result = (!state.is_retired && !is_stopped).then(|| change(state, now));
                (result, ReplicaEffects::default())
            })
        });
        match changed.await {
            Some(Some(result)) => self.check_log_result(result).await,
            Some(None) => Err(TierProblem::local("the replica is closed")),
            None => Err(TierProblem::stalled()),
        }
    }

    /// Flushes the files that a [change](Self::change) has just returned.
    pub(super) async fn flush_files(&self, files: &[Arc<dyn File>]) -> Result<(), TierProblem> {
        let flushed = files.iter().try_for_each(|file| flush(&**file));
        self.check_log_result(flushed).await
    }

    /// Reports a failed disk or corrupt records to those who handle them.
    pub(super) async fn check_log_result<T>(
        &self,
        result: Result<T, LogError>,
    ) -> Result<T, TierProblem> {
        let error = match result {
            Ok(value) => return Ok(value),
            Err(error) => error,
        };
        let hosted = Arc::clone(self.hosted);
        let report = move |_: &Replicas, cx: &mut Context<'_>| {
            cx.effects.note_log_error(&hosted, &error);
            TierProblem::local(error)
        };
        Err(self.task.with(report).await)
    }

    /// Updates the summary, and returns the first remote offset without a copy.
    pub(super) fn summarize(&self, lineage: &Lineage) -> Result<Option<Offset>, TierProblem> {
        let summary = self.with_log(|log| RemoteSummary::new(log, lineage))?;
        let first_missing = summary.first_missing;
        (self.task.tiering).with_partition(self.hosted, |tier| tier.summary = Some(summary));
        Ok(first_missing)
    }

    /// Raises the log start offset as the total retention requires, and returns the new view.
    async fn apply_retention(&self, view: LeaderView) -> Result<LeaderView, TierProblem> {
        let log = self.task.remote_log(self.shard, &self.partition)?;
        let start = log.retained_start(&view.lineage, view.local_bytes, view.retention);
        if !view.is_tiered || start <= view.lineage.log_start || !view.may_delete {
            return Ok(view);
        }
        // A restored catalogue may have the deletions, ages and sizes of another history.
        let evidence = self.evidence().await?;
        let start = start.min(self.retention_limit(&log, &evidence));
        if start <= view.lineage.log_start || self.adopt_skipped(&log, &evidence, view.term).await?
        {
            return Ok(view);
        }
        let (term, limits) = (view.term, view.retention);
        let advanced = self.change(move |state, now| {
            let config = state.log.config();
            if state.term() != Some(term)
                || (config.retention_ms, config.retention_bytes) != (limits.time, limits.bytes)
            {
                return Ok(None);
            }
            let start = start.min(state.replica.offsets().high_watermark);
            state.log.advance_log_start(start, now)?;
            state.replica.advance_log_start(start);
            state.leader_view(now)
        });
        advanced
            .await?
            .ok_or_else(|| TierProblem::local("the leader or the retention has changed"))
    }

    async fn next_step(&self, view: &LeaderView) -> Result<Step, TierProblem> {
        let lineage = &view.lineage;
        let (obsolete, copied_end) = self.with_log(|log| match view.discards_remote {
            false => (
                log.obsolete_segments(lineage, view.retention),
                log.copied_end(lineage.local_start, lineage),
            ),
            true => (log.live_segments(), Offset::MAX),
        })?;
        if !obsolete.is_empty() {
            return Ok(Step::Delete(obsolete));
        }
        if let Some(id) = self.with_log(|log| log.partly_deleted_segment(lineage))? {
            return Ok(Step::ReportStart(id));
        }
        let is_urgent = self.with_log(|log| {
            log.ends_with_replaced_records(lineage) || log.lacks_rebuild_source(lineage)
        })? || copied_end == lineage.local_start && self.has_lost_source(lineage);
        let next = self.change(move |state, now| {
            if is_urgent && state.copies_segments() {
                state.log.seal_segment_at(copied_end, now)?;
            }
            state.next_segment_to_copy(copied_end, now)
        });
        Ok(next.await?.map_or(Step::Rest, Step::Copy))
    }
}

/// Flushes a file. It is gone if its log was deleted or moved meanwhile, which is no disk failure.
fn flush(file: &dyn File) -> Result<(), LogError> {
    match file.sync_data() {
        Err(error) if error.kind() != ErrorKind::NotFound => {
            Err(LogError::storage("flushing a log's files", error))
        }
        _ => Ok(()),
    }
}

impl PartitionState {
    pub fn lineage(&mut self) -> Result<Lineage, LogError> {
        Ok(Lineage {
            epochs: self.log.epoch_history()?,
            log_start: self.log.log_start_offset(),
            local_start: self.log.local_start_offset(),
            log_end: self.log.log_end_offset(),
        })
    }

    /// Returns `None` unless this replica is the leader.
    pub(super) fn term(&self) -> Option<Term> {
        self.replica.leader()?;
        Some(Term {
            topic_id: self.log.topic_id()?,
            partition: self.log.partition().partition,
            epoch: self.replica.leader_epoch(),
        })
    }

    fn leader_view(&mut self, now: Now) -> Result<Option<LeaderView>, LogError> {
        let Some(term) = self.term().filter(|_| !self.needs_remote_recovery) else {
            return Ok(None);
        };
        let config = Arc::clone(self.log.config());
        Ok(Some(LeaderView {
            term,
            lineage: self.lineage()?,
            local_bytes: self.log.retained_local_bytes(),
            retention: TotalRetention {
                time: config.retention_ms,
                bytes: config.retention_bytes,
                now: self.log.clock().read(now).earliest,
            },
            may_delete: self.may_delete(now.instant),
            is_tiered: self.log.is_tiered(),
            discards_remote: config.discards_remote,
            is_restoring: self.is_restoring(),
            has_remote_transaction: self.has_remote_transaction(),
        }))
    }

    /// A broker's default `log.cleanup.policy` can make a tiered topic compacted.
    pub(super) fn copies_segments(&self) -> bool {
        let config = self.log.config();
        config.tiered && !config.compacted && !self.settings.topic.remote.copy_disabled
    }

    /// Returns the sealed segment at `offset` if all its transactions have ended, and it has waited
    /// for as long as `remote.copy.lag.*` asks.
    pub(super) fn next_segment_to_copy(
        &mut self,
        offset: Offset,
        now: Now,
    ) -> Result<Option<SealedSegment>, LogError> {
        let last_stable = self.last_stable_offset();
        let remote = &self.settings.topic.remote;
        if !self.copies_segments() {
            return Ok(None);
        }
        Ok(self.log.sealed_segment_at(offset, now)?.filter(|segment| {
            let is_due = [
                remote.copy_lag_ms.map(|lag| segment.age_ms >= lag),
                remote.copy_lag_bytes.map(|lag| segment.later_bytes >= lag),
            ];
            segment.offsets.end <= last_stable
                && (is_due.contains(&Some(true)) || is_due == [None; 2])
        }))
    }
}
