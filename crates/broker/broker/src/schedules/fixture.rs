//! The test fixture: a broker that leads one partition. The tests play the follower and the
//! controller.

use std::collections::{BTreeMap, VecDeque};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use codec::{Message, Records};
use environment::{
    Call, Clock, ConnectionId, ConnectionInfo, Entropy, Event, File, Job, JobId, Lane, Node,
    Output, Reply, RequestId, Response,
};
use environment_sim::SimDisk;
use fail_stop::{Mutex, MutexGuard};
use metadata::records::register_broker::BrokerEndpoint;
use metadata::records::{
    PartitionChangeRecord, PartitionRecord, RegisterBrokerRecord, RemoveTopicRecord, TopicRecord,
};
use metadata::{Endpoint, Record, SecurityProtocol};
use partition_log::{ClusterIdentity, FileCache, OpenedDirectories};
use protocol::messages::create_topics::{CreatableTopicResult, CreateTopicsResponse};
use protocol::messages::fetch::{FetchResponse, FetchableTopicResponse, response::PartitionData};
use protocol::{ApiKey, encode_response};
use records::BatchBuilder;
use settings::{BrokerConfig, Properties};
use types::{BrokerId, ControllerEpoch, Instant, LeaderEpoch, Now, Offset, Timestamp, Uuid};

use super::requests::{ResponseSummary, TestRequest};
use crate::cluster::lifecycle::LifecycleListener;
use crate::{Broker, BrokerParts, Voter};
use replicas::runtime::context::Context;
use replicas::runtime::deadlines::{Task, TimerEvent};

/// ID of the broker under test.
pub(super) const LEADER: i32 = 1;
/// Initial leader epoch of the test partition.
pub(super) const LEADER_EPOCH: i32 = 0;
pub(super) const FOLLOWER: i32 = 2;
pub(super) const FOLLOWER_EPOCH: i64 = 102;
pub(super) const TOPIC_ID: Uuid = Uuid::from_u128(0x7000);

const CONTROLLER: i32 = 9;
const CONTROLLER_EPOCH: ControllerEpoch = ControllerEpoch(1);
const DIRECTORY_ID: Uuid = Uuid::from_u128(0x1_0000_0000);
const SETTINGS: &str = "node.id=1\n\
                        process.roles=broker\n\
                        listeners=PLAINTEXT://localhost:9092\n\
                        controller.listener.names=CONTROLLER\n\
                        controller.quorum.voters=9@localhost:9093\n\
                        log.dirs=/data\n\
                        controlled.shutdown.enable=false\n\
                        offsets.load.buffer.size=1\n\
                        offsets.topic.num.partitions=1\n\
                        log.segment.delete.delay.ms=0\n";
/// Elapsed time by which all request deadlines have passed.
const AFTER_ALL_DEADLINES: Duration = Duration::from_secs(10);

/// Deterministic entropy from a counter, and a clock that stands still.
#[derive(Debug, Default)]
struct FakeEnvironment(Mutex<u8>);

impl Entropy for FakeEnvironment {
    fn fill(&self, buffer: &mut [u8]) {
        let mut count = self.0.lock();
        *count = count.wrapping_add(1);
        buffer.fill(*count);
    }
}

impl Clock for FakeEnvironment {
    fn now(&self) -> Now {
        time_after(Duration::ZERO)
    }
}

/// Outputs of the broker that a test completes or checks later.
#[derive(Default)]
pub(super) struct PendingOutputs {
    pub(super) calls: Vec<Call>,
    pub(super) flushes: VecDeque<(JobId, Vec<Arc<dyn File>>)>,
    pub(super) jobs: VecDeque<(JobId, Arc<dyn Job>)>,
    pub(super) has_stopped: bool,
}

/// The broker under test, with its recorded requests and responses.
pub(super) struct Fixture {
    pub(super) broker: Broker,
    pub(super) disk: Arc<SimDisk>,
    pending: Mutex<PendingOutputs>,
    responses: Mutex<BTreeMap<RequestId, Vec<(TestRequest, Bytes)>>>,
    requests: Mutex<BTreeMap<RequestId, TestRequest>>,
}

fn time_after(after: Duration) -> Now {
    Now {
        instant: Instant(1_000_000_000) + after,
        wall: Timestamp(1_700_000_000_000),
    }
}

