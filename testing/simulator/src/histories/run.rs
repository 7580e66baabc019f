//! Executes a plan.
//!
//! A [`Run`] keeps a queue of scheduled actions, such as injecting a fault or restarting a node,
//! and advances the simulation from one action to the next. It checks the invariants around each
//! action, at a fixed interval, and whenever the metadata changes or a log is truncated. The first
//! violation ends the history.

mod availability;
mod balancer;
mod change_detector;
mod corruption;
mod directories;
mod faults;
mod groups;
mod lasting_faults;
mod network;
mod phases;
mod recreation;
mod restarts;
mod stale_expansion;
mod stop_checks;
mod table;
mod tiering;
mod timeline;
mod zookeeper;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use environment_sim::{
    DiskCopy, DiskOperation, NetworkSettings, ProcessId, Random, SimulationSettings,
};
use group_workload::Workload;
use history::Entry;
use metadata::{Image, LeaderRecoveryState, Position};
use types::{BrokerId, ControllerEpoch, IncarnationId, Instant};

use super::fault::Fault;
use super::permissions::PermissionTracker;
use super::plan::Plan;
use crate::checkers::{
    self, AuditChecker, BalancerChecker, ClusterChecker, ClusterView, DirectoryChecker, NodeView,
    ReplicasServeSameData, SegmentCache, TieringChecker, TimelineChecker,
};
use crate::clients::{Clients, GroupHandle, GroupWorkload, Recorder};
use crate::{Cluster, ClusterSettings, audit_log, branches, logging};
pub(crate) use availability::LIVENESS_CHECKED;
use change_detector::ChangeDetector;
pub(super) use phases::RECREATED_TOPIC;
use tiering::ActiveStoreFault;
pub(crate) use tiering::LOSS_CHECKED;

/// The result of a history.
#[derive(Clone, Debug, Default)]
pub struct Outcome {
    pub violations: Vec<String>,
    pub events: u64,
    pub simulated: Duration,
    pub acknowledged: u64,
    /// Number of partition leader epochs observed.
    pub leaderships: u64,
    /// The longest time that a write waited while its partition had a healthy majority. Measured
    /// only in plans with lasting faults.
    pub longest_write_wait: Duration,
    /// Number of occurrences of each fault class, recovery branch and other notable event.
    pub counters: BTreeMap<&'static str, u64>,
    /// Number of client errors by client type and error.
    pub errors: BTreeMap<String, u64>,
    pub digest: u64,
    /// The trace lines, if they were requested.
    pub trace: Vec<String>,
    pub history: Vec<Entry>,
}

/// A scheduled step of a history.
#[derive(Clone, PartialEq, Debug)]
enum Action {
    InjectPlanned(usize),
    Inject(Fault),
    Start(usize),
    RestoreLinks(Vec<(ProcessId, ProcessId)>),
    RestoreNetwork,
    RestoreZookeeper,
    EndStoreFaults,
    RestoreSpeed(usize),
    ClearDiskFaults(usize),
    DeleteTopic(Arc<str>),
    ContinueRollingRestart(usize),
    CopyDisks,
    RecreateTopic,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct Shutdown {
    component: usize,
    since: Instant,
    downtime: Duration,
    /// Whether the shutdown is part of a rolling restart.
    is_rolling: bool,
}

/// A data loss on a node's disk.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct DataLoss {
    /// The broker's incarnation at the time of the loss, or `None` if it was down.
    incarnation: Option<IncarnationId>,
    /// Whether the broker has restarted and registered again, which tells the controller about the
    /// loss.
    is_reported: bool,
}

