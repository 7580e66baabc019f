//! Tests of the simulated store's faults.

use std::sync::{Arc, Mutex};

use environment::{Node, Output};
use types::Now;

use super::*;
use crate::{Crash, NodeSpec, SimulationSettings};

const TIMEOUT: Duration = Duration::from_secs(5);
const ALWAYS: u32 = 1_000_000;
const BODY: Bytes = Bytes::from_static(b"0123456789");

#[derive(Default)]
struct Recorder(Mutex<Vec<StoreResult>>);

impl Node for Recorder {
    fn on(&self, _: Now, event: Event, _: &mut Vec<Output>) {
        if let Event::StoreCompleted(_, result) = event {
            self.0.lock().expect("not poisoned").push(result);
        }
    }

    fn tick(&self, _: Now, _: &mut Vec<Output>) {}
}

struct Fixture {
    sim: Simulation,
    node: NodeId,
    recorder: Arc<Recorder>,
}

impl Fixture {
    fn new(configure: impl FnOnce(&mut StoreFaults)) -> Self {
        let mut sim = Simulation::new(SimulationSettings::default());
        let (process, recorder) = (sim.add_process("broker"), Arc::new(Recorder::default()));
        let spec = NodeSpec {
            name: "broker",
            node: recorder.clone(),
            initial_outputs: Vec::new(),
            listeners: Vec::new(),
        };
        sim.start(process, vec![spec]);
        let mut faults = StoreFaults::default();
        configure(&mut faults);
        sim.set_store_faults(faults);
        let (run, node) = (sim.process(process).run, 0);
        let node = NodeId { process, run, node };
        Self {
            sim,
            node,
            recorder,
        }
    }

    fn submit(&mut self, request: StoreRequest) {
        let call = StoreCall {
            id: StoreCallId(1),
            request,
            timeout: TIMEOUT,
        };
        self.sim.execute(self.node, vec![Output::Store(call)]);
    }

    fn results(&self) -> Vec<StoreResult> {
        std::mem::take(&mut self.recorder.0.lock().expect("not poisoned"))
    }

    fn call(&mut self, request: StoreRequest) -> StoreResult {
        self.submit(request);
        self.sim.run_for(TIMEOUT);
        let [result] = self.results().try_into().expect("exactly one completion");
        result
    }

    fn read(&mut self) -> Bytes {
        let (key, range) = ("a".into(), 0..10);
        match self.call(StoreRequest::Get { key, range }) {
            Ok(StoreResponse::Bytes(bytes)) => bytes,
            other => panic!("{other:?}"),
        }
    }

    fn list(&mut self) -> Vec<String> {
        let directory = String::new();
        match self.call(StoreRequest::List { directory }) {
            Ok(StoreResponse::Objects(objects)) => objects.into_iter().map(|it| it.key).collect(),
            other => panic!("{other:?}"),
        }
    }
}

fn put(max_bytes_per_second: Option<u64>) -> StoreRequest {
    StoreRequest::Put {
        key: "a".into(),
        body: BODY.into(),
        max_bytes_per_second,
    }
}

#[test]
fn rejected_and_lost_requests_have_no_effect() {
    let check = |configure: fn(&mut StoreFaults), message: &str| {
        let mut fixture = Fixture::new(configure);
        let error = fixture.call(put(None)).expect_err("a fault").to_string();
        assert!(error.contains(message), "{error}");
        fixture.sim.set_store_faults(StoreFaults::default());
        fixture.sim.run_for(Duration::from_secs(600));
        assert!(fixture.sim.store().objects().is_empty());
    };
    check(|it| it.availability = StoreAvailability::Down, "refused");
    check(
        |it| it.availability = StoreAvailability::KeysExpired,
        "denied",
    );
    check(|it| it.throttled_per_million = ALWAYS, "SlowDown");
    check(|it| it.lost_per_million = ALWAYS, "in time");
}

#[test]
fn false_failure_takes_effect() {
    let mut fixture = Fixture::new(|it| it.false_failure_per_million = ALWAYS);
    assert!(fixture.call(put(None)).is_err());
    assert_eq!(fixture.sim.store().get("a"), Some(&BODY));
}

