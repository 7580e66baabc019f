//! Checks with Kafka's Java client (`testing/conformance/java`) and command-line tools.

use std::time::Duration;

use super::{Check, Clients, expect, program_outcomes, run_checks};
use crate::Failure;
use crate::harness::brokers::Broker;
use crate::harness::cluster::{NewTopic, until};
use crate::harness::process::Run;
use crate::report::Outcome;
use crate::tools::Java;

pub(super) fn suite(clients: &Clients, broker: &mut Broker) -> Vec<Outcome> {
    match &clients.java {
        Ok(java) => {
            let run = java
                .checks_program()
                .args(["checks", &broker.bootstrap(), "java"]);
            program_outcomes("java client", run.timeout_seconds(600).output())
        }
        Err(missing) => vec![Outcome::skipped("java client", missing)],
    }
}

pub(super) fn tools_suite(clients: &Clients, broker: &mut Broker) -> Vec<Outcome> {
    let mut outcomes = run_checks("java tools", &clients.java, &CHECKS, broker);
    if broker.is_in_cluster() {
        outcomes.extend(run_checks(
            "java tools",
            &clients.java,
            &MULTI_BROKER_CHECKS,
            broker,
        ));
    }
    outcomes
}

const TOOLS_PACKAGE: &str = "org.apache.kafka.tools";

/// Topic shared by the tool checks. Each step starts a JVM, so the checks build on each other to
/// save time.
const TOPIC: &str = "tools";

const CHECKS: [Check<Java>; 25] = [
    Check {
        name: "broker-api-versions",
        run: api_versions,
    },
    Check {
        name: "cluster id",
        run: cluster_id,
    },
    Check {
        name: "topics --create",
        run: create_topic,
    },
    Check {
        name: "topics --create, again",
        run: create_existing_topic,
    },
    Check {
        name: "topics --alter --partitions",
        run: add_partitions,
    },
    Check {
        name: "topics --describe",
        run: |j, b, _| expect_output(topics_tool(j, b).args(["--describe"]), "PartitionCount: 5"),
    },
    Check {
        name: "console-producer and console-consumer",
        run: console_round_trip,
    },
    Check {
        name: "console-producer, zstd",
        run: console_zstd,
    },
    Check {
        name: "get-offsets, latest",
        run: |j, b, _| check_offset_sum(j, b, "-1", 2000),
    },
    Check {
        name: "get-offsets, earliest",
        run: |j, b, _| check_offset_sum(j, b, "-2", 0),
    },
    Check {
        name: "get-offsets, max timestamp",
        run: |j, b, _| expect_output(offsets_tool(j, b, "-3"), "tools:"),
    },
    Check {
        name: "console-consumer in a group",
        run: console_group,
    },
    Check {
        name: "consumer-groups --list",
        run: |j, b, _| expect_output(groups_tool(j, b).args(["--list"]), "tools-group"),
    },
    Check {
        name: "consumer-groups --describe",
        run: describe_group,
    },
    Check {
        name: "consumer-groups --describe --state",
        run: |j, b, _| {
            expect_output(
                groups_tool(j, b).args(["--describe", "--state", "--group", "tools-group"]),
                "Empty",
            )
        },
    },
    Check {
        name: "consumer-groups --reset-offsets",
        run: reset_group,
    },
    Check {
        name: "consumer-groups --delete",
        run: |j, b, _| {
            expect_output(
                groups_tool(j, b).args(["--delete", "--group", "tools-group"]),
                "successful",
            )
        },
    },
    Check {
        name: "configs --alter and --describe",
        run: alter_and_describe_configs,
    },
    Check {
        name: "configs, a bad value",
        run: rejects_invalid_config,
    },
    Check {
        name: "delete-records",
        run: delete_records,
    },
    Check {
        name: "log-dirs --describe",
        run: |j, b, _| {
            expect_output(
                tool_command(j, b, "LogDirsCommand").args(["--describe", "--topic-list", TOPIC]),
                "\"partition\":\"tools-0\"",
            )
        },
    },
    Check {
        name: "metadata-quorum describe --status",
        run: |j, b, _| {
            expect_output(
                tool_command(j, b, "MetadataQuorumCommand").args(["describe", "--status"]),
                "LeaderId: ",
            )
        },
    },
    Check {
        name: "producer-perf-test",
        run: producer_perf,
    },
    Check {
        name: "verifiable producer and consumer",
        run: verifiable_round_trip,
    },
    Check {
        name: "topics --delete",
        run: delete_topic,
    },
];

