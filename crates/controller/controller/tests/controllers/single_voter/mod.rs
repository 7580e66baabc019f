//! Tests of a single-voter controller on a real disk, driven without a network.

mod access;
mod delegation_tokens;
mod guards;

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use environment::{
    ConnectionId, ConnectionInfo, Disk, Endpoint, Event, Node as _, Output, Reply, RequestId,
};
use environment_os::{OsDisk, OsEntropy};
use partition_log::{ClusterIdentity, FileCache, LogConfig, LogDirectory};
use protocol::messages::alter_configs::AlterConfigsRequest;
use protocol::messages::broker_heartbeat::{BrokerHeartbeatRequest, BrokerHeartbeatResponse};
use protocol::messages::broker_registration::request::{Feature, Listener};
use protocol::messages::broker_registration::{
    BrokerRegistrationRequest, BrokerRegistrationResponse,
};
use protocol::messages::create_topics::CreateTopicsRequest;
use protocol::messages::create_topics::request::CreatableTopic;
use protocol::messages::describe_quorum::DescribeQuorumRequest;
use protocol::messages::describe_quorum::request::{PartitionData, TopicData};
use protocol::messages::envelope::EnvelopeRequest;
use protocol::messages::fetch::request::{FetchPartition, FetchTopic, ReplicaState};
use protocol::messages::fetch::{FetchRequest, FetchResponse};
use protocol::{ErrorCode, Request, decode_response, encode_principal, encode_request};
use records::Batch;
use types::{
    BrokerId, Instant, Now, PartitionIndex, Principal, Timestamp, TopicName, TopicPartition, Uuid,
};

use controller::{Controller, ControllerSettings};

const CLUSTER_ID: &str = "abcdefghijklmnopqrstuv";

struct Fixture {
    controller: Controller,
    now: Now,
    out: Vec<Output>,
    replies: BTreeMap<u64, Bytes>,
    requests_sent: u64,
    /// Holds the directory lock.
    _directory: LogDirectory,
}

fn reply_bytes(reply: Reply) -> Bytes {
    match reply {
        Reply::Now(frame) => frame.into_bytes().expect("in memory or on disk"),
        other => panic!("expected a response, got {other:?}"),
    }
}

impl Fixture {
    fn start(path: &Path, at_ms: u64) -> Self {
        Self::start_with(path, at_ms, |_| {})
    }

    fn start_with(
        path: &Path,
        at_ms: u64,
        configure: impl FnOnce(&mut ControllerSettings),
    ) -> Self {
        let mut fixture = Self::open(path, at_ms, configure);
        fixture.controller.tick(fixture.now, &mut fixture.out);
        fixture.process_outputs();
        fixture
    }

    /// Creates the controller without calling it.
    fn open(path: &Path, at_ms: u64, configure: impl FnOnce(&mut ControllerSettings)) -> Self {
        let disk: Arc<dyn Disk> = Arc::new(OsDisk);
        let now = Now {
            instant: Instant(at_ms * 1_000_000),
            wall: Timestamp(1_700_000_000_000 + i64::try_from(at_ms).expect("small")),
        };
        let files = Arc::new(FileCache::new(Arc::clone(&disk), 100));
        let identity = ClusterIdentity {
            cluster_id: Some(CLUSTER_ID.to_owned()),
            node_id: BrokerId(1),
        };
        let directory =
            LogDirectory::open(files, &OsEntropy, path, &identity).expect("a directory");
        let partition = TopicPartition {
            topic: TopicName::trusted("__cluster_metadata"),
            partition: PartitionIndex(0),
        };
        let config = Arc::new(LogConfig::default());
        let opened = directory.open_log(&partition, Some(Uuid::from_u128(1)), config, now);
        let (log, _) = opened.expect("a log");
        let endpoint = Endpoint {
            host: "localhost".to_owned(),
            port: 9093,
        };
        let mut settings = ControllerSettings::new(
            BrokerId(1),
            BTreeMap::from([(BrokerId(1), endpoint)]),
            path.join("__cluster_metadata-0"),
            Uuid::from_u128(7_000_000 << 64),
            CLUSTER_ID.to_owned(),
        );
        settings.cluster_id = Some(CLUSTER_ID.to_owned());
        configure(&mut settings);
        let mut out = Vec::new();
        let controller =
            Controller::embedded(settings, disk, Arc::new(OsEntropy), log, now, &mut out);
        let controller = controller.expect("a controller");
        let replies = BTreeMap::new();
        Self {
            controller,
            now,
            out,
            replies,
            requests_sent: 0,
            _directory: directory,
        }
    }

