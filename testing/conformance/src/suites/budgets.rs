//! Measures the cost of one produced batch on the leader and on a follower, in counts that do not
//! depend on machine speed.
//!
//! Only one batch is in flight at a time, so each one costs a fetch from both followers.

use std::array::from_fn;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use bytes::Bytes;
use records::BatchBuilder;
use types::{Offset, Timestamp};

use crate::Failure;
use crate::clients::http;
use crate::clients::partition::produce;
use crate::clients::wire::Connection;
use crate::harness::brokers::{BrokerKind, free_address};
use crate::harness::cluster::{Cluster, Layout, NewTopic, Node, until};
use crate::report::Outcome;
use crate::tools::{self, Strace};

const TOPIC: &str = "counted";
/// Matches the Java client's default batch size.
const VALUE_BYTES: usize = 16_000;
/// Number of measurement rounds. The lowest result is used, because heartbeats and checkpoints
/// inflate some rounds.
const ROUNDS: usize = 10;
const BATCHES: u64 = 20;
/// Number of batches whose context switches are counted, each on its own.
const CONTEXT_SWITCH_SAMPLES: usize = 101;
const TIMEOUT: Duration = Duration::from_secs(60);

const COST_NAMES: [&str; 5] = [
    "system calls",
    "allocations",
    "copied bytes",
    "requests",
    "context switches",
];
type Counts = [f64; COST_NAMES.len()];
/// Maximum counts per batch, in the order of `COST_NAMES`, at 10 % above the measured ones. A batch
/// is copied twice: from the socket and into the file. A follower's requests are counted on the
/// leader. Context switches are counted with a single follower: one for each message received.
const BUDGETS: [(&str, Counts); 2] = [
    ("leader", [16.5, 75.0, 49_800.0, 3.3, 2.2]),
    ("follower", [3.3, 22.0, 36_000.0, 0.0, 1.1]),
];

/// `strace` filter that excludes waits, whose number depends on the scheduler.
const TRACE_FILTER: &str = "trace=!futex,sched_yield,/^epoll_p?wait,/^clock_";
/// System calls that return how many bytes they copied.
const COPYING_SYSCALLS: [&str; 6] = ["read", "pread", "recv", "write", "pwrite", "send"];

/// Measures each cost and compares it with its budget.
#[must_use]
pub fn check(kind: &BrokerKind) -> Vec<Outcome> {
    let measured = match tools::strace().and_then(|strace| Ok((strace, tools::counting_library()?)))
    {
        Ok((strace, library)) => measure_costs(kind, &strace, &library),
        Err(missing) => return vec![Outcome::skipped("budgets", missing)],
    };
    let measured = match measured {
        Ok(measured) => measured,
        Err(reason) => return vec![Outcome::of::<()>("budgets", Err(reason))],
    };
    let mut outcomes = Vec::new();
    for ((role, budgets), counts) in BUDGETS.into_iter().zip(measured) {
        for ((cost_name, budget), count) in COST_NAMES.into_iter().zip(budgets).zip(counts) {
            let verdict = if count > budget {
                Err("above the budget".to_owned())
            } else if count == 0.0 && budget > 0.0 {
                Err("nothing was counted".to_owned())
            } else {
                Ok(())
            };
            outcomes.push(Outcome::of(
                format!("budgets: {count} of {budget} {cost_name} per batch on a {role}"),
                verdict,
            ));
        }
    }
    outcomes
}

fn measure_costs(
    kind: &BrokerKind,
    strace: &Strace,
    library: &Path,
) -> Result<[Counts; 2], Failure> {
    let mut cluster = Cluster::prepare(kind, &Layout::separate(3, 1))?;
    let leader = CostMeter::attach(cluster.node(0)?, strace, library)?;
    let follower = CostMeter::attach(cluster.node(1)?, strace, library)?;
    let mut producer = launch(&mut cluster, &[0, 1, 2])?;
    let costs = lowest_per_batch(&mut producer, || Ok([leader.costs()?, follower.costs()?]))?;
    // Scraping metrics has a cost, so requests are counted in rounds of their own.
    let requests = lowest_per_batch(&mut producer, || {
        Ok([[leader.requests()?], [follower.requests()?]])
    })?;
    drop(cluster);
    let switches = median_context_switches(kind)?;
    Ok(from_fn(|role| {
        let [calls, allocations, copied] = costs[role];
        [
            calls,
            allocations,
            copied,
            requests[role][0],
            switches[role],
        ]
    }))
}

