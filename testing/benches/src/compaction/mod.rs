//! Compares log compaction with Kafka's: disk usage and CPU cost while many keys are updated.

mod monitor;
mod updates;

use std::time::{Duration, Instant};

use conformance::Failure;
use conformance::harness::brokers::{Broker, BrokerKind};
use conformance::harness::goal::{Goal, Verdict};

use crate::brokers::{highwater, kafka};
use crate::procfs::cpu_seconds;
use crate::requests::create_topic;
use monitor::{CleanerStats, Monitor};
use updates::Updates;

const TOPIC: &str = "updates";
/// Settings for both brokers. They affect all topics, but the other topics are small.
const SETTINGS: [&str; 4] = [
    "log.cleanup.policy=compact",
    "log.segment.bytes=16777216",
    "log.segment.delete.delay.ms=1000",
    "log.cleaner.backoff.ms=1000",
];
/// Maximum ratio of the log size to the size of the live records.
const MAX_DISK_RATIO: f64 = 3.0;
/// Maximum ratio of Highwater's CPU time to Kafka's.
const MAX_CPU_RATIO: f64 = 0.5;
/// Compaction counts as finished once the cleaner reads at most [`QUIET_BYTES`] in this period.
/// Kafka's cleaner rereads its checkpoints even when it is idle.
const QUIET_PERIOD: Duration = Duration::from_secs(5);
const QUIET_BYTES: u64 = 1 << 20;
const CLEAN_TIMEOUT: Duration = Duration::from_secs(600);

#[derive(clap::Args)]
#[command(subcommand_precedence_over_arg = true)]
pub(crate) struct Options {
    /// The load [default: 10000000 100000 40000 1000]
    #[arg(num_args = 4, value_names = ["UPDATES", "KEYS", "PER_SECOND", "VALUE_BYTES"])]
    load: Vec<u64>,
    #[command(subcommand)]
    only: Option<Implementation>,
}

#[derive(Clone, Copy, PartialEq, Eq, clap::Subcommand)]
enum Implementation {
    /// Measure only Highwater
    Highwater,
    /// Measure only Kafka
    Kafka,
}

