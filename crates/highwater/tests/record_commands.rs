//! End-to-end tests of `produce`, `consume` and `group reset-offsets`, and of the messages of
//! related commands, with one node.

mod nodes;

use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::TcpStream;
use std::process::{Child, ChildStdout, Command, Output, Stdio};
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

use nodes::Node;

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
        let mut command = Command::new(env!("CARGO_BIN_EXE_highwater"));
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

#[test]
fn json_output_piped_to_produce_copies_topic_exactly() {
    let broker = TestBroker::start();
    broker.run("topic create source --partitions 3");
    broker.run("topic create copy --partitions 3");
    let headers = json!([
        {"key": "h", "value": "1"},
        {"key": "h", "value": null},
        {"key_hex": "ff", "value_hex": "80"}
    ]);
    let records = [
        json!({"partition": 0, "offset": 0, "timestamp": 9000, "key": "", "value": ""}),
        json!({"partition": 0, "offset": 1, "timestamp": 5, "key": "k", "value": null}),
        json!({"partition": 0, "offset": 2, "timestamp": -1, "key": null, "value": "a\r\n\0ü"}),
        json!({"partition": 2, "offset": 0, "timestamp": 7, "key_hex": "fffe", "value_hex": "0a80",
            "headers": headers}),
    ];
    let input: String = records.iter().map(|record| format!("{record}\n")).collect();
    broker.run_successfully("produce source --input json --keep-partitions", input);
    let dump = broker.run("consume source --until latest -o json");
    broker.run_successfully("produce copy --input json --keep-partitions -z zstd", &dump);

    let parse_line = |line| {
        let mut record: Value = serde_json::from_str(line).expect("JSON");
        record.as_object_mut().expect("an object").remove("topic");
        record
    };
    let copy = broker.run("consume copy --until latest -o json");
    assert_eq!(copy.lines().map(parse_line).collect::<Vec<_>>(), records);

    broker.run("topic create small --partitions 1");
    let keep = "produce small --input json --keep-partitions";
    broker.assert_fails(
        keep,
        &dump,
        PARTIAL,
        "line 4 of the input: topic small has no partition 2",
    );
    assert_eq!(broker.consume("small --until latest -f %o\\n"), "0 1 2");
    broker.run_successfully("produce small --input json", &dump);
}

#[test]
fn produce_decodes_windows_files_unless_input_is_binary() {
    let broker = TestBroker::start();
    broker.run("topic create orders --partitions 1");
    let text = "\u{feff}a\t1\r\nb\t\r\n";
    let utf16: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
    broker.run_successfully(
        "produce orders -k \t --empty-is-null -H h=1 -H h=a=b",
        utf16,
    );
    broker.run_successfully("produce orders -k \t --input binary", text);
    assert_eq!(
        broker.run("consume orders --until latest -f %k|%s|%S|%h;"),
        "a|1|1|h=1,h=a=b;b||-1|h=1,h=a=b;\u{feff}a|1\r|2|;b|\r|1|;"
    );
}

#[test]
fn consume_prints_ranges_of_offsets_and_times() {
    let broker = TestBroker::start();
    broker.create_hourly_topic("orders", 6);
    broker.run_successfully("produce orders", "recent\n");
    for (range, values) in [
        ("--offset 2 --until 4", "2 3"),
        ("--offset 2 --until 2", ""),
        ("--until -5", "0 1"),
        (
            "--offset 2020-01-01T03:00:00+02:00 --until 2020-01-01T03:00:00Z",
            "1 2",
        ),
        (
            "--offset @1577854800s --until 2999-01-01T00:00:00Z",
            "5 recent",
        ),
        ("--offset -1d --exit-at-end", "recent"),
        ("--offset 4 --until -1d", "4 5"),
        ("--offset 7 --exit-at-end", ""),
    ] {
        assert_eq!(
            broker.consume(&format!("orders {range}")),
            values,
            "{range}"
        );
    }
    broker.assert_fails(
        "consume orders --offset 3 --until 2",
        "",
        USAGE,
        "before --offset",
    );
}

