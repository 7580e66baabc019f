//! Broker registration.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use metadata::{
    BrokerRegistration, Endpoint, FeatureRange, HistoryStamp, Image, Lineage, Rollback, StampCheck,
    UnsupportedLevels,
};
use types::{BrokerEpoch, BrokerId, DirectoryId, IncarnationId, Offset, Timestamp};

use super::directory_age::{self, partitions};
use crate::decision::Decision;
use crate::partitions::leadership::{BrokerTransition, update_affected_partitions};
use crate::partitions::rollback::append_rollback_records;
use crate::policy::Cluster;

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct BrokerRegistrationRequest {
    pub id: BrokerId,
    pub cluster_id: String,
    /// Identifies one run of the broker process.
    pub incarnation_id: IncarnationId,
    pub rack: Option<Arc<str>>,
    pub endpoints: Vec<Endpoint>,
    /// The supported range of each feature.
    pub features: BTreeMap<Arc<str>, FeatureRange>,
    /// The broker's online log directories.
    pub log_dirs: Vec<DirectoryId>,
    /// `None` for Kafka, and for a process that has already used its log directories.
    pub stored_runs: Option<StoredRuns>,
    /// The broker's previous epoch if no data was lost, that is, after a clean shutdown or a
    /// process crash without a reboot (KIP-966). Otherwise a placeholder. `None` if the request
    /// version lacks the field.
    pub previous_broker_epoch: Option<BrokerEpoch>,
    /// The latest metadata that the broker has applied, or `None` if that is unknown.
    pub stamp: Option<HistoryStamp>,
}

/// What a broker's log directories show of the runs that have last used them.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct StoredRuns {
    /// The broker epoch in each directory: [`BrokerEpoch::UNRECORDED`] if Kafka has left it open,
    /// and [`BrokerEpoch::NONE`] if it shows no run.
    pub epochs: Vec<BrokerEpoch>,
    /// The latest of those runs that has ended before a shutdown began.
    pub crashed_epoch: Option<BrokerEpoch>,
    /// The runs of the directory that has the registration's stamp.
    pub lineage: Lineage,
}

impl BrokerRegistrationRequest {
    /// Corrects the previous epoch if the log directories are a copy: they show a crash in a run
    /// that has ended with a shutdown.
    fn with_verified_epoch(mut self, image: &Image) -> Self {
        let crashed = self.stored_runs.as_ref().and_then(|it| it.crashed_epoch);
        if crashed == Some(image.directory_history(self.id).shutdown) {
            self.previous_broker_epoch = Some(BrokerEpoch::COPIED);
        }
        self
    }
}

/// The status of the process that is currently registered under a broker ID.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum RegisteredProcess {
    /// The session is active, so the process may be running, even if it is paused, slow or
    /// disconnected.
    PossiblyRunning,
    /// The session is active, but the process has exited: it was allowed to shut down, or its
    /// address refuses connections.
    Exited,
    /// The session has expired.
    WithoutSession,
}

/// Inputs for a registration that do not come from the metadata image.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct RegistrationContext<'a> {
    /// The new broker epoch, higher than all earlier ones. With a metadata log, it is the offset at
    /// which the decision will be written.
    pub epoch: BrokerEpoch,
    /// The status of the process that is currently registered under this ID.
    pub registered: RegisteredProcess,
    /// Whether a process that registers again without restarting also gets the new epoch. True if
    /// broker epochs are derived from store sessions, as with ZooKeeper.
    pub renews_epoch: bool,
    /// The other unfenced brokers that have sent no heartbeat to this controller. They may have
    /// failed before it became active.
    pub unconfirmed_brokers: &'a [BrokerId],
    pub now: Timestamp,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct RegistrationOutcome {
    /// The epoch that the broker must send with all further requests.
    pub epoch: BrokerEpoch,
    /// Whether the incarnation ID differs from the previous registration.
    pub is_new_incarnation: bool,
    /// Whether the broker is assumed to have lost unflushed data.
    pub lost_data: bool,
}

