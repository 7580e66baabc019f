//! Log compaction beside Kafka: updates of many keys while the log is cleaned, what it takes on the disk, and what it costs.

mod updates;
mod watch;

use std::time::{Duration, Instant};

use conformance::Failure;
use conformance::harness::brokers::{Broker, Kind};
use conformance::harness::goal::{Goal, Verdict};

use crate::brokers::{highwater, kafka};
use crate::measure::processor_seconds;
use crate::requests::make_topic;
use updates::Updates;
use watch::{Watch, Watched};

const TOPIC: &str = "updates";
/// The same on both sides. The other topics of a new broker are small.
const SETTINGS: [&str; 4] = [
    "log.cleanup.policy=compact",
    "log.segment.bytes=16777216",
    "log.segment.delete.delay.ms=1000",
    "log.cleaner.backoff.ms=1000",
];
/// The log may take so many times the newest records of all keys.
const DISK_MAX: f64 = 3.0;
/// Processor time of Highwater over Kafka's.
const RATIO_MAX: f64 = 0.5;
/// How long nothing has been cleaned when everything is, but for checkpoints that Kafka reads again and again.
const QUIET: Duration = Duration::from_secs(5);
const QUIET_BYTES: u64 = 1 << 20;
/// Longest wait until everything is clean.
const CLEAN_LIMIT: Duration = Duration::from_secs(600);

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

/// What is written.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Load {
    /// Updates in all.
    pub(crate) updates: u64,
    /// Keys that they are of.
    pub(crate) keys: u64,
    /// Updates in a second.
    pub(crate) rate: u64,
    /// Bytes of each value. Its first eight are the number of the update.
    pub(crate) value_bytes: u64,
}

/// One side.
#[derive(Debug)]
struct Measured {
    name: String,
    seconds: f64,
    /// The most on the disk over the newest records of all keys.
    disk: f64,
    watched: Watched,
    /// Of the whole process.
    processor: f64,
    /// What is wrong with the final state, if anything is.
    wrong: Option<String>,
}

impl Measured {
    /// Processor seconds of the cleaner for each GB that it read.
    fn cost(&self) -> f64 {
        self.watched.processor / (self.watched.read as f64 / 1e9).max(1e-9)
    }
}

/// Updates the keys on Highwater and then on Kafka, or on one of them.
///
/// # Errors
/// A broker does not come up or refuses something, or a goal is not reached.
pub(crate) fn run(options: &Options) -> Result<(), Failure> {
    let load = &options.load()?;
    let mut all = Vec::new();
    if options.only != Some(Implementation::Kafka) {
        all.push(measure(highwater(), load)?);
    }
    if options.only != Some(Implementation::Highwater) {
        all.push(measure(kafka()?, load)?);
    }
    println!(
        "{} updates of {} keys, {} a second, records of {} bytes",
        load.updates, load.keys, load.rate, load.value_bytes
    );
    println!(
        "| broker | seconds | most on the disk over live data | final state | read by the cleaner | its processor time | for each GB | \
         whole process |\n|---|---|---|---|---|---|---|---|"
    );
    for it in &all {
        println!(
            "| {} | {:.0} | {:.2} | {} | {:.1} GB | {:.1} s | {:.2} s | {:.1} s |",
            it.name,
            it.seconds,
            it.disk,
            it.wrong.as_deref().unwrap_or("exact"),
            it.watched.read as f64 / 1e9,
            it.watched.processor,
            it.cost(),
            it.processor
        );
    }
    let goals = goals(&all);
    goals.iter().for_each(|goal| println!("{goal}"));
    match goals.iter().any(|goal| goal.verdict == Verdict::Missed) {
        true => Err("a goal of compaction is missed".to_owned()),
        false => Ok(()),
    }
}

fn goals(all: &[Measured]) -> Vec<Goal> {
    let Some(ours) = all.iter().find(|it| it.name == "Highwater") else {
        return Vec::new();
    };
    let mut goals = vec![
        Goal::new(
            "disk use of a compacted topic over its live data",
            format!("below {DISK_MAX}"),
            format!("{:.2}", ours.disk),
            Verdict::of(ours.disk < DISK_MAX),
        ),
        Goal::new(
            "final state of a compacted topic",
            "exact",
            ours.wrong.clone().unwrap_or_else(|| "exact".to_owned()),
            Verdict::of(ours.wrong.is_none()),
        ),
    ];
    if let Some(theirs) = all.iter().find(|it| it.name != ours.name) {
        let ratio = ours.cost() / theirs.cost();
        goals.push(Goal::new(
            "processor time for each GB cleaned, ours over Kafka",
            format!("at most {RATIO_MAX}"),
            format!("{ratio:.2}"),
            Verdict::of(ratio <= RATIO_MAX),
        ));
    }
    goals
}

fn measure(kind: Kind, load: &Load) -> Result<Measured, Failure> {
    let name = kind.name();
    println!("{name}: {} updates", load.updates);
    let broker = Broker::start(kind, &SETTINGS)?;
    let process = broker.process_id().ok_or("the broker has ended")?;
    let bootstrap = broker.bootstrap();
    let mut updates = Updates::new(load);
    // The first batch creates the log.
    let first = updates.next_batch();
    make_topic(&bootstrap, TOPIC, 1, &first)?;
    let live = load.keys as f64 * first.len() as f64 / updates.batch_records() as f64;
    let before = processor_seconds(process)?;
    let watch = Watch::begin(process, &broker.data().join(format!("{TOPIC}-0")));
    let began = Instant::now();
    updates.send(&bootstrap, TOPIC, load)?;
    let seconds = began.elapsed().as_secs_f64();
    wait_until_clean(&watch)?;
    let watched = watch.end();
    let processor = processor_seconds(process)? - before;
    let wrong = updates.compare(&bootstrap, TOPIC).err();
    Ok(Measured {
        name,
        seconds,
        disk: watched.disk_max as f64 / live,
        watched,
        processor,
        wrong,
    })
}

fn wait_until_clean(watch: &Watch) -> Result<(), Failure> {
    let end = Instant::now() + CLEAN_LIMIT;
    let mut last = (watch.read(), Instant::now());
    while last.1.elapsed() < QUIET {
        if Instant::now() > end {
            return Err("the log is still being cleaned".to_owned());
        }
        std::thread::sleep(Duration::from_millis(200));
        let read = watch.read();
        if read - last.0 > QUIET_BYTES {
            last = (read, Instant::now());
        }
    }
    Ok(())
}
