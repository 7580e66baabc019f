//! Kafka Connect in distributed mode. `testing/conformance/java/connect` has a sink that writes the
//! topic `input` to files, and a source that tails these files into the topic `output`.

use std::cell::RefCell;
use std::net::SocketAddr;
use std::time::Duration;

use serde_json::{Value, json};

use super::{Fixture, INPUT_TOPIC, InstalledProgram, OUTPUT_TOPIC, Pipeline};
use crate::Failure;
use crate::clients::{Clients, http};
use crate::harness::brokers::free_address;
use crate::harness::cluster::until;
use crate::harness::process::Run;
use crate::tools::{JavaProgram, KAFKA_VERSION, Missing, java_program};

/// Maven coordinates of the Kafka Connect runtime.
pub(super) const RUNTIME_ARTIFACT: [&str; 3] =
    ["org.apache.kafka", "connect-runtime", KAFKA_VERSION];
/// Timeout for a worker to accept a connector or start a task.
const ASSIGNMENT_TIMEOUT: Duration = Duration::from_secs(120);

/// Workers of one Connect cluster.
pub(super) struct Workers {
    program: JavaProgram,
    /// Kafka Connect's `exactly.once.source.support`.
    exactly_once: &'static str,
    /// Each worker's REST address, indexed by worker number.
    rest_addresses: RefCell<Vec<SocketAddr>>,
}

impl Workers {
    pub(super) fn new(program: JavaProgram) -> Self {
        Self {
            program,
            exactly_once: "disabled",
            rest_addresses: RefCell::default(),
        }
    }

    /// Returns the command for a new worker.
    pub(super) fn worker(&self, fixture: &Fixture<'_>, number: usize) -> Result<Run, Failure> {
        let rest_address = free_address()?;
        let mut addresses = self.rest_addresses.borrow_mut();
        addresses.truncate(number);
        addresses.push(rest_address);
        let bootstrap = fixture.bootstrap();
        let exactly_once = self.exactly_once;
        let string = "org.apache.kafka.connect.storage.StringConverter";
        let settings = format!(
            "bootstrap.servers={bootstrap}\n\
             listeners=http://{rest_address}\n\
             group.id=connect\n\
             config.storage.topic=connect-configs\n\
             offset.storage.topic=connect-offsets\n\
             status.storage.topic=connect-status\n\
             config.storage.replication.factor=3\n\
             offset.storage.replication.factor=3\n\
             status.storage.replication.factor=3\n\
             key.converter={string}\n\
             value.converter={string}\n\
             plugin.discovery=service_load\n\
             offset.flush.interval.ms=1000\n\
             session.timeout.ms=6000\n\
             heartbeat.interval.ms=2000\n\
             scheduled.rebalance.max.delay.ms=1000\n\
             exactly.once.source.support={exactly_once}\n"
        );
        let file = fixture.path(&format!("worker-{number}.properties"));
        std::fs::write(&file, settings).map_err(|error| format!("{}: {error}", file.display()))?;
        let class = "org.apache.kafka.connect.cli.ConnectDistributed";
        Ok(self.program.run(class).args([file]))
    }

    /// Creates a connector, retrying until the first worker accepts it.
    pub(super) fn create_connector(&self, name: &str, settings: &Value) -> Result<(), Failure> {
        let path = format!("/connectors/{name}/config");
        let first = self.rest_addresses.borrow().first().copied();
        let first = first.ok_or("there is no worker")?;
        until(
            ASSIGNMENT_TIMEOUT,
            &format!("the connector {name} is created"),
            || http::send("PUT", first, &path, &settings.to_string()).map(|_| Some(())),
        )
    }

    /// Returns the number of the worker that runs a connector's first task.
    pub(super) fn task_owner(&self, connector: &str) -> Result<usize, Failure> {
        let addresses = self.rest_addresses.borrow();
        let first = addresses.first().ok_or("there is no worker")?;
        let path = format!("/connectors/{connector}/status");
        until(
            ASSIGNMENT_TIMEOUT,
            &format!("a worker runs {connector}"),
            || {
                let status = http::send("GET", *first, &path, "")?;
                let status: Value =
                    serde_json::from_str(&status).map_err(|error| error.to_string())?;
                let worker_id = status["tasks"][0]["worker_id"].as_str();
                let is_owner = |address: &SocketAddr| worker_id == Some(&address.to_string());
                Ok(addresses.iter().position(is_owner))
            },
        )
    }
}

pub(super) fn find(_: &Clients) -> Result<InstalledProgram, Missing> {
    let program = java_program("connect", &[RUNTIME_ARTIFACT])?;
    let version = format!("Kafka Connect {}", program.version);
    Ok(InstalledProgram::pipeline(
        version,
        FileCopyPipeline(Workers::new(program)),
    ))
}

struct FileCopyPipeline(Workers);

impl Pipeline for FileCopyPipeline {
    fn worker_command(&self, fixture: &Fixture<'_>, number: usize) -> Result<Run, Failure> {
        self.0.worker(fixture, number)
    }

    fn after_workers(&self, fixture: &mut Fixture<'_>) -> Result<(), Failure> {
        let dir = fixture.path("files");
        std::fs::create_dir(&dir).map_err(|error| format!("{}: {error}", dir.display()))?;
        let files = [0, 1, 2, 3].map(|partition| format!("{INPUT_TOPIC}-{partition}"));
        self.0.create_connector(
            "sink",
            &json!({"connector.class": "LinesSink", "tasks.max": "2", "topics": INPUT_TOPIC,
                "folder": dir}),
        )?;
        self.0.create_connector(
            "source",
            &json!({
                "connector.class": "LinesSource", "tasks.max": "2", "topic": OUTPUT_TOPIC,
                "folder": dir, "files": files.join(","),
            }),
        )
    }
}

pub(super) fn find_exactly_once(_: &Clients) -> Result<InstalledProgram, Missing> {
    let program = java_program("connect", &[RUNTIME_ARTIFACT])?;
    let version = format!("Kafka Connect {}", program.version);
    let workers = Workers {
        exactly_once: "enabled",
        ..Workers::new(program)
    };
    Ok(InstalledProgram::pipeline(
        version,
        ExactlyOncePipeline(workers),
    ))
}

/// A separate writer appends to files, and an exactly-once source copies each line to a record.
struct ExactlyOncePipeline(Workers);

impl Pipeline for ExactlyOncePipeline {
    fn worker_command(&self, fixture: &Fixture<'_>, number: usize) -> Result<Run, Failure> {
        self.0.worker(fixture, number)
    }

    fn producer_command(&self, fixture: &Fixture<'_>) -> Result<Run, Failure> {
        let run = self.0.program.run("LinesWriter");
        Ok(run.args([fixture.path("files")]).args([fixture.pace_us()]))
    }

    fn before_workers(&self, fixture: &mut Fixture<'_>) -> Result<(), Failure> {
        let dir = fixture.path("files");
        std::fs::create_dir(&dir).map_err(|error| format!("{}: {error}", dir.display()))
    }

    fn after_workers(&self, fixture: &mut Fixture<'_>) -> Result<(), Failure> {
        self.0.create_connector(
            "source",
            &json!({
                "connector.class": "LinesSource", "tasks.max": "2", "topic": OUTPUT_TOPIC,
                "folder": fixture.path("files"),
                "files": "lines-0,lines-1", "exactly.once.support": "required",
                "transaction.boundary": "poll",
            }),
        )
    }

    fn busy_worker(&self, _: &Fixture<'_>) -> Result<usize, Failure> {
        self.0.task_owner("source")
    }

    fn is_exactly_once(&self) -> bool {
        true
    }
}
