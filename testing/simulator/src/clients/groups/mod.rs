//! A consumer group workload. Its members join, commit, time out, leave and rejoin, while a
//! separate reader fetches the committed offsets.
//!
//! Each commit has a higher offset than all earlier commits of any member. A member that does not
//! know the result of a commit rejoins with a new member ID, so the new generation fences the old
//! commit. A partition's committed offset must therefore never decrease, and never be lower than an
//! acknowledged commit.

mod next_request;
mod observed;
mod reads;
mod requests;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use bytes::Bytes;
use environment::{Call, CallError, CallId, Endpoint};
use environment::{Event, Node, Output, Role};
use environment_sim::Random;
use protocol::ErrorCode;
use types::{BrokerId, Instant, Now};

pub use observed::GroupSummary;
use reads::CommittedReads;

#[derive(Clone, Debug)]
pub struct GroupSettings {
    /// The topic to commit offsets for. It is created if it does not exist.
    pub topic: String,
    pub partitions: i32,
    pub members: usize,
    /// Maximum time between a response and a consumer's next request.
    pub pause_max: Duration,
}

impl Default for GroupSettings {
    fn default() -> Self {
        Self {
            topic: "read".into(),
            partitions: 4,
            members: 3,
            pause_max: Duration::from_millis(20),
        }
    }
}

/// A consumer's phase in the group protocol.
#[derive(Clone, PartialEq, Eq, Debug)]
enum Phase {
    FindCoordinator,
    Join,
    Sync { members: Vec<String> },
    Stable,
}

#[derive(Debug)]
struct Consumer {
    member: String,
    generation: i32,
    partitions: Vec<i32>,
    /// The previous member ID and generation, for testing that stale commits are rejected.
    previous_membership: Option<(String, i32)>,
    coordinator: Option<(BrokerId, Endpoint)>,
    phase: Phase,
}

#[derive(Clone, PartialEq, Eq, Debug)]
enum RequestKind {
    Create,
    Find,
    Join,
    Sync,
    Heartbeat,
    Leave,
    Commit {
        partition: i32,
        offset: i64,
        to: BrokerId,
    },
    /// A commit with a stale member ID or generation.
    LateCommit {
        generation: i32,
        now: i32,
    },
    /// An offset fetch, with the commits acknowledged before it was sent and the target broker.
    Read {
        acknowledged: BTreeMap<i32, i64>,
        from: BrokerId,
    },
}

/// The index of a consumer, or `None` for the offset reader.
type Caller = Option<usize>;

#[derive(Debug)]
struct State {
    random: Random,
    summary: GroupSummary,
    consumers: Vec<Consumer>,
    in_flight: BTreeMap<CallId, (Caller, RequestKind)>,
    due_callers: BTreeMap<(Instant, u64), Caller>,
    last_id: u64,
    next_offset: i64,
    newest_generation: i32,
    is_topic_created: bool,
    coordinator: Option<(BrokerId, Endpoint)>,
    reads: CommittedReads,
    is_committing: bool,
}

/// The consumers of one group, and a reader of its committed offsets.
#[derive(Debug)]
pub struct GroupWorkload {
    settings: GroupSettings,
    bootstrap: Vec<Endpoint>,
    state: Mutex<State>,
}

/// The client's request timeout. It must be longer than a rebalance.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(12);
const RETRY_BACKOFF_MAX: Duration = Duration::from_millis(100);

impl GroupWorkload {
    /// Creates consumers that find their coordinator through a random `bootstrap` broker.
    #[must_use]
    pub fn new(settings: GroupSettings, bootstrap: Vec<Endpoint>, random: Random) -> Self {
        let consumer = || Consumer {
            member: String::new(),
            generation: -1,
            partitions: Vec::new(),
            previous_membership: None,
            coordinator: None,
            phase: Phase::FindCoordinator,
        };
        let state = State {
            random,
            summary: GroupSummary::default(),
            consumers: (0..settings.members).map(|_| consumer()).collect(),
            in_flight: BTreeMap::new(),
            due_callers: BTreeMap::new(),
            last_id: 0,
            next_offset: 0,
            newest_generation: -1,
            is_topic_created: false,
            coordinator: None,
            reads: CommittedReads::default(),
            is_committing: true,
        };
        Self {
            settings,
            bootstrap,
            state: Mutex::new(state),
        }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    #[must_use]
    pub fn summary(&self) -> GroupSummary {
        let state = self.state();
        let mut observed = state.summary.clone();
        observed
            .contradictions
            .extend(state.reads.unresolved_suspicions().cloned());
        observed
    }

    #[must_use]
    pub fn commits(&self) -> u64 {
        self.state().summary.commits
    }

    /// Returns the number of successful offset fetches.
    #[must_use]
    pub fn reads(&self) -> u64 {
        self.state().reads.count
    }

    /// Stops committing, so that the committed offsets no longer change.
    pub fn stop_committing(&self) {
        self.state().is_committing = false;
    }
}

impl State {
    fn schedule_within(
        &mut self,
        now: Instant,
        max_delay: Duration,
        caller: Caller,
        out: &mut Vec<Output>,
    ) {
        let at = now + self.random.between(Duration::from_micros(10), max_delay);
        self.last_id += 1;
        self.due_callers.insert((at, self.last_id), caller);
        out.push(Output::WakeAt(at));
    }

