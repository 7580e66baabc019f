//! Faust: two workers run `testing/conformance/python/faust_copy.py`, which copies one topic to
//! another.

use super::{Fixture, INPUT_TOPIC, InstalledProgram, OUTPUT_TOPIC, Pipeline};
use crate::Failure;
use crate::clients::Clients;
use crate::harness::process::Run;
use crate::tools::{self, Missing, Python};

struct Faust(Python);

pub(super) fn find(_clients: &Clients) -> Result<InstalledProgram, Missing> {
    let python = tools::faust()?;
    Ok(InstalledProgram::pipeline(
        python.version.clone(),
        Faust(python),
    ))
}

impl Pipeline for Faust {
    fn worker_command(&self, fixture: &Fixture<'_>, number: usize) -> Result<Run, Failure> {
        let dir = fixture.path(&format!("faust-{number}"));
        let run = self.0.run("faust_copy.py");
        Ok(run
            .args([&fixture.bootstrap(), INPUT_TOPIC, OUTPUT_TOPIC])
            .args([dir]))
    }
}