    /// Runs disk jobs and collects responses until no output is left.
    fn process_outputs(&mut self) {
        while !self.out.is_empty() {
            for output in std::mem::take(&mut self.out) {
                match output {
                    Output::Flush(ticket, files) => {
                        let flushed = files.iter().try_for_each(|file| file.sync_data());
                        self.controller.on(
                            self.now,
                            Event::JobCompleted(ticket, flushed),
                            &mut self.out,
                        );
                    }
                    Output::Run(id, job) => {
                        self.controller.on(
                            self.now,
                            Event::JobCompleted(id, job.run()),
                            &mut self.out,
                        );
                    }
                    Output::Reply(id, reply) => {
                        self.replies.insert(id.sequence, reply_bytes(reply));
                    }
                    Output::WakeAt(_) => {}
                    other => panic!("a lone controller does not need {other:?}"),
                }
            }
        }
    }

    fn advance(&mut self, time: Duration) {
        self.now.instant = self.now.instant + time;
        self.controller.tick(self.now, &mut self.out);
        self.process_outputs();
    }

    /// Sends a request and returns its sequence number. The response may arrive later.
    fn send<R: Request>(&mut self, version: i16, request: &R) -> u64 {
        let from = ConnectionInfo::anonymous(
            ConnectionId(1),
            "CONTROLLER".into(),
            true,
            "localhost".into(),
        );
        let sequence = self.requests_sent;
        self.requests_sent += 1;
        let frame = encode_request(version, 5, Some("test"), request).expect("a request");
        let frame = frame.into_bytes().expect("in memory");
        let id = RequestId {
            connection: from.id,
            sequence,
        };
        match self
            .controller
            .handle(self.now, &from, id, frame, &mut self.out)
        {
            Reply::Later => {}
            reply => {
                self.replies.insert(sequence, reply_bytes(reply));
            }
        }
        self.process_outputs();
        sequence
    }

    fn take_response<R: Request>(&mut self, version: i16, sequence: u64) -> Option<R::Response> {
        let frame = self.replies.remove(&sequence)?;
        let (correlation, response) = decode_response::<R>(version, frame).expect("a response");
        assert_eq!(correlation, 5);
        Some(response)
    }

    fn call<R: Request>(&mut self, version: i16, request: &R) -> R::Response {
        let sequence = self.send(version, request);
        self.take_response::<R>(version, sequence)
            .expect("an immediate response")
    }

    fn register(&mut self, incarnation: u128) -> BrokerRegistrationResponse {
        let feature = |name: &str, min, max| Feature {
            name: name.into(),
            min_supported_version: min,
            max_supported_version: max,
        };
        self.call(
            4,
            &BrokerRegistrationRequest {
                broker_id: 1,
                cluster_id: CLUSTER_ID.into(),
                incarnation_id: Uuid::from_u128(incarnation << 64),
                listeners: vec![Listener {
                    name: "PLAINTEXT".into(),
                    host: "localhost".into(),
                    port: 9092,
                    security_protocol: 0,
                }],
                features: vec![
                    feature("metadata.version", 7, metadata::MetadataVersion::LATEST.0),
                    feature("eligible.leader.replicas.version", 0, 1),
                    feature("group.version", 0, 1),
                    feature("share.version", 0, 2),
                    feature("streams.version", 0, 1),
                    feature("transaction.version", 0, 2),
                ],
                log_dirs: vec![Uuid::from_u128(9 << 64)],
                previous_broker_epoch: -1,
                ..BrokerRegistrationRequest::default()
            },
        )
    }

    fn heartbeat(&mut self, broker_epoch: i64) -> BrokerHeartbeatResponse {
        let offset = self.controller.image().position().offset.0;
        self.call(
            1,
            &BrokerHeartbeatRequest {
                broker_id: 1,
                broker_epoch,
                current_metadata_offset: offset,
                ..BrokerHeartbeatRequest::default()
            },
        )
    }

    fn fetch(&mut self, offset: i64, epoch: i32) -> u64 {
        let partition = FetchPartition {
            partition: 0,
            current_leader_epoch: epoch,
            fetch_offset: offset,
            last_fetched_epoch: if offset == 0 { 0 } else { epoch },
            partition_max_bytes: 1 << 20,
            ..FetchPartition::default()
        };
        let topic = FetchTopic {
            topic_id: Uuid::from_u128(1),
            partitions: vec![partition],
            ..FetchTopic::default()
        };
        self.send(
            17,
            &FetchRequest {
                replica_state: ReplicaState {
                    replica_id: 1001,
                    replica_epoch: -1,
                },
                max_wait_ms: 500,
                max_bytes: 1 << 20,
                topics: vec![topic],
                ..FetchRequest::default()
            },
        )
    }

