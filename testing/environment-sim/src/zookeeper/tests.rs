//! Tests the guarantees of the ZooKeeper model and the anomalies that it can produce.

use std::time::Duration;

use bytes::Bytes;
use environment::{
    Change, Operation, OperationId, OperationResponse, SessionNumber, SessionState, Write,
    ZookeeperClientSettings, ZookeeperError, ZookeeperEvent, ZookeeperRequest,
};
use types::Instant;

use super::{SimZookeeper, SimZookeeperSettings, ZookeeperClientId};

const A: ZookeeperClientId = ZookeeperClientId(1);
const B: ZookeeperClientId = ZookeeperClientId(2);

struct Fixture {
    ensemble: SimZookeeper,
    now: Instant,
    last_operation_id: u64,
    events: Vec<(ZookeeperClientId, ZookeeperEvent)>,
}

fn settings() -> ZookeeperClientSettings {
    let time = Duration::from_secs(6);
    ZookeeperClientSettings::open(Vec::new(), time, time)
}

fn create(path: &str, ephemeral: bool) -> Write {
    Write::Create {
        path: path.to_owned(),
        data: Bytes::from_static(b"x"),
        ephemeral,
    }
}

fn set(path: &str, data: &'static [u8], version: Option<i32>) -> Write {
    Write::Set {
        path: path.to_owned(),
        data: Bytes::from_static(data),
        version,
    }
}

impl Fixture {
    fn new(model: SimZookeeperSettings) -> Self {
        Self {
            ensemble: SimZookeeper::new(model),
            now: Instant(1),
            last_operation_id: 0,
            events: Vec::new(),
        }
    }

    fn run_for(&mut self, time: Duration) {
        let end = self.now + time;
        while self.ensemble.next_event() <= end {
            self.now = self.ensemble.next_event().max(self.now);
            self.events.extend(self.ensemble.run(self.now));
        }
        self.now = end;
    }

    fn open(&mut self, client: ZookeeperClientId, number: u64) {
        let request = ZookeeperRequest::Open(SessionNumber(number), settings());
        self.ensemble.request(self.now, client, request);
        self.run_for(Duration::from_secs(1));
    }

    fn send(&mut self, client: ZookeeperClientId, operation: Operation) -> OperationId {
        self.last_operation_id += 1;
        let id = OperationId(self.last_operation_id);
        self.ensemble
            .request(self.now, client, ZookeeperRequest::Submit(id, operation));
        id
    }

    fn result(&self, id: OperationId) -> Option<Result<OperationResponse, ZookeeperError>> {
        let mut ends = self.events.iter().filter_map(|(_, event)| match event {
            ZookeeperEvent::Done(done, result) if *done == id => Some(result.clone()),
            _ => None,
        });
        let first = ends.next();
        assert_eq!(ends.next(), None, "{id:?} ended twice");
        first
    }

    fn execute(
        &mut self,
        client: ZookeeperClientId,
        operation: Operation,
    ) -> Result<OperationResponse, ZookeeperError> {
        let id = self.send(client, operation);
        for _ in 0..1_000 {
            if let Some(result) = self.result(id) {
                return result;
            }
            self.run_for(Duration::from_millis(10));
        }
        panic!("{id:?} never ends");
    }

    fn session_states(&self, client: ZookeeperClientId) -> Vec<SessionState> {
        let states = self
            .events
            .iter()
            .filter_map(|(recipient, event)| match event {
                ZookeeperEvent::Session(_, state) if *recipient == client => Some(state.clone()),
                _ => None,
            });
        states.collect()
    }
}

#[test]
fn multi_write_is_atomic() {
    let mut fixture = Fixture::new(SimZookeeperSettings::default());
    fixture.open(A, 1);
    let result = fixture.execute(
        A,
        Operation::Write(vec![create("/a", false), create("/a/b", false)]),
    );
    let Ok(OperationResponse::Written(stats)) = result else {
        panic!("{result:?}");
    };
    assert_eq!(stats.len(), 2);
    let rejected = fixture.execute(
        A,
        Operation::Write(vec![
            set("/a", b"new", Some(0)),
            set("/a/b", b"new", Some(7)),
        ]),
    );
    let expected = ZookeeperError::WriteFailed {
        index: 1,
        error: Box::new(ZookeeperError::BadVersion),
    };
    assert_eq!(rejected, Err(expected));
    assert_eq!(
        fixture
            .ensemble
            .get("/a")
            .map(|(data, stat)| (data, stat.version)),
        Some((Bytes::from_static(b"x"), 0))
    );
    let twice = vec![set("/a", b"1", Some(0)), set("/a", b"2", Some(1))];
    assert!(
        fixture.execute(A, Operation::Write(twice)).is_ok(),
        "a write sees its own changes"
    );
    assert_eq!(
        fixture
            .ensemble
            .get("/a")
            .map(|(_, stat)| (stat.version, stat.child_count)),
        Some((2, 1))
    );
}