/// Checks that need more than one broker.
const MULTI_BROKER_CHECKS: [Check<Java>; 2] = [
    Check {
        name: "reassign-partitions with log_dirs",
        run: reassign,
    },
    Check {
        name: "cluster unregister",
        run: unregister,
    },
];

fn tool_command(java: &Java, broker: &Broker, class: &str) -> Run {
    java.run(&format!("{TOOLS_PACKAGE}.{class}"))
        .args(["--bootstrap-server", &broker.bootstrap()])
}

fn topics_tool(java: &Java, broker: &Broker) -> Run {
    tool_command(java, broker, "TopicCommand").args(["--topic", TOPIC])
}

fn groups_tool(java: &Java, broker: &Broker) -> Run {
    tool_command(java, broker, "consumer.group.ConsumerGroupCommand")
}

fn offsets_tool(java: &Java, broker: &Broker, time: &str) -> Run {
    tool_command(java, broker, "GetOffsetShell").args(["--topic", TOPIC, "--time", time])
}

/// Runs a tool and checks that its output contains `text`, regardless of the exit code.
fn expect_output(run: Run, text: &str) -> Result<(), Failure> {
    let output = run.output()?;
    if output.combined_text().contains(text) {
        Ok(())
    } else {
        Err(output.failure_message())
    }
}

fn api_versions(java: &Java, broker: &mut Broker, _: &str) -> Result<(), Failure> {
    expect_output(
        tool_command(java, broker, "BrokerApiVersionsCommand"),
        "Produce(0): 0 to 13 [usable: 13]",
    )
}

fn cluster_id(java: &Java, broker: &mut Broker, _: &str) -> Result<(), Failure> {
    let run = java.run(&format!("{TOOLS_PACKAGE}.ClusterTool"));
    expect_output(
        run.args(["cluster-id", "--bootstrap-server", &broker.bootstrap()]),
        "Cluster ID: ",
    )
}

/// Reassigns a replica to a specific log directory of another broker.
fn reassign(java: &Java, broker: &mut Broker, unique: &str) -> Result<(), Failure> {
    let bootstrap = broker.bootstrap();
    let cluster = broker.cluster()?;
    cluster
        .admin()
        .create_topic(&NewTopic::with_assignment(unique, &[&[0]]))?;
    let directory = cluster.node(1)?.data_dir().display().to_string();
    let file = cluster.dir().join("reassign.json");
    let text = format!(
        "{{\"version\":1,\"partitions\":[{{\"topic\":\"{unique}\",\"partition\":0,\"replicas\":\
         [1],\"log_dirs\":[\"{directory}\"]}}]}}"
    );
    std::fs::write(&file, text).map_err(|error| error.to_string())?;
    let tool = |word: &str| {
        java.run(&format!(
            "{TOOLS_PACKAGE}.reassign.ReassignPartitionsCommand"
        ))
        .args(["--bootstrap-server", &bootstrap, word])
        .args(["--reassignment-json-file"])
        .args([&file])
    };
    let moved = format!("moving log directory to {directory} for replica {unique}-0 with broker 1");
    expect_output(tool("--execute"), &moved)?;
    let completed = format!("Reassignment of partition {unique}-0 is completed.");
    until(Duration::from_secs(30), "the move is completed", || {
        expect_output(tool("--verify"), &completed).map(Some)
    })
}

/// Unregisters a stopped broker through each running broker in turn, and checks that it rejoins on
/// restart.
fn unregister(java: &Java, broker: &mut Broker, _: &str) -> Result<(), Failure> {
    let class = format!("{TOOLS_PACKAGE}.ClusterTool");
    let cluster = broker.cluster()?;
    let stopped = cluster.brokers().last().copied().ok_or("no broker")?;
    cluster.node(stopped)?.stop()?;
    let running = cluster.running_brokers();
    let id = stopped.to_string();
    let tool = |words: [&str; 2], bootstrap: &str| {
        java.run(&class)
            .args([words[0], "--bootstrap-server", bootstrap])
            .args(words[1].split_whitespace())
    };
    let unregister = format!("--id {id}");
    for via in &running {
        let bootstrap = cluster.node(*via)?.bootstrap();
        let run = tool(["unregister", &unregister], &bootstrap);
        expect_output(run, &format!("Broker {id} is no longer registered"))?;
        let listed = tool(["list-endpoints", "--include-fenced-brokers"], &bootstrap);
        let listed = listed.output()?.require_success()?.text();
        let begins_with = |line: &&str| line.split_whitespace().next() == Some(&id);
        expect(
            listed.lines().find(begins_with).is_none(),
            format!("still listed by {via}: {listed}"),
        )?;
        // Unregistering the same broker again must fail.
        let run = tool(["unregister", &unregister], &bootstrap);
        expect_output(run, "BrokerIdNotRegisteredException")?;
        cluster.node(stopped)?.start()?;
        cluster.wait_until_formed()?;
        cluster.node(stopped)?.stop()?;
    }
    cluster.node(stopped)?.start()?;
    cluster.wait_until_formed()
}

