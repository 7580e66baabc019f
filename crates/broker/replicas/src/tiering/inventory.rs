//! Compares the objects of a partition with its catalogue entries, because either may have been
//! restored or copied without the other.
//!
//! A missing or shortened object is reported. Missing entries are [added again](super::adoption).

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use remote_format::layout::{ObjectKind, object_key, partition_directory};
use tier_core::{Lineage, Slice};
use types::{Instant, LeaderEpoch, Offset, Uuid};

use super::catalogue_writer::Term;
use super::maintenance::TieredReplica;
use super::status::{RemoteSummary, TierProblem};
use crate::Replicas;
use crate::partitions::HostedPartition;
use crate::runtime::context::Context;

/// The number of task intervals between comparisons while one fails or finds a problem.
const RETRY_INTERVALS: u32 = 10;

/// How long an inventory confirms removals. A removed replica asks more often than this.
const REMOVAL_VALIDITY: Duration = Duration::from_secs(30);

/// The inventory that precedes the deletion of a removed replica's log. That log may have the only
/// copy of records whose object has disappeared since the last inventory.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(super) enum RemovalInventory {
    #[default]
    None,
    Requested,
    ValidUntil(Instant),
}

impl Replicas {
    /// Returns whether a leader must compare the store with the catalogue before it confirms a
    /// removal, and requests that.
    pub(crate) fn awaits_inventory(
        &self,
        cx: &mut Context<'_>,
        hosted: &Arc<HostedPartition>,
    ) -> bool {
        if !self.shared.config.tiering.enabled {
            return false;
        }
        let now = cx.now.instant;
        let (is_valid, is_new) =
            (self.tiering).with_partition(hosted, |it| match it.removal_inventory {
                RemovalInventory::ValidUntil(end) if now < end => (true, false),
                RemovalInventory::Requested => (false, false),
                RemovalInventory::None | RemovalInventory::ValidUntil(_) => {
                    (it.removal_inventory, it.next_inventory) = (RemovalInventory::Requested, now);
                    (false, true)
                }
            });
        if is_new {
            self.start_tier_maintenance(cx, hosted);
        }
        !is_valid
    }
}

