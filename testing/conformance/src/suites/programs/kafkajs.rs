//! kafkajs: `testing/conformance/node/program.js` writes records, and two consumers of a group read
//! them.

use super::{Fixture, INPUT_TOPIC, InstalledProgram, Pipeline};
use crate::Failure;
use crate::clients::Clients;
use crate::harness::process::Run;
use crate::tools::{self, Missing, Node};

struct Kafkajs(Node);

pub(super) fn find(_clients: &Clients) -> Result<InstalledProgram, Missing> {
    let node = tools::node()?;
    Ok(InstalledProgram::pipeline(
        node.version.clone(),
        Kafkajs(node),
    ))
}

impl Pipeline for Kafkajs {
    fn producer_command(&self, fixture: &Fixture<'_>) -> Result<Run, Failure> {
        let words = [
            "write",
            &fixture.bootstrap(),
            INPUT_TOPIC,
            fixture.pace_us(),
        ];
        Ok(self.0.run("program.js").args(words))
    }

    fn worker_command(&self, fixture: &Fixture<'_>, _number: usize) -> Result<Run, Failure> {
        let words = ["read", &fixture.bootstrap(), INPUT_TOPIC];
        Ok(self.0.run("program.js").args(words))
    }

    fn delivered_records(&self, fixture: &Fixture<'_>) -> Result<Vec<u64>, Failure> {
        Ok(fixture.printed_numbers())
    }
}
