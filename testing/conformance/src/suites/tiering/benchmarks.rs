//! Measures cold reads, a new replica and produce latency, against a store with 50 ms of latency.

use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use records::BatchBuilder;
use types::{Offset, Timestamp};

use super::client::Client;
use super::proxy::Proxy;
use super::workload::{self, RECORD_BYTES, Writer, record_count};
use super::{TIERING_SETTINGS, TIMEOUT, temporary_directory, tiered_topic};
use crate::Failure;
use crate::clients::producer::now_ms;
use crate::harness::brokers::BrokerKind;
use crate::harness::cluster::NewTopic;
use crate::harness::cluster::{Cluster, Layout};
use crate::harness::goal::{Goal, Verdict};
use crate::report::Outcome;
use crate::tools::{Minio, MinioServer};

/// The topic that holds the remote data.
const COLD: &str = "cold";
/// The tiered topic whose produce latency is measured.
const HOT: &str = "hot";
/// An untiered topic, which shows what the same reads cost without tiering.
const LOCAL: &str = "local";
const LOCAL_BYTES: u64 = 100_000_000;
const STORE_LATENCY: Duration = Duration::from_millis(50);
const SEGMENT_BYTES_MAX: u64 = 64 << 20;
const COLD_READ_BYTES_MAX: u64 = 2_000_000_000;
/// The rate of the cold reads that run beside the producer.
const BACKGROUND_BYTES_PER_SECOND: u64 = 20_000_000;
const PRODUCE_INTERVAL: Duration = Duration::from_millis(2);
/// The conditions alternate in short rounds, so that a drifting machine affects all of them.
const ROUNDS: usize = 4;
const ROUND_TIME: Duration = Duration::from_secs(5);

pub fn run(kind: &BrokerKind, minio: &Minio, bytes: u64) -> Result<Vec<Outcome>, Failure> {
    let dir = temporary_directory()?;
    let server = minio.start(dir.path())?;
    let proxy = Proxy::start(server.address)?;
    let layout = Layout::combined(3).with_setting(TIERING_SETTINGS);
    let mut cluster = Cluster::start(
        kind,
        &layout.with_setting(&Minio::broker_settings(proxy.address)),
    )?;
    let mut goals = Vec::new();
    let mut measure = || {
        let remote_end = fill(&mut cluster, bytes)?;
        proxy.enable_latency(STORE_LATENCY);
        let read_end = record_count(COLD_READ_BYTES_MAX).min(remote_end / 2);
        goals.extend(measure_cold_read(&mut cluster, read_end)?);
        goals.push(measure_new_replica(&cluster, bytes)?);
        goals.extend(measure_produce(
            &mut cluster,
            &server,
            read_end,
            remote_end,
        )?);
        Ok::<_, Failure>(())
    };
    let result = measure().map_err(|it| format!("{it}; the logs are in {}", cluster.keep()));
    let mut outcomes = vec![Outcome::of("tiering benchmarks", result)];
    for goal in goals {
        println!("{goal}");
        let missed = format!("{}, but the goal is {}", goal.measured, goal.goal);
        let result = (goal.verdict == Verdict::Met).then_some(()).ok_or(missed);
        outcomes.push(Outcome::of(goal.figure, result));
    }
    Ok(outcomes)
}

/// Writes until `bytes` are only in the store, and returns the offset at which they end. Between
/// one and two segments remain local.
fn fill(cluster: &mut Cluster, bytes: u64) -> Result<i64, Failure> {
    let segment_bytes = SEGMENT_BYTES_MAX.min(bytes / 10);
    let topic = tiered_topic(COLD, &[0], segment_bytes, segment_bytes);
    cluster.admin().create_topic(&topic)?;
    let (mut writer, start) = (Writer::new(cluster, COLD)?, Instant::now());
    writer.write_until(record_count(bytes + 2 * segment_bytes))?;
    writer.client.wait_until_remote(record_count(bytes))?;
    println!(
        "wrote and uploaded {} MB in {:.1?}",
        bytes / 1_000_000,
        start.elapsed()
    );
    // Writing the page cache back would disturb the measurements.
    rustix::fs::sync();
    Ok(record_count(bytes))
}

fn measure_cold_read(cluster: &mut Cluster, end: i64) -> Result<[Goal; 2], Failure> {
    let (mut client, start) = (Client::new(cluster, COLD)?, Instant::now());
    let next = workload::read(&mut client, 0..1)?;
    let first = start.elapsed();
    let megabytes = workload::read(&mut client, next..end)? as f64 * RECORD_BYTES as f64 / 1e6;
    let rate = megabytes / start.elapsed().as_secs_f64();
    let is_prompt = Verdict::from_bool(first <= Duration::from_millis(250));
    let measured = format!("{rate:.0} MB/s over {megabytes:.0} MB");
    Ok([
        Goal::new(
            "cold read: first record",
            "≤ 250 ms",
            format!("{first:.0?}"),
            is_prompt,
        ),
        Goal::new(
            "cold read: rate",
            "≥ 100 MB/s",
            measured,
            Verdict::from_bool(rate >= 100.0),
        ),
    ])
}

