//! Sends malformed frames, invalid batches and invalid requests, and checks that each gets the same
//! response as from Kafka.
//!
//! `golden/bad-input.txt` holds the responses of a single Kafka broker; a run against Kafka with
//! `UPDATE_GOLDEN=1` regenerates it. `golden/bad-input-three.txt` holds the responses that differ
//! in a three-broker Kafka cluster. `golden/bad-input-ours.txt` holds Highwater's intended
//! differences, each below its reason.

mod batches;
mod disconnect;
mod frames;
mod fuzz;
mod requests;

use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;

use super::expect;
use crate::harness::brokers::Broker;
use crate::report::Outcome;
use crate::{Failure, root};

/// Golden files for a single broker, and for the differences in a three-broker cluster.
const SINGLE_BROKER_FILE: &str = "bad-input.txt";
const THREE_BROKER_FILE: &str = "bad-input-three.txt";

/// Pairs of case name and response, normalized to be identical in every run.
type Responses = Vec<(String, String)>;

/// Runs all cases. The fuzzing and disconnect checks run only against Highwater.
pub(super) fn suite(broker: &mut Broker) -> Vec<Outcome> {
    let mut outcomes = compare_with_golden(broker)
        .unwrap_or_else(|reason| vec![Outcome::of::<()>("bad input", Err(reason))]);
    if broker.kind().is_highwater() {
        outcomes.push(Outcome::of(
            "bad input: damaged requests harm nothing",
            fuzz::run(broker),
        ));
        outcomes.push(Outcome::of(
            "bad input: who hangs up ends the wait",
            disconnect::run(broker),
        ));
    }
    outcomes
}

fn golden_path(name: &str) -> PathBuf {
    root().join("testing/conformance/golden").join(name)
}

/// Reads a golden file into a map from case name to response.
fn read_golden(name: &str) -> Result<BTreeMap<String, String>, Failure> {
    let text = fs::read_to_string(golden_path(name)).map_err(|error| format!("{name}: {error}"))?;
    let lines = text.lines().filter(|line| !line.starts_with('#'));
    Ok(lines
        .filter_map(|line| line.split_once(": "))
        .map(|(case, actual)| (case.to_owned(), actual.to_owned()))
        .collect())
}

/// Rewrites the golden file. For a three-broker cluster, only the differences from a single broker
/// are written.
fn update_golden(responses: &Responses, is_multi_broker: bool) -> Result<(), Failure> {
    let (name, baseline) = match is_multi_broker {
        true => (THREE_BROKER_FILE, read_golden(SINGLE_BROKER_FILE)?),
        false => (SINGLE_BROKER_FILE, BTreeMap::new()),
    };
    let differing = responses
        .iter()
        .filter(|(case, actual)| baseline.get(case) != Some(actual));
    let lines: String = differing
        .map(|(case, actual)| format!("{case}: {actual}\n"))
        .collect();
    fs::write(golden_path(name), lines).map_err(|error| error.to_string())
}

fn compare_with_golden(broker: &Broker) -> Result<Vec<Outcome>, Failure> {
    let mut responses = frames::run_cases(&broker.bootstrap());
    responses.extend(batches::run_cases(broker)?);
    responses.extend(requests::run_cases(broker)?);
    let is_kafka = !broker.kind().is_highwater();
    let is_multi_broker = broker.is_in_cluster();
    if is_kafka && std::env::var_os("UPDATE_GOLDEN").is_some() {
        update_golden(&responses, is_multi_broker)?;
    }
    let mut expected = read_golden(SINGLE_BROKER_FILE)?;
    if is_multi_broker {
        expected.extend(read_golden(THREE_BROKER_FILE)?);
    }
    if !is_kafka {
        expected.extend(read_golden("bad-input-ours.txt")?);
    }
    let outcome = |(case, actual): &(String, String)| {
        let expected = expected
            .get(case)
            .map_or("(no golden response)", String::as_str);
        let same = actual == expected || !is_kafka && only_adds_error_messages(actual, expected);
        Outcome::of(
            format!("bad input: {case}"),
            expect(same, format!("got {actual}, expected {expected}")),
        )
    };
    Ok(responses.iter().map(outcome).collect())
}

/// Returns whether the responses are equal, apart from error messages that are null or empty in
/// Kafka's response.
fn only_adds_error_messages(actual: &str, expected: &str) -> bool {
    const FIELD: &str = "error_message: ";
    const MASKED_MESSAGE: &str = "Some(\"said\")";
    let (actual, expected) = (actual.split(FIELD), expected.split(FIELD));
    let mut is_error = false;
    actual.clone().count() == expected.clone().count()
        && actual.zip(expected).all(|(actual, expected)| {
            let empty_messages = ["None", "Some(\"\")"];
            let rest = actual.strip_prefix(MASKED_MESSAGE).filter(|_| is_error);
            let adds_message = rest.is_some_and(|rest| {
                let mut remainders = empty_messages
                    .iter()
                    .filter_map(|it| expected.strip_prefix(it));
                remainders.any(|expected| expected == rest)
            });
            is_error = !actual.trim_end().ends_with("error_code: 0,");
            adds_message || actual == expected
        })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn error_message_is_allowed_where_kafka_has_none() {
        let response = |code: i16, message: &str| {
            format!("R {{ error_code: {code}, error_message: {message}, name: 1 }}")
        };
        let (masked, none, empty) = ("Some(\"said\")", "None", "Some(\"\")");
        assert!(only_adds_error_messages(
            &response(3, masked),
            &response(3, none)
        ));
        assert!(only_adds_error_messages(
            &response(3, masked),
            &response(3, empty)
        ));
        assert!(!only_adds_error_messages(
            &response(3, none),
            &response(3, masked)
        ));
        assert!(!only_adds_error_messages(
            &response(3, none),
            &response(3, empty)
        ));
        assert!(!only_adds_error_messages(
            &response(0, masked),
            &response(0, none)
        ));
        assert!(!only_adds_error_messages(
            &response(4, masked),
            &response(3, none)
        ));
    }
}
