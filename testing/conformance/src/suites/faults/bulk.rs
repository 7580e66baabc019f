//! The bulk workload: kcat sends 220 MB of text while its broker is killed.
//!
//! The producer is idempotent and the topic has one partition, so consumers must read the same
//! numbered lines in the same order, and comparing digests is enough.

use std::io::{BufWriter, Write};
use std::time::Duration;

use super::{CaseGroup, Context, FaultCase, summary_or_failure};
use crate::Failure;
use crate::clients::stream::Digest;
use crate::clients::{Worker, require};
use crate::harness::brokers::Broker;
use crate::harness::cluster::Store;
use crate::tools;

const GROUP: CaseGroup = CaseGroup {
    name: "bulk",
    description: "An idempotent kcat producer sends 220 MB of text, and a broker is killed \
                  halfway. Kafka's console consumer and franz-go must read the same lines, and \
                  the log must contain nothing else.",
    is_benchmark: false,
    supports_security: false,
};

const TOPIC: &str = "real-data";
const TOTAL_BYTES: u64 = 220_000_000;
const PRODUCER_SETTINGS: [&str; 5] = [
    "enable.idempotence=true",
    "linger.ms=5",
    "batch.size=65536",
    "reconnect.backoff.max.ms=500",
    "queue.buffering.max.kbytes=65536",
];

pub(super) fn cases() -> [FaultCase; 2] {
    [
        FaultCase::new(
            GROUP,
            "one-broker",
            "the only broker is killed",
            |context| run(context, Broker::start(context.kind.clone(), &[])?),
        ),
        FaultCase::new(
            GROUP,
            "three-brokers",
            "the cluster has three brokers",
            |context| {
                run(
                    context,
                    Broker::start_in_cluster(context.kind.clone(), &[], 3)?,
                )
            },
        ),
    ]
    .map(|case| case.only_on(Store::Quorum))
}

fn run(context: &Context<'_>, mut broker: Broker) -> Result<String, Failure> {
    let clients = context.clients;
    let (kcat, java, go) = (
        require(&clients.kcat)?,
        require(&clients.java)?,
        require(&clients.go)?,
    );
    let bootstrap = broker.bootstrap();
    let produce = kcat
        .run(&bootstrap)
        .args(["-P", "-E", "-t", TOPIC, "-p", "0"])
        .args(PRODUCER_SETTINGS.iter().flat_map(|setting| ["-X", setting]));
    let mut producer = Worker::start(produce, &broker.data_dir().with_file_name("producer.log"))?;
    let sent = send_lines(producer.take_input()?, &mut broker)?;
    producer.finish(Duration::from_secs(240))?;

    // Neither consumer shares code with the producer.
    let count = sent.lines.to_string();
    let console_consumer = java
        .run_with_heap("512m", "org.apache.kafka.tools.consumer.ConsoleConsumer")
        .args([
            "--bootstrap-server",
            &bootstrap,
            "--topic",
            TOPIC,
            "--from-beginning",
        ])
        .args(["--max-messages", &count, "--timeout-ms", "60000"]);
    let franz_go = go.run().args(["consume", &bootstrap, TOPIC, &count]);
    let mut problems = Vec::new();
    for (name, consumer) in [("Java", console_consumer), ("franz-go", franz_go)] {
        let result = sent.check_output(consumer.timeout_seconds(300));
        problems.extend(result.err().map(|error| format!("{name}: {error}")));
    }
    let query = kcat
        .run(&bootstrap)
        .args(["-Q", "-t", &format!("{TOPIC}:0:-1")]);
    let end_offset = query.output()?.require_success()?.text();
    if !end_offset.trim().ends_with(&format!(" {count}")) {
        problems.push(format!("the log ends at {}", end_offset.trim()));
    }
    summary_or_failure(format!("sent {sent}"), &problems)
}

/// Writes numbered lines of the data set, and kills and restarts the broker halfway.
fn send_lines(input: impl Write, broker: &mut Broker) -> Result<Digest, Failure> {
    let paths = tools::text_corpus_files();
    let texts = require(&paths)?
        .iter()
        .filter_map(|path| std::fs::read(path).ok());
    let texts: Vec<Vec<u8>> = texts.collect();
    let mut lines = texts
        .iter()
        .flat_map(|text| text.split(|byte| *byte == b'\n'))
        .cycle();
    let mut input = BufWriter::with_capacity(1 << 16, input);
    let write_error = |error| format!("kcat stopped reading: {error}");
    let mut sent = Digest::default();
    let mut was_killed = false;
    while sent.bytes < TOTAL_BYTES {
        let text = lines.next().ok_or("the data set is empty")?;
        let mut line = format!("{} ", sent.lines).into_bytes();
        line.extend_from_slice(text.strip_suffix(b"\r").unwrap_or(text));
        sent.add(&line);
        line.push(b'\n');
        input.write_all(&line).map_err(write_error)?;
        if !was_killed && sent.bytes >= TOTAL_BYTES / 2 {
            broker.kill();
            broker.start_and_wait()?;
            was_killed = true;
        }
    }
    input.flush().map_err(write_error)?;
    Ok(sent)
}
