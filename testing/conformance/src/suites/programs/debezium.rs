//! Debezium on Kafka Connect: rows inserted into PostgreSQL become records in the topic `output`.

use std::cell::Cell;
use std::time::Duration;

use serde_json::json;

use super::connect::{RUNTIME_ARTIFACT, Workers};
use super::{Fixture, InstalledProgram, OUTPUT_TOPIC, Pipeline};
use crate::Failure;
use crate::clients::Clients;
use crate::harness::brokers::free_address;
use crate::harness::cluster::until;
use crate::harness::process::{Output, Run};
use crate::tools::{JavaProgram, Missing, Postgres, java_program, postgres};

const CONNECTOR_ARTIFACT: [&str; 3] = ["io.debezium", "debezium-connector-postgres", "3.7.1.Final"];

const START_TIMEOUT: Duration = Duration::from_secs(60);

struct Debezium {
    workers: Workers,
    program: JavaProgram,
    postgres: Postgres,
    port: Cell<u16>,
}

pub(super) fn find(_: &Clients) -> Result<InstalledProgram, Missing> {
    let postgres = postgres()?;
    let program = java_program("debezium", &[CONNECTOR_ARTIFACT, RUNTIME_ARTIFACT])?;
    let version = format!("Debezium {}, {}", program.version, postgres.version);
    let debezium = Debezium {
        workers: Workers::new(program.clone()),
        program,
        postgres,
        port: Cell::default(),
    };
    Ok(InstalledProgram::pipeline(version, debezium))
}

impl Debezium {
    fn url(&self) -> String {
        let port = self.port.get();
        format!("jdbc:postgresql://127.0.0.1:{port}/postgres?user=postgres")
    }
}

impl Pipeline for Debezium {
    fn before_workers(&self, fixture: &mut Fixture<'_>) -> Result<(), Failure> {
        let data = fixture.path("database");
        self.postgres.create(&data)?;
        self.port.set(free_address()?.port());
        let server = self
            .postgres
            .server(&data, self.port.get(), &["wal_level=logical"]);
        fixture.start_helper("database", server)?;
        until(START_TIMEOUT, "the database has a table", || {
            let create = self.program.run("Rows").args([self.url()]);
            create.output().and_then(Output::require_success).map(Some)
        })?;
        Ok(())
    }

    fn worker_command(&self, fixture: &Fixture<'_>, number: usize) -> Result<Run, Failure> {
        self.workers.worker(fixture, number)
    }

    fn after_workers(&self, _fixture: &mut Fixture<'_>) -> Result<(), Failure> {
        let json = "org.apache.kafka.connect.json.JsonConverter";
        let settings = json!({
            "connector.class": "io.debezium.connector.postgresql.PostgresConnector",
            "plugin.name": "pgoutput",
            "database.hostname": "127.0.0.1",
            "database.port": self.port.get().to_string(),
            "database.user": "postgres",
            "database.dbname": "postgres",
            "topic.prefix": "database",
            "table.include.list": "public.numbers",
            "message.key.columns": "public.numbers:key",
            "slot.retry.delay.ms": "1000",
            "key.converter": json, "key.converter.schemas.enable": "false",
            "value.converter": json, "value.converter.schemas.enable": "false",
            // Extract the row from the change event, and the number from the row.
            "transforms": "row,number,topic",
            "transforms.row.type": "io.debezium.transforms.ExtractNewRecordState",
            "transforms.number.type": "org.apache.kafka.connect.transforms.ExtractField$Value",
            "transforms.number.field": "number",
            "transforms.topic.type": "org.apache.kafka.connect.transforms.RegexRouter",
            "transforms.topic.regex": ".*",
            "transforms.topic.replacement": OUTPUT_TOPIC,
        });
        self.workers.create_connector("debezium", &settings)
    }

    fn busy_worker(&self, _fixture: &Fixture<'_>) -> Result<usize, Failure> {
        self.workers.task_owner("debezium")
    }

    fn producer_command(&self, fixture: &Fixture<'_>) -> Result<Run, Failure> {
        let run = self.program.run("Rows").args([self.url()]);
        Ok(run.args([fixture.pace_us()]))
    }
}