fn new_broker(disk: Arc<SimDisk>) -> Broker {
    let properties = Properties::parse(SETTINGS).expect("properties");
    let (config, _) = BrokerConfig::from_properties(&properties, "localhost").expect("settings");
    let entropy = Arc::new(FakeEnvironment::default());
    let files = Arc::new(FileCache::new(disk, 100));
    let identity = ClusterIdentity {
        cluster_id: Some("scene".to_owned()),
        node_id: BrokerId(LEADER),
    };
    let paths = [PathBuf::from("/data")];
    let opened = OpenedDirectories::open(&files, &*entropy, &paths, &identity).expect("a disk");
    let endpoint = Endpoint {
        name: "PLAINTEXT".into(),
        host: "localhost".into(),
        port: 9092,
        security_protocol: SecurityProtocol::PLAINTEXT,
    };
    let controller = environment::Endpoint {
        host: "localhost".to_owned(),
        port: 9093,
    };
    let parts = BrokerParts {
        diagnostics: None,
        timeline: Arc::default(),
        clock: entropy.clone(),
        entropy,
        security: Arc::new(crate::NoSecurityPlatform),
        config: Arc::new(config),
        cluster_id: identity.cluster_id,
        directories: opened.open,
        offline_directories: opened.offline,
        endpoints: vec![endpoint],
        voters: vec![Voter {
            id: BrokerId(CONTROLLER),
            endpoint: controller,
        }],
    };
    Broker::new(parts).expect("a broker")
}

fn registration_record(id: i32, epoch: i64, incarnation_id: Uuid) -> Record {
    let end_point = BrokerEndpoint {
        name: "PLAINTEXT".into(),
        host: "localhost".into(),
        port: 9092,
        security_protocol: 0,
    };
    RegisterBrokerRecord {
        broker_id: id,
        broker_epoch: epoch,
        incarnation_id,
        end_points: vec![end_point],
        fenced: false,
        log_dirs: vec![DIRECTORY_ID],
        ..Default::default()
    }
    .into()
}

pub(super) fn topic_records(name: &str, id: Uuid) -> [Record; 2] {
    let topic = TopicRecord {
        name: name.into(),
        topic_id: id,
    };
    let partition = PartitionRecord {
        partition_id: 0,
        topic_id: id,
        replicas: vec![LEADER, FOLLOWER],
        isr: vec![LEADER, FOLLOWER],
        leader: LEADER,
        leader_epoch: LEADER_EPOCH,
        partition_epoch: 0,
        directories: vec![DIRECTORY_ID, DIRECTORY_ID],
        ..Default::default()
    };
    [topic.into(), partition.into()]
}

impl Fixture {
    /// Creates an unfenced broker that leads the empty test partition.
    pub(super) fn new() -> Arc<Self> {
        let disk = Arc::new(SimDisk::new());
        let fixture = Self {
            broker: new_broker(Arc::clone(&disk)),
            disk,
            pending: Mutex::default(),
            responses: Mutex::default(),
            requests: Mutex::default(),
        };
        let incarnation = fixture.broker.lifecycle.incarnation();
        let mut records = vec![
            registration_record(LEADER, 101, incarnation),
            registration_record(FOLLOWER, FOLLOWER_EPOCH, Uuid::from_u128(2)),
        ];
        records.extend(topic_records("topic", TOPIC_ID));
        // Without agreed retention defaults, the broker would compact nothing.
        let defaults = fixture.broker.shared.retention_defaults.to_string();
        records.extend(fixture.broker.image().agreed_retention_record(defaults));
        fixture.tick(Duration::ZERO);
        fixture.commit_metadata(&records);
        let mut out = Vec::new();
        let mut cx = Context::new(time_after(Duration::ZERO), &mut out);
        (fixture.broker.background).run(&fixture.broker, &mut cx, Broker::on_started);
        fixture.handle_outputs(out);
        Arc::new(fixture)
    }

    /// Delivers `records` to the broker as committed metadata.
    pub(super) fn commit_metadata(&self, records: &[Record]) {
        let call = self.take_call(Lane::Metadata).expect("a metadata fetch");
        let offset = Offset(self.broker.image().position().offset.0 + 1);
        let mut batch = BatchBuilder::new(offset).leader_epoch(LeaderEpoch(CONTROLLER_EPOCH.0));
        for record in records {
            let value = record.encode().expect("an encodable record");
            batch.append(Timestamp(1), None, Some(&value), &[]);
        }
        self.respond_with_records(&call, batch.build());
    }

    /// Moves the leadership to `leader`, which bumps the leader epoch.
    pub(super) fn elect_leader(&self, leader: i32) {
        let change = PartitionChangeRecord {
            partition_id: 0,
            topic_id: TOPIC_ID,
            leader,
            ..Default::default()
        };
        self.commit_metadata(&[change.into()]);
    }

