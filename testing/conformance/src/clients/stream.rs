//! A producer that repeatedly writes the lines of a text corpus (the Unicode Character Database) to
//! partition 0 of a topic.

use std::fmt;
use std::ops::Range;
use std::time::Duration;

use super::{Clients, Worker, require};
use crate::harness::cluster::Cluster;
use crate::harness::process::Run;
use crate::{Failure, tools};

/// The size and 64-bit FNV-1a hash of a sequence of lines, including their line feeds.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Digest {
    pub(crate) lines: u64,
    pub(crate) bytes: u64,
    hash: u64,
}

impl Default for Digest {
    fn default() -> Self {
        Self {
            lines: 0,
            bytes: 0,
            hash: 0xcbf2_9ce4_8422_2325,
        }
    }
}

impl Digest {
    pub(crate) fn add(&mut self, line: &[u8]) {
        self.lines += 1;
        self.bytes += line.len() as u64 + 1;
        for byte in line.iter().chain(b"\n") {
            self.hash = (self.hash ^ u64::from(*byte)).wrapping_mul(0x0100_0000_01b3);
        }
    }

    /// Runs a consumer and checks that its output has this digest.
    pub(crate) fn check_output(self, consumer: Run) -> Result<(), Failure> {
        let mut actual = Self::default();
        consumer.for_each_line(|line| actual.add(line))?;
        if actual == self {
            Ok(())
        } else {
            Err(format!("read {actual}"))
        }
    }
}

impl fmt::Display for Digest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{} lines, {} bytes, {:016x}",
            self.lines, self.bytes, self.hash
        )
    }
}

/// The load that was offered and acknowledged in one second, in bytes or records.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Sample {
    pub(crate) second: u64,
    pub(crate) offered: u64,
    pub(crate) acknowledged: u64,
}

/// The parsed output of a [`TextProducer`]. Times are Unix times.
#[derive(Debug, Default)]
pub(crate) struct StreamLog {
    pub(crate) samples: Vec<Sample>,
    /// Periods of more than 200 ms without an acknowledgement.
    pub(crate) gaps_us: Vec<Range<u64>>,
    pub(crate) errors: Vec<String>,
    pub(crate) sent: Digest,
}

impl StreamLog {
    pub(crate) fn parse(output: &str) -> Self {
        let mut log = Self::default();
        for (tag, rest) in output.lines().filter_map(|line| line.split_once(' ')) {
            let field = |index, radix| {
                let text = rest.split(' ').nth(index).unwrap_or_default();
                u64::from_str_radix(text, radix).unwrap_or(0)
            };
            let (first, second) = (field(0, 10), field(1, 10));
            match tag {
                "S" => log.samples.push(Sample {
                    second: first,
                    offered: second,
                    acknowledged: field(2, 10),
                }),
                "G" => log.gaps_us.push(first..second),
                "E" => log.errors.push(rest.to_owned()),
                "DONE" => {
                    log.sent = Digest {
                        lines: first,
                        bytes: second,
                        hash: field(2, 16),
                    }
                }
                _ => {}
            }
        }
        log
    }
}

/// A running `stream` program.
pub(crate) struct TextProducer(Worker);

impl TextProducer {
    /// Starts writing `rate` bytes per second, or unthrottled if `rate` is zero.
    pub(crate) fn start(
        cluster: &Cluster,
        clients: &Clients,
        rate: u64,
        topic: &str,
    ) -> Result<Self, Failure> {
        let run = cluster
            .client(require(&clients.go)?.run().args(["stream"]))
            .args([topic, &rate.to_string()])
            .args(require(&tools::text_corpus_files())?);
        Worker::start(run, &cluster.dir().join(format!("stream-{topic}.log"))).map(Self)
    }

    /// Stops the producer and waits for its last acknowledgement.
    pub(crate) fn finish(mut self) -> Result<StreamLog, Failure> {
        let log = StreamLog::parse(&self.0.finish(Duration::from_secs(180))?);
        if log.sent.lines == 0 {
            return Err(format!(
                "the producer sent nothing: {:?}",
                log.errors.first()
            ));
        }
        Ok(log)
    }
}
