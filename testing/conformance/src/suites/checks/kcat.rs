//! Checks with kcat: producing, consuming and listing metadata.

use super::{Check, Clients, expect, run_checks};
use crate::Failure;
use crate::harness::brokers::Broker;
use crate::harness::process::{Output, Run};
use crate::report::Outcome;
use crate::tools::Kcat;

pub(super) fn suite(clients: &Clients, broker: &mut Broker) -> Vec<Outcome> {
    run_checks("kcat", &clients.kcat, &CHECKS, broker)
}

/// Runs the subset of checks that belongs to the smoke test.
pub(super) fn smoke(kcat: &Kcat, broker: &mut Broker) -> Vec<Outcome> {
    let names = [
        "metadata lists",
        "consume, none",
        "consume, lz4",
        "idempotent",
        "end of an empty",
        "kill -9",
    ];
    let chosen = CHECKS
        .iter()
        .filter(|check| names.iter().any(|name| check.name.contains(name)));
    chosen
        .enumerate()
        .map(|(number, check)| {
            let result = (check.run)(kcat, broker, &format!("smoke-kcat-{number}"));
            Outcome::of(format!("smoke: kcat: {}", check.name), result)
        })
        .collect()
}

const CHECKS: [Check<Kcat>; 15] = [
    Check {
        name: "metadata lists the broker",
        run: check_metadata,
    },
    Check {
        name: "produce and consume, none",
        run: |k, b, t| round_trip(k, b, t, "none"),
    },
    Check {
        name: "produce and consume, gzip",
        run: |k, b, t| round_trip(k, b, t, "gzip"),
    },
    Check {
        name: "produce and consume, snappy",
        run: |k, b, t| round_trip(k, b, t, "snappy"),
    },
    Check {
        name: "produce and consume, lz4",
        run: |k, b, t| round_trip(k, b, t, "lz4"),
    },
    Check {
        name: "produce and consume, zstd",
        run: |k, b, t| round_trip(k, b, t, "zstd"),
    },
    Check {
        name: "an idempotent producer keeps order",
        run: idempotent_round_trip,
    },
    Check {
        name: "acks=0",
        run: |k, b, t| produce_with_acks(k, b, t, "0"),
    },
    Check {
        name: "acks=1",
        run: |k, b, t| produce_with_acks(k, b, t, "1"),
    },
    Check {
        name: "keys, headers and null values",
        run: check_record_fields,
    },
    Check {
        name: "reading ends at the end of an empty partition",
        run: empty_partition,
    },
    Check {
        name: "offsets by time",
        run: offsets_by_timestamp,
    },
    Check {
        name: "reading from an offset, and the last ones",
        run: consume_from_offset,
    },
    Check {
        name: "a group consumes and comes back",
        run: group_resumes_from_commit,
    },
    Check {
        name: "kill -9 loses nothing that was acknowledged",
        run: survives_kill,
    },
];

pub(crate) fn number_lines(from: usize, to: usize) -> String {
    (from..to).map(|n| format!("{n}\n")).collect()
}

pub(crate) fn produce(
    kcat: &Kcat,
    broker: &Broker,
    topic: &str,
    text: &str,
    settings: &[&str],
) -> Result<(), Failure> {
    let settings = settings.iter().flat_map(|setting| ["-X", setting]);
    let run = kcat
        .run(&broker.bootstrap())
        .args(["-P", "-t", topic])
        .args(settings);
    run.stdin(text)
        .output()
        .and_then(Output::require_success)
        .map(drop)
}

fn consumer_command(kcat: &Kcat, broker: &Broker, topic: &str) -> Run {
    kcat.run(&broker.bootstrap())
        .args(["-C", "-t", topic, "-o", "beginning", "-e", "-q"])
}

pub(crate) fn consume(kcat: &Kcat, broker: &Broker, topic: &str) -> Result<String, Failure> {
    Ok(consumer_command(kcat, broker, topic)
        .output()?
        .require_success()?
        .text())
}

