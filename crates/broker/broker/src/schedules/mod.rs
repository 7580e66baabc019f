//! Concurrency tests that run the broker under many thread interleavings, using `shuttle`.
//!
//! Each scenario starts a few threads on one broker with an in-memory disk. The threads send
//! requests, change the metadata or advance the clock. In every interleaving, each request must
//! receive exactly one response, no wake-up may be lost, and the response must reflect the current
//! metadata.

mod failed_directory;
mod maintenance;
mod ownership;
mod partition;
mod requests;
mod slow_disk;
// RENAME stage fixture
mod stage;

use std::sync::Arc;

use protocol::ErrorCode;
use shuttle::scheduler::{PctScheduler, RandomScheduler, Scheduler};
use shuttle::{Config, FailurePersistence, MaxSteps, Runner, thread};

use requests::Ask;
use stage::{FOLLOWER, LEADER, LEADER_EPOCH, Stage};

/// Number of interleavings per scenario for each scheduler (random and PCT).
// RENAME ORDERS INTERLEAVINGS
const ORDERS: usize = 400;
/// Bug depth of the PCT scheduler, which bounds the number of forced preemptions.
// RENAME OVERTAKEN PCT_DEPTH
const OVERTAKEN: usize = 3;
/// Stack size of a test thread, which must be large enough to handle requests.
const STACK_BYTES: usize = 1 << 20;

/// Runs a scenario under many interleavings. The seed is fixed, and a failing schedule is printed.
// RENAME in_many_orders explore_interleavings
// RENAME scene scenario
fn in_many_orders(name: &str, scene: fn()) {
    let factor = std::env::var("HIGHWATER_ORDERS").ok();
    let factor = factor.and_then(|text| text.parse().ok()).unwrap_or(1_usize);
    let orders = ORDERS * factor;
    let schedulers: [Box<dyn Scheduler + Send>; 2] = [
        Box::new(RandomScheduler::new_from_seed(17, orders)),
        Box::new(PctScheduler::new_from_seed(17, OVERTAKEN, orders)),
    ];
    let mut tried = 0;
    for scheduler in schedulers {
        tried += Runner::new(scheduler, config()).run(scene);
    }
    println!("{tried} orders: {name}");
}

/// Runs a single-threaded test. The broker's locks work only under a scheduler.
// RENAME in_one_order run_single_threaded
fn in_one_order(test: fn()) {
    Runner::new(RandomScheduler::new_from_seed(17, 1), config()).run(test);
}

fn config() -> Config {
    let mut config = Config::new();
    config.stack_size = STACK_BYTES;
    config.failure_persistence = FailurePersistence::Print;
    config.max_steps = MaxSteps::FailAfter(1_000_000);
    config.silence_warnings = true;
    config
}

/// Starts a thread that sends `requests` in order on its own connection.
// RENAME asks spawn_client
fn asks<const N: usize>(
    stage: &Arc<Stage>,
    connection: u64,
    requests: [Ask; N],
) -> thread::JoinHandle<()> {
    let stage = Arc::clone(stage);
    thread::spawn(move || {
        for (sequence, request) in (0..).zip(requests) {
            stage.ask(connection, sequence, &request);
        }
    })
}

/// Starts a thread that advances the clock past all request deadlines.
// RENAME time_passes spawn_deadline_expiry
fn time_passes(stage: &Arc<Stage>) -> thread::JoinHandle<()> {
    let stage = Arc::clone(stage);
    thread::spawn(move || stage.pass_deadlines())
}

/// Starts a thread that moves the leadership to the follower.
// RENAME leadership_moves spawn_leader_change
fn leadership_moves(stage: &Arc<Stage>) -> thread::JoinHandle<()> {
    let stage = Arc::clone(stage);
    thread::spawn(move || stage.lead(FOLLOWER))
}

// RENAME ended join_all
fn ended(threads: Vec<thread::JoinHandle<()>>) {
    for thread in threads {
        thread.join().expect("the thread must not panic");
    }
}

/// Makes the follower fetch and acknowledge all records.
fn replicate(stage: &Stage) {
    for offset in [0, 1, 2] {
        stage.ask(99, offset, &Ask::follow(offset.cast_signed()));
    }
}

fn produces_are_settled_once() {
    let stage = Stage::new();
    ended(vec![
        asks(&stage, 1, [Ask::produce(), Ask::produce()]),
        asks(&stage, 2, [Ask::follow(0), Ask::follow(1), Ask::follow(2)]),
        time_passes(&stage),
    ]);
    replicate(&stage);
    stage.pass_deadlines();
    for sequence in [0, 1] {
        let error = stage.only(1, sequence).error();
        let right = [ErrorCode::None, ErrorCode::RequestTimedOut];
        assert!(right.contains(&error), "{error:?}");
    }
}

#[test]
fn produce_racing_with_replication_and_timeout_gets_one_response() {
    in_many_orders(
        "produces, a follower that is faster than the handler, a deadline",
        produces_are_settled_once,
    );
}