#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum RegistrationError {
    #[error(
        "Expected cluster ID {expected}, but got cluster ID {given}. The broker's log directories \
         belong to another cluster: check its log.dirs, and controller.quorum.voters or \
         zookeeper.connect."
    )]
    InconsistentClusterId { expected: String, given: String },
    /// Another process still holds this broker ID.
    #[error(
        "Another broker is registered with that broker id. If broker {0} was restarted, its old \
         session ends within broker.session.timeout.ms, and this registration then succeeds. If \
         not, give this broker another node.id."
    )]
    DuplicateBrokerRegistration(BrokerId),
    /// The broker must retry once the unconfirmed brokers have sent a heartbeat or are fenced.
    #[error(
        "The controller does not know yet which other brokers are running. This registration \
         succeeds within broker.session.timeout.ms."
    )]
    UnconfirmedBrokers,
    #[error("The broker's log directories belong to other metadata with the same cluster ID.")]
    OtherOrigin,
    #[error("The broker's log directories were used with another copy of this metadata.")]
    ForkedDirectories,
    #[error("The broker repeats a registration under which another process has already run.")]
    ObsoleteIncarnation,
    #[error("No directories specified in request")]
    NoDirectories,
    #[error("Reserved directory ID in request: {0}")]
    ReservedDirectory(DirectoryId),
    #[error("Duplicate directory ID in request: {0}")]
    DuplicateDirectory(DirectoryId),
    #[error(
        "Broker {1} is already registered with directory {0}. If that directory is the original, \
         set node.id={1} again, also in its meta.properties. If it is a copy, set log.dirs to an \
         empty directory."
    )]
    DirectoryOfAnotherBroker(DirectoryId, BrokerId),
    /// The broker does not support the cluster's finalized feature levels.
    #[error("{0}")]
    UnsupportedFeatures(UnsupportedLevels),
}

/// Registers a broker. A new incarnation starts out fenced and is removed from all ISRs in the same
/// decision, and also from all ELRs if it may have lost acknowledged records (KIP-903, KIP-966).
/// The same incarnation only updates its registration and keeps its state.
pub fn decide_register_broker(
    cluster: Cluster<'_>,
    request: &BrokerRegistrationRequest,
    context: RegistrationContext<'_>,
) -> Result<Decision<RegistrationOutcome>, RegistrationError> {
    let image = cluster.image;
    let request = &request.clone().with_verified_epoch(image);
    check_request(cluster, request, context.registered)?;
    let existing = image.broker(request.id).map(|it| &**it);
    let same_incarnation =
        existing.filter(|existing| existing.incarnation_id == request.incarnation_id);
    let is_new_incarnation = same_incarnation.is_none();
    let check = check_history(image, request)?;
    let rollback = request
        .stamp
        .filter(|_| check == StampCheck::NewRollback)
        .map(|it| new_rollback(image, it, context.now));
    let is_rolled_back = check != StampCheck::Contained;
    let unconfirmed = context.unconfirmed_brokers;
    if !unconfirmed.is_empty()
        && (is_rolled_back || is_new_incarnation && leaves_isr_to(unconfirmed, request.id, image))
    {
        return Err(RegistrationError::UnconfirmedBrokers);
    }
    let registration = build_registration(request, same_incarnation, context);
    let mut records = directory_age::registration_records(image, request, check, context.now);
    let mut lost_data = is_rolled_back;
    if is_rolled_back {
        append_rollback_records(cluster, request.id, rollback, &mut records);
        if let Some(rollback) = rollback {
            records.extend(rollback.records(image, request.id));
        } else if let Some(stamp) = request.stamp {
            let bound = image.first_producer_id_after_rollback();
            records.extend(image.restored_topic_records(request.id, stamp.declared_at, bound));
        }
    } else if is_new_incarnation {
        let before = existing.map(|existing| existing.epoch);
        let epoch_mismatch = request
            .previous_broker_epoch
            .is_some_and(|previous| Some(previous) != before);
        let lacks_log = existing.is_some_and(|it| may_lack_withdrawn_log(image, request, it));
        let may_have_lost_data = existing.is_none() || epoch_mismatch || lacks_log;
        lost_data = may_have_lost_data && existing.is_some();
        let leaving = [request.id];
        let transition = if may_have_lost_data {
            BrokerTransition::LostData(request.id)
        } else {
            BrokerTransition::Offline(&leaving)
        };
        update_affected_partitions(cluster, transition, &mut records);
    }
    records.push(registration.to_record().into());
    let outcome = RegistrationOutcome {
        epoch: registration.epoch,
        is_new_incarnation,
        lost_data,
    };
    Ok(Decision::atomic(records, outcome))
}

