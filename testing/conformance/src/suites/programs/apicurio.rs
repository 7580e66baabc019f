//! Apicurio Registry with its Kafka storage, used through its Confluent-compatible API.

use std::net::SocketAddr;
use std::time::Duration;

use serde_json::{Value, json};

use super::{Fixture, InstalledProgram};
use crate::Failure;
use crate::clients::{Clients, http};
use crate::harness::brokers::{BrokerKind, free_address};
use crate::harness::cluster::{NewTopic, until};
use crate::harness::process::BackgroundProcess;
use crate::tools::{self, APICURIO_VERSION, Apicurio, Missing};

const API: &str = "/apis/ccompat/v7";
const JOURNAL_TOPIC: &str = "kafkasql-journal";
const SCHEMAS_PER_PHASE: usize = 10;
const TIMEOUT: Duration = Duration::from_secs(300);

pub(super) fn find(_: &Clients) -> Result<InstalledProgram, Missing> {
    let tool = tools::apicurio()?;
    let version = format!("Apicurio Registry {APICURIO_VERSION}");
    Ok(InstalledProgram::custom(version, move |kind, clients| {
        run(kind, clients, &tool)
    }))
}

/// A running registry. It keeps its state only in memory and in the cluster.
struct Registry {
    address: SocketAddr,
    process: BackgroundProcess,
}

impl Registry {
    fn start(tool: &Apicurio, fixture: &Fixture<'_>) -> Result<Self, Failure> {
        let (address, management) = (free_address()?, free_address()?);
        let run = tool.server(&[
            format!("quarkus.http.host={}", address.ip()),
            format!("quarkus.http.port={}", address.port()),
            format!("quarkus.management.host={}", management.ip()),
            format!("quarkus.management.port={}", management.port()),
            "apicurio.storage.kind=kafkasql".to_owned(),
            format!(
                "apicurio.kafkasql.bootstrap.servers={}",
                fixture.bootstrap()
            ),
        ]);
        let run = run.current_dir(fixture.cluster.dir());
        let process = run.start(&fixture.workers_log())?;
        until(TIMEOUT, "the registry is ready", || {
            http::send("GET", management, "/health/ready", "").map(Some)
        })?;
        Ok(Self { address, process })
    }

    /// Sends a request until it succeeds. Registering a schema is idempotent.
    fn request(&self, method: &str, path: &str, body: &str) -> Result<Value, Failure> {
        let text = until(TIMEOUT, &format!("{method} {path} succeeds"), || {
            http::send(method, self.address, &format!("{API}{path}"), body).map(Some)
        })?;
        serde_json::from_str(&text).map_err(|error| format!("{text}: {error}"))
    }

    /// Registers more schemas, each under its own subject, and appends their IDs to `ids`.
    fn register(&self, ids: &mut Vec<Value>) -> Result<(), Failure> {
        for number in ids.len()..ids.len() + SCHEMAS_PER_PHASE {
            let body = json!({"schema": schema(number).to_string()}).to_string();
            let path = format!("/subjects/subject-{number}/versions");
            ids.push(self.request("POST", &path, &body)?["id"].clone());
        }
        Ok(())
    }

    fn verify(&self, ids: &[Value]) -> Result<(), Failure> {
        for (number, id) in ids.iter().enumerate() {
            let stored = self.request("GET", &format!("/schemas/ids/{id}"), "")?;
            let text = stored["schema"].as_str().unwrap_or_default();
            if serde_json::from_str::<Value>(text).ok() != Some(schema(number)) {
                return Err(format!("schema {id} has changed to {stored}"));
            }
        }
        Ok(())
    }
}

fn schema(number: usize) -> Value {
    let fields = [json!({"name": "id", "type": "long"})];
    json!({"type": "record", "name": format!("Order{number}"), "fields": fields})
}

fn run(kind: &BrokerKind, clients: &Clients, tool: &Apicurio) -> Result<String, Failure> {
    let mut fixture = Fixture::new(kind, clients)?;
    for name in [JOURNAL_TOPIC, "kafkasql-snapshots", "registry-events"] {
        let topic = NewTopic::auto_assigned(name, 1, 3)
            .with_config("cleanup.policy", "delete")
            .with_config("retention.ms", "-1")
            .with_config("retention.bytes", "-1");
        fixture.cluster.admin().create_topic(&topic)?;
    }
    let mut ids = Vec::new();
    let mut registry = Registry::start(tool, &fixture)?;
    registry.register(&mut ids)?;
    let leader = fixture.cluster.admin().partition(JOURNAL_TOPIC)?.leader;
    fixture.cluster.node(leader)?.kill();
    registry.register(&mut ids)?;
    fixture.cluster.node(leader)?.start()?;
    registry.process.kill();
    let registry = Registry::start(tool, &fixture)?;
    registry.register(&mut ids)?;
    registry.verify(&ids)?;
    Ok(format!("{} schemas kept their IDs", ids.len()))
}