fn create_topic(java: &Java, broker: &mut Broker, _: &str) -> Result<(), Failure> {
    let sizes = ["--create", "--partitions", "3", "--replication-factor", "1"];
    expect_output(topics_tool(java, broker).args(sizes), "Created topic tools")
}

fn create_existing_topic(java: &Java, broker: &mut Broker, _: &str) -> Result<(), Failure> {
    expect_output(
        topics_tool(java, broker).args(["--create"]),
        "already exists",
    )
}

fn add_partitions(java: &Java, broker: &mut Broker, _: &str) -> Result<(), Failure> {
    topics_tool(java, broker)
        .args(["--alter", "--partitions", "5"])
        .output()?
        .require_success()
        .map(drop)
}

fn lines(count: usize) -> String {
    (0..count).map(|n| format!("k{n}:v{n}\n")).collect()
}

fn console_produce(
    java: &Java,
    broker: &Broker,
    topic: &str,
    count: usize,
    extra_args: &[&str],
) -> Result<(), Failure> {
    let run = tool_command(java, broker, "ConsoleProducer").args(["--topic", topic]);
    let run = run.args([
        "--reader-property",
        "parse.key=true",
        "--reader-property",
        "key.separator=:",
    ]);
    run.args(extra_args)
        .stdin(lines(count))
        .output()?
        .require_success()
        .map(drop)
}

fn count_distinct_values(java: &Java, broker: &Broker, topic: &str) -> Result<usize, Failure> {
    let run = tool_command(java, broker, "consumer.ConsoleConsumer").args([
        "--topic",
        topic,
        "--from-beginning",
    ]);
    let text = run.args(["--timeout-ms", "8000"]).output()?.text();
    let mut values: Vec<&str> = text.lines().filter(|line| line.starts_with('v')).collect();
    values.sort_unstable();
    values.dedup();
    Ok(values.len())
}

fn console_round_trip(java: &Java, broker: &mut Broker, _: &str) -> Result<(), Failure> {
    console_produce(java, broker, TOPIC, 1000, &[])?;
    let values = count_distinct_values(java, broker, TOPIC)?;
    expect(values == 1000, format!("{values} of 1000 values came back"))
}

fn console_zstd(java: &Java, broker: &mut Broker, _: &str) -> Result<(), Failure> {
    console_produce(java, broker, TOPIC, 1000, &["--compression-codec", "zstd"])
}

fn check_offset_sum(
    java: &Java,
    broker: &Broker,
    time: &str,
    expected: i64,
) -> Result<(), Failure> {
    let text = offsets_tool(java, broker, time)
        .output()?
        .require_success()?
        .text();
    let offset = |line: &str| {
        line.rsplit(':')
            .next()
            .and_then(|word| word.trim().parse::<i64>().ok())
    };
    let sum: i64 = text.lines().filter_map(offset).sum();
    expect(
        sum == expected,
        format!("the offsets add up to {sum}, not {expected}"),
    )
}

fn console_group(java: &Java, broker: &mut Broker, _: &str) -> Result<(), Failure> {
    let run = tool_command(java, broker, "consumer.ConsoleConsumer").args([
        "--topic",
        TOPIC,
        "--from-beginning",
    ]);
    let run = run.args([
        "--group",
        "tools-group",
        "--max-messages",
        "2000",
        "--timeout-ms",
        "20000",
    ]);
    expect_output(run, "Processed a total of 2000 messages")
}

fn describe_group(java: &Java, broker: &mut Broker, _: &str) -> Result<(), Failure> {
    let output = groups_tool(java, broker)
        .args(["--describe", "--group", "tools-group"])
        .output()?
        .require_success()?;
    let text = output.text();
    let rows: Vec<Vec<&str>> = text
        .lines()
        .filter(|line| line.starts_with("tools-group"))
        .map(|line| line.split_whitespace().collect())
        .collect();
    let has_no_lag = |row: &Vec<&str>| row.get(5).copied() == Some("0");
    expect(
        rows.len() == 5 && rows.iter().all(has_no_lag),
        format!("described as {text:?}"),
    )
}

