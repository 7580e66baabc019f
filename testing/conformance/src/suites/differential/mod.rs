//! Differential testing: sends the same random requests to Highwater and to Kafka, and reports
//! every difference in the responses that is not listed as intended.
//!
//! A seed determines a sequence of steps. Each run of a sequence uses fresh topic and group names,
//! so it can be replayed on the same clusters. A sequence that shows a difference is shrunk for as
//! long as the same difference appears.

mod batch;
mod clients;
mod compacted;
mod compare;
mod connection;
mod consumer_groups;
mod context;
mod generator;
mod intended;
mod joining;
mod normalization;
pub(crate) mod random;
mod replicas;
mod requests;
mod response;
mod scripts;
mod shrink;
mod side;
mod spec;
mod transactions;
mod tree;

use std::collections::BTreeMap;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use crate::Failure;
use crate::harness::brokers::BrokerKind;
use crate::harness::cluster::{Cluster, Layout};

pub use scripts::run_scripts;

use compare::{Difference, differences};
use intended::IntendedDifferences;
use side::ClusterUnderTest;
use spec::{RequestSpec, Step};

/// Maximum number of replays while shrinking a sequence.
const MAX_SHRINK_ATTEMPTS: usize = 40;
/// Settings for both clusters. Nothing may be created or deleted automatically.
const SETTINGS: [&str; 17] = [
    "log.retention.check.interval.ms=86400000",
    "auto.create.topics.enable=false",
    // Compact logs as early as possible.
    "log.cleaner.backoff.ms=100",
    "log.initial.task.delay.ms=100",
    // The first member of a group joins immediately, without waiting for others.
    "group.initial.rebalance.delay.ms=0",
    // Consumer groups compute assignments immediately and deterministically, and keep silent
    // members.
    "group.consumer.assignment.interval.ms=0",
    "group.consumer.assignor.offload.enable=false",
    "group.consumer.assignors=range,uniform",
    "group.consumer.max.session.timeout.ms=600000",
    "group.consumer.session.timeout.ms=600000",
    // Highwater's default differs for topics with several replicas.
    "min.insync.replicas=1",
    // Enable ACLs without restricting the test clients.
    "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users=User:ANONYMOUS",
    // A loaded machine can stall a broker for seconds. It must not get fenced, drop out of the ISR
    // or lose leadership.
    "broker.session.timeout.ms=90000",
    "replica.lag.time.max.ms=90000",
    "controller.quorum.fetch.timeout.ms=30000",
    "auto.leader.rebalance.enable=false",
];
/// UnregisterController, which the `kafka-protocol` crate cannot encode.
const UNENCODABLE_APIS: [i16; 1] = [94];

/// Topology of both clusters.
#[derive(Clone, Copy, PartialEq, Eq, Debug, clap::ValueEnum)]
pub enum Topology {
    /// One combined broker and controller.
    One,
    /// Three combined brokers and controllers.
    Three,
    /// Three brokers and a separate controller.
    Separate,
}

impl Topology {
    pub const ALL: [Self; 3] = [Self::One, Self::Three, Self::Separate];

    /// Returns the value for the `--brokers` option.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::One => "one",
            Self::Three => "three",
            Self::Separate => "separate",
        }
    }

    fn layout(self) -> Layout {
        let mut layout = match self {
            Self::One => Layout::combined(1),
            Self::Three => Layout::combined(3),
            Self::Separate => Layout::separate(3, 1),
        };
        layout.settings = SETTINGS.map(str::to_owned).into();
        layout
    }
}

#[derive(Clone, Debug)]
pub struct RunOptions {
    pub seed: u64,
    /// Indexes of the steps to run, or `None` for all.
    pub steps: Option<Vec<usize>>,
    /// How long to keep running consecutive seeds, or `None` for a single seed.
    pub time: Option<Duration>,
    pub topology: Topology,
    /// Whether to skip the seeds whose sequences are not about consumer groups.
    pub only_consumer_groups: bool,
}

/// An unintended difference and how to reproduce it.
#[derive(Clone, Debug)]
pub struct Finding {
    pub difference: String,
    /// Command that reproduces the difference.
    pub command: String,
    pub steps: Vec<String>,
    /// Number of seeds that showed this difference.
    pub occurrences: usize,
}

