//! sarama: `testing/conformance/go/sarama.go` writes records, and two consumers of a group read
//! them.

use super::{Fixture, INPUT_TOPIC, InstalledProgram, Pipeline};
use crate::Failure;
use crate::clients::Clients;
use crate::harness::process::Run;
use crate::tools::{GoClient, Missing};

struct Sarama(GoClient);

pub(super) fn find(clients: &Clients) -> Result<InstalledProgram, Missing> {
    let go = clients.go.clone()?;
    Ok(InstalledProgram::pipeline(
        go.version_of("IBM/sarama"),
        Sarama(go),
    ))
}

impl Pipeline for Sarama {
    fn producer_command(&self, fixture: &Fixture<'_>) -> Result<Run, Failure> {
        let words = [
            "write-sarama",
            &fixture.bootstrap(),
            INPUT_TOPIC,
            fixture.pace_us(),
        ];
        Ok(self.0.run().args(words))
    }

    fn worker_command(&self, fixture: &Fixture<'_>, _number: usize) -> Result<Run, Failure> {
        let words = ["read-sarama", &fixture.bootstrap(), INPUT_TOPIC];
        Ok(self.0.run().args(words))
    }

    fn delivered_records(&self, fixture: &Fixture<'_>) -> Result<Vec<u64>, Failure> {
        Ok(fixture.printed_numbers())
    }
}