fn sorted_lines(text: &str) -> Vec<&str> {
    let mut lines: Vec<&str> = text.lines().collect();
    lines.sort_unstable();
    lines
}

fn expect_same_lines(actual: &str, expected: &str) -> Result<(), Failure> {
    let (actual, expected_lines) = (sorted_lines(actual), sorted_lines(expected));
    expect(
        actual == expected_lines,
        format!(
            "the {} consumed lines differ from the {} produced lines",
            actual.len(),
            expected_lines.len()
        ),
    )
}

fn check_metadata(kcat: &Kcat, broker: &mut Broker, topic: &str) -> Result<(), Failure> {
    produce(kcat, broker, topic, "x\n", &[])?;
    let text = kcat
        .run(&broker.bootstrap())
        .args(["-L"])
        .output()?
        .require_success()?
        .text();
    let addresses = broker.addresses();
    expect(
        text.contains(&format!("{} brokers:", addresses.len())),
        format!("not all brokers in {text:?}"),
    )?;
    for (id, address) in addresses.iter().enumerate() {
        expect(
            text.contains(&format!("broker {id} at {address}")),
            format!("no broker {id} at {address} in {text:?}"),
        )?;
    }
    expect(
        text.contains(&format!("topic \"{topic}\" with 4 partitions")),
        "four partitions",
    )
}

fn round_trip(kcat: &Kcat, broker: &Broker, topic: &str, codec: &str) -> Result<(), Failure> {
    let text = number_lines(0, 10_000);
    let codec = format!("compression.codec={codec}");
    produce(kcat, broker, topic, &text, &[&codec, "acks=all"])?;
    expect_same_lines(&consume(kcat, broker, topic)?, &text)
}

fn idempotent_round_trip(kcat: &Kcat, broker: &mut Broker, topic: &str) -> Result<(), Failure> {
    let text = number_lines(0, 20_000);
    let run = kcat
        .run(&broker.bootstrap())
        .args(["-P", "-t", topic, "-p", "1"]);
    let run = run.args([
        "-X",
        "enable.idempotence=true",
        "-X",
        "batch.num.messages=100",
    ]);
    run.stdin(text.as_str()).output()?.require_success()?;
    expect(
        consume(kcat, broker, topic)? == text,
        "the consumed records differ in content or order",
    )
}

fn produce_with_acks(kcat: &Kcat, broker: &Broker, topic: &str, acks: &str) -> Result<(), Failure> {
    let text = number_lines(0, 1000);
    // Create the topic first, because an unacknowledged record for a missing topic may be lost.
    produce(kcat, broker, topic, "first\n", &["acks=all"])?;
    produce(kcat, broker, topic, &text, &[&format!("acks={acks}")])?;
    let deadline = std::time::Instant::now() + std::time::Duration::from_secs(20);
    loop {
        let actual = consume(kcat, broker, topic)?;
        let expected = format!("first\n{text}");
        if actual.lines().count() == 1001 || std::time::Instant::now() > deadline {
            return expect_same_lines(&actual, &expected);
        }
    }
}

fn check_record_fields(kcat: &Kcat, broker: &mut Broker, topic: &str) -> Result<(), Failure> {
    let run = kcat.run(&broker.bootstrap());
    let run = run.args([
        "-P", "-t", topic, "-p", "0", "-K", ":", "-Z", "-H", "a=1", "-H", "b=2",
    ]);
    run.stdin("key:value\nempty:\n")
        .output()?
        .require_success()?;
    let run = consumer_command(kcat, broker, topic).args(["-f", "%k|%S|%h\n"]);
    let actual = run.output()?.require_success()?.text();
    expect(
        actual == "key|5|a=1,b=2\nempty|-1|a=1,b=2\n",
        format!("got {actual:?}"),
    )
}