#[test]
fn offset_out_of_range_is_rejected_with_valid_range() {
    let broker = TestBroker::start();
    broker.create_hourly_topic("orders", 6);
    assert_eq!(broker.consume("orders --group billing --until 1"), "0");
    let delete = DeleteRecordsRequest {
        topics: vec![DeleteRecordsTopic {
            name: "orders".into(),
            partitions: vec![DeleteRecordsPartition {
                partition_index: 0,
                offset: 3,
            }],
        }],
        timeout_ms: 30_000,
    };
    broker.call_until_accepted(1, &delete, |response| {
        response.topics[0].partitions[0].error_code
    });
    for command in [
        "consume orders --exit-at-end --offset 7",
        "consume orders --exit-at-end --offset 7 --group other",
        "group reset-offsets billing --topic orders --to 7",
        "group reset-offsets billing --topic orders --to 2 --dry-run",
        "group reset-offsets billing --topic orders --shift-by 6",
    ] {
        broker.assert_fails(command, "", REJECTED, "orders-0: valid offsets are 3 to 6");
    }
    assert_eq!(broker.consume("orders --offset 0 --exit-at-end"), "3 4 5");
    let (values, warning) = broker.run_successfully("consume orders --offset 2 -e", "");
    assert_eq!(values, "3\n4\n5\n");
    assert!(warning.contains("valid offsets are 3 to 6"), "{warning}");
    let (values, warning) = broker.run_successfully("consume orders -g billing --until 5", "");
    assert_eq!(values, "3\n4\n");
    assert!(
        warning.contains("offset 1 is out of range for orders-0"),
        "{warning}"
    );
}

#[test]
fn read_committed_skips_aborted_and_stops_at_open_transactions() {
    let broker = TestBroker::start();
    broker.run("topic create orders --partitions 1");
    let abort = broker.begin_transaction("aborted");
    let commit = EndTxnRequest {
        committed: true,
        ..broker.begin_transaction("committed")
    };
    broker.run_successfully("produce orders", "plain\n");
    assert_eq!(
        broker.consume("orders --read-committed --from-beginning -e"),
        ""
    );
    assert_eq!(broker.consume("orders --read-committed --until 3"), "");
    for request in [abort, commit] {
        broker.call_until_accepted(3, &request, |response| response.error_code);
    }
    // The markers are written after the responses. `--max` waits for them.
    let committed = "orders --read-committed --from-beginning";
    assert_eq!(
        broker.consume(&format!("{committed} --max 2")),
        "committed plain"
    );
    broker.begin_transaction("open");
    broker.run_successfully("produce orders", "late\n");
    assert_eq!(
        broker.consume(&format!("{committed} -e")),
        "committed plain"
    );
    assert_eq!(
        broker.consume("orders --from-beginning -e"),
        "aborted committed plain open late"
    );
}

#[test]
fn group_consumes_and_resets_several_topics() {
    let broker = TestBroker::start();
    broker.create_hourly_topic("a", 3);
    broker.create_hourly_topic("b", 4);
    let consume = |options| broker.consume(&format!("a b a -f %t%s\\n {options}"));
    assert_eq!(consume("--offset -1 -e"), "a2 b3");
    assert_eq!(consume("-g billing --until 2"), "a0 a1 b0 b1");
    assert_eq!(consume("-g billing --until 1"), "");
    assert_eq!(consume("-g billing -e"), "a2 b2 b3");

    broker.run("group reset-offsets billing --all-topics --to 2020-01-01T01:30:00Z");
    broker.run("group reset-offsets billing --topic b --shift-by -1");
    broker.run("group reset-offsets billing --topic a --topic b --to earliest --dry-run");
    // Offset 4 exists only in `b`, so neither topic is reset.
    broker.assert_fails(
        "group reset-offsets billing --all-topics --to 4",
        "",
        REJECTED,
        "a-0",
    );
    assert_eq!(consume("-g billing -e"), "a2 b1 b2 b3");
}

