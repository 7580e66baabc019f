//! Carries requests to the simulated object store, and its responses back.
//!
//! A request leaves its sender, takes effect in the store, and is answered at three different
//! times. Once it has left, it takes effect even if the call times out or the sender dies.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use environment::{
    Event, PUT_MEMORY_BYTES, StoreCall, StoreCallId, StoreError, StoreRequest, StoreResponse,
};

use super::{SimEvent, Simulation, Thread, Trigger};
use crate::process::NodeId;
use crate::{ProcessId, Random, SimStore, StoreAvailability, StoreFaults};

type StoreResult = Result<StoreResponse, StoreError>;

/// A request on its way to the store.
pub(crate) struct Transfer {
    /// The key in [`StoreState::pending`].
    number: u64,
    sender: NodeId,
    request: StoreRequest,
    timeout: Duration,
}

pub(crate) enum StoreEvent {
    /// The request leaves its sender, which reads the files of an upload at this time.
    Send(Transfer),
    /// The request reaches the store.
    Arrive(Transfer),
    /// The response or the timeout of a call reaches its sender. The later of the two is ignored.
    Complete(u64, StoreResult),
}

/// A call that has not completed.
struct PendingCall {
    sender: NodeId,
    id: StoreCallId,
    /// The memory that a real driver would use for the transfer.
    bytes: u64,
}

pub(super) struct StoreState {
    store: SimStore,
    /// See [`StoreAvailability::Unmounted`].
    mount_points: BTreeMap<ProcessId, SimStore>,
    /// Separate from the simulation's generator, so that the store affects no other choice.
    random: Random,
    faults: StoreFaults,
    process_faults: BTreeMap<ProcessId, StoreFaults>,
    next_number: u64,
    pending: BTreeMap<u64, PendingCall>,
    /// Requests that arrived while the store was hung.
    held: Vec<Transfer>,
}

impl StoreState {
    pub(super) fn new(seed: u64) -> Self {
        Self {
            store: SimStore::default(),
            mount_points: BTreeMap::new(),
            random: Random::new(seed).fork(u64::from_be_bytes(*b"objstore")),
            faults: StoreFaults::default(),
            process_faults: BTreeMap::new(),
            next_number: 0,
            pending: BTreeMap::new(),
            held: Vec::new(),
        }
    }

    fn faults_of(&self, process: ProcessId) -> StoreFaults {
        *self.process_faults.get(&process).unwrap_or(&self.faults)
    }

    fn draw_latency(&mut self, process: ProcessId) -> Duration {
        let (min, max) = self.faults_of(process).latency;
        self.random.between(min, max)
    }

    /// Removes at least one byte from the end, unless `bytes` is empty.
    fn shorten(&mut self, bytes: &mut Bytes) {
        bytes.truncate(self.random.below(bytes.len() as u64) as usize);
    }

    /// Returns a copy with one bit flipped, unless `bytes` is empty.
    fn corrupt(&mut self, bytes: &Bytes) -> Bytes {
        let mut copy = bytes.to_vec();
        if let Some(byte) = copy.get_mut(self.random.below(bytes.len() as u64) as usize) {
            *byte ^= 1 << self.random.below(8);
        }
        copy.into()
    }

    fn distort_response(&mut self, faults: &StoreFaults, mut result: StoreResult) -> StoreResult {
        if self.random.chance(faults.false_failure_per_million) {
            return Err(StoreError::Failed("the connection was reset".into()));
        }
        if let Ok(StoreResponse::Bytes(bytes)) = &mut result {
            if self.random.chance(faults.short_body_per_million) {
                self.shorten(bytes);
            }
            if self.random.chance(faults.corrupt_body_per_million) {
                *bytes = self.corrupt(bytes);
            }
        }
        result
    }
}

impl Simulation {
    #[must_use]
    pub fn store(&self) -> &SimStore {
        &self.store.store
    }

    /// Returns the memory that the unfinished store calls of a process would use in a real driver.
    #[must_use]
    pub fn store_bytes_in_flight(&self, id: ProcessId) -> u64 {
        let process = self.process(id);
        let is_live = |it: &&PendingCall| {
            it.sender.process == id && it.sender.run == process.run && process.is_running()
        };
        let calls = self.store.pending.values();
        calls.filter(is_live).map(|call| call.bytes).sum()
    }