    fn take_fetch_response(&mut self, sequence: u64) -> Option<FetchResponse> {
        self.take_response::<FetchRequest>(17, sequence)
    }

    fn create_topic(
        &mut self,
        name: &str,
    ) -> protocol::messages::create_topics::CreateTopicsResponse {
        let topic = CreatableTopic {
            name: name.into(),
            num_partitions: 3,
            replication_factor: 1,
            ..CreatableTopic::default()
        };
        let request = CreateTopicsRequest {
            topics: vec![topic],
            ..CreateTopicsRequest::default()
        };
        self.call(7, &request)
    }
}

fn end_offset_and_high_watermark(response: &FetchResponse) -> (i64, i64) {
    let partition = &response.responses[0].partitions[0];
    let records = partition
        .records
        .clone()
        .unwrap_or_default()
        .into_bytes()
        .expect("records");
    let last = Batch::split(records).map(|batch| batch.expect("a batch").header().next_offset().0);
    (last.last().unwrap_or(-1), partition.high_watermark)
}

#[test]
fn single_voter_becomes_active_on_first_tick() {
    let directory = tempfile::tempdir().expect("a directory");
    let fixture = Fixture::start(directory.path(), 0);
    assert!(fixture.controller.is_active());
    assert_eq!(fixture.controller.cluster_id().as_deref(), Some(CLUSTER_ID));
    assert_eq!(
        fixture.controller.image().feature_level("metadata.version"),
        33
    );
}

#[test]
fn registered_broker_is_unfenced_and_leads_new_topic() {
    let directory = tempfile::tempdir().expect("a directory");
    let mut fixture = Fixture::start(directory.path(), 0);
    let registered = fixture.register(3);
    assert_eq!(registered.error_code, 0);
    assert!(
        fixture
            .controller
            .image()
            .broker(BrokerId(1))
            .expect("registered")
            .fenced
    );
    let heartbeat = fixture.heartbeat(registered.broker_epoch);
    assert_eq!((heartbeat.error_code, heartbeat.is_fenced), (0, false));
    let created = fixture.create_topic("orders");
    assert_eq!(created.topics[0].error_code, 0, "{created:?}");
    let image = fixture.controller.image();
    let topic = image.topic("orders").expect("a topic");
    assert_eq!(topic.id, created.topics[0].topic_id);
    assert_eq!(
        topic
            .partition(PartitionIndex(2))
            .expect("a partition")
            .leader,
        BrokerId(1)
    );
    let again = fixture.create_topic("orders");
    assert_eq!(
        again.topics[0].error_code,
        ErrorCode::TopicAlreadyExists.code()
    );
}

#[test]
fn metadata_fetch_at_high_watermark_waits_for_next_commit() {
    let directory = tempfile::tempdir().expect("a directory");
    let mut fixture = Fixture::start(directory.path(), 0);
    let sequence = fixture.fetch(0, 0);
    let fenced = fixture.take_fetch_response(sequence).expect("a response");
    let partition = &fenced.responses[0].partitions[0];
    assert_eq!(partition.error_code, ErrorCode::FencedLeaderEpoch.code());
    let leader = &partition.current_leader;
    assert_eq!((leader.leader_id, leader.leader_epoch), (1, 1));
    let sequence = fixture.fetch(0, 1);
    let first = fixture.take_fetch_response(sequence).expect("a response");
    let (end, high_watermark) = end_offset_and_high_watermark(&first);
    assert_eq!(end, high_watermark);
    assert!(end > 5);
    let waiting = fixture.fetch(end, 1);
    assert!(
        fixture.take_fetch_response(waiting).is_none(),
        "there is nothing yet"
    );
    fixture.register(3);
    let woken = fixture
        .take_fetch_response(waiting)
        .expect("woken by the commit");
    assert_eq!(
        end_offset_and_high_watermark(&woken).0,
        end_offset_and_high_watermark(&woken).1
    );
    let waiting = fixture.fetch(end_offset_and_high_watermark(&woken).0, 1);
    fixture.advance(Duration::from_millis(500));
    assert_eq!(
        end_offset_and_high_watermark(
            &fixture
                .take_fetch_response(waiting)
                .expect("the fetch has timed out")
        )
        .0,
        -1
    );
}

