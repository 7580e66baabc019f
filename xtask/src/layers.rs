//! Enforces crate layering: a crate may depend only on crates in lower layers.

use std::collections::BTreeMap;

use devtools::steps::cargo;
use serde_json::Value;

/// Crate names by layer, lowest first, without the `highwater-` prefix. A new dependency that does
/// not point downward requires a decision record and a change to this table.
const LAYERS: [&[&str]; 12] = [
    &["types", "fail-stop", "devtools"],
    &[
        "authentication",
        "codec",
        "lag-core",
        "timeline-core",
        "balancer-core",
        "maintenance-core",
    ],
    &[
        "records",
        "protocol",
        "metadata",
        "remote-format",
        "log-state",
        "settings",
        "environment",
        "coordinator-core",
        "assignor-core",
        "history",
        "metrics",
        "tls",
    ],
    &[
        "replica-core",
        "quorum-core",
        "controller-core",
        "group-core",
        "share-core",
        "tier-core",
        "transaction-core",
        "authorizer-core",
        "quota-core",
        "partition-log",
        "server",
        "peers",
        "logins",
        "timeline",
        "client",
        "group-workload",
    ],
    &[
        "metadata-store",
        "environment-os",
        "environment-sim",
        "views",
    ],
    &["replicas", "console"],
    &["broker", "controller"],
    &["node"],
    &["highwater", "simulator"],
    &["conformance", "fuzz", "scenarios"],
    &["benches"],
    &["xtask"],
];

/// Each environment implementation (clock, disk and network), with the crates that may depend on
/// it.
const ENVIRONMENT_USERS: [(&str, &[&str]); 2] = [
    ("environment-os", &["highwater", "benches"]),
    ("environment-sim", &["simulator", "scenarios", "fuzz"]),
];

/// Checks all dependencies between workspace crates, except dev-dependencies.
pub(crate) fn check() -> Result<(), String> {
    let text = cargo(&["metadata", "--format-version", "1", "--no-deps", "--locked"])?;
    let metadata: Value = serde_json::from_str(&text).map_err(|error| error.to_string())?;
    let problems = find_violations(&metadata);
    if problems.is_empty() {
        Ok(())
    } else {
        Err(problems.join("\n"))
    }
}

fn short_name(package: &str) -> &str {
    package.strip_prefix("highwater-").unwrap_or(package)
}

fn find_violations(metadata: &Value) -> Vec<String> {
    let layers: BTreeMap<&str, usize> = (0..)
        .zip(LAYERS)
        .flat_map(|(layer, crates)| crates.iter().map(move |name| (*name, layer)))
        .collect();
    let list = |value: &Value| value.as_array().cloned().unwrap_or_default();
    let text = |value: &Value| short_name(value.as_str().unwrap_or_default()).to_owned();
    let packages = list(&metadata["packages"]);
    let names: Vec<String> = packages
        .iter()
        .map(|package| text(&package["name"]))
        .collect();
    let mut problems = Vec::new();
    for (package, from) in packages.iter().zip(&names) {
        let Some(from_layer) = layers.get(from.as_str()) else {
            problems.push(format!("{from} has no layer in xtask/src/layers.rs"));
            continue;
        };
        for dependency in list(&package["dependencies"]) {
            let to = text(&dependency["name"]);
            if !names.contains(&to) || dependency["kind"] == "dev" {
                continue;
            }
            if layers
                .get(to.as_str())
                .is_none_or(|to_layer| to_layer >= from_layer)
            {
                problems.push(format!(
                    "{from} imports {to}, which is not in a lower layer"
                ));
            }
            let restriction = ENVIRONMENT_USERS.iter().find(|(name, _)| *name == to);
            if restriction.is_some_and(|(_, allowed)| !allowed.contains(&from.as_str())) {
                problems.push(format!(
                    "{from} imports {to}: only the crates that set up an environment may"
                ));
            }
        }
    }
    problems
}

#[cfg(test)]
mod tests {
    use super::*;

    fn package(name: &str, dependencies: &[(&str, Option<&str>)]) -> Value {
        let dependencies: Vec<Value> = dependencies
            .iter()
            .map(|(name, kind)| serde_json::json!({ "name": name, "kind": kind }))
            .collect();
        serde_json::json!({ "name": name, "dependencies": dependencies })
    }

    #[test]
    fn layering_violations_are_reported() {
        let packages = [
            package("highwater-types", &[("serde", None)]),
            package("highwater-records", &[("highwater-types", None)]),
            package(
                "highwater-broker",
                &[
                    ("highwater-controller", None),
                    ("highwater-environment-sim", Some("dev")),
                ],
            ),
            package(
                "highwater-controller",
                &[("highwater-environment-os", None)],
            ),
            package("highwater-environment-sim", &[]),
            package("highwater-environment-os", &[]),
            package("highwater-attic", &[]),
        ];
        let violations = find_violations(&serde_json::json!({ "packages": packages }));
        let words = [
            "broker imports controller",
            "controller imports environment-os",
            "attic has no layer",
        ];
        assert_eq!(violations.len(), words.len(), "{violations:?}");
        for (problem, word) in violations.iter().zip(words) {
            assert!(problem.starts_with(word), "{problem}");
        }
    }
}
