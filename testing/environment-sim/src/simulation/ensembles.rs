//! Connects simulated nodes to the ZooKeeper model.

use std::collections::BTreeMap;

use environment::{EnsembleEvent, EnsembleRequest, Event, SessionState};
use types::Instant;

use super::{Happening, Simulation};
use crate::process::NodeId;
use crate::{Ensemble, EnsembleClient, EnsembleModel, ProcessId};

/// The ZooKeeper model, and the node behind each of its clients.
// RENAME Attached ZookeeperState
pub(super) struct Attached {
    ensemble: Ensemble,
    nodes: BTreeMap<EnsembleClient, NodeId>,
    /// When the next poll is scheduled.
    // RENAME looks_at next_poll_at
    looks_at: Instant,
}

impl Simulation {
    /// Adds a ZooKeeper ensemble, which all nodes in ZooKeeper mode will use.
    // RENAME add_ensemble add_zookeeper
    pub fn add_ensemble(&mut self, model: EnsembleModel) {
        self.ensemble = Some(Attached {
            ensemble: Ensemble::new(model),
            nodes: BTreeMap::new(),
            looks_at: Instant::NEVER,
        });
    }

    #[must_use]
    // RENAME ensemble zookeeper
    pub fn ensemble(&self) -> Option<&Ensemble> {
        self.ensemble.as_ref().map(|attached| &attached.ensemble)
    }

    /// Calls `act` on the ZooKeeper model and schedules the resulting events. Panics if the
    /// simulation has no ZooKeeper.
    // RENAME with_ensemble with_zookeeper
    pub fn with_ensemble<T>(&mut self, act: impl FnOnce(&mut Ensemble, Instant) -> T) -> T {
        let now = self.now;
        let Some(attached) = &mut self.ensemble else {
            panic!("the simulation has no ensemble");
        };
        let result = act(&mut attached.ensemble, now);
        self.expect_ensemble();
        result
    }

    /// Returns the ZooKeeper clients of a process's nodes.
    #[must_use]
    // RENAME ensemble_clients zookeeper_clients
    pub fn ensemble_clients(&self, id: ProcessId) -> Vec<EnsembleClient> {
        let nodes = self.ensemble.iter().flat_map(|attached| &attached.nodes);
        let of_process = nodes.filter(|(_, node)| node.process == id);
        of_process.map(|(client, _)| *client).collect()
    }

    /// Partitions a process from ZooKeeper until `until`.
    // RENAME cut_from_ensemble partition_from_zookeeper
    pub fn cut_from_ensemble(&mut self, id: ProcessId, until: Instant) {
        for client in self.ensemble_clients(id) {
            self.with_ensemble(|ensemble, now| ensemble.cut(now, client, until));
        }
    }

    // RENAME vanish_from_ensemble crash_zookeeper_clients
    pub(super) fn vanish_from_ensemble(&mut self, id: ProcessId) {
        for client in self.ensemble_clients(id) {
            self.with_ensemble(|ensemble, now| ensemble.vanish(now, client));
            if let Some(attached) = &mut self.ensemble {
                attached.nodes.remove(&client);
            }
        }
    }

    // RENAME ask_ensemble send_to_zookeeper
    pub(super) fn ask_ensemble(&mut self, id: NodeId, request: EnsembleRequest) {
        let now = self.now;
        let Some(attached) = &mut self.ensemble else {
            if let EnsembleRequest::Open(number, _) = request {
                let state = SessionState::Failed("no ZooKeeper server listens".to_owned());
                self.on(id, Event::Ensemble(EnsembleEvent::Session(number, state)));
            }
            return;
        };
        // Run and node numbers are small. Including the run makes a restarted process a new client.
        let number = (id.process.0 as u64) << 40 | id.run << 8 | id.node as u64;
        let client = EnsembleClient(number);
        attached.nodes.insert(client, id);
        attached.ensemble.request(now, client, request);
        self.expect_ensemble();
    }

    // RENAME expect_ensemble schedule_zookeeper_poll
    fn expect_ensemble(&mut self) {
        let now = self.now;
        let Some(attached) = &mut self.ensemble else {
            return;
        };
        let at = attached.ensemble.next_event().max(now);
        if at < attached.looks_at {
            attached.looks_at = at;
            self.schedule(at, Happening::Ensemble);
        }
    }

    // RENAME look_at_ensemble poll_zookeeper
    pub(super) fn look_at_ensemble(&mut self) {
        let now = self.now;
        let Some(attached) = &mut self.ensemble else {
            return;
        };
        if attached.looks_at <= now {
            attached.looks_at = Instant::NEVER;
        }
        let reported = attached.ensemble.run(now);
        for (client, event) in reported {
            let nodes = self.ensemble.as_ref().map(|attached| &attached.nodes);
            let Some(id) = nodes.and_then(|nodes| nodes.get(&client)).copied() else {
                continue;
            };
            let line = format!("{} gets {}", self.name(id), summary(&event));
            self.trace.line(now, &format_args!("{line}"));
            self.schedule(now, Happening::Reported(id, event));
        }
        self.expect_ensemble();
    }
}

fn summary(event: &EnsembleEvent) -> String {
    match event {
        EnsembleEvent::Session(number, state) => format!("session {} {state:?}", number.0),
        EnsembleEvent::Done(operation, Ok(_)) => format!("operation {} is done", operation.0),
        EnsembleEvent::Done(operation, Err(error)) => format!("operation {}: {error}", operation.0),
        EnsembleEvent::Changed(_, path, change) => format!("{path} {change:?}"),
    }
}
