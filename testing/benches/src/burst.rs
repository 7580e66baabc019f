//! A minimal client that sends bursts of Produce and Fetch requests over a blocking socket.

use std::io::{BufReader, Read, Write};
use std::net::TcpStream;
use std::time::Duration;

use bytes::Bytes;
use conformance::Failure;
use protocol::decode_response;
use protocol::messages::fetch::FetchRequest;
use protocol::messages::produce::ProduceRequest;

use crate::requests::{
    BATCH_BYTES, BATCH_RECORDS, FETCH_BYTES, FETCH_VERSION, PRODUCE_VERSION, encode_frame,
    fetch_request,
};

/// Maximum number of Produce requests in flight.
pub(crate) const MAX_IN_FLIGHT: usize = 5;
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(60);

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum ServerKind {
    /// A broker, whose responses are decoded and checked.
    Broker,
    /// The floor (baseline) server, whose responses have a realistic size but no content.
    Floor,
}

/// A connection that supports pipelined requests.
pub(crate) struct Client {
    stream: TcpStream,
    reader: BufReader<TcpStream>,
}

impl Client {
    pub(crate) fn open(bootstrap: &str) -> Result<Self, Failure> {
        let open = || -> std::io::Result<Self> {
            let stream = TcpStream::connect(bootstrap)?;
            stream.set_nodelay(true)?;
            stream.set_read_timeout(Some(RESPONSE_TIMEOUT))?;
            let reader = BufReader::with_capacity(256 << 10, stream.try_clone()?);
            Ok(Self { stream, reader })
        };
        open().map_err(|error| format!("{bootstrap}: {error}"))
    }

    pub(crate) fn send(&mut self, frame: &[u8]) -> Result<(), Failure> {
        self.stream
            .write_all(frame)
            .map_err(|error| format!("sending: {error}"))
    }

    /// Reads the next response into `buffer`, reusing its allocation.
    pub(crate) fn receive(&mut self, buffer: &mut Vec<u8>) -> Result<(), Failure> {
        let mut receive = || -> std::io::Result<()> {
            let mut length = [0; 4];
            self.reader.read_exact(&mut length)?;
            let length = usize::try_from(i32::from_be_bytes(length)).unwrap_or(0);
            buffer.resize(length, 0);
            self.reader.read_exact(buffer)
        };
        receive().map_err(|error| format!("receiving: {error}"))
    }
}

/// Sends `count` requests, cycling through `frames` with up to [`MAX_IN_FLIGHT`] in flight, and
/// checks every response.
pub(crate) fn produce(
    bootstrap: &str,
    frames: &[Vec<u8>],
    count: usize,
    server_kind: ServerKind,
) -> Result<(), Failure> {
    let mut client = Client::open(bootstrap)?;
    let mut buffer = Vec::new();
    let mut in_flight = 0;
    for frame in frames.iter().cycle().take(count) {
        if in_flight == MAX_IN_FLIGHT {
            client.receive(&mut buffer)?;
            check_produce_response(&buffer, server_kind)?;
            in_flight -= 1;
        }
        client.send(frame)?;
        in_flight += 1;
    }
    for _ in 0..in_flight {
        client.receive(&mut buffer)?;
        check_produce_response(&buffer, server_kind)?;
    }
    Ok(())
}

pub(crate) fn check_produce_response(
    buffer: &[u8],
    server_kind: ServerKind,
) -> Result<(), Failure> {
    if server_kind == ServerKind::Floor {
        return Ok(());
    }
    let buffer = Bytes::copy_from_slice(buffer);
    let (_, response) = decode_response::<ProduceRequest>(PRODUCE_VERSION, buffer)
        .map_err(|error| error.to_string())?;
    let parts = response
        .responses
        .iter()
        .flat_map(|topic| &topic.partition_responses);
    match parts.map(|partition| partition.error_code).max() {
        Some(0) => Ok(()),
        Some(error) => Err(format!("produce error {error}")),
        None => Err("the response has no partition".to_owned()),
    }
}

/// Fetches the first `available` bytes of the topic `passes` times, 1 MiB per request.
pub(crate) fn consume(
    bootstrap: &str,
    topic: &str,
    available: usize,
    passes: usize,
    server_kind: ServerKind,
) -> Result<(), Failure> {
    let mut client = Client::open(bootstrap)?;
    let mut buffer = Vec::new();
    let batches = i64::try_from(FETCH_BYTES / BATCH_BYTES).unwrap_or(0);
    for pass in 0..passes {
        for block in 0..available / FETCH_BYTES {
            let offset = i64::try_from(block).unwrap_or(0) * batches * BATCH_RECORDS;
            client.send(&encode_frame(FETCH_VERSION, &fetch_request(topic, offset))?)?;
            client.receive(&mut buffer)?;
            if buffer.len() < FETCH_BYTES {
                return Err(format!(
                    "fetch at {offset}: the response has only {} bytes",
                    buffer.len()
                ));
            }
            if pass == 0 && server_kind == ServerKind::Broker {
                check_fetch_response(&buffer, offset)?;
            }
        }
    }
    Ok(())
}

fn check_fetch_response(buffer: &[u8], offset: i64) -> Result<(), Failure> {
    let buffer = Bytes::copy_from_slice(buffer);
    let (_, response) = decode_response::<FetchRequest>(FETCH_VERSION, buffer)
        .map_err(|error| error.to_string())?;
    let partition = response
        .responses
        .first()
        .and_then(|topic| topic.partitions.first())
        .ok_or("the response has no partition")?;
    if partition.error_code != 0 {
        return Err(format!("fetch at {offset}: error {}", partition.error_code));
    }
    let records = partition.records.clone().unwrap_or_default();
    let bytes = records.into_bytes().map_err(|error| error.to_string())?;
    let first = records::Batch::parse_first(&bytes).map_err(|error| error.to_string())?;
    if first.header().base_offset.0 == offset && bytes.len() == FETCH_BYTES {
        Ok(())
    } else {
        Err(format!(
            "fetch at {offset}: {} bytes from offset {}",
            bytes.len(),
            first.header().base_offset.0
        ))
    }
}
