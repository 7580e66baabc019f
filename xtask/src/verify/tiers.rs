//! The steps of the quick check, of CI and of the release check.

use std::path::Path;

use super::step::Schedule::{Alone, Background, First, Suite};
use super::step::Step;

const CLIPPY: &str = "cargo clippy --quiet --workspace --all-targets --locked -- -D warnings";

fn source_checks() -> Vec<Step> {
    vec![
        Step::new("format", First, "cargo fmt --all -- --check -l"),
        Step::new("tidy", First, "cargo xtask tidy"),
        Step::new("codegen", First, "cargo xtask codegen --check"),
    ]
}

pub(super) fn quick() -> Vec<Step> {
    let mut steps = source_checks();
    steps.extend([
        Step::new(
            "affected-tests",
            Suite,
            "cargo xtask test --affected --one-seed",
        ),
        Step::new(
            "simulation",
            Background,
            "cargo xtask sim --from 1 --histories 20",
        ),
        Step::new("lints", Background, CLIPPY),
    ]);
    steps
}

/// All seeds are fixed, so that a failure is caused by the change under test.
pub(super) fn standard() -> Vec<Step> {
    let simulation = "cargo xtask sim --from 1 --histories 150 --require-coverage";
    let decoders = "env HIGHWATER_MUTANTS=10000 cargo test --locked --workspace --test hostile";
    let suite = |name: &str| Step::new(name, Suite, &format!("cargo xtask conformance {name}"));
    let mut steps = source_checks();
    steps.extend([
        Step::new("product-tests", First, "cargo test --locked --no-fail-fast"),
        Step::new("tool-tests", First, "cargo xtask test --tools"),
        Step::new("simulation", Background, simulation),
        Step::new("lints", Background, CLIPPY),
        Step::new("schedules", Background, "cargo xtask schedules"),
        Step::new("decoders", Background, decoders),
        Step::new("mutants-compile", Background, "cargo xtask mutants --check"),
        Step::new(
            "ignored-tests",
            Suite,
            "cargo xtask test --ignored --one-seed",
        ),
        Step::new("console", Suite, "cargo xtask console"),
    ]);
    steps.extend(
        [
            "smoke",
            "manual",
            "procedures",
            "tiering",
            "voters",
            "chart",
        ]
        .map(suite),
    );
    steps.extend([
        Step::new(
            "soak",
            Suite,
            "cargo xtask conformance soak --minutes 2 --seed 1",
        ),
        Step::new("budgets", Alone, "cargo xtask conformance budgets"),
    ]);
    steps
}

/// The standard steps, followed by those that take too long for CI or start from a new `seed`.
pub(super) fn long(seed: u64, third_party: Option<&Path>) -> Vec<Step> {
    let task = |name: &str, task: &str| Step::new(name, Alone, &format!("cargo xtask {task}"));
    let suite = |name: &str| task(name, &format!("conformance {name}"));
    let soak = |store: &str| {
        let command = format!("conformance soak --minutes 15 --store {store} --seed {seed}");
        task(&format!("soak-{store}"), &command)
    };
    let histories = format!("sim --from {seed} --histories 1000 --require-coverage");
    let mut third_party_suites = suite("third-party");
    let scripts = third_party.map(|it| format!("--third-party={}", it.display()));
    third_party_suites.command.extend(scripts);

    let mut steps = standard();
    steps.extend([
        task("slow-scenarios", "test scenarios --ignored"),
        Step::new(
            "more-schedules",
            Alone,
            "env HIGHWATER_ORDERS=10 cargo xtask schedules",
        ),
        Step::new(
            "quorum-model",
            Alone,
            "env HIGHWATER_LARGE_MODELS=1 cargo xtask test quorum-core --ignored",
        ),
        Step::new(
            "replication-model",
            Alone,
            "env HIGHWATER_LARGE_MODELS=1 cargo xtask test replication-model",
        ),
        task("fresh-seeds", &histories),
        task("fuzz", &format!("fuzz --from {seed}")),
        task("mutants", "mutants"),
        soak("quorum"),
        soak("zookeeper"),
        task("faults", "faults all --store quorum,zookeeper --resume"),
        suite("upgrade"),
        suite("package"),
        task("clients", "conformance"),
        task(
            "restored-clients",
            "conformance --only highwater --restored kcat java java-tools go python",
        ),
        third_party_suites,
    ]);
    steps
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::*;

    #[test]
    fn every_task_of_a_step_exists() {
        for step in long(1, None).into_iter().chain(quick()) {
            if step.command[1] == "xtask" {
                let parsed = crate::Task::try_parse_from(&step.command[1..]);
                assert!(parsed.is_ok(), "{}", step.name);
            }
        }
    }
}
