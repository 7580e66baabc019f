//! The event loop of the simulation.
//!
//! All future events are kept in one priority queue, ordered by time and then by insertion. Each
//! step advances the clock to the next event and runs it. Connections that the event has affected
//! are then polled until none can make progress. Events for a paused or slow process are queued
//! until it resumes.

mod calls;
mod faults;
mod jobs;
mod links;
mod processes;
mod repeats;
mod store;
mod threads;
mod zookeeper;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, BinaryHeap, VecDeque};
use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use environment::{Clock, Event, JobId, Output, ZookeeperEvent};
use peers::PeerKey;
use types::{Instant, Now, Timestamp};

use crate::memory_waiters::MemoryWaiters;
use crate::names::NameResolver;
use crate::network::{Packet, RouteFaults};
use crate::process::{Link, LinkId, NodeId, Process, RunningNode};
use crate::{Crash, NetworkSettings, ProcessId, Random, SimDisk, Trace};
use jobs::DiskWork;
use repeats::RecordedRequest;
pub(crate) use threads::Threads;
pub use threads::{BlockingFlush, DiskLatency, Thread, Trigger};

#[derive(Clone, Debug)]
pub struct SimulationSettings {
    /// Determines every random choice.
    pub seed: u64,
    pub network: NetworkSettings,
    /// Minimum and maximum duration of a flush.
    pub flush: (Duration, Duration),
    /// Limits for each accepted connection.
    pub connection_limits: server::Limits,
    /// The request memory limit of each process, in bytes.
    pub request_bytes_in_flight_max: u64,
    /// Limits for each outgoing connection.
    pub peer_limits: peers::Limits,
    /// API keys of the requests that [`Simulation::repeat_requests`] may deliver again.
    pub repeatable_apis: &'static [i16],
    /// Whether the trace keeps its lines in addition to their digest.
    pub keeps_trace: bool,
}

impl Default for SimulationSettings {
    fn default() -> Self {
        Self {
            seed: 1,
            network: NetworkSettings::default(),
            flush: (Duration::from_micros(200), Duration::from_millis(5)),
            connection_limits: server::Limits::default(),
            request_bytes_in_flight_max: 256 << 20,
            peer_limits: peers::Limits::default(),
            repeatable_apis: &[],
            keeps_trace: false,
        }
    }
}

pub(crate) enum SimEvent {
    Tick(NodeId),
    /// A flush or another job is due to complete.
    DiskWorkDone(NodeId, JobId, DiskWork),
    /// A disk wait, identified by its number, has ended.
    DiskWaitEnded(ProcessId, u64),
    /// An event that has waited for a disk or for its thread.
    Deliver(NodeId, Thread, Trigger, Event),
    /// The outputs of a node callback, held back until its disk operations have completed.
    Execute(NodeId, Vec<Output>),
    /// A connection attempt reaches its destination.
    DialArrived(NodeId, PeerKey, u64),
    /// The client learns the result of a connection attempt.
    DialEnded(NodeId, PeerKey, u64, Option<LinkId>),
    ToServer(LinkId, Packet),
    ToClient(LinkId, Packet),
    PollPeer(NodeId, PeerKey),
    PollLink(LinkId),
    Stop(NodeId),
    Resume(ProcessId),
    /// The ZooKeeper model has events that are due.
    PollZookeeper,
    /// A ZooKeeper event reaches a node.
    FromZookeeper(NodeId, ZookeeperEvent),
    Store(Box<store::StoreEvent>),
}

struct ScheduledEvent {
    at: Instant,
    /// The insertion order, which breaks ties.
    order: u64,
    event: SimEvent,
}

impl PartialEq for ScheduledEvent {
    fn eq(&self, other: &Self) -> bool {
        self.order == other.order
    }
}
impl Eq for ScheduledEvent {}
impl PartialOrd for ScheduledEvent {
    fn partial_cmp(&self, other: &Self) -> Option<std::cmp::Ordering> {
        Some(self.cmp(other))
    }
}
impl Ord for ScheduledEvent {
    fn cmp(&self, other: &Self) -> std::cmp::Ordering {
        (self.at, self.order).cmp(&(other.at, other.order))
    }
}

/// A connection that must be polled before time advances.
#[derive(Clone, PartialEq, Eq, Debug)]
enum ReadyConnection {
    Peer(NodeId, PeerKey),
    Link(LinkId),
}

