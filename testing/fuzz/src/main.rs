//! A mutation fuzzer for all parsers. It checks that corrupt input causes no panic, hang or
//! excessive allocation.
//!
//! Run it with `cargo xtask fuzz`. Each input is derived from its number alone, so the number
//! reproduces a failure. Numbers that once failed are listed in `testing/fuzz/kept` and are
//! replayed at the start of every run.

mod mutation;
mod run;
mod targets;

use std::alloc::System;
use std::process::ExitCode;
use std::time::Duration;

use cap::Cap;
use clap::Parser;
use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};

use run::{Budget, run};
use targets::{TARGETS, Target};

#[global_allocator]
static ALLOCATOR: Cap<System> = Cap::new(System, usize::MAX);

/// Feeds corrupt input to the parsers.
#[derive(Parser)]
#[command(name = "fuzz", args_override_self = true)]
struct Options {
    /// Run each target for this many seconds
    #[arg(long, value_name = "N", default_value_t = 10)]
    seconds: u64,
    /// Run each target on this many inputs
    #[arg(long, value_name = "N", overrides_with = "seconds")]
    inputs: Option<u64>,
    /// Repeat the targets until one fails or the process is stopped
    #[arg(long)]
    for_ever: bool,
    /// The number of the first input
    #[arg(long, value_name = "N", default_value_t = 0)]
    from: u64,
    /// The targets to run [default: all]
    #[arg(value_name = "TARGET", value_parser = target_parser())]
    targets: Vec<&'static Target>,
}

fn target_parser() -> impl TypedValueParser<Value = &'static Target> {
    let names = TARGETS.map(|target| PossibleValue::new(target.name).help(target.about));
    PossibleValuesParser::new(names).try_map(|name| {
        let target = TARGETS.into_iter().find(|target| target.name == name);
        target.ok_or("unknown target")
    })
}

fn main() -> ExitCode {
    match run_targets(Options::parse()) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("{error}");
            ExitCode::FAILURE
        }
    }
}

fn run_targets(mut options: Options) -> Result<(), String> {
    if options.targets.is_empty() {
        options.targets = TARGETS.to_vec();
    }
    let time_limit = Budget::Time(Duration::from_secs(options.seconds));
    let budget = options.inputs.map_or(time_limit, Budget::Inputs);
    let mut from = options.from;
    loop {
        let mut next = from;
        for target in &options.targets {
            let stats = run(target, from, budget)?;
            println!("{stats}");
            next = next.max(stats.next_input);
        }
        if !options.for_ever {
            return Ok(());
        }
        from = next;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    // This is a single test because the allocator counts the allocations of the whole process.
    #[test]
    fn every_target_passes_short_run() {
        for target in TARGETS {
            let stats =
                run(target, 0, Budget::Inputs(400)).unwrap_or_else(|reason| panic!("{reason}"));
            println!("{stats}");
            assert!(
                stats.accepted > 0,
                "{}: every input was rejected, so the parser is barely exercised",
                target.name
            );
            assert!(
                stats.accepted < stats.inputs,
                "{}: no input was rejected",
                target.name
            );
        }
    }
}