/// The state of a running history.
pub struct Run {
    pub(super) plan: Plan,
    cluster: Cluster,
    pub(super) clients: Arc<Clients>,
    clients_process: ProcessId,
    pub(super) group: Option<Arc<GroupWorkload>>,
    groups: Vec<GroupHandle>,
    /// The [`Self::groups`] and the share group.
    group_workloads: Vec<GroupHandle<dyn Workload>>,
    /// The metadata position at which the groups' topics were last updated.
    group_topics_position: Option<Position>,
    recorder: Recorder,
    checker: ClusterChecker,
    scan_checker: ReplicasServeSameData,
    timeline_checker: TimelineChecker,
    pub(super) audit_checker: Option<AuditChecker>,
    balancer_checker: Option<BalancerChecker>,
    directory_checker: Option<DirectoryChecker>,
    tiering_checker: Option<TieringChecker>,
    store_faults: Vec<ActiveStoreFault>,
    /// The nodes that have not joined yet or stay dead, and so must not be started.
    absent_nodes: BTreeSet<usize>,
    segment_caches: Vec<SegmentCache>,
    actions: BTreeMap<(Instant, u64), Action>,
    next_action_id: u64,
    shutdowns: BTreeMap<usize, Shutdown>,
    /// The nodes that have lost data since the cluster was last fully in sync.
    data_losses: BTreeMap<usize, DataLoss>,
    disk_copies: BTreeMap<usize, DiskCopy>,
    /// Nodes whose index files are deleted before their next start.
    pending_index_losses: BTreeSet<usize>,
    /// If a compaction starts before this deadline, the compacted topic is deleted and recreated.
    recreate_until: Option<Instant>,
    /// The largest amount by which any node's wall clock has been ahead of the true time.
    max_clock_skew: Duration,
    /// The partition states last written to the trace, by partition name.
    traced_partitions: BTreeMap<String, String>,
    /// The metadata position at which `traced_partitions` was last updated.
    traced_position: Option<Position>,
    random: Random,
    pub(super) permission_tracker: PermissionTracker,
    pub(super) outcome: Outcome,
}

const ALTER_PARTITION: i16 = 56;
/// Maximum time between two invariant checks.
const CHECK_INTERVAL: Duration = Duration::from_millis(250);

fn broker_id(member: usize) -> BrokerId {
    BrokerId(i32::try_from(member).unwrap_or(0) + 1)
}

/// Executes a plan and returns its outcome.
#[must_use]
pub fn run(plan: &Plan, keeps_trace: bool) -> Outcome {
    logging::install(None);
    audit_log::start_capture();
    let mut run = Run::new(plan, keeps_trace);
    run.run_phases();
    run.into_outcome()
}

fn new_cluster(plan: &Plan, keeps_trace: bool) -> Cluster {
    let defaults = SimulationSettings::default();
    let request_memory = plan.availability.as_ref().and_then(|it| it.request_memory);
    let simulation = SimulationSettings {
        seed: plan.seed,
        network: plan.network.clone(),
        flush: plan.flush_latency,
        keeps_trace,
        repeatable_apis: &[ALTER_PARTITION],
        request_bytes_in_flight_max: request_memory.unwrap_or(defaults.request_bytes_in_flight_max),
        ..defaults
    };
    let settings = ClusterSettings {
        nodes: plan.nodes,
        properties: plan.properties.join("\n"),
        simulation,
    };
    match (plan.zookeeper, plan.memory_store_faults) {
        (Some(zookeeper), _) => Cluster::on_zookeeper(&settings, zookeeper),
        (None, Some(memory)) => Cluster::in_memory(&settings, plan.controllers, memory),
        (None, None) => Cluster::with_controllers(&settings, plan.controllers),
    }
}

impl Run {
    fn new(plan: &Plan, keeps_trace: bool) -> Self {
        let mut cluster = new_cluster(plan, keeps_trace);
        let recorder = Recorder::default();
        let (clients_process, clients) = cluster.start_clients(recorder.clone());
        let random = cluster.simulation.random().fork(0x00fa_0175);
        // Discard the counts of the previous history on this thread.
        let _ = branches::take_counts();
        let mut faults = plan.faults.iter().map(|(_, fault)| fault);
        let has_wrong_clocks =
            faults.any(|it| matches!(it, Fault::ClockStep(..) | Fault::Drift(..)));
        Self {
            plan: plan.clone(),
            cluster,
            clients,
            clients_process,
            group: None,
            groups: Vec::new(),
            group_workloads: Vec::new(),
            group_topics_position: None,
            recorder,
            checker: ClusterChecker::new(plan.allows_unclean_election),
            timeline_checker: TimelineChecker::default(),
            scan_checker: ReplicasServeSameData::new(
                plan.allows_unclean_election,
                has_wrong_clocks,
            ),
            audit_checker: plan.audit_checker(),
            balancer_checker: plan.balancer_checker(),
            directory_checker: plan
                .directories
                .map(|it| DirectoryChecker::new(it.cordoned_node.map(broker_id))),
            tiering_checker: plan.tiering.as_ref().map(TieringChecker::new),
            store_faults: Vec::new(),
            absent_nodes: BTreeSet::new(),
            segment_caches: (0..plan.nodes).map(|_| SegmentCache::default()).collect(),
            actions: BTreeMap::new(),
            next_action_id: 0,
            shutdowns: BTreeMap::new(),
            data_losses: BTreeMap::new(),
            disk_copies: BTreeMap::new(),
            pending_index_losses: BTreeSet::new(),
            recreate_until: None,
            max_clock_skew: Duration::ZERO,
            traced_partitions: BTreeMap::new(),
            traced_position: None,
            random,
            permission_tracker: PermissionTracker::default(),
            outcome: Outcome::default(),
        }
    }