#[test]
fn errors_match_zookeeper() {
    let mut fixture = Fixture::new(SimZookeeperSettings::default());
    fixture.open(A, 1);
    fixture
        .execute(
            A,
            Operation::Write(vec![create("/a", false), create("/a/b", true)]),
        )
        .expect("created");
    let mut error = |write: Write| match fixture.execute(A, Operation::Write(vec![write])) {
        Err(ZookeeperError::WriteFailed { index: 0, error }) => *error,
        other => panic!("{other:?}"),
    };
    assert_eq!(error(create("/a", false)), ZookeeperError::NodeExists);
    assert_eq!(error(create("/no/a", false)), ZookeeperError::NoNode);
    assert_eq!(error(set("/no", b"", None)), ZookeeperError::NoNode);
    let delete = |path: &str| Write::Delete {
        path: path.to_owned(),
        version: None,
    };
    assert_eq!(error(delete("/a")), ZookeeperError::NotEmpty);
    assert_eq!(error(create("/a/b/c", false)), ZookeeperError::Other(-108));
    assert_eq!(
        fixture.execute(A, Operation::Get("/no".to_owned())),
        Err(ZookeeperError::NoNode)
    );
}

#[test]
fn ephemeral_znode_is_deleted_only_after_session_timeout() {
    let mut fixture = Fixture::new(SimZookeeperSettings::default());
    fixture.open(A, 1);
    fixture
        .execute(A, Operation::Write(vec![create("/e", true)]))
        .expect("created");
    let gone_at = fixture.now;
    fixture.ensemble.crash_client(fixture.now, A);
    fixture.run_for(Duration::from_secs(5));
    assert!(
        fixture.ensemble.get("/e").is_some(),
        "the session must last until its timeout"
    );
    fixture.run_for(Duration::from_secs(4));
    assert!(fixture.ensemble.get("/e").is_none());
    assert!(fixture.now.since(gone_at) <= Duration::from_secs(9));
}

#[test]
fn closing_session_deletes_ephemeral_znodes_immediately() {
    let mut fixture = Fixture::new(SimZookeeperSettings::default());
    fixture.open(A, 1);
    fixture
        .execute(A, Operation::Write(vec![create("/e", true)]))
        .expect("created");
    fixture
        .ensemble
        .request(fixture.now, A, ZookeeperRequest::Close(SessionNumber(1)));
    fixture.run_for(Duration::from_millis(100));
    assert!(fixture.ensemble.get("/e").is_none());
}

#[test]
fn watch_event_precedes_read_that_observes_change() {
    for seed in 0..50 {
        let mut fixture = Fixture::new(SimZookeeperSettings {
            seed,
            ..SimZookeeperSettings::default()
        });
        fixture.open(A, 1);
        fixture.open(B, 1);
        let watch = Operation::Watch {
            path: "/a".to_owned(),
            recursive: true,
        };
        fixture.execute(B, watch).expect("watched");
        fixture.send(
            A,
            Operation::Write(vec![create("/a", false), create("/a/b", false)]),
        );
        let read = loop {
            let id = fixture.send(B, Operation::Get("/a/b".to_owned()));
            fixture.run_for(Duration::from_millis(1));
            if let Some(Ok(_)) = fixture.result(id) {
                break id;
            }
        };
        let position = |predicate: &dyn Fn(&ZookeeperEvent) -> bool| {
            fixture
                .events
                .iter()
                .position(|(recipient, event)| *recipient == B && predicate(event))
                .expect("reported")
        };
        let change = position(&|event| {
            matches!(event,
                ZookeeperEvent::Changed(_, path, Change::Created) if path == "/a/b")
        });
        let response =
            position(&|event| matches!(event, ZookeeperEvent::Done(id, _) if *id == read));
        assert!(change < response, "seed {seed}");
    }
}

#[test]
fn reads_can_be_stale_until_sync() {
    let mut stale_reads = 0;
    for seed in 0..60 {
        let lag = (Duration::ZERO, Duration::from_millis(50));
        let mut fixture = Fixture::new(SimZookeeperSettings {
            seed,
            lag,
            ..SimZookeeperSettings::default()
        });
        fixture.open(A, 1);
        fixture.open(B, 1);
        fixture
            .execute(A, Operation::Write(vec![create("/a", false)]))
            .expect("created");
        let early = fixture.send(B, Operation::Get("/a".to_owned()));
        let sync = fixture.send(B, Operation::Sync);
        let late = fixture.send(B, Operation::Get("/a".to_owned()));
        fixture.run_for(Duration::from_millis(500));
        stale_reads += usize::from(fixture.result(early) == Some(Err(ZookeeperError::NoNode)));
        assert_eq!(fixture.result(sync), Some(Ok(OperationResponse::Done)));
        assert!(matches!(fixture.result(late), Some(Ok(_))), "seed {seed}");
    }
    assert!(stale_reads > 5, "some reads must be stale: {stale_reads}");
}

