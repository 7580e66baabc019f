//! Fault injection tests: real clients run against real processes that are killed, paused,
//! partitioned or given a failing disk.
//!
//! [`cases`] lists every case. Most are a [`Plan`](plan::Plan) of faults that a
//! [`Fixture`](fixture::Fixture) injects into a new cluster, paired with a workload that generates
//! load and checks the result. Cases that need their own sequence of steps are functions in
//! [`scenarios`].
//!
//! A check that cannot fail proves nothing, so a case may name a *sabotage*: a deliberate defect in
//! its cluster or client. The case then runs a second time with that defect, and must fail.

mod bulk;
mod cases;
mod chaos;
mod endurance;
mod fixture;
mod overload;
mod plan;
mod report;
mod scenarios;
mod throughput;
mod transfers;
mod write_gap;

use std::time::{Duration, Instant};

use crate::Failure;
use crate::clients::{Clients, SKIPPED_PREFIX, require};
use crate::harness::brokers::{BrokerKind, highwater, highwater_dist};
use crate::harness::cluster::{Security, Store};
use crate::harness::goal::Verdict;
use crate::report::Outcome;
use crate::tools::{self, Missing};

use report::{Report, Row};

/// Marks a failure that precedes the check, and therefore does not detect a sabotage.
const STARTUP_PREFIX: &str = "the cluster did not start: ";

fn startup_failure(error: Failure) -> Failure {
    format!("{STARTUP_PREFIX}{error}")
}

/// Selects the cases and the brokers that they run against.
#[derive(Debug, Default, clap::Args)]
pub struct Options {
    /// Cases or groups, such as `chaos/kill-leader` or `failover`; `all` selects every case
    /// [default: a ten-minute selection of `chaos`]
    names: Vec<String>,
    /// List the selected cases without running them
    #[arg(long)]
    list: bool,
    /// Metadata stores to run on [default: quorum, unless a case requires ZooKeeper]
    #[arg(long, value_delimiter = ',')]
    store: Vec<Store>,
    /// Also run against Kafka
    #[arg(long)]
    with_kafka: bool,
    /// Run only against Kafka
    #[arg(long, conflicts_with = "with_kafka")]
    only_kafka: bool,
    /// Use SASL_SSL (`failover` and `endurance` only)
    #[arg(long)]
    secure: bool,
    /// Skip the second, sabotaged run of each scenario
    #[arg(long)]
    no_sabotage: bool,
    /// Skip cases that passed in an earlier run
    #[arg(long)]
    resume: bool,
    /// Start no further case after this many minutes
    #[arg(long)]
    minutes: Option<u64>,
    /// Duration of `endurance` [default: 300], `overload` [600] and `transfers` [three rounds]
    #[arg(long)]
    seconds: Option<u64>,
    /// Load of `chaos` and `endurance` in kB/s [default: half of the measured maximum]
    #[arg(long)]
    rate: Option<u64>,
    /// Repetitions of each `failover` case on Highwater
    #[arg(long)]
    times: Option<usize>,
    /// Repetitions of each `failover` case on Kafka
    #[arg(long)]
    kafka_times: Option<usize>,
}

impl Options {
    pub(crate) fn for_group(name: &str) -> Self {
        Self {
            names: vec![name.to_owned()],
            ..Self::default()
        }
    }
}

/// A family of cases that share a workload and its assertions.
#[derive(Clone, Copy, Debug)]
struct CaseGroup {
    name: &'static str,
    /// The workload and the assertions, for the report.
    description: &'static str,
    /// Benchmarks use the dist build, and fail if Kafka's figure cannot be measured.
    is_benchmark: bool,
    supports_security: bool,
}

