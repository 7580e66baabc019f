//! Injects ZooKeeper faults.

use std::time::Duration;

use environment::Write;

use super::{Action, Run};
use crate::histories::fault::ZookeeperFault;

/// During [`ZookeeperFault::LosesReplies`], one in this many messages is dropped.
const LOST_ONE_IN: u64 = 60;

impl Run {
    pub(super) fn inject_zookeeper_fault(&mut self, fault: ZookeeperFault) -> bool {
        if self.plan.zookeeper.is_none() {
            return false;
        }
        match fault {
            ZookeeperFault::Expired(target) => {
                let member = self.resolve_target(target);
                let process = self.cluster.process(member);
                let simulation = &mut self.cluster.simulation;
                let clients = simulation.zookeeper_clients(process);
                for client in &clients {
                    simulation.with_zookeeper(|zookeeper, now| zookeeper.expire(now, *client));
                }
                !clients.is_empty()
            }
            ZookeeperFault::CutOff(target, time) => {
                let member = self.resolve_target(target);
                self.partition_from_zookeeper(member, time)
            }
            ZookeeperFault::NoMajority(time) => {
                self.set_majority(false);
                self.schedule(time, Action::RestoreZookeeper);
                true
            }
            ZookeeperFault::ControllerRemoved => {
                let delete = Write::Delete {
                    path: "/controller".to_owned(),
                    version: None,
                };
                let simulation = &mut self.cluster.simulation;
                let removed = simulation
                    .with_zookeeper(|zookeeper, now| zookeeper.write_as_operator(now, &[delete]));
                removed.is_ok()
            }
            ZookeeperFault::LosesReplies(time) => {
                let simulation = &mut self.cluster.simulation;
                simulation
                    .with_zookeeper(|zookeeper, _| zookeeper.set_break_frequency(LOST_ONE_IN));
                self.schedule(time, Action::RestoreZookeeper);
                true
            }
        }
    }

    /// Partitions a node from ZooKeeper for `time`. Returns whether the node had a connection.
    pub(super) fn partition_from_zookeeper(&mut self, member: usize, time: Duration) -> bool {
        if self.plan.zookeeper.is_none() {
            return false;
        }
        let (process, until) = (self.cluster.process(member), self.now() + time);
        let was_connected = !self
            .cluster
            .simulation
            .zookeeper_clients(process)
            .is_empty();
        self.cluster
            .simulation
            .partition_from_zookeeper(process, until);
        was_connected
    }

    fn set_majority(&mut self, has_majority: bool) {
        let simulation = &mut self.cluster.simulation;
        simulation.with_zookeeper(|zookeeper, now| zookeeper.set_majority(now, has_majority));
    }

    /// Restores the ZooKeeper majority and the plan's normal message loss rate.
    pub(super) fn restore_zookeeper(&mut self) {
        let Some(model) = self.plan.zookeeper else {
            return;
        };
        self.set_majority(true);
        let simulation = &mut self.cluster.simulation;
        simulation
            .with_zookeeper(|zookeeper, _| zookeeper.set_break_frequency(model.breaks_one_in));
    }
}
