//! Connects simulated nodes to the ZooKeeper model.

use std::collections::BTreeMap;

use environment::{Event, SessionState, ZookeeperEvent, ZookeeperRequest};
use types::Instant;

use super::{SimEvent, Simulation};
use crate::process::NodeId;
use crate::{ProcessId, SimZookeeper, SimZookeeperSettings, ZookeeperClientId};

/// The ZooKeeper model, and the node behind each of its clients.
pub(super) struct ZookeeperState {
    ensemble: SimZookeeper,
    nodes: BTreeMap<ZookeeperClientId, NodeId>,
    next_poll_at: Instant,
}

impl Simulation {
    /// Adds a ZooKeeper ensemble, which all nodes in ZooKeeper mode will use.
    pub fn add_zookeeper(&mut self, settings: SimZookeeperSettings) {
        self.zookeeper = Some(ZookeeperState {
            ensemble: SimZookeeper::new(settings),
            nodes: BTreeMap::new(),
            next_poll_at: Instant::NEVER,
        });
    }

    #[must_use]
    pub fn zookeeper(&self) -> Option<&SimZookeeper> {
        self.zookeeper.as_ref().map(|attached| &attached.ensemble)
    }

    /// Calls `action` on the ZooKeeper model and schedules the resulting events. Panics if the
    /// simulation has no ZooKeeper.
    pub fn with_zookeeper<T>(&mut self, action: impl FnOnce(&mut SimZookeeper, Instant) -> T) -> T {
        let now = self.now;
        let Some(zookeeper) = &mut self.zookeeper else {
            panic!("the simulation has no ensemble");
        };
        let result = action(&mut zookeeper.ensemble, now);
        self.schedule_zookeeper_poll();
        result
    }

    /// Returns the ZooKeeper clients of a process's nodes.
    #[must_use]
    pub fn zookeeper_clients(&self, id: ProcessId) -> Vec<ZookeeperClientId> {
        let nodes = self.zookeeper.iter().flat_map(|zookeeper| &zookeeper.nodes);
        let process_nodes = nodes.filter(|(_, node)| node.process == id);
        process_nodes.map(|(client, _)| *client).collect()
    }

    /// Partitions a process from ZooKeeper until `until`.
    pub fn partition_from_zookeeper(&mut self, id: ProcessId, until: Instant) {
        for client in self.zookeeper_clients(id) {
            self.with_zookeeper(|ensemble, now| ensemble.partition(now, client, until));
        }
    }

    pub(super) fn crash_zookeeper_clients(&mut self, id: ProcessId) {
        for client in self.zookeeper_clients(id) {
            self.with_zookeeper(|ensemble, now| ensemble.crash_client(now, client));
            if let Some(zookeeper) = &mut self.zookeeper {
                zookeeper.nodes.remove(&client);
            }
        }
    }

    pub(super) fn send_to_zookeeper(&mut self, id: NodeId, request: ZookeeperRequest) {
        let now = self.now;
        let Some(zookeeper) = &mut self.zookeeper else {
            if let ZookeeperRequest::Open(number, _) = request {
                let state = SessionState::Failed("no ZooKeeper server listens".to_owned());
                self.deliver_event(id, Event::Zookeeper(ZookeeperEvent::Session(number, state)));
            }
            return;
        };
        // Run and node numbers are small. Including the run makes a restarted process a new client.
        let number = (id.process.0 as u64) << 40 | id.run << 8 | id.node as u64;
        let client = ZookeeperClientId(number);
        zookeeper.nodes.insert(client, id);
        zookeeper.ensemble.request(now, client, request);
        self.schedule_zookeeper_poll();
    }

    fn schedule_zookeeper_poll(&mut self) {
        let now = self.now;
        let Some(zookeeper) = &mut self.zookeeper else {
            return;
        };
        let at = zookeeper.ensemble.next_event().max(now);
        if at < zookeeper.next_poll_at {
            zookeeper.next_poll_at = at;
            self.schedule(at, SimEvent::PollZookeeper);
        }
    }

    pub(super) fn poll_zookeeper(&mut self) {
        let now = self.now;
        let Some(zookeeper) = &mut self.zookeeper else {
            return;
        };
        if zookeeper.next_poll_at <= now {
            zookeeper.next_poll_at = Instant::NEVER;
        }
        let events = zookeeper.ensemble.run(now);
        for (client, event) in events {
            let nodes = self.zookeeper.as_ref().map(|zookeeper| &zookeeper.nodes);
            let Some(id) = nodes.and_then(|nodes| nodes.get(&client)).copied() else {
                continue;
            };
            let line = format!("{} gets {}", self.name(id), format_event(&event));
            self.trace.add_line(now, &format_args!("{line}"));
            self.schedule(now, SimEvent::FromZookeeper(id, event));
        }
        self.schedule_zookeeper_poll();
    }
}

fn format_event(event: &ZookeeperEvent) -> String {
    match event {
        ZookeeperEvent::Session(number, state) => format!("session {} {state:?}", number.0),
        ZookeeperEvent::Done(operation, Ok(_)) => format!("operation {} is done", operation.0),
        ZookeeperEvent::Done(operation, Err(error)) => {
            format!("operation {}: {error}", operation.0)
        }
        ZookeeperEvent::Changed(_, path, change) => format!("{path} {change:?}"),
    }
}
