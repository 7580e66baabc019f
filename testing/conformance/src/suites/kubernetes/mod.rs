//! Tests the Helm chart and the compose file in `packaging` without a container engine.
//!
//! [`chart`] only lints and renders the chart. The other tests start the rendered containers in
//! network and mount namespaces, which requires root. `release` stands in for Kubernetes, and
//! implements only the parts of its API that the chart uses.

pub mod chart;
mod compose;
mod load;
mod manifests;
mod name_server;
mod proxy;
mod release;
mod sandbox;
mod scenarios;
mod secrets;

use std::path::Path;
use std::time::Duration;

use serde_json::Value;

use crate::Failure;
use crate::harness::brokers::BrokerKind;
use crate::steps::Steps;
use sandbox::Sandbox;

/// Timeout for the cluster to reach an expected state.
const TIMEOUT: Duration = Duration::from_secs(120);

type Scenario = fn(&Sandbox) -> Result<(), Failure>;

const SCENARIOS: [(&str, Scenario); 5] = [
    ("replacement", scenarios::replace_pods),
    ("security", scenarios::secure_external_access),
    ("scaling", scenarios::scale_out_and_in),
    ("mistakes", scenarios::reject_unusable_pods),
    ("compose", compose::replace_containers),
];

/// Returns the names that [`run`] accepts.
#[must_use]
pub fn scenario_names() -> [&'static str; 5] {
    SCENARIOS.map(|(name, _)| name)
}

/// Runs the scenarios in `names`, or all if it is empty.
pub fn run(kind: &BrokerKind, names: &[String]) -> Result<(), Failure> {
    let BrokerKind::Highwater(binary) = kind else {
        return Err("the chart runs only Highwater".to_owned());
    };
    let mut steps = Steps::default();
    for (name, scenario) in SCENARIOS {
        if names.is_empty() || names.iter().any(|selected| selected == name) {
            steps.step(name, || {
                let sandbox = Sandbox::create(name, binary)?;
                scenario(&sandbox).map_err(|reason| format!("{reason}\n{}", sandbox.keep()))
            });
        }
    }
    steps.result()
}

/// Returns the elements of a JSON array, or nothing if the field is absent.
fn elements(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

/// Returns the entries of a JSON object with string values.
fn entries(value: &Value) -> impl Iterator<Item = (&str, &str)> {
    let entries = value.as_object().into_iter().flatten();
    entries.map(|(key, value)| (key.as_str(), text(value)))
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

fn number<T: TryFrom<u64>>(value: &Value) -> Result<T, Failure> {
    let number = value.as_u64().and_then(|number| T::try_from(number).ok());
    number.ok_or_else(|| format!("expected a number, but found {value}"))
}

fn parse_json(text: &str) -> Result<Value, Failure> {
    serde_json::from_str(text).map_err(|error| format!("{error}: {text:.200}"))
}

/// Creates a file and its parent directories. Replaces an existing file atomically.
fn write_file(path: &Path, content: &str) -> Result<(), Failure> {
    let temporary = path.with_extension("new");
    path.parent()
        .map_or(Ok(()), std::fs::create_dir_all)
        .and_then(|()| std::fs::write(&temporary, content))
        .and_then(|()| std::fs::rename(&temporary, path))
        .map_err(|error| format!("{}: {error}", path.display()))
}
