//! The arguments of `sim`, and the plans that they select.

use std::num::{NonZeroU64, NonZeroUsize};
use std::time::Duration;

use clap::{ArgGroup, Parser};

use crate::histories::{Feature, Features, Plan};

/// Features exclude each other if none of this many plans can have them all.
const SAMPLE_SEEDS: u64 = 200;

/// Runs seeded histories of simulated clusters and reports invariant violations.
#[derive(Parser, Debug)]
#[command(name = "sim", args_override_self = true, group = ArgGroup::new("extent"))]
pub(super) struct Options {
    /// Start new histories for this many minutes
    #[arg(long, value_name = "N", group = "extent")]
    minutes: Option<u64>,
    /// Start new histories for this many seconds [default: 60]
    #[arg(long, value_name = "N", group = "extent")]
    seconds: Option<u64>,
    /// Run exactly this many histories, however long they take
    #[arg(long, value_name = "N", group = "extent")]
    histories: Option<NonZeroU64>,
    /// Print the trace digests of N histories, starting at seed 1 unless --from is given. Builds
    /// with the same behavior print the same digests
    #[arg(long, value_name = "N", group = "extent")]
    pub(super) digests: Option<NonZeroU64>,
    /// Run one seed and print its plan; if it fails, shrink the plan
    #[arg(long, value_name = "S", group = "extent")]
    pub(super) seed: Option<u64>,
    /// The first seed [default: derived from the current time]
    #[arg(long, value_name = "S", conflicts_with = "seed")]
    pub(super) from: Option<u64>,
    /// Give every plan exactly these features and their prerequisites, and skip the seeds that they
    /// do not fit. The list may be empty [default: selected by each seed]
    #[arg(long, value_name = "LIST", value_delimiter = ',', num_args = 0..)]
    features: Option<Vec<Feature>>,
    /// Remove these features, and those that build on them, from every plan
    #[arg(
        long,
        value_name = "LIST",
        value_delimiter = ',',
        hide_possible_values = true
    )]
    without: Vec<Feature>,
    /// Fail unless every type of fault, recovery path and check was reached
    #[arg(long, conflicts_with_all = ["seed", "features", "without"])]
    pub(super) require_coverage: bool,
    /// Stop after this many failed histories
    #[arg(long, value_name = "N", default_value = "20")]
    pub(super) broken: NonZeroU64,
    /// Number of histories to run in parallel
    #[arg(long, value_name = "N", default_value_t = available_cores())]
    pub(super) cores: NonZeroUsize,
    /// With --seed: write the trace to FILE, and the client history as JSON lines to FILE.history
    #[arg(long, value_name = "FILE")]
    pub(super) trace: Option<String>,
    /// Print the logs of the nodes, for example `info` or `broker=debug`.
    /// `info,environment_sim=trace` adds the simulated events with their time and node
    #[arg(long, value_name = "FILTER")]
    pub(super) log: Option<String>,
}

fn available_cores() -> NonZeroUsize {
    std::thread::available_parallelism().unwrap_or(NonZeroUsize::MIN)
}

impl Options {
    /// Returns the number of histories, or `None` if the run is limited by time.
    pub(super) fn history_count(&self) -> Option<u64> {
        self.histories.or(self.digests).map(NonZeroU64::get)
    }

    /// Returns whether another history may start after `started` histories and `elapsed` time.
    pub(super) fn allows_another(&self, started: u64, elapsed: Duration) -> bool {
        let seconds = self
            .minutes
            .map(|it| it.saturating_mul(60))
            .or(self.seconds);
        match self.history_count() {
            Some(count) => started < count,
            None => elapsed.as_secs() < seconds.unwrap_or(60),
        }
    }

    /// Returns the plan of a seed, or `None` if `--features` does not fit it.
    pub(super) fn plan(&self, seed: u64) -> Option<Plan> {
        let Some(listed) = &self.features else {
            return Some(Plan::from_seed(seed).without(&self.without));
        };
        let prerequisites = listed.iter().flat_map(|it| it.prerequisites());
        let features: Features = prerequisites.chain(listed).copied().collect();
        let plan = Plan::new(seed, &features);
        (plan.features == features).then(|| plan.without(&self.without))
    }

    pub(super) fn check_features(&self) -> Result<(), String> {
        if (0..SAMPLE_SEEDS).any(|seed| self.plan(seed).is_some()) {
            return Ok(());
        }
        let names = Vec::from_iter(self.features.iter().flatten().map(Feature::to_string));
        Err(format!(
            "no plan can combine the features {}; run them separately",
            names.join(", ")
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cli::reproduction_command;

    fn parse(line: &str) -> Result<Options, clap::Error> {
        Options::try_parse_from(line.split_whitespace())
    }

    #[test]
    fn history_count_excludes_time_limit() {
        let options = parse("sim --from 1 --histories 150").unwrap();
        assert!(options.allows_another(149, Duration::MAX));
        assert!(!options.allows_another(150, Duration::ZERO));
        assert!(parse("sim --histories 150 --minutes 9").is_err());
        assert!(parse("sim --histories 0").is_err());
        assert!(parse("sim --cores 0").is_err());
    }

    #[test]
    fn features_include_prerequisites_and_must_be_compatible() {
        let plan = parse("sim --features table").unwrap().plan(1).unwrap();
        assert_eq!(plan.feature_list(), "compaction,transactions,table");
        let options = parse("sim --features zookeeper,memory-store").unwrap();
        assert!(options.check_features().is_err());
    }

    #[test]
    fn reproduction_command_selects_same_plan() {
        for plan in (1..20)
            .map(Plan::from_seed)
            .chain([Plan::new(1, &Features::new())])
        {
            let command = reproduction_command(&plan);
            let options = parse(command.strip_prefix("cargo xtask").unwrap()).unwrap();
            assert_eq!(options.plan(options.seed.unwrap()), Some(plan));
        }
    }
}
