//! Programs that people run beside Kafka, each at work on three brokers while a worker and a broker are killed.
//!
//! Each program is a file here and an entry in [`PROGRAMS`]. Most are a [`Pipeline`]: workers that take records from one place to
//! another. What arrived is counted, and stands in one table beside what the same program does with Kafka.

mod connect;
mod count;
mod debezium;
mod faust;
mod flink;
pub(crate) mod http;
mod kafkajs;
mod pipeline;
mod prometheus;
mod sarama;
mod site;
mod spring;
mod streams;
mod table;
mod words;

use std::fmt;

use crate::Failure;
use crate::clients::Clients;
use crate::harness::brokers::Kind;
use crate::report::Outcome;
use crate::tools::Missing;

pub use count::Count;
pub use pipeline::Pipeline;
pub use site::{INPUT, OUTPUT, Site};
pub use table::document;

/// One program of the selection.
#[derive(Clone, Copy, Debug)]
pub struct Program {
    /// What `cargo xtask conformance programs` calls it.
    pub name: &'static str,
    /// What it does in this test, for the table.
    pub work: &'static str,
    /// Finds or fetches it.
    find: fn(&Clients) -> Result<Found, Missing>,
}

/// The selection.
pub const PROGRAMS: &[Program] = &[
    Program {
        name: "sarama",
        work: "a producer, and a group of two consumers",
        find: sarama::find,
    },
    Program {
        name: "kafkajs",
        work: "a producer, and a group of two consumers",
        find: kafkajs::find,
    },
    Program {
        name: "faust",
        work: "two workers copy a topic",
        find: faust::find,
    },
    Program {
        name: "prometheus",
        work: "reads metrics and answers the queries of two dashboards",
        find: prometheus::find,
    },
    Program {
        name: "connect",
        work: "two workers copy a topic to files and these to a topic",
        find: connect::find,
    },
    Program {
        name: "streams",
        work: "two instances regroup a topic, with state",
        find: streams::find,
    },
    Program {
        name: "spring-kafka",
        work: "two applications copy a topic, and fail some records at first",
        find: spring::find,
    },
    Program {
        name: "debezium",
        work: "two workers of Kafka Connect copy the rows of a database to a topic",
        find: debezium::find,
    },
    Program {
        name: "flink",
        work: "a job on two task managers copies a topic, with checkpoints",
        find: flink::find,
    },
    Program {
        name: "words",
        work: "two instances of Kafka Streams count the words of a text, exactly once",
        find: words::find,
    },
    Program {
        name: "exact-connect",
        work: "two workers copy files to a topic, exactly once",
        find: connect::find_exact,
    },
    Program {
        name: "exact-flink",
        work: "a job on two task managers copies a topic, exactly once",
        find: flink::find_exact,
    },
];

/// A program that is there.
pub struct Found {
    /// Its name and version, and those of what runs it.
    pub version: String,
    run: Box<RunAgainst>,
}

/// Lets the program work with a cluster of this kind: what was counted.
type RunAgainst = dyn Fn(&Kind, &Clients) -> Result<String, Failure>;

impl Found {
    /// A program that takes records from one place to another.
    pub fn pipeline(version: impl Into<String>, program: impl Pipeline + 'static) -> Self {
        Self::other(version, move |kind, clients| {
            pipeline::run(kind, clients, &program).map(|count| count.to_string())
        })
    }

    /// A program that does something else. `run` starts its cluster, kills a worker and a broker, and says what it counted.
    pub fn other(
        version: impl Into<String>,
        run: impl Fn(&Kind, &Clients) -> Result<String, Failure> + 'static,
    ) -> Self {
        Self {
            version: version.into(),
            run: Box::new(run),
        }
    }
}

impl fmt::Debug for Found {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.version)
    }
}

/// What became of a program's work with one kind of broker.
#[derive(Clone, Debug)]
pub struct Worked {
    /// Whether everything arrived.
    pub outcome: Outcome,
    /// What was counted.
    pub counted: String,
}

/// A row of the table.
#[derive(Clone, Debug)]
pub struct Row {
    /// The program.
    pub program: Program,
    /// Its version.
    pub version: String,
    /// With Highwater.
    pub ours: Option<Worked>,
    /// With Kafka.
    pub kafka: Option<Worked>,
}

/// Lets a program work with each kind of broker that is given.
#[must_use]
pub fn run(program: Program, clients: &Clients, ours: Option<&Kind>, kafka: Option<&Kind>) -> Row {
    let found = (program.find)(clients);
    let work = |kind: &Kind| {
        let name = format!("{} with {}", program.name, kind.name());
        let (outcome, counted) = match &found {
            Err(missing) => (Outcome::skipped(name, missing), String::new()),
            Ok(found) => match (found.run)(kind, clients) {
                Ok(counted) => (Outcome::of(name, Ok(())), counted),
                Err(why) => (Outcome::of::<()>(name, Err(why)), String::new()),
            },
        };
        println!("  {}: {} {counted}", outcome.name, outcome.ending);
        Worked { outcome, counted }
    };
    let (ours, kafka) = (ours.map(work), kafka.map(work));
    let version = match &found {
        Ok(found) => found.version.clone(),
        Err(missing) => missing.to_string(),
    };
    Row {
        program,
        version,
        ours,
        kafka,
    }
}