#[test]
fn reset_of_active_group_is_rejected() {
    let broker = TestBroker::start();
    broker.create_hourly_topic("orders", 1);
    let mut member = broker.spawn("consume orders -g billing --from-beginning --max 2");
    let mut printed = BufReader::new(member.stdout.take().expect("piped"));
    printed
        .read_line(&mut String::new())
        .expect("the first record");
    let reset = "group reset-offsets billing --topic orders --to earliest";
    broker.assert_fails(reset, "", REJECTED, "has 1 active member");
    broker.run_successfully("produce orders", "last\n");
    assert!(member.wait().expect("it exits").success());
    broker.run(reset);
}

#[test]
fn unknown_topic_or_group_is_never_created_silently() {
    let broker = TestBroker::start();
    broker.assert_fails(
        "produce odrers --no-create",
        "x\n",
        REJECTED,
        "no such topic",
    );
    assert!(!broker.run("topic list").contains("odrers"));
    let stderr_of = |arguments| broker.run_successfully(arguments, "").1;
    assert!(stderr_of("produce odrers").contains("warning: topic odrers did not exist"));
    assert_eq!(stderr_of("produce odrers"), "");

    let reset = "group reset-offsets biling --topic odrers --to latest";
    broker.assert_fails(&format!("{reset} --no-create"), "", REJECTED, "biling");
    assert!(!broker.run("group list").contains("biling"));
    assert!(stderr_of(reset).contains("warning: group \"biling\" did not exist"));
    assert_eq!(stderr_of(reset), "");
    assert!(stderr_of("consume odrers -g new -e").contains("warning: group \"new\" does not"));
    assert_eq!(stderr_of("consume odrers -g new -e"), "");
}

#[test]
fn topic_creation_without_describe_configs_reports_only_known_numbers() {
    let broker = TestBroker::start_with(
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\n\
         allow.everyone.if.no.acl.found=true",
    );
    broker.run("acl add ANONYMOUS create topic:pay- --prefixed");
    // The broker may apply the ACL after the controller has responded.
    while !broker.run("acl list").contains("pay-") {}
    assert_eq!(
        broker.run("topic create pay-in -p 2"),
        "topic pay-in created: 2 partitions\n"
    );
    let created = broker.run("topic create pay-out -o json");
    let created: Value = serde_json::from_str(&created).expect("JSON");
    assert_eq!(created["partitions"], -1);
    assert_eq!(created["replication_factor"], -1);
}

#[test]
fn reassignment_dry_run_rejects_unregistered_broker() {
    let broker = TestBroker::start();
    broker.run("topic create orders --partitions 1");
    let reassign = "topic reassign orders-0 --replicas 1,9 --dry-run";
    broker.assert_fails(reassign, "", REJECTED, "broker 9, which is not registered");
}

#[test]
fn health_names_topics_with_one_replica() {
    let broker = TestBroker::start();
    broker.run("topic create orders --partitions 1");
    let report = broker.run_with_input("cluster health", "").stdout;
    let report = String::from_utf8_lossy(&report);
    assert!(
        report.contains("Topics with only one replica: orders\n"),
        "{report}"
    );
}

#[test]
fn input_without_byte_order_mark_is_sent_unchanged_with_one_warning() {
    let broker = TestBroker::start();
    for (topic, input) in [("a", "1\0A\0x\0y\0\n2\0B\0x\0y\0\n"), ("b", "1\0\n\0\n")] {
        broker.run(&format!("topic create {topic} --partitions 1"));
        let (_, warnings) = broker.run_successfully(&format!("produce {topic}"), input);
        assert_eq!(broker.run(&format!("consume {topic} --until end")), input);
        assert_eq!(warnings.matches("iconv").count(), 1, "{warnings}");
    }
}

#[test]
fn utf16_file_with_appended_utf8_is_rejected() {
    let broker = TestBroker::start();
    let output = broker.run_with_input("produce orders", b"\xff\xfea\0\n\0two\nthree\n");
    let stderr = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(PARTIAL), "{stderr}");
    assert!(stderr.contains("line 2 of the input"), "{stderr}");
    assert!(stderr.contains("1 record was acknowledged"), "{stderr}");
}

