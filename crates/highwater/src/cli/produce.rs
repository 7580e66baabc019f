//! `highwater produce`: sends each line of standard input as a record.

mod json;
mod lines;

use std::io;
use std::sync::mpsc::{Receiver, RecvTimeoutError, sync_channel};
use std::thread;
use std::time::Duration;

use client::{Cluster, DeliveryStats, NewRecord, Producer, ProducerOptions};
use protocol::ErrorCode;
use records::Compression;
use serde_json::json;

use self::lines::LineReader;
use super::Failure;
use super::arguments::{Acks, Codec, InputFormat, ProduceCommand};
use super::failure::{FAILED, PARTIAL};
use super::output::{self, Output};
use super::partition_names;
use super::progress::Progress;

/// Time to wait for more input before flushing.
const LINGER: Duration = Duration::from_millis(5);
/// Maximum number of lines per chunk from the reader thread.
const CHUNK_LINES_MAX: usize = 4096;

const JSON_REMEDY: &str = "--input json expects one object per line, as `consume -o json` prints: \
                           {\"key\":\"k\",\"value\":\"v\"}. To send JSON documents as values, \
                           omit --input.";

pub(crate) fn run(
    command: &ProduceCommand,
    cluster: &mut Cluster,
    output: &Output,
) -> Result<(), Failure> {
    check_input_options(command)?;
    let mut producer = open_producer(command, cluster)?;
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

fn check_input_options(command: &ProduceCommand) -> Result<(), Failure> {
    let is_json = command.input == InputFormat::Json;
    if is_json && command.key_separator.is_some() {
        return Err(Failure::usage(
            "--key-separator cannot be used with --input json",
        ));
    }
    if !is_json && command.keep_partitions {
        return Err(Failure::usage("--keep-partitions requires --input json"));
    }
    Ok(())
}

/// Creates the producer, and warns if that created the topic.
fn open_producer<'c>(
    command: &ProduceCommand,
    cluster: &'c mut Cluster,
) -> Result<Producer<'c>, Failure> {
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
    let topic = &command.topic;
    let is_missing = match cluster.find_topic(topic) {
        Ok(_) => false,
        Err(error)
            if !command.no_create && error.code() == Some(ErrorCode::UnknownTopicOrPartition) =>
        {
            true
        }
        Err(error) => return Err(error.into()),
    };
    let producer = Producer::new(cluster, topic, options)?;
    if is_missing {
        output::print_warning(&format!(
            "topic {topic} did not exist and was created. If the name is a typo, see `highwater \
             topic list`; --no-create makes this an error."
        ));
    }
    Ok(producer)
}

fn send_all(
    command: &ProduceCommand,
    producer: &mut Producer<'_>,
    progress: &mut Progress,
) -> Result<(), Failure> {
    let chunks = spawn_reader(command.input);
    let mut sender = LineSender::new(command);
    loop {
        let chunk = match chunks.recv_timeout(LINGER) {
            Ok(chunk) => chunk,
            Err(RecvTimeoutError::Timeout) => {
                producer.flush()?;
                let DeliveryStats { records, bytes } = producer.delivered();
                progress.show(records, bytes);
                match chunks.recv() {
                    Ok(chunk) => chunk,
                    Err(_) => break,
                }
            }
            Err(RecvTimeoutError::Disconnected) => break,
        };
        for line in chunk {
            sender.send_line(producer, line)?;
        }
        let DeliveryStats { records, bytes } = producer.delivered();
        progress.show(records, bytes);
    }
    Ok(producer.flush()?)
}

/// Reads standard input on a separate thread, so that batches can be flushed while input is idle.
/// The thread sends chunks of lines, and stops after the first error.
fn spawn_reader(format: InputFormat) -> Receiver<Vec<io::Result<Vec<u8>>>> {
    let (sender, receiver) = sync_channel(16);
    thread::spawn(move || {
        let input = io::stdin().lock();
        let mut reader = match format {
            InputFormat::Binary => LineReader::binary(input),
            InputFormat::Text | InputFormat::Json => match LineReader::text(input) {
                Ok(reader) => reader,
                Err(error) => return sender.send(vec![Err(error)]),
            },
        };
        let mut chunk = Vec::new();
        while let Some(line) = reader.read_line().transpose() {
            let has_failed = line.is_err();
            chunk.push(line);
            if has_failed {
                break;
            }
            if !reader.has_buffered_line() || chunk.len() >= CHUNK_LINES_MAX {
                // The receiver is dropped only if producing has already failed.
                sender.send(std::mem::take(&mut chunk))?;
            }
        }
        sender.send(chunk)
    });
    receiver
}

