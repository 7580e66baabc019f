//! Kafka Streams with `exactly_once_v2`: two instances of `testing/conformance/java/streams` count
//! the words of a text while one instance and a broker are killed. The counts must be exact.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use super::{Fixture, InstalledProgram, OUTPUT_TOPIC};
use crate::clients::Clients;
use crate::clients::producer::PacedProducer;
use crate::harness::brokers::BrokerKind;
use crate::harness::cluster::until;
use crate::harness::process::{BackgroundProcess, Output};
use crate::tools::{JavaProgram, KAFKA_VERSION, Missing, java_program};
use crate::{Failure, root};

/// Number of lines to write before and after each kill.
const LINES_PER_PHASE: usize = 300;
/// Timeout for all words to be counted. A dead instance's transaction must time out first.
const COUNT_TIMEOUT: Duration = Duration::from_secs(600);
const INPUT_FILE: &str = "LICENSE";

type WordCounts = BTreeMap<String, u64>;

pub(super) fn find(_: &Clients) -> Result<InstalledProgram, Missing> {
    let streams = ["org.apache.kafka", "kafka-streams", KAFKA_VERSION];
    let program = java_program("streams", &[streams])?;
    let version = format!("Kafka Streams {}", program.version);
    Ok(InstalledProgram::custom(version, move |kind, clients| {
        run(kind, clients, &program)
    }))
}

fn run(kind: &BrokerKind, clients: &Clients, program: &JavaProgram) -> Result<String, Failure> {
    let mut fixture = Fixture::new(kind, clients)?;
    let text = root().join(INPUT_FILE);
    let mut instances = Vec::new();
    for number in 0..2 {
        instances.push(start_instance(program, &fixture, number)?);
    }
    let writer = program.run("Lines").args([fixture.bootstrap()]);
    let writer = writer.args([text.clone()]).args([fixture.pace_us()]);
    let mut writer = PacedProducer::start(writer, &fixture.path("writer.log"))?;
    writer.wait_for_acks(LINES_PER_PHASE)?;
    if let Some(instance) = instances.first_mut() {
        instance.kill();
        *instance = start_instance(program, &fixture, 2)?;
    }
    writer.wait_for_acks(LINES_PER_PHASE)?;
    let leader = fixture.leader()?;
    fixture.cluster.node(leader)?.kill();
    writer.wait_for_acks(LINES_PER_PHASE)?;
    fixture.cluster.node(leader)?.start()?;
    fixture.cluster.wait_until_formed()?;
    let sent = writer.finish()?.sent.unwrap_or_default();

    let expected = expected_counts(&text, usize::try_from(sent).unwrap_or(usize::MAX))?;
    let counts = until(COUNT_TIMEOUT, "the words of all lines are counted", || {
        let counts = read_counts(&fixture, clients)?;
        let behind = expected
            .iter()
            .find(|(word, count)| counts.get(*word) < Some(count));
        match behind {
            None => Ok(Some(counts)),
            Some((word, count)) => Err(format!(
                "{word:?} occurs {count} times, but its count is {:?}",
                counts.get(word)
            )),
        }
    })?;
    match counts == expected {
        true => {
            let words: u64 = counts.values().sum();
            Ok(format!(
                "all {words} words of {sent} lines are counted once"
            ))
        }
        false => {
            let wrong = counts
                .iter()
                .find(|(word, count)| expected.get(*word) != Some(count));
            Err(format!("counted too often: {wrong:?}"))
        }
    }
}

fn start_instance(
    program: &JavaProgram,
    fixture: &Fixture<'_>,
    number: usize,
) -> Result<BackgroundProcess, Failure> {
    let state = fixture.path(&format!("state-{number}"));
    let run = program
        .run("Words")
        .args([fixture.bootstrap()])
        .args([state]);
    run.start(&fixture.path(&format!("words-{number}.log")))
}

/// Returns each word's latest count in the topic `output`.
fn read_counts(fixture: &Fixture<'_>, clients: &Clients) -> Result<WordCounts, Failure> {
    let kcat = clients.kcat.as_ref().map_err(ToString::to_string)?;
    let run = kcat
        .run(&fixture.bootstrap())
        .args(["-X", "fetch.wait.max.ms=1"]);
    let run = run.args(["-X", "isolation.level=read_committed"]);
    let run = run.args([
        "-C",
        "-t",
        OUTPUT_TOPIC,
        "-o",
        "beginning",
        "-e",
        "-q",
        "-f",
        "%k %s\n",
    ]);
    let text = run.output().and_then(Output::require_success)?.text();
    let pairs = text.lines().filter_map(|line| line.split_once(' '));
    let counts = pairs.filter_map(|(word, count)| Some((word.to_owned(), count.parse().ok()?)));
    Ok(counts.collect())
}

/// Counts the words in the first `lines` lines of the endlessly repeated text.
fn expected_counts(text: &Path, lines: usize) -> Result<WordCounts, Failure> {
    let text = std::fs::read_to_string(text);
    let text = text
        .map_err(|error| format!("{INPUT_FILE}: {error}"))?
        .to_lowercase();
    let mut counts = WordCounts::new();
    for line in text.lines().cycle().take(lines) {
        let words = line.split(|letter: char| !letter.is_ascii_lowercase());
        for word in words.filter(|word| !word.is_empty()) {
            *counts.entry(word.to_owned()).or_default() += 1;
        }
    }
    Ok(counts)
}
