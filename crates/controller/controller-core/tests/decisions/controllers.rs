//! Controller unregistration.

use std::collections::BTreeMap;

use crate::cluster::{Simulation, id};
use controller_core::{
    ControllerRegistrationRequest, Decision, UnregisterControllerError, decide_register_controller,
    decide_unregister_controller,
};
use metadata::records::FeatureLevelRecord;
use metadata::{METADATA_VERSION, MetadataVersion};
use types::Uuid;

fn set_level(simulation: &mut Simulation, MetadataVersion(feature_level): MetadataVersion) {
    let name = METADATA_VERSION.into();
    let record = FeatureLevelRecord {
        name,
        feature_level,
    };
    simulation.apply(Decision::atomic(vec![record.into()], ()));
}

fn unregister(
    simulation: &mut Simulation,
    controller: i32,
) -> Result<(), UnregisterControllerError> {
    let active = id(1);
    let decision = decide_unregister_controller(simulation.cluster(), id(controller), active)?;
    simulation.apply(decision);
    Ok(())
}

#[test]
fn unregister_rejects_active_controller_and_old_metadata_version() {
    let mut simulation = Simulation::without_brokers();
    for controller in [1, 2] {
        let request = ControllerRegistrationRequest {
            id: id(controller),
            incarnation_id: Uuid::from_u128(7),
            endpoints: Vec::new(),
            features: BTreeMap::new(),
        };
        let decision = decide_register_controller(simulation.cluster(), request);
        simulation.apply(decision);
    }
    let before = MetadataVersion(32);
    set_level(&mut simulation, before);
    let too_low = UnregisterControllerError::MetadataVersion(before);
    assert_eq!(unregister(&mut simulation, 2), Err(too_low));
    assert!(too_low.to_string().contains("upgrade metadata.version=33"));
    set_level(&mut simulation, MetadataVersion::CONTROLLER_REMOVAL);
    let active = UnregisterControllerError::Active(id(1));
    assert_eq!(unregister(&mut simulation, 1), Err(active));
    assert_eq!(unregister(&mut simulation, 2), Ok(()));
    assert_eq!(
        simulation.image.controllers().keys().collect::<Vec<_>>(),
        [&id(1)]
    );
    let unknown = UnregisterControllerError::Unknown(id(2));
    assert_eq!(unregister(&mut simulation, 2), Err(unknown));
}
