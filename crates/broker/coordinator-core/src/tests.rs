//! Tests the coordinator with a minimal shard of named counters and an in-memory log.

use std::collections::BTreeMap;
use std::time::Duration;

use types::{Instant, Now, Offset, ProducerId, Timestamp};

use crate::*;

/// A counter's name and new value.
type CounterRecord = (&'static str, u32);

const TIMEOUT: Duration = Duration::from_secs(5);

#[derive(Default)]
struct Counters {
    values: BTreeMap<&'static str, u32>,
    /// Every record that was committed (`None`) or failed (`Some`), in order.
    outcomes: Vec<(CounterRecord, Option<WriteFailure>)>,
}

impl Counters {
    // RENAME count increment
    fn count(&mut self, ticket: u64, name: &'static str, step: &mut Step<'_, Self>) {
        let value = self.value(name) + 1;
        step.append(vec![(name, value)]);
        step.respond(Ticket(ticket), Ok(value));
    }

    fn value(&self, name: &str) -> u32 {
        self.values.get(name).copied().unwrap_or_default()
    }
}

impl Shard for Counters {
    type Record = CounterRecord;
    type Response = Result<u32, WriteFailure>;

    fn replay(&mut self, (name, value): &CounterRecord, _: Option<ProducerId>) {
        self.values.insert(name, *value);
    }

    /// Appends a follow-up record when counter `a` reaches three.
    fn on_committed(&mut self, records: &[CounterRecord], step: &mut Step<'_, Self>) {
        for record in records {
            self.outcomes.push((*record, None));
            if *record == ("a", 3) {
                step.append(vec![("prizes", self.value("prizes") + 1)]);
            }
        }
    }

    fn on_write_failed(
        &mut self,
        records: &[CounterRecord],
        why: WriteFailure,
        _: &mut Step<'_, Self>,
    ) {
        let seen = records.iter().map(|record| (*record, Some(why)));
        self.outcomes.extend(seen);
    }

    fn error_response(_: &Self::Response, why: WriteFailure) -> Self::Response {
        Err(why)
    }
}

#[derive(Default)]
struct MemoryLog {
    records: Vec<CounterRecord>,
    append_error: Option<WriteFailure>,
    auto_commit: bool,
}

impl Log<Counters> for MemoryLog {
    fn append(&mut self, records: &[CounterRecord]) -> Result<AppendedBatch, WriteFailure> {
        if let Some(why) = self.append_error {
            return Err(why);
        }
        self.records.extend_from_slice(records);
        Ok(AppendedBatch {
            end: offset(self.records.len()),
            is_committed: self.auto_commit,
        })
    }
}

fn offset(records: usize) -> Offset {
    Offset(i64::try_from(records).expect("short"))
}

fn at(seconds: u64) -> Now {
    Now {
        instant: Instant(0) + Duration::from_secs(seconds),
        wall: Timestamp(0),
    }
}

struct Fixture {
    coordinator: Coordinator<Counters>,
    log: MemoryLog,
}

impl Fixture {
    fn new() -> Self {
        Self {
            coordinator: Coordinator::new(Counters::default(), TIMEOUT),
            log: MemoryLog::default(),
        }
    }

    // RENAME count increment
    fn count(&mut self, ticket: u64, name: &'static str) -> Responses<Counters> {
        let count =
            |counters: &mut Counters, step: &mut Step<'_, _>| counters.count(ticket, name, step);
        self.coordinator.execute(at(0), &mut self.log, count)
    }

    fn commit(&mut self, end: usize) -> Responses<Counters> {
        self.coordinator
            .on_high_watermark(at(1), offset(end), &mut self.log)
    }
}

#[test]
fn writes_are_visible_immediately_but_responses_wait_for_commit() {
    let mut running = Fixture::new();
    assert_eq!(running.count(1, "a"), []);
    assert_eq!(running.count(2, "a"), []);
    assert_eq!(running.log.records, [("a", 1), ("a", 2)]);
    assert_eq!(running.commit(1), [(Ticket(1), Ok(1))]);
    assert_eq!(running.commit(1), []);
    assert_eq!(running.commit(2), [(Ticket(2), Ok(2))]);
    running.log.auto_commit = true;
    assert_eq!(running.count(3, "b"), [(Ticket(3), Ok(1))]);
}

#[test]
fn rejected_records_leave_state_unchanged() {
    let mut running = Fixture::new();
    running.log.append_error = Some(WriteFailure::Rejected);
    let refused = [(Ticket(1), Err(WriteFailure::Rejected))];
    assert_eq!(running.count(1, "a"), refused);
    assert_eq!(running.coordinator.shard().value("a"), 0);
    assert_eq!(
        running.coordinator.shard().outcomes,
        [(("a", 1), Some(WriteFailure::Rejected))]
    );
}

#[test]
fn timed_out_write_fails_once_and_can_still_commit() {
    let mut running = Fixture::new();
    running.count(1, "a");
    assert_eq!(running.coordinator.next_deadline(), at(5).instant);
    assert_eq!(running.coordinator.tick(at(4), &mut running.log), []);
    let late = [(Ticket(1), Err(WriteFailure::TimedOut))];
    assert_eq!(running.coordinator.tick(at(5), &mut running.log), late);
    assert_eq!(running.coordinator.next_deadline(), Instant::NEVER);
    assert_eq!(running.coordinator.tick(at(6), &mut running.log), []);
    assert_eq!(running.commit(1), []);
    assert_eq!(running.coordinator.shard().value("a"), 1);
    let seen = [(("a", 1), Some(WriteFailure::TimedOut)), (("a", 1), None)];
    assert_eq!(running.coordinator.shard().outcomes, seen);
}

#[test]
fn deferred_read_sees_state_at_release_time() {
    let mut running = Fixture::new();
    let read = |_: &mut Counters, step: &mut Step<'_, Counters>| {
        step.respond_with(Ticket(9), |counters| Ok(counters.value("a")));
    };
    let answers = running.coordinator.execute(at(0), &mut running.log, read);
    assert_eq!(answers, [(Ticket(9), Ok(0))], "no write is in flight");
    running.count(1, "a");
    let answers = running.coordinator.execute(at(0), &mut running.log, read);
    assert_eq!(answers, []);
    running.count(2, "a");
    assert_eq!(running.commit(1), [(Ticket(1), Ok(1)), (Ticket(9), Ok(2))]);
}