#[derive(Clone, Debug, Default)]
pub struct Summary {
    /// Number of sequences sent.
    pub sequences: usize,
    /// Total number of steps in those sequences.
    pub requests: usize,
    /// Number of intended differences seen, by reason.
    pub intended: BTreeMap<String, usize>,
    /// Unintended differences, keyed by their signature.
    pub findings: BTreeMap<String, Finding>,
}

struct ClusterPair {
    kafka: ClusterUnderTest,
    highwater: ClusterUnderTest,
    intended: IntendedDifferences,
    run_count: usize,
    now_ms: i64,
    /// Whether any broker config was altered since the clusters started.
    is_reconfigured: bool,
}

/// The result of running one sequence on both clusters.
#[derive(Default)]
struct Comparison {
    differences: Vec<Difference>,
    steps_compared: usize,
}

/// Starts both clusters and runs the selected sequences. Fails if a cluster does not start.
pub fn run(
    kafka: &BrokerKind,
    highwater: &BrokerKind,
    options: &RunOptions,
) -> Result<Summary, Failure> {
    let mut pair = ClusterPair::start(kafka, highwater, options.topology)?;
    let supported = pair.highwater.supported_apis()?;
    check_api_coverage(&supported)?;
    let deadline = options.time.map(|time| Instant::now() + time);
    let mut summary = Summary::default();
    let mut seed = options.seed;
    loop {
        while options.only_consumer_groups && !generator::is_consumer_group_seed(seed) {
            seed += 1;
        }
        let steps = generator::generate_sequence(seed, options.topology);
        let is_supported = |at: &usize| {
            let key = steps.get(*at).map(Step::key);
            key.is_some_and(|key| key.is_none_or(|key| supported.contains(&(key as i16))))
        };
        let all: Vec<usize> = match &options.steps {
            Some(chosen) => chosen.iter().copied().filter(is_supported).collect(),
            None => (0..steps.len()).filter(is_supported).collect(),
        };
        let origin = (seed, options.topology);
        // Kafka's log cleaner can stall after a dynamic reconfiguration, which would block the
        // compaction step, so restart the clusters.
        if pair.is_reconfigured && steps.iter().any(|step| matches!(step, Step::Compact(_))) {
            pair = ClusterPair::start(kafka, highwater, options.topology)?;
        }
        if let Err(reason) = run_sequence(&mut pair, origin, (&steps, &all), &mut summary) {
            let finding = Finding::new(format!("not comparable: {reason}"), origin, &steps, &all);
            println!("{finding}");
            summary.findings.insert(reason, finding);
            pair = ClusterPair::start(kafka, highwater, options.topology)?;
        }
        seed += 1;
        if deadline.is_none_or(|deadline| Instant::now() > deadline) {
            return Ok(summary);
        }
    }
}

/// Checks that the generator or a script covers every API that Highwater supports.
fn check_api_coverage(supported: &[i16]) -> Result<(), Failure> {
    let mut covered = generator::covered_api_keys();
    covered.extend(scripts::SCRIPTED_APIS);
    let is_missing = |key: &&i16| !covered.contains(key) && !UNENCODABLE_APIS.contains(key);
    let missing: Vec<&i16> = supported.iter().filter(is_missing).collect();
    match missing.is_empty() {
        true => Ok(()),
        false => Err(format!(
            "Highwater supports the APIs {missing:?}, which no random request uses: add them to \
             testing/conformance/src/suites/differential/generator"
        )),
    }
}

/// Runs the sequence generated from one seed, and shrinks it for each new kind of difference.
fn run_sequence(
    pair: &mut ClusterPair,
    (seed, topology): (u64, Topology),
    (steps, chosen): (&[Step], &[usize]),
    summary: &mut Summary,
) -> Result<(), Failure> {
    let Comparison {
        differences: observed,
        steps_compared: step_count,
    } = pair.compare(steps, chosen)?;
    summary.sequences += 1;
    summary.requests += chosen.len();
    // Steps after the first unintended difference are irrelevant.
    let chosen = chosen.get(..step_count).unwrap_or(chosen);
    let mut new = BTreeMap::new();
    for difference in observed {
        match pair.intended.reason(&difference) {
            Some(reason) => *summary.intended.entry(reason.to_owned()).or_default() += 1,
            None => {
                new.entry(difference.signature()).or_insert(difference);
            }
        }
    }
    for (signature, difference) in new {
        if let Some(observed) = summary.findings.get_mut(&signature) {
            observed.occurrences += 1;
            continue;
        }
        let mut smallest = difference;
        let kept = shrink::shrink(chosen, MAX_SHRINK_ATTEMPTS, |steps_left| {
            let Comparison {
                differences: observed,
                ..
            } = pair.compare(steps, steps_left).unwrap_or_default();
            let same = observed
                .into_iter()
                .find(|difference| difference.signature() == signature);
            let is_same = same.is_some();
            smallest = same.unwrap_or_else(|| smallest.clone());
            is_same
        });
        let observed = Finding::new(smallest.to_string(), (seed, topology), steps, &kept);
        println!("{observed}");
        summary.findings.insert(signature, observed);
    }
    Ok(())
}

