//! Saturates the CPUs and the disk under a healthy cluster, and counts the elections and ISR
//! shrinks that are caused by falsely detected failures.

use std::fs::File;
use std::io::Write;
use std::net::SocketAddr;
use std::path::Path;
use std::thread;
use std::time::Instant;

use super::{CaseGroup, Context, FaultCase};
use crate::Failure;
use crate::clients::http;
use crate::clients::stream::TextProducer;
use crate::harness::brokers::free_address;
use crate::harness::cluster::{Cluster, Layout, NewTopic};

const GROUP: CaseGroup = CaseGroup {
    name: "overload",
    description: "Three unthrottled producers, two busy threads per CPU and a disk writer run \
                  beside a healthy cluster with default timeouts. There must be no election and \
                  no ISR shrink.",
    is_benchmark: true,
    supports_security: false,
};

/// The name and the replicas of each topic, and whether it flushes every batch.
const TOPICS: [(&str, [i32; 3], bool); 3] = [
    ("load-0", [0, 1, 2], false),
    ("load-1", [1, 2, 0], false),
    ("load-flushed", [2, 0, 1], true),
];
const BUSY_THREADS_PER_CPU: usize = 2;
/// The disk writer flushes after this many 1 MiB blocks, and then starts a new file.
const BLOCKS_PER_FLUSH: usize = 1024;

const CONTROLLER_EPOCH_METRIC: &str = "kafka_server_raft_metrics_current_epoch";
const ELECTIONS_METRIC: &str = "highwater_controller_leaderelections_total";
const ISR_SHRINKS_METRIC: &str = "kafka_server_replicamanager_isrshrinks_total";

/// Counts of the events that only a failure should cause.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
struct FailureCounts {
    controller_elections: u64,
    leader_elections: u64,
    isr_shrinks: u64,
}

impl FailureCounts {
    /// Reads the counts from the metrics of all nodes. Every node counts every election, but only
    /// the leader counts an ISR shrink.
    fn parse(pages: &[String]) -> Result<Self, Failure> {
        let values = |name: &str| -> Result<Vec<u64>, Failure> {
            let value = |line: &str| line.strip_prefix(name)?.trim().parse().ok();
            let per_node = pages.iter().map(|page| page.lines().find_map(value));
            let per_node: Option<Vec<u64>> = per_node.collect();
            per_node.ok_or_else(|| format!("a node does not report {name}"))
        };
        Ok(Self {
            controller_elections: values(CONTROLLER_EPOCH_METRIC)?
                .into_iter()
                .fold(0, u64::max),
            leader_elections: values(ELECTIONS_METRIC)?.into_iter().fold(0, u64::max),
            isr_shrinks: values(ISR_SHRINKS_METRIC)?.into_iter().sum(),
        })
    }

    fn scrape(listeners: &[SocketAddr]) -> Result<Self, Failure> {
        let pages = listeners
            .iter()
            .map(|listener| http::send("GET", *listener, "/metrics", ""));
        Self::parse(&pages.collect::<Result<Vec<_>, _>>()?)
    }

    fn since(self, before: Self) -> Self {
        Self {
            controller_elections: self.controller_elections - before.controller_elections,
            leader_elections: self.leader_elections - before.leader_elections,
            isr_shrinks: self.isr_shrinks - before.isr_shrinks,
        }
    }
}

pub(super) fn case() -> FaultCase {
    FaultCase::new(
        GROUP,
        "cpu-and-disk",
        "full CPU and disk load without a fault",
        run,
    )
}

fn run(context: &Context<'_>) -> Result<String, Failure> {
    let (cluster, listeners) = start_cluster(context)?;
    let before = FailureCounts::scrape(&listeners)?;
    let producers =
        TOPICS.map(|(name, ..)| TextProducer::start(&cluster, context.clients, 0, name));
    let producers: Vec<TextProducer> = producers.into_iter().collect::<Result<_, _>>()?;
    let end = Instant::now() + context.duration_or(600);
    let written_mib = saturate(&cluster.dir().join("ballast"), end)?;
    let mut produced_bytes = 0;
    for producer in producers {
        let log = producer.finish()?;
        if let Some(error) = log.errors.first() {
            return Err(format!("a producer failed: {error}"));
        }
        produced_bytes += log
            .samples
            .iter()
            .map(|sample| sample.acknowledged)
            .sum::<u64>();
    }
    let events = FailureCounts::scrape(&listeners)?.since(before);
    let summary = format!(
        "{} controller elections, {} leader elections, {} ISR shrinks; {} MiB produced, \
         {written_mib} MiB of other disk writes",
        events.controller_elections,
        events.leader_elections,
        events.isr_shrinks,
        produced_bytes >> 20,
    );
    if events == FailureCounts::default() {
        Ok(summary)
    } else {
        Err(summary)
    }
}

/// Returns the cluster with its topics, and the metrics listener of each node.
fn start_cluster(context: &Context<'_>) -> Result<(Cluster, Vec<SocketAddr>), Failure> {
    // Retention bounds the disk space, and adds segment rolls and deletions to the load.
    let layout = Layout::combined(3)
        .with_setting("min.insync.replicas=2")
        .with_setting("log.segment.bytes=67108864")
        .with_setting("log.retention.bytes=268435456")
        .with_setting("log.retention.check.interval.ms=1000")
        .with_setting("log.segment.delete.delay.ms=1000");
    let mut cluster = context.prepare_cluster(layout)?;
    let mut listeners = Vec::new();
    for id in cluster.brokers() {
        let listener = free_address()?;
        let setting = format!("highwater.metrics.listener={listener}");
        cluster.node(id)?.append_setting(&setting)?;
        listeners.push(listener);
    }
    cluster.launch()?;
    for (name, replicas, is_flushed) in TOPICS {
        let mut topic = NewTopic::with_assignment(name, &[&replicas]);
        if is_flushed {
            topic = topic.with_config("flush.messages", "1");
        }
        cluster.admin().create_topic(&topic)?;
    }
    Ok((cluster, listeners))
}

/// Keeps all CPUs and the disk of `file` busy until `end`. Returns the MiB written.
fn saturate(file: &Path, end: Instant) -> Result<usize, Failure> {
    let cpus = thread::available_parallelism().map_or(1, usize::from);
    thread::scope(|scope| {
        for _ in 0..cpus * BUSY_THREADS_PER_CPU {
            scope.spawn(|| while Instant::now() < end {});
        }
        write_until(file, end).map_err(|error| format!("{}: {error}", file.display()))
    })
}

fn write_until(path: &Path, end: Instant) -> std::io::Result<usize> {
    let block = vec![0x5a; 1 << 20];
    let mut blocks = 0;
    while Instant::now() < end {
        let mut file = File::create(path)?;
        for _ in (0..BLOCKS_PER_FLUSH).take_while(|_| Instant::now() < end) {
            file.write_all(&block)?;
            blocks += 1;
        }
        file.sync_all()?;
    }
    Ok(blocks)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn elections_are_counted_once_across_nodes() {
        let page =
            format!("{CONTROLLER_EPOCH_METRIC} 2\n{ELECTIONS_METRIC} 3\n{ISR_SHRINKS_METRIC} 4\n");
        let expected = FailureCounts {
            controller_elections: 2,
            leader_elections: 3,
            isr_shrinks: 8,
        };
        assert_eq!(
            FailureCounts::parse(&[page.clone(), page.clone()]),
            Ok(expected)
        );
        assert!(FailureCounts::parse(&[page, String::new()]).is_err());
    }
}