fn readers_are_woken() {
    let stage = Stage::new();
    ended(vec![
        asks(&stage, 1, [Ask::read(0)]),
        asks(&stage, 2, [Ask::produce()]),
        asks(&stage, 3, [Ask::follow(0), Ask::follow(1)]),
    ]);
    replicate(&stage);
    // No deadline has passed, so only the new record can have completed the fetch.
    assert!(stage.only(1, 0).records() > 0);
    assert_eq!(stage.only(2, 0).error(), ErrorCode::None);
}

#[test]
fn fetch_that_is_about_to_park_is_woken_by_new_record() {
    in_many_orders(
        "a reader is about to wait while its record comes",
        readers_are_woken,
    );
}

// RENAME sessions_go_on session_fetches_overlap
fn sessions_go_on() {
    let stage = Stage::new();
    let session = stage.open_session();
    ended(vec![
        asks(
            &stage,
            1,
            [
                Ask::wait_in(session, 1, &[0]),
                Ask::wait_in(session, 2, &[]),
                Ask::wait_in(session, 3, &[0]),
            ],
        ),
        asks(&stage, 2, [Ask::produce()]),
        asks(&stage, 3, [Ask::produce()]),
    ]);
    stage.pass_deadlines();
    for sequence in 0..3 {
        assert_eq!(stage.only(1, sequence).error(), ErrorCode::None);
    }
}

#[test]
fn fetch_superseded_within_its_session_gets_response() {
    in_many_orders(
        "fetches of one session overtake each other while records come",
        sessions_go_on,
    );
}

fn leaders_change() {
    let stage = Stage::new();
    ended(vec![
        asks(&stage, 1, [Ask::produce(), Ask::produce()]),
        asks(&stage, 2, [Ask::read(0), Ask::read(0)]),
        leadership_moves(&stage),
    ]);
    stage.pass_deadlines();
    for (connection, sequence) in [(1, 0), (1, 1), (2, 0), (2, 1)] {
        let reported = stage.only(connection, sequence);
        if reported.error() == ErrorCode::NotLeaderOrFollower {
            // The response must name the new leader, not this broker.
            assert_eq!(
                reported.leader(),
                FOLLOWER,
                "request {connection}/{sequence}"
            );
        } else {
            assert_eq!(reported.error(), ErrorCode::None);
        }
    }
    let last = stage.now_asked(3, &Ask::produce());
    assert_eq!(last.error(), ErrorCode::NotLeaderOrFollower);
}

#[test]
fn request_racing_with_leader_change_reports_new_leader() {
    in_many_orders(
        "the image is swapped under produces and readers",
        leaders_change,
    );
}

// RENAME readers_are_sent_on readers_are_redirected
fn readers_are_sent_on() {
    let stage = Stage::new();
    ended(vec![
        asks(&stage, 1, [Ask::read_under(LEADER_EPOCH, 0)]),
        leadership_moves(&stage),
    ]);
    // No deadline has passed. The fetch completes whether it arrived before or after the change.
    let reported = stage.only(1, 0);
    assert_eq!(reported.error(), ErrorCode::FencedLeaderEpoch);
    assert_eq!(reported.leader(), FOLLOWER);
}

#[test]
fn parked_fetch_is_redirected_to_new_leader() {
    in_many_orders(
        "the image is swapped while a reader looks and waits",
        readers_are_sent_on,
    );
}

fn topics_appear() {
    let stage = Stage::new();
    let maker = Arc::clone(&stage);
    ended(vec![
        asks(&stage, 1, [Ask::metadata("late")]),
        asks(&stage, 2, [Ask::metadata("late")]),
        thread::spawn(move || maker.make("late")),
    ]);
    // No deadline has passed.
    for connection in [1, 2] {
        assert_eq!(stage.only(connection, 0).leader(), LEADER);
    }
}

#[test]
fn metadata_request_completes_when_awaited_topic_appears() {
    in_many_orders("a topic appears while it is asked for", topics_appear);
}

// RENAME topics_go topic_is_deleted
fn topics_go() {
    let stage = Stage::new();
    let remover = Arc::clone(&stage);
    ended(vec![
        asks(&stage, 1, [Ask::produce(), Ask::produce()]),
        asks(&stage, 2, [Ask::read(0)]),
        asks(&stage, 3, [Ask::follow(0), Ask::follow(1)]),
        thread::spawn(move || remover.remove()),
    ]);
    // No deadline has passed, so the deletion must have completed the waiting requests.
    for (connection, sequence) in [(1, 0), (1, 1), (2, 0)] {
        stage.only(connection, sequence);
    }
    stage.pass_deadlines();
    stage.only(1, 0);
}

#[test]
fn topic_deletion_completes_waiting_requests() {
    in_many_orders("a topic goes under produces and readers", topics_go);
}
