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
    fn writer(&self, site: &Site<'_>) -> Result<Run, Failure> {
        let words = ["write-sarama", &site.bootstrap(), INPUT, site.pace_us()];
        Ok(self.0.run().args(words))
    }

    fn worker(&self, site: &Site<'_>, _number: usize) -> Result<Run, Failure> {
        let words = ["read-sarama", &site.bootstrap(), INPUT];
        Ok(self.0.run().args(words))
    }

    fn arrived(&self, site: &Site<'_>) -> Result<Vec<u64>, Failure> {
        Ok(site.printed())
    }
}