    pub(super) fn create_topic(&self, name: &str) {
        self.commit_metadata(&topic_records(name, Uuid::from_u128(0x8000)));
    }

    pub(super) fn delete_topic(&self) {
        self.commit_metadata(&[RemoveTopicRecord {
            topic_id: TOPIC_ID,
            sets_logs_aside: false,
        }
        .into()]);
    }

    pub(super) fn expire_deadlines(&self) {
        let now = time_after(AFTER_ALL_DEADLINES);
        let mut out = Vec::new();
        let mut cx = Context::new(now, &mut out);
        for event in self.broker.shared.deadlines.take_due(now.instant) {
            // Skip periodic tasks, because they contact a controller and the tests have none.
            if !matches!(event, TimerEvent::Task(_)) {
                crate::timers::fire_deadline(&self.broker, &mut cx, event);
            }
        }
        self.broker.run_effects(&mut cx);
        self.handle_outputs_at(AFTER_ALL_DEADLINES, out);
    }

    /// Sends a request on the calling thread.
    pub(super) fn send_request(&self, connection: u64, sequence: u64, request: &TestRequest) {
        let from = ConnectionInfo::anonymous(
            ConnectionId(connection),
            "PLAINTEXT".into(),
            true,
            "127.0.0.1".into(),
        );
        let id = RequestId {
            connection: from.id,
            sequence,
        };
        self.requests.lock().insert(id, request.clone());
        let mut out = Vec::new();
        let now = time_after(Duration::ZERO);
        match self
            .broker
            .handle(now, &from, id, request.to_bytes(), &mut out)
        {
            Reply::Later | Reply::Parked { .. } => {}
            reply => self.record_response(id, reply),
        }
        self.handle_outputs(out);
    }

    /// Sends a request that must complete immediately, and returns its response.
    pub(super) fn send_and_receive(
        &self,
        connection: u64,
        request: &TestRequest,
    ) -> ResponseSummary {
        self.send_request(connection, 0, request);
        self.only_response(connection, 0)
    }

    /// Opens the follower's fetch session and returns its ID.
    pub(super) fn open_session(&self) -> i32 {
        let TestRequest::Fetch(mut fetch) = TestRequest::session_fetch(0, 0, &[0]) else {
            unreachable!("a fetch");
        };
        fetch.max_wait_ms = 0;
        self.send_and_receive(100, &TestRequest::Fetch(fetch))
            .session_id()
    }

    fn record_response(&self, id: RequestId, reply: Reply) {
        let Reply::Now(frame) = reply else {
            panic!("request {id:?} ends with {reply:?}");
        };
        let requests = self.requests.lock();
        let request = requests.get(&id).expect("a request that was made").clone();
        drop(requests);
        let response = frame.into_bytes().expect("a disk in memory");
        let mut responses = self.responses.lock();
        responses.entry(id).or_default().push((request, response));
    }

    /// Handles the broker's outputs as a driver would.
    fn handle_outputs(&self, out: Vec<Output>) {
        self.handle_outputs_at(Duration::ZERO, out);
    }

    /// Like [`Self::handle_outputs`], but runs deferred tasks at `elapsed` after the start of the
    /// test.
    fn handle_outputs_at(&self, elapsed: Duration, out: Vec<Output>) {
        for output in out {
            match output {
                Output::Reply(id, reply) => self.record_response(id, reply),
                Output::Call(call) if call.request.api_key() == ApiKey::CreateTopics.code() => {
                    self.respond_topic_exists(&call)
                }
                Output::Call(call) => self.pending().calls.push(call),
                Output::Flush(id, files) => self.pending().flushes.push_back((id, files)),
                Output::Run(id, job) if job.file().is_none() => {
                    self.deliver_at(elapsed, Event::JobCompleted(id, job.run()));
                }
                Output::Run(id, job) => self.pending().jobs.push_back((id, job)),
                Output::Defer(id) => self.deliver_at(elapsed, Event::JobCompleted(id, Ok(()))),
                Output::Stopped => self.pending().has_stopped = true,
                Output::Exit(reason) => panic!("{reason}"),
                _ => {}
            }
        }
    }

    /// Responds to a CreateTopics call with TOPIC_ALREADY_EXISTS.
    fn respond_topic_exists(&self, call: &Call) {
        let topic = CreatableTopicResult {
            name: "late".into(),
            error_code: protocol::ErrorCode::TopicAlreadyExists.code(),
            ..Default::default()
        };
        let response = CreateTopicsResponse {
            topics: vec![topic],
            ..Default::default()
        };
        self.respond(call, ApiKey::CreateTopics, &response);
    }