impl Options {
    fn load(&self) -> Result<Load, Failure> {
        match self.load[..] {
            [] => Ok(Load {
                updates: 10_000_000,
                keys: 100_000,
                rate: 40_000,
                value_bytes: 1000,
            }),
            [updates, keys, rate @ (1..), value_bytes @ (8..)] => Ok(Load {
                updates,
                keys,
                rate,
                value_bytes,
            }),
            _ => Err("PER_SECOND must be at least 1, and VALUE_BYTES at least 8".to_owned()),
        }
    }
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Load {
    pub(crate) updates: u64,
    /// Number of distinct keys.
    pub(crate) keys: u64,
    /// Updates per second.
    pub(crate) rate: u64,
    /// Size of each value. The first eight bytes hold the sequence number of the update.
    pub(crate) value_bytes: u64,
}

#[derive(Debug)]
struct Measurement {
    name: String,
    seconds: f64,
    /// Peak disk usage divided by the size of the live records.
    disk_ratio: f64,
    cleaner: CleanerStats,
    /// CPU seconds of the whole process.
    cpu_seconds: f64,
    /// `None` if every key ends up with its latest value.
    final_state_error: Option<String>,
}

impl Measurement {
    /// Returns the cleaner's CPU seconds per GB read.
    fn cpu_seconds_per_gb(&self) -> f64 {
        self.cleaner.cpu_seconds / (self.cleaner.bytes_read as f64 / 1e9).max(1e-9)
    }
}

/// Runs the benchmark on the selected brokers. Fails if a broker fails or a goal is missed.
pub(crate) fn run(options: &Options) -> Result<(), Failure> {
    let load = &options.load()?;
    let mut measurements = Vec::new();
    if options.only != Some(Implementation::Kafka) {
        measurements.push(measure_broker(highwater(), load)?);
    }
    if options.only != Some(Implementation::Highwater) {
        measurements.push(measure_broker(kafka()?, load)?);
    }
    println!(
        "{} updates of {} keys, {} per second, records of {} bytes",
        load.updates, load.keys, load.rate, load.value_bytes
    );
    println!(
        "| broker | seconds | peak disk usage / live data | final state | read by the cleaner | \
         cleaner CPU time | per GB | whole process |\n|---|---|---|---|---|---|---|---|"
    );
    for it in &measurements {
        println!(
            "| {} | {:.0} | {:.2} | {} | {:.1} GB | {:.1} s | {:.2} s | {:.1} s |",
            it.name,
            it.seconds,
            it.disk_ratio,
            it.final_state_error.as_deref().unwrap_or("exact"),
            it.cleaner.bytes_read as f64 / 1e9,
            it.cleaner.cpu_seconds,
            it.cpu_seconds_per_gb(),
            it.cpu_seconds
        );
    }
    let goals = evaluate_goals(&measurements);
    goals.iter().for_each(|goal| println!("{goal}"));
    match goals.iter().any(|goal| goal.verdict == Verdict::Missed) {
        true => Err("a compaction goal was missed".to_owned()),
        false => Ok(()),
    }
}

fn evaluate_goals(measurements: &[Measurement]) -> Vec<Goal> {
    let Some(ours) = measurements.iter().find(|it| it.name == "Highwater") else {
        return Vec::new();
    };
    let mut goals = vec![
        Goal::new(
            "disk use of a compacted topic relative to its live data",
            format!("below {MAX_DISK_RATIO}"),
            format!("{:.2}", ours.disk_ratio),
            Verdict::from_bool(ours.disk_ratio < MAX_DISK_RATIO),
        ),
        Goal::new(
            "final state of a compacted topic",
            "exact",
            ours.final_state_error
                .clone()
                .unwrap_or_else(|| "exact".to_owned()),
            Verdict::from_bool(ours.final_state_error.is_none()),
        ),
    ];
    if let Some(reference) = measurements.iter().find(|it| it.name != ours.name) {
        let ratio = ours.cpu_seconds_per_gb() / reference.cpu_seconds_per_gb();
        goals.push(Goal::new(
            "CPU time per GB cleaned, relative to Kafka",
            format!("at most {MAX_CPU_RATIO}"),
            format!("{ratio:.2}"),
            Verdict::from_bool(ratio <= MAX_CPU_RATIO),
        ));
    }
    goals
}

fn measure_broker(kind: BrokerKind, load: &Load) -> Result<Measurement, Failure> {
    let name = kind.name();
    println!("{name}: {} updates", load.updates);
    let broker = Broker::start(kind, &SETTINGS)?;
    let process = broker.process_id().ok_or("the broker has exited")?;
    let bootstrap = broker.bootstrap();
    let mut updates = Updates::new(load);
    // The first batch creates the log.
    let first = updates.next_batch();
    create_topic(&bootstrap, TOPIC, 1, &first)?;
    let live = load.keys as f64 * first.len() as f64 / updates.batch_records() as f64;
    let before = cpu_seconds(process)?;
    let monitor = Monitor::start(process, &broker.data_dir().join(format!("{TOPIC}-0")));
    let start = Instant::now();
    updates.send(&bootstrap, TOPIC, load)?;
    let seconds = start.elapsed().as_secs_f64();
    wait_until_clean(&monitor)?;
    let stats = monitor.stop();
    let cpu_time = cpu_seconds(process)? - before;
    let error = updates.verify(&bootstrap, TOPIC).err();
    Ok(Measurement {
        name,
        seconds,
        disk_ratio: stats.peak_disk_bytes as f64 / live,
        cleaner: stats,
        cpu_seconds: cpu_time,
        final_state_error: error,
    })
}

fn wait_until_clean(monitor: &Monitor) -> Result<(), Failure> {
    let end = Instant::now() + CLEAN_TIMEOUT;
    let mut last = (monitor.bytes_read(), Instant::now());
    while last.1.elapsed() < QUIET_PERIOD {
        if Instant::now() > end {
            return Err("the log is still being cleaned".to_owned());
        }
        std::thread::sleep(Duration::from_millis(200));
        let read = monitor.bytes_read();
        if read - last.0 > QUIET_BYTES {
            last = (read, Instant::now());
        }
    }
    Ok(())
}
