//! Kafka Streams with `exactly_once_v2`: two instances of `testing/conformance/java/streams` count
//! the words of a text while an instance and each broker are killed. The counts must be exact.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use super::{Fixture, InstalledProgram, OUTPUT_TOPIC};
use crate::clients::Clients;
use crate::clients::producer::PacedProducer;
use crate::harness::brokers::BrokerKind;
use crate::harness::cluster::{Cluster, Layout, until};
use crate::harness::process::{BackgroundProcess, Output};
use crate::tools::{JavaProgram, KAFKA_VERSION, Missing, java_program};
use crate::{Failure, root};

/// Number of lines to write before and after each kill.
const LINES_PER_PHASE: usize = 300;
/// Timeout for all words to be counted. A dead instance's transaction must time out first.
const COUNT_TIMEOUT: Duration = Duration::from_secs(600);
/// Pause between reads of the output, so that polling does not starve the instances of CPU.
const POLL_INTERVAL: Duration = Duration::from_millis(500);
const INPUT_FILE: &str = "LICENSE";
/// The broker's equivalents of the settings that `Words.java` uses with the classic protocol.
const STREAMS_GROUP_SETTINGS: [&str; 5] = [
    "group.streams.num.standby.replicas=1",
    "group.streams.min.session.timeout.ms=6000",
    "group.streams.session.timeout.ms=6000",
    "group.streams.min.heartbeat.interval.ms=2000",
    "group.streams.heartbeat.interval.ms=2000",
];

type WordCounts = BTreeMap<String, u64>;

/// Installs the word count that uses `protocol` as its `group.protocol`.
pub(super) fn find(protocol: &'static str) -> Result<InstalledProgram, Missing> {
    let program = WordCount::install()?;
    let version = format!("Kafka Streams {}", program.version);
    Ok(InstalledProgram::custom(version, move |kind, clients| {
        run(kind, clients, &program, protocol)
    }))
}

fn run(
    kind: &BrokerKind,
    clients: &Clients,
    program: &JavaProgram,
    protocol: &'static str,
) -> Result<String, Failure> {
    let settings = STREAMS_GROUP_SETTINGS.into_iter();
    let layout = settings.fold(Layout::combined(3), Layout::with_setting);
    let fixture = Fixture::from_cluster(Cluster::start(kind, &layout)?, clients)?;
    let mut word_count = WordCount::start(fixture, clients, program.clone(), protocol)?;
    word_count.wait_for_progress()?;
    if let Some(instance) = word_count.instances.first_mut() {
        instance.kill();
    }
    word_count.start_instance()?;
    word_count.wait_for_progress()?;
    // Killing each broker in turn includes the group and transaction coordinators.
    for id in word_count.fixture.cluster.brokers() {
        word_count.fixture.cluster.node(id)?.kill();
        word_count.wait_for_progress()?;
        let cluster = &mut word_count.fixture.cluster;
        cluster.node(id)?.start()?;
        cluster.wait_until_formed()?;
        let admin = cluster.admin();
        admin.wait_until_in_sync(OUTPUT_TOPIC, COUNT_TIMEOUT)?;
    }
    let lines = word_count.stop_producer()?;
    word_count.verify_counts(lines)
}

/// A producer of lines, and the instances that count their words.
pub(crate) struct WordCount<'a> {
    producer: Option<PacedProducer>,
    instances: Vec<BackgroundProcess>,
    program: JavaProgram,
    protocol: &'static str,
    clients: &'a Clients,
    pub(crate) fixture: Fixture<'a>,
}

impl<'a> WordCount<'a> {
    pub(crate) fn install() -> Result<JavaProgram, Missing> {
        let streams = ["org.apache.kafka", "kafka-streams", KAFKA_VERSION];
        java_program("streams", &[streams])
    }

    /// Starts the producer and two instances.
    pub(crate) fn start(
        fixture: Fixture<'a>,
        clients: &'a Clients,
        program: JavaProgram,
        protocol: &'static str,
    ) -> Result<Self, Failure> {
        let run = program.run("Lines").args([fixture.bootstrap()]);
        let run = run.args([root().join(INPUT_FILE)]);
        let run = run.args([fixture.pace_us()]);
        let mut word_count = Self {
            producer: Some(PacedProducer::start(run, &fixture.path("writer.log"))?),
            instances: Vec::new(),
            program,
            protocol,
            clients,
            fixture,
        };
        word_count.start_instance()?;
        word_count.start_instance()?;
        Ok(word_count)
    }

    fn start_instance(&mut self) -> Result<(), Failure> {
        let (fixture, number) = (&self.fixture, self.instances.len());
        let run = self.program.run("Words").args([fixture.bootstrap()]);
        let run = run.args([fixture.path(&format!("state-{number}"))]);
        let log = fixture.path(&format!("words-{number}.log"));
        self.instances.push(run.args([self.protocol]).start(&log)?);
        Ok(())
    }

    /// Waits until more lines have been written and counted. Returns the number of lines so far.
    pub(crate) fn wait_for_progress(&mut self) -> Result<usize, Failure> {
        let producer = self.producer.as_mut().ok_or("the producer has stopped")?;
        producer.wait_for_acks(LINES_PER_PHASE)?;
        let lines = producer.log().acks.len();
        self.wait_for_counts(&expected_counts(&root().join(INPUT_FILE), lines)?)?;
        Ok(lines)
    }

    /// Stops the producer and returns the number of lines that it wrote.
    pub(crate) fn stop_producer(&mut self) -> Result<usize, Failure> {
        let producer = self.producer.take().ok_or("the producer has stopped")?;
        let log = producer.finish()?;
        log.check_no_errors()?;
        Ok(log.acks.len())
    }

    /// Checks that the final counts are those of the first `lines` lines, and returns a summary.
    pub(crate) fn verify_counts(&self, lines: usize) -> Result<String, Failure> {
        let expected = expected_counts(&root().join(INPUT_FILE), lines)?;
        let counts = self.wait_for_counts(&expected)?;
        let mut entries = counts.iter();
        if let Some(wrong) = entries.find(|(word, count)| expected.get(*word) != Some(count)) {
            return Err(format!("counted too often: {wrong:?}"));
        }
        let words: u64 = counts.values().sum();
        Ok(format!(
            "all {words} words of {lines} lines are counted once"
        ))
    }

    /// Waits until no count is below its expected value.
    fn wait_for_counts(&self, expected: &WordCounts) -> Result<WordCounts, Failure> {
        until(COUNT_TIMEOUT, "the words of all lines are counted", || {
            std::thread::sleep(POLL_INTERVAL);
            let counts = read_counts(&self.fixture, self.clients)?;
            let mut entries = expected.iter();
            match entries.find(|(word, count)| counts.get(*word) < Some(count)) {
                None => Ok(Some(counts)),
                Some((word, count)) => Err(format!(
                    "{word:?} occurs {count} times, but its count is {:?}",
                    counts.get(word)
                )),
            }
        })
    }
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