#[test]
fn late_and_held_requests_take_effect_after_their_timeout() {
    let faults: [fn(&mut StoreFaults); 2] = [
        |it| it.late_effect_per_million = ALWAYS,
        |it| it.availability = StoreAvailability::Hung,
    ];
    for configure in faults {
        let mut fixture = Fixture::new(configure);
        assert_eq!(fixture.call(put(None)), Err(StoreError::TimedOut));
        assert_eq!(fixture.sim.store().get("a"), None);
        fixture.sim.set_store_faults(StoreFaults::default());
        fixture.sim.run_for(Duration::from_secs(600));
        assert_eq!(fixture.sim.store().get("a"), Some(&BODY));
        assert_eq!(fixture.results(), []);
    }
}

#[test]
fn deletion_takes_effect_after_its_sender_has_died() {
    let mut fixture = Fixture::new(|_| {});
    let process = fixture.node.process;
    fixture.sim.insert_object("a", BODY);
    fixture.submit(StoreRequest::Delete { key: "a".into() });
    fixture.sim.run_for(Duration::ZERO);
    fixture.sim.crash(process, Crash::Process);
    assert_eq!(fixture.sim.store().deletions(), []);
    fixture.sim.run_for(TIMEOUT);
    assert_eq!(fixture.sim.store().deletions()[0].sender, process);
    assert_eq!(fixture.results(), []);
}

#[test]
fn body_faults_change_the_response_but_not_the_object() {
    let mut fixture = Fixture::new(|it| it.short_body_per_million = ALWAYS);
    fixture.sim.insert_object("a", BODY);
    assert!(fixture.read().len() < BODY.len());
    let faults = StoreFaults {
        corrupt_body_per_million: ALWAYS,
        ..StoreFaults::default()
    };
    fixture
        .sim
        .set_store_faults_of(fixture.node.process, faults);
    let corrupted = fixture.read();
    assert!(corrupted.len() == BODY.len() && corrupted != BODY);
    fixture.sim.set_store_faults(StoreFaults::default());
    assert_eq!(fixture.read(), BODY);
}

#[test]
fn objects_can_be_truncated_corrupted_and_lost() {
    let mut fixture = Fixture::new(|it| it.short_upload_per_million = ALWAYS);
    assert_eq!(fixture.call(put(None)), Ok(StoreResponse::Done));
    assert!(fixture.sim.lose_object("a").expect("stored").len() < BODY.len());
    assert!(fixture.list().is_empty());
    fixture.sim.insert_object("a", BODY);
    assert_eq!(fixture.sim.corrupt_object("a"), Some(BODY));
    assert_ne!(fixture.read(), BODY);
}

#[test]
fn stale_listing_misses_recent_writes_and_deletions() {
    let lag = Duration::from_secs(60);
    let mut fixture = Fixture::new(|it| (it.listing_lag, it.clock_skew_ms) = (lag, -7));
    fixture.sim.insert_object("old", BODY);
    let modified_ms = fixture.sim.store().objects()["old"].modified_ms;
    assert_eq!(modified_ms, fixture.sim.wall().0 - 7);
    fixture.sim.run_for(lag);
    fixture.sim.insert_object("new", BODY);
    fixture.submit(StoreRequest::Delete { key: "old".into() });
    fixture.sim.run_for(TIMEOUT);
    assert_eq!(fixture.results(), [Ok(StoreResponse::Done)]);
    assert_eq!(fixture.list(), ["old"]);
    fixture.sim.run_for(lag);
    assert_eq!(fixture.list(), ["new"]);
}

#[test]
fn rate_limited_upload_holds_its_memory_and_does_not_time_out() {
    let mut fixture = Fixture::new(|_| {});
    fixture.submit(put(Some(1)));
    fixture.sim.run_for(Duration::from_secs(9));
    assert_eq!(fixture.sim.store_bytes_in_flight(fixture.node.process), 10);
    fixture.sim.run_for(Duration::from_secs(2));
    assert_eq!(fixture.results(), [Ok(StoreResponse::Done)]);
    assert_eq!(fixture.sim.store_bytes_in_flight(fixture.node.process), 0);
}

#[test]
fn store_calls_do_not_draw_from_the_simulation_generator() {
    let (mut used, mut unused) = (Fixture::new(|_| {}), Fixture::new(|_| {}));
    assert_eq!(used.call(put(None)), Ok(StoreResponse::Done));
    assert_eq!(used.sim.random().next_u64(), unused.sim.random().next_u64());
}
