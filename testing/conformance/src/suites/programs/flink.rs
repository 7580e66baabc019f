//! Flink: a job manager and two task managers run the job of `testing/conformance/java/flink`, with
//! a checkpoint every second.

use std::cell::Cell;

use super::{Fixture, InstalledProgram, Pipeline};
use crate::clients::Clients;
use crate::harness::brokers::free_address;
use crate::harness::process::Run;
use crate::tools::{JavaProgram, Missing, java_program};
use crate::{Failure, root};

const FLINK_VERSION: &str = "2.2.1";
const CONNECTOR_ARTIFACT: [&str; 3] = ["org.apache.flink", "flink-connector-kafka", "5.0.0-2.2"];
/// The `--add-opens` flags from Flink's own scripts, and a longer Pekko startup timeout for busy
/// machines. Flink's own startup timeout setting does not change Pekko's.
const JVM_OPTIONS: &str = "-Dpekko.remote.classic.startup-timeout=60s \
     --add-opens=java.base/java.lang=ALL-UNNAMED --add-opens=java.base/java.net=ALL-UNNAMED \
     --add-opens=java.base/java.io=ALL-UNNAMED --add-opens=java.base/java.nio=ALL-UNNAMED \
     --add-opens=java.base/sun.nio.ch=ALL-UNNAMED \
     --add-opens=java.base/java.lang.reflect=ALL-UNNAMED \
     --add-opens=java.base/java.text=ALL-UNNAMED --add-opens=java.base/java.time=ALL-UNNAMED \
     --add-opens=java.base/java.util=ALL-UNNAMED \
     --add-opens=java.base/java.util.concurrent=ALL-UNNAMED";

struct Flink {
    program: JavaProgram,
    /// Flink's name for the delivery guarantee.
    guarantee: &'static str,
    job_manager_port: Cell<u16>,
}

pub(super) fn find(_: &Clients) -> Result<InstalledProgram, Missing> {
    find_with_guarantee("AT_LEAST_ONCE")
}

/// Uses exactly-once delivery, with one transaction per checkpoint.
pub(super) fn find_exactly_once(_: &Clients) -> Result<InstalledProgram, Missing> {
    find_with_guarantee("EXACTLY_ONCE")
}

fn find_with_guarantee(guarantee: &'static str) -> Result<InstalledProgram, Missing> {
    let artifact = |name| ["org.apache.flink", name, FLINK_VERSION];
    let artifacts = [
        artifact("flink-clients"),
        artifact("flink-streaming-java"),
        artifact("flink-connector-base"),
        artifact("flink-container"),
        CONNECTOR_ARTIFACT,
    ];
    let program = java_program("flink", &artifacts)?;
    let version = format!("Flink {FLINK_VERSION}, connector {}", CONNECTOR_ARTIFACT[2]);
    let manager = Cell::default();
    let flink = Flink {
        program,
        guarantee,
        job_manager_port: manager,
    };
    Ok(InstalledProgram::pipeline(version, flink))
}

impl Flink {
    /// Returns the command for a Flink process with the shared settings.
    fn run(&self, fixture: &Fixture<'_>, class: &str) -> Run {
        let settings = root().join("testing/conformance/java/flink");
        let dir = fixture.path("flink").display().to_string();
        let run = self.program.run(class).env("JDK_JAVA_OPTIONS", JVM_OPTIONS);
        run.args(["--configDir".into(), settings]).args([
            format!("-Djobmanager.rpc.port={}", self.job_manager_port.get()),
            format!("-Dexecution.checkpointing.dir=file://{dir}/checkpoints"),
            format!("-Dio.tmp.dirs={dir}"),
        ])
    }
}

impl Pipeline for Flink {
    fn before_workers(&self, fixture: &mut Fixture<'_>) -> Result<(), Failure> {
        let dir = fixture.path("flink");
        std::fs::create_dir(&dir).map_err(|error| format!("{}: {error}", dir.display()))?;
        self.job_manager_port.set(free_address()?.port());
        let class = "org.apache.flink.container.entrypoint.StandaloneApplicationClusterEntryPoint";
        let run = self.run(fixture, class);
        let run = run.args([
            "--job-classname",
            "Copy",
            &fixture.bootstrap(),
            self.guarantee,
        ]);
        fixture.start_helper("job-manager", run)
    }

    fn worker_command(&self, fixture: &Fixture<'_>, _number: usize) -> Result<Run, Failure> {
        let class = "org.apache.flink.runtime.taskexecutor.TaskManagerRunner";
        Ok(self.run(fixture, class))
    }

    fn is_exactly_once(&self) -> bool {
        self.guarantee == "EXACTLY_ONCE"
    }
}
