//! Kafka Streams: two instances of `testing/conformance/java/streams` keep each key's latest value
//! in state stores with changelog topics.

use super::{Fixture, InstalledProgram, Pipeline};
use crate::Failure;
use crate::clients::Clients;
use crate::harness::process::Run;
use crate::tools::{JavaProgram, KAFKA_VERSION, Missing, java_program};

struct Streams(JavaProgram);

pub(super) fn find(_: &Clients) -> Result<InstalledProgram, Missing> {
    let program = java_program(
        "streams",
        &[["org.apache.kafka", "kafka-streams", KAFKA_VERSION]],
    )?;
    let version = format!("Kafka Streams {}", program.version);
    Ok(InstalledProgram::pipeline(version, Streams(program)))
}

impl Pipeline for Streams {
    fn worker_command(&self, fixture: &Fixture<'_>, number: usize) -> Result<Run, Failure> {
        let state = fixture.path(&format!("state-{number}"));
        let run = self.0.run("Streams").args([fixture.bootstrap()]);
        Ok(run.args([state]))
    }
}
