//! Measures the CPU cost of lag metrics, as the difference between a broker that is scraped and the
//! same broker before its first scrape.
//!
//! In both phases, every group commits new offsets once per scrape interval. No two groups commit
//! the same offset, so the broker cannot reuse the age of a record that it has already looked up.

use std::net::SocketAddr;
use std::time::{Duration, Instant};

use bytes::Bytes;
use conformance::Failure;
use conformance::clients::http;
use conformance::clients::wire::Connection;
use conformance::harness::brokers::Broker;
use conformance::harness::cluster::{Admin, until};
use conformance::harness::goal::{Goal, Verdict};
use conformance::harness::ports::free_address;
use records::BatchBuilder;
use types::Offset;

use super::{Options, STEP_TIMEOUT};
use crate::brokers::highwater;
use crate::procfs::cpu_seconds;
use crate::requests::{commit_offsets, create_topic, now, produce_with_retries};

const SCRAPE_INTERVAL: Duration = Duration::from_secs(15);
const MAX_CORE_PERCENT: f64 = 2.0;
const LAG_SECONDS_METRIC: &str = "highwater_group_lag_seconds";
/// Each group consumes one topic, which it shares with other groups.
const GROUPS_PER_TOPIC: usize = 400;
const PARTITIONS_PER_TOPIC: i32 = 4;
const RECORDS_PER_BATCH: usize = 10;

pub(super) fn run(options: &Options) -> Result<(), Failure> {
    let (groups, rounds) = (options.groups, options.rounds);
    println!("lag metrics of {groups} groups with {PARTITIONS_PER_TOPIC} partitions each");
    let metrics_address = free_address()?;
    let listener = format!("highwater.metrics.listener={metrics_address}");
    let broker = Broker::start(highwater(), &[&listener])?;
    let process = broker.process_id().ok_or("the broker has exited")?;
    // The groups commit once to be created, and then once in each round of both phases.
    let mut workload = Workload::prepare(&broker.bootstrap(), groups, 1 + 2 * rounds)?;

    let unscraped = measure_core_percent(process, rounds, || workload.commit_next_offsets())?;
    until(STEP_TIMEOUT, "every group has lag metrics", || {
        scrape_lag_metrics(metrics_address, groups).map(Some)
    })?;
    let scraped = measure_core_percent(process, rounds, || {
        workload.commit_next_offsets()?;
        scrape_lag_metrics(metrics_address, groups)
    })?;

    println!("  {unscraped:.2} % of a core without scraping, {scraped:.2} % with scraping");
    let cost = scraped - unscraped;
    let goal = Goal::new(
        format!("CPU usage of lag metrics for {groups} groups"),
        format!("< {MAX_CORE_PERCENT} % of a core"),
        format!("{cost:.2} %"),
        Verdict::from_bool(cost < MAX_CORE_PERCENT),
    );
    println!("{goal}");
    Ok(())
}

/// Calls `run_round` once per scrape interval, and returns the CPU usage of `process` as a
/// percentage of one core.
fn measure_core_percent(
    process: u32,
    rounds: usize,
    mut run_round: impl FnMut() -> Result<(), Failure>,
) -> Result<f64, Failure> {
    let (started_at, cpu_before) = (Instant::now(), cpu_seconds(process)?);
    for _ in 0..rounds {
        let next_round = Instant::now() + SCRAPE_INTERVAL;
        run_round()?;
        std::thread::sleep(next_round.saturating_duration_since(Instant::now()));
    }
    Ok(100.0 * (cpu_seconds(process)? - cpu_before) / started_at.elapsed().as_secs_f64())
}

/// Fails unless the metrics report a positive lag in seconds for all groups.
fn scrape_lag_metrics(address: SocketAddr, groups: usize) -> Result<(), Failure> {
    let lagging = http::send("GET", address, "/metrics", "")?
        .lines()
        .filter(|line| {
            line.strip_prefix(LAG_SECONDS_METRIC)
                .is_some_and(|rest| rest.starts_with('{'))
        })
        .filter_map(|line| line.rsplit_once(' ')?.1.parse::<f64>().ok())
        .filter(|&seconds| seconds > 0.0)
        .count();
    if lagging == groups {
        Ok(())
    } else {
        Err(format!(
            "{LAG_SECONDS_METRIC} is positive for {lagging} of {groups} groups"
        ))
    }
}

/// Groups without members whose committed offsets advance but stay behind the log end.
struct Workload {
    connection: Connection,
    groups: usize,
    /// The number of times that every group has committed.
    commits: usize,
}

impl Workload {
    /// Writes enough records for `max_commits` commits per group, and makes the first commit.
    fn prepare(bootstrap: &str, groups: usize, max_commits: usize) -> Result<Self, Failure> {
        let mut connection = Connection::open(bootstrap)?;
        for first_group in (0..groups).step_by(GROUPS_PER_TOPIC) {
            let (topic, batch) = (topic_of_group(first_group), build_batch());
            create_topic(bootstrap, &topic, PARTITIONS_PER_TOPIC, &batch)?;
            for _ in 0..max_commits * GROUPS_PER_TOPIC / RECORDS_PER_BATCH {
                for partition in 0..PARTITIONS_PER_TOPIC {
                    produce_with_retries(&mut connection, &topic, partition, &batch)?;
                }
            }
        }
        // The first FindCoordinator request creates `__consumer_offsets`.
        Admin::from_addresses(vec![bootstrap.to_owned()]).coordinator("group-0")?;
        let mut workload = Self {
            connection,
            groups,
            commits: 0,
        };
        until(STEP_TIMEOUT, "the coordinator accepts commits", || {
            workload.commit_next_offsets().map(Some)
        })?;
        Ok(workload)
    }

    fn commit_next_offsets(&mut self) -> Result<(), Failure> {
        for group in 0..self.groups {
            let offset = self.commits * GROUPS_PER_TOPIC + group % GROUPS_PER_TOPIC;
            let (id, topic) = (format!("group-{group}"), topic_of_group(group));
            commit_offsets(
                &mut self.connection,
                &id,
                &topic,
                0..PARTITIONS_PER_TOPIC,
                offset as i64,
            )?;
        }
        self.commits += 1;
        Ok(())
    }
}

fn topic_of_group(group: usize) -> String {
    format!("topic-{}", group / GROUPS_PER_TOPIC)
}

fn build_batch() -> Bytes {
    let mut builder = BatchBuilder::new(Offset(0));
    for _ in 0..RECORDS_PER_BATCH {
        builder.append(now(), None, Some(&[0; 100]), &[]);
    }
    builder.build()
}