    /// Responds to a Fetch call with one partition's records.
    pub(super) fn respond_with_records(&self, call: &Call, batches: Bytes) {
        let partition = PartitionData {
            records: Some(Records::from(batches)),
            ..Default::default()
        };
        self.respond_to_fetch(call, partition);
    }

    pub(super) fn respond_to_fetch(&self, call: &Call, partition: PartitionData) {
        let topic = FetchableTopicResponse {
            partitions: vec![partition],
            ..Default::default()
        };
        let response = FetchResponse {
            responses: vec![topic],
            ..Default::default()
        };
        self.respond(call, ApiKey::Fetch, &response);
    }

    /// Delivers the response to a call, in the highest version of its API.
    pub(super) fn respond(&self, call: &Call, api: ApiKey, response: &impl Message) {
        let version = api.versions().highest;
        let correlation_id = i32::try_from(call.id.0).expect("few calls");
        let frame = encode_response(api, version, correlation_id, response);
        let frame = frame.expect("it fits").into_bytes().expect("in memory");
        self.deliver_event(Event::CallCompleted(
            call.id,
            Ok(Response { version, frame }),
        ));
    }

    /// Delivers an event on the calling thread.
    pub(super) fn deliver_event(&self, event: Event) {
        self.deliver_at(Duration::ZERO, event);
    }

    fn deliver_at(&self, elapsed: Duration, event: Event) {
        let mut out = Vec::new();
        self.broker.on(time_after(elapsed), event, &mut out);
        self.handle_outputs_at(elapsed, out);
    }

    /// Removes the oldest pending call on `lane`.
    pub(super) fn take_call(&self, lane: Lane) -> Option<Call> {
        let calls = &mut self.pending().calls;
        let index = calls.iter().position(|call| call.lane == lane)?;
        Some(calls.remove(index))
    }

    /// The outputs that await a completion. The guard must be dropped before the broker is called.
    pub(super) fn pending(&self) -> MutexGuard<'_, PendingOutputs> {
        self.pending.lock()
    }

    /// Expires the timer of `task` and ticks the broker.
    pub(super) fn fire_timer(&self, task: Task) {
        let mut out = Vec::new();
        let deadlines = &self.broker.shared.deadlines;
        deadlines.schedule(
            time_after(Duration::ZERO).instant,
            TimerEvent::Task(task),
            &mut out,
        );
        self.tick(Duration::ZERO);
    }

    /// Ticks the broker at `elapsed` after the start of the test.
    pub(super) fn tick(&self, elapsed: Duration) {
        let mut out = Vec::new();
        self.broker.tick(time_after(elapsed), &mut out);
        self.handle_outputs_at(elapsed, out);
    }

    /// Completes all pending flushes.
    pub(super) fn run_flushes(&self) {
        let next = || self.pending().flushes.pop_front();
        while let Some((id, files)) = next() {
            let result = files.iter().try_for_each(|file| file.sync_data());
            self.deliver_event(Event::JobCompleted(id, result));
        }
    }

    /// Runs the pending disk jobs and those that follow from them.
    pub(super) fn run_jobs(&self) {
        let next = || self.pending().jobs.pop_front();
        while let Some((id, job)) = next() {
            shuttle::thread::sleep(Duration::ZERO);
            self.deliver_event(Event::JobCompleted(id, job.run()));
        }
    }

    /// Runs `body` as a background task, so that all other background work has to queue.
    pub(super) fn while_background_is_busy(self: &Arc<Self>, body: fn(&Self)) {
        let (fixture, mut out) = (Arc::clone(self), Vec::new());
        let mut cx = Context::new(time_after(Duration::ZERO), &mut out);
        self.broker
            .background
            .run(&self.broker, &mut cx, move |_, _| body(&fixture));
        self.handle_outputs(out);
    }

    pub(super) fn has_responses(&self) -> bool {
        !self.responses.lock().is_empty()
    }

    /// Returns the response to a request. Panics unless there is exactly one.
    pub(super) fn only_response(&self, connection: u64, sequence: u64) -> ResponseSummary {
        let id = RequestId {
            connection: ConnectionId(connection),
            sequence,
        };
        let responses = self.responses.lock();
        let received = responses.get(&id).map_or(&[][..], Vec::as_slice);
        assert_eq!(
            received.len(),
            1,
            "responses to request {connection}/{sequence}"
        );
        received
            .first()
            .map(|(request, response)| request.parse_response(response.clone()))
            .expect("one")
    }
}
