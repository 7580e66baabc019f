//! Development commands of the workspace.

mod bench;
mod codegen;
mod conform;
mod failover;
mod fault_table;
mod fuzz;
mod layers;
mod mutants;
mod overload;
mod simulate;
mod steps;
mod structure;
mod tidy;
mod verify;

use std::process::ExitCode;

const USAGE: &str = "usage: cargo xtask COMMAND
  verify [STEP …]        everything that must hold; writes nothing outside the target folder
  fix                    generated code, docs/CONFIG.md, docs/METRICS.md and formatting, written again
  codegen [--check | --golden] [--jars DIR]
  conformance [--only highwater|kafka] [--nodes N] [SUITE …]
                         real clients against us and against Kafka, side by side
  conformance mission [--store quorum|zookeeper] [--with-kafka | --only-kafka] [--no-breaks] [SENTENCE …]
                         every sentence of the mission against clusters; all of them write a report
  package                a Debian package and an archive, in target/package
  sim [--minutes N] [--seed S] [--from S] [--trace FILE] [--digests N]
                         histories of whole clusters, a seed for each; with --seed that one, shrunk if it breaks a promise
  conformance riders [--with-kafka | --only-kafka] [CLIENT …]
                         five clients over kills and restarts; all of them write a report
  conformance main-job [--store quorum|zookeeper] [--secure] [--seconds N] [--rate BYTES_PER_SECOND]
                         real text over minutes of kills, stops and pauses
  conformance chaos [--all | --rest] [--kafka] [--minutes N] [--rate RECORDS_PER_SECOND | --measure] [CASE …]
                         clusters that are hurt while three clients write and read
  conformance transfers [--kafka] [--minutes N]
                         transfers in transactions of three clients while brokers are killed: the sum never changes
  conformance soak [--minutes N] [--store quorum|zookeeper] [--seed S]
                         all features at once on three nodes that are killed and paused; all replicas must agree
  conformance permissions
                         what a client may do by some hundred rules, against Kafka's answers
  conformance quotas     the rates that quotas leave to clients and new replicas, beside Kafka's
  conformance programs [--only highwater|kafka] [NAME …]
                         what people run beside Kafka, with a worker and a broker killed
  conformance differential [--minutes N] [--seed S [--steps N,N,…]] [--brokers one|three|separate]
                         random requests to us and to Kafka, answer by answer
  conformance cluster-input
                         what no honest broker sends, against a cluster
  conformance package [--build | WORD …]
                         installs, starts, upgrades and removes the packages in systems of their own; needs root
  conformance released [--record COMMIT]
                         today's binary opens what earlier releases stored, and offers what they offered
  conformance upgrade [--from COMMIT | --from BINARY] [combined | separate | zookeeper …]
                         clusters of an earlier release that are upgraded node by node, under load, and go back
  conformance interop    our broker among Kafka's, and Kafka's under our controller
  conformance zookeeper | takeover
                         our znodes beside those of a Kafka 3.9, and a Kafka 3.9 that is taken over
  failover [--store quorum|zookeeper] [--secure] [--with-kafka | --only-kafka] [--times N] [ROW …]
                         how long a producer waits when something breaks
  failover --all [--store quorum|zookeeper] [--without-kafka | --only-kafka] [FAULT …]
                         write gaps and lost records under partial failures, beside Kafka (needs root)
  overload [--store quorum|zookeeper] [--seconds N]
                         full CPU and disk load without a fault, which must cause no election and no ISR shrink
  mutants [NUMBER | WORD …]
                         bugs planted in a copy of the tree, and what of the simulation finds each
  fuzz [--seconds N | --inputs N | --for-ever] [--from N] [TARGET …]
                         damaged input for every parser
  bench kafka [--quick] | scale | one-broker | cluster | compaction | commits | micro | pairs N | start | memory
                         figures";

fn main() -> ExitCode {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let (command, rest) = match arguments.split_first() {
        Some((command, rest)) => (command.as_str(), rest),
        None => ("help", [].as_slice()),
    };
    let result = match command {
        "verify" => verify::run(rest),
        "fix" => verify::fix(),
        "codegen" => codegen::run(rest),
        "conformance" => conform::run(rest),
        "package" if rest.is_empty() => conform::run(&["package", "--build"].map(str::to_owned)),
        "sim" => simulate::run(rest),
        "mutants" => mutants::run(rest),
        "bench" => bench::run(rest),
        "failover" if rest.iter().any(|word| word == "--all") => fault_table::run(rest),
        "failover" => failover::run(rest),
        "overload" => overload::run(rest),
        "fuzz" => fuzz::run(rest),
        _ => Err(USAGE.into()),
    };
    match result {
        Ok(()) => ExitCode::SUCCESS,
        Err(message) => {
            eprintln!("{message}");
            ExitCode::FAILURE
        }
    }
}
