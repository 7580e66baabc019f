//! `cargo xtask conformance soak`: all features at once on three nodes that are killed and paused.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use conformance::harness::brokers::highwater;
use conformance::suites::soak::{self, Options, Store};

const USAGE: &str =
    "usage: cargo xtask conformance soak [--minutes N] [--store quorum|zookeeper] [--seed S]";

/// Runs the soak test; by default for two minutes on a quorum, with a seed from the clock.
pub(crate) fn run(arguments: &[String]) -> Result<(), String> {
    let now = SystemTime::now().duration_since(UNIX_EPOCH);
    let mut options = Options {
        duration: Duration::from_secs(120),
        store: Store::Quorum,
        seed: now.map_or(0, |elapsed| elapsed.as_secs()),
    };
    let words: Vec<&str> = arguments.iter().map(String::as_str).collect();
    for option in words.chunks(2) {
        match option {
            ["--minutes", minutes] => {
                let minutes = minutes.parse::<u32>().ok().filter(|minutes| *minutes > 0);
                options.duration = Duration::from_secs(60) * minutes.ok_or(USAGE)?;
            }
            ["--store", "quorum"] => options.store = Store::Quorum,
            ["--store", "zookeeper"] => options.store = Store::Zookeeper,
            ["--seed", seed] => options.seed = seed.parse().map_err(|_| USAGE)?,
            _ => return Err(USAGE.to_owned()),
        }
    }
    soak::run(&highwater()?, options)
}
