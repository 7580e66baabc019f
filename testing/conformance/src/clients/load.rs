//! Clients that produce at a steady rate, consume, and record every operation in a history.

use std::fs::File;
use std::io::{BufReader, Read};
use std::path::PathBuf;
use std::time::Duration;

use history::{ClientEvent, Entry, Outcome};

use super::{Clients, Worker, require};
use crate::Failure;
use crate::harness::cluster::Cluster;
use crate::tools::GoClient;

pub(crate) const TOPIC: &str = "chaos";
/// Number of partitions in [`Workload::mixed`].
pub(crate) const PARTITIONS: usize = 3;
/// Name of the history file that [`Load::read_to_end`] writes.
const FINAL_READ_HISTORY: &str = "last";

/// A client that produces to all partitions and reads them back.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Producer {
    FranzGo,
    /// Produces with `acks=1` but claims `acks=all` in its history, to test the history checker.
    FranzGoWithWeakAcks,
    Java,
    Librdkafka,
}

#[derive(Debug)]
pub(crate) struct Workload {
    pub(crate) producers: [Producer; 3],
    pub(crate) partitions: usize,
    /// Combined rate of all producers; 0 means unthrottled.
    pub(crate) records_per_second: u64,
    pub(crate) record_bytes: u64,
}

impl Workload {
    /// Returns a workload of 1,000-byte records from three different client libraries.
    pub(crate) fn mixed(records_per_second: u64) -> Self {
        Self {
            producers: [Producer::FranzGo, Producer::Java, Producer::Librdkafka],
            partitions: PARTITIONS,
            records_per_second,
            record_bytes: 1000,
        }
    }
}

/// The producers of a workload, and a consumer group with two members.
pub(crate) struct Load {
    go: GoClient,
    bootstrap: String,
    partitions: String,
    dir: PathBuf,
    /// Each client with the name of its history file.
    clients: Vec<(String, Worker)>,
}

impl Load {
    pub(crate) fn start(
        cluster: &Cluster,
        clients: &Clients,
        workload: &Workload,
    ) -> Result<Self, Failure> {
        let go = require(&clients.go)?;
        let (bootstrap, partitions) = (cluster.bootstrap(), workload.partitions.to_string());
        let dir = cluster.dir().join("history");
        std::fs::create_dir_all(&dir).map_err(|error| error.to_string())?;
        let rate = workload.records_per_second / workload.producers.len() as u64;
        let mut commands = Vec::new();
        for (id, producer) in (1..).zip(workload.producers) {
            let name = format!("{producer:?}-{id}");
            let run = match producer {
                Producer::FranzGo | Producer::FranzGoWithWeakAcks => go.run().args(["chaos"]),
                Producer::Java => require(&clients.java)?.chaos_program(),
                Producer::Librdkafka => require(&clients.python)?.run("chaos.py"),
            };
            let run = run
                .args([&bootstrap, TOPIC])
                .args([rate, workload.record_bytes, id].map(|number| number.to_string()))
                .args([&partitions])
                .args([dir.join(&name)])
                .args(matches!(producer, Producer::FranzGoWithWeakAcks).then_some("1"));
            commands.push((name, run));
        }
        let group = go
            .run()
            .args(["chaos-group", &bootstrap, TOPIC, "chaos-group"]);
        commands.push(("group".to_owned(), group.args([dir.join("group")])));
        let mut clients = Vec::new();
        for (name, run) in commands {
            let worker = Worker::start(run, &dir.join(format!("{name}.log")))?;
            clients.push((name, worker));
        }
        Ok(Self {
            go: go.clone(),
            bootstrap,
            partitions,
            dir,
            clients,
        })
    }

    /// Stops all clients. They wait up to a minute for outstanding acknowledgements.
    pub(crate) fn finish(&mut self) -> Result<(), Failure> {
        for (_, client) in &mut self.clients {
            client.close_input();
        }
        let mut clients = self.clients.iter_mut();
        clients.try_for_each(|(_, client)| client.finish(Duration::from_secs(90)).map(drop))
    }

    /// Reads every partition from start to end, so that the checker can detect lost records.
    pub(crate) fn read_to_end(&self) -> Result<(), Failure> {
        let run = self
            .go
            .run()
            .args(["chaos-last", &self.bootstrap, TOPIC, &self.partitions]);
        run.args([self.dir.join(FINAL_READ_HISTORY)])
            .timeout_seconds(150)
            .output()?
            .require_success()
            .map(drop)
    }

    /// Returns the merged history of all clients.
    pub(crate) fn history(&self) -> Result<Vec<Entry>, Failure> {
        let names = self.clients.iter().map(|(name, _)| name.as_str());
        let mut all: Box<dyn Read> = Box::new(std::io::empty());
        for file in names
            .chain([FINAL_READ_HISTORY])
            .flat_map(|name| File::open(self.dir.join(name)))
        {
            all = Box::new(all.chain(file));
        }
        history::read(BufReader::with_capacity(1 << 20, all)).map_err(|error| error.to_string())
    }
}

pub(crate) fn is_acknowledged(entry: &Entry) -> bool {
    matches!(entry.event, ClientEvent::Ok(Outcome::Sent { .. }))
}

/// Returns the system uptime. It matches the monotonic clock used in histories unless the machine
/// has been suspended.
pub(crate) fn monotonic_nanos() -> u64 {
    let uptime = std::fs::read_to_string("/proc/uptime").unwrap_or_default();
    let seconds = uptime.split(' ').next().unwrap_or_default();
    // The value has two decimal places.
    seconds.replace('.', "").parse::<u64>().unwrap_or(0) * 10_000_000
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn monotonic_clock_is_positive_and_never_decreases() {
        let first = monotonic_nanos();
        assert!(first > 0 && monotonic_nanos() >= first);
    }
}
