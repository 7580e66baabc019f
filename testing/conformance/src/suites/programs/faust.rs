//! Faust: two workers of an app copy records from one topic to another, `testing/conformance/python/faust_copy.py`.

use super::{Found, INPUT, OUTPUT, Pipeline, Site};
use crate::Failure;
use crate::clients::Clients;
use crate::harness::process::Run;
use crate::tools::{self, Missing, Python};

struct Faust(Python);

pub(super) fn find(_clients: &Clients) -> Result<Found, Missing> {
    let python = tools::faust()?;
    Ok(Found::pipeline(python.version.clone(), Faust(python)))
}

impl Pipeline for Faust {
    fn worker(&self, site: &Site<'_>, number: usize) -> Result<Run, Failure> {
        let folder = site.path(&format!("faust-{number}"));
        let run = self.0.run("faust_copy.py");
        Ok(run.args([&site.bootstrap(), INPUT, OUTPUT]).args([folder]))
    }
}
