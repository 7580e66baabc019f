//! Development commands of the workspace. Larger tools are separate binaries, which are built on
//! demand so that quick commands such as `tidy` compile little.

mod codegen;
mod console;
mod fuzz;
mod layers;
mod mutants;
mod overrides;
mod parallel;
mod schedules;
mod snapshot;
mod structure;
mod test;
mod tidy;
mod verify;
mod workspace;

use std::path::Path;
use std::process::{Command, ExitCode};

use clap::{Args, Parser};
use devtools::steps::{Steps, cargo, cargo_with};
use devtools::{Failure, build, root, today};

/// The binary with the conformance and fault suites.
const CONFORMANCE: &str = "highwater-conformance";

/// Development commands. Reports are written to target/reports.
#[derive(Parser)]
#[command(bin_name = "cargo xtask")]
enum Task {
    /// Run the checks of CI, the quick check or the release check
    Verify(verify::Options),
    /// Run some of the tests, with the build of `cargo test`
    Test(test::Options),
    /// Check the layers, and the style rules that Clippy does not have
    Tidy,
    /// Format the code and regenerate the protocol code and the reference pages
    Fix,
    /// Generate Rust code from the message schemas
    Codegen(codegen::Options),
    /// Run real clients and tools against Highwater and Kafka
    Conformance(Forwarded),
    /// Lint the web console's assets and test it in Chromium
    Console(console::Options),
    /// Inject faults into real clusters, and measure failover times
    Faults(Forwarded),
    /// Build a Debian package and an archive in target/package
    Package,
    /// Run the broker under many thread interleavings
    Schedules,
    /// Run seeded simulations of whole clusters
    Sim(Forwarded),
    /// Plant bugs in a copy of the tree and check that the simulator finds them
    Mutants {
        /// Plant only the bugs with these numbers, or with these words in their names
        bugs: Vec<String>,
        /// Only check that the bugs compile
        #[arg(long, conflicts_with = "bugs")]
        check: bool,
    },
    /// Feed corrupt input to every parser
    Fuzz(Forwarded),
    /// Run benchmarks on the dist build
    Bench(Forwarded),
}

// Arguments that another binary parses, including `--help`.
#[derive(Args)]
#[command(disable_help_flag = true)]
struct Forwarded {
    #[arg(trailing_var_arg = true, allow_hyphen_values = true)]
    args: Vec<String>,
}

fn main() -> ExitCode {
    devtools::exit_code(match Task::parse() {
        Task::Verify(options) => verify::run(&options),
        Task::Test(options) => test::run(&options),
        Task::Tidy => check_sources(),
        Task::Fix => fix(),
        Task::Codegen(options) => codegen::run(options),
        Task::Conformance(Forwarded { args }) => conformance(&[], &args),
        Task::Console(options) => console::run(&options),
        Task::Faults(Forwarded { args }) => conformance(&["faults"], &args),
        Task::Package => conformance(&["package", "--build"], &[]),
        Task::Schedules => schedules::run(),
        Task::Sim(Forwarded { args }) => build::debug("sim").and_then(|sim| execute(&sim, &args)),
        Task::Mutants { check: true, .. } => mutants::compile(),
        Task::Mutants { bugs, .. } => mutants::run(&bugs),
        Task::Fuzz(Forwarded { args }) => fuzz::run(&args),
        Task::Bench(Forwarded { args }) => bench(args),
    })
}

fn check_sources() -> Result<(), Failure> {
    let mut steps = Steps::default();
    steps.step("layers", layers::check);
    steps.step("style", tidy::check);
    steps.step("structure", structure::check);
    steps.step("planted bugs apply", mutants::check);
    steps.result()
}

fn fix() -> Result<(), Failure> {
    codegen::run(codegen::Options::default())?;
    cargo(&["fmt", "--all"])?;
    let reference_pages = ["test", "--bin", "highwater", "reference_is_up_to_date"];
    cargo_with(&reference_pages, &[("UPDATE_GOLDEN", "1")]).map(drop)
}

fn conformance(subcommand: &[&str], args: &[String]) -> Result<(), Failure> {
    let subcommand = subcommand.iter().map(ToString::to_string);
    let args: Vec<String> = subcommand.chain(args.iter().cloned()).collect();
    execute(&build::debug(CONFORMANCE)?, &args)
}

fn bench(mut args: Vec<String>) -> Result<(), Failure> {
    if std::env::var_os("HIGHWATER_BINARY").is_none() {
        build::dist("highwater")?;
    }
    let name = args.first().cloned().unwrap_or_default();
    if matches!(name.as_str(), "one-broker" | "cluster") {
        args.push(today());
    }
    // The other benchmarks measure only the broker's process, so a debug build is enough.
    let build = match name.as_str() {
        "one-broker" | "micro" | "balancer" => build::dist,
        _ => build::debug,
    };
    execute(&build("highwater-benches")?, &args)
}

/// Runs a program in the workspace directory, with its output on the terminal.
fn execute(program: &Path, args: &[String]) -> Result<(), Failure> {
    let name = program.file_name().unwrap_or_default().display();
    match Command::new(program)
        .current_dir(root())
        .args(args)
        .status()
    {
        Ok(status) if status.success() => Ok(()),
        Ok(status) => Err(format!("{name} failed ({status})")),
        Err(error) => Err(format!("cannot run {name}: {error}")),
    }
}
