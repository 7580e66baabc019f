//! Differential testing: sends the same random requests to Highwater and to Kafka, and reports
//! every difference in the responses that is not listed as intended.
//!
//! A seed determines a sequence of steps. Each run of a sequence uses fresh topic and group names,
//! so it can be replayed on the same clusters. A sequence that shows a difference is shrunk for as
//! long as the same difference appears.

// RENAME answer response
mod answer;
// RENAME ask spec
mod ask;
mod batch;
mod clients;
mod compacted;
mod compare;
mod generator;
mod intended;
mod joining;
// RENAME known context
mod known;
// RENAME link connection
mod link;
// RENAME normal normalization
mod normal;
pub(crate) mod random;
mod replicas;
mod requests;
mod shrink;
mod side;
mod transactions;
mod tree;

use std::collections::BTreeMap;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use crate::Failure;
use crate::harness::brokers::Kind;
use crate::harness::cluster::{Cluster, Layout};

use ask::{Ask, Step};
use compare::{Difference, differences};
use intended::Intended;
use side::Side;

/// Maximum number of replays while shrinking a sequence.
// RENAME TRIES_MAX MAX_SHRINK_ATTEMPTS
const TRIES_MAX: usize = 40;
/// Settings for both clusters. Nothing may be created or deleted automatically.
const SETTINGS: [&str; 12] = [
    "log.retention.check.interval.ms=86400000",
    "auto.create.topics.enable=false",
    // Compact logs as early as possible.
    "log.cleaner.backoff.ms=100",
    "log.initial.task.delay.ms=100",
    // The first member of a group joins immediately, without waiting for others.
    "group.initial.rebalance.delay.ms=0",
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
/// APIs that the `kafka-protocol` crate cannot encode: StreamsGroupHeartbeat and
/// UnregisterController.
// RENAME NOT_ENCODED UNENCODABLE_APIS
const NOT_ENCODED: [i16; 2] = [88, 94];
/// Disables the Kafka features that Highwater does not support.
// RENAME FEATURES DISABLED_FEATURES
const FEATURES: [&str; 3] = ["group.version=0", "share.version=0", "streams.version=0"];

/// Topology of both clusters.
#[derive(Clone, Copy, PartialEq, Eq, Debug, clap::ValueEnum)]
// RENAME Shape Topology
pub enum Shape {
    /// One combined broker and controller.
    One,
    /// Three combined brokers and controllers.
    Three,
    /// Three brokers and a separate controller.
    Separate,
}

impl Shape {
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

/// Options of a differential run.
#[derive(Clone, Debug)]
// RENAME Choice RunOptions
pub struct Choice {
    pub seed: u64,
    /// Indexes of the steps to run, or `None` for all.
    pub steps: Option<Vec<usize>>,
    /// How long to keep running consecutive seeds, or `None` for a single seed.
    pub time: Option<Duration>,
    pub shape: Shape,
}

/// An unintended difference and how to reproduce it.
#[derive(Clone, Debug)]
// RENAME Found Finding
pub struct Found {
    pub difference: String,
    /// Command that reproduces the difference.
    pub command: String,
    pub steps: Vec<String>,
    /// Number of seeds that showed this difference.
    // RENAME times occurrences
    pub times: usize,
}

/// Results of a differential run.
#[derive(Clone, Debug, Default)]
pub struct Summary {
    /// Number of sequences sent.
    pub sequences: usize,
    /// Total number of steps in those sequences.
    pub requests: usize,
    /// Number of intended differences seen, by reason.
    pub intended: BTreeMap<String, usize>,
    /// Unintended differences, keyed by their signature.
    // RENAME found findings
    pub found: BTreeMap<String, Found>,
}

/// The two clusters being compared.
// RENAME Pair ClusterPair
struct Pair {
    kafka: Side,
    highwater: Side,
    intended: Intended,
    runs: usize,
    now: i64,
    /// Whether any broker config was altered since the clusters started.
    // RENAME is_changed is_reconfigured
    is_changed: bool,
}

/// The result of running one sequence on both clusters.
#[derive(Default)]
struct Comparison {
    // RENAME found differences
    found: Vec<Difference>,
    // RENAME taken steps_compared
    taken: usize,
}

/// Starts both clusters and runs the selected sequences. Fails if a cluster does not start.
pub fn run(kafka: &Kind, highwater: &Kind, choice: &Choice) -> Result<Summary, Failure> {
    let mut pair = Pair::start(kafka, highwater, choice.shape)?;
    let offered = pair.highwater.offered()?;
    check_covered(&offered)?;
    let end = choice.time.map(|time| Instant::now() + time);
    let mut summary = Summary::default();
    let mut seed = choice.seed;
    loop {
        let steps = generator::sequence(seed, choice.shape);
        let is_offered = |at: &usize| {
            let key = steps.get(*at).map(Step::key);
            key.is_some_and(|key| key.is_none_or(|key| offered.contains(&(key as i16))))
        };
        let all: Vec<usize> = match &choice.steps {
            Some(chosen) => chosen.iter().copied().filter(is_offered).collect(),
            None => (0..steps.len()).filter(is_offered).collect(),
        };
        let of = (seed, choice.shape);
        // Kafka's log cleaner can stall after a dynamic reconfiguration, which would block the
        // compaction step.
        if pair.is_changed && steps.iter().any(|step| matches!(step, Step::Compact(_))) {
            pair = Pair::start(kafka, highwater, choice.shape)?;
        }
        if let Err(why) = one_sequence(&mut pair, of, (&steps, &all), &mut summary) {
            let found = Found::new(format!("not comparable: {why}"), of, &steps, &all);
            println!("{found}");
            summary.found.insert(why, found);
            pair = Pair::start(kafka, highwater, choice.shape)?;
        }
        seed += 1;
        if end.is_none_or(|end| Instant::now() > end) {
            return Ok(summary);
        }
    }
}

/// Checks that the generator covers every API that Highwater supports.
fn check_covered(offered: &[i16]) -> Result<(), Failure> {
    let covered = generator::keys();
    let is_missing = |key: &&i16| !covered.contains(key) && !NOT_ENCODED.contains(key);
    let missing: Vec<&i16> = offered.iter().filter(is_missing).collect();
    match missing.is_empty() {
        true => Ok(()),
        false => Err(format!(
            "Highwater supports the APIs {missing:?}, which no random request uses: add them to testing/conformance/src/suites/differential/generator"
        )),
    }
}

/// Runs the sequence of one seed, and shrinks it once for each new kind of difference.
// RENAME one_sequence run_sequence
fn one_sequence(
    pair: &mut Pair,
    (seed, shape): (u64, Shape),
    (steps, chosen): (&[Step], &[usize]),
    summary: &mut Summary,
) -> Result<(), Failure> {
    let Comparison { found, taken } = pair.differences(steps, chosen)?;
    summary.sequences += 1;
    summary.requests += chosen.len();
    // Steps after the first unintended difference are irrelevant.
    let chosen = chosen.get(..taken).unwrap_or(chosen);
    let mut new = BTreeMap::new();
    for difference in found {
        match pair.intended.reason(&difference) {
            Some(reason) => *summary.intended.entry(reason.to_owned()).or_default() += 1,
            None => {
                new.entry(difference.kind()).or_insert(difference);
            }
        }
    }
    for (kind, difference) in new {
        if let Some(found) = summary.found.get_mut(&kind) {
            found.times += 1;
            continue;
        }
        let mut shown = difference;
        let kept = shrink::shrink(chosen, TRIES_MAX, |steps_left| {
            let Comparison { found, .. } = pair.differences(steps, steps_left).unwrap_or_default();
            let same = found
                .into_iter()
                .find(|difference| difference.kind() == kind);
            let is_same = same.is_some();
            shown = same.unwrap_or_else(|| shown.clone());
            is_same
        });
        let found = Found::new(shown.to_string(), (seed, shape), steps, &kept);
        println!("{found}");
        summary.found.insert(kind, found);
    }
    Ok(())
}

impl Found {
    fn new(
        difference: String,
        (seed, shape): (u64, Shape),
        steps: &[Step],
        kept: &[usize],
    ) -> Self {
        let numbers: Vec<String> = kept.iter().map(usize::to_string).collect();
        let shown = kept.iter().filter_map(|at| Some((at, steps.get(*at)?)));
        Self {
            difference,
            command: format!(
                "cargo xtask conformance differential --brokers {} --seed {seed} --steps {}",
                shape.name(),
                numbers.join(",")
            ),
            steps: shown.map(|(at, step)| format!("{at}: {step:?}")).collect(),
            times: 1,
        }
    }
}

impl std::fmt::Display for Found {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        writeln!(f, "DIFFERENT {}", self.difference)?;
        writeln!(f, "  {}", self.command)?;
        for step in &self.steps {
            writeln!(f, "    {step}")?;
        }
        Ok(())
    }
}

impl Pair {
    fn start(kafka: &Kind, highwater: &Kind, shape: Shape) -> Result<Self, Failure> {
        let layout = shape.layout();
        let mut with_features = layout.clone();
        with_features.features = FEATURES.map(str::to_owned).into();
        let now = SystemTime::now().duration_since(UNIX_EPOCH);
        let now = now.map_or(0, |since| since.as_millis());
        Ok(Self {
            kafka: Side::of(Cluster::start(kafka, &with_features)?)?,
            highwater: Side::of(Cluster::start(highwater, &layout)?)?,
            intended: Intended::read()?,
            runs: 0,
            now: i64::try_from(now).unwrap_or(0),
            is_changed: false,
        })
    }

    /// Runs the chosen steps on both clusters and compares the responses, up to and including the
    /// first step with an unintended difference.
    // RENAME differences compare
    fn differences(&mut self, steps: &[Step], chosen: &[usize]) -> Result<Comparison, Failure> {
        self.runs += 1;
        // Fixed-length names keep byte positions in requests the same across runs.
        let (prefix, now) = (format!("{}{:06}.", normal::RUN, self.runs), self.now);
        let steps: Vec<&Step> = chosen.iter().filter_map(|step| steps.get(*step)).collect();
        let mut asks = steps.iter().filter_map(|step| step.ask());
        self.is_changed |= asks.any(Ask::changes_brokers);
        let (kafka, highwater) = std::thread::scope(|scope| {
            let kafka = scope.spawn(|| self.kafka.play(&prefix, now, &steps));
            let highwater = self.highwater.play(&prefix, now, &steps);
            (kafka.join(), highwater)
        });
        let kafka = kafka.map_err(|_| "the client of Kafka panicked")?;
        let (kafka, highwater) = (
            kafka.map_err(|why| format!("Kafka: {why}"))?,
            highwater.map_err(|why| format!("Highwater: {why}"))?,
        );
        let (mut found, mut taken) = (Vec::new(), 0);
        for (kafka, highwater) in kafka.iter().zip(&highwater) {
            found.extend(differences(&kafka.said, &highwater.said));
            // Report steps that time out on both sides: they are slow and test little.
            if let Some(step) = steps
                .get(taken)
                .filter(|_| kafka.is_silent() && highwater.is_silent())
            {
                println!("both clusters timed out on {step:?}");
            }
            taken += kafka.steps;
            // Later differences could be mere consequences of this one.
            if found
                .iter()
                .any(|difference| self.intended.reason(difference).is_none())
            {
                break;
            }
        }
        Ok(Comparison { found, taken })
    }
}