impl Finding {
    fn new(
        difference: String,
        (seed, topology): (u64, Topology),
        steps: &[Step],
        kept: &[usize],
    ) -> Self {
        let numbers: Vec<String> = kept.iter().map(usize::to_string).collect();
        let kept_steps = kept.iter().filter_map(|at| Some((at, steps.get(*at)?)));
        Self {
            difference,
            command: format!(
                "cargo xtask conformance differential --brokers {} --seed {seed} --steps {}",
                topology.name(),
                numbers.join(",")
            ),
            steps: kept_steps
                .map(|(at, step)| format!("{at}: {step:?}"))
                .collect(),
            occurrences: 1,
        }
    }
}

impl std::fmt::Display for Finding {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        writeln!(f, "DIFFERENT {}", self.difference)?;
        writeln!(f, "  {}", self.command)?;
        for step in &self.steps {
            writeln!(f, "    {step}")?;
        }
        Ok(())
    }
}

impl ClusterPair {
    fn start(
        kafka: &BrokerKind,
        highwater: &BrokerKind,
        topology: Topology,
    ) -> Result<Self, Failure> {
        let layout = topology.layout();
        let now = SystemTime::now().duration_since(UNIX_EPOCH);
        let now = now.map_or(0, |since| since.as_millis());
        Ok(Self {
            kafka: ClusterUnderTest::new(Cluster::start(kafka, &layout)?)?,
            highwater: ClusterUnderTest::new(Cluster::start(highwater, &layout)?)?,
            intended: IntendedDifferences::read()?,
            run_count: 0,
            now_ms: i64::try_from(now).unwrap_or(0),
            is_reconfigured: false,
        })
    }

    /// Runs the chosen steps on both clusters and compares the responses, up to and including the
    /// first step with an unintended difference.
    fn compare(&mut self, steps: &[Step], chosen: &[usize]) -> Result<Comparison, Failure> {
        self.run_count += 1;
        // Fixed-length names keep byte positions in requests the same across runs.
        let (prefix, now) = (
            format!("{}{:06}.", normalization::RUN_PREFIX, self.run_count),
            self.now_ms,
        );
        let steps: Vec<&Step> = chosen.iter().filter_map(|step| steps.get(*step)).collect();
        let mut specs = steps.iter().filter_map(|step| step.spec());
        self.is_reconfigured |= specs.any(RequestSpec::alters_broker_configs);
        let (kafka, highwater) = std::thread::scope(|scope| {
            let kafka = scope.spawn(|| self.kafka.run_steps(&prefix, now, &steps));
            let highwater = self.highwater.run_steps(&prefix, now, &steps);
            (kafka.join(), highwater)
        });
        let kafka = kafka.map_err(|_| "the client of Kafka panicked")?;
        let (kafka, highwater) = (
            kafka.map_err(|reason| format!("Kafka: {reason}"))?,
            highwater.map_err(|reason| format!("Highwater: {reason}"))?,
        );
        let (mut observed, mut step_count) = (Vec::new(), 0);
        for (kafka, highwater) in kafka.iter().zip(&highwater) {
            observed.extend(differences(&kafka.exchanges, &highwater.exchanges));
            // Report steps that time out on both sides: they are slow and test little.
            if let Some(step) = steps
                .get(step_count)
                .filter(|_| kafka.has_timeout() && highwater.has_timeout())
            {
                println!("both clusters timed out on {step:?}");
            }
            step_count += kafka.steps;
            // Later differences could be mere consequences of this one.
            if observed
                .iter()
                .any(|difference| self.intended.reason(difference).is_none())
            {
                break;
            }
        }
        Ok(Comparison {
            differences: observed,
            steps_compared: step_count,
        })
    }
}
