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
    let mut outcomes =
        compare(broker).unwrap_or_else(|why| vec![Outcome::of::<()>("bad input", Err(why))]);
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
        .map(|(sent, got)| (sent.to_owned(), got.to_owned()))
        .collect())
}

/// Rewrites the golden file. For a three-broker cluster, only the differences from a single broker
/// are written.
fn update_golden(answers: &Responses, is_multi_broker: bool) -> Result<(), Failure> {
    let (name, known) = match is_multi_broker {
        true => (THREE_BROKER_FILE, read_golden(SINGLE_BROKER_FILE)?),
        false => (SINGLE_BROKER_FILE, BTreeMap::new()),
    };
    let differ = answers
        .iter()
        .filter(|(sent, got)| known.get(sent) != Some(got));
    let lines: String = differ
        .map(|(sent, got)| format!("{sent}: {got}\n"))
        .collect();
    fs::write(golden_path(name), lines).map_err(|error| error.to_string())
}

fn compare(broker: &Broker) -> Result<Vec<Outcome>, Failure> {
    let mut answers = frames::run_cases(&broker.bootstrap());
    answers.extend(batches::run_cases(broker)?);
    answers.extend(requests::run_cases(broker)?);
    let is_kafka = !broker.kind().is_highwater();
    let among = broker.is_in_cluster();
    if is_kafka && std::env::var_os("UPDATE_GOLDEN").is_some() {
        update_golden(&answers, among)?;
    }
    let mut wanted = read_golden(SINGLE_BROKER_FILE)?;
    if among {
        wanted.extend(read_golden(THREE_BROKER_FILE)?);
    }
    if !is_kafka {
        wanted.extend(read_golden("bad-input-ours.txt")?);
    }
    let outcome = |(sent, got): &(String, String)| {
        let wanted = wanted
            .get(sent)
            .map_or("(no golden response)", String::as_str);
        let same = got == wanted || !is_kafka && only_adds_error_messages(got, wanted);
        Outcome::of(
            format!("bad input: {sent}"),
            expect(same, format!("got {got}, expected {wanted}")),
        )
    };
    Ok(answers.iter().map(outcome).collect())
}

/// Returns whether the responses differ only in error messages that Kafka leaves null or empty.
fn only_adds_error_messages(got: &str, wanted: &str) -> bool {
    const FIELD: &str = "error_message: ";
    // RENAME SAID MASKED_MESSAGE
    const SAID: &str = "Some(\"said\")";
    let (got, wanted) = (got.split(FIELD), wanted.split(FIELD));
    let mut is_error = false;
    got.clone().count() == wanted.clone().count()
        && got.zip(wanted).all(|(got, wanted)| {
            let silent = ["None", "Some(\"\")"];
            let rest = got.strip_prefix(SAID).filter(|_| is_error);
            let more = rest.is_some_and(|rest| {
                let mut silences = silent.iter().filter_map(|it| wanted.strip_prefix(it));
                silences.any(|wanted| wanted == rest)
            });
            is_error = !got.trim_end().ends_with("error_code: 0,");
            more || got == wanted
        })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn error_message_is_allowed_where_kafka_has_none() {
        let answer = |code: i16, message: &str| {
            format!("R {{ error_code: {code}, error_message: {message}, name: 1 }}")
        };
        let (said, none, empty) = ("Some(\"said\")", "None", "Some(\"\")");
        assert!(only_adds_error_messages(&answer(3, said), &answer(3, none)));
        assert!(only_adds_error_messages(
            &answer(3, said),
            &answer(3, empty)
        ));
        assert!(!only_adds_error_messages(
            &answer(3, none),
            &answer(3, said)
        ));
        assert!(!only_adds_error_messages(
            &answer(3, none),
            &answer(3, empty)
        ));
        assert!(!only_adds_error_messages(
            &answer(0, said),
            &answer(0, none)
        ));
        assert!(!only_adds_error_messages(
            &answer(4, said),
            &answer(3, none)
        ));
    }
}
// RENAME all known baseline
// RENAME all sent case
// RENAME all got actual
// RENAME all among is_multi_broker
// RENAME all wanted expected
// RENAME all silent empty_messages
// RENAME all silences remainders
// RENAME all more adds_message
// RENAME all said masked
// RENAME all differ differing
// RENAME all why reason
// RENAME all answer response
// RENAME all answers responses
