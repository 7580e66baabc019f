//! `highwater produce`: sends each line of standard input as a record.

mod json;
mod lines;
mod timestamps;

use std::io;
use std::sync::mpsc::{Receiver, RecvTimeoutError, sync_channel};
use std::thread;
use std::time::Duration;

use client::{Cluster, DeliveryStats, NewRecord, Producer, ProducerOptions};
use protocol::ErrorCode;
use records::Compression;
use views::records::ProduceSummary;

use self::lines::LineReader;
use self::timestamps::TimestampCheck;
use super::arguments::{Acks, Codec, InputFormat, ProduceCommand};
use super::failure::{FAILED, PARTIAL, REJECTED};
use super::output::{self, Output};
use super::progress::Progress;
use super::{Failure, partition_names};

/// Time to wait for more input before flushing.
const LINGER: Duration = Duration::from_millis(5);
/// Maximum number of lines per chunk from the reader thread.
const CHUNK_LINES_MAX: usize = 4096;

const JSON_REMEDY: &str = "--input json expects one object per line, as `consume -o json` prints: \
                           {\"key\":\"k\",\"value\":\"v\"}. To send JSON documents as values, \
                           omit --input.";
const UTF16_CONVERTED: &str = "the input starts with a UTF-16 byte order mark and is converted to \
                               UTF-8; --input binary sends it unchanged";
const UTF16_SUSPECTED: &str = "the input looks like UTF-16 or binary data and is not converted. \
                               Convert UTF-16 with `iconv -f UTF-16LE -t UTF-8`, or use --input \
                               binary to suppress this warning.";

