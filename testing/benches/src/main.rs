//! Figures of one broker and of three: small loops over the hot code, and whole brokers side by side.
//!
//! Run by `cargo xtask bench`. Processor time is compared, not speed: on a machine that others use too, it is what two
//! runs have in common.

mod brokers;
mod burst;
mod cluster;
mod commits;
mod compaction;
mod document;
mod figures;
mod floor;
mod kafka;
mod measure;
mod memory;
mod micro;
mod pairs;
mod report;
mod requests;
mod scale;
mod start;

use std::process::ExitCode;

use conformance::Failure;

const USAGE: &str =
    "usage: cargo xtask bench kafka | scale | one-broker | cluster | compaction | commits | micro | pairs N | start | memory | burst HOST:PORT
  kafka [--quick] [ROW …]
               three brokers beside three of Kafka, with real clients; a full run rewrites its tables in docs/performance.md
  scale [one PARTITIONS | three PARTITIONS | clients | terabyte]
               many partitions, connections and groups, and a large log; without a word, all of them
  one-broker   everything of one broker, with a report
  cluster      three brokers: produce with acks=all beside a floor and Kafka, idle, and the start of dev; written there too
  compaction [UPDATES KEYS PER_SECOND VALUE_BYTES] [highwater | kafka]
               updates of many keys while their topic is compacted; 10 million of 100,000 keys by default
  commits      from the start of a broker until it has read a million commits of groups
  micro        loops over codec, checksum, append and read
  pairs N      N rounds of produce and fetch: floor, ours, Kafka
  start        from the start of the process to the first acknowledged record
  burst HOST   one burst against a broker that runs already, for profilers
  memory       resident memory with 100 partitions";

fn main() -> ExitCode {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let arguments: Vec<&str> = arguments.iter().map(String::as_str).collect();
    match run(&arguments) {
        Ok(()) => ExitCode::SUCCESS,
        Err(why) => {
            eprintln!("{why}");
            ExitCode::FAILURE
        }
    }
}

fn run(arguments: &[&str]) -> Result<(), Failure> {
    match arguments {
        ["kafka", words @ ..] => kafka::run(words),
        ["scale", words @ ..] => scale::run(words),
        ["one-broker", date] => report::one_broker(date),
        ["cluster", date] => cluster::run(date),
        ["compaction", words @ ..] => compacted(words),
        ["commits", ..] => {
            for (broker, seconds) in commits::run()? {
                println!("{broker}: a million commits are read in {seconds:.2} s");
            }
            Ok(())
        }
        ["micro", ..] => {
            micro::run()?.iter().for_each(|line| println!("{line}"));
            Ok(())
        }
        ["pairs", rounds, ..] => {
            let rounds = rounds.parse().map_err(|_| USAGE.to_owned())?;
            println!("{:#?}", pairs::run(rounds)?);
            Ok(())
        }
        ["start", ..] => {
            println!("{:#?}", start::run()?);
            Ok(())
        }
        ["memory", ..] => {
            println!("{:#?}", memory::run()?);
            Ok(())
        }
        ["burst", bootstrap, ..] => brokers::only_burst(bootstrap),
        ["floor", port, folder, followers] => {
            floor::run(port, folder, followers.parse().unwrap_or(0))
        }
        ["floor-follower", leader, folder] => floor::follower::run(leader, folder),
        _ => Err(USAGE.to_owned()),
    }
}

fn compacted(words: &[&str]) -> Result<(), Failure> {
    let (numbers, only) = match words {
        [numbers @ .., only @ ("highwater" | "kafka")] => (numbers, Some(*only)),
        numbers => (numbers, None),
    };
    let numbers: Result<Vec<u64>, _> = numbers.iter().map(|word| word.parse()).collect();
    let load = match numbers.as_deref() {
        Ok([]) => compaction::Load {
            updates: 10_000_000,
            keys: 100_000,
            rate: 40_000,
            value_bytes: 1000,
        },
        Ok([updates, keys, rate @ (1..), value_bytes @ (8..)]) => compaction::Load {
            updates: *updates,
            keys: *keys,
            rate: *rate,
            value_bytes: *value_bytes,
        },
        _ => return Err(USAGE.to_owned()),
    };
    compaction::run(&load, only)
}
