//! The `sim` command line, which runs one history per seed on all CPUs.

use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::process::ExitCode;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use clap::Parser;
use group_workload::Check;

use crate::checkers::TieringChecker;
use crate::histories::{
    FIRST_BALANCER_EDITION, FIRST_GROUPS_EDITION, FIRST_SHARE_EDITION, FIRST_TIERING_EDITION,
    Fault, LATEST_EDITION, LIVENESS_CHECKED, LOSS_CHECKED, LastingFault, Outcome, Plan,
    TopicChange, run, shrink,
};
use crate::{branches, logging};

/// Runs seeded histories of simulated clusters and reports invariant violations.
#[derive(Parser, Debug)]
#[command(name = "sim", args_override_self = true)]
struct Options {
    /// Start new histories for this many minutes
    #[arg(long, value_name = "N", overrides_with = "seconds")]
    minutes: Option<u64>,
    /// Start new histories for this many seconds
    #[arg(long, value_name = "N", default_value_t = 60)]
    seconds: u64,
    /// Run one seed and print its plan; if it fails, shrink the plan
    #[arg(long, value_name = "S")]
    seed: Option<u64>,
    /// The first seed [default: derived from the current time]
    #[arg(long, value_name = "S")]
    from: Option<u64>,
    /// Run only every Nth seed; `--from 4 --step 4` selects the plans with lasting faults
    #[arg(long, value_name = "N", default_value_t = 1)]
    step: u64,
    /// Stop after this many histories
    #[arg(long, value_name = "N")]
    histories: Option<u64>,
    /// Print the trace digests of N seeds, starting at 1 unless --from is given. Builds with the
    /// same behavior print the same digests
    #[arg(long, value_name = "N")]
    digests: Option<u64>,
    /// Stop after this many failed histories
    #[arg(long, value_name = "N", default_value_t = 20)]
    broken: usize,
    /// Number of histories to run in parallel
    #[arg(long, value_name = "N", default_value_t = available_cores())]
    cores: usize,
    /// The edition of the plans, which determines the meaning of a seed
    #[arg(long, value_name = "N", default_value_t = LATEST_EDITION)]
    edition: u32,
    /// With --seed: write the trace to FILE, and the client history as JSON lines to FILE.history
    #[arg(long, value_name = "FILE")]
    trace: Option<String>,
    /// Print the logs of the nodes, for example `info` or `broker=debug`.
    /// `info,environment_sim=trace` adds the simulated events with their time and node
    #[arg(long, value_name = "FILTER")]
    log: Option<String>,
}

impl Options {
    fn time_limit(&self) -> Duration {
        Duration::from_secs(self.minutes.map_or(self.seconds, |minutes| 60 * minutes))
    }
}

fn available_cores() -> usize {
    std::thread::available_parallelism().map_or(1, usize::from)
}

/// Aggregated results of all histories.
#[derive(Default)]
struct Summary {
    histories: u64,
    event_counts: Vec<u64>,
    acknowledged_counts: Vec<u64>,
    leader_epoch_counts: Vec<u64>,
    fault_counts: Vec<u64>,
    simulated: Duration,
    /// For each history with lasting faults: the longest write latency, and the seed.
    write_waits: Vec<(Duration, u64)>,
    counters: BTreeMap<&'static str, u64>,
    failures: Vec<(u64, Vec<String>)>,
}

impl Summary {
    fn add(&mut self, seed: u64, outcome: Outcome) {
        self.histories += 1;
        self.event_counts.push(outcome.events);
        self.acknowledged_counts.push(outcome.acknowledged);
        self.leader_epoch_counts.push(outcome.leaderships);
        self.simulated += outcome.simulated;
        if outcome.counters.contains_key(LIVENESS_CHECKED) {
            self.write_waits.push((outcome.longest_write_wait, seed));
        }
        let classes = Fault::classes();
        let faults = outcome
            .counters
            .iter()
            .filter(|(name, _)| classes.contains(name));
        self.fault_counts.push(faults.map(|(_, count)| count).sum());
        for (name, count) in outcome.counters {
            *self.counters.entry(name).or_default() += count;
        }
        if !outcome.violations.is_empty() {
            self.failures.push((seed, outcome.violations));
        }
    }
}

/// Runs a history and reports a panic as a violation.
fn run_catching_panics(plan: &Plan, keeps_trace: bool) -> Outcome {
    let result = catch_unwind(AssertUnwindSafe(|| run(plan, keeps_trace)));
    result.unwrap_or_else(|panic| {
        let text = panic.downcast_ref::<String>().cloned();
        let text = text.or_else(|| panic.downcast_ref::<&str>().map(|text| (*text).to_owned()));
        Outcome {
            violations: vec![format!("a node panicked: {}", text.unwrap_or_default())],
            ..Outcome::default()
        }
    })
}

