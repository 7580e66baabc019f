//! `cargo xtask overload`: checks that full CPU and disk load is not mistaken for a failure.

use std::time::Duration;

use conformance::harness::brokers::released;
use conformance::harness::goal::{Goal, Verdict};
use conformance::suites::chaos::overload::measure;
use conformance::suites::checks::Clients;
use conformance::suites::mission::Store;

const USAGE: &str = "usage: cargo xtask overload [--store quorum|zookeeper] [--seconds N]";

/// Runs the load, for ten minutes by default, and prints the result.
pub(crate) fn run(arguments: &[String]) -> Result<(), String> {
    let (mut store, mut seconds) = (Store::Quorum, 600);
    let words: Vec<&str> = arguments.iter().map(String::as_str).collect();
    for option in words.chunks(2) {
        match option {
            ["--store", "quorum"] => store = Store::Quorum,
            ["--store", "zookeeper"] => store = Store::Zookeeper,
            ["--seconds", count] => seconds = count.parse().map_err(|_| USAGE)?,
            _ => return Err(USAGE.to_owned()),
        }
    }
    let duration = Duration::from_secs(seconds);
    let result = measure((&released()?, store), &Clients::find(), duration)?;
    let goal = Goal::new(
        format!("{seconds} s of full CPU and disk load"),
        "no election, no ISR shrink",
        result.to_string(),
        Verdict::of(result.is_stable()),
    );
    println!("{goal}");
    match result.is_stable() {
        true => Ok(()),
        false => Err("the load caused an election or an ISR shrink".to_owned()),
    }
}