#[test]
fn broker_with_expired_session_is_fenced_until_next_heartbeat() {
    let directory = tempfile::tempdir().expect("a directory");
    let mut fixture = Fixture::start(directory.path(), 0);
    let epoch = fixture.register(3).broker_epoch;
    fixture.heartbeat(epoch);
    fixture.create_topic("orders");
    // A missed wake-up for the write of the epoch history would count as a pause.
    fixture.advance(Duration::from_secs(1));
    fixture.advance(Duration::from_millis(1_999));
    let is_active = |fixture: &Fixture| fixture.controller.image().is_active(BrokerId(1));
    assert!(is_active(&fixture));
    fixture.advance(Duration::from_millis(1));
    assert!(!is_active(&fixture));
    let image = fixture.controller.image();
    let partition = image
        .topic("orders")
        .expect("a topic")
        .partition(PartitionIndex(0))
        .cloned();
    assert_eq!(partition.expect("a partition").leader, BrokerId::NONE);
    assert!(!fixture.heartbeat(epoch).is_fenced);
    let image = fixture.controller.image();
    let partition = image
        .topic("orders")
        .expect("a topic")
        .partition(PartitionIndex(0))
        .cloned();
    assert_eq!(partition.expect("a partition").leader, BrokerId(1));
}

#[test]
fn paused_controller_extends_sessions_before_fencing() {
    let directory = tempfile::tempdir().expect("a directory");
    let mut fixture = Fixture::start(directory.path(), 0);
    let epoch = fixture.register(3).broker_epoch;
    fixture.heartbeat(epoch);
    fixture.advance(Duration::from_secs(10));
    let is_active = |fixture: &Fixture| fixture.controller.image().is_active(BrokerId(1));
    assert!(is_active(&fixture), "heartbeats may be waiting unread");
    fixture.advance(Duration::from_millis(999));
    assert!(is_active(&fixture));
    fixture.advance(Duration::from_millis(1));
    assert!(!is_active(&fixture), "no heartbeat arrived");
}

#[test]
fn controller_recovers_its_state_after_restart() {
    let directory = tempfile::tempdir().expect("a directory");
    let id = {
        let mut fixture = Fixture::start(directory.path(), 0);
        let epoch = fixture.register(3).broker_epoch;
        fixture.heartbeat(epoch);
        fixture.create_topic("orders").topics[0].topic_id
    };
    let mut fixture = Fixture::start(directory.path(), 10_000);
    assert!(fixture.controller.is_active());
    assert_eq!(fixture.controller.leader().0.0, 2);
    assert_eq!(
        fixture
            .controller
            .image()
            .topic("orders")
            .expect("the topic")
            .id,
        id
    );
    assert_eq!(
        fixture.register(4).error_code,
        0,
        "the previous incarnation has exited"
    );
    let rejected = fixture.heartbeat(3);
    assert_eq!(rejected.error_code, ErrorCode::StaleBrokerEpoch.code());
}

#[test]
fn forwarded_request_gets_envelope_response() {
    let directory = tempfile::tempdir().expect("a directory");
    let mut fixture = Fixture::start(directory.path(), 0);
    let request = DescribeQuorumRequest {
        topics: vec![TopicData {
            topic_name: "__cluster_metadata".into(),
            partitions: vec![PartitionData { partition_index: 0 }],
        }],
    };
    for version in 0..=2 {
        let inner = encode_request(version, 77, Some("admin"), &request).expect("a request");
        let envelope = EnvelopeRequest {
            request_data: inner.into_bytes().expect("in memory"),
            request_principal: Some(encode_principal(&Principal::anonymous()).expect("short")),
            client_host_address: Bytes::from_static(&[127, 0, 0, 1]),
        };
        let response = fixture.call(0, &envelope);
        assert_eq!(response.error_code, 0);
        let described = response.response_data.expect("a response");
        let (correlation, described) =
            decode_response::<DescribeQuorumRequest>(version, described).expect("a response");
        assert_eq!(correlation, 77);
        assert_eq!(described.topics[0].partitions[0].leader_id, 1);
        assert_eq!(described.topics[0].partitions[0].current_voters.len(), 1);
        assert_eq!(described.nodes.len(), usize::from(version == 2));
    }
    let heartbeat = encode_request(1, 78, None, &BrokerHeartbeatRequest::default());
    let envelope = EnvelopeRequest {
        request_data: heartbeat
            .expect("a request")
            .into_bytes()
            .expect("in memory"),
        request_principal: Some(encode_principal(&Principal::user("alice")).expect("short")),
        client_host_address: Bytes::from_static(&[127, 0, 0, 1]),
    };
    let rejected = fixture.call(0, &envelope);
    assert_eq!(rejected.error_code, ErrorCode::InvalidRequest.code());
    for principal in [None, Some(Bytes::from_static(b"alice"))] {
        let without_principal = EnvelopeRequest {
            request_principal: principal,
            ..envelope.clone()
        };
        let rejected = fixture.call(0, &without_principal);
        let error = ErrorCode::PrincipalDeserializationFailure;
        assert_eq!(rejected.error_code, error.code());
    }
}

