//! Runs a target on numbered inputs and enforces the memory and time limits.

use std::fmt;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use bytes::Bytes;

use crate::ALLOCATOR;
use crate::mutation::Random;
use crate::targets::Target;

/// Time limit per input, generous enough for a shared machine.
const INPUT_TIME_MAX: Duration = Duration::from_secs(60);
const WATCHDOG_INTERVAL: Duration = Duration::from_secs(1);
/// Maximum number of bytes of a failing input to print.
const PRINTED_BYTES_MAX: usize = 400;

/// Inputs that once failed, one `TARGET NUMBER REASON` per line.
const REGRESSION_INPUTS: &str = include_str!("../kept/inputs.txt");

/// The length of a run.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Budget {
    Inputs(u64),
    Time(Duration),
}

#[derive(Debug)]
pub(crate) struct RunStats {
    name: &'static str,
    pub(crate) inputs: u64,
    /// Number of inputs that the parser accepted.
    pub(crate) accepted: u64,
    pub(crate) next_input: u64,
    /// Maximum number of bytes allocated for one input.
    allocated_max: usize,
    slowest_input_time: Duration,
    elapsed: Duration,
}

impl fmt::Display for RunStats {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{}: {} inputs, {} accepted, at most {} bytes allocated and {} ms per input, {:.0} s",
            self.name,
            self.inputs,
            self.accepted,
            self.allocated_max,
            self.slowest_input_time.as_millis(),
            self.elapsed.as_secs_f64()
        )
    }
}

/// Runs the regression inputs, and then the inputs starting at number `from`.
pub(crate) fn run(target: &'static Target, from: u64, budget: Budget) -> Result<RunStats, String> {
    let start = Instant::now();
    let mut stats = RunStats {
        name: target.name,
        inputs: 0,
        accepted: 0,
        next_input: from,
        allocated_max: 0,
        slowest_input_time: Duration::ZERO,
        elapsed: Duration::ZERO,
    };
    let watchdog = Watchdog::spawn(target.name);
    for number in regression_inputs(target.name) {
        run_input(target, number, &watchdog, &mut stats)?;
    }
    loop {
        let is_over = match budget {
            Budget::Inputs(inputs) => stats.next_input >= from + inputs,
            Budget::Time(time) => start.elapsed() >= time,
        };
        if is_over {
            break;
        }
        run_input(target, stats.next_input, &watchdog, &mut stats)?;
        stats.next_input += 1;
    }
    stats.elapsed = start.elapsed();
    Ok(stats)
}

fn regression_inputs(target: &str) -> impl Iterator<Item = u64> {
    let lines = REGRESSION_INPUTS
        .lines()
        .filter_map(move |line| line.strip_prefix(target)?.strip_prefix(' '));
    lines.filter_map(|rest| rest.split(' ').next()?.parse().ok())
}

fn run_input(
    target: &Target,
    number: u64,
    watchdog: &Watchdog,
    stats: &mut RunStats,
) -> Result<(), String> {
    let input = Bytes::from((target.generate)(&mut Random::new(number)));
    let failed = |reason: &str| {
        let prefix = &input[..input.len().min(PRINTED_BYTES_MAX)];
        Err(format!(
            "{0} {number}: {reason}\nreproduce with `cargo xtask fuzz --from {number} --inputs 1 \
             {0}`; {1} bytes, starting with {prefix:02x?}",
            target.name,
            input.len()
        ))
    };
    watchdog.begin(number);
    let start = Instant::now();
    let before = ALLOCATOR.total_allocated();
    let result = catch_unwind(AssertUnwindSafe(|| (target.parse)(&input)));
    let allocated = ALLOCATOR.total_allocated() - before;
    let time = start.elapsed();
    watchdog.end();
    let Ok(is_accepted) = result else {
        return failed("the parser panicked");
    };
    let allowed = input.len() * target.alloc_per_input_byte + target.base_alloc_bytes;
    if allocated > allowed {
        return failed(&format!(
            "the parser allocated {allocated} bytes, more than {allowed}"
        ));
    }
    stats.inputs += 1;
    stats.accepted += u64::from(is_accepted);
    stats.allocated_max = stats.allocated_max.max(allocated);
    stats.slowest_input_time = stats.slowest_input_time.max(time);
    Ok(())
}

/// Exits the process if an input exceeds the time limit, since it may never finish.
struct Watchdog {
    shared: Arc<WatchdogState>,
}

struct WatchdogState {
    /// The number of the current input plus one, or 0 between inputs.
    number: AtomicU64,
    stopped: AtomicU64,
}

impl Watchdog {
    fn spawn(target: &'static str) -> Self {
        let shared = Arc::new(WatchdogState {
            number: AtomicU64::new(0),
            stopped: AtomicU64::new(0),
        });
        let state = shared.clone();
        std::thread::spawn(move || {
            let mut last = (0, Instant::now());
            while state.stopped.load(Ordering::Relaxed) == 0 {
                std::thread::sleep(WATCHDOG_INTERVAL);
                let number = state.number.load(Ordering::Relaxed);
                if number != last.0 {
                    last = (number, Instant::now());
                } else if number > 0 && last.1.elapsed() > INPUT_TIME_MAX {
                    let number = number - 1;
                    eprintln!(
                        "{target} {number}: still running after {} s",
                        INPUT_TIME_MAX.as_secs()
                    );
                    std::process::exit(3);
                }
            }
        });
        Self { shared }
    }

    fn begin(&self, number: u64) {
        self.shared.number.store(number + 1, Ordering::Relaxed);
    }

    fn end(&self) {
        self.shared.number.store(0, Ordering::Relaxed);
    }
}

impl Drop for Watchdog {
    fn drop(&mut self) {
        self.shared.stopped.store(1, Ordering::Relaxed);
    }
}