/// Compares a broker's stamp with the metadata. Fails if the operator must decide between them.
fn check_history(
    image: &Image,
    request: &BrokerRegistrationRequest,
) -> Result<StampCheck, RegistrationError> {
    let Some(stamp) = request.stamp else {
        return Ok(StampCheck::Contained);
    };
    let is_forked = |runs: &StoredRuns| image.is_forked_from(request.id, stamp, &runs.lineage);
    match image.check_stamp(stamp) {
        // An epoch from this controller would hide from the real one that the broker is intact.
        StampCheck::OtherOrigin { .. } => Err(RegistrationError::OtherOrigin),
        StampCheck::UnknownRestore => Err(RegistrationError::ForkedDirectories),
        _ if request.stored_runs.as_ref().is_some_and(is_forked) => {
            Err(RegistrationError::ForkedDirectories)
        }
        StampCheck::RecordedRollback if !belongs_to_last_rollback(image, request, stamp) => {
            Ok(StampCheck::NewRollback)
        }
        check => Ok(check),
    }
}

/// Returns whether the latest rollback covers what a broker with an earlier `stamp` may have lost.
fn belongs_to_last_rollback(
    image: &Image,
    request: &BrokerRegistrationRequest,
    stamp: HistoryStamp,
) -> bool {
    if stamp.declared_at == Timestamp::NONE {
        // Otherwise the metadata was accepted without this broker, possibly only for a drill.
        return image.has_unaccepted_rollback();
    }
    // The date proves nothing: a clock may be wrong, or a copy may have been declared in advance.
    let registered = image.broker(request.id).map(|it| it.incarnation_id);
    let history = image.directory_history(request.id);
    // A restored broker keeps its declaration until its first checkpoint.
    let is_restart = history.restored_at >= image.last_rollback_time()
        && (request.stored_runs.as_ref()).is_some_and(|it| it.epochs.contains(&history.run));
    history.rollback < image.last_rollback()
        || is_restart
        || registered == Some(request.incarnation_id)
}

/// Returns whether an earlier release has started without a directory that may hold a withdrawn
/// replica. It would not report that log as lost.
fn may_lack_withdrawn_log(
    image: &Image,
    request: &BrokerRegistrationRequest,
    predecessor: &BrokerRegistration,
) -> bool {
    request.stored_runs.is_none()
        && predecessor
            .log_dirs
            .iter()
            .any(|it| !request.log_dirs.contains(it))
        && partitions(image).any(|it| it.directory(request.id) == Some(metadata::LOST_DIRECTORY))
}

