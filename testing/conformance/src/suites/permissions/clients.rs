//! Authorization checks for the non-Java clients: each produces to one topic that it may write to
//! and to one that it may not.

use super::write_client_config;
use crate::Failure;
use crate::harness::brokers::Broker;
use crate::harness::process::{Output, Run};
use crate::tools::{self, Java, Missing};

const USER: &str = "bob";
/// Topic names and the expected client output.
const TOPICS: [(&str, &str); 2] = [
    ("clients-allowed", "ALLOWED"),
    ("clients-refused", "REFUSED"),
];

/// Builds the command that produces to a topic with one client library.
type ProduceCommandBuilder<'a> = Box<dyn Fn(&str) -> Run + 'a>;

/// Returns one result line per library and topic. A library that is not installed is skipped,
/// except in CI, where that is an error.
pub(super) fn run_cases(broker: &Broker, java: &Java) -> Result<Vec<String>, Failure> {
    create_topics_and_acls(broker, java)?;
    let mut results = Vec::new();
    for (library, program) in programs(&broker.bootstrap()) {
        let program = match program {
            Ok(program) => program,
            Err(missing) if std::env::var_os("CI").is_some() => return Err(missing.to_string()),
            Err(missing) => {
                eprintln!("{library} is skipped: {missing}");
                continue;
            }
        };
        for (topic, expected) in TOPICS {
            let output = program(topic).timeout_seconds(90).output()?;
            let actual = output.text().trim().to_owned();
            let actual = match actual.as_str() {
                actual if actual == expected => actual.to_owned(),
                _ => {
                    return Err(format!(
                        "{library} writes to {topic}: {}",
                        output.combined_text()
                    ));
                }
            };
            results.push(format!("{library} writes to {topic}: {actual}"));
        }
    }
    Ok(results)
}

fn create_topics_and_acls(broker: &Broker, java: &Java) -> Result<(), Failure> {
    let admin = write_client_config(broker, "admin")?;
    let tool = |class: &str| {
        let run = java.run(class).args(["--command-config", &admin]);
        run.args(["--bootstrap-server", &broker.bootstrap()])
    };
    for (topic, _) in TOPICS {
        let run = tool("org.apache.kafka.tools.TopicCommand");
        let run = run.args(["--create", "--topic", topic]);
        run.output().and_then(Output::require_success)?;
    }
    let run = tool("org.apache.kafka.tools.AclCommand").args(["--add", "--allow-principal"]);
    let principal = format!("User:{USER}");
    let run = run.args([&principal, "--operation", "Write", "--topic", TOPICS[0].0]);
    run.output().and_then(Output::require_success).map(drop)
}

/// Returns the programs by library name. The Java client is covered by its own cases.
fn programs(bootstrap: &str) -> Vec<(&'static str, Result<ProduceCommandBuilder<'_>, Missing>)> {
    let password = format!("{USER}-secret");
    let words = move |first: &str, topic: &str| -> Vec<String> {
        let words = [first, bootstrap, USER, &password, topic].into_iter();
        let words = words.filter(|word| !word.is_empty());
        words.map(str::to_owned).collect()
    };
    let python_program = |word: &'static str| {
        let words = words.clone();
        tools::python().map(|python| -> ProduceCommandBuilder<'_> {
            Box::new(move |topic| python.run("write_as.py").args(words(word, topic)))
        })
    };
    let go_program = |word: &'static str| {
        let words = words.clone();
        tools::go_client().map(|go| -> ProduceCommandBuilder<'_> {
            Box::new(move |topic| go.run().args(words(word, topic)))
        })
    };
    let node_program = {
        let words = words.clone();
        tools::node().map(|node| -> ProduceCommandBuilder<'_> {
            Box::new(move |topic| node.run("write_as.js").args(words("", topic)))
        })
    };
    vec![
        ("librdkafka", python_program("confluent")),
        ("kafka-python", python_program("kafka-python")),
        ("franz-go", go_program("write-as")),
        ("sarama", go_program("write-as-sarama")),
        ("kafkajs", node_program),
    ]
}