#[test]
fn interrupted_write_cannot_take_effect_after_reconnect() {
    let (mut applied, mut not_applied) = (0, 0);
    for seed in 0..200 {
        let mut fixture = Fixture::new(SimZookeeperSettings {
            seed,
            ..SimZookeeperSettings::default()
        });
        fixture.open(A, 1);
        let lost = fixture.send(A, Operation::Write(vec![create("/a", false)]));
        fixture.run_for(Duration::from_micros(seed * 10));
        fixture.ensemble.disconnect(fixture.now, A);
        while fixture.session_states(A).len() < 3 {
            fixture.run_for(Duration::from_millis(1));
        }
        let id = fixture.send(A, Operation::Sync);
        let read = fixture.send(A, Operation::Get("/a".to_owned()));
        fixture.run_for(Duration::from_millis(20));
        assert_eq!(fixture.result(id), Some(Ok(OperationResponse::Done)));
        let seen = fixture.result(read).expect("answered").is_ok();
        match fixture.result(lost).expect("ended") {
            Ok(_) => assert!(seen),
            Err(error) => {
                assert_eq!(error, ZookeeperError::Disconnected);
                applied += usize::from(seen);
                not_applied += usize::from(!seen);
            }
        }
        fixture.run_for(Duration::from_secs(20));
        assert_eq!(
            fixture.ensemble.get("/a").is_some(),
            seen,
            "seed {seed}: the write must not take effect later"
        );
    }
    assert!(
        applied > 10 && not_applied > 10,
        "both outcomes must occur: {applied} applied, {not_applied} not applied"
    );
}

#[test]
fn partitioned_client_learns_of_expiry_after_reconnecting() {
    let mut fixture = Fixture::new(SimZookeeperSettings::default());
    fixture.open(A, 1);
    fixture
        .execute(A, Operation::Write(vec![create("/e", true)]))
        .expect("created");
    let partitioned_at = fixture.now;
    fixture
        .ensemble
        .partition(partitioned_at, A, partitioned_at + Duration::from_secs(30));
    fixture.run_for(Duration::from_secs(10));
    assert!(
        fixture.ensemble.get("/e").is_none(),
        "the session must have expired"
    );
    let disconnected = SessionState::Disconnected {
        last_heard: partitioned_at,
    };
    assert_eq!(fixture.session_states(A).last(), Some(&disconnected));
    fixture.run_for(Duration::from_secs(25));
    assert_eq!(
        fixture.session_states(A).last(),
        Some(&SessionState::Expired)
    );
}

#[test]
fn ensemble_without_quorum_makes_no_progress() {
    let mut fixture = Fixture::new(SimZookeeperSettings::default());
    fixture.open(A, 1);
    fixture
        .execute(A, Operation::Write(vec![create("/e", true)]))
        .expect("created");
    fixture.ensemble.set_majority(fixture.now, false);
    fixture.run_for(Duration::from_secs(60));
    assert!(fixture.ensemble.get("/e").is_some());
    let write = Operation::Write(vec![create("/f", false)]);
    assert_eq!(fixture.execute(A, write), Err(ZookeeperError::Disconnected));
    fixture.ensemble.set_majority(fixture.now, true);
    fixture.run_for(Duration::from_secs(1));
    assert!(matches!(
        fixture.session_states(A).last(),
        Some(SessionState::Connected { .. })
    ));
    assert!(
        fixture
            .execute(A, Operation::Write(vec![create("/f", false)]))
            .is_ok()
    );
}

#[test]
fn watch_is_removed_on_disconnect() {
    let mut fixture = Fixture::new(SimZookeeperSettings::default());
    fixture.open(A, 1);
    fixture.open(B, 1);
    let watch = Operation::Watch {
        path: "/".to_owned(),
        recursive: true,
    };
    fixture.execute(B, watch).expect("watched");
    fixture.ensemble.disconnect(fixture.now, B);
    fixture.run_for(Duration::from_secs(1));
    fixture
        .execute(A, Operation::Write(vec![create("/a", false)]))
        .expect("created");
    fixture.run_for(Duration::from_secs(1));
    let changes = fixture
        .events
        .iter()
        .filter(|(_, event)| matches!(event, ZookeeperEvent::Changed(..)));
    assert_eq!(changes.count(), 0);
}