    /// Sets the behavior of the store for all processes, and removes their individual faults.
    pub fn set_store_faults(&mut self, faults: StoreFaults) {
        self.note(format_args!("store: {faults:?}"));
        self.store.faults = faults;
        self.store.process_faults.clear();
        self.release_held_store_requests();
    }

    /// Sets the behavior of the store for one process. The setting survives restarts.
    pub fn set_store_faults_of(&mut self, id: ProcessId, faults: StoreFaults) {
        self.note(format_args!("store for {id}: {faults:?}"));
        self.store.process_faults.insert(id, faults);
        self.release_held_store_requests();
    }

    /// Creates or replaces an object without a request.
    pub fn insert_object(&mut self, key: &str, bytes: Bytes) {
        self.note(format_args!("store gains {key}"));
        let StoreState { store, faults, .. } = &mut self.store;
        store.insert(self.now, None, faults.clock_skew_ms, key.to_owned(), bytes);
    }

    /// Removes an object without recording a deletion, and returns its contents.
    pub fn lose_object(&mut self, key: &str) -> Option<Bytes> {
        self.note(format_args!("store loses {key}"));
        self.store.store.objects.remove(key).map(|it| it.bytes)
    }

    /// Flips one bit of an object, and returns its previous contents.
    pub fn corrupt_object(&mut self, key: &str) -> Option<Bytes> {
        self.note(format_args!("store corrupts {key}"));
        let original = self.store().get(key)?.clone();
        let corrupted = self.store.corrupt(&original);
        self.store.store.objects.get_mut(key)?.bytes = corrupted;
        Some(original)
    }

    fn release_held_store_requests(&mut self) {
        for transfer in std::mem::take(&mut self.store.held) {
            let delay = self.store.draw_latency(transfer.sender.process);
            self.schedule_store_event(delay, StoreEvent::Arrive(transfer));
        }
    }

    fn schedule_store_event(&mut self, delay: Duration, event: StoreEvent) {
        self.schedule(self.now + delay, SimEvent::Store(Box::new(event)));
    }

    pub(super) fn start_store_call(&mut self, sender: NodeId, call: StoreCall) {
        let (bytes, pacing) = match &call.request {
            StoreRequest::Put {
                body,
                max_bytes_per_second,
                ..
            } => {
                let micros = |rate: u64| body.len().saturating_mul(1_000_000) / rate.max(1);
                let pacing = Duration::from_micros(max_bytes_per_second.map_or(0, micros));
                (body.len().min(PUT_MEMORY_BYTES), pacing)
            }
            StoreRequest::Get { key, range } => {
                let size = self.store().get(key).map_or(0, Bytes::len) as u64;
                let bytes = range.end.min(size).saturating_sub(range.start);
                (bytes, Duration::ZERO)
            }
            _ => (0, Duration::ZERO),
        };
        self.store.next_number += 1;
        let (number, id) = (self.store.next_number, call.id);
        let pending = PendingCall { sender, id, bytes };
        self.store.pending.insert(number, pending);
        let (name, request) = (self.name(sender), describe(&call.request));
        self.note(format_args!("{name} store call {}: {request}", id.0));
        let transfer = Transfer {
            number,
            sender,
            request: call.request,
            timeout: call.timeout,
        };
        self.schedule_store_event(pacing, StoreEvent::Send(transfer));
    }

    /// Returns the process that must be responsive to handle the event, if any.
    pub(super) fn store_event_process(&self, event: &StoreEvent) -> Option<ProcessId> {
        match event {
            StoreEvent::Send(transfer) => Some(transfer.sender.process),
            StoreEvent::Arrive(_) => None,
            StoreEvent::Complete(number, _) => Some(self.store.pending.get(number)?.sender.process),
        }
    }

    pub(super) fn on_store_event(&mut self, event: StoreEvent) {
        match event {
            StoreEvent::Send(transfer) => self.send_to_store(transfer),
            StoreEvent::Arrive(transfer) => self.arrive_at_store(transfer),
            StoreEvent::Complete(number, result) => self.complete_store_call(number, result),
        }
    }