fn build_registration(
    request: &BrokerRegistrationRequest,
    same_incarnation: Option<&BrokerRegistration>,
    context: RegistrationContext<'_>,
) -> BrokerRegistration {
    let kept_epoch = same_incarnation.filter(|_| !context.renews_epoch);
    BrokerRegistration {
        id: request.id,
        epoch: kept_epoch.map_or(context.epoch, |it| it.epoch),
        incarnation_id: request.incarnation_id,
        rack: request.rack.clone(),
        endpoints: request.endpoints.clone(),
        features: request.features.clone(),
        fenced: same_incarnation.is_none_or(|it| it.fenced),
        in_controlled_shutdown: same_incarnation.is_some_and(|it| it.in_controlled_shutdown),
        log_dirs: request.log_dirs.clone(),
        cordoned_log_dirs: same_incarnation.and_then(|it| it.cordoned_log_dirs.clone()),
        registered_at: Offset::NONE,
    }
}

fn new_rollback(image: &Image, stamp: HistoryStamp, now: Timestamp) -> Rollback {
    Rollback {
        declared_at: stamp.declared_at,
        ..Rollback::after(stamp.rollback.max(image.highest_skipped_epoch()), now)
    }
}

fn check_request(
    cluster: Cluster<'_>,
    request: &BrokerRegistrationRequest,
    registered: RegisteredProcess,
) -> Result<(), RegistrationError> {
    if cluster.settings.cluster_id != request.cluster_id {
        return Err(RegistrationError::InconsistentClusterId {
            expected: cluster.settings.cluster_id.clone(),
            given: request.cluster_id.clone(),
        });
    }
    let image = cluster.image;
    if let Some(existing) = image.broker(request.id)
        && existing.incarnation_id != request.incarnation_id
        && !may_replace(existing, request.previous_broker_epoch, registered)
    {
        return Err(RegistrationError::DuplicateBrokerRegistration(request.id));
    }
    if request.stored_runs.is_some() && image.has_run_as(request.id, request.incarnation_id) {
        return Err(RegistrationError::ObsoleteIncarnation);
    }
    check_directories(cluster, request)?;
    match UnsupportedLevels::find(cluster.image, &request.features) {
        Some(levels) => Err(RegistrationError::UnsupportedFeatures(levels)),
        None => Ok(()),
    }
}

/// Returns whether only `others` would remain in an ISR that `broker` leaves. If they have failed
/// together with it, the partition would then wait for them although `broker` is as complete.
fn leaves_isr_to(others: &[BrokerId], broker: BrokerId, image: &Image) -> bool {
    partitions(image).any(|partition| {
        let isr = &partition.in_sync;
        isr.len() > 1
            && isr.contains(&broker)
            && isr.iter().all(|id| *id == broker || others.contains(id))
    })
}

/// Returns whether a new process may take over a registered broker ID. While the session is active,
/// this is allowed only for a restart on the same log directories, which the new process proves by
/// sending the broker epoch stored in them.
fn may_replace(
    existing: &BrokerRegistration,
    previous_epoch: Option<BrokerEpoch>,
    registered: RegisteredProcess,
) -> bool {
    match registered {
        RegisteredProcess::PossiblyRunning => false,
        RegisteredProcess::Exited => previous_epoch == Some(existing.epoch),
        RegisteredProcess::WithoutSession => true,
    }
}

fn check_directories(
    cluster: Cluster<'_>,
    request: &BrokerRegistrationRequest,
) -> Result<(), RegistrationError> {
    if request.log_dirs.is_empty() {
        return Err(RegistrationError::NoDirectories);
    }
    let mut seen = BTreeSet::new();
    for &directory in &request.log_dirs {
        if directory.is_reserved() {
            return Err(RegistrationError::ReservedDirectory(directory));
        }
        if !seen.insert(directory) {
            return Err(RegistrationError::DuplicateDirectory(directory));
        }
    }
    let others = cluster
        .image
        .brokers()
        .values()
        .filter(|broker| broker.id != request.id);
    for broker in others {
        if let Some(&directory) = broker
            .log_dirs
            .iter()
            .find(|directory| seen.contains(directory))
        {
            return Err(RegistrationError::DirectoryOfAnotherBroker(
                directory, broker.id,
            ));
        }
    }
    Ok(())
}