fn empty_partition(kcat: &Kcat, broker: &mut Broker, topic: &str) -> Result<(), Failure> {
    let run = kcat
        .run(&broker.bootstrap())
        .args(["-P", "-t", topic, "-p", "0"]);
    run.stdin("only\n").output()?.require_success()?;
    let run =
        kcat.run(&broker.bootstrap())
            .args(["-C", "-t", topic, "-p", "1", "-o", "beginning", "-e"]);
    let output = run.timeout_seconds(20).output()?.require_success()?;
    expect(output.stdout.is_empty(), "an empty partition has records")?;
    expect(
        output.combined_text().contains("Reached end of topic"),
        "the end was not reached",
    )
}

fn offsets_by_timestamp(kcat: &Kcat, broker: &mut Broker, topic: &str) -> Result<(), Failure> {
    let run = kcat
        .run(&broker.bootstrap())
        .args(["-P", "-t", topic, "-p", "0"]);
    run.stdin(number_lines(0, 10)).output()?.require_success()?;
    let offset = |time: &str| -> Result<String, Failure> {
        let query = format!("{topic}:0:{time}");
        let output = kcat
            .run(&broker.bootstrap())
            .args(["-Q", "-t", &query])
            .output()?
            .require_success()?;
        Ok(output
            .text()
            .rsplit(' ')
            .next()
            .unwrap_or_default()
            .trim()
            .to_owned())
    };
    let offsets = (offset("-1")?, offset("-2")?, offset("1000")?);
    let expected = ("10".to_owned(), "0".to_owned(), "0".to_owned());
    expect(
        offsets == expected,
        format!("offsets for latest, earliest and timestamp 1000: {offsets:?}"),
    )
}

fn consume_from_offset(kcat: &Kcat, broker: &mut Broker, topic: &str) -> Result<(), Failure> {
    let run = kcat
        .run(&broker.bootstrap())
        .args(["-P", "-t", topic, "-p", "0"]);
    run.stdin(number_lines(0, 100))
        .output()?
        .require_success()?;
    for (start, first) in [("40", 40), ("-5", 95), ("beginning", 0)] {
        let run = kcat
            .run(&broker.bootstrap())
            .args(["-C", "-t", topic, "-p", "0", "-e", "-q"]);
        let actual = run.args(["-o", start]).output()?.require_success()?.text();
        expect(
            actual == number_lines(first, 100),
            format!("from {start}: {} lines", actual.lines().count()),
        )?;
    }
    Ok(())
}

fn group_resumes_from_commit(kcat: &Kcat, broker: &mut Broker, topic: &str) -> Result<(), Failure> {
    let member = |count: &str| -> Result<String, Failure> {
        let run = kcat
            .run(&broker.bootstrap())
            .args(["-G", topic, "-q", "-c", count]);
        let run = run.args([
            "-X",
            "auto.offset.reset=earliest",
            "-X",
            "session.timeout.ms=6000",
            topic,
        ]);
        Ok(run.output()?.require_success()?.text())
    };
    produce(kcat, broker, topic, &number_lines(0, 100), &[])?;
    expect_same_lines(&member("100")?, &number_lines(0, 100))?;
    produce(kcat, broker, topic, &number_lines(100, 150), &[])?;
    expect_same_lines(&member("50")?, &number_lines(100, 150))
}

/// Checks that acknowledged records survive `kill -9` and a restart.
pub(crate) fn survives_kill(kcat: &Kcat, broker: &mut Broker, topic: &str) -> Result<(), Failure> {
    let text = number_lines(0, 20_000);
    produce(kcat, broker, topic, &text, &["acks=all"])?;
    broker.kill();
    broker.start_and_wait()?;
    expect_same_lines(&consume(kcat, broker, topic)?, &text)?;
    produce(
        kcat,
        broker,
        topic,
        &number_lines(20_000, 20_100),
        &["acks=all"],
    )?;
    expect_same_lines(&consume(kcat, broker, topic)?, &number_lines(0, 20_100))
}