/// Converts lines to records, and sends them.
struct LineSender<'c> {
    command: &'c ProduceCommand,
    /// Empty if lines have no key.
    key_separator: Vec<u8>,
    headers: Vec<(&'c [u8], Option<&'c [u8]>)>,
    line_number: u64,
}

impl<'c> LineSender<'c> {
    fn new(command: &'c ProduceCommand) -> Self {
        let separator = command.key_separator.as_deref().unwrap_or_default();
        let headers = command.headers.iter();
        let headers = headers.map(|(key, value)| (key.as_bytes(), Some(value.as_bytes())));
        Self {
            command,
            key_separator: separator.replace("\\t", "\t").into_bytes(),
            headers: headers.collect(),
            line_number: 0,
        }
    }

    fn send_line(
        &mut self,
        producer: &mut Producer<'_>,
        line: io::Result<Vec<u8>>,
    ) -> Result<(), Failure> {
        self.line_number += 1;
        let line = match line {
            Ok(line) => line,
            Err(error) => {
                let remedy = match error.kind() {
                    io::ErrorKind::InvalidData => {
                        "Save the file as UTF-8, or use --input binary to send its bytes unchanged."
                    }
                    _ => "",
                };
                return self.reject_line(producer, &error.to_string(), remedy);
            }
        };
        if self.command.input == InputFormat::Json {
            return self.send_json(producer, &line);
        }
        let (key, value) = self.split_key_value(&line);
        Ok(producer.send(NewRecord {
            partition: self.command.partition,
            timestamp_ms: None,
            key,
            value,
            headers: &self.headers,
        })?)
    }

    fn send_json(&self, producer: &mut Producer<'_>, line: &[u8]) -> Result<(), Failure> {
        if line.trim_ascii().is_empty() {
            return Ok(());
        }
        let record = match json::parse_record(line) {
            Ok(record) => record,
            Err(reason) => return self.reject_line(producer, &reason, JSON_REMEDY),
        };
        let count = producer.partitions();
        let partition = match record.partition {
            _ if !self.command.keep_partitions => self.command.partition,
            Some(partition) if partition < count => Some(partition),
            Some(partition) => {
                let topic = &self.command.topic;
                let reason = partition_names::unknown_partition_error(topic, partition, count);
                let remedy = "Add partitions with `highwater topic alter-partitions`, or omit \
                              --keep-partitions.";
                return self.reject_line(producer, &reason.to_string(), remedy);
            }
            None => {
                let remedy = "Add the field, or omit --keep-partitions.";
                return self.reject_line(producer, "\"partition\" is missing", remedy);
            }
        };
        let headers = record.headers.iter();
        let headers = headers.map(|(key, value)| (key.as_slice(), value.as_deref()));
        let headers: Vec<_> = headers.chain(self.headers.iter().copied()).collect();
        Ok(producer.send(NewRecord {
            partition,
            timestamp_ms: record.timestamp_ms,
            key: record.key.as_deref(),
            value: record.value.as_deref(),
            headers: &headers,
        })?)
    }

    /// Delivers all previous lines and then fails, so that the user can resume at the current line.
    fn reject_line(
        &self,
        producer: &mut Producer<'_>,
        reason: &str,
        remedy: &str,
    ) -> Result<(), Failure> {
        producer.flush()?;
        let message = format!("line {} of the input: {reason}", self.line_number);
        Err(Failure::new(FAILED, message, remedy))
    }

    fn split_key_value<'l>(&self, line: &'l [u8]) -> (Option<&'l [u8]>, Option<&'l [u8]>) {
        let separator = self.key_separator.as_slice();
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
                let is_null = value.is_empty() && self.command.empty_is_null;
                (Some(key), (!is_null).then_some(value))
            }
            None => (None, Some(line)),
        }
    }
}