#[test]
fn batched_requests_get_separate_responses() {
    let directory = tempfile::tempdir().expect("a directory");
    let mut fixture = Fixture::start(directory.path(), 0);
    let epoch = fixture.register(3).broker_epoch;
    fixture.heartbeat(epoch);
    let before = fixture.controller.image().position().offset;
    let from = ConnectionInfo::anonymous(
        ConnectionId(1),
        "CONTROLLER".into(),
        true,
        "localhost".into(),
    );
    let first = fixture.requests_sent;
    for name in ["a", "b", "a"] {
        let topic = CreatableTopic {
            name: name.into(),
            num_partitions: 1,
            replication_factor: 1,
            ..CreatableTopic::default()
        };
        let request = CreateTopicsRequest {
            topics: vec![topic],
            ..CreateTopicsRequest::default()
        };
        let frame = encode_request(7, 5, None, &request).expect("a request");
        let id = RequestId {
            connection: from.id,
            sequence: fixture.requests_sent,
        };
        fixture.requests_sent += 1;
        let frame = frame.into_bytes().expect("in memory");
        let reply = fixture
            .controller
            .handle(fixture.now, &from, id, frame, &mut fixture.out);
        assert!(matches!(reply, Reply::Later));
    }
    fixture.process_outputs();
    let codes: Vec<_> = (first..first + 3)
        .map(|sequence| {
            let response = fixture
                .take_response::<CreateTopicsRequest>(7, sequence)
                .expect("a response");
            response.topics[0].error_code
        })
        .collect();
    assert_eq!(codes, [0, 0, ErrorCode::TopicAlreadyExists.code()]);
    let image = fixture.controller.image();
    assert_eq!(image.position().offset - before, 4);
    let request = AlterConfigsRequest::default();
    assert!(fixture.call(2, &request).responses.is_empty());
}

/// Set `HIGHWATER_METADATA_DIR` to keep the directory for inspection with Kafka's tools.
#[test]
fn log_and_snapshot_use_kafka_file_names() {
    let temporary = tempfile::tempdir().expect("a directory");
    let configured = std::env::var_os("HIGHWATER_METADATA_DIR");
    let path = configured.map_or_else(|| temporary.path().to_owned(), std::path::PathBuf::from);
    let mut fixture = Fixture::start(&path, 0);
    let epoch = fixture.register(3).broker_epoch;
    fixture.heartbeat(epoch);
    fixture.create_topic("orders");
    fixture.advance(Duration::from_secs(4_000));
    fixture.heartbeat(epoch);
    fixture.create_topic("payments");
    let entries = std::fs::read_dir(path.join("__cluster_metadata-0")).expect("a directory");
    let names = entries.map(|entry| entry.expect("an entry").file_name());
    let names: Vec<_> = names
        .map(|name| name.to_string_lossy().into_owned())
        .collect();
    for needed in [
        "00000000000000000000.log",
        "quorum-state",
        "partition.metadata",
    ] {
        assert!(
            names.iter().any(|name| name == needed),
            "{needed} is not among {names:?}"
        );
    }
    let is_snapshot = |name: &&String| name.len() == 42 && name.ends_with("-0000000001.checkpoint");
    assert_eq!(names.iter().filter(is_snapshot).count(), 1, "{names:?}");
}

/// The election of a sole voter flushes, which a request thread must not wait for.
#[test]
fn closed_connection_starts_no_election() {
    let directory = tempfile::tempdir().expect("a directory");
    let mut fixture = Fixture::open(directory.path(), 0, |_| {});
    let ended = Event::Disconnected(ConnectionId(1));
    fixture.controller.on(fixture.now, ended, &mut fixture.out);
    fixture.process_outputs();
    assert!(!fixture.controller.is_active());
    fixture.advance(Duration::ZERO);
    assert!(fixture.controller.is_active());
}
