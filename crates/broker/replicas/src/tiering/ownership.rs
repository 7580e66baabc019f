//! Keeps a broker from changing a store that belongs to no cluster, or to a copy of its own.
//!
//! Any write requires the catalogue's latest [claim](Claims) in the store. A deletion also requires
//! that no other cluster has a claim, which the catalogue's leaders check in every interval.
//!
//! All brokers also look for the claim of the catalogue's first partition, which shows whether they
//! use one store even if their partitions have nothing in common.
//!
//! A backup may know the latest claim, so a rollback of the metadata voids all claims. They count
//! again once the catalogue has the rollback's ID, which it gets with the operator's takeover. The
//! same applies if an older copy replaces the only log of a catalogue partition.

use std::collections::BTreeMap;

use bytes::Bytes;
use environment::{ObjectInfo, StoreRequest};
use metadata::{ConfigResource, TAKEOVER_ACCEPTS_LOSS_SETTING, TAKEOVER_SETTING};
use remote_format::layout::{ObjectKind, object_key};
use remote_format::{RemotePartition, claims};
use tier_core::{Claimant, Claims, Ownership};
use types::{Instant, Offset, PartitionIndex, Uuid};

use super::catalogue::Shard;
use super::catalogue_writer::{CatalogueWriter, Term};
use super::status::{TierProblem, TierProblemKind};
use super::task::Task;
use crate::Replicas;
use crate::locked;
use crate::runtime::context::Context;
use crate::runtime::sync::{AtomicBool, Mutex, Ordering};

/// How long a takeover stays valid, so that a backup of its setting cannot repeat it.
const TAKEOVER_VALID_MS: u64 = 3_600_000;
/// The number of segments that are tried to recognize a store that has no claim yet.
const SAMPLES_MAX: usize = 5;

/// The results of the checks, by catalogue partition. A leaf lock.
#[derive(Default)]
pub(super) struct OwnershipChecks {
    is_listing: AtomicBool,
    /// Why this broker's store is not the one that the catalogue describes.
    mismatch: Mutex<Option<TierProblem>>,
    states: Mutex<BTreeMap<PartitionIndex, CheckState>>,
}

#[derive(Clone)]
struct CheckState {
    term: Term,
    is_running: bool,
    claimant: Claimant,
    /// The claim that is being made. Retries keep it, so that they do not grow the catalogue.
    pending: Option<Uuid>,
    /// Whether objects may be deleted yet.
    result: Result<bool, TierProblem>,
}

/// What a listing of the store's claims shows about one catalogue partition.
struct Listing {
    claims: Vec<Uuid>,
    /// Whether the store has a claim of any catalogue partition.
    is_store_marked: bool,
    started_at: Instant,
}

impl OwnershipChecks {
    pub(super) fn mismatch(&self) -> Option<TierProblem> {
        locked(&self.mismatch).clone()
    }

    /// Returns whether the leader of a catalogue partition may delete objects yet. Fails if waiting
    /// is not enough.
    pub(super) fn may_delete(&self, term: Term) -> Result<bool, TierProblem> {
        let states = locked(&self.states);
        let state = states.get(&term.partition).filter(|it| it.term == term);
        state.map_or(Ok(false), |it| it.result.clone())
    }

    /// Returns the state for a new check, or `None` if one is running.
    fn begin(&self, term: Term) -> Option<CheckState> {
        let mut states = locked(&self.states);
        states.retain(|index, it| *index != term.partition || it.term == term || it.is_running);
        let state = states.entry(term.partition).or_insert(CheckState {
            term,
            is_running: false,
            claimant: Claimant::default(),
            pending: None,
            result: Ok(false),
        });
        (!std::mem::replace(&mut state.is_running, true)).then(|| state.clone())
    }

    fn finish(&self, mut state: CheckState, result: Result<bool, TierProblem>) {
        if let Err(problem) = &result
            && problem.is_ownership()
            && result != state.result
        {
            tracing::error!(name: "the store is not owned", partition = state.term.partition.0,
                "{}", problem.message);
        }
        (state.is_running, state.result) = (false, result);
        locked(&self.states).insert(state.term.partition, state);
    }
}

