//! sarama: `testing/conformance/go/sarama.go` writes records, and two consumers of a group read them.

use super::{Found, INPUT, Pipeline, Site};
use crate::Failure;
use crate::clients::Clients;
use crate::harness::process::Run;
use crate::tools::{GoClient, Missing};

struct Sarama(GoClient);

pub(super) fn find(clients: &Clients) -> Result<Found, Missing> {
    let go = clients.go.clone()?;
    Ok(Found::pipeline(go.version_of("IBM/sarama"), Sarama(go)))
}

impl Pipeline for Sarama {
    fn writer(&self, fixture: &Site<'_>) -> Result<Run, Failure> {
        let words = [
            "write-sarama",
            &fixture.bootstrap(),
            INPUT,
            fixture.pace_us(),
        ];
        Ok(self.0.run().args(words))
    }

    fn worker(&self, fixture: &Site<'_>, _number: usize) -> Result<Run, Failure> {
        let words = ["read-sarama", &fixture.bootstrap(), INPUT];
        Ok(self.0.run().args(words))
    }

    fn arrived(&self, fixture: &Site<'_>) -> Result<Vec<u64>, Failure> {
        Ok(fixture.printed())
    }
}
