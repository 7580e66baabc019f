//! Microbenchmarks, and benchmarks that compare Highwater with Kafka and with the *floor server*.
//! The floor server makes only the system calls that any broker needs, so its cost is a lower
//! bound.
//!
//! Run them with `cargo xtask bench`. Most comparisons use CPU time instead of throughput, because
//! CPU time is reproducible on a shared machine.

mod balancer;
mod brokers;
mod burst;
mod cluster;
mod commits;
mod compaction;
mod comparison;
mod console;
mod floor;
mod groups;
mod kafka;
mod memory;
mod micro;
mod procfs;
mod report;
mod report_file;
mod requests;
mod scale;
mod share;
mod startup;
mod statistics;

use std::process::ExitCode;

use clap::Parser;
use conformance::Failure;

/// Benchmarks of Highwater, some of them side by side with Kafka.
#[derive(Parser)]
#[command(bin_name = "cargo xtask bench")]
enum Benchmark {
    /// Compare three brokers with three Kafka brokers, using real clients. A full run rewrites the
    /// tables in docs/performance.md
    Kafka(kafka::Options),
    /// Test many partitions, connections and groups, and a large log; all of them by default
    Scale {
        #[command(subcommand)]
        scenario: Option<scale::Scenario>,
    },
    /// Measure a large consumer group, a coordinator failover and the cost of lag metrics
    Groups(groups::Options),
    /// Compare the CPU time per record delivered to a share group with Kafka's
    Share(share::Options),
    /// Measure the web console: page loads, its effect on producers, and how soon it shows failures
    Console(console::Options),
    /// Run all single-broker benchmarks and write a report
    OneBroker {
        /// The date of the report, which xtask supplies
        date: String,
    },
    /// Measure three brokers: produce with acks=all, idle cost and the startup of `highwater dev`
    Cluster {
        /// The date of the report, which xtask supplies
        date: String,
    },
    /// Update many keys while their topic is compacted
    Compaction(compaction::Options),
    /// Measure how long a starting broker takes to load a million offset commits
    Commits,
    /// Measure how long the balancer takes to plan for 100,000 partitions
    Balancer,
    /// Run microbenchmarks of the codec, checksums, appends and reads
    Micro,
    /// Compare produce and fetch on the floor server, Highwater and Kafka
    Pairs { rounds: usize },
    /// Measure the time from process start to the first acknowledged record
    Start,
    /// Measure resident memory with 100 partitions
    Memory,
    /// Send one burst to a running broker, for profiling
    Burst {
        #[arg(value_name = "HOST:PORT")]
        bootstrap: String,
    },
    /// Run the floor server; started by other benchmarks
    #[command(hide = true)]
    Floor {
        port: String,
        directory: String,
        followers: usize,
        partitions: usize,
    },
    /// Run a follower of the floor server; started by other benchmarks
    #[command(hide = true)]
    FloorFollower {
        leader: String,
        directory: String,
        partitions: usize,
    },
}

fn main() -> ExitCode {
    match run(Benchmark::parse()) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("{error}");
            ExitCode::FAILURE
        }
    }
}

fn run(benchmark: Benchmark) -> Result<(), Failure> {
    match benchmark {
        Benchmark::Kafka(options) => kafka::run(&options)?,
        Benchmark::Scale { scenario } => scale::run(scenario)?,
        Benchmark::Groups(options) => groups::run(&options)?,
        Benchmark::Share(options) => share::run(&options)?,
        Benchmark::Console(options) => console::run(&options)?,
        Benchmark::OneBroker { date } => report::run_one_broker(&date)?,
        Benchmark::Cluster { date } => cluster::run(&date)?,
        Benchmark::Compaction(options) => compaction::run(&options)?,
        Benchmark::Commits => {
            for (broker, seconds) in commits::run()? {
                println!("{broker}: a million commits are read in {seconds:.2} s");
            }
        }
        Benchmark::Balancer => balancer::run()?,
        Benchmark::Micro => micro::run()?.iter().for_each(|line| println!("{line}")),
        Benchmark::Pairs { rounds } => println!("{:#?}", comparison::run(rounds)?),
        Benchmark::Start => println!("{:#?}", startup::run()?),
        Benchmark::Memory => println!("{:#?}", memory::run()?),
        Benchmark::Burst { bootstrap } => brokers::burst_running_broker(&bootstrap)?,
        Benchmark::Floor {
            port,
            directory,
            followers,
            partitions,
        } => floor::run(&port, &directory, followers, partitions)?,
        Benchmark::FloorFollower {
            leader,
            directory,
            partitions,
        } => floor::follower::run(&leader, &directory, partitions)?,
    }
    Ok(())
}
