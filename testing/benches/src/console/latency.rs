//! Compares produce latency with and without viewers, in pairs whose order alternates.
//!
//! The console keeps sampling for its charts after the last viewer has left, so it is suspended
//! while the baseline is measured.

use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use conformance::Failure;
use conformance::harness::cluster::Cluster;
use conformance::harness::process::send_signal;

use super::server::Console;
use super::workload::{PROBE_TOPIC, connect};
use super::{elapsed_ms, join, print_goal, viewer};
use crate::procfs::cpu_seconds;
use crate::requests::{produce_with_retries, single_record};
use crate::statistics::{format_summary, percentile, ratios};

const INCREASE_PERCENT_MAX: f64 = 5.0;
const VIEWED_PAGES: [&str; 5] = [
    "",
    "topic?topic=topic-0",
    "groups",
    "group?group=group-0",
    "timeline",
];
const MEASUREMENT_TIME: Duration = Duration::from_secs(10);
const PRODUCE_INTERVAL: Duration = Duration::from_millis(4);

struct Measurement {
    p50_ms: f64,
    p99_ms: f64,
    /// CPU usage of all brokers, as a percentage of one core.
    broker_cpu: f64,
    console_cpu: f64,
}

pub(super) fn run(cluster: &Cluster, pairs: usize) -> Result<(), Failure> {
    println!("one record of 1 kB every {PRODUCE_INTERVAL:?}, with acks=all");
    let console = Console::start(cluster)?;
    // Warms up the brokers and the console.
    measure_with_viewers(cluster, &console)?;
    let (mut baseline, mut viewed) = (Vec::new(), Vec::new());
    for has_viewers in [false, true, true, false]
        .into_iter()
        .cycle()
        .take(2 * pairs)
    {
        if has_viewers {
            viewed.push(measure_with_viewers(cluster, &console)?);
        } else {
            send_signal(console.process.id(), "STOP")?;
            baseline.push(measure(cluster, &console)?);
            send_signal(console.process.id(), "CONT")?;
        }
    }
    let compare = |name: &str, metric: fn(&Measurement) -> f64| {
        let values = [&baseline, &viewed].map(|it| Vec::from_iter(it.iter().map(metric)));
        let [without, with] = values.each_ref().map(|it| format_summary(it, 2));
        println!("  {name}: {without} without viewers, {with} with viewers");
        values
    };
    compare("broker CPU, % of a core", |it| it.broker_cpu);
    compare("console CPU, % of a core", |it| it.console_cpu);
    compare("p50, ms", |it| it.p50_ms);
    let [without, with] = compare("p99, ms", |it| it.p99_ms);
    let increases = Vec::from_iter(ratios(&with, &without).iter().map(|it| (it - 1.0) * 100.0));
    print_goal(
        "increase of produce p99 with five viewers",
        &increases,
        INCREASE_PERCENT_MAX,
        "%",
    );
    Ok(())
}

fn measure_with_viewers(cluster: &Cluster, console: &Console) -> Result<Measurement, Failure> {
    let mut regions = Vec::new();
    for path in VIEWED_PAGES {
        let page = viewer::load(&mut console.session.fork(), path)?;
        if page.regions.is_empty() {
            return Err(format!("/{path} does not update itself"));
        }
        regions.extend(page.regions);
    }
    let is_done = &AtomicBool::new(false);
    thread::scope(|scope| {
        let viewers = Vec::from_iter(regions.iter().map(|region| {
            let mut session = console.session.fork();
            scope
                .spawn(move || region.poll_until(&mut session, |_| is_done.load(Ordering::Relaxed)))
        }));
        let measurement = measure(cluster, console);
        is_done.store(true, Ordering::Relaxed);
        viewers.into_iter().try_for_each(join).and(measurement)
    })
}

/// Produces to each broker in turn, on a fixed schedule.
fn measure(cluster: &Cluster, console: &Console) -> Result<Measurement, Failure> {
    let partitions = cluster.admin().topic(PROBE_TOPIC)?.partitions;
    let (mut brokers, batch) = (connect(cluster)?, single_record(&[b'x'; 1000]));
    let broker_cpu = || {
        cluster
            .process_ids()
            .into_iter()
            .map(cpu_seconds)
            .sum::<Result<f64, _>>()
    };
    let (brokers_before, console_before) = (broker_cpu()?, cpu_seconds(console.process.id())?);
    let (start, mut latencies) = (Instant::now(), Vec::new());
    let schedule = (0..).map(|number| start + PRODUCE_INTERVAL * number);
    let schedule = schedule.take_while(|_| start.elapsed() < MEASUREMENT_TIME);
    for (mut due, partition) in schedule.zip(partitions.iter().cycle()) {
        // Waiting for an earlier request counts as latency, but a late wake-up does not.
        if let Some(pause) = due.checked_duration_since(Instant::now()) {
            thread::sleep(pause);
            due = Instant::now();
        }
        let leader = usize::try_from(partition.leader).map_err(|_| "a partition is offline")?;
        produce_with_retries(
            &mut brokers[leader],
            PROBE_TOPIC,
            partition.partition,
            &batch,
        )?;
        latencies.push(elapsed_ms(due));
    }
    let percent = 100.0 / start.elapsed().as_secs_f64();
    Ok(Measurement {
        p50_ms: percentile(&latencies, 50).ok_or("nothing was produced")?,
        p99_ms: percentile(&latencies, 99).ok_or("nothing was produced")?,
        broker_cpu: (broker_cpu()? - brokers_before) * percent,
        console_cpu: (cpu_seconds(console.process.id())? - console_before) * percent,
    })
}
