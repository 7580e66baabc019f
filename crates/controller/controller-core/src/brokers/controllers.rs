//! Controllers that make themselves known (KIP-919), and their removal (KIP-1312).

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use metadata::records::UnregisterControllerRecord;
use metadata::{ControllerRegistration, Endpoint, FeatureRange, Level, METADATA_VERSION};
use types::{BrokerId, IncarnationId};

use crate::decision::Decision;
use crate::policy::Cluster;

/// What a controller says of itself.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ControllerRegistrationRequest {
    /// `node.id`.
    pub id: BrokerId,
    /// The run of its process.
    pub incarnation_id: IncarnationId,
    /// Where it listens.
    pub endpoints: Vec<Endpoint>,
    /// What it supports.
    pub features: BTreeMap<Arc<str>, FeatureRange>,
}

/// Registers a controller, or replaces its registration. Nothing is recorded when it says what is
/// known.
pub fn decide_register_controller(
    cluster: Cluster<'_>,
    request: ControllerRegistrationRequest,
) -> Decision<()> {
    let ControllerRegistrationRequest {
        id,
        incarnation_id,
        endpoints,
        features,
    } = request;
    let registration = ControllerRegistration {
        id,
        incarnation_id,
        endpoints,
        features,
    };
    let known = cluster.image.controllers().get(&id);
    if known.is_some_and(|known| **known == registration) {
        return Decision::nothing(());
    }
    Decision::atomic(vec![registration.to_record().into()], ())
}

/// Why a controller stays registered.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum UnregisterControllerError {
    /// It is the one that decides.
    Active(BrokerId),
    /// There is no such controller.
    Unknown(BrokerId),
    /// Nodes of the level that the cluster has now cannot read the record.
    MetadataVersion(Level),
}

impl fmt::Display for UnregisterControllerError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Active(id) => write!(
                f,
                "Controller {id} is active. Stop it first, and ask again when another one is active"
            ),
            Self::Unknown(id) => write!(f, "Controller ID {id} is not currently registered"),
            Self::MetadataVersion(level) => write!(
                f,
                "{METADATA_VERSION} is {level}, and controllers can be unregistered from {needed} on. Run `kafka-features.sh \
                 --bootstrap-server HOST:PORT upgrade --feature {METADATA_VERSION}={needed}` when all nodes support it",
                needed = Level::CONTROLLER_REMOVAL
            ),
        }
    }
}

impl std::error::Error for UnregisterControllerError {}

/// Forgets a controller. One that still runs registers again when the active controller changes.
///
/// # Errors
/// When it is `active` or not registered, or when `metadata.version` is too low.
pub fn decide_unregister_controller(
    cluster: Cluster<'_>,
    controller: BrokerId,
    active: BrokerId,
) -> Result<Decision<()>, UnregisterControllerError> {
    if controller == active {
        return Err(UnregisterControllerError::Active(controller));
    }
    let level = Level(cluster.image.feature_level(METADATA_VERSION));
    if level < Level::CONTROLLER_REMOVAL {
        return Err(UnregisterControllerError::MetadataVersion(level));
    }
    if !cluster.image.controllers().contains_key(&controller) {
        return Err(UnregisterControllerError::Unknown(controller));
    }
    let controller_id = controller.0;
    let record = UnregisterControllerRecord { controller_id };
    Ok(Decision::atomic(vec![record.into()], ()))
}