#[test]
fn key_separator_has_no_escapes() {
    let broker = TestBroker::start();
    broker.run("topic create orders --partitions 1");
    let (_, warning) = broker.run_successfully("produce orders -k \\t", "a\\tb\nc\td\n");
    assert_eq!(broker.consume("orders --until end -f %k|%s;"), "a|b;|c\td;");
    assert!(warning.contains("line 2 contains a tab"), "{warning}");
}

#[test]
fn duplicate_json_field_is_rejected() {
    let broker = TestBroker::start();
    for line in [
        r#"{"value":"a","value":null}"#,
        r#"{"value":"a","headers":[{"key":"h","key":"i"}]}"#,
    ] {
        broker.assert_fails("produce orders -i json", line, FAILED, "duplicate field");
    }
}

#[test]
fn produce_warns_once_about_timestamps_that_retention_would_delete() {
    let broker = TestBroker::start();
    broker.run("topic create brief --partitions 1 --config retention.ms=3600000");
    broker.run("topic create kept --partitions 1");
    let produce = |arguments: &str, timestamp: i64| {
        let input = format!("{}\n", json!({"value": "a", "timestamp": timestamp})).repeat(2);
        let command = format!("produce -i json {arguments}");
        broker.run_successfully(&command, input).1
    };
    let warnings = produce("brief", 1_577_836_800_000);
    assert_eq!(warnings.matches("--no-timestamps").count(), 1, "{warnings}");
    assert_eq!(produce("kept", 1_577_836_800_000), "");
    assert!(produce("kept", 1_577_836_800).contains("seconds"));
    assert_eq!(produce("brief --no-timestamps", 1_577_836_800_000), "");
    assert_eq!(broker.consume("brief --offset -1h -e"), "a a");
}

#[test]
fn produce_stops_at_oversized_record_and_reports_its_line() {
    let broker = TestBroker::start();
    broker.run("topic create orders --partitions 1");
    let input = format!("a\nb\n{}c\n", filler_lines(1, 2_000_000));
    broker.assert_fails("produce orders --acks 1", &input, PARTIAL, "line 3 of");
    assert_eq!(broker.consume("orders --until latest"), "a b");
}

#[test]
fn failed_produce_counts_records_that_were_in_flight() {
    let broker = TestBroker::start();
    broker.run("topic create orders --partitions 2 --config max.message.bytes=500");
    let line = |partition, bytes| json!({"partition": partition, "value": "x".repeat(bytes)});
    let input = format!("{}\n{}\n", line(0, 1000), line(1, 1));
    let message = "1 record was acknowledged before the failure, not necessarily";
    let produce = "produce orders -i json --keep-partitions";
    broker.assert_fails(produce, &input, PARTIAL, message);
    assert_eq!(broker.consume("orders --until latest"), "x");
}

#[test]
fn start_offset_beyond_some_partitions_only_warns() {
    let broker = TestBroker::start();
    broker.run("topic create orders --partitions 2");
    assert_eq!(broker.consume("orders --offset 1 -e"), "");
    broker.run_successfully("produce orders -p 0", "a\nb\n");
    let (values, warning) = broker.run_successfully("consume orders --offset 1 -e", "");
    assert_eq!(values, "b\n");
    assert!(warning.contains("out of range for orders-1"), "{warning}");
    broker.assert_fails("consume orders --offset 3 -e", "", REJECTED, "orders-0");
}

#[test]
fn stop_offset_is_limited_to_end_of_each_partition() {
    let broker = TestBroker::start();
    broker.create_hourly_topic("a", 1);
    broker.create_hourly_topic("b", 3);
    assert_eq!(broker.consume("a b --until 2"), "0 0 1");
}

#[test]
fn range_that_ends_at_earliest_is_rejected() {
    let broker = TestBroker::start();
    broker.create_hourly_topic("orders", 2);
    for range in ["--offset latest --until earliest", "--offset 1 --until 0"] {
        let command = format!("consume orders {range}");
        broker.assert_fails(&command, "", USAGE, "before --offset");
    }
}

