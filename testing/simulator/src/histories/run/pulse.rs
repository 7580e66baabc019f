//! Cheaply detects the changes that require an invariant check: new metadata, a new controller
//! epoch or a log truncation.

use std::sync::Arc;

use controller::Controller;
use environment_sim::SimDisk;
use metadata::Position;
use types::ControllerEpoch;

use crate::Cluster;

/// A baseline of the controllers' positions and the disks' truncation counts.
// RENAME Pulse ChangeDetector
pub(super) struct Pulse {
    controllers: Vec<(Arc<Controller>, Beat)>,
    disks: Vec<(SimDisk, u64)>,
}

// RENAME Beat ControllerProgress
type Beat = (Position, ControllerEpoch);

// RENAME beat controller_progress
fn beat(controller: &Controller) -> Beat {
    (controller.position(), controller.leader().0)
}

impl Pulse {
    // RENAME of new
    pub(super) fn of(cluster: &Cluster) -> Self {
        let members = 0..cluster.len();
        let controllers = members
            .clone()
            .filter_map(|member| cluster.controller(member));
        let controllers = controllers.map(|it| (it.clone(), beat(it))).collect();
        let disks = members.map(|member| cluster.simulation.disk(cluster.process(member)).clone());
        let disks = disks.map(|disk| (disk.clone(), disk.shortened())).collect();
        Self { controllers, disks }
    }

    pub(super) fn has_changed(&self) -> bool {
        let mut controllers = self.controllers.iter();
        let mut disks = self.disks.iter();
        controllers.any(|(controller, before)| beat(controller) != *before)
            || disks.any(|(disk, before)| disk.shortened() != *before)
    }
}