pub(crate) fn run(
    command: &ProduceCommand,
    cluster: &mut Cluster,
    output: &Output,
) -> Result<(), Failure> {
    check_input_options(command)?;
    let headers = command.headers.iter();
    let headers = headers.map(|(key, value)| (key.as_bytes(), Some(value.as_bytes())));
    let headers: Vec<_> = headers.collect();
    let mut sender = LineSender::new(command, &headers, cluster);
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
    let outcome = send_all(&mut sender, &mut producer, &mut progress);
    let DeliveryStats { records, bytes } = producer.delivered();
    progress.finish(records, bytes);
    if let Err(failure) = outcome {
        let noun = if records == 1 {
            "record was"
        } else {
            "records were"
        };
        let mut done = format!("{records} {noun} acknowledged before the failure");
        if !sender.has_stopped_at_line {
            done.push_str(", not necessarily from the first lines of the input");
        }
        return Err(if records > 0 {
            failure.with_progress(PARTIAL, &done)
        } else {
            failure
        });
    }
    match output.is_json() {
        true => output.print_json(&views::to_json(&ProduceSummary {
            bytes,
            records,
            topic: command.topic.clone(),
        })),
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
    if !is_json && command.no_timestamps {
        return Err(Failure::usage("--no-timestamps requires --input json"));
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
    sender: &mut LineSender<'_>,
    producer: &mut Producer<'_>,
    progress: &mut Progress,
) -> Result<(), Failure> {
    let chunks = spawn_reader(sender.command.input);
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
        if reader.converts_utf16() {
            output::print_warning(UTF16_CONVERTED);
        }
        let mut has_warned = false;
        let mut chunk = Vec::new();
        while let Some(line) = reader.read_line().transpose() {
            if !has_warned && line.as_ref().is_ok_and(|line| reader.resembles_utf16(line)) {
                has_warned = true;
                output::print_warning(UTF16_SUSPECTED);
            }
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

type Header<'h> = (&'h [u8], Option<&'h [u8]>);

/// Converts lines to records, and sends them.
struct LineSender<'c> {
    command: &'c ProduceCommand,
    /// Empty if lines have no key.
    key_separator: &'c [u8],
    headers: &'c [Header<'c>],
    line_number: u64,
    /// `None` if timestamps are not taken from the input.
    timestamp_check: Option<TimestampCheck>,
    /// The size above which a record is sent on its own. It grows with each such record, so that a
    /// stream of large records is still pipelined.
    large_record_bytes: usize,
    has_warned_about_tab: bool,
    /// Whether sending failed at the current line after all earlier lines were delivered.
    has_stopped_at_line: bool,
}

impl<'c> LineSender<'c> {
    fn new(command: &'c ProduceCommand, headers: &'c [Header<'c>], cluster: &mut Cluster) -> Self {
        let separator = command.key_separator.as_deref().unwrap_or_default();
        let has_timestamps = command.input == InputFormat::Json && !command.no_timestamps;
        Self {
            command,
            key_separator: separator.as_bytes(),
            headers,
            line_number: 0,
            timestamp_check: has_timestamps
                .then(|| TimestampCheck::for_topic(cluster, &command.topic)),
            large_record_bytes: usize::try_from(command.batch_bytes).unwrap_or(usize::MAX),
            has_warned_about_tab: false,
            has_stopped_at_line: false,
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
        if key.is_none() {
            self.warn_about_tab(&line);
        }
        let record = NewRecord {
            partition: self.command.partition,
            timestamp_ms: None,
            key,
            value,
            headers: self.headers,
        };
        self.send_record(producer, record)
    }

    /// Warns once if the user probably meant the separator `\t` as a tab.
    fn warn_about_tab(&mut self, line: &[u8]) {
        if !self.has_warned_about_tab && self.key_separator == b"\\t" && line.contains(&b'\t') {
            self.has_warned_about_tab = true;
            output::print_warning(&format!(
                "line {} contains a tab but has no key, because --key-separator has no escapes. To \
                 split at a tab, write $'\\t' in Bash or Zsh.",
                self.line_number
            ));
        }
    }

    fn send_json(&mut self, producer: &mut Producer<'_>, line: &[u8]) -> Result<(), Failure> {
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
        let timestamp_ms = record.timestamp_ms.filter(|_| !self.command.no_timestamps);
        if let (Some(check), Some(timestamp_ms)) = (&mut self.timestamp_check, timestamp_ms) {
            check.warn_if_suspicious(timestamp_ms, self.line_number);
        }
        let record = NewRecord {
            partition,
            timestamp_ms,
            key: record.key.as_deref(),
            value: record.value.as_deref(),
            headers: &headers,
        };
        self.send_record(producer, record)
    }

    /// Sends a record. An unusually large record is sent on its own, so that the command can stop
    /// at its line if the broker rejects it.
    fn send_record(
        &mut self,
        producer: &mut Producer<'_>,
        record: NewRecord<'_>,
    ) -> Result<(), Failure> {
        let size = record.estimated_size();
        if size <= self.large_record_bytes {
            return Ok(producer.send(record)?);
        }
        self.large_record_bytes = size;
        producer.flush()?;
        let outcome = producer.send(record).and_then(|()| producer.flush());
        outcome.map_err(|error| {
            let code = if error.is_rejection() {
                REJECTED
            } else {
                FAILED
            };
            self.stop_at_line(code, &error.to_string(), error.remedy().unwrap_or_default())
        })
    }

    /// Delivers all previous lines and then fails, so that the user can resume at the current line.
    fn reject_line(
        &mut self,
        producer: &mut Producer<'_>,
        reason: &str,
        remedy: &str,
    ) -> Result<(), Failure> {
        producer.flush()?;
        Err(self.stop_at_line(FAILED, reason, remedy))
    }

    fn stop_at_line(&mut self, code: u8, reason: &str, remedy: &str) -> Failure {
        self.has_stopped_at_line = true;
        let message = format!("line {} of the input: {reason}", self.line_number);
        Failure::new(code, message, remedy)
    }

    fn split_key_value<'l>(&self, line: &'l [u8]) -> (Option<&'l [u8]>, Option<&'l [u8]>) {
        let separator = self.key_separator;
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
