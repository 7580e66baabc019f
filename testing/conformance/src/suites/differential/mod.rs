//! Random requests to Highwater and to a real Kafka side by side: they answer alike, or differ where that is intended.
//!
//! A seed is a sequence of requests, which every run sends again to new topics. A sequence with a difference is shortened as long
//! as the same difference shows.

mod answer;
mod ask;
mod batch;
mod clients;
mod compacted;
mod compare;
mod generator;
mod intended;
mod joining;
mod known;
mod link;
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

/// Sequences that are sent while a difference is looked for in a shorter one.
const TRIES_MAX: usize = 40;
/// Settings of both sides: nothing may be created or deleted by itself.
const SETTINGS: [&str; 12] = [
    "log.retention.check.interval.ms=86400000",
    "auto.create.topics.enable=false",
    // Logs are cleaned as soon as there is something to clean.
    "log.cleaner.backoff.ms=100",
    "log.initial.task.delay.ms=100",
    // The first member of a group joins at once, and alone.
    "group.initial.rebalance.delay.ms=0",
    // Highwater has another default for topics with several replicas.
    "min.insync.replicas=1",
    // There are ACLs, and the clients may do everything all the same.
    "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users=User:ANONYMOUS",
    // A busy machine stops a broker for seconds: it stays in its cluster, in sync and the leader of what it leads.
    "broker.session.timeout.ms=90000",
    "replica.lag.time.max.ms=90000",
    "controller.quorum.fetch.timeout.ms=30000",
    "auto.leader.rebalance.enable=false",
];
/// APIs that the encoder of the requests does not have: StreamsGroupHeartbeat and UnregisterController.
const NOT_ENCODED: [i16; 2] = [88, 94];
/// What a new Kafka has and Highwater does not support.
const FEATURES: [&str; 3] = ["group.version=0", "share.version=0", "streams.version=0"];

/// Where the requests go.
#[derive(Clone, Copy, PartialEq, Eq, Debug, clap::ValueEnum)]
pub enum Shape {
    /// One broker, which is the controller.
    One,
    /// Three brokers, which are controllers.
    Three,
    /// Three brokers and a controller beside them.
    Separate,
}

impl Shape {
    /// All of them.
    pub const ALL: [Self; 3] = [Self::One, Self::Three, Self::Separate];

    /// Its name in a command.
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

/// What to run.
#[derive(Clone, Debug)]
pub struct Choice {
    /// The first seed.
    pub seed: u64,
    /// Which steps of it; none for all.
    pub steps: Option<Vec<usize>>,
    /// How long seeds follow each other; none for one seed.
    pub time: Option<Duration>,
    /// Where the requests go.
    pub shape: Shape,
}

/// A difference that is not intended, with the command that shows it again.
#[derive(Clone, Debug)]
pub struct Found {
    /// What differs.
    pub difference: String,
    /// How to see it again.
    pub command: String,
    /// The requests in order.
    pub steps: Vec<String>,
    /// How many seeds showed the same.
    pub times: usize,
}

/// What a run came to.
#[derive(Clone, Debug, Default)]
pub struct Summary {
    /// Sequences that were sent.
    pub sequences: usize,
    /// Requests in them.
    pub requests: usize,
    /// How often an intended difference was seen, by its reason.
    pub intended: BTreeMap<String, usize>,
    /// Differences that are not intended, by what makes two of them the same.
    pub found: BTreeMap<String, Found>,
}

/// Two clusters and the number of sequences that they got.
struct Pair {
    kafka: Side,
    highwater: Side,
    intended: Intended,
    runs: usize,
    now: i64,
    /// Whether settings of brokers have been changed since the start.
    is_changed: bool,
}

/// Starts both sides and sends the sequences.
///
/// # Errors
/// A cluster does not come up, or ends.
pub fn run(kafka: &Kind, highwater: &Kind, choice: &Choice) -> Result<Summary, Failure> {
    let mut pair = Pair::start(kafka, highwater, choice.shape)?;
    let offered = pair.highwater.offered()?;
    check_covered(&offered)?;
    let end = choice.time.map(|time| Instant::now() + time);
    let mut summary = Summary::default();
    let mut seed = choice.seed;
    loop {
        let steps = generator::sequence(seed, choice.shape != Shape::One);
        let is_offered = |at: &usize| {
            let key = steps.get(*at).map(Step::key);
            key.is_some_and(|key| key.is_none_or(|key| offered.contains(&(key as i16))))
        };
        let all: Vec<usize> = match &choice.steps {
            Some(chosen) => chosen.iter().copied().filter(is_offered).collect(),
            None => (0..steps.len()).filter(is_offered).collect(),
        };
        let of = (seed, choice.shape);
        // Kafka's cleaner may stand still once it was given other settings, and with it the comparison of compacted topics.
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

/// Each request that Highwater supports has to be among the random ones.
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

/// Sends the sequence of a seed, and shortens it for each kind of difference that is new.
fn one_sequence(
    pair: &mut Pair,
    (seed, shape): (u64, Shape),
    (steps, chosen): (&[Step], &[usize]),
    summary: &mut Summary,
) -> Result<(), Failure> {
    let (found, taken) = pair.differences(steps, chosen)?;
    summary.sequences += 1;
    summary.requests += chosen.len();
    // Nothing later has to do with the difference.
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
            let (found, _) = pair.differences(steps, steps_left).unwrap_or_default();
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

    /// Sends steps to both sides: every field that differs, up to the first step with a difference that is not intended, and how
    /// many steps there are up to it.
    fn differences(
        &mut self,
        steps: &[Step],
        chosen: &[usize],
    ) -> Result<(Vec<Difference>, usize), Failure> {
        self.runs += 1;
        // Names of one length keep the places of bytes in all runs.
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
            // Such a step costs much time and shows little.
            if let Some(step) = steps
                .get(taken)
                .filter(|_| kafka.is_silent() && highwater.is_silent())
            {
                println!("neither side answers {step:?}");
            }
            taken += kafka.steps;
            // Later answers may only follow from this one.
            if found
                .iter()
                .any(|difference| self.intended.reason(difference).is_none())
            {
                break;
            }
        }
        Ok((found, taken))
    }
}
