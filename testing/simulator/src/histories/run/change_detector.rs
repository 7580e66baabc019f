//! Cheaply detects the changes that require an invariant check: new metadata, a new controller
//! epoch or a log truncation.

use std::sync::Arc;

use controller::Controller;
use environment_sim::SimDisk;
use metadata::Position;
use types::ControllerEpoch;

use crate::Cluster;

/// A snapshot of the controllers' metadata positions and the disks' truncation counts, to detect
/// changes against.
pub(super) struct ChangeDetector {
    controllers: Vec<(Arc<Controller>, ControllerProgress)>,
    disks: Vec<(SimDisk, u64)>,
}

type ControllerProgress = (Position, ControllerEpoch);

fn controller_progress(controller: &Controller) -> ControllerProgress {
    (controller.position(), controller.leader().0)
}

impl ChangeDetector {
    pub(super) fn new(cluster: &Cluster) -> Self {
        let members = 0..cluster.len();
        let controllers = members
            .clone()
            .filter_map(|member| cluster.controller(member));
        let controllers = controllers
            .map(|it| (it.clone(), controller_progress(it)))
            .collect();
        let disks = members.map(|member| cluster.simulation.disk(cluster.process(member)).clone());
        let disks = disks
            .map(|disk| (disk.clone(), disk.truncation_count()))
            .collect();
        Self { controllers, disks }
    }

    pub(super) fn has_changed(&self) -> bool {
        let mut controllers = self.controllers.iter();
        let mut disks = self.disks.iter();
        controllers.any(|(controller, before)| controller_progress(controller) != *before)
            || disks.any(|(disk, before)| disk.truncation_count() != *before)
    }
}