fn measure_new_replica(cluster: &Cluster, bytes: u64) -> Result<Goal, Failure> {
    let (admin, start) = (cluster.admin(), Instant::now());
    admin.reassign(COLD, &[(0, &[0, 1])])?;
    admin.wait_for_partition(COLD, TIMEOUT, "a new replica", |view| view.isr == [0, 1])?;
    let elapsed = start.elapsed();
    let figure = format!("new replica with {} MB remote: in sync", bytes / 1_000_000);
    let verdict = Verdict::from_bool(elapsed <= Duration::from_secs(5));
    Ok(Goal::new(
        figure,
        "≤ 5 s",
        format!("{elapsed:.2?}"),
        verdict,
    ))
}

/// Compares the produce latency with an idle store, beside cold reads, and with a hung store. The
/// offsets from `unread` to `remote_end` must not be cached.
fn measure_produce(
    cluster: &mut Cluster,
    server: &MinioServer,
    mut unread: i64,
    remote_end: i64,
) -> Result<[Goal; 2], Failure> {
    let topic = tiered_topic(HOT, &[0, 1, 2], 1 << 20, 1 << 20);
    cluster.admin().create_topic(&topic)?;
    let (mut producer, mut reader) = (Client::new(cluster, HOT)?, Client::new(cluster, COLD)?);
    cluster
        .admin()
        .create_topic(&NewTopic::with_assignment(LOCAL, &[&[0]]))?;
    let (mut local, local_end) = (Writer::new(cluster, LOCAL)?, record_count(LOCAL_BYTES));
    local.write_until(local_end)?;
    rustix::fs::sync();
    produce_round(&mut producer)?;
    let [mut baseline, mut control, mut reading, mut hung] = <[Vec<Duration>; 4]>::default();
    for _ in 0..ROUNDS {
        baseline.extend(produce_round(&mut producer)?);
        control.extend(produce_beside(
            &mut producer,
            &mut local.client,
            &mut 0,
            local_end,
        )?);
        let mut beside_reads =
            || produce_beside(&mut producer, &mut reader, &mut unread, remote_end);
        reading.extend(beside_reads()?);
        server.pause()?;
        hung.extend(beside_reads()?);
        server.resume()?;
        // The uploads that the hang delayed must not slow the next baseline down.
        produce_round(&mut producer)?;
    }
    let baseline = p99(baseline);
    println!(
        "produce p99 beside the same rate of local reads: {:.2?}",
        p99(control)
    );
    Ok([
        ("beside cold reads", reading),
        ("while the store hangs", hung),
    ]
    .map(|(name, latencies)| {
        let p99 = p99(latencies);
        let ratio = p99.div_duration_f64(baseline);
        let measured = format!("{ratio:.2} ({p99:.2?}, usually {baseline:.2?})");
        let figure = format!("produce p99 {name} over the usual");
        Goal::new(figure, "≤ 1.2", measured, Verdict::from_bool(ratio <= 1.2))
    }))
}

/// Runs [`produce_round`] and [`read_paced`] at the same time.
fn produce_beside(
    producer: &mut Client,
    reader: &mut Client,
    offset: &mut i64,
    end: i64,
) -> Result<Vec<Duration>, Failure> {
    let is_done = AtomicBool::new(false);
    thread::scope(|scope| {
        let reads = scope.spawn(|| read_paced(reader, offset, end, &is_done));
        let latencies = produce_round(producer);
        is_done.store(true, Ordering::Relaxed);
        let reads = reads.join().map_err(|_| "the reader panicked")?;
        reads.and(latencies)
    })
}

/// Returns the latency of each of a series of 1 kB records with `acks=all`.
fn produce_round(producer: &mut Client) -> Result<Vec<Duration>, Failure> {
    let produce = |()| {
        let mut batch = BatchBuilder::new(Offset(0));
        batch.append(Timestamp(now_ms()), None, Some(&[b'x'; 1000]), &[]);
        let (batch, start) = (batch.build(), Instant::now());
        producer.produce(&batch)?;
        let latency = start.elapsed();
        thread::sleep(PRODUCE_INTERVAL.saturating_sub(latency));
        Ok(latency)
    };
    let start = Instant::now();
    let is_running = |(): &()| start.elapsed() < ROUND_TIME;
    std::iter::repeat(())
        .take_while(is_running)
        .map(produce)
        .collect()
}

/// Reads from `offset` on at a steady rate, and starts over at `end`.
fn read_paced(
    reader: &mut Client,
    offset: &mut i64,
    end: i64,
    is_done: &AtomicBool,
) -> Result<(), Failure> {
    let (start, mut bytes) = (Instant::now(), 0);
    while !is_done.load(Ordering::Relaxed) {
        match reader.try_fetch(*offset)? {
            Ok(fetched) => {
                bytes += fetched.records.len() as u64 * RECORD_BYTES;
                *offset = if fetched.next_offset < end {
                    fetched.next_offset
                } else {
                    0
                };
            }
            Err(_) => thread::sleep(STORE_LATENCY),
        }
        let due = Duration::from_micros(bytes * 1_000_000 / BACKGROUND_BYTES_PER_SECOND);
        thread::sleep(due.saturating_sub(start.elapsed()));
    }
    Ok(())
}

fn p99(mut latencies: Vec<Duration>) -> Duration {
    latencies.sort_unstable();
    latencies
        .get(latencies.len() * 99 / 100)
        .copied()
        .unwrap_or_default()
}