type CheckFn = Box<dyn Fn(&Context<'_>) -> Result<Summary, Failure>>;

/// A row of the table in [`cases`].
struct FaultCase {
    group: CaseGroup,
    name: String,
    description: String,
    /// The only store that the case supports, or `None` if it supports both.
    store: Option<Store>,
    /// Description of the deliberate defect that the case introduces if [`Context::sabotaged`] is
    /// set.
    sabotage: Option<&'static str>,
    check: CheckFn,
}

impl FaultCase {
    fn id(&self) -> String {
        format!("{}/{}", self.group.name, self.name)
    }

    /// Returns whether `name` selects this case. It must be `all`, or match one or more whole
    /// `/`-separated segments of the case ID.
    fn matches(&self, name: &str) -> bool {
        name == "all" || format!("/{}/", self.id()).contains(&format!("/{name}/"))
    }

    fn stores(&self, requested: &[Store]) -> Vec<Store> {
        if requested.is_empty() {
            return vec![self.store.unwrap_or(Store::Quorum)];
        }
        let is_supported = |store: &Store| self.store.is_none_or(|only| only == *store);
        requested.iter().copied().filter(is_supported).collect()
    }

    /// Runs the check, and then once more with its sabotage if `with_sabotage` is set.
    fn run(&self, context: Context<'_>, with_sabotage: bool) -> Result<Summary, Failure> {
        let mut summary = (self.check)(&context)?;
        let Some(sabotage) = self.sabotage.filter(|_| with_sabotage) else {
            return Ok(summary);
        };
        let sabotaged = Context {
            sabotaged: true,
            ..context
        };
        match (self.check)(&sabotaged) {
            Ok(_) => Err(format!(
                "the check does not detect its sabotage ({sabotage})"
            )),
            Err(error)
                if error.starts_with(STARTUP_PREFIX) || error.starts_with(SKIPPED_PREFIX) =>
            {
                Err(error)
            }
            Err(error) => {
                summary.text += &format!(". When sabotaged ({sabotage}): {error}");
                Ok(summary)
            }
        }
    }
}

/// The inputs of one run of a case.
#[derive(Clone, Copy)]
struct Context<'a> {
    kind: &'a BrokerKind,
    store: Store,
    clients: &'a Clients,
    options: &'a Options,
    /// Whether the case must introduce its deliberate defect.
    sabotaged: bool,
}

impl Context<'_> {
    fn security(&self) -> Security {
        if self.options.secure {
            Security::SaslSsl
        } else {
            Security::Plaintext
        }
    }

    fn duration_or(&self, default_seconds: u64) -> Duration {
        Duration::from_secs(self.options.seconds.unwrap_or(default_seconds))
    }
}

/// The observations of a case that passed.
#[derive(Clone, Debug)]
struct Summary {
    text: String,
    /// The longest pause between two acknowledged writes. Only set by cases in which Highwater's
    /// pause must not exceed Kafka's.
    gap: Option<Duration>,
}

impl From<String> for Summary {
    fn from(text: String) -> Self {
        Self { text, gap: None }
    }
}

/// Returns `summary` if there are no problems, and otherwise fails with both.
fn summary_or_failure(summary: String, problems: &[String]) -> Result<String, Failure> {
    if problems.is_empty() {
        Ok(summary)
    } else {
        Err(format!("{}; {summary}", problems.join("; ")))
    }
}

fn select_cases(options: &Options) -> Result<Vec<FaultCase>, Failure> {
    let mut names = options.names.clone();
    if names.is_empty() {
        names.extend(cases::DEFAULT_CHAOS_CASES.map(|name| format!("chaos/{name}")));
    }
    let mut cases = cases::all();
    let is_unknown = |name: &&String| !cases.iter().any(|case| case.matches(name));
    if let Some(name) = names.iter().find(is_unknown) {
        return Err(format!(
            "unknown case or group `{name}`; see `faults all --list`"
        ));
    }
    cases.retain(|case| names.iter().any(|name| case.matches(name)));
    cases.retain(|case| !case.stores(&options.store).is_empty());
    if cases.is_empty() {
        return Err("none of the selected cases supports this store".to_owned());
    }
    match cases
        .iter()
        .find(|case| options.secure && !case.group.supports_security)
    {
        Some(case) => Err(format!("{} does not support --secure", case.id())),
        None => Ok(cases),
    }
}

/// Runs the selected cases and updates the report. Fails unless all of them pass.
pub fn run(options: &Options) -> Result<(), Failure> {
    let cases = select_cases(options)?;
    if options.list {
        for case in &cases {
            println!("{}: {}", case.id(), case.description);
        }
        return Ok(());
    }
    let clients = Clients::find();
    let mut report = Report::load();
    let start = Instant::now();
    let is_late = |minutes| start.elapsed().as_secs() >= minutes * 60;
    let mut not_passed = Vec::new();
    for case in &cases {
        for store in case.stores(&options.store) {
            let key = Report::key(case, store, options);
            if options.resume && report.has_passed(&key) {
                continue;
            }
            if options.minutes.is_some_and(is_late) {
                not_passed.push(format!("{key}: not started"));
                continue;
            }
            let row = run_case(case, store, &clients, options)?;
            println!("{:4} s {key}: {row}", start.elapsed().as_secs());
            if row.verdict != Verdict::Met {
                not_passed.push(key.clone());
            }
            report.insert(key, &row)?;
        }
    }
    report.write(&clients)?;
    if not_passed.is_empty() {
        Ok(())
    } else {
        Err(format!("did not pass:\n  {}", not_passed.join("\n  ")))
    }
}

