//! Simulated producers, consumers and admin clients that keep running through faults and record
//! their results.
//!
//! All clients run in one [`Clients`] node. Each is a [`Task`] with at most one request in flight.
//! They share a cache of partition leaders, like the clients of one application.

mod acls;
mod admin;
mod deleter;
mod fast_failover;
mod groups;
// RENAME permitted permission_probe
mod permitted;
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

use crate::audit_log::{AuditedRequest, Conclusion, Subject, next_sequence};

pub use acls::Acl;
pub(crate) use acls::CLIENT_PRINCIPAL;
use admin::Admin;
pub use admin::Wish;
use deleter::Deleter;
pub use deleter::{Deletion, Deletions};
pub(crate) use fast_failover::WriteWait;
use fast_failover::{FastFailoverProducer, MetadataRefresher};
pub use groups::{GroupObserved, GroupSettings, GroupWorkload};
pub use permitted::{GUARDED, Standing};
use permitted::{Permission, Permitted};
use producer::Producer;
pub use producer::ProducerSettings;
use reader::{LastReader, Reader};
pub use recorder::Recorder;
pub(crate) use transactions::{Content, Ending, Scan, TableHistory, TransactionStatus};
pub use transactions::{
    IDLE_PARTITION, LEDGER, LEDGER_PARTITIONS, ReplicaReaderSettings, ScannedPartition, Script,
    TABLE, TABLE_PARTITIONS, TransactorSettings,
};
#[cfg(test)]
pub(crate) use transactions::{KeyedRecord, LogEntry};
use transactions::{Ledger, LedgerReader, OffsetReader, ReplicaReader, Transactor};
pub use workload::{Observed, Workload, WorkloadSettings};

/// A topic name and a partition index.
// RENAME Place PartitionKey
pub type Place = (Arc<str>, i32);

/// The next step of a task.
// RENAME Turn TaskAction
pub(crate) enum Turn {
    /// Sleep for this duration.
    Wait(Duration),
    /// Send a request.
    // RENAME Ask Send
    Ask(Ask),
    /// Terminate the task.
    Done,
}

// RENAME Ask ClientRequest
pub(crate) struct Ask {
    pub(crate) to: BrokerId,
    pub(crate) frame: Frame,
    // RENAME patience timeout
    pub(crate) patience: Duration,
}

/// The reason why a request failed.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub(crate) enum Failure {
    /// No response was received.
    #[error("{0:?}")]
    Call(CallError),
    /// The response has an error code.
    #[error("{0:?}")]
    Code(ErrorCode),
    /// The response is malformed or unexpected.
    #[error("{0}")]
    // RENAME Odd Unexpected
    Odd(String),
}

/// The environment that a task runs in.
pub(crate) struct Context<'a> {
    pub(crate) now: Now,
    pub(crate) random: &'a mut Random,
    pub(crate) shared: &'a mut Shared,
    pub(crate) recorder: &'a Recorder,
}

