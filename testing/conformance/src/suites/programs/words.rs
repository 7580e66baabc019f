//! Kafka Streams with `exactly_once_v2`: two instances of `testing/conformance/java/streams` count
//! the words of a text while one instance and a broker are killed. The counts must be exact.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use super::{Found, OUTPUT, Site};
use crate::clients::Clients;
use crate::clients::producer::PacedProducer;
use crate::harness::brokers::Kind;
use crate::harness::cluster::until;
use crate::harness::process::{Output, Running};
use crate::tools::{JavaProgram, KAFKA_VERSION, Missing, java_program};
use crate::{Failure, root};

/// Number of lines to write before and after each kill.
// RENAME BETWEEN LINES_PER_PHASE
const BETWEEN: usize = 300;
/// Timeout for all words to be counted. A dead instance's transaction must time out first.
// RENAME COUNT_LIMIT COUNT_TIMEOUT
const COUNT_LIMIT: Duration = Duration::from_secs(600);
/// The input text.
const TEXT: &str = "LICENSE";

/// Occurrences of each word.
type Counts = BTreeMap<String, u64>;

pub(super) fn find(_: &Clients) -> Result<Found, Missing> {
    let streams = ["org.apache.kafka", "kafka-streams", KAFKA_VERSION];
    let program = java_program("streams", &[streams])?;
    let version = format!("Kafka Streams {}", program.version);
    Ok(Found::other(version, move |kind, clients| {
        run(kind, clients, &program)
    }))
}

fn run(kind: &Kind, clients: &Clients, program: &JavaProgram) -> Result<String, Failure> {
    let mut fixture = Site::new(kind, clients)?;
    let text = root().join(TEXT);
    let mut instances = Vec::new();
    for number in 0..2 {
        instances.push(start(program, &fixture, number)?);
    }
    let writer = program.run("Lines").args([fixture.bootstrap()]);
    let writer = writer.args([text.clone()]).args([fixture.pace_us()]);
    let mut writer = PacedProducer::start(writer, &fixture.path("writer.log"))?;
    writer.wait_for_acks(BETWEEN)?;
    if let Some(instance) = instances.first_mut() {
        instance.kill();
        *instance = start(program, &fixture, 2)?;
    }
    writer.wait_for_acks(BETWEEN)?;
    let leader = fixture.leader()?;
    fixture.cluster.node(leader)?.kill();
    writer.wait_for_acks(BETWEEN)?;
    fixture.cluster.node(leader)?.up()?;
    fixture.cluster.wait_until_formed()?;
    let sent = writer.finish()?.sent.unwrap_or_default();

    let expected = plain_count(&text, usize::try_from(sent).unwrap_or(usize::MAX))?;
    let counts = until(COUNT_LIMIT, "the words of all lines are counted", || {
        let counts = counted(&fixture, clients)?;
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

fn start(program: &JavaProgram, fixture: &Site<'_>, number: usize) -> Result<Running, Failure> {
    let state = fixture.path(&format!("state-{number}"));
    let run = program
        .run("Words")
        .args([fixture.bootstrap()])
        .args([state]);
    run.start(&fixture.path(&format!("words-{number}.log")))
}

/// Returns each word's latest count in the topic `output`.
// RENAME counted read_counts
fn counted(fixture: &Site<'_>, clients: &Clients) -> Result<Counts, Failure> {
    let kcat = clients.kcat.as_ref().map_err(ToString::to_string)?;
    let run = kcat
        .run(&fixture.bootstrap())
        .args(["-X", "fetch.wait.max.ms=1"]);
    let run = run.args(["-X", "isolation.level=read_committed"]);
    let run = run.args([
        "-C",
        "-t",
        OUTPUT,
        "-o",
        "beginning",
        "-e",
        "-q",
        "-f",
        "%k %s\n",
    ]);
    let text = run.output().and_then(Output::success)?.text();
    let pairs = text.lines().filter_map(|line| line.split_once(' '));
    let counts = pairs.filter_map(|(word, count)| Some((word.to_owned(), count.parse().ok()?)));
    Ok(counts.collect())
}

/// Counts the words in the first `lines` lines of the endlessly repeated text.
// RENAME plain_count expected_counts
fn plain_count(text: &Path, lines: usize) -> Result<Counts, Failure> {
    let text = std::fs::read_to_string(text);
    let text = text
        .map_err(|error| format!("{TEXT}: {error}"))?
        .to_lowercase();
    let mut counts = Counts::new();
    for line in text.lines().cycle().take(lines) {
        let words = line.split(|letter: char| !letter.is_ascii_lowercase());
        for word in words.filter(|word| !word.is_empty()) {
            *counts.entry(word.to_owned()).or_default() += 1;
        }
    }
    Ok(counts)
}
