//! Conformance checks, grouped by client. Each check runs in the same way against Kafka and
//! Highwater.

mod authorization;
mod bad_input;
mod compaction;
mod disk;
mod fetch;
mod go;
mod groups;
mod java;
mod kcat;
mod logins;
mod python;

use crate::Failure;
use crate::clients::Clients;
use crate::harness::brokers::Broker;
use crate::harness::process::Output;
use crate::report::{Outcome, parse};
use crate::tools::{Kcat, Missing};

/// Runs all checks of one client.
type Suite = fn(&Clients, &mut Broker) -> Vec<Outcome>;

/// The suites by name, in execution order. The last one stops the broker.
pub const SUITES: [(&str, Suite); 11] = [
    ("groups", |_, broker| groups::suite(broker)),
    ("fetch", |_, broker| fetch::suite(broker)),
    ("kcat", kcat::suite),
    ("java", java::suite),
    ("java-tools", java::tools_suite),
    ("go", go::suite),
    ("python", python::suite),
    ("logins", logins::suite),
    ("bad-input", |_, broker| bad_input::suite(broker)),
    ("compaction", compaction::suite),
    ("disk", disk::suite),
];

/// A named check that uses a client of type `C`.
struct Check<C> {
    name: &'static str,
    run: fn(&C, &mut Broker, &str) -> Result<(), Failure>,
}

/// Runs the checks of one client, passing each a unique name for its topics and groups.
fn run_checks<C>(
    client: &str,
    tool: &Result<C, Missing>,
    checks: &[Check<C>],
    broker: &mut Broker,
) -> Vec<Outcome> {
    let mut outcomes = Vec::new();
    for (number, check) in checks.iter().enumerate() {
        let name = format!("{client}: {}", check.name);
        outcomes.push(match tool {
            Ok(tool) => {
                let unique = format!("{}-{number}", client.replace(' ', "-"));
                Outcome::of(name, (check.run)(tool, broker, &unique))
            }
            Err(missing) => Outcome::skipped(name, missing),
        });
    }
    outcomes
}

/// Fails with `message` unless `condition` holds.
fn expect(condition: bool, message: impl Into<String>) -> Result<(), Failure> {
    if condition {
        Ok(())
    } else {
        Err(message.into())
    }
}

/// Runs the kcat smoke test: produce and consume round trips, and recovery from `kill -9`.
pub(crate) fn kcat_smoke(kcat: &Kcat, broker: &mut Broker) -> Vec<Outcome> {
    kcat::smoke(kcat, broker)
}

pub(crate) fn run_fetch_checks(broker: &mut Broker) -> Vec<Outcome> {
    fetch::suite(broker)
}

/// Runs the malformed-input checks, which are part of the smoke test.
pub(crate) fn run_bad_input_checks(broker: &mut Broker) -> Vec<Outcome> {
    bad_input::suite(broker)
}

/// Parses the outcomes that a client program printed, and adds a failure if it did not finish.
pub(crate) fn program_outcomes(client: &str, output: Result<Output, Failure>) -> Vec<Outcome> {
    let output = match output {
        Ok(output) => output,
        Err(reason) => return vec![Outcome::of::<()>(client, Err(reason))],
    };
    let mut outcomes = parse(client, &output.text());
    if !output.is_success() || outcomes.is_empty() {
        let name = format!("{client}: runs to its end");
        outcomes.push(Outcome::of::<()>(name, Err(output.failure_message())));
    }
    outcomes
}