    fn count_error(&mut self, kind: &RequestKind, error: &str) {
        let kind = format!("{kind:?}");
        let name = kind.split([' ', '{']).next().unwrap_or_default();
        *self
            .summary
            .errors
            .entry(format!("{name}: {error}"))
            .or_default() += 1;
    }

    fn report_violation(&mut self, violation: String) {
        self.summary.contradictions.push(violation);
    }

    /// Resets a consumer, so that it rejoins as a new member.
    fn reset_member(&mut self, number: usize) {
        if let Some(consumer) = self.consumers.get_mut(number) {
            if consumer.generation >= 0 {
                consumer.previous_membership = Some((consumer.member.clone(), consumer.generation));
            }
            consumer.member.clear();
            consumer.generation = -1;
            consumer.partitions.clear();
            consumer.phase = Phase::FindCoordinator;
        }
    }

    fn on_assigned(&mut self, number: usize, partitions: Vec<i32>) {
        let Some(consumer) = self.consumers.get_mut(number) else {
            return;
        };
        consumer.partitions.clone_from(&partitions);
        consumer.phase = Phase::Stable;
        let (generation, member) = (consumer.generation, consumer.member.clone());
        for partition in partitions {
            self.newest_generation = self.newest_generation.max(generation);
            let owner = self
                .summary
                .owners
                .entry((generation, partition))
                .or_insert(member.clone());
            if *owner != member {
                let violation = format!(
                    "generation {generation}: {owner} and {member} own partition {partition}"
                );
                self.report_violation(violation);
            }
        }
    }

    fn on_joined(&mut self, caller: Caller, response: Bytes) -> Result<(), ErrorCode> {
        let joined = requests::decode_join(response);
        let Some(consumer) = caller.and_then(|number| self.consumers.get_mut(number)) else {
            return Ok(());
        };
        match joined {
            Ok(joined) => {
                if consumer.generation >= 0 && consumer.generation < joined.generation {
                    consumer.previous_membership =
                        Some((consumer.member.clone(), consumer.generation));
                }
                consumer.member = joined.member;
                consumer.generation = joined.generation;
                consumer.phase = Phase::Sync {
                    members: joined.members,
                };
            }
            Err((ErrorCode::MemberIdRequired, member)) => consumer.member = member,
            Err((error, _)) => return Err(error),
        }
        Ok(())
    }

    fn on_read(
        &mut self,
        from: BrokerId,
        offsets: &BTreeMap<i32, i64>,
        acknowledged: &BTreeMap<i32, i64>,
    ) {
        self.reads.on_read(from, offsets, acknowledged);
        for (partition, offset) in offsets {
            if *offset > self.next_offset {
                self.report_violation(format!(
                    "partition {partition}: {offset} was never committed"
                ));
            }
        }
    }
}

impl GroupWorkload {
    fn send_next_request(
        &self,
        state: &mut State,
        now: Now,
        caller: Caller,
        out: &mut Vec<Output>,
    ) {
        let Some((kind, frame, target)) = self.next_request(state, caller) else {
            return state.schedule_within(now.instant, self.settings.pause_max, caller, out);
        };
        state.last_id += 1;
        let id = CallId(state.last_id);
        state.in_flight.insert(id, (caller, kind));
        let lane = caller.map_or(0, |number| u8::try_from(number % 200 + 1).unwrap_or(0));
        let (peer, endpoint) = target;
        out.push(Output::Call(Call {
            id,
            peer,
            endpoint,
            role: Role::Broker,
            lane: environment::Lane::Client(lane),
            request: Arc::new(frame),
            deadline: now.instant + REQUEST_TIMEOUT,
        }));
    }