fn reset_group(java: &Java, broker: &mut Broker, _: &str) -> Result<(), Failure> {
    let run =
        groups_tool(java, broker).args(["--reset-offsets", "--to-earliest", "--topic", TOPIC]);
    let output = run
        .args(["--group", "tools-group", "--execute"])
        .output()?
        .require_success()?;
    let text = output.text();
    let moved = text
        .lines()
        .filter(|line| line.contains("tools-group"))
        .count();
    expect(
        moved == 5,
        format!("{moved} of 5 partitions were moved: {text:?}"),
    )
}

fn config_tool(java: &Java, broker: &Broker) -> Run {
    java.run("org.apache.kafka.tools.ConfigCommand")
        .args([
            "--bootstrap-server",
            &broker.bootstrap(),
            "--entity-type",
            "topics",
        ])
        .args(["--entity-name", TOPIC])
}

fn alter_and_describe_configs(java: &Java, broker: &mut Broker, _: &str) -> Result<(), Failure> {
    let change = [
        "--alter",
        "--add-config",
        "retention.ms=3600000,max.message.bytes=2000000",
    ];
    expect_output(
        config_tool(java, broker).args(change),
        "Completed updating config",
    )?;
    expect_output(
        config_tool(java, broker).args(["--describe"]),
        "retention.ms=3600000",
    )
}

fn rejects_invalid_config(java: &Java, broker: &mut Broker, _: &str) -> Result<(), Failure> {
    let change = ["--alter", "--add-config", "cleanup.policy=nonsense"];
    expect_output(
        config_tool(java, broker).args(change),
        "InvalidConfigurationException",
    )
}

fn delete_records(java: &Java, broker: &mut Broker, _: &str) -> Result<(), Failure> {
    let file = broker.data_dir().with_file_name("delete-records.json");
    let text =
        "{\"partitions\":[{\"topic\":\"tools\",\"partition\":0,\"offset\":10}],\"version\":1}";
    std::fs::write(&file, text).map_err(|error| error.to_string())?;
    let run = tool_command(java, broker, "DeleteRecordsCommand")
        .args(["--offset-json-file"])
        .args([file]);
    expect_output(run, "low_watermark: 10")
}

fn producer_perf(java: &Java, broker: &mut Broker, _: &str) -> Result<(), Failure> {
    let bootstrap = format!("bootstrap.servers={}", broker.bootstrap());
    let run = java
        .run(&format!("{TOOLS_PACKAGE}.ProducerPerformance"))
        .args(["--topic", TOPIC]);
    let run = run.args([
        "--num-records",
        "50000",
        "--record-size",
        "1000",
        "--throughput",
        "-1",
    ]);
    expect_output(
        run.args(["--producer-props", &bootstrap, "acks=all"]),
        "50000 records sent",
    )
}

fn verifiable_round_trip(java: &Java, broker: &mut Broker, unique: &str) -> Result<(), Failure> {
    let run = tool_command(java, broker, "VerifiableProducer").args([
        "--topic",
        unique,
        "--max-messages",
        "5000",
    ]);
    let text = run.args(["--acks", "-1"]).output()?.text();
    expect(
        text.contains("\"acked\":5000"),
        "not all records were acknowledged",
    )?;
    let run = tool_command(java, broker, "VerifiableConsumer").args([
        "--topic",
        unique,
        "--group-id",
        unique,
    ]);
    let run = run.args(["--max-messages", "5000", "--reset-policy", "earliest"]);
    let text = run.timeout_seconds(40).output()?.text();
    let count = |line: &str| {
        let (_, rest) = line.split_once("\"records_consumed\",\"count\":")?;
        rest.split([',', '}']).next()?.parse::<u32>().ok()
    };
    let sum: u32 = text.lines().filter_map(count).sum();
    expect(sum == 5000, format!("{sum} of 5000 were consumed"))
}

fn delete_topic(java: &Java, broker: &mut Broker, _: &str) -> Result<(), Failure> {
    topics_tool(java, broker)
        .args(["--delete"])
        .output()?
        .require_success()?;
    let end = std::time::Instant::now() + std::time::Duration::from_secs(20);
    loop {
        let text = tool_command(java, broker, "TopicCommand")
            .args(["--list"])
            .output()?
            .require_success()?
            .text();
        if !text.lines().any(|line| line == TOPIC) {
            return Ok(());
        }
        expect(std::time::Instant::now() < end, "still listed")?;
    }
}
