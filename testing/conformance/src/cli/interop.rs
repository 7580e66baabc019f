//! `cargo xtask conformance interop`: runs a Highwater broker in a Kafka cluster, and a Kafka
//! broker under a Highwater controller. Also moves running groups from Kafka to Highwater and back.

use std::fmt::Write as _;

use crate::clients::Clients;
use crate::harness::brokers::{BrokerKind, highwater};
use crate::harness::goal::{Goal, Verdict};
use crate::report::{CheckStatus, Outcome};
use crate::suites::interop;
use crate::today;
use crate::tools::{KAFKA_4_VERSIONS, kafka_4};
use crate::write_report;

use super::is_selected;

type Experiment = fn(&BrokerKind, &BrokerKind, &Clients) -> Result<Vec<Outcome>, String>;

/// Name of the only experiment that may fail.
const OPTIONAL_EXPERIMENT: &str = "under our controller";
const EXPERIMENTS: [(&str, Experiment); 6] = [
    ("among Java brokers", interop::in_kafka_cluster),
    (OPTIONAL_EXPERIMENT, interop::in_highwater_cluster),
    ("imported gaps", interop::import_gaps),
    ("wrong retention", interop::keep_retention_of_kafka),
    ("live groups", interop::move_live_groups),
    ("all group types", interop::move_all_groups),
];

/// Runs the experiments whose names contain `filter` with the selected Kafka releases (all by
/// default), and writes a report.
pub(super) fn run(selected: &[String], filter: &str) -> Result<(), String> {
    let is_selected = |version: &&str| is_selected(selected, version);
    let versions = KAFKA_4_VERSIONS.into_iter().filter(is_selected);
    let clients = Clients::find();
    let ours = highwater()?;
    let mut outcomes = Vec::new();
    for version in versions {
        outcomes.extend(run_experiments(version, filter, &ours, &clients)?);
    }
    if outcomes.is_empty() {
        return Err(format!("no experiment has {filter:?} in its name"));
    }
    let mut missed = 0;
    for outcome in &outcomes {
        // A Kafka broker under a Highwater controller is not supported, so that experiment may
        // fail.
        let is_required = !outcome.name.contains(OPTIONAL_EXPERIMENT);
        let passed = outcome.status == CheckStatus::Passed;
        missed += usize::from(is_required && !passed);
        let goal = if is_required {
            "it works"
        } else {
            "it is tried"
        };
        let figure = format!("interop: {}", outcome.name);
        let verdict = Verdict::from_bool(passed || !is_required);
        println!(
            "{}",
            Goal::new(figure, goal, outcome.status.to_string(), verdict)
        );
    }
    write_report("interop.md", &render_report(&clients, &outcomes))?;
    match missed {
        0 => Ok(()),
        _ => Err(format!("{missed} steps failed")),
    }
}

/// Runs the matching experiments with one Kafka release.
fn run_experiments(
    version: &'static str,
    filter: &str,
    ours: &BrokerKind,
    clients: &Clients,
) -> Result<Vec<Outcome>, String> {
    let kafka = BrokerKind::Kafka(kafka_4(version).map_err(|missing| missing.to_string())?);
    let experiments = EXPERIMENTS.iter().filter(|(name, _)| name.contains(filter));
    let mut outcomes = Vec::new();
    for (name, experiment) in experiments {
        let results = experiment(ours, &kafka, clients).unwrap_or_else(|reason| {
            let name = format!("{name}: the cluster comes up");
            vec![Outcome::of::<()>(name, Err(reason))]
        });
        outcomes.extend(results.into_iter().map(|outcome| Outcome {
            name: format!("Kafka {version}, {}", outcome.name),
            ..outcome
        }));
    }
    Ok(outcomes)
}

fn render_report(clients: &Clients, outcomes: &[Outcome]) -> String {
    let mut text = format!(
        "# Among Kafka's nodes\n\nWritten by `cargo xtask conformance interop`. First, a \
         Highwater broker joins one Java controller and two Java brokers. Then a Java broker \
         joins a Highwater controller and broker. Finally, Highwater and Kafka replace each \
         other while groups run, on one node and in a cluster. Steps build on each other, so a \
         failure skips the rest. All nodes have the same `server.properties` except for IDs and \
         ports.\n\nGenerated on {} with {}.\n\n| step | |\n|---|---|\n",
        today(),
        clients.versions().join("; ")
    );
    for outcome in outcomes {
        let status = outcome
            .status
            .to_string()
            .replace('|', "/")
            .replace('\n', " ");
        let status: String = status.chars().take(400).collect();
        let _ = writeln!(text, "| {} | {status} |", outcome.name);
    }
    text.push_str(
        "\n## Caveats\n\n`flush.messages=1` holds on our replicas; Java replicas cannot promise \
         that what they acknowledge is flushed.\n",
    );
    text
}
