//! Many histories, one for each seed, on all cores.

use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::process::ExitCode;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use crate::branches;
use crate::histories::{EDITION, Fault, LastingFault, Outcome, PREMISE_HELD, Plan, run, shrink};

const USAGE: &str = "usage: sim [--minutes N] [--seconds N] [--seed S] [--from S] [--histories N] [--cores N] [--trace FILE]
       [--digests N] [--step N]
  --seed S      runs that one seed, and prints its plan and what clients saw last
  --from S      begins with that seed, and goes on with the ones after it; by default with one that the clock gives
  --step N      runs only every Nth seed; `--from 4 --step 4` selects the plans with lasting faults
  --histories N ends after so many
  --broken N    ends after so many that broke a promise; 20 by default
  --trace FILE  with --seed: writes the whole trace, and beside it what clients saw as lines of JSON
  --digests N   runs N seeds, from 1 unless --from says otherwise, and prints a digest of the whole trace of each: builds that do
                the same print the same
  --edition N   takes seeds for what they stand for in that edition of plans; by default the newest
  --log FILTER  prints what the nodes log, such as info or broker=debug; info,environment_sim=trace adds the
                simulated events, which show the time and the node";

/// What is asked for.
#[derive(Clone, PartialEq, Eq, Debug)]
struct Wanted {
    time: Duration,
    seed: Option<u64>,
    from: Option<u64>,
    step: u64,
    histories: u64,
    digests: Option<u64>,
    broken: usize,
    cores: usize,
    edition: u32,
    trace: Option<String>,
    log: Option<String>,
}

fn parse(arguments: &[String]) -> Result<Wanted, String> {
    let mut wanted = Wanted {
        time: Duration::from_secs(60),
        seed: None,
        from: None,
        step: 1,
        histories: u64::MAX,
        digests: None,
        broken: BROKEN_MAX,
        cores: std::thread::available_parallelism().map_or(1, usize::from),
        edition: EDITION,
        trace: None,
        log: None,
    };
    let mut words = arguments.iter();
    while let Some(word) = words.next() {
        let value = words.next().ok_or(USAGE)?;
        let number = || {
            value
                .parse::<u64>()
                .map_err(|_| format!("{word} {value}: no number\n{USAGE}"))
        };
        match word.as_str() {
            "--minutes" => wanted.time = Duration::from_secs(60 * number()?),
            "--seconds" => wanted.time = Duration::from_secs(number()?),
            "--seed" => wanted.seed = Some(number()?),
            "--from" => wanted.from = Some(number()?),
            "--step" => wanted.step = number()?.max(1),
            "--digests" => wanted.digests = Some(number()?),
            "--histories" => wanted.histories = number()?,
            "--broken" => {
                wanted.broken = usize::try_from(number()?).map_err(|error| error.to_string())?;
            }
            "--cores" => {
                wanted.cores = usize::try_from(number()?).map_err(|error| error.to_string())?
            }
            "--edition" => {
                wanted.edition = u32::try_from(number()?).map_err(|error| error.to_string())?;
            }
            "--log" => wanted.log = Some(value.clone()),
            "--trace" => wanted.trace = Some(value.clone()),
            _ => return Err(USAGE.to_owned()),
        }
    }
    Ok(wanted)
}

/// What all histories came to.
#[derive(Default)]
struct Sum {
    histories: u64,
    events: Vec<u64>,
    acknowledged: Vec<u64>,
    leaderships: Vec<u64>,
    faults: Vec<u64>,
    simulated: Duration,
    /// The longest write wait of each history with lasting faults, and its seed.
    write_waits: Vec<(Duration, u64)>,
    sometimes: BTreeMap<&'static str, u64>,
    broken: Vec<(u64, Vec<String>)>,
}

impl Sum {
    fn add(&mut self, seed: u64, outcome: Outcome) {
        self.histories += 1;
        self.events.push(outcome.events);
        self.acknowledged.push(outcome.acknowledged);
        self.leaderships.push(outcome.leaderships);
        self.simulated += outcome.simulated;
        if outcome.sometimes.contains_key(PREMISE_HELD) {
            self.write_waits.push((outcome.longest_write_wait, seed));
        }
        let classes = Fault::classes();
        let faults = outcome
            .sometimes
            .iter()
            .filter(|(what, _)| classes.contains(what));
        self.faults.push(faults.map(|(_, count)| count).sum());
        for (what, count) in outcome.sometimes {
            *self.sometimes.entry(what).or_default() += count;
        }
        if !outcome.violations.is_empty() {
            self.broken.push((seed, outcome.violations));
        }
    }
}

