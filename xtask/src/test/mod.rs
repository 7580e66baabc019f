//! `cargo xtask test`: runs a selection of the workspace's tests.
//!
//! `cargo test -p PACKAGE` gives the dependencies other features than `cargo test` does, and so
//! compiles most of them again. This command builds the whole workspace and selects among the
//! resulting binaries instead.

mod affected;
mod binary;
mod ignored;

use std::sync::Mutex;
use std::time::Instant;
use std::{env, thread};

use devtools::steps::Steps;
use devtools::{Failure, target};

use crate::parallel;
use crate::snapshot::Snapshot;
use crate::workspace::{self, Package, short_name};
use binary::TestBinary;

/// Number of test binaries that run at once. Many tests only wait for a process or a timeout.
const CONCURRENT_BINARIES: usize = 3;
/// Number of tests that each binary runs at once per CPU, unless [`THREADS_VARIABLE`] is set.
const TESTS_PER_CPU: usize = 2;
const THREADS_VARIABLE: &str = "RUST_TEST_THREADS";

#[derive(clap::Args)]
pub(crate) struct Options {
    /// Test only these packages, such as `replicas`
    #[arg(group = "selection")]
    packages: Vec<String>,
    /// Test only the packages affected by changes since this option last passed
    #[arg(long, group = "selection", conflicts_with = "arguments")]
    affected: bool,
    /// Test only the packages that `cargo test` omits
    #[arg(long, group = "selection")]
    tools: bool,
    /// Run the tests that are slow or need more than Rust instead of the others
    #[arg(long, conflicts_with_all = ["affected", "arguments"])]
    ignored: bool,
    /// Run each scenario with only its first seed
    #[arg(long)]
    one_seed: bool,
    /// Arguments for the test binaries, such as part of a test's name
    #[arg(last = true)]
    arguments: Vec<String>,
}

pub(crate) fn run(options: &Options) -> Result<(), Failure> {
    let packages = workspace::packages()?;
    let variables = Vec::from_iter(options.one_seed.then_some(("SEEDS", "1")));
    if options.affected {
        crate::overrides::reject()?;
        let record = target().join(match options.one_seed {
            true => "verify/sources-tested-with-one-seed",
            false => "verify/sources-tested",
        });
        let (sources, tested) = (Snapshot::take()?, Snapshot::load(&record));
        let affected = affected::select(&packages, sources.changes_since(&tested));
        run_binaries(&binary::build(&affected)?, &[], &variables)?;
        return sources.save(&record);
    }
    let binaries = binary::build(&select(&packages, options)?)?;
    if options.ignored {
        ignored::run(&binaries, &variables)
    } else {
        run_binaries(&binaries, &options.arguments, &variables)
    }
}

fn select<'a>(packages: &'a [Package], options: &Options) -> Result<Vec<&'a Package>, Failure> {
    if options.packages.is_empty() {
        let is_selected = |package: &&Package| !(options.tools && package.is_default);
        return Ok(packages.iter().filter(is_selected).collect());
    }
    let find = |name: &String| {
        let package = packages.iter().find(|it| it.name == short_name(name));
        package.ok_or_else(|| format!("the workspace has no package named {name}"))
    };
    options.packages.iter().map(find).collect()
}

fn run_binaries(
    binaries: &[TestBinary],
    arguments: &[String],
    variables: &[(&str, &str)],
) -> Result<(), Failure> {
    let cpus = thread::available_parallelism().map_or(1, usize::from);
    let threads = env::var(THREADS_VARIABLE).unwrap_or_else(|_| (TESTS_PER_CPU * cpus).to_string());
    let steps = Mutex::new(Steps::default());
    parallel::for_each(binaries, CONCURRENT_BINARIES, |binary, _| {
        let started = Instant::now();
        let (result, tally) = binary::run(
            binary
                .command()
                .args(arguments)
                .env(THREADS_VARIABLE, &threads)
                .envs(variables.iter().copied()),
        );
        let mut steps = steps.lock().expect("no thread panics");
        steps.add_program(&binary.name, started, result, tally);
    });
    let steps = steps.into_inner().expect("no thread panics");
    steps.result()?;
    match steps.tally().passed {
        0 => Err("no test matches the selection".to_owned()),
        _ => Ok(()),
    }
}