    pub(super) fn now(&self) -> Instant {
        self.cluster.simulation.now()
    }

    /// Returns the newest controller image and the image of each running broker.
    pub(super) fn images(&self) -> (Option<Image>, Vec<(usize, Image)>) {
        let nodes = 0..self.plan.nodes;
        let brokers = nodes.filter_map(|it| Some((it, self.cluster.broker(it)?.image())));
        (self.newest_image(), brokers.collect())
    }

    fn newest_image(&self) -> Option<Image> {
        let controllers = (0..self.plan.nodes).filter_map(|it| self.cluster.controller(it));
        controllers.map(|it| it.image()).max_by_key(Image::position)
    }

    fn schedule(&mut self, after: Duration, action: Action) {
        self.next_action_id += 1;
        let key = (self.now() + after, self.next_action_id);
        self.actions.insert(key, action);
    }

    fn increment_counter(&mut self, name: &'static str) {
        *self.outcome.counters.entry(name).or_default() += 1;
    }

    fn note(&mut self, message: String) {
        self.cluster.simulation.note(format_args!("{message}"));
        let now = self.now();
        self.recorder.note(now, message);
    }

    fn report_violation(&mut self, violation: String) {
        self.outcome.violations.push(violation);
    }

    fn has_violations(&self) -> bool {
        !self.outcome.violations.is_empty() || !self.checker.violations().is_empty()
    }