#[test]
fn positions_of_previous_release_are_accepted() {
    let broker = TestBroker::start();
    broker.create_hourly_topic("orders", 2);
    assert_eq!(broker.consume("orders --offset @9999999999999999 -e"), "");
    assert_eq!(broker.consume("orders --offset +1 -e"), "1");
}

#[test]
fn timestamps_may_omit_seconds_and_colon_in_time_zone() {
    let broker = TestBroker::start();
    broker.create_hourly_topic("orders", 4);
    let range = "--offset 2020-01-01T02:00:00+0100 --until 2020-01-01T03:00Z";
    assert_eq!(broker.consume(&format!("orders {range}")), "1 2");
}

#[test]
fn time_range_selects_records_that_are_out_of_order() {
    let broker = TestBroker::start();
    broker.run("topic create orders --partitions 1");
    let line = |time: i64| format!("{}\n", json!({"value": "", "timestamp": time}));
    let input = [90, 20, 10, 40, 30].map(line).concat();
    broker.run_successfully("produce orders -i json", input);
    let timestamps = |range| broker.consume(&format!("orders -f %T\\n {range}"));
    assert_eq!(timestamps("--until @40"), "20 10 30");
    assert_eq!(timestamps("--offset @20 --until @40"), "20 30");
    // A group cannot skip a record without committing past it.
    assert_eq!(timestamps("--until @40 -g billing"), "");
    assert_eq!(timestamps("--until latest -g billing"), "90 20 10 40 30");
}

#[test]
fn range_fails_if_topic_is_recreated() {
    let broker = TestBroker::start();
    broker.create_filled_topic("orders", 3000);
    let (child, stdout) = broker.spawn_until_output("consume orders --until end --timeout 10");
    broker.run("topic delete orders");
    broker.create_filled_topic("orders", 1);
    assert!(stdout.lines().count() < 3000);
    assert_exits_with(child, REJECTED, "truncated or recreated");
}

#[test]
fn interrupted_range_is_reported_as_incomplete() {
    let broker = TestBroker::start();
    broker.create_filled_topic("orders", 500);
    let (child, _stdout) = broker.spawn_until_output("consume orders --until latest");
    kill_process(Pid::from_child(&child), Signal::TERM).expect("a running process");
    assert_exits_with(child, PARTIAL, "incomplete");

    let (child, stdout) = broker.spawn_until_output("consume orders --until latest");
    drop(stdout);
    assert_exits_with(child, 0, "");
    assert_eq!(broker.consume("orders --until latest -n 1 -f %o"), "0");
}

#[test]
fn range_resets_committed_offset_beyond_end() {
    let broker = TestBroker::start();
    broker.create_hourly_topic("orders", 2);
    broker.run("group reset-offsets billing --topic orders --to 0");
    let commit = OffsetCommitRequest {
        group_id: "billing".into(),
        generation_id_or_member_epoch: -1,
        topics: vec![OffsetCommitRequestTopic {
            name: "orders".into(),
            partitions: vec![OffsetCommitRequestPartition {
                committed_offset: 1000,
                ..Default::default()
            }],
            ..Default::default()
        }],
        ..Default::default()
    };
    broker.call_until_accepted(8, &commit, |response| {
        response.topics[0].partitions[0].error_code
    });
    let (values, warning) = broker.run_successfully("consume orders -g billing --until end", "");
    assert_eq!(values, "0\n1\n");
    assert!(warning.contains("offset 1000 is out of range"), "{warning}");
}

#[test]
fn compressed_backlog_is_not_decompressed_at_once() {
    let broker = TestBroker::start();
    broker.run("topic create orders --partitions 1");
    broker.run_successfully("produce orders -z zstd", filler_lines(200, 1_000_000));
    let (mut child, _stdout) = broker.spawn_until_output("consume orders --offset 0 -f %o\\n");
    let status = std::fs::read_to_string(format!("/proc/{}/status", child.id()));
    child.kill().expect("a running process");
    child.wait().expect("it exits");
    let status = status.expect("the process status");
    let mut words = status.split_whitespace();
    let peak_kib = words.find(|word| *word == "VmHWM:").and(words.next());
    let peak_kib: u64 = peak_kib.expect("a peak size").parse().expect("a number");
    assert!(peak_kib < 150_000, "{peak_kib} KiB");
}