/// Returns the command that reproduces a history.
fn reproduction_command(edition: u32, seed: u64) -> String {
    format!("cargo xtask sim --edition {edition} --seed {seed}")
}

/// Real time after which a history is considered stuck, for example because a node loops without
/// advancing simulated time.
const HISTORY_TIMEOUT: Duration = Duration::from_secs(300);

/// The start times of the running histories, by seed.
#[derive(Clone, Default)]
struct Watchdog(Arc<Mutex<BTreeMap<u64, Instant>>>);

impl Watchdog {
    /// Starts a thread that prints the seed and exits the process if a history is stuck. There is
    /// no other way to stop the stuck thread.
    fn start(edition: u32) -> Self {
        let watchdog = Self::default();
        let watched = watchdog.clone();
        std::thread::spawn(move || {
            loop {
                std::thread::sleep(Duration::from_secs(1));
                let stuck = |(_, began): &(&u64, &Instant)| began.elapsed() > HISTORY_TIMEOUT;
                if let Some((seed, _)) = watched.seeds().iter().find(stuck) {
                    println!(
                        "BROKEN seed {seed}: the history does not terminate\n  reproduce: {}",
                        reproduction_command(edition, *seed)
                    );
                    std::process::exit(1);
                }
            }
        });
        watchdog
    }

    fn seeds(&self) -> MutexGuard<'_, BTreeMap<u64, Instant>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn begin(&self, seed: u64) {
        self.seeds().insert(seed, Instant::now());
    }

    fn end(&self, seed: u64) {
        self.seeds().remove(&seed);
    }
}

/// Returns a seed that earlier runs are unlikely to have used.
fn new_seed() -> u64 {
    let now = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH);
    now.map_or(1, |now| now.as_secs()) * 1_000_000
}

fn run_histories(options: &Options, from: u64) -> Summary {
    let start = Instant::now();
    let next = AtomicU64::new(0);
    let stop = AtomicBool::new(false);
    let summary = Mutex::new(Summary::default());
    let watchdog = Watchdog::start(options.edition);
    std::thread::scope(|scope| {
        for _ in 0..options.cores {
            scope.spawn(|| {
                while start.elapsed() < options.time_limit() && !stop.load(Ordering::Relaxed) {
                    let number = next.fetch_add(1, Ordering::Relaxed);
                    if options.histories.is_some_and(|limit| number >= limit) {
                        return;
                    }
                    let seed = from + number * options.step.max(1);
                    watchdog.begin(seed);
                    let outcome =
                        run_catching_panics(&Plan::from_edition(options.edition, seed), false);
                    watchdog.end(seed);
                    let mut summary = summary.lock().unwrap_or_else(PoisonError::into_inner);
                    if let Some(line) = outcome.violations.first() {
                        println!(
                            "BROKEN seed {seed}: {line}\n  reproduce: {}",
                            reproduction_command(options.edition, seed)
                        );
                    }
                    summary.add(seed, outcome);
                    if summary.failures.len() >= options.broken {
                        stop.store(true, Ordering::Relaxed);
                    }
                }
            });
        }
    });
    summary.into_inner().unwrap_or_else(PoisonError::into_inner)
}

/// Prints the trace digest of each seed, in seed order.
fn print_digests(options: &Options, count: u64) {
    let from = options.from.unwrap_or(1);
    let next = AtomicU64::new(from);
    let digests = Mutex::new(BTreeMap::new());
    std::thread::scope(|scope| {
        for _ in 0..options.cores {
            scope.spawn(|| {
                loop {
                    let seed = next.fetch_add(1, Ordering::Relaxed);
                    if seed - from >= count {
                        return;
                    }
                    let outcome =
                        run_catching_panics(&Plan::from_edition(options.edition, seed), false);
                    let line = format!("{} events {:016x}", outcome.events, outcome.digest);
                    let mut digests = digests.lock().unwrap_or_else(PoisonError::into_inner);
                    digests.insert(seed, line);
                }
            });
        }
    });
    let digests = digests.into_inner().unwrap_or_else(PoisonError::into_inner);
    for (seed, line) in digests {
        println!("edition {} seed {seed}: {line}", options.edition);
    }
}

/// Runs of at least this duration must cover every fault class and recovery branch, or they fail.
const FULL_COVERAGE_DURATION: Duration = Duration::from_secs(600);

fn median(numbers: &mut [u64]) -> u64 {
    numbers.sort_unstable();
    numbers.get(numbers.len() / 2).copied().unwrap_or(0)
}

