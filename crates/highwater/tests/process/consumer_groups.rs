//! Tests consumer groups and the commands that describe them on a real node.

use std::fs::File;
use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::time::{Duration, Instant};

use crate::nodes::{self, Node, free_port};
use protocol::messages::consumer_group_heartbeat::request::TopicPartitions;
use protocol::messages::consumer_group_heartbeat::{
    ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse,
};
use protocol::messages::find_coordinator::FindCoordinatorRequest;
use protocol::{ErrorCode, Request, decode_response, encode_request};

const GROUP: &str = "billing";
/// The time after which a test that makes no progress fails.
const TIMEOUT: Duration = Duration::from_secs(120);

fn start_node() -> Node {
    let dir = tempfile::tempdir().expect("a directory");
    let address = format!("127.0.0.1:{}", free_port());
    let settings = format!(
        "node.id=1\nlisteners=PLAINTEXT://{address}\nlog.dirs={}\n\
         offsets.topic.num.partitions=1\ngroup.consumer.assignment.interval.ms=0\n",
        dir.path().join("data").display()
    );
    std::fs::write(dir.path().join("server.properties"), settings).expect("written");
    let mut node = Node::run_in(dir);
    node.address = address;
    node.wait_for("is ready for clients");
    node
}

fn send<R: Request>(stream: &mut TcpStream, version: i16, request: &R) -> R::Response {
    let frame = encode_request(version, 1, Some("test"), request).expect("a valid request");
    let body = frame.into_bytes().expect("a frame in memory");
    let length = u32::try_from(body.len()).expect("a small request");
    let message = [&length.to_be_bytes()[..], &body].concat();
    stream.write_all(&message).expect("sent");
    let mut length = [0; 4];
    stream.read_exact(&mut length).expect("a response");
    let mut response = vec![0; u32::from_be_bytes(length) as usize];
    stream.read_exact(&mut response).expect("a response");
    let (_, response) = decode_response::<R>(version, response.into()).expect("a valid response");
    response
}

/// Creates `__consumer_offsets` if necessary, and returns a connection to its loaded coordinator.
fn connect_to_coordinator(node: &Node) -> TcpStream {
    let mut stream = TcpStream::connect(&node.address).expect("a connection");
    stream.set_read_timeout(Some(TIMEOUT)).expect("a timeout");
    let find = FindCoordinatorRequest {
        key: GROUP.into(),
        ..Default::default()
    };
    let mut stranger = Member::new("stranger").heartbeat;
    stranger.member_epoch = 1;
    let unavailable = [
        ErrorCode::NotCoordinator,
        ErrorCode::CoordinatorLoadInProgress,
    ];
    let unavailable = unavailable.map(ErrorCode::code);
    let deadline = Instant::now() + TIMEOUT;
    while send(&mut stream, 3, &find).error_code != 0
        || unavailable.contains(&send(&mut stream, 1, &stranger).error_code)
    {
        assert!(Instant::now() < deadline, "the coordinator did not load");
    }
    stream
}

struct Member {
    /// The next request, which always carries the member's whole state.
    heartbeat: ConsumerGroupHeartbeatRequest,
}

impl Member {
    fn new(id: &str) -> Self {
        let heartbeat = ConsumerGroupHeartbeatRequest {
            group_id: GROUP.into(),
            member_id: id.into(),
            rebalance_timeout_ms: 300_000,
            subscribed_topic_regex: Some("orders-.*".into()),
            topic_partitions: Some(Vec::new()),
            ..Default::default()
        };
        Self { heartbeat }
    }

    /// Sends a heartbeat and accepts the epoch and assignment of the response.
    fn send_heartbeat(&mut self, stream: &mut TcpStream) -> ConsumerGroupHeartbeatResponse {
        let response = send(stream, 1, &self.heartbeat);
        assert_eq!(response.error_code, 0, "{response:?}");
        let topics = response
            .assignment
            .iter()
            .flat_map(|it| &it.topic_partitions);
        let owned = topics.map(|topic| TopicPartitions {
            topic_id: topic.topic_id,
            partitions: topic.partitions.clone(),
        });
        self.heartbeat.topic_partitions = Some(owned.collect());
        self.heartbeat.member_epoch = response.member_epoch;
        response
    }