    fn on_response(
        &self,
        state: &mut State,
        caller: Caller,
        kind: &RequestKind,
        response: Bytes,
    ) -> Result<(), ErrorCode> {
        match kind {
            RequestKind::Create => {
                requests::decode_create_topic(response)?;
                state.is_topic_created = true;
            }
            RequestKind::Find => {
                let coordinator = requests::decode_find_coordinator(response)?;
                match caller.and_then(|number| state.consumers.get_mut(number)) {
                    Some(consumer) => {
                        consumer.coordinator = Some(coordinator);
                        consumer.phase = Phase::Join;
                    }
                    None => state.coordinator = Some(coordinator),
                }
            }
            RequestKind::Join => state.on_joined(caller, response)?,
            RequestKind::Sync => {
                let partitions = requests::decode_sync(response)?;
                if let Some(number) = caller {
                    state.on_assigned(number, partitions);
                }
            }
            RequestKind::Heartbeat => requests::decode_heartbeat(response)?,
            RequestKind::Leave => {
                if let Some(number) = caller {
                    state.reset_member(number);
                }
            }
            RequestKind::Commit {
                partition,
                offset,
                to,
            } => {
                requests::decode_commit(response)?;
                state.summary.commits += 1;
                let confirmed = state.reads.on_commit(*to);
                state.summary.contradictions.extend(confirmed);
                let acknowledged = state
                    .summary
                    .acknowledged
                    .entry(*partition)
                    .or_insert(*offset);
                *acknowledged = (*acknowledged).max(*offset);
            }
            RequestKind::LateCommit { generation, now } => {
                if requests::decode_commit(response).is_ok() {
                    state.report_violation(format!(
                        "generation {now} had formed, but a commit of generation {generation} was \
                         accepted"
                    ));
                }
            }
            RequestKind::Read { acknowledged, from } => {
                let offsets = requests::decode_offsets(response)?;
                state.on_read(*from, &offsets, acknowledged);
            }
        }
        Ok(())
    }

    /// Updates a caller's state after an error.
    fn on_error(&self, state: &mut State, caller: Caller, kind: &RequestKind, error: ErrorCode) {
        state.count_error(kind, error.name());
        let Some(number) = caller else {
            state.coordinator = None;
            return;
        };
        match error {
            ErrorCode::UnknownMemberId | ErrorCode::FencedInstanceId => state.reset_member(number),
            ErrorCode::RebalanceInProgress | ErrorCode::IllegalGeneration => {
                if let Some(consumer) = state.consumers.get_mut(number) {
                    consumer.phase = Phase::Join;
                }
            }
            // After any other error, the result of a commit is unknown.
            _ if matches!(kind, RequestKind::Commit { .. }) => state.reset_member(number),
            _ => {
                if let Some(consumer) = state.consumers.get_mut(number) {
                    consumer.phase = Phase::FindCoordinator;
                }
            }
        }
    }
}

impl Node for GroupWorkload {
    fn on(&self, now: Now, event: Event, out: &mut Vec<Output>) {
        let mut state = self.state();
        match event {
            Event::CallCompleted(id, outcome) => {
                let Some((caller, kind)) = state.in_flight.remove(&id) else {
                    return;
                };
                let outcome = match outcome {
                    Ok(response) => self.on_response(&mut state, caller, &kind, response.frame),
                    Err(
                        CallError::Refused
                        | CallError::Disconnected
                        | CallError::TimedOut
                        | CallError::Unsupported,
                    ) => Err(ErrorCode::NetworkException),
                };
                let pause = if outcome.is_ok() {
                    self.settings.pause_max
                } else {
                    RETRY_BACKOFF_MAX
                };
                if let Err(error) = outcome {
                    self.on_error(&mut state, caller, &kind, error);
                }
                state.schedule_within(now.instant, pause, caller, out);
            }
            Event::Stop => out.push(Output::Stopped),
            Event::JobCompleted(..)
            | Event::Disconnected(_)
            | Event::StoreCompleted(..)
            | Event::Zookeeper(_) => {}
        }
    }

    fn tick(&self, now: Now, out: &mut Vec<Output>) {
        let mut state = self.state();
        if state.last_id == 0 {
            state.schedule_within(now.instant, RETRY_BACKOFF_MAX, None, out);
            for number in 0..self.settings.members {
                state.schedule_within(now.instant, RETRY_BACKOFF_MAX, Some(number), out);
            }
        }
        while let Some((&key, &caller)) = state.due_callers.first_key_value() {
            if key.0 > now.instant {
                out.push(Output::WakeAt(key.0));
                return;
            }
            state.due_callers.remove(&key);
            self.send_next_request(&mut state, now, caller, out);
        }
    }
}
