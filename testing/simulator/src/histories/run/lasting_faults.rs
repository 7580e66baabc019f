//! Injects lasting faults, and states which parts of the cluster each one impairs.

use environment_sim::{DiskFault, DiskLatency, ProcessId};
use types::Instant;

use super::Run;
use crate::checkers::Impairment;
use crate::histories::lasting_fault::{Flow, LastingDiskFault, LastingFault};

/// A fault whose targets have been resolved to node indexes.
#[derive(Debug)]
pub(super) struct ResolvedFault {
    fault: LastingFault,
    member: usize,
    /// The node at the other end of the link, for faults that affect a single link.
    peer: usize,
}

impl ResolvedFault {
    pub(super) fn impairments(&self, nodes: usize) -> Vec<Impairment> {
        let link = |peer| Impairment::Link(self.member, peer);
        match self.fault {
            LastingFault::Crash(..)
            | LastingFault::Pause(_)
            | LastingFault::Isolate(..)
            | LastingFault::CutFromZookeeper(_)
            | LastingFault::Disk(..) => vec![Impairment::Node(self.member)],
            LastingFault::CutFromPeers(..) | LastingFault::SlowLinks(..) => {
                peers(self.member, nodes).map(link).collect()
            }
            LastingFault::CutLink(..) => vec![link(self.peer)],
            LastingFault::SilentConnections(_) | LastingFault::NameServer(_) => Vec::new(),
        }
    }
}

fn peers(member: usize, nodes: usize) -> impl Iterator<Item = usize> {
    (0..nodes).filter(move |peer| *peer != member)
}

impl Run {
    pub(super) fn resolve_targets(&mut self, fault: LastingFault) -> ResolvedFault {
        let member = match fault {
            LastingFault::Crash(target, _)
            | LastingFault::Pause(target)
            | LastingFault::Isolate(target, _)
            | LastingFault::CutFromPeers(target, _)
            | LastingFault::CutLink(target, ..)
            | LastingFault::CutFromZookeeper(target)
            | LastingFault::SilentConnections(target)
            | LastingFault::SlowLinks(target, _)
            | LastingFault::Disk(target, _) => self.resolve_target(target),
            LastingFault::NameServer(_) => 0,
        };
        let peer = match fault {
            LastingFault::CutLink(_, target, _) => Some(self.resolve_target(target)),
            _ => None,
        };
        let peer = peer
            .filter(|peer| *peer != member)
            .unwrap_or((member + 1) % self.plan.nodes);
        ResolvedFault {
            fault,
            member,
            peer,
        }
    }

    /// Returns whether a fault would limit a leader's bandwidth to less than its write throughput.
    pub(super) fn starves_leader(&self, resolved: &ResolvedFault) -> bool {
        let (LastingFault::SlowLinks(_, limit), Some(plan)) =
            (resolved.fault, &self.plan.availability)
        else {
            return false;
        };
        let replicas = self
            .cluster
            .broker(resolved.member)
            .map(|it| it.replica_views());
        limit.get() < plan.required_bandwidth()
            && replicas
                .iter()
                .flatten()
                .any(|it| it.isr_if_leader.is_some())
    }

    /// Injects a fault that lasts until `end`. Returns false if it could lose acknowledged records.
    pub(super) fn inject_lasting_fault(&mut self, resolved: &ResolvedFault, end: Instant) -> bool {
        let (member, duration) = (resolved.member, end.since(self.now()));
        let process = self.cluster.process(member);
        let peers = peers(member, self.plan.nodes).map(|peer| self.cluster.process(peer));
        let peers: Vec<ProcessId> = peers.collect();
        match resolved.fault {
            LastingFault::Crash(_, crash) => {
                if !self.crash(member, crash, duration) {
                    return false;
                }
            }
            LastingFault::Disk(_, fault) => {
                if !self.inject_disk_fault(member, fault) {
                    return false;
                }
            }
            LastingFault::Pause(_) => self.cluster.simulation.pause(process, duration),
            LastingFault::Isolate(_, flow) => {
                self.drop_traffic(process, &peers, flow);
                self.drop_traffic(process, &[self.clients_process], flow);
                if flow != Flow::IncomingConnections {
                    self.partition_from_zookeeper(member, duration);
                }
            }
            LastingFault::CutFromPeers(_, flow) => self.drop_traffic(process, &peers, flow),
            LastingFault::CutLink(_, _, flow) => {
                self.drop_traffic(process, &[self.cluster.process(resolved.peer)], flow);
            }
            LastingFault::CutFromZookeeper(_) => self
                .cluster
                .simulation
                .partition_from_zookeeper(process, end),
            LastingFault::SilentConnections(_) => {
                self.cluster.simulation.silence_connections(process)
            }
            LastingFault::SlowLinks(_, limit) => {
                for peer in peers {
                    self.cluster
                        .simulation
                        .limit_bandwidth(process, peer, limit);
                    self.cluster
                        .simulation
                        .limit_bandwidth(peer, process, limit);
                }
            }
            LastingFault::NameServer(server) => {
                for node in peers.into_iter().chain([process]) {
                    self.cluster.simulation.set_name_server(node, server);
                }
            }
        }
        self.note(format!("fault: {resolved:?}"));
        self.increment_counter(resolved.fault.class());
        true
    }

    fn drop_traffic(&mut self, target: ProcessId, others: &[ProcessId], flow: Flow) {
        let simulation = &mut self.cluster.simulation;
        for &other in others {
            match flow {
                Flow::Both => {
                    simulation.partition_one_way(target, other);
                    simulation.partition_one_way(other, target);
                }
                Flow::Received => simulation.partition_one_way(other, target),
                Flow::Sent => simulation.partition_one_way(target, other),
                Flow::IncomingConnections => simulation.block_connections(other, target),
                Flow::OutgoingConnections => simulation.block_connections(target, other),
            }
        }
    }

    fn inject_disk_fault(&mut self, member: usize, fault: LastingDiskFault) -> bool {
        let process = self.cluster.process(member);
        match fault {
            LastingDiskFault::Full => self.cluster.simulation.set_disk_space(process, 0),
            LastingDiskFault::Errors(_) if !self.may_lose_disk(member) => return false,
            LastingDiskFault::Errors(operation) => {
                self.record_data_loss(member);
                let fault = DiskFault {
                    operation,
                    path_contains: format!("/{}-", self.plan.topics[0].name),
                    error: std::io::ErrorKind::Other,
                    times: u32::MAX,
                };
                self.cluster.simulation.inject(process, fault);
            }
            LastingDiskFault::SlowFlushes(flush) => {
                self.cluster
                    .simulation
                    .set_disk_latency(process, DiskLatency::with_flush_time(flush));
            }
            LastingDiskFault::HungFlushes => {
                self.cluster
                    .simulation
                    .set_disk_latency(process, DiskLatency::HUNG);
            }
        }
        true
    }
}
