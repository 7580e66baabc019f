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
    fn increment(&mut self, ticket: u64, name: &'static str, step: &mut Step<'_, Self>) {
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
        failure: WriteFailure,
        _: &mut Step<'_, Self>,
    ) {
        let outcomes = records.iter().map(|record| (*record, Some(failure)));
        self.outcomes.extend(outcomes);
    }

    fn error_response(_: &Self::Response, failure: WriteFailure) -> Self::Response {
        Err(failure)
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
        if let Some(failure) = self.append_error {
            return Err(failure);
        }
        self.records.extend_from_slice(records);
        Ok(AppendedBatch {
            end_offset: offset(self.records.len()),
            is_committed: self.auto_commit,
        })
    }
}

fn offset(records: usize) -> Offset {
    Offset(i64::try_from(records).expect("short"))
}

fn at_second(seconds: u64) -> Now {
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

    fn increment(&mut self, ticket: u64, name: &'static str) -> Responses<Counters> {
        let count = |counters: &mut Counters, step: &mut Step<'_, _>| {
            counters.increment(ticket, name, step)
        };
        self.coordinator.execute(at_second(0), &mut self.log, count)
    }

    fn commit(&mut self, end: usize) -> Responses<Counters> {
        self.coordinator
            .on_high_watermark(at_second(1), offset(end), &mut self.log)
    }
}

#[test]
fn response_waits_until_write_is_committed() {
    let mut fixture = Fixture::new();
    assert_eq!(fixture.increment(1, "a"), []);
    assert_eq!(fixture.increment(2, "a"), []);
    assert_eq!(fixture.log.records, [("a", 1), ("a", 2)]);
    assert_eq!(fixture.commit(1), [(Ticket(1), Ok(1))]);
    assert_eq!(fixture.commit(1), []);
    assert_eq!(fixture.commit(2), [(Ticket(2), Ok(2))]);
    fixture.log.auto_commit = true;
    assert_eq!(fixture.increment(3, "b"), [(Ticket(3), Ok(1))]);
}

#[test]
fn rejected_records_leave_state_unchanged() {
    let mut fixture = Fixture::new();
    fixture.log.append_error = Some(WriteFailure::Rejected);
    let rejected = [(Ticket(1), Err(WriteFailure::Rejected))];
    assert_eq!(fixture.increment(1, "a"), rejected);
    assert_eq!(fixture.coordinator.shard().value("a"), 0);
    assert_eq!(
        fixture.coordinator.shard().outcomes,
        [(("a", 1), Some(WriteFailure::Rejected))]
    );
}

#[test]
fn timed_out_write_can_still_commit() {
    let mut fixture = Fixture::new();
    fixture.increment(1, "a");
    assert_eq!(fixture.coordinator.next_deadline(), at_second(5).instant);
    assert_eq!(fixture.coordinator.tick(at_second(4), &mut fixture.log), []);
    let timed_out = [(Ticket(1), Err(WriteFailure::TimedOut))];
    assert_eq!(
        fixture.coordinator.tick(at_second(5), &mut fixture.log),
        timed_out
    );
    assert_eq!(fixture.coordinator.next_deadline(), Instant::NEVER);
    assert_eq!(fixture.coordinator.tick(at_second(6), &mut fixture.log), []);
    assert_eq!(fixture.commit(1), []);
    assert_eq!(fixture.coordinator.shard().value("a"), 1);
    let outcomes = [(("a", 1), Some(WriteFailure::TimedOut)), (("a", 1), None)];
    assert_eq!(fixture.coordinator.shard().outcomes, outcomes);
}

#[test]
fn deferred_read_sees_state_at_release_time() {
    let mut fixture = Fixture::new();
    let read = |_: &mut Counters, step: &mut Step<'_, Counters>| {
        step.respond_with(Ticket(9), |counters| Ok(counters.value("a")));
    };
    let responses = fixture
        .coordinator
        .execute(at_second(0), &mut fixture.log, read);
    assert_eq!(responses, [(Ticket(9), Ok(0))], "no write is in flight");
    fixture.increment(1, "a");
    let responses = fixture
        .coordinator
        .execute(at_second(0), &mut fixture.log, read);
    assert_eq!(responses, []);
    fixture.increment(2, "a");
    assert_eq!(fixture.commit(1), [(Ticket(1), Ok(1)), (Ticket(9), Ok(2))]);
}