impl Replicas {
    /// Lists the claims once, checks those of each catalogue partition that this broker leads, and
    /// checks that its store has the latest claims that it knows.
    pub(super) fn check_ownership(&self, cx: &mut Context<'_>) {
        let terms = self.catalogue_terms();
        if terms.is_empty() && locked(&self.tiering.partitions).is_empty()
            || self
                .tiering
                .ownership
                .is_listing
                .swap(true, Ordering::SeqCst)
        {
            return;
        }
        self.spawn(cx, |task| async move {
            let listed_at = task.now().instant;
            let objects = task.list(&claims::directory(task.cluster_id())).await;
            let checks = &task.tiering.ownership;
            for state in terms.into_iter().filter_map(|term| checks.begin(term)) {
                match &objects {
                    Err(problem) => checks.finish(state, Err(problem.clone())),
                    Ok(objects) => {
                        let listed = task.listed_claims(objects, Shard::led_in(state.term));
                        let listing = Listing {
                            claims: listed,
                            is_store_marked: !objects.is_empty(),
                            started_at: listed_at,
                        };
                        let check = move |task| check(task, state, listing);
                        task.with(|replicas, cx| replicas.spawn(cx, check)).await;
                    }
                }
            }
            if let Ok(objects) = &objects {
                task.note_mismatch(objects).await;
            }
            checks.is_listing.store(false, Ordering::SeqCst);
        });
    }
}

async fn check(task: Task, mut state: CheckState, listing: Listing) {
    let shard = Shard::led_in(state.term);
    let partition = RemotePartition {
        topic: claims::TOPIC.to_owned(),
        topic_id: shard.topic_id,
        partition: shard.index,
    };
    let writer = CatalogueWriter {
        task: &task,
        shard,
        partition: &partition,
        term: state.term,
        stamp: None,
    };
    let result = state.check(&writer, &listing).await;
    task.tiering.ownership.finish(state, result);
}

impl CheckState {
    async fn check(
        &mut self,
        writer: &CatalogueWriter<'_>,
        listing: &Listing,
    ) -> Result<bool, TierProblem> {
        let (task, shard, listed) = (writer.task, writer.shard, &listing.claims);
        // A claim is announced before its object exists, so the catalogue must be read last.
        task.refresh_catalogue(shard).await?;
        let claims = task.claims(shard)?;
        let events = [task.rollback_id(), task.rewind_id(shard)];
        let foreign = Vec::from_iter(listed.iter().copied().filter(|id| !claims.contains(*id)));
        if let Some(takeover) = task.takeover().filter(|id| !claims.contains(*id)) {
            let is_in_use =
                claims.latest().is_some() || task.has_segments_from_before_rollback(shard);
            if is_in_use && !task.takeover_accepts_loss() {
                task.verify_new_store(shard, listing).await?;
            }
            // The foreign claims become earlier claims of this cluster.
            self.pending.take_if(|_| !foreign.is_empty());
            (self.pending).get_or_insert_with(|| Claims::takeover_id(task.shared.random_id()));
            writer.update(&foreign, Claims::ANNOUNCED).await?;
            self.make_claim(writer, events).await?;
            writer.update(&[takeover], Claims::ANNOUNCED).await?;
            return Ok(false);
        }
        task.check_rollback(shard, &claims)?;
        match (claims.latest(), foreign.first()) {
            (Some(latest), _) if listed.contains(&latest) => {}
            (None, Some(id)) => return Err(shared_store(&task.claim_key(shard, *id))),
            _ => task.verify_store(shard).await?,
        }
        let interval = task.shared.config.tiering.task_interval;
        match (self.claimant).on_listing(listing.started_at, &foreign, interval) {
            Ownership::NeedsClaim => self.make_claim(writer, events).await.map(|()| false),
            Ownership::Pending => Ok(false),
            Ownership::Shared => Err(shared_store(&task.claim_key(shard, foreign[0]))),
            Ownership::Exclusive => {
                for id in listed.iter().filter(|id| claims.is_superseded(**id)) {
                    let key = task.claim_key(shard, *id);
                    // A bucket with object locks keeps them, which does no harm.
                    if task.store(StoreRequest::Delete { key }).await.is_err() {
                        break;
                    }
                }
                Ok(true)
            }
        }
    }

    async fn make_claim(
        &mut self,
        writer: &CatalogueWriter<'_>,
        events: [Option<Uuid>; 2],
    ) -> Result<(), TierProblem> {
        let (task, shard) = (writer.task, writer.shard);
        let id = *self.pending.get_or_insert_with(|| task.shared.random_id());
        for id in events.into_iter().flatten().chain([id]) {
            if !task.claims(shard)?.contains(id) {
                writer.update(&[id], Claims::ANNOUNCED).await?;
            }
        }
        let put = StoreRequest::Put {
            key: task.claim_key(shard, id),
            body: Bytes::new().into(),
            max_bytes_per_second: None,
        };
        task.store(put).await?;
        writer.update(&[id], Claims::STORED).await?;
        self.pending = None;
        self.claimant.on_claim_stored(task.now().instant);
        Ok(())
    }
}

