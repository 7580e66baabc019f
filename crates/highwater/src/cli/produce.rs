//! `highwater produce`: sends each line of standard input as a record.

use std::io::{self, BufRead as _, BufReader};
use std::sync::mpsc::{Receiver, RecvTimeoutError, sync_channel};
use std::thread;
use std::time::Duration;

use client::{Cluster, DeliveryStats, Producer, ProducerOptions};
use records::Compression;
use serde_json::json;

use super::Failure;
use super::arguments::{Acks, Codec, ProduceCommand};
use super::failure::PARTIAL;
use super::output::Output;
use super::partition_names;
use super::progress::Progress;

/// Time to wait for more input before flushing.
const LINGER: Duration = Duration::from_millis(5);
/// Maximum number of lines per chunk from the reader thread.
const CHUNK_LINES_MAX: usize = 4096;

pub(crate) fn run(
    command: &ProduceCommand,
    cluster: &mut Cluster,
    output: &Output,
) -> Result<(), Failure> {
    let options = ProducerOptions {
        acks: match command.acks {
            Acks::All => -1,
            Acks::Leader => 1,
            Acks::None => 0,
        },
        compression: match command.compression {
            Codec::None => Compression::None,
            Codec::Gzip => Compression::Gzip,
            Codec::Snappy => Compression::Snappy,
            Codec::Lz4 => Compression::Lz4,
            Codec::Zstd => Compression::Zstd,
        },
        batch_bytes: usize::try_from(command.batch_bytes).unwrap_or(usize::MAX),
        delivery_timeout: Duration::from_secs_f64(command.delivery_timeout),
    };
    let mut producer = Producer::new(cluster, &command.topic, options)?;
    let partitions = producer.partitions();
    if let Some(partition) = command
        .partition
        .filter(|&partition| partition >= partitions)
    {
        return Err(partition_names::unknown_partition_error(
            &command.topic,
            partition,
            partitions,
        ));
    }
    let mut progress = Progress::new("sent");
    let outcome = send_all(command, &mut producer, &mut progress);
    let DeliveryStats { records, bytes } = producer.delivered();
    progress.finish(records, bytes);
    if let Err(failure) = outcome {
        let done = format!("{records} records were acknowledged before the failure");
        return Err(if records > 0 {
            failure.with_progress(PARTIAL, &done)
        } else {
            failure
        });
    }
    match output.is_json() {
        true => {
            output.print_json(&json!({"topic": command.topic, "records": records, "bytes": bytes}))
        }
        false => Ok(()),
    }
}

fn send_all(
    command: &ProduceCommand,
    producer: &mut Producer<'_>,
    progress: &mut Progress,
) -> Result<(), Failure> {
    let lines = read_lines();
    loop {
        let chunk = match lines.recv_timeout(LINGER) {
            Ok(chunk) => chunk?,
            Err(RecvTimeoutError::Timeout) => {
                producer.flush()?;
                let DeliveryStats { records, bytes } = producer.delivered();
                progress.show(records, bytes);
                match lines.recv() {
                    Ok(chunk) => chunk?,
                    Err(_) => break,
                }
            }
            Err(RecvTimeoutError::Disconnected) => break,
        };
        for line in chunk {
            let (key, value) = split_key_value(&line, command);
            producer.send(command.partition, key, value)?;
        }
        let DeliveryStats { records, bytes } = producer.delivered();
        progress.show(records, bytes);
    }
    Ok(producer.flush()?)
}

/// Reads standard input on a separate thread, so that batches can be flushed while input is idle.
fn read_lines() -> Receiver<io::Result<Vec<Vec<u8>>>> {
    let (sender, receiver) = sync_channel(16);
    thread::spawn(move || {
        let mut input = BufReader::with_capacity(256 << 10, io::stdin());
        let mut chunk = Vec::new();
        loop {
            let mut line = Vec::new();
            let has_more = match input.read_until(b'\n', &mut line) {
                Ok(0) => false,
                Ok(_) => {
                    if line.last() == Some(&b'\n') {
                        line.pop();
                    }
                    chunk.push(line);
                    true
                }
                Err(error) => {
                    // The receiver is dropped only if producing has already failed.
                    let _ = sender.send(Err(error));
                    return;
                }
            };
            let is_complete =
                !has_more || input.buffer().is_empty() || chunk.len() >= CHUNK_LINES_MAX;
            if is_complete && sender.send(Ok(std::mem::take(&mut chunk))).is_err() {
                return;
            }
            if !has_more {
                return;
            }
        }
    });
    receiver
}

fn split_key_value<'l>(
    line: &'l [u8],
    command: &ProduceCommand,
) -> (Option<&'l [u8]>, Option<&'l [u8]>) {
    let separator = command
        .key_separator
        .as_deref()
        .unwrap_or_default()
        .as_bytes();
    let position = match separator.is_empty() {
        true => None,
        false => line
            .windows(separator.len())
            .position(|window| window == separator),
    };
    match position {
        Some(position) => {
            let (key, rest) = line.split_at(position);
            let value = rest.get(separator.len()..).unwrap_or_default();
            (
                Some(key),
                (!value.is_empty() || !command.empty_is_null).then_some(value),
            )
        }
        None => (None, Some(line)),
    }
}