#[test]
fn records_appended_by_commit_callback_are_written() {
    let mut fixture = Fixture::new();
    fixture.log.auto_commit = true;
    for ticket in 1..=3 {
        fixture.increment(ticket, "a");
    }
    assert_eq!(fixture.log.records.last(), Some(&("prizes", 1)));
    assert_eq!(fixture.coordinator.shard().value("prizes"), 1);
}

/// Returns a pseudo-random number below `limit`, using SplitMix64.
fn random_below(state: &mut u64, limit: u64) -> u64 {
    *state = state.wrapping_add(0x9e37_79b9_7f4a_7c15);
    let mut z = *state;
    z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    (z ^ (z >> 31)) % limit
}

/// Leadership changes at random, and each new leader keeps only the committed records.
#[test]
fn acknowledged_writes_survive_random_failovers() {
    for seed in 0..200 {
        let mut random = seed;
        let mut fixture = Fixture::new();
        let (mut sent, mut committed) = (0, 0);
        let mut responses = BTreeMap::new();
        let mut highest = 0;
        for _ in 0..300 {
            let completed = match random_below(&mut random, 10) {
                0 => {
                    fixture.log.records.truncate(committed);
                    let mut counters = Counters::default();
                    for record in &fixture.log.records {
                        counters.replay(record, None);
                    }
                    assert!(counters.value("a") >= highest, "seed {seed}");
                    let next = Coordinator::new(counters, TIMEOUT);
                    let completed =
                        std::mem::replace(&mut fixture.coordinator, next).resign(at_second(0));
                    let responded = responses.len() + completed.len();
                    assert_eq!(
                        responded, sent,
                        "seed {seed}: a request never got a response"
                    );
                    completed
                }
                1..4 => {
                    let ahead = (fixture.log.records.len() - committed) as u64;
                    committed +=
                        usize::try_from(random_below(&mut random, ahead + 1)).expect("small");
                    fixture.commit(committed)
                }
                action => {
                    fixture.log.append_error = (action == 4).then_some(WriteFailure::NotAvailable);
                    sent += 1;
                    fixture.increment(sent as u64, "a")
                }
            };
            for (ticket, response) in completed {
                highest = highest.max(response.unwrap_or_default());
                let before = responses.insert(ticket, response);
                assert_eq!(before, None, "seed {seed}: {ticket:?} got two responses");
            }
        }
        assert!(highest > 10, "seed {seed} made too little progress");
    }
}

#[test]
fn failed_batch_fails_only_the_batches_that_depend_on_it() {
    /// Rejects every batch that contains counter `bad`.
    struct SelectiveLog(MemoryLog);

    impl Log<Counters> for SelectiveLog {
        fn append(&mut self, records: &[CounterRecord]) -> Result<AppendedBatch, WriteFailure> {
            if records.iter().any(|(name, _)| *name == "bad") {
                return Err(WriteFailure::Rejected);
            }
            self.0.append(records)
        }
    }

    let mut coordinator = Coordinator::new(Counters::default(), TIMEOUT);
    let mut log = SelectiveLog(MemoryLog::default());
    let responses = coordinator.execute(at_second(0), &mut log, |_, step| {
        step.append_in_order([vec![("a", 1)], vec![("bad", 1)], vec![], vec![("b", 1)]]);
        step.respond(Ticket(1), Ok(1));
        step.append_in_order([vec![("c", 1)], vec![("d", 1)]]);
    });
    assert_eq!(responses, [(Ticket(1), Err(WriteFailure::Rejected))]);
    assert_eq!(log.0.records, [("a", 1), ("c", 1), ("d", 1)]);
    let failure = Some(WriteFailure::Rejected);
    let outcomes = &coordinator.shard().outcomes;
    assert_eq!(outcomes, &[(("bad", 1), failure), (("b", 1), failure)]);
}

#[test]
fn response_that_waits_for_timed_out_batch_also_times_out() {
    let mut fixture = Fixture::new();
    fixture.increment(1, "a");
    let Fixture { coordinator, log } = &mut fixture;
    let timed_out = |ticket| [(Ticket(ticket), Err(WriteFailure::TimedOut))];
    assert_eq!(coordinator.tick(at_second(5), log), timed_out(1));
    coordinator.execute(at_second(6), log, |_, step| step.respond(Ticket(2), Ok(1)));
    assert_eq!(coordinator.next_deadline(), at_second(11).instant);
    assert_eq!(coordinator.tick(at_second(11), log), timed_out(2));
    assert_eq!(coordinator.shard().outcomes.len(), 1);
}