    pub(super) fn view(&self) -> ClusterView<'_> {
        let newest_image = self.newest_image();
        let nodes = (0..self.plan.nodes).map(|member| {
            let process = self.cluster.process(member);
            let broker = self.cluster.broker(member);
            NodeView {
                id: broker_id(member),
                is_running: broker.is_some(),
                replicas: broker.map(|it| it.replica_views()).unwrap_or_default(),
                disk: self.cluster.simulation.disk(process),
                has_second_directory: self.plan.directories.is_some(),
                newest_image: newest_image.clone(),
                segment_cache: &self.segment_caches[member],
                batch_cache: Default::default(),
                image: self.cluster.controller(member).map(|it| it.image()),
                is_active: self
                    .cluster
                    .controller(member)
                    .is_some_and(|it| it.is_active()),
                quorum_leader: self.known_controller_leader(member),
                incarnation: broker.map(|it| it.incarnation()),
                has_stopped: broker.is_some_and(|it| it.has_stopped()),
                has_lost_data: self
                    .data_losses
                    .get(&member)
                    .is_some_and(|loss| !loss.is_reported),
                compacts_offsets_topic: self.plan.compacts_offsets_topic,
            }
        });
        ClusterView {
            nodes: nodes.collect(),
            now: self.now(),
            wall: self.cluster.simulation.wall(),
            max_clock_skew: self.max_clock_skew,
            deletions: self.clients.deletions(),
            retention: self.plan.retention_topic.as_ref().map(|it| it.limits),
            tiered_topics: self.plan.tiering.as_ref().map_or(&[], |it| &it.topics),
        }
    }

    /// Returns the newest controller epoch that a node knows, and the leader of that epoch. With
    /// ZooKeeper, epoch and leader are read separately, so only the active controller's pair is
    /// reliable.
    fn known_controller_leader(
        &self,
        member: usize,
    ) -> Option<(ControllerEpoch, Option<BrokerId>)> {
        let controller = self.cluster.controller(member)?;
        let is_reliable = self.plan.zookeeper.is_none() || controller.is_active();
        is_reliable.then(|| controller.leader())
    }

    /// Marks a loss as reported once the node has registered again.
    fn update_reported_losses(&mut self) {
        if self.data_losses.values().all(|loss| loss.is_reported) {
            return;
        }
        let view = self.view();
        let image = view.newest_image();
        let registered = |member: usize, incarnation| {
            let broker = image.and_then(|image| image.broker(view.nodes[member].id));
            broker.is_some_and(|broker| broker.incarnation_id == incarnation)
        };
        let reported = self.data_losses.iter().filter_map(|(&member, loss)| {
            let incarnation = self.cluster.broker(member)?.incarnation();
            (loss.incarnation != Some(incarnation) && registered(member, incarnation))
                .then_some(member)
        });
        for member in reported.collect::<Vec<_>>() {
            if let Some(loss) = self.data_losses.get_mut(&member) {
                loss.is_reported = true;
            }
        }
    }

    /// Cancels the recorded data loss of a node whose injected disk error never triggered. The node
    /// will not restart and register again, so the loss would otherwise stay unreported forever.
    fn cancel_untriggered_data_loss(&mut self, member: usize) {
        let disk = self.cluster.simulation.disk(self.cluster.process(member));
        let current = self.cluster.broker(member).map(|it| it.incarnation());
        if let Some(loss) = self.data_losses.get_mut(&member)
            && loss.incarnation == current
            && !disk.has_lost_pages()
        {
            loss.incarnation = None;
        }
    }

    fn check_invariants(&mut self) {
        self.update_reported_losses();
        let mut checker = std::mem::take(&mut self.checker);
        let mut scan_checker = std::mem::take(&mut self.scan_checker);
        let mut audit = self.audit_checker.take();
        let view = self.view();
        checker.check(&view);
        let has_deposed_controller =
            view.active_image().is_none() && view.nodes.iter().any(|it| it.is_active);
        if let Some(audit) = &mut audit {
            audit.observe_controllers(&view);
        }
        let checked = self
            .clients
            .take_scans(|scans, history| scan_checker.check(&view, scans, history));
        (self.checker, self.scan_checker, self.audit_checker) = (checker, scan_checker, audit);
        self.outcome.violations.extend(checked.err());
        if has_deposed_controller {
            self.increment_counter("the only active controller has outdated metadata");
        }
        self.observe_timeline();
        self.check_moves();
        self.check_directories();
        self.check_tiering();
        self.track_repairs();
        self.recreate_during_cleaning();
        self.track_permission();
        self.update_group_topics();
        self.trace_partition_changes();
    }

    /// Writes changes of partition state to the trace.
    fn trace_partition_changes(&mut self) {
        let Some(image) = self.newest_image() else {
            return;
        };
        if self.traced_position >= Some(image.position()) {
            return;
        }
        let position = image.position();
        let mut changes = Vec::new();
        for topic in image.topics().iter() {
            for (partition, registration) in topic.partitions.iter() {
                let ids = |ids: &[BrokerId]| ids.iter().map(|id| id.0).collect::<Vec<_>>();
                let name = format!("{}-{}", topic.name, partition.0);
                let state = format!(
                    "leader {} epochs {}/{} ISR {:?} ELR {:?}",
                    registration.leader.0,
                    registration.leader_epoch.0,
                    registration.partition_epoch.0,
                    ids(&registration.in_sync),
                    ids(&registration.eligible_leaders)
                );
                if self.traced_partitions.get(&name) != Some(&state) {
                    changes.push((name, state));
                    if !registration.has_leader() {
                        self.increment_counter(match registration.leader_recovery_state {
                            LeaderRecoveryState::Recovering => {
                                "an unclean leader fails during recovery"
                            }
                            _ => "a partition has no leader",
                        });
                    }
                }
            }
        }
        self.traced_position = Some(position);
        for (name, state) in changes {
            self.note(format!("{name}: {state}"));
            self.traced_partitions.insert(name, state);
        }
    }

    /// Starts a node unless it is running or absent.
    fn start(&mut self, member: usize) {
        let process = self.cluster.process(member);
        if self.cluster.simulation.is_running(process) || self.absent_nodes.contains(&member) {
            return;
        }
        self.delete_lost_indexes(member);
        if let Err(reason) = self.cluster.start(member) {
            // The disk may still be failing, so retry.
            self.increment_counter("a start that fails");
            self.note(format!("n{} does not start: {reason}", member + 1));
            self.schedule(Duration::from_secs(1), Action::Start(member));
        }
    }

    /// Schedules a restart for each node that has exited on its own.
    fn restart_exited_nodes(&mut self) {
        for member in 0..self.plan.nodes {
            if let Some(reason) = self.cluster.reap_exited_node(member) {
                self.increment_counter("a process that ends itself");
                self.note(format!("n{} ended: {reason}", member + 1));
                self.shutdowns.remove(&member);
                let pause = self
                    .random
                    .between(Duration::from_millis(200), Duration::from_secs(3));
                self.schedule(pause, Action::Start(member));
            }
        }
    }

    /// Advances the simulation by `duration`, performing due actions and checking the invariants.
    fn advance(&mut self, duration: Duration) {
        let end = self.now() + duration;
        while self.now() < end && !self.has_violations() {
            let next = (self.now() + CHECK_INTERVAL).min(end);
            let due = self.actions.keys().next().map_or(next, |(at, _)| *at);
            self.advance_until(due.min(next));
            self.restart_exited_nodes();
            if self
                .actions
                .keys()
                .next()
                .is_some_and(|key| key.0 <= self.now())
            {
                // Check the state before the due actions change it.
                self.check_invariants();
            }
            self.advance_shutdowns();
            while let Some((&key, _)) = self.actions.first_key_value() {
                if key.0 > self.now() {
                    break;
                }
                if let Some(action) = self.actions.remove(&key) {
                    self.perform_action(action);
                }
            }
            self.check_invariants();
        }
    }

    /// Advances the simulation to `end`, checking the invariants after each metadata change or log
    /// truncation.
    fn advance_until(&mut self, end: Instant) {
        while self.now() < end && !self.has_violations() {
            let detector = ChangeDetector::new(&self.cluster);
            let left = end.since(self.now());
            let has_changed = self
                .cluster
                .simulation
                .run_until(left, |_| detector.has_changed());
            if has_changed {
                self.check_invariants();
            }
        }
    }

    fn restore_network(&mut self) {
        let network: NetworkSettings = self.plan.network.clone();
        self.cluster.simulation.set_network(network);
    }

    fn into_outcome(mut self) -> Outcome {
        self.collect_group_results();
        let mut outcome = std::mem::take(&mut self.outcome);
        outcome
            .violations
            .extend_from_slice(self.checker.violations());
        let flushes = checkers::serving_threads_never_flush(&self.cluster.simulation);
        outcome.violations.extend(flushes);
        outcome.events = self.cluster.simulation.event_count();
        outcome.simulated = self.now().since(Instant(1_000_000_000));
        outcome.acknowledged = self.clients.acknowledged();
        outcome.leaderships = self.checker.leader_epoch_count();
        let lost = self.checker.lost_records();
        let moves = self
            .balancer_checker
            .as_ref()
            .map(BalancerChecker::move_count);
        let directory_moves = self.directory_checker.as_ref();
        let directory_moves = directory_moves.map_or(0, DirectoryChecker::move_count);
        let disks =
            (0..self.plan.nodes).map(|it| self.cluster.simulation.disk(self.cluster.process(it)));
        let failures = |operation| disks.clone().map(|it| it.failure_count(operation)).sum();
        for (name, count) in [
            ("a read fails with EIO", failures(DiskOperation::Read)),
            ("a write fails with EIO", failures(DiskOperation::Write)),
            ("a flush fails with EIO", failures(DiskOperation::Flush)),
            (
                "a partly deleted open transaction is checked",
                self.clients.partial_deletion_count(),
            ),
            ("a move between log directories", directory_moves),
            ("a move by the balancer", moves.unwrap_or(0)),
            ("an unclean election", self.checker.unclean_elections()),
            ("a committed record lost to an unclean election", lost),
            ("a record compacted away", self.checker.compacted_records()),
        ] {
            if count > 0 {
                outcome.counters.insert(name, count);
            }
        }
        outcome.counters.extend(branches::take_counts());
        (outcome.counters).extend(self.tiering_checker.iter().flat_map(|it| it.counters()));
        outcome.errors = self.clients.errors();
        let trace = self.cluster.simulation.trace();
        outcome.digest = trace.digest();
        outcome.trace = trace.lines().to_vec();
        outcome.history = self.recorder.take();
        outcome
    }
}