/// A simulated client.
pub(crate) trait Task: Send {
    /// Returns the next step. Called only when the task has no request in flight.
    // RENAME turn next_action
    fn turn(&mut self, context: &mut Context<'_>) -> Turn;

    /// Handles the result of the latest request. Returns the delay until the next step.
    // RENAME heard on_response
    fn heard(&mut self, context: &mut Context<'_>, outcome: Result<Bytes, CallError>) -> Duration;

    /// Returns whether to stop waiting for the request in flight, which then counts as disconnected.
    fn abandons_request(&self, _shared: &Shared) -> bool {
        false
    }
}

/// A partition's leader and leader epoch.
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
// RENAME Shared SharedState
pub(crate) struct Shared {
    brokers: i32,
    leaders: BTreeMap<Place, Leader>,
    // RENAME is_stale needs_metadata
    is_stale: bool,
    /// Clients do not negotiate versions, so tests with older nodes have to lower this one.
    list_offsets_version: i16,
    /// Whether producers must stop sending new batches.
    // RENAME winds_down is_stopping
    pub(crate) winds_down: bool,
    errors: BTreeMap<String, u64>,
    // RENAME contradictions violations
    contradictions: Vec<String>,
    acknowledged: u64,
    /// Number of fetch responses that named a preferred read replica.
    redirects: u64,
    /// Number of records that were read from a preferred read replica.
    follower_records: u64,
    unfinished: u64,
    sends: BTreeMap<Arc<str>, SendActivity>,
    deletions: Deletions,
    ledger: Ledger,
    table: TableHistory,
    /// Completed scans that have not been checked yet.
    scans: Vec<Scan>,
    permission: Permission,
    /// Requests to compare with the audit log, in the order of their completion.
    audited: Vec<AuditedRequest>,
    /// The writes of the fast-failover producers, for each partition in order.
    write_waits: BTreeMap<Place, Vec<WriteWait>>,
}

impl Shared {
    pub(crate) fn leader(&self, place: &Place) -> Option<Leader> {
        self.leaders.get(place).copied()
    }

    /// Updates the leader cache, ignoring older epochs (KIP-320). A broker that is partitioned from
    /// the controllers returns stale metadata.
    // RENAME learn update_leaders
    fn learn(&mut self, leaders: BTreeMap<Place, Leader>) {
        for (place, leader) in leaders {
            let known = self.leaders.entry(place).or_insert(leader);
            if leader.epoch >= known.epoch {
                *known = leader;
            }
        }
    }

    pub(crate) fn any_broker(&self, random: &mut Random) -> BrokerId {
        let place = random.below(u64::try_from(self.brokers).unwrap_or(1));
        BrokerId(i32::try_from(place).unwrap_or(0) + 1)
    }

    /// Records a response that violates an invariant.
    // RENAME contradict report_violation
    pub(crate) fn contradict(&mut self, what: String) {
        self.contradictions.push(what);
    }

    /// Records the completion of a request that was sent at sequence number `sent`.
    fn record_audited(&mut self, subject: Subject, sent: u64, conclusion: Conclusion) {
        self.audited.push(AuditedRequest {
            subject,
            period: sent..next_sequence(),
            conclusion,
        });
    }

    /// Counts an error and schedules a metadata refresh.
    // RENAME note record_failure
    pub(crate) fn note(&mut self, who: &str, failure: &Failure) {
        *self.errors.entry(format!("{who}: {failure}")).or_default() += 1;
        self.is_stale = true;
    }
}

// RENAME Due Schedule
type Due = BTreeMap<(Instant, u64), usize>;

struct State {
    random: Random,
    shared: Shared,
    tasks: Vec<Option<Box<dyn Task>>>,
    // RENAME under_way in_flight
    under_way: BTreeMap<CallId, usize>,
    due: Due,
    // RENAME next next_id
    next: u64,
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

// RENAME LOOKUP METADATA_TASK
const LOOKUP: usize = 0;

impl Clients {
    pub(crate) fn new(brokers: usize, random: Random, recorder: Recorder) -> Self {
        let shared = Shared {
            brokers: i32::try_from(brokers).unwrap_or(1),
            list_offsets_version: ApiKey::ListOffsets.versions().highest,
            ..Shared::default()
        };
        let state = State {
            random,
            shared,
            tasks: Vec::new(),
            under_way: BTreeMap::new(),
            due: BTreeMap::new(),
            next: 0,
        };
        let clients = Self {
            recorder,
            state: Mutex::new(state),
        };
        clients.add(Box::new(Lookup));
        clients
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn add(&self, task: Box<dyn Task>) {
        let mut state = self.state();
        state.tasks.push(Some(task));
        let number = state.tasks.len() - 1;
        state.next += 1;
        let key = (Instant(0), state.next);
        state.due.insert(key, number);
    }

    /// Adds a producer. A client added to a running node starts at the node's next tick.
    pub fn produce(&self, settings: ProducerSettings) {
        self.add(Box::new(Producer::new(settings)));
    }

    /// Adds producers with the fast-failover settings of the manual, at most one per partition.
    pub fn produce_with_fast_failover(
        &self,
        producers: impl IntoIterator<Item = ProducerSettings>,
    ) {
        self.add(Box::new(MetadataRefresher::default()));
        for settings in producers {
            self.add(Box::new(FastFailoverProducer::new(settings)));
        }
    }

    /// Returns how long each write of the fast-failover producers has waited, by partition.
    pub(crate) fn write_waits(&self) -> BTreeMap<Place, Vec<WriteWait>> {
        self.state().shared.write_waits.clone()
    }

    /// Adds a consumer that tails a partition. With a rack, it may fetch from a follower in that
    /// rack.
    // RENAME read start_reader
    pub fn read(&self, name: &str, place: Place, rack: Option<String>) {
        self.add(Box::new(Reader::new(name, place, rack)));
    }

    /// Adds a consumer that reads a partition once, up to its end.
    // RENAME read_last start_final_read
    pub fn read_last(&self, name: &str, place: Place) {
        self.state().shared.unfinished += 1;
        self.add(Box::new(LastReader::new(name, place)));
    }

    /// Deletes `share` percent of a partition's committed records, or a random share if `None`.
    pub fn delete_records(&self, place: Place, share: Option<u8>) {
        self.state().shared.unfinished += 1;
        self.add(Box::new(Deleter::new(place, share)));
    }

    /// Adds a transactional producer.
    // RENAME transact start_transactional_producer
    pub fn transact(&self, settings: TransactorSettings) {
        self.add(Box::new(Transactor::new(settings)));
    }

    /// Adds a `read_committed` consumer that tails a partition of the ledger topic.
    pub fn read_ledger(&self, partition: i32) {
        self.add(Box::new(LedgerReader::tailing(partition)));
    }

    /// Starts the final read of the ledger topic and of the offsets that these producers committed.
    // RENAME read_ledger_last start_final_ledger_read
    pub fn read_ledger_last(&self, producers: impl IntoIterator<Item = u32>) {
        for partition in 0..LEDGER_PARTITIONS {
            self.state().shared.unfinished += 1;
            self.add(Box::new(LedgerReader::for_final_read(partition)));
        }
        for number in producers {
            self.state().shared.unfinished += 1;
            self.add(Box::new(OffsetReader::new(number)));
        }
    }

    /// Adds a reader that scans the replicas of one broker.
    pub fn scan_replicas(&self, settings: ReplicaReaderSettings) {
        self.add(Box::new(ReplicaReader::new(settings)));
    }

    /// Passes the scans that have completed since the last call, and the history of the table topic.
    pub(crate) fn take_scans<T>(&self, check: impl FnOnce(Vec<Scan>, &TableHistory) -> T) -> T {
        let shared = &mut self.state().shared;
        check(std::mem::take(&mut shared.scans), &shared.table)
    }

    /// Returns the violations of the transaction invariants. Call this after the final read.
    #[must_use]
    // RENAME judge_ledger check_ledger
    pub fn judge_ledger(&self) -> Vec<String> {
        self.state().shared.ledger.judge()
    }

    /// Returns the number of transactions with this outcome.
    pub(crate) fn transaction_count(&self, outcome: Ending) -> u64 {
        let state = self.state();
        let written = &state.shared.ledger.written;
        written.iter().filter(|it| it.ending == outcome).count() as u64
    }

    /// Adds clients that continuously access the guarded topic.
    // RENAME use_permission start_permission_probes
    pub fn use_permission(&self) {
        for writes in [true, false] {
            self.add(Box::new(Permitted::new(writes)));
        }
    }

    /// Sets the permission state that all brokers have applied, or `None` while a change
    /// propagates.
    // RENAME note_permission set_applied_permission
    pub fn note_permission(&self, standing: Option<Standing>) {
        self.state().shared.permission.standing = standing;
    }

    /// Returns the number of allowed requests for the guarded topic.
    #[must_use]
    pub fn allowed_requests(&self) -> u64 {
        self.state().shared.permission.used
    }

    /// Returns the number of denied requests for the guarded topic.
    #[must_use]
    pub fn denied_requests(&self) -> u64 {
        self.state().shared.permission.refused
    }

    /// Returns the administrative and the denied requests, in the order of their completion.
    pub(crate) fn audited_requests(&self) -> Vec<AuditedRequest> {
        self.state().shared.audited.clone()
    }

    /// Returns the record deletions requested so far.
    #[must_use]
    pub fn deletions(&self) -> Deletions {
        self.state().shared.deletions.clone()
    }

    /// Adds an admin client that retries one request until it succeeds or fails permanently.
    // RENAME wish submit
    pub fn wish(&self, wish: Wish) {
        self.wish_in_turn([wish]);
    }

    /// Adds an admin client that runs requests sequentially, retrying each until it succeeds or
    /// fails permanently.
    // RENAME wish_in_turn submit_in_order
    pub fn wish_in_turn(&self, wishes: impl IntoIterator<Item = Wish>) {
        self.state().shared.unfinished += 1;
        self.add(Box::new(Admin::new(wishes)));
    }

    /// Returns when the last send to a topic completed, or `None` while one is in flight.
    #[must_use]
    // RENAME quiet_since idle_since
    pub fn quiet_since(&self, topic: &str) -> Option<Instant> {
        let sends = self.state().shared.sends.get(topic).copied();
        let sends = sends.unwrap_or(SendActivity::NONE);
        (sends.in_flight == 0).then_some(sends.last_completed)
    }

    /// Stops the producers from sending new batches.
    // RENAME wind_down stop_producers
    pub fn wind_down(&self) {
        self.state().shared.winds_down = true;
    }

    /// Returns the number of unfinished admin requests, final reads, batches and transactions.
    #[must_use]
    pub fn unfinished(&self) -> u64 {
        self.state().shared.unfinished
    }

    /// Returns the number of acknowledged records.
    #[must_use]
    pub fn acknowledged(&self) -> u64 {
        self.state().shared.acknowledged
    }

    /// Returns the responses that violated an invariant.
    #[must_use]
    // RENAME contradictions violations
    pub fn contradictions(&self) -> Vec<String> {
        self.state().shared.contradictions.clone()
    }

    /// Returns the number of errors by client type and error.
    #[must_use]
    pub fn errors(&self) -> BTreeMap<String, u64> {
        self.state().shared.errors.clone()
    }
}

impl State {
    // RENAME plan schedule
    fn plan(&mut self, task: usize, at: Instant) {
        self.next += 1;
        self.due.insert((at, self.next), task);
    }

    /// Calls `act` with a task and its context. Returns `None` if the task has terminated.
    fn with_task<T>(
        &mut self,
        number: usize,
        recorder: &Recorder,
        now: Now,
        act: impl FnOnce(&mut dyn Task, &mut Context<'_>) -> T,
    ) -> Option<T> {
        let mut task = self.tasks.get_mut(number)?.take()?;
        let mut context = Context {
            now,
            random: &mut self.random,
            shared: &mut self.shared,
            recorder,
        };
        let result = act(&mut *task, &mut context);
        self.tasks[number] = Some(task);
        Some(result)
    }

    fn complete(
        &mut self,
        id: CallId,
        outcome: Result<Bytes, CallError>,
        recorder: &Recorder,
        now: Now,
    ) {
        let Some(number) = self.under_way.remove(&id) else {
            return;
        };
        let pause = self.with_task(number, recorder, now, |task, context| {
            task.heard(context, outcome)
        });
        if let Some(pause) = pause {
            self.plan(number, now.instant + pause);
        }
    }

    fn abandoned_call(&self) -> Option<CallId> {
        self.under_way.iter().find_map(|(id, number)| {
            let task = self.tasks[*number].as_ref()?;
            task.abandons_request(&self.shared).then_some(*id)
        })
    }

    // RENAME hurry_lookup expedite_metadata_refresh
    fn hurry_lookup(&mut self, now: Instant) {
        if !self.shared.is_stale {
            return;
        }
        let planned = self.due.iter().find(|(_, task)| **task == LOOKUP);
        if let Some((&key, _)) = planned
            && key.0 > now + LOOKUP_PAUSE
        {
            self.due.remove(&key);
            self.plan(LOOKUP, now + LOOKUP_PAUSE);
        }
    }
}

impl Node for Clients {
    fn on(&self, now: Now, event: Event, out: &mut Vec<Output>) {
        let mut state = self.state();
        match event {
            Event::Called(id, outcome) => {
                state.complete(id, outcome.map(|answer| answer.frame), &self.recorder, now);
                while let Some(id) = state.abandoned_call() {
                    state.complete(id, Err(CallError::Disconnected), &self.recorder, now);
                }
            }
            Event::Stop => out.push(Output::Stopped),
            Event::Ran(..) | Event::Disconnected(_) | Event::Ensemble(_) => {}
        }
        state.hurry_lookup(now.instant);
        if let Some(((at, _), _)) = state.due.first_key_value() {
            out.push(Output::WakeAt(*at));
        }
    }

    fn tick(&self, now: Now, out: &mut Vec<Output>) {
        let mut state = self.state();
        while let Some((&key, &number)) = state.due.first_key_value() {
            if key.0 > now.instant {
                break;
            }
            state.due.remove(&key);
            let turn = state.with_task(number, &self.recorder, now, |task, context| {
                task.turn(context)
            });
            match turn {
                Some(Turn::Wait(pause)) => state.plan(number, now.instant + pause),
                Some(Turn::Ask(ask)) => {
                    state.next += 1;
                    let id = CallId(state.next);
                    state.under_way.insert(id, number);
                    out.push(Output::Call(Call {
                        id,
                        peer: ask.to,
                        endpoint: endpoint_of(ask.to),
                        role: environment::Role::Broker,
                        lane: environment::Lane::Client(u8::try_from(number % 250).unwrap_or(0)),
                        question: Arc::new(ask.frame),
                        deadline: now.instant + ask.patience,
                    }));
                }
                Some(Turn::Done) => state.tasks[number] = None,
                None => {}
            }
        }
        // Poll at least once a second, because tasks can be added at any time.
        let soon = now.instant + Duration::from_secs(1);
        let next = state
            .due
            .first_key_value()
            .map_or(soon, |(key, _)| key.0.min(soon));
        out.push(Output::WakeAt(next));
    }
}

// RENAME LOOKUP_PAUSE METADATA_BACKOFF
const LOOKUP_PAUSE: Duration = Duration::from_millis(50);

/// Refreshes the leader cache periodically, and soon after an error.
// RENAME Lookup MetadataUpdater
struct Lookup;

impl Task for Lookup {
    fn turn(&mut self, context: &mut Context<'_>) -> Turn {
        context.shared.is_stale = false;
        Turn::Ask(Ask {
            to: context.shared.any_broker(context.random),
            frame: wire::metadata(),
            patience: Duration::from_secs(1),
        })
    }

    fn heard(&mut self, context: &mut Context<'_>, outcome: Result<Bytes, CallError>) -> Duration {
        let leaders = outcome.map_err(Failure::Call).and_then(wire::leaders);
        match leaders {
            Ok(leaders) => {
                context.shared.learn(leaders);
                Duration::from_secs(2)
            }
            Err(failure) => {
                context.shared.note("lookup", &failure);
                LOOKUP_PAUSE
            }
        }
    }
}
