//! A follower of the floor server. It fetches from its end position, computes the checksum and
//! appends.

use std::io::{ErrorKind, Read, Write};
use std::net::TcpStream;
use std::path::Path;

use conformance::Failure;

use super::log::Log;
use super::{FETCH_HEADER_BYTES, REPLICATE_API_KEY, REPLICATE_BYTES};
use crate::requests::FETCH_BYTES;

/// Size of the length prefix and the Fetch response header.
const HEADER_BYTES: usize = 4 + FETCH_HEADER_BYTES;

/// Replicates until this process or the leader is killed.
pub(crate) fn run(leader: &str, directory: &str, partitions: usize) -> Result<(), Failure> {
    follow(leader, Path::new(directory), partitions)
        .map_err(|error| format!("a follower of the floor: {error}"))
}

fn follow(leader: &str, directory: &Path, partitions: usize) -> std::io::Result<()> {
    let mut stream = TcpStream::connect(leader)?;
    stream.set_nodelay(true)?;
    let mut log = Log::new(directory, partitions)?;
    let mut generation = 0;
    let mut buffer = vec![0; HEADER_BYTES + partitions * FETCH_BYTES];
    loop {
        stream.write_all(&build_fetch_request(generation, log.end_position))?;
        let bytes = receive(&mut stream, &mut buffer)?;
        let response = buffer.get(..bytes).unwrap_or_default();
        let (head, body) = response.split_at_checked(HEADER_BYTES).unwrap_or_default();
        let leader_generation = head.get(4..).and_then(<[u8]>::first_chunk);
        let leader_generation =
            u32::from_be_bytes(*leader_generation.ok_or(ErrorKind::InvalidData)?);
        if leader_generation == generation {
            std::hint::black_box(crc32c::crc32c(body));
            log.append(body)?;
        } else {
            generation = leader_generation;
            log.clear()?;
        }
    }
}

/// Returns a fetch request, padded to the size of a broker's incremental fetch for one partition.
fn build_fetch_request(generation: u32, position: u64) -> Vec<u8> {
    let length = u32::try_from(REPLICATE_BYTES).unwrap_or(0);
    let mut request = length.to_be_bytes().to_vec();
    request.extend_from_slice(&REPLICATE_API_KEY);
    request.extend_from_slice(&generation.to_be_bytes());
    request.extend_from_slice(&position.to_be_bytes());
    request.resize(4 + REPLICATE_BYTES, 0);
    request
}

/// Reads one complete response and returns its length.
fn receive(stream: &mut TcpStream, buffer: &mut [u8]) -> std::io::Result<usize> {
    let (mut received, mut total) = (0, HEADER_BYTES);
    while received < total {
        match stream.read(buffer.get_mut(received..).unwrap_or_default())? {
            0 => return Err(ErrorKind::UnexpectedEof.into()),
            bytes => received += bytes,
        }
        if let Some(length) = buffer.first_chunk::<4>().filter(|_| received >= 4) {
            total = 4 + u32::from_be_bytes(*length) as usize;
        }
    }
    Ok(total)
}