#[test]
fn records_appended_by_commit_callback_are_written() {
    let mut running = Fixture::new();
    running.log.auto_commit = true;
    for ticket in 1..=3 {
        running.count(ticket, "a");
    }
    assert_eq!(running.log.records.last(), Some(&("prizes", 1)));
    assert_eq!(running.coordinator.shard().value("prizes"), 1);
}

/// Returns a pseudo-random number below `limit`, using SplitMix64.
// RENAME below random_below
fn below(state: &mut u64, limit: u64) -> u64 {
    *state = state.wrapping_add(0x9e37_79b9_7f4a_7c15);
    let mut z = *state;
    z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    (z ^ (z >> 31)) % limit
}

/// Leadership changes at random, and each new leader keeps only the committed records.
#[test]
fn failover_keeps_acked_writes_and_responds_exactly_once() {
    for seed in 0..200 {
        let mut random = seed;
        let mut running = Fixture::new();
        let (mut asked, mut committed) = (0, 0);
        let mut answers = BTreeMap::new();
        let mut highest = 0;
        for _ in 0..300 {
            let reported = match below(&mut random, 10) {
                0 => {
                    running.log.records.truncate(committed);
                    let mut counters = Counters::default();
                    for record in &running.log.records {
                        counters.replay(record, None);
                    }
                    assert!(counters.value("a") >= highest, "seed {seed}");
                    let next = Coordinator::new(counters, TIMEOUT);
                    let reported = std::mem::replace(&mut running.coordinator, next).resign(at(0));
                    let answered = answers.len() + reported.len();
                    assert_eq!(
                        answered, asked,
                        "seed {seed}: a request never got a response"
                    );
                    reported
                }
                1..4 => {
                    let ahead = (running.log.records.len() - committed) as u64;
                    committed += usize::try_from(below(&mut random, ahead + 1)).expect("small");
                    running.commit(committed)
                }
                doing => {
                    running.log.append_error = (doing == 4).then_some(WriteFailure::NotAvailable);
                    asked += 1;
                    running.count(asked as u64, "a")
                }
            };
            for (ticket, answer) in reported {
                highest = highest.max(answer.unwrap_or_default());
                let before = answers.insert(ticket, answer);
                assert_eq!(before, None, "seed {seed}: {ticket:?} got two responses");
            }
        }
        assert!(highest > 10, "seed {seed} made too little progress");
    }
}
// RENAME all running fixture
// RENAME all why failure
// RENAME all answers responses
// RENAME all answer response
// RENAME all refused rejected
// RENAME all seen outcomes
// RENAME all late timed_out
// RENAME all asked sent
// RENAME all answered responded
// RENAME all doing action
// RENAME all reported completed