impl Task {
    fn cluster_id(&self) -> &str {
        self.shared.cluster_id().unwrap_or_default()
    }

    fn claim_key(&self, shard: Shard, id: Uuid) -> String {
        claims::key(self.cluster_id(), shard.index, id)
    }

    fn listed_claims(&self, objects: &[ObjectInfo], shard: Shard) -> Vec<Uuid> {
        let all = (objects.iter()).filter_map(|it| claims::parse_key(self.cluster_id(), &it.key));
        let own = all.filter(|(index, _)| *index == shard.index);
        own.map(|(_, id)| id).collect()
    }

    /// Remembers whether the store lacks a latest claim. Any other failure changes nothing.
    async fn note_mismatch(&self, objects: &[ObjectInfo]) {
        if let Some(first) = Shard::first(&self.shared.image.load())
            && !self.claims(first).is_ok_and(|it| it.latest().is_some())
        {
            // The next check tries again.
            let _ = self.refresh_catalogue(first).await;
        }
        let mut mismatch = None;
        for shard in self.loaded_shards() {
            let latest = self.claims(shard).ok().and_then(|it| it.latest());
            if latest.is_some_and(|id| !self.listed_claims(objects, shard).contains(&id)) {
                match self.verify_claim(shard).await {
                    Ok(()) => continue,
                    Err(problem) if problem.is_ownership() => mismatch = Some(problem),
                    Err(_) => return,
                }
                break;
            }
        }
        *locked(&self.tiering.ownership.mismatch) = mismatch;
    }

    /// Returns the ID under which the catalogue records the latest rollback, if there was one.
    fn rollback_id(&self) -> Option<Uuid> {
        let number = self.shared.image.load().last_rollback().0.unsigned_abs();
        (number > 0).then(|| Uuid::from_u128(1 << 64 | u128::from(number)))
    }

    /// Returns the ID under which a catalogue partition records its latest rewind, if any.
    fn rewind_id(&self, shard: Shard) -> Option<Uuid> {
        let time = self
            .shared
            .image
            .load()
            .partition(shard.topic_id, shard.index)?
            .last_rewind
            .time;
        (time.0 > 0).then(|| Uuid::from_u128(2 << 64 | u128::from(time.0.unsigned_abs())))
    }

    /// Fails if the claims predate a rollback, or a rewind of their only replica. Kafka and earlier
    /// releases upload without claims.
    fn check_rollback(&self, shard: Shard, claims: &Claims) -> Result<(), TierProblem> {
        let is_missing = |id: Option<Uuid>| id.is_some_and(|it| !claims.contains(it));
        let has_claim = claims.latest().is_some();
        if is_missing(self.rollback_id())
            && (has_claim || self.has_segments_from_before_rollback(shard))
        {
            return Err(restored_cluster());
        }
        let image = self.shared.image.load();
        let is_sole = image
            .partition(shard.topic_id, shard.index)
            .is_some_and(|it| it.replication_factor() == 1);
        match has_claim && is_sole && is_missing(self.rewind_id(shard)) {
            true => Err(rewound_catalogue()),
            false => Ok(()),
        }
    }

    fn has_segments_from_before_rollback(&self, shard: Shard) -> bool {
        let time = self
            .shared
            .image
            .load()
            .recent_rollbacks()
            .pop()
            .map(|it| it.time);
        let logs = self.tiering.catalogue.logs(shard);
        logs.iter()
            .flat_map(|it| it.segments())
            .any(|it| Some(it.changed_at) < time)
    }

    /// Fails unless the objects of a catalogue partition belong in this broker's store.
    pub(super) async fn verify_store(&self, shard: Shard) -> Result<(), TierProblem> {
        self.verify_claim(shard).await?;
        // The partition's leader may have made its first claim in the same wrong store.
        match (self.tiering.ownership.mismatch()).and(Shard::first(&self.shared.image.load())) {
            Some(first) => self.verify_claim(first).await,
            None => Ok(()),
        }
    }

