//! Injects ZooKeeper faults.

use std::time::Duration;

use environment::Write;

use super::{Action, Run};
use crate::histories::fault::EnsembleTrouble;

/// While responses are being lost, one in this many messages is dropped.
const LOST_ONE_IN: u64 = 60;

impl Run {
    /// Injects a ZooKeeper fault. Returns whether it had an effect.
    // RENAME trouble_ensemble inject_zookeeper_fault
    pub(super) fn trouble_ensemble(&mut self, trouble: EnsembleTrouble) -> bool {
        if self.plan.ensemble.is_none() {
            return false;
        }
        match trouble {
            EnsembleTrouble::Expired(target) => {
                let member = self.target(target);
                let process = self.cluster.process(member);
                let simulation = &mut self.cluster.simulation;
                let clients = simulation.ensemble_clients(process);
                for client in &clients {
                    simulation.with_ensemble(|ensemble, now| ensemble.expire(now, *client));
                }
                !clients.is_empty()
            }
            EnsembleTrouble::CutOff(target, time) => {
                let member = self.target(target);
                self.cut_from_ensemble(member, time)
            }
            EnsembleTrouble::NoMajority(time) => {
                self.set_majority(false);
                self.at(time, Action::CalmEnsemble);
                true
            }
            EnsembleTrouble::ControllerRemoved => {
                let delete = Write::Delete {
                    path: "/controller".to_owned(),
                    version: None,
                };
                let simulation = &mut self.cluster.simulation;
                let removed = simulation
                    .with_ensemble(|ensemble, now| ensemble.write_by_hand(now, &[delete]));
                removed.is_ok()
            }
            EnsembleTrouble::LosesReplies(time) => {
                let simulation = &mut self.cluster.simulation;
                simulation.with_ensemble(|ensemble, _| ensemble.set_breaks(LOST_ONE_IN));
                self.at(time, Action::CalmEnsemble);
                true
            }
        }
    }

    /// Partitions a node from ZooKeeper for `time`. Returns whether the node had a connection.
    // RENAME cut_from_ensemble partition_from_zookeeper
    pub(super) fn cut_from_ensemble(&mut self, member: usize, time: Duration) -> bool {
        if self.plan.ensemble.is_none() {
            return false;
        }
        let (process, until) = (self.cluster.process(member), self.now() + time);
        let reached = !self.cluster.simulation.ensemble_clients(process).is_empty();
        self.cluster.simulation.cut_from_ensemble(process, until);
        reached
    }

    fn set_majority(&mut self, has_majority: bool) {
        let simulation = &mut self.cluster.simulation;
        simulation.with_ensemble(|ensemble, now| ensemble.set_majority(now, has_majority));
    }

    /// Restores the ZooKeeper majority and the plan's normal message loss rate.
    // RENAME calm_ensemble restore_zookeeper
    pub(super) fn calm_ensemble(&mut self) {
        let Some(model) = self.plan.ensemble else {
            return;
        };
        self.set_majority(true);
        let simulation = &mut self.cluster.simulation;
        simulation.with_ensemble(|ensemble, _| ensemble.set_breaks(model.breaks_one_in));
    }
}