/// A simulated world of processes, disks and a network, with a virtual clock.
pub struct Simulation {
    settings: SimulationSettings,
    connection_limits: Arc<server::Limits>,
    peer_limits: Arc<peers::Limits>,
    random: Random,
    now: Instant,
    shared_now: Arc<AtomicU64>,
    event_queue: BinaryHeap<Reverse<ScheduledEvent>>,
    next_order: u64,
    processes: Vec<Process>,
    links: BTreeMap<LinkId, Link>,
    next_link: LinkId,
    route_faults: RouteFaults,
    names: NameResolver,
    memory_waiters: MemoryWaiters,
    ready_connections: VecDeque<ReadyConnection>,
    zookeeper: Option<zookeeper::ZookeeperState>,
    store: store::StoreState,
    recent_requests: VecDeque<RecordedRequest>,
    trace: Trace,
    event_count: u64,
    blocking_flushes: BTreeSet<BlockingFlush>,
}

/// A node that ticks this many times without time advancing is considered to be in a busy loop.
const TICKS_PER_INSTANT_MAX: u32 = 10_000;

const START_TIME: Instant = Instant(1_000_000_000);

impl Simulation {
    #[must_use]
    pub fn new(settings: SimulationSettings) -> Self {
        Self {
            random: Random::new(settings.seed),
            now: START_TIME,
            shared_now: Arc::new(AtomicU64::new(START_TIME.0)),
            event_queue: BinaryHeap::new(),
            next_order: 0,
            processes: Vec::new(),
            links: BTreeMap::new(),
            next_link: 0,
            route_faults: RouteFaults::default(),
            names: NameResolver::default(),
            memory_waiters: MemoryWaiters::default(),
            ready_connections: VecDeque::new(),
            zookeeper: None,
            store: store::StoreState::new(settings.seed),
            recent_requests: VecDeque::new(),
            trace: Trace::new(settings.keeps_trace),
            event_count: 0,
            blocking_flushes: BTreeSet::new(),
            connection_limits: Arc::new(settings.connection_limits.clone()),
            peer_limits: Arc::new(settings.peer_limits.clone()),
            settings,
        }
    }

    #[must_use]
    pub fn now(&self) -> Instant {
        self.now
    }

    /// Returns the true wall-clock time.
    #[must_use]
    pub fn wall(&self) -> Timestamp {
        crate::clock::true_wall_time(self.now)
    }

    #[must_use]
    pub fn event_count(&self) -> u64 {
        self.event_count
    }

    #[must_use]
    pub fn trace(&self) -> &Trace {
        &self.trace
    }

    pub fn note(&mut self, text: fmt::Arguments<'_>) {
        self.trace.add_line(self.now, &text);
    }

    /// Returns the seeded generator, so that the caller's choices are reproducible too.
    pub fn random(&mut self) -> &mut Random {
        &mut self.random
    }

    fn process(&self, id: ProcessId) -> &Process {
        &self.processes[id.0]
    }

    fn process_mut(&mut self, id: ProcessId) -> &mut Process {
        &mut self.processes[id.0]
    }

    /// Returns the disk of a process, whether or not it is running.
    #[must_use]
    pub fn disk(&self, id: ProcessId) -> &SimDisk {
        &self.process(id).disk
    }

    /// Returns the error message if the process exited by itself.
    #[must_use]
    pub fn exited(&self, id: ProcessId) -> Option<&str> {
        self.process(id).exit_reason.as_deref()
    }

    #[must_use]
    pub fn is_running(&self, id: ProcessId) -> bool {
        self.process(id).is_running()
    }

    fn schedule(&mut self, at: Instant, event: SimEvent) {
        self.next_order += 1;
        self.event_queue.push(Reverse(ScheduledEvent {
            at,
            order: self.next_order,
            event,
        }));
    }

    /// Runs the simulation for `duration` of virtual time.
    pub fn run_for(&mut self, duration: Duration) {
        let end = self.now + duration;
        while self
            .event_queue
            .peek()
            .is_some_and(|Reverse(next)| next.at <= end)
        {
            self.step();
        }
        self.set_now(end);
    }

    /// Runs until `is_done` returns `true` or `limit` has elapsed. Returns whether the condition
    /// was met.
    pub fn run_until(&mut self, limit: Duration, mut is_done: impl FnMut(&Self) -> bool) -> bool {
        let end = self.now + limit;
        loop {
            if is_done(self) {
                return true;
            }
            if self
                .event_queue
                .peek()
                .is_none_or(|Reverse(next)| next.at > end)
            {
                self.set_now(end);
                return is_done(self);
            }
            self.step();
        }
    }

    fn set_now(&mut self, now: Instant) {
        self.now = self.now.max(now);
        self.shared_now.store(self.now.0, Ordering::Relaxed);
    }