    /// Fails if the store does not respond, or lacks a valid claim of a catalogue partition.
    async fn verify_claim(&self, shard: Shard) -> Result<(), TierProblem> {
        if self.check_rollback(shard, &*self.claims(shard)?).is_err() {
            // The cached claims may precede the takeover.
            self.refresh_catalogue(shard).await?;
        }
        loop {
            let claims = self.claims(shard)?;
            self.check_rollback(shard, &claims)?;
            let latest = claims.latest();
            let key = self.claim_key(shard, latest.unwrap_or_default());
            if self.exists(&key).await? {
                return Ok(());
            }
            if latest.is_none() {
                // Kafka or an earlier release may have uploaded segments.
                return self.verify_unclaimed_store(shard).await;
            }
            self.refresh_catalogue(shard).await?;
            if self.claims(shard)?.latest() == latest {
                return Err(wrong_store(&key));
            }
        }
    }

    /// Fails unless a store that is taken over has the newest segment of every partition. An
    /// outdated copy lacks those first.
    async fn verify_new_store(&self, shard: Shard, listing: &Listing) -> Result<(), TierProblem> {
        let keys = self.newest_segment_keys(shard);
        if keys.is_empty() && !listing.is_store_marked {
            return Err(refused_takeover(&claims::directory(self.cluster_id())));
        }
        for key in &keys {
            if !self.exists(key).await? {
                return Err(refused_takeover(key));
            }
        }
        Ok(())
    }

    /// Fails if the store has none of the newest segments of a few partitions.
    async fn verify_unclaimed_store(&self, shard: Shard) -> Result<(), TierProblem> {
        let keys = self.newest_segment_keys(shard);
        for key in keys.iter().take(SAMPLES_MAX) {
            if self.exists(key).await? {
                return Ok(());
            }
        }
        keys.first().map_or(Ok(()), |key| Err(wrong_store(key)))
    }

    fn newest_segment_keys(&self, shard: Shard) -> Vec<String> {
        let logs = self.tiering.catalogue.logs(shard);
        let newest = logs.iter().filter_map(|log| {
            let last = log.finished_from(Offset::ZERO).last()?;
            let kind = ObjectKind::Log;
            Some(object_key(&log.partition, last.start_offset, last.id, kind))
        });
        newest.collect()
    }

    /// Returns the ID under which the catalogue records the operator's recent takeover, if any.
    pub(super) fn takeover(&self) -> Option<Uuid> {
        let image = self.shared.image.load();
        let config = image.config(&ConfigResource::all_brokers())?;
        let time: i64 = config.get(TAKEOVER_SETTING)?.parse().ok()?;
        let is_recent = time.abs_diff(self.now().wall.0) < TAKEOVER_VALID_MS;
        is_recent.then(|| Uuid::from_u128(time.unsigned_abs().into()))
    }

    fn takeover_accepts_loss(&self) -> bool {
        let image = self.shared.image.load();
        let config = image.config(&ConfigResource::all_brokers());
        let value = config.and_then(|it| it.get(TAKEOVER_ACCEPTS_LOSS_SETTING));
        value.is_some_and(|it| it.eq_ignore_ascii_case("true"))
    }
}

fn wrong_store(key: &str) -> TierProblem {
    let message = format!(
        "the object store lacks {key}, so nothing is uploaded or deleted. Check \
         highwater.remote.url and its volume. If the cluster was restored (but not for a drill) or \
         its store was replaced, run `highwater cluster take-store`"
    );
    TierProblem::new(TierProblemKind::WrongStore, message)
}

fn refused_takeover(key: &str) -> TierProblem {
    let message = format!(
        "the object store was not taken over, because it lacks {key}. Check \
         highwater.remote.url and its volume, or copy the objects there. If they are lost, run \
         `highwater cluster take-store --accept-loss`"
    );
    TierProblem::new(TierProblemKind::WrongStore, message)
}

fn restored_cluster() -> TierProblem {
    let message = "the cluster was restored, so nothing is uploaded or deleted. Unless this is a \
                   drill, run `highwater cluster take-store`";
    TierProblem::new(TierProblemKind::WrongStore, message)
}

fn rewound_catalogue() -> TierProblem {
    let message = "the only replica of the catalogue has started with an older log, so nothing is \
                   uploaded or deleted. Mount the right disk if it still exists, and then run \
                   `highwater cluster take-store`";
    TierProblem::new(TierProblemKind::WrongStore, message)
}

fn shared_store(key: &str) -> TierProblem {
    let message = format!(
        "a copy of this cluster has written {key} to the object store, so nothing is deleted. \
         Stop one of them, and run `highwater cluster take-store` on the other"
    );
    TierProblem::new(TierProblemKind::SharedStore, message)
}