    fn send_to_store(&mut self, mut transfer: Transfer) {
        let (number, process) = (transfer.number, transfer.sender.process);
        if self.node(transfer.sender).is_none() {
            self.store.pending.remove(&number);
            return;
        }
        let faults = self.store.faults_of(process);
        if let StoreRequest::Put { body, .. } = &mut transfer.request {
            let mut bytes = match std::mem::take(body).into_bytes() {
                Ok(bytes) => bytes,
                Err(error) => {
                    let error = StoreError::Failed(format!("cannot read a local file: {error}"));
                    return self.complete_store_call(number, Err(error));
                }
            };
            if self.store.random.chance(faults.short_upload_per_million) {
                self.store.shorten(&mut bytes);
            }
            *body = bytes.into();
        }
        let timed_out = StoreEvent::Complete(number, Err(StoreError::TimedOut));
        self.schedule_store_event(transfer.timeout, timed_out);
        let mut delay = self.store.draw_latency(process);
        let random = &mut self.store.random;
        if random.chance(faults.late_effect_per_million) {
            let lateness = random.between(Duration::ZERO, faults.late_effect_delay_max);
            delay += transfer.timeout + lateness;
        }
        if !random.chance(faults.lost_per_million) {
            self.schedule_store_event(delay, StoreEvent::Arrive(transfer));
        }
    }

    fn arrive_at_store(&mut self, transfer: Transfer) {
        let (now, state, process) = (self.now, &mut self.store, transfer.sender.process);
        let faults = state.faults_of(process);
        let result = match faults.availability {
            StoreAvailability::Hung => return state.held.push(transfer),
            StoreAvailability::Down => Err(StoreError::Failed("connection refused".into())),
            StoreAvailability::KeysExpired => Err(StoreError::Denied("ExpiredToken".into())),
            StoreAvailability::ReadOnly if is_write(&transfer.request) => {
                Err(StoreError::Denied("AccessDenied".into()))
            }
            _ if state.random.chance(faults.throttled_per_million) => {
                Err(StoreError::Failed("SlowDown".into()))
            }
            StoreAvailability::Unmounted => {
                let store = state.mount_points.entry(process).or_default();
                store.execute(now, process, &faults, transfer.request)
            }
            StoreAvailability::Up | StoreAvailability::ReadOnly => {
                let request = describe(&transfer.request);
                self.trace
                    .add_line(now, &format_args!("store executes {request} of {process}"));
                let result = state.store.execute(now, process, &faults, transfer.request);
                state.distort_response(&faults, result)
            }
        };
        let delay = state.draw_latency(process);
        self.schedule_store_event(delay, StoreEvent::Complete(transfer.number, result));
    }

    fn complete_store_call(&mut self, number: u64, result: StoreResult) {
        let Some(PendingCall { sender, id, .. }) = self.store.pending.remove(&number) else {
            return;
        };
        if self.node(sender).is_none() {
            return;
        }
        let (name, outcome) = (self.name(sender), result.as_ref().map(|_| ()));
        self.note(format_args!("{name} store call {}: {outcome:?}", id.0));
        let event = Event::StoreCompleted(id, result);
        self.deliver(sender, Thread::Store, Trigger::Completion, event);
    }
}

fn is_write(request: &StoreRequest) -> bool {
    matches!(
        request,
        StoreRequest::Put { .. } | StoreRequest::Copy { .. } | StoreRequest::Delete { .. }
    )
}

fn describe(request: &StoreRequest) -> String {
    match request {
        StoreRequest::Put { key, body, .. } => format!("put {key} ({} bytes)", body.len()),
        StoreRequest::Get { key, range } => format!("get {key} {range:?}"),
        StoreRequest::Head { key } => format!("head {key}"),
        StoreRequest::List { directory } => format!("list {directory}"),
        StoreRequest::Copy { from, to } => format!("copy {from} to {to}"),
        StoreRequest::Delete { key } => format!("delete {key}"),
    }
}

#[cfg(test)]
mod tests;
