//! End-to-end tests of `produce`, `consume` and `group reset-offsets`, and of the messages of
//! related commands, with one node.

mod consume;
mod groups;
mod messages;
mod produce;
mod secrets;
mod targets;

use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::TcpStream;
use std::process::{Child, ChildStdout, Output, Stdio};
use std::time::{Duration, Instant};

use protocol::messages::add_partitions_to_txn::{
    AddPartitionsToTxnRequest, AddPartitionsToTxnTopic,
};
use protocol::messages::delete_records::{
    DeleteRecordsPartition, DeleteRecordsRequest, DeleteRecordsTopic,
};
use protocol::messages::end_txn::EndTxnRequest;
use protocol::messages::find_coordinator::FindCoordinatorRequest;
use protocol::messages::init_producer_id::InitProducerIdRequest;
use protocol::messages::offset_commit::{
    OffsetCommitRequest, OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use protocol::messages::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
use protocol::{ErrorCode, Request, decode_response, encode_request};
use records::BatchBuilder;
use rustix::process::{Pid, Signal, kill_process};
use serde_json::{Value, json};
use types::{Offset, ProducerEpoch, ProducerId, Timestamp};

use crate::nodes::{self, Node};
use crate::polling::wait_until;

const FAILED: i32 = 1;
const USAGE: i32 = 2;
const REJECTED: i32 = 3;
const PARTIAL: i32 = 4;
const RETRY_TIMEOUT: Duration = Duration::from_secs(60);

/// A plaintext node, and the commands that run against it.
struct TestBroker(Node);

impl TestBroker {
    fn start() -> Self {
        Self::start_with("")
    }

    fn start_with(extra_settings: &str) -> Self {
        let settings = format!(
            "listener.security.protocol.map=CLIENTS:PLAINTEXT\n\
             inter.broker.listener.name=CLIENTS\n\
             group.initial.rebalance.delay.ms=0\n\
             offsets.topic.num.partitions=1\n\
             offsets.topic.replication.factor=1\n\
             transaction.state.log.num.partitions=1\n\
             transaction.state.log.replication.factor=1\n\
             transaction.state.log.min.isr=1\n\
             log.retention.ms=-1\n\
             {extra_settings}"
        );
        Self(Node::start("", &settings))
    }

    /// Starts a command. Arguments are separated by single spaces, and `''` is an empty one.
    fn spawn(&self, arguments: &str) -> Child {
        let mut command = nodes::highwater();
        let arguments = arguments.split(' ').map(|word| word.trim_matches('\''));
        command.args(["-b", &self.0.address]).args(arguments);
        command
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped());
        command.spawn().expect("a process")
    }

    /// Starts a command, and waits until it has printed something.
    fn spawn_until_output(&self, arguments: &str) -> (Child, BufReader<ChildStdout>) {
        let mut child = self.spawn(arguments);
        let mut stdout = BufReader::new(child.stdout.take().expect("piped"));
        assert!(!stdout.fill_buf().expect("output").is_empty());
        (child, stdout)
    }

    /// Creates a topic with one partition and `count` records of 1 kB.
    fn create_filled_topic(&self, topic: &str, count: usize) {
        self.run(&format!("topic create {topic} --partitions 1"));
        self.run_successfully(&format!("produce {topic}"), filler_lines(count, 1000));
    }

    fn run_with_input(&self, arguments: &str, input: impl AsRef<[u8]>) -> Output {
        let mut child = self.spawn(arguments);
        let written = child.stdin.take().expect("piped").write_all(input.as_ref());
        let output = child.wait_with_output().expect("it exits");
        // A command that fails may exit without reading its input.
        assert!(written.is_ok() || !output.status.success());
        output
    }

    /// Runs a command that must succeed, and returns its standard output and standard error.
    #[track_caller]
    fn run_successfully(&self, arguments: &str, input: impl AsRef<[u8]>) -> (String, String) {
        let output = self.run_with_input(arguments, input);
        let stderr = String::from_utf8_lossy(&output.stderr).into_owned();
        assert!(output.status.success(), "{arguments}: {stderr}");
        (String::from_utf8(output.stdout).expect("text"), stderr)
    }

    #[track_caller]
    fn run(&self, arguments: &str) -> String {
        self.run_successfully(arguments, "").0
    }

    #[track_caller]
    fn assert_fails(&self, arguments: &str, input: &str, code: i32, message: &str) {
        let output = self.run_with_input(arguments, input);
        let stderr = String::from_utf8_lossy(&output.stderr);
        assert_eq!(output.status.code(), Some(code), "{arguments}: {stderr}");
        assert!(stderr.contains(message), "{arguments}: {stderr}");
        assert!(output.stdout.is_empty(), "{arguments} printed a result");
    }

    /// Creates a topic with one partition. The record at offset N has the value N, and a timestamp
    /// N hours after 2020-01-01T00:00:00Z.
    fn create_hourly_topic(&self, topic: &str, count: i64) {
        let line = |hour: i64| {
            let timestamp = 1_577_836_800_000 + hour * 3_600_000;
            format!(
                "{}\n",
                json!({"value": hour.to_string(), "timestamp": timestamp})
            )
        };
        self.run(&format!("topic create {topic} --partitions 1"));
        let input: String = (0..count).map(line).collect();
        self.run_successfully(&format!("produce {topic} --input json"), input);
    }

    /// Runs `consume`, and returns the printed values separated by spaces.
    #[track_caller]
    fn consume(&self, arguments: &str) -> String {
        let text = self.run(&format!("consume {arguments}"));
        text.lines().collect::<Vec<_>>().join(" ")
    }

    /// Sends a request that the command line has no command for.
    fn call<R: Request>(&self, version: i16, request: &R) -> R::Response {
        let frame = encode_request(version, 1, None, request).expect("a valid request");
        let body = frame.into_bytes().expect("in memory");
        let length = u32::try_from(body.len()).expect("a small request");
        let mut stream = TcpStream::connect(&self.0.address).expect("it listens");
        stream
            .write_all(&[&length.to_be_bytes(), &body[..]].concat())
            .expect("sent");
        let mut length = [0; 4];
        stream.read_exact(&mut length).expect("a length");
        let mut response = vec![0; u32::from_be_bytes(length) as usize];
        stream.read_exact(&mut response).expect("a response");
        decode_response::<R>(version, response.into())
            .expect("a valid response")
            .1
    }

    /// Repeats a request while the error code that `error_code` extracts is retriable.
    fn call_until_accepted<R: Request>(
        &self,
        version: i16,
        request: &R,
        error_code: fn(&R::Response) -> i16,
    ) -> R::Response {
        let deadline = Instant::now() + RETRY_TIMEOUT;
        loop {
            let response = self.call(version, request);
            let code = ErrorCode::from_code(error_code(&response)).expect("a known code");
            if code == ErrorCode::None {
                return response;
            }
            let is_retriable = code.is_retriable() || code == ErrorCode::ConcurrentTransactions;
            assert!(
                is_retriable && Instant::now() < deadline,
                "{:?}: {code:?}",
                R::KEY
            );
        }
    }

    /// Begins a transaction that writes `value` to `orders-0`. Returns the request that aborts it.
    fn begin_transaction(&self, value: &str) -> EndTxnRequest {
        let find = FindCoordinatorRequest {
            key: value.into(),
            key_type: 1,
            ..Default::default()
        };
        self.call_until_accepted(2, &find, |response| response.error_code);
        let init = InitProducerIdRequest {
            transactional_id: Some(value.into()),
            transaction_timeout_ms: 600_000,
            ..Default::default()
        };
        let producer = self.call_until_accepted(1, &init, |response| response.error_code);
        let add = AddPartitionsToTxnRequest {
            v3_and_below_transactional_id: value.into(),
            v3_and_below_producer_id: producer.producer_id,
            v3_and_below_producer_epoch: producer.producer_epoch,
            v3_and_below_topics: vec![AddPartitionsToTxnTopic {
                name: "orders".into(),
                partitions: vec![0],
            }],
            ..Default::default()
        };
        self.call_until_accepted(3, &add, |response| {
            response.results_by_topic_v3_and_below[0].results_by_partition[0].partition_error_code
        });
        let (id, epoch) = (
            ProducerId(producer.producer_id),
            ProducerEpoch(producer.producer_epoch),
        );
        let mut batch = BatchBuilder::new(Offset(0))
            .producer(id, epoch, 0)
            .transactional();
        batch.append(Timestamp(0), None, Some(value.as_bytes()), &[]);
        let produce = ProduceRequest {
            transactional_id: Some(value.into()),
            acks: -1,
            timeout_ms: 30_000,
            topic_data: vec![TopicProduceData {
                name: "orders".into(),
                partition_data: vec![PartitionProduceData {
                    index: 0,
                    records: Some(batch.build().into()),
                }],
                ..Default::default()
            }],
        };
        self.call_until_accepted(9, &produce, |response| {
            response.responses[0].partition_responses[0].error_code
        });
        EndTxnRequest {
            transactional_id: value.into(),
            producer_id: producer.producer_id,
            producer_epoch: producer.producer_epoch,
            committed: false,
        }
    }
}

fn filler_lines(count: usize, line_bytes: usize) -> String {
    format!("{}\n", "x".repeat(line_bytes)).repeat(count)
}

#[track_caller]
fn assert_exits_with(child: Child, code: i32, message: &str) {
    let output = child.wait_with_output().expect("it exits");
    let stderr = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(code), "{stderr}");
    assert!(stderr.contains(message), "{stderr}");
}
