//! Controller registration (KIP-919) and unregistration (KIP-1312).

use std::collections::BTreeMap;
use std::sync::Arc;

use metadata::records::UnregisterControllerRecord;
use metadata::{ControllerRegistration, Endpoint, FeatureRange, METADATA_VERSION, MetadataVersion};
use types::{BrokerId, IncarnationId};

use crate::decision::Decision;
use crate::policy::Cluster;

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ControllerRegistrationRequest {
    pub id: BrokerId,
    /// Identifies one run of the controller process.
    pub incarnation_id: IncarnationId,
    pub endpoints: Vec<Endpoint>,
    /// The supported range of each feature.
    pub features: BTreeMap<Arc<str>, FeatureRange>,
}

/// Registers a controller or replaces its registration. Writes nothing if the registration is
/// unchanged.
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
    let existing = cluster.image.controllers().get(&id);
    if existing.is_some_and(|existing| **existing == registration) {
        return Decision::no_change(());
    }
    Decision::atomic(vec![registration.to_record().into()], ())
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum UnregisterControllerError {
    /// The controller is the active one.
    #[error("Controller {0} is active. Stop it first, and retry when another controller is active")]
    Active(BrokerId),
    #[error("Controller ID {0} is not currently registered")]
    Unknown(BrokerId),
    /// The current `metadata.version` does not support the unregistration record.
    #[error("{METADATA_VERSION} is {0}, and controllers can be unregistered from {needed} on. Run \
         `highwater cluster features upgrade {METADATA_VERSION}={needed}` when all nodes support \
         it",
         needed = MetadataVersion::CONTROLLER_REMOVAL)]
    MetadataVersion(MetadataVersion),
}

/// Unregisters a standby controller. If it is still running, it registers again.
pub fn decide_unregister_controller(
    cluster: Cluster<'_>,
    controller: BrokerId,
    active: BrokerId,
) -> Result<Decision<()>, UnregisterControllerError> {
    if controller == active {
        return Err(UnregisterControllerError::Active(controller));
    }
    let level = MetadataVersion(cluster.image.feature_level(METADATA_VERSION));
    if level < MetadataVersion::CONTROLLER_REMOVAL {
        return Err(UnregisterControllerError::MetadataVersion(level));
    }
    if !cluster.image.controllers().contains_key(&controller) {
        return Err(UnregisterControllerError::Unknown(controller));
    }
    let controller_id = controller.0;
    let record = UnregisterControllerRecord { controller_id };
    Ok(Decision::atomic(vec![record.into()], ()))
}
