//! `cargo xtask conformance tiering`: tests tiered storage against MinIO and against Kafka.

use clap::ValueEnum;

use super::print_outcomes;
use crate::Failure;
use crate::harness::brokers::{highwater, highwater_dist};
use crate::harness::cluster::Store;
use crate::report::Outcome;
use crate::suites::tiering::{aiven, benchmarks, diagnoses, load};
use crate::tools::{self, Minio};

#[derive(Clone, Copy, PartialEq, Eq, Debug, ValueEnum)]
enum Part {
    /// The diagnoses of `highwater config check`
    Config,
    /// Writes and reads while brokers are killed and the store is down
    Load,
    /// Kafka with Aiven's plugin and Highwater read each other's segments
    Aiven,
    /// Cold reads, a new replica, and produce latency, with a dist build
    Benchmarks,
}

#[derive(Debug, clap::Args)]
pub(super) struct Options {
    #[arg(default_values = ["config", "load"])]
    parts: Vec<Part>,
    /// Metadata stores for `load`
    #[arg(long, value_delimiter = ',', default_value = "quorum")]
    store: Vec<Store>,
    /// Amount of data to write [default: 50 for `load`, 10000 for `benchmarks`]
    #[arg(long, value_parser = clap::value_parser!(u64).range(50..=1_000_000))]
    megabytes: Option<u64>,
}

pub(super) fn run(options: &Options) -> Result<(), Failure> {
    let mut outcomes = Vec::new();
    for &part in &options.parts {
        let bytes = |default| options.megabytes.unwrap_or(default) * 1_000_000;
        let with_minio =
            |run: &dyn Fn(&Minio) -> Result<Vec<Outcome>, Failure>| match tools::minio() {
                Ok(minio) => run(&minio),
                Err(missing) => Ok(vec![Outcome::skipped(
                    format!("tiering: {part:?}"),
                    missing,
                )]),
            };
        outcomes.extend(match part {
            Part::Config => with_minio(&|minio| diagnoses::run(&highwater()?, minio))?,
            Part::Load => with_minio(&|minio| {
                let kind = highwater()?;
                let stores = options.store.iter();
                Ok(stores
                    .map(|&store| load::run(&kind, minio, store, bytes(50)))
                    .collect())
            })?,
            Part::Aiven => aiven::run(&highwater()?)?,
            Part::Benchmarks => {
                with_minio(&|minio| benchmarks::run(&highwater_dist()?, minio, bytes(10_000)))?
            }
        });
    }
    print_outcomes(outcomes)
}