/// A history, whose panics are violations too.
fn run_caught(plan: &Plan, keeps_trace: bool) -> Outcome {
    let ran = catch_unwind(AssertUnwindSafe(|| run(plan, keeps_trace)));
    ran.unwrap_or_else(|panic| {
        let text = panic.downcast_ref::<String>().cloned();
        let text = text.or_else(|| panic.downcast_ref::<&str>().map(|text| (*text).to_owned()));
        Outcome {
            violations: vec![format!("a node panicked: {}", text.unwrap_or_default())],
            ..Outcome::default()
        }
    })
}

/// The command that runs one seed again.
fn command(edition: u32, seed: u64) -> String {
    format!("cargo xtask sim --edition {edition} --seed {seed}")
}

/// A history that takes as long as this comes to no end: what a node does at one moment goes on for ever.
const HISTORY_MAX: Duration = Duration::from_secs(300);

/// The histories that are being run, and since when.
#[derive(Clone, Default)]
struct UnderWay(Arc<Mutex<BTreeMap<u64, Instant>>>);

impl UnderWay {
    /// One that ends the process, and names the seed, when a history comes to no end: nothing else can stop its thread.
    fn watched(edition: u32) -> Self {
        let under_way = Self::default();
        let watched = under_way.clone();
        std::thread::spawn(move || {
            loop {
                std::thread::sleep(Duration::from_secs(1));
                let stuck = |(_, began): &(&u64, &Instant)| began.elapsed() > HISTORY_MAX;
                if let Some((seed, _)) = watched.seeds().iter().find(stuck) {
                    println!(
                        "BROKEN seed {seed}: it comes to no end\n  again: {}",
                        command(edition, *seed)
                    );
                    std::process::exit(1);
                }
            }
        });
        under_way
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

/// A seed that no run before is likely to have begun with.
fn new_seed() -> u64 {
    let now = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH);
    now.map_or(1, |now| now.as_secs()) * 1_000_000
}

fn run_many(wanted: &Wanted, from: u64) -> Sum {
    let began = Instant::now();
    let next = AtomicU64::new(0);
    let stop = AtomicBool::new(false);
    let sum = Mutex::new(Sum::default());
    let under_way = UnderWay::watched(wanted.edition);
    std::thread::scope(|scope| {
        for _ in 0..wanted.cores {
            scope.spawn(|| {
                while began.elapsed() < wanted.time && !stop.load(Ordering::Relaxed) {
                    let number = next.fetch_add(1, Ordering::Relaxed);
                    if number >= wanted.histories {
                        return;
                    }
                    let seed = from + number * wanted.step;
                    under_way.begin(seed);
                    let outcome = run_caught(&Plan::of_edition(wanted.edition, seed), false);
                    under_way.end(seed);
                    let mut sum = sum.lock().unwrap_or_else(PoisonError::into_inner);
                    if let Some(line) = outcome.violations.first() {
                        println!(
                            "BROKEN seed {seed}: {line}\n  again: {}",
                            command(wanted.edition, seed)
                        );
                    }
                    sum.add(seed, outcome);
                    if sum.broken.len() >= wanted.broken {
                        stop.store(true, Ordering::Relaxed);
                    }
                }
            });
        }
    });
    sum.into_inner().unwrap_or_else(PoisonError::into_inner)
}

/// Prints a line for each seed, in order: what happened in its history, as a digest.
fn print_digests(wanted: &Wanted, count: u64) {
    let from = wanted.from.unwrap_or(1);
    let next = AtomicU64::new(from);
    let digests = Mutex::new(BTreeMap::new());
    std::thread::scope(|scope| {
        for _ in 0..wanted.cores {
            scope.spawn(|| {
                loop {
                    let seed = next.fetch_add(1, Ordering::Relaxed);
                    if seed - from >= count {
                        return;
                    }
                    let outcome = run_caught(&Plan::of_edition(wanted.edition, seed), false);
                    let line = format!("{} events {:016x}", outcome.events, outcome.digest);
                    let mut digests = digests.lock().unwrap_or_else(PoisonError::into_inner);
                    digests.insert(seed, line);
                }
            });
        }
    });
    let digests = digests.into_inner().unwrap_or_else(PoisonError::into_inner);
    for (seed, line) in digests {
        println!("edition {} seed {seed}: {line}", wanted.edition);
    }
}

/// A run as long as this has to reach everything.
const LONG: Duration = Duration::from_secs(600);
/// So many broken histories are enough.
const BROKEN_MAX: usize = 20;

fn median(numbers: &mut [u64]) -> u64 {
    numbers.sort_unstable();
    numbers.get(numbers.len() / 2).copied().unwrap_or(0)
}

/// Says what the histories came to; returns the classes of faults and the branches of recovery that none of them had.
fn report(sum: &mut Sum, edition: u32, took: Duration) -> Vec<&'static str> {
    let minutes = took.as_secs_f64() / 60.0;
    println!(
        "{} histories in {:.1} s: {:.0} a minute, {:.1} simulated hours",
        sum.histories,
        took.as_secs_f64(),
        sum.histories as f64 / minutes,
        sum.simulated.as_secs_f64() / 3600.0
    );
    println!(
        "median history: {} events, {} acknowledged records, {} faults, {} leaderships",
        median(&mut sum.events),
        median(&mut sum.acknowledged),
        median(&mut sum.faults),
        median(&mut sum.leaderships)
    );
    sum.write_waits.sort_unstable();
    for (wait, seed) in sum.write_waits.iter().rev().take(3) {
        println!("a write waited {wait:.1?} despite a healthy majority: seed {seed}");
    }
    for (what, count) in &sum.sometimes {
        println!("  {count:>8} x {what}");
    }
    let never: Vec<&'static str> = Fault::classes()
        .into_iter()
        .filter(|class| edition >= LastingFault::EDITION || !LastingFault::CLASSES.contains(class))
        .chain(branches::BRANCHES)
        .filter(|class| !sum.sometimes.contains_key(class))
        .collect();
    if !never.is_empty() {
        println!("never reached: {}", never.join(", "));
    }
    never
}