/// Prints the summary. Returns the fault classes, recovery branches and group checks that no
/// history reached.
fn print_summary(summary: &mut Summary, edition: u32, elapsed: Duration) -> Vec<&'static str> {
    let minutes = elapsed.as_secs_f64() / 60.0;
    println!(
        "{} histories in {:.1} s: {:.0} a minute, {:.1} simulated hours",
        summary.histories,
        elapsed.as_secs_f64(),
        summary.histories as f64 / minutes,
        summary.simulated.as_secs_f64() / 3600.0
    );
    println!(
        "median history: {} events, {} acknowledged records, {} faults, {} leaderships",
        median(&mut summary.event_counts),
        median(&mut summary.acknowledged_counts),
        median(&mut summary.fault_counts),
        median(&mut summary.leader_epoch_counts)
    );
    summary.write_waits.sort_unstable();
    for (wait, seed) in summary.write_waits.iter().rev().take(3) {
        println!("a write waited {wait:.1?} despite a healthy majority: seed {seed}");
    }
    for (name, count) in &summary.counters {
        println!("  {count:>8} x {name}");
    }
    let mut group_counters = Check::CONSUMER.map(Check::name).to_vec();
    group_counters.push(Fault::SubscribedTopic(TopicChange::Delete).class());
    let share_counters = Check::SHARE_AND_STREAMS.map(Check::name).into_iter();
    let tiering_counters = (TieringChecker::COUNTERS.into_iter())
        .chain(branches::TIERING_BRANCHES)
        .chain([LOSS_CHECKED]);
    let unreached: Vec<&'static str> = Fault::classes()
        .into_iter()
        .filter(|class| {
            edition >= LastingFault::FIRST_EDITION || !LastingFault::CLASSES.contains(class)
        })
        .filter(|class| {
            edition >= FIRST_BALANCER_EDITION || !Fault::balancer_edition_classes().contains(class)
        })
        .filter(|class| edition >= FIRST_TIERING_EDITION || !Fault::store_classes().contains(class))
        .chain(tiering_counters.filter(|_| edition >= FIRST_TIERING_EDITION))
        .chain(branches::BRANCHES)
        .chain(Check::CONSUMER.map(Check::name))
        .chain(share_counters.filter(|_| edition >= FIRST_SHARE_EDITION))
        .filter(|class| edition >= FIRST_GROUPS_EDITION || !group_counters.contains(class))
        .filter(|class| !summary.counters.contains_key(class))
        .collect();
    if !unreached.is_empty() {
        println!("never reached: {}", unreached.join(", "));
    }
    unreached
}

fn run_single_seed(edition: u32, seed: u64, trace: Option<&str>) -> Result<(), String> {
    let plan = Plan::from_edition(edition, seed);
    print!("{plan}");
    let outcome = run_catching_panics(&plan, true);
    if let Some(path) = trace {
        let text = outcome.trace.join("\n");
        std::fs::write(path, text).map_err(|error| format!("{path}: {error}"))?;
        let path = format!("{path}.history");
        let file = std::fs::File::create(&path).map_err(|error| format!("{path}: {error}"))?;
        history::write(&outcome.history, std::io::BufWriter::new(file))
            .map_err(|error| format!("{path}: {error}"))?;
    }
    println!(
        "{} events, {:?} simulated, {} acknowledged, {} leaderships, digest {:016x}",
        outcome.events,
        outcome.simulated,
        outcome.acknowledged,
        outcome.leaderships,
        outcome.digest
    );
    println!("{:?}\n{:#?}", outcome.counters, outcome.errors);
    if outcome.violations.is_empty() {
        return Ok(());
    }
    let shrunk = shrink(&plan, 60);
    println!("shrunk:\n{shrunk}");
    let shrunk_outcome = run_catching_panics(&shrunk, true);
    for entry in shrunk_outcome.history.iter().rev().take(40).rev() {
        println!("{}", serde_json::to_string(entry).unwrap_or_default());
    }
    let mut lines = outcome.violations;
    lines.push(format!(
        "reproduce: {}",
        reproduction_command(edition, seed)
    ));
    Err(lines.join("\n"))
}

fn execute(options: &Options) -> Result<(), String> {
    logging::install(options.log.as_deref());
    if let Some(seed) = options.seed {
        return run_single_seed(options.edition, seed, options.trace.as_deref());
    }
    if let Some(count) = options.digests {
        print_digests(options, count);
        return Ok(());
    }
    let from = options.from.unwrap_or_else(new_seed);
    println!("from seed {from}");
    let start = Instant::now();
    let mut summary = run_histories(options, from);
    let unreached = print_summary(&mut summary, options.edition, start.elapsed());
    match summary.failures.len() {
        0 if options.time_limit() >= FULL_COVERAGE_DURATION && !unreached.is_empty() => {
            Err(format!("no history reached: {}", unreached.join(", ")))
        }
        0 => {
            println!("{} histories, no invariant violations", summary.histories);
            Ok(())
        }
        count => Err(format!("{count} histories violated an invariant")),
    }
}

#[must_use]
pub fn main() -> ExitCode {
    match execute(&Options::parse()) {
        Ok(()) => ExitCode::SUCCESS,
        Err(message) => {
            eprintln!("{message}");
            ExitCode::FAILURE
        }
    }
}
