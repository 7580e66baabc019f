//! Enforces crate layering: a crate may depend only on crates in lower layers.

use std::collections::BTreeMap;

use crate::workspace::{self, Package};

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
    &["conformance", "fuzz", "replication-model", "scenarios"],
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
    let problems = find_violations(&workspace::packages()?);
    if problems.is_empty() {
        Ok(())
    } else {
        Err(problems.join("\n"))
    }
}

fn find_violations(packages: &[Package]) -> Vec<String> {
    let layers: BTreeMap<&str, usize> = (0..)
        .zip(LAYERS)
        .flat_map(|(layer, crates)| crates.iter().map(move |name| (*name, layer)))
        .collect();
    let mut problems = Vec::new();
    for package in packages {
        let from = &package.name;
        let Some(from_layer) = layers.get(from.as_str()) else {
            problems.push(format!("{from} has no layer in xtask/src/layers.rs"));
            continue;
        };
        for to in &package.dependencies {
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

    fn package(name: &str, dependencies: &[&str]) -> Package {
        Package {
            name: name.to_owned(),
            dependencies: dependencies.iter().map(ToString::to_string).collect(),
            dev_dependencies: vec!["environment-sim".to_owned()],
            ..Package::default()
        }
    }

    #[test]
    fn layering_violations_are_reported() {
        let violations = find_violations(&[
            package("records", &["types"]),
            package("broker", &["controller"]),
            package("controller", &["environment-os"]),
            package("attic", &[]),
        ]);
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
