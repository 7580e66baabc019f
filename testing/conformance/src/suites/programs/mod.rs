//! Runs Kafka ecosystem programs on a three-broker cluster while a worker and a broker are killed.
//!
//! Each program has a module here and an entry in [`PROGRAMS`]. Most implement [`Pipeline`], whose
//! workers copy records from a source to a sink. The report shows the delivered records next to the
//! same program's result on Kafka.

mod apicurio;
mod connect;
mod count;
mod debezium;
mod faust;
mod fixture;
mod flink;
mod kafkajs;
mod mirror;
mod pipeline;
mod prometheus;
mod sarama;
mod spring;
mod streams;
mod table;
mod words;

use std::fmt;

use crate::Failure;
use crate::clients::Clients;
use crate::harness::brokers::BrokerKind;
use crate::report::Outcome;
use crate::tools::Missing;

pub use count::DeliveryStats;
pub use fixture::{Fixture, INPUT_TOPIC, OUTPUT_TOPIC};
pub use pipeline::Pipeline;
pub use table::render_report;
pub(crate) use words::WordCount;

/// An ecosystem program under test.
#[derive(Clone, Copy, Debug)]
pub struct Program {
    /// Name on the command line of `cargo xtask conformance programs`.
    pub name: &'static str,
    /// Description of the workload, for the report.
    pub workload: &'static str,
    /// Locates or downloads the program.
    find: fn(&Clients) -> Result<InstalledProgram, Missing>,
}

pub const PROGRAMS: &[Program] = &[
    Program {
        name: "sarama",
        workload: "a producer, and a group of two consumers",
        find: sarama::find,
    },
    Program {
        name: "kafkajs",
        workload: "a producer, and a group of two consumers",
        find: kafkajs::find,
    },
    Program {
        name: "faust",
        workload: "two workers copy a topic",
        find: faust::find,
    },
    Program {
        name: "prometheus",
        workload: "reads metrics and answers the queries of two dashboards",
        find: prometheus::find,
    },
    Program {
        name: "connect",
        workload: "two workers copy a topic to files and these to a topic",
        find: connect::find,
    },
    Program {
        name: "streams",
        workload: "two instances regroup a topic, with state",
        find: streams::find,
    },
    Program {
        name: "spring-kafka",
        workload: "two applications copy a topic, and fail some records at first",
        find: spring::find,
    },
    Program {
        name: "debezium",
        workload: "two workers of Kafka Connect copy the rows of a database to a topic",
        find: debezium::find,
    },
    Program {
        name: "flink",
        workload: "a job on two task managers copies a topic, with checkpoints",
        find: flink::find,
    },
    Program {
        name: "words",
        workload: "two instances of Kafka Streams count the words of a text, exactly once",
        find: |_| words::find("classic"),
    },
    Program {
        name: "streams-group",
        workload: "the same word count with group.protocol=streams",
        find: |_| words::find("streams"),
    },
    Program {
        name: "exact-connect",
        workload: "two workers copy files to a topic, exactly once",
        find: connect::find_exactly_once,
    },
    Program {
        name: "exact-flink",
        workload: "a job on two task managers copies a topic, exactly once",
        find: flink::find_exactly_once,
    },
    Program {
        name: "mirror-maker",
        workload: "copies a topic and a group's offset to and from a Kafka broker",
        find: mirror::find,
    },
    Program {
        name: "apicurio",
        workload: "a schema registry stores its schemas in a topic",
        find: apicurio::find,
    },
];

/// A program that is installed and ready to run.
pub struct InstalledProgram {
    /// Names and versions of the program and its runtime.
    pub version: String,
    run: Box<RunProgramFn>,
}

/// Runs the program against a cluster of the given kind and returns a summary of the result.
type RunProgramFn = dyn Fn(&BrokerKind, &Clients) -> Result<String, Failure>;

impl InstalledProgram {
    pub fn pipeline(version: impl Into<String>, program: impl Pipeline + 'static) -> Self {
        Self::custom(version, move |kind, clients| {
            pipeline::run(kind, clients, &program).map(|count| count.to_string())
        })
    }

    /// Wraps any other test. `run` must start a cluster, kill a worker and a broker, and return a
    /// summary.
    pub fn custom(
        version: impl Into<String>,
        run: impl Fn(&BrokerKind, &Clients) -> Result<String, Failure> + 'static,
    ) -> Self {
        Self {
            version: version.into(),
            run: Box::new(run),
        }
    }
}

impl fmt::Debug for InstalledProgram {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.version)
    }
}

/// A program's result against one product.
#[derive(Clone, Debug)]
pub struct ProgramResult {
    /// Whether all records were delivered.
    pub outcome: Outcome,
    pub summary: String,
}

/// A program's results against both products. A result is `None` if that product was not tested.
#[derive(Clone, Debug)]
pub struct Row {
    pub program: Program,
    pub version: String,
    pub ours: Option<ProgramResult>,
    pub kafka: Option<ProgramResult>,
}

/// Runs a program against each of the given products.
#[must_use]
pub fn run(
    program: Program,
    clients: &Clients,
    ours: Option<&BrokerKind>,
    kafka: Option<&BrokerKind>,
) -> Row {
    let installed = (program.find)(clients);
    let run_against = |kind: &BrokerKind| {
        let name = format!("{} with {}", program.name, kind.name());
        let (outcome, summary) = match &installed {
            Err(missing) => (Outcome::skipped(name, missing), String::new()),
            Ok(installed) => match (installed.run)(kind, clients) {
                Ok(summary) => (Outcome::of(name, Ok(())), summary),
                Err(reason) => (Outcome::of::<()>(name, Err(reason)), String::new()),
            },
        };
        println!("  {}: {} {summary}", outcome.name, outcome.status);
        ProgramResult { outcome, summary }
    };
    let (ours, kafka) = (ours.map(run_against), kafka.map(run_against));
    let version = match &installed {
        Ok(installed) => installed.version.clone(),
        Err(missing) => missing.to_string(),
    };
    Row {
        program,
        version,
        ours,
        kafka,
    }
}