impl TieredReplica<'_> {
    /// Runs when this process first leads the partition, after the catalogue may have lost entries,
    /// after a takeover, before a removal, and as often as the orphan scan.
    pub(super) async fn take_inventory_if_due(
        &self,
        term: Term,
        lineage: &Lineage,
    ) -> Result<(), TierProblem> {
        let (task, tiering) = (self.task, &self.task.tiering);
        let loss = self.shard.last_loss(&task.shared.image.load());
        let is_complete = |id: &Uuid| task.claims(self.shard).is_ok_and(|it| it.contains(*id));
        let takeover = task.takeover().filter(is_complete);
        let (due_at, known_loss, known_takeover, request) =
            tiering.with_partition(self.hosted, |it| {
                (
                    it.next_inventory,
                    it.known_loss,
                    it.known_takeover,
                    it.removal_inventory,
                )
            });
        if loss > known_loss.max(Some(LeaderEpoch(0))) {
            task.refresh_catalogue(self.shard).await?;
        } else if task.now().instant < due_at && takeover <= known_takeover {
            return Ok(());
        }
        self.summarize(lineage)?;
        // Uploads and reads report a failing store, and retention must not wait for it.
        let result = self.take_inventory(term, lineage).await;
        if let Err(problem) = &result {
            tracing::warn!(partition = %self.hosted.name,
                "cannot compare the store with the catalogue: {}", problem.message);
        }
        let interval = match result {
            Ok(true) => tiering.settings().orphan_scan_interval,
            Ok(false) | Err(_) => task
                .shared
                .config
                .tiering
                .task_interval
                .saturating_mul(RETRY_INTERVALS),
        };
        let now = task.now().instant;
        tiering.with_partition(self.hosted, |it| {
            (it.known_loss, it.known_takeover) = (loss.max(known_loss), takeover);
            // A request that has arrived meanwhile needs another inventory.
            if it.removal_inventory == request {
                it.next_inventory = now + interval;
            }
            if request == RemovalInventory::Requested && result.is_ok() {
                it.removal_inventory = RemovalInventory::ValidUntil(now + REMOVAL_VALIDITY);
            }
        });
        Ok(())
    }

    /// Returns whether the objects of the segment before the local log are lost. A follower can
    /// then skip the remote records only with a copy of the first local segment.
    pub(super) fn has_lost_source(&self, lineage: &Lineage) -> bool {
        let lost_at = self
            .task
            .tiering
            .with_partition(self.hosted, |it| it.lost_source_at);
        lineage.log_start < lineage.local_start && lost_at == Some(lineage.local_start)
    }

    /// Returns whether nothing was missing. This only reads the store, so it needs no claim.
    async fn take_inventory(&self, term: Term, lineage: &Lineage) -> Result<bool, TierProblem> {
        // An entry is finished only after its objects exist, so it must be read before the listing.
        let log = self.task.remote_log(self.shard, &self.partition)?;
        if log.deletion_state().is_some() {
            // The topic was deleted and then restored. Writing any record clears the deletion
            // state, so that a later deletion gets its full delay.
            self.writer(term, lineage.log_start).write_no_op().await?;
        }
        if lineage.log_start == lineage.local_start {
            return Ok(true);
        }
        let sizes = self.object_sizes().await?;
        let slices = Vec::from_iter(
            log.slices(lineage.log_start, lineage)
                .take_while(|it| it.offsets.start < lineage.local_start),
        );
        let missing = self.find_incomplete(&slices, &sizes).await?;
        let has_all_objects = missing.is_none();
        let last = &slices[slices.len().saturating_sub(1)..];
        let is_source_lost =
            !has_all_objects && self.find_incomplete(last, &sizes).await?.is_some();
        self.task.tiering.with_partition(self.hosted, |it| {
            it.missing_object = missing;
            it.lost_source_at = is_source_lost.then_some(lineage.local_start);
        });
        if is_source_lost
            && let Err(problem) = self
                .confirm_copies(&self.evidence().await?, lineage.local_start.next())
                .await
        {
            tracing::debug!(partition = %self.hosted.name,
                "the first local segment has no intact copy either: {}", problem.message);
        }
        let has_gap = RemoteSummary::new(&log, lineage).first_missing.is_some();
        if has_gap {
            // A new leader of the catalogue may not have returned all entries yet.
            self.writer(term, lineage.log_start).write_no_op().await?;
            self.adopt_all(&sizes, term, lineage).await?;
        }
        self.check_gap(lineage).await?;
        Ok(has_all_objects && !has_gap)
    }

    /// Returns the sizes of the partition's objects, by their keys.
    pub(super) async fn object_sizes(&self) -> Result<BTreeMap<String, u64>, TierProblem> {
        let objects = self
            .task
            .list(&partition_directory(&self.partition))
            .await?;
        Ok(objects.into_iter().map(|it| (it.key, it.size)).collect())
    }

    /// Returns the end of a slice whose objects are missing or cut off, and the problem.
    async fn find_incomplete(
        &self,
        slices: &[Slice],
        sizes: &BTreeMap<String, u64>,
    ) -> Result<Option<(Offset, TierProblem)>, TierProblem> {
        let mut suspect = None;
        for Slice { segment, offsets } in slices {
            for kind in ObjectKind::ALL {
                let key = object_key(&self.partition, segment.start_offset, segment.id, kind);
                let Some(&size) = sizes.get(&key) else {
                    return Ok(Some((offsets.end, TierProblem::missing(&key))));
                };
                if size == 0 || kind == ObjectKind::Log && size != segment.size {
                    suspect = Some((segment, offsets.end));
                }
            }
        }
        // Kafka's plugin may have compressed any number of old segments, so only the newest is
        // read.
        let Some((segment, end)) = suspect else {
            return Ok(None);
        };
        match self.task.check_objects(&self.partition, segment).await {
            Err(problem) if problem.is_loss() => Ok(Some((end, problem))),
            checked => checked.map(|()| None),
        }
    }
}
