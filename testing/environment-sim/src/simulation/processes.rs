//! Starts, stops and crashes simulated processes.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use peers::{NodeCredentials, VersionCache};
use server::Budget;
use types::Instant;

use super::{SimEvent, Simulation, Threads};
use crate::process::{LinkId, NodeId, Process, RunningNode};
use crate::{Crash, NodeSpec, ProcessId, SimClock, SimDisk, SimEntropy, SimEnvironment};

impl Simulation {
    /// Adds a machine with an empty disk. Its process is not started yet.
    pub fn add_process(&mut self, name: &str) -> ProcessId {
        let random = self.random.fork(0x000d_15c5);
        let disk = SimDisk::with_random(random);
        // Cover both ways in which brokers open and close their logs.
        if self.processes.len() % 2 == 1 {
            disk.lower_bulk_thresholds();
        }
        self.processes.push(Process {
            name: name.to_owned(),
            clock: SimClock::new(self.shared_now.clone()),
            disk,
            nodes: Vec::new(),
            run: 0,
            machine_is_up: true,
            busy_until: Instant(0),
            queued_events: VecDeque::new(),
            is_resume_scheduled: false,
            threads: Threads::default(),
            slowness: Duration::ZERO,
            memory_budget: Arc::new(Budget::new(self.settings.request_bytes_in_flight_max)),
            exit_reason: None,
            credentials: NodeCredentials::default(),
        });
        ProcessId(self.processes.len() - 1)
    }

    /// Returns the environment in which to create the nodes of a process.
    pub fn environment(&mut self, id: ProcessId) -> SimEnvironment {
        let entropy = SimEntropy::new(self.random.fork(id.0 as u64));
        let process = self.process(id);
        SimEnvironment {
            clock: process.clock.clone(),
            disk: process.disk.clone(),
            entropy,
        }
    }

    /// Starts a process. Panics if it is already running or `nodes` is empty.
    pub fn start(&mut self, id: ProcessId, mut nodes: Vec<NodeSpec>) {
        assert!(
            !self.is_running(id) && !nodes.is_empty(),
            "{id} is already running, or has no nodes"
        );
        let budget = Arc::new(Budget::new(self.settings.request_bytes_in_flight_max));
        let initial_outputs: Vec<_> = nodes
            .iter_mut()
            .map(|spec| std::mem::take(&mut spec.initial_outputs))
            .collect();
        let now = self.now;
        let process = self.process_mut(id);
        process.run += 1;
        process.machine_is_up = true;
        process.exit_reason = None;
        process.memory_budget = budget;
        process.busy_until = now;
        let name = process.name.clone();
        process.nodes = nodes
            .into_iter()
            .map(|spec| RunningNode {
                name: format!("{name}/{}", spec.name).into(),
                node: spec.node,
                listeners: spec.listeners,
                next_tick_at: Instant::NEVER,
                last_tick: (Instant(0), 0),
                peers: BTreeMap::new(),
                versions: VersionCache::default(),
                is_stopping: false,
                stopped: false,
            })
            .collect();
        let run = process.run;
        self.trace
            .add_line(now, &format_args!("{name} starts, run {run}"));
        for (node, outputs) in initial_outputs.into_iter().enumerate() {
            let node = NodeId {
                process: id,
                run,
                node,
            };
            self.schedule(now, SimEvent::Tick(node));
            self.execute(node, outputs);
        }
        self.poll_ready_connections();
    }

    pub fn crash(&mut self, id: ProcessId, crash: Crash) {
        self.trace.add_line(
            self.now,
            &format_args!("{} crashes: {crash:?}", self.processes[id.0].name),
        );
        self.terminate(id, crash);
    }

    pub(super) fn terminate(&mut self, id: ProcessId, crash: Crash) {
        let links: Vec<LinkId> = self
            .links
            .iter()
            .filter(|(_, link)| link.client.process == id || link.server.process == id)
            .map(|(link, _)| *link)
            .collect();
        for link in links {
            // The kernel closes the sockets of a dead process, but a dead machine sends nothing.
            self.on_endpoint_crash(link, id, crash);
        }
        self.crash_zookeeper_clients(id);
        let mut random = self.random.fork(0x000c_4a54);
        let now = self.now;
        let process = self.process_mut(id);
        process.nodes.clear();
        process.threads.clear();
        process.busy_until = now;
        process.machine_is_up = crash == Crash::Process;
        process.disk.crash(crash, &mut random);
        self.poll_ready_connections();
    }

    /// Asks a node to shut down. `node` is its index in the list passed to [`Self::start`].
    pub fn stop(&mut self, id: ProcessId, node: usize) {
        let run = self.process(id).run;
        let node = NodeId {
            process: id,
            run,
            node,
        };
        let name = self.name(node);
        self.trace
            .add_line(self.now, &format_args!("{name} is asked to stop"));
        self.schedule(self.now, SimEvent::Stop(node));
    }

    /// Returns whether a node has completed its shutdown or is not running.
    #[must_use]
    pub fn has_stopped(&self, id: ProcessId, node: usize) -> bool {
        self.process(id)
            .nodes
            .get(node)
            .is_none_or(|node| node.stopped)
    }
}
