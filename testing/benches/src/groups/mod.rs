//! Benchmarks of consumer groups: the time and CPU cost of assigning a large group, the effect of a
//! coordinator failover on its members, and the cost of lag metrics.

mod failover;
mod group;
mod join;
mod lag;
mod member;

use std::time::Duration;

use clap::ValueEnum;
use clap::builder::RangedU64ValueParser;
use conformance::Failure;
use conformance::harness::brokers::BrokerKind;

use crate::brokers::kafka;
use crate::procfs::{describe_machine, load_averages};

const STEP_TIMEOUT: Duration = Duration::from_secs(180);
/// Larger partition counts are spread over several topics, so that each is created quickly.
const PARTITIONS_PER_TOPIC: usize = 500;

#[derive(Clone, Copy, ValueEnum)]
enum Scenario {
    /// Many members join one group at the same time
    Join,
    /// The coordinator of a stable group is killed, in a cluster of three brokers
    Failover,
    /// The lag metrics of many groups are scraped
    Lag,
}

#[derive(clap::Args)]
pub(crate) struct Options {
    /// The scenarios to run [default: all]
    #[arg(value_name = "SCENARIO")]
    scenarios: Vec<Scenario>,
    /// Number of members in `join` and `failover`
    #[arg(long, default_value_t = 1000, value_parser = parse_positive_count())]
    members: usize,
    /// Number of partitions in `join`; `failover` has one per member
    #[arg(long, default_value_t = 5000, value_parser = parse_positive_count())]
    partitions: usize,
    /// Number of groups in `lag`
    #[arg(long, default_value_t = 10_000, value_parser = parse_positive_count())]
    groups: usize,
    /// Number of measured joins per broker, and of measured scrapes
    #[arg(long, default_value_t = 5, value_parser = parse_positive_count())]
    rounds: usize,
    /// Number of unmeasured joins, during which the JVM compiles Kafka's code
    #[arg(long, default_value_t = 3)]
    warm_ups: usize,
    /// Measure only Highwater
    #[arg(long)]
    without_kafka: bool,
}

pub(crate) fn parse_positive_count() -> RangedU64ValueParser<usize> {
    RangedU64ValueParser::new().range(1..=1_000_000)
}

pub(crate) fn run(options: &Options) -> Result<(), Failure> {
    if options.partitions < options.members {
        return Err(format!(
            "--partitions is {}, but must be at least --members ({})",
            options.partitions, options.members
        ));
    }
    let scenarios = match options.scenarios.as_slice() {
        [] => Scenario::value_variants(),
        selected => selected,
    };
    println!("{}; load averages {}", describe_machine(), load_averages());
    for scenario in scenarios {
        match scenario {
            Scenario::Join => join::run(options)?,
            Scenario::Failover => failover::run(options)?,
            Scenario::Lag => lag::run(options)?,
        }
    }
    Ok(())
}

impl Options {
    /// Returns Kafka, or `None` if the comparison is disabled.
    fn reference(&self) -> Result<Option<BrokerKind>, Failure> {
        (!self.without_kafka).then(kafka).transpose()
    }
}

/// Returns the names and partition counts of topics that have `partitions` partitions in total.
pub(crate) fn plan_topics(partitions: usize) -> Vec<(String, i32)> {
    (0..partitions)
        .step_by(PARTITIONS_PER_TOPIC)
        .map(|first| {
            let count = PARTITIONS_PER_TOPIC.min(partitions - first);
            (
                format!("topic-{}", first / PARTITIONS_PER_TOPIC),
                count as i32,
            )
        })
        .collect()
}
