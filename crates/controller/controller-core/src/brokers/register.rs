//! A broker joins, or says again what it is.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;

use metadata::{BrokerRegistration, Endpoint, FeatureRange, UnsupportedLevels};
use types::{BrokerEpoch, BrokerId, DirectoryId, IncarnationId, Offset};

use crate::decision::Decision;
use crate::partitions::leadership::{Passage, change_all};
use crate::policy::Cluster;

/// What a broker says of itself.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct BrokerRegistrationRequest {
    /// `node.id`.
    pub id: BrokerId,
    /// The cluster that it belongs to.
    pub cluster_id: String,
    /// The run of its process.
    pub incarnation_id: IncarnationId,
    /// `broker.rack`.
    pub rack: Option<Arc<str>>,
    /// Where it listens.
    pub endpoints: Vec<Endpoint>,
    /// The levels of each feature that it supports.
    pub features: BTreeMap<Arc<str>, FeatureRange>,
    /// Its log directories that are online.
    pub log_dirs: Vec<DirectoryId>,
    /// The epoch of its last registration, if it knows that it lost nothing since: it stopped
    /// cleanly, or only its process died (KIP-966). [`BrokerEpoch::NONE`] if it does not; `None`
    /// when the request could not say.
    pub previous_broker_epoch: Option<BrokerEpoch>,
}

/// What the controller knows of the process that is registered under an id.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum RegisteredProcess {
    /// Its session lasts: it may be running, even if it is paused, slow or disconnected.
    MayRun,
    /// Its session lasts, but the process has ended: it was allowed to stop, or its address refuses
    /// connections.
    HasEnded,
    /// It has no session any more.
    WithoutSession,
}

/// What the controller knows that the image does not say.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct RegistrationTerms {
    /// The epoch of the registration: above every earlier one. With a log of our own, the offset at
    /// which the decision will be written.
    pub epoch: BrokerEpoch,
    /// What became of the process that is registered under this id.
    pub registered: RegisteredProcess,
    /// Whether a registration by the same run of the process gets the new epoch too. It does where
    /// the epoch is that of a session with the store; else it keeps its epoch.
    pub renews_epoch: bool,
}

/// What to answer.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Registered {
    /// The epoch that every request of the broker carries from now on.
    pub epoch: BrokerEpoch,
    /// Whether it is another run of the process than the one that was registered.
    pub is_new_incarnation: bool,
    /// Whether it counts as having lost what was not flushed.
    pub lost_data: bool,
}

/// Why a broker is not registered.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum RegistrationError {
    /// It belongs to another cluster.
    InconsistentClusterId {
        /// This cluster's id.
        expected: String,
        /// The broker's.
        given: String,
    },
    /// Another process is registered with that id, and has not lost it.
    DuplicateBrokerRegistration(BrokerId),
    /// It named no directories.
    NoDirectories,
    /// It named a directory by an id that has a meaning of its own.
    ReservedDirectory(DirectoryId),
    /// It named a directory twice.
    DuplicateDirectory(DirectoryId),
    /// Another broker has that directory.
    DirectoryOfAnotherBroker(DirectoryId, BrokerId),
    /// It cannot work at finalized levels of features.
    UnsupportedFeatures(UnsupportedLevels),
}

impl fmt::Display for RegistrationError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::InconsistentClusterId { expected, given } => write!(
                f,
                "Expected cluster ID {expected}, but got cluster ID {given}. The broker's log \
                 directories belong to \
                 another cluster: check its log.dirs, and controller.quorum.voters or zookeeper.connect."
            ),
            Self::DuplicateBrokerRegistration(id) => write!(
                f,
                "Another broker is registered with that broker id. If broker {id} was restarted, its old session ends within \
                 broker.session.timeout.ms, and this registration then succeeds. If not, give this broker another node.id."
            ),
            Self::NoDirectories => f.write_str("No directories specified in request"),
            Self::ReservedDirectory(id) => write!(f, "Reserved directory ID in request: {id}"),
            Self::DuplicateDirectory(id) => write!(f, "Duplicate directory ID in request: {id}"),
            Self::DirectoryOfAnotherBroker(directory, broker) => {
                write!(
                    f,
                    "Broker {broker} is already registered with directory {directory}"
                )
            }
            Self::UnsupportedFeatures(levels) => levels.fmt(f),
        }
    }
}

