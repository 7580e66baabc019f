//! Tests a node that has more partitions than available file descriptors.

use std::collections::BTreeSet;
use std::io::{Read as _, Write as _};
use std::net::TcpStream;

use crate::nodes::{Node, free_port};
use crate::polling::wait_until;
use protocol::messages::fetch::{FetchPartition, FetchRequest, FetchTopic};
use protocol::messages::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
use protocol::{Request, decode_response, encode_request};
use records::{BatchBuilder, HEADER_LEN};
use types::{Offset, Timestamp};

const PARTITIONS: i32 = 400;
const OPEN_FILES: u64 = 200;
/// The last version of Produce and Fetch that identifies topics by name.
const VERSION: i16 = 12;

fn call<R: Request>(node: &Node, request: &R) -> R::Response {
    read_response::<R>(send(node, request))
}

/// Sends a request and reads only the length of the response.
fn send<R: Request>(node: &Node, request: &R) -> (TcpStream, u32) {
    let frame = encode_request(VERSION, 1, None, request).expect("a frame");
    let bytes = frame.into_bytes().expect("in memory");
    let mut length = u32::try_from(bytes.len()).expect("a length").to_be_bytes();
    let mut stream = TcpStream::connect(&node.address).expect("a connection");
    stream
        .write_all(&[&length, &bytes[..]].concat())
        .expect("sent");
    stream.read_exact(&mut length).expect("a response");
    (stream, u32::from_be_bytes(length))
}

fn read_response<R: Request>((mut stream, length): (TcpStream, u32)) -> R::Response {
    let mut response = vec![0; usize::try_from(length).expect("a length")];
    stream.read_exact(&mut response).expect("a response");
    decode_response::<R>(VERSION, response.into())
        .expect("valid")
        .1
}

fn node_with_partitions() -> Node {
    let dir = tempfile::tempdir().expect("a directory");
    let address = format!("127.0.0.1:{}", free_port());
    let settings = format!(
        "node.id=1\n\
         listeners=PLAINTEXT://{address}\n\
         log.dirs={}/data\n\
         highwater.open.files.max=64\n\
         num.io.threads=2\n\
         socket.send.buffer.bytes=32768\n",
        dir.path().display()
    );
    std::fs::write(dir.path().join("server.properties"), settings).expect("written");
    let mut node = Node::run_in(dir);
    node.wait_for("is ready for clients");
    node.address = address;
    let create = [
        "topic",
        "create",
        "many",
        "--partitions",
        &PARTITIONS.to_string(),
    ];
    node.run("", &create).expect("a topic");
    let all = fetch_request(&(0..PARTITIONS).collect());
    let leads_all = || {
        let partitions = call(&node, &all).responses.remove(0).partitions;
        partitions.iter().all(|it| it.error_code == 0)
    };
    wait_until("the node leads all partitions", leads_all);
    node
}

fn fetch_request(partitions: &BTreeSet<i32>) -> FetchRequest {
    let from_start = |partition: &i32| FetchPartition {
        partition: *partition,
        partition_max_bytes: 1 << 20,
        ..FetchPartition::default()
    };
    FetchRequest {
        topics: vec![FetchTopic {
            topic: "many".into(),
            partitions: partitions.iter().map(from_start).collect(),
            ..FetchTopic::default()
        }],
        ..FetchRequest::default()
    }
}

/// Writes one batch to every partition, and returns the bytes of its record.
fn write_to_all_partitions(node: &Node, value_bytes: usize) -> Vec<u8> {
    let mut builder = BatchBuilder::new(Offset::ZERO);
    builder.append(Timestamp::NONE, None, Some(&vec![7; value_bytes]), &[]);
    let batch = builder.build();
    let data = |index| PartitionProduceData {
        index,
        records: Some(batch.clone().into()),
    };
    let produce = ProduceRequest {
        acks: 1,
        timeout_ms: 60_000,
        topic_data: vec![TopicProduceData {
            name: "many".into(),
            partition_data: (0..PARTITIONS).map(data).collect(),
            ..TopicProduceData::default()
        }],
        ..ProduceRequest::default()
    };
    let written = call(node, &produce).responses.remove(0).partition_responses;
    assert_eq!(written.iter().find(|it| it.error_code != 0), None);
    batch[HEADER_LEN..].to_vec()
}

#[test]
fn fetch_of_all_partitions_does_not_exhaust_file_descriptors() {
    let node = node_with_partitions();
    let record = write_to_all_partitions(&node, 5000);
    node.limit_open_files(OPEN_FILES);
    let mut remaining: BTreeSet<i32> = (0..PARTITIONS).collect();
    // Two fetches are needed: the records total 2 MB, and a response copies at most 1 MiB.
    for is_last in [false, true] {
        for read in call(&node, &fetch_request(&remaining))
            .responses
            .remove(0)
            .partitions
        {
            assert_eq!(read.error_code, 0, "partition {}", read.partition_index);
            let bytes = read
                .records
                .unwrap_or_default()
                .into_bytes()
                .expect("in memory");
            if bytes.ends_with(&record) {
                remaining.remove(&read.partition_index);
            }
        }
        assert_eq!(remaining.is_empty(), is_last, "{remaining:?}");
    }
}

#[test]
fn stalled_consumers_do_not_exhaust_file_descriptors() {
    let node = node_with_partitions();
    let record = write_to_all_partitions(&node, 80_000);
    let fetch_eight = |first| send(&node, &fetch_request(&(first..first + 8).collect()));
    let stalled: Vec<_> = (0..PARTITIONS).step_by(8).map(fetch_eight).collect();
    let open = node.open_files();
    assert!(open < OPEN_FILES, "{open} files are open");
    for response in stalled {
        let partitions = read_response::<FetchRequest>(response)
            .responses
            .remove(0)
            .partitions;
        assert_eq!(partitions.len(), 8);
        for read in partitions {
            let bytes = read.records.unwrap_or_default().into_bytes();
            assert!(bytes.expect("in memory").ends_with(&record));
        }
    }
}
