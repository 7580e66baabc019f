//! Simulated producers, consumers and admin clients that keep running through faults and record
//! their results.
//!
//! All clients run in one [`Clients`] node. Each is a [`Task`] with at most one request in flight.
//! They share a cache of partition leaders, like the clients of one application.

mod acls;
mod admin;
mod cold_reader;
mod deleter;
mod fast_failover;
mod group_members;
mod groups;
mod metadata_updater;
mod permission_probe;
mod producer;
mod reader;
mod recorder;
mod transactions;
mod wire;
mod workload;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use bytes::Bytes;
use codec::Frame;
use environment::{Call, CallError, CallId, Endpoint, Event, Node, Output};
use environment_sim::Random;
use protocol::{ApiKey, ErrorCode};
use types::{BrokerId, Instant, Now};

use crate::audit_log::{AuditSubject, AuditedRequest, RequestOutcome, next_sequence};

pub use acls::Acl;
pub(crate) use acls::CLIENT_PRINCIPAL;
use admin::Admin;
pub use admin::AdminOperation;
pub(crate) use cold_reader::LocalCorruption;
use deleter::Deleter;
pub use deleter::{Deletion, Deletions};
pub(crate) use fast_failover::WriteWait;
use fast_failover::{FastFailoverProducer, MetadataRefresher};
pub use group_members::GroupHandle;
pub use groups::{GroupSettings, GroupSummary, GroupWorkload};
use metadata_updater::{METADATA_BACKOFF, MetadataUpdater};
pub use permission_probe::{AppliedPermission, PROTECTED_TOPIC};
use permission_probe::{PermissionChecker, PermissionProbe};
pub(crate) use producer::MinIsrRejection;
use producer::Producer;
pub use producer::ProducerSettings;
use reader::{FinalReader, Reader};
pub use recorder::Recorder;
pub(crate) use transactions::{Content, Scan, TableHistory, TransactionOutcome, TransactionStatus};
pub use transactions::{
    EXPIRING_TOPIC, IDLE_PARTITION, LEDGER_PARTITIONS, LEDGER_TOPIC, ReplicaReaderSettings,
    ScannedPartition, Script, TABLE_PARTITIONS, TABLE_TOPIC, TransactionalProducerSettings,
};
use transactions::{
    ExpiringHistory, Ledger, LedgerReader, OffsetReader, ReplicaReader, TransactionalProducer,
};
#[cfg(test)]
pub(crate) use transactions::{KeyedRecord, LogEntry};
pub use workload::{Workload, WorkloadSettings, WorkloadSummary};

/// A topic name and a partition index.
pub type PartitionKey = (Arc<str>, i32);

/// The next step of a task.
pub(crate) enum TaskAction {
    Wait(Duration),
    Send(ClientRequest),
    Done,
}

pub(crate) struct ClientRequest {
    pub(crate) to: BrokerId,
    pub(crate) frame: Frame,
    pub(crate) timeout: Duration,
}

#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub(crate) enum Failure {
    /// No response was received.
    #[error("{0:?}")]
    Call(CallError),
    #[error("{0:?}")]
    Code(ErrorCode),
    /// The response is malformed or unexpected.
    #[error("{0}")]
    Unexpected(String),
}

/// The environment that a task runs in.
pub(crate) struct Context<'a> {
    pub(crate) now: Now,
    pub(crate) random: &'a mut Random,
    pub(crate) shared: &'a mut SharedState,
    pub(crate) recorder: &'a Recorder,
}