    /// Runs the next event. Returns `false` if the queue is empty.
    pub fn step(&mut self) -> bool {
        let Some(Reverse(next)) = self.event_queue.pop() else {
            return false;
        };
        self.set_now(next.at);
        let process = self.target_process(&next.event);
        match (next.event, process) {
            (SimEvent::Resume(process), _) => self.resume(process),
            (event, Some(process)) if self.is_busy(process) => {
                self.queue_for_busy_process(process, event);
            }
            (event, process) => self.handle_event(event, process),
        }
        true
    }

    /// Handles an event, and keeps its process busy for the time that this took.
    fn handle_event(&mut self, happening: SimEvent, process: Option<ProcessId>) {
        self.event_count += 1;
        match happening {
            SimEvent::Tick(id) => self.tick(id),
            SimEvent::DiskWorkDone(id, job, work) => self.end_disk_work(id, job, work),
            SimEvent::DiskWaitEnded(id, number) => self.end_disk_wait(id, number),
            SimEvent::Deliver(id, thread, trigger, event) => {
                self.deliver(id, thread, trigger, event)
            }
            SimEvent::Execute(id, out) => self.execute(id, out),
            SimEvent::DialArrived(id, key, dial) => self.on_dial_arrived(id, key, dial),
            SimEvent::DialEnded(id, key, dial, link) => self.on_dial_ended(id, &key, dial, link),
            SimEvent::ToServer(link, packet) => self.on_to_server(link, packet),
            SimEvent::ToClient(link, packet) => self.on_to_client(link, packet),
            SimEvent::PollPeer(id, key) => self
                .ready_connections
                .push_back(ReadyConnection::Peer(id, key)),
            SimEvent::PollLink(link) => self
                .ready_connections
                .push_back(ReadyConnection::Link(link)),
            SimEvent::Stop(id) => self.deliver_event(id, Event::Stop),
            SimEvent::Resume(_) => {}
            SimEvent::PollZookeeper => self.poll_zookeeper(),
            SimEvent::FromZookeeper(id, event) => self.deliver_event(id, Event::Zookeeper(event)),
            SimEvent::Store(event) => self.on_store_event(*event),
        }
        self.poll_ready_connections();
        if let Some(id) = process {
            let now = self.now;
            let process = self.process_mut(id);
            let busy = process.slowness + process.disk.take_pending_delay();
            if !busy.is_zero() {
                process.busy_until = process.busy_until.max(now + busy);
            }
        }
    }

    fn is_busy(&self, id: ProcessId) -> bool {
        let process = self.process(id);
        process.busy_until > self.now || !process.queued_events.is_empty()
    }

    /// Queues an event until its busy process resumes.
    fn queue_for_busy_process(&mut self, id: ProcessId, event: SimEvent) {
        let process = self.process_mut(id);
        process.queued_events.push_back(event);
        if !process.is_resume_scheduled {
            process.is_resume_scheduled = true;
            let until = process.busy_until.max(self.now);
            self.schedule(until, SimEvent::Resume(id));
        }
    }

    fn resume(&mut self, id: ProcessId) {
        self.process_mut(id).is_resume_scheduled = false;
        while self.process(id).busy_until <= self.now {
            let Some(event) = self.process_mut(id).queued_events.pop_front() else {
                return;
            };
            self.handle_event(event, Some(id));
        }
        let process = self.process_mut(id);
        if !process.queued_events.is_empty() {
            process.is_resume_scheduled = true;
            let until = process.busy_until;
            self.schedule(until, SimEvent::Resume(id));
        }
    }

    /// Returns the process that must be responsive to handle the event, if any.
    fn target_process(&self, event: &SimEvent) -> Option<ProcessId> {
        let process = match event {
            SimEvent::Tick(id)
            | SimEvent::Stop(id)
            | SimEvent::DiskWorkDone(id, ..)
            | SimEvent::Deliver(id, ..)
            | SimEvent::Execute(id, _)
            | SimEvent::DialEnded(id, ..)
            | SimEvent::FromZookeeper(id, _)
            | SimEvent::PollPeer(id, _) => id.process,
            SimEvent::DiskWaitEnded(id, _) => *id,
            SimEvent::ToServer(link, _) | SimEvent::PollLink(link) => {
                self.links.get(link)?.server.process
            }
            SimEvent::ToClient(link, _) => self.links.get(link)?.client.process,
            SimEvent::Store(event) => self.store_event_process(event)?,
            // The kernel accepts connections even for a paused process.
            SimEvent::DialArrived(..) | SimEvent::Resume(_) | SimEvent::PollZookeeper => {
                return None;
            }
        };
        Some(process)
    }

    fn poll_ready_connections(&mut self) {
        while let Some(connection) = self.ready_connections.pop_front() {
            match connection {
                _ if self.queue_if_blocked(&connection) => {}
                ReadyConnection::Peer(id, key) => self.poll_peer(id, &key),
                ReadyConnection::Link(link) => self.poll_link(link),
            }
        }
        self.wake_memory_waiters();
    }