/// Returns the median number of context switches that a batch causes on an idle leader and its
/// follower.
///
/// This needs its own cluster, because a traced process stops at every system call. It has only one
/// follower, because two fetches may or may not arrive within the same wakeup.
fn median_context_switches(kind: &BrokerKind) -> Result<[f64; 2], Failure> {
    let mut cluster = Cluster::prepare(kind, &Layout::separate(2, 1))?;
    let mut producer = launch(&mut cluster, &[0, 1])?;
    let [Some(leader), Some(follower)] = [0, 1].map(|id| cluster.process_id(id)) else {
        return Err("a broker has exited".to_owned());
    };
    // Poll without a pause, so that few of the brokers' timers fire within a sample.
    let deadline = Instant::now() + TIMEOUT;
    let read_when_idle = || loop {
        match context_switches(leader)?.zip(context_switches(follower)?) {
            Some(counts) => return Ok(counts),
            None if Instant::now() > deadline => return Err("the brokers stay busy".to_owned()),
            None => std::thread::yield_now(),
        }
    };
    let batch = test_batch();
    let mut samples = [Vec::new(), Vec::new()];
    for _ in 0..CONTEXT_SWITCH_SAMPLES {
        // A new leader may reject the first batches.
        let before = until(TIMEOUT, "the leader accepts a batch", || {
            let before = read_when_idle()?;
            Ok((produce(&mut producer, TOPIC, batch.clone())? == 0).then_some(before))
        })?;
        let after = read_when_idle()?;
        // The count decreases when a thread exits.
        samples[0].push(after.0.saturating_sub(before.0));
        samples[1].push(after.1.saturating_sub(before.1));
    }
    Ok(samples.map(|mut it| *it.select_nth_unstable(CONTEXT_SWITCH_SAMPLES / 2).1 as f64))
}

fn test_batch() -> Bytes {
    let mut batch = BatchBuilder::new(Offset(0));
    batch.append(Timestamp(0), None, Some(&[1; VALUE_BYTES]), &[]);
    batch.build()
}

/// Starts the cluster, creates the topic and connects to its leader.
fn launch(cluster: &mut Cluster, replicas: &[i32]) -> Result<Connection, Failure> {
    cluster.launch()?;
    // As in a healthy production cluster, the ISR is larger than its minimum.
    let topic = NewTopic::with_assignment(TOPIC, &[replicas])
        .with_config("min.insync.replicas", &(replicas.len() - 1).to_string())
        .with_config("retention.ms", "-1");
    cluster.admin().create_topic(&topic)?;
    Connection::open(&cluster.node(0)?.bootstrap())
}

/// Returns the lowest increase per batch of the counts that `read` returns for each role.
fn lowest_per_batch<const N: usize>(
    producer: &mut Connection,
    read: impl Fn() -> Result<[[u64; N]; 2], Failure>,
) -> Result<[[f64; N]; 2], Failure> {
    let batch = test_batch();
    let mut lowest = [[u64::MAX; N]; 2];
    for _ in 0..ROUNDS {
        let before = read()?;
        let errors: Result<Vec<i16>, _> = (0..BATCHES)
            .map(|_| produce(producer, TOPIC, batch.clone()))
            .collect();
        let after = read()?;
        // A new leader may reject the first batches.
        if errors?.iter().any(|error| *error != 0) {
            continue;
        }
        for (role, lowest) in lowest.iter_mut().enumerate() {
            *lowest = from_fn(|at| lowest[at].min(after[role][at] - before[role][at]));
        }
    }
    Ok(lowest.map(|counts| counts.map(|count| count as f64 / BATCHES as f64)))
}