fn run_one(edition: u32, seed: u64, trace: Option<&str>) -> Result<(), String> {
    let plan = Plan::of_edition(edition, seed);
    print!("{plan}");
    let outcome = run_caught(&plan, true);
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
    println!("{:?}\n{:#?}", outcome.sometimes, outcome.errors);
    if outcome.violations.is_empty() {
        return Ok(());
    }
    let small = shrink(&plan, 60);
    println!("shrunk:\n{small}");
    let again = run_caught(&small, true);
    for entry in again.history.iter().rev().take(40).rev() {
        println!("{}", serde_json::to_string(entry).unwrap_or_default());
    }
    let mut lines = outcome.violations;
    lines.push(format!("again: {}", command(edition, seed)));
    Err(lines.join("\n"))
}

/// Does what the command line says.
#[must_use]
pub fn main(arguments: &[String]) -> ExitCode {
    let result = parse(arguments).and_then(|wanted| {
        crate::logging::install(wanted.log.as_deref());
        if let Some(seed) = wanted.seed {
            return run_one(wanted.edition, seed, wanted.trace.as_deref());
        }
        if let Some(count) = wanted.digests {
            print_digests(&wanted, count);
            return Ok(());
        }
        let from = wanted.from.unwrap_or_else(new_seed);
        println!("from seed {from}");
        let began = Instant::now();
        let mut sum = run_many(&wanted, from);
        let never = report(&mut sum, wanted.edition, began.elapsed());
        match sum.broken.len() {
            0 if wanted.time >= LONG && !never.is_empty() => {
                Err(format!("no history had these: {}", never.join(", ")))
            }
            0 => {
                println!("{} histories, none broke a promise", sum.histories);
                Ok(())
            }
            count => Err(format!("{count} histories broke a promise")),
        }
    });
    match result {
        Ok(()) => ExitCode::SUCCESS,
        Err(message) => {
            eprintln!("{message}");
            ExitCode::FAILURE
        }
    }
}
