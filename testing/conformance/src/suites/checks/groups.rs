//! Compares the responses of the group APIs, at every version, with those of Kafka.
//!
//! `golden/groups/` holds Kafka's responses for each scenario. A run against Kafka with
//! `UPDATE_GOLDEN=1` regenerates the files.

mod requests;
mod scenarios;

use std::fs;
use std::path::PathBuf;

use crate::clients::wire::{Connection, Transcript};
use crate::harness::brokers::Broker;
use crate::report::Outcome;
use crate::{Failure, root};

use requests::create_topic;

const OFFSETS_TOPIC: &str = "__consumer_offsets";

/// Sends a series of requests and records every response.
type Scenario = fn(&mut Fixture) -> Result<(), Failure>;

const SCENARIOS: [(&str, Scenario); 7] = [
    ("groups-that-do-not-exist", scenarios::missing_groups),
    (
        "offsets-without-members",
        scenarios::offsets_without_members,
    ),
    ("joins-that-are-refused", scenarios::rejected_joins),
    ("the-life-of-a-member", scenarios::member_lifecycle),
    ("static-members", scenarios::static_members),
    ("two-members-rebalance", scenarios::rebalance),
    ("groups-are-deleted", scenarios::list_and_delete_groups),
];

/// The connection and transcript of one scenario.
struct Fixture {
    bootstrap: String,
    connection: Connection,
    topic_id: protocol::Uuid,
    transcript: Transcript,
}

pub(super) fn suite(broker: &mut Broker) -> Vec<Outcome> {
    // All scenarios talk to a single broker, so it must coordinate every group.
    let setup = create_topic(&broker.bootstrap()).and_then(|topic_id| {
        broker.take_leadership(requests::TOPIC)?;
        broker.take_leadership(OFFSETS_TOPIC)?;
        Ok(topic_id)
    });
    let mut outcomes = Vec::new();
    for (name, scenario) in SCENARIOS {
        let outcome = setup.clone().and_then(|topic_id| {
            let bootstrap = broker.bootstrap();
            let connection = Connection::open(&bootstrap)?;
            let transcript = Transcript::default();
            let mut fixture = Fixture {
                bootstrap,
                connection,
                topic_id,
                transcript,
            };
            let result = scenario(&mut fixture);
            let actual = fixture
                .transcript
                .text()
                .replace(&topic_id.to_string(), "<the topic's id>");
            result.and_then(|()| compare_with_golden(name, &actual, broker.kind().is_highwater()))
        });
        outcomes.push(Outcome::of(
            format!("wire: {}", name.replace('-', " ")),
            outcome,
        ));
    }
    outcomes
}

fn golden_path(name: &str) -> PathBuf {
    root()
        .join("testing/conformance/golden/groups")
        .join(format!("{name}.txt"))
}

/// Compares a transcript with Kafka's, line by line.
fn compare_with_golden(name: &str, transcript: &str, is_ours: bool) -> Result<(), Failure> {
    let path = golden_path(name);
    let with_path = |error: std::io::Error| format!("{}: {error}", path.display());
    if !is_ours && std::env::var_os("UPDATE_GOLDEN").is_some() {
        return fs::write(&path, transcript).map_err(with_path);
    }
    let expected = fs::read_to_string(&path).map_err(with_path)?;
    let lines = transcript
        .lines()
        .zip(expected.lines())
        .find(|(actual, expected)| actual != expected);
    match lines {
        Some((actual, expected)) => Err(format!("actual:   {actual}\nexpected: {expected}")),
        None if transcript.lines().count() != expected.lines().count() => {
            Err("the transcript has the wrong number of lines".into())
        }
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_scenario_has_golden_file() {
        for (name, _) in SCENARIOS {
            assert!(golden_path(name).exists(), "{name}");
        }
    }
}