#[test]
fn backlog_of_one_topic_does_not_starve_another() {
    let broker = TestBroker::start();
    // One record from each partition fills a fetch response.
    broker.run("topic create busy --partitions 16");
    for partition in 0..16 {
        let produce = format!("produce busy -p {partition}");
        broker.run_successfully(&produce, filler_lines(2, 1_000_000));
    }
    broker.run_successfully("produce quiet", filler_lines(1, 1_000_000));
    let topics = broker.run("consume busy quiet --until latest -f %t\\n");
    assert_eq!(topics.lines().position(|topic| topic == "quiet"), Some(16));
    assert_eq!(topics.lines().count(), 33);
}

#[test]
fn commit_is_retried_while_coordinator_restarts() {
    let port = nodes::free_port();
    let mut broker = TestBroker::start_with(&format!("listeners=CLIENTS://127.0.0.1:{port}"));
    // The records fit in one fetch response, but not in the pipe.
    broker.create_filled_topic("orders", 500);
    let consume = "consume orders -g billing --until latest";
    let (child, stdout) = broker.spawn_until_output(consume);
    broker.0.kill();
    // Depending on when its next commit is due, the member may pause until the node is back.
    let reader = std::thread::spawn(move || stdout.lines().count());
    broker.0.restart();
    assert_eq!(reader.join().expect("the output"), 500);
    assert_exits_with(child, 0, "");
    assert_eq!(broker.run(consume), "");
}

#[test]
fn offline_partition_is_reported_after_others_are_read() {
    let port = nodes::free_port();
    let quorum = format!(
        "listener.security.protocol.map=CLIENTS:PLAINTEXT,CONTROLLER:PLAINTEXT\n\
         controller.listener.names=CONTROLLER\n\
         controller.quorum.voters=1@127.0.0.1:{port}\n"
    );
    let broker = TestBroker::start_with(&format!(
        "{quorum}process.roles=broker,controller\n\
         listeners=CLIENTS://127.0.0.1:0,CONTROLLER://127.0.0.1:{port}"
    ));
    broker.create_hourly_topic("online", 2);
    broker.run("group reset-offsets billing --topic online --to 0");
    let second = TestBroker::start_with(&format!("{quorum}process.roles=broker\nnode.id=2"));
    broker.run("topic create split --partitions 2 --replication-factor 1");
    broker.run("group reset-offsets billing --topic split --to 0");
    second.0.stop(Signal::TERM);
    while !broker.run("topic list").contains("without a leader") {}
    let output = broker.run_with_input("consume online split -g billing --timeout 1", "");
    let stderr = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.stdout, b"0\n1\n", "{stderr}");
    assert_eq!(output.status.code(), Some(FAILED), "{stderr}");
    assert!(stderr.contains("LEADER_NOT_AVAILABLE"), "{stderr}");
}

#[test]
fn reset_of_all_topics_selects_only_committed_partitions() {
    let broker = TestBroker::start();
    broker.run("topic create orders --partitions 2");
    broker.run_successfully("produce orders -p 0", "a\n");
    broker.run("group reset-offsets billing --topic orders -p 0 --to 0");
    let shift = "group reset-offsets billing --all-topics --shift-by 1";
    assert_eq!(broker.run(shift).matches("orders").count(), 1);
    broker.assert_fails(shift, "", REJECTED, "Use a smaller --shift-by");
}

#[test]
fn offsets_of_empty_group_id_can_be_reset() {
    let broker = TestBroker::start();
    broker.create_hourly_topic("orders", 1);
    let table = broker.run("group reset-offsets '' --topic orders --to latest");
    assert!(table.ends_with(" 1\n"), "{table}");
}

#[test]
fn explain_rejects_topic_with_several_partitions() {
    let broker = TestBroker::start();
    broker.run("topic create orders --partitions 2");
    broker.assert_fails("explain orders", "", REJECTED, "specify one");
}