impl std::error::Error for RegistrationError {}

/// Registers a broker, fenced. Another run of its process than the registered one leaves every
/// in-sync set first, in the same decision; if it may have lost what it acknowledged, the eligible
/// sets too (KIP-903, KIP-966). The same run amends its registration and stays as it is.
///
/// # Errors
/// When it may not register.
pub fn decide_register_broker(
    cluster: Cluster<'_>,
    request: &BrokerRegistrationRequest,
    terms: RegistrationTerms,
) -> Result<Decision<Registered>, RegistrationError> {
    let existing = cluster.image.broker(request.id);
    let same_run = existing.filter(|existing| existing.incarnation_id == request.incarnation_id);
    if cluster.settings.cluster_id != request.cluster_id {
        let (expected, given) = (
            cluster.settings.cluster_id.clone(),
            request.cluster_id.clone(),
        );
        return Err(RegistrationError::InconsistentClusterId { expected, given });
    }
    if let Some(existing) = existing.filter(|_| same_run.is_none())
        && !may_replace(existing, request, terms.registered)
    {
        return Err(RegistrationError::DuplicateBrokerRegistration(request.id));
    }
    check_directories(cluster, request)?;
    if let Some(levels) = UnsupportedLevels::between(cluster.image, &request.features) {
        return Err(RegistrationError::UnsupportedFeatures(levels));
    }
    let mut registration = BrokerRegistration {
        id: request.id,
        epoch: terms.epoch,
        incarnation_id: request.incarnation_id,
        rack: request.rack.clone(),
        endpoints: request.endpoints.clone(),
        features: request.features.clone(),
        fenced: true,
        in_controlled_shutdown: false,
        log_dirs: request.log_dirs.clone(),
        cordoned_log_dirs: None,
        registered_at: Offset::NONE,
    };
    let mut records = Vec::new();
    let mut lost_data = false;
    if let Some(same_run) = same_run {
        registration.fenced = same_run.fenced;
        registration.in_controlled_shutdown = same_run.in_controlled_shutdown;
        registration.cordoned_log_dirs = same_run.cordoned_log_dirs.clone();
        if !terms.renews_epoch {
            registration.epoch = same_run.epoch;
        }
    } else {
        let before = existing.map(|existing| existing.epoch);
        let says_otherwise = request
            .previous_broker_epoch
            .is_some_and(|previous| Some(previous) != before);
        let may_have_lost = existing.is_none() || says_otherwise;
        lost_data = may_have_lost && existing.is_some();
        let leaves = [request.id];
        let passage = if may_have_lost {
            Passage::LostData(request.id)
        } else {
            Passage::Leaves(&leaves)
        };
        change_all(cluster, passage, &mut records);
    }
    records.push(registration.to_record().into());
    let is_new_incarnation = same_run.is_none();
    let outcome = Registered {
        epoch: registration.epoch,
        is_new_incarnation,
        lost_data,
    };
    Ok(Decision::atomic(records, outcome))
}

/// Whether another process may have the id of a registered one. Within a session only the next run on the same directories may:
/// it knows the epoch of the registration, which its predecessor wrote down there.
fn may_replace(
    existing: &BrokerRegistration,
    request: &BrokerRegistrationRequest,
    registered: RegisteredProcess,
) -> bool {
    match registered {
        RegisteredProcess::MayRun => false,
        RegisteredProcess::HasEnded => request.previous_broker_epoch == Some(existing.epoch),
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
