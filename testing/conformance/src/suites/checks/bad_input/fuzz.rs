//! Fuzzes the broker over a socket with randomly corrupted requests for every API key and version
//! that it advertises.

use std::collections::BTreeMap;
use std::fs;
use std::io::{Read, Write};
use std::net::TcpStream;
use std::time::Duration;

use protocol::ApiKey;
use protocol::messages::api_versions::ApiVersionsRequest;

use crate::clients::wire::Connection;
use crate::harness::brokers::Broker;
use crate::{Failure, root};

use super::batches;

/// This API is not fuzzed, because a request that is still valid after corruption would remove the
/// broker from the cluster.
const EXCLUDED_API: ApiKey = ApiKey::UnregisterBroker;
/// Number of corrupted requests per API key and version.
const REQUESTS_PER_VERSION: usize = 200;
const MAX_MEMORY_GROWTH_KIB: u64 = 64 << 10;
/// Response timeout. The client abandons a request that the broker delays, and reconnects.
const RESPONSE_TIMEOUT: Duration = Duration::from_millis(20);

/// A small PRNG with a fixed seed, so that every run sends the same requests.
struct Random(u64);

impl Random {
    fn below(&mut self, end: usize) -> usize {
        self.0 = self
            .0
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1_442_695_040_888_963_407);
        usize::try_from(self.0 >> 33).unwrap_or(0) % end.max(1)
    }

    fn byte(&mut self) -> u8 {
        let special = [0, 1, 0x7f, 0x80, 0xff];
        match self.below(3) {
            0 => special[self.below(special.len())],
            _ => u8::try_from(self.below(256)).unwrap_or(0),
        }
    }
}

/// Sends all corrupted requests, then checks that the broker still serves its data and that its
/// memory use has barely grown.
pub(super) fn run(broker: &mut Broker) -> Result<(), Failure> {
    let bootstrap = broker.bootstrap();
    batches::write_canary(broker)?;
    let seeds = load_seed_corpus()?;
    let api_versions = Connection::open(&bootstrap)?.call(0, &ApiVersionsRequest::default())?;
    let process = broker.process_id().ok_or("the broker is not running")?;
    let mut random = Random(4711);
    let mut before = None;
    for api in api_versions.api_keys {
        let Some(key) = ApiKey::from_code(api.api_key).filter(|key| *key != EXCLUDED_API) else {
            continue;
        };
        for version in api.min_version..=api.max_version {
            let Some(bodies) = seeds.get(&(format!("{}Request", key.name()), version)) else {
                continue;
            };
            fuzz_version(&bootstrap, key, version, bodies, &mut random)
                .map_err(|reason| format!("{} v{version}: {reason}", key.name()))?;
        }
        // Take the baseline after the first API key, once buffers, threads and caches are
        // allocated.
        let now = resident_kib(process)?;
        before.get_or_insert(now);
    }
    let grown = resident_kib(process)?.saturating_sub(before.unwrap_or(0));
    if grown > MAX_MEMORY_GROWTH_KIB {
        return Err(format!("the process grew by {grown} KiB"));
    }
    batches::verify_canary(&bootstrap)
}

/// Request bodies by message name and version.
type SeedCorpus = BTreeMap<(String, i16), Vec<Vec<u8>>>;

/// Loads the seed corpus from the golden bytes written by Kafka's serializers.
fn load_seed_corpus() -> Result<SeedCorpus, Failure> {
    let path = root().join("crates/formats/protocol/tests/golden.txt");
    let text = fs::read_to_string(&path).map_err(|error| format!("{}: {error}", path.display()))?;
    let mut seeds = SeedCorpus::new();
    for line in text.lines() {
        let mut words = line.split(' ');
        let (Some(name), Some(version), Some(hex)) = (words.next(), words.next(), words.next())
        else {
            continue;
        };
        let Ok(version) = version.parse() else {
            continue;
        };
        let digits: Vec<u8> = hex
            .bytes()
            .filter_map(|c| char::from(c).to_digit(16))
            .map(|d| u8::try_from(d).unwrap_or(0))
            .collect();
        let bytes = digits
            .chunks(2)
            .map(|pair| pair.iter().fold(0, |byte, digit| byte << 4 | digit))
            .collect();
        seeds
            .entry((name.to_owned(), version))
            .or_default()
            .push(bytes);
    }
    Ok(seeds)
}

fn fuzz_version(
    bootstrap: &str,
    key: ApiKey,
    version: i16,
    bodies: &[Vec<u8>],
    random: &mut Random,
) -> Result<(), Failure> {
    let connect = || -> Result<TcpStream, Failure> {
        let stream =
            TcpStream::connect(bootstrap).map_err(|error| format!("cannot connect: {error}"))?;
        stream
            .set_read_timeout(Some(RESPONSE_TIMEOUT))
            .map_err(|error| error.to_string())?;
        stream
            .set_nodelay(true)
            .map_err(|error| error.to_string())?;
        Ok(stream)
    };
    let mut stream = connect()?;
    for attempt in 0..REQUESTS_PER_VERSION {
        let mut body = bodies[attempt % bodies.len()].clone();
        corrupt(random, &mut body);
        let frame = request_frame(key, version, &body);
        let responded = stream.write_all(&frame).is_ok() && discard_response(&mut stream);
        if !responded {
            stream = connect()?;
        }
    }
    Ok(())
}

fn request_frame(key: ApiKey, version: i16, body: &[u8]) -> Vec<u8> {
    let mut frame = vec![0; 4];
    frame.extend_from_slice(&key.code().to_be_bytes());
    frame.extend_from_slice(&version.to_be_bytes());
    frame.extend_from_slice(&1_i32.to_be_bytes());
    frame.extend_from_slice(&[0, 1, b'm']);
    if key.request_header_version(version) >= 2 {
        frame.push(0);
    }
    frame.extend_from_slice(body);
    let length = u32::try_from(frame.len() - 4).unwrap_or(0);
    frame[..4].copy_from_slice(&length.to_be_bytes());
    frame
}

fn corrupt(random: &mut Random, body: &mut Vec<u8>) {
    for _ in 0..=random.below(3) {
        let at = random.below(body.len());
        let byte = random.byte();
        match random.below(5) {
            0 => body.truncate(at),
            1 => body.insert(at.min(body.len()), byte),
            _ if body.is_empty() => body.push(byte),
            _ => body[at] = byte,
        }
    }
}

/// Reads and discards one response. Returns whether it arrived completely.
fn discard_response(stream: &mut TcpStream) -> bool {
    let mut length = [0; 4];
    if stream.read_exact(&mut length).is_err() {
        return false;
    }
    let mut left = u64::from(u32::from_be_bytes(length));
    let mut buffer = [0; 1 << 14];
    while left > 0 {
        let part = usize::try_from(left)
            .unwrap_or(buffer.len())
            .min(buffer.len());
        match stream.read(&mut buffer[..part]) {
            Ok(read) if read > 0 => left -= read as u64,
            _ => return false,
        }
    }
    true
}

fn resident_kib(process: u32) -> Result<u64, Failure> {
    let path = format!("/proc/{process}/status");
    let status = fs::read_to_string(&path).map_err(|_| "the broker is gone".to_owned())?;
    let line = status.lines().find_map(|line| line.strip_prefix("VmRSS:"));
    let number = line.and_then(|line| line.trim().split(' ').next());
    number
        .and_then(|number| number.parse().ok())
        .ok_or(format!("{path} has no VmRSS"))
}