    fn partition_count(&self) -> usize {
        let topics = self.heartbeat.topic_partitions.iter().flatten();
        topics.map(|topic| topic.partitions.len()).sum()
    }
}

/// Sends heartbeats until every member owns `share` partitions.
fn reconcile(stream: &mut TcpStream, members: &mut [Member], share: usize) {
    let deadline = Instant::now() + TIMEOUT;
    while members.iter().any(|it| it.partition_count() != share) {
        assert!(Instant::now() < deadline, "the group did not become stable");
        for member in members.iter_mut() {
            member.send_heartbeat(stream);
        }
    }
}

#[test]
fn regex_group_keeps_its_assignment_across_restart() {
    let mut node = start_node();
    for topic in ["orders-eu", "orders-us", "payments"] {
        let command = ["topic", "create", topic, "--partitions", "3"];
        node.run("", &command).expect("the topic is created");
    }
    let mut stream = connect_to_coordinator(&node);
    let mut members = vec![Member::new("first")];
    reconcile(&mut stream, &mut members, 6);
    members.push(Member::new("second"));
    reconcile(&mut stream, &mut members, 3);
    let send_heartbeats = |stream: &mut TcpStream, members: &mut [Member]| -> Vec<_> {
        members
            .iter_mut()
            .map(|it| it.send_heartbeat(stream))
            .collect()
    };
    let before = send_heartbeats(&mut stream, &mut members);

    node.kill();
    node.restart();
    node.wait_for("is ready for clients");
    let mut stream = connect_to_coordinator(&node);
    assert_eq!(send_heartbeats(&mut stream, &mut members), before);

    let mut leaving = members.remove(0).heartbeat;
    leaving.member_epoch = -1;
    assert_eq!(send(&mut stream, 1, &leaving).error_code, 0);
    reconcile(&mut stream, &mut members, 6);
}

#[test]
fn empty_group_is_described_after_the_protocol_is_disabled() {
    let node = start_node();
    node.run("", &["topic", "create", "orders-eu"])
        .expect("the topic is created");
    let mut stream = connect_to_coordinator(&node);
    let mut member = Member::new("first");
    member.send_heartbeat(&mut stream);
    member.heartbeat.member_epoch = -1;
    member.send_heartbeat(&mut stream);
    let downgrade = ["cluster", "features", "downgrade", "group.version=0"];
    node.run("", &downgrade).expect("the feature is disabled");
    let deadline = Instant::now() + TIMEOUT;
    let unsupported = ErrorCode::UnsupportedVersion.code();
    while send(&mut stream, 1, &member.heartbeat).error_code != unsupported {
        assert!(
            Instant::now() < deadline,
            "the broker did not disable the protocol"
        );
    }

    node.run("", &["group", "describe", GROUP])
        .expect("the group exists");
    let missing = node.run("", &["group", "describe", "missing"]);
    nodes::assert_rejected(missing, "GROUP_ID_NOT_FOUND");
}

#[test]
fn partition_without_a_commit_is_not_reported_as_healthy() {
    let node = start_node();
    let run = |command: &str| node.run("", &Vec::from_iter(command.split(' ')));
    run("topic create orders --partitions 2").expect("the topic is created");
    let reset = "group reset-offsets billing --topic orders --partition 0 --to earliest";
    run(reset).expect("the offset is committed");
    run("group explain billing").expect("the group is healthy");

    let records = node.path("records");
    std::fs::write(&records, "unread\n").expect("written");
    let mut producer = nodes::highwater();
    producer.args(["-b", &node.address, "produce", "orders", "--partition", "1"]);
    let output = producer
        .stdin(File::open(records).expect("a file"))
        .output();
    assert!(output.expect("a process").status.success());
    assert_eq!(run("group explain billing"), Err(String::new()));
}