/// Returns how often the threads of a process have gone to sleep, or `None` if one is awake.
/// Preemptions and the data threads' monitor are left out, because their counts depend on the speed
/// of the machine.
fn context_switches(process: u32) -> Result<Option<u64>, Failure> {
    let threads = std::fs::read_dir(format!("/proc/{process}/task"));
    let threads = threads.map_err(|error| format!("the threads of process {process}: {error}"))?;
    let statuses =
        threads.flat_map(|thread| std::fs::read_to_string(thread?.path().join("status")));
    let count = |status: String| {
        let field = |name: &str| Some(status.lines().find_map(|it| it.strip_prefix(name))?.trim());
        match (field("Name:")?, field("State:")?) {
            ("data-monitor", _) => Some(0),
            (_, "S (sleeping)") => field("voluntary_ctxt_switches:")?.parse::<u64>().ok(),
            _ => None,
        }
    };
    Ok(statuses.map(count).sum())
}

/// The files and the metrics endpoint from which one broker's counts are read.
struct CostMeter {
    trace_file: PathBuf,
    memory: PathBuf,
    metrics_address: SocketAddr,
}

impl CostMeter {
    fn attach(node: &mut Node, strace: &Strace, library: &Path) -> Result<Self, Failure> {
        let counter = Self {
            trace_file: node.dir().join("calls"),
            memory: node.dir().join("counts"),
            metrics_address: free_address()?,
        };
        node.append_setting(&format!(
            "highwater.metrics.listener={}",
            counter.metrics_address
        ))?;
        let mut words = strace.command_prefix(TRACE_FILTER, &counter.trace_file);
        words.extend([
            "env".to_owned(),
            format!("LD_PRELOAD={}", library.display()),
            format!("HIGHWATER_COUNTS={}", counter.memory.display()),
        ]);
        node.add_wrapper(words);
        Ok(counter)
    }

    /// Returns the system calls, allocations and copied bytes since startup.
    fn costs(&self) -> Result<[u64; 3], Failure> {
        let read = |path: &Path| {
            std::fs::read(path).map_err(|error| format!("{}: {error}", path.display()))
        };
        let memory = read(&self.memory)?;
        let ([allocations, copied], _) = memory.as_chunks() else {
            return Err("the preloaded library wrote no counts".to_owned());
        };
        let (calls, copied_by_kernel) =
            parse_trace(&String::from_utf8_lossy(&read(&self.trace_file)?));
        Ok([
            calls,
            u64::from_ne_bytes(*allocations),
            u64::from_ne_bytes(*copied) + copied_by_kernel,
        ])
    }

    /// Returns the number of requests that the broker has received.
    fn requests(&self) -> Result<u64, Failure> {
        let text = http::send("GET", self.metrics_address, "/metrics", "")?;
        let lines = text
            .lines()
            .filter(|line| line.starts_with("kafka_network_requestmetrics_requests_total"));
        // Skip fetches, which would be counted twice because their sender counts them too.
        let without_fetches = lines.filter(|line| !line.contains("\"Fetch\""));
        Ok(without_fetches
            .filter_map(|line| line.rsplit(' ').next()?.parse::<u64>().ok())
            .sum())
    }
}

/// Returns the number of completed system calls in a trace, and the bytes that they copied.
fn parse_trace(trace: &str) -> (u64, u64) {
    let (mut calls, mut copied) = (0, 0);
    for (call, result) in trace.lines().filter_map(|line| line.rsplit_once(" = ")) {
        calls += 1;
        let name = call.trim_start_matches(|it: char| !it.is_ascii_alphabetic());
        if COPYING_SYSCALLS
            .iter()
            .any(|copying| name.starts_with(copying))
            && !name.starts_with("sendfile")
        {
            copied += result.parse().unwrap_or(0);
        }
    }
    (calls, copied)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn trace_parser_counts_completed_calls_and_copied_bytes() {
        let trace = "7 recvfrom(9,  <unfinished ...>\n\
                     8 sendfile(9, 4, [0] => [50], 50) = 50\n\
                     7 <... recvfrom resumed>\"\"..., 99) = 30\n\
                     7 read(3, 0x1, 8) = -1 EAGAIN (try again)\n\
                     8 pwritev(4, [...], 2, 0) = 12\n";
        assert_eq!(parse_trace(trace), (4, 42));
    }
}