    fn node(&mut self, id: NodeId) -> Option<&mut RunningNode> {
        let process = self.processes.get_mut(id.process.0)?;
        if process.run == id.run {
            process.nodes.get_mut(id.node)
        } else {
            None
        }
    }

    fn local_now(&self, id: NodeId) -> Now {
        self.process(id.process).clock.now()
    }

    /// Returns the monotonic time of a process.
    fn local_instant(&self, id: ProcessId) -> Instant {
        self.process(id).clock.to_local_time(self.now)
    }

    /// Converts a process's monotonic time to simulation time, but no earlier than now.
    fn to_simulation_time(&self, id: ProcessId, local: Instant) -> Instant {
        self.process(id)
            .clock
            .to_simulation_time(local)
            .max(self.now)
    }

    fn name(&self, id: NodeId) -> Arc<str> {
        let process = self.process(id.process);
        match process.nodes.get(id.node) {
            Some(node) => node.name.clone(),
            None => format!("{}/gone", process.name).into(),
        }
    }

    fn tick(&mut self, id: NodeId) {
        if let Some(queue) = self.blocked_queue(id, Thread::Timer) {
            return queue.push(SimEvent::Tick(id));
        }
        let at = self.now;
        let Some(running) = self.node(id) else { return };
        if running.next_tick_at > at && running.next_tick_at != Instant::NEVER {
            return;
        }
        running.next_tick_at = Instant::NEVER;
        let repeats = if running.last_tick.0 == at {
            running.last_tick.1 + 1
        } else {
            0
        };
        running.last_tick = (at, repeats);
        assert!(
            repeats < TICKS_PER_INSTANT_MAX,
            "{} of {} keeps requesting ticks without letting time advance",
            running.name,
            id.process
        );
        self.run_on_thread(id, Thread::Timer, Trigger::Tick, |node, now, out| {
            node.tick(now, out);
        });
    }

    /// Delivers an event other than the response to a call or the completion of a job.
    fn deliver_event(&mut self, id: NodeId, event: Event) {
        let (thread, trigger) = match event {
            Event::Disconnected(_) => (Thread::Request, Trigger::Disconnect),
            Event::Zookeeper(_) => (Thread::Control, Trigger::Zookeeper),
            Event::Stop => (Thread::Main, Trigger::Stop),
            Event::CallCompleted(..) | Event::JobCompleted(..) | Event::StoreCompleted(..) => {
                unreachable!("{event:?} needs a thread")
            }
        };
        self.deliver(id, thread, trigger, event);
    }

    /// Executes a node's outputs. The affected connections are polled later, by
    /// [`Simulation::poll_ready_connections`].
    fn execute(&mut self, id: NodeId, out: Vec<Output>) {
        for output in out {
            match output {
                Output::Reply(request, reply) => {
                    let link = request.connection.0;
                    if let Some(open) = self.links.get_mut(&link) {
                        open.state_machine.complete(request.sequence, reply);
                        self.ready_connections
                            .push_back(ReadyConnection::Link(link));
                    }
                }
                Output::Call(call) => self.start_call(id, call),
                Output::Disconnect(connections) => self.disconnect(id, connections),
                Output::Resolve(host) => self.prefetch_address(id, &host),
                Output::Flush(job, files) => self.begin_flush(id, job, files),
                Output::Run(job_id, job) => {
                    self.begin_disk_work(id, job_id, DiskWork::Job(job));
                }
                Output::Defer(job) => self.defer(id, job),
                Output::Store(call) => self.start_store_call(id, call),
                Output::Zookeeper(request) => self.send_to_zookeeper(id, request),
                // Connection limits and readiness are not simulated.
                Output::LimitConnections { .. }
                | Output::LimitConnectionRates(_)
                | Output::Ready => {}
                Output::WakeAt(at) => {
                    let at = self.to_simulation_time(id.process, at);
                    let Some(running) = self.node(id) else { return };
                    if at < running.next_tick_at {
                        running.next_tick_at = at;
                        self.schedule(at, SimEvent::Tick(id));
                    }
                }
                Output::Exit(reason) => {
                    let name = self.name(id);
                    self.trace
                        .add_line(self.now, &format_args!("{name} exits: {reason}"));
                    self.process_mut(id.process).exit_reason = Some(reason);
                    self.terminate(id.process, Crash::Process);
                    return;
                }
                Output::Stopped => {
                    if let Some(running) = self.node(id) {
                        running.stopped = true;
                    }
                    let name = self.name(id);
                    self.trace
                        .add_line(self.now, &format_args!("{name} stopped"));
                }
            }
        }
    }
}

#[cfg(test)]
mod tests;