/// Runs one case on Highwater, Kafka or both. Fails only if a broker is not available.
fn run_case(
    case: &FaultCase,
    store: Store,
    clients: &Clients,
    options: &Options,
) -> Result<Row, Failure> {
    let run = |kind: BrokerKind| {
        let context = Context {
            kind: &kind,
            store,
            clients,
            options,
            sabotaged: false,
        };
        // A sabotaged run only verifies the check itself, so running it on one product is enough.
        let is_primary = kind.is_highwater() || options.only_kafka;
        case.run(context, is_primary && !options.no_sabotage)
    };
    let build = if case.group.is_benchmark {
        highwater_dist
    } else {
        highwater
    };
    let find_kafka = || match store {
        Store::Quorum => require(&clients.java).cloned(),
        Store::Zookeeper => require(&tools::kafka_3()).cloned(),
    };
    let ours = (!options.only_kafka).then(build).transpose()?;
    let uses_kafka = options.with_kafka || options.only_kafka;
    let kafka = uses_kafka
        .then(find_kafka)
        .transpose()?
        .map(BrokerKind::Kafka);
    Ok(Row::new(case.group, ours.map(run), kafka.map(run)))
}

/// Runs the two cases that are part of the smoke test. They need only kcat, Go and ZooKeeper.
pub(super) fn smoke(kind: &BrokerKind) -> Vec<Outcome> {
    let unused = || Missing("not used by the smoke test".to_owned());
    let clients = Clients {
        kcat: tools::kcat(),
        java: Err(unused()),
        go: tools::go_client(),
        python: Err(unused()),
    };
    let run = |case: &FaultCase| {
        let name = format!("smoke: {}", case.id());
        let store = case.store.unwrap_or(Store::Quorum);
        if store == Store::Zookeeper
            && let Err(missing) = tools::zookeeper()
        {
            return Outcome::skipped(name, missing);
        }
        let context = Context {
            kind,
            store,
            clients: &clients,
            options: &Options::default(),
            sabotaged: false,
        };
        match (case.check)(&context) {
            Err(error) if error.starts_with(SKIPPED_PREFIX) => Outcome::skipped(name, error),
            result => Outcome::of(name, result),
        }
    };
    let is_smoke_test =
        |case: &&FaultCase| cases::SMOKE_CASES.iter().any(|name| case.matches(name));
    cases::all().iter().filter(is_smoke_test).map(run).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn case_fails_if_its_injected_defect_goes_undetected() {
        let context = Context {
            kind: &BrokerKind::Highwater("unused".into()),
            store: Store::Quorum,
            clients: &Clients {
                kcat: Err(Missing(String::new())),
                java: Err(Missing(String::new())),
                go: Err(Missing(String::new())),
                python: Err(Missing(String::new())),
            },
            options: &Options::default(),
            sabotaged: false,
        };
        let mut case = cases::all().remove(0);
        case.sabotage = Some("a defect");
        case.check = Box::new(|_| Ok(String::new().into()));
        assert!(case.run(context, false).is_ok());
        assert!(case.run(context, true).is_err());
        case.check = Box::new(|context| {
            let result = (!context.sabotaged).then(|| String::new().into());
            result.ok_or_else(|| "detected".to_owned())
        });
        assert!(case.run(context, true).is_ok());
        case.check = Box::new(|context| {
            let result = (!context.sabotaged).then(|| String::new().into());
            result.ok_or_else(|| startup_failure("no free port".to_owned()))
        });
        assert!(case.run(context, true).is_err());
    }

    #[test]
    fn selection_matches_only_whole_id_segments() {
        let ids = |name: &str| {
            let options = Options {
                names: vec![name.to_owned()],
                ..Options::default()
            };
            select_cases(&options).map(|cases| cases.iter().map(FaultCase::id).collect::<Vec<_>>())
        };
        assert_eq!(ids("chaos/kill-leader").unwrap(), ["chaos/kill-leader"]);
        assert_eq!(ids("clients/java").unwrap().len(), 3);
        assert!(ids("kill").is_err());
    }
}
