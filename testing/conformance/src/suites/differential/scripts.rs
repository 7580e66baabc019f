//! Compares the responses to the files in `testing/conformance/scripts`. They cover share groups,
//! streams groups and voter changes. The `kafka-protocol` crate lacks several of their APIs and
//! versions, so a Java program encodes the requests with Kafka's own classes.

use serde_json::Value as Json;

use super::compare::compare_outcomes;
use super::intended::IntendedDifferences;
use super::response::RequestOutcome;
use super::tree::Value;
use super::{Finding, Summary, Topology};
use crate::harness::brokers::BrokerKind;
use crate::harness::cluster::Cluster;
use crate::harness::process::Output;
use crate::tools::Java;
use crate::{Failure, root};

/// The APIs that the scripts cover.
pub(super) const SCRIPTED_APIS: [i16; 17] = [
    76, 77, 78, 79, 80, 81, 83, 84, 85, 86, 87, 88, 89, 90, 91, 92, 93,
];
const SCRIPTS: [&str; 4] = ["share-groups", "share-state", "streams-groups", "voters"];
/// Assignments are computed immediately, members never expire, and the session limit is low.
const SETTINGS: [&str; 14] = [
    "group.share.assignment.interval.ms=0",
    "group.share.assignor.offload.enable=false",
    "group.share.max.session.timeout.ms=600000",
    "group.share.session.timeout.ms=600000",
    "group.share.record.lock.duration.ms=60000",
    "group.share.max.size=3",
    "group.share.max.share.sessions=3",
    "share.coordinator.state.topic.num.partitions=1",
    "group.streams.assignment.interval.ms=0",
    "group.streams.assignor.offload.enable=false",
    "group.streams.initial.rebalance.delay.ms=0",
    "group.streams.max.session.timeout.ms=600000",
    "group.streams.session.timeout.ms=600000",
    "offsets.topic.num.partitions=1",
];

/// Runs all scripts on a single broker of each product.
pub fn run_scripts(java: &Java, highwater: &BrokerKind) -> Result<Summary, Failure> {
    let mut layout = Topology::One.layout();
    layout.settings.extend(SETTINGS.map(str::to_owned));
    let kafka = Cluster::start(&BrokerKind::Kafka(java.clone()), &layout)?;
    let highwater = Cluster::start(highwater, &layout)?;
    let intended = IntendedDifferences::read()?;
    let mut summary = Summary::default();
    for script in SCRIPTS {
        let expected = run_script(java, &kafka, script)?;
        let actual = run_script(java, &highwater, script)?;
        summary.sequences += 1;
        summary.requests += expected.len();
        let pairs = expected.iter().zip(&actual);
        let differences = pairs.flat_map(|((request, expected), (_, actual))| {
            compare_outcomes(&format!("{request} of {script}"), expected, actual)
        });
        for difference in differences {
            if let Some(reason) = intended.reason(&difference) {
                *summary.intended.entry(reason.to_owned()).or_default() += 1;
                continue;
            }
            let finding = Finding {
                difference: difference.to_string(),
                command: "cargo xtask conformance differential --scripts".to_owned(),
                steps: Vec::new(),
                occurrences: 1,
            };
            println!("{finding}");
            summary.findings.insert(difference.signature(), finding);
        }
    }
    Ok(summary)
}

/// Returns the label and the normalized response of each request.
fn run_script(
    java: &Java,
    cluster: &Cluster,
    script: &str,
) -> Result<Vec<(String, RequestOutcome)>, Failure> {
    let path = root().join(format!("testing/conformance/scripts/{script}.txt"));
    let run = java.run("Script").args([cluster.bootstrap()]).args([path]);
    let output = run.timeout_seconds(600).output();
    let output = output
        .and_then(Output::require_success)
        .map_err(|reason| format!("{script} on {}: {reason}", cluster.kind().name()))?;
    let parse = |line: &str| {
        let (request, response) = line.split_once('\t')?;
        let response = normalize("", &serde_json::from_str(response).ok()?);
        Some((request.to_owned(), RequestOutcome::Message(response)))
    };
    let text = output.text();
    let responses = text.lines();
    responses
        .map(|line| parse(line).ok_or_else(|| format!("{script}: malformed output: {line}")))
        .collect()
}

/// Hides message texts and ports, and sorts lists, whose order Kafka leaves unspecified.
fn normalize(field: &str, json: &Json) -> Value {
    match json {
        _ if field.ends_with("rrorMessage") || field == "statusDetail" => Value::leaf("text"),
        _ if field == "port" => Value::leaf("port"),
        Json::Array(items) => {
            let mut items: Vec<Value> = items.iter().map(|item| normalize("", item)).collect();
            items.sort();
            Value::List(items)
        }
        Json::Object(fields) => {
            let fields = fields.iter();
            let fields = fields.map(|(name, value)| (snake_case(name), normalize(name, value)));
            Value::Fields(fields.collect())
        }
        _ => Value::leaf(json),
    }
}

/// Converts a field name to the form that the other comparisons use.
fn snake_case(name: &str) -> String {
    let letters = name.chars().flat_map(|letter| {
        let separator = letter.is_ascii_uppercase().then_some('_');
        separator.into_iter().chain([letter.to_ascii_lowercase()])
    });
    letters.collect()
}