/// A simulated client.
pub(crate) trait Task: Send {
    /// Returns the next step. Called only when the task has no request in flight.
    fn next_action(&mut self, context: &mut Context<'_>) -> TaskAction;

    /// Handles the result of the latest request. Returns the delay until the next step.
    fn on_response(
        &mut self,
        context: &mut Context<'_>,
        outcome: Result<Bytes, CallError>,
    ) -> Duration;

    /// Returns whether to abandon the request in flight. It is then treated as a disconnect.
    fn abandons_request(&self, _shared: &SharedState) -> bool {
        false
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Leader {
    pub(crate) broker: BrokerId,
    pub(crate) epoch: i32,
}

/// The produce activity of one topic.
#[derive(Clone, Copy, Debug)]
struct SendActivity {
    in_flight: u64,
    last_completed: Instant,
}

impl SendActivity {
    const NONE: Self = Self {
        in_flight: 0,
        last_completed: Instant(0),
    };
}

/// State shared by all tasks.
#[derive(Debug, Default)]
pub(crate) struct SharedState {
    brokers: i32,
    leaders: BTreeMap<PartitionKey, Leader>,
    needs_metadata: bool,
    /// The `ListOffsets` version to send. Clients do not negotiate versions, so tests with older
    /// nodes must lower it.
    list_offsets_version: i16,
    /// Whether producers must stop sending new batches.
    pub(crate) is_stopping: bool,
    errors: BTreeMap<String, u64>,
    violations: Vec<String>,
    corruptions: Vec<LocalCorruption>,
    acknowledged_count: u64,
    /// Number of fetch responses that named a preferred read replica.
    redirects: u64,
    /// Number of records that were read from a preferred read replica.
    follower_records: u64,
    unfinished_count: u64,
    sends: BTreeMap<Arc<str>, SendActivity>,
    deletions: Deletions,
    ledger: Ledger,
    table: TableHistory,
    expiring: ExpiringHistory,
    /// Completed scans that have not been checked yet.
    scans: Vec<Scan>,
    permission: PermissionChecker,
    /// Requests to compare with the audit log, in the order of their completion.
    audited_requests: Vec<AuditedRequest>,
    /// The rejections that have not been checked yet.
    min_isr_rejections: Vec<MinIsrRejection>,
    /// The wait times of the fast-failover producers' writes, by partition, in send order.
    write_waits: BTreeMap<PartitionKey, Vec<WriteWait>>,
}

impl SharedState {
    pub(crate) fn leader(&self, partition: &PartitionKey) -> Option<Leader> {
        self.leaders.get(partition).copied()
    }

    /// Updates the leader cache, ignoring older epochs (KIP-320). A broker that is partitioned from
    /// the controllers returns stale metadata.
    fn update_leaders(&mut self, leaders: BTreeMap<PartitionKey, Leader>) {
        for (partition, leader) in leaders {
            let cached = self.leaders.entry(partition).or_insert(leader);
            if leader.epoch >= cached.epoch {
                *cached = leader;
            }
        }
    }

    pub(crate) fn random_broker(&self, random: &mut Random) -> BrokerId {
        let index = random.below(u64::try_from(self.brokers).unwrap_or(1));
        BrokerId(i32::try_from(index).unwrap_or(0) + 1)
    }

    /// Records a response that violates an invariant.
    pub(crate) fn report_violation(&mut self, violation: String) {
        self.violations.push(violation);
    }

    /// Records the completion of a request that was sent at sequence number `sent`.
    fn record_audited(&mut self, subject: AuditSubject, sent: u64, conclusion: RequestOutcome) {
        self.audited_requests.push(AuditedRequest {
            subject,
            period: sent..next_sequence(),
            conclusion,
        });
    }

    /// Counts an error and schedules a metadata refresh.
    pub(crate) fn record_failure(&mut self, client: &str, failure: &Failure) {
        *self
            .errors
            .entry(format!("{client}: {failure}"))
            .or_default() += 1;
        self.needs_metadata = true;
    }
}

type Schedule = BTreeMap<(Instant, u64), usize>;

struct State {
    random: Random,
    shared: SharedState,
    tasks: Vec<Option<Box<dyn Task>>>,
    in_flight: BTreeMap<CallId, usize>,
    due_tasks: Schedule,
    next_id: u64,
}

/// The simulation node that runs all clients.
pub struct Clients {
    recorder: Recorder,
    state: Mutex<State>,
}

/// Returns a broker's client endpoint.
#[must_use]
pub(crate) fn endpoint_of(broker: BrokerId) -> Endpoint {
    Endpoint {
        host: format!("n{}", broker.0),
        port: crate::cluster::PORT,
    }
}

const METADATA_TASK: usize = 0;

impl Clients {
    pub(crate) fn new(brokers: usize, random: Random, recorder: Recorder) -> Self {
        let shared = SharedState {
            brokers: i32::try_from(brokers).unwrap_or(1),
            list_offsets_version: ApiKey::ListOffsets.versions().highest,
            ..SharedState::default()
        };
        let state = State {
            random,
            shared,
            tasks: Vec::new(),
            in_flight: BTreeMap::new(),
            due_tasks: BTreeMap::new(),
            next_id: 0,
        };
        let clients = Self {
            recorder,
            state: Mutex::new(state),
        };
        clients.add_task(Box::new(MetadataUpdater));
        clients
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn add_task(&self, task: Box<dyn Task>) {
        let mut state = self.state();
        state.tasks.push(Some(task));
        let number = state.tasks.len() - 1;
        state.next_id += 1;
        let key = (Instant(0), state.next_id);
        state.due_tasks.insert(key, number);
    }

    /// Adds a producer. A client added to a running node starts at the node's next tick.
    pub fn start_producer(&self, settings: ProducerSettings) {
        self.add_task(Box::new(Producer::new(settings)));
    }

    /// Adds producers that use the fast-failover settings recommended in the manual, at most one
    /// per partition.
    pub fn produce_with_fast_failover(
        &self,
        producers: impl IntoIterator<Item = ProducerSettings>,
    ) {
        self.add_task(Box::new(MetadataRefresher::default()));
        for settings in producers {
            self.add_task(Box::new(FastFailoverProducer::new(settings)));
        }
    }

    /// Returns how long each write of the fast-failover producers has waited, by partition.
    pub(crate) fn write_waits(&self) -> BTreeMap<PartitionKey, Vec<WriteWait>> {
        self.state().shared.write_waits.clone()
    }

    /// Adds a consumer that tails a partition. With a rack, it may fetch from a follower in that
    /// rack.
    pub fn start_reader(&self, name: &str, partition: PartitionKey, rack: Option<String>) {
        self.add_task(Box::new(Reader::new(name, partition, rack)));
    }

    /// Adds a consumer that reads a partition once, up to its end.
    pub fn start_final_read(&self, name: &str, partition: PartitionKey) {
        self.state().shared.unfinished_count += 1;
        self.add_task(Box::new(FinalReader::new(name, partition)));
    }

    /// Deletes `percent` percent of a partition's committed records, or a random percentage if
    /// `None`.
    pub fn delete_records(&self, partition: PartitionKey, percent: Option<u8>) {
        self.state().shared.unfinished_count += 1;
        self.add_task(Box::new(Deleter::new(partition, percent)));
    }

    pub fn start_transactional_producer(&self, settings: TransactionalProducerSettings) {
        self.add_task(Box::new(TransactionalProducer::new(settings)));
    }

    /// Adds a `read_committed` consumer that tails a partition of the ledger topic.
    pub fn start_ledger_reader(&self, partition: i32) {
        self.add_task(Box::new(LedgerReader::tailing(partition)));
    }

    /// Starts the final read of the ledger topic and of the offsets that these producers committed.
    pub fn start_final_ledger_read(&self, producers: impl IntoIterator<Item = u32>) {
        for partition in 0..LEDGER_PARTITIONS {
            self.state().shared.unfinished_count += 1;
            self.add_task(Box::new(LedgerReader::for_final_read(partition)));
        }
        for number in producers {
            self.state().shared.unfinished_count += 1;
            self.add_task(Box::new(OffsetReader::new(number)));
        }
    }

    /// Adds a reader that scans the replicas of one broker.
    pub fn start_replica_reader(&self, settings: ReplicaReaderSettings) {
        self.add_task(Box::new(ReplicaReader::new(settings)));
    }

    /// Calls `check` with the scans completed since the last call, and with the clients' record of
    /// their writes to the `table` topic.
    pub(crate) fn take_scans<T>(&self, check: impl FnOnce(Vec<Scan>, &TableHistory) -> T) -> T {
        let shared = &mut self.state().shared;
        check(std::mem::take(&mut shared.scans), &shared.table)
    }

    /// Returns the writes that were rejected with `NOT_ENOUGH_REPLICAS` since the last call.
    pub(crate) fn take_min_isr_rejections(&self) -> Vec<MinIsrRejection> {
        std::mem::take(&mut self.state().shared.min_isr_rejections)
    }

    /// Returns the violations of the transaction invariants. Call this after the final read.
    #[must_use]
    pub fn check_ledger(&self) -> Vec<String> {
        self.state().shared.ledger.check()
    }

    /// Returns the number of transactions with this outcome.
    pub(crate) fn transaction_count(&self, outcome: TransactionOutcome) -> u64 {
        let state = self.state();
        let transactions = &state.shared.ledger.transactions;
        transactions
            .iter()
            .filter(|it| it.outcome == outcome)
            .count() as u64
    }

    /// Adds clients that continuously access the ACL-protected topic.
    pub fn start_permission_probes(&self) {
        for writes in [true, false] {
            self.add_task(Box::new(PermissionProbe::new(writes)));
        }
    }

    /// Sets the permission that all brokers have applied. `None` means that a change is
    /// propagating.
    pub fn set_applied_permission(&self, applied: Option<AppliedPermission>) {
        self.state().shared.permission.applied = applied;
    }

    /// Returns the number of allowed requests for the ACL-protected topic.
    #[must_use]
    pub fn allowed_requests(&self) -> u64 {
        self.state().shared.permission.allowed
    }

    /// Returns the number of denied requests for the ACL-protected topic.
    #[must_use]
    pub fn denied_requests(&self) -> u64 {
        self.state().shared.permission.denied
    }

    /// Returns the admin requests and the denied requests, in completion order.
    pub(crate) fn audited_requests(&self) -> Vec<AuditedRequest> {
        self.state().shared.audited_requests.clone()
    }

    /// Returns the record deletions requested so far.
    #[must_use]
    pub fn deletions(&self) -> Deletions {
        self.state().shared.deletions.clone()
    }

    /// Adds an admin client that retries one request until it succeeds or fails permanently.
    pub fn submit(&self, operation: AdminOperation) {
        self.submit_in_order([operation]);
    }

    /// Adds an admin client that runs requests sequentially, retrying each until it succeeds or
    /// fails permanently.
    pub fn submit_in_order(&self, operations: impl IntoIterator<Item = AdminOperation>) {
        self.state().shared.unfinished_count += 1;
        self.add_task(Box::new(Admin::new(operations)));
    }

    /// Returns when the last send to a topic completed, or `None` while one is in flight.
    #[must_use]
    pub fn idle_since(&self, topic: &str) -> Option<Instant> {
        let sends = self.state().shared.sends.get(topic).copied();
        let sends = sends.unwrap_or(SendActivity::NONE);
        (sends.in_flight == 0).then_some(sends.last_completed)
    }

    /// Stops the producers from sending new batches.
    pub fn stop_producers(&self) {
        self.state().shared.is_stopping = true;
    }

    /// Returns the number of unfinished admin requests, final reads, batches and transactions.
    #[must_use]
    pub fn unfinished(&self) -> u64 {
        self.state().shared.unfinished_count
    }

    #[must_use]
    pub fn acknowledged(&self) -> u64 {
        self.state().shared.acknowledged_count
    }

    #[must_use]
    pub fn violations(&self) -> Vec<String> {
        self.state().shared.violations.clone()
    }

    /// Returns the number of errors by client type and error.
    #[must_use]
    pub fn errors(&self) -> BTreeMap<String, u64> {
        self.state().shared.errors.clone()
    }
}

impl State {
    fn schedule(&mut self, task: usize, at: Instant) {
        self.next_id += 1;
        self.due_tasks.insert((at, self.next_id), task);
    }

    /// Calls `action` with a task and its context. Returns `None` if the task has terminated.
    fn with_task<T>(
        &mut self,
        number: usize,
        recorder: &Recorder,
        now: Now,
        action: impl FnOnce(&mut dyn Task, &mut Context<'_>) -> T,
    ) -> Option<T> {
        let mut task = self.tasks.get_mut(number)?.take()?;
        let mut context = Context {
            now,
            random: &mut self.random,
            shared: &mut self.shared,
            recorder,
        };
        let result = action(&mut *task, &mut context);
        self.tasks[number] = Some(task);
        Some(result)
    }

    fn complete_call(
        &mut self,
        id: CallId,
        outcome: Result<Bytes, CallError>,
        recorder: &Recorder,
        now: Now,
    ) {
        let Some(number) = self.in_flight.remove(&id) else {
            return;
        };
        let pause = self.with_task(number, recorder, now, |task, context| {
            task.on_response(context, outcome)
        });
        if let Some(pause) = pause {
            self.schedule(number, now.instant + pause);
        }
    }

    fn abandoned_call(&self) -> Option<CallId> {
        self.in_flight.iter().find_map(|(id, number)| {
            let task = self.tasks[*number].as_ref()?;
            task.abandons_request(&self.shared).then_some(*id)
        })
    }

    fn expedite_metadata_refresh(&mut self, now: Instant) {
        if !self.shared.needs_metadata {
            return;
        }
        let planned = self
            .due_tasks
            .iter()
            .find(|(_, task)| **task == METADATA_TASK);
        if let Some((&key, _)) = planned
            && key.0 > now + METADATA_BACKOFF
        {
            self.due_tasks.remove(&key);
            self.schedule(METADATA_TASK, now + METADATA_BACKOFF);
        }
    }
}

impl Node for Clients {
    fn on(&self, now: Now, event: Event, out: &mut Vec<Output>) {
        let mut state = self.state();
        match event {
            Event::CallCompleted(id, outcome) => {
                state.complete_call(
                    id,
                    outcome.map(|response| response.frame),
                    &self.recorder,
                    now,
                );
                while let Some(id) = state.abandoned_call() {
                    state.complete_call(id, Err(CallError::Disconnected), &self.recorder, now);
                }
            }
            Event::Stop => out.push(Output::Stopped),
            Event::JobCompleted(..)
            | Event::Disconnected(_)
            | Event::StoreCompleted(..)
            | Event::Zookeeper(_) => {}
        }
        state.expedite_metadata_refresh(now.instant);
        if let Some(((at, _), _)) = state.due_tasks.first_key_value() {
            out.push(Output::WakeAt(*at));
        }
    }

    fn tick(&self, now: Now, out: &mut Vec<Output>) {
        let mut state = self.state();
        while let Some((&key, &number)) = state.due_tasks.first_key_value() {
            if key.0 > now.instant {
                break;
            }
            state.due_tasks.remove(&key);
            let action = state.with_task(number, &self.recorder, now, |task, context| {
                task.next_action(context)
            });
            match action {
                Some(TaskAction::Wait(pause)) => state.schedule(number, now.instant + pause),
                Some(TaskAction::Send(request)) => {
                    state.next_id += 1;
                    let id = CallId(state.next_id);
                    state.in_flight.insert(id, number);
                    out.push(Output::Call(Call {
                        id,
                        peer: request.to,
                        endpoint: endpoint_of(request.to),
                        role: environment::Role::Broker,
                        lane: environment::Lane::Client(u8::try_from(number % 250).unwrap_or(0)),
                        request: Arc::new(request.frame),
                        deadline: now.instant + request.timeout,
                    }));
                }
                Some(TaskAction::Done) => state.tasks[number] = None,
                None => {}
            }
        }
        // Poll at least once a second, because tasks can be added at any time.
        let soon = now.instant + Duration::from_secs(1);
        let next = state
            .due_tasks
            .first_key_value()
            .map_or(soon, |(key, _)| key.0.min(soon));
        out.push(Output::WakeAt(next));
    }
}
